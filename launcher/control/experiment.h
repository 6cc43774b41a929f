/* Changes of nodes and links that the launcher undoes afterwards, as for a lesson. */
#ifndef CONTROL_EXPERIMENT_H
#define CONTROL_EXPERIMENT_H

#include "client/control.h"

/* 0, or -EBUSY and a message if a link between two queens has a fault. */
int control_check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* What happens to nodes and links from here on is undone by control_undo, or when this process ends. Call it
 * before other threads start, as it changes the environment. */
enum hive_exit control_begin(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Returns when the nodes are ready again. If that fails, it can be repeated. */
enum hive_exit control_undo(const struct hive_cluster_file *cluster_file, struct hive_error *error);

#endif
