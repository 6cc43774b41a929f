/* `launcher load`, and the load in `launcher status`. */
#ifndef VERBS_LOAD_VERB_H
#define VERBS_LOAD_VERB_H

#include "hive/cluster_file.h"
#include "reports/load.h"
#include "verbs/verbs.h"

int load_run(struct verb *verb);

/* Returns the latest figures of the cluster's write load, or zeros if the cluster does not run. */
struct load_figures load_of(const struct hive_cluster_file *cluster_file);

/* Prints a line with the figures of the cluster's write load. Prints nothing if the load is off. */
void print_load(const struct hive_cluster_file *cluster_file);

#endif
