/* What differs between the systems that launcher runs and hivetop shows. Each has a folder in hive/systems/.
 * What a system lacks is NULL or false. No function blocks: `done` is called by the session's HTTP client. */
#ifndef INTERNAL_SYSTEM_H
#define INTERNAL_SYSTEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/cluster_file.h"
#include "hive/options.h"
#include "internal/session.h"
#include "internal/words.h"

/* What the command line of a member is made from. */
struct hive_launch {
    const struct hive_cluster_file *cluster;
    const struct hive_cluster_file_node *node;
    const char *program;
    /* Zeroed: the system's defaults. */
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    const char *log_level; /* or NULL */
};

struct hive_system {
    /* For --system, "hive"; and in sentences, "Hive". */
    const char *name, *title;
    /* A node that takes part in consensus: "queen". The plural adds an s. */
    const char *member;
    /* The names of members are this letter and a number. */
    char letter;
    /* Its nodes are `hive`: there are drones, tasks, the token, and all routes of docs/api.md. */
    bool is_native;

    /* ---- clients ---- */

    /* NULL: the node itself answers GET /healthz. */
    hive_health_getter *health;

    /* ---- the launcher ---- */

    /* Appends the command line of a member, unless it `is_native`. The user's arguments follow. */
    void (*command)(const struct hive_launch *launch, struct words *command);
    /* A member inherits its listening socket, as from systemd. */
    bool takes_listener;
    /* Members connect to `peer_port` of the cluster file, and listen for each other on the next port. */
    bool has_peer_ports;
};

/* Ends with NULL. The first is the default. */
extern const struct hive_system *const hive_systems[];

/* The system of this name, or NULL. */
const struct hive_system *hive_system_find(const char *name);

/* The system that the cluster runs. */
const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster);

#endif
