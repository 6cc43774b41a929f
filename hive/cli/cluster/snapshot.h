/* Snapshots for other verbs. Thread: main. */
#ifndef CLI_CLUSTER_SNAPSHOT_H
#define CLI_CLUSTER_SNAPSHOT_H

#include "cli/cli.h"

/* Saves a snapshot of the cluster to a new file, as `hive snapshot save` does, but prints only errors. Sets
 * `*group` to the id of the cluster, and returns an exit status. */
int cli_snapshot_save(const struct cli *cli, const char *path, uint64_t *group);

#endif
