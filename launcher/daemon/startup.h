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
    /* True if the start has been reported as slow. */
    bool was_slow;
    /* True if the caller has to end the cluster. The `error` of startup_follow then has the reason. */
    bool has_failed;
};

/* Checks the progress of the start. Reports once that the start is slow, and once that all running nodes are
 * ready. Nodes that answer but stay unready, such as a queen that is no longer a member, are given up on
 * after a while. If the cluster will never be ready, sets `has_failed` and `error`.
 *
 * Returns the time at which to call again. The polls of unready nodes cause further calls. */
int64_t startup_follow(struct startup *startup, int64_t now_ms, struct hive_error *error);

#endif
