/* Each run uses different kinds of faults, since faults can hide each other: a cluster that is always
 * partitioned never installs a snapshot. The target of a fault is chosen when it starts, with random numbers
 * from the schedule. So leaving out other faults changes as little as possible. */
#include "sim/faults.h"

#include "hive/memory.h"
#include "sim/members.h"
#include "sim/network.h"
#include "sim/trace.h"

#define HEALED_DELAY_US (2 * MS)

/* X(name, weight, longest duration in ms) */
#define FAULTS(X)                                                                                            \
    X(crash, 12, 4000)                                                                                       \
    X(stop, 6, 4000)                                                                                         \
    X(power_loss, 8, 4000)                                                                                   \
    X(crash_in_disk, 10, 2000)                                                                               \
    X(all_lose_power, 2, 1000)                                                                               \
    X(wipe, 4, 1000)                                                                                         \
    X(pause, 8, 3000)                                                                                        \
    X(stall_disk, 5, 3000)                                                                                   \
    X(slow_disk, 4, 5000)                                                                                    \
    X(fail_disk, 4, 0)                                                                                       \
    X(clock, 4, 0)                                                                                           \
    X(split, 6, 5000)                                                                                        \
    X(isolate, 6, 5000)                                                                                      \
    X(one_way, 5, 5000)                                                                                      \
    X(cut_link, 6, 5000)                                                                                     \
    X(bad_network, 5, 4000)                                                                                  \
    X(add, 6, 0)                                                                                             \
    X(remove, 5, 0)                                                                                          \
    X(promote, 3, 0)                                                                                         \
    X(transfer, 5, 0)                                                                                        \
    X(snapshot, 4, 0)                                                                                        \
    X(time_out, 6, 0)                                                                                        \
    X(leader_gone, 2, 0)

struct fault;
typedef void fault_begin(struct world *world, struct fault *fault);
typedef void fault_end(struct world *world, struct fault *fault);

#define X(name, weight, duration_ms) static fault_begin begin_##name;
FAULTS(X)
#undef X

static const struct {
    const char *name;
    unsigned weight;
    int64_t duration_ms;
    fault_begin *begin;
} kinds[] = {
#define X(name, weight, duration_ms) {#name, weight, duration_ms, begin_##name},
    FAULTS(X)
#undef X
};
#define KINDS (sizeof kinds / sizeof kinds[0])

struct fault {
    size_t number, kind;
    int64_t at_us, duration_us;
    uint64_t draw[3];
    /* NULL: it is not active, or needs no end. */
    fault_end *end;
    /* The node that it affects; 0: none. */
    unsigned node;
    /* The links that it cuts: bit `to` of [from]. */
    uint16_t cut[SIM_NODES + 1];
};

struct faults {
    size_t count;
    struct fault faults[SIM_MAX_FAULTS];
};

size_t sim_faults_count(const struct faults *faults)
{
    return faults->count;
}

/* ---- targets ---- */

static bool is_up(const struct node *node)
{
    return node->state == NODE_UP && !node->is_paused;
}

static bool is_used(const struct node *node)
{
    return node->state != NODE_ABSENT && node->id;
}

/* A queen that is stopping has no other faults, except a crash by a fault of its disk or of all nodes. */
static bool may_fail(const struct node *node)
{
    return node != node->world->stopping;
}

/* One time in four the leader, otherwise any node that fits. NULL: there is none. */
static struct node *choose_node(struct world *world, struct fault *fault,
                                bool (*fits)(const struct node *node))
{
    struct node *leader = world_leader(world);
    struct node *found =
        (fault->draw[0] & 3) == 0 && leader && may_fail(leader) && fits(leader) ? leader : NULL;
    unsigned first = (unsigned)((fault->draw[0] >> 8) % SIM_NODES);
    for (unsigned i = 0; i < SIM_NODES && !found; i++) {
        struct node *node = &world->nodes[(first + i) % SIM_NODES + 1];
        if (may_fail(node) && fits(node))
            found = node;
    }
    fault->node = found ? found->number : 0;
    trace_fault(world, fault->number, "%s%s%s", kinds[fault->kind].name, found ? " " : "",
                found ? found->address : "");
    return found;
}

/* ---- processes and disks ---- */

