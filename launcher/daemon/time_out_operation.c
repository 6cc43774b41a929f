/* The operation that times queens out. It first checks what the launcher knows of all named queens, so that a
 * wrong name starts no election. Then it sends all requests before it waits for an answer, so that the queens
 * become candidates at the same moment. A request is never repeated, since each one starts another term. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "control/cluster_status.h"
#include "control/targets.h"
#include "daemon/operation.h"
#include "hive/memory.h"

#define ANSWER_MS 3000

/* The request to one queen. */
struct time_out {
    enum { TIME_OUT_UNKNOWN, TIME_OUT_DONE, TIME_OUT_REFUSED } outcome;
    bool has_ended;
    /* The term in which the queen has become a candidate. */
    int64_t term;
    /* Why the queen has refused, or has not answered. */
    char reason[HIVE_ERROR_BYTES];
};

static const struct hive_json_field term_fields[] = {
    {"term", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct time_out, term), .is_required = true},
    {0},
};

/* Returns why node `i` cannot be timed out, or NULL if only the queen itself can tell. */
static const char *find_obstacle(const struct operation *operation, size_t i)
{
    const struct hive_cluster_file_node *node = &operation->nodes->cluster_file->nodes[i];
    const struct plan *plan = &operation->nodes->items[i]->plan;
    const struct survey_node *queen = cluster_status_find(&operation->status, node->name);
    if (node->role == HIVE_ROLE_DRONE)
        return "it is a drone, and only queens hold elections";
    if (plan->actual == RUN_PAUSED)
        return "it is paused; resume it first";
    if (!is_possible(CONTROL_TIME_OUT, plan))
        return "it is down or being stopped; restart it first";
    if (!queen || !queen->is_answered)
        return "it does not answer; see 'launcher status'";
    /* If the leader got the request, too, it might have stepped down by then, and start yet another term. */
    if (queen->health.raft_state == HIVE_RAFT_LEADER)
        return "it is the leader, which has no election timeout; choose a follower";
    if (strcmp(queen->health.standing, "voter") != 0)
        return "it has no vote";
    return NULL;
}

/* Adds the requested queens to the operation's names. A word such as "queens" leaves out the nodes that
 * cannot be timed out. Returns false if the request has been answered, or will be retried. */
static bool choose_queens(struct operation *operation)
{
    const struct hive_cluster_file *file = operation->nodes->cluster_file;
    const char *target = operation->request->node;
    const struct survey_node *leader = survey_leader(&operation->status);
    size_t leader_index = 0;
    bool has_leader = leader && nodes_find(operation->nodes, leader->name, &leader_index);
    size_t *found = hive_calloc(file->node_count, sizeof *found), count = 0;
    bool is_valid = find_targets(operation, target, true, &leader_index, has_leader, found, &count) == 0;
    bool is_group = target_is_word(target) && target_means_many(target);
    for (size_t n = 0; is_valid && n < count; n++) {
        const char *name = file->nodes[found[n]].name, *obstacle = find_obstacle(operation, found[n]);
        if (obstacle && is_group)
            continue;
        if (obstacle)
            answer_problem(operation, 409, "conflict", "%s cannot be timed out: %s", name, obstacle);
        is_valid = !obstacle && check_node(operation, found[n]);
        add_name(operation, name);
    }
    free(found);
    if (is_valid && !operation->name_count)
        answer_problem(operation, 409, "conflict",
                       "none of these nodes is a queen that runs, has a vote and does not lead");
    return is_valid && operation->name_count;
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct time_out *time_out = context;
    time_out->has_ended = true;
    if (response->status == 200 &&
        hive_json_parse(response->body.data, response->body.size, term_fields, time_out, NULL) == 0) {
        time_out->outcome = TIME_OUT_DONE;
        time_out->reason[0] = '\0';
        return;
    }
    struct hive_problem problem;
    hive_problem_read(response, &problem);
    if (response->status >= 400 || (!response->status && !response->was_sent))
        time_out->outcome = TIME_OUT_REFUSED;
    snprintf(time_out->reason, sizeof time_out->reason, "%s",
             response->status == 404 ? "it is too old for this, which needs Hive 1.9.0" : problem.detail);
}

void advance_time_out(struct operation *operation, int64_t now_ms)
{
    const struct nodes *nodes = operation->nodes;
    if (!choose_queens(operation))
        return;
    operation->time_outs = hive_calloc(operation->name_count, sizeof *operation->time_outs);
    for (size_t n = 0; n < operation->name_count; n++) {
        const char *address = hive_cluster_file_node(nodes->cluster_file, operation->names[n])->address;
        char *url = hive_format("http://%s/faults/time_out", address);
        const struct hive_http_request request = {
            .method = "POST", .url = url, .token = nodes->token, .timeout_ms = ANSWER_MS};
        snprintf(operation->time_outs[n].reason, sizeof operation->time_outs[n].reason,
                 "it has not answered");
        hive_http_client_start(nodes->client, &request, take_answer, &operation->time_outs[n]);
        free(url);
    }
    operation->deadline_ms = now_ms + ANSWER_MS;
    operation->phase = PHASE_WAITING;
}

static void answer_terms(struct operation *operation)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"result\":\"OK\",\"nodes\":[");
    for (size_t n = 0; n < operation->name_count; n++)
        hive_buffer_format(&json, "%s{\"name\":\"%s\",\"term\":%" PRId64 "}", n ? "," : "",
                           operation->names[n], operation->time_outs[n].term);
    hive_buffer_append_text(&json, "]}");
    answer_json(operation, &json);
}

/* Answers with the outcome for each queen. Queens with the same reason share one mention of it. */
static void answer_failure(struct operation *operation)
{
    static const char *const verbs[] = {[TIME_OUT_UNKNOWN] = "may or may not have been timed out: ",
                                        [TIME_OUT_DONE] = "timed out",
                                        [TIME_OUT_REFUSED] = "cannot be timed out: "};
    struct hive_buffer text = {0};
    bool has[TIME_OUT_REFUSED + 1] = {0};
    for (size_t n = 0; n < operation->name_count; n++) {
        const struct time_out *time_out = &operation->time_outs[n];
        bool is_last = n + 1 == operation->name_count;
        has[time_out->outcome] = true;
        if (!is_last && strcmp(time_out->reason, time_out[1].reason) == 0)
            hive_buffer_format(&text, "%s, ", operation->names[n]);
        else
            hive_buffer_format(&text, "%s %s%s%s", operation->names[n], verbs[time_out->outcome],
                               time_out->reason, is_last ? "" : "; ");
    }
    if (has[TIME_OUT_UNKNOWN])
        answer_problem(operation, 504, "unknown-outcome", "%s", text.data);
    else
        answer_problem(operation, 409, has[TIME_OUT_DONE] ? CONTROL_INCOMPLETE : "conflict", "%s", text.data);
    hive_buffer_finish(&text);
}

void answer_time_out(struct operation *operation, int64_t now_ms)
{
    bool are_all_done = true;
    for (size_t n = 0; n < operation->name_count; n++) {
        if (!operation->time_outs[n].has_ended && now_ms < operation->deadline_ms)
            return;
        are_all_done &= operation->time_outs[n].outcome == TIME_OUT_DONE;
    }
    if (are_all_done)
        answer_terms(operation);
    else
        answer_failure(operation);
}

void forget_time_outs(struct operation *operation)
{
    for (size_t n = 0; operation->time_outs && n < operation->name_count; n++)
        hive_http_client_forget(operation->nodes->client, &operation->time_outs[n]);
    free(operation->time_outs);
}
