/* Reads log and snapshot of a queen's directory, for store_open. */
#ifndef STORE_RECOVERY_H
#define STORE_RECOVERY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"
#include "raft/raft.h"
#include "store/directory.h"
#include "store/disk.h"
#include "store/log_end.h"
#include "store/wal_format.h"

/* The state on disk. Release it with store_recovery_finish. If there is a snapshot, the entries begin at its
 * index + 1 or before, and the one at its index has the same term. */
struct store_recovery {
    /* This queen's id: 48 random bits, drawn when the directory was created. */
    raft_id id;
    /* Only the id was written: it has neither voted nor acknowledged anything. */
    bool is_new;
    /* Index of the entry that added this queen to a cluster, or of a later list of members; 0: none. */
    raft_index joined;
    /* Owned, like all pointers here; NULL: not known. */
    struct raft_configuration *bootstrap;
    raft_term term;
    raft_id voted_for;
    /* The newest good one, NULL: none. */
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t entry_count;
    /* The size of an incomplete last write that was removed. */
    uint64_t truncated_bytes;
    /* Name and damage of the newest snapshot, if it was removed because the other files suffice; or "". */
    struct hive_error snapshot_damage;
    /* Only with `is_rescue`: there is no `log-end`, so a loss of the last writes cannot be detected. */
    bool is_end_unknown;
};
void store_recovery_finish(struct store_recovery *recovery);

/* Where the log begins and ends. Zeroed if there is no log. */
struct recovery_end {
    struct wal_state state;
    /* Index of the first entry, also if there is none. */
    raft_index first;
    /* The number of the last frame; 0: none. */
    uint64_t write_number;
    /* The first segment. */
    uint64_t first_sequence;
    /* The active segment; 0: none yet. */
    uint64_t sequence;
    /* The offset of the next frame in the active segment. */
    size_t offset;
    /* The next segment is already prepared. */
    bool has_spare;
    /* For each segment before the active one: the last index at its end, or 0 if an install has replaced it;
     * owned. */
    raft_index *closed;
    /* The snapshot replaces the log, which is shorter or contradicts it. */
    bool is_replaced;
    /* Index and term of the chosen snapshot; 0: none. */
    uint64_t good[2];
};
void recovery_end_finish(struct recovery_end *end);

/* Reads the log of queen `id` and its snapshot, removes an incomplete last write, and makes the log durable.
 * The log must reach `durable`; NULL: not recorded, as in logs of version 0.3. Segments of that time have at
 * least `least_bytes`. Errors as in store_open. */
int recovery_run(const struct disk *disk, const char *directory, raft_id id,
                 const struct directory_listing *listing, const struct log_end *durable, size_t least_bytes,
                 struct store_recovery *recovery, struct recovery_end *end, struct hive_error *error);

#endif
