/* Injects the faults of a plan through the cluster's launcher, and removes each one at its end. */
#ifndef CHAOS_FAULTS_H
#define CHAOS_FAULTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/majority.h"
#include "chaos/observer.h"
#include "chaos/plan.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/limits.h"

struct injector_config {
    const struct hive_cluster_file *cluster_file;
    struct observer *observer;
    char (*names)[HIVE_NAME_BYTES]; /* of the queens */
    size_t queens;
    /* How many queens may be away at the same time. */
    size_t spare;
    /* Queens that are down all the time; a bit for each. */
    uint64_t down;
    /* The beginning of the plan; monotonic. */
    int64_t began_ms;
    /* If it is not 0: the length of the plan. The faults that last until its end then stay until
     * injector_stop, as long as they leave a majority. */
    int64_t for_ms;
    /* Reports what happens; any thread, but one at a time. */
    void (*report)(void *context, const char *text);
    /* If it is not NULL: called just before the leader at `address` is cut off or paused, after which it
     * may not know that the `others` have replaced it. Any thread. */
    void (*on_leader_isolated)(void *context, const char *address, const struct hive_strings *others);
    void *context;
};

struct injector;

struct injector *injector_create(const struct injector_config *config);

/* Injects the fault, on a thread of its own. False: not possible now, because too many queens are away, or
 * there is no leader. */
bool injector_start(struct injector *injector, const struct chaos_fault *fault);

/* Waits until the faults that were started are in effect, or have failed. Of a fault that does not last, it
 * awaits only the beginning. */
void injector_await_effect(struct injector *injector);

/* Returns true if all faults that were started have ended or failed. */
bool injector_is_idle(struct injector *injector);

/* Returns the monotonic time at which the first fault took effect, or 0 if none has so far. */
int64_t injector_first_effect_us(struct injector *injector);

/* Returns the times for which the faults have left no majority so far. */
struct majority_losses injector_majority_losses(struct injector *injector);

/* Removes all faults, and waits until that is done. */
void injector_stop(struct injector *injector);

/* After injector_stop: how many faults of this kind were injected, and how many of any kind were started, but
 * could not be injected. */
int injector_count(const struct injector *injector, enum chaos_kind kind);
int injector_failed(const struct injector *injector);

void injector_destroy(struct injector *injector);

#endif
