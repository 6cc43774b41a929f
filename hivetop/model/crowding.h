/* Services whose instances share a drone, and that only a restart spreads. Pure. */
#ifndef MODEL_CROWDING_H
#define MODEL_CROWDING_H

#include "model/summary.h"
#include "model/task_list.h"

/* Returns the service of `list` that runs on the fewest drones, among those whose instances share a drone
 * until a restart. Returns NULL if there is none, or if the leader does not warn of crowded tasks. */
const struct task *crowding_find(const struct summary *summary, const struct task_list *list);

#endif
