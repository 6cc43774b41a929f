/* Progress while faults last. A cluster that recovers after its faults may have stood still until then, so
 * this phase keeps its faults (lasting.h), and checks four rules, under load and at rest:
 *
 * 1. If a majority has healthy links and disks among itself, there is a lasting leader, and it commits.
 * 2. While a leader stays in office, each follower that exchanges messages with it gets each batch of entries
 *    within a bounded number of round trips, also after a search or a snapshot.
 * 3. At rest, no link carries more requests than there are heartbeats.
 * 4. A follower is not sent its own entries again and again, even if its disk hangs.
 *
 * The idea is from TigerBeetle's article "Simulation Testing For Liveness". */
#include <inttypes.h>
#include <sys/param.h>

#include "sim/clients.h"
#include "sim/faults.h"
#include "sim/lasting.h"
#include "sim/members.h"
#include "sim/network.h"
#include "sim/trace.h"

#define BATCH_TRIPS       6  /* round trips for one batch, without those of a search or a snapshot */
#define LOAD_TRIPS        4  /* the duration of the load */
#define CATCH_UP_TRIPS    12 /* after the load; a follower with a longer backlog is exempt from rule 3 */
#define ELECTION_TIMEOUTS 30 /* for a healthy majority to elect a leader */
#define REST_TIMEOUTS     8  /* the time in which messages are counted */
#define MAX_RESTS         20 /* attempts to see the cluster at rest */
#define MAX_LEADERS       8  /* one after the other, under the same faults */
#define HANG_TIMEOUTS     10 /* how long a disk hangs, in timeouts of the replies that wait for it */
#define NEEDLESS_COPIES   3  /* of each byte on average; each probe causes one */

/* A write or a packet that a fault of the schedule has delayed can take this long after the fault. */
#define AFTERMATH_MS 3000

/* The batch that a follower must acknowledge next. */
struct goal {
    /* Its last entry; 0: the follower has all entries. */
    raft_index index;
    int64_t since_us;
    int64_t search_trips;
    bool needs_snapshot;
};

/* The observation of one leader in one term. */
struct office {
    struct world *world;
    struct node *leader;
    raft_term term;
    struct goal goals[SIM_NODES + 1];
    /* The leader's commit index, and the last time when the leader had no reason to raise it. */
    raft_index commit;
    int64_t commit_us;
};

/* ---- links ---- */

static int64_t timeout_us(const struct world *world)
{
    return world->config.raft.election_timeout_max_ms * MS;
}

/* The longest time for a request and its reply. Each disk may have to finish another write first, and the
 * leader may need an election timeout to notice that it must send the request. */
static int64_t round_trip_us(const struct node *from, const struct node *to)
{
    const struct world *world = from->world;
    int64_t links_us = world->lasting_delay_us[from->number][to->number] +
                       world->lasting_delay_us[to->number][from->number] + 2 * world->delay_max_us;
    int64_t disks_us = from->lasting_disk_us + to->lasting_disk_us + 2 * world->config.disk_max_us;
    return links_us + 2 * disks_us + timeout_us(world);
}

static int64_t longest_round_trip_us(const struct world *world)
{
    int64_t longest_us = 0;
    for (unsigned from = 1; from <= SIM_NODES; from++) {
        for (unsigned to = from + 1; to <= SIM_NODES; to++) {
            int64_t trip_us = round_trip_us(&world->nodes[from], &world->nodes[to]);
            if (trip_us > longest_us)
                longest_us = trip_us;
        }
    }
    return longest_us;
}

/* Returns the time from which a wait that began at `since_us` counts. */
static int64_t counted_from_us(const struct world *world, int64_t since_us)
{
    return MAX(since_us, (world->config.faults_ms + AFTERMATH_MS) * MS);
}

static const struct raft *raft_of(const struct node *node)
{
    return replica_raft(node->replica);
}

