/* The Raft core, the replicated state machine and the requests of clients that wait for them, without
 * threads, clocks, sockets or files. A queen runs one replica on its event loop. Input arrives through the
 * functions below, output leaves through the callbacks of struct replica_io.
 *
 * All functions of a replica are called on one thread. Each takes the current time (monotonic, in
 * milliseconds). Callbacks run within these functions and must not call the replica. Their arguments are
 * valid until they return. */
#ifndef QUEEN_REPLICA_H
#define QUEEN_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "hive/buffer.h"
#include "hive/limits.h"
#include "raft/raft.h"
#include "replica/answer.h"
#include "replica/digests.h"
#include "replica/pending.h"
#include "state/state_machine.h"

/* I/O callbacks. `context` is replica_config.context. */
struct replica_io {
    /* Writes the records of this update to the log, in this order: snapshot, truncation, entries, term and
     * vote. Call replica_durable when they are synced. Only called if update->write is not 0. */
    void (*persist)(void *context, const struct raft_update *update);

    /* Sends a request to a peer. It may be lost. For RAFT_INSTALL_SNAPSHOT, send the newest snapshot, unless
     * one is being sent to this peer already. Pass the reply to replica_message, or call
     * replica_unreachable. */
    void (*send)(void *context, const struct raft_message *message);

    /* Answers the request that came with `rpc`; called exactly once for each request. `reply` is NULL if
     * `outcome` is DISCARDED (the request was invalid), UNKNOWN (the disk took too long) or STOPPING. */
    void (*reply)(void *context, enum queen_outcome outcome, const struct raft_message *reply, void *rpc);

    /* The command in this entry was applied. */
    void (*applied)(void *context, const struct raft_entry *entry, const struct fsm_command *command,
                    const struct fsm_result *result);

    /* A snapshot has replaced the state machine. `applied` is not called for the entries that it covers. The
     * callee owns `old`, and may free it in the background, since that can take long. */
    void (*installed)(void *context, const struct raft_snapshot *snapshot, struct fsm *old);

    void (*transition)(void *context, const struct raft_transition *transition);
    void (*configuration)(void *context, const struct raft_configuration *configuration);

    /* Starts to write a snapshot of the state machine. Its content follows in pieces (see
     * replica_snapshot_more), then snapshot_end. Then call replica_snapshot_durable or
     * replica_snapshot_failed. Returns false if the disk is busy with another snapshot:
     * the replica retries later. */
    bool (*snapshot_begin)(void *context, const struct raft_snapshot *snapshot);
    void (*snapshot_piece)(void *context, const void *data, size_t bytes);
    /* If not complete, the snapshot was aborted: delete it, and call neither of the two functions. */
    void (*snapshot_end)(void *context, bool is_complete);

    /* Log entries before `first` may be deleted from the disk. */
    void (*drop_before)(void *context, raft_index first);
};

struct replica_config {
    struct raft_config raft;
    /* Both must outlive the replica. */
    const struct replica_io *io;
    void *context;
    /* After this time, proposals and changes are answered UNKNOWN, and reads UNCONFIRMED. */
    int64_t request_timeout_ms;
    /* Replies to peers that wait longer than this for the disk are dropped, except those to snapshots. */
    int64_t rpc_timeout_ms;
    /* A snapshot is taken after this many entries, bytes of commands or milliseconds (0: no such limit), but
     * not before the log has reached a quarter of the size of the last snapshot: a few small changes must not
     * rewrite a large state. */
    uint64_t snapshot_entries;
    uint64_t snapshot_bytes;
    int64_t snapshot_interval_ms;
    /* Entries that stay in the log although a snapshot covers them, for followers that are a little behind.
     * Limited by HIVE_TRAILING_BYTES, too. */
    uint64_t trailing_entries;
    /* Maximum size of all keys and values, enforced by the leader. 0: unlimited. */
    uint64_t store_bytes;
    /* Maximum size of all proposals that are not applied yet. 0: HIVE_PENDING_BYTES. */
    size_t pending_bytes;
    /* Size of the entries that are applied in one call; at least one entry. 0: as many
     * as take some milliseconds. */
    size_t apply_bytes;
    /* Of the random numbers. */
    uint64_t seed;
};

