/* A drone's API: the orders of the leader, and the state and output of attempts. */
#include "api/drone_tasks.h"

#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "api/task_fields.h"
#include "base/json.h"
#include "drone/copies.h"
#include "drone/drone.h"
#include "hive/address.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/tls.h"
#include "httpd/access.h"
#include "security/drone_pass.h"
#include "supervisor/attachment.h"
#include "supervisor/task_directory.h"

/* POST /do_task: a queen assigns a task to this drone. The answer is sent when the task runs or has ended, so
 * that the queen needs only one request. The connection is suspended until then. */

/* A request that waits for its outcome. */
struct do_task {
    struct hive_request *request;
    char id[HIVE_ID_BYTES];
};

/* The HTTP answers for the errors with which a drone refuses an order. */
static const struct refusal {
    int code;
    unsigned status;
    const char *type, *detail;
} refusals[] = {
    {-EBUSY, 503, "busy",
     "this drone is at its capacity, or the data is in use; use another drone, or try again later"},
    {-ESHUTDOWN, 503, "stopping", "this drone is stopping; assign the task to another one"},
    {-ESTALE, 409, "conflict",
     "this request is out of date: the drone has received a later attempt of this task, or has other data"},
    {-EPERM, 409, "not-leader", "this drone takes orders from a newer leader, or belongs to another cluster"},
    {-EAGAIN, 503, "busy", "this drone is not registered yet, and does not know who leads"},
    {-EACCES, 403, "forbidden",
     "this drone does not run such tasks: start it with --allow exec or --allow container"},
    {-ENOENT, 404, "not-found", "this drone does not know this attempt of the task"},
    {-EIO, 500, "cannot-start", NULL},
};

static void reply_refusal(struct hive_request *request, int code, const char *detail)
{
    const struct refusal *refusal = refusals;
    while (refusal->code != code)
        refusal++;
    if (refusal->status == 503)
        hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, refusal->status, refusal->type, "%s",
                               refusal->detail ? refusal->detail : detail);
}

/* Answers the waiting request in `context` with the state of its task, or with the drone's refusal, and frees
 * `context`. It may be called on any thread. */
static void reply_outcome(const struct task_answer *answer, void *context)
{
    struct do_task *pending = context;
    if (answer->code) {
        reply_refusal(pending->request, answer->code, answer->detail);
    } else {
        struct hive_buffer json = {0};
        hive_buffer_append_text(&json, "{\"result\":\"OK\",\"id\":");
        hive_json_append_string(&json, pending->id, strlen(pending->id));
        hive_buffer_format(&json, ",\"state\":\"%s\"", fsm_task_state_name(answer->state));
        if (answer->detail[0])
            json_append_text(&json, "detail", answer->detail);
        if (answer->exit_code != FSM_NO_EXIT_CODE || answer->signal)
            task_fields_append_exit(&json, answer->exit_code, answer->signal);
        if (answer->ports[0])
            task_fields_append_ports(&json, answer->ports);
        if (answer->state == FSM_TASK_RUNNING && answer->is_starting)
            hive_buffer_append_text(&json, ",\"ready\":false");
        if (answer->restarts)
            hive_buffer_format(&json, ",\"restarts\":%d", answer->restarts);
        if (answer->is_unhealthy)
            hive_buffer_append_text(&json, ",\"unhealthy\":true");
        if (answer->has_empty_data)
            hive_buffer_append_text(&json, ",\"empty_data\":true");
        if (answer->is_ending)
            hive_buffer_append_text(&json, ",\"ending\":true");
        hive_buffer_append_text(&json, "}");
        hive_request_reply_json(pending->request, 200, &json);
    }
    free(pending);
}

/* Reads the cluster and the term of the leader that has sent an order, if the order has them. Returns 0, or
 * -EINVAL and a message. */
static int parse_leadership(const cJSON *json, struct task_order *order, struct hive_error *error)
{
    int64_t term = 0;
    order->cluster = "";
    if (hive_json_string(json, "cluster", &order->cluster, error) == -EINVAL ||
        hive_json_int(json, "term", 0, INT64_MAX, &term, error) == -EINVAL)
        return -EINVAL;
    order->term = (uint64_t)term;
    return 0;
}

/* Reads the order to start a task from `json`. The order's strings belong to `json`, but its description is
 * detached from `json`. Returns 0, or -EINVAL or -ENOENT and a message. */
