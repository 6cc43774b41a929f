/* Clusters for one command, such as a lesson. */
#ifndef TEMPORARY_CLUSTER_H
#define TEMPORARY_CLUSTER_H

#include <stdint.h>

#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "hive/process.h"

struct temporary_cluster {
    /* pid 0: none was started. */
    struct hive_process launcher;
    char name[HIVE_NAME_BYTES];
};

struct temporary_cluster_options {
    /* For messages: "this lesson" */
    const char *purpose;
    int64_t queens, drones;
    /* More options for the launcher; or NULL. */
    const struct hive_strings *options;
};

/* Starts a cluster that ends with this process, and waits until it is ready. 0, or a negative errno and a
 * message; the output of its launcher is then printed to standard error. temporary_cluster_end must be called
 * in every case. Main thread only. */
int temporary_cluster_start(struct temporary_cluster *cluster,
                            const struct temporary_cluster_options *options, struct hive_error *error);
void temporary_cluster_end(const struct temporary_cluster *cluster);

#endif
