/* Stands in for the launcher and for the HTTP API of the queens, which the simulator does not run. */
#include "sim/panels/cluster.h"

#include <signal.h>

#include "client/replication_events.h"
#include "hive/memory.h"
#include "queen/status.h"
#include "queen/trace.h"
#include "raft/configuration.h"
#include "sim/panels/truth.h"
#include "sim/world.h"

#define LAUNCHER_EVENTS 32 /* as many as the launcher keeps */

static struct {
    struct world *world;
    bool is_released;
    struct hive_cluster_file file;
    struct hive_cluster_file_node nodes[SIM_NODES];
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

void cluster_begin(struct world *world, bool is_released)
{
    memset(&cluster, 0, sizeof cluster);
    cluster.world = world;
    cluster.is_released = is_released;
    cluster.file = (struct hive_cluster_file){.name = "sim",
                                              .nodes = cluster.nodes,
                                              .node_count = world->config.founders,
                                              .events = cluster.events,
                                              .has_events = true,
                                              .can_fault = true};
    for (int queen = 1; queen <= (int)world->config.founders; queen++) {
        struct hive_cluster_file_node *listed = &cluster.nodes[queen - 1];
        world->nodes[queen].clock = (struct sim_clock){.rate_ppm = 1000000, .unix_ms = TRUTH_EPOCH_US / 1000};
        *listed = (struct hive_cluster_file_node){.role = HIVE_ROLE_QUEEN, .starts = 1};
        snprintf(listed->name, sizeof listed->name, "q%d", queen);
        memcpy(listed->address, world->nodes[queen].address, sizeof listed->address);
        set_state(queen, HIVE_NODE_RUNNING);
    }
}

const struct hive_cluster_file *cluster_file(void)
{
    return &cluster.file;
}

void cluster_control(int queen, enum hive_event_kind kind)
{
    struct node *node = &cluster.world->nodes[queen];
    struct hive_event event = {.kind = kind};
    snprintf(event.node, sizeof event.node, "q%d", queen);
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
}

static void list_names(uint64_t queens, char names[HIVE_EVENT_NODES_BYTES])
{
    EACH_QUEEN(queen, queens) {
        size_t used = strlen(names);
        snprintf(names + used, HIVE_EVENT_NODES_BYTES - used, used ? ", q%d" : "q%d", queen);
    }
}

void cluster_cut(uint64_t one, uint64_t other)
{
    struct hive_event event = {.kind = HIVE_EVENT_CUT};
    list_names(one, event.node);
    list_names(other, event.peer);
    if (!event.node[0] || !event.peer[0])
        return;
    add_event(event);
    EACH_QUEEN(from, one)
        EACH_QUEEN(to, other)
            cluster.world->cut[from][to] = cluster.world->cut[to][from] = 1;
    truth_record(cluster.world);
}

void cluster_heal(void)
{
    add_event((struct hive_event){.kind = HIVE_EVENT_HEALED});
    memset(cluster.world->cut, 0, sizeof cluster.world->cut);
    truth_record(cluster.world);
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
        *peer = (struct hive_peer_health){.kind = "voter",
                                          .has_progress = status->role == RAFT_LEADER,
                                          .match = status->peers[i].match,
                                          .next = status->peers[i].next,
                                          .last_ack_ms = status->peers[i].last_ack_ms};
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
        .standing = "voter",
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
    add_lists(node, &status, health);
}

size_t cluster_events(int queen, uint64_t after, struct hive_event events[CLUSTER_EVENTS])
{
    const struct node *node = &cluster.world->nodes[queen];
    const struct trace_event *event;
    size_t count = 0;
    while ((event = trace_next_event(queen_trace(node->queen), after, &after))) {
        if (cluster.is_released && event->kind == HIVE_EVENT_STORED && event->peer == node->id)
            continue;
        struct hive_event *item = &events[count++];
        *item = (struct hive_event){.number = after,
                                    .time_us = TRUTH_EPOCH_US + event->time_us,
                                    .kind = event->kind,
                                    .term = event->term,
                                    .from = event->from,
                                    .to = event->to,
                                    .voters = event->voters,
                                    .reason_code = (int)event->reason_code};
        list_names(TRUTH_BIT(queen), item->node);
        if (event->peer)
            list_names(TRUTH_BIT(world_node_of(cluster.world, event->peer)->number), item->peer);
        snprintf(item->reason, sizeof item->reason, "%s", event->reason ? event->reason : "");
    }
    return count;
}
