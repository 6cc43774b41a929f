/* The nodes of a cluster: their names, hosts, ports and programs. */
#ifndef LAYOUT_H
#define LAYOUT_H

#include <stddef.h>
#include <stdint.h>

#include "cluster/ports.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/options.h"
#include "hosts/hosts.h"

struct layout_options {
    /* -1: not given. */
    int64_t queens, drones;
    /* 0: not given. */
    uint16_t queen_port, drone_port;
    /* The cluster serves one command. Its name and ports are random, and leave the usual ones to others. */
    bool is_private;
    /* NODE=PATH for each node that runs another program; or NULL. */
    const struct hive_strings *programs;
    /* Where a new cluster's nodes run; empty: here. */
    struct host_list hosts;
};

/* Fills the list of nodes of a new cluster, and reserves their ports. */
int layout_make(struct hive_cluster_file *cluster_file, struct ports *ports,
                const struct layout_options *options, struct hive_error *error);

/* The same for a cluster that existed before, whose nodes must suit the options. */
int layout_resume(struct hive_cluster_file *cluster_file, struct ports *ports,
                  const struct layout_options *options, struct hive_error *error);

/* Fills `nodes` with `count` further nodes of the role, and reserves the next free ports for them. On other
 * hosts, they go to those that have nodes, or are `connected`. */
int layout_grow(const struct hive_cluster_file *cluster_file, struct ports *ports,
                const struct host_list *connected, enum hive_role role, size_t count,
                struct hive_cluster_file_node *nodes, struct hive_error *error);

/* The port that the node listens on. */
uint16_t layout_port(const struct hive_cluster_file_node *node);

/* ports_release for all ports of the node, and ports_lend for those on which it listens. */
void layout_release(struct ports *ports, const struct hive_cluster_file_node *node);
void layout_lend(const struct hive_cluster_file *cluster_file, const struct ports *ports,
                 const struct hive_cluster_file_node *node, bool is_lent);

/* The role in the words of the cluster's system. */
const char *layout_role_word(const struct hive_cluster_file *cluster_file, enum hive_role role);

/* The node's state for people: "killed" if it was stopped by force. */
const char *node_state_word(const struct hive_cluster_file_node *node);

/* The number of nodes with this role. */
size_t layout_count(const struct hive_cluster_file *cluster_file, enum hive_role role);

#endif
