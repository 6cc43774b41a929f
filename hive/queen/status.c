/* Follows a replica between two requests for its status, logs changes once, and fills struct queen_status. */
#include "queen/status.h"

#include <stdio.h>
#include <string.h>

#include "hive/api.h"
#include "hive/clock.h"
#include "hive/log.h"
#include "raft/configuration.h"

/* ---- changes ---- */

static void add_transition(struct status_tracker *tracker, const struct raft_transition *transition)
{
    size_t count = tracker->transition_count;
    if (count && tracker->transitions[count - 1].transition.role == RAFT_LEADER)
        tracker->led_ms = hive_clock_monotonic_ms();
    if (tracker->transition_count == HIVE_TRANSITIONS) {
        tracker->transition_count--;
        memmove(&tracker->transitions[0], &tracker->transitions[1],
                tracker->transition_count * sizeof tracker->transitions[0]);
    }
    tracker->transitions[tracker->transition_count++] =
        (struct queen_transition){.time_ms = hive_clock_monotonic_ms(), .transition = *transition};
}

/* A queen that reaches the others, but not the leader, tries to be elected several times a second. */
static bool is_tried_again(const struct status_tracker *tracker, const struct raft_transition *change)
{
    if (tracker->leaderless_since_ms < 0 || tracker->transition_count < 2 ||
        raft_leader(replica_raft(tracker->replica)))
        return false;
    const struct raft_transition *before = &tracker->transitions[tracker->transition_count - 2].transition;
    return before->role == change->role && before->term == change->term && before->reason == change->reason;
}

void status_add_transition(struct status_tracker *tracker, const struct raft_transition *change)
{
    HIVE_LOG(is_tried_again(tracker, change) ? HIVE_LOG_DEBUG : HIVE_LOG_INFO, "raft state changed",
             LOG_S("state", hive_raft_state_names[change->role]), LOG_N("term", change->term),
             LOG_S("reason", change->reason));
    add_transition(tracker, change);
}

#define LOSS                                                                                                 \
    "the log lacks entries that this queen has acknowledged: its data directory was replaced by an older "   \
    "copy, or the disk has lost writes. Move the directory away and start this queen again: with --join "    \
    "or --queen-list, it rejoins as a new member"

static void log_loss(struct status_tracker *tracker, const struct raft *raft)
{
    tracker->is_loss_logged = !tracker->is_loss_logged;
    if (tracker->is_loss_logged)
        hive_log_error(LOSS, LOG_N("last_entry", raft_last_index(raft)));
    else
        hive_log_info("the log again has all entries that this queen has acknowledged");
}

void status_follow_replica(struct status_tracker *tracker)
{
    const struct raft *raft = replica_raft(tracker->replica);
    const char *problem = replica_problem(tracker->replica);
    enum raft_membership_status standing = raft_membership_status(raft);
    if (raft_leader(raft) != 0)
        tracker->leaderless_since_ms = -1;
    else if (tracker->leaderless_since_ms < 0)
        tracker->leaderless_since_ms = hive_clock_monotonic_ms();
    if (raft_term_is_durable(raft))
        tracker->durable_term = raft_current_term(raft);
    if (raft_lacks_acknowledged(raft) != tracker->is_loss_logged)
        log_loss(tracker, raft);
    if ((*problem || *tracker->logged_problem) && strcmp(problem, tracker->logged_problem) != 0) {
        snprintf(tracker->logged_problem, sizeof tracker->logged_problem, "%s", problem);
        if (*problem)
            hive_log_error("this queen cannot continue with its log", LOG_S("reason", problem));
    }
    if (standing == RAFT_STATUS_REMOVED && tracker->logged_standing != standing)
        hive_log_warning(
            "this queen was removed from the group: stop it, or add it again with 'hive members add'");
    tracker->logged_standing = standing;
}

void status_init(struct status_tracker *tracker, const struct replica *replica)
{
    struct raft_transition start = {.role = RAFT_FOLLOWER,
                                    .term = raft_current_term(replica_raft(replica)),
                                    .reason = "started",
                                    .reason_code = HIVE_REASON_STARTED};
    *tracker = (struct status_tracker){.replica = replica, .leaderless_since_ms = -1, .led_ms = -1};
    add_transition(tracker, &start);
    status_follow_replica(tracker);
}

/* ---- the status ---- */

struct reason {
    enum hive_reason code;
    const char *text;
};

