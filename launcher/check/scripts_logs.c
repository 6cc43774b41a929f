/* The scripts of the scenarios that test replication and commits. */
#include <inttypes.h>
#include <stdio.h>

#include "check/moves.h"
#include "check/rules.h"
#include "check/scripts.h"
#include "replicas/lab.h"

#define BACKLOG          1000
#define BACKLOG_FIRST    40
#define BACKLOG_MIN      20
#define PUTS_PER_MESSAGE 2
#define REPAIR_MS                                                                                            \
    20000 /* how long the repair of a backlog should take at most, or a timeout if that is longer */
#define LAB_BACKLOG     120 /* the adapter needs over 100 entries to see whether snapshots remove them */
#define SNAPSHOT_ROUNDS 3
#define LAB_FLOODS      4

void script_isolated_write(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned minority = ONLY(old) | ONLY(move_follower(trial, 1)), majority = move_cut_off(trial, minority);
    uint64_t put = move_strand(trial, old, 1, 1);
    clients_await_answer(trial, put);
    contract_await_start(trial, put);
    clients_require(trial, PUT, 2, majority);
    /* The next commits need the repaired logs of the minority. */
    unsigned side = minority | ONLY(majority & ONLY(trial->leader) ? trial->leader : FIRST_OF(majority));
    move_cut_off(trial, side);
    clients_require_repair(trial, 2, side);
    clients_require(trial, PUT, 2, side);
    clients_require_all(trial, GET, side);
}

/* Leaves uncommitted puts in the log of the first leader, has that log repaired two leaders later, and reads
 * from its replica. The third leader begins the repair at the end of its own log, where the first leader has
 * an entry of another term. */
void script_divergent_log(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned majority = move_cut_off(trial, ONLY(old));
    move_strand(trial, old, 1, STRANDED_PUTS);
    clients_require(trial, PUT, 2, majority);
    trial_kill(trial, ONLY(move_settle(trial, majority)));
    move_settle(trial, majority);
    move_read_through(trial, old);
}

void script_misled_follower(struct trial *trial)
{
    int old = move_settle(trial, ALL), follower = move_follower(trial, 1);
    unsigned majority = move_cut_off(trial, ONLY(old) | ONLY(follower));
    uint64_t put = move_strand(trial, old, 1, 1);
    clients_require(trial, PUT, 2, majority);
    trial_expect(trial, !trial->traffic.has_values || trial->requests[put].trace.got[old] & ONLY(follower),
                 "the follower got no entry");
    move_read_through(trial, follower);
}

/* Has the longer log of a former leader repaired, and then lets that replica's vote decide the election of a
 * stale candidate. If old entries stay at the end of the repaired log, the replica takes the candidate for up
 * to date. */
void script_repaired_voter(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned majority = move_cut_off(trial, ONLY(old));
    move_strand(trial, old, 0, STRANDED_PUTS);
    move_settle(trial, majority);
    unsigned stale = move_followers(trial, majority, 2);
    int candidate = FIRST_OF(stale);
    uint64_t next_term = trial_highest_term(trial, majority) + 1;
    clients_require_repair(trial, 1, move_cut_off(trial, stale));
    move_challenge(trial, candidate, (stale & ~ONLY(candidate)) | ONLY(old));
    if (!trial->traffic.has_pre_votes) /* with them, the candidate never asks for real votes */
        campaign_expect_votes(trial, candidate, stale & ~ONLY(candidate), next_term);
}

static void fail_calls(struct trial *trial, int replica)
{
    trial_step(trial, "the open calls of r%d return false", replica + 1);
    contract_order(trial, ONLY(replica), "fail-calls", NULL);
}

/* Replaces a leader that has an uncommitted entry, and kills its successor. Then the old leader's append
 * arrives late or, with `fails_calls`, its lost calls fail. A lab's leader has the new term and its old log
 * by then, so it overwrites the successor's put if it sends another append without testing its role. */
