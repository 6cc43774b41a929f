/* One event loop, which passes datagrams and timers to the replica of replica/replica.h, and its messages to
 * the simulator. A request that cannot be answered yet does not fail, but waits for a leader. */
#include "datagram/replica.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <uv.h>

#include "datagram/followers.h"
#include "datagram/message.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "io/disk_thread.h"
#include "raft/configuration.h"
#include "replica/replica.h"
#include "state/keys.h"
#include "store/store.h"

/* Maximum size of a command, so that its log entry fits into a datagram, in base64. */
#define COMMAND_BYTES ((size_t)(DATAGRAM_BYTES - 1024) / 4 * 3)
/* Maximum number of requests that wait for a leader. */
#define WAITING_MOST 4096
/* Maximum number of clients that are redirected to a leader which may have failed; see may_redirect. */
#define BLIND_REDIRECTS 3
/* In effect unlimited: a write waits until its outcome is certain. */
#define REQUEST_TIMEOUT_MS ((int64_t)24 * 3600 * 1000)

static const char *const roles[] = {"follower", "candidate", "leader"};

/* A get or put of a client. */
struct request {
    TAILQ_ENTRY(request) link;
    struct node *node;
    struct datagram datagram;
    int64_t arrived_ms;
    /* If `index` is not 0, the write may still be committed as this entry of the log. */
    raft_index index;
    raft_term term;
};
TAILQ_HEAD(requests, request);

struct node {
    const struct datagram_config *config;
    raft_id id;
    struct raft_configuration members;
    uv_loop_t loop;
    uv_udp_t socket;
    uv_timer_t timer;
    char received[DATAGRAM_BYTES + 1];
    struct hive_buffer sent;
    struct replica *replica;
    struct followers followers;
    /* Both NULL without a data directory. */
    struct store *store;
    struct log_writer *log_writer;
    /* In memory, a write is durable as soon as the replica has returned. */
    uint64_t written, durable;
    /* Requests without a leader, and writes of unknown outcome. */
    struct requests waiting;
    size_t waiting_count;
    /* Redirects since `contact_ms`, when the last message of the leader arrived. */
    unsigned redirects;
    int64_t contact_ms;
    /* It is the leader; it was, and does not know the next one yet. */
    bool is_leader, is_deposed;
    /* The launcher wants to know its status; the last one that was sent. */
    bool sends_status;
    char status[256];
};

/* ---- the socket ---- */

/* The simulator has closed its port. */
static void stop(struct node *node)
{
    uv_stop(&node->loop);
}

/* The id of a replica as it was given; 0 is DATAGRAM_NOBODY. */
static void write_id(const struct node *node, raft_id id, char text[DATAGRAM_ID_BYTES])
{
    const struct raft_member *member = raft_configuration_find(&node->members, id);
    snprintf(text, DATAGRAM_ID_BYTES, "%.4s", member ? member->address : DATAGRAM_NOBODY);
}

static void send_datagram(struct node *node, struct datagram *datagram)
{
    write_id(node, node->id, datagram->src);
    write_id(node, raft_leader(replica_raft(node->replica)), datagram->leader);
    hive_buffer_clear(&node->sent);
    datagram_encode(datagram, &node->sent);
    uv_buf_t buffer = uv_buf_init(node->sent.data, (unsigned)node->sent.size);
    /* Any other error counts as a lost message. */
    if (uv_udp_try_send(&node->socket, &buffer, 1, NULL) == UV_ECONNREFUSED)
        stop(node);
}

static void send_raft(struct node *node, const struct raft_message *message)
{
    struct datagram datagram;
    if (!datagram_of_raft(message, &datagram))
        return;
    write_id(node, message->to, datagram.dst);
    send_datagram(node, &datagram);
}

static void send_status(struct node *node)
{
    const struct raft *raft = replica_raft(node->replica);
    char leader[DATAGRAM_ID_BYTES], status[sizeof node->status];
    write_id(node, raft_leader(raft), leader);
    int bytes = snprintf(status, sizeof status,
                         "{\"type\":\"hive_status\",\"role\":\"%s\",\"leader\":\"%s\",\"term\":%" PRIu64
                         ",\"last\":%" PRIu64 ",\"commit\":%" PRIu64 ",\"applied\":%" PRIu64 "}",
                         roles[raft_role(raft)], leader, raft_current_term(raft), raft_last_index(raft),
                         raft_commit_index(raft), replica_applied(node->replica));
    uv_buf_t buffer = uv_buf_init(status, (unsigned)bytes);
    if (strcmp(status, node->status) != 0 && uv_udp_try_send(&node->socket, &buffer, 1, NULL) > 0)
        memcpy(node->status, status, sizeof status);
}

