/* The routes under /faults: the simulated network faults of this node, and the time-out of a queen. They need
 * --enable-faults, because they can stop a cluster. */
#include "faults/faults.h"

#include <inttypes.h>

#include "api/answer.h"
#include "api/node.h"
#include "api/routes.h"
#include "queen/queen.h"

/* Answers 403 and returns true if faults are not enabled. */
static bool answer_if_disabled(struct hive_request *request, const struct node *node)
{
    if (faults_is_enabled(node->faults))
        return false;
    hive_request_reply_problem(request, 403, "faults-disabled",
                               "faults are disabled on this node: restart it with --enable-faults");
    return true;
}

static void reply_rules(struct hive_request *request, const struct node *node)
{
    struct hive_buffer json = {0};
    hive_buffer_append_text(&json, "{\"rules\":");
    faults_append(node->faults, &json);
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

void handle_get_faults(struct hive_request *request, void *context)
{
    if (!answer_if_disabled(request, context))
        reply_rules(request, context);
}

void handle_put_faults(struct hive_request *request, void *context)
{
    struct node *node = context;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    struct hive_error error;
    struct faults_pace pace;
    if (answer_if_disabled(request, node))
        return;
    if (faults_set(node->faults, body, bytes, &pace, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else if (node->queen && !queen_slow_down(node->queen, pace.slow, pace.is_tied))
        hive_request_reply_problem(
            request, 409, "conflict",
            "queens with --read-lease rely on their timeouts, which cannot be changed");
    else
        reply_rules(request, node);
}

void handle_time_out(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (answer_if_disabled(request, node) || answer_if_drone(request, node))
        return;
    raft_term term;
    enum raft_status status = queen_time_out(node->queen, &term);
    if (status == RAFT_OK)
        answer_json(request, 200, "{\"result\":\"OK\",\"term\":%" PRIu64 "}", term);
    else
        answer_refusal(request, status);
}
