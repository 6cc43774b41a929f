/* Connections in both directions, the requests and replies on them, and the transfer of snapshots. */
#include "io/peers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "faults/faults.h"
#include "hive/address.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/limits.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "io/stream.h"
#include "io/wire.h"

/* Number of removed members that stay reachable. */
#define FORMER_PEERS 16

/* Maximum number of connections from queens that are not members yet. All first members of a new cluster may
 * connect to one that does not know them yet. */
#define STRANGERS HIVE_QUEENS

/* Delay between attempts to connect. */
#define FIRST_RETRY_MS 1
#define LAST_RETRY_MS  200

/* A refusal is logged if there was none for this time. */
#define REFUSAL_PAUSE_MS 60000

/* The last piece is answered after the peer has loaded the snapshot, at this speed or faster. */
#define LOAD_BYTES_PER_MS 10000
/* Delay after a failed transfer that made no progress, for example because the peer's disk is full. */
#define FIRST_PAUSE_MS 200
#define LAST_PAUSE_MS  10000

/* Pieces of snapshots use contexts from here on, far above those of the Raft core. */
#define PIECE_CONTEXT ((uint64_t)1 << 62)

/* The cluster of a queen, according to its request for a stream. */
struct origin {
    bool is_given;  /* not by version 0.3.0 */
    uint64_t group; /* 0: its log had no configuration yet */
};

/* A stream, and the peer at its other end. */
struct connection {
    LIST_ENTRY(connection) link;
    struct peers *peers;
    struct stream *stream;
    raft_id peer;
    bool is_dialled, was_open;
    /* Of a stream that the peer has opened: the key that has signed its request. */
    char key[HIVE_TOKEN_BYTES];
    struct origin origin;
    /* Unanswered requests that refer to this struct. It is kept for them after the stream has closed. */
    unsigned call_count;
    bool is_closed;
};

/* A peer's request that is not answered yet. */
struct call {
    struct connection *connection;
    uint64_t context;
};

/* The transfer of a snapshot to a peer. */
struct sending {
    bool is_on;
    /* The newest request of the Raft core, without its snapshot. The reply answers this one. */
    struct raft_message request;
    raft_index needed;
    uint64_t offset, file_bytes;
    /* Number of the last piece, to recognize late replies. */
    uint64_t serial;
    int64_t answer_due_ms;
    /* The progress of earlier attempts, and when the next one may start. */
    uint64_t reached;
    int64_t pause_ms, retry_ms;
};

struct peer {
    LIST_ENTRY(peer) link;
    raft_id id;
    /* Its address in the list of members; and another one that it has reported itself, or empty. */
    char listed[HIVE_ADDRESS_BYTES], located[HIVE_ADDRESS_BYTES];
    /* The one of them that is in use. */
    char address[HIVE_ADDRESS_BYTES];
    bool is_member;
    /* The last attempt failed. Failures are logged once. */
    bool is_down;
    /* The peer answers, but has no certificate of this cluster, and this was logged. */
    bool is_stranger;
    /* An attempt has timed out since the peer last answered, and this was logged. */
    bool has_timed_out;
    /* It was refused, because the tokens differ. */
    bool has_other_token;
    /* The stream that this queen has opened, or NULL. */
    struct connection *connection;
    int64_t pause_ms, retry_ms;
    /* Failed attempts to connect; see struct stream_config. */
    unsigned attempt;
    struct stream_place place;
    /* Until then, refusals are not logged. */
    int64_t refusal_log_ms;
    struct sending sending;
};

struct peers {
    struct peers_config config;
    LIST_HEAD(, peer) list;
    LIST_HEAD(, connection) connections;
    /* Above 0 as long as a stream uses the loop, also after its connection has closed. */
    unsigned stream_count;
    raft_id leader;
    /* The cluster that has sent the last piece of a snapshot. The file is kept before the log shows that, so
     * other clusters are refused until it must have been loaded (monotonic). */
    uint64_t snapshot_group;
    int64_t snapshot_due_ms;
    /* The leader has closed its connection. This queen tries to reconnect until
     * that succeeds or is refused. */
    bool may_leader_have_ended;
    uv_timer_t retry;
    LIST_HEAD(, visitor) visitors;
    struct wire_message received;
    struct hive_buffer message;
    bool is_closing, is_timer_closed;
};

