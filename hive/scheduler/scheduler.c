/* Each task is in one tree by number, and in a queue unless a step is in progress. */
#include "scheduler/scheduler.h"

#include <stdlib.h>

#include "hive/memory.h"
#include "scheduler/data_places.h"

/* After this number of refusals, a task goes to another drone. A drone that is busy for a moment may keep
 * it. */
#define REFUSALS_MAX 10

#define FIRST_PAUSE_MS 20

static int compare_task(const struct scheduler_item *a, const struct scheduler_item *b)
{
    return (a->task > b->task) - (a->task < b->task);
}

static int compare_service(const struct scheduler_item *a, const struct scheduler_item *b)
{
    int order = (a->service > b->service) - (a->service < b->service);
    return order ? order : compare_task(a, b);
}

static int compare_time(const struct scheduler_item *a, const struct scheduler_item *b)
{
    int order = (a->not_before_ms > b->not_before_ms) - (a->not_before_ms < b->not_before_ms);
    return order ? order : compare_task(a, b);
}

/* Programs come before texts, which users without the token can submit. */
static int compare_homeless(const struct scheduler_item *a, const struct scheduler_item *b)
{
    return a->is_program != b->is_program ? b->is_program - a->is_program : compare_task(a, b);
}

/* libbsd's RB_GENERATE_STATIC uses an `__unused` that Linux does not have. */
RB_GENERATE_INTERNAL(scheduler_tasks, scheduler_item, by_task, compare_task, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(scheduler_instances, scheduler_item, by_service, compare_service,
                     __attribute__((unused)) static)
RB_GENERATE_INTERNAL(scheduler_waiting, scheduler_item, in_queue, compare_time,
                     __attribute__((unused)) static)
RB_GENERATE_INTERNAL(scheduler_homeless, scheduler_item, in_queue, compare_homeless,
                     __attribute__((unused)) static)

struct scheduler_item *scheduler_find(struct scheduler *scheduler, uint64_t task)
{
    return RB_FIND(scheduler_tasks, &scheduler->tasks, &(struct scheduler_item){.task = task});
}

/* The instance of the service after `item`, or the first one if that is NULL. NULL after the last one. */
static struct scheduler_item *next_instance(struct scheduler *scheduler, uint64_t service,
                                            struct scheduler_item *item)
{
    item = item ? RB_NEXT(scheduler_instances, , item)
                : RB_NFIND(scheduler_instances, &scheduler->instances,
                           &(struct scheduler_item){.service = service});
    return item && item->service == service ? item : NULL;
}

/* ---- queues ---- */

static void leave_queue(struct scheduler *scheduler, struct scheduler_item *item)
{
    if (item->is_busy)
        return;
    if (item->is_homeless)
        RB_REMOVE(scheduler_homeless, &scheduler->homeless, item);
    else
        RB_REMOVE(scheduler_waiting, &scheduler->waiting, item);
    item->is_homeless = false;
}

static void wait_until(struct scheduler *scheduler, struct scheduler_item *item, int64_t not_before_ms)
{
    item->not_before_ms = not_before_ms;
    RB_INSERT(scheduler_waiting, &scheduler->waiting, item);
}

static void move_to(struct scheduler *scheduler, struct scheduler_item *item, int64_t not_before_ms)
{
    leave_queue(scheduler, item);
    wait_until(scheduler, item, not_before_ms);
}

/* Makes the next step due. */
static void hasten(struct scheduler *scheduler, struct scheduler_item *item)
{
    if (item->is_busy)
        item->has_news = true;
    else
        move_to(scheduler, item, item->next_plan_ms);
}

static void hasten_service(struct scheduler *scheduler, const struct scheduler_item *instance)
{
    struct scheduler_item *service = instance->service ? scheduler_find(scheduler, instance->service) : NULL;
    if (service)
        hasten(scheduler, service);
}

void scheduler_reserve(struct scheduler *scheduler, struct scheduler_item *item, struct live_drone *drone)
{
    if (item->reserved) {
        LIST_REMOVE(item, on_reserved);
        item->reserved->reservation_count--;
        drone_health_count(scheduler->health, item->reserved, &item->policy.needs, -1);
    }
    item->reserved = drone;
    if (drone) {
        LIST_INSERT_HEAD(&drone->reservations, item, on_reserved);
        drone->reservation_count++;
        drone_health_count(scheduler->health, drone, &item->policy.needs, 1);
    }
}

void scheduler_set_crowded(struct scheduler *scheduler, struct scheduler_item *item, bool is_crowded)
{
    if (is_crowded && !item->is_crowded)
        LIST_INSERT_HEAD(&scheduler->crowded, item, among_crowded);
    if (!is_crowded && item->is_crowded)
        LIST_REMOVE(item, among_crowded);
    item->is_crowded = is_crowded;
}

static void put_on(struct scheduler *scheduler, struct scheduler_item *item, struct live_drone *drone)
{
    const struct resources *needs = item->is_program ? &item->policy.needs : NULL;
    struct live_drone *before = item->drone;
    if (before == drone)
        return;
    item->drone = drone;
    if (before) {
        LIST_REMOVE(item, on_drone);
        drone_health_count(scheduler->health, before, needs, -1);
    }
    if (drone) {
        LIST_INSERT_HEAD(&drone->tasks, item, on_drone);
        drone_health_count(scheduler->health, drone, needs, 1);
    }
}

static void drop(struct scheduler *scheduler, struct scheduler_item *item)
{
    put_on(scheduler, item, NULL);
    scheduler_reserve(scheduler, item, NULL);
    scheduler_set_crowded(scheduler, item, false);
    RB_REMOVE(scheduler_tasks, &scheduler->tasks, item);
    if (item->service)
        RB_REMOVE(scheduler_instances, &scheduler->instances, item);
    free(item->copy_failure);
    free(item);
}

void scheduler_init(struct scheduler *scheduler, struct drone_health *health)
{
    *scheduler = (struct scheduler){.health = health};
}

void scheduler_clear(struct scheduler *scheduler)
{
    struct scheduler_item *item;
    while ((item = RB_ROOT(&scheduler->tasks)))
        drop(scheduler, item);
    *scheduler = (struct scheduler){.health = scheduler->health,
                                    .offset_ms = scheduler->offset_ms,
                                    .fsm = scheduler->fsm,
                                    .lost_after_ms = scheduler->lost_after_ms};
}

/* ---- changes ---- */

static bool needs_steps(const struct fsm_task *task)
{
    return task->state != FSM_TASK_HELD && !fsm_task_is_finished(task->state);
}

static struct scheduler_item *add(struct scheduler *scheduler, const struct fsm_task *task)
{
    struct scheduler_item *item = hive_calloc(1, sizeof *item);
    item->task = task->number;
    item->service = task->service;
    item->is_program = task->spec.size > 0;
    const struct scheduler_item *service = task->service ? scheduler_find(scheduler, task->service) : NULL;
    if (service && service->changed_index == task->changed_index)
        item->policy = service->policy; /* parsing it for hundreds of instances would hold the loop */
    else if (item->is_program)
        policy_read(task, &item->policy);
    item->changed_index = task->changed_index;
    RB_INSERT(scheduler_tasks, &scheduler->tasks, item);
    if (item->service)
        RB_INSERT(scheduler_instances, &scheduler->instances, item);
    wait_until(scheduler, item, 0);
    return item;
}

static void take_service(struct scheduler *scheduler, struct scheduler_item *item,
                         const struct fsm_task *service)
{
    if (item->changed_index != service->changed_index) {
        scheduler_reserve(scheduler, item, NULL);
        policy_read(service, &item->policy);
        item->changed_index = service->changed_index;
        item->spread_ms = 0;
    }
    item->state = service->state;
    hasten(scheduler, item);
}

void scheduler_take(struct scheduler *scheduler, uint64_t number, const struct fsm_task *task)
{
    struct scheduler_item *item = scheduler_find(scheduler, number);
    if (!task || !needs_steps(task)) {
        if (item && !item->is_busy) {
            leave_queue(scheduler, item);
            drop(scheduler, item);
        } else if (item) {
            item->is_gone = true;
            put_on(scheduler, item, NULL);
        }
        return;
    }
    if (!item)
        item = add(scheduler, task);
    if (task->state == FSM_TASK_SERVICE) {
        take_service(scheduler, item, task);
        return;
    }
    bool is_on_drone = fsm_task_is_on_drone(task) && !task->is_unreachable;
    bool is_stopping = task->is_stopping || task->is_moving;
    /* The user waits for a stop, and for a restart, which ends the pause after a failure. */
    bool is_restarted = task->state == FSM_TASK_PENDING && !task->not_before_ms;
    bool has_changed = item->state != task->state || is_restarted || (is_stopping && !item->is_stopping) ||
                       item->is_unreachable != task->is_unreachable ||
                       item->local_restarts != task->local_restarts;
    item->is_unreachable = task->is_unreachable;
    item->local_restarts = task->local_restarts;
    item->is_gone = false;
    item->is_unsent &= task->state == FSM_TASK_ASSIGNED;
    item->state = task->state;
    if (is_on_drone)
        put_on(scheduler, item, drone_health_find(scheduler->health, task->drone));
    else if (!item->is_assigning)
        put_on(scheduler, item, NULL);
    if (has_changed) {
        item->pause_ms = item->unreachable_ms = 0;
        item->is_up = item->is_ending = item->is_unhealthy = false;
    }
    if (has_changed && !item->is_busy)
        move_to(scheduler, item, 0);
    item->has_news |= item->is_busy && is_stopping && !item->is_stopping;
    item->is_stopping = is_stopping;
}

void scheduler_leave_drone(struct scheduler *scheduler, struct scheduler_item *item)
{
    put_on(scheduler, item, NULL);
}

void scheduler_wake(struct scheduler *scheduler, struct live_drone *drone)
{
    struct scheduler_item *item;
    LIST_FOREACH(item, &drone->tasks, on_drone) {
        hasten(scheduler, item);
        hasten_service(scheduler, item);
    }
}

void scheduler_drone_returned(struct scheduler *scheduler, struct live_drone *drone)
{
    struct scheduler_item *item;
    LIST_FOREACH(item, &drone->tasks, on_drone)
        item->is_up = false;
    scheduler_wake(scheduler, drone);
}

void scheduler_ask(struct scheduler *scheduler, const struct live_drone *drone, uint64_t task)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item || item->drone != drone)
        return;
    item->pause_ms = FIRST_PAUSE_MS;
    hasten(scheduler, item);
}

