/* An operation changes what is wanted of a node, and is answered when that is the case. So a later request
 * replaces an earlier one, which is then answered with a conflict. */
#include "daemon/operations.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/stop_signal.h"
#include "control/cluster_status.h"
#include "control/targets.h"
#include "daemon/experiments.h"
#include "daemon/operation.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/memory.h"

#define EXPERIMENT_MS 200 /* how often to check that the processes of experiments are there */

/* ---- experiments ---- */

static void advance_begin(struct operation *operation, int64_t now_ms)
{
    (void)now_ms;
    experiments_begin(&operation->all->experiments, operation->nodes, operation->request->process);
    operation->phase = PHASE_DONE;
}

static void advance_undo(struct operation *operation, int64_t now_ms)
{
    const struct experiment *experiment =
        experiments_find(operation->all->experiments, operation->request->process);
    if (!experiment) {
        answer_problem(operation, 404, "not-found", "this process has begun no experiment");
    } else if (!experiment_undo(experiment, operation->nodes)) {
        operation->due_ms = now_ms + RETRY_MS;
        if (now_ms >= operation->deadline_ms)
            answer_problem(operation, 504, "unknown-outcome",
                           "a node is still being paused or resumed: see 'launcher status'");
    } else {
        for (size_t n = 0, i; n < experiment->running_count; n++) {
            if (!nodes_find(operation->nodes, experiment->running[n], &i))
                continue;
            const struct plan *plan = &operation->nodes->items[i]->plan;
            if (plan->actual != RUN_RUNNING || plan->is_restart)
                add_name(operation, experiment->running[n]);
        }
        operation->phase = PHASE_WAITING;
    }
}

/* ---- show, end ---- */

static void answer_show(struct operation *operation, int64_t now_ms)
{
    struct hive_buffer json = {0};
    char *text = hive_cluster_file_json(operation->nodes->cluster_file);
    (void)now_ms;
    hive_buffer_append_text(&json, text);
    free(text);
    answer_json(operation, &json);
}

static void advance_event(struct operation *operation, int64_t now_ms)
{
    const struct control_request *request = operation->request;
    struct hive_event event = {.kind = HIVE_EVENT_CLIENT, .to = (uint64_t)request->number};
    (void)now_ms;
    snprintf(event.node, sizeof event.node, "%.*s", HIVE_NAME_BYTES - 1, request->from);
    memcpy(event.reason, request->text, sizeof event.reason);
    nodes_add_event(operation->nodes, &event);
    operation->phase = PHASE_DONE; /* answered once the event is in the cluster state file */
}

static void advance_load(struct operation *operation, int64_t now_ms)
{
    (void)now_ms;
    operation->nodes->load_rate = operation->request->number;
    operation->phase = PHASE_DONE;
}

static void answer_end(struct operation *operation, int64_t now_ms)
{
    answer_ok(operation, now_ms);
    /* After 'launcher stop', a SIGTERM is the user's second request. */
    stop_signal_record(SIGTERM, SI_USER, false);
    if (!operation->nodes->is_ending)
        nodes_end(operation->nodes);
}

/* ---- all operations ---- */

/* `advance` takes the next steps until the phase is WAITING or DONE (NULL: there are none). `answer` answers
 * once the outcome is known. */
