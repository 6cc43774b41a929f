/* Generates the load on a cluster, and publishes its figures. Only the event loop's thread may call this
 * module. */
#ifndef DAEMON_TRAFFIC_H
#define DAEMON_TRAFFIC_H

#include "daemon/nodes.h"

/* The state of the load. It starts zeroed. */
struct traffic {
    struct writer *writer; /* owned; NULL while there is no load */
    int64_t rate, publish_ms;
};

/* Sends the writes that are due at the rate `nodes->load_rate`, and updates the file with the figures.
 * Returns the time at which to call again. A call while the cluster is ending frees everything that `traffic`
 * owns. */
int64_t traffic_turn(struct traffic *traffic, struct nodes *nodes, int64_t now_ms);

#endif