static struct peer *find_peer(const struct peers *peers, raft_id id)
{
    struct peer *peer;
    LIST_FOREACH(peer, &peers->list, link) {
        if (peer->id == id)
            break;
    }
    return peer;
}

/* How long the receiver of this snapshot may take to load it. */
static int64_t load_ms_of(const struct snapshot_piece *piece)
{
    return PEERS_LAST_TIMEOUT_MS + (int64_t)(piece->file_bytes / LOAD_BYTES_PER_MS);
}

/* Raft compares logs by index and term, which the entries of two clusters have in common, too. This is
 * checked for each request: a new queen may be listed by two clusters, and belongs to the one whose log it
 * gets first. */
static bool is_of_other_group(const struct peers *peers, raft_id id, struct origin origin)
{
    const struct peer *peer = find_peer(peers, id);
    bool is_member = peer && peer->is_member;
    if (!origin.is_given || (is_member && !origin.group))
        return false;
    /* A member may replace a first configuration that is not committed. */
    uint64_t own = peers->config.owner->group(peers->config.context, is_member);
    if (own && own != origin.group &&
        peers->config.owner->has_founders_of(peers->config.context, origin.group))
        return false;
    if (!own && !is_member && hive_clock_monotonic_ms() < peers->snapshot_due_ms)
        own = peers->snapshot_group;
    return own && own != origin.group;
}

/* ---- connections ---- */

static void release_connection(struct connection *connection)
{
    if (connection->is_closed && connection->call_count == 0)
        free(connection);
}

static void forget_connection(struct connection *connection)
{
    LIST_REMOVE(connection, link);
    connection->is_closed = true;
    release_connection(connection);
}

static void close_connection(struct connection *connection)
{
    struct peer *peer = find_peer(connection->peers, connection->peer);
    if (peer && peer->connection == connection)
        peer->connection = NULL;
    stream_close(connection->stream);
    forget_connection(connection);
}

static void send_buffer(struct connection *connection, enum stream_lane lane)
{
    struct hive_buffer *message = &connection->peers->message;
    stream_send(connection->stream, lane, message->data, message->size);
    hive_buffer_clear(message);
    if (message->capacity > HIVE_SNAPSHOT_CHUNK_BYTES)
        hive_buffer_finish(message);
}

static void on_opened(void *context);
static bool on_received(void *context, const void *bytes, size_t size);
static void on_closed(void *context, int code, const char *why);

static const struct stream_owner stream_owner = {
    .opened = on_opened, .received = on_received, .closed = on_closed};

static struct connection *new_connection(struct peers *peers, raft_id peer, const char *address,
                                         struct stream_config *config)
{
    struct connection *connection = hive_calloc(1, sizeof *connection);
    connection->peers = peers;
    connection->peer = peer;
    *config = (struct stream_config){
        .loop = peers->config.loop,
        .owner = &stream_owner,
        .context = connection,
        .address = address,
        .token = peers->config.token,
        .faults = peers->config.faults,
        .timeout_ms = peers->config.timeout_ms,
        .count = &peers->stream_count,
    };
    LIST_INSERT_HEAD(&peers->connections, connection, link);
    return connection;
}

static void dial(struct peers *peers, struct peer *peer)
{
    struct hive_buffer target = {0};
    struct stream_config config;
    hive_buffer_format(&target, "/stream?from=%" PRIu64 "&to=%" PRIu64 "&group=%016" PRIx64 "&address=",
                       peers->config.id, peer->id, peers->config.owner->group(peers->config.context, false));
    hive_path_append(&target, peers->config.address); /* unlike headers, the target is signed */
    peer->connection = new_connection(peers, peer->id, peer->address, &config);
    peer->connection->is_dialled = true;
    config.attempt = peer->attempt;
    config.place = &peer->place;
    peer->connection->stream = stream_dial(&config, peers->config.address, target.data);
    hive_buffer_finish(&target);
}

