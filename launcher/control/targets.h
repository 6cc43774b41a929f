/* Which nodes the words leader, follower, random, queens, drones, others and all mean at this moment. */
#ifndef TARGETS_H
#define TARGETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/control.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/limits.h"

struct survey;

/* It depends on the cluster status. */
bool target_needs_status(const char *target);

/* This end of a link must be looked up after the other one, so that its choice can avoid that. */
bool target_comes_after(const char *target, const char *other_end);

/* False: it can only be the name of a node. */
bool target_is_word(const char *target);

/* Several nodes, whatever the state of the cluster: "queens", "drones", "all", or names with commas. */
bool target_means_many(const char *target);

struct target_query {
    const struct hive_cluster_file *cluster_file;
    /* Required if target_needs_status. */
    const struct survey *status;
    /* Limits the choice of leader, follower and random; NULL: no limit. */
    bool (*can_choose)(size_t node, void *context);
    void *context;
    /* Several nodes are allowed, too. */
    bool allows_many;
    /* Indexes of the nodes that `others` excludes, or NULL. Choices avoid a single one, too. */
    const size_t *excluded;
    size_t excluded_count;
    /* Chooses one of several nodes. */
    uint64_t random;
};

/* Writes the indexes of the nodes, each once, to `nodes`, which has room for all of them. 0; -ENOENT: no such
 * node; -EAGAIN: none at this moment. */
int target_find(const struct target_query *query, const char *target, size_t *nodes, size_t *count,
                struct hive_error *error);

#endif
