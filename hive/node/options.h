/* The command line of a node: `hive --queen …` and `hive --queen-host …`. Thread: main. */
#ifndef CLI_NODE_H
#define CLI_NODE_H

#include "api/node.h"
#include "hive/log.h"
#include "hive/options.h"
#include "node/identity.h"

/* The options. Starts as CLI_NODE_DEFAULTS. */
struct cli_node {
    bool queen;
    struct hive_strings queen_hosts, queen_list, join;
    const char *interface, *listen, *advertise, *data_directory, *token_file, *second_token_file, *name,
        *restore, *log_file, *state_machine, *join_token, *tls_certificate, *tls_key, *tls_ca;
    int64_t port; /* -1: the default of the mode */
    bool force_new_cluster, force;
    bool insecure, standby, read_lease, enable_faults;
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms, drone_heartbeat_ms, drone_suspect_ms, drone_lost_ms, request_timeout_ms,
        register_ms;
    int64_t hollow;   /* 0: a real drone */
    int64_t capacity; /* 0: the default */
    int64_t snapshot_entries, snapshot_bytes, snapshot_interval_ms, max_store_bytes, clock_drift_percent;
    int64_t keep_files_ms;
    int64_t certificate_lifetime_ms;
    int log_level, log_format;
    struct hive_strings allow, labels;
    const char *engine, *engine_args;
    int64_t cpus, memory_mb; /* 0: all that this process may use */
    int on_exit;             /* -1: not given, 0: kill, 1: keep */
    int64_t max_grace_ms;
    const char *task_ports;
    /* set by cli_node_configure */
    char token[HIVE_TOKEN_BYTES], second_token[HIVE_TOKEN_BYTES];
    struct hive_join_token joining;
    bool has_join_token;
    struct identity identity;
    char *default_data_directory; /* owned */
};

#define CLI_NODE_DEFAULTS                                                                                    \
    ((struct cli_node){.port = -1,                                                                           \
                       .election_timeout = {150, 300},                                                       \
                       .heartbeat_ms = 50,                                                                   \
                       .drone_heartbeat_ms = 1000,                                                           \
                       .drone_suspect_ms = 2000,                                                             \
                       .request_timeout_ms = 5000,                                                           \
                       .register_ms = 1000,                                                                  \
                       .on_exit = -1,                                                                        \
                       .max_grace_ms = INT64_MAX,                                                            \
                       .snapshot_bytes = 64 * 1024 * 1024,                                                   \
                       .snapshot_interval_ms = 10 * 60 * 1000,                                               \
                       .max_store_bytes = HIVE_STORE_BYTES,                                                  \
                       .keep_files_ms = (int64_t)30 * 24 * 3600 * 1000,                                      \
                       .clock_drift_percent = 10,                                                            \
                       .certificate_lifetime_ms = (int64_t)90 * 24 * 3600 * 1000,                            \
                       .log_level = HIVE_LOG_INFO})

/* For a struct cli_node. Ends with a zeroed element. */
extern const struct hive_option cli_node_options[];

/* Checks the options and fills `config`, which points into `node`. Configures the log, and logs warnings
 * about unwise options. Returns 0, -EINVAL if the command line is wrong, or another error if a file is. The
 * message says what to type instead. */
int cli_node_configure(struct cli_node *node, struct node_config *config, struct hive_error *error);

void cli_node_finish(struct cli_node *node);

/* Prints the description of the API that nodes send as /openapi.json. */
#define CLI_OPENAPI_OPTION "--generate-openapi"
void cli_node_print_openapi(void);

#endif
