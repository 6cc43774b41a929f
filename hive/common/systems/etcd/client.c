/* Sends calls to a member of etcd, by gRPC or by the JSON gateway, and logs in when etcd demands it.
 *
 * With TLS, gRPC is tried first, since the gateway cannot take the user from a certificate. Without TLS, the
 * gateway is tried first, since its connections can be kept. A login adds an entry to etcd's log, so there is
 * none until etcd refuses a call, and all calls share its token. */
#include "systems/etcd/client.h"

#include <assert.h>
#include <errno.h>

#include "hive/memory.h"
#include "http/foreign_http.h"
#include "systems/etcd/state.h"

#define LOGIN_MS 5000 /* etcd hashes the password slowly */
/* A login hangs if the majority has just been lost. A poll must not wait for that, unless logins keep
 * failing. */
#define QUICK_LOGIN_MS 1000
#define QUICK_LOGINS   3

struct call {
    struct etcd_job job;
    enum etcd_method method;
    etcd_done *done;
    bool uses_grpc, has_switched, has_token, has_waited, may_log_in;
    /* The session's count of successful logins when the call was sent. */
    unsigned logins;
    /* Why the first transport has failed, if the call has switched between gRPC and the gateway. */
    int first_code;
    struct hive_error first_failure;
    char json[];
};

/* ---- the session ---- */

static void forget(struct hive_session *session, const void *context)
{
    struct etcd_state *state = session->state;
    for (struct etcd_job *job = LIST_FIRST(&state->jobs); job; job = LIST_NEXT(job, link))
        job->is_forgotten |= job->context == context;
}

static void finish(struct hive_session *session)
{
    struct etcd_state *state = session->state;
    for (struct etcd_job *job = LIST_FIRST(&state->jobs), *next; job; job = next) {
        next = LIST_NEXT(job, link);
        hive_http_client_forget(session->client, job);
        free(job);
    }
    for (struct etcd_endpoint *endpoint = state->endpoints, *next; endpoint; endpoint = next) {
        next = endpoint->next;
        cJSON_Delete(endpoint->status);
        cJSON_Delete(endpoint->raft);
        cJSON_Delete(endpoint->members);
        free(endpoint);
    }
    free(state->authorization);
    free(state);
}

/* Returns the session's record of this address, and creates the record if there is none. */
static struct etcd_endpoint *endpoint_at(struct hive_session *session, const char *address)
{
    struct etcd_endpoint **link = &((struct etcd_state *)session->state)->endpoints;
    while (*link && strcmp((*link)->address, address) != 0)
        link = &(*link)->next;
    if (!*link) {
        *link = hive_calloc(1, sizeof **link);
        snprintf((*link)->address, sizeof(*link)->address, "%s", address);
        (*link)->uses_grpc = session->access.uses_tls;
    }
    return *link;
}

void *etcd_job_create(struct hive_session *session, size_t bytes, const char *address, int64_t timeout_ms,
                      void *context)
{
    if (!session->state) {
        session->state = hive_calloc(1, sizeof(struct etcd_state));
        session->forget = forget;
        session->finish = finish;
    }
    struct etcd_state *state = session->state;
    struct etcd_job *job = hive_calloc(1, bytes);
    *job = (struct etcd_job){.session = session,
                             .endpoint = endpoint_at(session, address),
                             .timeout_ms = timeout_ms,
                             .context = context};
    LIST_INSERT_HEAD(&state->jobs, job, link);
    return job;
}

void etcd_job_destroy(struct etcd_job *job)
{
    LIST_REMOVE(job, link);
    free(job);
}

/* ---- sending ---- */

/* Sends an HTTP request to the job's endpoint, with the session's TLS settings and the job's timeout.
 * `request.url` holds only the path. */
static void start(struct etcd_job *job, struct hive_http_request request, struct hive_foreign_request foreign,
                  hive_http_done *done)
{
    const struct hive_credentials *access = &job->session->access;
    const char *address = job->endpoint->address;
    /* The name "localhost" also leads to ::1, where another user can listen, so it is used only with verified
     * TLS. */
    bool is_named = access->names_localhost && access->uses_tls && !access->is_unverified &&
                    strstr(address, "127.0.0.1:") == address;
    char *url = is_named ? hive_format("https://localhost%s%s", strchr(address, ':'), request.url)
                         : hive_format("http%s://%s%s", access->uses_tls ? "s" : "", address, request.url);
    request.url = url;
    request.timeout_ms = job->timeout_ms;
    request.is_unverified = access->is_unverified;
    foreign.files = access->files;
    hive_http_client_start_foreign(job->session->client, &request, &foreign, done, job);
    free(url);
}

