/* A warning about a timer says that something did not happen in time, or happened too often, and a busy
 * machine can cause both. So an ending either waits for many timeouts, or warns only of what repeats. */
#include "check/endings.h"

#include <inttypes.h>

#include "check/moves.h"
#include "hive/memory.h"

#define REPEAT_MS       50 /* between the copies of a request; less than any election timeout */
#define HASTY_ELECTIONS 4  /* in the time of one timeout, which is more than its randomness explains */
#define HASTY_ROUNDS    3
#define IGNORED_REPLIES 3

static uint64_t term_of(const struct trial *trial, int peer)
{
    return network_replica(trial->network, peer).term;
}

/* Returns the set of those `peers` that have reported the role. */
static unsigned with_role(const struct trial *trial, unsigned peers, enum hive_raft_state role)
{
    unsigned found = 0;
    for (; peers; peers &= peers - 1)
        if (network_replica(trial->network, FIRST_OF(peers)).role == role)
            found |= ONLY(FIRST_OF(peers));
    return found;
}

static int first_follower(const struct trial *trial)
{
    return FIRST_OF(move_followers(trial, ALL, 1));
}

static void isolate_all(struct trial *trial)
{
    trial_connect(trial, ONLY(0), ONLY(1), ONLY(2), ONLY(3), ONLY(4));
}

/* ---- timers ---- */

/* Cuts all links, and measures the first election timeout of a follower. Returns how many further elections a
 * candidate begins in as much time again. Pre-votes raise no term, so they count as none. */
static int64_t count_elections(struct trial *trial, unsigned followers)
{
    uint64_t term = trial_highest_term(trial, followers);
    int64_t cut_ms = trial->clock_ms;
    isolate_all(trial);
    trial->traffic.broadcasters = 0;
    TRIAL_AWAIT(trial, trial_highest_term(trial, followers) > term || trial->traffic.broadcasters & followers,
                trial_timer_ms(trial));
    if (trial_highest_term(trial, followers) == term)
        return 0;
    /* A delay of the launcher must not raise the result, so the timeout leaves it out, and the second
     * interval includes it. */
    int64_t timeout_ms = trial->clock_ms - cut_ms, began_ms = trial->turned_ms;
    term = trial_highest_term(trial, followers);
    trial_wait(trial, timeout_ms);
    int64_t elections = (int64_t)trial_highest_term(trial, followers) - (int64_t)term;
    return trial->turned_ms > began_ms ? elections * timeout_ms / (trial->turned_ms - began_ms) : 0;
}

void ending_candidate_timer(struct trial *trial)
{
    unsigned followers = 0;
    for (int round = 0; round < HASTY_ROUNDS; round++) {
        if (round) {
            move_heal(trial);
            contract_require_agreement(trial, 0);
        }
        followers = move_followers(trial, ALL, REPLICAS);
        if (count_elections(trial, followers) < HASTY_ELECTIONS)
            return;
    }
    contract_warn(trial, MINOR_NO_TIMEOUT, followers,
                  hive_format("a candidate began %d or more elections in the time of one election timeout",
                              HASTY_ELECTIONS));
}

/* Delivers the kept requests of `senders` again and again to voters that have no leader, until a voter begins
 * an election, or `candidate` leads. Warns if neither happens. A correct voter refuses these requests, and
 * `what` names them. */
static void repeat_until_timeout(struct trial *trial, unsigned senders, int candidate, unsigned voters,
                                 const char *what)
{
    int64_t began_ms = trial->turned_ms;
    int64_t until_ms = trial->clock_ms + trial_patience_ms(trial_timer_ms(trial) + 2 * trial->election_ms);
    trial->traffic.broadcasters = 0;
    trial_draw(trial, STEP_LATE, senders, voters, "%s of %s arrive again and again", what,
               trial_names(senders).text);
    while (trial->clock_ms < until_ms && !trial_is_over(trial)) {
        traffic_deliver(trial, senders, voters);
        trial_wait(trial, REPEAT_MS);
        bool has_timed_out =
            trial->traffic.broadcasters & voters || with_role(trial, voters, HIVE_RAFT_CANDIDATE);
        if (has_timed_out || with_role(trial, ONLY(candidate), HIVE_RAFT_LEADER))
            return;
    }
    contract_warn(trial, MINOR_RESET_TIMER, voters,
                  hive_format("no election began in %.1f s without a leader, while %s kept arriving",
                              (double)(trial->turned_ms - began_ms) / 1000, what));
}

