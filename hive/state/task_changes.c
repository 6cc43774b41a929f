/* Applies the commands that change what a service runs: new revisions, rollbacks, and the leader's steps. */
#include <inttypes.h>

#include "state/task_rows.h"

/* Gives the service's present revision the verdict `state` and the reason `detail`, and makes the revision
 * with the number `next` the present one. */
static void judge(struct fsm *fsm, struct task_row *service, enum fsm_revision_state state,
                  const char *detail, uint32_t next)
{
    task_row_save(fsm, service);
    fsm->tasks->unfinished_bytes -= task_row_bytes(service);
    revisions_judge(&service->task, state, detail, next);
    fsm->tasks->unfinished_bytes += task_row_bytes(service);
}

/* Records that the service has begun to change to another revision, and counts its outdated instances. They
 * must be counted, since instances of the target of a rollback may still be there. */
static void begin_change(struct fsm *fsm, struct fsm_task *service, uint32_t rolled_back_from,
                         const char *detail)
{
    service->is_changing = true;
    service->has_made_room = false;
    service->rolled_back_from = rolled_back_from;
    fsm_text_replace(&service->detail, fsm_bytes_of(detail));
    service->outdated = 0;
    for (struct task_row *row = NULL; (row = task_row_next_instance(fsm, service->number, row));)
        service->outdated += !row->task.is_stopping && row->task.changed_index != service->changed_index;
}

/* Returns true if an instance of the service's present revision is ready and has had no failures. */
static bool seems_to_work(const struct fsm *fsm, const struct fsm_task *service)
{
    for (struct task_row *row = NULL; (row = task_row_next_instance(fsm, service->number, row));)
        if (row->task.changed_index == service->changed_index && fsm_task_is_ready(&row->task) &&
            !row->task.failures)
            return true;
    return false;
}

void task_row_revise(struct fsm *fsm, uint64_t index, struct task_row *service,
                     const struct fsm_command *command, struct fsm_result *result)
{
    struct fsm_task *task = &service->task;

    /* A full table must not prevent updates, but old descriptions must not grow without a limit either. */
    if (fsm->tasks->unfinished_bytes > HIVE_TASKS_UNFINISHED_BYTES + HIVE_TASKS_UNFINISHED_BYTES / 8) {
        result->status = FSM_FULL;
        return;
    }
    /* An update that comes before the leader has completed any revision needs a way back, too. */
    if (!task->good_revision && seems_to_work(fsm, task))
        judge(fsm, service, FSM_REVISION_GOOD, "", task->revision);
    task_row_save(fsm, service);
    fsm->tasks->unfinished_bytes -= task_row_bytes(service);
    revisions_add(task, index, command);
    fsm->tasks->unfinished_bytes += task_row_bytes(service);
    begin_change(fsm, task, 0, "");
    result->revision = task->revision;
}

/* Returns the service to revision `goal`, and gives the revision that it leaves the verdict `state`. */
static void roll_back(struct fsm *fsm, struct task_row *service, enum fsm_revision_state state,
                      const char *detail, uint32_t goal)
{
    uint32_t from = service->task.revision;
    judge(fsm, service, state, detail, goal);
    begin_change(fsm, &service->task, from, detail);
}

void tasks_rollback(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                    struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (row && row->task.state == FSM_TASK_SERVICE)
        result->revision = revisions_choose(&row->task, command->revision);
    if (!row || !result->revision)
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
    else if (result->revision != row->task.revision)
        roll_back(fsm, row, FSM_REVISION_UNDONE, "", result->revision);
}

/* Marks the service's present revision as failed because `instance` does not stay up, and rolls back to the
 * last good revision. Returns false if there is no revision to return to. */
static bool fail_revision(struct fsm *fsm, struct task_row *service, const struct fsm_task *instance)
{
    char detail[HIVE_ERROR_BYTES];

    if (!service->task.good_revision || service->task.good_revision == service->task.revision)
        return false;
    snprintf(detail, sizeof detail,
             "task-%" PRIu64 " does not stay up: %.400s; see 'hive logs task-%" PRIu64 "'", instance->number,
             *instance->detail ? instance->detail : "exit code 0", instance->number);
    roll_back(fsm, service, FSM_REVISION_FAILED, detail, service->task.good_revision);
    return true;
}

