/* Sends heartbeats to drones, and the requests that follow from their answers: stops of stray tasks, and the
 * table of published ports. */
#include <inttypes.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/health.h"
#include "scheduler/control.h"

/* The most warnings of one drone that are kept and shown in each answer to /healthz. Real drones have
 * fewer. */
#define WARNINGS 16

/* ---- strays ---- */

/* A drone that was lost and comes back can still run programs that were given to another drone, or that have
 * ended for the cluster. These strays are stopped, and until then the drone gets no new tasks. */

static void on_stray_confirmed(const struct queen_answer *answer, void *context);

static void on_stray_stopped(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct drone_report report = {0};
    if (response->status == 200)
        control_read_report(&response->body, &report);
    if (drone && report.state == FSM_TASK_RUNNING) { /* the next heartbeat shows whether it has ended */
        drone_health_has_strays(&controller->drone_health, drone, hive_clock_monotonic_ms() + RETRY_MS);
        control_run_by(controller, drone->heartbeat_due_ms);
    }
    if (response->status)
        queen_read(controller->config.queen, true, on_stray_confirmed, request);
    else
        control_finish_request(request);
}

/* Returns true if the task with this number, which the drone at `address` runs, is unknown or is not assigned
 * to that drone. Fills in `task`; for an unknown task, it only sets the attempt to HIVE_ALL_ATTEMPTS. Text
 * tasks do not count, since they are printed in a moment and cannot be stopped. */
static bool is_stray(const struct fsm *fsm, const char *address, uint64_t number, struct fsm_task *task)
{
    if (!fsm_task_get(fsm, number, task)) {
        *task = (struct fsm_task){.attempt = HIVE_ALL_ATTEMPTS};
        return true;
    }
    return task->spec.size > 0 && (!fsm_task_is_on_drone(task) || strcmp(task->drone, address) != 0);
}

/* Sends a stop for the next task in the request's list that is still a stray, or ends the request if none is
 * left. The state in `answer` has all that was committed before the drone answered.
 *
 * Each stop waits for the answer to the previous one. A drone that closes its connections would otherwise
 * make the leader open 20 at once, which takes 0.1 s with TLS. */
static void on_stray_confirmed(const struct queen_answer *answer, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct fsm_task task;
    if (controller->is_stopping || answer->outcome != QUEEN_DONE || !drone)
        request->stray_count = 0;
    while (request->stray_count > 0) {
        uint64_t stray = request->strays[--request->stray_count];
        if (is_stray(answer->fsm, request->address, stray, &task)) {
            control_send_stop(request, drone->name, stray, task.attempt ? task.attempt : 1, on_stray_stopped);
            return;
        }
    }
    control_finish_request(request);
}

/* Returns true if a request to stop strays on the drone at this address is under way. */
static bool stops_strays(const struct controller *controller, const char *address)
{
    const struct pending_request *request;
    LIST_FOREACH(request, &controller->requests, link)
        if (request->is_about_strays && strcmp(request->address, address) == 0)
            return true;
    return false;
}

/* The tasks that a drone reports as running. */
struct running {
    const struct hive_health *health;
    struct controller *controller;
    const struct live_drone *drone;
};

/* Returns true if the task is a new instance of a service that still has outdated instances. Such an update
 * depends on whether its new instances are ending, which a heartbeat does not show. */
static bool is_in_update(const struct fsm *fsm, const struct fsm_task *task)
{
    struct fsm_task service;
    return task->service && fsm_task_get(fsm, task->service, &service) && service.outdated &&
           task->changed_index == service.changed_index;
}

/* Compares the tasks that a heartbeat reports as running with the state. It postpones the next query about
 * each task that belongs on the drone, and begins to stop the strays. */
