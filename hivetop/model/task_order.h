/* The order of tasks on their screen, with instances under their service, and what they use. Pure. */
#ifndef MODEL_TASK_ORDER_H
#define MODEL_TASK_ORDER_H

#include "model/model.h"
#include "model/task_list.h"

/* The number of ended instances that stay under their service. Earlier ones follow all other tasks. */
#define TASK_ORDER_ENDED 3

enum task_order { TASKS_BY_AGE, TASKS_BY_CPU, TASKS_BY_MEMORY, TASK_ORDERS };
extern const char *const task_order_names[TASK_ORDERS];

/* Sets `usage` of all tasks to what their drones report. A service gets the sum of its instances. */
void task_order_measure(struct task_list *list, const struct model *model);

/* Returns the usage history of the task with this number. A service gets the sum of its instances. */
struct usage_history task_order_history(const struct task_list *list, const struct model *model,
                                        uint64_t number);

/* Sorts the tasks in `shown` by `order`, with instances under their service, and sets their `is_nested` and
 * `is_new`. On entry, `shown` must have the newest task first. */
void task_order_arrange(struct task **shown, size_t count, enum task_order order);

#endif