/* ---- the end of the leader's process ---- */

static void check_leader(uv_timer_t *timer)
{
    struct peers *peers = timer->data;
    struct peer *leader = find_peer(peers, peers->leader);
    if (leader && peers->may_leader_have_ended && !leader->connection)
        dial(peers, leader);
}

/* The connection with the leader has closed. While its process is ending, its listening socket may still
 * accept connections for some milliseconds, so one attempt is not enough. */
static void suspect_leader(struct peers *peers, struct peer *leader)
{
    peers->may_leader_have_ended = peers->config.detects_leader_end;
    if (peers->may_leader_have_ended && !leader->connection)
        uv_timer_start(&peers->retry, check_leader, (uint64_t)leader->pause_ms, 0);
}

void peers_set_leader(struct peers *peers, raft_id leader)
{
    if (leader != peers->leader)
        peers->may_leader_have_ended = false;
    peers->leader = leader;
}

/* ---- the peers ---- */

static void remove_peer(struct peer *peer)
{
    if (peer->connection)
        close_connection(peer->connection);
    LIST_REMOVE(peer, link);
    free(peer);
}

/* The list ends with those that were removed first. */
static void forget_former_peers(struct peers *peers)
{
    size_t former = 0;
    struct peer *peer, *next;
    for (peer = LIST_FIRST(&peers->list); peer; peer = next) {
        next = LIST_NEXT(peer, link);
        if (!peer->is_member && ++former > FORMER_PEERS && !peer->sending.is_on)
            remove_peer(peer);
    }
}

static void use_address(struct peer *peer, const char *address)
{
    if (strcmp(peer->address, address) == 0)
        return;
    if (peer->connection)
        close_connection(peer->connection);
    peer->place = (struct stream_place){0};
    snprintf(peer->address, sizeof peer->address, "%s", address);
}

void peers_locate(struct peers *peers, raft_id id, const char *address)
{
    struct peer *peer = find_peer(peers, id);
    struct hive_address parsed;
    if (peer && hive_address_parse(address, &parsed, NULL) == 0)
        snprintf(peer->located, sizeof peer->located, "%s", strcmp(address, peer->listed) ? address : "");
}

const char *peers_reached_at(const struct peers *peers, raft_id id)
{
    const struct peer *peer = find_peer(peers, id);
    return peer && peer->connection && peer->connection->was_open ? peer->address : NULL;
}

void peers_set_members(struct peers *peers, const struct raft_configuration *members)
{
    struct peer *peer;
    LIST_FOREACH(peer, &peers->list, link) {
        peer->is_member = raft_configuration_find(members, peer->id) != NULL;
    }
    for (size_t i = 0; i < members->count; i++) {
        const struct raft_member *member = &members->members[i];
        if (member->id == peers->config.id)
            continue;
        peer = find_peer(peers, member->id);
        if (!peer) {
            peer = hive_calloc(1, sizeof *peer);
            peer->id = member->id;
            peer->is_member = true;
            LIST_INSERT_HEAD(&peers->list, peer, link);
        }
        if (strcmp(peer->listed, member->address) != 0)
            use_address(peer, member->address);
        snprintf(peer->listed, sizeof peer->listed, "%s", member->address);
        if (strcmp(peer->located, peer->listed) == 0)
            peer->located[0] = '\0';
    }
    forget_former_peers(peers);
}

/* ---- sending ---- */

static void start_sending(struct peers *peers, struct peer *peer, const struct raft_message *message);

/* The connection to the peer, opened if necessary. NULL: the last attempt failed a moment ago. */
static struct connection *connection_to(struct peers *peers, struct peer *peer)
{
    if (!peer->connection && !peers->is_closing && hive_clock_monotonic_ms() >= peer->retry_ms)
        dial(peers, peer);
    return peer->connection;
}

