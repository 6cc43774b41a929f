/* Sends one request to a cluster whose leader is unknown, and may change at any moment.
 *
 * By default each node is polled for its health before it gets the request: then a node that hangs costs a
 * second and not the whole timeout, and a change is sent to the leader only, so that its answer is lost only
 * if the leader is. If it cannot be reached, as from outside of a container network, another queen forwards
 * the change. Leaders named by queens (health, redirects) are tried first, then the next address, and after
 * all of them there is a short pause.
 *
 * A write without an answer may have been applied, or be applied later. With an Idempotency-Key it is
 * repeated, and the answer is the result of the first attempt or of this one. This works only while the
 * queens remember the key, so it ends before that. */
#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#include "hive/address.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/random.h"

#define PROBE_TIMEOUT_MS 1400 /* a node without an answer after this time is skipped */
/* The same in the first round over several nodes: a machine that is switched off must not delay each command.
 * With TLS, a new connection takes four round trips. */
#define PROBE_FIRST_MS   600
#define PROBE_SLOW_MS    3000 /* the same if no node answers in time: the client's own link may be slow */
#define PAUSE_FIRST_MS   20   /* between two rounds: an election takes some 200 ms */
#define PAUSE_LONGEST_MS 250
#define BUSY_PAUSE_MS    100 /* before a change that has to wait for another one is sent again */
/* A write in doubt is repeated for this time after it was first sent: well within the time for which its key
 * is certainly remembered, since the last request may take a while to arrive. */
#define REPEAT_MS       (HIVE_SESSION_FLOOR_MS / 2)
#define READ_ATTEMPT_MS 2500 /* less time is not divided, or a slow cluster could never answer */
#define ATTEMPT_MS      500  /* at least, for one of several attempts */
#define KEY_DIGITS      32   /* hexadecimal: 128 random bits */
#define MAX_HEADERS     8    /* of one call */

struct hive_pending_call {
    struct hive_http_client *client;
    struct hive_target target; /* owned copy */
    /* Its texts and body are owned copies. */
    struct hive_call call;
    char *headers[MAX_HEADERS + 1];
    hive_call_done *done;
    void *context;

    int64_t started_ms, deadline_ms; /* monotonic */
    int64_t first_sent_ms;           /* monotonic; 0: not yet */
    int64_t pause_ms;                /* after this round */
    /* Before the attempt that begins. */
    int64_t delay_ms;
    /* Index of the address to try after those that were hinted at. */
    size_t next;
    char address[HIVE_ADDRESS_BYTES];
    /* The leader according to the node that answered last; or empty. */
    char hint[HIVE_ADDRESS_BYTES];
    /* Hints followed in a row. */
    int hops;
    /* Health checks in a row without an answer. If one times out and no node answers, `is_slow` stays set. */
    size_t unanswered;
    bool is_slow;
    /* The leader that a queen has named cannot be reached from here, but that queen forwards to it. */
    bool is_leader_hidden;

    /* Why there is no result yet. The reason in an answer is preferred to a failed connection. */
    struct hive_error reason;
    bool reason_is_answer;
    /* The reason itself says that nothing was changed. */
    bool reason_has_effect;
    /* The reason is a refusal by the leader, which may be over soon. */
    bool is_busy;
    size_t rejected_signatures;
    /* A keyed write was sent, and whether it was applied is unknown. */
    bool is_in_doubt;
    struct hive_answer answer;
};

static void advance(struct hive_pending_call *pending);

static int64_t left_ms(const struct hive_pending_call *pending)
{
    int64_t left = pending->deadline_ms - hive_clock_monotonic_ms();
    return left > 0 ? left : 0;
}

/* Calls back. `pending` may be gone afterwards. */
static void finish(struct hive_pending_call *pending, enum hive_exit exit_status,
                   const struct hive_error *error)
{
    pending->done(exit_status, &pending->answer, error, pending->context);
}

static void set_reason(struct hive_pending_call *pending, bool is_answer, const char *reason)
{
    if (pending->reason_is_answer && !is_answer)
        return;
    pending->reason_is_answer = is_answer;
    pending->reason_has_effect = false;
    pending->is_busy = false;
    hive_error_set(&pending->reason, 0, "%s", reason);
}

static void set_failure(struct hive_pending_call *pending, const char *failure)
{
    struct hive_error reason;
    hive_error_set(&reason, 0, "%s: %s", pending->address, failure);
    set_reason(pending, false, reason.message);
}

