/* An experiment stores the state of nodes and links when it begins, and restores it when it ends. Changes are
 * not recorded. */
#include "daemon/experiments.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hive/memory.h"

static bool is_of(const struct experiment *experiment, struct hive_process process)
{
    return experiment->process.pid == process.pid && experiment->process.started_at == process.started_at;
}

const struct experiment *experiments_find(const struct experiment *experiments, struct hive_process process)
{
    while (experiments && !is_of(experiments, process))
        experiments = experiments->next;
    return experiments;
}

/* The next newer experiment began with the changes of this one, which are undone. So it gets the state from
 * which this one began. */
void experiments_remove(struct experiment **experiments, struct hive_process process)
{
    struct experiment *newer = NULL;
    for (; *experiments && !is_of(*experiments, process); experiments = &newer->next)
        newer = *experiments;
    struct experiment *removed = *experiments;
    if (!removed)
        return;
    *experiments = removed->next;
    if (newer) {
        struct experiment state = *newer;
        newer->links = removed->links;
        newer->running = removed->running;
        newer->running_count = removed->running_count;
        removed->links = state.links;
        removed->running = state.running;
    }
    links_finish(&removed->links);
    free(removed->running);
    free(removed);
}

void experiments_begin(struct experiment **experiments, const struct nodes *nodes,
                       struct hive_process process)
{
    const struct hive_cluster_file *file = nodes->cluster_file;
    struct experiment *experiment = hive_calloc(1, sizeof *experiment);
    experiments_remove(experiments, process);
    *experiment = (struct experiment){.process = process, .links = nodes->links, .next = *experiments};
    experiment->links.items = hive_calloc(nodes->links.count + 1, sizeof *nodes->links.items);
    for (size_t i = 0; i < nodes->links.count; i++)
        experiment->links.items[i] = nodes->links.items[i];
    experiment->running = hive_calloc(file->node_count + 1, sizeof *experiment->running);
    for (size_t i = 0; i < file->node_count; i++)
        if (nodes->items[i]->plan.wanted == RUN_RUNNING)
            memcpy(experiment->running[experiment->running_count++], file->nodes[i].name, HIVE_NAME_BYTES);
    *experiments = experiment;
}

/* All nodes with rules get the present ones. */
static void send_rules(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (links_find(&nodes->links, nodes->cluster_file->nodes[i].name, NULL))
            fault_sync_change(&nodes->items[i]->faults);
}

static void restore_links(struct nodes *nodes, const struct links *before)
{
    struct links *links = &nodes->links;
    size_t ignored;
    if (links->count && !before->count)
        nodes_add_event(nodes, &(struct hive_event){.kind = HIVE_EVENT_HEALED});
    send_rules(nodes); /* sent later, so these get what follows */
    links->items = hive_realloc(links->items, before->count + 1, sizeof *links->items);
    links->count = 0;
    for (size_t i = 0; i < before->count; i++)
        if (nodes_find(nodes, before->items[i].from, &ignored) &&
            nodes_find(nodes, before->items[i].to, &ignored))
            links->items[links->count++] = before->items[i];
    send_rules(nodes);
    nodes->is_changed |= links->slow > 0; /* for links_save_covered */
    if (links->slow != before->slow)
        nodes_slow_down(nodes, before->slow, false);
}

bool experiment_undo(const struct experiment *experiment, struct nodes *nodes)
{
    size_t i;
    for (i = 0; i < nodes->cluster_file->node_count; i++) {
        const struct plan *plan = &nodes->items[i]->plan;
        if (plan->actual != RUN_DOWN && !plan_is_settled(plan) && !plan_is_ending(plan))
            return false;
    }
    restore_links(nodes, &experiment->links);
    for (size_t n = 0; n < experiment->running_count; n++) {
        if (!nodes_find(nodes, experiment->running[n], &i))
            continue;
        struct plan *plan = &nodes->items[i]->plan;
        plan->is_restart = plan_is_ending(plan);
        plan->wanted = RUN_RUNNING;
    }
    return true;
}

void experiments_undo_abandoned(struct experiment **experiments, struct nodes *nodes)
{
    for (struct experiment *each = *experiments, *next; each; each = next) {
        next = each->next;
        if (hive_process_is_alive(each->process) || (!nodes->is_ending && !experiment_undo(each, nodes)))
            continue;
        if (!nodes->is_ending)
            report_event(nodes->report, REPORT_WAIT, "cluster",
                         "process %d has ended in the middle of an experiment, which is undone",
                         (int)each->process.pid);
        experiments_remove(experiments, each->process);
        char *highlight = hive_cluster_file_path(nodes->cluster_file, HIVE_CLUSTER_HIGHLIGHT);
        unlink(highlight); /* of a lesson that was interrupted */
        free(highlight);
    }
}
