/* The table is not replicated: a new leader knows who is registered, and nothing else. */
#include "scheduler/drone_health.h"

#include <assert.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/drone_label.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "state/bytes.h"

/* From one heartbeat to the next, of all drones together, since each costs the leader about 0.1 ms. */
#define HEARTBEAT_SHARE_MS 1
/* Number of consecutive heartbeats that a drone must miss before it is lost. */
#define MISSED_LOST 2

static int compare_address(const struct live_drone *a, const struct live_drone *b)
{
    return strcmp(a->address, b->address);
}

static int compare_heartbeat(const struct live_drone *a, const struct live_drone *b)
{
    int order = (a->heartbeat_due_ms > b->heartbeat_due_ms) - (a->heartbeat_due_ms < b->heartbeat_due_ms);
    return order ? order : compare_address(a, b);
}

/* libbsd's RB_GENERATE_STATIC uses an `__unused` that Linux does not have. */
RB_GENERATE_INTERNAL(drone_addresses, live_drone, by_address, compare_address, __attribute__((unused)) static)
RB_GENERATE_INTERNAL(drone_heartbeats, live_drone, by_heartbeat, compare_heartbeat,
                     __attribute__((unused)) static)

/* ---- who can get tasks ---- */

static void put(struct drone_health *health, struct live_drone *drone, size_t place)
{
    health->drones[place] = drone;
    drone->place = place;
}

static void swap(struct drone_health *health, size_t a, size_t b)
{
    struct live_drone *first = health->drones[a], *second = health->drones[b];
    put(health, second, a);
    put(health, first, b);
}

/* Called after each change of the drone: moves it to its part of the array. `has_more`: it offers more than
 * before. */
static void settle(struct drone_health *health, struct live_drone *drone, bool has_more)
{
    bool was_open = drone->place < health->open_count;
    bool is_open = !drone->is_suspect && !drone->is_leaving && !drone->is_draining && !drone->has_strays &&
                   drone->task_count < drone->capacity;
    if (is_open && !was_open)
        swap(health, drone->place, health->open_count++);
    if (!is_open && was_open)
        swap(health, drone->place, --health->open_count);
    if (is_open && drone->task_count < health->fewest_tasks)
        health->fewest_tasks = drone->task_count;
    health->news += is_open && (!was_open || has_more);
}

/* ---- registration ---- */

void drone_health_init(struct drone_health *health)
{
    RB_INIT(&health->by_address);
    RB_INIT(&health->by_heartbeat);
    TAILQ_INIT(&health->failing);
    TAILQ_INIT(&health->suspect);
}

/* The list that the drone belongs to, or NULL. */
static struct drone_list *list_of(struct drone_health *health, const struct live_drone *drone)
{
    return drone->is_leaving || drone->missed < (drone->is_suspect ? MISSED_LOST : 1) ? NULL
           : drone->is_suspect                                                        ? &health->suspect
                                                                                      : &health->failing;
}

/* Called before and after each change of what that depends on. The lists are sorted: nearly always, the place
 * is near the end. */
static void leave_list(struct drone_health *health, struct live_drone *drone)
{
    struct drone_list *list = list_of(health, drone);
    if (list)
        TAILQ_REMOVE(list, drone, by_seen);
}

static void enter_list(struct drone_health *health, struct live_drone *drone)
{
    struct drone_list *list = list_of(health, drone);
    struct live_drone *before = list ? TAILQ_LAST(list, drone_list) : NULL;
    while (before && before->last_seen_ms > drone->last_seen_ms)
        before = TAILQ_PREV(before, drone_list, by_seen);
    if (before)
        TAILQ_INSERT_AFTER(list, before, drone, by_seen);
    else if (list)
        TAILQ_INSERT_HEAD(list, drone, by_seen);
}

static void set_heartbeat(struct drone_health *health, struct live_drone *drone, int64_t due_ms)
{
    if (!drone->is_asked)
        RB_REMOVE(drone_heartbeats, &health->by_heartbeat, drone);
    drone->heartbeat_due_ms = due_ms;
    if (!drone->is_asked)
        RB_INSERT(drone_heartbeats, &health->by_heartbeat, drone);
}

static void end_heartbeat(struct drone_health *health, struct live_drone *drone)
{
    if (drone->is_asked)
        RB_INSERT(drone_heartbeats, &health->by_heartbeat, drone);
    drone->is_asked = false;
    health->awaited -= drone->is_awaited;
    drone->is_awaited = false;
}

