/* In a cluster that keeps its data, programs get their whole grace period. So the launcher does not kill a
 * stopping drone for as long as that drone reports running programs. */
#ifndef DAEMON_GRACE_H
#define DAEMON_GRACE_H

#include "daemon/nodes.h"

/* Polls the drones that are stopping, and postpones the kill of those that still run programs. Returns the
 * time at which to call this function again. */
int64_t grace_poll(struct nodes *nodes, int64_t now_ms);

/* Stops polling the node, and cancels a pending request. Call this when the node's process has ended. */
void grace_end(struct node *node);

#endif