void peers_connect(struct peers *peers)
{
    struct peer *peer;
    LIST_FOREACH(peer, &peers->list, link) {
        if (peer->is_member)
            connection_to(peers, peer);
    }
}

void peers_send(struct peers *peers, const struct raft_message *message)
{
    struct peer *peer = find_peer(peers, message->to);
    if (!peer)
        return;
    if (message->type == RAFT_INSTALL_SNAPSHOT) {
        start_sending(peers, peer, message);
        return;
    }
    struct connection *connection = connection_to(peers, peer);
    if (!connection)
        return;
    /* Not the heartbeats, which have no context. */
    bool must_keep_order = message->type == RAFT_APPEND_ENTRIES && message->context > 0;
    wire_encode(message, &peers->message);
    send_buffer(connection, must_keep_order ? STREAM_BULK : STREAM_URGENT);
}

void peers_flush(struct peers *peers)
{
    struct connection *connection;
    LIST_FOREACH(connection, &peers->connections, link) {
        stream_flush(connection->stream);
    }
}

/* ---- receiving: requests ---- */

static void *new_call(struct connection *connection, uint64_t context)
{
    struct call *call = hive_malloc(sizeof *call);
    *call = (struct call){.connection = connection, .context = context};
    connection->call_count++;
    return call;
}

/* Sends peers->message, unless the connection has closed. */
static void finish_call(struct call *call)
{
    struct connection *connection = call->connection;
    if (!connection->is_closed)
        send_buffer(connection, STREAM_URGENT);
    hive_buffer_clear(&connection->peers->message);
    connection->call_count--;
    release_connection(connection);
    free(call);
}

static void on_replied(enum queen_outcome outcome, const struct raft_message *reply, void *context)
{
    struct call *call = context;
    struct hive_buffer *message = &call->connection->peers->message;
    if (outcome == QUEEN_DONE)
        wire_encode(reply, message);
    else
        wire_encode_refusal(call->context, message);
    finish_call(call);
}

static void on_piece_taken(enum queen_outcome outcome, const struct snapshot_piece_reply *reply,
                           void *context)
{
    struct call *call = context;
    struct hive_buffer *message = &call->connection->peers->message;
    if (outcome == QUEEN_DONE)
        wire_encode_piece_reply(reply, call->context, message);
    else
        wire_encode_refusal(call->context, message);
    finish_call(call);
}

/* ---- receiving: replies ---- */

static void take_piece_reply(struct peers *peers, struct peer *peer, const struct wire_message *message);

/* Handles a request that the peer has rejected: its disk is too slow, its program lags, it cannot read an
 * entry, or it has halted. The Raft core is not informed, as if the reply had been lost. A peer with a slow
 * disk still has the entries, and the core checks that before it sends them again (raft/replication.c). */
static void take_refusal(struct peers *peers, struct peer *peer, const struct wire_message *message)
{
    if (message->raft.context >= PIECE_CONTEXT) {
        take_piece_reply(peers, peer, message);
        return;
    }
    /* With a slow disk, it refuses many messages a second and accepts others in between. */
    int64_t now_ms = hive_clock_monotonic_ms();
    if (now_ms >= peer->refusal_log_ms)
        hive_log_warning("peer refuses messages", LOG_S("peer", peer->address),
                         LOG_S("advice", "'hive status' and the log of that queen say why"));
    peer->refusal_log_ms = now_ms + REFUSAL_PAUSE_MS;
}

static bool take_reply(struct peers *peers, struct connection *connection, struct wire_message *message)
{
    struct peer *peer = find_peer(peers, connection->peer);
    if (!connection->is_dialled)
        return false; /* nothing was requested on this connection */
    if (!peer)
        return true;
    if (message->is_refused) {
        take_refusal(peers, peer, message);
        return true;
    }
    if (peer->is_down)
        hive_log_info("peer answers again", LOG_S("peer", peer->address));
    peer->is_down = peer->has_timed_out = false;
    if (message->raft.type == RAFT_INSTALL_SNAPSHOT_REPLY)
        take_piece_reply(peers, peer, message);
    else
        peers->config.owner->reply(peers->config.context, &message->raft);
    return true;
}

