/* The simulator of panels. A user kills, pauses and separates one to nine simulated queens at random, and
 * writes in between, as with the keys of hivetop. In some runs, the user also adds, removes and wipes queens,
 * times them out, turns slow motion on and off, or works under lasting faults. After each poll, what hivetop
 * shows is compared with what the queens really did. */
#include <inttypes.h>
#include <sys/param.h>

#include "hive/options.h"
#include "hive/process.h"
#include "raft/configuration.h"
#include "reports/load.h"
#include "reports/replication_events.h"
#include "sim/clients.h"
#include "sim/members.h"
#include "sim/network.h"
#include "sim/panels/claims.h"
#include "sim/panels/cluster.h"
#include "sim/panels/dashboard.h"
#include "sim/world.h"
#include "state/command.h"

#define FOUNDING_US (4000 * MS)
#define RUN_US      (25000 * MS)
#define SETTLE_US   (3000 * MS) /* after a fault, in addition to some election timeouts */
#define REMOVAL_US  (3000 * MS) /* the user waits this long for the queens to confirm a removal */
#define SLOW_RUNS   4           /* a run with slow motion lasts this many times as long */

/* hivetop keeps the requests of this many writes, so the user gives up older ones. */
#define REMEMBERED_WRITES 4

static struct user {
    struct sim_random random;
    int write_count;
    /* Where each write was sent last, and whether a redirect has led there. */
    struct request {
        int value, queen;
        bool is_redirected;
    } requests[TRUTH_WRITES];
    int64_t fault_us;
    bool changes_members, uses_slow_motion, times_out, has_lasting_faults;
    /* The queen whose removal the user waits for, or 0, and the end of that wait. */
    int leaving;
    int64_t removal_end_us;
} user;

static void run_until(struct world *world, int64_t until_us)
{
    while (world_step(world, until_us))
        continue;
    truth_record(world);
}

static void begin_action(void)
{
    truth.action_us = truth.now_us;
    truth.has_asked_for_diagram = false;
}

/* ---- writes ---- */

static void send_request(struct world *world, struct request *request);

static void take_answer(struct world *world, const struct sim_answer *answer, void *context)
{
    struct request *request = context;
    uint64_t value = (uint64_t)request->value;
    bool is_remembered = user.write_count - request->value < REMEMBERED_WRITES;
    truth_record(world);
    if (answer->outcome == SIM_DONE) {
        truth.writes[value].is_acknowledged = true;
        dashboard_add_event(request->queen, HIVE_EVENT_WRITE_DONE, value, answer->index);
    } else if (answer->outcome == SIM_UNKNOWN) {
        dashboard_add_event(request->queen, HIVE_EVENT_WRITE_UNKNOWN, value, 0);
    } else if (answer->hint && !request->is_redirected && is_remembered && !truth.writes[value].index) {
        dashboard_add_event(request->queen, HIVE_EVENT_WRITE_REDIRECTED, value, 307);
        request->queen = (int)answer->hint;
        request->is_redirected = true;
        send_request(world, request);
    } else {
        dashboard_add_event(request->queen, HIVE_EVENT_WRITE_REFUSED, value, 503);
    }
}

static void send_request(struct world *world, struct request *request)
{
    char value[16];
    snprintf(value, sizeof value, "%d", request->value);
    struct fsm_command command = {.type = FSM_KV_PUT,
                                  .key = {.data = LOAD_FOLLOWED_KEY, .size = strlen(LOAD_FOLLOWED_KEY)},
                                  .value = {.data = value, .size = strlen(value)}};
    dashboard_add_event(request->queen, HIVE_EVENT_WRITE_SENT, (uint64_t)request->value, 0);
    world_write(world, (unsigned)request->queen, &command, take_answer, request);
}

static void write_to(struct world *world, int queen)
{
    if (user.write_count == TRUTH_WRITES - 1)
        return;
    int value = ++user.write_count;
    user.requests[value] = (struct request){.value = value, .queen = queen};
    truth.writes[value].sent_us = truth.now_us;
    truth.has_asked_for_diagram = true;
    send_request(world, &user.requests[value]);
}

/* ---- faults ---- */

/* One of a set of queens that is not empty. */
static int choose_among(uint64_t queens)
{
    for (uint64_t skipped = sim_random_below(&user.random, (uint64_t)lanes_size(queens)); skipped; skipped--)
        queens &= queens - 1;
    return claim_queen(queens);
}

/* Half of the time the leader, and otherwise any queen. */
static int choose_queen(struct world *world)
{
    const struct node *leader = world_leader(world);
    if (leader && sim_random_chance(&user.random, 500))
        return (int)leader->number;
    return choose_among(truth.listed);
}

