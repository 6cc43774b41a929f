/* Decides where a task with data may start; see state/data.c for the overview and the terms.
 *
 * A task starts only on a copy that is marked with its owner and is not older than the generation in the
 * state. A directory without an identity is trusted only on the drone that had it last. New data begins only
 * if no drone reports a copy that could be this owner's, and after a restore only once a user has confirmed
 * that the drones are back. */
#include "scheduler/data_places.h"

_Static_assert(DATA_COPY_NAME_BYTES == FSM_DATA_NAME_BYTES, "a copy can have every owner");
_Static_assert(DATA_CURRENT == 0 && DATA_UNMARKED == 1, "a task may start on only two conditions");
_Static_assert(DATA_UNKNOWN == 2 && DATA_MISSING == 3 && DATA_EMPTIED == 4, "then come those without files");

struct fsm_data_owner data_owner_of_copy(const struct data_copy *copy)
{
    struct fsm_data_owner owner;
    memcpy(owner.application, copy->application, sizeof owner.application);
    memcpy(owner.name, copy->name, sizeof owner.name);
    return owner;
}

/* Returns true if the copy has the owner's name, and either has the owner's application or is not marked. */
static bool may_belong_to(const struct data_copy *copy, const struct fsm_data_owner *owner)
{
    return strcmp(copy->name, owner->name) == 0 &&
           (!copy->generation || strcmp(copy->application, owner->application) == 0);
}

static bool is_home(const struct fsm_data *data, const struct live_drone *drone)
{
    return fsm_data_is_home(data, drone->offer.store, drone->address, drone->name);
}

/* Returns the condition of the drone's copy of the data. The first test that fails decides: whether there is
 * a copy, whose it is, how old it is, and only then whether it is whole. A user's adoption overrides all
 * tests but the first. */
enum data_condition data_condition_on(const struct fsm_data *data, const struct live_drone *drone)
{
    const struct data_copy *copy = data_copies_find(&drone->copies.list, data->directory);
    if (!drone->was_seen || !drone->copies.is_known)
        return DATA_UNKNOWN;
    if (strcmp(drone->offer.store, data->store) != 0)
        return DATA_MISSING;
    if (!copy || copy->flaw == DATA_FLAW_NO_FILES)
        return data->phase == FSM_DATA_IS_NEW ? DATA_UNMARKED : DATA_MISSING;
    if (data->phase == FSM_DATA_IS_ADOPTED)
        return is_home(data, drone) ? DATA_UNMARKED : DATA_OUTDATED;
    if (copy->flaw == DATA_FLAW_DAMAGED)
        return DATA_DAMAGED;
    if (copy->generation && !may_belong_to(copy, &data->owner))
        return DATA_FOREIGN;
    if (copy->generation < data->generation)
        return DATA_OUTDATED;
    if (copy->flaw == DATA_FLAW_TORN)
        return DATA_TORN;
    if (copy->flaw == DATA_FLAW_EMPTIED)
        return DATA_EMPTIED;
    if (data->phase == FSM_DATA_IS_MARKED)
        return DATA_CURRENT;
    return data->phase == FSM_DATA_IS_NEW || is_home(data, drone) ? DATA_UNMARKED : DATA_UNCLAIMED;
}

enum data_condition data_condition_of_copy(const struct fsm *fsm, const struct data_copy *copy)
{
    const struct fsm_data_owner owner = data_owner_of_copy(copy);
    const struct fsm_data *data = fsm_data_find(fsm, &owner);
    if (copy->flaw == DATA_FLAW_DAMAGED || copy->flaw == DATA_FLAW_NO_FILES)
        return DATA_DAMAGED;
    if (!copy->generation)
        return DATA_UNCLAIMED;
    if (!data)
        return fsm_data_was_given_up(fsm, &owner) ? DATA_ABANDONED : DATA_UNCLAIMED;
    if (copy->generation > data->issued)
        return DATA_NEWER;
    if (copy->generation < data->created_index) /* The present data does not descend from the copy. */
        return DATA_UNCLAIMED;
    if (copy->generation < data->unseen_below)
        return DATA_REPLACED;
    if (data->phase != FSM_DATA_IS_MARKED || copy->generation < data->generation)
        return DATA_OUTDATED;
    if (copy->flaw == DATA_FLAW_EMPTIED)
        return DATA_EMPTIED;
    return copy->flaw == DATA_FLAW_TORN ? DATA_TORN : DATA_DUPLICATE;
}

