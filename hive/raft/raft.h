/* The consensus core: Raft as one pure step function.
 *
 *     update = raft_step(event)
 *
 * No I/O, no clock, no threads, no logging, no randomness of its own: time and random bits arrive with each
 * event, and the caller writes to the disk and the network what each update contains. The same events give
 * the same updates, byte for byte, so a failing run of the simulator can be repeated.
 *
 * "§" numbers cite Ongaro's dissertation, "Consensus: Bridging Theory and Practice" (2014); "Fig. 2" is the
 * summary figure of the extended Raft paper (2014). "Rule N" is in docs/internals/raft-rules.md, with the
 * code, tests and seeded bugs of each.
 *
 * THE ORDERING CONTRACT (what must be durable before what may be sent)
 *
 *  1. Every update that has something for the disk carries a write number, one higher than the last. Writes
 *     reach the disk in that order: if write N is durable, so are all before it. The caller reports that
 *     with RAFT_EVENT_DURABLE. A write is, in this order: truncate the log from `truncate_from`, append
 *     `entries`, set term and vote. Recovery may find a prefix of it.
 *  2. A message may be sent as soon as its `after_write` is durable; 0 means at once. Votes, vote requests
 *     and replies wait for the term, vote and entries that they depend on (Fig. 2, "persistent state:
 *     updated on stable storage before responding to RPCs"). A leader's AppendEntries do not wait: its own
 *     disk write and replication run in parallel (§10.2.1).
 *  3. The leader counts itself towards a commit only up to what DURABLE has reported. So committed entries
 *     are durable on a quorum, also in a cluster of one.
 *  4. DURABLE names write numbers, never indexes: the late completion of a write whose entries were
 *     truncated and replaced proves nothing about their replacements.
 *  5. Committed entries may be applied at once; they are durable on a quorum, if not here.
 *  6. An update with `install` replaces the whole state: the snapshot it names (which the caller already has
 *     on disk, complete and checked) becomes the start of the log. It is the first part of its write, before
 *     the truncation: recovery finds either the state before it or the state after it.
 *  7. A write that failed must never be reported as durable, nor tried again: the caller stops the node.
 *
 * Threads: none; one struct raft is used by one thread. Ownership: the core copies what it keeps of an event,
 * and owns everything that an update points to, which stays valid until the next raft_step on the same
 * struct. Errors: invalid messages are dropped and counted (raft_dropped_messages); asserts check only the
 * core's own invariants. */
#ifndef RAFT_RAFT_H
#define RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/reason.h"
#include "hive/limits.h"

typedef uint64_t raft_id;    /* of a server; never 0 */
typedef uint64_t raft_term;  /* 0 before the first election */
typedef uint64_t raft_index; /* of a log entry; the first is 1 */

/* The greatest term and index: JSON numbers are exact up to here. Each term and each index needs a successor,
 * so no single message may bring a server near this limit: see RAFT_TERM_STEP and RAFT_SNAPSHOT_INDEX_MAX. */
#define RAFT_NUMBER_MAX (((uint64_t)1 << 53) - 1)

/* A message raises a server's term by at most this: more terms than elections can use in a month. A server
 * that is further behind catches up in steps. */
#define RAFT_TERM_STEP ((raft_term)1 << 24)

/* Snapshots beyond this index are refused. That leaves half of all indexes for later entries, and is four
 * times the greatest index with which a restored cluster begins (store/restore.c). */
#define RAFT_SNAPSHOT_INDEX_MAX (RAFT_NUMBER_MAX / 2)

struct raft;

enum raft_role { RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_LEADER };

enum raft_entry_type {
    RAFT_ENTRY_NOOP = 1,          /* such as a new leader's first entry (§6.4); nothing to apply */
    RAFT_ENTRY_COMMAND = 2,       /* for the state machine */
    RAFT_ENTRY_CONFIGURATION = 3, /* the members from here on (§4.1); see configuration.h */
};

struct raft_entry {
    raft_index index;
    raft_term term;
    enum raft_entry_type type;
    /* May be NULL if bytes is 0. */
    const void *data;
    size_t bytes;
};

/* Members of the cluster. A member's id is random and belongs to its disk: a server with an emptied disk is
 * another member. */
