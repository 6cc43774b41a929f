/* The command lines and environment of nodes. */
#ifndef NODE_COMMAND_H
#define NODE_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/cluster_file.h"
#include "hive/options.h"
#include "systems/system.h"

/* Options for all nodes. */
struct node_command_options {
    /* The program, for nodes that have none of their own; and whether the user chose it. */
    const char *hive;
    bool is_foreign;
    /* Of the system; or NULL. */
    bool (*withholds)(const char *variable);
    /* See struct hive_launch. */
    const char *protocol, *origin;
    /* The first queen restores this file at its first start; or NULL. */
    const char *backup;
    /* Zeroed: the node's defaults. */
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    const char *log_level; /* or NULL */
    /* Come last on the command line, and so override the other options. */
    struct hive_strings queen_arguments, drone_arguments;
    struct hive_strings environment; /* "NAME=VALUE" */
    /* For nodes on other hosts: the words of the ssh command, and whether their traffic may be
     * unencrypted. */
    struct hive_strings ssh;
    bool is_insecure;
};

/* Sets longer timeouts if there are many queens, which share the processors of this machine. False: nothing
 * was changed, because there are few queens, or the user chose the timeouts. */
bool node_command_allow_time(struct node_command_options *options, size_t queens);

/* False if the user chose the node's program, which may be too old to inherit a socket, or to have
 * --log-file. */
bool node_command_is_own(const struct hive_cluster_file_node *node,
                         const struct node_command_options *options);

/* The file with the key of a drone, which does not get the cluster's token. The caller owns the path. */
char *node_command_key_path(const struct hive_cluster_file_node *node);

/* The node's argv, ending with NULL; release with words_free. On another host, paths are as in
 * remote.h. See struct hive_launch for `admission`. */
char **node_command_make(const struct hive_cluster_file *cluster_file,
                         const struct hive_cluster_file_node *node,
                         const struct node_command_options *options, const char *admission);

/* `inherited`, in the format of environ, with the variables of the options; release with
 * words_free. Nodes on other hosts inherit nothing from here. `directory` is that of the cluster, for
 * HIVE_TASK_CLUSTER, or NULL for such a node: the cluster's file is not on its host. */
char **node_command_environment(char *const *inherited, const char *directory,
                                const struct node_command_options *options);

#endif
