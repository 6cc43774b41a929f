/* Operations on the data directory of a stopped queen whose group has permanently lost its majority: read the
 * whole log, save it as a backup, or form a new group from it. For operators, see docs/majority-lost.md. */
#ifndef QUEEN_FORCE_NEW_CLUSTER_H
#define QUEEN_FORCE_NEW_CLUSTER_H

#include "hive/error.h"
#include "raft/raft.h"

/* The content of a data directory, with all entries of its log, committed or not. */
struct queen_data {
    raft_id id;
    /* Index and term of the last entry, and the newest members. */
    struct raft_snapshot end;
    /* The state after the last entry; owned. */
    struct fsm *fsm;
    /* See struct store_recovery. */
    bool is_end_unknown;
};

/* Locks and reads the directory, and tidies it as a queen does at its start. Returns -EWOULDBLOCK if a queen
 * is using it, and -ENOENT if it has no log. Without `is_rescue`, it refuses what a queen would refuse. */
int queen_data_load(const char *directory, bool is_rescue, struct queen_data *data, struct hive_error *error);
void queen_data_finish(struct queen_data *data);

/* Writes a backup as 'hive snapshot save' does. `path` must not exist. */
int queen_data_save(const struct queen_data *data, const char *path, struct hive_error *error);

struct queen_new_cluster {
    const char *directory;
    /* Address at which other queens reach this one. */
    const char *address;
    /* Continue even if the other members answer. */
    bool force;
};

/* Makes this queen the only member of a new group that has all entries of its log. The old directory is
 * kept as DIRECTORY.old. Does nothing if the queen is alone in its group already, at this address, or
 * (without `force`) if others have joined since an earlier call. Returns -EBUSY if enough members
 * answer for a majority. */
int queen_force_new_cluster(const struct queen_new_cluster *config, struct hive_error *error);

#endif
