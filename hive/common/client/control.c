/* Both ends of the control socket use the same table, so that a request is described once. */
#include "client/control.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "reports/load.h"

/* ---- the requests ---- */

static const char *const link_kind_names[] = {
    [LINK_CUT] = "cut", [LINK_DELAY] = "delay", [LINK_LOSE] = "lose", [LINK_LOSE + 1] = NULL};

#define AT(member) HIVE_JSON_AT(struct control_request, member)

const struct hive_json_field control_process_fields[] = {
    {"pid", HIVE_JSON_INT, AT(process.pid)},
    {"started_at", HIVE_JSON_NUMBER, AT(process.started_at)},
    {0},
};

static const struct hive_json_field add_fields[] = {
    {"role", HIVE_JSON_CHOICE, AT(role), .is_required = true, .names = hive_role_names},
    {"count", HIVE_JSON_NUMBER, AT(count), .min = 1, .max = HIVE_NODES},
    {0},
};

static const struct hive_json_field change_fields[] = {
    {"kind", HIVE_JSON_CHOICE, AT(change.kind), .is_required = true, .names = link_kind_names},
    {"from", HIVE_JSON_TEXT, AT(from), .is_required = true},
    {"to", HIVE_JSON_TEXT, AT(to), .is_required = true},
    {"one_way", HIVE_JSON_FLAG, AT(is_one_way)},
    {"delay_ms", HIVE_JSON_NUMBER, AT(change.delay_ms), .min = 0, .max = LINK_DELAY_MAX_MS},
    {"jitter_ms", HIVE_JSON_NUMBER, AT(change.jitter_ms), .min = 0, .max = LINK_DELAY_MAX_MS},
    {"percent", HIVE_JSON_REAL, AT(change.loss_percent)},
    {0},
};

static const struct hive_json_field slow_fields[] = {
    {"factor", HIVE_JSON_NUMBER, AT(slow), .is_required = true, .min = 0, .max = HIVE_SLOWEST},
    {"tie", HIVE_JSON_FLAG, AT(is_tied)},
    {0},
};

static const struct hive_json_field rate_fields[] = {
    {"rate", HIVE_JSON_NUMBER, AT(number), .is_required = true, .min = 0, .max = LOAD_MAX},
    {0},
};

static const struct hive_json_field event_fields[] = {
    {"node", HIVE_JSON_TEXT, AT(from)},
    {"number", HIVE_JSON_NUMBER, AT(number), .min = 1, .max = INT64_MAX},
    {"outcome", HIVE_JSON_TEXT, AT(text), .is_required = true},
    {0},
};

const struct control_route control_routes[CONTROL_VERBS] = {
    [CONTROL_SHOW] = {"GET", "/cluster", NULL},
    [CONTROL_END] = {"POST", "/stop", NULL},
    [CONTROL_KILL] = {"POST", CONTROL_NODE_PATH "/kill", control_process_fields},
    [CONTROL_STOP] = {"POST", CONTROL_NODE_PATH "/stop", control_process_fields},
    [CONTROL_PAUSE] = {"POST", CONTROL_NODE_PATH "/pause", control_process_fields},
    [CONTROL_RESUME] = {"POST", CONTROL_NODE_PATH "/resume", control_process_fields},
    [CONTROL_RESTART] = {"POST", CONTROL_NODE_PATH "/restart", control_process_fields},
    [CONTROL_WIPE] = {"POST", CONTROL_NODE_PATH "/wipe", control_process_fields},
    [CONTROL_TIME_OUT] = {"POST", CONTROL_NODE_PATH "/time-out", control_process_fields},
    [CONTROL_ADD] = {"POST", "/nodes", add_fields},
    [CONTROL_REMOVE] = {"DELETE", CONTROL_NODE_PATH, NULL},
    [CONTROL_SHOW_LINKS] = {"GET", "/links", NULL},
    [CONTROL_LINK] = {"POST", "/links", change_fields},
    [CONTROL_HEAL] = {"DELETE", "/links", NULL},
    [CONTROL_SLOW] = {"POST", "/slow", slow_fields},
    [CONTROL_LOAD] = {"POST", "/load", rate_fields},
    [CONTROL_EVENT] = {"POST", "/events", event_fields},
    [CONTROL_BEGIN] = {"POST", "/experiment", control_process_fields},
    [CONTROL_UNDO] = {"DELETE", "/experiment", control_process_fields},
};

