/* Transfers the leadership of a cluster, for any system. It may be called from any thread. */
#ifndef CONTROL_TRANSFER_H
#define CONTROL_TRANSFER_H

#include "hive/cluster_file.h"
#include "hive/options.h"

/* Makes `node` the leader in place of the node at the address `leader`. Blocks until the outcome is known,
 * and returns an exit status and a message as hive_call does. */
enum hive_exit transfer_leadership(const struct hive_cluster_file *cluster_file, const char *leader,
                                   const struct hive_cluster_file_node *node, int64_t timeout_ms,
                                   struct hive_error *error);

#endif
