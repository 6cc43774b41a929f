/* The queen reports each change of a drone or a task. A timer does what is due, a little at a time, so that
 * the loop is never held for long, whatever the number of drones and tasks. */
#include "scheduler/controller.h"

#include "hive/clock.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "scheduler/control.h"
#include "scheduler/data_places.h"
#include "scheduler/decision_log.h"
#include "scheduler/services.h"
#include "state/projects.h"

/* The time for other work in one turn. */
#define TURN_NS (500 * 1000)

#define IDLE_MS 1000
/* How often a new leader checks whether it has applied the entries of its predecessors. */
#define BEHIND_PAUSE_MS 5
/* When tasks that fit on no drone have used up their time, they wait for this time. */
#define HOMELESS_PAUSE_MS 10
/* An update waits this long for a drone that fetches ahead. It is less than the time after which a change
 * counts as stalled. */
#define PREFETCH_MS 50000

static void run(struct controller *controller);

static void on_timer(uv_timer_t *timer)
{
    run(timer->data);
}

static void on_soon(uv_idle_t *soon)
{
    run(soon->data);
}

static void run_at(struct controller *controller, int64_t due_ms)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    if (controller->is_stopping)
        return;
    controller->due_ms = due_ms > now_ms ? due_ms : now_ms;
    if (due_ms > now_ms)
        uv_timer_start(&controller->timer, on_timer, (uint64_t)(due_ms - now_ms), 0);
    else
        uv_idle_start(&controller->soon, on_soon);
}

void control_run_by(struct controller *controller, int64_t due_ms)
{
    if (due_ms < controller->due_ms)
        run_at(controller, due_ms);
}

static void run_soon(struct controller *controller)
{
    control_run_by(controller, hive_clock_monotonic_ms());
}

/* The role or the whole state may have changed. */
static void notify(void *context)
{
    struct controller *controller = context;
    controller->is_dirty = true;
    run_soon(controller);
}

struct pending_request *control_new_request(struct controller *controller, const char *address)
{
    struct pending_request *request = hive_calloc(1, sizeof *request);
    request->controller = controller;
    snprintf(request->address, sizeof request->address, "%s", address);
    LIST_INSERT_HEAD(&controller->requests, request, link);
    return request;
}

void control_finish_request(struct pending_request *request)
{
    LIST_REMOVE(request, link);
    free(request);
}

void control_repeat_after(struct pending_request *request, int64_t pause_ms)
{
    struct controller *controller = request->controller;
    scheduler_done(&controller->scheduler, request->task, hive_clock_monotonic_ms() + pause_ms);
    control_finish_request(request);
    control_run_by(controller, scheduler_due_ms(&controller->scheduler));
}

/* ---- proposals ---- */

static void on_proposed(const struct queen_answer *answer, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    bool is_done = answer->outcome == QUEEN_DONE && answer->result->status != FSM_FULL;
    if (is_done && answer->result->type == FSM_DATA_INHERIT) /* its drone may be lost */
        is_done = answer->result->status == FSM_OK;
    int64_t retry_ms = is_done ? 0 : hive_clock_monotonic_ms() + RETRY_MS;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (is_done && answer->result->type == FSM_TASK_ASSIGN && answer->result->status == FSM_OK)
        scheduler_set_unsent(&controller->scheduler, request->task, true);
    if (request->task)
        scheduler_done(&controller->scheduler, request->task, retry_ms);
    else if (drone && !*request->data)
        drone_health_keep(&controller->drone_health, drone, retry_ms);
    control_finish_request(request);
    run_soon(controller);
}

void control_propose(struct pending_request *request, const struct fsm_command *command)
{
    request->is_sent = false;
    queen_propose(request->controller->config.queen, command, on_proposed, request);
}

int controller_check_publish(struct controller *controller, const struct fsm_command *command,
                             struct hive_error *error)
{
    const struct fsm *fsm = queen_state(controller->config.queen);
    return controller->is_leading
               ? publisher_check(controller->publisher, fsm, command->spec, command->task, error)
               : 0;
}

/* ---- tasks ---- */

static void take_change(struct controller *controller, uint64_t number, const struct fsm_task *task)
{
    scheduler_take(&controller->scheduler, number, task);
    publisher_take(controller->publisher, number, task);
}

static bool turn_is_over(const struct controller *controller)
{
    return controller->requests_left <= 0 || uv_hrtime() >= controller->turn_end_ns;
}

