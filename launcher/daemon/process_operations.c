/* The operations that kill, stop, pause, resume and restart nodes. */
#include "control/targets.h"
#include "daemon/operation.h"
#include "hive/memory.h"

static const enum run_state goals[CONTROL_VERBS] = {
    [CONTROL_KILL] = RUN_DOWN,      [CONTROL_STOP] = RUN_DOWN,       [CONTROL_PAUSE] = RUN_PAUSED,
    [CONTROL_RESUME] = RUN_RUNNING, [CONTROL_RESTART] = RUN_RUNNING,
};

static bool is_for_several(const struct control_request *request)
{
    return (request->verb == CONTROL_KILL || request->verb == CONTROL_PAUSE) &&
           target_means_many(request->node);
}

static void change_plan(struct operation *operation, size_t i)
{
    enum control_verb verb = operation->request->verb;
    struct node *node = operation->nodes->items[i];
    node->signal_failure = 0;
    node->plan.wanted = goals[verb];
    node->plan.is_restart = verb == CONTROL_RESTART && node->plan.actual != RUN_DOWN;
    if (node->plan.is_restart && target_is_word(operation->request->node))
        operation->note = "it was up, so it was stopped first; to start a node that is down, give its name";
    node->plan.is_forced |= verb == CONTROL_KILL;
    if (node->plan.wanted == RUN_DOWN)
        node->must_wipe = false; /* this request replaces an earlier one to wipe the node */
    operation->phase = PHASE_WAITING;
}

/* Applies the request to each of the nodes that it names, and skips those that need no change. */
static void advance_several(struct operation *operation)
{
    const struct nodes *nodes = operation->nodes;
    size_t *found = hive_calloc(nodes->cluster_file->node_count, sizeof *found), count;
    int result = find_targets(operation, operation->request->node, true, NULL, 0, found, &count);
    for (size_t n = 0; !result && n < count; n++) {
        if (!is_possible(operation->request->verb, &nodes->items[found[n]]->plan))
            continue;
        add_name(operation, nodes->cluster_file->nodes[found[n]].name);
        change_plan(operation, found[n]);
    }
    if (!result && !operation->name_count)
        answer_problem(operation, 404, "not-found", "none of these nodes needs that change");
    free(found);
}

void advance_node(struct operation *operation, int64_t now_ms)
{
    size_t i;
    (void)now_ms;
    if (is_for_several(operation->request) && !operation->request->process.pid)
        advance_several(operation);
    else if (find_target(operation, &i) && check_node(operation, i))
        change_plan(operation, i);
}

/* Returns true if a node that was just started can be expected to answer. In some systems, a new process
 * stays silent until it reaches a majority, so more than half of the nodes must run and no link may have a
 * fault. */
static bool can_answer(const struct nodes *nodes)
{
    size_t running = 0;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        running += nodes->items[i]->plan.actual == RUN_RUNNING;
    return !nodes->sys->starts_silent ||
           (running > nodes->cluster_file->node_count / 2 && !nodes->links.count);
}

/* Returns true if node `i` has reached the state that the request wants. Returns false if the request has to
 * wait, or has just been answered with an error. */
static bool has_reached_goal(struct operation *operation, size_t i, int64_t now_ms)
{
    enum control_verb verb = operation->request->verb;
    bool is_late = now_ms >= operation->deadline_ms;
    const struct hive_cluster_file_node *file_node = &operation->nodes->cluster_file->nodes[i];
    const struct node *node = operation->nodes->items[i];
    if (node->signal_failure) {
        answer_problem(operation, 500, "internal", "%s cannot be signalled: %s", file_node->name,
                       strerror(-node->signal_failure));
    } else if (node->plan.wanted != goals[verb] || (node->plan.is_restart && verb != CONTROL_RESTART)) {
        if (operation->nodes->is_ending)
            answer_stopping(operation);
        else if (file_node->state == HIVE_NODE_DEAD)
            answer_dead(operation, i, " in the meantime");
        else
            answer_replaced(operation, file_node->name);
    } else if (plan_is_settled(&node->plan)) {
        bool is_silent = verb == CONTROL_RESTART && node->readiness == READINESS_STARTED;
        return !is_silent || is_late || !can_answer(operation->nodes);
    } else if (is_late) {
        answer_problem(operation, 504, "unknown-outcome", "%s has not responded: see 'launcher status'",
                       file_node->name);
    }
    return false;
}

void answer_node_operation(struct operation *operation, int64_t now_ms)
{
    size_t i = 0;
    for (size_t n = 0; n < operation->name_count; n++)
        if (!find_name(operation, operation->names[n], &i) || !has_reached_goal(operation, i, now_ms))
            return;
    if (is_for_several(operation->request))
        answer_nodes(operation);
    else
        answer_node_now(operation, i);
}