static void restart(struct world *world, unsigned number, uint64_t process, void *argument)
{
    (void)argument;
    struct node *node = &world->nodes[number];
    if (node->state == NODE_DOWN && node->process == process && !node->stays_down)
        node_start(node);
}

static void restart_after(struct node *node, int64_t delay_us)
{
    struct sim_event event = {
        .at_us = node->world->now_us + delay_us,
        .run = restart,
        .number = node->process,
        .node = node->number,
    };
    sim_events_add(&node->world->events, &event);
}

void sim_faults_crashed(struct node *node, enum crash_kind kind)
{
    struct world *world = node->world;
    node_crash(node, kind);
    restart_after(node, sim_random_skewed(&world->node_random, 1 * MS, (world->is_healed ? 100 : 2000) * MS));
}

static void begin_crash(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    node_crash(node, CRASH_PROCESS);
    restart_after(node, fault->duration_us);
}

static void begin_stop(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (node && node_stop(node))
        restart_after(node, fault->duration_us);
}

static void begin_power_loss(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    node_crash(node, CRASH_POWER);
    restart_after(node, fault->duration_us);
}

static void begin_all_lose_power(struct world *world, struct fault *fault)
{
    trace_fault(world, fault->number, "all_lose_power");
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        if (world->nodes[i].state != NODE_UP)
            continue;
        node_crash(&world->nodes[i], CRASH_POWER);
        restart_after(&world->nodes[i], (int64_t)(fault->draw[0] >> i) % fault->duration_us + 1);
    }
}

/* Crashes in the middle of one of the next disk operations. If the node is down, this happens when it
 * starts. */
static void begin_crash_in_disk(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_used);
    if (!node)
        return;
    node->disk_crash = fault->draw[1] & 1 ? CRASH_POWER : CRASH_PROCESS;
    if (node->state == NODE_UP && (fault->draw[1] & 6) == 0) { /* then it happens during recovery */
        node_crash(node, CRASH_POWER);
        restart_after(node, fault->duration_us);
    }
    sim_disk_crash_after(node->disk, 1 + fault->draw[2] % 12);
}

static void begin_fail_disk(struct world *world, struct fault *fault)
{
    static const int errors[] = {-5 /* EIO */, -28 /* ENOSPC */};
    struct node *node = choose_node(world, fault, is_used);
    if (node)
        sim_disk_fail_after(node->disk, 1 + fault->draw[2] % 12, errors[fault->draw[1] & 1]);
}

static bool can_be_wiped(const struct node *node)
{
    return is_used(node) && node->world->bootstrap.count > 0 && members_can_lose(node->world, node->id);
}

static void begin_wipe(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, can_be_wiped);
    if (!node)
        return;
    node_crash(node, CRASH_POWER);
    node_wipe(node);
    node->wants_to_join = true;
    node->is_learner = false;
    restart_after(node, fault->duration_us);
}

static void end_suspension(struct world *world, struct fault *fault)
{
    struct node *node = &world->nodes[fault->node];
    if (!node->is_paused)
        return; /* it has crashed */
    node->clock.asleep_us += world->now_us - node->clock.world_us;
    node->clock.world_us = world->now_us;
    node_pause(node, false);
}

static void end_pause(struct world *world, struct fault *fault)
{
    node_pause(&world->nodes[fault->node], false);
}

static void begin_pause(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    world->coverage.counts[COVER_PAUSES]++;
    node_pause(node, true);
    fault->end = end_pause;
    if (fault->draw[1] & 1 || fault->duration_us < 20 * MS)
        return;
    /* Its clock stands still meanwhile, as if the machine were suspended. */
    sim_clock_set_rate(&node->clock, world->now_us, node->clock.rate_ppm);
    fault->end = end_suspension;
}

static void begin_stall_disk(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    world->coverage.counts[COVER_STALLS]++;
    node->stalled_until_us = world->now_us + fault->duration_us;
}

static void end_slow_disk(struct world *world, struct fault *fault)
{
    world->nodes[fault->node].slow_factor = 1;
}

static void begin_slow_disk(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    node->slow_factor = 2 + (int64_t)(fault->draw[1] % 40);
    fault->end = end_slow_disk;
}

