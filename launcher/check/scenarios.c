/* A scenario knows neither the messages nor the timeouts of the program. It directs the replicas by their
 * links and by delivering messages late, as any network may. Only a connected majority has to answer. */
#include "check/scenarios.h"

#include "check/clients.h"
#include "hive/splitmix.h"

#define CHANCE_MS     700 /* for an answer that a correct replica does not give */
#define SETTLE_MS     200
#define TRAFFIC_MS    1000
#define BACKLOG       1000
#define RANDOM_FAULTS 4

const struct rule rule_of_elections = {"5.2", "leader-crash",
                                       "Followers without a leader start an election after a random timeout. "
                                       "Any majority can elect a leader and commit entries."};
const struct rule rule_of_commits = {"5.3", "minority-partition",
                                     "A put is acknowledged only after a majority has stored it. Each "
                                     "replica counts once, however often it replies."};
const struct rule rule_of_reads = {
    "8", "stale-leader",
    "Only the leader answers a get, and only after a majority has confirmed that it still leads."};
const struct rule rule_of_outcomes = {"8", "retry",
                                      "A get returns the value of the last put of its key. A put that is in "
                                      "a log may still be committed, so it must not get a definite error."};
static const struct rule rule_of_new_leaders = {
    "8", "leader-crash",
    "A new leader commits and applies an entry of its own term before it answers a get. Only then does it "
    "know what the old leader has acknowledged."};
static const struct rule rule_of_conflicts = {
    "5.3", "log-repair",
    "A new leader overwrites entries that were not committed. They are neither applied nor acknowledged."};
static const struct rule rule_of_repair = {
    "5.3", "log-repair",
    "After a rejection, the leader sends earlier entries until the logs match, in messages of limited size."};
static const struct rule rule_of_copies = {
    "5.3", "log-repair",
    "A follower deletes entries only if they conflict with new ones, and appends only those that it lacks. A "
    "late or repeated message changes nothing."};
static const struct rule rule_of_logs = {
    "5.4.1", "vote-refused",
    "A replica votes only for a candidate whose log is at least as up to date as its own: by the last term "
    "first, and then by the length."};
static const struct rule rule_of_votes = {
    "5.2", "split-vote",
    "A replica votes for one candidate in a term, and a candidate counts each voter once."};
static const struct rule rule_of_storage = {
    "5, figure 2", "rolling-restart",
    "The term, the vote and the log are stored before a reply is sent, and loaded at a restart."};
static const struct rule rule_of_safety = {
    "5.4", "figure-8",
    "A leader has all committed entries, and all replicas apply the same entry at each index."};

/* The replica `steps` after the leader. */
static int follower(const struct trial *trial, int steps)
{
    return (trial->leader + steps) % REPLICAS;
}

/* Returns the other side. */
static unsigned cut_off(struct trial *trial, unsigned replicas)
{
    trial_connect(trial, replicas, ALL & ~replicas);
    return ALL & ~replicas;
}

static void duplicate(struct trial *trial, unsigned senders)
{
    if (senders)
        trial_step(trial, "messages of %s arrive several times", trial_names(senders).text);
    else
        trial_step(trial, "messages arrive once");
    trial->duplicating = senders;
}

/* The delay keeps the news of the commit from the followers. */
static void put_and_kill_leader(struct trial *trial)
{
    trial_degrade(trial, (struct network_link){.delay_ms = 10});
    trial->fatal_put = trial->history.count + 1;
    clients_require(trial, PUT, 1, ALL);
    trial_degrade(trial, (struct network_link){0});
}

/* A put that can be committed only after a follower has caught up. */
static void require_repair(struct trial *trial, unsigned side)
{
    if (!trial_is_over(trial))
        trial->liveness_rule = &rule_of_repair;
    clients_require(trial, PUT, 2, side);
}

static void no_faults(struct trial *trial)
{
    for (int i = 0; i < 2 * REPLICAS; i++) {
        clients_require(trial, PUT, 1, ALL);
        clients_send(trial, GET, 1, i % REPLICAS, SETTLE_MS);
    }
    clients_mix(trial, ALL, TRAFFIC_MS / 2);
}

static void leader_killed(struct trial *trial)
{
    for (int i = 0; i < REPLICAS - MAJORITY; i++) {
        trial_wait(trial, SETTLE_MS);
        trial_kill(trial, ONLY(trial->leader));
        clients_require(trial, PUT, 2, ALL);
        clients_require_all(trial, GET, ALL);
    }
}

static void deposed_read(struct trial *trial)
{
    int old = trial->leader;
    clients_require(trial, PUT, 1, cut_off(trial, ONLY(old)));
    clients_send(trial, GET, 1, old, trial_patience_ms(CHANCE_MS));
    trial_wait(trial, SETTLE_MS); /* for the recording */
    trial_connect(trial, ALL);
}

