/* Carries out a client's get, put or delete on Hive. The outcome of a write is as exact as HTTP allows: it
 * was done, it was refused, or it is unknown. */
#include "systems/hive/operate.h"

#include <inttypes.h>

static void take_answer(enum hive_exit status, struct hive_answer *from, const struct hive_error *error,
                        void *context)
{
    struct client_op *op = context;
    op->answer = (struct hive_history_op){.outcome = HIVE_HISTORY_DONE};
    if (status == HIVE_EXIT_OK || status == HIVE_EXIT_CONFLICT) {
        op->answer.status = status == HIVE_EXIT_OK ? HIVE_HISTORY_OK : HIVE_HISTORY_CONFLICT;
        op->answer.index = strtoull(from->etag + (*from->etag == '"'), NULL, 10);
        op->answer.created = from->status == 201;
        if (op->request.type < HIVE_HISTORY_PUT && from->body.size)
            op->answer.seen = strtoull(from->body.data, NULL, 10);
    } else if (status == HIVE_EXIT_NOT_FOUND) {
        op->answer.status = HIVE_HISTORY_NOT_FOUND;
    } else if (status == HIVE_EXIT_UNKNOWN || (status == HIVE_EXIT_FAILED && from->status >= 500)) {
        op->answer.outcome = HIVE_HISTORY_UNKNOWN; /* an internal error may come after the change */
    } else {
        op->answer.outcome = HIVE_HISTORY_REFUSED;
        op->refusal = *error;
        if (status == HIVE_EXIT_UNAVAILABLE)
            hive_error_set(&op->refusal, 0, "no %s; nothing was changed",
                           from->status ? "leader" : "connection");
    }
    memcpy(op->from, from->from, sizeof op->from);
    hive_call_finish(op->call);
    op->call = NULL;
    op->done(op);
}

void hive_operate(struct client_op *op)
{
    const struct hive_history_op *request = &op->request;
    bool is_put = request->type == HIVE_HISTORY_PUT, is_read = request->type < HIVE_HISTORY_PUT;
    char path[sizeof op->key + 32], value[24], condition[48] = "";
    snprintf(path, sizeof path, "/kv/%s%s", op->key,
             request->type == HIVE_HISTORY_STALE_READ ? "?consistency=stale"
             : op->names_leader                       ? "?forward=0"
                                                      : "");
    snprintf(value, sizeof value, "%" PRIu64, request->number);
    if (request->condition == HIVE_HISTORY_IF_INDEX)
        snprintf(condition, sizeof condition, "If-Match: \"%" PRIu64 "\"", request->condition_index);
    else if (request->condition != HIVE_HISTORY_ALWAYS)
        snprintf(condition, sizeof condition, "If-%sMatch: *",
                 request->condition == HIVE_HISTORY_IF_ABSENT ? "None-" : "");
    const char *headers[] = {*condition ? condition : NULL, NULL};
    const struct hive_call call = {
        .method = is_read  ? "GET"
                  : is_put ? "PUT"
                           : "DELETE",
        .path = path,
        .headers = headers,
        .body = is_put ? value : NULL,
        .body_bytes = is_put ? strlen(value) : 0,
        .timeout_ms = op->timeout_ms,
        .attempt_ms = op->attempt_ms,
        .is_confined = op->is_confined,
        .is_idempotent = is_read,
        .is_keyed = *op->idempotency_key && !is_read,
        .key = op->idempotency_key,
    };
    op->call = hive_call_start(op->session->client, op->target, &call, take_answer, op);
}