/* Keeps the next vote request of a candidate that is cut off. Returns false if none comes. */
static bool keep_request(struct trial *trial, int candidate)
{
    bool has_request = clients_await_broadcast(trial, ONLY(candidate), CAPTURE_ELECTION) &&
                       !with_role(trial, ONLY(candidate), HIVE_RAFT_LEADER);
    return trial_expect(trial, has_request, "a follower without a leader requested no votes");
}

static bool have_passed(const struct trial *trial, unsigned peers, uint64_t term)
{
    for (; peers; peers &= peers - 1)
        if (term_of(trial, FIRST_OF(peers)) <= term)
            return false;
    return true;
}

/* The voters give their votes to the candidate in its second term, so only the term speaks against its first
 * request. If pre-votes or the voters' loyalty to their leader keep them from that term, they never see an
 * older request, and there is nothing to test. */
void ending_old_requests(struct trial *trial)
{
    int leader = trial->leader, candidate = first_follower(trial);
    unsigned voters = move_followers(trial, ~ONLY(candidate), MAJORITY - 1);
    if (trial->traffic.has_pre_votes)
        return;
    move_cut_off(trial, ONLY(candidate));
    clients_await_broadcast(trial, ONLY(leader), CAPTURE_LAST);
    if (!keep_request(trial, candidate))
        return;
    const struct sender *senders = trial->traffic.senders;
    uint64_t term = senders[candidate].kept[FIRST_OF(voters)].clue.term;
    if (!term || !trial_expect(trial, senders[leader].highest_term < term, "there was an unplanned election"))
        return;
    trial_step(trial, "the requests of r%d reach %s", candidate + 1, trial_names(voters).text);
    trial_set_links(trial, ONLY(candidate), voters);
    TRIAL_AWAIT(trial, have_passed(trial, voters, term), 3 * trial->election_ms);
    if (!have_passed(trial, voters, term))
        return;
    isolate_all(trial);
    repeat_until_timeout(trial, ONLY(leader) | ONLY(candidate), candidate, voters,
                         "requests of earlier terms");
}

/* ---- votes and terms ---- */

/* Cuts off the follower, commits a put without it, and waits until all other peers have applied that put.
 * Returns the index of the put, or a later one that is committed. */
static uint64_t commit_without(struct trial *trial, int follower)
{
    clients_require(trial, PUT, 0, move_cut_off(trial, ONLY(follower)));
    uint64_t index = network_replica(trial->network, trial->leader).applied;
    TRIAL_AWAIT(trial, !(contract_lagging(trial, index) & ~ONLY(follower)), trial_timer_ms(trial));
    return index;
}

void ending_vote_after_snapshot(struct trial *trial)
{
    int candidate = first_follower(trial);
    contract_order(trial, trial->alive & ~ONLY(candidate), "all-snapshots", NULL);
    uint64_t index = commit_without(trial, candidate);
    if (!keep_request(trial, candidate))
        return;
    unsigned voters = move_followers(trial, ~ONLY(candidate), MAJORITY - 1);
    trial_draw(trial, STEP_LINKS, ALL & ~voters & ~ONLY(candidate), 0, "r%d reaches %s; other links are cut",
               candidate + 1, trial_names(voters).text);
    trial_star(trial, ONLY(candidate), voters);
    repeat_until_timeout(trial, ONLY(candidate), candidate, voters, "vote requests for an old log");
    if (with_role(trial, ONLY(candidate), HIVE_RAFT_LEADER))
        contract_require_entry(trial, candidate, index);
    move_cut_off(trial, voters | ONLY(candidate));
    clients_require(trial, PUT, 0, voters | ONLY(candidate));
}

/* The follower has a leader in the new term, so it sends the old leader nothing but replies. */
void ending_term_of_reply(struct trial *trial)
{
    int old = trial->leader;
    unsigned majority = move_cut_off(trial, ONLY(old));
    clients_require(trial, PUT, 0, majority);
    int follower = FIRST_OF(move_followers(trial, majority, 1));
    uint64_t term = term_of(trial, old);
    TRIAL_AWAIT(trial, term_of(trial, follower) > term, trial_timer_ms(trial));
    if (term_of(trial, follower) <= term)
        return;
    const int64_t *received = &trial->traffic.senders[old].received, enough = *received + IGNORED_REPLIES;
    trial_connect(trial, majority, ONLY(old) | ONLY(follower));
    TRIAL_AWAIT(trial, *received >= enough || !with_role(trial, ONLY(old), HIVE_RAFT_LEADER),
                trial_timer_ms(trial));
    if (*received < enough)
        return;
    TRIAL_AWAIT(trial, !with_role(trial, ONLY(old), HIVE_RAFT_LEADER), trial_timer_ms(trial));
    if (with_role(trial, ONLY(old), HIVE_RAFT_LEADER))
        contract_warn(trial, MINOR_OLD_LEADER, ONLY(old),
                      hive_format("GetState still reported a leader of term %" PRIu64
                                  " after replies from a peer in term %" PRIu64
                                  " (the check read term %" PRIu64 " in the last one)",
                                  term, term_of(trial, follower), trial->traffic.senders[old].received_term));
}

