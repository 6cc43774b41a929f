/* The entries of Hive's row that start a cluster; see systems/system.h. */
#ifndef SYSTEMS_HIVE_LAUNCH_H
#define SYSTEMS_HIVE_LAUNCH_H

#include "systems/system.h"

/*
 * Appends the command line of a queen or a drone. Once the cluster has formed, queens are started with
 * --join: a queen with an empty disk must not form a second cluster, and for other queens the option has no
 * effect.
 */
void hive_launch_command(const struct hive_launch *launch, struct words *command);
void hive_launch_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                           struct words *variables);

#endif
