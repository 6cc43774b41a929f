/* The count of each service's ready instances, and an index of the instances that are not ready or are ready
 * spares. With them, applying an entry about one instance visits no other instances.
 *
 * Both follow from the rows alone, so dumps do not have them. An instance leaves both before it changes, in
 * task_row_save, and returns once the whole entry is applied. So the code that changes a task need not know
 * of them, and the key of a row can point into the row's events. */
#include "state/task_rows.h"

static int compare_keys(const struct task_row *a, const struct task_row *b)
{
    if (a->task.service != b->task.service)
        return a->task.service < b->task.service ? -1 : 1;
    if (a->spare_for != b->spare_for)
        return a->spare_for < b->spare_for ? -1 : 1;
    int order = fsm_bytes_compare(a->former, b->former);
    return order ? order : (a->task.number > b->task.number) - (a->task.number < b->task.number);
}

TABLE_TREE(instance_index, task_row, by_key, compare_keys)

/* Adds `change` to the ready instances of the service that `instance` belongs to, if it is one of them. */
static void count_ready(struct tasks *tasks, const struct fsm_task *instance, int change)
{
    struct task_row *service = task_row_find(tasks, instance->service);
    if (service && fsm_task_is_ready(instance))
        service->ready_instances += (uint32_t)change;
}

void instances_add(struct tasks *tasks, struct task_row *row)
{
    const struct fsm_task *task = &row->task;
    if (!task->service || row->end)
        return;
    row->spare_for = fsm_task_is_ready(task) ? task->replaces : 0;
    row->former = task->state == FSM_TASK_RUNNING ? (struct fsm_bytes){0} : fsm_task_runs(task).former;
    if (row->spare_for || !fsm_task_is_ready(task))
        RB_INSERT(instance_index, &tasks->index, row);
    count_ready(tasks, task, 1);
}

void instances_begin_change(struct tasks *tasks, struct task_row *row)
{
    if (!row->task.service || row->end || row->is_changed)
        return;
    if (row->spare_for || !fsm_task_is_ready(&row->task))
        RB_REMOVE(instance_index, &tasks->index, row);
    count_ready(tasks, &row->task, -1);
    row->is_changed = true;
    LIST_INSERT_HEAD(&tasks->changed, row, in_changed);
}

void instances_end_changes(struct tasks *tasks)
{
    for (struct task_row *row; (row = LIST_FIRST(&tasks->changed));) {
        LIST_REMOVE(row, in_changed);
        row->is_changed = false;
        instances_add(tasks, row);
    }
}

uint32_t fsm_ready_instances(const struct fsm *fsm, uint64_t service)
{
    const struct task_row *row = task_row_find(fsm->tasks, service);
    return row ? row->ready_instances : 0;
}

bool fsm_has_unready_instance(const struct fsm *fsm, uint64_t service, struct fsm_bytes former)
{
    struct task_row key = {.task.service = service, .former = former};
    const struct task_row *row = RB_NFIND(instance_index, &fsm->tasks->index, &key);
    if (!row || row->task.service != service || row->spare_for)
        return false;
    return !former.size || fsm_bytes_compare(row->former, former) == 0;
}

const struct fsm_task *fsm_ready_spare(const struct fsm *fsm, const struct fsm_task *old)
{
    struct task_row key = {.task.service = old->service, .spare_for = old->number};
    struct task_row *row = RB_NFIND(instance_index, &fsm->tasks->index, &key);
    for (; row && row->spare_for == old->number; row = RB_NEXT(instance_index, , row))
        if (row->task.service == old->service && row->task.changed_index == old->changed_index)
            return &row->task;
    return NULL;
}
