/* The one rule for services: compares what is wanted with what exists, and returns the next step. Updates,
 * rollbacks, scaling, drains and spreading all go through it. Pure, and without memory of earlier steps. */
#ifndef SCHEDULER_PLAN_H
#define SCHEDULER_PLAN_H

#include "state/tasks.h"

/* From worst to best. */
enum plan_health {
    PLAN_STOPPING, /* it does not count as an instance any more */
    PLAN_HOMELESS, /* no drone can take it */
    PLAN_DOWN,     /* it is ending, or pauses before its next attempt */
    PLAN_STARTING,
    PLAN_UNREACHABLE, /* it may still work */
    PLAN_READY,
    PLAN_UP, /* it has been ready for HIVE_UPDATE_UP_MS */
};

struct plan_instance {
    /* See struct fsm_task. */
    uint64_t number, replaces;
    uint32_t slot;
    enum plan_health health;
    /* It has failed lately; so often that it is not expected to stay up. */
    bool has_failed, is_broken;
    bool is_outdated;
    /* Its drone is draining; by force. */
    bool is_draining, is_forced;
    /* Its drone could take a new instance instead of it. */
    bool frees_room;
    /* Only compared; NULL: none. */
    const void *drone;
    /* The other instances on that drone. */
    uint32_t neighbours;
};

struct plan_service {
    uint32_t replicas;
    bool is_start_first, has_data;
    /* The present revision waits for FSM_STEP_COMPLETE; there is a good one to return to. */
    bool is_on_trial, can_roll_back;
    /* A drone can take a new instance; so can one that has none, and has been there for a while. */
    bool has_room, has_empty_drone;
    struct plan_instance *instances;
    size_t count;
};

/* What keeps a service from getting on by itself. */
enum plan_obstacle {
    PLAN_NO_OBSTACLE,
    PLAN_NO_ROOM,
    PLAN_SILENT_DRONE,
    PLAN_TIED_TO_DATA,
    PLAN_FAILING,
};

struct plan {
    enum fsm_step step;
    /* The instance that the step is about or, without a step, that is awaited; NULL: none. */
    const struct plan_instance *instance;
    /* FSM_STEP_START: how many instances are missing, and the slot of the only one. */
    uint32_t count, slot;
    /* Without a step. */
    enum plan_obstacle obstacle;
};

struct plan plan_next(const struct plan_service *service);

#endif
