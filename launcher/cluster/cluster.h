/* The directory of a cluster, with its state file and lock. */
#ifndef CLUSTER_H
#define CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/layout.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "process/report.h"
#include "systems/system.h"

struct cluster {
    struct hive_cluster_file cluster_file;
    struct ports ports;
    /* Descriptor; -1: not locked. */
    int lock;
    /* It existed before, with data. */
    bool is_resumed;
    /* Its backup is not restored yet. If it ends now, it is removed even if it has a name. */
    bool is_restoring;
    /* Nobody sees its end, and nothing of it is kept. */
    bool is_disposable;
};

struct cluster_options {
    /* NULL: the next free name; the cluster is then removed when it ends. */
    const char *name;
    /* Of a new cluster; NULL: the default. */
    const struct hive_system *sys;
    /* Nodes are started with --enable-faults. */
    bool can_fault;
    /* Its data comes from a backup, so it must be new. */
    bool is_restored;
    struct layout_options layout;
};

/* Creates a cluster, or opens one that has ended. Removes what dead launchers left behind, and reports it. On
 * success the cluster file is written, with all nodes down. On failure nothing is left behind, and
 * cluster_close must not be called. */
int cluster_open(struct cluster *cluster, const struct cluster_options *options, struct report *report,
                 struct hive_error *error);

/* Removes an unnamed cluster, and records that a named one has ended. */
int cluster_close(struct cluster *cluster, struct hive_error *error);

/* False: the cluster's directory was removed or replaced, so there is nothing to save or remove. */
bool cluster_is_there(const struct cluster *cluster);

/* Locks the state directory: no other launcher chooses names or removes clusters meanwhile. A descriptor to
 * close, or a negative errno. */
int cluster_lock_all(struct hive_error *error);

/* Removes a cluster that is not running, with its data. -EWOULDBLOCK: a launcher has it. -EREMOTE: another
 * machine has. */
int cluster_remove(const struct hive_cluster_file *cluster_file, struct hive_error *error);

/* Removes directories without a cluster file and without data: their launchers were killed while they created
 * or removed them. Requires cluster_lock_all. Adds the number of directories to `*removed`. If some have data
 * or cannot be removed, the error is that of the last one. */
int cluster_remove_fragments(size_t *removed, struct hive_error *error);

/* If the node's data is behind a link, also if the cluster's directory is one: its real path, which the
 * caller frees. Otherwise NULL. */
char *cluster_linked_data(const struct hive_cluster_file *cluster_file,
                          const struct hive_cluster_file_node *node);

/* Its data directory on this machine is not empty. */
bool cluster_has_data(const struct hive_cluster_file_node *node);

/* ---- names of clusters ---- */

/* "hive-a" for 0, "hive-b" for 1, … "hive-aa" for 26. */
void names_make(size_t index, char name[HIVE_NAME_BYTES]);

/* The first name that is not among `taken`. */
void names_choose(char *const *taken, size_t count, char name[HIVE_NAME_BYTES]);

#endif
