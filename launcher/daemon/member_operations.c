/* The operations that add, remove and wipe nodes. The queens change the membership, not the launcher: a queen
 * that is removed first leaves the cluster, and then its process is ended. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "control/cluster_status.h"
#include "control/targets.h"
#include "daemon/experiments.h"
#include "daemon/joining.h"
#include "daemon/operation.h"
#include "daemon/stopper.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hosts/hosts.h"
#include "reports/drone_features.h"

#define FORMED_TIMEOUT_MS 5000 /* how long adding a queen waits for a new cluster to form */
#define FORCE_AFTER_MS    3000 /* a forced removal tries the regular way for this time */
#define ELECTION_MS       3000 /* for all queens to follow a new leader */
#define TURN_TIMEOUT_MS   7000 /* for other wipes and removals; leaves NODES_GRACE_MS before the deadline */
#define REMOVE_TIMEOUT_MS 6000 /* more than the queens take to answer without a majority */
#define DISMISS_MS        2000 /* for reporting a removed drone to the queens; enough for an election */

/* ---- add ---- */

/* Takes back a failed addition: deletes the new nodes' directories, releases their ports, and removes the
 * nodes. */
static void undo_add(struct operation *operation, struct hive_cluster_file_node *added, size_t count)
{
    size_t i;
    for (size_t n = 0; n < count; n++) {
        if (!added[n].data_directory)
            continue;
        hive_file_remove_tree(added[n].data_directory, NULL);
        layout_release(&operation->nodes->cluster->ports, &added[n]);
    }
    for (size_t n = 0; n < operation->name_count; n++)
        if (nodes_find(operation->nodes, operation->names[n], &i))
            nodes_remove(operation->nodes, i);
}

/* Adds the requested nodes: reserves their ports, makes their directories, and saves them in the cluster
 * file. Returns 0, or a negative errno and a message after undoing the addition. */
static int add_nodes(struct operation *operation, struct hive_error *error)
{
    struct nodes *nodes = operation->nodes;
    size_t count = (size_t)operation->request->count;
    struct hive_cluster_file_node *added = hive_calloc(count, sizeof *added);
    struct host_list connected = hosts_connected(nodes->hosts);
    int result = layout_grow(nodes->cluster_file, &nodes->cluster->ports, &connected,
                             operation->request->role, count, added, error);
    host_list_finish(&connected);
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

void advance_add(struct operation *operation, int64_t now_ms)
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
                       cluster_file->name, have, layout_role_word(cluster_file, request->role), limit, count);
    } else if (is_queen && !cluster_file->founded && now_ms < operation->begun_ms + FORMED_TIMEOUT_MS) {
        operation->due_ms = now_ms + RETRY_MS;
    } else if (is_queen && !cluster_file->founded) {
        answer_problem(operation, 503, "no-leader",
                       "the queens of %s have not formed a cluster yet, so no queen can join: "
                       "hivetop shows the reason",
                       cluster_file->name);
    } else if (add_nodes(operation, &error)) {
        answer_problem(operation, 500, "internal", "%s", error.message);
    } else {
        operation->phase = PHASE_WAITING;
    }
}

/* ---- remove ---- */

/* Schedules the operation to start again with a new survey of the queens, since the leader may have
 * changed. */
static void retry_removal(struct operation *operation, int64_t now_ms)
{
    operation->phase = PHASE_NEW;
    operation->due_ms = now_ms + RETRY_MS;
}

/* Returns true if the cluster keeps its majority when the queen `name` is removed or wiped, or if the request
 * is forced. Otherwise, rejects the request or schedules a retry. */
static bool check_quorum(struct operation *operation, const char *name, int64_t now_ms)
{
    bool is_removal = operation->request->verb == CONTROL_REMOVE;
    struct quorum quorum = quorum_of(&operation->status, name);
    if (operation->request->is_forced || quorum_survives(&quorum, is_removal))
        return true;
    /* A queen that runs but does not count as a voter may be about to hear from a new leader. */
    if (quorum.live_voters < operation->status.count && now_ms < operation->begun_ms + ELECTION_MS) {
        retry_removal(operation, now_ms);
        return false;
    }
    char advice[64];
    snprintf(advice, sizeof advice, "use 'launcher add %s'", operation->nodes->sys->member);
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
            quorum.live_voters < quorum.voters ? "start or reconnect the others" : advice);
    return false;
}

