/* The scripts of the scenarios that test elections. */
#include "check/moves.h"
#include "check/scripts.h"

#define CATCH_UP_TERMS  8
#define WINNER_REQUESTS 4

static uint64_t term_of(const struct trial *trial, int replica)
{
    return network_replica(trial->network, replica).term;
}

/* Marks the scenario as not tested if two replicas seemed to lead in one term, or to get the same vote. These
 * are guesses, so this does not fail the program, but it is reason enough for another attempt. */
static void expect_single_leaders(struct trial *trial)
{
    int leaders[2];
    trial_expect(trial, !trial->traffic.has_names || !network_two_leaders(trial->network, leaders),
                 "two replicas seemed to lead in one term");
    /* A granted pre-vote can look like a vote, and binds nobody. */
    trial_expect_in_time(trial, !trial->traffic.has_double_vote || trial->traffic.has_pre_votes,
                         "a replica seemed to vote twice in one term, but no second leader was seen");
}

/* Isolates every replica until each has requested votes, and then heals the network. As in the lab's own
 * tests, the first election of each replica therefore fails. */
static void split_votes(struct trial *trial)
{
    trial_connect(trial, ONLY(0), ONLY(1), ONLY(2), ONLY(3), ONLY(4));
    clients_await_broadcast(trial, trial->alive, CAPTURE_ELECTION);
    trial_connect(trial, ALL);
}

void script_leader_killed(struct trial *trial)
{
    for (int i = 0; i < REPLICAS - MAJORITY; i++) {
        trial_wait(trial, SETTLE_MS);
        trial_kill(trial, ONLY(move_settle(trial, ALL)));
        if (i && trial->settings->is_lab)
            split_votes(trial);
        clients_require(trial, PUT, 2, ALL);
        clients_require_all(trial, GET, ALL);
    }
}

void script_stale_follower(struct trial *trial)
{
    int old = move_settle(trial, ALL), candidate = move_follower(trial, 1);
    unsigned others = move_cut_off(trial, ONLY(candidate));
    clients_require_all(trial, PUT, others);
    trial_expect(trial, move_settle(trial, others) == old, "there was an unplanned election");
    move_challenge(trial, candidate, others & ~ONLY(old));
    trial_kill(trial, ONLY(old));
}

/* Lets a longer log of an earlier term ask two shorter, newer ones for votes. Then these three have to elect
 * a leader, which needs the vote of the longer log for a shorter one. */
void script_longer_log(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned majority = move_cut_off(trial, ONLY(old));
    int64_t before = trial->acknowledged;
    move_strand(trial, old, 0, STRANDED_PUTS);
    clients_require(trial, PUT, 1, majority);
    trial_kill(trial, ONLY(move_settle(trial, majority)));
    trial_expect(trial, trial->acknowledged - before < STRANDED_PUTS, "the old log was not the longer one");
    unsigned voters = move_followers(trial, majority, MAJORITY - 1);
    campaign_introduce(trial, old, voters);
    if (move_challenge(trial, old, voters))
        return;
    trial_pause(trial, 0);
    move_cut_off(trial, voters | ONLY(old));
    clients_require_repair(trial, 0, voters | ONLY(old));
}

/* Cuts off a candidate with one voter, and duplicates their messages. If the candidate counts the repeated
 * vote and leads, it has the higher term, and overwrites what the others have committed. */
void script_duplicate_votes(struct trial *trial)
{
    move_settle(trial, ALL);
    int candidate = move_follower(trial, 1), voter = move_follower(trial, 2);
    unsigned pair = ONLY(candidate) | ONLY(voter);
    campaign_keep_requests(trial, ONLY(candidate), move_followers(trial, ~ONLY(candidate), MAJORITY));
    unsigned majority = move_cut_off(trial, pair);
    struct bystanders bystanders = campaign_bystanders(trial, pair);
    int64_t appends = trial->traffic.senders[candidate].appends;
    uint64_t term = term_of(trial, candidate);
    move_duplicate(trial, pair);
    move_deliver_late(trial, ONLY(candidate), pair, "a vote request");
    clients_require_all(trial, PUT, majority);
    clients_await_broadcast(trial, ONLY(candidate), CAPTURE_LAST); /* a heartbeat, or its next election */
    trial_wait(trial, SETTLE_MS);
    trial_expect(trial, trial->traffic.senders[voter].copies > 0, "the voter did not reply");
    campaign_expect_votes(trial, candidate, ONLY(voter), term);
    move_duplicate(trial, 0);
    /* The appends also show a leader that has stepped down again. */
    bool has_led = network_replica(trial->network, candidate).role == HIVE_RAFT_LEADER ||
                   trial->traffic.senders[candidate].appends > appends;
    trial_expect(trial, !has_led, "the candidate seemed to lead without a majority");
    campaign_expect_no_election(trial, bystanders);
    trial_kill(trial, ONLY(trial->leader));
    campaign_introduce(trial, candidate, trial->alive & ~ONLY(candidate));
    clients_send(trial, GET, 1, candidate, CHANCE_MS);
}