/* The answer ends the step of `task`, unless that is 0. */
static void propose_step(struct controller *controller, uint64_t task, const struct fsm_command *command)
{
    struct pending_request *request = control_new_request(controller, "");
    request->task = task;
    controller->proposals++;
    control_propose(request, command);
}

static void propose_assignment(struct controller *controller, const struct fsm_task *task,
                               const struct live_drone *drone)
{
    struct fsm_command command = {.type = task->slot ? FSM_DATA_ASSIGN : FSM_TASK_ASSIGN,
                                  .task = task->number,
                                  .drone = fsm_bytes_of(drone->address),
                                  .store = fsm_bytes_of(drone->offer.store)};
    if (task->slot && controller->format >= 5 && drone->copies.is_supported) {
        const struct fsm_data_owner owner = fsm_data_owner_of(task);
        command.type = FSM_DATA_START;
        command.generation = data_place_find(&controller->scheduler, &owner).generation;
    }
    propose_step(controller, task->number, &command);
}

/* Lets the update go on, whatever the answer is. The request is never repeated, so it cannot hold up an update
 * for longer than its timeout. A drone that lacks files fetches them when it gets the new instance. */
static void on_prefetch_answered(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct scheduler_item *item = scheduler_find(&request->controller->scheduler, request->task);
    (void)response;
    if (item)
        item->has_prefetched = true;
    control_repeat_after(request, 0);
}

/* An instance with data ends before its successor starts, so it keeps running until its drone has fetched the
 * new files. True if a request for that takes the place of the step. */
static bool prefetch(struct controller *controller, const struct fsm_task *service,
                     const struct fsm_command *step)
{
    struct fsm_task old;
    struct fsm_bytes project = fsm_project_of(service->spec);
    if (step->step != FSM_STEP_STOP || !fsm_step_saw_instance_ready(step) || !project.size ||
        !fsm_task_get(controller->scheduler.fsm, step->instance, &old))
        return false;
    const struct live_drone *drone = drone_health_find(&controller->drone_health, old.drone);
    bool has_successor = old.slot && old.slot <= service->replicas;
    if (!drone || !has_successor)
        return false;
    char id[HIVE_ID_BYTES];
    fsm_task_id(old.number, id);
    char *path = hive_format("/projects/%.*s/prefetch?task=%s", (int)project.size, project.data, id);
    struct pending_request *request = control_new_request(controller, drone->address);
    request->task = service->number;
    request->timeout_ms = PREFETCH_MS;
    control_send_request(request, drone->name, "POST", path, NULL, on_prefetch_answered);
    free(path);
    return true;
}

static void plan_service(struct controller *controller, const struct fsm_task *service, int64_t now_ms)
{
    struct fsm_command commands[SERVICES_STEPS];
    struct scheduler_item *item = scheduler_find(&controller->scheduler, service->number);
    bool has_prefetched = item->has_prefetched;
    item->has_prefetched = false;
    size_t count = services_plan(&controller->scheduler, service, now_ms, commands);
    if (count && !has_prefetched && prefetch(controller, service, &commands[0]))
        return;
    if (count && commands[0].step == FSM_STEP_FAIL)
        hive_log_warning("update has failed, rolling it back", LOG_S("service", service->name),
                         LOG_N("revision", service->revision));
    for (size_t i = 0; i < count; i++)
        propose_step(controller, i + 1 == count ? service->number : 0, &commands[i]);
}

/* The wall clock can jump, so it is read at the start of each of its seconds. */
static void tick_schedule(struct controller *controller, const struct fsm_task *schedule, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    int64_t offset_ms = hive_clock_offset_ms();
    struct schedules_clock clock = {now_ms + offset_ms, offset_ms - scheduler->offset_ms};
    struct scheduler_item *item = scheduler_find(scheduler, schedule->number);
    struct fsm_command command;
    if (schedules_plan(scheduler->fsm, schedule, clock, &item->next_run, &command))
        propose_step(controller, schedule->number, &command);
    else
        scheduler_done(scheduler, schedule->number, now_ms + 1000 - clock.now_ms % 1000);
}

