/* `launcher` without a verb: starts a cluster. */
#ifndef START_START_H
#define START_START_H

#include "hive/options.h"
#include "start/options.h"

int start_run(const struct hive_command *command, int argc, char **argv);

/* The same after start_prepare. `own_name` is argv[0]. Returns an exit status; if the cluster runs in the
 * background, in both processes. */
int start_cluster(struct start *start, const char *own_name);

#endif