/* ---- steps ---- */

bool scheduler_has_homeless(struct scheduler *scheduler)
{
    return scheduler->tried_news != scheduler->health->news && !RB_EMPTY(&scheduler->homeless);
}

uint64_t scheduler_next_homeless(struct scheduler *scheduler)
{
    struct drone_health *health = scheduler->health;
    if (scheduler->tried_news == health->news)
        return 0;
    if (!scheduler->next_homeless)
        scheduler->round_news = health->news;
    struct scheduler_item next = {.is_program = !scheduler->is_next_text, .task = scheduler->next_homeless};
    struct scheduler_item *item = NULL;
    if (health->open_count)
        item = RB_NFIND(scheduler_homeless, &scheduler->homeless, &next);
    if (!item)
        scheduler->tried_news = scheduler->round_news;
    scheduler->next_homeless = item ? item->task + 1 : 0;
    scheduler->is_next_text = item && !item->is_program;
    return item ? item->task : 0;
}

uint64_t scheduler_next_waiting(struct scheduler *scheduler, int64_t now_ms)
{
    const struct scheduler_item *item = RB_MIN(scheduler_waiting, &scheduler->waiting);
    return item && item->not_before_ms <= now_ms ? item->task : 0;
}

/* Only failures count: a drone that was restarted is treated like the others. */
static void add_failure(const struct fsm_task_event *event, void *context)
{
    struct failures *failures = context;
    if (event->state == FSM_TASK_FAILED)
        failures->drones[failures->count++] = event->drone;
}

