/* The operations that set and heal faults on links, and the one that sets slow motion. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/targets.h"
#include "daemon/operation.h"
#include "hive/buffer.h"
#include "hive/json.h"
#include "hive/memory.h"

/* The indexes of the nodes at the two ends of the links that a request names. */
struct ends {
    size_t *from, *to;
    size_t from_count, to_count;
};

/* Finds the nodes at both ends of the requested links. An end that is not given means all nodes. Returns
 * false if that fails; the request has then been answered, or will be retried. */
static bool find_ends(struct operation *operation, struct ends *ends)
{
    const struct control_request *request = operation->request;
    const struct hive_cluster_file_node *nodes = operation->nodes->cluster_file->nodes;
    const char *from = *request->from ? request->from : "all", *to = *request->to ? request->to : "all";
    if (target_comes_after(from, to)) {
        if (find_targets(operation, to, true, NULL, 0, ends->to, &ends->to_count) ||
            find_targets(operation, from, true, ends->to, ends->to_count, ends->from, &ends->from_count))
            return false;
    } else if (find_targets(operation, from, true, NULL, 0, ends->from, &ends->from_count) ||
               find_targets(operation, to, true, ends->from, ends->from_count, ends->to, &ends->to_count)) {
        return false;
    }
    if (ends->from_count != 1 || ends->to_count != 1 || ends->from[0] != ends->to[0])
        return true;
    answer_problem(operation, 400, "bad-request", "a link needs two nodes, but %s is only one",
                   nodes[ends->from[0]].name);
    return false;
}

/* Sets or heals the requested fault on the link from node `from` to node `to`, in that direction only.
 * Returns false if there is no room for another rule. */
static bool change_link(struct operation *operation, size_t from, size_t to)
{
    const struct hive_cluster_file_node *nodes = operation->nodes->cluster_file->nodes;
    struct links *links = &operation->nodes->links;
    bool is_link = operation->request->verb == CONTROL_LINK;
    if (is_link && !links_change(links, nodes[from].name, nodes[to].name, &operation->request->change))
        return false;
    if (is_link || links_heal(links, nodes[from].name, nodes[to].name))
        add_name(operation, nodes[from].name);
    return true;
}

/* Applies the request to every link between the two ends, and has the new rules sent to the affected nodes.
 * Returns false if there was no room for all rules. */
static bool change_links(struct operation *operation, const struct ends *ends)
{
    bool is_one_way = operation->request->is_one_way, has_room = true;
    for (size_t a = 0; a < ends->from_count; a++)
        for (size_t b = 0; b < ends->to_count && has_room; b++)
            if (ends->from[a] != ends->to[b])
                has_room = change_link(operation, ends->from[a], ends->to[b]) &&
                           (is_one_way || change_link(operation, ends->to[b], ends->from[a]));
    for (size_t n = 0; n < operation->name_count; n++)
        nodes_change_links(operation->nodes, operation->names[n]);
    return has_room;
}

/* Writes the names of the nodes with these indexes to `text`, as in "q1, q2". The text is empty if they are
 * all nodes of the cluster. */
static void list_names(const struct hive_cluster_file *cluster_file, const size_t *nodes, size_t count,
                       char *text, size_t bytes)
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; count < cluster_file->node_count && i < count && used < bytes; i++)
        used += (size_t)snprintf(text + used, bytes - used, "%s%s", i ? ", " : "",
                                 cluster_file->nodes[nodes[i]].name);
}

/* Adds an event that describes the change of links to the cluster's events. Call this before the nodes get
 * the change. If `ends->from` is a single node, that node is overwritten in `ends->to`. */
static void add_link_event(struct operation *operation, const struct ends *ends)
{
    static const enum hive_event_kind kinds[] = {
        [LINK_CUT] = HIVE_EVENT_CUT, [LINK_DELAY] = HIVE_EVENT_DELAYED, [LINK_LOSE] = HIVE_EVENT_LOSSY};
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    const struct control_request *request = operation->request;
    const struct link faults = {.delay_ms = request->change.kind == LINK_DELAY ? request->change.delay_ms : 0,
                                .jitter_ms = request->change.jitter_ms,
                                .loss_percent =
                                    request->change.kind == LINK_LOSE ? request->change.loss_percent : 0};
    struct hive_event event = {.kind = HIVE_EVENT_HEALED};
    if (request->verb == CONTROL_LINK) {
        link_describe(&faults, event.reason, sizeof event.reason);
        if (request->change.kind == LINK_CUT || event.reason[0])
            event.kind = kinds[request->change.kind];
        else /* other faults on these links may go on */
            snprintf(event.reason, sizeof event.reason, "no longer %s",
                     request->change.kind == LINK_DELAY ? "delayed" : "lossy");
    }
    size_t others = 0;
    for (size_t i = 0; i < ends->to_count; i++)
        if (ends->from_count > 1 || ends->to[i] != ends->from[0]) /* a node has no link to itself */
            ends->to[others++] = ends->to[i];
    list_names(cluster_file, ends->from, ends->from_count, event.node, sizeof event.node);
    list_names(cluster_file, ends->to, others, event.peer, sizeof event.peer);
    nodes_add_event(operation->nodes, &event);
}