/* Out of time, or of addresses. */
static void give_up(struct hive_pending_call *pending)
{
    struct hive_error error;
    double limit_s = (double)(pending->deadline_ms - pending->started_ms) / 1000;
    bool is_read = strcmp(pending->call.method, "GET") == 0;
    bool is_alone = !pending->reason_is_answer && pending->target.count == 1;
    const char *reason = *pending->reason.message ? pending->reason.message : "no queen was reached";
    const char *effect = is_read || pending->reason_has_effect ? "" : ", so nothing was changed";
    enum hive_exit exit_status = pending->is_in_doubt ? HIVE_EXIT_UNKNOWN
                                 : pending->is_busy   ? HIVE_EXIT_FAILED
                                                      : HIVE_EXIT_UNAVAILABLE;
    if (exit_status == HIVE_EXIT_FAILED || !pending->call.timeout_ms)
        hive_error_set(&error, 0, "%s", reason);
    else if (exit_status == HIVE_EXIT_UNKNOWN)
        hive_error_set(&error, 0,
                       "the change may or may not have been made: no queen confirmed it within %g s: %s",
                       limit_s, reason);
    else if (pending->reason_is_answer && strcmp(pending->answer.problem.type, "busy") == 0)
        hive_error_set(&error, 0, "still busy after %g s%s: %s", limit_s, effect, reason);
    else
        hive_error_set(&error, 0, "no %s within %g s%s: %s; %s%s", is_alone ? "answer" : "leader", limit_s,
                       effect, reason, is_alone ? HIVE_TARGET_HINT : "see 'hive status'",
                       !is_alone              ? ""
                       : pending->call.option ? pending->call.option
                                              : HIVE_TARGET_OPTION);
    finish(pending, exit_status, &error);
}

/* ---- the request ---- */

static int64_t repeat_ms(const struct hive_pending_call *pending)
{
    return pending->call.repeat_ms ? pending->call.repeat_ms : REPEAT_MS;
}

/* From here on the call ends with a clear answer, or as "unknown". */
static void begin_doubt(struct hive_pending_call *pending)
{
    pending->is_in_doubt = true;
    pending->deadline_ms = MIN(pending->deadline_ms, pending->first_sent_ms + repeat_ms(pending));
}

/* How long the node may take. A call that can be repeated keeps time for another attempt, at another node
 * than the one that hangs. With the default of 10 s, the first attempt gets 6 s. That is more than the
 * --request-timeout of a queen (5 s), so the queen can report why it has no result. */
static int64_t attempt_ms(const struct hive_pending_call *pending)
{
    int64_t left = left_ms(pending);
    if (pending->call.attempt_ms)
        return MIN(left, pending->call.attempt_ms);
    if (pending->call.is_idempotent && pending->target.count > 1 && left * 3 / 5 >= READ_ATTEMPT_MS)
        return left * 3 / 5;
    if (!pending->call.is_keyed)
        return left;
    int64_t part = MIN(left * 3 / 5, repeat_ms(pending) / 2);
    return MIN(left, part > ATTEMPT_MS ? part : ATTEMPT_MS);
}

static bool is_allowed(const struct hive_pending_call *pending, const char *address)
{
    bool is_found = !pending->call.is_confined;
    for (size_t i = 0; i < pending->target.count && !is_found; i++)
        is_found = strcmp(pending->target.addresses[i], address) == 0;
    return is_found;
}

/* The leader's address in "http://HOST:PORT/…" or "https://HOST:PORT/…". */
static void take_redirect(struct hive_pending_call *pending, const char *location)
{
    struct hive_address parsed;
    const char *start = strncmp(location, "http", 4) == 0 ? strstr(location, "://") : NULL;
    if (!start)
        return;
    start += 3;
    int bytes = (int)strcspn(start, "/?#");
    int length = snprintf(pending->hint, sizeof pending->hint, "%.*s", bytes, start);
    if (length >= (int)sizeof pending->hint || hive_address_parse(pending->hint, &parsed, NULL) ||
        !is_allowed(pending, pending->hint))
        pending->hint[0] = '\0';
}

/* Changes of the members that the leader accepts once another one is committed. */
static bool is_busy(const struct hive_problem *problem)
{
    static const char *const types[] = {"change-pending", "too-early", "address-taken", NULL};
    size_t i = 0;
    while (types[i] && strcmp(types[i], problem->type) != 0)
        i++;
    return types[i];
}