static struct live_drone *add(struct drone_health *health, const struct fsm_drone *registered, int64_t now_ms)
{
    struct live_drone *drone = hive_calloc(1, sizeof *drone);
    drone->address = hive_strdup(registered->address);
    drone->is_suspect = true;
    drone->last_seen_ms = drone->heartbeat_due_ms = now_ms;
    LIST_INIT(&drone->tasks);
    ARRAY_RESERVE(health->drones, health->count, health->allocated);
    put(health, drone, health->count++);
    RB_INSERT(drone_addresses, &health->by_address, drone);
    RB_INSERT(drone_heartbeats, &health->by_heartbeat, drone);
    return drone;
}

struct live_drone *drone_health_register(struct drone_health *health, const struct fsm_drone *registered,
                                         int64_t now_ms)
{
    struct live_drone *drone = drone_health_find(health, registered->address);
    if (!drone)
        drone = add(health, registered, now_ms);
    if (drone->registered_index != registered->registered_index) {
        /* It has just registered, so it is alive. The first heartbeat is sent at once. */
        leave_list(health, drone);
        drone->is_leaving = drone->has_renewed = false;
        drone->missed = 0;
        drone->last_seen_ms = drone->renewed_ms = now_ms;
        set_heartbeat(health, drone, now_ms);
        free(drone->name);
        drone->name = hive_strdup(registered->name);
        free(drone->label);
        drone->label = hive_strdup(
            drone_label(drone->name, registered->hostname ? registered->hostname : "", drone->address));
        drone->registered_index = registered->registered_index;
    }
    bool has_more = registered->capacity > drone->capacity;
    drone->capacity = registered->capacity;
    if (drone->is_draining)
        drone->steady_since_ms = now_ms;
    else if (registered->is_draining)
        drone->advanced_ms = now_ms;
    drone->is_draining = registered->is_draining;
    drone->is_forced = registered->is_forced;
    settle(health, drone, has_more);
    return drone;
}

void drone_copies_clear(struct drone_copies *copies)
{
    free(copies->list.items);
    free(copies->incoming.items);
    *copies = (struct drone_copies){0};
}

static void free_drone(struct live_drone *drone)
{
    free(drone->address);
    free(drone->name);
    free(drone->label);
    free(drone->warnings);
    hive_usage_finish(&drone->usage);
    drone_copies_clear(&drone->copies);
    free(drone->table.draining);
    free(drone);
}

void drone_health_remove(struct drone_health *health, struct live_drone *drone)
{
    assert(LIST_EMPTY(&drone->tasks) && LIST_EMPTY(&drone->reservations));
    leave_list(health, drone);
    end_heartbeat(health, drone);
    RB_REMOVE(drone_heartbeats, &health->by_heartbeat, drone);
    RB_REMOVE(drone_addresses, &health->by_address, drone);
    if (drone->place < health->open_count)
        swap(health, drone->place, --health->open_count);
    swap(health, drone->place, --health->count);
    free_drone(drone);
}

void drone_health_clear(struct drone_health *health)
{
    for (size_t i = 0; i < health->count; i++) {
        assert(LIST_EMPTY(&health->drones[i]->tasks));
        free_drone(health->drones[i]);
    }
    free(health->drones);
    *health = (struct drone_health){.heartbeat_ms = health->heartbeat_ms,
                                    .suspect_ms = health->suspect_ms,
                                    .lost_ms = health->lost_ms,
                                    .news = health->news};
    drone_health_init(health);
}

struct live_drone *drone_health_find(struct drone_health *health, const char *address)
{
    struct live_drone key = {.address = (char *)(uintptr_t)address};
    return RB_FIND(drone_addresses, &health->by_address, &key);
}

struct live_drone *drone_health_after(struct drone_health *health, const char *address)
{
    struct live_drone key = {.address = (char *)(uintptr_t)address};
    struct live_drone *drone = RB_NFIND(drone_addresses, &health->by_address, &key);
    return drone && strcmp(drone->address, address) == 0 ? RB_NEXT(drone_addresses, , drone) : drone;
}

/* ---- heartbeats ---- */

int64_t drone_health_interval_ms(struct drone_health *health)
{
    int64_t shared_ms = (int64_t)health->count * HEARTBEAT_SHARE_MS;
    return shared_ms > health->heartbeat_ms ? shared_ms : health->heartbeat_ms;
}

/* The times until a drone is suspect and lost are longer by that: then it has missed as many heartbeats. */
static int64_t extra_ms(struct drone_health *health)
{
    return drone_health_interval_ms(health) - health->heartbeat_ms;
}

int64_t drone_health_lost_ms(struct drone_health *health)
{
    return health->lost_ms + extra_ms(health);
}

