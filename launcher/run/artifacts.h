/* Keeps the artifacts of a run that has failed: its logs, its seed and its recording. */
#ifndef RUN_ARTIFACTS_H
#define RUN_ARTIFACTS_H

#include <stddef.h>
#include <stdint.h>

#include "hive/cluster_file.h"

/* The files that are held open. A zeroed struct has none. */
struct artifacts {
    struct artifact *files; /* owned */
    size_t count;
};

/* Opens the logs and the recording that exist now, so that they can be kept even if the command stops the
 * cluster or removes a node. */
void artifacts_hold(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file);

/* Copies the logs and the recording to a new directory in `parent`, or in the default place if `parent` is
 * NULL. Prints where they are, or why that has failed. `seed` is saved, too, unless it is -1 for a run
 * without chaos. */
void artifacts_keep(struct artifacts *artifacts, const struct hive_cluster_file *cluster_file,
                    const char *parent, int64_t seed);

/* Creates a directory for the files of the run `name`, which no other run gets while it exists. It is in
 * `parent`. If that is NULL, it is in a directory beside `state`, from which the oldest runs are removed. Its
 * name has `prefix`, the time and `name`, and runs with different prefixes are counted separately. Sets
 * `*directory` to its path, which the caller frees, also after a failure. Returns 0, or a negative errno and
 * a message. */
int artifacts_create_directory(const char *state, const char *prefix, const char *name, const char *parent,
                               char **directory, struct hive_error *error);

void artifacts_finish(struct artifacts *artifacts);

#endif
