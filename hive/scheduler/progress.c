/* Describes the progress of services and drains. It is derived from the same view and the same rule (plan.h)
 * as the leader's steps, so the two agree. */
#include "scheduler/progress.h"

#include <inttypes.h>

#include "hive/clock.h"
#include "scheduler/data_advice.h"
#include "scheduler/publisher.h"
#include "scheduler/services.h"

#define ID "task-%" PRIu64

const char *progress_explain_pending(struct scheduler *scheduler, const struct fsm_task *task,
                                     char text[HIVE_ERROR_BYTES])
{
    const struct fsm_data *data = fsm_data_of(scheduler->fsm, task);
    struct policy policy;
    policy_read(task, &policy);
    if (data && fsm_data_is_busy(scheduler->fsm, data) && !fsm_task_is_on_drone(task) &&
        !data_place_find(scheduler, &data->owner).is_deletion_stuck)
        return data->is_deleting ? "its old data is being deleted: see 'hive data'"
                                 : "the last task with its data has not ended yet";
    if (data && fsm_data_is_held(data, hive_clock_monotonic_ms() + scheduler->offset_ms))
        return "its data is being moved, saved or restored";
    if (scheduler_narrow_to_data(scheduler, task, &policy.needs)) {
        const char *reason = drone_health_explain(scheduler->health, &policy.needs);
        if (!reason || !data)
            return reason;
    }
    const struct fsm_data_owner owner = fsm_data_owner_of(task);
    const struct data_place place = data_place_find(scheduler, &owner);
    const struct scheduler_item *item = scheduler_find(scheduler, task->number);
    data_advise_waiting(scheduler->fsm, &owner, &place, item ? item->copy_failure : NULL, text);
    return text;
}

static const char *explain_no_room(struct scheduler *scheduler, const struct fsm_task *task,
                                   char text[HIVE_ERROR_BYTES])
{
    const char *reason = progress_explain_pending(scheduler, task, text);
    return reason ? reason : "no drone had room";
}

/* Returns a text for people that says how the task's last attempt ended. */
static const char *last_end(const struct fsm_task *task)
{
    return *task->detail ? task->detail : "exit code 0";
}

/* ---- services ---- */

/* Appends to `text` which instance the service waits for, and why. Appends nothing if the plan has a step. */
static void describe_wait(struct scheduler *scheduler, const struct fsm_task *service,
                          const struct plan *plan, struct hive_buffer *text)
{
    static const char *const states[] = {
        [PLAN_STOPPING] = "is being stopped",
        [PLAN_HOMELESS] = "needs a drone",
        [PLAN_DOWN] = "is ending",
        [PLAN_STARTING] = "is starting",
        [PLAN_UNREACHABLE] = "is on a drone that does not answer",
        [PLAN_READY] = "is ready, and has to stay up",
        [PLAN_UP] = "is up",
    };
    char reason[HIVE_ERROR_BYTES];
    struct fsm_task task;
    if (plan->step || !plan->instance || !fsm_task_get(scheduler->fsm, plan->instance->number, &task))
        return;
    const struct fsm_data *data = fsm_data_of(scheduler->fsm, &task);
    bool is_held = data && fsm_data_is_held(data, hive_clock_monotonic_ms() + scheduler->offset_ms);
    hive_buffer_format(text, "%s" ID " ", text->size ? "; " : "", task.number);
    if (plan->obstacle == PLAN_FAILING)
        hive_buffer_format(text, "does not stay up: %.380s; see 'hive logs " ID "'", last_end(&task),
                           task.number);
    else if (plan->obstacle == PLAN_TIED_TO_DATA)
        hive_buffer_format(text, "stays with its data, on a drone that %s: 'hive data move' moves both",
                           plan->instance->is_draining ? "is draining" : "cannot take its replacement");
    else if (plan->instance->health == PLAN_HOMELESS || is_held)
        hive_buffer_format(text, "is waiting: %s", explain_no_room(scheduler, &task, reason));
    else if (plan->obstacle == PLAN_NO_ROOM)
        hive_buffer_format(text, "keeps running, and its replacement is waiting: %s",
                           explain_no_room(scheduler, service, reason));
    else if (plan->instance->health == PLAN_READY && scheduler_is_unhealthy(scheduler, task.number))
        hive_buffer_append_text(text, "fails its health check");
    else if (task.not_before_ms)
        hive_buffer_format(text, "has failed, and will be restarted: %s", last_end(&task));
    else
        hive_buffer_append_text(text, task.is_unready && plan->instance->health == PLAN_STARTING
                                          ? "is waiting: its health check has not succeeded yet"
                                          : states[plan->instance->health]);
}