/* Cuts off the followers `one` and `other`, and keeps their vote requests. Returns true if the requests seem
 * to be for the same term. */
static bool keep_rival_requests(struct trial *trial, int one, int other, unsigned voters)
{
    const struct sender *senders = trial->traffic.senders;
    int64_t lead = senders[one].broadcasts - senders[other].broadcasts;
    campaign_keep_requests(trial, ONLY(one) | ONLY(other), voters);
    return term_of(trial, one) ? term_of(trial, one) == term_of(trial, other)
                               : senders[one].broadcasts - senders[other].broadcasts == lead;
}

/* Commits a put at one of the two candidates in `pair`, and sends a get to the other one. If both lead, the
 * get misses the put. */
static void write_and_read_at_rivals(struct trial *trial, unsigned pair)
{
    bool has_winner = clients_try(trial, PUT, 1, pair, trial_patience_ms(2 * CHANCE_MS + trial->election_ms));
    if (trial_expect(trial, has_winner, "neither candidate was elected"))
        clients_try(trial, GET, 1, pair & ~ONLY(trial->leader), trial_patience_ms(CHANCE_MS));
    expect_single_leaders(trial);
}

/* Delivers the rival's kept vote request to the winner of the election, and only the reply back to the rival.
 * A message that also goes to `voter` is a heartbeat, which would depose the rival, so it is not delivered.
 * A heartbeat can hide the reply, and a busy winner can reply late, so the request is repeated. If no reply
 * is seen at all, the winner has refused in silence. */
static void ask_winner(struct trial *trial, int winner, int rival, unsigned voter)
{
    bool has_reply = false;
    for (int i = 0; i < WINNER_REQUESTS && !has_reply; i++) {
        traffic_capture(trial, ONLY(winner), CAPTURE_ELECTION);
        move_deliver_late(trial, ONLY(rival), ONLY(winner), "a vote request");
        TRIAL_AWAIT(trial, traffic_has_captured(trial, ONLY(winner), ONLY(rival)), SETTLE_MS / 4);
        has_reply = traffic_has_captured(trial, ONLY(winner), ONLY(rival)) &&
                    !traffic_has_captured(trial, ONLY(winner), voter);
        traffic_keep(trial, ONLY(winner));
    }
    if (has_reply)
        move_deliver_late(trial, ONLY(winner), ONLY(rival), "the reply");
}

/* Lets two followers with complete logs request votes for the same term. The old leader votes for the second,
 * so one wrong vote elects both. A candidate may take only the first reply of a voter, so each chance of a
 * wrong vote has a voter of its own: before the winner's heartbeat, after it, and the winner itself. */
void script_two_candidates(struct trial *trial)
{
    int old = move_settle(trial, ALL), one = move_follower(trial, 1), other = move_follower(trial, 2);
    unsigned pair = ONLY(one) | ONLY(other), voters = ALL & ~pair & ~ONLY(old);
    const struct sender *senders = trial->traffic.senders;
    bool is_same_term = keep_rival_requests(trial, one, other, voters);
    trial_connect(trial, voters | ONLY(one), voters | ONLY(other), ONLY(old) | ONLY(other));
    trial_expect(trial, trial->traffic.has_pre_votes || !(trial->traffic.broadcasters & voters),
                 "a voter began an election of its own");
    uint64_t term = term_of(trial, one);
    int64_t broadcasts = senders[one].broadcasts;
    traffic_mark(trial);
    /* A lab's handlers run in any order, so the voter that gets both requests answers the first one first. */
    unsigned early = trial->settings->is_lab ? ONLY(FIRST_OF(voters)) : 0;
    move_deliver_late(trial, ONLY(one), early, "a vote request");
    campaign_await_replies(trial, early, one, SETTLE_MS);
    move_deliver_late(trial, ONLY(one), voters & ~early, "a vote request");
    move_deliver_late(trial, ONLY(other), ONLY(old) | ONLY(FIRST_OF(voters)), "a vote request");
    campaign_await_replies(trial, voters, one, CHANCE_MS);
    is_same_term &= term_of(trial, one) == term && term_of(trial, other) == term;
    trial_expect(trial, is_same_term, "the candidates were in different terms");
    traffic_mark(trial);
    TRIAL_AWAIT(trial, senders[one].broadcasts > broadcasts, CHANCE_MS);
    campaign_expect_votes(trial, one, voters, term);
    campaign_expect_votes(trial, other, ONLY(old), term);
    int64_t reply_ms = trial->settings->is_lab ? CHANCE_MS : SETTLE_MS / 4; /* only a lab always replies */
    campaign_await_replies(trial, voters, one, reply_ms); /* threads may reorder what arrives at once */
    traffic_mark(trial);
    move_deliver_late(trial, ONLY(other), voters, "a vote request");
    campaign_await_replies(trial, voters, other, reply_ms); /* before a put makes the logs longer */
    trial_expect_in_time(trial, trial_highest_term(trial, voters) <= term || !term,
                         "another election began before the voters answered");
    ask_winner(trial, one, other, ONLY(FIRST_OF(voters)));
    write_and_read_at_rivals(trial, pair);
}

