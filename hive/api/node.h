/* A node (queen or drone): its configuration, and the context of the HTTP handlers. */
#ifndef API_NODE_H
#define API_NODE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "hive/address.h"
#include "hive/api.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "hive/process.h"
#include "hive/server.h"
#include "hive/tls.h"

struct faults;
struct identity;
struct hive_http_client;
struct queen;
struct queen_status;
struct drone;
struct controller;

struct node_config {
    enum hive_mode mode;
    /* The address to listen on. Port 0 selects any port. */
    struct hive_address listen;
    /* A listening socket that this process was started with; 0: none. */
    int listener;
    /* The address for other nodes; empty: the one it listens on. */
    char address[HIVE_ADDRESS_BYTES];
    /* Queen: the other first queens of a new group. Drone: the queens to register with. */
    struct hive_strings queens;
    /* NULL: standard error. */
    const char *log_file;
    /* The cluster's token, or NULL; HIVE_TOKEN_BYTES long. A drone replaces it with its own key, and may
     * also be given only that key. */
    char *token;
    /* Another one that this node accepts, too, while tokens are changed; or NULL. Treated like the first. */
    char *second_token;
    /* Certificates that the cluster makes itself; or NULL. Then `token` is set once the node has started. */
    struct identity *identity;
    /* The user's own certificates for TLS; zeros: none. */
    struct hive_tls_files tls;
    /* Allows other addresses than loopback without TLS. */
    bool insecure;
    /* Allows PUT /faults. */
    bool enable_faults;
    /* NULL: a drone that runs no programs. */
    const char *data_directory;

    /* ---- queens ---- */

    /* Queens of an existing group to join. */
    struct hive_strings join;
    /* Wait until an administrator adds this queen to a group. */
    bool standby;
    /* A backup from which this queen forms a new group, alone; or NULL. */
    const char *restore;
    /* Forms a new group from the data directory, alone (queen/force_new_cluster.h) … */
    bool force_new_cluster;
    /* … even if the other members answer. */
    bool force;
    struct hive_range_ms election_timeout;
    /* Interval of the leader's heartbeats to the queens. */
    int64_t heartbeat_ms;
    /* Interval of the leader's heartbeats to the drones. */
    int64_t drone_heartbeat_ms;
    /* A drone that has not answered for this time gets no new tasks … */
    int64_t drone_suspect_ms;
    /* … and after this time it is removed. */
    int64_t drone_lost_ms;
    /* The user has set it, so programs wait no longer for their drone. */
    bool has_drone_lost;
    /* A write that is not applied after this time is answered "unknown". */
    int64_t request_timeout_ms;
    /* Maximum size of all keys and values; 0: unlimited. */
    int64_t max_store_bytes;
    /* See sweeper_start. */
    int64_t keep_files_ms;
    /* The users' own state machine (queen/state_program.h); or NULL. */
    const char *state_machine;
    /* A snapshot is taken after this many entries or bytes of the log; 0: never. */
    int64_t snapshot_entries, snapshot_bytes;
    /* A snapshot is also taken after this time if anything was written; 0: never. */
    int64_t snapshot_interval_ms;
    /* The leader answers reads by lease, which relies on clocks that drift no more than
     * clock_drift_percent. */
    bool read_lease;
    int clock_drift_percent;

    /* ---- drones ---- */

    /* NULL: derived from the address. */
    const char *name;
    /* Number of simulated drones in this process (hollow.c). 0: this is a real drone. */
    int hollow;
    /* Maximum number of tasks at once. */
    int capacity;
    /* Interval at which the registration is renewed. */
    int64_t register_ms;
    /* Runs programs, by themselves and in containers, and keeps their output in data_directory. */
    bool allow_exec, allow_container;
    /* The container engine, and more options for its "run": words; or NULL. */
    const char *engine, *engine_args;
    /* Programs continue when the drone stops. */
    bool keep_programs;
    /* The longest grace period that programs get then. */
    int64_t max_grace_ms;
    /* "FIRST-LAST"; NULL: the default. */
    const char *task_ports;
    /* What tasks can reserve on this drone. */
    int cpus;
    int64_t memory_mb;
    /* "NAME=VALUE,NAME=VALUE…" */
    char labels[HIVE_LABELS_BYTES];
};

/* The recent runs of hive apply, as a leader keeps them: see applies.c. */
struct applies {
    /* The last report of each run, oldest first; owned. NULL before the first one. */
    struct cJSON *reports;
    /* The term in which they were received. */
    uint64_t term;
    /* Of the runs that have begun in that term. */
    int count;
};

/* The context of all handlers. */
struct node {
    const struct node_config *config;
    /* Advertised to other nodes. */
    char address[HIVE_ADDRESS_BYTES];
    /* Monotonic. */
    int64_t started_ms;
    /* This process. */
    struct hive_process process;
    /* The log index of the backup from which this queen's directory was created, or 0. */
    uint64_t backup_index;
    /* Network faults of messages to other nodes. */
    struct faults *faults;
    /* These are NULL on a drone. */
    struct queen *queen;
    struct controller *controller;
    struct sweeper *sweeper;
    struct forwarder *forwarder;
    struct project_fetches *fetches;
    struct applies applies;
    /* Drones whose registration is being written: see drones.c. */
    LIST_HEAD(, registration) registrations;
    /* Commands that read values for clients without the token: see answer_propose_reading. */
    struct reading *first_reading, *last_reading;
    int proposed_readings;
    /* Answers that still need the drones of a large cluster, newest first: see health.c. */
    TAILQ_HEAD(drones_list, drones) listings;
    int listing_count;
    /* NULL: there is none. */
    struct state_program *state_program;
    /* NULL on a queen. */
    struct drone *drone;
    /* Further drones that this process plays; or NULL. */
    struct hollow_drones *others;
    struct hive_server *server;
    /* Sends requests of clients to the leader; on a drone to commands, and NULL before the first. */
    struct hive_http_client *client;
    /* NULL on a drone. */
    struct name_keeper *name_keeper;
    struct addresses *addresses;
    /* See usage.h. NULL on a hollow drone. */
    struct node_usage *usage;
    /* Runs everything of this node. */
    uv_loop_t *loop;
};

/* True if this queen can serve requests: it is a member and knows the leader. */
bool node_queen_is_ready(const struct queen_status *status);

/* Between these calls, forwarded requests take turns, and end once there is another leader. */
void forward_start(struct node *node);
void forward_stop(struct node *node);

/* See routes.c. */
extern const struct hive_route node_routes[];

#endif
