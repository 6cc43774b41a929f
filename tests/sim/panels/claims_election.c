/* The claims about an election. An arrow of a request claims that the request has arrived, and an arrow of an
 * answer that the answer was sent. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/panels/claims.h"

static bool has_arrived(int from, int to, enum raft_message_type type, raft_term term)
{
    EACH_MESSAGE(message, from, to) {
        if (message->has_arrived && message->content.type == type && message->content.term == term)
            return true;
    }
    return false;
}

static bool has_reached_receivers(const struct claim *claim, enum raft_message_type type)
{
    EACH_QUEEN(queen, claim->row->receivers) {
        if (!has_arrived(claim_queen(claim->names[0]), queen, type, claim->term))
            return false;
    }
    return true;
}

/* True if the voter has sent the candidate an answer with this refusal, or with none, until that time. */
static bool has_answered(int voter, int candidate, enum raft_refusal refusal, int64_t time_us)
{
    EACH_MESSAGE(message, voter, candidate) {
        if (message->content.type == RAFT_REQUEST_VOTE_REPLY && message->time_us <= time_us &&
            message->content.request_vote_reply.refusal == refusal)
            return true;
    }
    return false;
}

/* The queens that have granted the candidate a pre-vote for the term, including the candidate. */
static uint64_t supporters(int candidate, raft_term term, int64_t time_us)
{
    uint64_t queens = TRUTH_BIT(candidate);
    EACH_QUEEN(voter, UINT64_MAX)
        EACH_MESSAGE(message, voter, candidate) {
            const struct raft_request_vote_reply *reply = &message->content.request_vote_reply;
            if (message->content.type == RAFT_REQUEST_VOTE_REPLY && reply->pre_vote && reply->vote_granted &&
                message->content.term == term && message->time_us <= time_us)
                queens |= TRUTH_BIT(voter);
        }
    return queens;
}

/* ---- causes ---- */

static bool has_timed_out(const struct claim *claim)
{
    int queen = claim_queen(claim->names[0]);
    const struct truth_state *before = truth_at(queen, claim->time_us - 1);
    EACH_MESSAGE(message, before->leader, queen) {
        int64_t age_us = claim->time_us - message->time_us;
        if (message->has_arrived && message->content.type == RAFT_APPEND_ENTRIES &&
            message->content.term == before->term && age_us > 0 &&
            age_us < truth.election_timeout_us - CLAIM_TURN_US)
            return false;
    }
    return true;
}

static bool has_lost_connection(const struct claim *claim)
{
    const struct truth_state *state = truth_at(claim_queen(claim->names[0]), claim->time_us - 1);
    while (state->is_up && !state->leader)
        state--;
    if (!state->leader)
        return false;
    for (const struct truth_state *leader = truth_at(state->leader, claim->time_us);
         leader->role != RAFT_LEADER || leader->is_stopping; leader--)
        if (!leader->is_up || leader->is_stopping)
            return true;
    return false;
}

static bool has_handed_over(const struct claim *claim)
{
    return has_arrived(claim_queen(claim->names[0]), claim_queen(claim->names[1]), RAFT_TIMEOUT_NOW,
                       claim->term - 1);
}

/* ---- requests and answers ---- */

static bool has_asked(const struct claim *claim)
{
    return has_reached_receivers(claim, RAFT_REQUEST_VOTE);
}

static bool would_vote(const struct claim *claim)
{
    return !(claim->names[0] & ~supporters(claim_queen(claim->names[1]), claim->term, claim->time_us));
}

