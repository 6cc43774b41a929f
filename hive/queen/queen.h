/* A queen: one member of the Raft group, with the replicated state machine, on one event loop.
 *
 *     HTTP handlers ──► queen_propose, queen_read, … ──┐                ┌──► log (disk_thread.h)
 *     other queens  ──► streams (peers.h) ─────────────┼──► replica.h ──┼──► streams
 *     timers        ───────────────────────────────────┘                └──► callbacks with answers, watch.h
 *
 * All requests of one turn of the loop are handled together: one write to the log, and one message to each
 * peer. Slow work (disk, snapshots) runs on other threads.
 *
 * All functions and callbacks run on the thread of the loop. Callbacks must not block. */
#ifndef QUEEN_QUEEN_H
#define QUEEN_QUEEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/options.h"
#include "hive/server.h"
#include "io/snapshots.h"
#include "queen/status.h"
#include "raft/raft.h"
#include "replica/answer.h"
#include "replica/replica.h"
#include "state/keys.h"

struct faults;
struct queen;

/* How long the reply to another queen may wait for the disk. After this time, the other queen has given
 * up. */
#define QUEEN_RPC_TIMEOUT_MS 2000

/* A leader steps down if its disk completes no write for this time. Shared disks have
 * normal delays well below. */
#define QUEEN_DISK_STALL_MS 1500

struct queen_config {
    uv_loop_t *loop;
    /* Address at which the other queens reach this one. */
    char address[HIVE_ADDRESS_BYTES];
    /* The next three say how a queen with an empty data directory becomes a member (bootstrap.h). They are
     * ignored if it has been one before. */
    /* The first queens of a new group, without this one. */
    const struct hive_strings *queens;
    /* Queens of an existing group that this one joins. Empty: none. */
    const struct hive_strings *join;
    /* Wait until an administrator adds this queen. */
    bool standby;
    /* It has the credentials of an existing cluster, so it must not form a group alone. */
    bool must_join;
    /* Must outlive the queen. */
    const char *data_directory;
    /* The cluster's token, or NULL. Must outlive the queen. */
    const char *token;
    struct hive_range_ms election_timeout;
    int64_t heartbeat_ms;
    int64_t request_timeout_ms;
    /* Maximum size of all keys and values; see replica.h. */
    int64_t max_store_bytes;
    /* When a snapshot is taken; see replica.h. */
    int64_t snapshot_entries, snapshot_bytes, snapshot_interval_ms;
    /* See raft.h. */
    bool read_lease;
    int clock_drift_percent;
    /* NULL, or must outlive the queen. */
    struct faults *faults;
};

/* Recovers the log, which may take long. The queen takes part in the group as soon as the loop runs. */
int queen_start(const struct queen_config *config, struct queen **queen, struct hive_error *error);

/* Transfers the leadership if this queen has it, answers all waiting requests, and closes the log. Runs the
 * loop meanwhile, so it must not be called from a callback. Later requests are answered with STOPPING. */
void queen_stop(struct queen *queen);

/* Call queen_stop first. NULL is allowed. */
void queen_destroy(struct queen *queen);

/* Replicates a command, stamped with the current time. The command is copied. */
void queen_propose(struct queen *queen, const struct fsm_command *command, queen_done *done, void *context);
/* The callback for a request whose outcome does not matter. */
void queen_ignore_answer(const struct queen_answer *answer, void *context);

/* Calls back when the state machine may be read: linearizably (only on the leader), or, if `stale`, at once,
 * before this function returns. */
void queen_read(struct queen *queen, bool stale, queen_done *done, void *context);
/* The same, linearizably, but after the others: for clients without the token, whose reads may be many. */
void queen_read_last(struct queen *queen, queen_done *done, void *context);

/* Calls back once this queen has applied log entry `index`, with UNCONFIRMED if that takes too long. Works on
 * every queen. */
void queen_read_after(struct queen *queen, uint64_t index, queen_done *done, void *context);

/* Handles another queen's request that arrived as JSON (api/raft_rpc.c). `outcome` is DONE with a reply, or
 * without one: DISCARDED (invalid request), UNKNOWN (the disk took too long) or STOPPING. */
typedef void queen_rpc_done(enum queen_outcome outcome, const struct raft_message *reply, void *context);
void queen_rpc(struct queen *queen, const struct raft_message *request, queen_rpc_done *done, void *context);

/* The same for a piece of a snapshot. */
void queen_install_snapshot(struct queen *queen, const struct snapshot_piece *piece,
                            snapshot_piece_done *done, void *context);

/* Answers GET /stream: another queen requests a stream for its messages. */
void queen_accept_stream(struct queen *queen, struct hive_request *request);

/* Changes the members, or transfers the leadership (`to` 0: to the most up-to-date voter). See raft.h. */
void queen_change(struct queen *queen, const struct raft_change *change, queen_done *done, void *context);
void queen_transfer(struct queen *queen, raft_id to, queen_done *done, void *context);