/* True if the node is another member, and exchanges messages with the leader. */
static bool is_connected(const struct node *leader, const struct node *node)
{
    const struct world *world = leader->world;
    bool is_cut = world->cut[leader->number][node->number] || world->cut[node->number][leader->number];
    if (node == leader || node->state != NODE_UP || is_cut)
        return false;
    return raft_configuration_find(raft_configuration(raft_of(leader)), node->id) != NULL;
}

static bool has_hung_disk(const struct node *node)
{
    return node->world->now_us < node->stalled_until_us;
}

/* ---- rule 2: each follower gets each entry ---- */

/* The last entry that the follower's log has in common with the leader's, as far as the logs still show. */
static raft_index last_common(const struct raft *leader, const struct raft *follower)
{
    raft_index index = raft_last_index(follower);
    for (; index > raft_commit_index(follower); index--) {
        const struct raft_entry *entry = raft_entry_at(leader, index);
        if (entry && entry->term == raft_entry_at(follower, index)->term)
            break;
    }
    return index;
}

/* The last entry that the node has in its log, and whose acknowledgement has reached the leader. */
static raft_index last_acknowledged(const struct node *leader, const struct node *node)
{
    struct raft_peer_status peers[HIVE_QUEENS];
    raft_index common = last_common(raft_of(leader), raft_of(node));
    for (size_t i = raft_peers(raft_of(leader), peers, HIVE_QUEENS); i-- > 0;) {
        if (peers[i].id == node->id && peers[i].match < common)
            return peers[i].match;
    }
    return common;
}

/* The last entry of a full batch that begins at `first`. */
static raft_index end_of_batch(const struct node *leader, raft_index first)
{
    const struct raft_config *config = &leader->world->config.raft;
    raft_index last = first;
    size_t bytes = 0;
    for (raft_index index = first; index < first + config->batch_entries; index++) {
        const struct raft_entry *entry = raft_entry_at(raft_of(leader), index);
        if (!entry || bytes + entry->bytes > config->batch_bytes)
            break;
        bytes += entry->bytes;
        last = index;
    }
    return last;
}

/* The search for the matching entry takes a round trip for each term of the follower's other entries. */
static int64_t count_conflicting_terms(const struct raft *leader, const struct raft *follower)
{
    int64_t count = 0;
    raft_term term = 0;
    for (raft_index index = last_common(leader, follower) + 1; index <= raft_last_index(follower); index++) {
        count += raft_entry_at(follower, index)->term != term;
        term = raft_entry_at(follower, index)->term;
    }
    return count;
}

static void count_goal(const struct node *leader, const struct node *node, const struct goal *goal)
{
    if (round_trip_us(leader, node) < 3 * timeout_us(leader->world))
        return;
    uint64_t *counts = leader->world->coverage.counts;
    counts[COVER_SLOW_BATCHES]++;
    counts[COVER_SLOW_SEARCHES] += goal->search_trips > 0;
    counts[COVER_SLOW_SNAPSHOTS] += goal->needs_snapshot;
}

/* True if the follower needs a snapshot, and its faults have delayed a reply beyond the longest timeout.
 * The reference states this limit. */
static bool is_too_slow_for_snapshot(const struct office *office, const struct node *node)
{
    return office->goals[node->number].needs_snapshot && node->has_missed_longest_timeout &&
           round_trip_us(office->leader, node) > PEERS_LAST_TIMEOUT_MS * MS;
}

