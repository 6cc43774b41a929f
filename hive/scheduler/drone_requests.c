/* Signed requests of the leader to drones, and the reports in their answers. */
#include "base/json.h"
#include "faults/faults.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "scheduler/control.h"

/* Returns the HTTP client that serves the drone at this address, and creates the client at its first use. */
static struct hive_http_client *client_of(struct controller *controller, const char *address)
{
    unsigned hash = 0;
    while (*address)
        hash = 31 * hash + (unsigned char)*address++;
    struct hive_http_client **client = &controller->clients[hash % CLIENTS];
    if (!*client) {
        *client = hive_http_client_attach(controller->config.loop);
        faults_attach(controller->config.faults, *client);
    }
    return *client;
}

void control_close_clients(struct controller *controller)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        hive_http_client_destroy(controller->clients[i]);
        controller->clients[i] = NULL;
    }
}

/* Passes a drone's response on to the request's callback. After a 401, it switches the drone to the key of
 * the other token for the next request, since a drone has the key of either token while the cluster's token
 * is being changed. */
static void on_answered(struct hive_http_response *response, void *context)
{
    const struct pending_request *request = context;
    struct controller *controller = request->controller;
    struct live_drone *drone = drone_health_find(&controller->drone_health, request->address);
    if (drone && response->status == 401)
        drone->has_second_key = controller->config.second_token && !request->has_second_key;
    /* An answer with very many JSON values takes long to parse, and would block the event loop. */
    if (hive_json_check_values(response->body.data, response->body.size, HIVE_BODY_VALUES, NULL))
        hive_buffer_clear(&response->body);
    request->done(response, context);
}

void control_find_key(struct pending_request *request, const char *name, char key[HIVE_TOKEN_BYTES])
{
    const struct controller_config *config = &request->controller->config;
    const struct live_drone *drone = drone_health_find(&request->controller->drone_health, request->address);
    request->has_second_key = drone && drone->has_second_key;
    key[0] = '\0';
    if (config->token)
        hive_drone_key(request->has_second_key ? config->second_token : config->token, name, key);
}

void control_send_request(struct pending_request *request, const char *name, const char *method,
                          const char *path, const struct hive_buffer *body, hive_http_done *done)
{
    const struct controller_config *config = &request->controller->config;
    char key[HIVE_TOKEN_BYTES];
    control_find_key(request, name, key);
    request->is_sent = true;
    request->done = done;
    char *url = hive_format("http://%s%s", request->address, path);
    struct hive_http_request http = {
        .method = method,
        .url = url,
        .token = key,
        .content_type = body ? "application/json" : NULL,
        .body = body ? body->data : NULL,
        .body_bytes = body ? body->size : 0,
        .timeout_ms = request->timeout_ms ? request->timeout_ms : config->heartbeat_ms,
        .response_bytes = HIVE_BODY_BYTES,
    };
    hive_http_client_start(client_of(request->controller, request->address), &http, on_answered, request);
    free(url);
}

/* Appends a port that a drone has reported to the report's list, in the form "http=80". A port with an
 * invalid name or number, or one that does not fit, is ignored. */
static void add_port(struct drone_report *report, const cJSON *port)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
    size_t used = strlen(report->ports), name = strlen(port->string), room = sizeof report->ports - used;
    bool is_valid = name > 0 && strspn(port->string, allowed) == name && port->valueint > 0 &&
                    port->valueint <= UINT16_MAX;
    if (is_valid && name + sizeof " =65535" <= room)
        snprintf(report->ports + used, room, "%s%s=%d", used ? " " : "", port->string, port->valueint);
}

void control_read_report(const struct hive_buffer *body, struct drone_report *report)
{
    const cJSON *ports = NULL, *port;
    int64_t exit_code = FSM_NO_EXIT_CODE, signal = 0, restarts = 0;
    cJSON *answer = hive_json_parse_object(body->data, body->size, NULL);
    if (!answer)
        return;
    const char *name = json_text(answer, "state");
    const char *why = json_text(answer, "detail");
    hive_json_bool(answer, "ending", &report->is_ending, NULL);
    hive_json_bool(answer, "unhealthy", &report->is_unhealthy, NULL);
    hive_json_bool(answer, "empty_data", &report->has_empty_data, NULL);
    report->is_ready = true;
    hive_json_bool(answer, "ready", &report->is_ready, NULL);
    hive_json_int(answer, "restarts", 0, INT32_MAX, &restarts, NULL);
    report->restarts = (uint32_t)restarts;
    hive_json_object(answer, "ports", &ports, NULL);
    cJSON_ArrayForEach(port, ports) {
        add_port(report, port);
    }
    hive_json_int(answer, "exit_code", 0, INT32_MAX, &exit_code, NULL); /* clients read no larger ones */
    hive_json_int(answer, "signal", 0, INT32_MAX, &signal, NULL);
    report->state = fsm_task_state_of(name);
    if (report->state < FSM_TASK_RUNNING || report->state > FSM_TASK_LOST)
        report->state = 0;
    report->exit_code = (uint32_t)exit_code;
    report->signal = (uint32_t)signal;
    snprintf(report->detail, sizeof report->detail, "%s", why);
    cJSON_Delete(answer);
}