static void take_running(const struct queen_answer *answer, void *context)
{
    const struct running *running = context;
    struct controller *controller = running->controller;
    const struct hive_health *health = running->health;
    const char *address = running->drone->address;
    struct fsm_task task;
    uint64_t strays[REQUESTS_AT_ONCE]; /* the next heartbeat has the rest */
    int stray_count = 0;
    /* A drone that reports CPUs can have programs, even if it takes none now. */
    bool has_programs = health->allows_exec || health->allows_container || health->cpus > 0;
    for (size_t i = 0; answer->outcome == QUEEN_DONE && i < health->running_task_count; i++) {
        uint64_t number = fsm_task_number(health->running_tasks[i]);
        if (number == 0)
            continue;
        /* A task needs a request of its own only if the next heartbeat does not list it. But a drone must not
         * hide the end of tasks that run elsewhere. */
        if (fsm_task_get(answer->fsm, number, &task) && strcmp(task.drone, address) == 0 &&
            !is_in_update(answer->fsm, &task))
            scheduler_confirm(&controller->scheduler, number, controller->config.heartbeat_ms,
                              running->drone->heartbeat_due_ms + RETRY_MS);
        if (has_programs && stray_count < REQUESTS_AT_ONCE && is_stray(answer->fsm, address, number, &task))
            strays[stray_count++] = number;
    }
    if (!stray_count || stops_strays(controller, address))
        return;
    struct pending_request *request = control_new_request(controller, address);
    memcpy(request->strays, strays, sizeof strays);
    request->stray_count = stray_count;
    request->is_about_strays = true;
    queen_read(controller->config.queen, false, on_stray_confirmed, request);
}

/* ---- published ports ---- */

static void on_published(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (drone)
        publisher_answered(controller->publisher, drone, response->status == 200 ? &response->body : NULL);
    control_run_by(controller, publisher_due_ms(controller->publisher));
    control_finish_request(request);
}

int64_t control_publish(struct controller *controller, const struct fsm *fsm, int64_t now_ms)
{
    const struct live_drone *drone;
    for (int i = 0; i < REQUESTS_AT_ONCE && (drone = publisher_next(controller->publisher, fsm, now_ms));
         i++) {
        struct hive_buffer body = {0};
        hive_buffer_format(&body, "{\"term\":%" PRIu64, controller->term);
        publisher_append(controller->publisher, &body);
        hive_buffer_append_text(&body, "}");
        control_send_request(control_new_request(controller, drone->address), drone->name, "POST", "/publish",
                             &body, on_published);
        hive_buffer_finish(&body);
    }
    return publisher_due_ms(controller->publisher);
}

/* ---- heartbeats ---- */

/* The first pause before a drone that has not joined this cluster yet is asked again. */
#define JOINING_MS 10

static void take_warnings(struct live_drone *drone, const struct hive_health *health)
{
    struct hive_buffer json = {0};
    size_t count = health->warning_count < WARNINGS ? health->warning_count : WARNINGS;
    free(drone->warnings);
    if (health->warning_count)
        hive_warnings_append(&json, health->warnings, count);
    drone->warnings = json.data; /* NULL: none */
}

/* Sets or clears the drone's warning about signatures after a failed heartbeat. The warning stands for as
 * long as something at the drone's address rejects the signature, or gives an answer that cannot be
 * trusted. */
static void warn_of_signature(struct live_drone *drone, const struct hive_http_response *response)
{
    static const char warning[] =
        "[{\"type\":\"unsigned\",\"detail\":\"it runs version 0.3.0 or has another token, "
        "or another program has its port\"}]";
    bool is_unsigned = response->status == 401 || (response->error_number == -EACCES && response->was_sent);
    if (!is_unsigned && (!drone->warnings || strcmp(drone->warnings, warning) != 0))
        return;
    free(drone->warnings);
    drone->warnings = is_unsigned ? hive_strdup(warning) : NULL;
}

/* Logs a warning if an order to the drone has timed out and its heartbeat does not list that task. A timeout
 * is normal if the drone has the task, since it may answer only once the program is healthy. Otherwise the
 * order may still arrive, so no other drone can get the task while this one answers heartbeats. */
static void warn_of_lost_order(struct live_drone *drone, const struct hive_health *health, int64_t now_ms)
{
    uint64_t task = drone->unanswered_task;
    drone->unanswered_task = 0;
    if (!task || drone->is_suspect || now_ms < drone->refusal_log_ms)
        return;
    for (size_t i = 0; i < health->running_task_count; i++)
        if (fsm_task_number(health->running_tasks[i]) == task)
            return;
    drone->refusal_log_ms = now_ms + REFUSAL_PAUSE_MS;
    hive_log_warning("drone does not answer when it is sent a task", LOG_S("address", drone->address),
                     LOG_S("advice", "if it stays healthy, check that large packets reach it (MTU)"));
}

static bool is_of_other_cluster(const struct controller *controller, const struct hive_health *health)
{
    return *health->cluster && strtoull(health->cluster, NULL, 16) != controller->cluster;
}

/* Returns true if the drone has left for another cluster: it reports another cluster's id, and has not
 * registered here for as long as it takes to count as lost. A drone that is coming here from another cluster
 * registers for a while before it accepts this one. */