/* Has the process of node `i` stopped, and moves the removal to the phase that waits for that. */
static void end_process(struct operation *operation, size_t i)
{
    struct plan *plan = &operation->nodes->items[i]->plan;
    plan->wanted = RUN_DOWN;
    plan->is_restart = false;
    operation->phase = PHASE_ENDING;
    operation->due_ms = 0; /* it may be down already */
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

/* Asks the queens to remove `node`: a queen from the members, or a drone from the known drones. The request
 * goes to `leader` first, unless that is empty, and then to the other queens. */
static void send_removal(struct operation *operation, const char *leader,
                         const struct hive_cluster_file_node *node, int64_t now_ms)
{
    const struct nodes *nodes = operation->nodes;
    const struct hive_cluster_file *cluster_file = nodes->cluster_file;
    struct hive_target target = {.count = *leader ? 1 : 0};
    target.addresses = hive_calloc(cluster_file->node_count + 1, sizeof *target.addresses);
    snprintf(target.addresses[0], sizeof target.addresses[0], "%s", leader);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == HIVE_ROLE_QUEEN &&
            strcmp(cluster_file->nodes[i].address, leader) != 0)
            memcpy(target.addresses[target.count++], cluster_file->nodes[i].address, HIVE_ADDRESS_BYTES);
    memcpy(target.token, nodes->token, sizeof target.token);

    struct hive_buffer path = {0};
    bool is_drone = node->role == HIVE_ROLE_DRONE;
    hive_buffer_append_text(&path, is_drone ? "/drones/" : "/members/");
    hive_path_append(&path, node->address);
    int64_t until_ms =
        operation->request->is_forced ? operation->begun_ms + FORCE_AFTER_MS : operation->deadline_ms;
    if (is_drone) {
        hive_buffer_append_text(&path, "/loss?ended=1");
        until_ms = now_ms + DISMISS_MS;
    }
    int64_t attempt_ms = REMOVE_TIMEOUT_MS + control_removal_delay_ms(cluster_file->slow);
    const struct hive_call call = {.method = "DELETE",
                                   .path = path.data,
                                   .timeout_ms = until_ms > now_ms ? until_ms - now_ms : 1,
                                   .attempt_ms = is_drone ? DISMISS_MS / 4 : attempt_ms,
                                   .is_keyed = true}; /* it is retried, and an unknown outcome is reported */
    hive_call_finish(operation->removal);
    operation->removal = hive_call_start(nodes->client, &target, &call, take_removal, operation);
    operation->removal_state = REMOVAL_PENDING;
    operation->phase = PHASE_REMOVING;
    hive_buffer_finish(&path);
    hive_target_finish(&target);
}

/* Appends `text` to the note of the answer, and frees `text`. */
static void add_note(struct operation *operation, char *text)
{
    char *note = operation->note ? hive_format("%s; %s", operation->note, text) : hive_strdup(text);
    snprintf(operation->note_text, sizeof operation->note_text, "%s", note);
    operation->note = operation->note_text;
    free(note);
    free(text);
}

/* Adds a note to the answer if the removed node `i` may have left programs that the launcher cannot end. No
 * stopper follows a drone that is removed. */
static void note_remaining_programs(struct operation *operation, size_t i)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    bool is_out_of_reach = node->host || !stopper_knows_directory(operation->nodes, i);
    if (node->role == HIVE_ROLE_DRONE && node->exit_status && is_out_of_reach)
        add_note(operation,
                 hive_format("%s did not end normally, so its programs may still run", node->name));
}

/* Adds a note to the answer that the removed node's data remains on its host. If the cluster keeps its data,
 * the note names the directory. */
static void note_remaining_data(struct operation *operation, const struct hive_cluster_file_node *node)
{
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    char *directory = hosts_directory(cluster_file, node->host);
    if (cluster_file->keep)
        add_note(operation, hive_format("its data remains on its host %s: delete "
                                        "${XDG_STATE_HOME:-~/.local/state}/hive-hosts/%s/data/%s",
                                        node->host, directory, node->name));
    else
        add_note(operation, hive_strdup("its data remains on its host until the cluster ends"));
    free(directory);
}