/* Returns a follower. For a lab, it is a leader that was replaced while it was cut off, and so has voted for
 * nobody in this term. A vote that is left from an earlier term would make it refuse its rival by chance. */
static int follower_without_vote(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    if (trial->settings->is_lab) {
        clients_require(trial, PUT, 0, move_cut_off(trial, ONLY(old)));
        move_heal(trial);
        contract_require_agreement(trial, 0);
    }
    return old == trial->leader ? move_follower(trial, 2) : old;
}

/* Lets a candidate that has one other vote ask its rival for a vote, while the remaining two replicas elect
 * that rival. If the rival forgets that it has voted for itself, both candidates lead. */
void script_own_vote(struct trial *trial)
{
    int other = follower_without_vote(trial), one = FIRST_OF(move_followers(trial, ~ONLY(other), 1));
    unsigned pair = ONLY(one) | ONLY(other), voters = ALL & ~pair, asked = ONLY(trial->leader) | ONLY(other);
    bool is_same_term = keep_rival_requests(trial, one, other, voters & ~asked);
    uint64_t term = term_of(trial, one);
    struct bystanders bystanders = campaign_bystanders(trial, pair);
    trial_set_links(trial, asked, ONLY(one));
    traffic_mark(trial);
    move_deliver_late(trial, ONLY(one), asked, "a vote request");
    campaign_await_replies(trial, asked, one, SETTLE_MS / 4); /* a refusal may be silent */
    move_deliver_late(trial, ONLY(other), voters & ~asked, "a vote request");
    trial_connect(trial, voters | ONLY(one), voters | ONLY(other));
    campaign_await_replies(trial, voters & ~asked, other, CHANCE_MS);
    is_same_term &= term_of(trial, one) == term && term_of(trial, other) == term;
    trial_expect(trial, is_same_term, "the candidates were in different terms");
    trial_expect(trial, !(traffic_candidates(&trial->traffic, term) & voters),
                 "a voter began an election of its own");
    campaign_expect_no_election(trial, bystanders);
    campaign_expect_votes(trial, one, asked & voters, term);
    campaign_expect_votes(trial, other, voters & ~asked, term);
    write_and_read_at_rivals(trial, pair);
}

/* Holds back the votes for a candidate, and delivers them in a later term, when the candidate lacks a
 * committed put. The votes were right when they were given. One of them also arrives in time, and must not be
 * added to the vote that a stale replica gives in the later term. */
