/* The entries of Hive's row that start a cluster; see systems/system.h. */
#ifndef SYSTEMS_HIVE_LAUNCH_H
#define SYSTEMS_HIVE_LAUNCH_H

#include "systems/system.h"

/* Once the cluster has formed, queens are started with --join: with an empty disk they must not form a second
 * cluster, and otherwise it has no effect. */
void hive_launch_command(const struct hive_launch *launch, struct words *command);
void hive_launch_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                           struct words *variables);

#endif