static void begin_step(struct controller *controller, const struct fsm *fsm, uint64_t number, int64_t now_ms)
{
    struct fsm_task task;
    struct live_drone *drone;
    if (!fsm_task_get(fsm, number, &task)) {
        take_change(controller, number, NULL);
        return;
    }
    switch (scheduler_begin(&controller->scheduler, &task, now_ms, &drone)) {
    case SCHEDULER_NOTHING:
        break;
    case SCHEDULER_ASSIGN:
        propose_assignment(controller, &task, drone);
        break;
    case SCHEDULER_INHERIT:
        control_inherit(controller, &task);
        break;
    case SCHEDULER_PLAN:
        plan_service(controller, &task, now_ms);
        break;
    case SCHEDULER_TICK:
        tick_schedule(controller, &task, now_ms);
        break;
    case SCHEDULER_MOVE:
        propose_step(controller, number,
                     &(struct fsm_command){.type = FSM_TASK_MOVE, .task = number, .attempt = task.attempt});
        break;
    case SCHEDULER_GIVE_UP:
        propose_step(
            controller, number,
            &(struct fsm_command){.type = FSM_TASK_GIVE_UP, .task = number, .attempt = task.attempt});
        break;
    case SCHEDULER_SEND:
        if (publisher_delays_stop(controller->publisher, &task, now_ms))
            scheduler_done(&controller->scheduler, number, now_ms + PUBLISHER_POLL_MS);
        else
            control_send_task(control_new_task_request(controller, &task, drone, now_ms), &task, drone);
        break;
    case SCHEDULER_GIVE_BACK:
        control_give_back(control_new_task_request(controller, &task, drone, now_ms));
        break;
    }
}

static void schedule(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    uint64_t number = 0;
    controller->proposals = 0;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    while (now_ms >= controller->homeless_due_ms && !turn_is_over(controller) &&
           (number = scheduler_next_homeless(scheduler)))
        begin_step(controller, fsm, number, now_ms);
    if (number && !controller->proposals)
        controller->homeless_due_ms = now_ms + HOMELESS_PAUSE_MS;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    while (!turn_is_over(controller) && (number = scheduler_next_waiting(scheduler, now_ms)))
        begin_step(controller, fsm, number, now_ms);
}

/* ---- changes of the state ---- */

static void take_task(struct controller *controller, const struct fsm *fsm, uint64_t number)
{
    struct fsm_task task, service;
    bool is_known = fsm_task_get(fsm, number, &task);
    take_change(controller, number, is_known ? &task : NULL);
    if (is_known && task.service && fsm_task_get(fsm, task.service, &service))
        take_change(controller, service.number, &service);
}

static void take_drone(struct controller *controller, const struct fsm *fsm, const char *address)
{
    struct drone_health *health = &controller->drone_health;
    struct live_drone *drone = drone_health_find(health, address);
    struct fsm_drone registered;
    if (fsm_drone_get(fsm, address, &registered)) {
        drone_health_register(health, &registered, hive_clock_monotonic_ms());
    } else if (drone) {
        struct scheduler_item *item;
        while ((item = LIST_FIRST(&drone->tasks))) {
            scheduler_leave_drone(&controller->scheduler, item);
            take_task(controller, fsm, item->task);
        }
        while ((item = LIST_FIRST(&drone->reservations)))
            scheduler_reserve(&controller->scheduler, item, NULL);
        health->news += drone->copies.list.count > 0;
        drone_health_remove(health, drone);
    }
}

/* All drones, after a start or a snapshot. */
static bool register_drone(const struct fsm_drone *drone, void *context)
{
    struct controller *controller = context;
    drone_health_register(&controller->drone_health, drone, hive_clock_monotonic_ms());
    return true;
}

static void on_replaced(void *context, const struct fsm *fsm)
{
    struct controller *controller = context;
    scheduler_clear(&controller->scheduler);
    drone_health_clear(&controller->drone_health);
    fsm_drone_each(fsm, "", register_drone, controller);
    controller->is_leading = false; /* a leader begins again */
    notify(controller);
}

static bool take_visited(const struct fsm_task *task, void *context)
{
    struct controller *controller = context;
    take_task(controller, queen_state(controller->config.queen), task->number);
    return true;
}

/* Takes a change of a drone, and those of its tasks that come with it. */
static void take_drone_command(struct controller *controller, const struct fsm *fsm,
                               const struct fsm_command *command)
{
    char address[HIVE_ADDRESS_BYTES];
    if (command->former.size) {
        snprintf(address, sizeof address, "%.*s", (int)command->former.size, command->former.data);
        take_drone(controller, fsm, address);
    }
    snprintf(address, sizeof address, "%.*s", (int)command->drone.size, command->drone.data);
    take_drone(controller, fsm, address);
    struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading || command->task)
        return;
    if (command->value.size) /* it is an adoption */
        control_refresh_copies(controller, drone);
    fsm_task_each_on_drone(fsm, address, take_visited, controller);
    scheduler_wake(&controller->scheduler, drone);
}