void etcd_job_get(struct etcd_job *job, const char *path, hive_http_done *done)
{
    start(job, (struct hive_http_request){.method = "GET", .url = path, .response_bytes = HIVE_HEALTH_BYTES},
          (struct hive_foreign_request){.is_safe = true}, done);
}

/* Returns true if the endpoint may receive the password and the token: the user has named its address, or TLS
 * is verified. Without verified TLS, anybody on the way may have added an address to the list of members. */
static bool is_trusted(const struct hive_credentials *access, const struct etcd_endpoint *endpoint)
{
    for (size_t i = 0; i < access->named_count; i++)
        if (strcmp(access->named[i], endpoint->address) == 0)
            return true;
    return access->uses_tls && !access->is_unverified;
}

static hive_http_done take_response;

static void send_call(struct call *call)
{
    const struct etcd_state *state = call->job.session->state;
    const struct etcd_route *route = &etcd_routes[call->method];
    bool may_have_secret = is_trusted(&call->job.session->access, call->job.endpoint);
    assert(may_have_secret || call->method != ETCD_AUTHENTICATE);
    call->has_token = may_have_secret && state->authorization && call->method != ETCD_AUTHENTICATE;
    call->logins = state->logins;

    struct hive_buffer body = {0};
    char path[64];
    if (call->uses_grpc) {
        cJSON *json = cJSON_Parse(call->json);
        assert(json);
        etcd_encode(route->request, json, &body);
        cJSON_Delete(json);
        snprintf(path, sizeof path, "/etcdserverpb.%s", route->grpc);
    } else {
        hive_buffer_append_text(&body, call->json);
        snprintf(path, sizeof path, "/v3/%s", route->gateway);
    }
    const char *headers[] = {call->has_token ? state->authorization : NULL, NULL};
    start(
        &call->job,
        (struct hive_http_request){.method = "POST",
                                   .url = path,
                                   .content_type = call->uses_grpc ? "application/grpc" : "application/json",
                                   .headers = headers,
                                   .body = body.data,
                                   .body_bytes = body.size},
        (struct hive_foreign_request){.is_safe = route->is_read, .is_grpc = call->uses_grpc}, take_response);
    hive_buffer_finish(&body);
}

static struct call *start_call(struct hive_session *session, const char *address, enum etcd_method method,
                               const char *json, int64_t timeout_ms, etcd_done *done, void *context)
{
    size_t bytes = strlen(json) + 1;
    struct call *call = etcd_job_create(session, sizeof *call + bytes, address, timeout_ms, context);
    call->method = method;
    call->done = done;
    call->uses_grpc = call->job.endpoint->uses_grpc;
    memcpy(call->json, json, bytes);
    send_call(call);
    return call;
}

void etcd_call(struct hive_session *session, const char *address, enum etcd_method method, const char *json,
               int64_t timeout_ms, etcd_done *done, void *context)
{
    start_call(session, address, method, json, timeout_ms, done, context)->may_log_in = true;
}

void etcd_call_without_login(struct hive_session *session, const char *address, enum etcd_method method,
                             const char *json, int64_t timeout_ms, etcd_done *done, void *context)
{
    start_call(session, address, method, json, timeout_ms, done, context);
}

static void end_call(struct call *call, const struct etcd_reply *reply)
{
    if (!call->job.is_forgotten)
        call->done(reply, call->job.context);
    etcd_job_destroy(&call->job);
}

/* ---- logging in ---- */

static struct call *find_waiting(const struct etcd_state *state, unsigned login)
{
    struct etcd_job *job = LIST_FIRST(&state->jobs);
    while (job && job->awaited_login != login)
        job = LIST_NEXT(job, link);
    return (struct call *)job;
}

