/* An experiment is a series of changes to nodes and links that the launcher undoes afterwards, as in a
 * lesson. */
#ifndef CONTROL_EXPERIMENT_H
#define CONTROL_EXPERIMENT_H

#include "client/control.h"

/* Returns -EBUSY and a message if a link between two queens has a fault. Otherwise returns 0, also if the
 * launcher does not answer. */
int control_check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Begins an experiment: later changes to nodes and links are undone by control_undo, or when this process
 * ends. Call it before other threads start, because it changes the environment. */
enum hive_exit control_begin(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Has the launcher undo the changes to nodes and links since control_begin, and waits until the nodes are
 * ready again. The call can be repeated if it fails. */
enum hive_exit control_undo(const struct hive_cluster_file *cluster_file, struct hive_error *error);

#endif