static const struct {
    void (*advance)(struct operation *operation, int64_t now_ms);
    void (*answer)(struct operation *operation, int64_t now_ms);
    int64_t timeout_ms;
} handlers[CONTROL_VERBS] = {
    [CONTROL_SHOW] = {NULL, answer_show, NODE_TIMEOUT_MS},
    [CONTROL_END] = {NULL, answer_end, NODE_TIMEOUT_MS},
    [CONTROL_KILL] = {advance_node, answer_node_operation, NODE_TIMEOUT_MS},
    [CONTROL_STOP] = {advance_node, answer_node_operation, NODE_TIMEOUT_MS},
    [CONTROL_PAUSE] = {advance_node, answer_node_operation, NODE_TIMEOUT_MS},
    [CONTROL_RESUME] = {advance_node, answer_node_operation, NODE_TIMEOUT_MS},
    [CONTROL_RESTART] = {advance_node, answer_node_operation, NODE_TIMEOUT_MS},
    [CONTROL_WIPE] = {advance_wipe, answer_member_operation, MEMBER_TIMEOUT_MS},
    [CONTROL_TIME_OUT] = {advance_time_out, answer_time_out, LINK_TIMEOUT_MS},
    [CONTROL_ADD] = {advance_add, answer_member_operation, MEMBER_TIMEOUT_MS},
    [CONTROL_REMOVE] = {advance_remove, answer_member_operation, MEMBER_TIMEOUT_MS},
    [CONTROL_SHOW_LINKS] = {NULL, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_LINK] = {advance_links, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_HEAL] = {advance_links, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_SLOW] = {advance_slow, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_LOAD] = {advance_load, answer_ok, NODE_TIMEOUT_MS},
    [CONTROL_EVENT] = {advance_event, answer_ok, NODE_TIMEOUT_MS},
    [CONTROL_BEGIN] = {advance_begin, answer_ok, NODE_TIMEOUT_MS},
    [CONTROL_UNDO] = {advance_undo, answer_member_operation, MEMBER_TIMEOUT_MS},
};

static bool needs_status(const struct control_request *request)
{
    return request->verb == CONTROL_REMOVE || request->verb == CONTROL_WIPE ||
           request->verb == CONTROL_TIME_OUT || target_needs_status(request->node) ||
           target_needs_status(request->from) || target_needs_status(request->to);
}

/* What it has begun before was undone, if it was an experiment. */
static bool is_abandoned(const struct operation *operation)
{
    const struct hive_process sender = operation->call->sender;
    return operation->phase <= PHASE_QUERYING && sender.pid && !hive_process_is_alive(sender);
}

static unsigned needed_features(const struct control_request *request)
{
    if (request->verb == CONTROL_SLOW)
        return SYSTEM_SLOW_MOTION;
    if (request->verb == CONTROL_TIME_OUT)
        return SYSTEM_TIME_OUT;
    if (request->verb == CONTROL_ADD && request->role == HIVE_ROLE_DRONE)
        return SYSTEM_TASKS;
    return request->verb == CONTROL_ADD || request->verb == CONTROL_REMOVE ? SYSTEM_MEMBERSHIP : 0;
}

static void advance(struct operation *operation, int64_t now_ms)
{
    struct nodes *nodes = operation->nodes;
    bool is_querying = survey_is_pending(&operation->status);
    bool is_early =
        operation->phase == PHASE_NEW && operation->due_ms != INT64_MAX && now_ms < operation->due_ms;
    if (operation->phase >= PHASE_WAITING || is_querying || is_early)
        return;
    operation->due_ms = INT64_MAX;
    bool has_begun = operation->phase != PHASE_NEW || operation->name_count; /* a retry has its node */
    enum control_verb verb = operation->request->verb;
    bool needs_faults = verb == CONTROL_LINK || verb == CONTROL_SLOW || verb == CONTROL_TIME_OUT;
    const char *obstacle = hive_system_lack(nodes->sys, needed_features(operation->request));
    if (obstacle) {
        answer_problem(operation, 409, "conflict", "this does not work with %s: %s", nodes->sys->title,
                       obstacle);
    } else if (!handlers[operation->request->verb].advance) {
        operation->phase = PHASE_DONE;
    } else if (is_abandoned(operation)) {
        answer_problem(operation, 409, "conflict", "the program that has sent this request has ended");
    } else if (!has_begun && now_ms > operation->call->expires_ms) {
        answer_problem(operation, 503, "expired", "the launcher was suspended or busy: try again");
    } else if (nodes->is_ending) {
        answer_stopping(operation);
    } else if (needs_faults && !nodes->cluster_file->can_fault) {
        answer_problem(
            operation, 409, "faults-disabled",
            "the nodes of cluster %s were started with --no-faults: restart it without that option",
            nodes->cluster_file->name);
    } else if (operation->phase == PHASE_NEW && must_wait(operation)) {
        await_turn(operation, now_ms);
    } else if (operation->phase == PHASE_NEW && needs_status(operation->request)) {
        survey_finish(&operation->status);
        operation->status = cluster_status_start(nodes->cluster_file, nodes->client);
        operation->phase = PHASE_QUERYING;
    } else {
        handlers[operation->request->verb].advance(operation, now_ms);
    }
}

