/* A leader sends a snapshot to a follower in pieces, as in io/peers.c. The first piece is empty. The reply
 * to each piece has the size that the receiver has so far, so that an interrupted transfer continues
 * there. */
#include "hive/memory.h"
#include "sim/network.h"
#include "sim/trace.h"

/* A sender waits this long for a reply, so that a short run has several attempts. Under lasting faults, it
 * waits as long as a real queen. */
#define ANSWER_US (3000 * MS)

struct stream {
    uint64_t number;
    struct peers *peers;
    unsigned to;
    raft_id to_id;
    /* The request of the Raft core, without its snapshot. */
    struct raft_message request;
    raft_index needed;
    uint64_t offset;
    /* Number of pieces so far. */
    uint64_t pieces;
    /* When the last piece was sent, and how long a real queen waits for its reply. */
    int64_t sent_us, timeout_ms;
};

/* A piece in transit. Its data follow. */
struct piece {
    struct snapshot_piece piece;
    unsigned from;
    uint64_t from_process;
};

/* Events refer to a transfer by its number, since it may have ended when they run. */
static struct stream *find(struct world *world, uint64_t number)
{
    for (unsigned from = 1; from <= SIM_NODES; from++) {
        for (unsigned to = 1; world->nodes[from].peers && to <= SIM_NODES; to++) {
            struct stream *stream = world->nodes[from].peers->streams[to];
            if (stream && stream->number == number)
                return stream;
        }
    }
    return NULL;
}

void stream_end(struct stream *stream, bool is_broken)
{
    struct node *node = stream->peers->node;
    struct world *world = node->world;
    stream->peers->streams[stream->to] = NULL;
    trace_event(world, node, "snapshot transfer to %s %s", world->nodes[stream->to].address,
                is_broken ? "fails" : "ends");
    if (is_broken) {
        world->coverage.counts[COVER_STREAMS_BROKEN]++;
        network_report_unreachable(world, node->number, node->process, stream->to_id,
                                   network_delay_us(world));
    }
    free(stream);
}

static void add_event(struct world *world, int64_t after_us, unsigned node, sim_run *run, uint64_t number,
                      void *argument)
{
    struct sim_event event = {
        .at_us = world->now_us + after_us,
        .run = run,
        .number = number,
        .argument = argument,
        .node = node,
        .owns_argument = true,
    };
    sim_events_add(&world->events, &event);
}

static sim_run give_up;

static void await_answer(struct world *world, const struct stream *stream)
{
    struct sim_event late = {
        .at_us = world->now_us + ANSWER_US,
        .run = give_up,
        .number = stream->number,
        .argument = (void *)(uintptr_t)stream->pieces,
    };
    sim_events_add(&world->events, &late);
}

static void give_up(struct world *world, unsigned number, uint64_t stream_number, void *pieces)
{
    (void)number;
    struct stream *stream = find(world, stream_number);
    if (!stream || stream->pieces != (uint64_t)(uintptr_t)pieces)
        return;
    int64_t waited_ms = (world->now_us - stream->sent_us) / MS;
    if (world->faulty_nodes && waited_ms < stream->timeout_ms) {
        await_answer(world, stream);
        return;
    }
    world->nodes[stream->to].has_missed_longest_timeout |= waited_ms >= PEERS_LAST_TIMEOUT_MS;
    stream_end(stream, true);
}

/* ---- the sender ---- */

static snapshot_part_done on_read;

static void read_part(struct stream *stream, size_t size)
{
    snapshots_read_part(stream->peers->config.snapshots, stream->to_id, stream->needed, stream->offset, size,
                        on_read, (void *)(uintptr_t)stream->number);
}

static sim_run arrive;

