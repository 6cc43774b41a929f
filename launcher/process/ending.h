/* Waits for the end of a cluster, in a process other than its launcher. */
#ifndef PROCESS_ENDING_H
#define PROCESS_ENDING_H

#include <stdbool.h>

#include "hive/cluster_file.h"

/* Waits for the end of a launcher that was asked to stop, and prints each second which nodes still run. With
 * `is_quiet`, it prints only during the grace periods of programs. A second Ctrl-C makes the launcher kill
 * the nodes. Returns false if the launcher has not ended in time. */
bool ending_await(const struct hive_cluster_file *cluster_file, bool is_quiet);

#endif
