/* Voters must not start elections of their own while the candidate's timer runs, because they would vote for
 * themselves. So they keep their leader until the candidate's request arrives, or else they are paused. If
 * the program uses pre-votes, neither is needed. */
#include "check/campaign.h"

#include <assert.h>

#include "check/clients.h"

#define ROUNDS 4
#define PHASES 2 /* the phases of an election: pre-votes and votes */

bool campaign_await_replies(struct trial *trial, unsigned senders, int to, int64_t ms)
{
    TRIAL_AWAIT(trial, (traffic_answered(trial, to) & senders) == senders, ms);
    return (traffic_answered(trial, to) & senders) == senders;
}

void campaign_expect_votes(struct trial *trial, int candidate, unsigned voters, uint64_t term)
{
    for (; voters; voters &= voters - 1) {
        const struct sender *voter = &trial->traffic.senders[FIRST_OF(voters)];
        trial_expect_in_time(
            trial, voter->granted_terms[candidate] >= term || voter->refused_terms[candidate] < term,
            "a candidate did not get the planned votes");
    }
}

static int64_t count_broadcasts(const struct trial *trial, unsigned replicas)
{
    int64_t count = 0;
    for (; replicas; replicas &= replicas - 1)
        count += trial->traffic.senders[FIRST_OF(replicas)].broadcasts;
    return count;
}

struct bystanders campaign_bystanders(const struct trial *trial, unsigned candidates)
{
    unsigned replicas = ALL & ~candidates & ~ONLY(trial->leader);
    return (struct bystanders){replicas, count_broadcasts(trial, replicas)};
}

void campaign_expect_no_election(struct trial *trial, struct bystanders bystanders)
{
    if (trial->traffic.has_names || trial->traffic.has_pre_votes)
        return;
    trial_expect_in_time(trial, count_broadcasts(trial, bystanders.replicas) == bystanders.broadcasts,
                         "there was an unplanned election");
}

void campaign_introduce(struct trial *trial, int replica, unsigned voters)
{
    trial_draw(trial, STEP_LINKS, ALL & ~voters & ~ONLY(replica), 0, "r%d reaches %s; other links are cut",
               replica + 1, trial_names(voters).text);
    trial_star(trial, ONLY(replica), voters);
    traffic_mark(trial);
    campaign_await_replies(trial, voters, replica, trial_timer_ms(trial));
    if (!trial->traffic.has_names) /* the last heartbeat would be taken for a vote request */
        trial_wait(trial, trial_patience_ms(SETTLE_MS / 4));
}

/* Waits until the candidates have answered their leader twice, since the first reply may be to an earlier
 * append. A follower that times out before it has read the last append gets no votes. Some followers answer
 * no heartbeats, so the scenario also goes on without replies. */
static void await_caught_up(struct trial *trial, unsigned candidates)
{
    struct bystanders followers = campaign_bystanders(trial, 0);
    for (int i = 0; i < 2; i++) {
        traffic_mark(trial);
        if (!campaign_await_replies(trial, candidates, trial->leader, CHANCE_MS + trial->election_ms))
            break;
    }
    campaign_expect_no_election(trial, followers);
}

bool campaign_keep_requests(struct trial *trial, unsigned candidates, unsigned voters)
{
    if (!trial->traffic.has_names) /* otherwise, the messages show the refusals of the voters */
        await_caught_up(trial, candidates);
    unsigned one = ONLY(FIRST_OF(candidates));
    struct bystanders bystanders = campaign_bystanders(trial, candidates);
    trial_connect(trial, ALL & ~candidates, one, candidates & ~one);
    if (trial->traffic.has_pre_votes) {
        trial_step(trial, "only the pre-votes for %s get through", trial_names(candidates).text);
        trial->muted = candidates;
        trial_star(trial, candidates, voters);
    }
    bool has_all = clients_await_broadcast(trial, candidates, trial->muted ? CAPTURE_VOTE : CAPTURE_ELECTION);
    trial->muted = 0;
    trial_set_links(trial, candidates, 0);
    campaign_expect_no_election(trial, bystanders);
    return trial_expect(trial, has_all, "a follower without a leader requested no votes");
}