static int parse_order(cJSON *json, struct task_order *order, struct hive_error *error)
{
    const cJSON *spec;
    struct hive_address queen;
    int64_t attempt = 0;
    int code = driver_find(json, &order->driver, &spec, error);
    if (code == 0)
        code = hive_json_string(json, "id", &order->id, error);
    if (code == 0 && (strlen(order->id) >= HIVE_ID_BYTES || !hive_is_name(order->id)))
        code = hive_error_set(error, -EINVAL, "\"id\" must be a task's id such as \"task-12\"");
    if (code == 0)
        code = hive_json_int(json, "attempt", 1, UINT32_MAX, &attempt, error);
    if (code == 0)
        code = hive_json_string(json, "queen", &order->queen, error);
    if (code == 0 && hive_address_parse(order->queen, &queen, error) != 0)
        code = hive_error_prefix(error, -EINVAL, "\"queen\"");
    if (code == 0 && queen.port == 0)
        code = hive_error_set(error, -EINVAL, "\"queen\" must have a port to connect to, not 0");
    if (code == 0)
        code = parse_leadership(json, order, error);
    if (code == 0 && hive_json_bool(json, "instance", &order->is_instance, error) == -EINVAL)
        code = -EINVAL;
    if (code == 0)
        code = task_terms_parse(json, &order->terms, error);
    if (code == 0) {
        order->attempt = (uint32_t)attempt;
        order->spec = cJSON_DetachItemViaPointer(json, (cJSON *)spec);
    }
    return code;
}

static struct do_task *new_pending(struct hive_request *request, const char *id)
{
    struct do_task *pending = hive_calloc(1, sizeof *pending);
    pending->request = request;
    snprintf(pending->id, sizeof pending->id, "%s", id);
    return pending;
}

void handle_do_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (!node->drone) {
        hive_request_reply_problem(
            request, 400, "wrong-mode",
            "this node is a queen and does not run tasks; submit one with POST /submit_task");
        return;
    }
    struct hive_error error;
    struct task_order order = {0};
    cJSON *json = answer_parse_body(request, &error);
    if (!json || task_fields_unseal(request, json, &error) || parse_order(json, &order, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        drone_do_task(node->drone, &order, reply_outcome, new_pending(request, order.id));
    cJSON_Delete(json);
}

/* Returns true if the request carries the cluster's token as its bearer token, and not a drone's key or a
 * signature. The server must have admitted the request. */
static bool bears_cluster_token(struct hive_request *request)
{
    char name[HIVE_NAME_BYTES];
    const char *authorization = hive_request_header(request, "Authorization");
    return !hive_request_signature(request) && !hive_drone_key_name(authorization + strlen("Bearer "), name);
}

/* Returns true if the request has proved only this drone's key in a cluster with TLS. That key proves little,
 * since the token to join yields the key of any free name. */
static bool needs_more_proof(struct hive_request *request)
{
    return hive_tls_files() && hive_request_key(request) && !bears_cluster_token(request);
}

/* Returns true if the sender may give orders to this drone. Otherwise answers 403 and returns false. It is
 * for orders on routes that clients also call on a queen, since the guard of such a route asks for no
 * certificate. */
static bool check_sender_of_order(struct hive_request *request)
{
    if (!needs_more_proof(request) || access_has_queen_certificate(request))
        return true;
    hive_request_reply_problem(request, 403, "certificate-required",
                               "send this to a queen: a drone takes orders only with a queen's certificate");
    return false;
}

bool drone_tasks_check_pass(struct hive_request *request, const struct node *node)
{
    if (!needs_more_proof(request))
        return true;
    const char *pass = hive_request_header(request, DRONE_PASS_HEADER);
    int result = pass ? drone_check_pass(node->drone, pass) : -EPERM;
    if (result == -EAGAIN) {
        answer_unavailable(request, "busy",
                           "this drone is not registered yet, or the queens must be upgraded first");
    } else if (result) {
        hive_request_reply_problem(request, 403, "forbidden",
                                   "this needs the cluster's token: the key of a drone is not enough");
    }
    return !result;
}

bool drone_tasks_read_attempt(struct hive_request *request, uint32_t *attempt)
{
    const char *text = hive_request_query(request, "attempt");
    char *end = NULL;
    unsigned long long number = text ? strtoull(text, &end, 10) : 1;
    if (text && (*text < '0' || *text > '9' || *end || number < 1 || number > UINT32_MAX)) {
        hive_request_reply_problem(request, 400, "bad-request", "attempt must be a number from 1 on");
        return false;
    }
    *attempt = (uint32_t)number;
    return true;
}

void drone_tasks_get(struct hive_request *request, struct node *node)
{
    const char *id = hive_request_segment(request, 0, NULL),
               *cluster = hive_request_query(request, "cluster");
    uint32_t attempt;
    if (drone_tasks_read_attempt(request, &attempt))
        drone_find_task(node->drone, cluster ? cluster : "", id, attempt, hive_request_has_token(request),
                        reply_outcome, new_pending(request, id));
}

void drone_tasks_stop(struct hive_request *request, struct node *node)
{
    if (!check_sender_of_order(request))
        return;
    struct hive_error error;
    int64_t attempt = 0;
    struct task_order order = {.id = hive_request_segment(request, 0, NULL)};
    cJSON *json = answer_parse_body(request, &error);
    if (!json || hive_json_int(json, "attempt", 1, UINT32_MAX, &attempt, &error) ||
        hive_json_int(json, "grace_ms", 0, INT64_MAX, &order.grace_ms, &error) == -EINVAL ||
        parse_leadership(json, &order, &error)) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "to stop a task, send this to a queen; a drone only takes its orders (%s)",
                                   error.message);
    } else {
        order.attempt = (uint32_t)attempt;
        drone_stop_task(node->drone, &order, reply_outcome, new_pending(request, order.id));
    }
    cJSON_Delete(json);
}