void scheduler_count_instances(struct scheduler *scheduler, uint64_t service,
                               const struct scheduler_item *like, int change)
{
    for (struct scheduler_item *item = NULL; (item = next_instance(scheduler, service, item));)
        if (item->drone && !item->is_stopping && (!like || like->changed_index == item->changed_index))
            item->drone->instances += (uint32_t)change;
}

bool scheduler_narrow_to_data(const struct scheduler *scheduler, const struct fsm_task *task,
                              struct resources *needs)
{
    if (!task->slot)
        return true;
    const struct fsm_data *data = fsm_data_of(scheduler->fsm, task);
    snprintf(needs->store, sizeof needs->store, "%s", data ? data->store : "");
    if (fsm_format(scheduler->fsm) < 5)
        return true;
    const struct fsm_data_owner owner = fsm_data_owner_of(task);
    const struct data_place place = data_place_find(scheduler, &owner);
    needs->drone = place.drone;
    if (place.drone) /* new data may change its store */
        memcpy(needs->store, place.drone->offer.store, sizeof needs->store);
    return place.is_open;
}

/* The best drone for the next attempt, or NULL. */
static struct live_drone *pick(struct scheduler *scheduler, struct scheduler_item *item,
                               const struct fsm_task *task, int64_t now_ms)
{
    struct resources needs = item->policy.needs;
    struct failures failures = {.count = 0};
    if (!scheduler_narrow_to_data(scheduler, task, &needs))
        return NULL;
    fsm_task_each_event(task, add_failure, &failures);
    /* Outdated instances will be gone soon, and only matter if they may hold a port. */
    const struct scheduler_item *like = item->policy.is_start_first ? item : NULL;
    bool is_kept_apart = item->service && !needs.binpack && scheduler->health->open_count;
    if (is_kept_apart)
        scheduler_count_instances(scheduler, item->service, like, 1);
    struct live_drone *drone =
        drone_health_pick(scheduler->health, item->is_program ? &needs : NULL, &failures, now_ms);
    if (is_kept_apart)
        scheduler_count_instances(scheduler, item->service, like, -1);
    return drone;
}

