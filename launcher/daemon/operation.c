/* What all operations share: sending their answers, and finding the nodes that they apply to. */
#include "daemon/operation.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "control/targets.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/random.h"

#define LEADER_TIMEOUT_MS 3000 /* how long a request that names the leader waits for an election */

/* ---- answers ---- */

void answer_json(struct operation *operation, struct hive_buffer *json)
{
    hive_request_reply_json(operation->call->http, 200, json);
    operation->phase = PHASE_ANSWERED;
}

void answer_ok(struct operation *operation, int64_t now_ms)
{
    struct hive_buffer json = {0};
    (void)now_ms;
    hive_buffer_append_text(&json, "{\"result\":\"OK\"}");
    answer_json(operation, &json);
}

void answer_problem(struct operation *operation, unsigned status, const char *type, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    char *worded = hive_system_reword(operation->nodes->sys, format);
    vsnprintf(text, sizeof text, worded, arguments);
    free(worded);
    va_end(arguments);
    hive_request_reply_problem(operation->call->http, status, type, "%s", text);
    operation->phase = PHASE_ANSWERED;
}

void answer_stopping(struct operation *operation)
{
    /* The status 503 promises that nothing was changed. */
    if (operation->phase > PHASE_QUERYING || operation->removal || operation->change.done)
        answer_problem(operation, 504, "unknown-outcome",
                       "the cluster is stopping: this was begun, but may not be complete");
    else
        answer_problem(operation, 503, "stopping", "the cluster is stopping");
}

void answer_replaced(struct operation *operation, const char *name)
{
    answer_problem(operation, 409, "conflict", "%s received another request in the meantime", name);
}

void answer_dead(struct operation *operation, size_t i, const char *when)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const char *failure = operation->nodes->items[i]->start_failure.message;
    if (*failure)
        answer_problem(operation, 500, "internal", "%s could not be started: %s", node->name, failure);
    else
        answer_problem(operation, 500, "internal", "%s died%s; its log: %s", node->name, when,
                       node->log_path);
}

bool find_name(struct operation *operation, const char *name, size_t *i)
{
    if (nodes_find(operation->nodes, name, i))
        return true;
    answer_problem(operation, 409, "conflict", "%s was removed in the meantime", name);
    return false;
}

void answer_node(struct operation *operation, const char *node_json)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"result\":\"OK\"");
    if (target_is_word(operation->request->node))
        json_append_text(&json, "target", operation->request->node);
    if (operation->note)
        json_append_text(&json, "note", operation->note);
    hive_buffer_format(&json, ",\"node\":%s}", node_json);
    answer_json(operation, &json);
}

void answer_node_now(struct operation *operation, size_t i)
{
    char *json = hive_cluster_file_node_json(&operation->nodes->cluster_file->nodes[i]);
    answer_node(operation, json);
    free(json);
}

void answer_nodes(struct operation *operation)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"result\":\"OK\",\"nodes\":[");
    for (size_t n = 0; n < operation->name_count; n++) {
        char *node = hive_cluster_file_node_json(
            hive_cluster_file_node(operation->nodes->cluster_file, operation->names[n]));
        hive_buffer_format(&json, "%s%s", n ? "," : "", node);
        free(node);
    }
    hive_buffer_append_text(&json, "]}");
    answer_json(operation, &json);
}

/* ---- the nodes of an operation ---- */

void add_name(struct operation *operation, const char *name)
{
    for (size_t i = 0; i < operation->name_count; i++)
        if (strcmp(operation->names[i], name) == 0)
            return;
    operation->names = hive_realloc(operation->names, operation->name_count + 1, sizeof *operation->names);
    snprintf(operation->names[operation->name_count++], HIVE_NAME_BYTES, "%s", name);
}

bool is_possible(enum control_verb verb, const struct plan *plan)
{
    switch (verb) {
    case CONTROL_KILL:
    case CONTROL_STOP:
        return plan->actual != RUN_DOWN;
    case CONTROL_LINK:
        return plan->actual == RUN_RUNNING;
    case CONTROL_PAUSE:
    case CONTROL_TIME_OUT:
        return plan->actual == RUN_RUNNING && !plan_is_ending(plan);
    case CONTROL_RESUME:
        return plan->actual == RUN_PAUSED && !plan_is_ending(plan);
    default:
        return true;
    }
}

static bool can_choose(size_t i, void *context)
{
    const struct operation *operation = context;
    bool is_drone = operation->nodes->cluster_file->nodes[i].role == HIVE_ROLE_DRONE;
    if (is_drone && operation->request->verb == CONTROL_TIME_OUT)
        return false;
    return is_possible(operation->request->verb, &operation->nodes->items[i]->plan);
}

int find_targets(struct operation *operation, const char *target, bool allows_many, const size_t *excluded,
                 size_t excluded_count, size_t *found, size_t *count)
{
    const struct target_query query = {
        .cluster_file = operation->nodes->cluster_file,
        .status = &operation->status,
        .can_choose = can_choose,
        .context = operation,
        .allows_many = allows_many,
        .excluded = excluded,
        .excluded_count = excluded_count,
        .random = hive_random(),
    };
    struct hive_error error;
    int64_t now_ms = hive_clock_monotonic_ms();
    int result = target_find(&query, target, found, count, &error);
    if (result == -EAGAIN && target_needs_status(target) && operation->request->verb == CONTROL_RESUME) {
        answer_problem(
            operation, 409, "conflict",
            "a paused queen is neither leader nor follower: use its name, or 'launcher resume all'");
    } else if (result == -EAGAIN && target_needs_status(target) &&
               now_ms < operation->begun_ms + LEADER_TIMEOUT_MS) {
        operation->phase = PHASE_NEW;
        operation->due_ms = now_ms + RETRY_MS;
    } else if (result == -EAGAIN) {
        answer_problem(operation, 409, "conflict", "%s", error.message);
    } else if (result) {
        answer_problem(operation, 404, "not-found", "%s", error.message);
    }
    return result;
}

bool find_target(struct operation *operation, size_t *i)
{
    if (operation->name_count) /* a word such as "leader" must mean the same node when the step is retried */
        return find_name(operation, operation->names[0], i);
    size_t *found = hive_calloc(operation->nodes->cluster_file->node_count, sizeof *found), count;
    int result = find_targets(operation, operation->request->node, false, NULL, 0, found, &count);
    *i = found[0];
    free(found);
    if (!result)
        add_name(operation, operation->nodes->cluster_file->nodes[*i].name);
    return result == 0;
}

bool check_node(struct operation *operation, size_t i)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const struct plan *plan = &operation->nodes->items[i]->plan;
    const struct hive_process *wanted = &operation->request->process;
    if (!is_possible(operation->request->verb, plan)) {
        answer_problem(operation, 409, "conflict", "%s is %s: %s", node->name,
                       plan_is_ending(plan) ? "being ended" : node_state_word(node),
                       plan->actual == RUN_DOWN ? "use 'restart' to start it again"
                       : plan_is_ending(plan)
                           ? "wait for it"
                           : "only a paused node can be resumed, and only a running one paused");
        return false;
    }
    if ((wanted->pid && wanted->pid != node->process.pid) ||
        (wanted->started_at && wanted->started_at != node->process.started_at)) {
        answer_problem(operation, 409, "conflict", "%s is now process %d, not %d: check again", node->name,
                       (int)node->process.pid, (int)wanted->pid);
        return false;
    }
    return true;
}