/* ---- client ---- */

#define SEND_TIMEOUT_MS  30000                       /* more than the launcher takes for any request */
#define GRACE_TIMEOUT_MS (INT64_C(25) * 3600 * 1000) /* unless it waits for the grace period of a program */
#define CHECK_TIMEOUT_MS 2000                        /* for a request that it answers at once */
#define REMOVAL_MESSAGES 16 /* one after the other, until the successor of a removed leader is a candidate */
#define EXPIRY_MS        3000 /* for a request of a person who waits for its effect */

/* The sender, for the programs that it starts: they can outlive it for a moment. */
#define SENDER_VARIABLE "HIVE_SENDER"

static enum hive_exit exit_of(int http_status)
{
    switch (http_status) {
    case 200:
        return HIVE_EXIT_OK;
    case 400:
        return HIVE_EXIT_USAGE;
    case 404:
        return HIVE_EXIT_NOT_FOUND;
    case 409:
        return HIVE_EXIT_CONFLICT;
    case 503:
        return HIVE_EXIT_UNAVAILABLE;
    case 504:
        return HIVE_EXIT_UNKNOWN;
    default:
        return HIVE_EXIT_FAILED;
    }
}

static void append_url(struct hive_buffer *url, const struct control_request *request)
{
    const char *path = control_routes[request->verb].path, *rest = path + strlen(CONTROL_NODE_PATH);
    hive_buffer_append_text(url, "http://launcher");
    if (strncmp(path, CONTROL_NODE_PATH, strlen(CONTROL_NODE_PATH)) == 0) {
        hive_buffer_append_text(url, "/nodes/");
        hive_path_append(url, request->node);
        hive_buffer_format(url, "%s%s", rest, request->is_forced ? "?force=1" : "");
    } else {
        hive_buffer_append_text(url, path);
    }
    if (request->verb == CONTROL_HEAL && *request->from) {
        hive_buffer_append_text(url, "?from=");
        hive_path_append(url, request->from);
        hive_buffer_append_text(url, "&to=");
        hive_path_append(url, request->to);
    }
}

/* The caller owns the text. */
static char *describe_sender(void)
{
    const char *parent = getenv(SENDER_VARIABLE);
    struct hive_process self = hive_process_of(getpid());
    return parent ? hive_strdup(parent) : hive_format("%d %" PRIu64, (int)self.pid, self.started_at);
}

void control_become_sender(void)
{
    unsetenv(SENDER_VARIABLE);
    char *sender = describe_sender();
    setenv(SENDER_VARIABLE, sender, 1);
    free(sender);
}

/* Leaves out what the launcher takes as its default. */
static void append_body(struct hive_buffer *body, const struct control_request *request)
{
    const struct hive_json_field *fields = control_routes[request->verb].fields;
    const struct control_request defaults = {
        .change.delay_ms = request->change.kind == LINK_DELAY ? -1 : 0,
        .change.loss_percent = request->change.kind == LINK_LOSE ? -1 : 0,
    };
    if (!fields || (fields == control_process_fields && !request->process.pid))
        return;
    hive_buffer_append_text(body, "{");
    hive_json_append_fields(body, fields, &defaults, request);
    hive_buffer_append_text(body, "}");
}

/* The result points into `url` and `body`. */
static struct hive_http_request encode(const char *socket_path, const struct control_request *request,
                                       struct hive_buffer *url, struct hive_buffer *body)
{
    append_url(url, request);
    append_body(body, request);
    return (struct hive_http_request){
        .method = control_routes[request->verb].method,
        .url = url->data,
        .unix_socket = socket_path,
        .content_type = body->size ? "application/json" : NULL,
        .body = body->data,
        .body_bytes = body->size,
    };
}

int64_t control_removal_delay_ms(int slow)
{
    return (int64_t)REMOVAL_MESSAGES * HIVE_SLOW_MESSAGE_MS * slow;
}

static int64_t timeout_of(const struct control_request *request, bool keeps_data)
{
    bool stops_node = request->verb == CONTROL_STOP || request->verb == CONTROL_RESTART ||
                      request->verb == CONTROL_WIPE || request->verb == CONTROL_REMOVE;
    if (stops_node && keeps_data)
        return GRACE_TIMEOUT_MS;
    return SEND_TIMEOUT_MS + (request->verb == CONTROL_REMOVE ? control_removal_delay_ms(HIVE_SLOWEST) : 0);
}