/* ---- requests of clients ---- */

static void request_free(struct request *request)
{
    datagram_finish(&request->datagram);
    free(request);
}

/* Answers and frees the request. */
static void answer(struct request *request, enum datagram_type type, struct fsm_bytes value)
{
    struct datagram datagram = {.type = type, .mid = request->datagram.mid};
    memcpy(datagram.dst, request->datagram.src, sizeof datagram.dst);
    if (type == DATAGRAM_VALUE)
        datagram.value = hive_memdup(value.data, value.size);
    send_datagram(request->node, &datagram);
    free(datagram.value);
    request_free(request);
}

/* When to stop waiting for a leader. */
static int64_t deadline_ms(const struct request *request)
{
    return request->arrived_ms + request->node->config->election_timeout.max_ms;
}

static void hold(struct request *request)
{
    struct node *node = request->node;
    if (node->waiting_count == WAITING_MOST && request->index == 0) {
        answer(request, DATAGRAM_FAIL, (struct fsm_bytes){0});
        return;
    }
    TAILQ_INSERT_TAIL(&node->waiting, request, link);
    node->waiting_count++;
}

static void on_read(const struct queen_answer *result, void *context)
{
    struct request *request = context;
    const char *key = request->datagram.key;
    struct fsm_kv entry = {.value = {.data = ""}};
    if (result->outcome != QUEEN_DONE) {
        hold(request);
        return;
    }
    fsm_kv_get(result->fsm, (struct fsm_bytes){.data = key, .size = strlen(key)}, &entry);
    answer(request, DATAGRAM_VALUE, entry.value);
}

static void on_written(const struct queen_answer *result, void *context)
{
    struct request *request = context;
    if (result->outcome == QUEEN_DONE) {
        answer(request, DATAGRAM_OK, (struct fsm_bytes){0});
    } else if (result->outcome == QUEEN_BUSY || result->outcome == QUEEN_FULL) {
        answer(request, DATAGRAM_FAIL, (struct fsm_bytes){0});
    } else {
        /* UNKNOWN: the entry was removed from this log, but others may have it. */
        request->index = result->outcome == QUEEN_UNKNOWN ? result->index : 0;
        hold(request);
    }
}

/* On the leader. */
static void begin(struct request *request, int64_t now_ms)
{
    struct node *node = request->node;
    const struct datagram *datagram = &request->datagram;
    if (datagram->type == DATAGRAM_GET) {
        replica_read(node->replica, now_ms, false, on_read, request);
        return;
    }
    struct hive_buffer encoded = {0};
    struct fsm_command command = {
        .type = FSM_KV_PUT,
        .time_ms = hive_clock_unix_ms(),
        .key = {.data = datagram->key, .size = strlen(datagram->key)},
        .value = {.data = datagram->value, .size = strlen(datagram->value)},
    };
    fsm_command_encode(&command, &encoded);
    struct replica_proposal proposal = {
        .command = encoded.data, .bytes = encoded.size, .done = on_written, .context = request};
    request->term = raft_current_term(replica_raft(node->replica));
    /* A key may be too long. */
    if (encoded.size > COMMAND_BYTES || fsm_command_decode(encoded.data, encoded.size, &command, NULL))
        answer(request, DATAGRAM_FAIL, (struct fsm_bytes){0});
    else
        replica_propose(node->replica, now_ms, &proposal, 1);
    hive_buffer_finish(&encoded);
}

/* The leader may have failed since its last message. So only a few clients are redirected to it until the
 * next message arrives: otherwise the followers would redirect them to each other until the election. */
static bool may_redirect(struct node *node, const struct request *request)
{
    const struct raft *raft = replica_raft(node->replica);
    int64_t contact_ms = raft_last_leader_contact_ms(raft);
    if (contact_ms != node->contact_ms)
        node->redirects = 0;
    node->contact_ms = contact_ms;
    return raft_leader(raft) != 0 &&
           (contact_ms > request->arrived_ms || node->redirects++ < BLIND_REDIRECTS);
}