bool drone_health_is_awaiting(const struct drone_health *health, int64_t now_ms)
{
    return health->awaited > 0 && now_ms < health->awaited_until_ms;
}

void drone_health_start_leading(struct drone_health *health, int64_t now_ms)
{
    health->awaited_until_ms = now_ms + health->heartbeat_ms;
    for (size_t i = 0; i < health->count; i++) {
        struct live_drone *drone = health->drones[i];
        end_heartbeat(health, drone); /* it was sent in an earlier term, perhaps */
        leave_list(health, drone);
        free(drone->warnings); /* of an earlier term */
        drone->warnings = NULL;
        hive_usage_finish(&drone->usage);
        drone_copies_clear(&drone->copies);
        drone->was_seen = drone->is_leaving = drone->has_renewed = false;
        drone->is_suspect = drone->is_awaited = true;
        health->awaited++;
        drone->missed = 0;
        drone->last_seen_ms = drone->renewed_ms = drone->advanced_ms = now_ms;
        set_heartbeat(health, drone, now_ms);
    }
    health->open_count = 0;
}

struct live_drone *drone_health_ask(struct drone_health *health, int64_t now_ms)
{
    struct live_drone *drone = RB_MIN(drone_heartbeats, &health->by_heartbeat);
    if (!drone || drone->heartbeat_due_ms > now_ms)
        return NULL;
    RB_REMOVE(drone_heartbeats, &health->by_heartbeat, drone);
    drone->is_asked = true;
    /* A new leader asks all at once. From then on they take turns. */
    int64_t interval_ms = drone_health_interval_ms(health);
    drone->heartbeat_due_ms =
        now_ms + (drone->was_seen ? interval_ms : 1 + (int64_t)hive_random_below((uint64_t)interval_ms));
    return drone;
}

static bool is_equal(const struct resources *a, const struct resources *b)
{
    return a->exec == b->exec && a->container == b->container && a->cpus_milli == b->cpus_milli &&
           a->memory_mb == b->memory_mb && a->binpack == b->binpack && strcmp(a->labels, b->labels) == 0 &&
           a->protocol == b->protocol && strcmp(a->store, b->store) == 0;
}

void drone_health_seen(struct drone_health *health, struct live_drone *drone, int running,
                       const struct resources *offer, int64_t now_ms)
{
    if (drone->was_seen && drone->is_suspect)
        hive_log_info("drone answers again", LOG_S("drone", drone->name), LOG_S("address", drone->address));
    end_heartbeat(health, drone);
    leave_list(health, drone);
    if (drone->is_suspect)
        drone->steady_since_ms = now_ms;
    drone->was_seen = true;
    drone->is_suspect = drone->has_strays = drone->has_renewed = false;
    drone->missed = 0;
    drone->last_seen_ms = now_ms;
    drone->running = running;
    bool has_changed = !is_equal(&drone->offer, offer);
    drone->offer = *offer;
    settle(health, drone, has_changed || (drone->avoid_until_ms && drone->avoid_until_ms <= now_ms));
    if (drone->avoid_until_ms <= now_ms)
        drone->avoid_until_ms = 0;
}

void drone_health_ask_by(struct drone_health *health, struct live_drone *drone, int64_t due_ms)
{
    if (drone->heartbeat_due_ms > due_ms)
        set_heartbeat(health, drone, due_ms);
}

void drone_health_missed(struct drone_health *health, struct live_drone *drone, int64_t now_ms)
{
    end_heartbeat(health, drone);
    leave_list(health, drone);
    drone->missed++;
    enter_list(health, drone);
    drone_health_ask_by(health, drone, now_ms + health->heartbeat_ms);
}

void drone_health_renewed(struct drone_health *health, struct live_drone *drone, int64_t now_ms)
{
    drone->renewed_ms = now_ms;
    if (drone->missed == 0 || drone->has_renewed)
        return;
    leave_list(health, drone);
    drone->has_renewed = true;
    drone->missed = MISSED_LOST - 1 - drone->is_asked; /* one that was sent already does not count */
    enter_list(health, drone);
    set_heartbeat(health, drone, now_ms);
}

void drone_health_suspect(struct drone_health *health, struct live_drone *drone, int64_t now_ms)
{
    if (drone->is_suspect)
        return;
    leave_list(health, drone);
    drone->is_suspect = true;
    enter_list(health, drone);
    settle(health, drone, false);
    hive_log_warning("drone is suspect", LOG_S("drone", drone->name), LOG_S("address", drone->address),
                     LOG_N("silent_ms", now_ms - drone->last_seen_ms));
}