enum raft_member_kind {
    RAFT_MEMBER_VOTER = 1,
    RAFT_MEMBER_JOINING = 2, /* gets the log, has no vote; promoted once it has caught up (§4.2.1) */
    RAFT_MEMBER_LEARNER = 3, /* the same, but promoted only on request */
};
/* "voter", "joining", "learner", by kind; the first and the last are NULL. */
extern const char *const raft_member_kind_names[];

struct raft_member {
    raft_id id;
    enum raft_member_kind kind;
    /* NUL-terminated; not used by the core. */
    char address[HIVE_ADDRESS_BYTES];
};

struct raft_configuration {
    /* The index of its log entry; 0: the first members of the cluster. */
    raft_index index;
    /* The newest format of commands and snapshots that all members could read when this was appended. Later
     * entries may use it. See raft_config.format. */
    unsigned format;
    /* 0: not known yet (a server that waits to be added). */
    size_t count;
    struct raft_member members[HIVE_QUEENS];
};

/* The member with that id, or NULL. */
const struct raft_member *raft_configuration_find(const struct raft_configuration *configuration, raft_id id);

/* A change of the members: one at a time (§4.1), in force when appended, undone if truncated. */
enum raft_change_type {
    /* `member`, JOINING or LEARNER. A member with the same address and another id is removed by the same
     * entry: its disk was replaced. (At most one voter differs, so majorities before and after still
     * overlap.) */
    RAFT_CHANGE_ADD = 1,
    /* `member.id` becomes a VOTER; refused while it is far behind. */
    RAFT_CHANGE_PROMOTE = 2,
    /* `member.id`. A leader that removes itself steps down once that is committed (§4.2.2). */
    RAFT_CHANGE_REMOVE = 3,
    /* `member.id` gets `member.address`. A member that had this address gets the old one of `member.id`, so
     * that addresses stay unique. No vote changes. */
    RAFT_CHANGE_MOVE = 4,
};
struct raft_change {
    enum raft_change_type type;
    struct raft_member member;
    /* If the voters change, a majority of the new ones must have stored this entry; until then, the status is
     * TOO_EARLY. If the log ends before it, the leader appends a no-op. So the index after the last one finds
     * out whether they and their disks work now. */
    raft_index stored_index;
};

/* A snapshot replaces the log up to and including `index`. */
struct raft_snapshot {
    raft_index index;
    raft_term term;
    /* The one in force at `index`. */
    struct raft_configuration configuration;
};

/* Messages have the arguments of the paper's RPCs (Fig. 2), with the paper's names. A reply returns the
 * `context` of its request unchanged. */
enum raft_message_type {
    RAFT_REQUEST_VOTE,
    RAFT_REQUEST_VOTE_REPLY,
    RAFT_APPEND_ENTRIES,
    RAFT_APPEND_ENTRIES_REPLY,
    RAFT_INSTALL_SNAPSHOT, /* out: send the newest snapshot to this peer. In: it has arrived, checked */
    RAFT_INSTALL_SNAPSHOT_REPLY,
    RAFT_TIMEOUT_NOW, /* §3.10: this peer is to start an election at once */
    RAFT_TIMEOUT_NOW_REPLY,
};

struct raft_request_vote {
    raft_index last_log_index;
    raft_term last_log_term;
    /* §9.6: a request for a pre-vote in `term`; no term changes. */
    bool pre_vote;
    /* §4.2.3: not a disturbance, so a voter judges the request even while it has a leader. A leadership
     * transfer sets this, and so does RAFT_EVENT_TIME_OUT. */
    bool transfer;
    /* The index of the candidate's newest configuration. */
    raft_index configuration_index;
};

/* Why a vote was refused, for the voter's own log of events. */
enum raft_refusal {
    RAFT_NOT_REFUSED,
    RAFT_REFUSED_REMOVED,   /* the candidate is no longer a member */
    RAFT_REFUSED_LEADER,    /* the voter is in contact with a leader (§4.2.3) */
    RAFT_REFUSED_OLD_TERM,  /* the request has an older term */
    RAFT_REFUSED_VOTED,     /* the voter has voted for another candidate in this term */
    RAFT_REFUSED_OLDER_LOG, /* the candidate's log is older than the voter's (§3.6.1) */
};