static bool on_received(void *context, const void *bytes, size_t size)
{
    struct connection *connection = context;
    struct peers *peers = connection->peers;
    struct wire_message *message = &peers->received;
    if (wire_decode(bytes, size, message))
        return false;
    message->raft.from = message->piece.from = connection->peer;
    message->raft.to = message->piece.to = peers->config.id;
    if (message->is_refused || raft_message_is_reply(&message->raft))
        return take_reply(peers, connection, message);
    if (connection->is_dialled)
        return false; /* a request must come on the sender's own connection */
    if (is_of_other_group(peers, connection->peer, connection->origin))
        return false; /* if it did not know its cluster when it connected, it does so the next time */
    if (connection->peer == peers->leader)
        peers->may_leader_have_ended = false;
    void *call = new_call(connection, message->raft.context);
    if (message->raft.type == RAFT_INSTALL_SNAPSHOT) {
        peers->snapshot_group = connection->origin.group;
        peers->snapshot_due_ms = hive_clock_monotonic_ms() + load_ms_of(&message->piece);
        peers->config.owner->piece(peers->config.context, &message->piece, on_piece_taken, call);
    } else {
        peers->config.owner->request(peers->config.context, &message->raft, on_replied, call);
    }
    return true;
}

/* ---- the life of a connection ---- */

static void on_opened(void *context)
{
    struct connection *connection = context;
    struct peer *peer = find_peer(connection->peers, connection->peer);
    if (!peer)
        return;
    connection->was_open = true;
    peer->has_other_token = false;
    peer->pause_ms = peer->retry_ms = 0;
    if (peer->id == connection->peers->leader)
        connection->peers->may_leader_have_ended = false;
}

static void stop_sending(struct peer *peer, const char *why);

/* A connection that this queen has opened has failed or closed. */
static void lose_connection(struct peers *peers, struct peer *peer, bool was_open, int code, const char *why)
{
    peer->connection = NULL;
    peer->attempt += !was_open;
    if (was_open || peer->pause_ms == 0)
        peer->pause_ms = FIRST_RETRY_MS;
    else
        peer->pause_ms = peer->pause_ms * 2 < LAST_RETRY_MS ? peer->pause_ms * 2 : LAST_RETRY_MS;
    peer->retry_ms = hive_clock_monotonic_ms() + peer->pause_ms;
    /* A peer that was down can return without a valid certificate, or behind a link that is too slow. This is
     * logged again, because it does not resolve itself. */
    bool is_first_timeout = code == -ETIMEDOUT && !peer->has_timed_out;
    bool is_new = !peer->is_down || (code == -EPROTO && !peer->is_stranger) || is_first_timeout;
    if (is_new && !was_open) {
        peer->has_timed_out |= is_first_timeout;
        peer->is_stranger = code == -EPROTO;
        hive_log_warning("peer does not answer", LOG_S("peer", peer->address), LOG_S("error", why));
        peer->is_down = true;
    }
    if (peer->sending.is_on)
        stop_sending(peer, why);
    if (code == -ECONNREFUSED && peers->may_leader_have_ended && peer->id == peers->leader) {
        peers->may_leader_have_ended = false;
        hive_log_info("the leader's process has ended", LOG_S("leader", peer->address));
        peers->config.owner->leader_ended(peers->config.context, peer->id);
    }
    bool is_located_next = *peer->located && strcmp(peer->address, peer->located) != 0;
    if (!was_open && !peer->connection)
        use_address(peer, is_located_next ? peer->located : peer->listed);
    peers->config.owner->unreachable(peers->config.context, peer->id);
}

static void on_closed(void *context, int code, const char *why)
{
    struct connection *connection = context;
    struct peers *peers = connection->peers;
    struct peer *peer = find_peer(peers, connection->peer);
    bool is_dialled = connection->is_dialled, was_open = connection->was_open;
    forget_connection(connection);
    if (!peer)
        return;
    peer->has_other_token = code == -EACCES;
    if (is_dialled)
        lose_connection(peers, peer, was_open, code, why);
    if (peer->id == peers->leader && (!is_dialled || was_open || peers->may_leader_have_ended))
        suspect_leader(peers, peer);
}