static bool has_refused(const struct claim *claim)
{
    static const char *const reasons[] = {[RAFT_NOT_REFUSED] = "?",
                                          [RAFT_REFUSED_REMOVED] = "no longer a member",
                                          [RAFT_REFUSED_LEADER] = "leader seems up",
                                          [RAFT_REFUSED_OLD_TERM] = "outdated term",
                                          [RAFT_REFUSED_VOTED] = "already voted",
                                          [RAFT_REFUSED_OLDER_LOG] = "outdated log"};
    uint64_t refusers = 0;
    for (size_t refusal = 0; refusal < sizeof reasons / sizeof *reasons; refusal++) {
        if (!strstr(claim->text, reasons[refusal]))
            continue;
        EACH_QUEEN(voter, claim->names[0])
            EACH_QUEEN(candidate, claim->row->receivers ? claim->row->receivers : UINT64_MAX) {
                if (has_answered(voter, candidate, (enum raft_refusal)refusal, claim->time_us))
                    refusers |= TRUTH_BIT(voter);
            }
    }
    return refusers == claim->names[0];
}

static bool are_candidates(const struct claim *claim)
{
    return !(claim->names[0] & ~truth_candidates(claim->term)) && has_asked(claim);
}

static bool is_candidate(const struct claim *claim)
{
    return claim->numbers[0] == claim->term && are_candidates(claim);
}

static bool has_voted(const struct claim *claim)
{
    uint64_t voters = truth_voters(claim_queen(claim->names[1]), claim->term, claim->time_us);
    return !(claim->names[0] & ~voters) && claim->row->votes <= lanes_size(voters);
}

static bool has_voted_for_winner(const struct claim *claim)
{
    int64_t won_us;
    return has_voted(claim) && truth_winner(claim->term, &won_us) == claim_queen(claim->names[1]) &&
           won_us <= claim->time_us;
}

/* ---- results ---- */

static bool has_won(const struct claim *claim)
{
    int64_t won_us;
    return truth_winner(claim->numbers[0], &won_us) == claim_queen(claim->names[0]) &&
           won_us <= claim->time_us && has_reached_receivers(claim, RAFT_APPEND_ENTRIES);
}

static bool has_no_winner(const struct claim *claim)
{
    int64_t won_us;
    return !truth_winner(claim->numbers[0], &won_us);
}

static bool has_no_winner_yet(const struct claim *claim)
{
    int64_t won_us;
    int winner = truth_winner(claim->numbers[0], &won_us);
    return !winner || !claim_is_reported(claim, winner, won_us);
}

static bool is_split(const struct claim *claim)
{
    return has_no_winner(claim) && lanes_size(truth_candidates(claim->numbers[0])) > 1 &&
           (int)claim->numbers[1] == truth.needed;
}

static bool came_too_late(const struct claim *claim)
{
    EACH_QUEEN(candidate, UINT64_MAX) {
        if (lanes_size(truth_voters(candidate, claim->numbers[0], truth.now_us)) >= truth.needed)
            return has_no_winner(claim);
    }
    return false;
}

static bool tries_in_vain(const struct claim *claim)
{
    int candidate = claim_queen(claim->names[0]);
    uint64_t voters =
        supporters(candidate, claim->term, truth.now_us) | truth_voters(candidate, claim->term, truth.now_us);
    return (int)claim->numbers[0] <= lanes_size(voters) && (int)claim->numbers[1] == truth.needed;
}

static const struct claim_rule row_rules[] = {
    {"@'s timeout runs out: no heartbeat", has_timed_out},
    {"@ sees the leader's connection close", has_lost_connection},
    {"@ hands the leadership to @", has_handed_over},
    {"@ asks whether it could win *", has_asked},
    {"@ would vote for @", would_vote},
    {"@ refuse*", has_refused},
    {"@ runs in term %, votes for itself", is_candidate},
    {"@ vote for themselves", are_candidates},
    {"@ (is back and |are back and |)vote(s|) for @", has_voted},
    {"@ vote(s|) for @, still in term %", has_voted},
    {"@ vote(s|) for @, which has won", has_voted_for_winner},
    {"@ wins and leads term %", has_won},
    {"no winner in term %: nobody got % votes", has_no_winner},
    {"split vote in term %: nobody got % votes", is_split},
    {"no winner in term %: votes came too late", came_too_late},
    {"@ tries in vain: % of % needed votes", tries_in_vain},
    {0},
};