struct raft_request_vote_reply {
    bool vote_granted;
    bool pre_vote;
    /* A committed configuration, not older than the candidate's, does not have the candidate. */
    bool removed;
    /* Not sent to the candidate. */
    enum raft_refusal refusal;
};

struct raft_append_entries {
    raft_index prev_log_index;
    raft_term prev_log_term;
    raft_index leader_commit;
    /* The leader's newest read round; the reply returns it (§6.4). */
    uint64_t round;
    /* The last clock_ms that the leader received from this follower; 0: none. */
    int64_t echo_ms;
    /* Maximum age of the leader's own data; see read_index.c. */
    int64_t age_ms;
    /* The leader's clock for time stamps, or 0; not used by the core. */
    int64_t time_ms;
    const struct raft_entry *entries;
    /* 0: a heartbeat or, if the message has a context, the question whether earlier entries have arrived. */
    size_t entry_count;
};

struct raft_append_entries_reply {
    bool success;
    /* Success: the logs are the same up to here, durably. */
    raft_index match_index;
    /* No success: the next index to try (§5.3, fast backup). */
    raft_index conflict_index;
    /* The term of the follower's entry at prev_log_index; 0: no such entry. */
    raft_term conflict_term;
    uint64_t round;
    /* The follower's clock; only the follower can use it. */
    int64_t clock_ms;
    /* The newest format that the follower can read; see raft_config.format. */
    unsigned format;
};

struct raft_install_snapshot {
    /* Out: the oldest snapshot that is good enough; the newest one on disk may be sent. In: as in the file
     * itself; not NULL. */
    const struct raft_snapshot *snapshot;
};

struct raft_install_snapshot_reply {
    /* The logs are the same up to here, durably. */
    raft_index match_index;
};

struct raft_message {
    enum raft_message_type type;
    raft_id from, to;
    /* The sender's term; in a pre-vote request, the next one. */
    raft_term term;
    /* AppendEntries with a context should arrive in the order in which they were sent, or some are sent
     * twice. Heartbeats have none, and may overtake them. */
    uint64_t context;
    /* Only for messages that are sent: wait until this write is durable; 0: send at once. */
    uint64_t after_write;
    union {
        struct raft_request_vote request_vote;
        struct raft_request_vote_reply request_vote_reply;
        struct raft_append_entries append_entries;
        struct raft_append_entries_reply append_entries_reply;
        struct raft_install_snapshot install_snapshot;
        struct raft_install_snapshot_reply install_snapshot_reply;
    };
};

bool raft_message_is_reply(const struct raft_message *message);

struct raft_command {
    const void *data;
    size_t bytes;
};

enum raft_event_type {
    RAFT_EVENT_TICK,        /* only the time; due at the deadline of the last update */
    RAFT_EVENT_MESSAGE,     /* a message arrived */
    RAFT_EVENT_PROPOSE,     /* append these commands to the log, if leader */
    RAFT_EVENT_READ,        /* a linearizable read has arrived (ReadIndex, §6.4); see update.reads */
    RAFT_EVENT_DURABLE,     /* write number `write` and all before it are durable */
    RAFT_EVENT_UNREACHABLE, /* a message to `peer` was not delivered, or a snapshot */
    /* The first members of a new cluster, which are durable already. Ignored if the server knows its
     * members. */
    RAFT_EVENT_BOOTSTRAP,
    RAFT_EVENT_CHANGE,   /* change the members; if the status is OK, it was appended (at proposed_first) */
    RAFT_EVENT_TRANSFER, /* transfer the leadership to `peer` (0: the most up-to-date voter), §3.10 */
    /* A snapshot of this server's own state is durable: entries before `compact.keep_from` that it covers are
     * removed. */
    RAFT_EVENT_SNAPSHOT,
    /* The process of leader `peer` has ended: its connections were closed and new ones are refused.
     * Elections are always safe, so this need not wait for the timeout. */
    RAFT_EVENT_LEADER_GONE,
    /* GET /members reported that this non-voter was removed. (Voters see it in the replies to their vote
     * requests.) Cleared when a leader contacts it. */
    RAFT_EVENT_REMOVED,
    /* Use these timeouts from now on. Any are safe; but with config.read_lease, they must not change. */
    RAFT_EVENT_TIMING,
    /* Like RAFT_EVENT_SNAPSHOT, for the newest snapshot: `compact.snapshot` is not used. */
    RAFT_EVENT_COMPACT,
    /* The user times this server out: if the status is OK, it has become a candidate in the next term
     * (Fig. 2), without a pre-vote. */
    RAFT_EVENT_TIME_OUT,
};

