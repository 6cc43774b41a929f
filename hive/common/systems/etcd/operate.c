/* Carries out a client's get, put or delete on etcd. A write is a transaction that reads the key first, so
 * that its answer shows what it has found. etcd cannot recognize a repeated write, so a write that may have
 * arrived is never sent again. */
#include "systems/etcd/operate.h"

#include <inttypes.h>

#include "hive/encoding.h"
#include "systems/etcd/client.h"

#define COMPACT_MS 5000

/* Appends `before`, then `text` as a JSON string in base64, and then `after`. */
static void append_text(struct hive_buffer *json, const char *before, const char *text, const char *after)
{
    hive_buffer_format(json, "%s\"", before);
    hive_base64_append(json, text, strlen(text));
    hive_buffer_format(json, "\"%s", after);
}

/* Appends the JSON of the transaction for a put or delete, with its condition. A missing key has the revision
 * 0, so "if the key exists" is expressed as the failure of a comparison with 0. */
static void append_write(struct hive_buffer *json, const struct client_op *op)
{
    const struct hive_history_op *request = &op->request;
    bool is_negated = request->condition == HIVE_HISTORY_IF_EXISTS;
    hive_buffer_append_text(json, "{");
    if (request->condition != HIVE_HISTORY_ALWAYS) {
        append_text(json, "\"compare\":[{\"target\":\"MOD\",\"key\":", op->key, ",");
        hive_buffer_format(json, "\"mod_revision\":\"%" PRIu64 "\"}],\"%s\":",
                           request->condition == HIVE_HISTORY_IF_INDEX ? request->condition_index : 0,
                           is_negated ? "success" : "failure");
        append_text(json, "[{\"request_range\":{\"key\":", op->key, "}}],");
    }
    hive_buffer_format(json, "\"%s\":", is_negated ? "failure" : "success");
    append_text(json, "[{\"request_range\":{\"key\":", op->key, "}},");
    if (request->type == HIVE_HISTORY_DELETE) {
        append_text(json, "{\"request_delete_range\":{\"key\":", op->key, "}}]}");
        return;
    }
    char value[24];
    snprintf(value, sizeof value, "%" PRIu64, request->number);
    append_text(json, "{\"request_put\":{\"key\":", op->key, ",");
    append_text(json, "\"value\":", value, "}}]}");
}

static void read_result(struct client_op *op, const cJSON *json)
{
    struct hive_history_op *answer = &op->answer;
    bool is_read = op->request.type < HIVE_HISTORY_PUT;
    const cJSON *steps = hive_json_find(json, "responses"), *header = hive_json_find(json, "header");
    const cJSON *range = is_read ? json : hive_json_find(cJSON_GetArrayItem(steps, 0), "response_range");
    const cJSON *found = cJSON_GetArrayItem(hive_json_find(range, "kvs"), 0);
    op->term = etcd_number(header, "raft_term");
    *answer =
        (struct hive_history_op){.outcome = HIVE_HISTORY_DONE, .index = etcd_number(found, "mod_revision")};
    if (cJSON_GetArraySize(steps) == 1) {
        answer->status = HIVE_HISTORY_CONFLICT;
    } else if (!found && op->request.type != HIVE_HISTORY_PUT) {
        answer->status = HIVE_HISTORY_NOT_FOUND;
    } else if (is_read) {
        struct hive_buffer value = {0};
        etcd_bytes(found, "value", &value);
        answer->seen = strtoull(value.data, NULL, 10);
        hive_buffer_finish(&value);
    } else {
        answer->created = !found;
        answer->index = etcd_number(header, "revision");
    }
}

static void take_reply(const struct etcd_reply *reply, void *context)
{
    struct client_op *op = context;
    if (!reply->code) {
        memcpy(op->from, op->target->addresses[op->attempts], sizeof op->from);
        read_result(op, reply->json);
    } else if (etcd_is_in_doubt(reply)) {
        op->answer.outcome = HIVE_HISTORY_UNKNOWN;
    } else if (++op->attempts < op->target->count) {
        etcd_operate(op);
        return;
    } else {
        op->answer.outcome = HIVE_HISTORY_REFUSED;
        hive_error_set(&op->refusal, 0, "%s", reply->message);
    }
    op->done(op);
}

void etcd_operate(struct client_op *op)
{
    struct hive_buffer json = {0};
    bool is_read = op->request.type < HIVE_HISTORY_PUT;
    if (is_read)
        append_text(&json, "{\"key\":", op->key,
                    op->request.type == HIVE_HISTORY_STALE_READ ? ",\"serializable\":true}" : "}");
    else
        append_write(&json, op);
    etcd_call(op->session, op->target->addresses[op->attempts], is_read ? ETCD_RANGE : ETCD_TXN, json.data,
              op->attempt_ms, take_reply, op);
    hive_buffer_finish(&json);
}

static void ignore(const struct etcd_reply *reply, void *context)
{
    (void)reply, (void)context;
}

void etcd_compact(struct hive_session *session, const char *address, uint64_t index)
{
    char json[48];
    snprintf(json, sizeof json, "{\"revision\":\"%" PRIu64 "\"}", index);
    etcd_call(session, address, ETCD_COMPACT, json, COMPACT_MS, ignore, NULL);
}
