/* /data: where the lasting directories of services are, and their deletion. */
#include "api/answer.h"
#include "api/drone_tasks.h"
#include "api/routes.h"
#include "state/services.h"
#include "supervisor/terms.h"

static cJSON *describe(const struct fsm *fsm, const struct fsm_data *data)
{
    struct fsm_task task;
    char id[HIVE_ID_BYTES];
    bool is_used = fsm_task_get(fsm, data->task, &task) && !fsm_task_is_finished(task.state);
    fsm_task_id(data->task, id);
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "name", data->name);
    cJSON_AddStringToObject(json, "directory", data->directory);
    cJSON_AddStringToObject(json, "drone", data->drone);
    cJSON_AddStringToObject(json, "drone_name", data->drone_name);
    cJSON_AddItemToObject(json, "task", is_used ? cJSON_CreateString(id) : cJSON_CreateNull());
    cJSON_AddBoolToObject(json, "deleting", data->is_deleting);
    return json;
}

static void on_list(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    int64_t left;
    if (answer_unless_done(request, answer) || !answer_limit(request, &left))
        return;
    const char *last = hive_request_query(request, "after");
    const struct fsm_data *data;
    cJSON *page = cJSON_CreateObject(), *entries = cJSON_AddArrayToObject(page, "directories");
    while ((data = fsm_data_after(answer->fsm, last ? last : "")) && left-- > 0) {
        cJSON_AddItemToArray(entries, describe(answer->fsm, data));
        last = data->name;
    }
    cJSON_AddItemToObject(page, "next", data ? cJSON_CreateString(last) : cJSON_CreateNull());
    struct hive_buffer json = {0};
    char *text = hive_json_print_and_delete(page);
    hive_buffer_append_text(&json, text);
    free(text);
    hive_request_reply_json(request, 200, &json);
}

void handle_list_data(struct hive_request *request, void *context)
{
    bool stale;
    if (!answer_if_drone(request, context) && answer_reads_stale(request, &stale))
        answer_read(request, context, stale, on_list, request);
}

static void answer_no_data(struct hive_request *request)
{
    hive_request_reply_problem(request, 404, "not-found",
                               "no such data: 'hive data' lists the names, such as redis.1");
}

static void on_deleted(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    struct hive_buffer json = {0};
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_OK) {
        hive_buffer_append_text(&json, "{\"result\":\"OK\"}");
        hive_request_reply_json(request, 200, &json);
    } else if (answer->result->status == FSM_NOT_FOUND) {
        answer_no_data(request);
    } else if (answer->result->status == FSM_FULL) {
        answer_full(request, 0, NULL);
    } else {
        hive_request_reply_problem(
            request, 409, "conflict",
            "this data is in use: first stop its service, or scale it down, with --wait");
    }
}

void handle_delete_data(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct fsm_command command = {0};
    const char *name = hive_request_segment(request, 0, NULL);
    bool abandon = false;
    if (node->drone) {
        drone_tasks_delete_data(request, node);
    } else if (!task_terms_is_data_name(name) || strlen(name) >= FSM_DATA_NAME_BYTES) {
        answer_no_data(request);
    } else if (answer_flag(request, "abandon", &abandon) &&
               answer_idempotency_key(request, &command.idempotency_key)) {
        command.type = abandon ? FSM_DATA_ABANDON : FSM_DATA_DELETE;
        command.key = (struct fsm_bytes){name, strlen(name)};
        queen_propose(node->queen, &command, on_deleted, request);
    }
}
