/* What a queen reports about itself, in /healthz and GET /members. Used on the thread of the loop. */
#ifndef QUEEN_STATUS_H
#define QUEEN_STATUS_H

#include <stdarg.h>
#include <stdio.h>

#include "hive/error.h"
#include "hive/limits.h"
#include "io/disk_thread.h"
#include "queen/lag.h"
#include "raft/raft.h"
#include "replica/replica.h"

struct queen_peer {
    raft_id id;
    char address[HIVE_ADDRESS_BYTES];
    enum raft_member_kind kind;
    raft_index match, next;
    enum raft_progress_state state;
    /* Unix time; 0: never in this term. */
    int64_t last_ack_ms;
};
struct queen_transition {
    /* Unix time. */
    int64_t time_ms;
    struct raft_transition transition;
};
/* A problem that does not stop the queen. docs/alerts.md explains what to do about each. */
struct queen_warning {
    const char *type;
    char detail[HIVE_ADDRESS_BYTES + 128];
};
#define QUEEN_WARNINGS 20

struct queen_status {
    /* Unix time of this status; ages are relative to it. */
    int64_t now_ms;
    raft_id id;
    enum raft_role role;
    raft_term term;
    /* The term on disk: after a crash, the queen continues with this one or a later one. */
    raft_term durable_term;
    /* Addresses; empty: none. */
    char leader[HIVE_ADDRESS_BYTES], voted_for[HIVE_ADDRESS_BYTES];
    /* When there was a leader for this queen last, which may have been itself. Unix time; 0: never. */
    int64_t last_heartbeat_ms;
    /* The longest one. */
    int64_t election_timeout_ms;
    raft_index first, last, commit, applied, snapshot;
    raft_term last_term;
    /* Once since its start; see replica_has_caught_up. */
    bool has_caught_up;
    /* Identifies the group; see fsm_log_hash. */
    uint64_t group;
    struct digests digests;
    enum raft_membership_status standing;
    /* Why there is no leader, why this queen is no member, or why it cannot write
     * snapshots. Empty: no problem. */
    char reason[HIVE_ERROR_BYTES];
    enum hive_reason reason_code;
    struct queen_warning warnings[QUEEN_WARNINGS];
    size_t warning_count;
    /* Oldest first. */
    struct queen_transition transitions[HIVE_TRANSITIONS];
    size_t transition_count;
    struct queen_peer peers[HIVE_QUEENS];
    size_t peer_count;
};

/* Does nothing if the list is full. */
__attribute__((format(printf, 3, 4))) static inline void
status_warn(struct queen_status *status, const char *type, const char *format, ...)
{
    if (status->warning_count == QUEEN_WARNINGS)
        return;
    struct queen_warning *warning = &status->warnings[status->warning_count++];
    va_list arguments;
    va_start(arguments, format);
    warning->type = type;
    vsnprintf(warning->detail, sizeof warning->detail, format, arguments);
    va_end(arguments);
}

/* What the status needs from the past, which the replica does not keep. Its members are private. */
struct status_tracker {
    const struct replica *replica;
    /* Monotonic; -1: there is a leader. */
    int64_t leaderless_since_ms;
    /* Monotonic: when this queen stopped leading; -1: it has not led. */
    int64_t led_ms;
    raft_term durable_term;
    /* Oldest first, with monotonic times. */
    struct queen_transition transitions[HIVE_TRANSITIONS];
    size_t transition_count;

    /* The last logged states, to log only changes. */
    char logged_problem[HIVE_ERROR_BYTES];
    enum raft_membership_status logged_standing;
    bool is_loss_logged;

    /* What was found when the followers were last checked, and when to check again (monotonic). */
    struct lag lag;
    int64_t check_followers_ms;
};

/* `replica` must outlive the tracker, which owns no memory. */
void status_init(struct status_tracker *tracker, const struct replica *replica);

/* Logs and records a change of the role or term. */
void status_add_transition(struct status_tracker *tracker, const struct raft_transition *change);

/* Call this whenever replica_changes has changed. Logs once why the queen cannot take part. */
void status_follow_replica(struct status_tracker *tracker);

/* Call this in each turn of the loop. `now_ms` is monotonic, and `slowness` the factor of slow motion. */
void status_check_followers(struct status_tracker *tracker, int64_t now_ms, int64_t slowness);

/* What the status needs from the other parts of the queen. */
struct status_input {
    raft_id id;
    /* The longest one. */
    int64_t election_timeout_ms;
    bool is_disk_stalled;
    /* Not NULL; empty: none. */
    const char *bootstrap_reason, *snapshots_problem;
};

/* Sets all of `status`, with no warnings. */
void status_fill(const struct status_tracker *tracker, const struct status_input *input,
                 struct queen_status *status);

/* Adds those, after status_fill. `with_other_token` is the address of a queen, or NULL. */
void status_add_warnings(struct status_tracker *tracker, struct disk_state disk, const char *with_other_token,
                         struct queen_status *status);

#endif