/* Completes the removal of node `i` once its process has ended. For a drone, the queens are informed
 * first. */
static void await_process(struct operation *operation, size_t i, int64_t now_ms)
{
    const struct plan *plan = &operation->nodes->items[i]->plan;
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    if (plan->wanted != RUN_DOWN || plan->is_restart) {
        answer_replaced(operation, operation->names[0]);
    } else if (plan->actual == RUN_DOWN && node->role == HIVE_ROLE_DRONE && !operation->removal) {
        send_removal(operation, "", node, now_ms); /* a killed or cut-off drone has not left by itself */
    } else if (plan->actual == RUN_DOWN) {
        operation->removed_json = hive_cluster_file_node_json(node);
        note_remaining_programs(operation, i);
        if (node->host)
            note_remaining_data(operation, node);
        nodes_remove(operation->nodes, i);
        operation->phase = PHASE_DONE;
    }
}

/* Handles the result of a change of members. A removal's result is recorded. After any other change, which
 * only prepares a removal or a wipe, the operation starts again. */
static void take_change(void *context, enum hive_exit status, const char *text)
{
    struct operation *operation = context;
    if (operation->change.kind != HIVE_CHANGE_REMOVE) {
        operation->phase = PHASE_NEW;
        return;
    }
    operation->removal_state = status == HIVE_EXIT_OK ? REMOVAL_DONE : REMOVAL_FAILED;
    operation->removal_status = status == HIVE_EXIT_UNKNOWN ? 504 : status == HIVE_EXIT_FAILED ? 409 : 503;
    snprintf(operation->removal_failure, sizeof operation->removal_failure, "%s", text);
}

/* Asks `leader` to remove node `i`, through the system's `change` function. If the node is the leader itself,
 * the first attempt transfers the leadership to a follower instead. */
static void send_change(struct operation *operation, const char *leader, size_t i)
{
    struct nodes *nodes = operation->nodes;
    bool is_first = !operation->change.done;
    if (nodes->items[i]->plan.actual == RUN_DOWN) /* it may be waiting for its admission */
        nodes->items[i]->plan.wanted = RUN_DOWN;
    joining_finish(nodes->items[i]);
    operation->change = (struct hive_change){.kind = HIVE_CHANGE_REMOVE,
                                             .timeout_ms = REMOVE_TIMEOUT_MS,
                                             .done = take_change,
                                             .context = operation};
    hive_change_address(&operation->change, &nodes->cluster_file->nodes[i], leader);
    /* Without a transfer first, there would be no leader for an election timeout. */
    for (size_t n = 0;
         is_first && n < operation->status.count && strcmp(operation->change.address, leader) == 0; n++) {
        const struct survey_node *next = operation->status.nodes[n];
        if (survey_is_voter(next) && next->health.raft_state == HIVE_RAFT_FOLLOWER && *next->health.leader) {
            operation->change.kind = HIVE_CHANGE_TRANSFER;
            operation->change.peer_port = 0;
            memcpy(operation->change.address, next->address, sizeof next->address);
        }
    }
    nodes->sys->change(&nodes->session, &operation->change);
    operation->removal_state = REMOVAL_PENDING;
    operation->phase = PHASE_REMOVING;
}

/* Asks the leader to remove the queen `i`. Without a leader, retries for a while, and then rejects the
 * request or, if it is forced, ends the queen's process anyway. */