/* Fails if the follower's batch is overdue, and sets the next goal once the batch is acknowledged. */
static void check_follower(struct office *office, const struct node *node)
{
    struct world *world = office->world;
    const struct node *leader = office->leader;
    struct goal *goal = &office->goals[node->number];
    raft_index acknowledged = last_acknowledged(leader, node);
    if (acknowledged >= goal->index) {
        if (goal->index > 0)
            count_goal(leader, node, goal);
        *goal = (struct goal){.since_us = world->now_us};
        if (acknowledged == raft_last_index(raft_of(leader)))
            return;
        goal->index = end_of_batch(leader, acknowledged + 1);
        goal->search_trips = count_conflicting_terms(raft_of(leader), raft_of(node));
    }
    goal->needs_snapshot |= leader->peers->streams[node->number] != NULL;
    int64_t trips = BATCH_TRIPS + goal->search_trips;
    if (goal->needs_snapshot) /* a piece that times out costs another round trip, to continue the transfer */
        trips += BATCH_TRIPS + 2 * (int64_t)(node->snapshot_bytes / world->config.chunk_bytes);
    int64_t start_us = counted_from_us(world, goal->since_us);
    if (goal->needs_snapshot) /* an earlier fault may have dropped a piece */
        start_us += PEERS_LAST_TIMEOUT_MS * MS;
    /* If the replies expire, only a check is acknowledged. Each append of a window can postpone it. */
    if (node->lasting_disk_us >= world->config.rpc_timeout_ms * MS)
        start_us += (int64_t)world->config.raft.inflight_appends * timeout_us(world);
    bool is_overdue = world->now_us > start_us + trips * round_trip_us(leader, node);
    if (is_overdue && !is_too_slow_for_snapshot(office, node))
        world_fail(world,
                   "progress: %s has not acknowledged entry %" PRIu64 " of %s in %" PRId64 " round trips",
                   node->address, goal->index, leader->address, trips);
}

/* ---- rule 1: the leader commits ---- */

/* True if the nodes that are marked by their numbers include a majority of the leader's voters. */
static bool is_majority(const struct node *leader, const bool *is_marked)
{
    const struct raft_configuration *members = raft_configuration(raft_of(leader));
    size_t voters = 0, marked = 0;
    for (size_t i = 0; i < members->count; i++) {
        const struct node *node = world_node_of(leader->world, members->members[i].id);
        if (members->members[i].kind != RAFT_MEMBER_VOTER)
            continue;
        voters++;
        marked += node->id == members->members[i].id && is_marked[node->number];
    }
    return marked > voters / 2;
}

/* Fails if the commit index stands still although a majority has a later entry of the leader's term, or if
 * the leader stays in office without exchanging messages with a majority. */
static void check_commit(struct office *office)
{
    struct world *world = office->world;
    const struct node *leader = office->leader;
    raft_index commit = raft_commit_index(raft_of(leader));
    bool is_reached[SIM_NODES + 1] = {0}, has_more[SIM_NODES + 1] = {0};
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        const struct node *node = &world->nodes[i];
        is_reached[i] = node == leader || is_connected(leader, node);
        raft_index common = is_reached[i] ? last_common(raft_of(leader), raft_of(node)) : 0;
        const struct raft_entry *entry = common > commit ? raft_entry_at(raft_of(leader), common) : NULL;
        has_more[i] = entry && entry->term == office->term && !has_hung_disk(node);
    }
    if (commit > office->commit || (is_majority(leader, is_reached) && !is_majority(leader, has_more))) {
        office->commit = commit;
        office->commit_us = world->now_us;
    } else if (world->now_us >
               counted_from_us(world, office->commit_us) + BATCH_TRIPS * longest_round_trip_us(world)) {
        world_fail(world, "progress: %s stays in office, but commits nothing", leader->address);
    }
}

/* ---- rule 4: no flood ---- */

/* Fails if the leader has sent a follower too many bytes of entries that the follower had already. */
static void check_traffic(const struct office *office)
{
    struct world *world = office->world;
    if (world->config.reorder_per_mille > 0)
        return; /* an append that overtakes another is rejected, but real connections keep the order */
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        const struct entry_traffic *traffic = &world->entry_traffic[office->leader->number][i];
        if (traffic->needless_bytes > NEEDLESS_COPIES * traffic->needed_bytes)
            world_fail(world, "progress: %s is sent %" PRIu64 " bytes of copies for %" PRIu64 " of entries",
                       world->nodes[i].address, traffic->needless_bytes, traffic->needed_bytes);
    }
}

/* ---- observing a leader ---- */

