/* Variables that are left over from another cluster are unset, so that no client mixes the two clusters. */
#include "cluster/environment.h"

#include <assert.h>

#include "hive/memory.h"
#include "systems/system.h"

char **environment_of(const struct hive_cluster_file *cluster_file, const struct hive_target *target)
{
    const struct hive_system *sys = hive_system_of(cluster_file);
    struct hive_buffer addresses = {0};
    struct words variables = {0};
    assert(target->count > 0);
    for (size_t i = 0; i < target->count; i++)
        hive_buffer_format(&addresses, "%s%s", i ? "," : "", target->addresses[i]);
    words_add(&variables, hive_format("HIVE_CLUSTER=%s", cluster_file->name));
    if (sys->variables)
        sys->variables(cluster_file, addresses.data, target->token, &variables);
    if (!hive_system_has(sys, SYSTEM_TOKEN))
        words_copy(&variables, "HIVE_CONNECT", "HIVE_URL", "HIVE_TOKEN", "HIVE_TLS_CA");
    hive_buffer_finish(&addresses);
    return variables.items;
}