/* Terms in a log never decrease, so a write cannot be committed after an entry of a later term. */
static bool may_still_commit(const struct request *request)
{
    const struct replica *replica = request->node->replica;
    raft_index applied = replica_applied(replica);
    return request->index > applied &&
           (applied == 0 || raft_entry_at(replica_raft(replica), applied)->term <= request->term);
}

/* Returns false if the request has to wait longer. */
static bool serve(struct request *request, int64_t now_ms)
{
    struct node *node = request->node;
    const struct raft *raft = replica_raft(node->replica);
    if (may_still_commit(request))
        return false;
    if (request->index > 0 && request->index <= replica_applied(node->replica) &&
        raft_entry_at(raft, request->index)->term == request->term) {
        answer(request, DATAGRAM_OK, (struct fsm_bytes){0});
        return true;
    }
    request->index = 0; /* another entry took its place, or will */
    if (raft_role(raft) == RAFT_LEADER) {
        begin(request, now_ms);
        return true;
    }
    /* After an election timeout without a leader, this replica may be cut off, and another one may know the
     * leader. A leader that has lost its majority has already waited for that time. */
    node->is_deposed &= raft_leader(raft) == 0;
    if (!may_redirect(node, request) && !node->is_deposed && now_ms < deadline_ms(request))
        return false;
    answer(request, DATAGRAM_REDIRECT, (struct fsm_bytes){0});
    return true;
}

static void serve_waiting(struct node *node, int64_t now_ms)
{
    struct requests requests = TAILQ_HEAD_INITIALIZER(requests);
    struct request *request;
    TAILQ_CONCAT(&requests, &node->waiting, link);
    node->waiting_count = 0;
    while ((request = TAILQ_FIRST(&requests))) {
        TAILQ_REMOVE(&requests, request, link);
        if (!serve(request, now_ms))
            hold(request);
    }
}

/* ---- after every event ---- */

static void on_timer(uv_timer_t *timer);

static int64_t next_deadline_ms(const struct node *node, int64_t now_ms)
{
    int64_t earliest = replica_deadline_ms(node->replica);
    int64_t repeat_ms = followers_deadline_ms(&node->followers, replica_raft(node->replica), now_ms);
    const struct request *request;
    if (repeat_ms < earliest)
        earliest = repeat_ms;
    TAILQ_FOREACH(request, &node->waiting, link) {
        if (request->index == 0 && deadline_ms(request) < earliest)
            earliest = deadline_ms(request);
    }
    return earliest;
}

static void finish_event(struct node *node)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    struct raft_message message;
    serve_waiting(node, now_ms);
    while (!node->log_writer && node->durable < node->written) {
        node->durable = node->written;
        replica_durable(node->replica, now_ms, node->durable);
        serve_waiting(node, now_ms);
    }
    while (followers_next(&node->followers, replica_raft(node->replica), now_ms, &message))
        send_raft(node, &message);
    if (node->log_writer)
        log_writer_flush(node->log_writer);
    if (node->sends_status)
        send_status(node);
    int64_t wait_ms = next_deadline_ms(node, now_ms) - now_ms;
    uv_update_time(&node->loop);
    uv_timer_start(&node->timer, on_timer, wait_ms > 0 ? (uint64_t)wait_ms : 0, 0);
}

static void on_timer(uv_timer_t *timer)
{
    struct node *node = timer->data;
    replica_tick(node->replica, hive_clock_monotonic_ms());
    finish_event(node);
}

static void on_durable(void *context, uint64_t write)
{
    struct node *node = context;
    replica_durable(node->replica, hive_clock_monotonic_ms(), write);
    finish_event(node);
}

static void take_request(struct node *node, struct datagram *datagram)
{
    struct request *request = hive_calloc(1, sizeof *request);
    request->node = node;
    request->datagram = *datagram;
    request->arrived_ms = hive_clock_monotonic_ms();
    *datagram = (struct datagram){0};
    hold(request);
}

static void take(struct node *node, struct datagram *datagram)
{
    switch (datagram->type) {
    case DATAGRAM_GET:
    case DATAGRAM_PUT:
        take_request(node, datagram);
        break;
    case DATAGRAM_VOTE:
    case DATAGRAM_VOTE_REPLY:
    case DATAGRAM_APPEND:
    case DATAGRAM_APPEND_REPLY:
        replica_message(node->replica, hive_clock_monotonic_ms(), &datagram->raft, NULL);
        if (raft_message_is_reply(&datagram->raft))
            followers_reply(&node->followers, &datagram->raft, hive_clock_monotonic_ms());
        break;
    case DATAGRAM_HELLO:
    case DATAGRAM_VALUE:
    case DATAGRAM_OK:
    case DATAGRAM_REDIRECT:
    case DATAGRAM_FAIL:
        return;
    }
    finish_event(node);
}

