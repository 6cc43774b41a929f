/* An operation changes what is wanted of a node, and is answered when that is the case. So a later request
 * replaces an earlier one, which is then answered with a conflict. Members are added and removed by the
 * queens, not by the launcher: a queen that is removed leaves the cluster first, then its process is
 * ended. */
#include "daemon/operations.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cluster/cluster.h"
#include "control/cluster_status.h"
#include "control/targets.h"
#include "daemon/experiments.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/random.h"

/* Until a request is answered, even if its outcome is unknown. */
#define NODE_TIMEOUT_MS   (NODES_GRACE_MS + 5000)
#define MEMBER_TIMEOUT_MS 15000 /* a queen that joins has to receive the state */
#define LINK_TIMEOUT_MS   5000

#define RETRY_MS          50
#define EXPERIMENT_MS     200  /* how often to check that the processes of experiments are there */
#define LEADER_TIMEOUT_MS 3000 /* for an election, if the request is for the leader */
#define FORMED_TIMEOUT_MS 5000 /* for a starting cluster, if the request is to add a queen */
#define FORCE_AFTER_MS    3000 /* a forced removal tries the regular way for this time */
#define TURN_TIMEOUT_MS   7000 /* for other wipes and removals; leaves NODES_GRACE_MS before the deadline */
#define REMOVE_TIMEOUT_MS 6000 /* more than the queens take to answer without a majority */

enum phase {
    PHASE_NEW,
    PHASE_QUERYING, /* the status of the queens */
    PHASE_REMOVING, /* the leader removes the queen from the members */
    PHASE_ENDING,   /* the process of a removed node */
    PHASE_WAITING,  /* everything was started; the answer waits for the outcome */
    PHASE_DONE,
    PHASE_ANSWERED,
};

struct operation {
    struct operations *all;
    struct nodes *nodes;
    struct control_request *request; /* owned */
    enum phase phase;
    int64_t begun_ms, deadline_ms; /* monotonic */
    /* When to continue although nothing has happened; INT64_MAX: never. */
    int64_t due_ms;
    struct cluster_status *status; /* owned; or NULL */
    /* Owned. The nodes that the operation is about. */
    char (*names)[HIVE_NAME_BYTES];
    size_t name_count;
    /* Owned. The request that the leader removes the member; or NULL. */
    struct hive_pending_call *removal;
    enum { REMOVAL_PENDING, REMOVAL_DONE, REMOVAL_FAILED } removal_state;
    /* If it failed: the status for the answer, and the reason. */
    unsigned removal_status;
    char removal_failure[HIVE_ERROR_BYTES];
    /* Owned; the removed node; or NULL. */
    char *removed_json;
    /* A warning for the client; or NULL. */
    const char *note;
    struct operation *next;
};

/* ---- answers ---- */

static void answer_json(struct operation *operation, struct hive_buffer *json)
{
    hive_request_reply_json(operation->request->http, 200, json);
    operation->phase = PHASE_ANSWERED;
}

static void answer_ok(struct operation *operation, int64_t now_ms)
{
    struct hive_buffer json = {0};
    (void)now_ms;
    hive_buffer_append_text(&json, "{\"result\":\"OK\"}");
    answer_json(operation, &json);
}

static void answer_problem(struct operation *operation, unsigned status, const char *type, const char *format,
                           ...) __attribute__((format(printf, 4, 5)));

static void answer_problem(struct operation *operation, unsigned status, const char *type, const char *format,
                           ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    hive_request_reply_problem(operation->request->http, status, type, "%s", text);
    operation->phase = PHASE_ANSWERED;
}

static void answer_stopping(struct operation *operation)
{
    if (operation->phase > PHASE_QUERYING || operation->removal) /* 503 means that nothing was changed */
        answer_problem(operation, 504, "unknown-outcome",
                       "the cluster is stopping: this was begun, but may not be complete");
    else
        answer_problem(operation, 503, "stopping", "the cluster is stopping");
}

static void answer_replaced(struct operation *operation, const char *name)
{
    answer_problem(operation, 409, "conflict", "%s received another request in the meantime", name);
}

/* A node that could not be started has written nothing to its log. */
static void answer_dead(struct operation *operation, size_t i, const char *when)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const char *failure = operation->nodes->items[i]->start_failure.message;
    if (*failure)
        answer_problem(operation, 500, "internal", "%s could not be started: %s", node->name, failure);
    else
        answer_problem(operation, 500, "internal", "%s died%s; its log: %s", node->name, when,
                       node->log_path);
}

