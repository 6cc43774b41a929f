/* The options with which a cluster is started. */
#ifndef START_OPTIONS_H
#define START_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/node_command.h"
#include "hive/options.h"
#include "options/words.h"
#include "systems/system.h"

#define NOT_GIVEN (-1)

struct start {
    /* The numbers of nodes. NOT_GIVEN means the default, or the numbers that the cluster already has. */
    int64_t queens, drones;
    const char *name;
    bool has_top, is_detached, has_tmux;
    /* The first ports of the queens and the drones, or 0 if they were not given. */
    int64_t queen_port, drone_port;
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    int log_level;
    const char *system_name, *hive, *etcd, *replica, *protocol, *first_id, *replica_directory;
    struct hive_strings programs, environment, queen_arguments, drone_arguments, hosts;
    const char *ssh;
    bool is_insecure;
    bool has_no_faults;
    int64_t slow, load_rate;
    struct hive_strings forgotten;
    const char *backup, *application;

    /* If this is set, the cluster starts quietly in the background, and ends with this process at the latest.
     * Once the cluster is ready, this function is called with its name, and returns the exit status. */
    int (*use)(const struct start *start, const char *cluster);

    /* The words of the command line that are options. */
    char **argv;
    int argc;

    /* start_prepare sets the remaining members. */
    const struct hive_system *sys;
    struct words kept; /* the command line of the kept options, into which the members above can point */
    struct node_command_options node;
};

/* The value of a struct start before the command line is parsed. */
#define START_DEFAULTS ((struct start){.queens = NOT_GIVEN, .drones = NOT_GIVEN, .log_level = NOT_GIVEN})

extern const struct hive_option start_options[];

/* Completes the parsed options: adds those that the cluster has kept, chooses the system, checks that the
 * options fit together, and fills `start->node`. Returns 0, or a negative errno and a message. */
int start_prepare(struct start *start, struct hive_error *error);
void start_finish(struct start *start);

#endif