/* Nothing else is saved after the new term: the voters refuse, and no append arrives. contract.c compares the
 * terms that the peers report after the restart. */
void ending_restart_in_election(struct trial *trial)
{
    int candidate = first_follower(trial);
    commit_without(trial, candidate);
    if (!keep_request(trial, candidate))
        return;
    unsigned voters = move_followers(trial, ~ONLY(candidate), MAJORITY - 1);
    isolate_all(trial);
    traffic_mark(trial);
    move_deliver_late(trial, ONLY(candidate), voters, "a vote request");
    campaign_await_replies(trial, voters, candidate, CHANCE_MS);
    trial_kill(trial, voters | ONLY(candidate));
    trial_start(trial, voters | ONLY(candidate));
}

/* ---- logs ---- */

/* Clients go on sending while they wait, which hides a commit index that is always one entry behind. A new
 * leader need not commit an entry of an earlier term, so an election excuses the peers. */
void ending_lone_command(struct trial *trial)
{
    int leader = trial->leader;
    uint64_t term = term_of(trial, leader);
    int64_t began_ms = trial->turned_ms;
    uint64_t put = clients_send(trial, PUT, 0, leader, trial_timer_ms(trial));
    if (!trial->requests[put].has_reply && trial_highest_term(trial, ALL) == term)
        contract_warn(trial, MINOR_LAST_ENTRY, ONLY(leader),
                      hive_format("the last command was not applied in %.1f s without a fault",
                                  (double)(trial->turned_ms - began_ms) / 1000));
}

/* The witness does not know yet that the new leader's put is committed. If the old leader answers the
 * witness's rejection with another append, in the term that it has just adopted, it replaces that put by its
 * own. The two other peers of the next majority lack the put. They have just taken snapshots, so the repair
 * of their logs must begin right after a snapshot. */
void ending_append_after_reply(struct trial *trial)
{
    int old = trial->leader;
    unsigned stale = move_followers(trial, ALL, 1), majority = ALL & ~stale & ~ONLY(old);
    contract_order(trial, majority, "no-snapshots", NULL);
    contract_order(trial, ONLY(old) | stale, "all-snapshots", NULL);
    contract_require_agreement(trial, 0);
    if (!trial_expect(trial, trial->leader == old, "there was an unplanned election"))
        return;
    trial_connect(trial, ONLY(old), stale, majority);
    move_strand(trial, old, 0, 1);
    move_put_and_kill_leader(trial, majority);
    unsigned witness = move_followers(trial, majority, 1), side = ONLY(old) | stale | witness;
    uint64_t term = trial_highest_term(trial, witness);
    int64_t appends = trial->traffic.senders[old].appends;
    campaign_introduce(trial, old, witness);
    /* A leader that has stepped down, or that waits for an open call, has sent no append to reject. */
    if (trial->traffic.senders[old].appends > appends) {
        TRIAL_AWAIT(trial, !with_role(trial, ONLY(old), HIVE_RAFT_LEADER), SETTLE_MS / 4);
        trial_expect_in_time(trial, trial_highest_term(trial, witness) == term,
                             "there was an unplanned election");
    }
    trial_wait(trial, SETTLE_MS);
    move_cut_off(trial, side);
    clients_require(trial, PUT, 0, side);
}

/* The rival's entry has a later term than the one that replaces it, so a follower that takes only an earlier
 * term for a conflict keeps the entry, and applies it. */
void ending_conflict_of_later_term(struct trial *trial)
{
    int old = trial->leader, rival = first_follower(trial);
    unsigned voters = move_followers(trial, ~ONLY(rival), MAJORITY - 1);
    unsigned witness = ALL & ~voters & ~ONLY(old) & ~ONLY(rival);
    if (!trial->traffic.has_names) /* the rival could not be stopped before its first append */
        return;
    trial_pause(trial, witness);
    trial_connect(trial, ONLY(old), ONLY(rival), witness, voters);
    move_strand(trial, old, 0, 1);
    if (!campaign_run(trial, &(struct campaign){rival, voters, GOAL_SILENCE, .witness = witness}))
        return;
    move_strand(trial, rival, 0, 1);
    campaign_introduce(trial, old, voters);
    campaign_run(trial, &(struct campaign){.candidate = old, .voters = voters});
}
