/* Turns the plans for services into commands; see services.h. A service is planned again when one of its
 * instances changes. Only a service that waits for room, or has instances that share a drone, is also planned
 * by the clock. */
#include "scheduler/services.h"

#include <assert.h>

#include "base/array.h"
#include "reports/task.h"

/* Clients of 1.0.0 find a failed update by polling its instances, so they must be able to see it. */
#define FAILURE_SHOWN_MS 1200
/* Crowded instances are moved to a drone once it has answered for this number of heartbeat intervals. */
#define SETTLED_HEARTBEATS 30
/* After a spare has failed, the service stays crowded for this time. */
#define SPREAD_PAUSE_MS (INT64_C(10) * 60 * 1000)
/* Planning a large service takes time, so it pauses for a millisecond per this number of instances. */
#define INSTANCES_PER_MS 20
/* The most stops that are proposed together. Unlike a start, each stop needs a pass over all instances. */
#define STOPS_AT_ONCE 16

struct observer {
    struct scheduler *scheduler;
    const struct fsm_task *service;
    struct service_view *view;
    size_t allocated;
};

static enum plan_health health_of(const struct fsm_task *task, const struct scheduler_item *item)
{
    if (task->is_stopping)
        return PLAN_STOPPING;
    if (item->is_homeless)
        return PLAN_HOMELESS;
    if (task->is_moving || item->is_ending || task->not_before_ms)
        return PLAN_DOWN;
    if (task->state != FSM_TASK_RUNNING)
        return PLAN_STARTING;
    if (task->is_unreachable || (item->drone && item->drone->is_suspect))
        return PLAN_UNREACHABLE;
    return item->is_up && !item->is_unhealthy ? PLAN_UP : PLAN_READY;
}

static bool add_instance(const struct fsm_task *task, void *context)
{
    static const struct scheduler_item unknown;
    struct observer *observer = context;
    struct service_view *view = observer->view;
    struct plan_service *service = &view->service;
    const struct scheduler_item *item = scheduler_find(observer->scheduler, task->number);
    item = item ? item : &unknown;
    const struct live_drone *drone = task->is_stopping || task->is_moving ? NULL : item->drone;
    ARRAY_RESERVE(service->instances, service->count, observer->allocated);
    struct plan_instance *instance = &service->instances[service->count++];
    bool is_outdated = task->changed_index != observer->service->changed_index;
    bool is_draining = drone && drone->is_draining && fsm_task_is_on_drone(task);
    *instance = (struct plan_instance){
        .number = task->number,
        .replaces = task->replaces,
        .slot = task->slot,
        .health = health_of(task, item),
        .has_failed = task->restarts || task->not_before_ms,
        .is_broken = task->not_before_ms &&
                     (task->failures >= HIVE_TASK_MANY_RESTARTS || task->restarts >= HIVE_TASK_MANY_RESTARTS),
        .is_outdated = is_outdated,
        .is_draining = is_draining,
        .is_forced = is_draining && drone->is_forced,
        .frees_room = is_outdated && drone &&
                      drone_health_fits_instead(drone, &view->policy.needs, &item->policy.needs),
        .drone = drone,
        .neighbours = drone && drone->instances ? drone->instances - 1 : 0,
    };
    view->is_incomplete |= drone && drone->is_awaited;
    view->has_unwanted |= is_outdated || is_draining;
    view->has_neighbours |= instance->neighbours > 0;
    return true;
}

/* Records in the view whether a drone has room for a new instance, and whether an empty drone could take a
 * crowded one. */
static void find_room(struct scheduler *scheduler, int64_t now_ms, struct service_view *view)
{
    struct plan_service *service = &view->service;
    view->room =
        drone_health_pick(scheduler->health, &view->policy.needs, &(struct failures){.count = 0}, now_ms);
    service->has_room = view->room;
    service->has_empty_drone =
        view->has_neighbours &&
        drone_health_has_empty(scheduler->health, &view->policy.needs,
                               now_ms - SETTLED_HEARTBEATS * scheduler->health->heartbeat_ms);
    for (size_t i = 0; i < service->count && view->room; i++)
        if (service->instances[i].health == PLAN_HOMELESS && !service->instances[i].slot &&
            !service->instances[i].is_outdated)
            service->instances[i].health = PLAN_STARTING; /* it gets that room in a moment */
}

