/* Waiting for the end of a cluster, from another process than its launcher. */
#ifndef PROCESS_ENDING_H
#define PROCESS_ENDING_H

#include <stdbool.h>

#include "hive/cluster_file.h"

/* Waits for a launcher that was told to end, and prints each second what it waits for; with `is_quiet`,
 * only during grace periods of programs. The second Ctrl-C makes it kill the nodes. False: it is stuck. */
bool ending_await(const struct hive_cluster_file *cluster_file, bool is_quiet);

#endif
