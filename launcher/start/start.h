/* `launcher` without a verb: starts a cluster. */
#ifndef START_START_H
#define START_START_H

#include "hive/options.h"
#include "start/options.h"

/* Parses the options in `argv`, starts the cluster as start_cluster does, and returns the exit status. */
int start_run(const struct hive_command *command, int argc, char **argv);

/* Starts the cluster that `start` describes, after start_prepare, and returns an exit status. If the cluster
 * runs in the background, this function returns in both processes. `own_name` is argv[0]. */
int start_cluster(struct start *start, const char *own_name);

#endif