/* Appends to `text` what keeps clients from a published port of the service, if anything does. Returns true
 * if a drone cannot open such a port. */
static bool describe_ports(const struct drone_health *health, const struct fsm_task *service,
                           struct hive_buffer *text)
{
    char port[HIVE_ADDRESS_BYTES];
    const struct live_drone *drone = publisher_find_fault(health, service->spec, PUBLISHER_UNOPENED, port);
    if (drone) {
        hive_buffer_format(text, "; %s cannot open the published port %s", drone->label, port);
        return true;
    }
    drone = publisher_find_fault(health, service->spec, PUBLISHER_UNREACHED, port);
    if (drone)
        hive_buffer_format(text, "; %s cannot connect to an instance behind %s at the address of its drone",
                           drone->label, port);
    return false;
}

/* Returns the service's first instance whose data is being moved, or NULL. */
static const struct plan_instance *find_moving(struct scheduler *scheduler,
                                               const struct plan_service *service, int64_t now_ms)
{
    for (size_t i = 0; i < service->count; i++) {
        const struct scheduler_item *item = scheduler_find(scheduler, service->instances[i].number);
        struct fsm_task task;
        if (!item || !item->is_data_moving || !fsm_task_get(scheduler->fsm, item->task, &task))
            continue;
        const struct fsm_data *data = fsm_data_of(scheduler->fsm, &task);
        if (data && fsm_data_is_held(data, now_ms + scheduler->offset_ms))
            return &service->instances[i];
    }
    return NULL;
}

static const char *phase_of(const struct fsm_task *service, const struct service_view *view,
                            const struct plan *plan, uint32_t up)
{
    if (service->outdated || (service->is_changing && service->replicas))
        return service->rolled_back_from ? "rolling-back" : "updating";
    if (up < service->replicas || plan->step == FSM_STEP_COMPLETE)
        return "starting";
    if (view->service.count > service->instances || plan->step == FSM_STEP_STOP)
        return "stopping";
    return view->has_unwanted ? "draining" : service->instances > service->replicas ? "spreading" : "steady";
}

void progress_of_service(struct scheduler *scheduler, const struct fsm_task *service, int64_t now_ms,
                         struct service_progress *progress)
{
    static const char *const obstacles[] = {[PLAN_NO_ROOM] = "room",
                                            [PLAN_SILENT_DRONE] = "drone",
                                            [PLAN_TIED_TO_DATA] = "data",
                                            [PLAN_FAILING] = "failing"};
    struct hive_buffer text = {0};
    struct service_view view;
    uint32_t up = 0;
    services_observe(scheduler, service, now_ms, &view);
    struct plan plan = view.is_incomplete ? (struct plan){0} : plan_next(&view.service);
    for (size_t i = 0; i < view.service.count; i++)
        up += view.service.instances[i].health == PLAN_UP && !view.service.instances[i].is_outdated;
    progress->phase = phase_of(service, &view, &plan, up);
    progress->obstacle = obstacles[plan.obstacle];
    hive_buffer_format(&text, "%" PRIu32 " of %" PRIu32 " %s", up, service->replicas,
                       service->outdated ? "replaced" : "up");
    if (service->outdated)
        hive_buffer_format(&text, ", %" PRIu32 " running",
                           fsm_ready_instances(scheduler->fsm, service->number));
    const struct plan_instance *moving = find_moving(scheduler, &view.service, now_ms);
    if (moving) {
        progress->phase = "moving";
        hive_buffer_format(&text, "; " ID " is moving with its data", moving->number);
    } else {
        describe_wait(scheduler, service, &plan, &text);
    }
    if (!plan.obstacle && up && !service->outdated && describe_ports(scheduler->health, service, &text))
        progress->obstacle = "port";
    snprintf(progress->text, sizeof progress->text, "%s", text.data);
    hive_buffer_finish(&text);
    services_finish(&view);
}