bool data_copy_is_replaced(const struct fsm *fsm, const struct data_copy *copy)
{
    const struct fsm_data_owner owner = data_owner_of_copy(copy);
    enum data_condition condition = data_condition_of_copy(fsm, copy);
    if (condition != DATA_OUTDATED)
        return condition == DATA_REPLACED;
    return fsm_format(fsm) < 7 || copy->generation < fsm_data_find(fsm, &owner)->replaced_below;
}

bool data_copy_is_dismissed(const struct fsm *fsm, const struct data_copy *copy)
{
    return copy->is_dismissed ||
           (data_condition_of_copy(fsm, copy) == DATA_OUTDATED && data_copy_is_replaced(fsm, copy));
}

bool data_is_usable_on(const struct fsm_data *data, const struct live_drone *drone)
{
    if (!drone->copies.is_supported)
        return drone->was_seen && data->phase == FSM_DATA_IS_UNMARKED && is_home(data, drone);
    return data_condition_on(data, drone) <= DATA_UNMARKED;
}

enum { RANK_USABLE = 2 };

/* Returns how well the drone serves as the place of the data. A usable copy counts most, and having had the
 * data last breaks a tie. Returns 0 if the drone is suspect, or has neither quality. */
static int rank(const struct fsm_data *data, const struct live_drone *drone)
{
    bool had_it = strcmp(data->drone, drone->address) == 0 || strcmp(data->drone_name, drone->name) == 0;
    if (drone->is_suspect)
        return 0;
    return RANK_USABLE * data_is_usable_on(data, drone) + had_it;
}

const struct live_drone *data_place_drone(const struct scheduler *scheduler, const struct fsm_data *data)
{
    const struct live_drone *best = drone_health_find(scheduler->health, data->drone);
    int best_rank = best ? rank(data, best) : 0;
    for (size_t i = 0; i < scheduler->health->count && best_rank < RANK_USABLE; i++) {
        const struct live_drone *drone = scheduler->health->drones[i];
        if (rank(data, drone) > best_rank) {
            best = drone;
            best_rank = rank(data, drone);
        }
    }
    return best_rank ? best : NULL;
}

/* Looks through the drone's copies that may belong to the owner, and records in `place` the highest
 * generation and the newest copy other than the current one. */
static void find_others(const struct fsm *fsm, const struct fsm_data_owner *owner,
                        const struct live_drone *drone, struct data_place *place)
{
    for (size_t i = 0; i < drone->copies.list.count; i++) {
        const struct data_copy *copy = &drone->copies.list.items[i];
        if (!may_belong_to(copy, owner))
            continue;
        if (copy->generation > place->generation)
            place->generation = copy->generation;
        const struct fsm_data *there = fsm_data_at(fsm, drone->offer.store, copy->directory);
        bool is_other = !there || (there == place->data && drone != place->drone);
        if (is_other && copy->flaw != DATA_FLAW_NO_FILES &&
            (!place->other || copy->generation > place->other->generation)) {
            place->other = copy;
            place->other_drone = drone;
        }
    }
}

/* Returns the drone that can copy the original `orphan` for an heir, or NULL. The heir's copy becomes
 * current, so it is made only from a copy on which a task could start. */
static const struct live_drone *find_giver(const struct scheduler *scheduler, const struct fsm_data *orphan)
{
    const struct data_place place = data_place_find(scheduler, &orphan->owner);
    if (!place.is_open || place.drone->offer.protocol < DRONE_PROTOCOL_1_4)
        return NULL;
    return data_copies_find(&place.drone->copies.list, orphan->directory) ? place.drone : NULL;
}

/* Fills in `place` for an owner without data: whether it may start empty, or which original it gets a copy
 * of. */
static void judge_new(const struct scheduler *scheduler, const struct fsm_data_owner *owner,
                      struct data_place *place)
{
    const struct fsm *fsm = scheduler->fsm;
    const struct fsm_inheritance inheritance = fsm_data_inheritance(fsm, owner);
    if (place->other && !place->other->generation && !place->other->flaw &&
        fsm_data_knows_name(fsm, owner->name))
        place->other = NULL; /* The copy is left from a transfer for another application. */
    bool has_no_own = fsm_data_was_given_up(fsm, owner) || (!place->other && fsm_data_is_complete(fsm));
    bool is_free = has_no_own && !place->is_undecided;
    place->orphan = inheritance.data;
    place->is_open = is_free && !place->orphan;
    if (is_free && place->orphan && !inheritance.is_ambiguous)
        place->orphan_drone = find_giver(scheduler, place->orphan);
}

