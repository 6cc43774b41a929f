/* Decides when a schedule starts a run. One run serves all due times up to its start, so an outage or a long
 * run is followed by only one run. */
#include "scheduler/schedules.h"

#include <assert.h>
#include <sys/param.h>

#include "base/cron.h"

/* Returns the time up to which a schedule counts as served when its recorded time lies in the future. That
 * happens if the clock was set back, or this leader's clock is behind that of the last leader. The schedule
 * continues by the new time, but leaves out a due time that would follow its last run within half of its
 * period. */
static int64_t served_after_correction_ms(const struct fsm *fsm, const struct fsm_schedule *schedule,
                                          struct schedules_clock clock)
{
    struct fsm_task run;
    int64_t due_ms = hive_cron_next_ms(schedule->cron, schedule->zone, clock.now_ms, NULL);
    if (!due_ms || due_ms > schedule->served_ms)
        return schedule->served_ms;
    if (!fsm_task_get(fsm, schedule->last_run, &run))
        return clock.now_ms;
    int64_t period_ms = hive_cron_next_ms(schedule->cron, schedule->zone, due_ms, NULL) - due_ms;
    int64_t ran_ms = MIN(run.submitted_at_ms + clock.ahead_ms, clock.now_ms);
    return due_ms - ran_ms < period_ms / 2 ? due_ms : clock.now_ms;
}

/* Returns the time on the wall clock up to which the schedule is served. Before its first step, that is the
 * time of its last change, converted from the clock of the state. A client's command has no time of the wall
 * clock, since a repetition must have the same bytes. */
static int64_t served_ms(const struct fsm_schedule *schedule, struct schedules_clock clock)
{
    if (!schedule->served_ms)
        return MIN(schedule->changed_at_ms + clock.ahead_ms, clock.now_ms);
    return schedule->served_ms;
}

int64_t schedules_due_ms(const struct fsm_task *schedule, struct schedules_clock clock,
                         struct hive_error *error)
{
    const struct fsm_schedule *times = schedule->schedule;
    return hive_cron_next_ms(times->cron, times->zone, served_ms(times, clock), error);
}

bool schedules_plan(const struct fsm *fsm, const struct fsm_task *schedule, struct schedules_clock clock,
                    struct schedules_cache *cache, struct fsm_command *command)
{
    struct fsm_task run;
    assert(schedule->state == FSM_TASK_SCHEDULED);
    *command = (struct fsm_command){.type = FSM_SCHEDULE_STEP,
                                    .task = schedule->number,
                                    .changed_index = schedule->changed_index,
                                    .served_ms = served_ms(schedule->schedule, clock)};
    if (command->served_ms > clock.now_ms)
        command->served_ms = served_after_correction_ms(fsm, schedule->schedule, clock);
    if (command->served_ms != schedule->schedule->served_ms)
        return true;
    if (!cache->due_ms || cache->changed_index != schedule->changed_index)
        *cache = (struct schedules_cache){schedule->changed_index, schedules_due_ms(schedule, clock, NULL)};
    if (!cache->due_ms || cache->due_ms > clock.now_ms)
        return false;
    command->served_ms = clock.now_ms;
    if (fsm_task_get(fsm, schedule->schedule->last_run, &run) && !fsm_task_is_finished(run.state))
        return run.state == FSM_TASK_PENDING;
    command->step = FSM_STEP_START;
    return true;
}
