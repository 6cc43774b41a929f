/* Each task is in one tree by number, and in a queue unless a step is in progress. */
#include "scheduler/scheduler.h"

#include <stdlib.h>

#include "hive/json.h"
#include "hive/memory.h"

/* After this number of refusals, a task goes to another drone. A drone that is busy for a moment may keep
 * it. */
#define REFUSALS_MAX 10

#define FIRST_PAUSE_MS 20
/* A task whose drone does not answer, or a service that is being updated, is looked at again after this
 * time. */
#define LOOK_MS 200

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

static struct scheduler_item *find(struct scheduler *scheduler, uint64_t task)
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

static void put_on(struct scheduler *scheduler, struct scheduler_item *item, struct live_drone *drone)
{
    const struct resources *needs = item->is_program ? &item->needs : NULL;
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
    RB_REMOVE(scheduler_tasks, &scheduler->tasks, item);
    if (item->service)
        RB_REMOVE(scheduler_instances, &scheduler->instances, item);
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
    *scheduler = (struct scheduler){.health = scheduler->health, .offset_ms = scheduler->offset_ms};
}

/* ---- changes ---- */

void scheduler_read_needs(const struct fsm_task *task, struct resources *needs)
{
    cJSON *spec = hive_json_parse_object(task->spec.data, task->spec.size, NULL);
    const cJSON *cpus = cJSON_GetObjectItemCaseSensitive(spec, "cpus"), *labels = NULL, *label;
    const char *placement = "";
    size_t used = 0;
    bool is_container = strcmp(task->kind, "container") == 0;
    *needs = (struct resources){.exec = spec && !is_container,
                                .container = is_container,
                                .cpus_milli = cpus ? (int64_t)(cpus->valuedouble * 1000) : 0};
    if (spec) {
        hive_json_int(spec, "memory_mb", 0, INT32_MAX, &needs->memory_mb, NULL);
        hive_json_array(spec, "labels", &labels, NULL);
        hive_json_string(spec, "placement", &placement, NULL);
        needs->binpack = strcmp(placement, "binpack") == 0;
    }
    cJSON_ArrayForEach(label, labels) {
        if (cJSON_IsString(label) && used < sizeof needs->labels)
            used += (size_t)snprintf(needs->labels + used, sizeof needs->labels - used, "%s%s",
                                     used ? "," : "", label->valuestring);
    }
    cJSON_Delete(spec);
}

static bool needs_steps(const struct fsm_task *task)
{
    if (task->state == FSM_TASK_SERVICE)
        return task->instances < task->replicas || task->outdated;
    return task->state != FSM_TASK_HELD && !fsm_task_is_finished(task->state);
}

static struct scheduler_item *add(struct scheduler *scheduler, const struct fsm_task *task)
{
    struct scheduler_item *item = hive_calloc(1, sizeof *item);
    item->task = task->number;
    item->service = task->service;
    item->is_program = task->spec.size > 0;
    if (item->is_program)
        scheduler_read_needs(task, &item->needs);
    RB_INSERT(scheduler_tasks, &scheduler->tasks, item);
    if (item->service)
        RB_INSERT(scheduler_instances, &scheduler->instances, item);
    wait_until(scheduler, item, 0);
    return item;
}

void scheduler_take(struct scheduler *scheduler, uint64_t number, const struct fsm_task *task)
{
    struct scheduler_item *item = find(scheduler, number);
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
    bool is_on_drone = task->state == FSM_TASK_ASSIGNED || task->state == FSM_TASK_RUNNING;
    bool is_stopping = task->is_stopping || task->is_moving;
    /* The user waits for a stop, and for a restart, which ends the pause after a failure. */
    bool is_restarted = task->state == FSM_TASK_PENDING && !task->not_before_ms;
    bool has_changed = item->state != task->state || is_restarted || (is_stopping && !item->is_stopping);
    item->is_gone = false;
    item->is_unsent &= task->state == FSM_TASK_ASSIGNED;
    item->state = task->state;
    if (is_on_drone)
        put_on(scheduler, item, drone_health_find(scheduler->health, task->drone));
    else if (!item->is_assigning)
        put_on(scheduler, item, NULL);
    if (has_changed) {
        item->pause_ms = 0;
        item->is_up = item->was_asked = false;
    }
    if (has_changed && !item->is_busy)
        move_to(scheduler, item, 0);
    item->is_stopping = is_stopping;
}