static enum scheduler_step begin(struct scheduler *scheduler, struct scheduler_item *item,
                                 enum scheduler_step step)
{
    leave_queue(scheduler, item);
    item->is_busy = true;
    return step;
}

/* True if a task, a deletion or a user's transfer has the data now. `data` may be NULL. */
static bool is_occupied(const struct scheduler *scheduler, const struct fsm_data *data, int64_t now_ms)
{
    return data &&
           (fsm_data_is_busy(scheduler->fsm, data) || fsm_data_is_held(data, now_ms + scheduler->offset_ms));
}

/* True if the task must wait for its data, but only for a moment or for a user's transfer. */
static bool awaits_data(const struct scheduler *scheduler, const struct data_place *place, int64_t now_ms)
{
    const struct fsm_data *data = place->orphan_drone ? place->orphan : place->data;
    if (place->is_deletion_stuck)
        return false;
    return place->is_undecided || is_occupied(scheduler, data, now_ms) ||
           is_occupied(scheduler, place->heir, now_ms);
}

/* Finds a drone for a pending task, which otherwise waits until one has room. */
static enum scheduler_step assign(struct scheduler *scheduler, struct scheduler_item *item,
                                  const struct fsm_task *task, int64_t now_ms, struct live_drone **drone)
{
    if (item->is_program && drone_health_is_awaiting(scheduler->health, now_ms)) {
        move_to(scheduler, item, now_ms + FIRST_PAUSE_MS);
        return SCHEDULER_NOTHING;
    }
    if (task->slot) {
        const struct fsm_data_owner owner = fsm_data_owner_of(task);
        const struct data_place place = data_place_find(scheduler, &owner);
        if (awaits_data(scheduler, &place, now_ms)) {
            move_to(scheduler, item, now_ms + SCHEDULER_LOOK_MS);
            return SCHEDULER_NOTHING;
        }
        if (place.orphan_drone || (place.can_compare && !item->copy_failure))
            return begin(scheduler, item, SCHEDULER_INHERIT);
    }
    struct scheduler_item *service = item->service ? scheduler_find(scheduler, item->service) : NULL;
    scheduler_reserve(scheduler, item, NULL);
    if (service)
        scheduler_reserve(scheduler, service, NULL);
    *drone = pick(scheduler, item, task, now_ms);
    if (!*drone && !item->is_homeless)
        hasten_service(scheduler, item);
    leave_queue(scheduler, item);
    if (!*drone) {
        item->is_homeless = true;
        RB_INSERT(scheduler_homeless, &scheduler->homeless, item);
        return SCHEDULER_NOTHING;
    }
    item->is_busy = item->is_assigning = true;
    put_on(scheduler, item, *drone);
    return SCHEDULER_ASSIGN;
}

int64_t scheduler_longest_pause(const struct scheduler *scheduler, const struct fsm_task *task,
                                int64_t now_ms)
{
    int64_t most_ms = scheduler->health->heartbeat_ms;
    bool is_young = task->service && task->state == FSM_TASK_RUNNING &&
                    llabs(now_ms + scheduler->offset_ms - task->started_at_ms) < HIVE_UPDATE_UP_MS;
    return is_young && most_ms > HIVE_UPDATE_POLL_MS ? HIVE_UPDATE_POLL_MS : most_ms;
}

