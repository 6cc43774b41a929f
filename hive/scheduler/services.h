/* Connects the rule of plan.h with the replicated state and with what the leader knows of its drones. Pure,
 * except for random choices among equal drones. `scheduler->fsm` must be the present state. */
#ifndef SCHEDULER_SERVICES_H
#define SCHEDULER_SERVICES_H

#include "scheduler/plan.h"
#include "scheduler/scheduler.h"

/* The most steps of one service that are proposed together. */
#define SERVICES_STEPS 256

/* A service as the rule of plan.h sees it. It is valid until the state or the scheduler changes. */
struct service_view {
    struct plan_service service;
    struct policy policy;
    /* A drone with room for a new instance, if that matters; else NULL. */
    struct live_drone *room;
    /* True if a new leader has not reached the drones yet. */
    bool is_incomplete;
    bool has_unwanted, has_neighbours;
};

/* Fills in `view` with the service's instances and the room for new ones. services_finish frees the view. */
void services_observe(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                      struct service_view *view);
void services_finish(struct service_view *view);

/* Takes the step SCHEDULER_PLAN for a service: writes the commands to propose, in order, and returns their
 * number. If there are none, it has already called scheduler_done. */
size_t services_plan(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                     struct fsm_command commands[SERVICES_STEPS]);

#endif