void advance_links(struct operation *operation, int64_t now_ms)
{
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    (void)now_ms;
    struct ends ends = {.from = hive_calloc(cluster_file->node_count, sizeof *ends.from),
                        .to = hive_calloc(cluster_file->node_count, sizeof *ends.to)};
    if (find_ends(operation, &ends)) {
        operation->phase = PHASE_WAITING;
        if (operation->request->verb == CONTROL_LINK || operation->nodes->links.count > 0)
            add_link_event(operation, &ends);
        if (!change_links(operation, &ends))
            answer_problem(operation, 409, "full",
                           "there can be at most %d faults on links, so not all of these were set: heal some",
                           LINKS_MAX);
    }
    free(ends.from);
    free(ends.to);
}

void advance_slow(struct operation *operation, int64_t now_ms)
{
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    const struct control_request *request = operation->request;
    (void)now_ms;
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == HIVE_ROLE_QUEEN)
            add_name(operation, cluster_file->nodes[i].name);
    nodes_slow_down(operation->nodes, request->slow == 1 ? 0 : request->slow, request->is_tied);
    operation->phase = PHASE_WAITING;
}

/* Appends a comma and the member `field`, whose value is the array of `names`, to a JSON object. */
static void append_names(struct hive_buffer *json, const char *field, char (*names)[HIVE_NAME_BYTES],
                         size_t count)
{
    hive_buffer_format(json, ",\"%s\":[", field);
    for (size_t i = 0; i < count; i++)
        hive_buffer_format(json, "%s\"%s\"", i ? "," : "", names[i]);
    hive_buffer_append_text(json, "]");
}

/* Answers the request with all links that have faults, the nodes whose rules have changed, and the `pending`
 * nodes, which are not running and get the change later. */
static void answer_links(struct operation *operation, char (*pending)[HIVE_NAME_BYTES], size_t pending_count)
{
    struct nodes *nodes = operation->nodes;
    struct hive_buffer json = {0};
    size_t i;
    for (size_t n = 0; n < nodes->links.count; n++)
        nodes->links.items[n].is_in_force = nodes_find(nodes, nodes->links.items[n].from, &i) &&
                                            nodes->items[i]->plan.actual == RUN_RUNNING &&
                                            !nodes->items[i]->faults.is_pending;
    if (operation->request->verb == CONTROL_SLOW)
        nodes->links.is_tied = false; /* the queens know it, and a later change must not repeat it */
    hive_buffer_append_text(&json, "{\"result\":\"OK\"");
    hive_json_append_fields(&json, links_fields, NULL, &nodes->links);
    append_names(&json, "pending", pending, pending_count);
    append_names(&json, "changed", operation->names, operation->name_count);
    hive_buffer_append_text(&json, "}");
    answer_json(operation, &json);
}

void answer_link_operation(struct operation *operation, int64_t now_ms)
{
    struct nodes *nodes = operation->nodes;
    char(*pending)[HIVE_NAME_BYTES] = hive_calloc(operation->name_count + 1, sizeof *pending);
    const char *silent = NULL;
    size_t pending_count = 0, i;
    for (size_t n = 0; n < operation->name_count && operation->phase != PHASE_ANSWERED; n++) {
        const char *name = operation->names[n];
        if (!nodes_find(nodes, name, &i) || !nodes->items[i]->faults.is_pending)
            continue;
        if (nodes->items[i]->plan.actual != RUN_RUNNING)
            memcpy(pending[pending_count++], name, HIVE_NAME_BYTES);
        else if (nodes->items[i]->faults.is_refused)
            answer_problem(operation, 409, "conflict",
                           "%s rejected the fault: %s; 'launcher heal' removes it", name,
                           nodes->items[i]->faults.failure);
        else
            silent = name;
    }
    if (operation->phase == PHASE_ANSWERED) {
        /* A node has rejected the rules. */
    } else if (!silent) {
        answer_links(operation, pending, pending_count);
    } else if (now_ms >= operation->deadline_ms) {
        answer_problem(
            operation, 504, "unknown-outcome",
            "%s has not confirmed the change: it will be sent again until it does (see 'launcher links')",
            silent);
    }
    free(pending);
}