/* A read that waits until a quorum has confirmed this leader, or for an entry. */
struct pending_read {
    TAILQ_ENTRY(pending_read) link;
    /* The read context of the Raft core. */
    uint64_t id;
    /* If not 0, the read needs no more confirmation, and waits until this entry is applied. */
    raft_index index;
    int64_t deadline_ms;
    /* NULL if the client was answered UNCONFIRMED. The read stays until the core reports it, or its entry is
     * applied. */
    queen_done *done;
    void *context;
};

/* A proposal or read that arrived during a leadership transfer. The Raft core gets it
 * when the transfer has ended. */
struct deferred_request {
    TAILQ_ENTRY(deferred_request) link;
    bool is_read;
    struct hive_buffer command;
    int64_t deadline_ms;
    queen_done *done;
    void *context;
};

/* A message that must not be sent before a write is durable. */
struct unsent_message {
    uint64_t after_write;
    /* Replies are dropped after this time. */
    int64_t expires_ms;
    /* Owned. */
    struct raft_message *message;
    bool is_reply;
    void *rpc;
};

enum replica_snapshot_state { REPLICA_NO_SNAPSHOT, REPLICA_DUMPING, REPLICA_WRITING };
enum { REPLICA_PARTS = 16 };

struct replica {
    struct replica_config config;
    const struct replica_io *io;
    /* Of the callbacks. */
    void *context;
    struct raft *raft;
    struct fsm *fsm;
    int64_t now_ms, raft_deadline_ms;
    /* See replica_slept. The Raft core does not know it yet. */
    bool was_asleep;
    uint64_t random_state, durable_write;
    /* The last applied entry, of any type. */
    raft_index applied;
    uint64_t recovered_group; /* see replica_group */
    raft_term applied_term;   /* 0: none was applied since the start */
    bool has_caught_up;       /* see replica_has_caught_up */
    /* Since the start, all committed entries that this queen knew of were applied at least once. Until then,
     * a stale read could lack data that the queen had before its restart. */
    bool has_data;
    /* When it last became the leader. */
    int64_t leader_since_ms;
    /* A change of the members that waits for the new voters, unless its client is not set. */
    struct raft_change change;
    struct change_client {
        queen_done *done; /* NULL: not set */
        void *context;
        int64_t deadline_ms;
    } change_client;
    /* See replica_set_disk. */
    bool is_disk_full;
    int64_t free_bytes;
    /* See replica_problem. */
    bool is_halted;
    char problem[HIVE_ERROR_BYTES];
    raft_index dropped_before;
    /* See replica_changes. */
    uint64_t changes;
    struct digests digests;
    /* Within replica_install: the state machine of the received snapshot, until it is installed. */
    struct fsm *received_fsm;

    /* Requests of clients. */
    struct pending pending;
    TAILQ_HEAD(, pending_read) reads; /* oldest first */
    uint64_t last_read;
    /* Confirmed reads that wait for an entry. */
    size_t late_reads;
    TAILQ_HEAD(deferred_queue, deferred_request) deferred; /* oldest first */
    size_t deferred_bytes;
    /* NULL if no client waits for a transfer. */
    queen_done *transfer_done;
    void *transfer_context;
    /* The queen that it wants as leader; 0: any other. */
    raft_id transfer_to;
    /* After a successful transfer: how long to wait for a message of the new leader. Otherwise 0. */
    int64_t new_leader_deadline_ms;

    struct unsent_message *unsent;
    size_t unsent_count, unsent_capacity;

