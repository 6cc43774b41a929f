/* The Raft RPCs over HTTP. An answer may have to wait for the disk; the
 * connection is suspended until then. */
#include "api/answer.h"
#include "api/raft_json.h"
#include "api/routes.h"

static void answer_without_reply(struct hive_request *request, enum queen_outcome outcome)
{
    if (outcome == QUEEN_DISCARDED) {
        hive_request_reply_problem(
            request, 400, "bad-request",
            "this message is not valid for this queen: it was meant for another one, or is inconsistent");
        return;
    }
    const char *why = outcome == QUEEN_STOPPING ? "is stopping"
                      : outcome == QUEEN_BUSY   ? "is busy with another snapshot"
                                                : "has been waiting for its disk for too long";
    answer_unavailable(request, outcome == QUEEN_STOPPING ? "stopping" : "busy",
                       "this queen %s: try again, or use another one", why);
}

static void on_reply(enum queen_outcome outcome, const struct raft_message *reply, void *context)
{
    struct hive_request *request = context;
    struct hive_buffer json = {0};
    if (outcome != QUEEN_DONE) {
        answer_without_reply(request, outcome);
        return;
    }
    raft_json_append_reply(&json, reply);
    hive_request_reply_json(request, 200, &json);
}

static void handle(struct hive_request *request, const struct node *node, enum raft_message_type type)
{
    if (answer_if_drone(request, node))
        return;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    struct raft_json_request rpc;
    struct hive_error error;
    if (raft_json_parse(type, body, bytes, &rpc, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        queen_rpc(node->queen, &rpc.message, on_reply, request);
    raft_json_finish(&rpc);
}

void handle_request_vote(struct hive_request *request, void *context)
{
    handle(request, context, RAFT_REQUEST_VOTE);
}

void handle_append_entries(struct hive_request *request, void *context)
{
    handle(request, context, RAFT_APPEND_ENTRIES);
}

void handle_timeout_now(struct hive_request *request, void *context)
{
    handle(request, context, RAFT_TIMEOUT_NOW);
}

/* ---- snapshots ---- */

static void on_piece(enum queen_outcome outcome, const struct snapshot_piece_reply *reply, void *context)
{
    struct hive_request *request = context;
    struct hive_buffer json = {0};
    if (outcome != QUEEN_DONE) {
        answer_without_reply(request, outcome);
        return;
    }
    raft_json_append_piece_reply(&json, reply);
    hive_request_reply_json(request, 200, &json);
}

void handle_install_snapshot(struct hive_request *request, void *context)
{
    const struct node *node = context;
    if (answer_if_drone(request, node))
        return;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    struct snapshot_piece piece;
    struct hive_buffer data = {0};
    struct hive_error error;
    if (raft_json_parse_piece(body, bytes, &piece, &data, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        queen_install_snapshot(node->queen, &piece, on_piece, request);
    hive_buffer_finish(&data);
}

/* ---- streams ---- */

void handle_stream(struct hive_request *request, void *context)
{
    const struct node *node = context;
    if (!answer_if_drone(request, node))
        queen_accept_stream(node->queen, request);
}
