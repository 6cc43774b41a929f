/* All requests that change something start here. */
#include "action_client.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "model/action.h"
#include "model/format.h"
#include "model/model.h"
#include "model/submission.h"
#include "model/summary.h"
#include "source/poller.h"
#include "ui/store.h"
#include "ui/task_poller.h"
#include "ui/ui.h"

#define TRANSFER_TIMEOUT_MS 30000
/* Above the queens' own limit for a write. */
#define TASK_TIMEOUT_MS 6000

struct action_request {
    struct action_client *client;
    bool is_under_way;
    unsigned batch;
    /* ACTION_NONE: a task is submitted. */
    struct action action;
    /* To the queens; NULL: the request is for the launcher. */
    struct hive_pending_call *call;
    /* Or to the members of another system. */
    struct hive_change change;
};

void action_client_init(struct action_client *client, struct hive_http_client *http,
                        const struct source *source, struct model *model, struct ui *ui,
                        struct poller *poller)
{
    *client =
        (struct action_client){.http = http, .source = source, .model = model, .ui = ui, .poller = poller};
    client->writer.poller = poller;
    client->requests = hive_calloc(ACTION_CLIENT_REQUESTS, sizeof *client->requests);
}

void action_client_finish(struct action_client *client)
{
    for (int i = 0; client->requests && i < ACTION_CLIENT_REQUESTS; i++) {
        hive_http_client_forget(client->http, &client->requests[i]);
        hive_call_finish(client->requests[i].call);
    }
    write_client_finish(&client->writer);
    free(client->requests);
    client->requests = NULL;
}

static struct action_request *new_request(struct action_client *client)
{
    for (int i = 0; i < ACTION_CLIENT_REQUESTS; i++) {
        struct action_request *request = &client->requests[i];
        if (!request->is_under_way) {
            *request =
                (struct action_request){.client = client, .is_under_way = true, .batch = client->batch};
            return request;
        }
    }
    ui_set_status(client->ui, client->model, EVENT_WARNING, "too many requests are pending; wait for them");
    return NULL;
}

/* The leader, or NULL and a message. */
static const struct node *find_leader(struct action_client *client)
{
    const struct node *leader = summary_leader(client->model);
    if (!leader)
        ui_set_status(client->ui, client->model, EVENT_WARNING,
                      "there is no leader now, so nothing was changed; the second line says why");
    return leader;
}

static void send_write(struct action_client *client, const char *address)
{
    if (!write_client_send(&client->writer, address))
        ui_set_status(client->ui, client->model, EVENT_WARNING, "too many writes are pending; wait for them");
}

/* ---- answers ---- */

/* The result of a request. */
struct result {
    bool is_done;
    /* It may have been carried out although there was no answer. */
    bool is_unknown;
    /* The body of the answer. */
    const struct hive_buffer *body;
    /* Why it was not done. */
    char problem[HIVE_ERROR_BYTES + 64];
};

/* A field of the answer or, if it is a list of new nodes, of the first one. Empty: there is none. */
static void read_field(const struct result *result, const char *name, char *text, size_t bytes)
{
    const char *value = "";
    cJSON *json =
        hive_json_parse_object(result->body->data ? result->body->data : "", result->body->size, NULL);
    const cJSON *node = cJSON_GetArrayItem(cJSON_GetObjectItemCaseSensitive(json, "nodes"), 0);
    if (hive_json_string(json, name, &value, NULL))
        hive_json_string(node, name, &value, NULL);
    snprintf(text, bytes, "%s", value);
    cJSON_Delete(json);
}

static void report_action(struct action_request *request, const struct result *result)
{
    struct action_client *client = request->client;
    struct action *action = &request->action;
    bool is_of_last_batch = request->batch == client->batch;
    char object[3 * HIVE_NAME_BYTES], id[HIVE_ID_BYTES] = "";
    const char *done = action_words[action->kind].done;
    if (result->is_done && (action->kind == ACTION_ADD_QUEEN || action->kind == ACTION_ADD_DRONE))
        read_field(result, "name", action->node, sizeof action->node); /* which the launcher chooses */
    if (result->is_done && action->kind == ACTION_RESTART_TASK)
        read_field(result, "id", id, sizeof id);
    action_object(action, object, sizeof object);
    if (!result->is_done) {
        char text[sizeof result->problem + sizeof object + 64];
        action_failure(action, result->is_unknown, result->problem, text, sizeof text);
        model_take_action_failed(client->model, action, result->is_unknown, result->problem);
        ui_set_status(client->ui, client->model, EVENT_BAD, "%s", text);
        if (action->kind == ACTION_TRANSFER)
            memcpy(client->transfer.failure, client->ui->status.text, sizeof client->transfer.failure);
        return;
    }
    model_take_action_done(client->model, action);
    bool is_new = id[0] && strcmp(id, action->node) != 0; /* a task that had ended */
    if (is_new)
        tasks_follow(client->ui->tasks, task_number(action->node), task_number(id));
    if (is_of_last_batch)
        format_append(client->changed, sizeof client->changed, "%s%s", client->changed[0] ? ", " : "",
                      object);
    /* Another part of the batch has failed, or a later key was refused. The events have the success. */
    bool is_warning = ui_has_status(client->ui, client->model) && client->ui->status.level >= EVENT_WARNING;
    if (is_warning)
        return;
    ui_set_status(client->ui, client->model, EVENT_GOOD, "%s %s%s%s",
                  is_of_last_batch ? client->changed : object, done, is_new ? " as " : "", is_new ? id : "");
    client->ui->status.repeats_event = !is_new;
}

