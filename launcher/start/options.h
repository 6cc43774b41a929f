/* The options with which a cluster is started. */
#ifndef START_OPTIONS_H
#define START_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/node_command.h"
#include "hive/options.h"

#define NOT_GIVEN (-1)

struct start {
    /* NOT_GIVEN: the default, or what the cluster has. */
    int64_t queens, drones;
    const char *name;
    bool has_top, is_detached, has_tmux;
    /* 0: not given. */
    int64_t queen_port, drone_port;
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    int log_level;
    const char *hive;
    struct hive_strings programs, environment, queen_arguments, drone_arguments, hosts;
    const char *ssh;
    bool is_insecure;
    bool has_no_faults;
    int64_t slow;
};

extern const struct hive_option start_options[];

/* Checks the options, and fills those for the nodes. */
int start_prepare(const struct start *start, struct node_command_options *node, struct hive_error *error);

#endif