void services_observe(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                      struct service_view *view)
{
    const struct scheduler_item *item = scheduler_find(scheduler, service->number);
    bool has_steps = fsm_format(scheduler->fsm) >= 4;
    *view = (struct service_view){.is_incomplete = drone_health_is_awaiting(scheduler->health, now_ms)};
    if (item)
        view->policy = item->policy;
    else
        policy_read(service, &view->policy);
    view->service = (struct plan_service){
        .replicas = service->replicas,
        .is_start_first = has_steps && view->policy.is_start_first,
        .has_data = view->policy.needs.data,
        .is_on_trial = has_steps && (service->is_changing || !service->good_revision),
        .can_roll_back = service->good_revision && service->good_revision != service->revision,
    };
    int counted = view->policy.needs.binpack ? 0 : 1;
    scheduler_count_instances(scheduler, service->number, NULL, counted);
    fsm_task_each_instance(scheduler->fsm, service->number, add_instance,
                           &(struct observer){.scheduler = scheduler, .service = service, .view = view});
    if (view->has_unwanted || view->has_neighbours)
        find_room(scheduler, now_ms, view);
    scheduler_count_instances(scheduler, service->number, NULL, -counted);
    if (item && now_ms < item->spread_ms)
        view->service.has_empty_drone = false;
}

void services_finish(struct service_view *view)
{
    free(view->service.instances);
}

/* ---- steps ---- */

static void note_time(const struct fsm_task_event *event, void *context)
{
    *(int64_t *)context = event->time_ms;
}

/* Returns true if the plan has a step that may be proposed now. */
static bool is_due(const struct scheduler *scheduler, const struct fsm_task *service,
                   const struct service_view *view, const struct plan *plan, int64_t now_ms)
{
    struct fsm_task failed;
    int64_t failed_at_ms = 0;
    if (plan->step == FSM_STEP_START &&
        fsm_task_room(scheduler->fsm, service->spec.size) != FSM_TASKS_HAVE_ROOM)
        return false;
    if (plan->step == FSM_STEP_FAIL && fsm_task_get(scheduler->fsm, plan->instance->number, &failed) &&
        failed.restarts >= HIVE_TASK_MANY_RESTARTS)
        fsm_task_each_event(&failed, note_time, &failed_at_ms);
    if (failed_at_ms && llabs(now_ms + scheduler->offset_ms - failed_at_ms) < FAILURE_SHOWN_MS)
        return false;
    return plan->step && (!view->is_incomplete || !plan->instance);
}

/* Reserves the room on a drone that the planned step relies on, so that other tasks cannot take it. If the
 * step stops a failed spare, pauses the spreading of the service instead, so that the spare is not
 * repeated. */
static void prepare(struct scheduler *scheduler, struct scheduler_item *item, const struct service_view *view,
                    const struct plan *plan, int64_t now_ms)
{
    struct scheduler_item *instance =
        plan->instance ? scheduler_find(scheduler, plan->instance->number) : NULL;
    if (!instance || plan->step == FSM_STEP_FAIL)
        return;
    if (plan->step == FSM_STEP_START)
        scheduler_reserve(scheduler, item, view->room);
    else if (plan->step == FSM_STEP_MOVE)
        scheduler_reserve(scheduler, item, plan->instance->slot ? NULL : view->room);
    else if (plan->instance->is_outdated)
        scheduler_reserve(scheduler, item, plan->instance->frees_room ? instance->drone : view->room);
    else if (plan->instance->replaces && plan->instance->has_failed)
        item->spread_ms = now_ms + SPREAD_PAUSE_MS;
}

/* Changes the observed service as if `stopped` were already stopping, so that the next stop can be
 * planned. */
static void assume_stopped(struct plan_service *service, const struct plan_instance *stopped)
{
    for (size_t i = 0; i < service->count; i++) {
        struct plan_instance *instance = &service->instances[i];
        if (instance == stopped)
            instance->health = PLAN_STOPPING;
        else if (instance->drone == stopped->drone && instance->neighbours)
            instance->neighbours--;
    }
}

