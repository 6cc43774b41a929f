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
    /* Options that need no conversion are parsed directly into `config`. cli_node_configure sets the rest. */
    struct node_config config;
    struct hive_strings queen_hosts, queen_list;
    const char *interface, *listen, *advertise, *token_file, *second_token_file, *join_token;
    int64_t port;          /* -1: the default of the mode */
    int64_t drone_lost_ms; /* 0: the default */
    int64_t hollow;        /* 0: a real drone */
    int64_t capacity;      /* 0: the default */
    int64_t clock_drift_percent;
    int64_t certificate_lifetime_ms;
    int log_level, log_format;
    struct hive_strings allow, labels;
    int64_t cpus, memory_mb; /* 0: all that this process may use */
    int on_exit;             /* -1: not given, 0: kill, 1: keep */
    /* set by cli_node_configure */
    char token[HIVE_TOKEN_BYTES], second_token[HIVE_TOKEN_BYTES];
    struct hive_join_token joining;
    bool has_join_token;
    struct identity identity;
    char *default_data_directory; /* owned */
};

#define CLI_NODE_DEFAULTS                                                                                    \
    ((struct cli_node){.port = -1,                                                                           \
                       .config.election_timeout = {150, 300},                                                \
                       .config.heartbeat_ms = 50,                                                            \
                       .config.drone_heartbeat_ms = 1000,                                                    \
                       .config.drone_suspect_ms = 2000,                                                      \
                       .config.request_timeout_ms = 5000,                                                    \
                       .config.register_ms = 1000,                                                           \
                       .config.max_grace_ms = INT64_MAX,                                                     \
                       .config.snapshot_bytes = 64 * 1024 * 1024,                                            \
                       .config.snapshot_interval_ms = 10 * 60 * 1000,                                        \
                       .config.max_store_bytes = HIVE_STORE_BYTES,                                           \
                       .config.keep_files_ms = (int64_t)30 * 24 * 3600 * 1000,                               \
                       .on_exit = -1,                                                                        \
                       .clock_drift_percent = 10,                                                            \
                       .certificate_lifetime_ms = (int64_t)90 * 24 * 3600 * 1000,                            \
                       .log_level = HIVE_LOG_INFO})

/* For a struct cli_node. Ends with a zeroed element. */
extern const struct hive_option cli_node_options[];

/* Checks the options and completes `node->config`, which points into `node`. Configures the log, and logs
 * warnings about unwise options. Returns 0, -EINVAL if the command line is wrong, or another error if a file
 * is. The message says what to type instead. */
int cli_node_configure(struct cli_node *node, struct hive_error *error);

void cli_node_finish(struct cli_node *node);

/* Prints the description of the API that nodes send as /openapi.json. */
#define CLI_OPENAPI_OPTION "--generate-openapi"
void cli_node_print_openapi(void);

#endif