/* Cuts off the candidate, waits for its vote request, and keeps that request. Returns false if none comes. A
 * paused voter may time out when it is resumed, before it reads the request, so later rounds skip a term. */
static bool await_request(struct trial *trial, const struct campaign *campaign, int round)
{
    unsigned candidate = ONLY(campaign->candidate), leader = ONLY(trial->leader) & trial->alive & ~candidate;
    bool is_led = !round && leader && (trial->links[trial->leader] & campaign->voters) == campaign->voters;
    if (trial->traffic.has_pre_votes) {
        trial_set_links(trial, ALL, 0);
    } else if (is_led) {
        trial_star(trial, leader, trial->links[trial->leader] & ~candidate);
    } else {
        trial_set_links(trial, ALL, 0);
        trial_pause(trial, trial->paused | campaign->voters);
        if (round)
            clients_await_broadcast(trial, candidate, CAPTURE_ELECTION);
    }
    return clients_await_broadcast(trial, candidate, CAPTURE_ELECTION);
}

/* Delivers the candidate's kept vote request to the voters, and resumes them. Returns true if each voter has
 * sent the candidate a message since. */
static bool ask_voters(struct trial *trial, const struct campaign *campaign)
{
    traffic_mark(trial);
    traffic_deliver(trial, ONLY(campaign->candidate), campaign->voters);
    trial_pause(trial, trial->paused & ~campaign->voters);
    return campaign_await_replies(trial, campaign->voters, campaign->candidate, trial_timer_ms(trial));
}

static unsigned receivers_of(const struct trial *trial, uint64_t put, int sender)
{
    return trial->requests[put].trace.sent[sender];
}

/* Connects the candidate to the witness for a moment, and returns true if the candidate replicates `put`
 * there like a leader. Some leaders send entries only to followers that reply. A follower could forward the
 * put to the witness, too, but it would not go on broadcasting, and the witness would send the put on. */
static bool replicates_to_witness(struct trial *trial, const struct campaign *campaign, uint64_t put)
{
    int candidate = campaign->candidate;
    const struct sender *sender = &trial->traffic.senders[candidate];
    unsigned paused = trial->paused, witness = campaign->witness;
    trial_step(trial, "r%d reaches only %s for a moment", candidate + 1, trial_names(witness).text);
    trial_star(trial, ONLY(candidate), witness);
    trial_pause(trial, (paused | campaign->voters) & ~witness);
    TRIAL_AWAIT(trial, receivers_of(trial, put, candidate), trial->election_ms);
    bool is_sent = receivers_of(trial, put, candidate) & witness;
    int64_t broadcasts = sender->broadcasts;
    TRIAL_AWAIT(trial, !is_sent || sender->broadcasts > broadcasts, trial->election_ms / 3);
    trial_set_links(trial, ALL, 0);
    trial_pause(trial, paused);
    return is_sent && sender->broadcasts > broadcasts && !receivers_of(trial, put, FIRST_OF(witness));
}

/* Returns true if the candidate, which is cut off, acts as a leader. `appends` is its count of appends before
 * the election. If appends are not recognized by name, a put is sent to see whether the candidate replicates
 * it. */
