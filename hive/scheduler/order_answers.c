/* Handles a drone's answer to an order about a task. The answer is read as a report, order_outcome decides
 * what the report means, and control_take_answer acts on that. */
#include "base/released_texts.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "scheduler/control.h"

/* ---- deciding ---- */

/* Replaces the state and the detail in `report`, but keeps the record of a slow stop. */
static void set_end(struct drone_report *report, enum fsm_task_state state, const char *detail)
{
    const struct drone_report received = *report;
    const char *slow_stop = hive_released_slow_stop(received.detail).text;
    report->state = state;
    if (slow_stop)
        snprintf(report->detail, sizeof report->detail, "%s; %s", detail, slow_stop);
    else
        snprintf(report->detail, sizeof report->detail, "%s", detail);
}

/* Fills in `report` from a drone's answer. A task that the drone rejects, has forgotten, or has stopped
 * without an order is reported as failed or lost. */
static void read_answer(const struct pending_request *order, const struct hive_http_response *response,
                        struct drone_report *report)
{
    int status = response->status;
    if (status == 200 || status == 500) /* 500 has the reason why it can start no programs */
        control_read_report(&response->body, report);
    if (status == 200 && report->state == FSM_TASK_STOPPED && !order->is_stop)
        set_end(report, FSM_TASK_LOST, "it was stopped on its drone's machine");
    else if (status == 400)
        set_end(report, FSM_TASK_FAILED, "the drone refused the task (HTTP status 400)");
    else if (status == 404 && order->is_program && order->has_started)
        set_end(report, FSM_TASK_LOST, "its drone has lost its data");
}

/* Returns true if the report newly shows that the program has started without being ready, or that the drone
 * has restarted it. */
static bool has_progress(const struct pending_request *order, const struct drone_report *report)
{
    if (!order->is_program || order->is_stop)
        return false;
    bool is_unready = report->state == FSM_TASK_RUNNING && !report->is_ready;
    bool is_known_as_unready = order->has_started && order->state != FSM_TASK_RUNNING;
    return (is_unready && !is_known_as_unready) || report->restarts > order->local_restarts;
}

enum order_outcome order_outcome(const struct pending_request *order, int status,
                                 const struct drone_report *report, unsigned format)
{
    if (status == 0)
        return ORDER_UNANSWERED;
    if (!report->state && order->has_started)
        return ORDER_NO_REPORT;
    if (!report->state)
        return status == 500 ? ORDER_CANNOT_START : ORDER_REFUSED;
    if (format >= 4 && has_progress(order, report))
        return ORDER_PROGRESS;
    /* In the answer to a stop, "running" only means that it has not ended: it may never have been healthy. */
    if (report->state == FSM_TASK_RUNNING && (order->is_stop || !report->is_ready))
        return ORDER_SAME_STATE;
    return report->state == order->state ? ORDER_SAME_STATE : ORDER_NEW_STATE;
}

/* ---- acting: each function below ends the request, or passes it on ---- */

/* Proposes the state in `report` as the new state of the request's task. */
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

/* Proposes FSM_TASK_PROGRESS with the readiness, restarts and ports in `report`. */
static void record_progress(struct pending_request *request, const struct drone_report *report)
{
    struct fsm_command command = {
        .type = FSM_TASK_PROGRESS,
        .drone = fsm_bytes_of(request->address),
        .task = request->task,
        .attempt = request->attempt,
        .is_ready = report->state == FSM_TASK_RUNNING && report->is_ready,
        .restarts = report->restarts,
        .detail = fsm_bytes_of(report->detail),
        .ports = fsm_bytes_of(report->ports),
    };
    control_propose(request, &command);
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

static void refuse(struct pending_request *request, const struct hive_http_response *response,
                   const struct drone_report *report)
{
    struct hive_problem problem;
    hive_problem_read(response, &problem);
    control_take_refusal(request, response->status, *report->detail ? report->detail : problem.detail);
}

/* Records the health of a task whose state has not changed, and schedules the next query about the task.
 * Health is not replicated: only the leader keeps it. */
static void take_health(struct pending_request *request, const struct drone_report *report)
{
    struct controller *controller = request->controller;
    struct scheduler *scheduler = &controller->scheduler;
    if (report->state == FSM_TASK_RUNNING) {
        scheduler_set_unhealthy(scheduler, request->task, report->is_unhealthy);
        if (publisher_set_unhealthy(controller->publisher, request->task, report->is_unhealthy))
            control_run_by(controller, publisher_due_ms(controller->publisher));
    }
    if (request->is_old && !request->is_stop)
        scheduler_set_up(scheduler, request->task, !report->is_ending);
    control_repeat_after(request, scheduler_pause(scheduler, request->task, request->longest_pause_ms));
}

/* Handles an order that got no answer, and has it repeated. If the first order never left this queen, records
 * that the drone cannot have the task. */
static void take_silence(struct pending_request *request, const struct hive_http_response *response,
                         struct live_drone *drone)
{
    struct controller *controller = request->controller;
    if (drone && response->error_number == -ETIMEDOUT && !request->has_started)
        drone->unanswered_task = request->task;
    if (request->is_first_order && !response->was_sent) {
        scheduler_set_unsent(&controller->scheduler, request->task, true);
        if (drone && response->error_number == -ECONNREFUSED) /* The drone has stopped. */
            drone_health_suspect(&controller->drone_health, drone, hive_clock_monotonic_ms());
    }
    control_repeat_after(request, RETRY_MS);
}

void control_take_answer(struct hive_http_response *response, void *context)
{
    struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    struct drone_report report = {.exit_code = FSM_NO_EXIT_CODE};
    read_answer(request, response, &report);
    enum order_outcome outcome = order_outcome(request, response->status, &report, controller->format);

    if (drone && outcome != ORDER_UNANSWERED && drone->unanswered_task == request->task)
        drone->unanswered_task = 0;
    bool is_data_unused =
        report.has_empty_data && request->state == FSM_TASK_ASSIGNED && outcome != ORDER_PROGRESS;
    if (is_data_unused && controller->format >= 6)
        control_propose(control_new_request(controller, ""),
                        &(struct fsm_command){
                            .type = FSM_DATA_UNUSED, .task = request->task, .attempt = request->attempt});
    switch (outcome) {
    case ORDER_NEW_STATE:
        record(request, &report);
        break;
    case ORDER_PROGRESS:
        record_progress(request, &report);
        break;
    case ORDER_SAME_STATE:
        take_health(request, &report);
        break;
    case ORDER_CANNOT_START:
        refuse(request, response, &report);
        break;
    case ORDER_REFUSED:
        if (scheduler_is_refused(&controller->scheduler, request->task))
            refuse(request, response, &report);
        else
            control_repeat_after(request, RETRY_MS);
        break;
    case ORDER_NO_REPORT:
        control_repeat_after(request, RETRY_MS);
        break;
    case ORDER_UNANSWERED:
        take_silence(request, response, drone);
        break;
    }
}