bool task_row_move(struct fsm *fsm, struct task_row *row)
{
    struct fsm_drone drone;

    if (!task_state_is_on_drone(row->task.state) || !fsm_drone_get(fsm, row->task.drone, &drone) ||
        !drone.is_draining)
        return false;
    task_row_save(fsm, row);
    row->task.is_moving = true;
    return true;
}

/* Applies a step of the leader to the instance that the command names: stops it, moves it, or fails its
 * revision. Returns false if the step is not possible. */
static bool step_instance(struct fsm *fsm, struct task_row *service, const struct fsm_command *command)
{
    struct task_row *row = task_row_find(fsm->tasks, command->instance);

    if (!row || row->task.service != service->task.number || row->end || row->task.is_stopping)
        return false;
    if (!fsm_step_saw_instance_ready(command) && fsm_task_is_ready(&row->task))
        return false;
    if (command->step == FSM_STEP_FAIL)
        return fail_revision(fsm, service, &row->task);
    if (command->step == FSM_STEP_MOVE)
        return task_row_move(fsm, row);
    if (command->step != FSM_STEP_STOP && command->step != FSM_STEP_MAKE_ROOM)
        return false;
    task_row_save(fsm, service);
    service->task.has_made_room |= command->step == FSM_STEP_MAKE_ROOM;
    task_row_stop(fsm, row, command->time_ms);
    return true;
}

/* Returns true if the service is still as the leader saw it when it chose the step in `command`. Other
 * commands can come between the leader's decision and its step, and a step can be proposed twice. */
static bool is_as_observed(const struct fsm *fsm, const struct fsm_task *service,
                           const struct fsm_command *command)
{
    return service->state == FSM_TASK_SERVICE && service->revision == command->revision &&
           service->replicas == command->replicas && service->instances == command->instances &&
           (!fsm_step_saw_instance_ready(command) ||
            fsm_ready_instances(fsm, service->number) >= command->ready_instances);
}

void tasks_step(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *service = task_row_find(fsm->tasks, command->task);

    if (!service || !is_as_observed(fsm, &service->task, command)) {
        result->status = service ? FSM_CONFLICT : FSM_NOT_FOUND;
    } else if (command->step == FSM_STEP_START) {
        task_row_add_instance(fsm, index, command, &service->task, result);
    } else if (command->step == FSM_STEP_COMPLETE) {
        judge(fsm, service, FSM_REVISION_GOOD, "", service->task.revision);
        service->task.is_changing = false;
    } else if (step_instance(fsm, service, command)) {
        result->task = command->instance;
    } else {
        result->status = FSM_CONFLICT;
    }
}

bool task_row_has_room_for_change(const struct tasks *tasks, const struct task_row *row,
                                  const struct fsm_command *command)
{
    return command->spec.size <= row->task.spec.size ||
           tasks->unfinished_bytes + command->spec.size - row->task.spec.size <= HIVE_TASKS_UNFINISHED_BYTES;
}

void task_row_replace_program(struct fsm *fsm, uint64_t index, struct task_row *row,
                              const struct fsm_command *command)
{
    task_row_save(fsm, row);
    fsm->tasks->unfinished_bytes -= task_row_bytes(row);
    fsm_text_replace(&row->task.kind, command->kind);
    fsm_bytes_replace(&row->task.spec, command->spec);
    fsm->tasks->unfinished_bytes += task_row_bytes(row);
    row->task.changed_index = index;
}

void tasks_change(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct tasks *tasks = fsm->tasks;
    struct task_row *row = task_row_find(tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SERVICE) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (!task_row_has_room_for_change(tasks, row, command)) {
        result->status = FSM_FULL;
        return;
    }
    if (fsm->format >= 4) {
        task_row_revise(fsm, index, row, command, result);
        return;
    }
    task_row_replace_program(fsm, index, row, command);
    row->task.outdated = row->task.instances;
}
