/* Kill, stop, pause, resume and restart. */
#include "control/targets.h"
#include "daemon/operation.h"

static const enum run_state goals[CONTROL_VERBS] = {
    [CONTROL_KILL] = RUN_DOWN,      [CONTROL_STOP] = RUN_DOWN,       [CONTROL_PAUSE] = RUN_PAUSED,
    [CONTROL_RESUME] = RUN_RUNNING, [CONTROL_RESTART] = RUN_RUNNING,
};

void advance_node(struct operation *operation, int64_t now_ms)
{
    size_t i;
    enum control_verb verb = operation->request->verb;
    (void)now_ms;
    if (!find_target(operation, &i) || !check_node(operation, i))
        return;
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

/* A node that was just started can be expected to answer. */
static bool can_answer(const struct nodes *nodes)
{
    size_t running = 0;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        running += nodes->items[i]->plan.actual == RUN_RUNNING;
    return !nodes->sys->starts_silent ||
           (running > nodes->cluster_file->node_count / 2 && !nodes->links.count);
}

void answer_node_operation(struct operation *operation, int64_t now_ms)
{
    size_t i;
    enum control_verb verb = operation->request->verb;
    bool is_late = now_ms >= operation->deadline_ms;
    if (!find_name(operation, operation->names[0], &i))
        return;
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
        if (!is_silent || is_late || !can_answer(operation->nodes))
            answer_node_now(operation, i);
    } else if (is_late) {
        answer_problem(operation, 504, "unknown-outcome", "%s has not responded: see 'launcher status'",
                       file_node->name);
    }
}