static void isolated_write(struct trial *trial)
{
    int old = trial->leader;
    unsigned minority = ONLY(old) | ONLY(follower(trial, 1)), majority = cut_off(trial, minority);
    clients_send(trial, PUT, 1, old, trial_patience_ms(CHANCE_MS));
    clients_require(trial, PUT, 2, majority);
    /* The next commits need the repaired logs of the minority. */
    unsigned side = minority | ONLY(majority & ONLY(trial->leader) ? trial->leader : __builtin_ctz(majority));
    cut_off(trial, side);
    require_repair(trial, side);
    clients_require(trial, PUT, 2, side);
    clients_require_all(trial, GET, side);
    trial_connect(trial, ALL);
}

/* In a star around the stale follower, nobody else can get a majority. */
static void stale_follower(struct trial *trial)
{
    int candidate = follower(trial, 1);
    unsigned star[REPLICAS] = {0};
    clients_require_all(trial, PUT, cut_off(trial, ONLY(candidate)));
    int64_t began_ms = trial->clock_ms;
    clients_await_broadcast(trial, ONLY(candidate));
    int64_t election_ms = trial->clock_ms - began_ms;
    trial_kill(trial, ONLY(trial->leader));
    for (int i = 0, count = 0; i < REPLICAS; i++)
        if (i != candidate && i != trial->leader)
            star[count++] = ONLY(candidate) | ONLY(i);
    trial_connect_groups(trial, star);
    trial_deliver(trial, candidate, ALL);
    clients_try(trial, GET, 1, ONLY(candidate), election_ms + trial_patience_ms(CHANCE_MS));
    trial_connect(trial, ALL);
    clients_require(trial, PUT, 2, ALL);
}

static void late_message(struct trial *trial)
{
    int old = trial->leader;
    clients_await_broadcast(trial, ONLY(old));
    put_and_kill_leader(trial);
    trial_deliver(trial, old, ALL);
    clients_require(trial, PUT, 2, ALL);
}

static void duplicates(struct trial *trial)
{
    duplicate(trial, ALL);
    cut_off(trial, ONLY(trial->leader) | ONLY(follower(trial, 1)));
    clients_send(trial, PUT, 0, trial->leader, trial_patience_ms(CHANCE_MS));
    trial_connect(trial, ALL);
    trial_wait(trial, SETTLE_MS);
    clients_require(trial, PUT, 2, ALL);
    trial_step(trial, "messages overtake each other");
    trial_degrade(trial, (struct network_link){.delay_ms = 15, .jitter_ms = 15});
    clients_mix(trial, ALL, TRAFFIC_MS);
    duplicate(trial, 0);
    trial_degrade(trial, (struct network_link){0});
    clients_require_all(trial, GET, ALL);
    trial_kill(trial, ONLY(trial->leader)); /* shows what a follower has stored */
    clients_require(trial, PUT, 2, ALL);
}

/* Cuts off followers, each alone and with the whole log, and captures their requests for votes. */
static void await_candidates(struct trial *trial, unsigned one, unsigned other)
{
    trial_wait(trial, SETTLE_MS);
    clients_await_broadcast(trial, ONLY(trial->leader));
    trial_connect(trial, ALL & ~one & ~other, one, other);
    clients_await_broadcast(trial, one | other);
}

/* A leader of the pair has the higher term, and overwrites what the others have committed. */
static void duplicate_votes(struct trial *trial)
{
    int candidate = follower(trial, 1);
    unsigned pair = ONLY(candidate) | ONLY(follower(trial, 2));
    await_candidates(trial, ONLY(candidate), 0);
    unsigned majority = cut_off(trial, pair);
    duplicate(trial, pair);
    trial_deliver(trial, candidate, pair);
    clients_require_all(trial, PUT, majority);
    clients_await_broadcast(trial, ONLY(candidate)); /* a heartbeat, or its next election */
    trial_wait(trial, SETTLE_MS);
    duplicate(trial, 0);
    trial_kill(trial, ONLY(trial->leader));
    trial_connect(trial, ALL);
    clients_require(trial, PUT, 2, ALL);
}

/* Two followers with complete logs request votes for the same term, and never reach each other. */
static void two_candidates(struct trial *trial)
{
    int old = trial->leader, one = follower(trial, 1), other = follower(trial, 2);
    unsigned pair = ONLY(one) | ONLY(other), voters = ALL & ~pair & ~ONLY(old);
    await_candidates(trial, ONLY(one), ONLY(other));
    trial->was_disturbed |=
        network_replica(trial->network, one).term != network_replica(trial->network, other).term;
    trial_kill(trial, ONLY(old));
    trial_connect(trial, voters | ONLY(one), voters | ONLY(other));
    trial_deliver(trial, one, voters);
    trial_deliver(trial, other, voters);
    if (clients_try(trial, PUT, 1, pair, 2 * trial_patience_ms(CHANCE_MS)))
        clients_try(trial, GET, 1, pair & ~ONLY(trial->leader), trial_patience_ms(CHANCE_MS));
    trial_connect(trial, ALL);
    clients_require(trial, PUT, 2, ALL);
}