/* Starts or resumes some queens. If all run then, it heals the links and the disks. */
static void repair(struct world *world)
{
    EACH_QUEEN(queen, truth.listed & ~truth_running()) {
        cluster_control(queen, world->nodes[queen].is_paused ? HIVE_EVENT_RESUMED : HIVE_EVENT_RUN);
        if (sim_random_chance(&user.random, 500))
            return;
        run_until(world, world->now_us + 100);
    }
    EACH_QUEEN(queen, UINT64_MAX)
        world->nodes[queen].slow_factor = 1;
    cluster_heal();
}

static void inject_fault(struct world *world, int queen)
{
    static const enum hive_event_kind signals[] = {HIVE_EVENT_KILLED, HIVE_EVENT_KILLED, HIVE_EVENT_PAUSED,
                                                   HIVE_EVENT_TERMINATED, HIVE_EVENT_DIED};
    uint64_t choice = sim_random_below(&user.random, 11), self = TRUTH_BIT(queen);
    uint64_t others = sim_random_next(&user.random) & ~self;
    if (choice < sizeof signals / sizeof *signals) {
        if (truth_running() & self)
            cluster_control(queen, signals[choice]);
    } else if (choice < 7) {
        cluster_cut(self, ~self);
    } else if (choice == 7) {
        cluster_cut(~others, others);
    } else if (choice == 8) {
        cluster_cut(self, TRUTH_BIT(choose_among(truth.listed)) & ~self);
    } else if (choice == 9) {
        world->nodes[queen].slow_factor = 3;
    } else {
        members_request_change(world, MEMBERS_TRANSFER, NULL);
    }
}

/* Times out one queen, or several at the same moment. */
static void time_out(struct world *world)
{
    uint64_t queens = TRUTH_BIT(choose_among(truth.listed));
    if (sim_random_chance(&user.random, 400))
        queens |= sim_random_next(&user.random);
    EACH_QUEEN(queen, queens & truth_running()) {
        struct node *node = &world->nodes[queen];
        struct truth_queen *record = &truth.queens[queen];
        if (node->state != NODE_UP || record->time_out_count == TRUTH_TIME_OUTS)
            continue;
        loop_enter(node);
        if (queen_time_out(node->queen, &record->time_outs[record->time_out_count]) == RAFT_OK) {
            record->time_out_count++;
            truth.has_asked_for_diagram = true;
        }
        loop_continue(node);
    }
    truth_record(world);
}

/* ---- members and speed ---- */

static int64_t slowness(void)
{
    return cluster_file()->slow ? cluster_file()->slow : 1;
}

static void change_members(struct world *world)
{
    uint64_t choice = sim_random_below(&user.random, 5);
    uint64_t unlisted = (TRUTH_BIT(TRUTH_QUEENS + 1) - 1) & ~truth.listed;
    if (user.leaving)
        return;
    if (choice < 2 && unlisted) {
        int queen = claim_queen(unlisted);
        if (!world->nodes[queen].id || members_can_lose(world, world->nodes[queen].id))
            cluster_add(queen, sim_random_chance(&user.random, 150));
    } else if (choice < 4) {
        user.leaving = choose_queen(world);
        user.removal_end_us = world->now_us + REMOVAL_US * slowness();
        world->nodes[user.leaving].wants_to_join = false;
        members_request_change(world, MEMBERS_REMOVE, &world->nodes[user.leaving]);
    } else {
        int queen = choose_queen(world);
        if (members_can_lose(world, world->nodes[queen].id))
            cluster_wipe(queen);
    }
}

/* Ends the queen that leaves as soon as the leader has committed its removal, as the launcher does. If the
 * user gives up before that, the queen stays listed, whether or not it is a member. */
static void await_removal(struct world *world)
{
    const struct node *leader = world_leader(world);
    const struct raft *raft = leader ? replica_raft(leader->replica) : NULL;
    bool is_removed = raft && raft_configuration(raft)->index <= raft_commit_index(raft) &&
                      !(truth_at((int)leader->number, truth.now_us)->members & TRUTH_BIT(user.leaving));
    if (is_removed) {
        run_until(world, world->now_us + 1 + network_delay_us(world)); /* the answer is on its way */
        begin_action();
        cluster_remove(user.leaving);
        run_until(world, world->now_us + 1); /* the truth has one state for each moment */
        user.fault_us = world->now_us;
    }
    if (is_removed || world->now_us > user.removal_end_us)
        user.leaving = 0;
}

static void toggle_slow_motion(void)
{
    int factor = sim_random_chance(&user.random, 700) ? 10 : 30;
    cluster_slow_down(cluster_file()->slow ? 0 : factor);
}

