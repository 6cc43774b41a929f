/* The environment variables by which programs find a cluster. */
#ifndef CLUSTER_ENVIRONMENT_H
#define CLUSTER_ENVIRONMENT_H

#include "hive/api.h"
#include "hive/cluster_file.h"

/* Returns the environment variables by which programs find the cluster. Each is NAME=VALUE, or only NAME if
 * the variable must be unset. The list ends with NULL; release it with words_free. */
char **environment_of(const struct hive_cluster_file *cluster_file, const struct hive_target *target);

#endif