/* Finds the node's index. False: the node was removed, and the request is answered. */
static bool find_name(struct operation *operation, const char *name, size_t *i)
{
    if (nodes_find(operation->nodes, name, i))
        return true;
    answer_problem(operation, 409, "conflict", "%s was removed in the meantime", name);
    return false;
}

static void append_string(struct hive_buffer *json, const char *name, const char *value)
{
    hive_buffer_format(json, ",\"%s\":", name);
    hive_json_append_string(json, value, strlen(value));
}

/* Names as an array. */
static void append_names(struct hive_buffer *json, const char *field, char (*names)[HIVE_NAME_BYTES],
                         size_t count)
{
    hive_buffer_format(json, ",\"%s\":[", field);
    for (size_t i = 0; i < count; i++)
        hive_buffer_format(json, "%s\"%s\"", i ? "," : "", names[i]);
    hive_buffer_append_text(json, "]");
}

static void answer_node(struct operation *operation, const char *node_json)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"result\":\"OK\"");
    if (target_is_word(operation->request->node))
        append_string(&json, "target", operation->request->node);
    if (operation->note)
        append_string(&json, "note", operation->note);
    hive_buffer_format(&json, ",\"node\":%s}", node_json);
    answer_json(operation, &json);
}

static void answer_node_now(struct operation *operation, size_t i)
{
    char *json = hive_cluster_file_node_json(&operation->nodes->cluster_file->nodes[i]);
    answer_node(operation, json);
    free(json);
}

/* ---- the nodes of an operation ---- */

static void add_name(struct operation *operation, const char *name)
{
    for (size_t i = 0; i < operation->name_count; i++)
        if (strcmp(operation->names[i], name) == 0)
            return;
    operation->names = hive_realloc(operation->names, operation->name_count + 1, sizeof *operation->names);
    snprintf(operation->names[operation->name_count++], HIVE_NAME_BYTES, "%s", name);
}