static void on_received(uv_udp_t *socket, ssize_t bytes, const uv_buf_t *buffer, const struct sockaddr *from,
                        unsigned flags)
{
    struct node *node = socket->data;
    struct datagram datagram;
    struct hive_error error = {{0}};
    if (bytes == UV_ECONNREFUSED)
        stop(node);
    if (bytes < 0 || !from)
        return;
    if (datagram_decode(buffer->base, (size_t)bytes, &datagram, &error))
        hive_log_warning("datagram ignored", LOG_S("error", error.message));
    else
        take(node, &datagram);
    datagram_finish(&datagram);
    (void)flags;
}

static void give_buffer(uv_handle_t *socket, size_t suggested, uv_buf_t *buffer)
{
    struct node *node = socket->data;
    *buffer = uv_buf_init(node->received, sizeof node->received);
    (void)suggested;
}

/* ---- callbacks of the replica ---- */

static void persist(void *context, const struct raft_update *update)
{
    struct node *node = context;
    node->written = update->write;
    if (!node->log_writer)
        return;
    struct hive_buffer *records = log_writer_records(node->log_writer);
    if (update->truncate_from > 0)
        store_encode_truncate(records, update->truncate_from);
    for (size_t i = 0; i < update->entry_count; i++)
        store_encode_entry(records, &update->entries[i]);
    if (update->hard_state_changed)
        store_encode_hard_state(records, update->term, update->voted_for);
    log_writer_add(node->log_writer, update->write);
}

static void send_request(void *context, const struct raft_message *message)
{
    struct node *node = context;
    followers_request(&node->followers, message);
}

static void send_reply(void *context, enum queen_outcome outcome, const struct raft_message *reply, void *rpc)
{
    if (reply)
        send_raft(context, reply);
    (void)outcome;
    (void)rpc;
}

static void transition(void *context, const struct raft_transition *change)
{
    struct node *node = context;
    node->is_deposed |= node->is_leader;
    node->is_leader = change->role == RAFT_LEADER;
    hive_log_info("role changed", LOG_S("role", roles[change->role]), LOG_N("term", change->term),
                  LOG_S("reason", change->reason));
}

/* The log is never compacted, so there are no snapshots. */
static bool refuse_snapshot(void *context, const struct raft_snapshot *snapshot)
{
    (void)context;
    (void)snapshot;
    return false;
}

static void ignore_applied(void *context, const struct raft_entry *entry, const struct fsm_command *command,
                           const struct fsm_result *result)
{
    (void)context;
    (void)entry;
    (void)command;
    (void)result;
}

static void ignore_configuration(void *context, const struct raft_configuration *configuration)
{
    (void)context;
    (void)configuration;
}

static const struct replica_io io = {
    .persist = persist,
    .send = send_request,
    .reply = send_reply,
    .applied = ignore_applied,
    .transition = transition,
    .configuration = ignore_configuration,
    .snapshot_begin = refuse_snapshot,
};

/* ---- start and end ---- */

static int add_member(struct node *node, const char *id, struct hive_error *error)
{
    struct raft_member member = {.id = datagram_raft_id(id), .kind = RAFT_MEMBER_VOTER};
    if (member.id == 0)
        return hive_error_set(error, -EINVAL,
                              "'%s' is no id of a replica: give 4 hexadecimal digits, but not FFFF", id);
    if (raft_configuration_find(&node->members, member.id))
        return hive_error_set(error, -EINVAL, "two replicas have the id %s", id);
    snprintf(member.address, sizeof member.address, "%s", id);
    if (!raft_configuration_put(&node->members, &member))
        return hive_error_set(error, -EINVAL, "there can be at most %d replicas", HIVE_QUEENS);
    return 0;
}

static int set_members(struct node *node, struct hive_error *error)
{
    int code = add_member(node, node->config->id, error);
    for (size_t i = 0; i < node->config->other_count && !code; i++)
        code = add_member(node, node->config->others[i], error);
    node->id = datagram_raft_id(node->config->id);
    return code;
}