static void depose(struct trial *trial, bool fails_calls)
{
    int old = move_settle(trial, ALL);
    unsigned majority = move_cut_off(trial, ONLY(old));
    traffic_capture(trial, ONLY(old), CAPTURE_NEWEST_PUT);
    traffic_capture(trial, majority, CAPTURE_ELECTION);
    uint64_t put = move_strand(trial, old, 0, 1);
    trial_expect(trial, clients_await_spread(trial, old, put), "the old leader sent no entry");
    uint64_t term = trial->traffic.senders[old].append_term;
    traffic_keep(trial, ONLY(old));
    move_put_and_kill_leader(trial, majority);
    if (trial->settings->is_lab) { /* this deposes the old leader, and answers none of its calls */
        traffic_keep(trial, ONLY(trial->leader));
        move_deliver_late(trial, ONLY(trial->leader), ONLY(old), "a vote request");
        TRIAL_AWAIT(trial, network_replica(trial->network, old).role != HIVE_RAFT_LEADER, SETTLE_MS);
    }
    bool is_deposed = network_replica(trial->network, old).role != HIVE_RAFT_LEADER;
    trial_expect(trial, is_deposed || !fails_calls, "the old leader did not step down");
    if (fails_calls)
        fail_calls(trial, old);
    else
        move_deliver_late(trial, ONLY(old), ALL, "an append");
    campaign_introduce(trial, old, majority & trial->alive);
    clients_try(trial, GET, 1, ONLY(old), trial_patience_ms(CHANCE_MS));
    /* An append in a term that the old leader has not won does no harm if a follower has timed out first. */
    if (trial->settings->is_lab)
        trial_expect_in_time(trial, trial->traffic.senders[old].append_term == term,
                             "the old leader sent an append in a later term, but no entry was lost");
}

void script_deposed_append(struct trial *trial)
{
    depose(trial, false);
    if (trial->settings->is_lab) {
        move_heal(trial);
        depose(trial, true);
    }
}

/* Returns true if a lab's peer reports that it no longer leads. The roles of other programs are guesses. */
static bool has_stepped_down(const struct trial *trial, int leader)
{
    return trial->settings->is_lab && network_replica(trial->network, leader).role != HIVE_RAFT_LEADER;
}

/* Marks the scenario as not tested if a lab's leader has stepped down, and names the cause. */
static void expect_in_office(struct trial *trial, int leader)
{
    trial_expect(trial, !(trial->contract.resigned & ONLY(leader)),
                 "the leader stepped down while it had no majority");
    trial_expect_in_time(trial, !has_stepped_down(trial, leader), "there was an unplanned election");
}

/* Cuts the links from the followers to the leader, sends it a put, and keeps a reply of each follower. */
static void hold_replies(struct trial *trial, int leader, unsigned followers)
{
    trial_step(trial, "replies to r%d are held back", leader + 1);
    trial_set_links(trial, followers, followers);
    traffic_capture(trial, followers, CAPTURE_NO_ELECTION);
    clients_send(trial, PUT, 0, leader, 0); /* heartbeats may get no replies */
    TRIAL_AWAIT(trial,
                traffic_has_captured(trial, followers, ONLY(leader)) || has_stepped_down(trial, leader),
                trial_timer_ms(trial));
    if (!traffic_has_captured(trial, followers, ONLY(leader))) {
        expect_in_office(trial, leader);
        trial_expect(trial, false, "a follower did not reply");
    }
    traffic_keep(trial, followers);
}

/* Makes a call from a lab's leader to each follower fail while that leader still leads, and requires that the
 * peers agree afterwards. */
static void lose_replies(struct trial *trial)
{
    int leader = move_settle(trial, ALL);
    hold_replies(trial, leader, ALL & ~ONLY(leader));
    trial_connect(trial, ALL);
    fail_calls(trial, leader);
    contract_require_agreement(trial, 0);
}

void script_duplicates(struct trial *trial)
{
    if (trial->settings->is_lab)
        lose_replies(trial);
    int leader = move_settle(trial, ALL), follower = move_follower(trial, 1);
    move_duplicate(trial, ALL);
    move_cut_off(trial, ONLY(leader) | ONLY(follower));
    clients_await_answer(trial, move_strand(trial, leader, 0, 1));
    trial_expect(trial, trial->traffic.senders[follower].copies > 0, "the follower did not reply");
    trial_connect(trial, ALL);
    trial_wait(trial, SETTLE_MS);
    clients_require(trial, PUT, 2, ALL);
    trial_step(trial, "messages overtake each other");
    trial_degrade(trial, (struct network_link){.delay_ms = 15, .jitter_ms = 15});
    clients_mix(trial, ALL, TRAFFIC_MS);
    move_duplicate(trial, 0);
    trial_degrade(trial, (struct network_link){0});
    clients_require_all(trial, GET, ALL);
    trial_kill(trial, ONLY(trial->leader)); /* the next leader shows what a follower has stored */
}

/* Returns true if the replica `old` still leads in the term of its kept messages. If it was elected again
 * since, the followers reject these messages by their term alone. */