/* The verb can be applied to a node in this state. */
static bool is_possible(enum control_verb verb, const struct plan *plan)
{
    switch (verb) {
    case CONTROL_KILL:
    case CONTROL_STOP:
        return plan->actual != RUN_DOWN;
    case CONTROL_LINK:
        return plan->actual == RUN_RUNNING;
    case CONTROL_PAUSE:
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
    return is_possible(operation->request->verb, &operation->nodes->items[i]->plan);
}

/* Finds the nodes for `target`. `excluded`: those of the other end of a link, or NULL. If that fails, the
 * request is answered, or (no leader yet) tried again later. */
static int find_targets(struct operation *operation, const char *target, bool allows_many,
                        const size_t *excluded, size_t excluded_count, size_t *found, size_t *count)
{
    const struct target_query query = {
        .cluster_file = operation->nodes->cluster_file,
        .status = operation->status,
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

/* The one node of the request; false if there is none (see find_targets). */
static bool find_target(struct operation *operation, size_t *i)
{
    size_t *found = hive_calloc(operation->nodes->cluster_file->node_count, sizeof *found), count;
    int result = find_targets(operation, operation->request->node, false, NULL, 0, found, &count);
    *i = found[0];
    free(found);
    if (!result)
        add_name(operation, operation->nodes->cluster_file->nodes[*i].name);
    return result == 0;
}

/* The request can be carried out for this node; if not, it is answered. */
static bool check_node(struct operation *operation, size_t i)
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

/* ---- kill, stop, pause, resume, restart ---- */

static const enum run_state goals[CONTROL_VERBS] = {
    [CONTROL_KILL] = RUN_DOWN,      [CONTROL_STOP] = RUN_DOWN,       [CONTROL_PAUSE] = RUN_PAUSED,
    [CONTROL_RESUME] = RUN_RUNNING, [CONTROL_RESTART] = RUN_RUNNING,
};

static void advance_node(struct operation *operation, int64_t now_ms)
{
    size_t i;
    enum control_verb verb = operation->request->verb;
    (void)now_ms;
    if (!find_target(operation, &i) || !check_node(operation, i))
        return;
    struct node *node = operation->nodes->items[i];
    node->plan.wanted = goals[verb];
    node->plan.is_restart = verb == CONTROL_RESTART && node->plan.actual != RUN_DOWN;
    if (node->plan.is_restart && target_is_word(operation->request->node))
        operation->note = "it was up, so it was stopped first; to start a node that is down, give its name";
    node->plan.is_forced |= verb == CONTROL_KILL;
    if (node->plan.wanted == RUN_DOWN)
        node->must_wipe = false; /* this request replaces an earlier one to wipe the node */
    operation->phase = PHASE_WAITING;
}

static void answer_node_operation(struct operation *operation, int64_t now_ms)
{
    size_t i;
    enum control_verb verb = operation->request->verb;
    bool is_late = now_ms >= operation->deadline_ms;
    if (!find_name(operation, operation->names[0], &i))
        return;
    const struct hive_cluster_file_node *file_node = &operation->nodes->cluster_file->nodes[i];
    const struct node *node = operation->nodes->items[i];
    if (node->plan.wanted != goals[verb] || (node->plan.is_restart && verb != CONTROL_RESTART)) {
        if (operation->nodes->is_ending)
            answer_stopping(operation);
        else if (file_node->state == HIVE_NODE_DEAD)
            answer_dead(operation, i, " in the meantime");
        else
            answer_replaced(operation, file_node->name);
    } else if (plan_is_settled(&node->plan)) {
        bool is_silent = verb == CONTROL_RESTART && node->readiness == READINESS_STARTED;
        if (!is_silent || is_late)
            answer_node_now(operation, i);
    } else if (is_late) {
        answer_problem(operation, 504, "unknown-outcome", "%s has not responded: see 'launcher status'",
                       file_node->name);
    }
}

/* ---- add ---- */

static void undo_add(struct operation *operation, struct hive_cluster_file_node *added, size_t count)
{
    size_t i;
    for (size_t n = 0; n < count; n++) {
        if (!added[n].data_directory)
            continue;
        hive_file_remove_tree(added[n].data_directory, NULL);
        ports_release(&operation->nodes->cluster->ports, layout_port(&added[n]));
    }
    for (size_t n = 0; n < operation->name_count; n++)
        if (nodes_find(operation->nodes, operation->names[n], &i))
            nodes_remove(operation->nodes, i);
}

/* Reserves ports, makes directories, and adds the nodes to the cluster file. */
static int add_nodes(struct operation *operation, struct hive_error *error)
{
    struct nodes *nodes = operation->nodes;
    size_t count = (size_t)operation->request->count;
    struct hive_cluster_file_node *added = hive_calloc(count, sizeof *added);
    int result = layout_grow(nodes->cluster_file, &nodes->cluster->ports, operation->request->role, count,
                             added, error);
    for (size_t n = 0; n < count && !result; n++) {
        result = hive_file_remove_tree(added[n].data_directory, error); /* of a removed node of that name */
        if (!result)
            result = hive_file_make_directories(added[n].data_directory, 0700, error);
    }
    for (size_t n = 0; n < count && !result; n++) {
        add_name(operation, added[n].name);
        nodes_add(nodes, &added[n]);
    }
    if (!result)
        result = hive_cluster_file_save(nodes->cluster_file, error);
    if (result)
        undo_add(operation, added, count);
    for (size_t n = 0; n < count; n++)
        hive_cluster_file_node_finish(&added[n]);
    free(added);
    return result;
}

static void advance_add(struct operation *operation, int64_t now_ms)
{
    const struct control_request *request = operation->request;
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    bool is_queen = request->role == HIVE_ROLE_QUEEN;
    size_t have = layout_count(cluster_file, request->role), count = (size_t)request->count,
           limit = is_queen ? HIVE_QUEENS : HIVE_NODES - HIVE_QUEENS;
    struct hive_error error;
    if (have + count > limit) {
        answer_problem(operation, 409, "group-full",
                       "cluster %s has %zu %ss; the limit is %zu, so %zu more are too many",
                       cluster_file->name, have, hive_role_names[request->role], limit, count);
    } else if (is_queen && !cluster_file->founded && now_ms < operation->begun_ms + FORMED_TIMEOUT_MS) {
        operation->due_ms = now_ms + RETRY_MS;
    } else if (is_queen && !cluster_file->founded) {
        answer_problem(operation, 503, "no-leader",
                       "the queens of %s have not formed a cluster yet, so no queen can join: "
                       "'hive status' shows the reason",
                       cluster_file->name);
    } else if (add_nodes(operation, &error)) {
        answer_problem(operation, 500, "internal", "%s", error.message);
    } else {
        operation->phase = PHASE_WAITING;
    }
}

/* ---- remove ---- */

/* Removing or wiping the queen keeps the majority, or is forced; if not, the request is answered. */
static bool check_quorum(struct operation *operation, const char *name)
{
    bool is_removal = operation->request->verb == CONTROL_REMOVE;
    struct quorum quorum = quorum_of(operation->status, name);
    if (operation->request->is_forced || quorum_survives(&quorum, is_removal))
        return true;
    if (quorum.voters == 0)
        answer_problem(operation, 409, "conflict",
                       "no queen answers, so the cluster cannot %s: start the queens first (see 'launcher "
                       "status'), or use --force",
                       is_removal ? "change its members" : "let it rejoin");
    else
        answer_problem(
            operation, 409, "conflict",
            "without %s, only %zu of %zu voting queens would be up and connected, which is no majority: "
            "the cluster could neither write nor %s; %s first. With --force, the majority may be "
            "lost for good",
            name, quorum.live_voters - quorum.is_live, quorum.voters - is_removal,
            is_removal ? "change its members" : "let it rejoin",
            quorum.live_voters < quorum.voters ? "start or reconnect the others"
                                               : "use 'launcher add queen'");
    return false;
}

static void end_process(struct operation *operation, size_t i)
{
    struct plan *plan = &operation->nodes->items[i]->plan;
    plan->wanted = RUN_DOWN;
    plan->is_restart = false;
    operation->phase = PHASE_ENDING;
    operation->due_ms = 0; /* it may be down already */
}

static void await_process(struct operation *operation, size_t i)
{
    const struct plan *plan = &operation->nodes->items[i]->plan;
    if (plan->wanted != RUN_DOWN || plan->is_restart) {
        answer_replaced(operation, operation->names[0]);
    } else if (plan->actual == RUN_DOWN) {
        operation->removed_json = hive_cluster_file_node_json(&operation->nodes->cluster_file->nodes[i]);
        if (operation->nodes->cluster_file->nodes[i].host && !operation->note)
            operation->note = operation->nodes->cluster_file->keep
                                  ? "its data remains on its host, below "
                                    "${XDG_STATE_HOME:-~/.local/state}/hive-hosts: delete it there"
                                  : "its data remains on its host until the cluster ends";
        nodes_remove(operation->nodes, i);
        operation->phase = PHASE_DONE;
    }
}

static void take_removal(enum hive_exit exit_status, struct hive_answer *answer,
                         const struct hive_error *error, void *context)
{
    struct operation *operation = context;
    bool is_refused = exit_status == HIVE_EXIT_FAILED && answer->status;
    /* If there is no such member, an earlier attempt has removed it. */
    operation->removal_state =
        exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_NOT_FOUND ? REMOVAL_DONE : REMOVAL_FAILED;
    operation->removal_status = is_refused                         ? (unsigned)answer->status
                                : exit_status == HIVE_EXIT_UNKNOWN ? 504
                                                                   : 503;
    snprintf(operation->removal_failure, sizeof operation->removal_failure, "%.480s",
             is_refused ? answer->problem.detail : error->message);
}

/* Sends the request to `leader` first, then to the other queens. */
static void send_removal(struct operation *operation, const char *leader, const char *address, int64_t now_ms)
{
    const struct nodes *nodes = operation->nodes;
    const struct hive_cluster_file *cluster_file = nodes->cluster_file;
    struct hive_target target = {.count = 1};
    target.addresses = hive_calloc(cluster_file->node_count + 1, sizeof *target.addresses);
    snprintf(target.addresses[0], sizeof target.addresses[0], "%s", leader);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == HIVE_ROLE_QUEEN &&
            strcmp(cluster_file->nodes[i].address, leader) != 0)
            memcpy(target.addresses[target.count++], cluster_file->nodes[i].address, HIVE_ADDRESS_BYTES);
    memcpy(target.token, nodes->token, sizeof target.token);

    struct hive_buffer path = {0};
    hive_buffer_append_text(&path, "/members/");
    hive_path_append(&path, address);
    int64_t until_ms =
        operation->request->is_forced ? operation->begun_ms + FORCE_AFTER_MS : operation->deadline_ms;
    const struct hive_call call = {.method = "DELETE",
                                   .path = path.data,
                                   .timeout_ms = until_ms > now_ms ? until_ms - now_ms : 1,
                                   .attempt_ms = REMOVE_TIMEOUT_MS,
                                   .is_keyed = true}; /* repeated, and an attempt in doubt is reported */
    hive_call_finish(operation->removal);
    operation->removal = hive_call_start(nodes->client, &target, &call, take_removal, operation);
    operation->removal_state = REMOVAL_PENDING;
    operation->phase = PHASE_REMOVING;
    hive_buffer_finish(&path);
    hive_target_finish(&target);
}

/* Starts again with the status of the queens: there may be another leader. */
static void retry_removal(struct operation *operation, int64_t now_ms)
{
    operation->phase = PHASE_NEW;
    operation->due_ms = now_ms + RETRY_MS;
}

static void remove_member(struct operation *operation, size_t i, int64_t now_ms)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const struct queen_status *leader = cluster_status_leader(operation->status);
    bool is_forced = operation->request->is_forced, is_late = now_ms >= operation->begun_ms + FORCE_AFTER_MS;
    if (leader && !(is_forced && is_late)) {
        send_removal(operation, leader->address, node->address, now_ms);
    } else if (!is_late) {
        retry_removal(operation, now_ms);
    } else if (is_forced) {
        operation->note =
            "the cluster has not confirmed it: 'hive members' shows whether this queen is still a member";
        end_process(operation, i);
    } else {
        answer_problem(operation, 503, "no-leader",
                       "there is no leader, so %s cannot be removed from the cluster: start the "
                       "queens that are down (see 'launcher status'), or use --force",
                       node->name);
    }
}

static void await_removal(struct operation *operation, size_t i, int64_t now_ms)
{
    if (operation->removal_state == REMOVAL_DONE)
        end_process(operation, i);
    else if (operation->removal_state == REMOVAL_FAILED && operation->request->is_forced)
        retry_removal(operation, now_ms);
    else if (operation->removal_state == REMOVAL_FAILED && operation->removal_status == 504)
        answer_problem(operation, 504, "unknown-outcome",
                       "no majority has confirmed the removal of %s, which may still take effect: "
                       "repeat 'launcher remove %s' once there is a leader",
                       operation->names[0], operation->names[0]);
    else if (operation->removal_state == REMOVAL_FAILED)
        answer_problem(operation, operation->removal_status, "conflict",
                       "%s stays in the cluster: %s; --force removes it anyway", operation->names[0],
                       operation->removal_failure);
}

static void advance_remove(struct operation *operation, int64_t now_ms)
{
    size_t i;
    bool is_found =
        operation->name_count ? find_name(operation, operation->names[0], &i) : find_target(operation, &i);
    if (!is_found)
        return;
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    const char *name = cluster_file->nodes[i].name;
    if (operation->phase == PHASE_REMOVING)
        await_removal(operation, i, now_ms);
    else if (operation->phase == PHASE_ENDING)
        await_process(operation, i);
    else if (cluster_file->nodes[i].role == HIVE_ROLE_DRONE)
        end_process(operation, i);
    else if (layout_count(cluster_file, HIVE_ROLE_QUEEN) == 1)
        answer_problem(operation, 409, "last-voter",
                       "%s is the last queen: 'launcher stop' ends the whole cluster", name);
    else if (check_quorum(operation, name))
        remove_member(operation, i, now_ms);
}

/* ---- wipe ---- */

static void advance_wipe(struct operation *operation, int64_t now_ms)
{
    size_t i;
    (void)now_ms;
    if (!find_target(operation, &i) || !check_node(operation, i))
        return;
    const struct hive_cluster_file_node *file_node = &operation->nodes->cluster_file->nodes[i];
    struct node *node = operation->nodes->items[i];
    if (file_node->role == HIVE_ROLE_QUEEN && !check_quorum(operation, file_node->name))
        return;
    node->must_wipe = true;
    node->plan.wanted = RUN_RUNNING;
    node->plan.is_restart = node->plan.actual != RUN_DOWN;
    operation->phase = PHASE_WAITING;
}

/* ---- the outcome of add, remove, wipe and undo ---- */

/* True if the node has joined. If not, `waiting` gets the reason. If it never will, the request is
 * answered. */
static bool has_joined(struct operation *operation, const char *name, struct hive_buffer *waiting)
{
    size_t i;
    if (!find_name(operation, name, &i))
        return false;
    const struct hive_cluster_file_node *file_node = &operation->nodes->cluster_file->nodes[i];
    const struct node *node = operation->nodes->items[i];
    if (node->plan.wanted == RUN_DOWN) {
        if (file_node->state == HIVE_NODE_DEAD)
            answer_dead(operation, i, "");
        else
            answer_replaced(operation, name);
        return false;
    }
    bool is_started = plan_is_settled(&node->plan) && !node->must_wipe;
    if (is_started && node->readiness == READINESS_JOINED)
        return true;
    hive_buffer_format(waiting, "%s%s (%s)", waiting->size ? ", " : "", name,
                       !is_started                            ? "is being started"
                       : *node->reason                        ? node->reason
                       : node->readiness == READINESS_ANSWERS ? "no queen knows it"
                                                              : "is not ready yet");
    return false;
}

static void answer_added(struct operation *operation)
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

static void answer_member_operation(struct operation *operation, int64_t now_ms)
{
    struct hive_buffer waiting = {0};
    size_t joined = 0, i;
    if (operation->phase == PHASE_DONE) {
        answer_node(operation, operation->removed_json);
        return;
    }
    if (operation->nodes->is_ending) {
        answer_stopping(operation);
        return;
    }
    for (size_t n = 0; n < operation->name_count && operation->phase != PHASE_ANSWERED; n++)
        joined += has_joined(operation, operation->names[n], &waiting);
    if (operation->phase == PHASE_ANSWERED) {
        /* One of them will never join. */
    } else if (joined == operation->name_count && operation->request->verb == CONTROL_ADD) {
        answer_added(operation);
    } else if (joined == operation->name_count && operation->request->verb == CONTROL_UNDO) {
        experiments_remove(&operation->all->experiments, operation->request->process);
        answer_ok(operation, now_ms);
    } else if (joined == operation->name_count && find_name(operation, operation->names[0], &i)) {
        answer_node_now(operation, i);
    } else if (now_ms >= operation->deadline_ms) {
        answer_problem(operation, 504, "unknown-outcome",
                       "started, but not ready after %d s; still waiting: %s", MEMBER_TIMEOUT_MS / 1000,
                       waiting.data);
    }
    hive_buffer_finish(&waiting);
}

/* ---- links ---- */

/* Indexes of the nodes at both ends. */
struct ends {
    size_t *from, *to;
    size_t from_count, to_count;
};

/* Finds both ends; one that is empty means all nodes. */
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

/* Changes one direction of a link. False: there are too many rules. */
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

/* "q1, q2"; nothing stands for all nodes. */
static void list_names(const struct hive_cluster_file *cluster_file, const size_t *nodes, size_t count,
                       char *text, size_t bytes)
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; count < cluster_file->node_count && i < count && used < bytes; i++)
        used += (size_t)snprintf(text + used, bytes - used, "%s%s", i ? ", " : "",
                                 cluster_file->nodes[nodes[i]].name);
}