static void take_requests(struct operations *operations, int64_t now_ms)
{
    struct operation **last = &operations->first;
    while (*last)
        last = &(*last)->next;
    for (struct control_call *call = control_take(operations->control); call; call = call->next) {
        const struct control_request *request = &call->request;
        if (request->verb == CONTROL_END)
            report_event(operations->nodes->report, REPORT_PLAIN, "cluster",
                         "stopping, as requested over the control socket");
        struct operation *operation = *last = hive_calloc(1, sizeof *operation);
        *operation = (struct operation){.all = operations,
                                        .nodes = operations->nodes,
                                        .call = call,
                                        .request = request,
                                        .begun_ms = now_ms,
                                        .deadline_ms = now_ms + handlers[request->verb].timeout_ms,
                                        .due_ms = INT64_MAX};
        last = &operation->next;
    }
}

void operations_advance(struct operations *operations)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    /* Before the requests: they may come from somebody who saw that process end. */
    experiments_undo_abandoned(&operations->experiments, operations->nodes);
    take_requests(operations, now_ms);
    for (struct operation *operation = operations->first; operation; operation = operation->next)
        advance(operation, now_ms);
}

static void destroy(struct operation *operation)
{
    hive_call_finish(operation->removal);
    hive_session_forget(&operation->nodes->session, &operation->change);
    survey_finish(&operation->status);
    forget_time_outs(operation);
    free(operation->names);
    free(operation->removed_json);
    free(operation->call);
    free(operation);
}

/* The time for which a drone waits for its programs does not count. */
static void extend_deadline(struct operation *operation)
{
    size_t i;
    if (operation->name_count != 1 || !nodes_find(operation->nodes, operation->names[0], &i))
        return;
    const struct plan *plan = &operation->nodes->items[i]->plan;
    int64_t deadline_ms =
        plan->terminated_at_ms + plan->extension_ms + handlers[operation->request->verb].timeout_ms;
    if (plan->extension_ms && deadline_ms > operation->deadline_ms)
        operation->deadline_ms = deadline_ms;
}

int64_t operations_answer(struct operations *operations, int64_t now_ms)
{
    int64_t due_ms = operations->experiments ? now_ms + EXPERIMENT_MS : INT64_MAX;
    struct operation **at = &operations->first;
    while (*at) {
        struct operation *operation = *at;
        extend_deadline(operation);
        if (operation->phase == PHASE_WAITING || operation->phase == PHASE_DONE)
            handlers[operation->request->verb].answer(operation, now_ms);
        if (operation->phase == PHASE_ANSWERED) {
            *at = operation->next;
            destroy(operation);
            continue;
        }
        int64_t next_ms =
            operation->due_ms < operation->deadline_ms ? operation->due_ms : operation->deadline_ms;
        due_ms = next_ms < due_ms ? next_ms : due_ms;
        at = &operation->next;
    }
    return due_ms;
}

void operations_close(struct operations *operations)
{
    while (operations->experiments)
        experiments_remove(&operations->experiments, operations->experiments->process);
    operations_answer(operations, INT64_MAX);
    for (struct operation *operation = operations->first, *next; operation; operation = next) {
        next = operation->next;
        answer_stopping(operation);
        destroy(operation);
    }
    operations->first = NULL;
}