void control_post(struct hive_http_client *client, const char *socket_path, bool keeps_data,
                  const struct control_request *request, hive_http_done *done, void *context)
{
    struct hive_buffer url = {0}, body = {0};
    struct hive_http_request http = encode(socket_path, request, &url, &body);
    char *header = hive_format(CONTROL_EXPIRY_HEADER ": %" PRId64, hive_clock_monotonic_ms() + EXPIRY_MS);
    http.headers = (const char *const[]){header, NULL};
    http.timeout_ms = timeout_of(request, keeps_data);
    hive_http_client_start(client, &http, done, context);
    free(header);
    hive_buffer_finish(&url);
    hive_buffer_finish(&body);
}

enum hive_exit control_outcome(const struct hive_http_response *response, struct hive_error *error)
{
    struct hive_problem problem;
    enum hive_exit status = response->status     ? exit_of(response->status)
                            : response->was_sent ? HIVE_EXIT_UNKNOWN
                                                 : HIVE_EXIT_UNAVAILABLE;
    if (status != HIVE_EXIT_OK) {
        hive_problem_read(response, &problem);
        hive_error_set(error, -EIO, "%s%s",
                       response->status ? "" : "the launcher does not answer: ", problem.detail);
        if (strcmp(problem.type, CONTROL_INCOMPLETE) == 0)
            return HIVE_EXIT_INCOMPLETE;
    }
    return status;
}

static int exchange(const struct hive_cluster_file *cluster_file, const struct control_request *request,
                    int64_t timeout_ms, struct hive_http_response *reply, struct hive_error *error)
{
    char *socket_path = hive_cluster_file_path(cluster_file, "control.sock");
    char *sender = describe_sender(), *header = hive_format(CONTROL_SENDER_HEADER ": %s", sender);
    struct hive_buffer url = {0}, body = {0};
    struct hive_http_request http = encode(socket_path, request, &url, &body);
    http.headers = (const char *const[]){header, NULL};
    http.timeout_ms = timeout_ms;
    int result = hive_http_call(&http, reply, error);
    hive_buffer_finish(&url);
    hive_buffer_finish(&body);
    free(header);
    free(sender);
    free(socket_path);
    return result;
}

/* Finds out whether the launcher responds before a change is requested. Connecting does not show that: the
 * kernel accepts connections for a stopped process, too. */
static int check_launcher(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    struct hive_http_response reply = {0};
    int pid = (int)cluster_file->launcher.pid;
    if (hive_process_is_stopped(cluster_file->launcher))
        return hive_error_set(error, -EAGAIN,
                              "the launcher of cluster %s (process %d) is suspended: " CONTROL_RESUME_ADVICE,
                              cluster_file->name, pid, pid);
    int result = exchange(cluster_file, &(struct control_request){.verb = CONTROL_SHOW_LINKS},
                          CHECK_TIMEOUT_MS, &reply, error);
    hive_http_response_finish(&reply);
    if (result == -ETIMEDOUT)
        hive_error_set(error, result, "the launcher of cluster %s (process %d) does not answer within %d s",
                       cluster_file->name, pid, CHECK_TIMEOUT_MS / 1000);
    return result;
}

enum hive_exit control_send(const struct hive_cluster_file *cluster_file,
                            const struct control_request *request, struct hive_buffer *answer,
                            struct hive_error *error)
{
    struct hive_http_response reply = {0};
    if (check_launcher(cluster_file, error))
        return HIVE_EXIT_UNAVAILABLE;
    exchange(cluster_file, request, timeout_of(request, cluster_file->keep), &reply, NULL);
    enum hive_exit status = control_outcome(&reply, error);
    if (status == HIVE_EXIT_OK && answer)
        hive_buffer_append(answer, reply.body.data, reply.body.size);
    hive_http_response_finish(&reply);
    return status;
}

enum hive_exit control_send_to_node(const struct hive_cluster_file *cluster_file, enum control_verb verb,
                                    const char *node, struct hive_error *error)
{
    struct control_request request = {.verb = verb};
    snprintf(request.node, sizeof request.node, "%s", node);
    return control_send(cluster_file, &request, NULL, error);
}
