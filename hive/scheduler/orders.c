/* Orders to start and stop tasks on drones, and the commands that record their answers. */
#include <inttypes.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/signature.h"
#include "scheduler/control.h"

static void record(struct pending_request *request, const struct drone_report *report)
{
    struct fsm_command command = {
        .type = request->is_program ? FSM_TASK_REPORT : FSM_TASK_UPDATE,
        .drone = fsm_bytes_of(request->address),
        .task = request->task,
        .attempt = request->attempt,
        .state = report->state,
        .detail = fsm_bytes_of(report->detail),
        .exit_code = report->exit_code,
        .signal = report->signal,
        .ports = fsm_bytes_of(report->ports),
    };
    control_propose(request, &command);
}

/* Records a start without readiness, or restarts by the drone. False: the report has neither. */
static bool record_progress(struct pending_request *request, const struct drone_report *report)
{
    bool is_running = report->state == FSM_TASK_RUNNING;
    bool is_newly_unready =
        is_running && !report->is_ready && (!request->has_started || request->state == FSM_TASK_RUNNING);
    if (request->controller->format < 4 || !request->is_program || request->is_stop || !report->state ||
        (!is_newly_unready && report->restarts <= request->local_restarts))
        return false;
    control_propose(request, &(struct fsm_command){.type = FSM_TASK_PROGRESS,
                                                   .drone = fsm_bytes_of(request->address),
                                                   .task = request->task,
                                                   .attempt = request->attempt,
                                                   .ready = is_running && report->is_ready,
                                                   .restarts = report->restarts,
                                                   .detail = fsm_bytes_of(report->detail),
                                                   .ports = fsm_bytes_of(report->ports)});
    return true;
}

void control_give_back(struct pending_request *request)
{
    record(request, &(struct drone_report){.state = FSM_TASK_PENDING, .exit_code = FSM_NO_EXIT_CODE});
}

void control_take_refusal(struct pending_request *request, int status, const char *reason)
{
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!drone || now_ms >= drone->refusal_log_ms)
        hive_log_warning("drone does not accept tasks", LOG_S("address", request->address),
                         LOG_N("status", status), LOG_S("reason", reason));
    if (drone) {
        const struct scheduler_item *item = scheduler_find(&controller->scheduler, request->task);
        drone->refusal_log_ms = now_ms + REFUSAL_PAUSE_MS;
        drone_health_avoid(drone, item && item->policy.needs.data, now_ms + controller->config.lost_ms);
    }
    control_give_back(request);
}

static void on_sent(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct drone_report report = {.exit_code = FSM_NO_EXIT_CODE};
    if (drone && response->status && drone->unanswered_task == request->task)
        drone->unanswered_task = 0;
    if (response->status == 200) {
        control_read_report(&response->body, &report);
        if (report.state == FSM_TASK_STOPPED && !request->is_stop) { /* without a request of the leader */
            report.state = FSM_TASK_LOST;
            snprintf(report.detail, sizeof report.detail, "it was stopped on its drone's machine");
        }
    } else if (response->status == 500) {
        control_read_report(&response->body, &report); /* why it can start no programs */
    } else if (response->status == 400) {
        report.state = FSM_TASK_FAILED;
        snprintf(report.detail, sizeof report.detail, "the drone refused the task (HTTP status 400)");
    } else if (response->status == 404 && request->is_program && request->has_started) {
        report.state = FSM_TASK_LOST;
        snprintf(report.detail, sizeof report.detail, "its drone has lost its data");
    }
    if (record_progress(request, &report))
        return;
    if (report.has_empty_data && request->state == FSM_TASK_ASSIGNED && controller->format >= 6)
        control_propose(control_new_request(controller, ""),
                        &(struct fsm_command){
                            .type = FSM_DATA_UNUSED, .task = request->task, .attempt = request->attempt});
    /* In the answer to a stop, "running" only means that it has not ended: it may never have been healthy. */
    bool is_unready = (request->is_stop || !report.is_ready) && report.state == FSM_TASK_RUNNING;
    if (report.state && report.state != request->state && !is_unready) {
        record(request, &report);
        return;
    }
    if (report.state == FSM_TASK_RUNNING) {
        scheduler_set_unhealthy(&controller->scheduler, request->task, report.is_unhealthy);
        if (publisher_set_unhealthy(controller->publisher, request->task, report.is_unhealthy))
            control_run_by(controller, publisher_due_ms(controller->publisher));
    }
    if (request->is_old && !request->is_stop && report.state)
        scheduler_set_up(&controller->scheduler, request->task, !report.is_ending);
    bool was_refused = response->status > 0 && !report.state && !request->has_started;
    if (was_refused &&
        (response->status == 500 || scheduler_is_refused(&controller->scheduler, request->task))) {
        struct hive_problem problem;
        hive_problem_read(response, &problem);
        control_take_refusal(request, response->status, *report.detail ? report.detail : problem.detail);
        return;
    }
    if (drone && response->error_number == -ETIMEDOUT && !request->has_started)
        drone->unanswered_task = request->task;
    if (request->is_first_order && !response->status && !response->was_sent) {
        scheduler_set_unsent(&controller->scheduler, request->task, true);
        if (drone && response->error_number == -ECONNREFUSED) /* it has stopped */
            drone_health_suspect(&controller->drone_health, drone, hive_clock_monotonic_ms());
    }
    /* Still running, busy, not reachable, or it does not know this cluster yet: ask again. */
    int64_t retry_ms = hive_clock_monotonic_ms() + RETRY_MS;
    if (report.state)
        retry_ms = hive_clock_monotonic_ms() +
                   scheduler_pause(&controller->scheduler, request->task, request->longest_pause_ms);
    scheduler_done(&controller->scheduler, request->task, retry_ms);
    control_finish_request(request);
    control_run_by(controller, scheduler_due_ms(&controller->scheduler));
}