static int open_store(struct node *node, struct store_recovery *recovery, struct hive_error *error)
{
    if (!node->config->data_directory)
        return 0;
    char *directory = hive_format("%s/%s", node->config->data_directory, node->config->id);
    struct store_config config = {.directory = directory};
    int code = store_open(&config, &node->store, recovery, error);
    free(directory);
    if (!code)
        node->log_writer = log_writer_open(&node->loop, node->store, on_durable, node);
    return code;
}

/* A log begins with the members. */
static int check_members(const struct node *node, struct hive_error *error)
{
    const struct raft_configuration *logged = raft_configuration(replica_raft(node->replica));
    bool is_same = logged->count == node->members.count;
    for (size_t i = 0; i < logged->count; i++)
        is_same &= raft_configuration_find(&node->members, logged->members[i].id) != NULL;
    if (is_same)
        return 0;
    return hive_error_set(error, -EINVAL,
                          "%s holds the data of a group with other members: choose another --data-dir",
                          node->config->data_directory);
}

static int create_replica(struct node *node, struct hive_error *error)
{
    struct store_recovery recovery = {0};
    int code = open_store(node, &recovery, error);
    if (code)
        return code;
    struct raft_recovered recovered = {
        .term = recovery.term,
        .voted_for = recovery.voted_for,
        .bootstrap = &node->members,
        .entries = recovery.entries,
        .entry_count = recovery.entry_count,
    };
    struct replica_config config = {
        .raft =
            {
                .id = node->id,
                .election_timeout_min_ms = node->config->election_timeout.min_ms,
                .election_timeout_max_ms = node->config->election_timeout.max_ms,
                .heartbeat_ms = node->config->heartbeat_ms,
                .batch_entries = HIVE_BATCH_ENTRIES,
                .batch_bytes = HIVE_BATCH_BYTES,
                .inflight_appends = 1,
                .pre_vote = true,
                .check_quorum = true,
                /* Reads need no messages. */
                .read_lease = true,
                .clock_drift_percent = 10,
            },
        .io = &io,
        .context = node,
        .request_timeout_ms = REQUEST_TIMEOUT_MS,
        .rpc_timeout_ms = node->config->election_timeout.min_ms,
        .seed = hive_random(),
    };
    node->replica = replica_create(&config, &recovered, fsm_create(), hive_clock_monotonic_ms());
    store_recovery_finish(&recovery);
    return check_members(node, error);
}

static int open_socket(struct node *node, struct hive_error *error)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int code = uv_udp_bind(&node->socket, (const struct sockaddr *)&address, 0);
    address.sin_port = htons(node->config->port);
    /* Connected, it receives nothing from others. */
    if (!code)
        code = uv_udp_connect(&node->socket, (const struct sockaddr *)&address);
    if (!code)
        code = uv_udp_recv_start(&node->socket, give_buffer, on_received);
    return code ? hive_error_set(error, code, "cannot use port %u: %s", node->config->port, uv_strerror(code))
                : 0;
}

static void free_waiting(struct node *node)
{
    struct request *request;
    while ((request = TAILQ_FIRST(&node->waiting))) {
        TAILQ_REMOVE(&node->waiting, request, link);
        request_free(request);
    }
}

int datagram_replica_run(const struct datagram_config *config, struct hive_error *error)
{
    struct node *node = hive_calloc(1, sizeof *node);
    node->config = config;
    node->sends_status = getenv("HIVE_STATUS") != NULL;
    TAILQ_INIT(&node->waiting);
    uv_loop_init(&node->loop);
    uv_udp_init(&node->loop, &node->socket);
    uv_timer_init(&node->loop, &node->timer);
    node->socket.data = node->timer.data = node;
    int code = set_members(node, error);
    if (!code)
        code = create_replica(node, error);
    if (!code)
        code = open_socket(node, error);
    if (!code) {
        struct datagram hello = {.type = DATAGRAM_HELLO, .dst = DATAGRAM_NOBODY};
        followers_init(&node->followers, &node->members, node->id);
        send_datagram(node, &hello);
        finish_event(node);
        uv_run(&node->loop, UV_RUN_DEFAULT);
    }
    if (node->replica)
        replica_stop(node->replica);
    log_writer_close(node->log_writer);
    if (node->store)
        store_close(node->store);
    replica_destroy(node->replica);
    free_waiting(node);
    hive_buffer_finish(&node->sent);
    uv_close((uv_handle_t *)&node->socket, NULL);
    uv_close((uv_handle_t *)&node->timer, NULL);
    uv_run(&node->loop, UV_RUN_DEFAULT);
    uv_loop_close(&node->loop);
    free(node);
    return code;
}
