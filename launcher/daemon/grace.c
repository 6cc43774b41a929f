/* The programs' supervisors enforce the grace periods. The launcher only distinguishes a drone that waits for
 * its programs from one that is stuck. */
#include "daemon/grace.h"

#include <sys/param.h>

#include "control/cluster_status.h"
#include "hive/clock.h"

#define POLL_MS 500

static void report_programs(const struct node *node, int count)
{
    const struct nodes *nodes = node->nodes;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i] == node)
            report_event(nodes->report, REPORT_WAIT, nodes->cluster_file->nodes[i].name,
                         "waits for the grace period of %d program%s", count, count == 1 ? "" : "s");
}

/* Handles the health of a stopping drone. If the drone still runs programs, its time to stop is extended. */
static void take_answer(struct hive_http_response *response, void *context)
{
    struct grace *grace = context;
    struct plan *plan = &grace->node->plan;
    struct hive_health health = {0};
    int64_t now_ms = hive_clock_monotonic_ms();
    grace->is_polling = false;
    grace->poll_at_ms = now_ms + POLL_MS;
    if (response->status == 200 &&
        !hive_health_parse(response->body.data, response->body.size, &health, NULL) && health.running > 0) {
        if (!plan->extension_ms)
            report_programs(grace->node, health.running);
        plan->extension_ms = now_ms - plan->terminated_at_ms;
    }
    hive_health_finish(&health);
}

int64_t grace_poll(struct nodes *nodes, int64_t now_ms)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    int64_t due_ms = INT64_MAX;
    for (size_t i = 0; i < file->node_count && file->keep; i++) {
        struct node *node = nodes->items[i];
        if (node->plan.role != HIVE_ROLE_DRONE || !node->plan.was_terminated || node->grace.is_polling)
            continue;
        int64_t poll_at_ms = MAX(node->grace.poll_at_ms, node->plan.terminated_at_ms + POLL_MS);
        if (now_ms < poll_at_ms) {
            due_ms = MIN(due_ms, poll_at_ms);
            continue;
        }
        node->grace = (struct grace){.node = node, .is_polling = true};
        cluster_status_get_health(nodes->client, file->nodes[i].address, NULL, NODES_GRACE_MS, take_answer,
                                  &node->grace);
    }
    return due_ms;
}

void grace_end(struct node *node)
{
    hive_http_client_forget(node->nodes->client, &node->grace);
    node->grace = (struct grace){0};
}
