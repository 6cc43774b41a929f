/* The command line of a node, and the environment of clients. Nodes read their secrets from files, because
 * every user of the machine can see command lines. */
#include "systems/hive/launch.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hive/memory.h"

/* Appends the option `name` with the addresses of all queens except node number `except`, which may be
 * SIZE_MAX. Running queens come first, because a node tries one after the other. Returns the number of
 * addresses. */
static size_t add_queens(struct words *command, const char *name,
                         const struct hive_cluster_file *cluster_file, size_t except)
{
    size_t count = 0;
    for (int is_down = 0; is_down <= 1; is_down++) {
        for (size_t i = 0; i < cluster_file->node_count; i++) {
            const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
            bool is_there = node->state == HIVE_NODE_RUNNING || node->state == HIVE_NODE_STARTING;
            if (node->role != HIVE_ROLE_QUEEN || i == except || is_there == is_down)
                continue;
            if (count++ == 0)
                words_copy(command, name);
            words_copy(command, node->address);
        }
    }
    return count;
}

static void add_timers(struct words *command, const struct hive_launch *launch)
{
    if (launch->election_timeout.max_ms > 0) {
        words_copy(command, "--election-timeout");
        words_add(command, hive_format("%lld-%lldms", (long long)launch->election_timeout.min_ms,
                                       (long long)launch->election_timeout.max_ms));
    }
    if (launch->heartbeat_ms > 0) {
        words_copy(command, "--heartbeat");
        words_add(command, hive_format("%lldms", (long long)launch->heartbeat_ms));
    }
}

static void add_queen_options(struct words *command, const struct hive_launch *launch)
{
    const struct hive_cluster_file *cluster = launch->cluster;
    size_t own = (size_t)(launch->node - cluster->nodes);
    words_copy(command, "--queen");
    if (launch->files.backup)
        words_copy(command, "--restore", launch->files.backup);
    else if (!cluster->founded || add_queens(command, "--join", cluster, own) == 0)
        add_queens(command, "--queen-list", cluster, SIZE_MAX);
    words_copy(command, "--data-dir", launch->files.data);
    add_timers(command, launch);
}

static void add_drone_options(struct words *command, const struct hive_launch *launch)
{
    add_queens(command, "--queen-host", launch->cluster, SIZE_MAX);
    words_copy(command, "--name", launch->node->name);
    if (launch->is_bundled) {
        words_copy(command, "--data-dir", launch->files.data, "--allow", "exec");
        if (!launch->cluster->keep) /* its data is deleted at the end */
            words_copy(command, "--max-grace", "2s");
    }
}

void hive_launch_command(const struct hive_launch *launch, struct words *command)
{
    const struct hive_launch_files *files = &launch->files;
    words_copy(command, launch->program);
    if (launch->node->role == HIVE_ROLE_QUEEN)
        add_queen_options(command, launch);
    else
        add_drone_options(command, launch);
    words_copy(command, "--listen", launch->node->address, "--token-file", files->secret);
    if (files->authority)
        words_copy(command, "--tls-ca", files->authority, "--tls-cert", files->certificate, "--tls-key",
                   files->key);
    else if (launch->node->host)
        words_copy(command, "--insecure");
    if (launch->is_bundled && files->log)
        words_copy(command, "--log-file", files->log);
    if (launch->log_level)
        words_copy(command, "--log-level", launch->log_level);
    if (launch->cluster->can_fault)
        words_copy(command, "--enable-faults");
}

void hive_launch_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                           struct words *variables)
{
    char *authority = hive_cluster_file_path(cluster, HIVE_CLUSTER_AUTHORITY);
    bool has_tls = access(authority, F_OK) == 0;
    int first_bytes = (int)strcspn(addresses, ",");
    words_add(variables, hive_format("HIVE_CONNECT=%s", addresses));
    words_add(variables,
              hive_format("HIVE_URL=%s://%.*s", has_tls ? "https" : "http", first_bytes, addresses));
    words_add(variables, hive_format("HIVE_TOKEN=%s", token));
    words_add(variables, has_tls ? hive_format("HIVE_TLS_CA=%s", authority) : hive_strdup("HIVE_TLS_CA"));
    free(authority);
}