/* Does one thing, and returns the time until the next. That is often so short that a fault meets a write. */
static int64_t act(struct world *world)
{
    uint64_t choice = sim_random_below(&user.random, 10);
    begin_action();
    if (choice < 3) {
        write_to(world, choose_queen(world));
    } else {
        if (user.has_lasting_faults && !world->faulty_nodes)
            cluster_add_lasting_faults(&user.random);
        else if (user.changes_members && sim_random_chance(&user.random, 350))
            change_members(world);
        else if (user.uses_slow_motion && sim_random_chance(&user.random, cluster_file()->slow ? 100 : 300))
            toggle_slow_motion();
        else if (user.times_out && sim_random_chance(&user.random, 300))
            time_out(world);
        else if (choice < 7)
            inject_fault(world, choose_queen(world));
        else
            repair(world);
        user.fault_us = world->now_us;
    }
    int64_t step_us = world->config.delay_max_us + world->config.disk_max_us + world->slow_motion_us;
    if (sim_random_chance(&user.random, choice < 3 ? 600 : 300))
        return sim_random_between(&user.random, 1, 3 * step_us);
    int64_t pause_us = sim_random_chance(&user.random, world->faulty_nodes ? 250 : 80)
                           ? 6000 * MS
                           : sim_random_between(&user.random, 1, 1500 * MS);
    return cluster_file()->slow ? pause_us * slowness() / 2 : pause_us;
}

/* ---- runs ---- */

static bool is_settled(const struct world *world)
{
    int64_t elections_us = 6 * world->config.raft.election_timeout_max_ms * MS * slowness();
    return !world->drop_per_mille && !world->faulty_nodes &&
           world->now_us - user.fault_us > SETTLE_US + elections_us;
}

static void run(uint64_t seed)
{
    static const bool no_faults[1];
    static const enum truth_release releases[] = {TRUTH_CURRENT, TRUTH_CURRENT, TRUTH_CURRENT, TRUTH_1_5,
                                                  TRUTH_1_4};
    struct world *world = world_create(&(struct world_options){
        .seed = seed, .founders = 1 + seed % TRUTH_QUEENS, .faults_ms = RUN_US / MS, .kept = no_faults});
    user = (struct user){.random = sim_random_stream(seed, 20)};
    world->config.is_upgraded = false;
    if (sim_random_chance(&user.random, 600))
        clients_stop(world->clients);
    user.changes_members = sim_random_chance(&user.random, 500);
    user.uses_slow_motion = sim_random_chance(&user.random, 300) && !world->config.raft.read_lease;
    truth_begin(world, releases[sim_random_below(&user.random, sizeof releases / sizeof *releases)]);
    user.times_out = truth.release == TRUTH_CURRENT && sim_random_chance(&user.random, 700);
    struct sim_random lasting = sim_random_stream(seed, 21);
    user.has_lasting_faults = sim_random_chance(&lasting, 400);
    cluster_begin(world);
    while (!world_leader(world) || world->now_us < FOUNDING_US)
        run_until(world, world->now_us + 100 * MS);
    dashboard_begin();
    int64_t action_us = world->now_us + 1, poll_us = world->now_us;
    int64_t end_us = world->now_us + RUN_US * (user.uses_slow_motion ? SLOW_RUNS : 1);
    while (world->now_us < end_us) {
        int64_t until_us = MIN(action_us, poll_us);
        run_until(world, user.leaving ? MIN(until_us, world->now_us + MS) : until_us);
        if (user.leaving)
            await_removal(world);
        if (world->now_us >= poll_us) {
            dashboard_poll(is_settled(world));
            poll_us = world->now_us + sim_random_between(&user.random, 100 * MS, TRUTH_POLL_US);
        } else if (world->now_us >= action_us) {
            int64_t pause_us = act(world);
            action_us = world->now_us + pause_us;
        }
    }
    dashboard_finish();
    world->witness = NULL;
    world_destroy(world);
    truth_finish();
}

struct options {
    int64_t seed, runs;
};

static const struct hive_option options_table[] = {
    {.name = "seed",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct options, seed),
     .argument = "N",
     .min = 1,
     .max = INT64_MAX,
     .help = "Begin with this seed (1)"},
    {.name = "runs",
     .type = HIVE_OPTION_INT,
     .offset = offsetof(struct options, runs),
     .argument = "N",
     .min = 1,
     .max = INT32_MAX,
     .help = "Run N seeds (1)"},
    {0},
};

static const struct hive_command command = {
    .name = "panels",
    .summary = "Compare what hivetop shows with what simulated queens did",
    .synopsis = "",
    .options = options_table,
};

int main(int argc, char **argv)
{
    struct options options = {.seed = 1, .runs = 1};
    struct hive_error error = {0};
    hive_process_begin();
    int code = hive_options_parse(&command, argc, argv, &options, NULL, &error);
    if (code)
        return code > 0 ? HIVE_EXIT_OK : hive_options_usage_error(&command, &error);
    for (int64_t i = 0; i < options.runs; i++)
        run((uint64_t)options.seed + (uint64_t)i);
    return claims_report() ? HIVE_EXIT_OK : HIVE_EXIT_FAILED;
}