/* Begins an order: drones refuse those of a queen that no longer leads. */
static void begin_order(const struct controller *controller, uint32_t attempt, struct hive_buffer *body)
{
    hive_buffer_format(body, "{\"attempt\":%" PRIu32 ",\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64,
                       attempt, controller->cluster, controller->term);
}

void control_send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                       hive_http_done *done)
{
    char id[HIVE_ID_BYTES], path[HIVE_ID_BYTES + 16];
    struct hive_buffer body = {0};
    fsm_task_id(task, id);
    snprintf(path, sizeof path, "/tasks/%s/stop", id);
    begin_order(request->controller, attempt, &body);
    hive_buffer_append_text(&body, "}");
    control_send_request(request, drone, "POST", path, &body, done);
    hive_buffer_finish(&body);
}

/* Only the drone can read the program and its environment: somebody else may listen at the address of one
 * that has died. */
static void append_program(struct pending_request *request, const struct fsm_task *task, const char *drone,
                           struct hive_buffer *body)
{
    struct hive_buffer program = {0};
    char key[HIVE_TOKEN_BYTES];
    hive_buffer_format(&program, "{\"%s\":%.*s}", task->kind, (int)task->spec.size, task->spec.data);
    control_find_key(request, drone, key);
    hive_buffer_append_text(body, "\"sealed\":\"");
    hive_seal(key, program.data, program.size, body);
    hive_buffer_append_text(body, "\"");
    hive_buffer_finish(&program);
}

/* What the drone may do by itself. Older drones ignore it. */
static void append_terms(struct controller *controller, const struct fsm_task *task, struct hive_buffer *body)
{
    const struct scheduler_item *item = scheduler_find(&controller->scheduler, task->number);
    int64_t patience_ms = scheduler_patience_ms(&controller->scheduler, item);
    /* Without its drone, a program cannot find out whether it was replaced. */
    int64_t keep_ms = patience_ms == INT64_MAX ? 0 : controller_lost_ms(controller) + patience_ms;
    const struct fsm_data *data = fsm_data_of(controller->scheduler.fsm, task);
    hive_buffer_format(body, "\"protocol\":%d,", POLICY_PROTOCOL);
    if (!keep_ms || keep_ms > HIVE_TASK_ORPHAN_MS)
        hive_buffer_format(body, "\"keep_ms\":%" PRId64 ",", keep_ms);
    if (task->restart != FSM_RESTART_NEVER)
        hive_buffer_format(body, "\"restart\":\"%s\",",
                           task->restart == FSM_RESTART_ALWAYS ? "always" : "on-failure");
    if (data)
        hive_buffer_format(body, "\"data\":\"%s\",\"store\":\"%s\",", data->directory, data->store);
    if (data && data->generation)
        hive_buffer_format(body, "\"generation\":%" PRIu64 ",", data->generation);
}

void control_send_task(struct pending_request *request, const struct fsm_task *task, struct live_drone *drone)
{
    char id[HIVE_ID_BYTES], path[HIVE_ID_BYTES + 64];
    struct hive_buffer body = {0};
    fsm_task_id(task->number, id);
    request->is_stop = (task->is_stopping || task->is_moving) && request->is_program;
    if (request->is_stop) {
        control_send_stop(request, drone->name, task->number, task->attempt, on_sent);
        return;
    }
    if (request->is_program && request->has_started) {
        snprintf(path, sizeof path, "/tasks/%s?attempt=%" PRIu32 "&cluster=%016" PRIx64, id, task->attempt,
                 request->controller->cluster);
        control_send_request(request, drone->name, "GET", path, NULL, on_sent);
        return;
    }
    if (control_prepare_data(request, task, drone))
        return;
    begin_order(request->controller, task->attempt, &body);
    hive_buffer_format(&body, ",\"id\":\"%s\",\"queen\":\"%s\"%s,", id, request->controller->config.address,
                       task->service ? ",\"instance\":true" : "");
    if (request->is_program && request->controller->format >= 4)
        append_terms(request->controller, task, &body);
    if (request->is_program) {
        append_program(request, task, drone->name, &body);
    } else {
        hive_buffer_append_text(&body, "\"text\":");
        hive_json_append_string(&body, task->text.data, task->text.size);
    }
    hive_buffer_append_text(&body, "}");
    control_send_request(request, drone->name, "POST", "/do_task", &body, on_sent);
    hive_buffer_finish(&body);
}

struct pending_request *control_new_task_request(struct controller *controller, const struct fsm_task *task,
                                                 const struct live_drone *drone, int64_t now_ms)
{
    struct scheduler *scheduler = &controller->scheduler;
    struct pending_request *request = control_new_request(controller, drone->address);
    controller->requests_left--;
    request->task = task->number;
    request->attempt = task->attempt;
    request->state = task->state;
    request->has_started = task->state == FSM_TASK_RUNNING || task->is_unready;
    request->local_restarts = task->local_restarts;
    request->longest_pause_ms = scheduler_longest_pause(scheduler, task, now_ms);
    request->is_program = task->spec.size > 0;
    request->is_old = task->state == FSM_TASK_RUNNING &&
                      llabs(now_ms + scheduler->offset_ms - task->started_at_ms) >= HIVE_UPDATE_UP_MS;
    request->is_first_order = scheduler_set_unsent(scheduler, task->number, false);
    return request;
}
