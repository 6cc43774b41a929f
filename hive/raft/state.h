/* struct raft, for the files of this folder only. */
#ifndef RAFT_STATE_H
#define RAFT_STATE_H

#include "raft/configuration.h"
#include "raft/log.h"
#include "raft/raft.h"

/* What the leader knows of a peer's log; see peers.h. */
struct raft_progress {
    /* The peer has the same entries up to here, on its disk. Never decreases in a term. */
    raft_index match;
    /* The first entry to send; > match. */
    raft_index next;
    enum raft_progress_state state;
    /* Each AppendEntries with entries has a number, which is its context. This is the number of the last. */
    uint64_t sent;
    /* The messages after this number are in flight; <= sent. */
    uint64_t answered;
    /* Replies up to this number do not count: a reset came after their requests. */
    uint64_t forgotten;
    /* When the last message was sent that is not a heartbeat. */
    int64_t sent_ms;
    /* The message whose arrival the leader checks: its number, and the last entry that was sent by then. */
    uint64_t checked;
    raft_index checked_index;
    /* A check was sent in this step. */
    bool is_after_check;
    /* It did not reply: it gets only heartbeats until it does. */
    bool silent;
    /* Its last reply in this term; at first: the start of the leadership. */
    int64_t last_ack_ms;
    /* There was a reply in this term. */
    bool acknowledged;
    /* The newest read round that it confirmed. */
    uint64_t round;
};

/* How a new member catches up, in rounds (§4.2.1); see peers.h. */
struct raft_catch_up {
    /* The leader's last entry when this round began. */
    raft_index target;
    int64_t since_ms;
    /* The previous round took less than an election timeout. */
    bool was_quick;
};

enum raft_ballot { RAFT_BALLOT_OUTSTANDING, RAFT_BALLOT_GRANTED, RAFT_BALLOT_REFUSED };

/* Another member of the cluster. */
struct raft_peer {
    raft_id id;
    /* In the current configuration. 0: its removal is not committed yet, so it still gets the log. */
    enum raft_member_kind kind;

    /* Used by a candidate. */
    enum raft_ballot ballot;

    /* ---- used by a leader ---- */

    struct raft_progress progress;
    struct raft_catch_up catch_up;
    /* When the last transfer of the leadership to it has timed out; 0: none has. */
    int64_t failed_transfer_ms;
    /* The newest reading of its clock; see read_index.c. */
    int64_t echo_ms;
    /* The newest format it can read; 0: not known yet, or the first. */
    unsigned format;
};

/* A leadership transfer (§3.10); see transfer.c. */
struct raft_transfer {
    /* 0: none. */
    raft_id to;
    int64_t deadline_ms;
    /* When the last TimeoutNow was sent; -1: not yet, as the target lacks entries. */
    int64_t sent_ms;
};

/* Read rounds whose start time is kept: more than there are in an election timeout. */
enum { RAFT_ROUNDS = 64 };

struct raft_read_request {
    uint64_t context;
    /* The round that must be confirmed; 0: not in a round yet. */
    uint64_t round;
    /* Commit index when its round began. */
    raft_index index;
};

struct raft {
    struct raft_config config;

    /* ---- persistent state (Fig. 2) ---- */

    raft_term term;
    raft_id voted_for;
    struct raft_log log;
    /* Those in the log, and the one in force before it. */
    struct raft_configurations configurations;
    /* The newest on disk; index 0: none. */
    struct raft_snapshot snapshot;

    /* ---- the cluster; see peers.h ---- */

    /* The other members of the configuration in force, and those being removed. */
    struct raft_peer *peers;
    size_t peer_count;
    /* This server in the configuration in force; 0: it is not a member. */
    enum raft_member_kind own_kind;
    /* It was in a committed configuration. */
    bool was_member;
    /* Others reported its removal, and no leader has contacted it since. */
    bool removal_hint;

    /* ---- disk writes ---- */

    /* Number of the newest one. */
    uint64_t last_write;
    /* All up to here are durable. */
    uint64_t durable_write;
    /* Carries the current term and vote. */
    uint64_t hard_state_write;
    /* The disk has completed nothing since then. Valid while last_write > durable_write. */
    int64_t disk_waiting_since_ms;

    /* ---- volatile state ---- */

    enum raft_role role;
    /* 0: none known. */
    raft_id leader;
    raft_index commit;
    /* Entries before it may be deleted from the disk. */
    raft_index log_first;
    /* Last message of a current leader; -1: never. */
    int64_t leader_contact_ms;
    /* Before this process was started, it may have supported a lease: no votes until it has ended. */
    int64_t no_vote_until_ms;
    int64_t election_deadline_ms;
    /* Number of further elections that need not wait for a timeout, and why: the leader's process has ended,
     * or the cluster is new. */
    unsigned fast_election;
    enum hive_reason fast_reason;
    /* Election timeouts since the last contact with a leader. Counted only without a vote. */
    unsigned idle_timeouts;
    /* See read_index.c; -1: not known. */
    int64_t fresh_ms;
    /* When this machine was last suspended. Only later times count for reads. */
    int64_t awake_ms;
    /* When the commit index gets there, the state is that of awaited_ms or newer; 0: nothing is awaited. */
    raft_index awaited_commit;
    int64_t awaited_ms;
    uint64_t dropped_messages;
    /* The last entry that this server has acknowledged, according to a leader, if the log lacked it then;
     * index 0: it never did. See raft_lacks_acknowledged. */
    raft_index acknowledged_index;
    raft_term acknowledged_term;
    /* The first commit index above 0 that a leader has sent since the start: see raft_has_caught_up. */
    raft_index first_leader_commit;
    bool has_caught_up;
    /* The highest commit index that a leader has sent. */
    raft_index leader_commit;

    /* ---- candidate ---- */

    /* Requests pre-votes; the term is not raised yet. */
    bool pre_voting;
    /* The user has started the election of the current term; see RAFT_EVENT_TIME_OUT. */
    bool is_timed_out_by_user;
    /* When it became a candidate in the current term. */
    int64_t candidate_since_ms;
    /* The votes of the last election did not arrive within this time; 0: there was no such election since the
     * last contact with a leader. */
    int64_t vote_wait_ms;
    /* Until then, it waits for votes. */
    int64_t votes_until_ms;

    /* ---- leader ---- */

    int64_t heartbeat_due_ms;
    /* The newest read round; see read_index.c. */
    uint64_t round;
    /* The newest round that was sent with heartbeats. */
    uint64_t round_sent;
    /* When the newest rounds began, at round % RAFT_ROUNDS. */
    int64_t round_began_ms[RAFT_ROUNDS];
    /* A TimeoutNow was sent in this term, and its target may start an election at any time. */
    bool lease_is_void;
    /* See raft_timing. */
    bool is_next_timeout_equal;
    /* The timeouts were changed: until then, the leader waits for replies that the old ones allow. */
    int64_t patient_until_ms;
    struct raft_transfer transfer;
    struct raft_read_request *reads;
    size_t read_count, read_capacity;

    /* ---- the current step ---- */

    int64_t now_ms;
    uint64_t random;
    struct raft_update *update;
    bool hard_state_dirty;
    /* 0: nothing was truncated in this step. */
    raft_index truncated_from, truncated_to;
    raft_term truncated_term;
    /* 0: nothing was appended in this step. */
    raft_index appended_from;
    bool installed, install_keeps_log;
    bool configuration_changed;
    struct raft_message *messages;
    size_t message_count, message_capacity;
    struct raft_read *answers;
    size_t answer_count, answer_capacity;
    struct raft_transition *transitions;
    size_t transition_count, transition_capacity;
};

#endif
