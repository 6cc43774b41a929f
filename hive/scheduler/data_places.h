/* Decides where a task with data may start, by comparing the copies that the drones report with the
 * replicated state. See state/data.c for the overview and the terms. */
#ifndef SCHEDULER_DATA_PLACES_H
#define SCHEDULER_DATA_PLACES_H

#include "scheduler/scheduler.h"

/* Returns the condition of what the drone has in the directory of this data, such as current or missing. */
enum data_condition data_condition_on(const struct fsm_data *data, const struct live_drone *drone);
/* Returns the condition of a copy that is not at the recorded place of its data, such as outdated or torn. */
enum data_condition data_condition_of_copy(const struct fsm *fsm, const struct data_copy *copy);
/* Returns true if the copy is older than the current copy and may have writes that the current copy lacks. */
bool data_copy_is_replaced(const struct fsm *fsm, const struct data_copy *copy);
/* Returns true if a user has knowingly replaced the copy: the leader saw it when another one was chosen. */
bool data_copy_is_dismissed(const struct fsm *fsm, const struct data_copy *copy);
struct fsm_data_owner data_owner_of_copy(const struct data_copy *copy);

/* Returns true if a task may start on this drone's copy of the data. */
bool data_is_usable_on(const struct fsm_data *data, const struct live_drone *drone);

/* What the leader knows about the data of one owner, and whether a task may start on it. */
struct data_place {
    /* The owner's data, or NULL if the owner has none yet. */
    const struct fsm_data *data;
    /* The drone with the usable copy, or else the drone that should have it, or NULL. */
    const struct live_drone *drone;
    enum data_condition condition;
    /* The newest of the owner's other copies, or NULL. */
    const struct data_copy *other;
    const struct live_drone *other_drone;
    /* The highest generation among all of the owner's copies. */
    uint64_t generation;
    /* If `data` is NULL: the original of which this owner gets a copy, or for which it waits; or NULL. */
    const struct fsm_data *orphan;
    /* The drone of that original, if the original can be copied as soon as it is idle; otherwise NULL. */
    const struct live_drone *orphan_drone;
    /* If `data` is set: an heir that has got a copy of it, so that the user could mean either; or NULL. */
    const struct fsm_data *heir;
    /* The drone that has the heir's copy, or should have it; or NULL. */
    const struct live_drone *heir_drone;
    /* True if both copies are idle on `drone`, which can find out whether the heir has changed its copy. */
    bool can_compare;
    /* True if `data` is being deleted, but the drone that must confirm the deletion is away. */
    bool is_deletion_stuck;
    /* True if the decision needs the list of copies of a drone that has not sent it yet. */
    bool is_undecided;
    /* True if a task may start: on `drone`, or on any drone if `data` is NULL. */
    bool is_open;
};

/* Returns where the owner's data is, and whether a task may start on it. The pointers in the result are valid
 * until the loop runs again. */
struct data_place data_place_find(const struct scheduler *scheduler, const struct fsm_data_owner *owner);

/* Returns the drone that has the usable copy of the data, or else the drone that had the data last. Returns
 * NULL if neither is reachable. */
const struct live_drone *data_place_drone(const struct scheduler *scheduler, const struct fsm_data *data);

/* Completes a user's FSM_DATA_ADOPT or FSM_DATA_REPLACE with what only the leader knows: the highest
 * generation of any copy, and whether the leader sees the copy that is replaced. The command's key must be a
 * full name. */
void data_place_complete_adoption(const struct scheduler *scheduler, struct fsm_command *command);

#endif