static void on_read(const struct snapshot_part *part, void *number)
{
    struct node *node = loop_node();
    struct world *world = node->world;
    struct stream *stream = find(world, (uint64_t)(uintptr_t)number);
    if (!stream)
        return;
    if (!part->snapshot) {
        stream_end(stream, true);
        return;
    }
    struct piece *piece = hive_calloc(1, sizeof *piece + part->bytes);
    piece->from_process = node->process;
    piece->from = node->number;
    piece->piece = (struct snapshot_piece){
        .from = node->id,
        .to = stream->to_id,
        .term = stream->request.term,
        .last_included_index = part->snapshot->index,
        .last_included_term = part->snapshot->term,
        .file_bytes = part->file_bytes,
        .offset = stream->offset,
        .data = piece + 1,
        .bytes = part->bytes,
    };
    if (part->bytes > 0)
        memcpy(piece + 1, part->data, part->bytes);
    stream->pieces++;
    world->requests[node->number][stream->to]++;
    world->nodes[stream->to].snapshot_bytes = part->file_bytes;
    if (network_passes(world, node->number, stream->to))
        add_event(world, network_link_delay_us(world, node->number, stream->to), stream->to, arrive,
                  stream->number, piece);
    else
        free(piece);
    bool may_be_last = part->bytes == 0 || stream->offset + part->bytes >= part->file_bytes;
    stream->timeout_ms = may_be_last ? PEERS_LAST_TIMEOUT_MS : PEERS_PIECE_TIMEOUT_MS;
    stream->sent_us = world->now_us;
    await_answer(world, stream);
}

static void on_answer(struct world *world, unsigned number, uint64_t stream_number, void *argument)
{
    struct snapshot_piece_reply answer = *(struct snapshot_piece_reply *)argument;
    struct stream *stream = find(world, stream_number);
    struct node *node = &world->nodes[number];
    free(argument);
    if (!stream)
        return;
    if (answer.match_index == 0 && answer.term <= stream->request.term) {
        world->coverage.counts[COVER_STREAMS_RESUMED] += stream->pieces == 1 && answer.next_offset > 0;
        stream->offset = answer.next_offset;
        read_part(stream, world->config.chunk_bytes);
    } else {
        struct raft_message reply = {
            .type = RAFT_INSTALL_SNAPSHOT_REPLY,
            .from = stream->to_id,
            .to = node->id,
            .term = answer.term,
            .context = stream->request.context,
            .install_snapshot_reply = {.match_index = answer.match_index},
        };
        stream_end(stream, false);
        node->peers->config.owner->reply(node->peers->config.context, &reply);
    }
    loop_continue(node);
}

void stream_begin(struct peers *peers, const struct raft_message *message)
{
    struct world *world = peers->node->world;
    const struct node *to = world_node_of(world, message->to);
    struct stream *stream = peers->streams[to->number];
    if (stream) {
        stream->request = *message; /* the reply will answer the newer request */
        stream->request.install_snapshot.snapshot = NULL;
        return;
    }
    stream = hive_malloc(sizeof *stream);
    *stream = (struct stream){
        .number = ++world->stream_count,
        .peers = peers,
        .to = to->number,
        .to_id = message->to,
        .request = *message,
        .needed = message->install_snapshot.snapshot->index,
    };
    stream->request.install_snapshot.snapshot = NULL;
    peers->streams[to->number] = stream;
    trace_event(world, peers->node, "sends its snapshot at %llu to %s", (unsigned long long)stream->needed,
                to->address);
    read_part(stream, 0);
}

/* ---- the receiver ---- */

static void on_taken(enum queen_outcome outcome, const struct snapshot_piece_reply *reply, void *context)
{
    struct rpc rpc = *(struct rpc *)context;
    struct world *world = rpc.node->world;
    struct stream *stream = find(world, rpc.stream);
    LIST_REMOVE((struct rpc *)context, link);
    free(context);
    if (rpc.node->is_crashing || !stream)
        return;
    if (outcome != QUEEN_DONE)
        stream_end(stream, true);
    else if (network_passes(world, rpc.node->number, rpc.from)) /* otherwise give_up ends the transfer */
        add_event(world, network_link_delay_us(world, rpc.node->number, rpc.from), rpc.from, on_answer,
                  rpc.stream, hive_memdup(reply, sizeof *reply));
}

static void arrive(struct world *world, unsigned number, uint64_t stream_number, void *argument)
{
    struct piece *piece = argument;
    struct node *node = &world->nodes[number];
    struct stream *stream = find(world, stream_number);
    if (node->peers && node->id == piece->piece.to) {
        const struct peers_config *config = &node->peers->config;
        struct rpc *rpc = network_new_rpc(node, piece->from, piece->from_process);
        rpc->stream = stream_number;
        config->owner->piece(config->context, &piece->piece, on_taken, rpc);
        loop_continue(node);
    } else if (stream) {
        stream_end(stream, true);
    }
    free(piece);
}