void action_client_follow_transfer(struct action_client *client)
{
    const char *failure = client->transfer.failure;
    if (!failure[0] || strcmp(failure, client->ui->status.text) != 0)
        return;
    const struct node *leader = summary_leader(client->model);
    if (!leader || leader->health.term <= client->transfer.term)
        return;
    bool has_target_won = strcmp(leader->name, client->transfer.node) == 0;
    ui_set_status(client->ui, client->model, has_target_won ? EVENT_GOOD : EVENT_BAD,
                  "after the attempted handover to %s, %s won the election of term %llu",
                  client->transfer.node, leader->name, (unsigned long long)leader->health.term);
}

/* Tells the user whether the queens have accepted the program or service that `request` submitted. */
static void report_task(const struct action_request *request, const struct result *result)
{
    struct action_client *client = request->client;
    const char *name = request->action.other;
    char id[HIVE_ID_BYTES];
    if (result->is_done) {
        read_field(result, "id", id, sizeof id);
        tasks_go_to_submitted(client->ui->tasks, id, name, request->action.is_service);
        ui_set_status(client->ui, client->model, EVENT_GOOD, "%s submitted as %s; %s its output", name, id,
                      ui_shows(client->ui, SHOWS_TASKS) ? "o shows" : "t and o show");
        if (!request->action.is_service) /* a service gets its line once it runs */
            model_take_event(client->model, EVENT_INFO, "%s submitted by you: %s", id, name);
        return;
    }
    const char *outcome = result->is_unknown ? "may or may not have been submitted" : "was not submitted";
    ui_set_status(client->ui, client->model, EVENT_BAD, "%s %s: %s", name, outcome, result->problem);
    model_take_event(client->model, EVENT_BAD, "%s %s: %s", name, outcome, result->problem);
}

static void finish_request(struct action_request *request, const struct result *result)
{
    struct action_client *client = request->client;
    if (result->is_done && request->action.is_before_write)
        send_write(client, request->action.member);
    model_set_time(client->model, hive_clock_monotonic_ms(), hive_clock_unix_ms());
    client->poller->has_news = true;
    if (request->action.kind)
        report_action(request, result);
    else
        report_task(request, result);
    poller_speed_up(client->poller, client->model->now_ms);
    hive_call_finish(request->call);
    request->call = NULL;
    request->is_under_way = false;
}

static void take_launcher_answer(struct hive_http_response *response, void *context)
{
    struct hive_error error = {0};
    enum hive_exit status = control_outcome(response, &error);
    struct result result = {.is_done = status == HIVE_EXIT_OK,
                            .is_unknown = status == HIVE_EXIT_UNKNOWN,
                            .body = &response->body};
    snprintf(result.problem, sizeof result.problem, "%s", error.message);
    finish_request(context, &result);
}

static void take_queen_answer(enum hive_exit exit_status, struct hive_answer *answer,
                              const struct hive_error *error, void *context)
{
    struct result result = {.is_done = exit_status == HIVE_EXIT_OK,
                            .is_unknown = exit_status == HIVE_EXIT_UNKNOWN,
                            .body = &answer->body};
    snprintf(result.problem, sizeof result.problem, "%s", error->message);
    finish_request(context, &result);
}

static void take_change(void *context, enum hive_exit status, const char *text)
{
    struct hive_error error;
    hive_error_set(&error, 0, "%s", text);
    take_queen_answer(status, &(struct hive_answer){0}, &error, context);
}

/* ---- requests ---- */

static void transfer(struct action_request *request, const struct node *leader)
{
    struct hive_change *change = &request->change;
    *change = (struct hive_change){.kind = HIVE_CHANGE_TRANSFER,
                                   .timeout_ms = TRANSFER_TIMEOUT_MS,
                                   .done = take_change,
                                   .context = request};
    memcpy(change->at, leader->address, sizeof change->at);
    memcpy(change->id, request->action.member, sizeof change->id);
    model_system(request->client->model)->change(&request->client->poller->session, change);
}