/* A task that has just begun may end soon. One that has run for long is known to the next heartbeat. */
static void wait_for_end(struct scheduler *scheduler, struct scheduler_item *item,
                         const struct fsm_task *task, int64_t now_ms)
{
    int64_t age_ms = now_ms + scheduler->offset_ms - task->started_at_ms,
            most_ms = scheduler_longest_pause(scheduler, task, now_ms);
    item->pause_ms = age_ms < FIRST_PAUSE_MS ? FIRST_PAUSE_MS : age_ms < most_ms ? age_ms : most_ms;
    move_to(scheduler, item, now_ms + item->pause_ms);
}

int64_t scheduler_patience_ms(const struct scheduler *scheduler, const struct scheduler_item *item)
{
    if (item->policy.lost_after_ms >= 0)
        return item->policy.lost_after_ms;
    return item->policy.needs.data ? INT64_MAX : scheduler->lost_after_ms;
}

/* Drones that were cut off together return one by one. The first must not get the programs of the others. */
static struct live_drone *pick_substitute(struct scheduler *scheduler, struct scheduler_item *item,
                                          const struct fsm_task *task, int64_t now_ms)
{
    struct live_drone *drone = pick(scheduler, item, task, now_ms);
    bool has_just_come = drone && drone->steady_since_ms > item->unreachable_ms &&
                         now_ms - drone->steady_since_ms < drone_health_lost_ms(scheduler->health);
    return has_just_come ? NULL : drone;
}

/* The program may still run, so it is only given up for a replacement, on request, or after its time. */
static enum scheduler_step await_drone(struct scheduler *scheduler, struct scheduler_item *item,
                                       const struct fsm_task *task, int64_t now_ms)
{
    if (!item->unreachable_ms)
        item->unreachable_ms = now_ms;
    int64_t left_ms = scheduler_patience_ms(scheduler, item) - (now_ms - item->unreachable_ms);
    if (item->is_stopping || left_ms <= 0)
        return begin(scheduler, item, SCHEDULER_GIVE_UP);
    if (task->restart != FSM_RESTART_NEVER && !task->scheduled_by && item->policy.lost_after_ms < 0)
        scheduler_reserve(scheduler, item, pick_substitute(scheduler, item, task, now_ms));
    if (item->reserved)
        return begin(scheduler, item, SCHEDULER_GIVE_UP);
    int64_t interval_ms = drone_health_interval_ms(scheduler->health);
    move_to(scheduler, item, now_ms + (left_ms < interval_ms ? left_ms : interval_ms));
    return SCHEDULER_NOTHING;
}

/* True if a program that is no instance can leave its draining drone now. It must not run twice. */
static bool prepare_move(struct scheduler *scheduler, struct scheduler_item *item,
                         const struct fsm_task *task, int64_t now_ms)
{
    if (!item->drone->is_draining || item->service || item->is_stopping || task->restart == FSM_RESTART_NEVER)
        return false;
    scheduler_reserve(scheduler, item, pick(scheduler, item, task, now_ms));
    return item->reserved || item->drone->is_forced;
}

enum scheduler_step scheduler_begin(struct scheduler *scheduler, const struct fsm_task *task, int64_t now_ms,
                                    struct live_drone **drone)
{
    struct scheduler_item *item = scheduler_find(scheduler, task->number);
    *drone = NULL;
    if (!item || item->is_busy)
        return SCHEDULER_NOTHING;
    /* It has failed, and is restarted then. No pause is that long unless the clock was set back. */
    int64_t wait_ms = task->not_before_ms - (now_ms + scheduler->offset_ms);
    if (task->state == FSM_TASK_PENDING && wait_ms > 0 && wait_ms <= 2 * HIVE_RESTART_MOST_MS) {
        move_to(scheduler, item, now_ms + wait_ms);
        return SCHEDULER_NOTHING;
    }
    if (task->state == FSM_TASK_PENDING)
        return assign(scheduler, item, task, now_ms, drone);
    if (task->state == FSM_TASK_SERVICE)
        return begin(scheduler, item, SCHEDULER_PLAN);
    if (task->state == FSM_TASK_SCHEDULED)
        return begin(scheduler, item, SCHEDULER_TICK);
    if (task->is_unreachable)
        return await_drone(scheduler, item, task, now_ms);
    bool is_stranded = !item->drone || item->drone->is_suspect;
    if (is_stranded && !(item->drone && item->is_unsent)) {
        move_to(scheduler, item, now_ms + SCHEDULER_LOOK_MS); /* the drone answers again or is lost */
        return SCHEDULER_NOTHING;
    }
    if (!is_stranded && prepare_move(scheduler, item, task, now_ms))
        return begin(scheduler, item, SCHEDULER_MOVE);
    if (task->state == FSM_TASK_RUNNING && !item->is_stopping && !item->pause_ms) {
        wait_for_end(scheduler, item, task, now_ms);
        return SCHEDULER_NOTHING;
    }
    *drone = item->drone;
    return begin(scheduler, item, is_stranded ? SCHEDULER_GIVE_BACK : SCHEDULER_SEND);
}

