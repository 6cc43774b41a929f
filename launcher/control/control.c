/* Both ends of the control socket use the same table, so that a request is described once. */
#include "control/control.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/un.h>
#include <unistd.h>

#include "hive/api.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"

/* ---- the requests ---- */

#define AT(member) HIVE_JSON_AT(struct control_request, member)

static const struct hive_json_field process_fields[] = {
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

static const struct hive_json_field event_fields[] = {
    {"node", HIVE_JSON_TEXT, AT(from)},
    {"number", HIVE_JSON_NUMBER, AT(number), .min = 1, .max = INT64_MAX},
    {"outcome", HIVE_JSON_TEXT, AT(text), .is_required = true},
    {0},
};

/* "PID STARTED_AT" of the program for which a request is sent. A program that control_begin was called for
 * leaves it in this variable for the ones that it starts: they can outlive it for a moment. */
#define SENDER_HEADER   "Hive-Sender"
#define SENDER_VARIABLE "HIVE_SENDER"

#define NODE_PATH "/nodes/NAME"

static const struct {
    const char *method, *path;
    /* Fields of the JSON body; NULL: it has no body. */
    const struct hive_json_field *fields;
} requests[CONTROL_VERBS] = {
    [CONTROL_SHOW] = {"GET", "/cluster", NULL},
    [CONTROL_END] = {"POST", "/stop", NULL},
    [CONTROL_KILL] = {"POST", NODE_PATH "/kill", process_fields},
    [CONTROL_STOP] = {"POST", NODE_PATH "/stop", process_fields},
    [CONTROL_PAUSE] = {"POST", NODE_PATH "/pause", process_fields},
    [CONTROL_RESUME] = {"POST", NODE_PATH "/resume", process_fields},
    [CONTROL_RESTART] = {"POST", NODE_PATH "/restart", process_fields},
    [CONTROL_WIPE] = {"POST", NODE_PATH "/wipe", process_fields},
    [CONTROL_ADD] = {"POST", "/nodes", add_fields},
    [CONTROL_REMOVE] = {"DELETE", NODE_PATH, NULL},
    [CONTROL_SHOW_LINKS] = {"GET", "/links", NULL},
    [CONTROL_LINK] = {"POST", "/links", change_fields},
    [CONTROL_HEAL] = {"DELETE", "/links", NULL},
    [CONTROL_SLOW] = {"POST", "/slow", slow_fields},
    [CONTROL_EVENT] = {"POST", "/events", event_fields},
    [CONTROL_BEGIN] = {"POST", "/experiment", process_fields},
    [CONTROL_UNDO] = {"DELETE", "/experiment", process_fields},
};

/* ---- client ---- */

#define SEND_TIMEOUT_MS  30000 /* more than the launcher takes for any request */
#define CHECK_TIMEOUT_MS 2000  /* for a request that it answers at once */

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
    const char *path = requests[request->verb].path, *rest = path + strlen(NODE_PATH);
    hive_buffer_append_text(url, "http://launcher");
    if (strncmp(path, NODE_PATH, strlen(NODE_PATH)) == 0) {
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

static int exchange(const struct hive_cluster_file *cluster_file, const struct control_request *request,
                    int64_t timeout_ms, struct hive_http_response *reply, struct hive_error *error)
{
    const struct hive_json_field *fields = requests[request->verb].fields;
    char *socket_path = hive_cluster_file_path(cluster_file, "control.sock");
    struct hive_buffer url = {0}, body = {0};
    char *sender = describe_sender(), *header = hive_format(SENDER_HEADER ": %s", sender);
    append_url(&url, request);
    if (fields) {
        hive_buffer_append_text(&body, "{");
        hive_json_append_fields(&body, fields, NULL, request);
        hive_buffer_append_text(&body, "}");
    }
    const struct hive_http_request http = {
        .method = requests[request->verb].method,
        .url = url.data,
        .unix_socket = socket_path,
        .content_type = body.size ? "application/json" : NULL,
        .headers = (const char *const[]){header, NULL},
        .body = body.data,
        .body_bytes = body.size,
        .timeout_ms = timeout_ms,
    };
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
                              "the launcher of cluster %s (process %d) is suspended: resume it with 'kill "
                              "-CONT %d', or with fg in its terminal",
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
    struct hive_problem problem;
    if (check_launcher(cluster_file, error))
        return HIVE_EXIT_UNAVAILABLE;
    int result = exchange(cluster_file, request, SEND_TIMEOUT_MS, &reply, error);
    enum hive_exit status = !result          ? exit_of(reply.status)
                            : reply.was_sent ? HIVE_EXIT_UNKNOWN
                                             : HIVE_EXIT_UNAVAILABLE;
    if (!result && status != HIVE_EXIT_OK) {
        hive_problem_read(&reply, &problem);
        hive_error_set(error, -EPERM, "%s", problem.detail);
    } else if (!result && answer) {
        hive_buffer_append(answer, reply.body.data, reply.body.size);
    }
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

static enum hive_exit send_for_this_process(const struct hive_cluster_file *cluster_file,
                                            enum control_verb verb, struct hive_error *error)
{
    const struct control_request request = {.verb = verb, .process = hive_process_of(getpid())};
    return control_send(cluster_file, &request, NULL, error);
}

static bool is_queen(const struct hive_cluster_file *cluster_file, const char *name)
{
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (strcmp(cluster_file->nodes[i].name, name) == 0)
            return cluster_file->nodes[i].role == HIVE_ROLE_QUEEN;
    return false;
}

int control_check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    const struct control_request request = {.verb = CONTROL_SHOW_LINKS};
    struct hive_buffer answer = {0};
    struct links links = {0};
    struct hive_error ignored; /* the caller's next request reports it */
    int result = 0;
    if (control_send(cluster_file, &request, &answer, &ignored) == HIVE_EXIT_OK)
        hive_json_parse(answer.data, answer.size, links_fields, &links, &ignored);
    for (size_t i = 0; i < links.count && !result; i++) {
        const struct link *link = &links.items[i];
        char fault[96];
        link_describe(link, fault, sizeof fault);
        if (is_queen(cluster_file, link->from) && is_queen(cluster_file, link->to))
            result = hive_error_set(error, -EBUSY,
                                    "the link from %s to %s has a fault (%s): run 'launcher heal' first",
                                    link->from, link->to, fault);
    }
    hive_json_finish(links_fields, &links);
    hive_buffer_finish(&answer);
    return result;
}

enum hive_exit control_begin(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    unsetenv(SENDER_VARIABLE);
    char *sender = describe_sender();
    setenv(SENDER_VARIABLE, sender, 1);
    free(sender);
    return send_for_this_process(cluster_file, CONTROL_BEGIN, error);
}

enum hive_exit control_undo(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    return send_for_this_process(cluster_file, CONTROL_UNDO, error);
}

/* ---- server ---- */

#define REQUESTS_MAX 64   /* that wait; more than people and programs ever send at once */
#define BODY_BYTES   4096 /* two lists of names and a few numbers */

struct control {
    struct hive_server *server;
    /* An eventfd whose count is > 0 while `first` is set. */
    int event;
    pthread_mutex_t lock; /* for the rest */
    struct control_request *first, **last;
    size_t waiting;
    bool is_closed;
};

static enum control_verb verb_of(const struct hive_request *http)
{
    const char *method = hive_request_method(http), *path = hive_request_path(http);
    enum control_verb verb = 0;
    for (; verb < CONTROL_VERBS; verb++) {
        const char *wanted = requests[verb].path, *name = strstr(wanted, "NAME");
        size_t path_bytes = strlen(path), prefix = name ? (size_t)(name - wanted) : strlen(wanted),
               suffix = name ? strlen(name + strlen("NAME")) : 0;
        bool has_path = name ? path_bytes > prefix + suffix &&
                                   strcmp(path + path_bytes - suffix, wanted + strlen(wanted) - suffix) == 0
                             : path_bytes == prefix;
        if (has_path && strncmp(path, wanted, prefix) == 0 && strcmp(method, requests[verb].method) == 0)
            break;
    }
    return verb;
}

static int take_names(char *names, size_t bytes, const char *text, struct hive_error *error)
{
    if (!text)
        return 0;
    if (strlen(text) >= bytes)
        return hive_error_set(error, -EINVAL, "the name of a node is too long (at most %zu bytes)",
                              bytes - 1);
    memcpy(names, text, strlen(text) + 1);
    return 0;
}

static int check_change(const struct link_change *change, struct hive_error *error)
{
    if (change->kind == LINK_DELAY && change->delay_ms < 0)
        return hive_error_set(error, -EINVAL, "\"delay_ms\" is missing");
    if (change->kind == LINK_LOSE && !(change->loss_percent >= 0 && change->loss_percent <= 100))
        return hive_error_set(error, -EINVAL, "\"percent\" must be a number from 0 to 100");
    return 0;
}

static struct hive_process read_sender(struct hive_request *http)
{
    struct hive_process sender = {0};
    const char *text = hive_request_header(http, SENDER_HEADER);
    int pid;
    if (text && sscanf(text, "%d %" SCNu64, &pid, &sender.started_at) == 2)
        sender.pid = pid;
    return sender;
}

static int parse(struct control_request *request, struct hive_error *error)
{
    size_t bytes;
    const struct hive_request *http = request->http;
    const struct hive_json_field *fields = requests[request->verb].fields;
    const char *body = hive_request_body(http, &bytes), *force = hive_request_query(http, "force");
    request->count = 1;
    request->change.delay_ms = -1; /* not given */
    request->change.loss_percent = -1;
    request->is_forced = force && strcmp(force, "0") != 0 && strcmp(force, "false") != 0;
    int result = 0;
    if (strstr(requests[request->verb].path, "NAME"))
        result = take_names(request->node, sizeof request->node, hive_request_segment(http, 0, NULL), error);
    if (!result)
        result = take_names(request->from, sizeof request->from, hive_request_query(http, "from"), error);
    if (!result)
        result = take_names(request->to, sizeof request->to, hive_request_query(http, "to"), error);
    if (!result && fields && (bytes || fields != process_fields))
        result = hive_json_read_body(bytes ? body : "{}", bytes ? bytes : 2, fields, request, error);
    if (!result && request->verb == CONTROL_LINK)
        result = check_change(&request->change, error);
    return result;
}

static void refuse(struct control_request *request, bool is_closed)
{
    hive_request_set_header(request->http, "Retry-After", "1");
    if (is_closed)
        hive_request_reply_problem(request->http, 503, "stopping",
                                   "the cluster has ended: start it with launcher");
    else
        hive_request_reply_problem(request->http, 503, "busy", "%d requests are already waiting: try again",
                                   REQUESTS_MAX);
    free(request);
}

static void enqueue(struct control *control, struct control_request *request)
{
    pthread_mutex_lock(&control->lock);
    bool is_closed = control->is_closed, is_accepted = !is_closed && control->waiting < REQUESTS_MAX;
    if (is_accepted) {
        *control->last = request;
        control->last = &request->next;
        control->waiting++;
        eventfd_write(control->event, 1);
    }
    pthread_mutex_unlock(&control->lock);
    if (!is_accepted)
        refuse(request, is_closed);
}

static void handle(struct hive_request *http, void *context)
{
    struct hive_error error;
    enum control_verb verb = verb_of(http);
    if (verb == CONTROL_VERBS) {
        hive_request_reply_problem(
            http, 404, "not-found",
            "unknown action '%s' for nodes: use kill, pause, restart, resume, stop or wipe",
            hive_request_segment(http, 1, NULL));
        return;
    }
    struct control_request *request = hive_calloc(1, sizeof *request);
    request->http = http;
    request->verb = verb;
    request->sender = read_sender(http);
    if (parse(request, &error) == 0) {
        enqueue(context, request);
        return;
    }
    hive_request_reply_problem(http, 400, "bad-request", "%s", error.message);
    free(request);
}

static const struct hive_route routes[] = {
    {"GET", "/cluster", handle, HIVE_ACCESS_ANYONE, 0, "The cluster's description (cluster.json)"},
    {"POST", "/nodes", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Add queens or drones"},
    {"DELETE", NODE_PATH, handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Remove a node permanently"},
    {"POST", NODE_PATH "/VERB", handle, HIVE_ACCESS_ANYONE, BODY_BYTES,
     "Kill, pause, restart, resume, stop or wipe a node"},
    {"GET", "/links", handle, HIVE_ACCESS_ANYONE, 0, "The faults on links between nodes"},
    {"POST", "/links", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Cut or delay links, or make them lossy"},
    {"DELETE", "/links", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Remove the faults of one link, or of all"},
    {"POST", "/slow", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Slow motion for elections and heartbeats"},
    {"POST", "/events", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Add the outcome of a write to the events"},
    {"POST", "/experiment", handle, HIVE_ACCESS_ANYONE, BODY_BYTES,
     "Keep the state of nodes and links, and restore it when this process has ended"},
    {"DELETE", "/experiment", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Restore that state now"},
    {"POST", "/stop", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "End the cluster"},
    {0},
};

int control_start(const char *socket_path, struct control **control, struct hive_error *error)
{
    struct control *made = hive_calloc(1, sizeof *made);
    pthread_mutex_init(&made->lock, NULL);
    made->last = &made->first;
    made->event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s", socket_path);
    const struct hive_server_config config = {
        .address = (const struct sockaddr *)&address,
        .address_bytes = sizeof address,
        .listen_socket = -1,
        .routes = routes,
        .context = made,
    };
    int result = made->event < 0
                     ? hive_error_set(error, -errno, "cannot make an eventfd: %s", strerror(errno))
                     : hive_server_start(&config, &made->server, error);
    if (result) {
        control_destroy(made);
        return result;
    }
    *control = made;
    return 0;
}

int control_descriptor(const struct control *control)
{
    return control->event;
}

struct control_request *control_take(struct control *control)
{
    eventfd_t count;
    pthread_mutex_lock(&control->lock);
    eventfd_read(control->event, &count);
    struct control_request *taken = control->first;
    control->first = NULL;
    control->last = &control->first;
    control->waiting = 0;
    pthread_mutex_unlock(&control->lock);
    return taken;
}

void control_destroy(struct control *control)
{
    if (!control)
        return;
    pthread_mutex_lock(&control->lock);
    control->is_closed = true;
    pthread_mutex_unlock(&control->lock);
    for (struct control_request *request = control_take(control), *next; request; request = next) {
        next = request->next;
        refuse(request, true);
    }
    if (control->server)
        hive_server_destroy(control->server);
    if (control->event >= 0)
        close(control->event);
    pthread_mutex_destroy(&control->lock);
    free(control);
}
