/* Follows a cluster from its start until it is ready, or will never be. The event loop's thread only. */
#ifndef DAEMON_STARTUP_H
#define DAEMON_STARTUP_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/event_loop.h"
#include "daemon/nodes.h"

struct startup {
    const struct event_loop_config *config;
    struct nodes *nodes;
    /* That the start is slow was reported. */
    bool was_slow;
    /* The caller has to end the cluster; `error` has the reason. */
    bool has_failed;
};

/* Reports once that all nodes that are up are ready, or that the start is slow. Nodes that answer but stay
 * unready, such as a queen that is no longer a member, are not waited for. Returns when to call again; polls
 * of unready nodes cause further calls. */
int64_t startup_follow(struct startup *startup, int64_t now_ms, struct hive_error *error);

#endif