static bool leads_in_kept_term(const struct trial *trial, int old)
{
    const struct sender *sender = &trial->traffic.senders[old];
    for (int to = 0; to < REPLICAS; to++) {
        const struct captured *kept = &sender->kept[to];
        if (kept->data.size && kept->clue.term && kept->clue.term < sender->highest_term)
            return false;
    }
    return trial->leader == old;
}

/* Delivers the kept messages of the killed leader `old`, and returns true if all followers have replied
 * before any election. Programs other than a lab may ignore such messages, so it also counts if none has
 * replied. */
static bool deliver_before_election(struct trial *trial, int old, const char *what)
{
    const struct traffic *traffic = &trial->traffic;
    unsigned followers = trial->alive;
    uint64_t term = trial_highest_term(trial, followers);
    bool is_too_late = traffic->broadcasters & followers;
    traffic_mark(trial);
    traffic_capture(trial, followers, CAPTURE_NO_ELECTION);
    move_deliver_late(trial, ONLY(old), followers, what);
    TRIAL_AWAIT(trial, traffic_answered(trial, old) == followers || traffic->broadcasters & followers,
                CHANCE_MS + trial->election_ms);
    unsigned in_time = traffic_answered(trial, old) & ~traffic->broadcasters;
    if (in_time || trial->settings->is_lab)
        return in_time == followers && trial_highest_term(trial, followers) == term;
    if (!traffic->has_names) /* an unused field can make the next leader's appends look like rejections */
        return !is_too_late;
    /* A follower that has timed out first sends its rejection after its vote requests. */
    trial_wait(trial, trial_patience_ms(SETTLE_MS));
    for (; followers; followers &= followers - 1)
        is_too_late |= traffic->senders[FIRST_OF(followers)].captured[old].clue.kind == HIVE_MESSAGE_NO;
    return !is_too_late;
}

static bool has_open_appends(const struct trial *trial)
{
    for (unsigned rest = trial->alive; rest; rest &= rest - 1)
        if (trial->traffic.senders[FIRST_OF(rest)].open_appends > 0)
            return true;
    return false;
}

/* Commits a put, kills the leader `old`, delivers its kept messages late, and reads all keys. `what` names
 * these messages. */
static void deliver_after_put(struct trial *trial, int old, const char *what)
{
    move_put_and_kill_leader(trial, ALL);
    trial_expect(trial, leads_in_kept_term(trial, old), "there was an unplanned election");
    if (trial->settings->is_lab) /* its handlers run in any order, so a late message could overtake the put */
        TRIAL_AWAIT(trial, !has_open_appends(trial), CHANCE_MS);
    trial_expect_in_time(trial, deliver_before_election(trial, old, what),
                         "a follower did not take the late message before the next election");
    clients_require(trial, PUT, 0, ALL);
    clients_require_all(trial, GET, ALL);
}

/* Returns true if the kept messages of the leader seem to be the same heartbeat for all followers. A follower
 * that lags gets an older append instead, and an append with an open put is no heartbeat either. */
static bool has_kept_heartbeats(const struct trial *trial, int leader)
{
    const struct captured *kept = trial->traffic.senders[leader].kept;
    const struct captured *first = &kept[(leader + 1) % REPLICAS];
    for (int to = 0; to < REPLICAS; to++) {
        bool is_same =
            kept[to].clue.next_index == first->clue.next_index && kept[to].newest_put == first->newest_put;
        if (to != leader && (!is_same || kept[to].clue.is_election))
            return false;
    }
    return !first->newest_put || clients_is_done(trial, first->newest_put);
}

/* Keeps a heartbeat of the leader for each follower, once all followers have caught up. Some leaders
 * update a follower only with the next put, so their heartbeats may still differ after the wait. */
static void keep_heartbeats(struct trial *trial, int leader)
{
    int64_t until_ms = trial->clock_ms + trial_patience_ms(trial_timer_ms(trial));
    do
        trial_expect(trial, clients_await_broadcast(trial, ONLY(leader), CAPTURE_LAST),
                     "the leader sent no heartbeat");
    while (!has_kept_heartbeats(trial, leader) && !trial->missed && trial->clock_ms < until_ms);
}

void script_late_message(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    keep_heartbeats(trial, old);
    deliver_after_put(trial, old, "a heartbeat");
    old = move_settle(trial, ALL);
    traffic_capture(trial, ONLY(old), CAPTURE_NEWEST_PUT);
    clients_require(trial, PUT, 2, ALL);
    clients_await_spread(trial, old, trial->last_put);
    trial_expect(trial, traffic_has_captured(trial, ONLY(old), trial->alive), "the leader sent no entry");
    traffic_keep(trial, ONLY(old));
    clients_require(trial, PUT, 2, ALL); /* a second append of the old entry would undo this put */
    deliver_after_put(trial, old, "an append");
}