/* What follows from an answer that is not 2xx: true, and the result, or false to continue. */
static bool judge(struct hive_pending_call *pending, const char *location, enum hive_exit *exit_status)
{
    const struct hive_call *call = &pending->call;
    switch (pending->answer.status) {
    case 307: /* not the leader */
    case 308:
        take_redirect(pending, location);
        return false;
    case 503: /* no leader, or too many requests: nothing was changed */
        return false;
    case 504: /* unknown whether it was done */
        *exit_status = HIVE_EXIT_UNKNOWN;
        if (call->is_keyed)
            begin_doubt(pending);
        return !call->is_idempotent && !call->is_keyed;
    case 404:
        *exit_status = HIVE_EXIT_NOT_FOUND;
        return true;
    case 412:
        *exit_status = HIVE_EXIT_CONFLICT;
        return true;
    case 401: /* not signed, and another process may have the address of a node: all nodes must refuse */
    case 421:
        *exit_status = pending->is_in_doubt ? HIVE_EXIT_UNKNOWN : HIVE_EXIT_FAILED;
        return ++pending->rejected_signatures >= pending->target.count;
    case 409:
        pending->is_busy = call->timeout_ms && is_busy(&pending->answer.problem);
        if (pending->is_busy) {
            memcpy(pending->hint, pending->address, sizeof pending->hint);
            pending->hops = 0;
            pending->delay_ms = BUSY_PAUSE_MS;
            return false;
        }
        break;
    }
    /* This attempt was refused, but an earlier one may have been applied. */
    *exit_status = pending->is_in_doubt ? HIVE_EXIT_UNKNOWN : HIVE_EXIT_FAILED;
    return true;
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct hive_pending_call *pending = context;
    struct hive_answer *answer = &pending->answer;
    struct hive_error error = {{0}};
    enum hive_exit exit_status = HIVE_EXIT_OK;
    if (!response->status) {
        if (response->was_sent && pending->call.is_keyed && !pending->is_in_doubt)
            pending->reason_is_answer = false; /* an earlier refusal says that nothing was changed */
        set_failure(pending, response->failure);
        if (response->was_sent && pending->call.is_keyed) {
            begin_doubt(pending);
        } else if (response->was_sent && !pending->call.is_idempotent) {
            hive_error_set(&error, 0,
                           "the answer of %s was lost, so the change may or may not have been made",
                           pending->address);
            finish(pending, HIVE_EXIT_UNKNOWN, &error);
            return;
        }
        advance(pending);
        return;
    }
    hive_answer_finish(answer);
    bool has_problem = response->status >= 300 && hive_problem_read(response, &answer->problem);
    answer->status = response->status;
    answer->body = response->body;
    response->body = (struct hive_buffer){0};
    snprintf(answer->etag, sizeof answer->etag, "%s", response->etag);
    snprintf(answer->from, sizeof answer->from, "%s", pending->address);
    if (response->status >= 200 && response->status < 300) {
        finish(pending, HIVE_EXIT_OK, &error);
        return;
    }
    /* The detail of a refusal may say that nothing was changed, which is true only of this attempt. */
    bool is_refused_in_doubt =
        pending->is_in_doubt && answer->status != 404 && answer->status != 412 && answer->status != 504;
    if (has_problem && is_refused_in_doubt)
        hive_error_set(&error, 0, "another attempt was refused: %s (HTTP %d from %s)", answer->problem.type,
                       answer->status, answer->from);
    else if (has_problem)
        hive_error_set(&error, 0, "%s (HTTP %d from %s)", answer->problem.detail, answer->status,
                       answer->from);
    else
        hive_error_set(&error, 0, "%s answered with HTTP status %d", answer->from, answer->status);
    set_reason(pending, true, error.message);
    pending->reason_has_effect = has_problem && (strcmp(answer->problem.type, "no-leader") == 0 ||
                                                 strcmp(answer->problem.type, "stopping") == 0);
    if (!judge(pending, response->location, &exit_status)) {
        advance(pending);
        return;
    }
    if (is_refused_in_doubt)
        hive_error_prefix(&error, 0, "the change may or may not have been made");
    finish(pending, exit_status, &error);
}

/* ---- the search ---- */

static void send_call(struct hive_pending_call *pending)
{
    const struct hive_call *call = &pending->call;
    int64_t timeout_ms = attempt_ms(pending);
    char *url = hive_format("http://%s%s", pending->address, call->path);
    if (!pending->first_sent_ms)
        pending->first_sent_ms = hive_clock_monotonic_ms();
    struct hive_http_request request = {.method = call->method,
                                        .url = url,
                                        .token = pending->target.token,
                                        .content_type = call->content_type,
                                        .headers = (const char *const *)pending->headers,
                                        .body = call->body,
                                        .body_bytes = call->body_bytes,
                                        .is_anonymous = call->is_anonymous,
                                        .timeout_ms = pending->delay_ms + (timeout_ms > 0 ? timeout_ms : 1),
                                        .delay_ms = pending->delay_ms};
    pending->delay_ms = 0;
    hive_http_client_start(pending->client, &request, take_answer, pending);
    free(url);
}