/* Returns the command for a step in the cluster's state format. Before format 4, not all queens know steps,
 * so instances are started and stopped with the older commands. */
static struct fsm_command in_format(const struct fsm *fsm, struct fsm_command step)
{
    if (fsm_format(fsm) >= 4)
        return step;
    return step.step == FSM_STEP_START ? (struct fsm_command){.type = FSM_TASK_SPAWN, .task = step.task}
                                       : (struct fsm_command){.type = FSM_TASK_STOP, .task = step.instance};
}

/* Writes the commands for the plan's step to `commands`, and returns their number. Several starts, or several
 * stops, are written together, since they need not wait for each other. It may change `observed`. */
static size_t write_commands(const struct fsm *fsm, const struct fsm_task *service,
                             struct plan_service *observed, struct plan plan,
                             struct fsm_command commands[SERVICES_STEPS])
{
    struct fsm_command command = {.type = FSM_SERVICE_STEP,
                                  .task = service->number,
                                  .step = plan.step,
                                  .slot = plan.slot,
                                  .revision = service->revision,
                                  .replicas = service->replicas,
                                  .instances = service->instances};
    uint32_t ready = fsm_ready_instances(fsm, service->number);
    size_t count = 0, most = plan.step == FSM_STEP_START ? SERVICES_STEPS : STOPS_AT_ONCE;
    do {
        struct fsm_task instance;
        command.instance = plan.instance ? plan.instance->number : 0;
        command.ready_instances =
            fsm_task_get(fsm, command.instance, &instance) && fsm_task_is_ready(&instance) ? ready-- : 0;
        commands[count++] = in_format(fsm, command);
        plan.count--;
        if (plan.step == FSM_STEP_STOP && plan.instance) {
            command.instances--;
            assume_stopped(observed, plan.instance);
            plan = plan_next(observed);
        } else {
            command.instances++;
        }
    } while (count < most && plan.step == command.step && plan.count);
    return count;
}

/* Returns true if an instance of the service is about to need a drone. */
static bool expects_assignment(struct scheduler *scheduler, const struct fsm_task *service,
                               const struct plan_service *observed)
{
    for (size_t i = 0; i < observed->count; i++) {
        const struct plan_instance *instance = &observed->instances[i];
        const struct scheduler_item *item = scheduler_find(scheduler, instance->number);
        if (item && ((instance->health == PLAN_DOWN && item->is_stopping) ||
                     (instance->health == PLAN_STARTING && !item->drone)))
            return true;
    }
    return service->instances < service->replicas;
}

size_t services_plan(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                     struct fsm_command commands[SERVICES_STEPS])
{
    struct scheduler_item *item = scheduler_find(scheduler, service->number);
    struct service_view view;
    size_t count = 0;
    assert(item && item->is_busy);
    struct live_drone *reserved = item->reserved;
    scheduler_reserve(scheduler, item, NULL); /* That room is the service's own. */
    services_observe(scheduler, service, now_ms, &view);
    if (reserved && expects_assignment(scheduler, service, &view.service))
        scheduler_reserve(scheduler, item, reserved);
    scheduler_set_crowded(scheduler, item,
                          view.service.has_empty_drone && !view.service.is_start_first && !view.has_unwanted);
    item->next_plan_ms = now_ms + (int64_t)view.service.count / INSTANCES_PER_MS;

    struct plan plan = plan_next(&view.service);
    if (is_due(scheduler, service, &view, &plan, now_ms)) {
        prepare(scheduler, item, &view, &plan, now_ms);
        count = write_commands(scheduler->fsm, service, &view.service, plan, commands);
    } else if (plan.step || view.has_unwanted || view.is_incomplete) {
        scheduler_done(scheduler, item->task, item->next_plan_ms + SCHEDULER_LOOK_MS);
    } else {
        scheduler_done(scheduler, item->task,
                       view.has_neighbours ? item->next_plan_ms + drone_health_interval_ms(scheduler->health)
                                           : INT64_MAX);
    }
    services_finish(&view);
    return count;
}