void script_late_votes(struct trial *trial)
{
    move_settle(trial, ALL);
    int candidate = move_follower(trial, 1);
    unsigned others = ALL & ~ONLY(candidate), voters = move_followers(trial, others, MAJORITY - 1);
    unsigned stale = move_followers(trial, others & ~voters, 1);
    if (!campaign_keep_requests(trial, ONLY(candidate), voters))
        return;
    trial_set_links(trial, ALL, 0);
    traffic_capture(trial, voters, CAPTURE_LAST);
    traffic_mark(trial);
    trial_draw(trial, STEP_CANDIDATE, ONLY(candidate), voters, "r%d asks %s for votes", candidate + 1,
               trial_names(voters).text);
    traffic_deliver(trial, ONLY(candidate), voters);
    bool has_votes = campaign_await_replies(trial, voters, candidate, trial_timer_ms(trial));
    traffic_keep(trial, voters);
    for (unsigned rest = voters; rest; rest &= rest - 1) {
        enum hive_message_kind kind = trial->traffic.senders[FIRST_OF(rest)].kept[candidate].clue.kind;
        has_votes &= kind == HIVE_MESSAGE_YES || kind == HIVE_MESSAGE_OTHER;
    }
    if (!trial_expect(trial, has_votes, "the candidate got no votes"))
        return;
    traffic_deliver(trial, ONLY(FIRST_OF(voters)), ONLY(candidate));
    trial_pause(trial, stale);
    trial_connect(trial, ONLY(candidate), stale, others & ~stale);
    clients_require(trial, PUT, 1, others & ~stale);
    bool is_ahead = false;
    for (int i = 0; i < CATCH_UP_TERMS && !is_ahead; i++) {
        if (!clients_await_broadcast(trial, ONLY(candidate), CAPTURE_ELECTION))
            break;
        is_ahead =
            term_of(trial, candidate) ? term_of(trial, candidate) > term_of(trial, trial->leader) : i > 1;
        is_ahead |= trial->traffic.has_pre_votes; /* pre-votes do not raise the candidate's term */
    }
    trial_expect(trial, is_ahead, "the candidate did not reach a later term");
    move_deliver_late(trial, voters, ONLY(candidate), "a vote");
    trial_star(trial, ONLY(candidate), voters | stale);
    move_deliver_late(trial, ONLY(candidate), stale, "a vote request");
    trial_pause(trial, 0);
    clients_try(trial, GET, 1, ONLY(candidate), trial_patience_ms(CHANCE_MS));
}

/* Starts the voters, and returns false if one of the replicas `watched` has begun an election meanwhile. */
static bool start_before_timeouts(struct trial *trial, unsigned voters, unsigned watched)
{
    trial->traffic.broadcasters = 0;
    trial_start(trial, voters);
    return !(trial->traffic.broadcasters & watched);
}

/* Restarts the voters between the requests of two candidates, to see whether they have stored their votes.
 * The second candidate is paused during the first election, so it asks for the same term. Voters that wait
 * for its request may time out, and so may the candidate if the voters start slowly. So attempts alternate
 * between starting the voters before and after that request. */
void script_restarted_voters(struct trial *trial)
{
    int old = move_settle(trial, ALL), one = move_follower(trial, 1), other = move_follower(trial, 2);
    unsigned voters = ALL & ~ONLY(old) & ~ONLY(one) & ~ONLY(other);
    struct campaign first = {one, voters, GOAL_SILENCE, .witness = ONLY(old),
                             .is_single = !trial->traffic.has_pre_votes};
    struct campaign second = {other, voters, GOAL_COMMIT, .is_single = true};
    bool is_in_time = true;
    /* If the second candidate were paused before it has the last put, the voters would refuse its log. Its
     * first reply may be to an earlier append, so this waits for two. */
    for (int i = 0; i < 2; i++) {
        traffic_mark(trial);
        campaign_await_replies(trial, ONLY(other), old, SETTLE_MS);
    }
    trial_pause(trial, ONLY(other));
    if (trial->settings->attempt % 2) { /* some voters ignore candidates as long as they know a leader */
        trial_set_links(trial, ALL, 0);
        trial_kill(trial, voters);
        is_in_time = start_before_timeouts(trial, voters, voters | ONLY(one));
    }
    if (!trial_expect(trial, campaign_run(trial, &first), "the first candidate was not elected"))
        return;
    trial_kill(trial, voters);
    if (trial->settings->attempt % 2)
        is_in_time &= start_before_timeouts(trial, voters, voters);
    trial_pause(trial, 0);
    if (campaign_run(trial, &second)) {
        clients_try(trial, PUT, 1, ONLY(other), trial_patience_ms(CHANCE_MS));
        campaign_introduce(trial, one, voters);
        clients_try(trial, GET, 1, ONLY(one), trial_patience_ms(CHANCE_MS));
    }
    expect_single_leaders(trial);
    if (trial->traffic.has_pre_votes) /* pre-votes raise no term, and show none */
        return;
    trial_expect(trial, !second.was_overtaken, "another election began before the voters answered");
    trial_expect(trial, first.term == second.term, "the candidates were in different terms");
    if (!second.term) /* the messages show no terms, so the comparison above says nothing */
        trial_expect(trial, is_in_time, "an election began while the voters were starting");
}
