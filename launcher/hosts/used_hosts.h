/* The hosts on which a cluster has ever had nodes. A host keeps the data of a removed node, so the cluster
 * file, which has only the present nodes, does not name all hosts with data. */
#ifndef HOSTS_USED_HOSTS_H
#define HOSTS_USED_HOSTS_H

#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/options.h"

/* Fills `destinations` with the hosts of the present nodes and the saved ones, each once. The caller finishes
 * the list. */
void used_hosts_load(const struct hive_cluster_file *cluster_file, struct hive_strings *destinations);

/* Adds the hosts of the present nodes to the saved ones. Returns 0, or a negative errno and a message. */
int used_hosts_save(const struct hive_cluster_file *cluster_file, struct hive_error *error);

#endif