    struct {
        enum replica_snapshot_state state;
        /* The snapshot that is being taken. */
        struct raft_snapshot current;
        raft_index durable_index;
        /* Entries and bytes applied since the start … */
        uint64_t entries, bytes;
        /* … when the newest durable snapshot was taken … */
        uint64_t durable_entries, durable_bytes;
        /* … and when the current one was started. */
        uint64_t current_entries, current_bytes;
        /* The last entry of each of the newest parts of the log, so that first_to_keep need not add up sizes;
         * and the last one that was more than HIVE_CATCH_UP_BYTES before the current snapshot. */
        raft_index parts[REPLICA_PARTS], dispensable;
        /* Sizes of the current and of the last snapshot. */
        uint64_t current_size, last_size;
        /* The largest size of all keys and values since the current or last one began. */
        uint64_t most_kv_bytes;
        /* The space on the disk when the current or last one began. */
        int64_t free_bytes;
        /* When the newest one became durable, or the replica was created. */
        int64_t durable_ms;
        /* After a failure: the time of the next attempt, and the delay before it. */
        int64_t retry_ms, retry_delay_ms;
        /* The time of the last compaction_release_log, and `bytes` then. */
        int64_t released_ms;
        uint64_t released_bytes;
        struct hive_buffer piece;
    } snapshot;
};

/* Continues the hash of the log with the entry; see fsm_log_hash_take. */
void replica_hash_entry(struct fsm *fsm, const struct raft_entry *entry);

/* Takes ownership of `fsm`, which has the state of recovered->snapshot, or is new. `recovered` may be
 * NULL. */
struct replica *replica_create(const struct replica_config *config, const struct raft_recovered *recovered,
                               struct fsm *fsm, int64_t now_ms);
/* Call replica_stop first. NULL is allowed. */
void replica_destroy(struct replica *replica);

/* Answers all waiting requests: STOPPING, or UNKNOWN for proposals that are in the log. */
void replica_stop(struct replica *replica);

/* When to call replica_tick next. */
int64_t replica_deadline_ms(const struct replica *replica);
void replica_tick(struct replica *replica, int64_t now_ms);

/* The write of this number, and all before it, are synced. */
void replica_durable(struct replica *replica, int64_t now_ms, uint64_t write);

/* A message from a peer, except RAFT_INSTALL_SNAPSHOT. `rpc` is passed to io->reply; NULL for replies. */
void replica_message(struct replica *replica, int64_t now_ms, const struct raft_message *message, void *rpc);
/* RAFT_INSTALL_SNAPSHOT, once the snapshot is durable. Takes ownership of `fsm`, which was loaded
 * from it. `fsm` may be NULL if the snapshot is not needed: its entries are committed here
 * already, or its term is over. */
void replica_install(struct replica *replica, int64_t now_ms, const struct raft_message *message,
                     struct fsm *fsm, void *rpc);
/* A request to this peer failed. */
void replica_unreachable(struct replica *replica, int64_t now_ms, raft_id peer);
/* The leader's process has ended: start an election without waiting for the timeout. */
void replica_leader_gone(struct replica *replica, int64_t now_ms, raft_id leader);
/* The machine was suspended, and the clock stood still meanwhile. */
void replica_slept(struct replica *replica);
/* Changes the timeouts; see RAFT_EVENT_TIMING. */
void replica_set_timing(struct replica *replica, int64_t now_ms, const struct raft_timing *timing);
/* Starts an election at once, or returns why not; see RAFT_EVENT_TIME_OUT. */
enum raft_status replica_time_out(struct replica *replica, int64_t now_ms);
/* The space that is left on the disk; -1: not known. With little, snapshots are taken earlier, so the log is
 * short. If the disk is full, a leader also refuses writes that need space. */
void replica_set_disk(struct replica *replica, int64_t now_ms, int64_t free_bytes, bool is_full);
/* GET /members of other queens reports that this queen was removed. */
void replica_removed(struct replica *replica, int64_t now_ms);