static bool leads_in_silence(struct trial *trial, const struct campaign *campaign, int64_t appends)
{
    int candidate = campaign->candidate;
    const struct sender *sender = &trial->traffic.senders[candidate];
    if (trial->traffic.has_names)
        return sender->appends > appends;
    int64_t next = sender->broadcasts + 1; /* this broadcast may leave before the put arrives */
    uint64_t put = clients_send(trial, PUT, 2, candidate, 0);
    TRIAL_AWAIT(trial,
                trial->requests[put].has_reply || COUNT_OF(receivers_of(trial, put, candidate)) > 1 ||
                    sender->broadcasts > next,
                trial->election_ms / 3);
    bool is_held = !trial->requests[put].has_reply && !receivers_of(trial, put, candidate);
    if (is_held && sender->broadcasts >= next)
        return replicates_to_witness(trial, campaign, put);
    return COUNT_OF(receivers_of(trial, put, candidate)) > 1;
}

/* Runs a round for GOAL_SILENCE: delivers only the candidate's vote requests and the replies to them. Returns
 * true if the candidate leads afterwards. */
static bool win_in_silence(struct trial *trial, const struct campaign *campaign)
{
    unsigned candidate = ONLY(campaign->candidate);
    const struct sender *sender = &trial->traffic.senders[campaign->candidate];
    int64_t appends = sender->appends;
    bool has_won = false;
    assert(campaign->witness && !(campaign->witness & campaign->voters));
    trial_set_links(trial, candidate, 0);
    for (int phase = 0; phase < PHASES && !has_won; phase++) {
        trial_set_links(trial, campaign->voters, candidate);
        traffic_capture(trial, candidate, CAPTURE_LAST);
        ask_voters(trial, campaign);
        trial_set_links(trial, campaign->voters, 0);
        TRIAL_AWAIT(trial, traffic_has_captured(trial, candidate, ALL), CHANCE_MS + trial->election_ms / 2);
        traffic_keep(trial, candidate);
        int64_t broadcasts = sender->broadcasts;
        has_won = leads_in_silence(trial, campaign, appends);
        if (!trial->traffic.has_names && sender->broadcasts > broadcasts)
            break; /* the kept message is outdated, or an append that no voter may get */
    }
    return has_won;
}

/* Returns true if the candidate has sent the campaign's put to all voters. If the messages show no values,
 * enough appends beyond the earlier count `appends` are taken as evidence. */
static bool has_spread(const struct trial *trial, const struct campaign *campaign, int64_t appends)
{
    enum { REPAIR_APPENDS = 5 * (REPLICAS - 1) };
    if (trial->traffic.has_values)
        return !(trial->links[campaign->candidate] & campaign->voters);
    return trial->traffic.senders[campaign->candidate].appends >= appends + REPAIR_APPENDS;
}

/* Runs a round for GOAL_SPREAD: asks the voters, and cuts the link to each voter once it has carried the
 * campaign's put. Returns true if the put has reached them all. */
static bool win_and_spread(struct trial *trial, const struct campaign *campaign)
{
    int64_t appends = trial->traffic.senders[campaign->candidate].appends;
    trial->traffic.last_put = campaign->put;
    ask_voters(trial, campaign);
    TRIAL_AWAIT(trial, has_spread(trial, campaign, appends), CHANCE_MS + 2 * trial->election_ms);
    trial->traffic.last_put = 0;
    return has_spread(trial, campaign, appends);
}

/* Returns true if the candidate acknowledges a put within `ms`. A candidate that has sent appends beyond the
 * earlier count `appends` has won, so it gets more time to repair the logs of the voters. */
static bool commits(struct trial *trial, const struct campaign *campaign, int64_t appends, int64_t ms)
{
    const struct sender *sender = &trial->traffic.senders[campaign->candidate];
    unsigned candidate = ONLY(campaign->candidate);
    int64_t broadcasts = sender->broadcasts;
    if (clients_try(trial, PUT, 0, candidate, trial_patience_ms(ms)))
        return true;
    bool may_lead =
        trial->traffic.has_names ? sender->appends > appends : sender->broadcasts > broadcasts + PHASES;
    return may_lead &&
           clients_try(trial, PUT, 0, candidate, trial_patience_ms(CHANCE_MS + trial->election_ms));
}