const char *peers_with_other_token(const struct peers *peers)
{
    struct peer *peer;
    /* A follower connects to its leader only, and would not notice that others have the right token now. */
    bool is_follower = peers->leader && peers->leader != peers->config.id;
    LIST_FOREACH(peer, &peers->list, link) {
        if (peer->is_member && peer->has_other_token && (!is_follower || peer->id == peers->leader))
            return peer->address;
    }
    return NULL;
}

/* ---- being dialled ---- */

/* A peer's request for a stream, until the server hands over its connection. */
struct visitor {
    LIST_ENTRY(visitor) link;
    /* NULL after peers_close. */
    struct peers *peers;
    raft_id peer;
    struct origin origin;
    char address[HIVE_ADDRESS_BYTES];
    char signature[HIVE_DIGEST_BYTES], key[HIVE_TOKEN_BYTES];
};

/* Without a token, everybody on this machine can connect. So that this does not use up all connections, the
 * oldest one is closed if there are too many. */
static void limit_strangers(struct peers *peers)
{
    struct connection *connection, *oldest = NULL;
    int count = 0;
    LIST_FOREACH(connection, &peers->connections, link) {
        const struct peer *peer = find_peer(peers, connection->peer);
        if (connection->is_dialled || (peer && peer->is_member))
            continue;
        count++;
        oldest = connection;
    }
    if (count > STRANGERS)
        close_connection(oldest);
}

static void on_upgraded(struct hive_upgrade *upgrade, int socket, const void *early, size_t bytes,
                        void *context)
{
    struct visitor *visitor = context;
    struct peers *peers = visitor->peers;
    (void)early;
    if (peers)
        LIST_REMOVE(visitor, link);
    if (upgrade && (!peers || bytes > 0)) { /* nothing may be sent before the answer */
        hive_upgrade_close(upgrade);
    } else if (upgrade) {
        struct connection *old, *connection;
        struct stream_config config;
        LIST_FOREACH(old, &peers->connections, link) {
            if (!old->is_dialled && old->peer == visitor->peer)
                break;
        }
        if (old)
            close_connection(old); /* the peer no longer uses it */
        connection = new_connection(peers, visitor->peer, visitor->address, &config);
        connection->origin = visitor->origin;
        memcpy(connection->key, visitor->key, sizeof connection->key);
        if (config.token)
            config.token = connection->key;
        connection->stream =
            stream_accept(&config, upgrade, socket, *visitor->signature ? visitor->signature : NULL);
        struct peer *peer = find_peer(peers, visitor->peer);
        if (peer) /* its process is running again: pauses between attempts start from the shortest */
            peer->pause_ms = peer->retry_ms = 0;
        limit_strangers(peers);
    }
    free(visitor);
}

/* 0 if there is none that makes sense. */
static raft_id read_id(const struct hive_request *request, const char *name)
{
    const char *text = hive_request_query(request, name);
    raft_id id = text && strspn(text, "0123456789") == strlen(text) ? strtoull(text, NULL, 10) : 0;
    return id <= RAFT_NUMBER_MAX ? id : 0;
}

static struct origin read_origin(const struct hive_request *request)
{
    const char *text = hive_request_query(request, "group");
    return (struct origin){.is_given = text, .group = text ? strtoull(text, NULL, 16) : 0};
}