/* For a leader that lacks something that clients need, such as disk space: lets another queen lead, one after
 * the other. It pauses longer and longer between them, however often this is called. */
void queen_offer_leadership(struct queen *queen);

/* The current members, and the first members of the group. Either may be NULL. A count of 0 means unknown. */
void queen_members(struct queen *queen, struct raft_configuration *members,
                   struct raft_configuration *bootstrap);

/* True if this queen knows a leader; and if it is the leader itself, with its term. */
bool queen_has_leader(const struct queen *queen);
bool queen_is_leader(const struct queen *queen, raft_term *term);

/* See replica_is_behind. */
bool queen_is_behind(const struct queen *queen);

/* True if this queen was a member, and is none any more. */
bool queen_was_removed(const struct queen *queen);

/* For bootstrap.c: sets the first members of the group. They are durable when this returns. */
int queen_found(struct queen *queen, const struct raft_configuration *bootstrap, struct hive_error *error);

/* See bootstrap_allow_forming. */
bool queen_allow_forming(struct queen *queen);

/* For bootstrap.c. queen_joined: log entry `index` has added this queen; recorded durably before this
 * returns. queen_removed: other queens report that this one was removed. */
int queen_joined(struct queen *queen, raft_index index, struct hive_error *error);
void queen_removed(struct queen *queen);

/* Calls back with a snapshot of everything that was applied before this was called. (On a leader, call
 * queen_read first to include everything that was acknowledged; on others, queen_read_after.) */
void queen_snapshot(struct queen *queen, snapshot_open_done *done, void *context);

/* The connections to the other queens (io/peers.h), until queen_stop. */
struct peers;
struct peers *queen_peers(struct queen *queen);

/* Publishes changes of keys (watch.h). */
struct watch_hub;
struct watch_hub *queen_watch_hub(struct queen *queen);

/* For /healthz. */
void queen_status(struct queen *queen, struct queen_status *status);

/* Follows the replicated drones and tasks, for the controller (scheduler/controller.h). */
struct queen_observer {
    /* A command about drones or tasks was applied: `fsm` is the state after it. */
    void (*applied)(void *context, const struct fsm *fsm, const struct fsm_command *command,
                    const struct fsm_result *result);
    /* `fsm` is the first state, or has replaced the previous one, because a snapshot was installed. */
    void (*replaced)(void *context, const struct fsm *fsm);
    void (*role_changed)(void *context);
};
/* NULL: no observer any more. */
void queen_observe(struct queen *queen, const struct queen_observer *observer, void *context);

/* Offset between this machine's monotonic clock and the clock of the replicated state, with which commands
 * are stamped. Followers adopt the leader's clock and continue it if they become leader, so the times of a
 * task are comparable even if the leader changes meanwhile. This clock can differ from every wall clock. */
int64_t queen_clock_offset_ms(struct queen *queen);

/* Returns the present time on the clock of the replicated state. */
static inline int64_t queen_clock_ms(struct queen *queen)
{
    return hive_clock_monotonic_ms() + queen_clock_offset_ms(queen);
}

raft_id queen_id(const struct queen *queen);

/* Slow motion: all timeouts and the heartbeat interval are `factor` times as long as configured. `is_tied`:
 * the next elections of all queens begin at the same moment, which splits the votes. False: this queen relies
 * on its timeouts for reads (read_lease), so nothing was changed. */
bool queen_slow_down(struct queen *queen, int64_t factor, bool is_tied);

/* Makes this queen a candidate at once, and stores the new term in `*term`. Any other result than RAFT_OK is
 * the reason why nothing was changed. See RAFT_EVENT_TIME_OUT. */
enum raft_status queen_time_out(struct queen *queen, raft_term *term);

/* The time until the election timeout or, for the leader, the next heartbeat. */
int64_t queen_timer_ms(const struct queen *queen);

/* The entry of its log at that index, committed or not; or NULL. Valid until the loop runs. */
const struct raft_entry *queen_entry(const struct queen *queen, raft_index index);
/* The same for raft_dropped_entry. */
const struct raft_entry *queen_dropped_entry(const struct queen *queen, size_t number);

/* What this queen has done with the newest entries; see trace.h. */
struct trace;
const struct trace *queen_trace(const struct queen *queen);

/* For GET /metrics: how long the disk took, and how often this queen has seen a new leader. */
const struct sync_times *queen_sync_times(const struct queen *queen);
uint64_t queen_leader_changes(const struct queen *queen);

/* See log_writer_on_failure. */
void queen_on_failure(struct queen *queen, log_writer_failed *failed, void *context);

/* The replicated state as it is applied here, for state_program.c. Valid until the loop runs. */
struct fsm *queen_state(const struct queen *queen);

#endif