/* Called before the nodes get the change. */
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

static void advance_links(struct operation *operation, int64_t now_ms)
{
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    (void)now_ms;
    if (operation->request->verb == CONTROL_LINK && !cluster_file->can_fault) {
        answer_problem(
            operation, 409, "faults-disabled",
            "the nodes of cluster %s were started with --no-faults: restart it without that option",
            cluster_file->name);
        return;
    }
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

static void advance_slow(struct operation *operation, int64_t now_ms)
{
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    const struct control_request *request = operation->request;
    (void)now_ms;
    if (!cluster_file->can_fault) {
        answer_problem(
            operation, 409, "faults-disabled",
            "the nodes of cluster %s were started with --no-faults: restart it without that option",
            cluster_file->name);
        return;
    }
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == HIVE_ROLE_QUEEN)
            add_name(operation, cluster_file->nodes[i].name);
    nodes_slow_down(operation->nodes, request->slow == 1 ? 0 : request->slow, request->is_tied);
    operation->phase = PHASE_WAITING;
}

/* All links with faults; the nodes that have changed; and those that are down and get the change later. */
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

/* Waits until all nodes that run have confirmed the change. */
static void answer_link_operation(struct operation *operation, int64_t now_ms)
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

static void answer_end(struct operation *operation, int64_t now_ms)
{
    answer_ok(operation, now_ms);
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
    [CONTROL_ADD] = {advance_add, answer_member_operation, MEMBER_TIMEOUT_MS},
    [CONTROL_REMOVE] = {advance_remove, answer_member_operation, MEMBER_TIMEOUT_MS},
    [CONTROL_SHOW_LINKS] = {NULL, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_LINK] = {advance_links, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_HEAL] = {advance_links, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_SLOW] = {advance_slow, answer_link_operation, LINK_TIMEOUT_MS},
    [CONTROL_EVENT] = {advance_event, answer_ok, NODE_TIMEOUT_MS},
    [CONTROL_BEGIN] = {advance_begin, answer_ok, NODE_TIMEOUT_MS},
    [CONTROL_UNDO] = {advance_undo, answer_member_operation, MEMBER_TIMEOUT_MS},
};