void peers_accept(struct peers *peers, struct hive_request *request)
{
    raft_id from = read_id(request, "from"), to = read_id(request, "to");
    const char *signature = hive_request_signature(request);
    const char *address = hive_request_header(request, FAULTS_NODE_HEADER);
    if (!from || from == peers->config.id) {
        hive_request_reply_problem(request, 400, "bad-request", "from must be the id of another queen");
        return;
    }
    if (to != peers->config.id) {
        hive_request_reply_problem(request, 409, "another-queen",
                                   "this queen has the id %" PRIu64 ", and not %" PRIu64, peers->config.id,
                                   to);
        return;
    }
    if (is_of_other_group(peers, from, read_origin(request))) {
        hive_request_reply_problem(request, 409, "another-queen",
                                   "this queen has the log of another cluster");
        return;
    }
    if (peers->config.token && !signature) {
        hive_request_reply_problem(request, 403, "forbidden",
                                   "a stream needs a signed request: a bearer token is not enough");
        return;
    }
    const char *announced = hive_request_query(request, "address"); /* not before version 1.3.0 */
    if (announced)
        peers_locate(peers, from, announced);
    struct visitor *visitor = hive_calloc(1, sizeof *visitor);
    visitor->peers = peers;
    LIST_INSERT_HEAD(&peers->visitors, visitor, link);
    visitor->peer = from;
    visitor->origin = read_origin(request);
    snprintf(visitor->address, sizeof visitor->address, "%s", address ? address : "");
    snprintf(visitor->signature, sizeof visitor->signature, "%s", signature ? signature : "");
    snprintf(visitor->key, sizeof visitor->key, "%s", signature ? hive_request_key(request) : "");
    hive_request_upgrade(request, STREAM_PROTOCOL, on_upgraded, visitor);
}

/* ---- snapshots ---- */

/* A file is sent piece by piece. The first piece is empty: its reply says how much of this file the peer has,
 * so that a broken transfer is continued. A transfer ends with the peer's reply when the snapshot is
 * installed, or with `unreachable`. Then the Raft core requests another one. */

/* A read of the file for a peer. */
struct reading {
    struct peers *peers;
    raft_id peer;
    uint64_t offset;
};

static void on_part_read(const struct snapshot_part *part, void *context)
{
    struct reading reading = *(struct reading *)context;
    struct peers *peers = reading.peers;
    struct peer *peer = find_peer(peers, reading.peer);
    free(context);
    if (!peer || !peer->sending.is_on || peers->is_closing)
        return;
    struct connection *connection = connection_to(peers, peer);
    struct sending *sending = &peer->sending;
    if (part->snapshot && !connection) {
        sending->is_on = false; /* nothing was sent: the core repeats the request, without a delay */
        peers->config.owner->unreachable(peers->config.context, peer->id);
        return;
    }
    if (!part->snapshot) {
        stop_sending(peer, "there is no snapshot to send");
        peers->config.owner->unreachable(peers->config.context, peer->id);
        return;
    }
    struct snapshot_piece piece = {
        .term = sending->request.term,
        .last_included_index = part->snapshot->index,
        .last_included_term = part->snapshot->term,
        .file_bytes = part->file_bytes,
        .offset = reading.offset,
        .data = part->data,
        .bytes = part->bytes,
    };
    bool may_be_last = piece.bytes == 0 || piece.offset + piece.bytes >= piece.file_bytes;
    int64_t load_ms = load_ms_of(&piece);
    sending->file_bytes = part->file_bytes;
    sending->answer_due_ms = hive_clock_monotonic_ms() + (may_be_last ? load_ms : PEERS_PIECE_TIMEOUT_MS);
    wire_encode_piece(&piece, PIECE_CONTEXT + ++sending->serial, &peers->message);
    send_buffer(connection, STREAM_BULK);
}

static void read_part(struct peers *peers, struct peer *peer, size_t size)
{
    struct reading *reading = hive_malloc(sizeof *reading);
    *reading = (struct reading){.peers = peers, .peer = peer->id, .offset = peer->sending.offset};
    peer->sending.answer_due_ms = INT64_MAX;
    snapshots_read_part(peers->config.snapshots, peer->id, peer->sending.needed, peer->sending.offset, size,
                        on_part_read, reading);
}