static void begin_clock(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    int64_t max_ppm = (int64_t)world->config.drift_per_mille * 1000;
    if (!node)
        return;
    sim_clock_set_rate(&node->clock, world->now_us,
                       1000000 - max_ppm + (int64_t)(fault->draw[1] % (uint64_t)(2 * max_ppm + 1)));
    loop_enter(node);
    loop_continue(node);
}

/* ---- the network ---- */

static void end_cut(struct world *world, struct fault *fault)
{
    trace_fault(world, fault->number, "ends");
    for (unsigned from = 1; from <= SIM_NODES; from++) {
        for (unsigned to = 1; to <= SIM_NODES; to++)
            world->cut[from][to] -= (fault->cut[from] >> to) & 1;
    }
}

static void cut(struct world *world, struct fault *fault, unsigned from, unsigned to)
{
    if (from == to || (fault->cut[from] >> to & 1))
        return;
    fault->cut[from] |= (uint16_t)(1u << to);
    world->cut[from][to]++;
    fault->end = end_cut;
}

static void begin_split(struct world *world, struct fault *fault)
{
    trace_fault(world, fault->number, "split %03x", (unsigned)fault->draw[1] & 0x3fe);
    world->coverage.counts[COVER_PARTITIONS]++;
    for (unsigned from = 1; from <= SIM_NODES; from++) {
        for (unsigned to = 1; to <= SIM_NODES; to++) {
            if (((fault->draw[1] >> from) ^ (fault->draw[1] >> to)) & 1)
                cut(world, fault, from, to);
        }
    }
}

static void cut_off(struct world *world, struct fault *fault, bool out, bool in)
{
    const struct node *node = choose_node(world, fault, is_used);
    for (unsigned i = 1; i <= SIM_NODES && node; i++) {
        if (out)
            cut(world, fault, node->number, i);
        if (in)
            cut(world, fault, i, node->number);
    }
    world->coverage.counts[COVER_PARTITIONS]++;
}

static void begin_isolate(struct world *world, struct fault *fault)
{
    cut_off(world, fault, true, true);
}

static void begin_one_way(struct world *world, struct fault *fault)
{
    cut_off(world, fault, fault->draw[1] & 1, !(fault->draw[1] & 1));
}

/* Cuts links between one node and some others. */
static void begin_cut_link(struct world *world, struct fault *fault)
{
    const struct node *node = choose_node(world, fault, is_used);
    uint64_t others = fault->draw[1] & (fault->draw[2] | 1u << (1 + fault->draw[2] % SIM_NODES));
    for (unsigned i = 1; i <= SIM_NODES && node; i++) {
        if (others >> i & 1) {
            cut(world, fault, node->number, i);
            if (fault->draw[2] >> 60 & 3)
                cut(world, fault, i, node->number);
        }
    }
    world->coverage.counts[COVER_PARTITIONS]++;
}

static void end_bad_network(struct world *world, struct fault *fault)
{
    (void)fault;
    world->drop_per_mille = world->config.drop_per_mille;
    world->delay_max_us = world->config.delay_max_us;
}

static void begin_bad_network(struct world *world, struct fault *fault)
{
    trace_fault(world, fault->number, "bad_network");
    world->drop_per_mille = (unsigned)(fault->draw[1] % 400);
    world->delay_max_us = world->config.delay_max_us * (1 + (int64_t)(fault->draw[2] % 20));
    fault->end = end_bad_network;
}

/* ---- members ---- */

static bool can_be_added(const struct node *node)
{
    if (node->world->bootstrap.count == 0)
        return false;
    if (node->state == NODE_ABSENT)
        return node->number > node->world->config.founders;
    return node->state == NODE_UP && node->status == RAFT_STATUS_REMOVED &&
           members_can_lose(node->world, node->id);
}

static void begin_add(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, can_be_added);
    if (!node)
        return;
    if (node->state == NODE_UP) { /* it was removed, and joins again with an empty disk */
        node_crash(node, CRASH_PROCESS);
        node_wipe(node);
    }
    node->wants_to_join = true;
    node->is_learner = (fault->draw[1] & 3) == 0;
    node_start(node);
}

static void begin_remove(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_used);
    if (!node)
        return;
    node->wants_to_join = false;
    members_request_change(world, MEMBERS_REMOVE, node);
}

