/* The variables by which programs find a cluster. */
#ifndef CLUSTER_ENVIRONMENT_H
#define CLUSTER_ENVIRONMENT_H

#include "hive/api.h"
#include "hive/cluster_file.h"

/* NAME=VALUE, or NAME if it must not be set. Ends with NULL; release with words_free. */
char **environment_of(const struct hive_cluster_file *cluster_file, const struct hive_target *target);

#endif
