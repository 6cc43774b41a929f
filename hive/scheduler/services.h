/* Connects the rule of plan.h with the replicated state and with what the leader knows of its drones. Pure,
 * except for random choices among equal drones. `scheduler->fsm` must be the present state. */
#ifndef SCHEDULER_SERVICES_H
#define SCHEDULER_SERVICES_H

#include "scheduler/plan.h"
#include "scheduler/scheduler.h"

/* Steps of one service that are proposed together. */
#define SERVICES_STEPS 256

/* A service as the rule sees it, until the state or the scheduler changes. */
struct service_view {
    struct plan_service service;
    struct policy policy;
    /* A drone with room for a new instance, if that matters; else NULL. */
    struct live_drone *room;
    /* A new leader has not reached the drones yet. */
    bool is_incomplete;
    bool has_unwanted, has_neighbours;
};

void services_observe(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                      struct service_view *view);
void services_finish(struct service_view *view);

/* For SCHEDULER_PLAN. Returns the number of commands to propose, in this order. If there are none, it has
 * called scheduler_done. */
size_t services_plan(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                     struct fsm_command commands[SERVICES_STEPS]);

#endif
