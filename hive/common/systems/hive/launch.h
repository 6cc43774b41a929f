/* The entries of Hive's row that start a cluster; see systems/system.h. */
#ifndef SYSTEMS_HIVE_LAUNCH_H
#define SYSTEMS_HIVE_LAUNCH_H

#include "systems/system.h"

/* Appends the command line of a queen or a drone to `command`. A queen that is to restore a backup gets
 * --restore. Once the cluster has formed and has other queens, a queen gets --join, so that one with an empty
 * disk cannot form a second cluster. In all other cases, a queen gets --queen-list. */
void hive_launch_command(const struct hive_launch *launch, struct words *command);
void hive_launch_variables(const struct hive_cluster_file *cluster, const char *addresses, const char *token,
                           struct words *variables);

#endif
