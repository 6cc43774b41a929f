/* Followers send the requests that only the leader can answer to it, and its answers back to the clients.
 * Redirects are worse for most clients: their libraries drop the token, or cannot send a body twice.
 *
 * The leader must not grant more than this queen does, so the request is signed with the client's own key, or
 * not at all. A request is forwarded once: ?forward=0 makes the next queen redirect if it does not lead
 * either, which means that nothing was changed.
 *
 * Requests wait here for a connection, in the order of their arrival. In libcurl's queue, new ones would
 * overtake them until they time out. */
#include <inttypes.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/resource.h>

#include "api/answer.h"
#include "api/node.h"
#include "base/handle.h"
#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/server.h"
#include "hive/signature.h"
#include "hive/tls.h"
#include "http/http_withdraw.h"

/* The leader answers in time, even if it is "unknown". */
#define SPARE_MS 1000
/* A read that gets nothing for this time can be repeated: there may be another leader by now. */
#define READ_IDLE_MS 2000
/* For the whole answer. Without the token, another program at a dead leader's port can send one slowly. */
#define READ_MS (120 * 1000)
/* A leader that has handed over gets this time for its last answers, or an election timeout if that is longer. */
#define FORMER_LEADER_MS 500
/* One in this many connections may be opening. With all at once, one turn of the loop outlasts the election
 * timeout, and the rest of a burst is refused for lack of a leader. */
#define OPENING_PART 16

struct forwarding {
    STAILQ_ENTRY(forwarding) link;
    struct hive_request *request;
    char leader[HIVE_ADDRESS_BYTES];
    uint64_t leader_changes; /* when it was sent */
    int64_t due_ms;          /* it waits no longer to be sent */
};

struct forwarder {
    uv_prepare_t turn;
    const struct node *node;
    uint64_t leader_changes;
    /* To each leader; those that are free, to the present one. */
    int connections, places;
    STAILQ_HEAD(, forwarding) waiting;
};

static hive_http_done on_answered;

static bool is_read(const struct hive_request *request)
{
    const char *method = hive_request_method(request);
    return !strcmp(method, "GET") || !strcmp(method, "HEAD");
}

int64_t forward_timeout_ms(const struct node *node, int64_t usual_ms)
{
    /* To the leader, to the others, and both ways back. */
    return usual_ms + 4 * HIVE_SLOW_MESSAGE_MS * (int64_t)(faults_slowness(node->faults) - 1);
}

static int64_t write_timeout_ms(const struct node *node)
{
    return node->config->request_timeout_ms + forward_timeout_ms(node, SPARE_MS);
}

/* Encodes the bytes that libcurl would otherwise encode after the length is checked. */
static void append_target(struct hive_buffer *url, const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if ((unsigned char)text[i] < 0x80)
            hive_buffer_append(url, text + i, 1);
        else
            hive_buffer_format(url, "%%%02X", (unsigned char)text[i]);
    }
}

/* During an upgrade, the leader may still run version 0.3.0, which has no signatures. Then it rejects the
 * request, and the client must send its token itself. */
void redirect_to_leader(struct hive_request *request)
{
    const struct node *node = hive_request_context(request);
    struct queen_status status;
    queen_status(node->queen, &status);
    struct queen_answer answer = {.outcome = QUEEN_NOT_LEADER,
                                  .leader = *status.leader ? status.leader : NULL};
    if (!answer_redirect(request, &answer))
        answer_unless_done(request, &answer);
}

static void refuse_unsent(struct hive_request *request, const char *why)
{
    answer_unavailable(request, "no-leader",
                       "this queen cannot connect to the leader (%s), so nothing was changed: "
                       "try again in a second, or at another queen",
                       why);
}

