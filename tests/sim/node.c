/* A queen's process: it recovers from its disk, runs the queen, and can crash at any time. */
#include <assert.h>

#include "sim/checks.h"
#include "sim/faults.h"
#include "sim/network.h"
#include "sim/trace.h"

#define STOP_US (20000 * MS) /* a queen stops within this time */

int64_t node_now_ms(const struct node *node)
{
    return sim_clock_ms(&node->clock, node->world->now_us);
}

int64_t node_disk_delay_us(struct node *node)
{
    struct world *world = node->world;
    int64_t delay_us =
        sim_random_skewed(&world->disk_random, world->config.disk_min_us, world->config.disk_max_us);
    delay_us = delay_us * node->slow_factor + node->lasting_disk_us;
    int64_t stall_us = node->stalled_until_us - world->now_us;
    return delay_us + (stall_us > 0 ? stall_us : 0);
}

bool node_is_alive(struct node *node)
{
    if (node->state != NODE_UP || node->is_crashing)
        return false;
    if (!node->disk->is_dead)
        return true;
    node->world->coverage.counts[COVER_CRASHES_IN_DISK]++;
    sim_faults_crashed(node, node->disk_crash);
    return false;
}

/* ---- start and end ---- */

/* The disk failed or ended the process during the start. */
static void start_failed(struct node *node, const char *reason)
{
    if (!node->disk->is_dead && node->disk->failures == node->seen_failures)
        world_fail(node->world, "%s cannot start: %s", node->address, reason);
    node->replica = NULL;
    if (node_is_alive(node))
        sim_faults_crashed(node, CRASH_PROCESS);
}

void node_start(struct node *node)
{
    struct world *world = node->world;
    const struct world_config *settings = &world->config;
    struct queen_config config = {
        .loop = &node->loop.uv,
        .data_directory = "/queen",
        .election_timeout = {settings->raft.election_timeout_min_ms, settings->raft.election_timeout_max_ms},
        .heartbeat_ms = settings->raft.heartbeat_ms,
        .request_timeout_ms = settings->request_timeout_ms,
        .snapshot_entries = (int64_t)settings->snapshot_entries,
        .snapshot_bytes = (int64_t)settings->snapshot_bytes,
        .read_lease = settings->raft.read_lease,
        .clock_drift_percent = (int)settings->raft.clock_drift_percent,
    };
    struct hive_error error = {0};
    assert(node->state != NODE_UP);
    memcpy(config.address, node->address, sizeof config.address);
    node->state = NODE_UP;
    node->process = ++world->process_count;
    node->seen_failures = node->disk->failures;
    trace_event(world, node, "starts");
    loop_start(node);
    loop_enter(node);
    if (queen_start(&config, &node->queen, &error)) {
        start_failed(node, error.message);
        return;
    }
    checks_start(node);
    loop_continue(node);
}

/* The process has ended, by a crash or after queen_stop. */
static void end_process(struct node *node)
{
    struct world *world = node->world;
    queen_destroy(node->queen);
    node->queen = NULL;
    node->replica = NULL;
    if (!LIST_EMPTY(&node->rpcs))
        world_fail(world, "%s ended without a reply to a peer", node->address);
    bool has_lost_power = node->is_crashing && node->crash == CRASH_POWER;
    network_process_ended(node, !has_lost_power);
    sim_disk_revive(node->disk);
    if (has_lost_power) {
        world->coverage.counts[COVER_POWER_LOSSES]++;
        uint64_t lost = node->disk->lost_sectors;
        sim_disk_kill(node->disk);
        sim_disk_lose_power(node->disk);
        sim_disk_revive(node->disk);
        world->coverage.counts[COVER_LOST_SECTORS] += node->disk->lost_sectors - lost;
    }
    node->is_crashing = false;
    node->state = NODE_DOWN;
    trace_step(node);
}

void node_crash(struct node *node, enum crash_kind kind)
{
    struct world *world = node->world;
    if (node->state != NODE_UP || node->is_crashing)
        return;
    trace_event(world, node, kind == CRASH_POWER ? "loses power" : "process ends");
    world->coverage.counts[COVER_CRASHES]++;
    if (node->is_paused)
        node_pause(node, false);
    loop_enter(node);
    if (node->queen) {
        writer_crash(node);
        loop_crash(node);
        sim_disk_kill(node->disk);
    }
    node->is_crashing = true;
    node->crash = kind;
    if (world->stopping == node)
        return; /* node_stop does the rest */
    if (node->queen)
        queen_stop(node->queen); /* frees memory: its disk and its connections are dead */
    end_process(node);
}

bool node_stop(struct node *node)
{
    struct world *world = node->world;
    int64_t start_us = world->now_us;
    if (world->stopping)
        return false;
    trace_event(world, node, "stops");
    world->coverage.counts[COVER_STOPS]++;
    world->stopping = node;
    loop_enter(node);
    queen_stop(node->queen); /* runs the world meanwhile */
    world->stopping = NULL;
    if (world->now_us - start_us > STOP_US)
        world_fail(world, "%s needs %lld ms to stop", node->address,
                   (long long)(world->now_us - start_us) / 1000);
    end_process(node);
    return true;
}

void node_wipe(struct node *node)
{
    assert(node->state != NODE_UP);
    trace_event(node->world, node, "gets an empty disk");
    node->world->coverage.counts[COVER_WIPES]++;
    world_forget_id(node);
    sim_disk_destroy(node->disk);
    node->disk = sim_disk_create(sim_random_stream(sim_random_next(&node->world->disk_random), node->number));
    node->has_bootstrap = false;
}

void node_pause(struct node *node, bool is_paused)
{
    if (node->is_paused == is_paused)
        return;
    node->is_paused = is_paused;
    if (is_paused)
        return;
    /* Events of the pause run now, in their order. */
    for (size_t i = 0; i < node->deferred.count; i++) {
        struct sim_event event = node->deferred.events[i];
        event.at_us = node->world->now_us;
        sim_events_add(&node->world->events, &event);
    }
    node->deferred.count = 0;
}