static void record_decision(struct controller *controller, const struct fsm *fsm,
                            const struct fsm_command *command, const struct fsm_result *result)
{
    struct decision decision;
    if (!decision_of_command(fsm, command, result, &controller->decisions, &decision))
        return;
    decision.term = queen_entry(controller->config.queen, decision.index)->term;
    decisions_add(&controller->decisions, &decision);
}

static void on_applied(void *context, const struct fsm *fsm, const struct fsm_command *command,
                       const struct fsm_result *result)
{
    struct controller *controller = context;
    struct fsm_task task;
    record_decision(controller, fsm, command, result);
    if (command->drone.size)
        take_drone_command(controller, fsm, command);
    if (!controller->is_leading)
        return;
    bool has_children =
        command->task && fsm_task_get(fsm, command->task, &task) && (task.is_service || task.schedule);
    if (command->type == FSM_TASK_RELEASE ||
        (has_children && (command->type == FSM_TASK_STOP || command->type == FSM_TASK_SCALE)))
        controller->load_from = 1; /* it may have changed any number of tasks */
    if (command->key.size)         /* tasks that wait for this data may have a place now */
        controller->drone_health.news++;
    if (command->task)
        take_task(controller, fsm, command->task);
    if (result->task)
        take_task(controller, fsm, result->task);
    run_soon(controller);
}

static bool load_task(const struct fsm_task *task, void *context)
{
    struct controller *controller = context;
    take_change(controller, task->number, task);
    controller->load_from = task->number + 1;
    return uv_hrtime() < controller->turn_end_ns;
}

/* Gives the scheduler some of the tasks. */
static void load_tasks(struct controller *controller, const struct fsm *fsm)
{
    uint64_t before = controller->load_from;
    controller->turn_end_ns = uv_hrtime() + TURN_NS;
    fsm_task_each(fsm, before - 1, load_task, controller);
    if (uv_hrtime() < controller->turn_end_ns || controller->load_from == before)
        controller->load_from = 0;
}

/* ---- the loop ---- */

/* Closes the connections to the drones, which would otherwise have one to each former leader. */
static void stop_leading(struct controller *controller)
{
    struct pending_request *request, *next;
    scheduler_clear(&controller->scheduler);
    control_close_clients(controller);
    LIST_FOREACH_SAFE(request, &controller->requests, link, next)
        if (request->is_sent)
            control_finish_request(request);
}