/* True if the node should get the call. */
static bool is_suitable(struct hive_pending_call *pending, const struct hive_health *health)
{
    struct hive_error reason;
    bool is_queen = health->mode == HIVE_MODE_QUEEN;
    bool is_for_any = pending->call.is_idempotent && !pending->call.is_for_leader;
    if (is_queen && (is_for_any || health->raft_state == HIVE_RAFT_LEADER ||
                     (pending->is_leader_hidden && *health->leader)))
        return true;
    snprintf(pending->hint, sizeof pending->hint, "%s", is_queen ? health->leader : health->queen);
    if (!*pending->hint) {
        hive_error_set(&reason, 0, "%s %s", pending->address, hive_health_why_no_leader(health));
        set_reason(pending, true, reason.message);
    }
    return false;
}

static void take_health(struct hive_http_response *response, void *context)
{
    struct hive_pending_call *pending = context;
    struct hive_health health = {0};
    struct hive_problem problem;
    struct hive_error error;
    bool suitable = false;
    pending->unanswered = response->status ? 0 : pending->unanswered + 1;
    pending->is_slow |= response->error_number == -ETIMEDOUT && pending->unanswered >= pending->target.count;
    if (!response->status && left_ms(pending) > 0) {
        set_failure(pending, response->failure);
        pending->is_leader_hidden = pending->is_leader_hidden || pending->hops > 0;
    } else if (response->status &&
               hive_health_parse(response->body.data, response->body.size, &health, &error)) {
        if (hive_problem_read(response, &problem))
            hive_error_set(&error, 0, "%s: %s", pending->address, problem.detail);
        else
            hive_error_prefix(&error, 0, "%s is not a Hive node (HTTP %d)", pending->address,
                              response->status);
        set_reason(pending, true, error.message);
    } else if (response->status) {
        suitable = is_suitable(pending, &health);
    }
    hive_health_finish(&health);
    if (suitable && left_ms(pending) > 0)
        send_call(pending);
    else
        advance(pending);
}

static void check_health(struct hive_pending_call *pending)
{
    char url[HIVE_ADDRESS_BYTES + 32];
    snprintf(url, sizeof url, "http://%s/healthz?drones=0", pending->address);
    bool has_others = pending->pause_ms == PAUSE_FIRST_MS && pending->target.count > 1;
    int64_t left = left_ms(pending), probe_ms = pending->is_slow ? PROBE_SLOW_MS : PROBE_TIMEOUT_MS;
    int64_t timeout_ms = has_others ? MIN(pending->delay_ms + PROBE_FIRST_MS, left / 2)
                                    : MIN(pending->delay_ms + probe_ms, left);
    struct hive_http_request request = {.method = "GET",
                                        .url = url,
                                        .is_anonymous = pending->call.is_anonymous,
                                        .response_bytes = HIVE_BODY_BYTES,
                                        .timeout_ms = timeout_ms > 0 ? timeout_ms : 1,
                                        .delay_ms = pending->delay_ms};
    pending->delay_ms = 0;
    hive_http_client_start(pending->client, &request, take_health, pending);
}

/* Chooses the next address; false after the last one, if there is only one round. */
static bool choose(struct hive_pending_call *pending)
{
    if (*pending->hint && pending->hops < HIVE_REDIRECTS) {
        pending->hops++;
        memcpy(pending->address, pending->hint, sizeof pending->address);
    } else {
        pending->hops = 0;
        if (pending->next == pending->target.count && !pending->call.timeout_ms)
            return false;
        if (pending->next == pending->target.count) {
            pending->next = 0;
            pending->delay_ms = pending->pause_ms;
            pending->pause_ms = MIN(pending->pause_ms * 2, PAUSE_LONGEST_MS);
        }
        memcpy(pending->address, pending->target.addresses[pending->next++], sizeof pending->address);
    }
    pending->hint[0] = '\0';
    return true;
}

/* Tries the next address. A health check may be cut short by the end of the time; the call itself would leave
 * all the same. */
static void advance(struct hive_pending_call *pending)
{
    if (!choose(pending) || left_ms(pending) <= (pending->call.attempt_ms ? pending->delay_ms : 0))
        give_up(pending);
    else if (pending->call.attempt_ms)
        send_call(pending);
    else
        check_health(pending);
}

