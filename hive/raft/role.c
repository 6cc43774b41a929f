/* Changes of role, term and log. They are here, and not in the parts that need them, because each has
 * consequences elsewhere: a leader that steps down gives up its reads and its leadership transfer, and a
 * configuration is in force as soon as it is appended. */
#include "raft/role.h"

#include <assert.h>

#include "base/array.h"
#include "raft/peers.h"
#include "raft/read_index.h"
#include "raft/transfer.h"

uint64_t raft_this_write(const struct raft *raft)
{
    return raft->last_write + 1;
}

bool raft_disk_is_stalled(const struct raft *raft)
{
    return raft->config.disk_stall_ms > 0 && raft->last_write > raft->durable_write &&
           raft->now_ms - raft->disk_waiting_since_ms >= raft->config.disk_stall_ms;
}

/* ---- term and role ---- */

void raft_set_hard_state(struct raft *raft, raft_term term, raft_id voted_for)
{
    raft->term = term;
    raft->voted_for = voted_for;
    raft->hard_state_dirty = true;
    raft->hard_state_write = raft_this_write(raft);
}

static const char *const reason_texts[HIVE_REASONS] = {
    [HIVE_REASON_NEW_CLUSTER] = "new cluster",
    [HIVE_REASON_ELECTION_TIMEOUT] = "election timeout",
    [HIVE_REASON_TIMED_OUT_BY_USER] = "timed out by the user",
    [HIVE_REASON_LEADER_ENDED] = "leader process ended",
    [HIVE_REASON_PRE_VOTE_WON] = "won the pre-vote",
    [HIVE_REASON_PRE_VOTE_LOST] = "lost the pre-vote",
    [HIVE_REASON_ELECTION_WON] = "won the election",
    [HIVE_REASON_ELECTION_LOST] = "lost the election",
    [HIVE_REASON_NO_MAJORITY] = "no majority",
    [HIVE_REASON_MAJORITY_LOST] = "lost contact with the majority",
    [HIVE_REASON_LEADER_FOUND] = "following the leader of this term",
    [HIVE_REASON_HIGHER_TERM] = "higher term seen",
    [HIVE_REASON_MUCH_HIGHER_TERM] = "much higher term seen",
    [HIVE_REASON_TRANSFER] = "leadership transfer",
    [HIVE_REASON_TRANSFERRED] = "leadership transferred",
    [HIVE_REASON_NO_VOTE] = "has no vote",
    [HIVE_REASON_REMOVED] = "removed from the cluster",
    [HIVE_REASON_DISK_STALLED] = "disk stalled",
};

void raft_set_role(struct raft *raft, enum raft_role role, enum hive_reason reason)
{
    assert(reason_texts[reason]);
    ARRAY_RESERVE(raft->transitions, raft->transition_count, raft->transition_capacity);
    raft->role = role;
    raft->transitions[raft->transition_count++] =
        (struct raft_transition){.role = role,
                                 .pre_vote = role == RAFT_CANDIDATE && raft->pre_voting,
                                 .term = raft->term,
                                 .reason = reason_texts[reason],
                                 .reason_code = reason};
}

void raft_restart_election_timer(struct raft *raft)
{
    uint64_t width =
        (uint64_t)(raft->config.election_timeout_max_ms - raft->config.election_timeout_min_ms) + 1;
    raft->election_deadline_ms = raft->now_ms + raft->config.election_timeout_min_ms +
                                 (raft->is_next_timeout_equal ? 0 : (int64_t)(raft->random % width));
    /* For a second draw in the same step. */
    raft->random = raft->random * 6364136223846793005U + 1442695040888963407U;
}

void raft_become_follower(struct raft *raft, raft_term term, raft_id leader, enum hive_reason reason)
{
    assert(term >= raft->term);
    bool has_changed = raft->role != RAFT_FOLLOWER || term > raft->term;
    bool was_follower = raft->role == RAFT_FOLLOWER;
    if (raft->role == RAFT_LEADER)
        raft_staleness_on_end(raft);
    raft_transfer_end(raft, term > raft->term ? RAFT_OK : RAFT_NOT_LEADER);
    if (term > raft->term)
        raft_set_hard_state(raft, term, 0); /* stepping down within a term keeps the vote */
    raft->leader = leader;
    raft->pre_voting = false;
    if (has_changed)
        raft_set_role(raft, RAFT_FOLLOWER, reason);
    if (!was_follower) {
        raft_read_index_abandon(raft);
        raft_restart_election_timer(raft);
    }
}

void raft_follow(struct raft *raft, const struct raft_message *message)
{
    if (message->term > raft->term || raft->role != RAFT_FOLLOWER)
        raft_become_follower(raft, message->term, message->from, HIVE_REASON_LEADER_FOUND);
    raft->leader = message->from;
    raft->leader_contact_ms = raft->now_ms;
    raft->removal_hint = false;
    raft->fast_election = raft->idle_timeouts = 0;
    raft->vote_wait_ms = 0;
    raft_restart_election_timer(raft);
}

/* ---- log ---- */

void raft_append(struct raft *raft, raft_term term, enum raft_entry_type type, const void *data, size_t bytes)
{
    raft_log_append(&raft->log, term, type, data, bytes, raft_this_write(raft));
    raft_index index = raft_log_last(&raft->log);
    if (raft->appended_from == 0)
        raft->appended_from = index;
    if (type == RAFT_ENTRY_CONFIGURATION) {
        struct raft_configuration configuration;
        bool is_valid = raft_configuration_decode(data, bytes, index, &configuration);
        assert(is_valid);
        raft_configuration_appended(raft, &configuration);
    }
}

void raft_append_configuration(struct raft *raft, const struct raft_configuration *configuration)
{
    struct hive_buffer bytes = {0};
    raft_configuration_encode(&bytes, configuration);
    raft_append(raft, raft->term, RAFT_ENTRY_CONFIGURATION, bytes.data, bytes.size);
    hive_buffer_finish(&bytes);
}

void raft_truncate(struct raft *raft, raft_index from)
{
    assert(from > raft->commit && raft->appended_from == 0);
    raft->truncated_to = raft_log_last(&raft->log);
    raft->truncated_term = raft_log_last_term(&raft->log);
    raft_log_keep_dropped(&raft->log, from);
    raft_log_truncate(&raft->log, from);
    raft_configuration_truncated(raft, from);
    raft->truncated_from = from;
}
