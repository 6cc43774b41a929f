/* Snapshots for other verbs. Thread: main. */
#ifndef CLI_CLUSTER_SNAPSHOT_H
#define CLI_CLUSTER_SNAPSHOT_H

#include "cli/cli.h"

/* As `hive snapshot save` to a new file, but it prints only errors. `*group` identifies the cluster. */
int cli_snapshot_save(const struct cli *cli, const char *path, uint64_t *group);

#endif
