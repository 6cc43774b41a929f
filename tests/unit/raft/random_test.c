/* A random model test of clusters of three and five. Messages are lost, duplicated and reordered, links are
 * cut, nodes crash with or without their unsynced writes, pause, and have disks that hang. Meanwhile members
 * are added, promoted and removed, disks are lost and replaced, logs are compacted, and leaders transfer
 * their leadership or are reported dead by mistake.
 *
 * After each step, lib/raft_network_checks.c checks the invariants. Between two phases of faults, the cluster
 * must recover.
 *
 * A failure reports its seed: RAFT_SEED=N repeats it. RAFT_ROUNDS=N sets the number of seeds. */
#include "unit/raft/fixture.h"

enum { ROUNDS = 100, PHASES = 4, FAULTS_MS = 12000, ELECT_MS = 2000, RECOVERY_MS = 20000, CLIENT_MS = 15 };

/* Over all rounds, to prove that there were enough faults. */
static struct {
    uint64_t elections, committed, truncations, crashes, reads, steps;
    uint64_t changes, rollbacks, transfers, installs, snapshots, losses;
} total;

/* A server whose disk was lost, and the new one that replaces it; 0: none. */
static struct {
    raft_id old, new;
} lost;
static bool is_lost[RAFT_NETWORK_NODES + 1];

static uint64_t below(uint64_t limit)
{
    return raft_network_random_below(network, limit);
}

static raft_id any_node(void)
{
    raft_id id;
    do
        id = 1 + below(network->node_count);
    while (is_lost[id]);
    return id;
}

/* The leader in two of three cases, as its faults have the most consequences. */
static raft_id victim(void)
{
    return leader() && below(3) ? leader() : any_node();
}

/* ---- members ---- */

static size_t voters_of(raft_id id)
{
    size_t voters = 0;
    for (size_t i = 0; i < members_of(id)->count; i++)
        voters += members_of(id)->members[i].kind == VOTER;
    return voters;
}

/* True if the leader has committed an entry of its term, and no change of members is pending. */
static bool is_settled(raft_id id)
{
    const struct raft_entry *entry = raft_entry_at(node(id)->raft, commit_of(id));
    return entry && entry->term == term_of(id) && members_of(id)->index <= commit_of(id);
}

static void request_change(raft_id id, struct raft_change requested)
{
    raft_network_step(network, id, (struct raft_event){.type = RAFT_EVENT_CHANGE, .change = &requested});
    total.changes += node(id)->status == RAFT_OK;
}

/* A disk is lost, and its server returns with a new id. One at a time, and only if the cluster can bear
 * it. */
static void lose_disk(raft_id at)
{
    raft_id id = any_node();
    if (lost.old || network->node_count == RAFT_NETWORK_NODES || voters_of(at) < 3 || !is_settled(at) ||
        !raft_configuration_find(members_of(at), id))
        return;
    raft_network_trace(network, "the disk of node %d is lost", (int)id);
    if (node(id)->raft)
        crash(id);
    is_lost[id] = true;
    lost.old = id;
    lost.new = raft_network_add_node(network);
    node(lost.new)->clock_ms = (int64_t)below(1000000);
    start(lost.new);
    total.losses++;
}

static void replace_lost(raft_id at)
{
    const struct raft_member *old = raft_configuration_find(members_of(at), lost.old);
    struct raft_change add = {.type = ADD, .member = {.id = lost.new, .kind = below(2) ? JOINING : LEARNER}};
    if (!old && is_settled(at)) {
        lost.old = lost.new = 0;
    } else if (old && !raft_configuration_find(members_of(at), lost.new)) {
        memcpy(add.member.address, old->address, sizeof old->address);
        request_change(at, add);
    }
}

static void administer(void)
{
    raft_id at = leader(), id = any_node();
    struct raft_change requested = {.type = ADD, .member = {.id = id, .kind = JOINING}};
    if (!at || node(at)->paused_until_ms > network->now_ms)
        return;
    if (lost.old) {
        replace_lost(at);
        return;
    }
    snprintf(requested.member.address, sizeof requested.member.address, "node-%d", (int)id);
    switch (below(8)) {
    case 0:
        lose_disk(at);
        return;
    case 1:
        requested.type = REMOVE;
        if (voters_of(at) < 3 || !is_settled(at))
            return;
        break;
    case 2:
        requested.member.kind = LEARNER;
        break;
    case 3:
    case 4:
        break;
    case 5:
        requested.type = PROMOTE;
        break;
    case 6:
        transfer(at, below(2) ? id : 0);
        return;
    default:
        if (node(id)->raft)
            raft_network_leader_gone(network, id, at); /* by mistake */
        return;
    }
    request_change(at, requested);
}

