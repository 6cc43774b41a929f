/* The network between queens (io/peers.h). Packets are delayed, lost, duplicated and reordered. Links can
 * be cut in one or both directions. Snapshots are sent in pieces, and an interrupted transfer continues. */
#ifndef SIM_NETWORK_H
#define SIM_NETWORK_H

#include "io/peers.h"
#include "sim/world.h"

/* A message in transit. It has a reference count, since it may be delivered twice. */
struct packet {
    LIST_ENTRY(packet) link;
    /* The next one that its sender flushes. */
    STAILQ_ENTRY(packet) next;
    unsigned users;
    unsigned from, to;
    /* A reply is dropped if the process that sent the request has ended. */
    uint64_t sender_process;
    struct raft_message message;
};

struct peers {
    struct peers_config config;
    struct node *node;
    raft_id leader;
    STAILQ_HEAD(, packet) unsent;
    /* Snapshots that it sends, by receiver. */
    struct stream *streams[SIM_NODES + 1];
};

/* Where the reply to a request goes. */
struct rpc {
    LIST_ENTRY(rpc) link;
    struct node *node;
    unsigned from;
    uint64_t from_process;
    /* Number of the transfer, if the request is a piece of a snapshot. */
    uint64_t stream;
};

struct rpc *network_new_rpc(struct node *node, unsigned from, uint64_t from_process);
/* A process ended, and its connections with it. `is_seen`: the others see them close. They do not if the
 * machine lost power. */
void network_process_ended(struct node *node, bool is_seen);
void network_destroy(struct world *world);
/* Tells the process `process` of node `to` that a message to `peer` was not delivered. */
void network_report_unreachable(struct world *world, unsigned to, uint64_t process, raft_id peer,
                                int64_t after_us);

/* False: the link is cut, or a packet is lost by chance. */
bool network_passes(struct world *world, unsigned from, unsigned to);
int64_t network_delay_us(struct world *world);
/* The delay of a packet between two queens, with that of a lasting fault. */
int64_t network_link_delay_us(struct world *world, unsigned from, unsigned to);

/* Snapshot transfers (stream.c). */
void stream_begin(struct peers *peers, const struct raft_message *message);
void stream_end(struct stream *stream, bool is_broken);

#endif