static void remove_member(struct operation *operation, size_t i, int64_t now_ms)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const struct survey_node *leader = survey_leader(&operation->status);
    bool is_forced = operation->request->is_forced, is_late = now_ms >= operation->begun_ms + FORCE_AFTER_MS;
    if (leader && !(is_forced && is_late)) {
        if (!is_forced)
            operation->deadline_ms += control_removal_delay_ms(operation->nodes->cluster_file->slow);
        operation->leader_term = strcmp(leader->address, node->address) == 0 ? leader->health.term : 0;
        if (operation->nodes->sys->change)
            send_change(operation, leader->address, i);
        else
            send_removal(operation, leader->address, node, now_ms);
    } else if (!is_late) {
        retry_removal(operation, now_ms);
    } else if (is_forced) {
        const struct hive_system *sys = operation->nodes->sys;
        snprintf(operation->note_text, sizeof operation->note_text,
                 "the cluster has not confirmed it: '%s' shows whether it is still a member",
                 sys->members_command);
        operation->note = operation->note_text;
        end_process(operation, i);
    } else {
        answer_problem(operation, 503, "no-leader",
                       "there is no leader, so %s cannot be removed from the cluster: start the "
                       "queens that are down (see 'launcher status'), or use --force",
                       node->name);
    }
}

/* Returns true if node `i` is a removed leader that may still be handing over. A leader confirms its own
 * removal before it tells its successor to start an election, and that message would be lost with its
 * process. */
static bool is_handing_over(const struct operation *operation, size_t i, int64_t now_ms)
{
    const char *address = operation->nodes->cluster_file->nodes[i].address;
    if (!operation->leader_term || operation->nodes->items[i]->plan.actual != RUN_RUNNING ||
        now_ms >= operation->deadline_ms - NODES_GRACE_MS)
        return false;
    for (size_t n = 0; n < operation->status.count; n++) {
        const struct survey_node *queen = operation->status.nodes[n];
        bool has_given_up =
            strcmp(queen->address, address) == 0 && queen->health.raft_state != HIVE_RAFT_LEADER;
        if (queen->is_answered && (has_given_up || queen->health.term > operation->leader_term))
            return false;
    }
    return true;
}

/* Starts a new survey of the queens, or schedules it if the last one is recent. */
static void survey_again(struct operation *operation, int64_t now_ms)
{
    if (now_ms < operation->survey_due_ms) {
        operation->due_ms = operation->survey_due_ms;
        return;
    }
    survey_finish(&operation->status);
    operation->status = cluster_status_start(operation->nodes->cluster_file, operation->nodes->client);
    operation->survey_due_ms = now_ms + RETRY_MS;
}

/* Acts on the queens' answer to the removal of node `i`, once it has arrived: ends the node's process,
 * retries, or reports the failure. */
static void await_removal(struct operation *operation, size_t i, int64_t now_ms)
{
    bool is_untold = operation->removal_state == REMOVAL_FAILED &&
                     operation->nodes->cluster_file->nodes[i].role == HIVE_ROLE_DRONE;
    if (is_untold)
        operation->note =
            "no leader has confirmed it: if 'hive status' lists it as lost, use 'hive drones --forget'";
    if (operation->removal_state == REMOVAL_DONE && is_handing_over(operation, i, now_ms))
        survey_again(operation, now_ms);
    else if (operation->removal_state == REMOVAL_DONE || is_untold)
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

/* Ends the process of the drone `i` in order to remove it. If the drone holds data of services, which has no
 * other copy, rejects the request unless it is forced. The disk is checked, since the queens may be down. */
static void remove_drone(struct operation *operation, size_t i)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    char *path = hive_format("%s/" DRONE_STORE_FOLDER, node->data_directory);
    DIR *store = operation->request->is_forced ? NULL : opendir(path);
    const struct dirent *entry = NULL;
    while (store && (entry = readdir(store)) && entry->d_name[0] == '.')
        continue;
    if (entry)
        answer_problem(
            operation, 409, "conflict",
            "%s has data of services (see 'hive data'): 'hive data move NAME DRONE' takes it to another "
            "drone. To delete that, too, use --force; it is in %s",
            node->name, path);
    else
        end_process(operation, i);
    if (store)
        closedir(store);
    free(path);
}