void scheduler_set_up(struct scheduler *scheduler, uint64_t task, bool is_up)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item || item->state != FSM_TASK_RUNNING)
        return;
    if (item->is_up != is_up || item->is_ending == is_up)
        hasten_service(scheduler, item);
    item->is_up = is_up;
    item->is_ending = !is_up;
}

bool scheduler_is_up(struct scheduler *scheduler, uint64_t task)
{
    const struct scheduler_item *item = scheduler_find(scheduler, task);
    return item && item->is_up && !item->is_unhealthy;
}

void scheduler_set_unhealthy(struct scheduler *scheduler, uint64_t task, bool is_unhealthy)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item || item->state != FSM_TASK_RUNNING || item->is_unhealthy == is_unhealthy)
        return;
    item->is_unhealthy = is_unhealthy;
    hasten_service(scheduler, item);
}

bool scheduler_is_unhealthy(struct scheduler *scheduler, uint64_t task)
{
    const struct scheduler_item *item = scheduler_find(scheduler, task);
    return item && item->is_unhealthy;
}

bool scheduler_set_unsent(struct scheduler *scheduler, uint64_t task, bool is_unsent)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    bool was_unsent = item && item->is_unsent;
    if (item)
        item->is_unsent = is_unsent && item->state == FSM_TASK_ASSIGNED;
    return was_unsent;
}

void scheduler_done(struct scheduler *scheduler, uint64_t task, int64_t not_before_ms)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item || !item->is_busy)
        return;
    item->is_busy = false;
    if (item->is_assigning && item->state == FSM_TASK_PENDING)
        put_on(scheduler, item, NULL);
    if (item->state != FSM_TASK_PENDING && item->state != FSM_TASK_SERVICE && !item->is_stopping)
        scheduler_reserve(scheduler, item, NULL); /* the step has failed */
    if (item->has_news)
        not_before_ms = 0;
    item->is_assigning = item->has_news = false;
    if (item->is_gone)
        drop(scheduler, item);
    else
        wait_until(scheduler, item, not_before_ms);
}

bool scheduler_is_refused(struct scheduler *scheduler, uint64_t task)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item || ++item->refusals < REFUSALS_MAX)
        return false;
    item->refusals = 0;
    return true;
}

int64_t scheduler_pause(struct scheduler *scheduler, uint64_t task, int64_t most_ms)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (!item)
        return most_ms;
    item->pause_ms = item->pause_ms ? 2 * item->pause_ms : FIRST_PAUSE_MS;
    if (item->pause_ms > most_ms)
        item->pause_ms = most_ms;
    return item->pause_ms;
}

void scheduler_confirm(struct scheduler *scheduler, uint64_t task, int64_t most_ms, int64_t not_before_ms)
{
    struct scheduler_item *item = scheduler_find(scheduler, task);
    if (item && !item->is_busy && !item->is_homeless && item->pause_ms >= most_ms &&
        (item->is_up || !item->is_program) && !item->is_unhealthy && item->not_before_ms &&
        !(item->drone && item->drone->is_draining))
        move_to(scheduler, item, not_before_ms);
}

int64_t scheduler_due_ms(struct scheduler *scheduler)
{
    const struct scheduler_item *item = RB_MIN(scheduler_waiting, &scheduler->waiting);
    return item ? item->not_before_ms : INT64_MAX;
}