/* Runs the world for a heartbeat interval. */
static void run_interval(struct world *world)
{
    int64_t until_us = world->now_us + world->config.raft.heartbeat_ms * MS;
    while (world_step(world, until_us))
        ;
}

/* Runs the world for this time, and checks rules 1, 2 and 4. Returns false if the leader changes. */
static bool observe(struct office *office, int64_t duration_us)
{
    struct world *world = office->world;
    int64_t until_us = world->now_us + duration_us;
    while (world->now_us < until_us) {
        run_interval(world);
        if (world_leader(world) != office->leader || office->leader->term != office->term)
            return false;
        for (unsigned i = 1; i <= SIM_NODES; i++) {
            if (is_connected(office->leader, &world->nodes[i]) && !has_hung_disk(&world->nodes[i]))
                check_follower(office, &world->nodes[i]);
            else
                office->goals[i] = (struct goal){0};
        }
        check_commit(office);
        check_traffic(office);
    }
    return true;
}

/* True if a follower has not reached a goal that was set before this time. */
static bool has_goal_from_before(const struct office *office, int64_t before_us)
{
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        bool is_open = office->goals[i].index > 0 && office->goals[i].since_us < before_us;
        if (is_open && !is_too_slow_for_snapshot(office, &office->world->nodes[i]))
            return true;
    }
    return false;
}

/* Waits until the followers have all entries. With small batches, that can take thousands of round trips, so
 * only the batches of the first CATCH_UP_TRIPS are awaited. Returns false as `observe` does. */
static bool catch_up(struct office *office)
{
    int64_t last_goal_us = office->world->now_us + CATCH_UP_TRIPS * longest_round_trip_us(office->world);
    do {
        if (!observe(office, timeout_us(office->world)))
            return false;
    } while (has_goal_from_before(office, last_goal_us));
    return true;
}

/* ---- rule 3: only heartbeats at rest ---- */

/* Fails if a majority has had the leader's whole log for a round trip, but one of them has not applied it. */
static void check_applied(const struct office *office, const bool *is_complete)
{
    struct world *world = office->world;
    const struct raft *raft = raft_of(office->leader);
    if (!is_majority(office->leader, is_complete))
        return;
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        if (is_complete[i] && replica_applied(world->nodes[i].replica) != raft_last_index(raft))
            world_fail(world, "progress: %s has not applied what a majority has", world->nodes[i].address);
    }
    world->coverage.counts[COVER_LASTING_COMMITS]++;
}

/* Fails if the node has sent more requests on a link than it needs at rest. A follower that has all entries
 * needs none. A queen without a leader repeats its pre-vote, less often than heartbeats are sent. */
static void check_requests(const struct office *office, const struct node *node, const bool *is_complete,
                           int64_t duration_ms)
{
    struct world *world = office->world;
    int64_t allowed = duration_ms / world->config.raft.heartbeat_ms + 1;
    if (node != office->leader && is_complete[node->number])
        allowed = 0;
    for (unsigned to = 1; to <= SIM_NODES; to++) {
        bool is_catching_up = is_connected(office->leader, &world->nodes[to]) && !is_complete[to];
        if (world->requests[node->number][to] > allowed && !is_catching_up)
            world_fail(world, "progress: at rest, %s sends %" PRId64 " requests to %s instead of %" PRId64,
                       node->address, world->requests[node->number][to], world->nodes[to].address, allowed);
    }
}

/* Lets the followers catch up, and then checks the cluster at rest. Returns false as `observe` does. Sets
 * `was_at_rest`, unless the log has grown meanwhile, as it does if a lease ends or a queen joins. */