/* ---- drains ---- */

enum drain_state { DRAIN_DONE, DRAIN_MOVING, DRAIN_WAITING, DRAIN_FAILING, DRAIN_LOST };

struct drain {
    struct scheduler *scheduler;
    const char *address;
    int64_t now_ms;
    enum drain_state state;
    struct drain_progress *progress;
    /* The services last checked for an instance that is still on the drone, and for one that has ended. */
    uint64_t staying_service, replaced_service;
    /* The number of that ended instance. */
    uint64_t replaced;
};

/* Makes this task and its explanation the progress of the drain, if `state` is worse than any so far. */
static void report(struct drain *drain, enum drain_state state, uint64_t task, const char *what,
                   const char *why)
{
    if (state <= drain->state)
        return;
    drain->state = state;
    drain->progress->task = task;
    snprintf(drain->progress->text, sizeof drain->progress->text, ID " %s%s%.400s", task, what,
             *why ? ": " : "", why);
}

static void note_success(const struct fsm_task_event *event, void *context)
{
    if (fsm_task_is_finished(event->state))
        *(bool *)context = event->state == FSM_TASK_SUCCEEDED;
}

/* Records in the drain's progress why a task is not up on another drone yet, if it is not. The task has left
 * the draining drone, or replaces one that has. */
static void check_arrival(struct drain *drain, const struct fsm_task *task)
{
    char reason[HIVE_ERROR_BYTES];
    const struct scheduler_item *item = scheduler_find(drain->scheduler, task->number);
    bool has_succeeded = false, was_elsewhere = strcmp(task->drone, drain->address) != 0;
    fsm_task_each_event(task, note_success, &has_succeeded);
    if (task->is_stopping || scheduler_is_up(drain->scheduler, task->number) ||
        (has_succeeded && !task->service))
        return;
    if (item && item->is_homeless)
        report(drain, DRAIN_WAITING, task->number, "is waiting for another drone",
               explain_no_room(drain->scheduler, task, reason));
    else if (task->not_before_ms && was_elsewhere)
        report(drain, DRAIN_FAILING, task->number, "fails on other drones", last_end(task));
    else
        report(drain, DRAIN_MOVING, task->number, "is not up on another drone yet", "");
}

static bool check_successor(const struct fsm_task *task, void *context)
{
    struct drain *drain = context;
    if (task->number > drain->replaced)
        check_arrival(drain, task);
    return true;
}

/* Records in the drain's progress how far the replacement of an ended instance has come. It checks each
 * service only once in a row. */
static void check_replaced(struct drain *drain, const struct fsm_task *task, const struct fsm_task *service)
{
    if (drain->replaced_service == service->number)
        return;
    drain->replaced_service = service->number;
    drain->replaced = task->number;
    if (service->instances < service->replicas)
        report(drain, DRAIN_MOVING, task->number, "is being replaced", "");
    fsm_task_each_instance(drain->scheduler->fsm, service->number, check_successor, drain);
}

/* Records in the drain's progress why an instance is still on the drone. It checks each service only once in
 * a row. */