/* Returns true if the voters were free to vote for the candidate: no voter had reached the term of the
 * request, and none has voted for itself in that term. */
static bool were_free(const struct trial *trial, const struct campaign *campaign)
{
    unsigned rivals = traffic_candidates(&trial->traffic, campaign->term) & campaign->voters;
    return campaign->voter_term < campaign->term && !rivals;
}

enum round_result { ROUND_WON, ROUND_REFUSED, ROUND_UNCLEAR };

/* Delivers the candidate's kept vote request to the voters, and returns whether the candidate has reached the
 * campaign's goal, was refused, or neither was seen. */
static enum round_result run_round(struct trial *trial, struct campaign *campaign, int round)
{
    int candidate = campaign->candidate;
    const struct sender *sender = &trial->traffic.senders[candidate];
    int64_t appends = sender->appends, broadcasts = sender->broadcasts;
    if (campaign->voters & ~trial->alive)
        trial_start(trial, campaign->voters);
    bool has_asked_again = sender->broadcasts > broadcasts;
    campaign->term = sender->kept[FIRST_OF(campaign->voters)].clue.term;
    campaign->voter_term = trial_highest_term(trial, campaign->voters);
    trial_draw(trial, STEP_CANDIDATE, ONLY(candidate), campaign->voters, "r%d asks %s for votes",
               candidate + 1, trial_names(campaign->voters).text);
    trial_star(trial, ONLY(candidate), campaign->voters);
    if (campaign->goal == GOAL_SILENCE)
        return win_in_silence(trial, campaign) ? ROUND_WON : ROUND_UNCLEAR;
    if (campaign->goal == GOAL_SPREAD)
        return win_and_spread(trial, campaign) ? ROUND_WON : ROUND_UNCLEAR;
    int64_t refusals = trial->traffic.tally.refused_votes;
    bool have_run = ask_voters(trial, campaign);
    campaign->was_overtaken = trial->traffic.broadcasters & campaign->voters;
    if (campaign->term)
        campaign->was_overtaken |=
            trial_highest_term(trial, campaign->voters | ONLY(candidate)) > campaign->term;
    else
        campaign->was_overtaken |= has_asked_again;
    bool is_refused =
        COUNT_OF(campaign->voters) - (trial->traffic.tally.refused_votes - refusals) < MAJORITY - 1;
    if (commits(trial, campaign, appends, is_refused ? SETTLE_MS : CHANCE_MS))
        return ROUND_WON;
    /* This is judged last, because a voter that has just voted for itself may send its refusal before its
     * own vote requests. */
    bool is_fair = campaign->term ? were_free(trial, campaign) : round > 0;
    if (COUNT_OF(traffic_voters(&trial->traffic, candidate, campaign->term)) >= MAJORITY - 1)
        return ROUND_UNCLEAR; /* the candidate got its votes, but did not use them in time */
    return have_run && is_fair && sender->appends == appends ? ROUND_REFUSED : ROUND_UNCLEAR;
}

bool campaign_run(struct trial *trial, struct campaign *campaign)
{
    if (campaign->goal != GOAL_COMMIT && !trial->traffic.has_names && !trial->traffic.has_values) {
        trial->is_miss_final = true;
        return trial_expect(trial, false, "the messages show neither appends nor values");
    }
    for (int round = 0; round < ROUNDS; round++) {
        if (!trial_expect(trial, await_request(trial, campaign, round),
                          "the chosen candidate requested no votes"))
            break;
        enum round_result result = run_round(trial, campaign, round);
        if (result == ROUND_WON) {
            trial_take_leader(trial, campaign->candidate);
            return true;
        }
        if (campaign->is_single || (result == ROUND_REFUSED && campaign->may_lose))
            return false;
    }
    trial_pause(trial, trial->paused & ~campaign->voters);
    trial_star(trial, ONLY(campaign->candidate), campaign->voters);
    return trial_expect(trial, false, "the planned election did not take place");
}
