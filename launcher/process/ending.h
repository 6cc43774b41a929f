/* Waits for the end of a cluster, in a process other than its launcher. */
#ifndef PROCESS_ENDING_H
#define PROCESS_ENDING_H

#include <stdbool.h>

#include "hive/cluster_file.h"

/* When a wait prints, each second, which nodes still run. */
enum ending_progress {
    ENDING_PRINTS_ALWAYS,
    ENDING_PRINTS_GRACE, /* only during the grace periods of programs whose data is kept */
    ENDING_PRINTS_NEVER,
};

/* Waits for the end of a launcher that was asked to stop. A second Ctrl-C makes the launcher kill the nodes.
 * Returns false if the launcher has not ended in time. The grace periods of programs do not count. */
bool ending_await(const struct hive_cluster_file *cluster_file, enum ending_progress progress);

#endif