/* See struct raft_config. */
struct raft_timing {
    int64_t election_timeout_min_ms, election_timeout_max_ms, heartbeat_ms;
    /* The next election timeout is the minimum, as that of all others, and no pre-vote follows: to
     * demonstrate a split vote. */
    bool is_next_equal;
};

struct raft_event {
    enum raft_event_type type;
    /* Monotonic; must not go back between events. */
    int64_t now_ms;
    /* This machine was suspended since the last event, and the clock stood still meanwhile. */
    bool was_asleep;
    /* New random bits, for election timeouts. */
    uint64_t random;
    union {
        const struct raft_message *message;
        struct {
            const struct raft_command *commands;
            size_t count;
        } propose;
        /* Returned in update.reads. */
        uint64_t read_context;
        uint64_t write;
        raft_id peer;
        const struct raft_configuration *bootstrap;
        const struct raft_change *change;
        struct {
            const struct raft_snapshot *snapshot;
            /* Entries from here on stay, for followers that are a little behind. */
            raft_index keep_from;
        } compact;
        const struct raft_timing *timing;
    };
};

/* Why a proposal, read, change, transfer or time-out was refused. Then nothing was changed. */
enum raft_status {
    RAFT_OK,
    RAFT_NOT_LEADER,
    RAFT_TRANSFERRING,   /* a leadership transfer is in progress */
    RAFT_CHANGE_PENDING, /* another change is not committed yet */
    RAFT_TOO_EARLY,      /* no entry of this leader's term is committed yet (rule 13), or it does not know
                          * yet whether the new voters could commit the change */
    RAFT_UNKNOWN_MEMBER,
    RAFT_ALREADY_MEMBER, /* an ADD of a member, a PROMOTE of a voter */
    RAFT_NOT_CAUGHT_UP,  /* PROMOTE, TRANSFER: too far behind */
    RAFT_LAST_VOTER,     /* REMOVE: no voter would be left */
    RAFT_NO_MAJORITY,    /* a majority of the new voters does not reply */
    RAFT_GROUP_FULL,     /* HIVE_QUEENS */
    RAFT_NOT_VOTER,      /* TRANSFER to a non-voter, or to itself; TIME_OUT of a non-voter */
    RAFT_ALREADY_LEADER, /* TIME_OUT: a leader has no election timeout */
    RAFT_READ_LEASE,     /* TIME_OUT: leases for reads rely on the timeouts */
    RAFT_DISK_STALLED,   /* TIME_OUT: the disk cannot store a vote */
    RAFT_ENTRIES_LOST,   /* TIME_OUT: see raft_lacks_acknowledged */
    RAFT_STOPPED,        /* TIME_OUT: the caller of the core is stopping or has halted */
};

struct raft_read {
    uint64_t context;
    /* RAFT_NOT_LEADER: leadership was lost before a quorum confirmed it. */
    enum raft_status status;
    /* Answer once this index is applied. */
    raft_index index;
};

struct raft_transition {
    enum raft_role role;
    /* In the pre-vote (dissertation, §9.6): the term has not been raised yet. */
    bool pre_vote;
    raft_term term;
    /* A short phrase, static: "election timeout". */
    const char *reason;
    enum hive_reason reason_code;
};

struct raft_update {
    /* ---- for the disk, in this order; see the ordering contract ---- */

    /* The number of this write; 0: nothing to write. */
    uint64_t write;
    /* This snapshot replaces state and log; NULL: none. commit_index is at least its index. */
    const struct raft_snapshot *install;
    /* The log has the same entry at its index: later entries stay. */
    bool install_keeps_log;
    /* Remove this entry and all later ones; 0: none. */
    raft_index truncate_from;
    /* The last entry that is removed, and its term: for logs of events. */
    raft_index truncate_to;
    raft_term truncated_term;
    const struct raft_entry *entries;
    size_t entry_count;
    bool hard_state_changed;
    /* Always valid, like all below. */
    raft_term term;
    /* 0: no vote in this term. */
    raft_id voted_for;