/* Starts with the leader. The others are only needed if it has changed: without a leader, the user learns
 * that at once. */
static void ask_queens(struct action_request *request, const struct node *leader, const char *path,
                       const struct hive_buffer *body)
{
    const struct action_client *client = request->client;
    const struct model *model = client->model;
    bool is_transfer = request->action.kind == ACTION_TRANSFER;
    char(*addresses)[HIVE_ADDRESS_BYTES] = hive_calloc(model->queen_count + 1, sizeof *addresses);
    struct hive_target target = {.addresses = addresses, .count = 1};
    memcpy(target.token, client->source->token, sizeof target.token);
    memcpy(addresses[0], leader->address, sizeof *addresses);
    for (size_t i = 0; i < model->queen_count; i++)
        if (model->nodes[i] != leader && model->nodes[i]->has_health)
            memcpy(addresses[target.count++], model->nodes[i]->address, sizeof *addresses);
    const struct hive_call call = {.method = request->action.kind == ACTION_UNDRAIN ? "DELETE" : "POST",
                                   .path = path,
                                   .content_type = "application/json",
                                   .body = body->data,
                                   .body_bytes = body->size,
                                   .attempt_ms = is_transfer ? TRANSFER_TIMEOUT_MS : TASK_TIMEOUT_MS,
                                   .is_confined = true,
                                   .is_keyed = !is_transfer};
    request->call = hive_call_start(client->http, &target, &call, take_queen_answer, request);
    free(addresses);
}

static void send_action(struct action_client *client, const struct action *action)
{
    if (action->kind == ACTION_WRITE) {
        send_write(client, action->member);
        return;
    }
    if (action_is_on_key(action)) {
        const struct node *node = find_leader(client);
        if (node)
            store_send_change(client->ui->store, action, node->address);
        return;
    }
    bool is_for_queens =
        action->kind == ACTION_TRANSFER || action_is_on_task(action) || action_is_drain(action);
    const struct node *leader = is_for_queens ? find_leader(client) : NULL;
    struct action_request *request = is_for_queens && !leader ? NULL : new_request(client);
    if (!request)
        return;
    request->action = *action;
    model_take_action(client->model, action);
    if (leader && action->kind == ACTION_TRANSFER) {
        memcpy(client->transfer.node, action->node, sizeof client->transfer.node);
        client->transfer.term = leader->health.term;
    }
    if (leader && action->kind == ACTION_TRANSFER && model_system(client->model)->change) {
        transfer(request, leader);
    } else if (leader) {
        struct hive_buffer path = {0}, body = {0};
        action_path(action, &path);
        if (action->kind == ACTION_SCALE)
            hive_buffer_format(&body, "{\"replicas\":%d}", action->replicas);
        else if (action->kind == ACTION_ROLL_BACK)
            hive_buffer_append_text(&body, "{}");
        ask_queens(request, leader, path.data, &body);
        hive_buffer_finish(&path);
        hive_buffer_finish(&body);
    } else {
        const struct control_request control = action_control(action);
        control_post(client->http, client->source->control_socket, client->source->keeps_data, &control,
                     take_launcher_answer, request);
    }
    poller_speed_up(client->poller, client->model->now_ms);
}

void action_client_act(struct action_client *client, const struct action *actions, size_t count)
{
    client->batch++;
    client->changed[0] = '\0';
    for (size_t i = 0; i < count; i++)
        send_action(client, &actions[i]);
}

void action_client_submit(struct action_client *client, const char *command)
{
    const struct node *leader = find_leader(client);
    bool is_example = !command[strspn(command, " ")];
    int replicas = leader ? example_replicas(client->model, leader) : 0;
    if (leader && is_example && replicas == 0) {
        ui_set_status(client->ui, client->model, EVENT_WARNING,
                      "the example was not submitted: it needs a drone that is registered, is not drained, "
                      "and allows programs");
        return;
    }
    struct action_request *request = leader ? new_request(client) : NULL;
    if (!request)
        return;
    struct hive_buffer body = {0};
    request->action.is_service = is_example;
    if (is_example) {
        snprintf(request->action.other, sizeof request->action.other, "%s", EXAMPLE_NAME);
        example_request(replicas, &body);
    } else {
        command_request(command, request->action.other, &body);
    }
    ui_set_status(client->ui, client->model, EVENT_INFO, "submitting to %s", leader->name);
    ask_queens(request, leader, "/submit_task", &body);
    hive_buffer_finish(&body);
}
