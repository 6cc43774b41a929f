/* What is left over from another cluster is unset, so that no client mixes the two. */
#include "cluster/environment.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "hive/memory.h"
#include "systems/system.h"

static void add_native(const struct hive_cluster_file *cluster_file, const struct hive_target *target,
                       const char *addresses, struct words *variables)
{
    char *authority = hive_cluster_file_path(cluster_file, HIVE_CLUSTER_AUTHORITY);
    bool has_tls = access(authority, F_OK) == 0;
    words_add(variables, hive_format("HIVE_CONNECT=%s", addresses));
    words_add(variables, hive_format("HIVE_URL=%s://%s", has_tls ? "https" : "http", target->addresses[0]));
    words_add(variables, hive_format("HIVE_TOKEN=%s", target->token));
    words_add(variables, has_tls ? hive_format("HIVE_TLS_CA=%s", authority) : hive_strdup("HIVE_TLS_CA"));
    free(authority);
}

char **environment_of(const struct hive_cluster_file *cluster_file, const struct hive_target *target)
{
    const struct hive_system *sys = hive_system_of(cluster_file);
    struct hive_buffer addresses = {0};
    struct words variables = {0};
    assert(target->count > 0);
    for (size_t i = 0; i < target->count; i++)
        hive_buffer_format(&addresses, "%s%s", i ? "," : "", target->addresses[i]);
    words_add(&variables, hive_format("HIVE_CLUSTER=%s", cluster_file->name));
    if (sys->variables) {
        sys->variables(addresses.data, &variables);
        words_copy(&variables, "HIVE_CONNECT", "HIVE_URL", "HIVE_TOKEN", "HIVE_TLS_CA");
    } else {
        add_native(cluster_file, target, addresses.data, &variables);
    }
    hive_buffer_finish(&addresses);
    return variables.items;
}
