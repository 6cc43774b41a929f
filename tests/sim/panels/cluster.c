/* Stands in for the launcher and for the HTTP API of the queens, which the simulator does not run. */
#include "sim/panels/cluster.h"

#include <signal.h>

#include "hive/memory.h"
#include "queen/status.h"
#include "queen/trace.h"
#include "raft/configuration.h"
#include "reports/replication_events.h"
#include "sim/lasting.h"
#include "sim/panels/truth.h"
#include "sim/world.h"

#define LAUNCHER_EVENTS 32 /* as many as the launcher keeps */

static struct {
    struct world *world;
    struct hive_cluster_file file;
    /* All queens by their numbers, and those of them that the file lists. */
    struct hive_cluster_file_node nodes[SIM_NODES], listed[SIM_NODES];
    struct hive_event events[LAUNCHER_EVENTS];
    uint64_t event_number;
} cluster;

/* ---- the launcher ---- */

static void add_event(struct hive_event event)
{
    if (cluster.file.event_count == LAUNCHER_EVENTS)
        memmove(cluster.events, cluster.events + 1, --cluster.file.event_count * sizeof event);
    event.number = ++cluster.event_number;
    event.time_us = TRUTH_EPOCH_US + cluster.world->now_us;
    cluster.events[cluster.file.event_count++] = event;
}

static void set_state(int queen, enum hive_node_state state)
{
    struct hive_cluster_file_node *listed = &cluster.nodes[queen - 1];
    bool has_process = state == HIVE_NODE_RUNNING || state == HIVE_NODE_PAUSED;
    listed->state = state;
    listed->changed_at_ms = (TRUTH_EPOCH_US + cluster.world->now_us) / 1000;
    listed->process.pid = has_process ? 100 * listed->starts + queen : 0;
    listed->process.started_at = has_process;
}

void cluster_begin(struct world *world)
{
    memset(&cluster, 0, sizeof cluster);
    cluster.world = world;
    cluster.file = (struct hive_cluster_file){.name = "sim",
                                              .nodes = cluster.listed,
                                              .events = cluster.events,
                                              .has_events = true,
                                              .can_fault = true};
    EACH_QUEEN(queen, UINT64_MAX) {
        struct hive_cluster_file_node *listed = &cluster.nodes[queen - 1];
        world->nodes[queen].clock = (struct sim_clock){.rate_ppm = 1000000, .unix_ms = TRUTH_EPOCH_US / 1000};
        *listed = (struct hive_cluster_file_node){.role = HIVE_ROLE_QUEEN, .starts = 1};
        snprintf(listed->name, sizeof listed->name, "q%d", queen);
        memcpy(listed->address, world->nodes[queen].address, sizeof listed->address);
        set_state(queen, HIVE_NODE_RUNNING);
        if (queen <= (int)world->config.founders)
            truth.listed |= TRUTH_BIT(queen);
    }
}

const struct hive_cluster_file *cluster_file(void)
{
    cluster.file.node_count = 0;
    EACH_QUEEN(queen, truth.listed)
        cluster.listed[cluster.file.node_count++] = cluster.nodes[queen - 1];
    return &cluster.file;
}

static void send_pace(struct node *node)
{
    loop_enter(node);
    queen_slow_down(node->queen, cluster.file.slow ? cluster.file.slow : 1, false);
    loop_continue(node);
}

void cluster_control(int queen, enum hive_event_kind kind)
{
    struct node *node = &cluster.world->nodes[queen];
    struct hive_event event = {.kind = kind};
    snprintf(event.node, sizeof event.node, "q%d", queen);
    if (truth.release == TRUTH_CURRENT)
        memcpy(EVENT_ADDRESS(&event), node->address, sizeof event.peer - 1);
    add_event(event);
    if (kind == HIVE_EVENT_RUN) {
        cluster.nodes[queen - 1].starts++;
        node_start(node);
        set_state(queen, HIVE_NODE_RUNNING);
    } else if (kind == HIVE_EVENT_PAUSED || kind == HIVE_EVENT_RESUMED) {
        node_pause(node, kind == HIVE_EVENT_PAUSED);
        set_state(queen, node->is_paused ? HIVE_NODE_PAUSED : HIVE_NODE_RUNNING);
    } else if (kind == HIVE_EVENT_TERMINATED) {
        cluster.world->stopping = node; /* the truth gets the moment at which the stop begins */
        truth_record(cluster.world);
        cluster.world->stopping = NULL;
        node_stop(node);
        set_state(queen, HIVE_NODE_STOPPED);
    } else {
        node_crash(node, kind == HIVE_EVENT_DIED ? CRASH_POWER : CRASH_PROCESS);
        cluster.nodes[queen - 1].exit_status = SIGKILL;
        set_state(queen, kind == HIVE_EVENT_DIED ? HIVE_NODE_DEAD : HIVE_NODE_STOPPED);
    }
    truth_record(cluster.world);
    if (kind == HIVE_EVENT_RUN || kind == HIVE_EVENT_RESUMED)
        send_pace(node);
}

