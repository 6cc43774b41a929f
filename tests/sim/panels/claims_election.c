/* The claims about an election. An arrow of a request claims that the request has arrived, and an arrow of an
 * answer that the answer was sent. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/panels/claims.h"
#include "story/story.h"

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
    EACH_QUEEN(queen, claim->receivers) {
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

/* True if the queen has become a candidate in the term because the old leader has asked it to. */
static bool has_taken_over(int old, int queen, raft_term term)
{
    EACH_MESSAGE(message, old, queen) {
        if (message->has_arrived && message->content.type == RAFT_TIMEOUT_NOW &&
            message->content.term == term - 1 && truth_at(queen, message->time_us - 1)->term < term &&
            truth_at(queen, message->time_us)->term == term)
            return true;
    }
    return false;
}

static bool was_timed_out(int queen, raft_term term)
{
    for (size_t i = 0; i < truth.queens[queen].time_out_count; i++)
        if (truth.queens[queen].time_outs[i] == term)
            return true;
    return false;
}

static bool are_timed_out_by_user(const struct claim *claim)
{
    EACH_QUEEN(queen, claim->names[0]) {
        if (!was_timed_out(queen, claim->term))
            return false;
    }
    return true;
}

static bool is_not_timed_out_by_user(const struct claim *claim)
{
    return !was_timed_out(claim_queen(claim->names[0]), claim->term);
}

static bool is_deposed(const struct claim *claim)
{
    const struct truth_state *state = truth_at(claim_queen(claim->names[0]), claim->time_us);
    return state->role != RAFT_LEADER && state->term >= claim->numbers[0] &&
           truth_at(claim_queen(claim->names[0]), claim->time_us - 1)->role == RAFT_LEADER;
}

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

static bool has_handed_over_after_removal(const struct claim *claim)
{
    return has_handed_over(claim) &&
           !(truth_at(claim_queen(claim->names[1]), claim->time_us)->members & claim->names[0]);
}