/* ---- faults ---- */

static void crash_or_start(void)
{
    raft_id id = victim();
    for (raft_id down = 1; down <= network->node_count && below(4); down++)
        if (!node(down)->raft && !is_lost[down]) {
            start(down);
            return;
        }
    if (!node(id)->raft)
        return;
    total.crashes++;
    bool was_leader = id == leader();
    raft_network_crash(network, id, below(3) ? below(8) : 0);
    for (raft_id other = 1; other <= network->node_count && was_leader && below(4); other++)
        if (node(other)->raft)
            raft_network_leader_gone(network, other, id);
}

static void take_snapshot(void)
{
    raft_id id = any_node();
    if (!node(id)->raft || node(id)->paused_until_ms > network->now_ms)
        return;
    raft_index index = commit_of(id) - below(3);
    struct raft_snapshot snapshot;
    if (below(5) == 0 && raft_snapshot_at(node(id)->raft, index, &snapshot)) {
        raft_disk_keep_snapshot(&node(id)->disk, &snapshot); /* it crashes before the core is informed */
        raft_network_crash(network, id, below(4));
    } else if (index > below(20)) {
        total.snapshots += raft_network_snapshot(network, id, index, index + 1 - below(20));
    }
}

static void cut_links(void)
{
    raft_id id = victim(), other = any_node();
    uint64_t side;
    switch (below(8)) {
    case 0: /* a partition */
        side = below(1ULL << network->node_count);
        for (id = 1; id <= network->node_count; id++)
            for (other = 1; other < id; other++)
                raft_network_cut(network, id, other, (side >> (id - 1) & 1) != (side >> (other - 1) & 1));
        break;
    case 1:
        network->cut[id][other] = true; /* in one direction */
        break;
    case 2:
        raft_network_cut(network, id, other, true);
        break;
    case 3:
        isolate(id);
        break;
    default:
        heal();
    }
}

static void change_faults(void)
{
    for (uint64_t i = below(4); i > 0; i--)
        administer();
    for (uint64_t i = below(3); i > 0; i--)
        take_snapshot();
    switch (below(7)) {
    case 0:
    case 1:
        crash_or_start();
        break;
    case 2:
    case 3:
        cut_links();
        break;
    case 4:
        node(victim())->paused_until_ms = network->now_ms + (int64_t)below(1000);
        break;
    case 5:
        hold_disk(victim());
        release_disk(any_node());
        release_disk(any_node());
        break;
    default:
        network->drop_per_mille = (unsigned)(below(3) * below(150));
        network->duplicate_per_mille = (unsigned)(below(2) * below(300));
        network->unreachable_per_mille = (unsigned)(below(3) * 500);
        network->delay_max_ms = 1 + (int64_t)below(1U << below(8));
        network->disk_max_ms = 1 + (int64_t)below(1U << below(7));
    }
}

/* ---- clients ---- */

static void send_requests(void)
{
    raft_id id = leader() && below(4) ? leader() : any_node();
    if (!node(id)->raft || node(id)->paused_until_ms > network->now_ms)
        return;
    for (uint64_t i = below(4); i > 0; i--) {
        char text[32];
        snprintf(text, sizeof text, "%d", (int)below(1000000000));
        raft_network_propose(network, id, text);
    }
    if (below(3) == 0)
        request_read(id, network->steps); /* a number that no other read has */
}

/* ---- a run ---- */

static void run_with_faults(void)
{
    for (int64_t end_ms = network->now_ms + FAULTS_MS; network->now_ms < end_ms;) {
        change_faults();
        for (int64_t left = (int64_t)below(60); left >= 0 && network->now_ms < end_ms; left--) {
            send_requests();
            run(1 + (int64_t)below(CLIENT_MS));
        }
    }
}

/* True if all members have the leader's log, committed and durable. */
static bool has_recovered(void)
{
    raft_id at = leader();
    for (size_t i = 0; at && !lost.old && i < members_of(at)->count; i++) {
        raft_id id = members_of(at)->members[i].id;
        if (leader_of(id) != at || last_of(id) != last_of(at) || commit_of(id) != last_of(at) ||
            durable_of(id) != last_of(at) || members_of(id)->index != members_of(at)->index ||
            members_of(at)->members[i].kind == JOINING)
            return false;
    }
    return at && !lost.old;
}