void scheduler_leave_drone(struct scheduler *scheduler, struct scheduler_item *item)
{
    put_on(scheduler, item, NULL);
}

void scheduler_wake(struct scheduler *scheduler, struct live_drone *drone)
{
    struct scheduler_item *item;
    LIST_FOREACH(item, &drone->tasks, on_drone)
        if (!item->is_busy && item->state == FSM_TASK_ASSIGNED)
            move_to(scheduler, item, 0);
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

/* Adds `change` to the count of each drone that has an instance of the service, once for each of them. Those
 * that are being stopped will be gone soon: an update starts the next instance meanwhile. */
static void count_instances(struct scheduler *scheduler, uint64_t service, int change)
{
    for (struct scheduler_item *item = NULL; (item = next_instance(scheduler, service, item));)
        if (item->drone && !item->is_stopping)
            item->drone->instances += (uint32_t)change;
}

/* Finds a drone for a pending task, which otherwise waits until one has room. */
static enum scheduler_step assign(struct scheduler *scheduler, struct scheduler_item *item,
                                  const struct fsm_task *task, int64_t now_ms, struct live_drone **drone)
{
    if (item->is_program && drone_health_is_awaiting(scheduler->health, now_ms)) {
        move_to(scheduler, item, now_ms + FIRST_PAUSE_MS);
        return SCHEDULER_NOTHING;
    }
    struct failures failures = {.count = 0};
    fsm_task_each_event(task, add_failure, &failures);
    bool is_kept_apart = item->service && !item->needs.binpack;
    if (is_kept_apart)
        count_instances(scheduler, item->service, 1);
    *drone = drone_health_pick(scheduler->health, item->is_program ? &item->needs : NULL, &failures, now_ms);
    if (is_kept_apart)
        count_instances(scheduler, item->service, -1);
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

enum scheduler_step scheduler_begin(struct scheduler *scheduler, const struct fsm_task *task, int64_t now_ms,
                                    struct live_drone **drone)
{
    struct scheduler_item *item = find(scheduler, task->number);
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
    bool is_service = task->state == FSM_TASK_SERVICE;
    bool is_stranded = !is_service && (!item->drone || item->drone->is_suspect);
    if (is_stranded && !(item->drone && item->is_unsent)) {
        move_to(scheduler, item, now_ms + LOOK_MS); /* the drone answers again or is lost */
        return SCHEDULER_NOTHING;
    }
    if (is_service && task->instances >= task->replicas &&
        drone_health_is_awaiting(scheduler->health, now_ms)) {
        move_to(scheduler, item, now_ms + LOOK_MS); /* which instance to replace depends on their drones */
        return SCHEDULER_NOTHING;
    }
    if (task->state == FSM_TASK_RUNNING && !item->is_stopping && !item->pause_ms) {
        wait_for_end(scheduler, item, task, now_ms);
        return SCHEDULER_NOTHING;
    }
    leave_queue(scheduler, item);
    item->is_busy = true;
    *drone = item->drone;
    return is_stranded                        ? SCHEDULER_GIVE_BACK
           : !is_service                      ? SCHEDULER_SEND
           : task->instances < task->replicas ? SCHEDULER_SPAWN
                                              : SCHEDULER_REPLACE;
}

void scheduler_set_up(struct scheduler *scheduler, uint64_t task, bool is_up)
{
    struct scheduler_item *item = find(scheduler, task);
    if (!item || item->state != FSM_TASK_RUNNING)
        return;
    item->is_up = is_up;
    item->was_asked = true;
}

bool scheduler_was_asked(struct scheduler *scheduler, uint64_t task)
{
    const struct scheduler_item *item = find(scheduler, task);
    return item && item->was_asked;
}

bool scheduler_is_up(struct scheduler *scheduler, uint64_t task)
{
    const struct scheduler_item *item = find(scheduler, task);
    return item && item->is_up;
}

struct instances {
    struct scheduler *scheduler;
    const struct fsm_task *service;
    int64_t now_ms;
    uint64_t running, suspect, broken; /* outdated ones */
    uint32_t up_to_date;
    uint64_t unconfirmed;
};

static bool add_instance(const struct fsm_task *task, void *context)
{
    struct instances *instances = context;
    if (task->service != instances->service->number || task->is_stopping)
        return true;
    bool is_up = fsm_task_is_up(task, instances->now_ms);
    bool is_new = task->changed_index == instances->service->changed_index;
    const struct live_drone *drone = drone_health_find(instances->scheduler->health, task->drone);
    bool is_suspect = drone && drone->is_suspect;
    if (is_new && is_up && (is_suspect || !scheduler_is_up(instances->scheduler, task->number)))
        instances->unconfirmed = task->number;
    else if (is_new)
        instances->up_to_date += is_up;
    else if (is_up && is_suspect)
        instances->suspect = task->number;
    else if (is_up)
        instances->running = task->number;
    else
        instances->broken = task->number;
    return true;
}

uint64_t scheduler_replace(struct scheduler *scheduler, const struct fsm *fsm, const struct fsm_task *service,
                           int64_t now_ms)
{
    struct instances instances = {.scheduler = scheduler, .service = service, .now_ms = now_ms};
    struct fsm_task task;
    /* Not all tasks: this is repeated for as long as an update waits. */
    for (struct scheduler_item *item = NULL; (item = next_instance(scheduler, service->number, item));)
        if (fsm_task_get(fsm, item->task, &task) && !fsm_task_is_finished(task.state))
            add_instance(&task, &instances);
    if (instances.up_to_date < service->instances - service->outdated)
        return 0;
    return instances.broken ? instances.broken : instances.suspect ? instances.suspect : instances.running;
}

uint64_t scheduler_find_unconfirmed(struct scheduler *scheduler, const struct fsm *fsm,
                                    const struct fsm_task *service, int64_t now_ms)
{
    struct instances instances = {.scheduler = scheduler, .service = service, .now_ms = now_ms};
    fsm_task_each_unfinished(fsm, add_instance, &instances);
    return instances.unconfirmed;
}

bool scheduler_set_unsent(struct scheduler *scheduler, uint64_t task, bool is_unsent)
{
    struct scheduler_item *item = find(scheduler, task);
    bool was_unsent = item && item->is_unsent;
    if (item)
        item->is_unsent = is_unsent && item->state == FSM_TASK_ASSIGNED;
    return was_unsent;
}

void scheduler_done(struct scheduler *scheduler, uint64_t task, int64_t not_before_ms)
{
    struct scheduler_item *item = find(scheduler, task);
    if (!item || !item->is_busy)
        return;
    item->is_busy = false;
    if (item->is_assigning && item->state == FSM_TASK_PENDING)
        put_on(scheduler, item, NULL);
    item->is_assigning = false;
    if (item->is_gone)
        drop(scheduler, item);
    else
        wait_until(scheduler, item, not_before_ms);
}

bool scheduler_is_refused(struct scheduler *scheduler, uint64_t task)
{
    struct scheduler_item *item = find(scheduler, task);
    if (!item || ++item->refusals < REFUSALS_MAX)
        return false;
    item->refusals = 0;
    return true;
}

int64_t scheduler_pause(struct scheduler *scheduler, uint64_t task, int64_t most_ms)
{
    struct scheduler_item *item = find(scheduler, task);
    if (!item)
        return most_ms;
    item->pause_ms = item->pause_ms ? 2 * item->pause_ms : FIRST_PAUSE_MS;
    if (item->pause_ms > most_ms)
        item->pause_ms = most_ms;
    return item->pause_ms;
}

void scheduler_confirm(struct scheduler *scheduler, uint64_t task, int64_t most_ms, int64_t not_before_ms)
{
    struct scheduler_item *item = find(scheduler, task);
    if (item && !item->is_busy && !item->is_homeless && item->pause_ms >= most_ms &&
        (item->is_up || !item->is_program))
        move_to(scheduler, item, not_before_ms);
}

int64_t scheduler_due_ms(struct scheduler *scheduler)
{
    const struct scheduler_item *item = RB_MIN(scheduler_waiting, &scheduler->waiting);
    return item ? item->not_before_ms : INT64_MAX;
}
