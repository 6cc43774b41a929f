/* Turns the differences between two listings of the services into events. Pure. */
#ifndef MODEL_SERVICE_EVENTS_H
#define MODEL_SERVICE_EVENTS_H

#include "model/model.h"
#include "model/task_list.h"

/* The services of the last listing. Starts zeroed. */
struct service_events {
    struct seen_service *items; /* owned; by number */
    size_t count;
};

void service_events_finish(struct service_events *seen);

/* Adds events to the model for the services that have changed since the listing in `seen`, and updates
 * `seen`. `list` must be a complete listing of at least the unfinished tasks. */
void service_events_take(struct service_events *seen, const struct task_list *list, struct model *model);

#endif
