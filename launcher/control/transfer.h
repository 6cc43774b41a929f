/* Transfer of the leadership, for any system. Any thread. */
#ifndef CONTROL_TRANSFER_H
#define CONTROL_TRANSFER_H

#include "hive/cluster_file.h"
#include "hive/options.h"

/* Makes `node` the leader in place of the one at the address `leader`. Blocks; returns as hive_call does. */
enum hive_exit transfer_leadership(const struct hive_cluster_file *cluster_file, const char *leader,
                                   const struct hive_cluster_file_node *node, int64_t timeout_ms,
                                   struct hive_error *error);

#endif