static void take_answer(struct hive_http_response *response, struct hive_request *request)
{
    struct queen_answer answer = {.outcome = QUEEN_DONE};
    if (response->status == 401) {
        redirect_to_leader(request);
        return;
    }
    if (!response->status && !response->was_sent) {
        /* It has just died, or a firewall lets only its own connections pass. */
        refuse_unsent(request, response->failure);
        return;
    }
    if (!response->status && !is_read(request)) {
        hive_request_reply_problem(
            request, 504, "unknown-outcome",
            "the leader has not answered (%s): this may or may not be applied, now or later. Repeat a write "
            "only with the same Idempotency-Key; without one, read the current state first",
            response->failure);
        return;
    }
    if (response->status == 307)
        answer.outcome = QUEEN_NOT_LEADER;
    else if (!response->status && response->error_number == -ENOBUFS)
        answer.outcome = QUEEN_BUSY;
    else if (!response->status)
        answer.outcome = QUEEN_UNCONFIRMED;
    if (answer_unless_done(request, &answer))
        return;
    if (*response->etag)
        hive_request_set_header(request, "ETag", response->etag);
    if (response->was_replayed)
        hive_request_set_header(request, "Idempotency-Replayed", "true");
    if (response->retry_after_s >= 0) {
        char seconds[24];
        snprintf(seconds, sizeof seconds, "%" PRId64, response->retry_after_s);
        hive_request_set_header(request, "Retry-After", seconds);
    }
    hive_request_reply(request, (unsigned)response->status, response->content_type, response->body.data,
                       response->body.size);
}

/* Takes `forwarding`. False if the request was refused instead. */
static bool send_request(struct forwarding *forwarding)
{
    struct hive_request *request = forwarding->request;
    const struct node *node = hive_request_context(request);
    const char *target = hive_request_target(request);
    /* Of two parameters with the same name, the first one counts. */
    const char *query = strchrnul(target, '?');
    struct hive_buffer url = {0};
    hive_buffer_format(&url, "http://%s", forwarding->leader);
    append_target(&url, target, (size_t)(query - target));
    hive_buffer_format(&url, "?forward=0%s", *query ? "&" : "");
    if (*query)
        append_target(&url, query + 1, strlen(query + 1));
    if (hive_request_target_is_too_long(strchr(url.data + strlen("http://"), '/'))) {
        hive_request_reply_problem(
            request, 414, "uri-too-long",
            "the path and query are too long to be forwarded: shorten them, or send this to the leader");
        hive_buffer_finish(&url);
        free(forwarding);
        return false;
    }
    char *headers[HIVE_SIGNED_HEADERS + 1] = {0};
    for (size_t i = 0, count = 0; i < HIVE_SIGNED_HEADERS; i++) {
        const char *value = hive_request_header(request, hive_signed_headers[i]);
        if (value)
            headers[count++] = hive_format("%s: %s", hive_signed_headers[i], value);
    }
    /* The server leaves out the body of an answer to HEAD. Without it, the leader's signature is not
     * valid. */
    struct hive_http_request forwarded = {
        .method = is_read(request) ? "GET" : hive_request_method(request),
        .url = url.data,
        .token = hive_request_key(request),
        .content_type = hive_request_header(request, "Content-Type"),
        .headers = (const char *const *)headers,
        .timeout_ms = is_read(request) ? READ_MS : write_timeout_ms(node),
        .idle_timeout_ms = is_read(request) ? forward_timeout_ms(node, READ_IDLE_MS) : 0,
    };
    const char *body = hive_request_body(request, &forwarded.body_bytes);
    forwarded.body = forwarded.body_bytes ? body : NULL;
    hive_http_client_start(node->client, &forwarded, on_answered, forwarding);
    for (size_t i = 0; headers[i]; i++)
        free(headers[i]);
    hive_buffer_finish(&url);
    return true;
}

/* ---- taking turns ---- */

static bool has_room(const struct forwarder *forwarder)
{
    if (forwarder->places == 0)
        return false;
    return http_client_count_unsent(forwarder->node->client) < forwarder->connections / OPENING_PART;
}

static void send_waiting(struct forwarder *forwarder)
{
    for (struct forwarding *first; (first = STAILQ_FIRST(&forwarder->waiting));) {
        bool is_late = hive_clock_monotonic_ms() >= first->due_ms;
        if (!is_late && !has_room(forwarder))
            return;
        STAILQ_REMOVE_HEAD(&forwarder->waiting, link);
        first->leader_changes = forwarder->leader_changes;
        if (is_late) {
            refuse_unsent(first->request, "all connections to it are in use");
            free(first);
        } else if (send_request(first)) {
            forwarder->places--;
        }
    }
}