void drone_health_replaced(struct drone_health *health, struct live_drone *drone, int64_t now_ms)
{
    end_heartbeat(health, drone);
    leave_list(health, drone);
    drone->is_suspect = true;
    drone->missed = MISSED_LOST;
    drone->last_seen_ms = now_ms - health->lost_ms - extra_ms(health);
    enter_list(health, drone);
    settle(health, drone, false);
}

void drone_health_has_strays(struct drone_health *health, struct live_drone *drone, int64_t due_ms)
{
    drone->has_strays = true;
    set_heartbeat(health, drone, due_ms);
    settle(health, drone, false);
}

void drone_health_avoid(struct live_drone *drone, bool has_data, int64_t until_ms)
{
    drone->is_avoided_only_for_data = has_data && (!drone->avoid_until_ms || drone->is_avoided_only_for_data);
    drone->avoid_until_ms = until_ms;
}

/* 0: it is not avoided for such a task. `needs` may be NULL. */
static int64_t avoided_until_ms(const struct live_drone *drone, const struct resources *needs)
{
    return drone->is_avoided_only_for_data && !(needs && needs->data) ? 0 : drone->avoid_until_ms;
}

struct live_drone *drone_health_judge(struct drone_health *health, int64_t now_ms)
{
    int64_t suspect_ms = health->suspect_ms + extra_ms(health), lost_ms = drone_health_lost_ms(health);
    struct live_drone *drone;
    while ((drone = TAILQ_FIRST(&health->failing)) && now_ms - drone->last_seen_ms >= suspect_ms)
        drone_health_suspect(health, drone, now_ms);
    drone = TAILQ_FIRST(&health->suspect);
    if (!drone || now_ms - drone->last_seen_ms < lost_ms || now_ms < health->next_removal_ms)
        return NULL;
    leave_list(health, drone);
    drone->is_leaving = true;
    return drone;
}

void drone_health_keep(struct drone_health *health, struct live_drone *drone, int64_t next_removal_ms)
{
    if (!drone->is_leaving)
        return;
    health->next_removal_ms = next_removal_ms;
    drone->is_leaving = false;
    enter_list(health, drone);
}

int64_t drone_health_due_ms(struct drone_health *health)
{
    const struct live_drone *heartbeat = RB_MIN(drone_heartbeats, &health->by_heartbeat);
    const struct live_drone *failing = TAILQ_FIRST(&health->failing),
                            *suspect = TAILQ_FIRST(&health->suspect);
    int64_t due_ms = heartbeat ? heartbeat->heartbeat_due_ms : INT64_MAX;
    if (failing)
        due_ms = MIN(due_ms, failing->last_seen_ms + health->suspect_ms + extra_ms(health));
    if (suspect)
        due_ms =
            MIN(due_ms, MAX(suspect->last_seen_ms + drone_health_lost_ms(health), health->next_removal_ms));
    return due_ms;
}

/* ---- which drone gets a task ---- */

static bool runs(const struct live_drone *drone, const struct resources *needs)
{
    return (drone->offer.exec || !needs->exec) && (drone->offer.container || !needs->container);
}

/* All labels in `wanted` are in `offered`, too. */
static bool has_labels(const char *offered, const char *wanted)
{
    while (*wanted) {
        size_t bytes = strcspn(wanted, ",");
        const char *at = offered;
        while (*at && !(strncmp(at, wanted, bytes) == 0 && (at[bytes] == ',' || !at[bytes]))) {
            at += strcspn(at, ",");
            at += *at == ',';
        }
        if (!*at)
            return false;
        wanted += bytes + (wanted[bytes] == ',');
    }
    return true;
}

static bool has_store(const struct live_drone *drone, const struct resources *needs)
{
    return (drone->offer.data || !needs->data) && (!needs->drone || needs->drone == drone) &&
           (!*needs->store || strcmp(drone->offer.store, needs->store) == 0);
}

static bool fits(const struct live_drone *drone, const struct resources *needs)
{
    return runs(drone, needs) && drone->offer.protocol >= needs->protocol && has_store(drone, needs) &&
           drone->cpus_used_milli + needs->cpus_milli <= drone->offer.cpus_milli &&
           drone->memory_used_mb + needs->memory_mb <= drone->offer.memory_mb &&
           has_labels(drone->offer.labels, needs->labels);
}

