/* How far the changes of a service, and the drain of a drone, have come. Only the leader knows that. The
 * codes are those of the API. `scheduler->fsm` must be the present state. */
#ifndef SCHEDULER_PROGRESS_H
#define SCHEDULER_PROGRESS_H

#include "state/tasks.h"

struct scheduler;

struct service_progress {
    /* "moving", "updating", "rolling-back", "starting", "stopping", "draining", "spreading" or "steady": the
     * first of these that applies. */
    const char *phase;
    /* What holds the service up: "room", "drone", "data", "failing" or "port"; or NULL. */
    const char *obstacle;
    char text[HIVE_ERROR_BYTES];
};

void progress_of_service(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                         struct service_progress *progress);

struct drain_progress {
    /* The state of the task that is worst off: "done", "moving", "waiting", "failing" or "lost". */
    const char *state;
    /* The number of that task, or 0 if the drain is done. */
    uint64_t task;
    char text[HIVE_ERROR_BYTES];
};

/* Fills in how far the drain of the drone at `address` has come. The drone need not be registered any
 * more. */
void progress_of_drain(struct scheduler *scheduler, const char *address, int64_t now_ms,
                       struct drain_progress *progress);

/* Returns why no drone takes a pending task or a new instance of a service, or NULL if a drone can take it.
 * The result is a constant text or `text`. */
const char *progress_explain_pending(struct scheduler *scheduler, const struct fsm_task *task,
                                     char text[HIVE_ERROR_BYTES]);

#endif