/* ---- the title ---- */

static bool is_winner(const struct claim *claim)
{
    int64_t won_us;
    return truth_winner(claim->numbers[0], &won_us) == claim_queen(claim->names[0]);
}

static const struct claim_rule title_rules[] = {
    {"of term %: @ won*", is_winner},
    {"of term %: nobody won*", has_no_winner},
    {"of term %: (no winner yet|a minority tries in vain)*", has_no_winner_yet},
    {0},
};

/* The terms with a candidate since the last term with a winner, up to this term. */
static int count_rounds(raft_term term)
{
    int64_t won_us;
    int rounds = 0;
    do
        rounds += truth_candidates(term) != 0;
    while (--term > 0 && !truth_winner(term, &won_us));
    return rounds;
}

void claims_check_election(const struct election *election, bool is_of_launcher)
{
    char title[LANES_TEXT_BYTES], context[2 * LANES_TEXT_BYTES];
    election_title(election, title, sizeof title);
    snprintf(context, sizeof context, "%s: election %s", is_of_launcher ? "launcher why" : "hivetop", title);
    struct claim claim = {.text = title,
                          .time_us = truth.now_us,
                          .is_of_launcher = is_of_launcher,
                          .diagram = &election->lanes,
                          .context = context};
    const char *rounds = strstr(title, ", after ");
    if (!claims_judge(title_rules, &claim))
        claims_count("the title has a judge", false, &claim);
    if (strstr(title, " won in ")) {
        int64_t won_us;
        truth_winner(election->term, &won_us);
        claims_count("the duration of an election", claim_has_duration(&claim, won_us - election->begin_us),
                     &claim);
    }
    if (rounds)
        claims_count("the number of rounds", strtol(rounds + 8, NULL, 10) == count_rounds(election->term),
                     &claim);
    for (int i = 0; i < election->count; i++) {
        claim.row = &election->lanes.rows[i];
        claim.actors = election->steps[i].actors;
        claim.time_us = election->steps[i].time_us;
        claim.term = election->steps[i].term;
        claims_check_row(row_rules, &claim, claim.time_us);
    }
}

/* Writes the duration in the title of the election, or an empty text. */
static void read_duration(const struct election *election, char duration[LANES_TEXT_BYTES])
{
    char title[LANES_TEXT_BYTES];
    election_title(election, title, sizeof title);
    const char *start = strstr(title, " won in ");
    snprintf(duration, LANES_TEXT_BYTES, "%.*s", start ? (int)strcspn(start, ",") : 0, start ? start : "");
}

void claims_compare_durations(const struct election *one, const struct election *other)
{
    char first[LANES_TEXT_BYTES], second[LANES_TEXT_BYTES];
    struct hive_buffer context = {0};
    read_duration(one, first);
    read_duration(other, second);
    if (!first[0] || !second[0])
        return;
    if (strcmp(first, second) != 0)
        lanes_print(&one->lanes, 110, false, &context);
    claims_count(
        "hivetop and launcher why agree on the duration", !context.size,
        &(struct claim){
            .text = second, .time_us = other->won_us, .diagram = &other->lanes, .context = context.data});
    hive_buffer_finish(&context);
}

/* ---- the key { ---- */

/* The newest term in which a queen was a candidate by the end of this millisecond. */
static raft_term newest_term(int64_t time_ms)
{
    raft_term newest = 0;
    EACH_QUEEN(queen, UINT64_MAX)
        EACH_STATE(state, queen) {
            if (state->time_us / 1000 <= time_ms && state->term > newest)
                newest = state->term;
        }
    return newest;
}

void claims_compare_stops(int64_t earlier_ms, int64_t later_ms)
{
    bool is_other_election = newest_term(later_ms) > newest_term(earlier_ms);
    claims_count("{ stops once at an election", is_other_election,
                 &(struct claim){.text = "a stop", .time_us = later_ms * 1000});
}
