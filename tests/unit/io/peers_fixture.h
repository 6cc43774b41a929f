/* Up to three queens on one loop, as far as peers.h goes: each has a real HTTP server with GET /stream, a
 * store with snapshots, and answers all requests. */
#ifndef TESTS_QUEEN_PEERS_FIXTURE_H
#define TESTS_QUEEN_PEERS_FIXTURE_H

#include "faults/faults.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "io/peers.h"
#include "lib/captured_log.h"
#include "lib/serve.h"
#include "lib/unit.h"
#include "unit/io/snapshots_fixture.h"

#define TOKEN "5ecre7"

struct node {
    raft_id id;
    /* Not 0: its directory was emptied, so that it has this id now. */
    raft_id new_id;
    uint16_t port;
    char address[HIVE_ADDRESS_BYTES];
    const char *token;
    bool detects_leader_end, refuses;
    struct faults *faults;
    struct hive_server *server;
    struct peers *peers;
    struct snapshot_side side;
    /* What was received: the contexts of requests in their order, with and without entries. */
    uint64_t batches, votes, heartbeats;
    size_t data_bytes;
    /* Pieces of snapshots that had data. */
    int pieces;
    uint64_t piece_bytes;
    /* What was reported. */
    int replies, unreachable, leader_ends;
    raft_id ended;
    raft_index match;
};

static struct node nodes[3];
static struct raft_configuration members;
/* Sends what is queued in each turn of the loop, as a queen does. */
static uv_prepare_t flusher;
/* See start_heartbeats. */
static uv_timer_t heart;
static struct node *heart_from, *heart_to;
static raft_index needed_snapshot;

/* ---- the owner ---- */

/* The data of the entry in batch `number`: any size up to 1 MB and more, and every byte. */
static void make_data(uint64_t number, struct hive_buffer *data)
{
    size_t bytes = number % 10 == 9 ? (size_t)1200 * 1000 : (size_t)(number * 997 % 70000);
    uint8_t *at = hive_buffer_reserve(data, bytes);
    for (size_t i = 0; i < bytes; i++)
        at[i] = (uint8_t)(i + number);
    data->size = bytes;
}

static void take_batch(struct node *node, const struct raft_message *request)
{
    const struct raft_entry *entry = request->append_entries.entries;
    struct hive_buffer expected = {0};
    make_data(node->batches, &expected);
    assert_int_equal(request->append_entries.entry_count, 1);
    assert_int_equal(entry->bytes, expected.size);
    if (expected.size > 0)
        assert_memory_equal(entry->data, expected.data, expected.size);
    hive_buffer_finish(&expected);
    assert_int_equal(request->context, node->batches++);
    node->data_bytes += entry->bytes;
}

static void on_request(void *context, const struct raft_message *request, peers_reply_done *done,
                       void *done_context)
{
    struct node *node = context;
    struct raft_message reply = {
        .type = RAFT_REQUEST_VOTE_REPLY, .from = node->id, .to = request->from, .context = request->context};
    assert_int_equal(request->to, node->id);
    if (request->type == RAFT_REQUEST_VOTE) {
        assert_int_equal(request->context, node->votes++);
    } else {
        reply.type = RAFT_APPEND_ENTRIES_REPLY;
        if (request->append_entries.entry_count > 0)
            take_batch(node, request);
        else
            node->heartbeats++;
    }
    done(node->refuses ? QUEEN_DISCARDED : QUEEN_DONE, node->refuses ? NULL : &reply, done_context);
}

static void on_piece(void *context, const struct snapshot_piece *piece, snapshot_piece_done *done,
                     void *done_context)
{
    struct node *node = context;
    node->pieces += piece->bytes > 0;
    node->piece_bytes += piece->bytes;
    snapshots_take_piece(node->side.snapshots, piece, done, done_context);
}

static void on_reply(void *context, const struct raft_message *reply)
{
    struct node *node = context;
    node->replies++;
    if (reply->type == RAFT_INSTALL_SNAPSHOT_REPLY)
        node->match = reply->install_snapshot_reply.match_index;
}

static void on_unreachable(void *context, raft_id peer)
{
    assert_non_null(raft_configuration_find(&members, peer));
    ((struct node *)context)->unreachable++;
}

static uint64_t get_group(void *context, bool must_be_certain)
{
    (void)context, (void)must_be_certain;
    return 0;
}

static void on_leader_ended(void *context, raft_id leader)
{
    struct node *node = context;
    node->leader_ends++;
    node->ended = leader;
}

static const struct peers_owner owner = {
    .request = on_request,
    .piece = on_piece,
    .reply = on_reply,
    .unreachable = on_unreachable,
    .leader_ended = on_leader_ended,
    .group = get_group,
};

/* ---- nodes ---- */

static void handle_stream(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (node->peers)
        peers_accept(node->peers, request);
    else
        hive_request_reply_problem(request, 503, "stopping", "this queen is stopping");
}

static const struct hive_route routes[] = {
    {"GET", "/stream", handle_stream, HIVE_ACCESS_TOKEN, 0, "connects queens"},
    {0},
};

static void flush_all(uv_prepare_t *prepare)
{
    (void)prepare;
    for (size_t i = 0; i < 3; i++)
        if (nodes[i].peers)
            peers_flush(nodes[i].peers);
}

