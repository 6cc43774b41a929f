/* What the description of a program means for the scheduler. Pure. */
#ifndef SCHEDULER_POLICY_H
#define SCHEDULER_POLICY_H

#include "scheduler/drone_health.h"

/* Drones from this protocol on report starts, restart programs, and know the fields that 1.0.0 lacks. */
#define POLICY_PROTOCOL 2

/* How long the leader waits for a lost drone that has a program, by default. */
#define POLICY_LOST_AFTER_MS (INT64_C(5) * 60 * 1000)

struct policy {
    struct resources needs;
    /* True if a replacement starts before the old instance is stopped. */
    bool is_start_first;
    /* The task's own value for POLICY_LOST_AFTER_MS, or -1 if it has none. */
    int64_t lost_after_ms;
    /* The time from the stop signal to SIGKILL. */
    int64_t grace_ms;
    /* The first state format in which every queen that can become leader knows all fields of the task. */
    uint32_t format;
};

/* Fills in `policy` from the task's kind and description. The description was checked when it was
 * submitted. */
void policy_read(const struct fsm_task *task, struct policy *policy);

#endif