static bool needs_status(const struct control_request *request)
{
    return request->verb == CONTROL_REMOVE || request->verb == CONTROL_WIPE ||
           target_needs_status(request->node) || target_needs_status(request->from) ||
           target_needs_status(request->to);
}

/* What it has begun before was undone, if it was an experiment. */
static bool is_abandoned(const struct operation *operation)
{
    const struct hive_process sender = operation->request->sender;
    return operation->phase <= PHASE_QUERYING && sender.pid && !hive_process_is_alive(sender);
}

static bool may_take_voter(const struct operation *operation)
{
    const struct control_request *request = operation->request;
    if (request->verb != CONTROL_WIPE && request->verb != CONTROL_REMOVE)
        return false;
    const struct hive_cluster_file_node *node = hive_cluster_file_node(
        operation->nodes->cluster_file, operation->name_count ? operation->names[0] : request->node);
    return node ? node->role == HIVE_ROLE_QUEEN : target_is_word(request->node);
}

/* Queens are wiped and removed one at a time, in the order of the requests, unless that is forced. Otherwise
 * check_quorum would count a voter that another operation is about to take away. */
static bool must_wait(const struct operation *operation)
{
    bool is_earlier = true;
    if (operation->request->is_forced || !may_take_voter(operation))
        return false;
    for (const struct operation *other = operation->all->first; other; other = other->next) {
        is_earlier &= other != operation;
        if ((is_earlier || other->request->is_forced) && may_take_voter(other))
            return true;
    }
    return false;
}

