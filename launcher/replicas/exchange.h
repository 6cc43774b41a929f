/* Carries messages between the nodes of a cluster of replicas, over Unix sockets in the current directory. A
 * message for a node that is down is dropped. The overview is in network.c. */
#ifndef REPLICAS_EXCHANGE_H
#define REPLICAS_EXCHANGE_H

#include "replicas/channel.h"
#include "replicas/network.h"

/* The connections of one node to the others. They last as long as the process. */
struct exchange {
    struct network *network;
    int self, count, listener;
    uv_poll_t poll;
    struct channel *outgoing[HIVE_QUEENS], *incoming[2 * HIVE_QUEENS];
};

/* Listens on this node's socket, and passes the messages of other nodes to the exchange's network. Set
 * `network`, `self` and `count` first. Returns 0, or a negative errno and a message. */
int exchange_open(struct exchange *exchange, uv_loop_t *loop, struct hive_error *error);
void exchange_send(struct exchange *exchange, int to, const char *data, size_t bytes);

#endif