static void backlog(struct trial *trial)
{
    int behind = follower(trial, 1);
    clients_flood(trial, cut_off(trial, ONLY(behind)), BACKLOG);
    unsigned spare = ALL & ~ONLY(behind) & ~ONLY(trial->leader);
    while (__builtin_popcount(spare) > REPLICAS - MAJORITY)
        spare &= spare - 1;
    trial_kill(trial, spare); /* the next commit needs the one that is behind */
    trial_connect(trial, ALL);
    /* A leader that goes back one entry at a time is slow, but correct. */
    if (!clients_try(trial, PUT, 2, ALL, 2 * trial->settings->timeout_ms))
        require_repair(trial, ALL);
}

static void restart(struct trial *trial)
{
    put_and_kill_leader(trial);
    trial_kill(trial, ALL);
    trial_start(trial, ALL);
    clients_require(trial, PUT, 2, ALL);
}

/* Clients use all replicas, before and after `side` has dealt with the fault. */
static void endure(struct trial *trial, unsigned side)
{
    clients_mix(trial, ALL, SETTLE_MS);
    clients_require(trial, PUT, 1, side);
    for (int i = 0; i < REPLICAS; i++)
        clients_send(trial, GET, 1, i, 0);
    clients_mix(trial, ALL, SETTLE_MS);
}

static void random_faults(struct trial *trial)
{
    enum { CUT, CUT_TWO, PAUSE, LOSE, KILL, KINDS };
    uint64_t plan = (uint64_t)trial->settings->seed;
    for (int i = 0; i < RANDOM_FAULTS && !trial_is_over(trial); i++) {
        uint64_t kind = hive_mix_next(&plan) % KINDS;
        int other = follower(trial, 1 + (int)(hive_mix_next(&plan) % (REPLICAS - 1)));
        int victim = hive_mix_next(&plan) % 2 || !(trial->alive & ONLY(other)) ? trial->leader : other;
        if (kind == PAUSE) {
            trial_step(trial, "paused: r%d", victim + 1);
            network_signal(trial->network, victim, SIGSTOP);
            endure(trial, ALL & ~ONLY(victim));
            trial_step(trial, "resumed: r%d", victim + 1);
            network_signal(trial->network, victim, SIGCONT);
        } else if (kind == LOSE) {
            trial_step(trial, "messages overtake each other, and 20%% are lost");
            trial_degrade(trial, (struct network_link){.delay_ms = 15, .jitter_ms = 15, .loss_percent = 20});
            clients_mix(trial, ALL, TRAFFIC_MS);
            trial_degrade(trial, (struct network_link){0});
            trial_connect(trial, ALL);
        } else if (kind == KILL && trial->alive == ALL) {
            trial_kill(trial, ONLY(victim));
            endure(trial, ALL);
            if (trial->settings->keeps_state)
                trial_start(trial, ALL);
        } else {
            bool is_pair = kind == CUT_TWO && trial->alive == ALL;
            endure(trial, cut_off(trial, is_pair ? ONLY(trial->leader) | ONLY(other) : ONLY(victim)));
            trial_connect(trial, ALL);
        }
    }
}

const struct scenario scenarios[] = {
    {"no-faults", "clients use all replicas", no_faults, .rule = &rule_of_reads},
    {"leader-killed", "two leaders are killed in turn", leader_killed, .rule = &rule_of_safety},
    {"deposed-read", "a get at a leader that was replaced", deposed_read, .rule = &rule_of_reads},
    {"isolated-write", "a put at a leader in the minority", isolated_write, .rule = &rule_of_conflicts,
     .is_delicate = true},
    {"stale-follower", "a follower that lacks puts tries to lead", stale_follower, .rule = &rule_of_logs,
     .is_delicate = true},
    {"killed-after-ok", "the leader is killed right after its ok", put_and_kill_leader,
     .rule = &rule_of_new_leaders},
    {"duplicates", "messages are repeated and reordered", duplicates, .rule = &rule_of_copies,
     .is_delicate = true},
    {"late-message", "an old heartbeat arrives after a put", late_message, .rule = &rule_of_copies,
     .is_delicate = true},
    {"duplicate-votes", "votes are repeated in a minority", duplicate_votes, .rule = &rule_of_votes,
     .is_delicate = true},
    {"two-candidates", "two candidates ask the same voters", two_candidates, .rule = &rule_of_votes,
     .is_delicate = true},
    {"backlog", "a follower is up to 1000 puts behind", backlog, .rule = &rule_of_repair},
    {"restart", "all replicas are killed and started again", restart, .rule = &rule_of_storage,
     .needs_state = true},
    {"random", "faults chosen by the seed", random_faults, .rule = &rule_of_safety},
    {0},
};

void scenario_run(const struct scenario *scenario, struct trial *trial)
{
    trial_start(trial, ALL);
    clients_require_all(trial, PUT, ALL); /* so it does not matter what an earlier run has stored */
    scenario->run(trial);
    clients_require_all(trial, GET, ALL);
}
