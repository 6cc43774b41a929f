/* The claims about a write, and about the repair of a log. */
#include <sys/param.h>

#include "sim/panels/claims.h"

static const struct truth_write *write_of(const struct claim *claim)
{
    return &truth.writes[claim->value];
}

static bool has_entry(const struct claim *claim, uint64_t writes)
{
    return writes >> claim->value & 1;
}

/* The queens that have had the entry on disk by the time of the claim. */
static uint64_t stored_by(const struct claim *claim)
{
    uint64_t queens = 0;
    EACH_QUEEN(queen, UINT64_MAX)
        for (const struct truth_state *state = truth_at(queen, claim->time_us);
             state->time_us >= write_of(claim)->sent_us; state--)
            if (has_entry(claim, state->on_disk))
                queens |= TRUTH_BIT(queen);
    return queens;
}

/* The copies that the author of the entry can count in this state; none unless it leads the term of the
 * entry. */
static int counted_in(const struct claim *claim, const struct truth_state *state)
{
    if (state->role != RAFT_LEADER || state->term != write_of(claim)->term)
        return 0;
    int copies = has_entry(claim, state->on_disk) && state->voters & TRUTH_BIT(write_of(claim)->author);
    EACH_QUEEN(queen, state->voters)
        copies += state->match[queen] >= write_of(claim)->index;
    return copies;
}

/* The most copies that the author of the entry has counted until that time. */
static int counted_by(const struct claim *claim, int64_t time_us)
{
    int most = 0;
    for (const struct truth_state *state = truth_at(write_of(claim)->author, time_us);
         state->time_us >= write_of(claim)->sent_us; state--)
        most = MAX(most, counted_in(claim, state));
    return most;
}

/* The state in which the queen has committed the entry as a leader, in the turn before the claim; or NULL. */
static const struct truth_state *commit_by(const struct claim *claim, int queen)
{
    EACH_STATE(state, queen) {
        if (state->role == RAFT_LEADER && state->commit >= write_of(claim)->index &&
            state[-1].commit < write_of(claim)->index && has_entry(claim, state->in_log) &&
            state->time_us <= claim->time_us &&
            state->time_us > truth_at(queen, claim->time_us)->time_us - 100000)
            return state;
    }
    return NULL;
}

/* ---- the client ---- */

static bool is_own_value(const struct claim *claim)
{
    return claim->numbers[0] == claim->value && claim->time_us >= write_of(claim)->sent_us;
}

static bool has_no_effect(const struct claim *claim)
{
    return write_of(claim)->committed_us == TRUTH_NEVER;
}

static bool has_not_appended(const struct claim *claim)
{
    return write_of(claim)->author != claim_queen(claim->names[0]) ||
           write_of(claim)->appended_us > claim->time_us;
}

static bool is_acknowledged(const struct claim *claim)
{
    return write_of(claim)->is_acknowledged && write_of(claim)->committed_us <= claim->time_us;
}

static bool is_not_acknowledged(const struct claim *claim)
{
    return !write_of(claim)->is_acknowledged;
}

static bool had_no_majority(const struct claim *claim)
{
    return counted_by(claim, truth.now_us) < truth_majority(claim->voters) && is_not_acknowledged(claim) &&
           has_no_effect(claim);
}

/* ---- copies ---- */

static bool is_appended(const struct claim *claim)
{
    int queen = claim_queen(claim->names[0]);
    return queen == write_of(claim)->author && claim->numbers[0] == write_of(claim)->index &&
           write_of(claim)->appended_us == claim->time_us;
}

static bool has_carried_entry(const struct claim *claim, int from, int to, bool has_arrived)
{
    raft_index index = write_of(claim)->index;
    EACH_MESSAGE(message, from, to) {
        const struct raft_append_entries *append = &message->content.append_entries;
        if (message->content.type == RAFT_APPEND_ENTRIES && message->has_arrived == has_arrived &&
            message->time_us >= write_of(claim)->sent_us && append->prev_log_index < index &&
            index <= append->prev_log_index + append->entry_count)
            return true;
    }
    return false;
}