static bool is_learner(const struct node *node)
{
    return is_used(node) && node->status == RAFT_STATUS_LEARNER;
}

static void begin_promote(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_learner);
    if (node)
        members_request_change(world, MEMBERS_PROMOTE, node);
}

static void begin_transfer(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_used);
    members_request_change(world, MEMBERS_TRANSFER, fault->draw[1] & 1 ? node : NULL);
}

/* A backup. It has all entries that were applied when it was requested. */
struct backup {
    struct node *node;
    raft_index needed;
};

static void on_backup(enum queen_outcome outcome, struct store_snapshot_reader *reader, const char *message,
                      void *context)
{
    struct backup backup = *(struct backup *)context;
    (void)message;
    free(context);
    backup.node->backups--;
    if (outcome != QUEEN_DONE)
        return;
    if (store_snapshot_meta(reader)->index < backup.needed)
        world_fail(backup.node->world, "the backup of %s lacks entry %llu", backup.node->address,
                   (unsigned long long)backup.needed);
    store_snapshot_close(reader);
}

static void begin_snapshot(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    if (!node)
        return;
    struct backup *backup = hive_malloc(sizeof *backup);
    *backup = (struct backup){.node = node, .needed = replica_applied(node->replica)};
    node->backups++;
    loop_enter(node);
    queen_snapshot(node->queen, on_backup, backup);
    loop_continue(node);
}

/* A wrong report that the leader's process has ended: elections are safe at any time. */
static void begin_leader_gone(struct world *world, struct fault *fault)
{
    struct node *node = choose_node(world, fault, is_up);
    raft_id leader = node ? raft_leader(replica_raft(node->replica)) : 0;
    if (!leader || leader == node->id)
        return;
    loop_enter(node);
    node->peers->config.owner->leader_ended(node->peers->config.context, leader);
    loop_continue(node);
}

/* Counts a time-out, and what the cluster is doing meanwhile. */
static void count_time_out(struct world *world, const struct node *node)
{
    const struct node *leader = world_leader(world);
    const struct raft *raft = leader ? replica_raft(leader->replica) : NULL;
    struct raft_peer_status peers[HIVE_QUEENS];
    bool has_snapshot = node->backups > 0;
    for (size_t i = raft ? raft_peers(raft, peers, HIVE_QUEENS) : 0; i-- > 0;)
        has_snapshot |= peers[i].state == RAFT_PROGRESS_SNAPSHOT;
    uint64_t *counts = world->coverage.counts;
    counts[COVER_TIME_OUTS]++;
    counts[COVER_TIME_OUTS_IN_TRANSFERS] += raft && raft_is_transferring(raft);
    counts[COVER_TIME_OUTS_IN_CHANGES] += raft && raft_configuration(raft)->index > raft_commit_index(raft);
    counts[COVER_TIME_OUTS_IN_SNAPSHOTS] += has_snapshot;
}

static void time_out(struct world *world, unsigned number, uint64_t unused, void *argument)
{
    (void)unused;
    (void)argument;
    struct node *node = &world->nodes[number];
    if (world->is_healed || !is_up(node) || !may_fail(node))
        return;
    raft_term before = raft_current_term(replica_raft(node->replica)), term;
    loop_enter(node);
    bool is_done = queen_time_out(node->queen, &term) == RAFT_OK;
    trace_event(world, node, "time-out by the user: %s", is_done ? "done" : "refused");
    if (is_done && (world->config.raft.read_lease || term != before + 1))
        world_fail(world, "%s was timed out in spite of leases, or not into the next term", node->address);
    if (is_done)
        count_time_out(world, node);
    loop_continue(node);
}

/* The user times out one queen, or several at the same moment. A transfer, a change of members or a snapshot
 * is over too soon to be met by chance, so one of them often begins just before. */
static void begin_time_out(struct world *world, struct fault *fault)
{
    static fault_begin *const preludes[] = {begin_transfer, begin_remove, begin_add,
                                            begin_snapshot, NULL,         NULL};
    fault_begin *prelude = preludes[fault->draw[2] % (sizeof preludes / sizeof *preludes)];
    if (prelude)
        prelude(world, fault);
    const struct node *chosen = choose_node(world, fault, is_up);
    uint64_t others = fault->draw[1] & 2 ? fault->draw[1] >> 8 : 0;
    int64_t delay_us = (int64_t)((fault->draw[2] >> 8) % (uint64_t)(3 * world->delay_max_us + 1));
    for (unsigned i = 1; chosen && i <= SIM_NODES; i++) {
        struct sim_event event = {.at_us = world->now_us + delay_us, .run = time_out, .node = i};
        if (i == chosen->number || others >> i & 1)
            sim_events_add(&world->events, &event);
    }
}

