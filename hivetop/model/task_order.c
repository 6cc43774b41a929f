/* The figures come from the drones, which are polled anyway: the leader is not asked for them. */
#include "model/task_order.h"

#include "hive/memory.h"

const char *const task_order_names[TASK_ORDERS] = {"age", "cpu", "memory"};

static size_t program_count(const struct node *node)
{
    return node->condition == CONDITION_UP ? node->usage.last.program_count : 0;
}

/* Returns the task of a measured program, or NULL if the task is not listed or has ended since. */
static struct task *task_of(const struct task_list *list, const struct hive_program_usage *program)
{
    struct task *task = task_list_find(list, task_number(program->id));
    return task && task_filter_fits(TASKS_AT_WORK, task->state) ? task : NULL;
}

void task_order_measure(struct task_list *list, const struct model *model)
{
    for (size_t i = 0; i < list->count; i++)
        list->items[i]->usage = (struct hive_usage){0};
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        for (size_t k = 0; k < program_count(model->nodes[i]); k++) {
            const struct hive_program_usage *program = &model->nodes[i]->usage.last.programs[k];
            struct task *task = task_of(list, program),
                        *service = task ? task_list_find(list, task->service) : NULL;
            if (task)
                hive_usage_add(&task->usage, program);
            if (service)
                hive_usage_add(&service->usage, program);
        }
    }
}

struct usage_history task_order_history(const struct task_list *list, const struct model *model,
                                        uint64_t number)
{
    struct usage_history sum = {0};
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        const struct usage *usage = &model->nodes[i]->usage;
        for (size_t k = 0; k < program_count(model->nodes[i]); k++) {
            const struct task *task = task_of(list, &usage->last.programs[k]);
            if (task && (task->number == number || task->service == number))
                usage_add(&sum, &usage->programs[k]);
        }
    }
    return sum;
}

/* What rows are sorted by, the highest first. A group is a task with those under it. */
enum { IS_RECENT, GROUP_WEIGHT, GROUP_NUMBER, IS_HEAD, IS_UNFINISHED, WEIGHT, NUMBER, KEYS };

struct row {
    struct task *task;
    uint64_t keys[KEYS];
    int ended;
};

static int compare_rows(const void *a, const void *b)
{
    const struct row *left = a, *right = b;
    for (int i = 0; i < KEYS; i++) {
        if (left->keys[i] != right->keys[i])
            return left->keys[i] > right->keys[i] ? -1 : 1;
    }
    return 0;
}

static int compare_number(const void *number, const void *task)
{
    uint64_t wanted = *(const uint64_t *)number, own = (*(struct task *const *)task)->number;
    return (wanted < own) - (wanted > own);
}

/* Returns the figure by which a task is sorted in this order, or 0 if it has none. The figure is rounded, so
 * that idle programs keep their places. */
static uint64_t weight_of(const struct task *task, enum task_order order)
{
    if (order == TASKS_BY_AGE || !task->usage.has_cpu)
        return 0;
    return 1 + (order == TASKS_BY_CPU ? (uint64_t)task->usage.cpu_percent
                                      : (uint64_t)task->usage.memory_bytes >> 16);
}

void task_order_arrange(struct task **shown, size_t count, enum task_order order)
{
    struct row *rows = hive_calloc(count + 1, sizeof *rows);
    for (size_t i = 0; i < count; i++) {
        struct task *task = shown[i],
                    **service = bsearch(&task->service, shown, count, sizeof *shown, compare_number);
        bool has_ended = task_is_finished(task->state);
        bool is_recent = !service || !has_ended || rows[service - shown].ended++ < TASK_ORDER_ENDED;
        const struct task *head = service && is_recent ? *service : task;
        const uint64_t keys[KEYS] = {is_recent,  weight_of(head, order), head->number, head == task,
                                     !has_ended, weight_of(task, order), task->number};
        task->is_nested = head != task;
        task->is_new = task->is_nested && task_is_changing(head) && !task->is_superseded && !has_ended;
        rows[i].task = task;
        memcpy(rows[i].keys, keys, sizeof keys);
    }
    qsort(rows, count, sizeof *rows, compare_rows);
    for (size_t i = 0; i < count; i++)
        shown[i] = rows[i].task;
    free(rows);
}
