/* The memory of hivetop's model and history during a simulated day: five queens and three drones under load
 * answer twice a second, and there is an election every ten seconds. Usage: hivetop_memory [HOURS] */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "hive/memory.h"
#include "hive/splitmix.h"
#include "recording/history.h"

#define QUEENS          5
#define DRONES          3
#define ROUND_MS        500
#define ELECTION_ROUNDS 20
#define HOUR_MS         3600000

struct cluster {
    struct model model;
    uint64_t term, commit, last_event, random;
    int leader;
    struct hive_transition transitions[QUEENS][HIVE_TRANSITIONS];
    size_t transition_counts[QUEENS];
};

static int64_t any(struct cluster *cluster, int most)
{
    return (int64_t)(hive_mix_next(&cluster->random) % (uint64_t)most);
}

static void write_address(int node, char *address)
{
    snprintf(address, HIVE_NAME_BYTES, "127.0.0.1:%d", 8080 + node);
}

static void add_event(struct cluster *cluster, int node, enum hive_event_kind kind)
{
    struct hive_event event = {.time_us = cluster->model.unix_ms * 1000 + kind * 1000 + any(cluster, 1000),
                               .number = ++cluster->last_event,
                               .kind = kind,
                               .term = cluster->term,
                               .voters = QUEENS};
    write_address(node, event.node);
    write_address(cluster->leader, event.peer);
    model_take_story(&cluster->model, cluster->model.nodes[node], &event, 1);
}

static void add_transition(struct cluster *cluster, int queen, enum hive_raft_state state)
{
    struct hive_transition *list = cluster->transitions[queen];
    size_t *count = &cluster->transition_counts[queen];
    if (*count == HIVE_TRANSITIONS)
        memmove(list, list + 1, --*count * sizeof *list);
    list[(*count)++] = (struct hive_transition){
        .time_ms = cluster->model.unix_ms, .term = cluster->term, .state = state, .reason = "a higher term"};
}

static void elect(struct cluster *cluster)
{
    cluster->term++;
    cluster->leader = (int)any(cluster, QUEENS);
    add_event(cluster, cluster->leader, HIVE_EVENT_PRE_VOTE);
    add_event(cluster, cluster->leader, HIVE_EVENT_CANDIDATE);
    add_event(cluster, cluster->leader, HIVE_EVENT_LEADER);
    add_transition(cluster, cluster->leader, HIVE_RAFT_CANDIDATE);
    add_transition(cluster, cluster->leader, HIVE_RAFT_LEADER);
    for (int queen = 0; queen < QUEENS; queen++) {
        if (queen == cluster->leader)
            continue;
        add_event(cluster, queen, HIVE_EVENT_WOULD_VOTE);
        add_event(cluster, queen, HIVE_EVENT_VOTED);
        add_event(cluster, queen, HIVE_EVENT_FOLLOWS);
        add_transition(cluster, queen, HIVE_RAFT_FOLLOWER);
    }
}

static void describe_queen(struct cluster *cluster, int queen, struct hive_health *health)
{
    bool leads = queen == cluster->leader;
    health->mode = HIVE_MODE_QUEEN;
    health->raft_state = leads ? HIVE_RAFT_LEADER : HIVE_RAFT_FOLLOWER;
    health->term = cluster->term;
    health->log_last = health->log_commit = health->log_applied = cluster->commit;
    health->last_event = cluster->last_event;
    health->last_heartbeat_ms = health->now_ms - any(cluster, 30);
    write_address(cluster->leader, health->leader);
    health->transition_count = cluster->transition_counts[queen];
    health->transitions =
        (void *)hive_memdup(cluster->transitions[queen], sizeof cluster->transitions[queen]);
    health->peers = hive_calloc(QUEENS, sizeof *health->peers);
    health->drones = hive_calloc(DRONES, sizeof *health->drones);
    for (int other = 0; other < QUEENS; other++) {
        if (other == queen)
            continue;
        struct hive_peer_health *peer = &health->peers[health->peer_count++];
        *peer = (struct hive_peer_health){.kind = "voter", .has_progress = leads, .match = cluster->commit};
        peer->last_ack_ms = leads ? health->now_ms - any(cluster, 30) : 0;
        write_address(other, peer->address);
    }
    for (; leads && health->drone_count < DRONES; health->drone_count++) {
        write_address(QUEENS + (int)health->drone_count, health->drones[health->drone_count].address);
        health->drones[health->drone_count].last_seen_ms = health->now_ms - any(cluster, 900);
    }
}

static void answer(struct cluster *cluster, int node)
{
    struct model *model = &cluster->model;
    struct health_report report = {.health = {.ready = true,
                                              .mode = HIVE_MODE_DRONE,
                                              .pid = 1000 + node,
                                              .now_ms = model->unix_ms,
                                              .uptime_ms = model->now_ms}};
    struct hive_usage usage = {.memory_bytes = 13000000 + any(cluster, 99) * 4096,
                               .sync_us = any(cluster, 5000)};
    write_address(node, report.health.address);
    if (node < QUEENS)
        describe_queen(cluster, node, &report.health);
    struct node *known = model_node(model, report.health.address);
    model_take_health(model, known, &report, 200 + any(cluster, 800));
    model_take_usage(model, known, &usage);
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    struct model *model = &cluster.model;
    struct history history;
    struct history_cursor cursor = {0};
    int64_t hours = argc > 1 ? strtol(argv[1], NULL, 10) : 24;
    model_set_time(model, HOUR_MS, INT64_C(1800000000000));
    for (int node = 0; node < QUEENS + DRONES; node++) {
        char address[HIVE_ADDRESS_BYTES];
        write_address(node, address);
        model_add(model, node < QUEENS ? HIVE_ROLE_QUEEN : HIVE_ROLE_DRONE, address);
    }
    history_init(&history, HISTORY_BYTES);
    history_start(&history, model);
    model->listener = history_take;
    model->listener_context = &history;
    for (int64_t round = 0; round < hours * HOUR_MS / ROUND_MS; round++) {
        model_set_time(model, model->now_ms + ROUND_MS, model->unix_ms + ROUND_MS);
        cluster.commit += 9 + (uint64_t)any(&cluster, 3);
        if (round % ELECTION_ROUNDS == 0)
            elect(&cluster);
        for (int node = 0; node < QUEENS + DRONES; node++)
            answer(&cluster, node);
        if (model->now_ms % HOUR_MS)
            continue;
        struct rusage used;
        history_seek(&history, &cursor, model->now_ms - HOUR_MS / 2); /* the user rewinds */
        getrusage(RUSAGE_SELF, &used);
        printf("hour %2lld: at most %.1f MB resident; %.1f MB of it hold the last %lld minutes\n",
               (long long)(model->now_ms / HOUR_MS - 1), (double)used.ru_maxrss * 1024 / 1e6,
               (double)history_bytes(&history) / 1e6,
               (long long)(model->now_ms - history_first_ms(&history)) / 60000);
    }
    history_cursor_finish(&cursor);
    history_finish(&history);
    model_finish(model);
    return 0;
}
