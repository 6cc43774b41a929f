/* Where a task with data may start: compares the copies that the drones report with the replicated state. */
#ifndef SCHEDULER_DATA_PLACES_H
#define SCHEDULER_DATA_PLACES_H

#include "scheduler/scheduler.h"

/* What the drone has in the directory of this data. */
enum data_condition data_condition_on(const struct fsm_data *data, const struct live_drone *drone);
/* The same for a copy in any other place. */
enum data_condition data_condition_of_copy(const struct fsm *fsm, const struct data_copy *copy);
/* True if it is older than the current copy, which may not descend from it. */
bool data_copy_is_replaced(const struct fsm *fsm, const struct data_copy *copy);
/* Returns true if a user has knowingly replaced the copy: the leader saw it when another one was chosen. */
bool data_copy_is_dismissed(const struct fsm *fsm, const struct data_copy *copy);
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
    /* Without `data`: that of another owner, of which this one gets a copy, or waits for; or NULL. */
    const struct fsm_data *orphan;
    /* Its drone, if it can be copied as soon as it is idle; else NULL. */
    const struct live_drone *orphan_drone;
    /* With `data`: an heir that has got a copy of it, so that either could be meant; or NULL. */
    const struct fsm_data *heir;
    /* The drone that has the heir's copy, or should have it; or NULL. */
    const struct live_drone *heir_drone;
    /* Both copies are idle on `drone`, which can find out whether the heir has changed its copy. */
    bool can_compare;
    /* `data` is being deleted, but the drone that must confirm that is away. */
    bool is_deletion_stuck;
    /* A drone has not sent its list yet, and the decision needs it. */
    bool is_undecided;
    /* A task may start: on `drone`, or without `data`, anywhere. */
    bool is_open;
};

/* Valid until the loop runs again. */
struct data_place data_place_find(const struct scheduler *scheduler, const struct fsm_data_owner *owner);

/* Only its `drone`. */
const struct live_drone *data_place_drone(const struct scheduler *scheduler, const struct fsm_data *data);

/* Adds what the leader knows to a user's FSM_DATA_ADOPT or FSM_DATA_REPLACE, whose key is a full name. */
void data_place_complete_adoption(const struct scheduler *scheduler, struct fsm_command *command);

#endif
