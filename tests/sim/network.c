/* A message is copied when it is sent, with its entries, into one block of memory. The sender gets an error
 * for some lost requests ("unreachable", as for a refused or broken connection), but not for all. */
#include "sim/network.h"

#include "hive/memory.h"
#include "sim/checks.h"
#include "sim/trace.h"

#define REFUSED_US (1 * MS)
#define NOTICED_US (500 * MS) /* the longest time until the error for a lost packet */

int64_t network_delay_us(struct world *world)
{
    return sim_random_skewed(&world->network_random, world->config.delay_min_us, world->delay_max_us);
}

int64_t network_link_delay_us(struct world *world, unsigned from, unsigned to)
{
    return network_delay_us(world) + world->lasting_delay_us[from][to];
}

bool network_passes(struct world *world, unsigned from, unsigned to)
{
    return !world->cut[from][to] && !sim_random_chance(&world->network_random, world->drop_per_mille);
}

static struct packet *packet_copy(struct world *world, const struct raft_message *message)
{
    size_t count = message->type == RAFT_APPEND_ENTRIES ? message->append_entries.entry_count : 0;
    size_t bytes = count * sizeof(struct raft_entry);
    for (size_t i = 0; i < count; i++)
        bytes += message->append_entries.entries[i].bytes;
    struct packet *packet = hive_malloc(sizeof *packet + bytes);
    packet->users = 0;
    packet->message = *message;
    struct raft_entry *entries = (struct raft_entry *)(packet + 1);
    char *data = (char *)(entries + count);
    for (size_t i = 0; i < count; i++) {
        entries[i] = message->append_entries.entries[i];
        if (entries[i].bytes > 0)
            memcpy(data, entries[i].data, entries[i].bytes);
        entries[i].data = data;
        data += entries[i].bytes;
    }
    if (message->type == RAFT_APPEND_ENTRIES)
        packet->message.append_entries.entries = entries;
    LIST_INSERT_HEAD(&world->packets, packet, link);
    return packet;
}

static void packet_free(struct packet *packet)
{
    if (--packet->users > 0)
        return;
    LIST_REMOVE(packet, link);
    free(packet);
}

/* ---- delivery ---- */

static void report_unreachable(struct world *world, unsigned number, uint64_t peer, void *argument)
{
    (void)argument;
    struct node *node = &world->nodes[number];
    if (!node->peers)
        return;
    node->peers->config.owner->unreachable(node->peers->config.context, peer);
    loop_continue(node);
}

void network_report_unreachable(struct world *world, unsigned to, uint64_t process, raft_id peer,
                                int64_t after_us)
{
    struct sim_event event = {.at_us = world->now_us + after_us,
                              .run = report_unreachable,
                              .number = peer,
                              .process = process,
                              .node = to};
    sim_events_add(&world->events, &event);
}

struct rpc *network_new_rpc(struct node *node, unsigned from, uint64_t from_process)
{
    struct rpc *rpc = hive_malloc(sizeof *rpc);
    *rpc = (struct rpc){.node = node, .from = from, .from_process = from_process};
    LIST_INSERT_HEAD(&node->rpcs, rpc, link);
    return rpc;
}

static peers_reply_done on_replied;

static void deliver_request(struct world *world, struct packet *packet)
{
    struct node *node = &world->nodes[packet->to];
    if (!node->peers || node->id != packet->message.to) {
        if (!world->cut[packet->to][packet->from])
            network_report_unreachable(world, packet->from, packet->sender_process, packet->message.to,
                                       REFUSED_US);
        return;
    }
    const struct peers_config *config = &node->peers->config;
    config->owner->request(config->context, &packet->message, on_replied,
                           network_new_rpc(node, packet->from, packet->sender_process));
    loop_continue(node);
}

static bool is_reply(const struct raft_message *message)
{
    return message->type == RAFT_REQUEST_VOTE_REPLY || message->type == RAFT_APPEND_ENTRIES_REPLY ||
           message->type == RAFT_INSTALL_SNAPSHOT_REPLY || message->type == RAFT_TIMEOUT_NOW_REPLY;
}

static void arrive(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    struct packet *packet = argument;
    struct node *node = &world->nodes[number];
    trace_message(world, packet, "arrives");
    if (world->witness)
        world->witness->packet(world, packet, true);
    if (!is_reply(&packet->message)) {
        deliver_request(world, packet);
    } else if (node->peers && node->process == packet->sender_process) {
        const struct peers_config *config = &node->peers->config;
        config->owner->reply(config->context, &packet->message);
        loop_continue(node);
    }
    packet_free(packet);
}

static void schedule_arrival(struct world *world, struct packet *packet)
{
    struct sim_event event = {
        .at_us =
            world->now_us + network_link_delay_us(world, packet->from, packet->to) + world->slow_motion_us,
        .run = arrive,
        .argument = packet,
        .node = packet->to,
    };
    /* Packets on one connection arrive in order, but there can be several connections. */
    if (!sim_random_chance(&world->network_random, world->config.reorder_per_mille)) {
        int64_t *last_us = &world->last_arrival_us[packet->from][packet->to];
        event.at_us = *last_us = event.at_us > *last_us ? event.at_us : *last_us;
    }
    packet->users++;
    sim_events_add(&world->events, &event);
}

