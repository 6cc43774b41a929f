/* Runs the load of a cluster, and publishes its figures. The event loop's thread only. */
#ifndef DAEMON_TRAFFIC_H
#define DAEMON_TRAFFIC_H

#include "daemon/nodes.h"

/* Zeroed at first. */
struct traffic {
    struct writer *writer; /* owned; or NULL */
    int64_t rate, publish_ms;
};

/* Follows `load_rate` of the nodes. Returns when to call again. Once they are ending, it owns nothing. */
int64_t traffic_turn(struct traffic *traffic, struct nodes *nodes, int64_t now_ms);

#endif
