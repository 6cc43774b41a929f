/* In a cluster that keeps its data, programs get their whole grace period. So a drone that was told to stop
 * is not killed for as long as it reports programs. */
#ifndef DAEMON_GRACE_H
#define DAEMON_GRACE_H

#include "daemon/nodes.h"

/* Polls the drones that are stopping, and extends their time. Returns when to call again. */
int64_t grace_poll(struct nodes *nodes, int64_t now_ms);

/* Call it when the node's process has ended. */
void grace_end(struct node *node);

#endif
