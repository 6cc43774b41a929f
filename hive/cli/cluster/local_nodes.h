/* The queens and drones that run on this machine, of any cluster, user and release. Thread: main. */
#ifndef CLI_CLUSTER_LOCAL_NODES_H
#define CLI_CLUSTER_LOCAL_NODES_H

#include "hive/api.h"
#include "hive/process.h"

/* A list of processes. Zeros are an empty list, and its owner frees `items`. */
struct local_nodes {
    struct hive_process *items;
    size_t count;
};

void local_nodes_add(struct local_nodes *nodes, pid_t pid);

/* Adds all nodes that /proc shows and that share the ports of this process. */
void local_nodes_add_all(struct local_nodes *nodes);

/* Removes the node that has reported `health`, if the list has that node. */
void local_nodes_remove(struct local_nodes *nodes, const struct hive_health *health);

#endif