/* Takes the outcome of a login, and repeats or fails the calls that wait for it. */
static void take_login(const struct etcd_reply *reply, void *context)
{
    struct etcd_state *state = context;
    const char *token = json_text(reply->json, "token");
    struct hive_error error = {0};
    /* The members of the waiting calls have answered, whatever became of the login. */
    const struct etcd_reply failure = {.code = ETCD_UNAUTHENTICATED,
                                       .message = error.message,
                                       .lacks_login = reply->code != ETCD_INVALID_ARGUMENT};
    state->is_logging_in = false;
    state->failed_logins = reply->code ? state->failed_logins + 1 : 0;
    if (!reply->code) {
        free(state->authorization);
        state->authorization = hive_format("Authorization: %.*s", (int)strcspn(token, "\r\n"), token);
        state->logins++;
    } else if (reply->code == ETCD_INVALID_ARGUMENT) {
        hive_error_set(&error, -EPERM, "the login has failed: check the user and the password");
        state->rejection = error;
    } else {
        hive_error_set(&error, -EPERM, "the login has failed: %s", reply->message);
    }
    /* A callback may end any job, so the search begins anew after each. */
    unsigned login = state->login_attempts;
    for (struct call *call; (call = find_waiting(state, login));) {
        call->job.awaited_login = 0;
        if (reply->code)
            end_call(call, &failure);
        else
            send_call(call);
    }
}

/* Returns the endpoint to log in at: the call's own, or another trusted one if logins fail there. */
static const struct etcd_endpoint *choose_for_login(const struct call *call)
{
    const struct hive_session *session = call->job.session;
    const struct etcd_endpoint *own = call->job.endpoint;
    const struct etcd_state *state = session->state;
    for (const struct etcd_endpoint *other = state->endpoints; own->fails_logins && other;
         other = other->next)
        if (other->answers && !other->fails_logins && is_trusted(&session->access, other))
            return other;
    return own;
}

/* Makes a call wait for a login, and starts the login unless one is under way. */
static void wait_for_login(struct call *call)
{
    struct hive_session *session = call->job.session;
    struct etcd_state *state = session->state;
    call->has_waited = true;
    call->job.awaited_login = state->is_logging_in ? state->login_attempts : ++state->login_attempts;
    if (state->is_logging_in)
        return;
    state->is_logging_in = true;
    bool is_quick = call->job.timeout_ms < LOGIN_MS && state->failed_logins < QUICK_LOGINS;
    cJSON *login = cJSON_CreateObject();
    cJSON_AddStringToObject(login, "name", session->access.user);
    cJSON_AddStringToObject(login, "password", session->access.password);
    char *json = hive_json_print_and_delete(login);
    etcd_call(session, choose_for_login(call)->address, ETCD_AUTHENTICATE, json,
              is_quick ? QUICK_LOGIN_MS : LOGIN_MS, take_login, state);
    free(json);
}

/* Returns true if etcd has refused the call for lack of a valid token, so that a login may help. Two of the
 * errors have no codes of their own; etcd's client recognizes them by their texts, too. */
static bool needs_login(const struct call *call, const struct etcd_reply *reply)
{
    if (reply->code <= 0 || call->method == ETCD_AUTHENTICATE || call->has_waited)
        return false;
    return reply->code == ETCD_UNAUTHENTICATED ||
           (reply->code == ETCD_PERMISSION_DENIED && !call->has_token && call->job.session->access.user) ||
           strcmp(reply->message, "etcdserver: user name is empty") == 0 ||
           strcmp(reply->message, "etcdserver: revision of auth store is old") == 0;
}

/* Returns a trusted endpoint for the call: its own, or another one if any member can serve the call. Returns
 * NULL if there is none. */
static struct etcd_endpoint *find_trusted(const struct call *call)
{
    const struct hive_session *session = call->job.session;
    if (is_trusted(&session->access, call->job.endpoint))
        return call->job.endpoint;
    if (call->method == ETCD_STATUS || !call->may_log_in || call->method == ETCD_MOVE_LEADER)
        return NULL;
    struct etcd_endpoint *other = ((struct etcd_state *)session->state)->endpoints;
    while (other && !(other->answers && is_trusted(&session->access, other)))
        other = other->next;
    return other;
}