/* ---- the schedule ---- */

static void end(struct world *world, unsigned number, uint64_t fault_number, void *argument)
{
    (void)number;
    (void)argument;
    struct fault *fault = &world->faults->faults[fault_number];
    if (fault->end)
        fault->end(world, fault);
    fault->end = NULL;
}

static void begin(struct world *world, unsigned number, uint64_t fault_number, void *argument)
{
    (void)number;
    (void)argument;
    struct fault *fault = &world->faults->faults[fault_number];
    if (world->is_healed)
        return;
    kinds[fault->kind].begin(world, fault);
    struct sim_event event = {
        .at_us = world->now_us + fault->duration_us, .run = end, .number = fault_number};
    if (fault->end)
        sim_events_add(&world->events, &event);
}

static size_t draw_kind(struct sim_random *random, const unsigned *weights)
{
    unsigned sum = 0;
    for (size_t i = 0; i < KINDS; i++)
        sum += weights[i];
    unsigned at = (unsigned)sim_random_below(random, sum);
    size_t kind = 0;
    while (at >= weights[kind])
        at -= weights[kind++];
    return kind;
}

struct faults *sim_faults_create(struct world *world, const bool *kept, size_t kept_count)
{
    static const int64_t pauses_ms[] = {300, 1000, 2500, 6000};
    struct sim_random random = sim_random_stream(world->seed, 2);
    struct faults *faults = hive_calloc(1, sizeof *faults);
    unsigned weights[KINDS];
    for (size_t i = 0; i < KINDS; i++)
        weights[i] = sim_random_chance(&random, 650) ? kinds[i].weight * 8 : i == 0;
    int64_t pause_us = pauses_ms[sim_random_below(&random, 4)] * MS;
    int64_t at_us = sim_random_between(&random, 0, 2000 * MS);
    while (at_us < world->config.faults_ms * MS && faults->count < SIM_MAX_FAULTS) {
        struct fault *fault = &faults->faults[faults->count];
        *fault = (struct fault){.number = faults->count, .kind = draw_kind(&random, weights), .at_us = at_us};
        fault->duration_us = sim_random_skewed(&random, 1 * MS, (kinds[fault->kind].duration_ms + 1) * MS);
        for (size_t i = 0; i < 3; i++)
            fault->draw[i] = sim_random_next(&random);
        struct sim_event event = {.at_us = at_us, .run = begin, .number = fault->number};
        if (!kept || (fault->number < kept_count && kept[fault->number]))
            sim_events_add(&world->events, &event);
        faults->count++;
        at_us += sim_random_skewed(&random, 1 * MS, 2 * pause_us);
    }
    return faults;
}

void sim_faults_destroy(struct faults *faults)
{
    free(faults);
}

void sim_faults_heal(struct world *world)
{
    world->is_healed = true;
    world->drop_per_mille = 0;
    /* Slow links alone can leave a backlog, which has to be sent now. */
    int64_t max_us = world->config.delay_min_us + HEALED_DELAY_US;
    world->delay_max_us = world->config.delay_max_us < max_us ? world->config.delay_max_us : max_us;
    memset(world->cut, 0, sizeof world->cut);
    memset(world->lasting_delay_us, 0, sizeof world->lasting_delay_us);
    world->faulty_nodes = 0;
    for (size_t i = 0; i < world->faults->count; i++)
        world->faults->faults[i].end = NULL;
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        struct node *node = &world->nodes[i];
        node_pause(node, false);
        node->stalled_until_us = 0;
        node->slow_factor = 1;
        node->lasting_disk_us = 0;
        node->stays_down = false;
        if (node->disk)
            node->disk->crash_at = node->disk->fail_at = 0;
        if (node->state == NODE_DOWN)
            restart_after(node, 1 * MS);
    }
}