static void end_process(int queen)
{
    const struct node *node = &cluster.world->nodes[queen];
    if (node->state == NODE_UP)
        cluster_control(queen, node->is_paused ? HIVE_EVENT_KILLED : HIVE_EVENT_TERMINATED);
}

/* Starts the queen with an empty disk. */
static void start_anew(int queen, bool is_learner)
{
    struct node *node = &cluster.world->nodes[queen];
    int64_t start_us = cluster.world->now_us + 100; /* the truth has one state for each moment */
    while (world_step(cluster.world, start_us))
        continue;
    if (node->id)
        node_wipe(node);
    node->wants_to_join = true;
    node->is_learner = is_learner;
    cluster_control(queen, HIVE_EVENT_RUN);
}

void cluster_add(int queen, bool is_learner)
{
    truth.listed |= TRUTH_BIT(queen);
    start_anew(queen, is_learner);
}

void cluster_remove(int queen)
{
    end_process(queen);
    truth.listed &= ~TRUTH_BIT(queen);
    struct hive_event healed = {.kind = HIVE_EVENT_HEALED};
    snprintf(healed.node, sizeof healed.node, "q%d", queen);
    if (truth_at(queen, truth.now_us)->cuts)
        add_event(healed);
    EACH_QUEEN(other, UINT64_MAX) /* the launcher forgets the faults of its links */
        cluster.world->cut[queen][other] = cluster.world->cut[other][queen] = 0;
    truth_record(cluster.world);
}

void cluster_wipe(int queen)
{
    end_process(queen);
    start_anew(queen, false);
}

void cluster_slow_down(int factor)
{
    add_event((struct hive_event){.kind = HIVE_EVENT_SLOWED, .to = (uint64_t)factor});
    cluster.file.slow = factor;
    truth.slow_motion_us = cluster.world->slow_motion_us = HIVE_SLOW_MESSAGE_MS * MS * factor;
    EACH_QUEEN(queen, truth_running())
        send_pace(&cluster.world->nodes[queen]);
}

static void list_names(uint64_t queens, char names[HIVE_EVENT_NODES_BYTES])
{
    EACH_QUEEN(queen, queens) {
        size_t used = strlen(names);
        snprintf(names + used, HIVE_EVENT_NODES_BYTES - used, used ? ", q%d" : "q%d", queen);
    }
}

static void add_link_event(enum hive_event_kind kind, uint64_t one, uint64_t other)
{
    struct hive_event event = {.kind = kind};
    list_names(one, event.node);
    list_names(other, event.peer);
    if (one && other)
        add_event(event);
}

void cluster_cut(uint64_t one, uint64_t other)
{
    one &= truth.listed;
    other &= truth.listed;
    add_link_event(HIVE_EVENT_CUT, one, other);
    EACH_QUEEN(from, one)
        EACH_QUEEN(to, other)
            cluster.world->cut[from][to] = cluster.world->cut[to][from] = 1;
    truth_record(cluster.world);
}

void cluster_heal(void)
{
    add_event((struct hive_event){.kind = HIVE_EVENT_HEALED});
    memset(cluster.world->cut, 0, sizeof cluster.world->cut);
    memset(cluster.world->lasting_delay_us, 0, sizeof cluster.world->lasting_delay_us);
    EACH_QUEEN(queen, UINT64_MAX)
        cluster.world->nodes[queen].lasting_disk_us = 0;
    cluster.world->faulty_nodes = 0;
    truth_record(cluster.world);
}

/* Adds the launcher's events for the faults of the links between the queen and the `others`. */
static void report_links(int queen, uint64_t others)
{
    const struct truth_state *state = truth_at(queen, truth.now_us);
    add_link_event(HIVE_EVENT_CUT, TRUTH_BIT(queen), state->cuts & others);
    add_link_event(HIVE_EVENT_DELAYED, TRUTH_BIT(queen), state->delays & others);
    add_link_event(HIVE_EVENT_LOSSY, TRUTH_BIT(queen), state->losses & others);
}

void cluster_add_lasting_faults(struct sim_random *random)
{
    struct world *world = cluster.world;
    lasting_faults_add(world, random, sim_random_chance(random, 700));
    EACH_QUEEN(queen, ~truth.listed)
        EACH_QUEEN(other, UINT64_MAX)
            world->cut[queen][other] = world->cut[other][queen] = 0;
    truth_record(world);
    EACH_QUEEN(queen, UINT64_MAX) {
        if (world->nodes[queen].stays_down && truth.listed & TRUTH_BIT(queen) &&
            cluster.nodes[queen - 1].process.pid)
            cluster_control(queen, HIVE_EVENT_DIED);
        world->nodes[queen].stays_down = false; /* the user may start it */
    }
    uint64_t others = truth.listed;
    EACH_QUEEN(queen, truth.listed & world->faulty_nodes >> 1) {
        others &= ~TRUTH_BIT(queen);
        report_links(queen, others);
    }
}

/* ---- the queens ---- */

