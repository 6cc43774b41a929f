/* Where a task with data may start: compares the copies that the drones report with the replicated state. */
#ifndef SCHEDULER_DATA_PLACES_H
#define SCHEDULER_DATA_PLACES_H

#include "scheduler/scheduler.h"

/* In three groups, which are compared by their order. Up to DATA_UNMARKED, a task may start on the copy. Up
 * to DATA_EMPTIED, there are no files to start on. The others have files that only a user may choose. */
enum data_condition {
    DATA_CURRENT,
    DATA_UNMARKED, /* the right directory, which has not got its identity yet */
    DATA_UNKNOWN,  /* its drone is away, or has not reported it */
    DATA_MISSING,
    DATA_EMPTIED,
    DATA_OUTDATED,
    DATA_TORN,
    DATA_DAMAGED,
    DATA_FOREIGN,   /* the directory has the data of another owner */
    DATA_DUPLICATE, /* of the current generation, in another place */
    DATA_NEWER,     /* than the state knows, as after a restore */
    DATA_ABANDONED,
    DATA_UNCLAIMED, /* the state has no record of it */
};
extern const char *const data_condition_names[];

/* What the drone has in the directory of this data. */
enum data_condition data_condition_on(const struct fsm_data *data, const struct live_drone *drone);
/* The same for a copy in any other place. */
enum data_condition data_condition_of_copy(const struct fsm *fsm, const struct data_copy *copy);
struct fsm_data_owner data_owner_of_copy(const struct data_copy *copy);

/* True if a task may start on this drone's copy. */
bool data_is_usable_on(const struct fsm_data *data, const struct live_drone *drone);

struct data_place {
    /* NULL: the owner has none yet. */
    const struct fsm_data *data;
    /* The drone with the usable copy; else the one that should have it; or NULL. */
    const struct live_drone *drone;
    enum data_condition condition;
    /* The newest of the owner's other copies, or NULL. */
    const struct data_copy *other;
    const struct live_drone *other_drone;
    /* The highest generation among all of them. */
    uint64_t generation;
    /* Without `data`: that of another owner, which this one takes over or waits for; or NULL. */
    const struct fsm_data *orphan;
    /* Its drone, if it can be taken over as soon as it is idle; else NULL. */
    const struct live_drone *orphan_drone;
    /* A drone has not sent its list yet, and the decision needs it. */
    bool is_undecided;
    /* A task may start: on `drone`, or without `data`, anywhere. */
    bool is_open;
};

/* Valid until the loop runs again. */
struct data_place data_place_find(const struct scheduler *scheduler, const struct fsm_data_owner *owner);

/* Only its `drone`. */
const struct live_drone *data_place_drone(const struct scheduler *scheduler, const struct fsm_data *data);

/* Describes data that has vanished from its drone; its program may still run. False: there is none. */
bool data_place_describe_loss(const struct scheduler *scheduler, char *text, size_t bytes);
/* Describes a copy that could be mistaken for the current one. False: the drones report none. */
bool data_place_describe_stray(const struct scheduler *scheduler, char *text, size_t bytes);

/* Why a task cannot start there, and what the user can do. */
void data_place_explain(const struct fsm *fsm, const struct fsm_data_owner *owner,
                        const struct data_place *place, char text[HIVE_ERROR_BYTES]);

#endif