static void start_sending(struct peers *peers, struct peer *peer, const struct raft_message *message)
{
    struct sending *sending = &peer->sending;
    int64_t now_ms = hive_clock_monotonic_ms();
    sending->request = *message;
    sending->request.install_snapshot.snapshot = NULL;
    if (sending->is_on && now_ms > sending->answer_due_ms)
        stop_sending(peer, "the answer to a piece has timed out");
    if (sending->is_on || now_ms < sending->retry_ms)
        return; /* the core repeats the request */
    sending->is_on = true;
    if (sending->needed != message->install_snapshot.snapshot->index)
        sending->reached = 0; /* another file */
    sending->needed = message->install_snapshot.snapshot->index;
    sending->offset = 0;
    hive_log_info("sending a snapshot", LOG_S("peer", peer->address));
    read_part(peers, peer, 0);
}

/* After a failure, the next attempt is delayed only if the last one made no progress. */
static void stop_sending(struct peer *peer, const char *why)
{
    struct sending *sending = &peer->sending;
    int64_t pause_ms = sending->pause_ms * 2;
    sending->is_on = false;
    if (sending->offset > sending->reached) {
        sending->reached = sending->offset;
        pause_ms = 0;
    } else if (pause_ms < FIRST_PAUSE_MS) {
        pause_ms = FIRST_PAUSE_MS;
    }
    sending->pause_ms = pause_ms < LAST_PAUSE_MS ? pause_ms : LAST_PAUSE_MS;
    sending->retry_ms = hive_clock_monotonic_ms() + sending->pause_ms;
    hive_log_info("sending a snapshot failed", LOG_S("peer", peer->address), LOG_S("error", why));
}

static void take_piece_reply(struct peers *peers, struct peer *peer, const struct wire_message *message)
{
    struct sending *sending = &peer->sending;
    const struct snapshot_piece_reply *answer = &message->piece_reply;
    if (!sending->is_on || message->raft.context != PIECE_CONTEXT + sending->serial)
        return; /* the reply to an earlier attempt */
    if (message->is_refused || answer->next_offset > sending->file_bytes) {
        stop_sending(peer, message->is_refused ? "refused" : "next_offset is beyond the end of the file");
        peers->config.owner->unreachable(peers->config.context, peer->id);
        return;
    }
    if (answer->match_index == 0 && answer->term <= sending->request.term) {
        sending->offset = answer->next_offset;
        read_part(peers, peer, HIVE_SNAPSHOT_CHUNK_BYTES);
        return;
    }
    struct raft_message reply = {
        .type = RAFT_INSTALL_SNAPSHOT_REPLY,
        .from = peer->id,
        .to = peers->config.id,
        .term = answer->term,
        .context = sending->request.context,
    };
    reply.install_snapshot_reply.match_index = answer->match_index;
    sending->is_on = false;
    sending->reached = 0;
    sending->pause_ms = sending->retry_ms = 0;
    hive_log_info("snapshot sent", LOG_S("peer", peer->address), LOG_N("index", answer->match_index));
    peers->config.owner->reply(peers->config.context, &reply);
}

/* ---- all of them ---- */

struct peers *peers_open(const struct peers_config *config)
{
    struct peers *peers = hive_calloc(1, sizeof *peers);
    peers->config = *config;
    uv_timer_init(config->loop, &peers->retry);
    peers->retry.data = peers;
    return peers;
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct peers *peers = timer->data;
    peers->is_timer_closed = true;
}

void peers_close(struct peers *peers)
{
    struct peer *peer;
    struct connection *connection;
    struct visitor *visitor;
    if (!peers)
        return;
    peers->is_closing = true;
    while ((visitor = LIST_FIRST(&peers->visitors))) {
        LIST_REMOVE(visitor, link);
        visitor->peers = NULL;
    }
    while ((connection = LIST_FIRST(&peers->connections)))
        close_connection(connection);
    while ((peer = LIST_FIRST(&peers->list)))
        remove_peer(peer);
    uv_close((uv_handle_t *)&peers->retry, on_timer_closed);
    while (!peers->is_timer_closed || peers->stream_count > 0)
        uv_run(peers->config.loop, UV_RUN_ONCE);
    wire_finish(&peers->received);
    hive_buffer_finish(&peers->message);
    free(peers);
}
