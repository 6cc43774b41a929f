/* Only a connected majority has to answer. If anything else does not happen, the scenario is not tested, but
 * the program does not fail. */
#include "check/moves.h"

#define SETTLE_ATTEMPTS 3

int move_follower(const struct trial *trial, int steps)
{
    return (trial->leader + steps) % REPLICAS;
}

unsigned move_followers(const struct trial *trial, unsigned replicas, int count)
{
    unsigned chosen = 0;
    for (int steps = 1; steps < REPLICAS && COUNT_OF(chosen) < count; steps++)
        chosen |= ONLY(move_follower(trial, steps)) & replicas & trial->alive;
    return chosen;
}

unsigned move_cut_off(struct trial *trial, unsigned replicas)
{
    trial_connect(trial, replicas, ALL & ~replicas);
    return ALL & ~replicas;
}

void move_duplicate(struct trial *trial, unsigned senders)
{
    if (senders)
        trial_step(trial, "messages of %s arrive several times", trial_names(senders).text);
    else
        trial_step(trial, "messages arrive once");
    trial->traffic.duplicating = senders;
}

void move_deliver_late(struct trial *trial, unsigned senders, unsigned receivers, const char *what)
{
    receivers &= trial->alive & ~senders;
    unsigned kept_from = 0, kept_for = 0;
    for (int from = 0; from < REPLICAS; from++) {
        for (int to = 0; to < REPLICAS; to++) {
            if (senders & ONLY(from) && receivers & ONLY(to) &&
                trial->traffic.senders[from].kept[to].data.size) {
                kept_from |= ONLY(from);
                kept_for |= ONLY(to);
            }
        }
    }
    if (kept_from)
        trial_draw(trial, STEP_LATE, kept_from, kept_for, "%s of %s arrives late", what,
                   trial_names(kept_from).text);
    traffic_deliver(trial, senders, receivers);
}

int move_settle(struct trial *trial, unsigned side)
{
    for (int i = 0; i < SETTLE_ATTEMPTS; i++) {
        clients_require(trial, PUT, 0, side);
        if (!trial->is_leader_known)
            continue;
        clients_await_spread(trial, trial->leader, trial->last_put);
        if (side & ONLY(trial->leader) && !(trial->traffic.broadcasters & side & ~ONLY(trial->leader)))
            return trial->leader;
    }
    trial_expect(trial, false, "the messages did not show a stable leader");
    return trial->leader;
}

/* Returns true if the follower has accepted an append since `put` arrived there. If no message has shown that
 * arrival, the time counts from the client's request. */
static bool has_accepted(const struct trial *trial, int follower, uint64_t put)
{
    const struct trial_request *request = &trial->requests[put];
    int64_t since_us = request->trace.arrived_us[request->to][follower];
    if (!since_us)
        since_us = trial->history.ops[put].invoked_us;
    return trial->traffic.senders[follower].accepted_us[request->to] > since_us;
}

/* Waits until the one follower of a leader in the minority has accepted `put`. A leader may hold the put
 * back, so a follower that neither gets the put nor times out need not reply. */
static void await_partner(struct trial *trial, int leader, int follower, uint64_t put)
{
    TRIAL_AWAIT(trial, has_accepted(trial, follower, put), CHANCE_MS + trial->election_ms);
    bool is_idle = !trial->requests[put].trace.arrived_us[leader][follower] &&
                   !(trial->traffic.broadcasters & ONLY(follower));
    trial_expect_in_time(trial, has_accepted(trial, follower, put) || is_idle,
                         "the follower in the minority accepted no entry");
}

uint64_t move_strand(struct trial *trial, int leader, unsigned key, int count)
{
    trial_step(trial, "r%d gets %d put%s", leader + 1, count, count == 1 ? "" : "s");
    bool was_deposed =
        trial->traffic.has_names && network_replica(trial->network, leader).role != HIVE_RAFT_LEADER;
    uint64_t first = clients_send(trial, PUT, key, leader, 0);
    for (int i = 1; i < count; i++)
        clients_send(trial, PUT, 0, leader, 0);
    /* A leader that waits for replies may hold the put back, but has no reason to refuse the put. */
    bool is_sent = clients_await_spread(trial, leader, first) && trial->traffic.has_values;
    trial_expect_in_time(trial, is_sent || !was_deposed, "the leader was no longer in office at its put");
    trial_expect(trial, is_sent || !trial->requests[first].has_reply,
                 "the leader in the minority took no put");
    unsigned partner = trial->links[leader] & trial->alive & ~ONLY(leader);
    if (partner && !trial->missed)
        await_partner(trial, leader, FIRST_OF(partner), first + (uint64_t)count - 1);
    return first;
}

/* Delays all messages while the put is committed, so that the leader is killed before its followers see the
 * commit. A program may give up on slow replies, so it does not have to answer during the delay. */
void move_put_and_kill_leader(struct trial *trial, unsigned side)
{
    const int64_t delays_ms[] = {trial_patience_ms(20), 10};
    trial->fatal_put = trial->history.count + 1;
    for (size_t i = 0; i < sizeof delays_ms / sizeof *delays_ms && trial->fatal_put; i++) {
        trial_degrade(trial, (struct network_link){.delay_ms = delays_ms[i]});
        clients_try(trial, PUT, 1, side, trial_timer_ms(trial) + 2 * trial->election_ms);
    }
    trial_degrade(trial, (struct network_link){0});
    if (trial_expect(trial, !trial->fatal_put, "no put succeeded while messages were delayed"))
        return;
    /* A late "ok" for one of those puts must not kill the leader now: `side` might lose its majority. */
    trial->fatal_put = 0;
    clients_require(trial, PUT, 1, side);
    trial_kill(trial, ONLY(trial->leader));
}

bool move_challenge(struct trial *trial, int candidate, unsigned voters)
{
    bool has_won = campaign_run(trial, &(struct campaign){candidate, voters, .may_lose = true});
    for (unsigned key = 1; key <= KEYS; key++) {
        if (has_won || trial->missed)
            trial_expect(trial, clients_try(trial, GET, key, ONLY(candidate), trial_patience_ms(CHANCE_MS)),
                         "the candidate was elected, but answered no get");
        else
            clients_send(trial, GET, key, candidate, 0);
    }
    return has_won;
}

bool move_elect(struct trial *trial, int replica, unsigned others)
{
    unsigned side = ONLY(replica) | (ONLY(trial->leader) & others & trial->alive);
    side |= move_followers(trial, others & ~side, MAJORITY - COUNT_OF(side));
    move_cut_off(trial, side);
    clients_require_repair(trial, 0, side);
    return move_settle(trial, side) == replica ||
           campaign_run(trial, &(struct campaign){.candidate = replica, .voters = side & ~ONLY(replica)});
}

void move_read_through(struct trial *trial, int replica)
{
    if (!move_elect(trial, replica, ALL))
        return;
    for (unsigned key = 1; key <= KEYS; key++)
        trial_expect(trial,
                     clients_try(trial, GET, key, ONLY(replica), trial_patience_ms(trial_timer_ms(trial))),
                     "the chosen leader answered no get");
    trial_kill(trial, ONLY(replica));
    trial_connect(trial, ALL);
    clients_require_repair(trial, 0, ALL);
}

void move_heal(struct trial *trial)
{
    bool is_whole = true;
    for (int i = 0; i < REPLICAS; i++)
        is_whole &= trial->links[i] == ALL;
    trial_pause(trial, 0);
    if (!is_whole)
        trial_connect(trial, ALL);
    clients_require(trial, PUT, 0, ALL);
}