void advance_remove(struct operation *operation, int64_t now_ms)
{
    size_t i;
    if (!find_target(operation, &i))
        return;
    const struct hive_cluster_file *cluster_file = operation->nodes->cluster_file;
    const char *name = cluster_file->nodes[i].name;
    if (operation->phase == PHASE_REMOVING)
        await_removal(operation, i, now_ms);
    else if (operation->phase == PHASE_ENDING)
        await_process(operation, i, now_ms);
    else if (cluster_file->nodes[i].role == HIVE_ROLE_DRONE)
        remove_drone(operation, i);
    else if (layout_count(cluster_file, HIVE_ROLE_QUEEN) == 1)
        answer_problem(operation, 409, "last-voter",
                       "%s is the last queen: 'launcher stop' ends the whole cluster", name);
    else if (check_quorum(operation, name, now_ms))
        remove_member(operation, i, now_ms);
}

/* ---- wipe ---- */

/* Returns true unless the cluster needs a login to admit the wiped member again, which would then stay down.
 * To find that out, the first call asks to promote a member that does not exist, which changes nothing, and
 * returns false. After the answer, the operation begins again. */
static bool check_admission(struct operation *operation)
{
    struct nodes *nodes = operation->nodes;
    struct hive_change *change = &operation->change;
    const struct survey_node *leader = survey_leader(&operation->status);
    if (change->needs_login) {
        answer_problem(operation, 409, "conflict",
                       "%s could not rejoin, so it was not wiped: changing the members needs a login, and "
                       "the launcher cannot log in",
                       operation->names[0]);
        return false;
    }
    if (change->done || !nodes->sys->change || !operation->status.count)
        return true;
    *change = (struct hive_change){.kind = HIVE_CHANGE_PROMOTE,
                                   .id = "1",
                                   .timeout_ms = ELECTION_MS,
                                   .done = take_change,
                                   .context = operation};
    memcpy(change->at, (leader ? leader : operation->status.nodes[0])->address, sizeof change->at);
    nodes->sys->change(&nodes->session, change);
    operation->phase = PHASE_REMOVING;
    return false;
}

void advance_wipe(struct operation *operation, int64_t now_ms)
{
    size_t i;
    if (operation->phase == PHASE_REMOVING || !find_target(operation, &i) || !check_node(operation, i))
        return;
    const struct hive_cluster_file_node *file_node = &operation->nodes->cluster_file->nodes[i];
    struct node *node = operation->nodes->items[i];
    if (file_node->role == HIVE_ROLE_QUEEN && !check_quorum(operation, file_node->name, now_ms))
        return;
    if (operation->nodes->cluster_file->node_count > 1 && !check_admission(operation))
        return;
    node->must_wipe = true;
    node->plan.wanted = RUN_RUNNING;
    node->plan.is_restart = node->plan.actual != RUN_DOWN;
    operation->phase = PHASE_WAITING;
}

/* ---- the outcome of add, remove, wipe and undo ---- */

/* Returns true if the node `name` has joined the cluster. Otherwise, appends its name and the reason to
 * `waiting` or, if it will never join, answers the request with an error. */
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
                       !is_started && !(file_node->is_wiping && *node->reason) ? "is being started"
                       : *node->reason                                         ? node->reason
                       : node->readiness == READINESS_ANSWERS                  ? "no queen knows it"
                                                                               : "is not ready yet");
    return false;
}

void answer_member_operation(struct operation *operation, int64_t now_ms)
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
        answer_nodes(operation);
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

/* ---- one queen at a time ---- */

/* Returns true if the operation wipes or removes a node that is, or may turn out to be, a queen. */
static bool may_take_voter(const struct operation *operation)
{
    const struct control_request *request = operation->request;
    if (request->verb != CONTROL_WIPE && request->verb != CONTROL_REMOVE)
        return false;
    const struct hive_cluster_file_node *node = hive_cluster_file_node(
        operation->nodes->cluster_file, operation->name_count ? operation->names[0] : request->node);
    return node ? node->role == HIVE_ROLE_QUEEN : target_is_word(request->node);
}

bool must_wait(const struct operation *operation)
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

void await_turn(struct operation *operation, int64_t now_ms)
{
    operation->begun_ms = now_ms; /* the time for an election starts with its turn */
    operation->due_ms = now_ms + RETRY_MS;
    if (now_ms >= operation->deadline_ms - MEMBER_TIMEOUT_MS + TURN_TIMEOUT_MS)
        answer_problem(operation, 409, "conflict",
                       "another queen is still being wiped or removed: try again when that is done");
}