/* Without faults there must soon be a leader, the same log everywhere, and answers to writes and reads. */
static void recover(void)
{
    raft_network_trace(network, "all faults end");
    heal();
    network->drop_per_mille = network->duplicate_per_mille = 0;
    network->delay_max_ms = network->disk_max_ms = 2;
    for (raft_id id = 1; id <= network->node_count; id++) {
        release_disk(id);
        node(id)->paused_until_ms = 0;
        if (!node(id)->raft && !is_lost[id])
            start(id);
    }
    run(ELECT_MS);
    if (!leader())
        raft_network_fail(network, "no leader without faults");
    /* No requests meanwhile: earlier entries must be replicated without later ones. */
    for (int64_t end_ms = network->now_ms + RECOVERY_MS; !has_recovered();) {
        if (network->now_ms > end_ms)
            raft_network_fail(network, "the logs differ without faults");
        if (lost.old && leader())
            administer();
        run(100);
    }
    raft_id at = leader();
    size_t reads = node(at)->read_count;
    raft_index index = propose(at);
    request_read(at, UINT64_MAX);
    run(100);
    if (!index || commit_of(at) < index || node(at)->read_count != reads + 1)
        raft_network_fail(network, "a request was not answered without faults");
}

static void run_seed(size_t nodes, uint64_t seed, int phases)
{
    NETWORK(.nodes = nodes + 2, .founders = nodes, .seed = seed, .read_lease = seed % 4 == 0,
            .batch_entries = 1 + seed % 5, .inflight_appends = 1 + seed % 4, .disk_stall_ms = seed % 3 * 400);
    memset(&lost, 0, sizeof lost);
    memset(is_lost, 0, sizeof is_lost);
    for (raft_id id = 1; id <= network->node_count; id++)
        node(id)->clock_ms = (int64_t)below(1000000);
    raft_network_start_all(network);
    for (int i = 0; i < phases; i++) {
        run_with_faults();
        recover();
    }
    for (raft_id id = 1; id <= network->node_count; id++) {
        total.elections += node(id)->elections_won;
        total.reads += node(id)->read_count;
        total.rollbacks += node(id)->rollbacks;
        total.transfers += node(id)->transfers;
        total.installs += node(id)->installs;
    }
    total.committed += raft_network_committed(network);
    total.truncations += network->truncations;
    total.steps += network->steps;
}

static void run_seeds(size_t nodes)
{
    const char *one = getenv("RAFT_SEED"), *rounds = getenv("RAFT_ROUNDS");
    uint64_t first = one ? strtoull(one, NULL, 10) : 1, count = rounds ? strtoull(rounds, NULL, 10) : ROUNDS;
    memset(&total, 0, sizeof total);
    for (uint64_t seed = first; seed < first + (one ? 1 : count); seed++)
        run_seed(nodes, seed, PHASES);
    if (one || rounds)
        return;
    const struct {
        const char *what;
        uint64_t count, min;
    } counts[] = {
        {"elections", total.elections, 10 * ROUNDS},
        {"entries committed", total.committed, 100 * ROUNDS},
        {"reads", total.reads, 100 * ROUNDS},
        {"truncations", total.truncations, ROUNDS},
        {"crashes", total.crashes, 10 * ROUNDS},
        {"changes of members", total.changes, 5 * ROUNDS},
        {"changes undone", total.rollbacks, ROUNDS / 4},
        {"disks lost", total.losses, ROUNDS},
        {"transfers", total.transfers, ROUNDS},
        {"snapshots", total.snapshots, 10 * ROUNDS},
        {"snapshots installed", total.installs, 5 * ROUNDS},
    };
    for (size_t i = 0; i < COUNT(counts); i++) {
        print_message("# %zu nodes: %d %s\n", nodes, (int)counts[i].count, counts[i].what);
        assert_true(counts[i].count >= counts[i].min);
    }
}

TEST(three_nodes_keep_all_invariants_under_random_faults)
{
    run_seeds(3);
}

TEST(five_nodes_keep_all_invariants_under_random_faults)
{
    run_seeds(5);
}

TEST(the_same_events_give_the_same_updates)
{
    uint64_t digests[3];
    for (uint64_t i = 0; i < 3; i++) {
        run_seed(5, 4711 + i / 2, 1);
        digests[i] = network->digest;
    }
    assert_true(digests[0] == digests[1]);
    assert_true(digests[0] != digests[2]);
}