struct replica_proposal {
    /* Encoded; copied. */
    const void *command;
    size_t bytes;
    /* Set by the replica. */
    int64_t deadline_ms;
    queen_done *done;
    void *context;
};
/* All proposals of one call share one write to the log and one AppendEntries per peer. During a leadership
 * transfer they wait for its end. */
void replica_propose(struct replica *replica, int64_t now_ms, const struct replica_proposal *proposals,
                     size_t count);
/* If `stale`, answers at once from the local state. */
void replica_read(struct replica *replica, int64_t now_ms, bool stale, queen_done *done, void *context);
/* Reads the local state once entry `index` is applied; answered UNCONFIRMED if that takes too long. */
void replica_read_after(struct replica *replica, int64_t now_ms, raft_index index, queen_done *done,
                        void *context);
/* Answered DONE when the membership change is committed. If it changes the voters, it first waits until a
 * majority of the new ones has stored a new entry, so `stored_index` is ignored. */
void replica_change(struct replica *replica, int64_t now_ms, const struct raft_change *change,
                    queen_done *done, void *context);
/* Answered DONE when another queen leads. */
void replica_transfer(struct replica *replica, int64_t now_ms, raft_id to, queen_done *done, void *context);
void replica_bootstrap(struct replica *replica, int64_t now_ms, const struct raft_configuration *bootstrap);

/* The newest snapshot is unreadable: takes another one now, even if nothing was applied since. */
void replica_snapshot_lost(struct replica *replica, int64_t now_ms);

/* Takes a snapshot now, unless one is being taken, or nothing was applied since the last one. */
void replica_snapshot(struct replica *replica, int64_t now_ms);
/* Passes the next piece of the current snapshot, of about `bytes`, to io->snapshot_piece. Call it when the
 * disk can take more. Returns false if there are no more pieces. */
bool replica_snapshot_more(struct replica *replica, int64_t now_ms, size_t bytes);
void replica_snapshot_durable(struct replica *replica, int64_t now_ms);
void replica_snapshot_failed(struct replica *replica, int64_t now_ms);
/* Index of the newest durable snapshot; 0: none. */
raft_index replica_snapshot_index(const struct replica *replica);

/* Why this queen cannot follow its group, and what to do about it; "" if it can. A queen rejects log
 * entries that it cannot read. If such an entry is committed already (by a newer version), the queen halts:
 * it applies and sends nothing, grants no votes and rejects all requests. It must not skip the entry, because
 * it could become leader without it. */
const char *replica_problem(const struct replica *replica);
bool replica_is_halted(const struct replica *replica);

/* True if a client waits for a proposal, change, read or transfer. */
bool replica_has_clients(const struct replica *replica);

/* Has another value after each change that the functions below could show. */
uint64_t replica_changes(const struct replica *replica);

/* For status pages and checks. */
const struct raft *replica_raft(const struct replica *replica);
struct fsm *replica_machine(const struct replica *replica);
/* The last applied entry, of any type. */
raft_index replica_applied(const struct replica *replica);
/* True if the state may lack entries that were committed some time ago: while a queen replays its log or
 * waits for a snapshot, and until a new leader has applied an entry of its own term (§6.4). */
bool replica_is_behind(const struct replica *replica);
/* The cluster to which the log belongs, as in struct fsm_log_hash, but also before the log is applied again
 * after a restart. 0: not known. */
uint64_t replica_group(const struct replica *replica);
/* The same, also if the first configuration in the log may still be replaced. */
uint64_t replica_likely_group(const struct replica *replica);
/* True if that configuration may still be replaced, and `group` has begun with the same one, in another term.
 * The ids of members are random, so it is this queen's cluster. */
bool replica_has_founders_of(const struct replica *replica, uint64_t group);
/* Like raft_has_caught_up, but these entries were also applied. */
bool replica_has_caught_up(const struct replica *replica);
/* True if stale reads are possible. */
bool replica_has_data(const struct replica *replica);
const struct digests *replica_digests(const struct replica *replica);

#endif