static void reply_published(const char *draining, void *request)
{
    answer_json(request, 200, "{\"result\":\"OK\",\"targets\":%s}", draining);
}

void handle_publish(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (!node->drone) {
        hive_request_reply_problem(request, 400, "wrong-mode",
                                   "this node is a queen; only drones publish ports");
        return;
    }
    struct hive_error error = {{0}};
    struct task_order order = {0};
    cJSON *json = answer_parse_body(request, &error);
    int code = json ? parse_leadership(json, &order, &error) : -EINVAL;
    if (!code)
        code = drone_publish(node->drone, &order, json, reply_published, request, &error);
    if (code == -EINVAL)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else if (code)
        reply_refusal(request, code, error.message);
    cJSON_Delete(json);
}

void drone_tasks_delete_data(struct hive_request *request, struct node *node)
{
    if (!check_sender_of_order(request))
        return;
    const char *name = hive_request_segment(request, 0, NULL), *term = hive_request_query(request, "term");
    struct task_order order = {.cluster = hive_request_query(request, "cluster")};
    struct hive_error error = {{0}};
    if (!order.cluster || !term || term[strspn(term, "0123456789")] || !task_terms_is_data_name(name)) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "to delete data, send this to a queen; a drone only takes its orders");
        return;
    }
    order.term = strtoull(term, NULL, 10);
    const char *generation = hive_request_query(request, "generation");
    bool is_other =
        generation && copies_check(drone_copies(node->drone), name, strtoull(generation, NULL, 10));
    int code = is_other ? -ESTALE : drone_delete_data(node->drone, &order, name, &error);
    if (code) {
        reply_refusal(request, code, error.message);
        return;
    }
    answer_json(request, 200, "{\"result\":\"OK\"}");
}

/* Answers 400 and returns true unless this node is a drone that keeps the data of services. */
static bool answer_unless_keeper(struct hive_request *request, const struct node *node)
{
    if (node->drone && drone_copies(node->drone))
        return false;
    hive_request_reply_problem(request, 400, "wrong-mode",
                               "this node keeps no data of services: GET /data on a queen lists all copies");
    return true;
}

void handle_list_copies(struct hive_request *request, void *context)
{
    const struct node *node = context;
    const char *after = hive_request_query(request, "after");
    struct hive_buffer json = {0};
    if (answer_unless_keeper(request, node))
        return;
    int code = copies_append(drone_copies(node->drone), after ? after : "", &json);
    if (code)
        hive_request_reply_problem(request, 500, "internal", "cannot read " DRONE_STORE_FOLDER ": %s",
                                   strerror(-code));
    else
        hive_request_reply_json(request, 200, &json);
}

void handle_mark_copy(struct hive_request *request, void *context)
{
    const struct node *node = context;
    if (answer_unless_keeper(request, node))
        return;
    struct hive_error error = {{0}};
    struct task_order order = {0};
    struct data_mark mark = {0};
    cJSON *json = answer_parse_body(request, &error);
    int code = !json || parse_leadership(json, &order, &error)
                   ? -EINVAL
                   : hive_json_read(json, data_mark_fields, &mark, &error);
    bool has_source = !mark.is_clone || task_terms_is_data_name(mark.seen.directory);
    if (!code && (!task_terms_is_data_name(mark.copy.directory) || !has_source))
        code = hive_error_set(&error, -EINVAL, "\"directory\" must be a name such as \"redis.1\"");
    if (!code)
        code = drone_mark_data(node->drone, &order, &mark, &error);
    if (code == -EINVAL)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else if (code)
        reply_refusal(request, code, error.message);
    else
        answer_json(request, 200, "{\"result\":\"OK\"}");
    cJSON_Delete(json);
}

/* ---- output and input ---- */

#define OUTPUT_BYTES (256 * 1024) /* maximum size of one answer */

char *drone_tasks_find_directory(struct hive_request *request, const struct node *node, uint32_t attempt)
{
    const char *cluster = hive_request_query(request, "cluster");
    return drone_task_directory(node->drone, cluster ? cluster : "", hive_request_segment(request, 0, NULL),
                                attempt);
}

