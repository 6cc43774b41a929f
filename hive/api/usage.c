/* Measures what this node uses. A timer takes the readings, so that a rate covers the same time however often
 * it is requested. */
#include "api/usage.h"

#include "base/cpu_time.h"
#include "base/handle.h"
#include "drone/drone.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "io/disk_thread.h"
#include "queen/queen.h"

#define FIRST_MS 500

struct node_usage {
    uv_timer_t timer;
    const struct node *node;
    struct hive_meter cpu, sync;
    int64_t memory_bytes;
};

double node_usage_cpu_s(void)
{
    return (double)hive_clock_process_us() / 1e6;
}

int64_t node_usage_memory_bytes(void)
{
    size_t bytes = 0;
    uv_resident_set_memory(&bytes);
    return (int64_t)bytes;
}

static void measure(uv_timer_t *timer)
{
    struct node_usage *usage = timer->data;
    hive_meter_take(&usage->cpu, 100 * node_usage_cpu_s(), (double)hive_clock_monotonic_us() / 1e6);
    usage->memory_bytes = node_usage_memory_bytes();
    if (usage->node->queen) {
        const struct sync_times *times = queen_sync_times(usage->node->queen);
        hive_meter_take(&usage->sync, times->sum_s * 1e6, (double)times->count);
    }
}

void node_usage_start(struct node *node)
{
    struct node_usage *usage = node->usage = hive_calloc(1, sizeof *usage);
    usage->node = node;
    uv_timer_init(node->loop, &usage->timer);
    usage->timer.data = usage;
    uv_timer_start(&usage->timer, measure, FIRST_MS, HIVE_USAGE_MS);
    measure(&usage->timer);
}

void node_usage_stop(struct node *node)
{
    if (node->usage)
        uv_close((uv_handle_t *)&node->usage->timer, handle_free_owner);
    node->usage = NULL;
}

void node_usage_append(const struct node *node, struct hive_buffer *json)
{
    const struct node_usage *own = node->usage;
    if (!own)
        return;
    struct hive_usage usage = {
        .cpu_percent = own->cpu.rate,
        .has_cpu = own->cpu.has_rate,
        .memory_bytes = own->memory_bytes,
        .has_memory = own->memory_bytes > 0,
        .data_bytes = node->queen ? (int64_t)fsm_store_bytes(queen_state(node->queen)) : 0,
        .has_data = node->queen != NULL,
        .sync_us = (int64_t)own->sync.rate,
        .has_sync = own->sync.has_rate,
    };
    if (node->drone)
        drone_usage(node->drone, &usage);
    hive_usage_append(json, &usage);
    hive_usage_finish(&usage);
}