static void check_staying(struct drain *drain, const struct fsm_task *task, const struct fsm_task *service)
{
    struct hive_buffer text = {0};
    struct service_view view;
    if (drain->staying_service == service->number)
        return;
    drain->staying_service = service->number;
    services_observe(drain->scheduler, service, drain->now_ms, &view);
    struct plan plan = plan_next(&view.service);
    bool is_failing =
        !plan.step && plan.instance && plan.instance->health == PLAN_DOWN && plan.instance->has_failed;
    enum drain_state before = drain->state;
    describe_wait(drain->scheduler, service, &plan, &text);
    report(drain,
           is_failing      ? DRAIN_FAILING
           : plan.obstacle ? DRAIN_WAITING
                           : DRAIN_MOVING,
           task->number, "is being replaced", "");
    if (drain->state != before && text.size)
        snprintf(drain->progress->text, sizeof drain->progress->text, "%s", text.data);
    hive_buffer_finish(&text);
    services_finish(&view);
}

/* Records in the drain's progress why a task that is no instance of a service is still on the drone. */
static void check_departure(struct drain *drain, const struct fsm_task *task)
{
    char text[HIVE_ERROR_BYTES];
    if (task->restart == FSM_RESTART_NEVER) {
        report(drain, DRAIN_WAITING, task->number, "runs until it ends",
               "'hive restart ID' begins it again on another drone");
        return;
    }
    const char *reason =
        drain->state < DRAIN_WAITING ? progress_explain_pending(drain->scheduler, task, text) : NULL;
    if (reason)
        report(drain, DRAIN_WAITING, task->number, "keeps running until another drone has room", reason);
    else
        report(drain, DRAIN_MOVING, task->number, "is being stopped", "");
}

/* Adds a task to the drain's progress if the drain concerns it. Always returns true. */
static bool check_task(const struct fsm_task *task, void *context)
{
    struct drain *drain = context;
    struct fsm_task service;
    struct fsm_drone drone;
    const struct fsm *fsm = drain->scheduler->fsm;
    bool is_finished = fsm_task_is_finished(task->state),
         was_there = strcmp(task->drone, drain->address) == 0;
    bool is_there = was_there && fsm_task_is_on_drone(task);
    /* Older formats do not record where a task has come from. */
    bool is_concerned = fsm_format(fsm) >= 4 ? strcmp(task->drained_from, drain->address) == 0
                                             : !is_finished && (was_there || task->attempt > 1);
    if (task->state == FSM_TASK_HELD || (!is_there && !is_concerned))
        return true;
    bool has_service = fsm_task_get(fsm, task->service, &service) && service.state == FSM_TASK_SERVICE;
    if (is_there && (task->is_stopping || task->is_moving))
        report(drain, DRAIN_MOVING, task->number, "is being stopped", "");
    else if (is_there && has_service)
        check_staying(drain, task, &service);
    else if (is_there)
        check_departure(drain, task);
    else if (task->state == FSM_TASK_LOST && was_there && !task->service)
        report(drain, DRAIN_LOST, task->number, "is lost, so its program may still run", task->detail);
    else if (fsm_drone_get(fsm, drain->address, &drone) && drone.is_forced)
        return true; /* The task need not run elsewhere. */
    else if ((is_finished || task->is_stopping) && has_service)
        check_replaced(drain, task, &service);
    else if (!is_finished)
        check_arrival(drain, task);
    return true;
}

void progress_of_drain(struct scheduler *scheduler, const char *address, int64_t now_ms,
                       struct drain_progress *progress)
{
    static const char *const names[] = {"done", "moving", "waiting", "failing", "lost"};
    struct drain drain = {.scheduler = scheduler, .address = address, .now_ms = now_ms, .progress = progress};
    *progress = (struct drain_progress){0};
    fsm_task_each(scheduler->fsm, 0, check_task, &drain);
    progress->state = names[drain.state];
    struct fsm_task task;
    if (drain.state == DRAIN_FAILING && fsm_task_get(scheduler->fsm, progress->task, &task) && *task.name) {
        struct hive_error named;
        hive_error_set(&named, 0, "%s: %s", task.name, progress->text);
        memcpy(progress->text, named.message, sizeof progress->text);
    }
}
