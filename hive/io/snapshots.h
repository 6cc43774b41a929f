/* Work on snapshots that takes long: writes the state machine to disk, reads the newest snapshot for other
 * queens and for backups, receives and loads snapshots from a leader, deletes old segments of the log, and
 * frees replaced state machines.
 *
 * All functions and callbacks run on the thread of the loop. The work is split into small jobs for libuv's
 * thread pool. They run in order, one at a time, so only one job uses the files. */
#ifndef QUEEN_SNAPSHOTS_H
#define QUEEN_SNAPSHOTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "hive/error.h"
#include "raft/raft.h"
#include "replica/answer.h"
#include "state/state_machine.h"
#include "store/store.h"

struct snapshots;

/* A piece of a snapshot file, sent by a leader. */
struct snapshot_piece {
    raft_id from, to;
    raft_term term;
    raft_index last_included_index;
    raft_term last_included_term;
    uint64_t file_bytes, offset;
    const void *data;
    size_t bytes;
};

struct snapshot_piece_reply {
    raft_term term;
    /* Number of bytes that the receiver has. */
    uint64_t next_offset;
    /* 0 until the snapshot is installed and durable. */
    raft_index match_index;
};

/* `reply` is set if the outcome is DONE. BUSY: another snapshot is being loaded. UNKNOWN:
 * receiving or loading failed. */
typedef void snapshot_piece_done(enum queen_outcome outcome, const struct snapshot_piece_reply *reply,
                                 void *context);

/* `reader` is the newest snapshot, owned by the callee. NULL if there is none; `outcome` and
 * `message` are the reason. */
typedef void snapshot_open_done(enum queen_outcome outcome, struct store_snapshot_reader *reader,
                                const char *message, void *context);

/* A part of the newest snapshot file, valid during the call. */
struct snapshot_part {
    /* NULL: there is no readable snapshot. */
    const struct raft_snapshot *snapshot;
    uint64_t file_bytes;
    const void *data;
    size_t bytes;
};
typedef void snapshot_part_done(const struct snapshot_part *part, void *context);

struct snapshots_owner {
    /* The snapshot of this queen is durable (0), or could not be written (a negative errno). Not
     * called after snapshots_give_up. */
    void (*written)(void *context, int code);
    /* The newest snapshot is unreadable: a new one is needed. */
    void (*lost)(void *context);
    /* A leader's snapshot is durable and was loaded into `fsm`, which the callee owns. `last` is the last
     * piece, without data. `done` must be called with the answer. */
    void (*received)(void *context, const struct snapshot_piece *last, const struct raft_snapshot *snapshot,
                     struct fsm *fsm, snapshot_piece_done *done, void *done_context);
};

/* Never returns NULL. `store` must outlive the snapshots. */
struct snapshots *snapshots_open(uv_loop_t *loop, struct store *store, const struct snapshots_owner *owner,
                                 void *context);

/* Answers all waiting requests with STOPPING, and frees the struct. Runs the loop until the current job
 * has ended. NULL is allowed. */
void snapshots_close(struct snapshots *snapshots);

/* Writes a snapshot of this queen's state machine, in pieces. Start the next one only after
 * `written` or snapshots_give_up. */
void snapshots_begin(struct snapshots *snapshots, const struct raft_snapshot *snapshot);
void snapshots_append(struct snapshots *snapshots, const void *data, size_t bytes);
void snapshots_end(struct snapshots *snapshots);
void snapshots_give_up(struct snapshots *snapshots);
/* False if enough pieces are queued for the disk. */
bool snapshots_have_room(const struct snapshots *snapshots);

/* Deletes log segments that only have entries before `first`. */
void snapshots_drop_log_before(struct snapshots *snapshots, raft_index first);

/* Frees a state machine in the background, because that takes long if it is large. */
void snapshots_free_machine(struct snapshots *snapshots, struct fsm *fsm);

/* Handles a leader's piece, which is copied. */
void snapshots_take_piece(struct snapshots *snapshots, const struct snapshot_piece *piece,
                          snapshot_piece_done *done, void *context);

/* Reads `size` bytes of the newest snapshot file for a peer, from `offset`. Size 0 only returns the
 * description. A peer reads the same file until its end, even if there is a newer snapshot, unless that
 * file is older than `needed`. */
void snapshots_read_part(struct snapshots *snapshots, raft_id peer, raft_index needed, uint64_t offset,
                         size_t size, snapshot_part_done *done, void *context);

/* For a backup, once a snapshot was taken. If it is damaged or missing, calls `lost` and answers BUSY. */
void snapshots_open_newest(struct snapshots *snapshots, snapshot_open_done *done, void *context);

/* Why snapshots fail, or "". Valid until the loop runs. */
const char *snapshots_problem(const struct snapshots *snapshots);

#endif