/* ---- start and end ---- */

/* The call's own headers, and the key of a keyed write. */
static void copy_headers(struct hive_pending_call *pending, const struct hive_call *call)
{
    size_t count = 0;
    for (; call->headers && call->headers[count]; count++) {
        assert(count < MAX_HEADERS - 1);
        pending->headers[count] = hive_strdup(call->headers[count]);
    }
    if (!call->is_keyed)
        return;
    char key[KEY_DIGITS + 1];
    hive_random_hex(key, KEY_DIGITS);
    pending->headers[count] = hive_format("Idempotency-Key: %s", call->key ? call->key : key);
}

struct hive_pending_call *hive_call_start(struct hive_http_client *client, const struct hive_target *target,
                                          const struct hive_call *call, hive_call_done *done, void *context)
{
    assert(target->count > 0 && (call->timeout_ms > 0 || call->attempt_ms > 0));
    struct hive_pending_call *pending = hive_calloc(1, sizeof *pending);
    int64_t now_ms = hive_clock_monotonic_ms();
    *pending = (struct hive_pending_call){
        .client = client,
        .target = *target,
        .call = *call,
        .done = done,
        .context = context,
        .started_ms = now_ms,
        .deadline_ms = call->timeout_ms ? now_ms + call->timeout_ms : INT64_MAX / 2,
        .pause_ms = PAUSE_FIRST_MS,
    };
    size_t bytes = target->count * sizeof *target->addresses;
    pending->target.addresses = (void *)hive_memdup(target->addresses, bytes);
    pending->call.path = hive_strdup(call->path);
    pending->call.body = call->body ? hive_memdup(call->body, call->body_bytes) : NULL;
    copy_headers(pending, call);
    choose(pending);
    if (call->attempt_ms)
        send_call(pending);
    else
        check_health(pending);
    return pending;
}

void hive_call_finish(struct hive_pending_call *pending)
{
    if (!pending)
        return;
    hive_http_client_forget(pending->client, pending);
    hive_answer_finish(&pending->answer);
    hive_target_finish(&pending->target);
    free((char *)pending->call.path);
    free((void *)pending->call.body);
    for (size_t i = 0; pending->headers[i]; i++)
        free(pending->headers[i]);
    free(pending);
}

struct result {
    bool is_done;
    enum hive_exit exit_status;
    struct hive_answer *answer;
    struct hive_error *error;
};

static void take_result(enum hive_exit exit_status, struct hive_answer *answer,
                        const struct hive_error *error, void *context)
{
    struct result *result = context;
    result->is_done = true;
    result->exit_status = exit_status;
    *result->answer = *answer;
    answer->body = (struct hive_buffer){0};
    if (result->error)
        *result->error = *error;
}

enum hive_exit hive_call_on(struct hive_http_client *client, const atomic_bool *is_stopping,
                            const struct hive_target *target, const struct hive_call *call,
                            struct hive_answer *answer, struct hive_error *error)
{
    struct result result = {.exit_status = HIVE_EXIT_UNAVAILABLE, .answer = answer, .error = error};
    *answer = (struct hive_answer){0};
    hive_error_set(error, 0, target->count ? "interrupted" : "there is no queen to send the request to");
    if (!target->count)
        return HIVE_EXIT_UNAVAILABLE;
    struct hive_pending_call *pending = hive_call_start(client, target, call, take_result, &result);
    while (!result.is_done && !*is_stopping)
        hive_http_client_wait(client, NULL, 0, 1000);
    hive_call_finish(pending);
    return result.exit_status;
}

enum hive_exit hive_call(const struct hive_target *target, const struct hive_call *call,
                         struct hive_answer *answer, struct hive_error *error)
{
    static const atomic_bool is_stopping = false;
    struct hive_http_client *client = hive_http_client_create();
    enum hive_exit exit_status = hive_call_on(client, &is_stopping, target, call, answer, error);
    hive_http_client_destroy(client);
    return exit_status;
}

void hive_answer_finish(struct hive_answer *answer)
{
    hive_buffer_finish(&answer->body);
    *answer = (struct hive_answer){0};
}

void hive_path_append(struct hive_buffer *path, const char *text)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~/";
    for (char previous = '/'; *text; previous = *text++) {
        /* "." and ".." are parts of a key here; curl would remove them as relative path segments. */
        bool may_be_step = *text == '.' && previous == '/';
        if (strchr(plain, *text) && !may_be_step)
            hive_buffer_append(path, text, 1);
        else
            hive_buffer_format(path, "%%%02X", (unsigned char)*text);
    }
}
