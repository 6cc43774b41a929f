/* Says in plain words what a command about drones or tasks does, such as "nap goes to d3". The texts have
 * only names, since the rest of a program's description can be secret. */
#ifndef SCHEDULER_COMMAND_TEXTS_H
#define SCHEDULER_COMMAND_TEXTS_H

#include "state/tasks.h"
#include "story/decisions.h"

/* Writes the text of the command, with the names that the state has now. Returns false and writes nothing for
 * other commands, such as those about keys, data or projects. */
bool command_text(const struct fsm *fsm, const struct fsm_command *command, char *text, size_t bytes);

/* Writes the name of the task with this number. Without a name, that is the id of its service, or else its
 * own id. */
void command_task_name(const struct fsm *fsm, uint64_t number, char name[DECISION_NAME_BYTES]);

/* Writes the name of the registered or lost drone at this address, or the address if there is none. Returns
 * true if the state has removed that drone because it has stopped by itself. */
bool command_drone_name(const struct fsm *fsm, struct fsm_bytes address, char name[DECISION_NAME_BYTES]);

#endif