/* Repeats a refused call with the user's token, after a login if needed, or ends the call with the reason why
 * that is not possible. */
static void repeat_as_user(struct call *call)
{
    const struct etcd_state *state = call->job.session->state;
    struct etcd_endpoint *trusted = find_trusted(call);
    struct etcd_reply refusal = {.code = ETCD_UNAUTHENTICATED, .message = state->rejection.message};
    if (!call->job.session->access.user)
        refusal.message = "a login is needed: only 'hivetop --user NAME' can log in";
    else if (!trusted)
        refusal.message =
            "a login is needed: without verified TLS, only the addresses that you name get the password";
    if (!trusted || refusal.message[0]) {
        end_call(call, &refusal);
        return;
    }
    call->job.endpoint = trusted;
    call->uses_grpc = trusted->uses_grpc;
    if (state->authorization && (!call->has_token || call->logins != state->logins))
        send_call(call);
    else if (call->may_log_in)
        wait_for_login(call);
    else
        end_call(call, &(struct etcd_reply){.code = ETCD_UNAUTHENTICATED,
                                            .message = "no login is possible without a leader",
                                            .lacks_login = true});
}

/* ---- replies ---- */

bool etcd_is_in_doubt(const struct etcd_reply *reply)
{
    int code = reply->code;
    bool is_refusal = code == ETCD_INVALID_ARGUMENT ||
                      (code >= ETCD_NOT_FOUND && code <= ETCD_FAILED_PRECONDITION) ||
                      code == ETCD_UNAUTHENTICATED;
    return code && reply->was_sent && !is_refusal;
}

/* Fills in `reply` from an HTTP response. Returns the JSON document that the reply points into, which the
 * caller deletes, or NULL. */
static cJSON *read_reply(const struct call *call, const struct hive_http_response *response,
                         struct etcd_reply *reply)
{
    const struct hive_buffer *body = &response->body;
    *reply = (struct etcd_reply){.code = response->error_number,
                                 .message = response->failure,
                                 .was_sent = response->status || response->was_sent,
                                 .round_trip_us = response->round_trip_us};
    if (!response->status || reply->code > 0)
        return NULL;
    cJSON *json = call->uses_grpc ? etcd_decode(etcd_routes[call->method].reply, body->data, body->size)
                                  : hive_json_parse_object(body->size ? body->data : "", body->size, NULL);
    uint64_t code = etcd_number(json, "code");
    if (json && response->status == 200 && !reply->code) {
        reply->json = json;
    } else if (code > 0 && code <= ETCD_UNAUTHENTICATED) {
        reply->code = (int)code;
        reply->message = json_text(json, "message");
    } else {
        reply->code = -EPROTO;
        reply->message = "the answer is not etcd's";
    }
    return json;
}

/* Returns true if a failed call may be repeated by the other transport (gRPC or the gateway). A change is
 * repeated only if it was certainly not made. */
static bool may_switch(const struct call *call, int status, int code)
{
    bool is_misunderstood = code == -EPROTO || code == -EIO || code == -ECONNRESET;
    return is_misunderstood && !call->has_switched && (etcd_routes[call->method].is_read || status == 404);
}

static void take_response(struct hive_http_response *response, void *context)
{
    struct call *call = context;
    struct etcd_reply reply;
    cJSON *json = read_reply(call, response, &reply);
    call->job.endpoint->answers = reply.code >= 0;
    if (reply.code >= 0)
        call->job.endpoint->uses_grpc = call->uses_grpc;
    if (call->method == ETCD_AUTHENTICATE)
        call->job.endpoint->fails_logins = reply.code != 0;
    if (may_switch(call, response->status, reply.code)) {
        call->first_code = hive_error_set(&call->first_failure, reply.code, "%s", reply.message);
        call->has_switched = true;
        call->uses_grpc = !call->uses_grpc;
        send_call(call);
    } else if (needs_login(call, &reply)) {
        repeat_as_user(call);
    } else {
        if (call->has_switched && (reply.code == -EIO || reply.code == -ECONNRESET)) {
            reply.code = call->first_code;
            reply.message = call->first_failure.message;
        }
        end_call(call, &reply);
    }
    cJSON_Delete(json);
}
