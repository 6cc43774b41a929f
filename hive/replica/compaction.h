/* What replica.c and compaction.c share. Private to them. */
#ifndef REPLICA_COMPACTION_H
#define REPLICA_COMPACTION_H

#include "replica/replica.h"

enum compaction_reason {
    COMPACTION_NOT_DUE,
    COMPACTION_RETRY,
    COMPACTION_FULL_DISK,
    COMPACTION_LOW_SPACE,
    COMPACTION_QUIET, /* it frees space, and disturbs nobody now */
    /* The limits of struct replica_config. */
    COMPACTION_MANY_ENTRIES,
    COMPACTION_MANY_BYTES,
    COMPACTION_OLD,
};

struct compaction_facts {
    /* The entries applied, their bytes, the bytes deleted and the time passed since the last snapshot. */
    uint64_t entries, log_bytes, deleted_bytes;
    int64_t age_ms;
    /* The size of the last snapshot, and the present size of the store. */
    uint64_t snapshot_bytes, kv_bytes;
    int64_t free_bytes; /* the free space on the disk, or -1 if it is unknown */
    bool is_disk_full, has_failed, is_quiet;
};

/* Returns why a snapshot should be taken now, or COMPACTION_NOT_DUE. The function has no side effects. */
enum compaction_reason compaction_reason(const struct replica_config *config,
                                         const struct compaction_facts *facts);
void compaction_start_if_due(struct replica *replica, bool is_quiet);
/* Counts an applied entry and its size toward the limits that trigger a snapshot. */
void compaction_count(struct replica *replica, const struct raft_entry *entry);
bool compaction_is_log_full(const struct replica *replica);
/* Drops the log entries that a snapshot covers and followers no longer need, at most once per interval, since
 * the next snapshot may be far away. It also starts a snapshot if one is due. */
void compaction_release_log(struct replica *replica);
/* Aborts the snapshot that is being taken of a state machine that is about to be replaced. A snapshot that
 * has been passed to the disk completely may still finish. */
void compaction_abort(struct replica *replica);
/* Records that a snapshot from the leader, at `index`, has been installed, so that counting begins anew. */
void compaction_installed(struct replica *replica, raft_index index);
void compaction_stop(struct replica *replica);

struct replica_request;
/* Runs one step of the Raft core and carries out its update. `request` is NULL unless the event is a
 * request. */
void replica_step(struct replica *replica, struct raft_event *event, struct replica_request *request,
                  struct raft_update *update);

#endif