static bool try_rest(struct office *office, bool *was_at_rest)
{
    struct world *world = office->world;
    if (!catch_up(office))
        return false;
    raft_index last = raft_last_index(raft_of(office->leader));
    bool is_complete[SIM_NODES + 1] = {0};
    for (unsigned i = 1; i <= SIM_NODES; i++)
        is_complete[i] = is_connected(office->leader, &world->nodes[i]) && office->goals[i].index == 0;
    is_complete[office->leader->number] = true;
    if (!observe(office, longest_round_trip_us(world)))
        return false;

    int64_t since_ms = node_now_ms(office->leader);
    memset(world->requests, 0, sizeof world->requests);
    if (!observe(office, REST_TIMEOUTS * world->config.raft.election_timeout_min_ms * MS))
        return false;
    *was_at_rest = raft_last_index(raft_of(office->leader)) == last;
    if (!*was_at_rest)
        return true;
    for (unsigned i = 1; i <= SIM_NODES; i++)
        check_requests(office, &world->nodes[i], is_complete, node_now_ms(office->leader) - since_ms);
    check_applied(office, is_complete);
    return true;
}

/* True if a queen still requests to join, and the majority may be too slow for the timeout of that request.
 * Each such request appends an entry, so the cluster is not at rest. The reference states this limit. */
static bool is_too_slow_for_join(const struct node *leader)
{
    const struct world *world = leader->world;
    const struct raft_configuration *members = raft_configuration(raft_of(leader));
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        const struct node *node = &world->nodes[i];
        if (node->state == NODE_UP && node->wants_to_join && !raft_configuration_find(members, node->id))
            return longest_round_trip_us(world) > world->config.request_timeout_ms * MS;
    }
    return false;
}

/* Repeats try_rest until the cluster was at rest. Returns false as `observe` does. */
static bool rest(struct office *office)
{
    bool was_at_rest = false;
    for (unsigned tries = 0; !was_at_rest; tries++) {
        if (tries == MAX_RESTS && is_too_slow_for_join(office->leader))
            return true;
        if (tries == MAX_RESTS)
            world_fail(office->world, "progress: the log of %s grows without clients",
                       office->leader->address);
        if (!try_rest(office, &was_at_rest))
            return false;
    }
    return true;
}

/* ---- rule 1: a lasting leader ---- */

static void ignore_answer(struct world *world, const struct sim_answer *answer, void *context)
{
    (void)world;
    (void)answer;
    (void)context;
}

/* Appends an entry. The logs show its fate, also if the request times out first. */
static void write_once(const struct node *leader)
{
    struct fsm_command command = {.type = FSM_KV_PUT, .key = {"progress", 8}, .value = {"1", 1}};
    world_write(leader->world, leader->number, &command, ignore_answer, NULL);
}

/* Lets the disk of a random follower hang during some writes and long after them. The follower must then
 * catch up. Returns false as `observe` does, but only once the disk works again. */
static bool hang_disk(struct office *office, struct sim_random *random)
{
    struct world *world = office->world;
    struct node *node = &world->nodes[1 + sim_random_below(random, world->config.founders)];
    if (!is_connected(office->leader, node))
        return true;
    int64_t step_us = world->config.rpc_timeout_ms * MS + timeout_us(world);
    node->stalled_until_us = world->now_us + HANG_TIMEOUTS * step_us;
    trace_event(world, node, "its disk hangs");
    unsigned reorder_per_mille = world->config.reorder_per_mille;
    world->config.reorder_per_mille = 0; /* so that every run checks rule 4 */
    memset(world->entry_traffic, 0, sizeof world->entry_traffic);
    bool is_in_office = true;
    for (int64_t writes = sim_random_between(random, 1, 12); writes > 0 && is_in_office; writes--) {
        write_once(office->leader);
        is_in_office = observe(office, world->config.raft.heartbeat_ms * MS);
    }
    is_in_office = is_in_office && observe(office, node->stalled_until_us - world->now_us);
    while (has_hung_disk(node))
        run_interval(world);
    world->config.reorder_per_mille = reorder_per_mille;
    const struct entry_traffic *traffic = &world->entry_traffic[office->leader->number][node->number];
    world->coverage.counts[COVER_HUNG_DISKS] += is_in_office && traffic->needed_bytes > 0;
    return is_in_office && catch_up(office);
}

