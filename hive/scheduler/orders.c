/* Orders to start and stop tasks on drones. order_answers.c takes their answers. */
#include <inttypes.h>

#include "hive/json.h"
#include "hive/signature.h"
#include "scheduler/control.h"

/* Appends the start of an order's JSON object to `body`: the attempt, the cluster and the term. The term lets
 * drones refuse the orders of a queen that no longer leads. */
static void begin_order(const struct controller *controller, uint32_t attempt, struct hive_buffer *body)
{
    hive_buffer_format(body, "{\"attempt\":%" PRIu32 ",\"cluster\":\"%016" PRIx64 "\",\"term\":%" PRIu64,
                       attempt, controller->cluster, controller->term);
}

/* Appends the present grace period of the service to the order that stops an instance with data. The drone
 * uses the longer of that period and the instance's own. Otherwise, the update that raises a period which is
 * too short would cut off one more save. */
static void append_grace(const struct fsm *fsm, uint64_t number, struct hive_buffer *body)
{
    struct fsm_task task, service;
    struct policy policy;
    if (!fsm_task_get(fsm, number, &task) || !task.slot || !fsm_task_get(fsm, task.service, &service))
        return;
    policy_read(&service, &policy);
    hive_buffer_format(body, ",\"grace_ms\":%" PRId64, policy.grace_ms);
}

void control_send_stop(struct pending_request *request, const char *drone, uint64_t task, uint32_t attempt,
                       hive_http_done *done)
{
    char id[HIVE_ID_BYTES], path[HIVE_ID_BYTES + 16];
    struct hive_buffer body = {0};
    fsm_task_id(task, id);
    snprintf(path, sizeof path, "/tasks/%s/stop", id);
    begin_order(request->controller, attempt, &body);
    append_grace(request->controller->scheduler.fsm, task, &body);
    hive_buffer_append_text(&body, "}");
    control_send_request(request, drone, "POST", path, &body, done);
    hive_buffer_finish(&body);
}

/* Appends the task's description to an order, encrypted with the drone's key. Only the drone may read the
 * program and its environment, and somebody else may listen at the address of a drone that has died. */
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

/* Appends the members of an order that say how the drone runs the task: how long it keeps the program without
 * a leader, whether it restarts the program, and which data the program gets. Older drones ignore them. */
static void append_terms(struct controller *controller, const struct fsm_task *task, struct hive_buffer *body)
{
    const struct scheduler_item *item = scheduler_find(&controller->scheduler, task->number);
    int64_t patience_ms = scheduler_patience_ms(&controller->scheduler, item);
    /* A drone that is cut off cannot find out whether its program was replaced. */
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
        control_send_stop(request, drone->name, task->number, task->attempt, control_take_answer);
        return;
    }
    if (request->is_program && request->has_started) {
        snprintf(path, sizeof path, "/tasks/%s?attempt=%" PRIu32 "&cluster=%016" PRIx64, id, task->attempt,
                 request->controller->cluster);
        control_send_request(request, drone->name, "GET", path, NULL, control_take_answer);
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
    control_send_request(request, drone->name, "POST", "/do_task", &body, control_take_answer);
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
