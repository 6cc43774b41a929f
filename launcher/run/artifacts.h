/* What is kept of a run that has failed: logs, seed and recording. */
#ifndef RUN_ARTIFACTS_H
#define RUN_ARTIFACTS_H

#include <stddef.h>
#include <stdint.h>

#include "hive/cluster_file.h"

/* Zeroed: none. */
struct artifacts {
    struct artifact *files; /* owned */
    size_t count;
};

/* Opens the logs and the recording that exist now, so that they can be kept even if the command stops the
 * cluster or removes a node. */
void artifacts_hold(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file);

/* Copies them to a new directory in `parent` (NULL: the default), and prints where that is, or why it has
 * failed. `seed`: -1 without chaos. */
void artifacts_keep(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file,
                    const char *parent, int64_t seed);

/* An unused path for the files of a run: in `parent`, or else beside the state directory, where the oldest
 * runs are removed. The caller owns it. */
char *artifacts_directory(const char *state, const char *name, const char *parent);

void artifacts_finish(struct artifacts *artifacts);

#endif
