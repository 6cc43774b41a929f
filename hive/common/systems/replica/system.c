/* The row for a user's own replica. Its nodes answer as queens do: see launcher/replicas/node.h. */
#include "hive/memory.h"
#include "systems/hive/launch.h"
#include "systems/hive/operate.h"

static void command(const struct hive_launch *launch, struct words *words)
{
    const struct hive_cluster_file *cluster = launch->cluster;
    struct hive_buffer addresses = {0};
    for (size_t i = 0; i < cluster->node_count; i++)
        hive_buffer_format(&addresses, "%s%s", i ? "," : "", cluster->nodes[i].address);
    words_copy(words, launch->launcher, "--replica-node", cluster->directory);
    words_add(words, hive_format("%td", launch->node - cluster->nodes));
    words_add(words, hive_buffer_take(&addresses));
    words_copy(words, launch->protocol, launch->origin, launch->program);
}

const struct hive_system system_replica = {
    .name = "replica",
    .title = "your replica",
    .member = "replica",
    .letter = 'r',
    .features = SYSTEM_MOTION | SYSTEM_MESSAGE_LOG | SYSTEM_TOKEN | SYSTEM_LAST_INDEX,
    .program = SYSTEM_PROGRAM_WRAPPED,
    .variables = hive_launch_variables,
    .command = command,
    .takes_listener = true,
    .operate = hive_operate,
};