static bool is_sent(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->actors) {
        if (!has_carried_entry(claim, claim_queen(claim->names[0]), queen, false))
            return false;
        if (claim->receivers & TRUTH_BIT(queen) &&
            !has_carried_entry(claim, claim_queen(claim->names[0]), queen, true))
            return false;
    }
    return true;
}

static bool is_unconfirmed(const struct claim *claim)
{
    const struct truth_state *leader = truth_at(claim_queen(claim->names[0]), claim->time_us);
    EACH_QUEEN(queen, claim->voters) {
        if (leader->match[queen] >= write_of(claim)->index)
            return false;
    }
    return is_sent(claim);
}

/* The count is not above what is on disk, and a majority means a commit unless the leader steps down. */
static bool is_right_count(const struct claim *claim, uint64_t copies)
{
    const struct truth_write *write = write_of(claim);
    bool is_waiting =
        write->committed_us > claim->time_us && truth_at(write->author, claim->time_us)->role == RAFT_LEADER;
    return (int)copies <= lanes_size(stored_by(claim)) &&
           !(is_waiting && (int)copies >= truth_majority(claim->voters));
}

static bool is_counted(const struct claim *claim)
{
    return !(claim->names[0] & ~stored_by(claim)) && is_right_count(claim, claim->numbers[0]) &&
           (int)claim->numbers[1] == lanes_size(claim->voters);
}

/* Copies of an entry of an earlier term commit nothing, so a row that counts towards the commit must be about
 * the leader that has made the entry (figure 8 of the Raft paper). */
static bool is_stored(const struct claim *claim)
{
    const struct truth_write *write = write_of(claim);
    EACH_QUEEN(leader, claim->receivers) {
        const struct truth_state *state = truth_at(leader, claim->time_us - 1);
        if (state->term != write->term && write->committed_us >= claim->time_us)
            return false;
    }
    return !(claim->names[0] & ~stored_by(claim)) && claim->numbers[0] == write->index;
}

/* ---- the commit ---- */

static bool is_committed_by_count(const struct claim *claim)
{
    const struct truth_state *commit = commit_by(claim, claim_queen(claim->actors));
    return commit && commit->term == write_of(claim)->term &&
           (int)claim->numbers[0] >= truth_majority(claim->voters) &&
           (int)claim->numbers[0] <= lanes_size(stored_by(claim)) &&
           (int)claim->numbers[1] == lanes_size(claim->voters);
}

static bool is_committed_in_own_term(const struct claim *claim)
{
    const struct truth_state *commit = commit_by(claim, claim_queen(claim->names[0]));
    return commit && commit->term == write_of(claim)->term && claim->numbers[0] == write_of(claim)->index;
}

static bool is_committed_in_later_term(const struct claim *claim)
{
    const struct truth_state *commit = commit_by(claim, claim_queen(claim->names[0]));
    return commit && commit->term > write_of(claim)->term && claim->numbers[0] == write_of(claim)->index;
}

static bool has_learned(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->actors) {
        bool was_told = false;
        EACH_MESSAGE(message, claim_queen(claim->names[0]), queen)
            was_told |= message->has_arrived && message->time_us <= claim->time_us &&
                        message->content.type == RAFT_APPEND_ENTRIES &&
                        message->content.append_entries.leader_commit >= claim->numbers[0];
        if (!was_told)
            return false;
    }
    return claim->numbers[0] == write_of(claim)->index && write_of(claim)->committed_us <= claim->time_us;
}

static bool is_elected(const struct claim *claim)
{
    int64_t won_us;
    return truth_winner(claim->numbers[0], &won_us) == claim_queen(claim->names[0]) &&
           won_us <= claim->time_us;
}

/* ---- repairs ---- */

/* The leader that the sentence names after the follower, or else the one to which its arrow points. */
static int leader_of(const struct claim *claim)
{
    uint64_t leader = claim->row ? claim->receivers : claim->names[1];
    return claim_queen(leader ? leader : claim->names[0]); /* without a leader, the claim is false */
}

/* True if the leader has had this next index for the follower by the time of the claim, in its term of that
 * time. A leader that is resumed handles all waiting messages in one moment, and the last of them can end its
 * term. So the term with which that moment has begun counts, too. */