/* Holds back replies of the followers, and delivers them after the leader, now cut off, has got a put and a
 * get. The replies are of the leader's term, but older than the requests that they seem to confirm. */
void script_slow_replies(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned followers = ALL & ~ONLY(old);
    hold_replies(trial, old, followers);
    trial_expect(trial, !(trial->traffic.broadcasters & followers), "there was an unplanned election");
    move_cut_off(trial, ONLY(old));
    uint64_t put = move_strand(trial, old, 0, 1);
    trial->requests[put].rule = &rule_of_slow_replies;
    contract_order(trial, ONLY(old), "all-snapshots", NULL); /* a snapshot must not commit the next entry */
    move_deliver_late(trial, followers, ONLY(old), "a reply");
    clients_require(trial, PUT, 1, followers);
    uint64_t get = clients_send(trial, GET, 1, old, SETTLE_MS);
    move_deliver_late(trial, followers, ONLY(old), "a reply");
    clients_await_answer(trial, get);
}

/* Keeps a follower's reply, and delivers it when the same replica leads again two terms later. The reply
 * confirms indexes at which that leader now has other entries. */
void script_late_replies(struct trial *trial)
{
    int old = move_settle(trial, ALL), follower = move_follower(trial, 1);
    unsigned majority = move_cut_off(trial, ONLY(old) | ONLY(follower));
    int64_t before = trial->acknowledged;
    traffic_capture(trial, ONLY(follower), CAPTURE_NO_ELECTION);
    uint64_t last = move_strand(trial, old, 0, STRANDED_PUTS) + STRANDED_PUTS - 1;
    clients_await_spread(trial, old, last);
    trial_wait(trial, trial_patience_ms(SETTLE_MS));
    trial_expect(trial, traffic_has_captured(trial, ONLY(follower), ONLY(old)), "the follower did not reply");
    traffic_keep(trial, ONLY(follower));
    if (trial->settings->is_lab) /* a call returns once, so a copy of a reply would have no effect */
        hold_replies(trial, old, ONLY(follower));
    trial_expect_in_time(trial, trial->traffic.senders[follower].kept[old].may_accept,
                         "the follower's reply confirmed no entries");
    trial_kill(trial, ONLY(follower));
    move_settle(trial, majority);
    if (!move_elect(trial, old, majority))
        return;
    trial_expect(trial, trial->acknowledged - before < STRANDED_PUTS, "the log outgrew the old reply");
    unsigned partner = move_followers(trial, trial->links[old], 1);
    move_cut_off(trial, ONLY(old) | partner);
    uint64_t put = move_strand(trial, old, 0, 1); /* alone, so that it gets a reply of its own */
    expect_in_office(trial, old);
    move_strand(trial, old, 0, STRANDED_PUTS - 1);
    for (uint64_t number = put; number < put + STRANDED_PUTS; number++)
        trial->requests[number].rule = &rule_of_old_replies;
    expect_in_office(trial, old);
    traffic_mark(trial);
    move_deliver_late(trial, ONLY(follower), ONLY(old), "a reply");
    campaign_await_replies(trial, ONLY(old), FIRST_OF(partner), CHANCE_MS + trial->election_ms);
    trial_expect_in_time(trial, !(trial->traffic.broadcasters & partner), "there was an unplanned election");
    clients_await_answer(trial, put);
}

/* Stages figure 8 of the Raft paper, in which an entry of an old term reaches a majority and is overwritten
 * all the same. The first leader is S1 of the figure, and the rival is S5. If S1 sends an entry of its new
 * term together with the old one, the voters refuse the rival, as in part (e). */
