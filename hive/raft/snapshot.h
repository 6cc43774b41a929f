/* Snapshots (§5): taken of the own state machine, or installed from the leader. */
#ifndef RAFT_SNAPSHOT_H
#define RAFT_SNAPSHOT_H

#include "raft/state.h"

/* A snapshot of the own state machine is on disk: drops the log before `keep_from`. */
void raft_snapshot_on_taken(struct raft *raft, const struct raft_snapshot *snapshot, raft_index keep_from);
void raft_snapshot_compact(struct raft *raft, raft_index keep_from);

/* The leader's snapshot has arrived, complete and checked. */
void raft_snapshot_on_request(struct raft *raft, const struct raft_message *message);

#endif