/* Why there is no leader, or why this queen cannot take part; "" if all is well. */
static struct reason reason(const struct status_tracker *tracker, const struct status_input *input,
                            int64_t now_ms)
{
    const struct raft *raft = replica_raft(tracker->replica);
    enum raft_membership_status standing = raft_membership_status(raft);
    if (*replica_problem(tracker->replica))
        return (struct reason){replica_is_halted(tracker->replica) ? HIVE_REASON_HALTED
                                                                   : HIVE_REASON_ENTRIES_REFUSED,
                               replica_problem(tracker->replica)};
    if (standing == RAFT_STATUS_NONE)
        return (struct reason){HIVE_REASON_NOT_A_MEMBER, "waiting to be added to a group"};
    if (standing == RAFT_STATUS_REMOVED)
        return (struct reason){
            HIVE_REASON_REMOVED,
            "removed from the group: add this queen again with 'hive members add', or empty its data "
            "directory and start it with --join, as a new member"};
    if (input->is_disk_stalled)
        return (struct reason){HIVE_REASON_DISK_STALLED, "disk stalled"};
    if (raft_lacks_acknowledged(raft))
        return (struct reason){HIVE_REASON_ENTRIES_LOST, LOSS};
    if (tracker->leaderless_since_ms < 0)
        return (struct reason){HIVE_REASON_NONE, ""};
    /* An election that takes longer than this has found no majority. */
    if (now_ms - tracker->leaderless_since_ms >= 3 * input->election_timeout_ms)
        return (struct reason){HIVE_REASON_NO_QUORUM, "no contact with a quorum"};
    const struct reason no_leader_yet = {HIVE_REASON_NO_LEADER_YET, "no leader yet"};
    if (tracker->transition_count <= 1)
        return no_leader_yet;
    const struct raft_transition *last = &tracker->transitions[tracker->transition_count - 1].transition;
    /* Programs before 1.9.0 do not know this reason, and would report it as a problem of the queen. */
    if (last->reason_code == HIVE_REASON_TIMED_OUT_BY_USER)
        return no_leader_yet;
    return (struct reason){last->reason_code, last->reason};
}

static void copy_address(const struct status_tracker *tracker, raft_id id, char address[HIVE_ADDRESS_BYTES])
{
    const struct raft_member *member =
        raft_configuration_find(raft_configuration(replica_raft(tracker->replica)), id);
    snprintf(address, HIVE_ADDRESS_BYTES, "%s", member ? member->address : "");
}

/* Unix time; 0 if `monotonic_ms` is negative, which means never. */
static int64_t unix_ms(int64_t monotonic_ms)
{
    return monotonic_ms < 0 ? 0 : monotonic_ms + hive_clock_offset_ms();
}

static void fill_peers(const struct status_tracker *tracker, struct queen_status *status)
{
    struct raft_peer_status peers[HIVE_QUEENS];
    status->peer_count = raft_peers(replica_raft(tracker->replica), peers, HIVE_QUEENS);
    for (size_t i = 0; i < status->peer_count; i++) {
        struct queen_peer *peer = &status->peers[i];
        copy_address(tracker, peers[i].id, peer->address);
        peer->id = peers[i].id;
        peer->kind = peers[i].kind;
        peer->match = peers[i].match;
        peer->next = peers[i].next;
        peer->state = peers[i].state;
        peer->last_ack_ms = unix_ms(peers[i].last_ack_ms);
    }
}

static void fill_reason(const struct status_tracker *tracker, const struct status_input *input,
                        struct queen_status *status, int64_t now_ms)
{
    struct reason why = reason(tracker, input, now_ms);
    const char *snapshots = input->snapshots_problem;
    bool may_be_outside = status->standing == RAFT_STATUS_NONE || status->standing == RAFT_STATUS_LEARNER;
    if (may_be_outside && *input->bootstrap_reason)
        why = (struct reason){HIVE_REASON_NOT_A_MEMBER, input->bootstrap_reason};
    bool is_own = why.code && why.code != HIVE_REASON_NO_QUORUM && !hive_reason_is_election_step(why.code);
    status->reason_code = *snapshots && !is_own ? HIVE_REASON_SNAPSHOT_FAILED : why.code;
    snprintf(status->reason, sizeof status->reason, "%s%s%s", why.text, *why.text && *snapshots ? "; " : "",
             snapshots);
}

void status_fill(const struct status_tracker *tracker, const struct status_input *input,
                 struct queen_status *status)
{
    const struct raft *raft = replica_raft(tracker->replica);
    bool is_halted = replica_is_halted(tracker->replica);
    int64_t now_ms = hive_clock_monotonic_ms(), contact_ms = raft_last_leader_contact_ms(raft);
    *status = (struct queen_status){
        .now_ms = unix_ms(now_ms),
        .id = input->id,
        .role = is_halted ? RAFT_FOLLOWER : raft_role(raft),
        .term = raft_current_term(raft),
        .durable_term = tracker->durable_term,
        .last_heartbeat_ms = unix_ms(contact_ms > tracker->led_ms ? contact_ms : tracker->led_ms),
        .election_timeout_ms = input->election_timeout_ms,
        .first = raft_first_index(raft),
        .last = raft_last_index(raft),
        .last_term = raft_last_term(raft),
        .commit = raft_commit_index(raft),
        .has_caught_up = replica_has_caught_up(tracker->replica),
        .applied = replica_applied(tracker->replica),
        .snapshot = replica_snapshot_index(tracker->replica),
        .group = replica_group(tracker->replica),
        .digests = *replica_digests(tracker->replica),
        .standing = raft_membership_status(raft),
        .transition_count = tracker->transition_count,
    };
    copy_address(tracker, is_halted ? 0 : raft_leader(raft), status->leader);
    copy_address(tracker, raft_voted_for(raft), status->voted_for);
    for (size_t i = 0; i < tracker->transition_count; i++) {
        status->transitions[i] = tracker->transitions[i];
        status->transitions[i].time_ms = unix_ms(tracker->transitions[i].time_ms);
    }
    fill_peers(tracker, status);
    fill_reason(tracker, input, status, now_ms);
}