/* Takes the leader through load, rest, a single write, rest again, and a follower's hung disk. Returns false
 * if it leaves office. */
static bool exercise(struct node *leader, struct sim_random *random)
{
    struct world *world = leader->world;
    struct office office = {
        .world = world, .leader = leader, .term = leader->term, .commit_us = world->now_us};
    int64_t trip_us = longest_round_trip_us(world);
    memset(world->entry_traffic, 0, sizeof world->entry_traffic);
    world->config.think_ms = trip_us / MS / sim_random_between(random, 1, 8);
    clients_resume(world->clients);
    bool is_in_office = observe(&office, LOAD_TRIPS * trip_us);
    clients_stop(world->clients);
    calls_end_lost(world);
    while (is_in_office && !clients_are_idle(world->clients))
        is_in_office = observe(&office, timeout_us(world));
    if (!is_in_office || !rest(&office))
        return false;
    raft_index last = raft_last_index(raft_of(leader));
    write_once(leader);
    if (!rest(&office))
        return false;
    if (raft_last_index(raft_of(leader)) == last && members_have_majority_without(world, world->faulty_nodes))
        world_fail(world, "progress: %s stays in office, but refuses a write", leader->address);
    return hang_disk(&office, random);
}

/* Returns the leader, or NULL if none is elected in the time that a healthy majority may take. */
static struct node *await_leader(struct world *world)
{
    int64_t until_us = world->now_us + ELECTION_TIMEOUTS * timeout_us(world) + longest_round_trip_us(world);
    while (!world_leader(world) && world->now_us < until_us)
        run_interval(world);
    return world_leader(world);
}

/* Checks the four rules under the present faults. */
static void check_rules(struct world *world, struct sim_random *random)
{
    bool has_majority = members_have_majority_without(world, world->faulty_nodes);
    for (unsigned leaders = 0; leaders < MAX_LEADERS; leaders++) {
        struct node *leader = await_leader(world);
        if (!leader && has_majority)
            world_fail(world, "progress: a healthy majority elects no leader");
        if (!leader)
            return;
        if (exercise(leader, random)) {
            world->coverage.counts[COVER_LASTING_LEADERS]++;
            world->coverage.counts[COVER_LEADERS_OF_FAULTY] += !has_majority;
            return;
        }
    }
    if (has_majority)
        world_fail(world, "progress: a healthy majority has had %d leaders, and none has lasted",
                   MAX_LEADERS);
}

/* Cuts a random queen off for a while under load. A follower then needs old entries or a snapshot. A leader
 * is replaced under the lasting faults, and is left with entries that conflict. */
static void leave_behind(struct world *world, struct sim_random *random)
{
    unsigned number = 1 + (unsigned)sim_random_below(random, world->config.founders);
    if (world_leader(world) && sim_random_chance(random, 400))
        number = world_leader(world)->number;
    trace_event(world, &world->nodes[number], "is cut off for a while");
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        world->cut[number][i]++;
        world->cut[i][number]++;
    }
    world->config.think_ms = world->config.raft.heartbeat_ms;
    clients_resume(world->clients);
    int64_t until_us = world->now_us + 6 * timeout_us(world);
    while (world->now_us < until_us)
        run_interval(world);
    for (unsigned i = 1; i <= SIM_NODES; i++) {
        world->cut[number][i]--;
        world->cut[i][number]--;
    }
}

void progress_checks_run(struct world *world)
{
    struct sim_random random = sim_random_stream(world->seed, 10);
    trace_event(world, NULL, "the faults are replaced by lasting ones");
    sim_faults_heal(world);
    lasting_faults_add(world, &random, true);
    check_rules(world, &random);

    /* More faults may leave a leader whose majority needs a slow follower. */
    if (sim_random_chance(&random, 600))
        leave_behind(world, &random);
    lasting_faults_add(world, &random, sim_random_chance(&random, 400));
    check_rules(world, &random);
}
