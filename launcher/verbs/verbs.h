/* The verbs of the command line, except chaos and lesson: their options, and the functions that carry
 * them out. */
#ifndef VERBS_H
#define VERBS_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/cluster_file.h"
#include "hive/options.h"

/* What the command line says; each verb has some of these options. */
struct verb {
    const struct hive_command *command;
    const char *cluster;
    bool is_forced, is_one_way, is_json, is_quiet, is_brief, does_follow, has_all, is_sure;
    int64_t lines;    /* VERB_ALL_LINES: not given */
    int64_t since_ms; /* 0: not given */
    struct hive_strings words;
    struct hive_cluster_file cluster_file;
};
#define VERB_ALL_LINES (-1)

#define VERB_NO_CLUSTER "no cluster is running: 'launcher --top' starts one, 'launcher ps' lists all"

/* Parses the command line, finds the cluster if the verb needs one, and calls the verb's function below.
 * Returns the exit status, as those functions do. */
int verb_run(const struct hive_command *command, int argc, char **argv);

/* For verbs that only need a running cluster; that can be forced; that are about links; and that only show
 * something. */
extern const struct hive_option verb_options[], force_options[], link_options[], show_options[];

/* kill, pause, remove, restart, resume and wipe. */
int node_run(struct verb *verb);

int time_out_run(struct verb *verb);

/* Of one node, or the whole cluster. */
int stop_run(struct verb *verb);

int add_run(struct verb *verb);

/* cut, partition, delay and lose. */
int link_run(struct verb *verb);

int heal_run(struct verb *verb);
int links_run(struct verb *verb);

/* For the status of a running cluster. Prints nothing if no link has a fault. */
void print_link_faults(const struct hive_cluster_file *cluster_file);

extern const struct hive_option status_options[], ps_options[], prune_options[];
int status_run(struct verb *verb);
int ps_run(struct verb *verb);
int prune_run(struct verb *verb);

int env_run(struct verb *verb);
int transfer_run(struct verb *verb);
int slow_run(struct verb *verb);

/* In why.c. */
extern const struct hive_option why_options[];
int split_vote_run(struct verb *verb);
int why_run(struct verb *verb);
int events_run(struct verb *verb);

extern const struct hive_option logs_options[], attach_options[];
int logs_run(struct verb *verb);
int attach_run(struct verb *verb);

#endif