/* Appends the field "stderr_end", the end offset of the task's separate standard error, if it has one. */
static void append_errors_end(struct hive_buffer *json, const char *errors)
{
    uint64_t offset = UINT64_MAX, end;
    if (task_output_read(errors, &offset, 0, &(struct hive_buffer){0}, &end) == 0)
        hive_buffer_format(json, ",\"stderr_end\":%" PRIu64, end);
}

void handle_get_output(struct hive_request *request, void *context)
{
    struct node *node = context;
    const char *id = hive_request_segment(request, 0, NULL), *from = hive_request_query(request, "from");
    bool wants_errors = false, must_hold = false;
    uint64_t offset = from ? strtoull(from, NULL, 10) : 0, end = 0;
    uint32_t attempt;
    struct hive_buffer json = {0}, data = {0};
    if (!node->drone) {
        hive_request_reply_problem(request, 400, "wrong-mode",
                                   "the output of a task is on its drone: GET /tasks/ID has the address, and "
                                   "'hive logs ID' shows it");
        return;
    }
    if (!drone_tasks_read_attempt(request, &attempt) || !answer_flag(request, "stderr", &wants_errors) ||
        !answer_flag(request, "hold", &must_hold))
        return;
    /* Read the state first: a task that has ended writes no more output. */
    enum fsm_task_state state = drone_task_state(node->drone, id, attempt);
    char *directory = drone_tasks_find_directory(request, node, attempt);
    char *errors = directory ? task_errors_directory(directory) : NULL;
    const char *stream = wants_errors ? errors : directory;
    if (stream && must_hold && attachment_renew(directory) == 0)
        attachment_set_delivered(stream, offset);
    int result = stream ? task_output_read(stream, &offset, OUTPUT_BYTES, &data, &end) : -ENOENT;
    if (result) {
        hive_request_reply_problem(request, 404, "not-found",
                                   "this drone does not have the output of this task (any more): %s",
                                   strerror(-result));
    } else {
        hive_buffer_format(
            &json, "{\"state\":\"%s\",\"from\":%" PRIu64 ",\"next\":%" PRIu64 ",\"end\":%" PRIu64 ",",
            fsm_task_state_name(state ? state : FSM_TASK_LOST), offset, offset + data.size, end);
        answer_append_bytes(&json, "output", (struct fsm_bytes){data.data ? data.data : "", data.size});
        append_errors_end(&json, errors);
        hive_buffer_append_text(&json, "}");
        hive_request_reply_json(request, 200, &json);
    }
    hive_buffer_finish(&data);
    free(errors);
    free(directory);
}

/* Reads a part of a task's standard input from the request's body into `part`, and its offset into `*from`.
 * An empty object leaves both unchanged. Returns 0, or -EINVAL and a message. */
static int parse_input(struct hive_request *request, int64_t *from, struct hive_buffer *part,
                       struct hive_error *error)
{
    static const char *const known[] = {"from", "input", "input_encoding", NULL};
    cJSON *json = answer_parse_body(request, error);
    bool is_wrong = !json || task_fields_unseal(request, json, error) ||
                    hive_json_check_names(json, "the body", known, error) ||
                    (json->child && (hive_json_int(json, "from", 0, INT64_MAX, from, error) ||
                                     hive_json_bytes(json, "input", part, error)));
    cJSON_Delete(json);
    return is_wrong ? -EINVAL : 0;
}

/* Renews the client's attachment to the task in `directory`, stores the part of its input unless `from` is
 * negative, and answers the request. */
static void store_input(struct hive_request *request, const char *directory, int64_t from,
                        const struct hive_buffer *part)
{
    int result = directory ? attachment_renew(directory) : -ENOENT;
    if (!result && from >= 0)
        result = attachment_offer_input(directory, (uint64_t)from, part);
    if (result == -ENOENT) {
        reply_refusal(request, result, "");
    } else if (result == -EAGAIN) {
        hive_request_reply_problem(
            request, 409, "conflict",
            "the program has not read the input before this part yet: send it again later");
    } else if (result) {
        hive_request_reply_problem(request, 500, "internal", "this drone cannot store the input: %s",
                                   strerror(-result));
    } else {
        answer_json(request, 200, "{\"result\":\"OK\"}");
    }
}

void handle_send_input(struct hive_request *request, void *context)
{
    const struct node *node = context;
    struct hive_buffer part = {0};
    struct hive_error error;
    int64_t from = -1;
    uint32_t attempt;
    if (!node->drone) {
        hive_request_reply_problem(request, 400, "wrong-mode",
                                   "the input of a task goes to its drone: GET /tasks/ID has the address");
    } else if (parse_input(request, &from, &part, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (drone_tasks_read_attempt(request, &attempt)) {
        char *directory = drone_tasks_find_directory(request, node, attempt);
        store_input(request, directory, from, &part);
        free(directory);
    }
    hive_buffer_finish(&part);
}