    /* ---- for the network ---- */

    const struct raft_message *messages;
    size_t message_count;

    /* ---- for the caller ---- */

    /* Entries before this one can be deleted from the disk. Never decreases, and rises only once the snapshot
     * that covers them is durable. */
    raft_index log_first;

    /* Set if another configuration is in force since this step (appended, truncated, installed). */
    const struct raft_configuration *configuration;

    /* A transfer (by TRANSFER, or because the leader removed itself) has ended: RAFT_OK (another server
     * leads, or soon will), RAFT_NOT_CAUGHT_UP (it took longer than an election timeout; this server still
     * leads), or RAFT_NOT_LEADER (this server stepped down for another reason). */
    bool transfer_ended;
    enum raft_status transfer_status;

    /* For the state machine: entries up to here may be applied. Never decreases. */
    raft_index commit_index;

    /* ---- for clients ---- */

    /* The result of this step's proposal, read, change, transfer or time-out. */
    enum raft_status status;
    /* Index of the first proposed command; the others follow it. Their term is `term`. */
    raft_index proposed_first;
    /* Reads to answer now. */
    const struct raft_read *reads;
    size_t read_count;

    /* ---- for logs and status pages ---- */

    /* Role changes in this step, in order. */
    const struct raft_transition *transitions;
    size_t transition_count;

    /* Send a TICK at this time at the latest. */
    int64_t deadline_ms;
};

struct raft_config {
    raft_id id;
    /* The newest format of commands and snapshots that this server can read, up to 255. Once all members have
     * reported a newer one than the cluster uses, the leader appends a configuration with it. 0: only the
     * first format. */
    unsigned format;
    /* 0 < min <= max; drawn anew for every election (§3.4). */
    int64_t election_timeout_min_ms, election_timeout_max_ms;
    /* < election_timeout_min_ms. */
    int64_t heartbeat_ms;
    /* Maximum of one AppendEntries, which has at least one entry. */
    size_t batch_entries, batch_bytes;
    /* AppendEntries with entries sent to a peer before it replies, >= 1. A slow peer can get more messages,
     * but no more entries or bytes than this number of full ones has. */
    size_t inflight_appends;
    /* If a disk completes no sync for this time while a write waits, its server steps down, and does not
     * become a candidate; 0: never. RAFT_EVENT_DURABLE reports a sync, also if it repeats a number. */
    int64_t disk_stall_ms;
    /* Both true except in tests. */
    bool pre_vote, check_quorum;
    /* Reads without a round of messages (§6.4.1): a leader may answer for `lease_max_ms`, less
     * `clock_drift_percent`, after it sent messages that a quorum has acknowledged. Assumes that the clocks
     * of any two servers do not drift more. Fast elections after LEADER_GONE are then off. */
    bool read_lease;
    /* No server may have a shorter election_timeout_min_ms. 0: all have the same one, which is used. */
    int64_t lease_max_ms;
    /* 0 to 90. */
    unsigned clock_drift_percent;
};

/* An entry of a log; index 0: none. */
struct raft_position {
    raft_index index;
    raft_term term;
};

/* The state on disk. Entries are copied. */
struct raft_recovered {
    /* What raft_lost_entry has returned last. */
    struct raft_position lost;
    raft_term term;
    raft_id voted_for;
    /* The first members of the cluster; NULL: not known. */
    const struct raft_configuration *bootstrap;
    /* The newest one, already loaded; NULL: none. */
    const struct raft_snapshot *snapshot;
    /* In order and without gaps. The first has an index from 1 to snapshot->index + 1. If there is an entry
     * at the index of the snapshot, it has the same term. */
    const struct raft_entry *entries;
    size_t entry_count;
};

/* Starts as a follower. `recovered`: NULL for an empty disk. */
struct raft *raft_create(const struct raft_config *config, const struct raft_recovered *recovered,
                         int64_t now_ms, uint64_t random);
void raft_destroy(struct raft *raft);

