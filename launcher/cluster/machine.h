/* Records which machine runs a cluster. Machines can share a home directory, but not their process ids, and
 * often not their file locks. */
#ifndef CLUSTER_MACHINE_H
#define CLUSTER_MACHINE_H

#include "hive/cluster_file.h"

/* Records in the cluster's directory that this machine runs it. Returns 0, or a negative errno and a
 * message. */
int machine_claim(const struct hive_cluster_file *cluster_file, struct hive_error *error);
void machine_release(const struct hive_cluster_file *cluster_file);

/* Returns -EREMOTE and a message if another machine has claimed the cluster, and otherwise 0. Only the name
 * and the directory in `cluster_file` are used. */
int machine_check(const struct hive_cluster_file *cluster_file, struct hive_error *error);

#endif