static bool has_moved(struct controller *controller, const struct live_drone *drone,
                      const struct hive_health *health, int64_t now_ms)
{
    return is_of_other_cluster(controller, health) &&
           now_ms - drone->renewed_ms >= drone_health_lost_ms(&controller->drone_health);
}

/* Handles a drone's answer to a heartbeat: records whether the drone is alive, and takes over its resources,
 * warnings, copies of data and running tasks. */
static void on_heartbeat(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct health_report report = {0};
    bool is_alive = response->status == 200 &&
                    health_report_parse(response->body.data, response->body.size, &report, NULL) == 0 &&
                    report.health.mode == HIVE_MODE_DRONE;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (drone && has_moved(controller, drone, &report.health, now_ms))
        is_alive = false;
    /* The drone's registration at a new address is on its way, and will take its programs along. */
    if (drone && is_alive && strcmp(report.health.id, drone->name) == 0 && *report.health.address &&
        !drone_health_find(&controller->drone_health, report.health.address))
        is_alive = false;
    bool has_news = false;
    if (drone && is_alive && *report.health.address && strcmp(report.health.address, drone->address) != 0) {
        /* The drone was restarted with another address, and has registered that address, too. */
        drone_health_replaced(&controller->drone_health, drone, now_ms);
        has_news = true;
    } else if (drone && !is_alive) {
        drone_health_missed(&controller->drone_health, drone, now_ms);
        warn_of_signature(drone, response);
    } else if (drone) {
        struct resources offer = {.exec = report.health.allows_exec,
                                  .container = report.health.allows_container,
                                  .cpus_milli = report.health.cpus * INT64_C(1000),
                                  .memory_mb = report.health.memory_mb,
                                  .protocol = report.features.protocol,
                                  .data = *report.features.store};
        snprintf(offer.store, sizeof offer.store, "%s", report.features.store);
        snprintf(offer.labels, sizeof offer.labels, "%s", report.health.labels);
        bool was_suspect = drone->is_suspect;
        warn_of_lost_order(drone, &report.health, now_ms);
        drone_health_seen(&controller->drone_health, drone, report.health.running, &offer, now_ms);
        bool has_no_cluster = !*report.health.cluster && offer.protocol >= DRONE_PROTOCOL_1_2;
        drone->is_outsider = has_no_cluster || is_of_other_cluster(controller, &report.health);
        /* The first heartbeat can overtake the answer to its registration. The pauses double. */
        if (drone->is_outsider)
            drone_health_ask_by(&controller->drone_health, drone,
                                now_ms + JOINING_MS + (now_ms - drone->steady_since_ms));
        take_warnings(drone, &report.health);
        hive_usage_finish(&drone->usage);
        if (report.health.running)
            hive_usage_of_health(&response->body, &drone->usage);
        control_take_copies(controller, drone, report.features.copies);
        publisher_seen(controller->publisher, drone, report.features.published);
        memcpy(drone->table.unopened, report.features.unopened, sizeof report.features.unopened);
        memcpy(drone->table.unreached, report.features.unreached, sizeof report.features.unreached);
        control_run_by(controller, publisher_due_ms(controller->publisher));
        if (was_suspect)
            scheduler_drone_returned(&controller->scheduler, drone);
        has_news = was_suspect || scheduler_has_homeless(&controller->scheduler);
        struct running running = {.health = &report.health, .controller = controller, .drone = drone};
        queen_read(controller->config.queen, true, take_running, &running); /* calls back at once */
    }
    if (drone)
        control_run_by(controller, has_news ? now_ms : drone->heartbeat_due_ms);
    hive_health_finish(&report.health);
    control_finish_request(request);
}

void control_send_heartbeats(struct controller *controller, int64_t now_ms)
{
    struct live_drone *drone;
    while (controller->requests_left > 0 && (drone = drone_health_ask(&controller->drone_health, now_ms))) {
        controller->requests_left--;
        control_send_request(control_new_request(controller, drone->address), drone->name, "GET", "/healthz",
                             NULL, on_heartbeat);
    }
}

void control_remove_lost(struct controller *controller, int64_t now_ms)
{
    struct live_drone *lost;
    while (controller->requests_left > 0 && (lost = drone_health_judge(&controller->drone_health, now_ms))) {
        controller->requests_left--;
        hive_log_warning("drone is lost, removing it", LOG_S("drone", lost->name),
                         LOG_S("address", lost->address));
        struct fsm_command command = {.type = FSM_DRONE_REMOVE, .drone = fsm_bytes_of(lost->address)};
        control_propose(control_new_request(controller, lost->address), &command);
    }
}