static void open_peers(struct node *node)
{
    node->peers = peers_open(&(struct peers_config){.loop = &test_loop,
                                                    .id = node->new_id ? node->new_id : node->id,
                                                    .address = node->address,
                                                    .token = node->token,
                                                    .faults = node->faults,
                                                    .snapshots = node->side.snapshots,
                                                    .owner = &owner,
                                                    .context = node,
                                                    .timeout_ms = 15000,
                                                    .detects_leader_end = node->detects_leader_end});
    peers_set_members(node->peers, &members);
}

static void close_peers(struct node *node)
{
    struct peers *peers = node->peers;
    node->peers = NULL;
    peers_close(peers);
}

/* With snapshots, which must be closed first. */
static void restart_peers(struct node *node)
{
    close_snapshots(&node->side);
    close_peers(node);
    restart_side(&node->side);
    open_peers(node);
}

static void open_node(struct node *node)
{
    node->server = serve_on_loop(&test_loop, node->port, routes, node, node->token);
    node->port = hive_server_port(node->server);
    snprintf(node->address, sizeof node->address, "127.0.0.1:%d", node->port);
}

/* As if its process had ended. */
static void close_node(struct node *node)
{
    close_peers(node);
    if (node->server)
        hive_server_destroy(node->server);
    node->server = NULL;
}

static void set_up_nodes(const char *token)
{
    hive_log_configure(HIVE_LOG_ERROR, HIVE_LOG_TEXT);
    loop_open();
    uv_timer_init(&test_loop, &heart);
    uv_prepare_init(&test_loop, &flusher);
    uv_prepare_start(&flusher, flush_all);
    needed_snapshot = 0;
    members = (struct raft_configuration){.count = 3};
    for (size_t i = 0; i < 3; i++) {
        nodes[i] = (struct node){.id = i + 1, .token = token, .detects_leader_end = true};
        create_side(&nodes[i].side);
        open_node(&nodes[i]);
        nodes[i].faults = faults_create(nodes[i].address, true);
        members.members[i] = (struct raft_member){.id = i + 1, .kind = RAFT_MEMBER_VOTER};
        memcpy(members.members[i].address, nodes[i].address, HIVE_ADDRESS_BYTES);
    }
    for (size_t i = 0; i < 3; i++)
        open_peers(&nodes[i]);
}

BEFORE_EACH
{
    set_up_nodes(NULL);
}

AFTER_EACH
{
    captured_log_stop();
    uv_close((uv_handle_t *)&heart, NULL);
    uv_close((uv_handle_t *)&flusher, NULL);
    for (size_t i = 0; i < 3; i++) {
        close_snapshots(&nodes[i].side);
        close_node(&nodes[i]);
        remove_side(&nodes[i].side);
        faults_destroy(nodes[i].faults);
    }
    loop_close();
}

/* ---- messages ---- */

/* Batch number `number`, with one entry. */
static void send_batch(struct node *from, const struct node *to, uint64_t number)
{
    struct hive_buffer data = {0};
    make_data(number, &data);
    struct raft_entry entry = {
        .index = 1, .term = 1, .type = RAFT_ENTRY_COMMAND, .data = data.data, .bytes = data.size};
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES, .to = to->id, .term = 1, .context = number};
    message.append_entries.entries = &entry;
    message.append_entries.entry_count = 1;
    peers_send(from->peers, &message);
    hive_buffer_finish(&data);
}

static void send_heartbeat(struct node *from, const struct node *to)
{
    peers_send(from->peers, &(struct raft_message){.type = RAFT_APPEND_ENTRIES, .to = to->id, .term = 1});
}

static void send_vote_request(struct node *from, const struct node *to, uint64_t number)
{
    peers_send(from->peers,
               &(struct raft_message){.type = RAFT_REQUEST_VOTE, .to = to->id, .term = 1, .context = number});
}

/* The newest snapshot, which must be at `needed` or later. */
static void send_snapshot(struct node *from, const struct node *to, raft_index needed)
{
    struct raft_snapshot snapshot = {.index = needed, .term = 3};
    struct raft_message message = {.type = RAFT_INSTALL_SNAPSHOT, .to = to->id, .term = 9, .context = 5};
    message.install_snapshot.snapshot = &snapshot;
    peers_send(from->peers, &message);
}

static void on_heartbeat_due(uv_timer_t *timer)
{
    (void)timer;
    send_heartbeat(heart_from, heart_to);
    if (needed_snapshot > 0)
        send_snapshot(heart_from, heart_to, needed_snapshot);
}

/* Sends heartbeats (and snapshots, if needed_snapshot is set) every few milliseconds, as a leader does, until
 * stop_heartbeats. */
static void start_heartbeats(struct node *from, struct node *to)
{
    heart_from = from;
    heart_to = to;
    uv_timer_start(&heart, on_heartbeat_due, 0, 5);
}

static void stop_heartbeats(void)
{
    uv_timer_stop(&heart);
}

/* The first messages to a peer that was not reachable are lost. */
static void await_answer(struct node *from, struct node *to)
{
    int replies = from->replies;
    start_heartbeats(from, to);
    LOOP_UNTIL(from->replies > replies);
    stop_heartbeats();
}

/* A rule for what `from` sends to `to`: "\"cut\":true". */
static void set_faults(struct node *from, const struct node *to, const char *rule)
{
    char text[HIVE_ADDRESS_BYTES + 128];
    struct hive_error error;
    snprintf(text, sizeof text, "{\"rules\":[{\"to\":\"%s\",%s}]}", to->address, rule);
    if (faults_set(from->faults, text, strlen(text), &(struct faults_pace){0}, &error))
        fail_msg("%s", error.message);
}

#endif
