/* Runs an open cluster until all its nodes are down: one thread, one loop. */
#ifndef EVENT_LOOP_H
#define EVENT_LOOP_H

#include <stdint.h>

#include "cluster/cluster.h"
#include "daemon/node_command.h"
#include "hive/error.h"
#include "hive/options.h"
#include "process/detach.h"
#include "process/report.h"

struct event_loop_config {
    struct cluster *cluster; /* open */
    const struct node_command_options *command;
    struct report *report;
    /* When the launcher was started; monotonic. */
    int64_t started_ms;
    /* The launcher runs in the background; or NULL. */
    struct detach *detach;
    /* Slow motion once there is a leader; 0: none. */
    int64_t slow;
    /* Writes per second once the cluster is ready. */
    int64_t load_rate;
    /* Called once, before the cluster is reported as ready. */
    void (*on_ready)(const struct event_loop_config *config);
    const void *context;
};

/* An exit status; if it is not HIVE_EXIT_OK, `error` has the reason. */
enum hive_exit event_loop_run(const struct event_loop_config *config, struct hive_error *error);

#endif