static void await_turn(struct operation *operation, int64_t now_ms)
{
    operation->begun_ms = now_ms; /* the time for an election starts with its turn */
    operation->due_ms = now_ms + RETRY_MS;
    if (now_ms >= operation->deadline_ms - MEMBER_TIMEOUT_MS + TURN_TIMEOUT_MS)
        answer_problem(operation, 409, "conflict",
                       "another queen is still being wiped or removed: try again when that is done");
}

static void advance(struct operation *operation, int64_t now_ms)
{
    struct nodes *nodes = operation->nodes;
    bool is_querying = operation->status && operation->status->pending > 0;
    bool is_early =
        operation->phase == PHASE_NEW && operation->due_ms != INT64_MAX && now_ms < operation->due_ms;
    if (operation->phase >= PHASE_WAITING || is_querying || is_early)
        return;
    operation->due_ms = INT64_MAX;
    if (!handlers[operation->request->verb].advance) {
        operation->phase = PHASE_DONE;
    } else if (is_abandoned(operation)) {
        answer_problem(operation, 409, "conflict", "the program that has sent this request has ended");
    } else if (nodes->is_ending) {
        answer_stopping(operation);
    } else if (operation->phase == PHASE_NEW && must_wait(operation)) {
        await_turn(operation, now_ms);
    } else if (operation->phase == PHASE_NEW && needs_status(operation->request)) {
        cluster_status_free(operation->status);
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
    for (struct control_request *request = control_take(operations->control), *next; request;
         request = next) {
        next = request->next;
        if (request->verb == CONTROL_END)
            report_event(operations->nodes->report, REPORT_PLAIN, "cluster",
                         "stopping, as requested over the control socket");
        struct operation *operation = *last = hive_calloc(1, sizeof *operation);
        *operation = (struct operation){.all = operations,
                                        .nodes = operations->nodes,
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
    cluster_status_free(operation->status);
    free(operation->names);
    free(operation->removed_json);
    free(operation->request);
    free(operation);
}

int64_t operations_answer(struct operations *operations, int64_t now_ms)
{
    int64_t due_ms = operations->experiments ? now_ms + EXPERIMENT_MS : INT64_MAX;
    struct operation **at = &operations->first;
    while (*at) {
        struct operation *operation = *at;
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
