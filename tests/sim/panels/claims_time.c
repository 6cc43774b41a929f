/* The times of rows. The judge of a sentence makes sure that it has happened by the time of its row. These
 * judges make sure that it has not happened long before, for any queen that the row names. */
#include <sys/param.h>

#include "sim/panels/claims.h"

#define MUCH_LATER_US 60000

/* Returns the state of the queen at a time that the row must not stand for. */
static const struct truth_state *long_before(const struct claim *claim, int queen)
{
    return truth_at(queen, claim->time_us - MUCH_LATER_US);
}

static bool is_just_sent(const struct claim *claim, const struct truth_message *message,
                         enum raft_message_type type)
{
    return !message->has_arrived && message->content.type == type && message->time_us <= claim->time_us &&
           message->time_us >= claim->time_us - MUCH_LATER_US;
}

/* ---- writes ---- */

static bool is_copy_just_sent(const struct claim *claim, int queen)
{
    raft_index index = truth.writes[claim->value].index;
    EACH_MESSAGE(message, claim_queen(claim->names[0]), queen) {
        const struct raft_append_entries *append = &message->content.append_entries;
        if (is_just_sent(claim, message, RAFT_APPEND_ENTRIES) && append->prev_log_index < index &&
            index <= append->prev_log_index + append->entry_count)
            return true;
    }
    return false;
}

/* A copy is drawn when the leader can count it. A paused leader notices its own only when it is resumed. */
static bool is_just_stored(const struct claim *claim, int queen)
{
    const struct truth_write *write = &truth.writes[claim->value];
    const struct truth_state *leader = long_before(claim, write->author);
    if (queen == write->author)
        return !(leader->on_disk >> claim->value & 1) || leader->is_paused;
    return leader->term != write->term || leader->match[queen] < write->index;
}

void claims_check_write_time(const struct claim *claim, enum write_step_kind kind)
{
    raft_index index = truth.writes[claim->value].index;
    EACH_QUEEN(queen, claim->actors) {
        if (kind == WRITE_SEND)
            claims_count("the time at which a copy is sent", is_copy_just_sent(claim, queen), claim);
        else if (kind == WRITE_COPY)
            claims_count("the time of a copy on disk", is_just_stored(claim, queen), claim);
        else if (kind == WRITE_LEARN || kind == WRITE_COMMIT || kind == WRITE_LATE_COMMIT)
            claims_count("the time of a commit", long_before(claim, queen)->commit < index, claim);
    }
}

/* Returns the time at which the follower's first confirmation of the entry has reached its author as the
 * leader, or 0. */
static int64_t confirmed_us(const struct truth_write *write, int queen)
{
    EACH_MESSAGE(message, queen, write->author) {
        if (!message->has_arrived || message->content.type != RAFT_APPEND_ENTRIES_REPLY ||
            message->content.term != write->term)
            continue;
        if (truth_at(write->author, message->time_us - 1)->match[queen] < write->index &&
            truth_at(write->author, message->time_us)->match[queen] >= write->index)
            return message->time_us;
    }
    return 0;
}

void claims_check_slowest_copy(const struct claim *claim, const struct write_diagram *write)
{
    const struct truth_write *fate = &truth.writes[claim->value];
    if (fate->committed_us == TRUTH_NEVER || truth.action_us > fate->sent_us ||
        truth_candidates(fate->term + 1))
        return;
    for (const struct truth_write *other = truth.writes; other < truth.writes + TRUTH_WRITES; other++)
        if (other->index > fate->index)
            return; /* a queen reports only on the last write in its log, which may have been sent earlier */
    uint64_t drawn = 0;
    int64_t own_us = 0;
    for (const struct write_step *step = write->steps; step < write->steps + write->count; step++)
        if (step->kind == WRITE_COPY)
            drawn |= claim_queens_of(claim, step->actors);
    EACH_STATE(state, fate->author) {
        if (!own_us && state->on_disk >> claim->value & 1)
            own_us = state->time_us;
    }
    int slowest = 0;
    int64_t last_us = own_us, second_last_us = own_us;
    EACH_QUEEN(queen, claim_queens_of(claim, UINT64_MAX)) {
        int64_t time_us = confirmed_us(fate, queen);
        second_last_us = MAX(second_last_us, MIN(time_us, last_us));
        if (time_us > last_us) {
            slowest = queen;
            last_us = time_us;
        }
    }
    bool is_voter = slowest && truth_at(fate->author, last_us - 1)->intact_voters & TRUTH_BIT(slowest);
    if (is_voter && last_us > MAX(second_last_us, fate->committed_us) + MUCH_LATER_US)
        claims_count("the copy of a slow queen is drawn", drawn & TRUTH_BIT(slowest), claim);
}

/* ---- elections ---- */

static bool has_just_answered(const struct claim *claim, int voter, bool is_granted)
{
    EACH_QUEEN(candidate, claim->receivers ? claim->receivers : UINT64_MAX)
        EACH_MESSAGE(message, voter, candidate) {
            if (is_just_sent(claim, message, RAFT_REQUEST_VOTE_REPLY) &&
                message->content.request_vote_reply.vote_granted == is_granted)
                return true;
        }
    return false;
}

void claims_check_election_time(const struct claim *claim, enum election_step_kind kind)
{
    if (claim->row->time_us == LANES_NO_TIME)
        return;
    EACH_QUEEN(queen, claim->actors) {
        const struct truth_state *before = long_before(claim, queen);
        if (kind == ELECTION_VOTE || kind == ELECTION_WOULD_VOTE)
            claims_count("the time of a vote", has_just_answered(claim, queen, true), claim);
        else if (kind == ELECTION_REFUSAL || kind == ELECTION_WOULD_REFUSE)
            claims_count("the time of a refusal", has_just_answered(claim, queen, false), claim);
        else if (kind == ELECTION_CANDIDATE)
            claims_count("the time of a candidacy", before->term < claim->term, claim);
        else if (kind == ELECTION_LEADER)
            claims_count("the time of a win", before->term < claim->term || before->role != RAFT_LEADER,
                         claim);
    }
}
