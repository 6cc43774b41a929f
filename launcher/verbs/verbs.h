/* The verbs of the command line, except chaos and lesson: their options, and functions for struct
 * hive_command. */
#ifndef VERBS_H
#define VERBS_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/cluster_file.h"
#include "hive/options.h"

/* For verbs that only need a running cluster; that can be forced; that are about links; and that only show
 * something. */
extern const struct hive_option verb_options[], force_options[], link_options[], show_options[];

/* kill, pause, restart, resume and wipe. */
int node_run(const struct hive_command *command, int argc, char **argv);

/* Of one node, or the whole cluster. */
int stop_run(const struct hive_command *command, int argc, char **argv);

int add_run(const struct hive_command *command, int argc, char **argv);
int remove_run(const struct hive_command *command, int argc, char **argv);

/* cut, partition, delay and lose. */
int link_run(const struct hive_command *command, int argc, char **argv);

int heal_run(const struct hive_command *command, int argc, char **argv);
int links_run(const struct hive_command *command, int argc, char **argv);

/* For the status of a running cluster. Prints nothing if no link has a fault. */
void print_link_faults(const struct hive_cluster_file *cluster_file);

extern const struct hive_option status_options[], ps_options[], prune_options[];
int status_run(const struct hive_command *command, int argc, char **argv);
int ps_run(const struct hive_command *command, int argc, char **argv);
int prune_run(const struct hive_command *command, int argc, char **argv);

int env_run(const struct hive_command *command, int argc, char **argv);
int transfer_run(const struct hive_command *command, int argc, char **argv);
int slow_run(const struct hive_command *command, int argc, char **argv);

/* In why.c. */
extern const struct hive_option why_options[];
int split_vote_run(const struct hive_command *command, int argc, char **argv);
int why_run(const struct hive_command *command, int argc, char **argv);
int events_run(const struct hive_command *command, int argc, char **argv);

extern const struct hive_option logs_options[], attach_options[];
int logs_run(const struct hive_command *command, int argc, char **argv);
int attach_run(const struct hive_command *command, int argc, char **argv);

/* ---- what they have in common ---- */

/* What the command line says; each verb has some of these options. */
struct verb {
    const char *cluster;
    bool is_forced, is_one_way, is_json, is_quiet, is_brief, does_follow, has_all, is_sure;
    int64_t lines;    /* VERB_ALL_LINES: not given */
    int64_t since_ms; /* 0: not given */
    struct hive_strings words;
    struct hive_cluster_file cluster_file;
};
#define VERB_ALL_LINES (-1)

#define VERB_NO_CLUSTER "no cluster is running: 'launcher --top' starts one, 'launcher ps' lists all"

enum verb_need { NEEDS_NO_CLUSTER, NEEDS_CLUSTER, NEEDS_RUNNING_CLUSTER };

/* Parses the command line and finds the cluster. False: the verb ends with `*status`. Call verb_finish in
 * every case. */
bool verb_begin(struct verb *verb, const struct hive_command *command, int argc, char **argv,
                enum verb_need need, int *status);

/* Returns `status`. */
int verb_finish(struct verb *verb, int status);

#endif
