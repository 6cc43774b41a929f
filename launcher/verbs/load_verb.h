/* `launcher load`, and the load in `launcher status`. */
#ifndef VERBS_LOAD_VERB_H
#define VERBS_LOAD_VERB_H

#include "client/load.h"
#include "hive/cluster_file.h"
#include "hive/options.h"

int load_run(const struct hive_command *command, int argc, char **argv);

struct load_figures load_of(const struct hive_cluster_file *cluster_file);

/* Prints nothing if it is off. */
void print_load(const struct hive_cluster_file *cluster_file);

#endif