static bool had_next_index(const struct claim *claim, int leader, int follower)
{
    raft_term term = truth_at(leader, claim->time_us - 1)->term;
    for (const struct truth_state *state = truth_at(leader, claim->time_us); state->is_up; state--) {
        /* A leader that has just sent entries is already further. */
        if (state->next[follower] == claim->numbers[0] && state->term >= term)
            return true;
    }
    return false;
}

/* The truth has one state for each moment, so it misses a next index that the leader has passed in the same
 * moment. The entries that the leader has sent from there show it. */
static bool is_guess(const struct claim *claim)
{
    EACH_MESSAGE(message, leader_of(claim), claim_queen(claim->names[0])) {
        if (message->time_us == claim->time_us && !message->has_arrived &&
            message->content.type == RAFT_APPEND_ENTRIES &&
            message->content.append_entries.prev_log_index + 1 == claim->numbers[0])
            return true;
    }
    return had_next_index(claim, leader_of(claim), claim_queen(claim->names[0]));
}

static bool is_rejected(const struct claim *claim)
{
    int follower = claim_queen(claim->names[0]);
    bool has_rejected = false, was_sent = false;
    EACH_MESSAGE(message, follower, leader_of(claim))
        has_rejected |= message->has_arrived && message->time_us <= claim->time_us &&
                        message->content.type == RAFT_APPEND_ENTRIES_REPLY &&
                        !message->content.append_entries_reply.success;
    EACH_MESSAGE(message, leader_of(claim), follower)
        was_sent |= message->time_us == claim->time_us && message->content.type == RAFT_APPEND_ENTRIES &&
                    message->content.append_entries.prev_log_index + 1 == claim->numbers[0];
    return has_rejected && was_sent;
}

/* A follower's reply can commit a change, after which the leader removes that follower in the same moment.
 * The truth then has no state with the match index, but it has the reply. */
static bool has_caught_up(const struct claim *claim)
{
    int follower = claim_queen(claim->names[0]);
    EACH_MESSAGE(message, follower, leader_of(claim)) {
        const struct raft_append_entries_reply *reply = &message->content.append_entries_reply;
        if (message->time_us == claim->time_us && message->has_arrived &&
            message->content.type == RAFT_APPEND_ENTRIES_REPLY &&
            message->content.term == truth_at(leader_of(claim), claim->time_us - 1)->term && reply->success &&
            reply->match_index == claim->numbers[0])
            return true;
    }
    for (const struct truth_state *state = truth_at(leader_of(claim), claim->time_us); state->is_up; state--)
        if (state->match[follower] >= claim->numbers[0])
            return true;
    return false;
}

static bool is_replaced(const struct claim *claim)
{
    int queen = claim_queen(claim->names[0]);
    for (const struct truth_state *state = truth_at(queen, claim->time_us);
         state->time_us > write_of(claim)->sent_us; state--)
        if (has_entry(claim, state[-1].in_log) && !has_entry(claim, state->in_log))
            return true;
    return false;
}

static const struct claim_rule row_rules[] = {
    {"the client sends x=% to @", is_own_value},
    {"@ does not lead, and redirects it", has_not_appended},
    {"@ does not take it: *", has_no_effect},
    {"@ answers the client: success", is_acknowledged},
    {"no answer from @: outcome unknown", is_not_acknowledged},
    {"Nobody was lied to: without a majority, x=% got no success.", had_no_majority},
    {"@ appends it to its log as entry %", is_appended},
    {"@ sends (a copy|copies) to @", is_sent},
    {"@ sends it, but no copy is confirmed", is_unconfirmed},
    {"@ (has|have) it on disk: % of %", is_counted},
    {"@ (has|have) entry % on disk", is_stored},
    {"% of %: committed, as a majority has it", is_committed_by_count},
    {"@, as the leader, commits entry %", is_committed_in_own_term},
    {"@ commits its own entry, and % with it", is_committed_in_later_term},
    {"@'s next message says: % is committed", has_learned},
    {"@ is elected for term %", is_elected},
    {"@ answers; @ guesses next index %", is_guess},
    {"@'s log does not match: next index %", is_rejected},
    {"@ has caught up: match index %", has_caught_up},
    {"@ replaces x=% with the leader's entries", is_replaced},
    {0},
};