void script_figure_8(struct trial *trial)
{
    int old = move_settle(trial, ALL), rival = move_follower(trial, 1);
    unsigned voters = move_followers(trial, ~ONLY(rival), MAJORITY - 1);
    unsigned witness = ALL & ~voters & ~ONLY(old) & ~ONLY(rival);
    trial_pause(trial, witness);
    trial_connect(trial, ONLY(old), ONLY(rival), witness, voters);
    uint64_t put = move_strand(trial, old, 1, 1);
    if (!campaign_run(trial, &(struct campaign){rival, voters, GOAL_SILENCE, .witness = witness}))
        return;
    trial_pause(trial, 0);
    trial_kill(trial, witness);
    if (trial->traffic.has_names) /* otherwise, a put has already shown that the rival leads */
        move_strand(trial, rival, 2, 1);
    campaign_introduce(trial, old, voters);
    if (!campaign_run(trial, &(struct campaign){old, voters, GOAL_SPREAD, .put = put}))
        return;
    TRIAL_AWAIT(trial, clients_is_done(trial, put), SETTLE_MS);
    campaign_introduce(trial, rival, voters);
    if (move_challenge(trial, rival, voters))
        move_read_through(trial, old);
}

/* What was measured while a follower caught up. */
struct catch_up {
    /* The puts that the follower lacked, the messages that it got, and the time until the next commit. */
    int64_t puts, messages, ms;
    /* How long the other replicas took to acknowledge those puts. */
    int64_t flood_ms;
};

/* Lets a follower miss up to `count` puts, and then requires a commit that needs this follower. The follower
 * returns with a higher term, unless it uses pre-votes, so a new leader has to find the end of its log. */
static struct catch_up leave_behind(struct trial *trial, int count)
{
    move_settle(trial, ALL);
    int behind = move_follower(trial, 1);
    const struct sender *follower = &trial->traffic.senders[behind];
    int64_t acknowledged = trial->acknowledged, broadcasts = follower->broadcasts;
    unsigned others = move_cut_off(trial, ONLY(behind));
    int64_t cut_ms = trial->turned_ms;
    clients_flood(trial, others, count);
    int64_t puts = trial->acknowledged - acknowledged, flood_ms = trial->turned_ms - cut_ms;
    TRIAL_AWAIT(trial, follower->broadcasts > broadcasts, 2 * trial->election_ms);
    move_cut_off(trial, move_followers(trial, others, REPLICAS - MAJORITY));
    int64_t received = follower->received, began_ms = trial->turned_ms;
    clients_require_repair(trial, 2, trial->links[behind]);
    struct catch_up result = {puts, follower->received - received, trial->turned_ms - began_ms, flood_ms};
    trial_connect(trial, ALL);
    return result;
}

/* Returns how many puts a follower can catch up with in `ms`, judging by an earlier repair. Elections take
 * most of the time of a short repair, so its pace counts only if it has needed a message for every few
 * puts. */
static int64_t size_backlog(struct catch_up last, int64_t ms)
{
    if (last.messages * PUTS_PER_MESSAGE < last.puts || last.puts * ms >= BACKLOG * last.ms)
        return BACKLOG;
    return last.puts * ms / last.ms;
}

/* The paper allows a leader to repair one entry for each heartbeat, and its messages need not show that it
 * advances. So the backlog begins small, and grows only as far as the program's pace allows. */
void script_backlog(struct trial *trial)
{
    int64_t repair_ms = trial->settings->timeout_ms > REPAIR_MS ? trial->settings->timeout_ms : REPAIR_MS;
    for (int64_t count = BACKLOG_FIRST; !trial_is_over(trial);) {
        struct catch_up last = leave_behind(trial, (int)count);
        trial_expect(trial, count > BACKLOG_FIRST || last.puts >= BACKLOG_MIN,
                     "too few puts were acknowledged");
        if (trial_is_over(trial) || last.puts >= BACKLOG)
            break;
        if (last.puts < count) {
            snprintf(trial->slowness, sizeof trial->slowness,
                     "only %.1f puts a second were acknowledged (%" PRId64
                     " in %.1f s), so a backlog of %d was not tested",
                     1000.0 * (double)last.puts / (double)last.flood_ms, last.puts,
                     (double)last.flood_ms / 1000, BACKLOG);
            break;
        }
        count = size_backlog(last, repair_ms);
        if (count < BACKLOG && count < 2 * last.puts) {
            snprintf(
                trial->slowness, sizeof trial->slowness,
                "a follower caught up with only %.1f puts a second (%" PRId64 " in %.1f s), so a backlog of "
                "%d was not tested. A longer --timeout allows a longer backlog",
                1000.0 * (double)last.puts / (double)last.ms, last.puts, (double)last.ms / 1000, BACKLOG);
            break;
        }
    }
    for (int i = 0; i < LAB_FLOODS && trial->settings->is_lab && trial->acknowledged < LAB_BACKLOG; i++)
        clients_flood(trial, ALL, LAB_BACKLOG - (int)trial->acknowledged);
}