/* Returns true if the drone reports the copy of this data, and a task could start on that copy. */
static bool has_usable_copy(const struct live_drone *drone, const struct fsm_data *data)
{
    return data_is_usable_on(data, drone) && data_copies_find(&drone->copies.list, data->directory);
}

/* Records in `place` the heir that keeps a returning owner from starting, if there is one. The owner also
 * waits while the heir's copy on the same drone is being deleted. Its start then comes after that deletion,
 * so that the heir gets a new copy next time, instead of starting empty: see is_declined in
 * state/data_heirs.c. */
static void judge_heir(const struct scheduler *scheduler, struct data_place *place)
{
    const struct fsm_data *heir = fsm_data_heir(scheduler->fsm, place->data);
    if (!heir || fsm_data_is_kept(scheduler->fsm, heir))
        return;
    place->heir_drone = data_place_drone(scheduler, heir);
    bool is_beside = place->drone && place->heir_drone == place->drone;
    if (heir->is_deleting && !is_beside)
        return;
    place->heir = heir;
    place->can_compare =
        is_beside && place->drone->offer.protocol >= DRONE_PROTOCOL_1_5 && !place->data->is_deleting &&
        heir->inherited_index == place->data->bequeathed_index &&
        has_usable_copy(place->drone, place->data) && has_usable_copy(place->drone, heir) &&
        !fsm_data_is_in_use(scheduler->fsm, heir) && fsm_data_is_copy_of_jobs(scheduler->fsm, heir);
}

/* Fills in `place` for an owner that has data: the condition of its copy, and whether a task may start on
 * it. */
static void judge_existing(const struct scheduler *scheduler, struct data_place *place)
{
    const struct fsm *fsm = scheduler->fsm;
    const struct fsm_data *data = place->data;
    judge_heir(scheduler, place);
    place->is_deletion_stuck = data->is_deleting && !(place->drone && is_home(data, place->drone));
    if (!place->drone || place->is_deletion_stuck)
        return;
    const struct data_copy *copy = data_copies_find(&place->drone->copies.list, data->directory);
    uint64_t generation = copy ? copy->generation : 0;
    /* Its drone has returned with an empty directory before any program had the data. */
    bool is_homeless = fsm_format(fsm) >= 7 && data->phase == FSM_DATA_IS_NEW &&
                       data_condition_on(data, place->drone) == DATA_MISSING;
    bool is_usable = is_homeless || data_is_usable_on(data, place->drone);
    bool is_overtaken = is_usable && place->other && place->other->generation > data->issued &&
                        place->other->generation > generation;
    if (generation > place->generation)
        place->generation = generation;
    place->condition = is_overtaken ? DATA_OUTDATED : data_condition_on(data, place->drone);
    place->is_open = is_usable && !is_overtaken && !place->is_undecided && !place->heir;
}

struct data_place data_place_find(const struct scheduler *scheduler, const struct fsm_data_owner *owner)
{
    const struct drone_health *health = scheduler->health;
    struct data_place place = {.data = fsm_data_find(scheduler->fsm, owner), .condition = DATA_UNKNOWN};
    if (place.data)
        place.drone = data_place_drone(scheduler, place.data);
    for (size_t i = 0; i < health->count; i++) {
        const struct live_drone *drone = health->drones[i];
        /* A drone that cannot send its list must not keep services from the data that they have elsewhere. */
        place.is_undecided |= !drone->is_suspect && drone->copies.is_supported && !drone->copies.is_known &&
                              !(place.data && drone->copies.has_failed);
        /* One that has just returned to a restored cluster may have any data. */
        place.is_undecided |= !drone->is_suspect && !drone->was_seen && !place.data;
        find_others(scheduler->fsm, owner, drone, &place);
    }
    if (place.data)
        judge_existing(scheduler, &place);
    else
        judge_new(scheduler, owner, &place);
    return place;
}

void data_place_complete_adoption(const struct scheduler *scheduler, struct fsm_command *command)
{
    const struct fsm_data_owner owner = fsm_data_owner_parse(command->key);
    const struct data_place place = data_place_find(scheduler, &owner);
    if (place.generation > command->generation)
        command->generation = place.generation;
    if (fsm_format(scheduler->fsm) < 7)
        command->type = FSM_DATA_ADOPT;
    if (place.data)
        command->sees_replaced_copy = place.generation > place.data->issued ||
                                      (place.condition != DATA_UNKNOWN && place.condition != DATA_MISSING);
    else
        command->sees_replaced_copy = place.other && fsm_data_was_given_up(scheduler->fsm, &owner);
}
