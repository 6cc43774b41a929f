/* Decides when a schedule starts a run. The state records up to which time of the wall clock a schedule was
 * served, so another leader neither repeats nor drops a due time. Reads no clock. */
#ifndef SCHEDULER_SCHEDULES_H
#define SCHEDULER_SCHEDULES_H

#include "state/tasks.h"

struct schedules_clock {
    /* The wall clock, and how far that is ahead of the clock of the state. */
    int64_t now_ms, ahead_ms;
};

/* A schedule's next due time, kept so that the time zone is not read again until the schedule changes. It
 * must be zeroed at first. */
struct schedules_cache {
    uint64_t changed_index;
    int64_t due_ms;
};

/* Returns the schedule's first due time that was not served, which can be in the past. Returns 0 and sets
 * `error` if this machine does not know the time zone. */
int64_t schedules_due_ms(const struct fsm_task *schedule, struct schedules_clock clock,
                         struct hive_error *error);

/* Decides the next step of a schedule, which starts a run or records the time up to which it is served, and
 * writes it to `command`. Returns true if the command should be proposed now. */
bool schedules_plan(const struct fsm *fsm, const struct fsm_task *schedule, struct schedules_clock clock,
                    struct schedules_cache *cache, struct fsm_command *command);

#endif
