/* The one rule for services: compares what is wanted with what exists, and returns the next step. Updates,
 * rollbacks, scaling, drains and spreading all go through it. Pure, and without memory of earlier steps. */
#ifndef SCHEDULER_PLAN_H
#define SCHEDULER_PLAN_H

#include "state/tasks.h"

/* The health of an instance, from worst to best. */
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
    /* The instance's number, the instance that it replaces, and its slot of data; see struct fsm_task. */
    uint64_t number, replaces;
    uint32_t slot;
    enum plan_health health;
    /* Whether the instance has failed lately, and whether so often that it is not expected to stay up. */
    bool has_failed, is_broken;
    bool is_outdated;
    /* Whether the instance's drone is draining, and whether that drain is forced. */
    bool is_draining, is_forced;
    /* True if the instance's drone could take a new instance in place of this one. */
    bool frees_room;
    /* The instance's drone, or NULL. The pointer is only compared. */
    const void *drone;
    /* The number of other instances on that drone. */
    uint32_t neighbours;
};

struct plan_service {
    uint32_t replicas;
    bool is_start_first, has_data;
    /* Whether the present revision still waits for FSM_STEP_COMPLETE, and whether there is a good revision to
     * return to. */
    bool is_on_trial, can_roll_back;
    /* Whether any drone can take a new instance, and whether a drone can that has no instance and has been
     * there for a while. */
    bool has_room, has_empty_drone;
    struct plan_instance *instances;
    size_t count;
};

/* What keeps a service from making progress by itself. */
enum plan_obstacle {
    PLAN_NO_OBSTACLE,
    PLAN_NO_ROOM,
    PLAN_SILENT_DRONE,
    PLAN_TIED_TO_DATA,
    PLAN_FAILING,
};

struct plan {
    enum fsm_step step;
    /* The instance that the step is about or, without a step, the instance that is awaited; or NULL. */
    const struct plan_instance *instance;
    /* For FSM_STEP_START: the number of instances to start, and for a service with data the slot of the
     * one. */
    uint32_t count, slot;
    /* Why the service makes no progress, if there is no step. */
    enum plan_obstacle obstacle;
};

struct plan plan_next(const struct plan_service *service);

#endif
