/* The leader's warning names its service only in a text for people, so the instances are compared here. */
#include "model/crowding.h"

#include <string.h>

static bool has_warning(const struct summary *summary)
{
    for (size_t i = 0; summary->leader && i < summary->leader->health.warning_count; i++) {
        if (strcmp(summary->leader->health.warnings[i].type, "tasks-crowded") == 0)
            return true;
    }
    return false;
}

static bool is_movable_instance(const struct task *task, const struct task *service)
{
    bool is_listed = task->running >= 0; /* the others have ended */
    return task->service == service->number && is_listed && task->state == TASK_RUNNING && !task->has_data;
}

/* Returns the number of drones that run movable instances of the service, or 0 if no drone runs two of
 * them. */
static size_t count_shared_drones(const struct task_list *list, const struct task *service)
{
    const char *drones[HIVE_REPLICAS];
    size_t count = 0, instances = 0;
    for (size_t i = 0; i < list->count && count < HIVE_REPLICAS; i++) {
        if (!is_movable_instance(list->items[i], service))
            continue;
        size_t at = 0;
        while (at < count && strcmp(drones[at], list->items[i]->drone) != 0)
            at++;
        if (at == count)
            drones[count++] = list->items[i]->drone;
        instances++;
    }
    return instances > count ? count : 0;
}

const struct task *crowding_find(const struct summary *summary, const struct task_list *list)
{
    const struct task *found = NULL;
    size_t fewest = SIZE_MAX;
    if (!has_warning(summary))
        return NULL;
    for (size_t i = 0; i < list->count; i++) {
        const struct task *service = list->items[i];
        if (service->state != TASK_SERVICE || service->is_start_first)
            continue;
        size_t drones = count_shared_drones(list, service);
        if (drones > 0 && drones < fewest) {
            found = service;
            fewest = drones;
        }
    }
    return found;
}