/* ---- the title ---- */

static bool is_committed(const struct claim *claim)
{
    return write_of(claim)->committed_us <= claim->time_us;
}

static bool is_committed_in_time(const struct claim *claim)
{
    return is_committed(claim) &&
           claim_has_duration(claim, write_of(claim)->committed_us - write_of(claim)->sent_us);
}

/* The count is that of the leader when it was polled last. */
static bool is_waiting(const struct claim *claim)
{
    const struct truth_write *write = write_of(claim);
    int64_t polled_us = truth.queens[write->author].polled_us;
    return write->committed_us > polled_us - CLAIM_TURN_US && write->overruled_us > polled_us &&
           truth_at(write->author, claim->time_us)->is_up &&
           (int)claim->numbers[1] == counted_in(claim, truth_at(write->author, polled_us)) &&
           (int)claim->numbers[2] == lanes_size(claim->voters);
}

static const struct claim_rule title_rules[] = {
    {"x=%: committed in *", is_committed_in_time},
    {"x=%: committed", is_committed},
    {"x=%: waits at % of % copies", is_waiting},
    {"x=%: replaced, never committed", has_no_effect},
    {"x=%: refused, nothing was changed", has_no_effect},
    {"x=%: (outcome unknown|no answer yet)", is_not_acknowledged},
    {0},
};

/* Judges the labels "in the log" and "committed" that the picture of the cluster gives the queens after the
 * step. It shows a copy from the moment at which it is sent. */
static void check_labels(const struct claim *claim, const struct write_step *step)
{
    uint64_t holders = 0;
    EACH_QUEEN(queen, claim_queens_of(claim, step->holders))
        for (const struct truth_state *state = truth_at(queen, truth.now_us);
             state->time_us >= write_of(claim)->sent_us; state--)
            if (has_entry(claim, state->in_log) || state->time_us == write_of(claim)->appended_us)
                holders |= TRUTH_BIT(queen);
    claims_count("the queens that have got the entry", holders == claim_queens_of(claim, step->holders),
                 claim);
    if (step->informed)
        claims_count("the queens that know of the commit", is_committed(claim), claim);
}

/* The voters of the queen that has committed most at this time. */
static uint64_t voters_of_cluster(int64_t time_us)
{
    const struct truth_state *best = truth_at(1, time_us);
    EACH_QUEEN(queen, UINT64_MAX) {
        const struct truth_state *state = truth_at(queen, time_us);
        while (!state->is_up && state > truth.queens[queen].states)
            state--;
        if (state->commit >= best->commit && state->voters)
            best = state;
    }
    return best->voters;
}

/* Beside the voters, the queens that the client asks and later leaders may have a lane. */
static void check_lanes(const struct claim *claim, const struct write_diagram *write)
{
    uint64_t others = TRUTH_BIT(write_of(claim)->author);
    if (!write->members.voters) /* then it cannot tell learners from voters */
        others |= write_of(claim)->members;
    for (const struct write_step *step = write->steps; step < write->steps + write->count; step++)
        if (step->kind == WRITE_REQUEST || step->kind == WRITE_REDIRECT)
            others |= claim_queens_of(claim, step->actors);
    EACH_QUEEN(queen, UINT64_MAX)
        EACH_STATE(state, queen) {
            if (state->role == RAFT_LEADER && state->term > write_of(claim)->term)
                others |= TRUTH_BIT(queen);
        }
    claims_check_lanes(claim, write->members, others, write_step(write, WRITE_APPEND));
}