static enum hive_raft_state state_of(enum raft_role role)
{
    static const enum hive_raft_state states[] = {[RAFT_FOLLOWER] = HIVE_RAFT_FOLLOWER,
                                                  [RAFT_CANDIDATE] = HIVE_RAFT_CANDIDATE,
                                                  [RAFT_LEADER] = HIVE_RAFT_LEADER};
    return states[role];
}

static void add_lists(const struct node *node, const struct queen_status *status, struct hive_health *health)
{
    health->transitions = hive_calloc(HIVE_TRANSITIONS, sizeof *health->transitions);
    health->peers = hive_calloc(SIM_NODES, sizeof *health->peers);
    health->faults = hive_calloc(SIM_NODES, sizeof *health->faults);
    for (size_t i = 0; i < status->transition_count; i++) {
        const struct raft_transition *change = &status->transitions[i].transition;
        health->transitions[health->transition_count++] =
            (struct hive_transition){.time_ms = status->transitions[i].time_ms,
                                     .term = change->term,
                                     .state = state_of(change->role),
                                     .reason_code = (int)change->reason_code};
    }
    for (size_t i = 0; i < status->peer_count; i++) {
        struct hive_peer_health *peer = &health->peers[health->peer_count++];
        *peer = (struct hive_peer_health){.has_progress = status->role == RAFT_LEADER,
                                          .match = status->peers[i].match,
                                          .next = status->peers[i].next,
                                          .last_ack_ms = status->peers[i].last_ack_ms};
        snprintf(peer->kind, sizeof peer->kind, "%s", raft_member_kind_names[status->peers[i].kind]);
        memcpy(peer->address, status->peers[i].address, sizeof peer->address);
    }
    EACH_QUEEN(other, truth_at((int)node->number, truth.now_us)->cuts) {
        struct hive_fault *fault = &health->faults[health->fault_count++];
        fault->cut = true;
        memcpy(fault->to, cluster.nodes[other - 1].address, sizeof fault->to);
    }
}

void cluster_health(int queen, struct hive_health *health)
{
    static const char *const standings[] = {[RAFT_STATUS_NONE] = "none",
                                            [RAFT_STATUS_LEARNER] = "learner",
                                            [RAFT_STATUS_VOTER] = "voter",
                                            [RAFT_STATUS_REMOVED] = "removed"};
    static struct queen_status status;
    struct node *node = &cluster.world->nodes[queen];
    const struct trace *events = queen_trace(node->queen);
    loop_enter(node);
    queen_status(node->queen, &status);
    *health = (struct hive_health){
        .ready = status.leader[0],
        .can_fault = true,
        .mode = HIVE_MODE_QUEEN,
        .pid = cluster.nodes[queen - 1].process.pid,
        .started_at = cluster.nodes[queen - 1].process.started_at,
        .now_ms = status.now_ms,
        .raft_state = state_of(status.role),
        .reason_code = (int)status.reason_code,
        .term = status.term,
        .durable_term = status.durable_term,
        .slow = cluster.file.slow,
        .last_heartbeat_ms = status.last_heartbeat_ms,
        .log_first = status.first,
        .log_last = status.last,
        .log_commit = status.commit,
        .log_applied = status.applied,
        .log_last_term = status.last_term,
        .last_event = events->event_count,
    };
    const struct truth_state *start = truth_at(queen, truth.now_us);
    while (start[-1].is_up)
        start--;
    health->uptime_ms = (truth.now_us - start->time_us) / 1000;
    memcpy(health->address, node->address, sizeof health->address);
    memcpy(health->leader, status.leader, sizeof health->leader);
    memcpy(health->voted_for, status.voted_for, sizeof health->voted_for);
    snprintf(health->reason, sizeof health->reason, "%.*s", (int)sizeof health->reason - 1, status.reason);
    snprintf(health->standing, sizeof health->standing, "%s", standings[status.standing]);
    add_lists(node, &status, health);
}

/* Makes the event what an older release would report. Returns false if that release has no such event. */
static bool make_old(const struct node *node, const struct trace_event *event, struct hive_event *item)
{
    if (!raft_configuration_find(raft_configuration(replica_raft(node->replica)), event->peer))
        item->peer[0] = '\0';
    if (event->kind == HIVE_EVENT_CANDIDATE || event->kind == HIVE_EVENT_PRE_VOTE)
        EVENT_LEADER_IS_REMOVED(item) = 0;
    if (truth.release == TRUTH_1_4 && event->kind == HIVE_EVENT_STORED && event->peer == node->id)
        return false;
    return event->kind != HIVE_EVENT_VOTERS;
}

size_t cluster_events(int queen, uint64_t after, struct hive_event events[CLUSTER_EVENTS])
{
    const struct node *node = &cluster.world->nodes[queen];
    const struct trace *trace = queen_trace(node->queen);
    const struct trace_event *event;
    size_t count = 0;
    while ((event = trace_next_event(trace, after, &after))) {
        struct hive_event *item = &events[count];
        trace_export_event(trace, event, after, item);
        item->time_us += TRUTH_EPOCH_US;
        memcpy(item->node, node->address, sizeof item->node - 1);
        if (truth.release == TRUTH_CURRENT || make_old(node, event, item))
            count++;
    }
    return count;
}
