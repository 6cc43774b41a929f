/* Schedules: their times, and the runs that are made from them. */
#include "hive/memory.h"
#include "state/task_rows.h"

void task_schedule_set_times(struct fsm_schedule *schedule, struct fsm_bytes cron, struct fsm_bytes zone,
                             int64_t time_ms)
{
    if (fsm_bytes_compare(cron, fsm_bytes_of(schedule->cron)) == 0 &&
        fsm_bytes_compare(zone, fsm_bytes_of(schedule->zone)) == 0)
        return;
    snprintf(schedule->cron, sizeof schedule->cron, "%.*s", (int)cron.size, cron.data);
    snprintf(schedule->zone, sizeof schedule->zone, "%.*s", (int)zone.size, zone.data);
    schedule->changed_at_ms = time_ms;
    schedule->served_ms = 0;
}

struct fsm_schedule *task_schedule_create(const struct tasks *tasks, const char *application,
                                          const struct fsm_command *command)
{
    struct fsm_schedule *schedule = hive_calloc(1, sizeof *schedule);
    const struct task_row *row;

    task_schedule_set_times(schedule, command->cron, command->zone, command->time_ms);
    TAILQ_FOREACH(row, &tasks->unfinished, link) {
        if (row->task.scheduled_by && strcmp(row->task.application, application) == 0 &&
            fsm_bytes_compare(fsm_bytes_of(row->task.name), command->name) == 0)
            schedule->last_run = row->task.number;
    }
    return schedule;
}

struct task_row *task_schedule_find_run(const struct fsm *fsm, const struct fsm_task *task)
{
    struct task_row *run = task->schedule ? task_row_find(fsm->tasks, task->schedule->last_run) : NULL;
    return run && !run->end && run->task.scheduled_by ? run : NULL;
}

void task_schedule_add_run(struct fsm *fsm, uint64_t index, struct task_row *schedule, int64_t time_ms,
                           struct fsm_result *result)
{
    const struct fsm_task *task = &schedule->task;
    const struct fsm_command run = {.time_ms = time_ms,
                                    .name = fsm_bytes_of(task->name),
                                    .kind = fsm_bytes_of(task->kind),
                                    .spec = task->spec,
                                    .restart = task->restart};

    if (task_schedule_find_run(fsm, task))
        result->status = FSM_CONFLICT;
    else
        task_row_add(fsm, index, &run, task, result);
    if (result->status != FSM_OK)
        return;
    task_row_save(fsm, schedule);
    task->schedule->last_run = index;
    task_row_find(fsm->tasks, index)->task.scheduled_by = task->number;
}

void task_schedule_take_result(struct fsm *fsm, const struct fsm_task *run)
{
    struct task_row *row = run->scheduled_by ? task_row_find(fsm->tasks, run->scheduled_by) : NULL;

    if (!row || !row->task.schedule)
        return;
    task_row_save(fsm, row);
    if (run->state == FSM_TASK_SUCCEEDED) {
        row->task.schedule->succeeded_at_ms = run->finished_at_ms;
        row->task.schedule->failed_runs = 0;
    } else if (run->state == FSM_TASK_FAILED || run->state == FSM_TASK_LOST) {
        row->task.schedule->failed_runs++;
    }
}

static bool take_earlier_result(const struct fsm_task *task, void *fsm)
{
    task_schedule_take_result(fsm, task);
    return true;
}

void tasks_upgrade_schedules(struct fsm *fsm)
{
    fsm_task_each(fsm, 0, take_earlier_result, fsm);
}

void tasks_step_schedule(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                         struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SCHEDULED || row->task.changed_index != command->changed_index) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (command->step == FSM_STEP_START)
        task_schedule_add_run(fsm, index, row, command->time_ms, result);
    if (result->status != FSM_OK)
        return;
    task_row_save(fsm, row);
    row->task.schedule->served_ms = command->served_ms;
    row->task.changed_index = index;
}

void tasks_change_schedule(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                           struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SCHEDULED) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
    } else if (!task_row_has_room_for_change(fsm->tasks, row, command)) {
        result->status = FSM_FULL;
    } else {
        task_row_replace_program(fsm, index, row, command);
        row->task.restart = command->restart;
        task_schedule_set_times(row->task.schedule, command->cron, command->zone, command->time_ms);
    }
}