/* Processes one event and fills `*update`. */
void raft_step(struct raft *raft, const struct raft_event *event, struct raft_update *update);

/* When the next TICK is due. */
int64_t raft_deadline_ms(const struct raft *raft);

/* The state, for status pages, tests and the simulator's checks. */
enum raft_role raft_role(const struct raft *raft);
raft_term raft_current_term(const struct raft *raft);
raft_id raft_voted_for(const struct raft *raft);
raft_id raft_leader(const struct raft *raft); /* 0: none known */
/* The members in force: of the newest configuration in the log, committed or not. Valid until the next
 * step. */
const struct raft_configuration *raft_configuration(const struct raft *raft);
/* Whether this server is a member, according to the configuration in force. */
enum raft_membership_status {
    RAFT_STATUS_NONE,    /* not a member, or not yet */
    RAFT_STATUS_LEARNER, /* JOINING or LEARNER */
    RAFT_STATUS_VOTER,
    RAFT_STATUS_REMOVED, /* it was a member, and requests no votes any more */
};
enum raft_membership_status raft_membership_status(const struct raft *raft);
/* Describes a snapshot of the log up to `index`, first - 1 <= index <= commit. False if `index` is out of
 * range, or its term is unknown. */
bool raft_snapshot_at(const struct raft *raft, raft_index index, struct raft_snapshot *snapshot);
/* Everything that the cluster had committed at this time, on the clock of the events, is in this server's
 * commit index. A lower bound, whatever the delay of messages (read_index.c). -1: not known. */
int64_t raft_fresh_ms(const struct raft *raft);
/* Leader: a quorum has replied to messages sent at this time or later, so there was no other leader then. -1:
 * not a leader. */
int64_t raft_quorum_contact_ms(const struct raft *raft);
/* True during a leadership transfer. */
bool raft_is_transferring(const struct raft *raft);
bool raft_term_is_durable(const struct raft *raft); /* the current term and vote are on the disk */
raft_index raft_commit_index(const struct raft *raft);
raft_index raft_first_index(const struct raft *raft); /* of the log; last + 1 if it is empty */
raft_index raft_last_index(const struct raft *raft);
raft_term raft_last_term(const struct raft *raft);
raft_index raft_durable_index(const struct raft *raft);       /* of this server's own disk */
int64_t raft_last_leader_contact_ms(const struct raft *raft); /* on the clock of the events; -1: never */
uint64_t raft_dropped_messages(const struct raft *raft);
/* True if the log lacks entries that this server has acknowledged to a leader: the disk has gone back to an
 * older state. Such a server does not become a candidate, and does not vote for logs that also lack them. */
bool raft_lacks_acknowledged(const struct raft *raft);
/* The last of these entries, or none. The caller should keep it for the next start. */
struct raft_position raft_lost_entry(const struct raft *raft);
/* True once this server has led, or has committed all that was committed at its first contact with a leader
 * since its start. It stays true, even if the server falls behind again. */
bool raft_has_caught_up(const struct raft *raft);
/* True if a leader has reported a commit index that this server has not reached. */
bool raft_is_behind(const struct raft *raft);

/* The entry at `index`, or NULL outside of first…last. Valid until the next step. The later ones follow it in
 * memory. */
const struct raft_entry *raft_entry_at(const struct raft *raft, raft_index index);
/* One of the first entries that a leader has replaced last, counted from 0; or NULL. Valid until the next step. */
const struct raft_entry *raft_dropped_entry(const struct raft *raft, size_t number);

/* A peer, as the leader sees it. */
enum raft_progress_state { RAFT_PROGRESS_PROBE, RAFT_PROGRESS_REPLICATE, RAFT_PROGRESS_SNAPSHOT };
struct raft_peer_status {
    raft_id id;
    enum raft_member_kind kind;
    raft_index match, next;
    enum raft_progress_state state;
    /* When it last replied, on the clock of the events; -1: never in this term. */
    int64_t last_ack_ms;
    /* It cannot be reached, or has not replied in time. */
    bool is_silent;
};

/* Fills in up to `max` peers, and returns how many there are. Only a leader's numbers are valid. */
size_t raft_peers(const struct raft *raft, struct raft_peer_status *peers, size_t max);

#endif