bool drone_health_fits_instead(const struct live_drone *drone, const struct resources *needs,
                               const struct resources *leaving)
{
    struct resources more = *needs;
    more.cpus_milli -= leaving->cpus_milli;
    more.memory_mb -= leaving->memory_mb;
    return !drone->is_suspect && !drone->is_draining && !avoided_until_ms(drone, needs) &&
           drone->task_count - drone->reservation_count <= drone->capacity && fits(drone, &more);
}

bool drone_health_has_empty(const struct drone_health *health, const struct resources *needs,
                            int64_t since_ms)
{
    for (size_t i = 0; i < health->open_count; i++) {
        const struct live_drone *drone = health->drones[i];
        if (!drone->instances && drone->steady_since_ms <= since_ms && !avoided_until_ms(drone, needs) &&
            fits(drone, needs))
            return true;
    }
    return false;
}

void drone_health_count(struct drone_health *health, struct live_drone *drone, const struct resources *needs,
                        int change)
{
    drone->task_count += (uint32_t)change;
    if (needs) {
        drone->cpus_used_milli += change * needs->cpus_milli;
        drone->memory_used_mb += change * needs->memory_mb;
    }
    settle(health, drone, change < 0);
}

const char *drone_health_explain(struct drone_health *health, const struct resources *needs)
{
    if (!health->count)
        return needs->container ? "there is no drone: start one with a token and --allow container"
               : needs->exec    ? "there is no drone: start one with a token and --allow exec"
                                : "there is no drone";
    const char *const reasons[] = {
        needs->container
            ? "no drone runs containers: start one with a token and --allow container, or see 'hive drones'"
            : "no drone runs programs: start one with a token and --allow exec, or see 'hive drones'",
        "it has options that the drones do not know: upgrade them",
        "no drone keeps data: start one with --data-dir",
        "no drone that runs such tasks has all of its labels",
        "no drone offers as many CPUs or as much memory",
        "all drones that could run it are full, drained or do not answer: see 'hive drones'",
        "the leader waits for the first heartbeat of a drone",
        "a drone with room cannot start tasks now: its log says why",
    };
    size_t reason = 0;
    for (size_t i = 0; i < health->count; i++) {
        const struct live_drone *drone = health->drones[i];
        bool is_large_enough =
            needs->cpus_milli <= drone->offer.cpus_milli && needs->memory_mb <= drone->offer.memory_mb;
        bool has_room = i < health->open_count && fits(drone, needs);
        if (has_room && !avoided_until_ms(drone, needs))
            return NULL;
        size_t passed = !drone->was_seen      ? (drone->missed ? 5 : 6) /* its offer is unknown */
                        : !runs(drone, needs) ? 0
                        : drone->offer.protocol < needs->protocol         ? 1
                        : !has_store(drone, needs)                        ? 2
                        : !has_labels(drone->offer.labels, needs->labels) ? 3
                        : !is_large_enough                                ? 4
                        : !has_room                                       ? 5
                                                                          : 7;
        reason = passed > reason ? passed : reason;
    }
    return reasons[reason];
}

static size_t count_failures(const struct failures *failures, const char *address)
{
    size_t count = 0;
    for (size_t i = 0; i < failures->count; i++)
        count += fsm_bytes_compare(failures->drones[i], fsm_bytes_of(address)) == 0;
    return count;
}

/* Begins anywhere, and ends with the first drone that no other one can beat: usually one of the first. With
 * binpack, it compares all. */
struct live_drone *drone_health_pick(struct drone_health *health, const struct resources *needs,
                                     const struct failures *failures, int64_t now_ms)
{
    struct live_drone *best = NULL;
    bool binpack = needs && needs->binpack;
    uint32_t fewest_tasks = UINT32_MAX;
    size_t best_failed = 0, first = health->open_count ? hive_random_below(health->open_count) : 0;
    for (size_t i = 0; i < health->open_count; i++) {
        struct live_drone *drone = health->drones[(first + i) % health->open_count];
        if (drone->task_count < fewest_tasks)
            fewest_tasks = drone->task_count;
        size_t failed = count_failures(failures, drone->address);
        bool is_better = !best                                 ? true
                         : failed != best_failed               ? failed < best_failed
                         : drone->instances != best->instances ? drone->instances < best->instances
                         : binpack                             ? drone->task_count > best->task_count
                                                               : drone->task_count < best->task_count;
        if (!is_better || now_ms < avoided_until_ms(drone, needs) || (needs && !fits(drone, needs)))
            continue;
        best = drone;
        best_failed = failed;
        if (!binpack && !failed && !best->instances && best->task_count <= health->fewest_tasks)
            return best;
    }
    health->fewest_tasks = fewest_tasks; /* of all that were visited, which is all */
    return best;
}
