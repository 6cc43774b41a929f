/* The rule that chooses the next step of a service; see plan.h.
 *
 * An instance is unwanted if it is outdated or on a draining drone. It is crowded if it shares its drone with
 * another instance while some drone has none. With start-first, such an instance gets a spare: an extra
 * instance that will replace it. Once the spare is up, the service has one instance too many, and loses the
 * one that it needs least, just as after scaling down. With stop-first, or without room, an unwanted instance
 * is stopped first. Then the service has one too few, just as after scaling up. Only one working instance is
 * replaced at a time. */
#include "scheduler/plan.h"

#include <assert.h>

typedef bool filter(const struct plan_service *service, const struct plan_instance *instance);

static bool is_unwanted(const struct plan_service *service, const struct plan_instance *instance)
{
    (void)service;
    return instance->is_outdated || instance->is_draining;
}

/* Returns true if the service should rather lose instance `a` than instance `b`. */
static bool is_needed_less(const struct plan_service *service, const struct plan_instance *a,
                           const struct plan_instance *b)
{
    if (a->health != b->health)
        return a->health < b->health;
    if (!a->drone != !b->drone)
        return !a->drone;
    if (is_unwanted(service, a) != is_unwanted(service, b))
        return is_unwanted(service, a);
    if (a->neighbours != b->neighbours)
        return a->neighbours > b->neighbours;
    return a->number > b->number;
}

/* Returns the instance that the service needs least among those that pass the filter, or NULL if there is
 * none. `except` and instances that are stopping are left out. A NULL filter passes all instances. */
static const struct plan_instance *least(const struct plan_service *service, filter *passes,
                                         const struct plan_instance *except)
{
    const struct plan_instance *found = NULL;
    for (size_t i = 0; i < service->count; i++) {
        const struct plan_instance *instance = &service->instances[i];
        if (instance != except && instance->health != PLAN_STOPPING &&
            (!passes || passes(service, instance)) && (!found || is_needed_less(service, instance, found)))
            found = instance;
    }
    return found;
}

static bool is_outdated(const struct plan_service *service, const struct plan_instance *instance)
{
    (void)service;
    return instance->is_outdated;
}

/* Returns true if the instance is on a drone that is drained by force, and is not down already. */
static bool is_forced(const struct plan_service *service, const struct plan_instance *instance)
{
    (void)service;
    return instance->is_forced && instance->health > PLAN_DOWN;
}

static bool is_crowded(const struct plan_service *service, const struct plan_instance *instance)
{
    return service->has_empty_drone && instance->neighbours;
}

/* Returns true if the instance has the present revision and keeps failing. */
static bool is_broken(const struct plan_service *service, const struct plan_instance *instance)
{
    return instance->is_broken && !is_outdated(service, instance);
}

/* Returns true if the instance is wanted, but is not up yet. */
static bool is_newcomer(const struct plan_service *service, const struct plan_instance *instance)
{
    return instance->health < PLAN_UP && !is_unwanted(service, instance);
}

/* Returns true if some drone has room for a replacement, and the instance is not tied to its drone by
 * data. */
static bool has_room_elsewhere(const struct plan_service *service, const struct plan_instance *instance)
{
    return service->has_room && !(service->has_data && instance->slot);
}

/* Returns true if the instance is unwanted and its replacement would find a drone. */
static bool is_replaceable(const struct plan_service *service, const struct plan_instance *instance)
{
    return is_unwanted(service, instance) && (has_room_elsewhere(service, instance) || instance->frees_room);
}

/* Returns true if the instance has a slot of data that an instance which is needed more has, too. That can
 * happen if the leader repeats a start whose outcome is unknown, and a user stops an instance meanwhile. */
static bool is_duplicate(const struct plan_service *service, const struct plan_instance *instance)
{
    for (size_t i = 0; i < service->count && instance->slot; i++) {
        const struct plan_instance *other = &service->instances[i];
        if (other->slot == instance->slot && is_needed_less(service, instance, other))
            return true;
    }
    return false;
}

/* Returns true if stopping the instance loses nothing: its slot of data is beyond the wanted number or is
 * taken, or it is outdated and does not work. */
static bool is_useless(const struct plan_service *service, const struct plan_instance *instance)
{
    if (service->has_data && (instance->slot > service->replicas || is_duplicate(service, instance)))
        return true;
    return instance->is_outdated && (instance->health <= PLAN_DOWN || (instance->health == PLAN_STARTING &&
                                                                       is_replaceable(service, instance)));
}

/* Returns true if no other instance may be replaced until this one is up. An instance that only lacks room is
 * not awaited, since that would halt an update for ever. Instances with data are awaited even then, as they
 * may depend on a majority of them. */
static bool is_awaited(const struct plan_service *service, const struct plan_instance *instance)
{
    if (instance->health == PLAN_DOWN || (service->has_data && instance->health < PLAN_READY))
        return true;
    return is_newcomer(service, instance) && (instance->health != PLAN_HOMELESS || instance->has_failed);
}

/* Returns true if `spare` is starting or ready, has not failed, and replaces an instance that shares a
 * drone. */
static bool relieves_crowd(const struct plan_service *service, const struct plan_instance *spare)
{
    if (!spare->replaces || spare->has_failed ||
        (spare->health != PLAN_STARTING && spare->health != PLAN_READY))
        return false;
    for (size_t i = 0; i < service->count; i++)
        if (service->instances[i].number == spare->replaces)
            return service->instances[i].health != PLAN_STOPPING && service->instances[i].neighbours;
    return false;
}