static void take_role(struct controller *controller, int64_t now_ms)
{
    raft_term term;
    bool is_leader = queen_is_leader(controller->config.queen, &term);
    controller->is_dirty = false;
    if (is_leader && (!controller->is_leading || term != controller->term)) {
        scheduler_clear(&controller->scheduler);
        publisher_clear(controller->publisher);
        drone_health_start_leading(&controller->drone_health, now_ms);
        controller->load_from = 1;
    } else if (!is_leader && controller->is_leading) {
        stop_leading(controller);
    }
    controller->is_leading = is_leader;
    controller->term = term;
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Takes the steps of tasks that are due. Returns when the next ones are. */
static int64_t work_on_tasks(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    /* A task that is assigned in an old state may have run on another drone since. */
    if (queen_is_behind(controller->config.queen))
        return now_ms + BEHIND_PAUSE_MS;
    if (controller->load_from)
        load_tasks(controller, fsm);
    else
        schedule(controller, fsm, now_ms);
    int64_t due_ms = controller->load_from ? now_ms : scheduler_due_ms(&controller->scheduler);
    if (!controller->load_from)
        due_ms = earlier(due_ms, control_publish(controller, fsm, now_ms));
    return scheduler_has_homeless(&controller->scheduler) ? earlier(due_ms, controller->homeless_due_ms)
                                                          : due_ms;
}

/* Does what is due, and sets the timer for what is due next. */
static void on_state(const struct queen_answer *answer, void *context)
{
    struct controller *controller = context;
    int64_t now_ms = hive_clock_monotonic_ms(), late_ms = now_ms - controller->due_ms;
    controller->due_ms = INT64_MAX; /* the timer is not set */
    if (answer->outcome != QUEEN_DONE) {
        controller->is_dirty = false; /* nothing was applied yet */
        return;
    }
    controller->scheduler.offset_ms = queen_clock_offset_ms(controller->config.queen);
    controller->cluster = fsm_log_hash(answer->fsm).group;
    controller->scheduler.fsm = answer->fsm;
    if (controller->format != fsm_format(answer->fsm))
        controller->load_from = 1; /* services may have other steps now */
    controller->format = fsm_format(answer->fsm);
    if (controller->is_dirty)
        take_role(controller, now_ms);
    if (!controller->is_leading)
        return; /* until it is notified */
    /* This process itself did not run for a while (paused, or starved), so missing answers prove nothing
     * about the drones. */
    if (late_ms >= controller->config.heartbeat_ms)
        drone_health_start_leading(&controller->drone_health, now_ms);
    controller->requests_left = REQUESTS_AT_ONCE;
    control_remove_lost(controller, now_ms);
    int64_t due_ms = work_on_tasks(controller, answer->fsm, now_ms);
    controller->requests_left = REQUESTS_AT_ONCE; /* many tasks must not delay heartbeats */
    control_send_heartbeats(controller, now_ms);
    due_ms = earlier(due_ms, drone_health_due_ms(&controller->drone_health));
    due_ms = earlier(earlier(due_ms, now_ms + IDLE_MS), controller->due_ms);
    run_at(controller, due_ms);
}

static void run(struct controller *controller)
{
    uv_timer_stop(&controller->timer);
    uv_idle_stop(&controller->soon);
    queen_read(controller->config.queen, true, on_state, controller);
}

static const struct queen_observer observer = {
    .applied = on_applied, .replaced = on_replaced, .role_changed = notify};

struct controller *controller_start(const struct controller_config *config)
{
    struct controller *controller = hive_calloc(1, sizeof *controller);
    controller->config = *config;
    controller->due_ms = INT64_MAX;
    controller->drone_health = (struct drone_health){
        .heartbeat_ms = config->heartbeat_ms, .suspect_ms = config->suspect_ms, .lost_ms = config->lost_ms};
    drone_health_init(&controller->drone_health);
    scheduler_init(&controller->scheduler, &controller->drone_health);
    controller->publisher = publisher_create(&controller->drone_health);
    controller->scheduler.lost_after_ms = config->is_loss_final ? 0 : POLICY_LOST_AFTER_MS;
    uv_timer_init(config->loop, &controller->timer);
    uv_idle_init(config->loop, &controller->soon);
    controller->timer.data = controller->soon.data = controller;
    queen_observe(config->queen, &observer, controller);
    notify(controller);
    return controller;
}

void controller_stop(struct controller *controller)
{
    if (!controller)
        return;
    controller->is_stopping = true;
    queen_observe(controller->config.queen, NULL, NULL);
    control_close_clients(controller);
    uv_close((uv_handle_t *)&controller->timer, NULL);
    uv_close((uv_handle_t *)&controller->soon, NULL);
}

void controller_destroy(struct controller *controller)
{
    struct pending_request *request;
    if (!controller)
        return;
    while ((request = LIST_FIRST(&controller->requests)))
        control_finish_request(request);
    scheduler_clear(&controller->scheduler);
    publisher_destroy(controller->publisher);
    drone_health_clear(&controller->drone_health);
    data_holders_clear(&controller->data_holders);
    decisions_finish(&controller->decisions);
    free(controller);
}

/* ---- for people ---- */

const struct decisions *controller_decisions(const struct controller *controller)
{
    return &controller->decisions;
}

static struct drone_status describe(const struct controller *controller, const struct live_drone *live)
{
    bool is_known = controller->is_leading && live->was_seen && !live->is_outsider;
    return (struct drone_status){
        .address = live->address,
        .name = live->name,
        .is_suspect = controller->is_leading && live->is_suspect,
        .is_outsider = controller->is_leading && live->was_seen && live->is_outsider,
        .is_draining = live->is_draining,
        .silent_ms = is_known ? hive_clock_monotonic_ms() - live->last_seen_ms : -1,
        .running = !controller->is_leading        ? 0
                   : is_known && live->has_strays ? live->running
                                                  : (int)(live->task_count - live->reservation_count),
        .cpus_used_milli = controller->is_leading ? live->cpus_used_milli : 0,
        .memory_used_mb = controller->is_leading ? live->memory_used_mb : 0,
        .lacks_projects = is_known && (live->offer.exec || live->offer.container) &&
                          live->offer.protocol < DRONE_PROTOCOL_1_2,
        .warnings = controller->is_leading ? live->warnings : NULL,
    };
}

void controller_each_drone(struct controller *controller, const char *after,
                           bool (*visit)(const struct drone_status *drone, void *context), void *context)
{
    struct live_drone *live = drone_health_after(&controller->drone_health, after);
    for (; live; live = drone_health_after(&controller->drone_health, live->address)) {
        struct drone_status drone = describe(controller, live);
        if (!visit(&drone, context))
            break;
    }
}

void controller_drone_renewed(struct controller *controller, const char *address)
{
    struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading)
        return;
    drone_health_renewed(&controller->drone_health, drone, hive_clock_monotonic_ms());
    control_run_by(controller, drone_health_due_ms(&controller->drone_health));
}