static void send_packet(struct world *world, struct packet *packet)
{
    world->coverage.counts[COVER_PACKETS]++;
    world->requests[packet->from][packet->to] += !is_reply(&packet->message);
    const struct node *receiver = &world->nodes[packet->to];
    bool is_intact = world->now_us > world->broken_until_us[packet->from][packet->to];
    if (packet->message.type == RAFT_APPEND_ENTRIES && receiver->state == NODE_UP)
        entry_traffic_add(&world->entry_traffic[packet->from][packet->to], &packet->message.append_entries,
                          replica_raft(receiver->replica), is_intact);
    trace_message(world, packet, "leaves");
    if (!network_passes(world, packet->from, packet->to)) {
        world->coverage.counts[COVER_PACKETS_LOST]++;
        world->broken_until_us[packet->from][packet->to] = world->now_us + NOTICED_US;
        world->broken_until_us[packet->to][packet->from] = world->now_us + NOTICED_US;
        /* The sender of the request may get an error, whether the request or the reply was lost. */
        unsigned asker = is_reply(&packet->message) ? packet->to : packet->from;
        raft_id asked = is_reply(&packet->message) ? packet->message.from : packet->message.to;
        if (sim_random_chance(&world->network_random, world->config.noticed_per_mille))
            network_report_unreachable(world, asker, packet->sender_process, asked,
                                       sim_random_skewed(&world->network_random, REFUSED_US, NOTICED_US));
        packet->users++;
        packet_free(packet);
        return;
    }
    schedule_arrival(world, packet);
    if (sim_random_chance(&world->network_random, world->is_healed ? 0 : world->config.duplicate_per_mille)) {
        world->coverage.counts[COVER_PACKETS_DOUBLED]++;
        schedule_arrival(world, packet);
    }
}

/* ---- sending (io/peers.h) ---- */

struct peers *peers_open(const struct peers_config *config)
{
    struct peers *peers = hive_calloc(1, sizeof *peers);
    peers->config = *config;
    peers->node = config->loop->data;
    STAILQ_INIT(&peers->unsent);
    return peers->node->peers = peers;
}

void peers_set_members(struct peers *peers, const struct raft_configuration *members)
{
    (void)peers; /* the simulated network finds every node by its id */
    (void)members;
}

void peers_set_leader(struct peers *peers, raft_id leader)
{
    peers->leader = leader;
}

static void queue(struct peers *peers, const struct raft_message *message, unsigned to, uint64_t process)
{
    struct packet *packet = packet_copy(peers->node->world, message);
    packet->from = peers->node->number;
    packet->to = to;
    packet->sender_process = process;
    STAILQ_INSERT_TAIL(&peers->unsent, packet, next);
    if (peers->node->world->witness)
        peers->node->world->witness->packet(peers->node->world, packet, false);
}

void peers_send(struct peers *peers, const struct raft_message *message)
{
    struct node *node = peers->node;
    const struct node *to = world_node_of(node->world, message->to);
    if (!to || to == node)
        world_fail(node->world, "%s sends a message to %llu, which is not another node", node->address,
                   (unsigned long long)message->to);
    if (message->type == RAFT_INSTALL_SNAPSHOT)
        stream_begin(peers, message);
    else
        queue(peers, message, to->number, node->process);
}

const char *peers_with_other_token(const struct peers *peers)
{
    (void)peers;
    return NULL;
}

void peers_flush(struct peers *peers)
{
    struct packet *packet;
    while ((packet = STAILQ_FIRST(&peers->unsent))) {
        STAILQ_REMOVE_HEAD(&peers->unsent, next);
        if (!peers->node->is_crashing) /* otherwise network_destroy frees it */
            send_packet(peers->node->world, packet);
    }
}

static void on_replied(enum queen_outcome outcome, const struct raft_message *reply, void *context)
{
    struct rpc *rpc = context;
    struct node *node = rpc->node;
    LIST_REMOVE(rpc, link);
    /* As in io/peers.c, a refusal is a lost reply. network_process_ended reports a crash. */
    if (outcome == QUEEN_DONE && !node->is_crashing)
        queue(node->peers, reply, rpc->from, rpc->from_process);
    free(rpc);
}

void peers_accept(struct peers *peers, struct hive_request *request)
{
    (void)peers;
    (void)request;
}

void hive_request_reply_problem(struct hive_request *request, unsigned status, const char *type,
                                const char *detail, ...)
{
    (void)request; /* there are no HTTP requests */
    (void)status;
    (void)type;
    (void)detail;
}

void peers_close(struct peers *peers)
{
    peers_flush(peers);
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        if (peers->streams[i])
            stream_end(peers->streams[i], true);
    }
    peers->node->peers = NULL;
    free(peers);
}

/* ---- ends of processes ---- */

static void report_leader_gone(struct world *world, unsigned number, uint64_t peer, void *argument)
{
    (void)argument;
    struct node *node = &world->nodes[number];
    const struct node *gone = world_node_of(world, peer);
    /* A new connection is refused only if no process listens on the port. */
    bool is_back = gone->peers && gone->id == peer;
    if (is_back || !node->peers || peer != node->peers->leader || !node->peers->config.detects_leader_end)
        return;
    world->coverage.counts[COVER_LEADERS_GONE]++;
    node->peers->config.owner->leader_ended(node->peers->config.context, peer);
    loop_continue(node);
}

void network_process_ended(struct node *node, bool is_seen)
{
    struct world *world = node->world;
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        struct node *other = &world->nodes[i];
        if (other->peers && other->peers->streams[node->number])
            stream_end(other->peers->streams[node->number], true);
        if (!is_seen || other->state != NODE_UP || other == node || world->cut[node->number][i] ||
            world->cut[i][node->number])
            continue;
        struct sim_event event = {
            .at_us = world->now_us + network_delay_us(world),
            .run = report_leader_gone,
            .number = node->id,
            .process = other->process,
            .node = i,
        };
        sim_events_add(&world->events, &event);
    }
}

void network_destroy(struct world *world)
{
    struct packet *packet;
    while ((packet = LIST_FIRST(&world->packets))) {
        LIST_REMOVE(packet, link);
        free(packet);
    }
}
