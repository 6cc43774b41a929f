/* The command line of etcd 3.4 and later, and the environment of members and clients. */
#include <inttypes.h>
#include <string.h>

#include "hive/memory.h"
#include "systems/etcd/launch.h"

#define HEARTBEATS 10 /* in an election timeout, as with etcd's defaults */

/* Appends the --initial-cluster options, which name the members. A member that has data ignores them. */
static void add_members(const struct hive_launch *launch, struct words *command)
{
    const struct hive_cluster_file *cluster = launch->cluster;
    struct hive_buffer all = {0};
    for (size_t i = 0; i < cluster->node_count; i++)
        hive_buffer_format(&all, "%s%s=" ETCD_PEER_URL, i ? "," : "", cluster->nodes[i].name,
                           cluster->nodes[i].peer_port);
    words_copy(command, "--initial-cluster", launch->admission ? launch->admission : all.data);
    words_copy(command, "--initial-cluster-state", launch->admission ? "existing" : "new");
    words_add(command, hive_format("--initial-cluster-token=%" PRId64, cluster->created_at_ms));
    hive_buffer_finish(&all);
}

/* Appends the options for the election timeout and the heartbeat, if either is set. etcd takes the shortest
 * timeout, and waits up to twice as long. */
static void add_timers(const struct hive_launch *launch, struct words *command)
{
    int64_t election_ms = launch->election_timeout.min_ms, heartbeat_ms = launch->heartbeat_ms;
    if (!election_ms && !heartbeat_ms)
        return;
    election_ms = election_ms ? election_ms : heartbeat_ms * HEARTBEATS;
    heartbeat_ms = heartbeat_ms ? heartbeat_ms : (election_ms + HEARTBEATS - 1) / HEARTBEATS;
    words_add(command, hive_format("--election-timeout=%" PRId64, election_ms));
    words_add(command, hive_format("--heartbeat-interval=%" PRId64, heartbeat_ms));
}

void etcd_command(const struct hive_launch *launch, struct words *command)
{
    const struct hive_cluster_file_node *node = launch->node;
    int listening_port = node->peer_port + (launch->cluster->can_fault ? 1 : 0);
    words_copy(command, launch->program, "--name", node->name, "--data-dir", node->data_directory);
    words_add(command, hive_format("--listen-client-urls=http://%s", node->address));
    words_add(command, hive_format("--advertise-client-urls=http://%s", node->address));
    words_add(command, hive_format("--listen-peer-urls=" ETCD_PEER_URL, listening_port));
    words_add(command, hive_format("--initial-advertise-peer-urls=" ETCD_PEER_URL, node->peer_port));
    add_members(launch, command);
    add_timers(launch, command);
    /* The launcher guards the majority. etcd would add no member until all were connected for 5 seconds. */
    words_copy(command, "--strict-reconfig-check=false", "--logger=zap", "--log-outputs=stderr");
    if (launch->log_level)
        words_copy(command, "--log-level",
                   strcmp(launch->log_level, "warning") == 0 ? "warn" : launch->log_level);
}

/* Every variable ETCD_… is an option that is meant for another cluster. The exception lets etcd 3.4 run on
 * ARM. */
bool etcd_withholds(const char *variable)
{
    return strstr(variable, "ETCD_") == variable && strstr(variable, "ETCD_UNSUPPORTED_ARCH=") != variable;
}

void etcd_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                    struct words *variables)
{
    (void)cluster, (void)token;
    words_add(variables, hive_format("ETCDCTL_ENDPOINTS=%s", addresses));
    words_copy(variables, "ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY", "ETCDCTL_USER", "ETCDCTL_PASSWORD",
               "ETCDCTL_DISCOVERY_SRV");
}