static bool has_got_handover(const struct claim *claim)
{
    int64_t won_us;
    int old = truth_winner(claim->term - 1, &won_us);
    return old && has_arrived(old, claim_queen(claim->names[0]), RAFT_TIMEOUT_NOW, claim->term - 1);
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
            EACH_QUEEN(candidate, claim->receivers ? claim->receivers : UINT64_MAX) {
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

static bool has_got_majority(const struct claim *claim)
{
    return claim->row->votes <=
           lanes_size(truth_voters(claim_queen(claim->names[0]), claim->term, claim->time_us));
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
           (int)claim->numbers[1] == truth_majority(claim->voters);
}

static bool came_too_late(const struct claim *claim)
{
    EACH_QUEEN(candidate, UINT64_MAX) {
        if (lanes_size(truth_voters(candidate, claim->numbers[0], truth.now_us)) >=
            truth_majority(claim->voters))
            return has_no_winner(claim);
    }
    return false;
}

static bool tries_in_vain(const struct claim *claim)
{
    int candidate = claim_queen(claim->names[0]);
    uint64_t voters =
        supporters(candidate, claim->term, truth.now_us) | truth_voters(candidate, claim->term, truth.now_us);
    return (int)claim->numbers[0] <= lanes_size(voters) &&
           (int)claim->numbers[1] == truth_majority(claim->voters);
}

static const struct claim_rule row_rules[] = {
    {"@'s timeout runs out: no heartbeat", has_timed_out},
    {"@ (is|are) timed out by the user", are_timed_out_by_user},
    {"@ sees term % and steps down", is_deposed},
    {"@ sees the leader's connection close", has_lost_connection},
    {"@ hands the leadership to @", has_handed_over},
    {"@ was removed, and hands over to @", has_handed_over_after_removal},
    {"the old leader hands over to @", has_got_handover},
    {"@ gets the rest from unknown voters", has_got_majority},
    {"no winner in term %", has_no_winner},
    {"@ asks whether it could win *", has_asked},
    {"@ would vote for @", would_vote},
    {"@ refuse*", has_refused},
    {"@ runs in term %, votes for itself", is_candidate},
    {"@ vote for themselves", are_candidates},
    {"@ (is back and |are back and |)vote(s|) for @", has_voted},
    {"@ vote(s|) for @, still in term %", has_voted},
    {"@ vote(s|) for @, which has won", has_voted_for_winner},
    {"@ wins and leads term %", has_won},
    {"@ wins term %; other votes may be unreported", has_won},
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

/* None of these queens is known to have run in the term. */
static bool has_none_run(const struct claim *claim, uint64_t queens)
{
    uint64_t candidates = truth_candidates(claim->numbers[0]) & queens;
    EACH_QUEEN(queen, candidates)
        EACH_STATE(state, queen) {
            if (state->term != claim->numbers[0])
                continue;
            if (claim_is_reported(claim, queen, state->time_us))
                return false;
            break;
        }
    return true;
}

static bool is_only_pre_vote(const struct claim *claim)
{
    return has_none_run(claim, UINT64_MAX);
}

static bool is_no_candidate(const struct claim *claim)
{
    return has_none_run(claim, claim->names[0]);
}

static bool still_leads(const struct claim *claim)
{
    const struct truth_state *state = truth_at(claim_queen(claim->names[0]), claim->time_us);
    return is_only_pre_vote(claim) && state->role == RAFT_LEADER && state->term == claim->numbers[1];
}

static const struct claim_rule title_rules[] = {
    {"of term %: @ won*", is_winner},
    {"of term %: nobody won*", has_no_winner},
    {"of term %: no winner yet*", has_no_winner_yet},
    {"for term %: a minority tries in vain", is_only_pre_vote},
    {"for term %: @ is not a candidate yet", is_no_candidate},
    {"for term %: @ still leads term %", still_leads},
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

/* True if no term between that of the diagram's old leader and the diagram's own had a winner. */
static bool follows_last_leader(const struct election *election)
{
    int64_t won_us;
    for (raft_term term = election->term_before + 1; election->term_before && term < election->term; term++)
        if (truth_winner(term, &won_us))
            return false;
    return true;
}

/* Returns the voters that the queen had when it last asked for votes in the term until that time, or else
 * when it first did. Returns 0 if it never did. */
static uint64_t voters_of_request(int candidate, raft_term term, int64_t time_us)
{
    const struct truth_queen *queen = &truth.queens[candidate];
    uint64_t voters = 0;
    for (size_t i = 0; i < queen->request_count; i++) {
        const struct truth_request *request = &queen->requests[i];
        if (request->term == term && (!voters || request->time_us <= time_us))
            voters = request->voters;
    }
    EACH_STATE(
        state,
        candidate) { /* the only voter asks nobody, and the requests of a candidate wait for its disk */
        if (state->is_up && state->term == term && state->vote == candidate)
            return !voters || state->time_us <= time_us ? state->voters : voters;
    }
    const struct truth_state *last = truth_at(candidate, time_us);
    bool has_unsent_pre_vote = !voters && last->role == RAFT_CANDIDATE && last->term + 1 == term;
    return has_unsent_pre_vote ? last->voters : voters; /* a queen without connections sends nothing */
}

/* Returns the voters of the step's candidate, or else those of the election's favourite. */
static uint64_t voters_of_step(const struct claim *claim, const struct election *election,
                               const struct election_step *step)
{
    lanes_set candidates = LANES_BIT(election->favourite < 0 ? 0 : election->favourite);
    raft_term term = election->term;
    if (step && (step->candidate != LANES_NONE || step->kind == ELECTION_NOBODY_WON)) {
        candidates = step->candidate == LANES_NONE ? step->actors : LANES_BIT(step->candidate);
        term = step->term;
    }
    uint64_t queens = claim_queens_of(claim, candidates);
    if (!queens)
        return 0;
    bool has_time = step && step->candidate != LANES_NONE;
    return voters_of_request(claim_queen(queens), term, has_time ? step->time_us : truth.now_us);
}

/* The lanes are the voters of the favourite. Other candidates may have had other voters, and the old leader
 * may have lost its vote. */
static void check_lanes(struct claim *claim, const struct election *election)
{
    uint64_t others = 0;
    int64_t won_us;
    for (raft_term term = election->term_before; term <= election->term; term++) {
        EACH_QUEEN(queen, UINT64_MAX) {
            uint64_t voters = voters_of_request(queen, term, truth.now_us);
            if (truth_winner(term, &won_us) == queen || (term > election->term_before && voters))
                others |= TRUTH_BIT(queen);
            if (term > election->term_before)
                others |= voters | voters_of_request(queen, term, 0);
        }
    }
    bool is_reported = false;
    for (const struct election_step *step = election->steps; step < election->steps + election->count; step++)
        is_reported |= step->kind == ELECTION_CANDIDATE && step->term == election->term &&
                       step->candidate == election->favourite && !step->is_inferred;
    claims_check_lanes(claim, election->members, others, is_reported);
}

/* A diagram that has all its steps shows as many votes as the winner needs, a time-out by the user, and the
 * cause of a handover. */
static void check_completeness(struct claim *claim, const struct election *election)
{
    int votes = 0, needed = 0;
    bool has_handover = false, has_candidacy = false, has_removal = false, has_time_out = false;
    for (const struct election_step *step = election->steps; step < election->steps + election->count;
         step++) {
        has_time_out |= step->kind == ELECTION_TIME_OUT && step->term == election->term &&
                        step->actors & LANES_BIT(election->favourite);
        if (step->term != election->term || step->candidate != election->favourite)
            continue;
        const struct lanes_row *row = &election->lanes.rows[step - election->steps];
        has_handover |= step->kind == ELECTION_HANDOVER;
        has_removal |= strstr(row->text, "was removed") != NULL;
        has_candidacy |= step->kind == ELECTION_CANDIDATE && !step->is_inferred;
        if (row->needed && row->votes > votes) {
            votes = row->votes;
            needed = row->needed;
        }
    }
    claims_count("a win has the needed votes", votes >= needed, claim);
    int64_t won_us;
    int winner = truth_winner(election->term, &won_us), old = truth_winner(election->term - 1, &won_us);
    if (has_candidacy && was_timed_out(winner, election->term))
        claims_count("a time-out by the user is drawn", has_time_out, claim);
    if (!has_candidacy || !old || !has_taken_over(old, winner, election->term))
        return;
    claims_count("a handover is drawn", has_handover, claim);
    truth_winner(election->term, &won_us);
    bool is_removed = !(truth_at(winner, won_us - 1)->members & TRUTH_BIT(old));
    if (is_removed && truth.release == TRUTH_CURRENT)
        claims_count("a removal is drawn as the cause", has_removal, claim);
}

/* A lane may be drawn as a leader's only while its queen leads, unless the queen could not report that it has
 * stepped down. A row in which the leader hands over is drawn at the time of its successor's candidacy. */
static void check_leaders(const struct claim *claim, const struct election_step *step)
{
    if (step->kind == ELECTION_HANDOVER || step->is_inferred)
        return;
    for (int lane = 0; lane < claim->diagram->count; lane++) {
        if (claim->row->lines[lane] != LANES_LINE_LEADER)
            continue;
        EACH_QUEEN(queen, claim_queens_of(claim, LANES_BIT(lane))) {
            const struct truth_state *state = truth_at(queen, claim->time_us - CLAIM_TURN_US);
            bool leads = state->role == RAFT_LEADER || truth_at(queen, claim->time_us)->role == RAFT_LEADER;
            while (!leads && state->is_up && state[-1].role != RAFT_LEADER)
                state--;
            bool is_known = claim->is_of_launcher && claim_is_reported(claim, queen, state->time_us);
            claims_count("a leader's lane ends when it steps down", leads || !is_known, claim);
        }
    }
}

/* If the queen of a pre-vote has never run, no voter in the row may have refused it since. */
static void check_support(const struct claim *claim)
{
    int candidate = claim_queen(claim->receivers);
    if (truth_candidates(claim->term))
        return;
    EACH_QUEEN(voter, claim->actors) {
        bool has_refused_since = false;
        EACH_MESSAGE(message, voter, candidate) {
            const struct raft_request_vote_reply *reply = &message->content.request_vote_reply;
            if (message->content.type != RAFT_REQUEST_VOTE_REPLY || message->has_arrived ||
                message->time_us <= claim->time_us)
                continue;
            has_refused_since |= reply->pre_vote && !reply->vote_granted &&
                                 reply->refusal != RAFT_REFUSED_OLD_TERM &&
                                 claim_is_reported(claim, voter, message->time_us);
        }
        claims_count("a supporter has not refused since", !has_refused_since, claim);
    }
}

static bool has_running_leader(void)
{
    EACH_QUEEN(queen, truth_running()) {
        if (truth_at(queen, truth.now_us)->role == RAFT_LEADER)
            return true;
    }
    return false;
}

void claims_check_election(const struct election *election, bool is_of_launcher, bool is_whole)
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
    if (strncmp(title, "of term ", 8) == 0)
        claims_count("the election of a title took place", truth_candidates(claim.numbers[0]), &claim);
    if (!is_of_launcher && truth.has_asked_for_diagram && has_running_leader())
        claims_count("a pre-vote does not displace the user's result", truth_candidates(claim.numbers[0]),
                     &claim);
    if (strstr(title, " won in ")) {
        int64_t won_us;
        truth_winner(election->term, &won_us);
        claims_count("the duration of an election", claim_has_duration(&claim, won_us - election->begin_us),
                     &claim);
        claims_count("a duration begins with the loss of the last leader", follows_last_leader(election),
                     &claim);
    }
    if (rounds)
        claims_count("the number of rounds", strtol(rounds + 8, NULL, 10) == count_rounds(claim.numbers[0]),
                     &claim);
    claim.voters = voters_of_step(&claim, election, NULL);
    if (claim.voters)
        check_lanes(&claim, election);
    if (is_whole && election->is_won)
        check_completeness(&claim, election);
    for (int i = 0; i < election->count; i++) {
        claim.voters = voters_of_step(&claim, election, &election->steps[i]);
        claim.row = &election->lanes.rows[i];
        claim.actors = claim_queens_of(&claim, election->steps[i].actors);
        claim.time_us = election->steps[i].time_us;
        claim.term = election->steps[i].term;
        claims_check_row(row_rules, &claim, claim.time_us);
        claims_check_election_time(&claim, election->steps[i].kind);
        check_leaders(&claim, &election->steps[i]);
        if (election->steps[i].kind == ELECTION_WOULD_VOTE)
            check_support(&claim);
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

/* ---- the list of events ---- */

bool claim_is_stopped_in_time(int old, raft_term term)
{
    int64_t won_us;
    int winner = truth_winner(term, &won_us);
    EACH_STATE(state, winner) {
        if (state->term != term)
            continue;
        for (const struct truth_state *was = truth_at(old, state->time_us); was >= truth.queens[old].states;
             was--) {
            if (was->is_stopping || !was->is_up || was->is_paused)
                return true;
            if (was->role == RAFT_LEADER && was[-1].role != RAFT_LEADER)
                break;
        }
        break;
    }
    return false;
}

/* ---- launcher events ---- */

static bool is_vote(const struct claim *claim)
{
    return truth_voters(claim_queen(claim->names[1]), claim->numbers[0], claim->time_us) & claim->names[0];
}

static bool follows_winner(const struct claim *claim)
{
    int64_t won_us;
    return truth_winner(claim->numbers[0], &won_us) == claim_queen(claim->names[1]);
}

static bool has_that_many_votes(const struct claim *claim)
{
    int candidate = claim_queen(claim->names[0]);
    return (int)claim->numbers[0] <= lanes_size(truth_voters(candidate, claim->term, claim->time_us)) &&
           (int)claim->numbers[1] ==
               truth_majority(voters_of_request(candidate, claim->term, claim->time_us));
}

static bool is_taken_over(const struct claim *claim)
{
    int old = claim_queen(claim->names[1]), queen = claim_queen(claim->names[0]);
    bool is_removed = !(truth_at(queen, claim->time_us)->members & claim->names[1]);
    return has_arrived(old, queen, RAFT_TIMEOUT_NOW, claim->term - 1) &&
           (is_removed || !strstr(claim->text, "removed"));
}

/* A pre-vote is repeated, and can succeed once faults have ended. So the claim is false only if it comes
 * before the answers can have arrived. */
static bool lacks_support(const struct claim *claim)
{
    int candidate = claim_queen(claim->names[0]);
    uint64_t voters = voters_of_request(candidate, claim->term, claim->time_us);
    return (int)claim->numbers[1] == truth_majority(voters) &&
           truth.now_us - claim->time_us > 2 * truth.slow_motion_us;
}

static const struct claim_rule story_rules[] = {
    {"@ votes for @ in term %", is_vote},
    {"@ follows @ in term %", follows_winner},
    {"@ has % of % needed votes", has_that_many_votes},
    {"@ is a candidate in term %, and votes for itself: the leadership is handed over by @*", is_taken_over},
    {"@ was timed out by the user, and is a candidate in term %", are_timed_out_by_user},
    {"@ is a candidate in term %*", is_not_timed_out_by_user},
    {"term %: (split vote, |)nobody won", has_no_winner},
    {"@ would get % of % needed votes: it does not become a candidate", lacks_support},
    {0},
};

void claims_check_story(const struct hive_story *story, int64_t settled_us)
{
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        char text[512];
        struct claim claim = {
            .text = text, .time_us = event->time_us, .term = event->term, .is_of_launcher = true};
        hive_story_describe(story, event, text, sizeof text);
        claims_judge(story_rules, &claim);
        if (truth.release == TRUTH_CURRENT && event->kind == HIVE_EVENT_GOT_VOTE)
            claims_count("a received vote names its voter", event->peer[0], &claim);
        story_conclude(story, event, settled_us, text, sizeof text);
        claims_judge(story_rules, &claim);
    }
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
