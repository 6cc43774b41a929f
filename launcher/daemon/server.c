/* Requests are parsed on the server's thread, and queued for the event loop. */
#include "daemon/server.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/un.h>
#include <unistd.h>

#include "hive/json.h"
#include "hive/memory.h"

#define REQUESTS_MAX 64   /* the most requests that may wait; more than clients ever send at once */
#define BODY_BYTES   4096 /* enough for two lists of names and a few numbers */

struct control {
    struct hive_server *server;
    /* An eventfd whose count is > 0 while `first` is set. */
    int event;
    pthread_mutex_t lock; /* protects the members below */
    struct control_call *first, **last;
    size_t waiting;
    bool is_closed;
};

/* Returns the verb whose route matches the request's method and path, or CONTROL_VERBS if none does. */
static enum control_verb verb_of(const struct hive_request *http)
{
    const char *method = hive_request_method(http), *path = hive_request_path(http);
    enum control_verb verb = 0;
    for (; verb < CONTROL_VERBS; verb++) {
        const char *wanted = control_routes[verb].path, *name = strstr(wanted, "NAME");
        size_t path_bytes = strlen(path), prefix = name ? (size_t)(name - wanted) : strlen(wanted),
               suffix = name ? strlen(name + strlen("NAME")) : 0;
        bool has_path = name ? path_bytes > prefix + suffix &&
                                   strcmp(path + path_bytes - suffix, wanted + strlen(wanted) - suffix) == 0
                             : path_bytes == prefix;
        if (has_path && strncmp(path, wanted, prefix) == 0 &&
            strcmp(method, control_routes[verb].method) == 0)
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

/* Returns the process that the request's header names as its sender, or a zeroed one if there is no such
 * header. */
static struct hive_process read_sender(struct hive_request *http)
{
    struct hive_process sender = {0};
    const char *text = hive_request_header(http, CONTROL_SENDER_HEADER);
    int pid;
    if (text && sscanf(text, "%d %" SCNu64, &pid, &sender.started_at) == 2)
        sender.pid = pid;
    return sender;
}

static int parse(const struct hive_request *http, struct control_request *request, struct hive_error *error)
{
    size_t bytes;
    const struct hive_json_field *fields = control_routes[request->verb].fields;
    const char *body = hive_request_body(http, &bytes), *force = hive_request_query(http, "force");
    request->count = 1;
    request->change.delay_ms = -1; /* not given */
    request->change.loss_percent = -1;
    request->is_forced = force && strcmp(force, "0") != 0 && strcmp(force, "false") != 0;
    int result = 0;
    if (strstr(control_routes[request->verb].path, "NAME"))
        result = take_names(request->node, sizeof request->node, hive_request_segment(http, 0, NULL), error);
    if (!result)
        result = take_names(request->from, sizeof request->from, hive_request_query(http, "from"), error);
    if (!result)
        result = take_names(request->to, sizeof request->to, hive_request_query(http, "to"), error);
    if (!result && fields && (bytes || fields != control_process_fields))
        result = hive_json_read_body(bytes ? body : "{}", bytes ? bytes : 2, fields, request, error);
    if (!result && request->verb == CONTROL_LINK)
        result = check_change(&request->change, error);
    return result;
}

/* Answers the call with 503, because the cluster has ended (`is_closed`) or the queue is full, and frees
 * it. */
static void refuse(struct control_call *call, bool is_closed)
{
    hive_request_set_header(call->http, "Retry-After", "1");
    if (is_closed)
        hive_request_reply_problem(call->http, 503, "stopping",
                                   "the cluster has ended: start it with 'launcher --top'");
    else
        hive_request_reply_problem(call->http, 503, "busy", "%d requests are already waiting: try again",
                                   REQUESTS_MAX);
    free(call);
}

static void enqueue(struct control *control, struct control_call *call)
{
    pthread_mutex_lock(&control->lock);
    bool is_closed = control->is_closed, is_accepted = !is_closed && control->waiting < REQUESTS_MAX;
    if (is_accepted) {
        *control->last = call;
        control->last = &call->next;
        control->waiting++;
        eventfd_write(control->event, 1);
    }
    pthread_mutex_unlock(&control->lock);
    if (!is_accepted)
        refuse(call, is_closed);
}

static void handle(struct hive_request *http, void *context)
{
    struct hive_error error;
    enum control_verb verb = verb_of(http);
    if (verb == CONTROL_VERBS) {
        hive_request_reply_problem(
            http, 404, "not-found",
            "unknown action '%s' for nodes: use kill, pause, restart, resume, stop, time-out or wipe",
            hive_request_segment(http, 1, NULL));
        return;
    }
    struct control_call *call = hive_calloc(1, sizeof *call);
    call->http = http;
    call->request.verb = verb;
    call->sender = read_sender(http);
    const char *expiry = hive_request_header(http, CONTROL_EXPIRY_HEADER);
    call->expires_ms = expiry ? strtoll(expiry, NULL, 10) : INT64_MAX;
    if (parse(http, &call->request, &error) == 0) {
        enqueue(context, call);
        return;
    }
    hive_request_reply_problem(http, 400, "bad-request", "%s", error.message);
    free(call);
}

static const struct hive_route routes[] = {
    {"GET", "/cluster", handle, HIVE_ACCESS_ANYONE, 0, "The cluster's description (cluster.json)"},
    {"POST", "/nodes", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Add queens or drones"},
    {"DELETE", CONTROL_NODE_PATH, handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Remove a node permanently"},
    {"POST", CONTROL_NODE_PATH "/VERB", handle, HIVE_ACCESS_ANYONE, BODY_BYTES,
     "Kill, pause, restart, resume, stop, time out or wipe a node"},
    {"GET", "/links", handle, HIVE_ACCESS_ANYONE, 0, "The faults on links between nodes"},
    {"POST", "/links", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Cut or delay links, or make them lossy"},
    {"DELETE", "/links", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Remove the faults of one link, or of all"},
    {"POST", "/slow", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Slow motion for elections and heartbeats"},
    {"POST", "/load", handle, HIVE_ACCESS_ANYONE, BODY_BYTES, "Write to the cluster at a steady rate"},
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

struct control_call *control_take(struct control *control)
{
    eventfd_t count;
    pthread_mutex_lock(&control->lock);
    eventfd_read(control->event, &count);
    struct control_call *taken = control->first;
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
    for (struct control_call *call = control_take(control), *next; call; call = next) {
        next = call->next;
        refuse(call, true);
    }
    if (control->server)
        hive_server_destroy(control->server);
    if (control->event >= 0)
        close(control->event);
    pthread_mutex_destroy(&control->lock);
    free(control);
}
