/* The list of systems. */
#include "systems/systems.h"

#include <assert.h>
#include <string.h>

/* In the order of their names in client/cluster_file.c. */
const struct hive_system *const hive_systems[] = {&system_hive, &system_etcd, NULL};

const struct hive_system *hive_system_find(const char *name)
{
    const struct hive_system *const *sys = hive_systems;
    while (*sys && strcmp((*sys)->name, name) != 0)
        sys++;
    return *sys;
}

const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster)
{
    assert((size_t)cluster->system_index + 1 < sizeof hive_systems / sizeof *hive_systems);
    return hive_systems[cluster->system_index];
}
