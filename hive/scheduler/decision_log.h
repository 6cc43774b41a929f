/* Finds the decision (story/decisions.h) in a command that was just applied. Every queen does this, from the
 * replicated state and its earlier decisions, so the decisions outlast the leader that made them.
 *
 * Only what lasts is kept: drones, services, and what goes wrong with jobs. A job that succeeds leaves
 * nothing unless that ends other news about its name, so a stream of jobs displaces nothing. A start or a
 * move counts only once the new drone has reported that the program is ready. */
#ifndef SCHEDULER_DECISION_LOG_H
#define SCHEDULER_DECISION_LOG_H

#include "state/tasks.h"
#include "story/decisions.h"

/* Fills in `decision` except for its term, and returns true, if the command is worth keeping. `fsm` is the
 * state after the command. The time is on the clock of the replicated state. */
bool decision_of_command(const struct fsm *fsm, const struct fsm_command *command,
                         const struct fsm_result *result, const struct decisions *earlier,
                         struct decision *decision);

#endif