static void await_followers(struct trial *trial)
{
    uint64_t index = network_replica(trial->network, trial->leader).applied;
    TRIAL_AWAIT(trial, !contract_lagging(trial, index), trial_timer_ms(trial));
}

/* Commits puts until a lab's leader is just past a snapshot. */
static void pass_snapshot(struct trial *trial)
{
    for (int i = 0; i < LAB_SNAPSHOT_ENTRIES && !trial_is_over(trial); i++)
        if (network_replica(trial->network, trial->leader).applied % LAB_SNAPSHOT_ENTRIES > 2)
            clients_require(trial, PUT, 2, ALL);
}

/* Keeps a lab from taking snapshots until its next restart, since a snapshot would save the log, too. A
 * follower takes a snapshot later than its leader, so this waits until all have applied a further put. */
static void suspend_snapshots(struct trial *trial)
{
    contract_order(trial, ALL, "no-snapshots", NULL);
    contract_require_agreement(trial, 0);
}

/* Commits a put on three replicas, kills all five, and restarts first a majority in which only one replica,
 * the witness, has got the put. Then reads all keys. The witness is the old leader if `is_leader`, and
 * otherwise a follower. */
static void restart_with_witness(struct trial *trial, bool is_leader)
{
    suspend_snapshots(trial);
    move_settle(trial, ALL);
    unsigned stale = move_followers(trial, ALL, REPLICAS - MAJORITY), majority = move_cut_off(trial, stale);
    move_put_and_kill_leader(trial, majority);
    unsigned witness = is_leader ? ONLY(trial->leader) : move_followers(trial, majority, 1);
    trial_kill(trial, ALL);
    trial_start(trial, stale | witness);
    move_heal(trial);
    clients_require_all(trial, GET, ALL);
    trial_start(trial, ALL);
}

static void write_past_snapshot(struct trial *trial)
{
    clients_flood(trial, ALL, LAB_SNAPSHOT_ENTRIES);
    pass_snapshot(trial);
}

/* Tests a lab's snapshots across restarts. Two followers need a snapshot that their leader has loaded at a
 * restart. They restart with it at once, and later get an older snapshot. Returns false if an election has
 * made the late snapshot harmless. */
static bool restart_with_snapshots(struct trial *trial)
{
    move_settle(trial, ALL);
    unsigned stale = move_followers(trial, ALL, REPLICAS - MAJORITY);
    trial_kill(trial, stale);
    write_past_snapshot(trial);
    trial_kill(trial, ALL);
    trial_start(trial, ALL & ~stale);
    int leader = move_settle(trial, ALL);
    uint64_t term = trial_highest_term(trial, ONLY(leader));
    traffic_capture(trial, ONLY(leader), CAPTURE_SNAPSHOT);
    trial_start(trial, stale);
    await_followers(trial);
    traffic_keep(trial, ONLY(leader));
    trial_kill(trial, stale);
    trial_start(trial, stale);
    contract_require_agreement(trial, 0);
    write_past_snapshot(trial);
    await_followers(trial);
    move_deliver_late(trial, ONLY(leader), stale, "a snapshot");
    bool has_snapshot = trial->traffic.senders[leader].kept[FIRST_OF(stale)].data.size > 0;
    bool is_outdated = has_snapshot && trial_highest_term(trial, stale) != term;
    contract_require_agreement(trial, 0);
    trial_kill(trial, ALL);
    trial_start(trial, stale);
    move_deliver_late(trial, ONLY(leader), stale, "a snapshot"); /* before a leader names its commit index */
    trial_start(trial, ALL);
    contract_require_agreement(trial, 0);
    return !is_outdated;
}

void script_restart(struct trial *trial)
{
    restart_with_witness(trial, false);
    restart_with_witness(trial, true);
    bool is_tested = !trial->settings->is_lab;
    for (int i = 0; i < SNAPSHOT_ROUNDS && !is_tested && !trial_is_over(trial); i++)
        is_tested = restart_with_snapshots(trial);
    trial_expect(trial, is_tested, "elections made the late snapshots harmless");
}

void script_restarted_log(struct trial *trial)
{
    int old = move_settle(trial, ALL);
    unsigned majority = move_cut_off(trial, ONLY(old));
    move_strand(trial, old, 1, 1);
    clients_require(trial, PUT, 2, majority);
    trial_kill(trial, ONLY(old));
    trial_start(trial, ONLY(old));
    /* A faulty program may apply its log in a thread, which needs time before the log is repaired. */
    trial_wait(trial, trial_patience_ms(SETTLE_MS));
    move_read_through(trial, old);
}