static void on_answered(struct hive_http_response *response, void *context)
{
    struct forwarding *forwarding = context;
    const struct node *node = hive_request_context(forwarding->request);
    if (node->forwarder && node->forwarder->leader_changes == forwarding->leader_changes)
        node->forwarder->places++;
    take_answer(response, forwarding->request);
    free(forwarding);
}

void forward_to_leader(struct hive_request *request, const char *leader)
{
    const struct node *node = hive_request_context(request);
    bool may_forward = true;
    if (!answer_flag(request, "forward", &may_forward))
        return;
    if (!may_forward) {
        answer_redirect(request, &(struct queen_answer){.outcome = QUEEN_NOT_LEADER, .leader = leader});
        return;
    }
    struct forwarding *forwarding = hive_calloc(1, sizeof *forwarding);
    forwarding->request = request;
    snprintf(forwarding->leader, sizeof forwarding->leader, "%s", leader);
    forwarding->due_ms = hive_clock_monotonic_ms() + write_timeout_ms(node);
    if (!node->forwarder) { /* this queen is stopping */
        send_request(forwarding);
        return;
    }
    STAILQ_INSERT_TAIL(&node->forwarder->waiting, forwarding, link);
    send_waiting(node->forwarder);
}

/* A former leader may never answer nor refuse. Even if only its process has died, the kernel can drop a SYN
 * while it closes the port, and TCP repeats that after a whole second. */
static void withdraw_from_former_leaders(struct forwarder *forwarder)
{
    const struct node *node = forwarder->node;
    uint64_t leader_changes = queen_leader_changes(node->queen);
    if (leader_changes == forwarder->leader_changes)
        return;
    forwarder->leader_changes = leader_changes;
    forwarder->places = forwarder->connections;
    struct queen_status status;
    queen_status(node->queen, &status);
    int64_t idle_ms = forward_timeout_ms(node, MAX(FORMER_LEADER_MS, node->config->election_timeout.max_ms));
    if (!*status.leader)
        return;
    http_client_withdraw(node->client, status.leader, idle_ms, "another queen leads now");
    struct forwarding *each;
    STAILQ_FOREACH(each, &forwarder->waiting, link)
    snprintf(each->leader, sizeof each->leader, "%s", status.leader);
}

static void take_turn(uv_prepare_t *turn)
{
    struct forwarder *forwarder = turn->data;
    withdraw_from_former_leaders(forwarder);
    send_waiting(forwarder);
}

/* More connections forward faster. But a burst of TLS handshakes takes longer than its requests may wait, and
 * the leader refuses clients beyond its limit, which is lowest for those without the token. */
static int count_connections(void)
{
    struct rlimit descriptors;
    bool is_scarce = getrlimit(RLIMIT_NOFILE, &descriptors) || descriptors.rlim_cur < HIVE_DESCRIPTORS_PLENTY;
    return is_scarce || hive_tls_files() ? HIVE_CONNECTIONS_FORWARDING : HIVE_CONNECTIONS * 5 / 16;
}

void forward_start(struct node *node)
{
    struct forwarder *forwarder = hive_calloc(1, sizeof *forwarder);
    forwarder->node = node;
    forwarder->places = forwarder->connections = count_connections();
    hive_http_client_limit(node->client, forwarder->connections);
    STAILQ_INIT(&forwarder->waiting);
    forwarder->turn.data = forwarder;
    uv_prepare_init(node->loop, &forwarder->turn);
    uv_prepare_start(&forwarder->turn, take_turn);
    node->forwarder = forwarder;
}

void forward_stop(struct node *node)
{
    if (!node->forwarder)
        return;
    for (struct forwarding *first; (first = STAILQ_FIRST(&node->forwarder->waiting));) {
        STAILQ_REMOVE_HEAD(&node->forwarder->waiting, link);
        send_request(first);
    }
    uv_close((uv_handle_t *)&node->forwarder->turn, handle_free_owner);
    node->forwarder = NULL;
}