/* Returns the spare, which is the one new instance that may exist beyond the wanted number, or NULL. */
static const struct plan_instance *find_spare(const struct plan_service *service)
{
    const struct plan_instance *spare = NULL;
    bool has_unwanted = least(service, is_unwanted, NULL);
    for (size_t i = 0; i < service->count && service->is_start_first; i++) {
        const struct plan_instance *instance = &service->instances[i];
        if (instance->health != PLAN_STOPPING && is_newcomer(service, instance) &&
            (!spare || is_needed_less(service, spare, instance)) &&
            (has_unwanted || relieves_crowd(service, instance)))
            spare = instance;
    }
    return spare;
}

static struct plan take(enum fsm_step step, const struct plan_instance *instance)
{
    return (struct plan){.step = step, .instance = instance, .count = 1};
}

/* Returns a plan without a step that waits for `instance`, which may be NULL. */
static struct plan await(const struct plan_instance *instance)
{
    static const enum plan_obstacle obstacles[PLAN_UP + 1] = {
        [PLAN_HOMELESS] = PLAN_NO_ROOM, [PLAN_UNREACHABLE] = PLAN_SILENT_DRONE};
    return (struct plan){.instance = instance,
                         .obstacle = instance ? obstacles[instance->health] : PLAN_NO_OBSTACLE};
}

/* Returns a plan that starts the missing instances, or with data, one instance in the lowest free slot. */
static struct plan start(const struct plan_service *service, uint32_t missing)
{
    if (!service->has_data)
        return (struct plan){.step = FSM_STEP_START, .count = missing};
    bool is_taken[HIVE_REPLICAS + 1] = {false};
    uint32_t slot = 1;
    for (size_t i = 0; i < service->count; i++)
        if (service->instances[i].slot <= HIVE_REPLICAS)
            is_taken[service->instances[i].slot] = true;
    while (slot < HIVE_REPLICAS && is_taken[slot])
        slot++;
    assert(slot <= service->replicas);
    return (struct plan){.step = FSM_STEP_START, .count = 1, .slot = slot};
}

struct census {
    uint32_t live, up;
    const struct plan_instance *stopping, *awaited;
};

static struct census take_census(const struct plan_service *service)
{
    struct census census = {.awaited = least(service, is_awaited, NULL)};
    for (size_t i = 0; i < service->count; i++) {
        const struct plan_instance *instance = &service->instances[i];
        census.live += instance->health != PLAN_STOPPING;
        census.up += instance->health == PLAN_UP;
        if (instance->health == PLAN_STOPPING)
            census.stopping = instance;
    }
    return census;
}

/* Returns the next step in replacing an unwanted or crowded instance, or the instance that the replacement
 * waits for. It is called when the number of instances is right. */
static struct plan replace(const struct plan_service *service, const struct census *census)
{
    const struct plan_instance *forced = least(service, is_forced, NULL), *found;
    bool can_add = service->is_start_first && service->has_room && census->live == service->replicas;
    if (forced && (forced->slot || (census->awaited && census->awaited->has_failed)))
        return take(FSM_STEP_MOVE, forced);
    if (census->awaited)
        return await(census->awaited);
    if (can_add &&
        ((found = least(service, is_unwanted, NULL)) || (found = least(service, is_crowded, NULL))))
        return take(FSM_STEP_START, found);
    if (census->stopping)
        return await(census->stopping);
    found = least(service, is_replaceable, NULL);
    if (found && service->is_start_first)
        return take(FSM_STEP_MAKE_ROOM, found);
    if (found)
        return take(found->is_outdated ? FSM_STEP_STOP : FSM_STEP_MOVE, found);
    if (forced)
        return take(FSM_STEP_MOVE, forced);
    found = least(service, is_unwanted, NULL);
    if (found)
        return (struct plan){.instance = found,
                             .obstacle = found->slot && service->has_data ? PLAN_TIED_TO_DATA : PLAN_NO_ROOM};
    return await(least(service, is_newcomer, NULL));
}

struct plan plan_next(const struct plan_service *service)
{
    const struct census census = take_census(service);
    const struct plan_instance *broken = least(service, is_broken, NULL),
                               *useless = least(service, is_useless, NULL);
    if (broken && service->is_on_trial && service->can_roll_back)
        return take(FSM_STEP_FAIL, broken);
    if (useless)
        return take(FSM_STEP_STOP, useless);

    uint32_t present = service->is_start_first ? census.live : (uint32_t)service->count;
    if (present < service->replicas)
        return start(service, service->replicas - present);
    const struct plan_instance *spare = census.live > service->replicas ? find_spare(service) : NULL;
    if (census.live > service->replicas + (spare ? 1 : 0))
        return take(FSM_STEP_STOP, least(service, NULL, spare));

    if (service->is_on_trial && census.up && census.live >= service->replicas && !census.awaited &&
        !least(service, is_outdated, NULL))
        return take(FSM_STEP_COMPLETE, NULL);
    struct plan plan = replace(service, &census);
    /* What keeps an instance from its next attempt matters more than its earlier failures. */
    bool is_failing = !plan.step && broken && broken->health != PLAN_HOMELESS;
    return is_failing ? (struct plan){.instance = broken, .obstacle = PLAN_FAILING} : plan;
}
