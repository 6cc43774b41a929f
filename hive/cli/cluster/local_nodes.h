/* The queens and drones that run on this machine, of any cluster, user and release. Thread: main. */
#ifndef CLI_CLUSTER_LOCAL_NODES_H
#define CLI_CLUSTER_LOCAL_NODES_H

#include "client/survey.h"

/* Returns true if the node has answered its survey as a queen or drone of the cluster `group`. */
bool local_nodes_is_member(const struct survey_node *node, uint64_t group);

/* Returns true unless the survey shows that the process `pid` is a node of the cluster `group`. */
bool local_nodes_is_foreign(pid_t pid, const struct survey *survey, uint64_t group);

/* Returns true if /proc shows such a foreign node that shares the ports of this process. */
bool local_nodes_has_foreign(const struct survey *survey, uint64_t group);

#endif