void controller_task_changed(struct controller *controller, const char *address, uint64_t task)
{
    const struct live_drone *drone = drone_health_find(&controller->drone_health, address);
    if (!drone || !controller->is_leading)
        return;
    scheduler_ask(&controller->scheduler, drone, task);
    run_soon(controller);
}

void controller_data_held(struct controller *controller, const struct fsm_data *data, bool is_move,
                          bool has_advanced)
{
    struct scheduler_item *item = data ? scheduler_find(&controller->scheduler, data->task) : NULL;
    if (item)
        item->is_data_moving = is_move;
    struct live_drone *drone = data ? drone_health_find(&controller->drone_health, data->drone) : NULL;
    if (drone && has_advanced)
        drone->advanced_ms = hive_clock_monotonic_ms();
}

struct data_holders *controller_data_holders(struct controller *controller)
{
    return &controller->data_holders;
}

int64_t controller_lost_ms(struct controller *controller)
{
    return drone_health_lost_ms(&controller->drone_health);
}

const char *controller_explain_pending(struct controller *controller, const struct fsm_task *task)
{
    return controller->is_leading
               ? progress_explain_pending(&controller->scheduler, task, controller->explanation)
               : NULL;
}

const struct scheduler *controller_scheduler(const struct controller *controller)
{
    return controller->is_leading ? &controller->scheduler : NULL;
}

bool controller_is_up(struct controller *controller, uint64_t task)
{
    return scheduler_is_up(&controller->scheduler, task);
}

struct unhealthy_count {
    struct scheduler *scheduler;
    uint32_t count;
};

static bool count_if_unhealthy(const struct fsm_task *task, void *context)
{
    struct unhealthy_count *sum = context;
    sum->count += fsm_task_is_ready(task) && scheduler_is_unhealthy(sum->scheduler, task->number);
    return true;
}

uint32_t controller_count_unhealthy(struct controller *controller, const struct fsm_task *task)
{
    struct unhealthy_count sum = {.scheduler = &controller->scheduler};
    if (task->state == FSM_TASK_SERVICE)
        fsm_task_each_instance(queen_state(controller->config.queen), task->number, count_if_unhealthy, &sum);
    else
        count_if_unhealthy(task, &sum);
    return sum.count;
}

void controller_add_usage(struct controller *controller, const struct fsm_task *task, struct hive_usage *sum)
{
    char id[HIVE_ID_BYTES];
    if (!controller->is_leading || !fsm_task_is_on_drone(task))
        return;
    fsm_task_id(task->number, id);
    const struct live_drone *drone = drone_health_find(&controller->drone_health, task->drone);
    const struct hive_program_usage *program =
        drone && !drone->is_suspect ? hive_usage_find(&drone->usage, id) : NULL;
    if (program)
        hive_usage_add(sum, program);
}

bool controller_service_progress(struct controller *controller, const struct fsm_task *service,
                                 struct service_progress *progress)
{
    if (controller->is_leading)
        progress_of_service(&controller->scheduler, service, hive_clock_monotonic_ms(), progress);
    return controller->is_leading;
}

bool controller_drain_progress(struct controller *controller, const char *address,
                               struct drain_progress *progress)
{
    if (controller->is_leading)
        progress_of_drain(&controller->scheduler, address, hive_clock_monotonic_ms(), progress);
    return controller->is_leading;
}

bool controller_find_drone(struct controller *controller, const char *address, struct drone_status *drone)
{
    const struct live_drone *live = drone_health_find(&controller->drone_health, address);
    if (live)
        *drone = describe(controller, live);
    drone->address = drone->name = NULL; /* those were the table's */
    return live != NULL;
}
