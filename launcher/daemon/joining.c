/* `is_wiping` in the cluster file stays set until the new member answers. So if anything interrupts the join,
 * even the end of the launcher, the next start begins again with the admission. */
#include "daemon/joining.h"

#include <stdio.h>
#include <stdlib.h>

#include "hive/clock.h"
#include "hive/memory.h"

#define CHANGE_TIMEOUT_MS 2000
#define CHANGE_AGAIN_MS   100
#define START_AGAIN_MS    1000
#define STARTS            8

/* Handles the result of an admission or a promotion. After a failure, the next attempt goes to another
 * member. */
static void take_outcome(void *context, enum hive_exit status, const char *text)
{
    struct node *node = context;
    node->joining.is_pending = false;
    node->joining.again_ms = hive_clock_monotonic_ms() + CHANGE_AGAIN_MS;
    if (status != HIVE_EXIT_OK) {
        node->joining.turn++;
        snprintf(node->reason, sizeof node->reason, "%s", text);
    } else if (node->joining.change.kind == HIVE_CHANGE_ADMIT) {
        node->joining.admission = hive_strdup(text);
    }
}

/* Returns true if the node `to` runs, and its link with the node `from` is not cut in either direction. */
static bool can_reach(const struct nodes *nodes, size_t from, size_t to)
{
    const char *a = nodes->cluster_file->nodes[from].name, *b = nodes->cluster_file->nodes[to].name;
    const struct link *there = links_find(&nodes->links, a, b), *back = links_find(&nodes->links, b, a);
    return nodes->items[to]->plan.actual == RUN_RUNNING && !(there && there->is_cut) &&
           !(back && back->is_cut);
}

bool joining_may_connect(struct nodes *nodes, size_t from, size_t to)
{
    struct joining *joining = &nodes->items[from]->joining;
    if (!nodes->cluster_file->nodes[from].is_wiping)
        return true;
    if (joining->sponsor == nodes->cluster_file->nodes[to].peer_port)
        joining->sponsor = 0;
    return !joining->sponsor && can_reach(nodes, from, to);
}

/* Asks a reachable member to admit or promote node `i`, unless a request is pending or the next one is not
 * due. The members are asked in turn, since any of them may be cut off. */
static void request(struct nodes *nodes, size_t i, enum hive_change_kind kind, int64_t now_ms)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    struct joining *joining = &nodes->items[i]->joining;
    if (joining->is_pending || now_ms < joining->again_ms)
        return;
    joining->again_ms = now_ms + CHANGE_AGAIN_MS;
    for (size_t tried = 0; tried < file->node_count; tried++, joining->turn++) {
        size_t at = joining->turn % file->node_count;
        if (nodes->items[at]->readiness != READINESS_JOINED || !can_reach(nodes, i, at))
            continue;
        joining->change = (struct hive_change){
            .kind = kind, .timeout_ms = CHANGE_TIMEOUT_MS, .done = take_outcome, .context = nodes->items[i]};
        hive_change_address(&joining->change, &file->nodes[i], file->nodes[at].address);
        joining->sponsor = kind == HIVE_CHANGE_ADMIT ? file->nodes[at].peer_port : 0;
        joining->is_pending = true;
        nodes->sys->change(&nodes->session, &joining->change);
        return;
    }
}

static bool needs_admission(const struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    return nodes->sys->change && file->founded && file->node_count > 1 &&
           (nodes->items[i]->must_wipe || file->nodes[i].is_wiping || !cluster_has_data(&file->nodes[i]));
}

bool joining_may_start(struct nodes *nodes, size_t i, int64_t now_ms, int64_t *due_ms)
{
    const struct joining *joining = &nodes->items[i]->joining;
    if (joining->admission || !needs_admission(nodes, i))
        return true;
    nodes->is_changed |= !nodes->cluster_file->nodes[i].is_wiping;
    nodes->cluster_file->nodes[i].is_wiping = true;
    request(nodes, i, HIVE_CHANGE_ADMIT, now_ms);
    if (!joining->is_pending && joining->again_ms < *due_ms)
        *due_ms = joining->again_ms;
    return false;
}

void joining_promote(struct nodes *nodes, size_t i, int64_t now_ms)
{
    if (nodes->sys->change && nodes->items[i]->joining.is_learner &&
        nodes->items[i]->readiness >= READINESS_ANSWERS)
        request(nodes, i, HIVE_CHANGE_PROMOTE, now_ms);
}

bool joining_retries(struct nodes *nodes, size_t i)
{
    struct node *node = nodes->items[i];
    if (!nodes->sys->change || !nodes->cluster_file->nodes[i].is_wiping || plan_is_ending(&node->plan) ||
        ++node->joining.failures == STARTS) {
        node->joining.failures = 0;
        return false;
    }
    node->joining.again_ms = hive_clock_monotonic_ms() + START_AGAIN_MS;
    return true;
}

void joining_finish(struct node *node)
{
    hive_session_forget(&node->nodes->session, &node->joining.change);
    free(node->joining.admission);
    node->joining.admission = NULL;
    node->joining.is_pending = node->joining.is_learner = false;
}