/* Once the diagram shows a commit, no queen has a step after its next start or resumption. */
static void check_end(const struct claim *claim, const struct write_diagram *write)
{
    bool has_ended = true;
    int64_t commit_us = TRUTH_NEVER;
    for (const struct write_step *step = write->steps; step < write->steps + write->count; step++) {
        if (step->kind == WRITE_COMMIT || step->kind == WRITE_LATE_COMMIT || step->kind == WRITE_SUCCESS)
            commit_us = MIN(commit_us, step->time_us);
        if (step->kind == WRITE_SUCCESS || step->kind == WRITE_UNKNOWN || step->time_us <= commit_us)
            continue;
        EACH_QUEEN(queen, claim_queens_of(claim, step->actors))
            for (const struct truth_state *state = truth_at(queen, step->time_us); state->time_us > commit_us;
                 state--)
                has_ended &= state[-1].is_up && !state[-1].is_paused;
    }
    claims_count("a committed write takes no more steps", has_ended, claim);
}

void claims_check_write(const struct write_diagram *write)
{
    struct claim claim = {.text = write->title,
                          .time_us = truth.now_us,
                          .value = write->value,
                          .diagram = &write->lanes,
                          .context = write->title};
    const struct truth_write *fate = write_of(&claim);
    if (fate->index)
        claim.voters = fate->voters;
    else
        claim.voters = voters_of_cluster(fate->sent_us);
    if (write->index)
        check_lanes(&claim, write);
    if (!claims_judge(title_rules, &claim))
        claims_count("the title has a judge", false, &claim);
    check_end(&claim, write);
    claims_check_slowest_copy(&claim, write);
    for (int i = 0; i < write->count; i++) {
        const struct write_step *step = &write->steps[i];
        claim.row = &write->lanes.rows[i];
        claim.actors = claim_queens_of(&claim, step->actors);
        claim.time_us = step->time_us;
        if (step->kind == WRITE_FAULT) /* one before the request has no time in the diagram */
            claim.time_us = step->event->time_us;
        claims_check_row(row_rules, &claim, step->time_us);
        claim.time_us = step->time_us;
        claims_check_write_time(&claim, step->kind);
        check_labels(&claim, step);
        if (claim.row->votes && step->kind != WRITE_COMMIT)
            claims_count("the dots that count copies", is_right_count(&claim, (uint64_t)claim.row->votes),
                         &claim);
    }
}

/* ---- the list of events ---- */

static bool is_never_committed(const struct claim *claim)
{
    const struct truth_state *state = truth_at(claim_queen(claim->names[0]), claim->time_us - 1);
    return state->commit < claim->numbers[0];
}

/* The queen that the sentence names as the cause was the last leader that hivetop can know of. With late
 * votes, an earlier term can be won after the claim's term; that winner is no predecessor. */
static bool has_succeeded(const struct claim *claim)
{
    int64_t won_us;
    for (raft_term term = claim->numbers[0] - 1; term > 0; term--) {
        int winner = truth_winner(term, &won_us);
        if (winner == claim_queen(claim->names[1]))
            return is_elected(claim);
        if (winner && won_us < claim->time_us && claim_is_reported(claim, winner, won_us))
            return false;
    }
    return false;
}

/* A stop that comes after the candidacy has not caused the election. Only the winner reports its
 * candidacy. */
static bool has_followed_stop(const struct claim *claim)
{
    bool is_known = claim_is_reported(claim, claim_queen(claim->names[0]), claim->time_us);
    return has_succeeded(claim) &&
           (!is_known || claim_is_stopped_in_time(claim_queen(claim->names[1]), claim->numbers[0]));
}

static bool has_followed_removal(const struct claim *claim)
{
    const struct truth_state *winner = truth_at(claim_queen(claim->names[0]), claim->time_us - 1);
    return has_succeeded(claim) && !(winner->members & claim->names[1]);
}

static const struct claim_rule event_rules[] = {
    {"@ became leader of term %, % ms after @ was (stopped|killed|paused)", has_followed_stop},
    {"@ has caught up with @ to match index %", has_caught_up},
    {"@ rejects the entries of @: next index %", is_rejected},
    {"@ answers; @ guesses next index %", is_guess},
    {"@ drops (entry|entries) % *", is_never_committed},
    {"@ became leader of term %, as @ was removed", has_followed_removal},
    {"@ became leader of term %, % ms after @ *", has_succeeded},
    {"@ became leader of term %*", is_elected},
    {0},
};

void claims_check_event(const char *text, int64_t time_us)
{
    claims_judge(event_rules, &(struct claim){.text = text, .time_us = time_us});
}
