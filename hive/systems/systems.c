/* The list of systems. */
#include "systems/systems.h"

#include <assert.h>
#include <string.h>

/* In the order of their names in client/cluster_file.c. */
const struct hive_system *const hive_systems[] = {&system_hive, &system_etcd, NULL};

const struct hive_system *hive_system_find(const char *name)
{
    const struct hive_system *const *system = hive_systems;
    while (*system && strcmp((*system)->name, name) != 0)
        system++;
    return *system;
}

const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster)
{
    assert((size_t)cluster->system + 1 < sizeof hive_systems / sizeof *hive_systems);
    return hive_systems[cluster->system];
}
