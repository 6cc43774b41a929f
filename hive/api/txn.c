/* POST /txn: several operations on keys as one, if all comparisons hold, or else other operations.
 * state/txn.c applies them. */
#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/routes.h"
#include "hive/json.h"
#include "hive/memory.h"

struct txn {
    struct hive_request *request;
    /* For struct fsm_command. */
    struct hive_buffer compare, success, failure;
    /* Whether an operation in either list changes a key, reads a key, or needs a new lease. */
    bool has_change, has_read, has_new_lease;
};

static void free_txn(struct txn *txn)
{
    hive_buffer_finish(&txn->compare);
    hive_buffer_finish(&txn->success);
    hive_buffer_finish(&txn->failure);
    free(txn);
}

static struct fsm_bytes bytes_in(const struct hive_buffer *buffer)
{
    return (struct fsm_bytes){buffer->data, buffer->size};
}

/* ---- the request ---- */

/* Reads the fields of an element into `step`; `key` and `value` are empty buffers for its bytes. */
typedef int read_step(const cJSON *json, struct fsm_command *step, struct hive_buffer *key,
                      struct hive_buffer *value, struct hive_error *error);

static int read_key(const cJSON *json, struct hive_buffer *key, struct hive_error *error)
{
    int result = hive_json_bytes(json, "key", key, error);
    if (!result && (key->size < 1 || key->size > HIVE_KEY_BYTES))
        return hive_error_set(error, -EINVAL, "\"key\" must have 1 to %d bytes", HIVE_KEY_BYTES);
    if (!result && memchr(key->data, '\0', key->size))
        return hive_error_set(error, -EINVAL, "a key must not contain a NUL byte");
    return result;
}

static int read_comparison(const cJSON *json, struct fsm_command *step, struct hive_buffer *key,
                           struct hive_buffer *value, struct hive_error *error)
{
    static const char *const names[] = {"key",   "key_encoding",   "index", "exists",
                                        "value", "value_encoding", NULL};
    int64_t index = 0;
    bool exists = false;
    int result = hive_json_check_names(json, "a comparison", names, error);
    if (!result)
        result = read_key(json, key, error);
    if (result)
        return result;
    int by_index = hive_json_int(json, "index", 0, INT64_MAX, &index, error),
        by_value = by_index == -EINVAL ? by_index : hive_json_bytes(json, "value", value, error),
        by_exists = by_value == -EINVAL ? by_value : hive_json_bool(json, "exists", &exists, error);
    if (by_exists == -EINVAL)
        return by_exists;
    if (!by_index + !by_value + !by_exists != 1)
        return hive_error_set(error, -EINVAL,
                              "compare the key with one of \"index\", \"value\" and \"exists\"");
    step->type = FSM_KV_COMPARE;
    step->condition_index = (uint64_t)index;
    step->condition = !by_value ? FSM_IF_VALUE
                      : index   ? FSM_IF_INDEX
                      : exists  ? FSM_IF_EXISTS
                                : FSM_IF_ABSENT; /* also for index 0 */
    return 0;
}

static int read_lease(const cJSON *json, struct fsm_command *step, struct hive_error *error)
{
    const cJSON *ttl = hive_json_find(json, "ttl_s");
    int64_t lease = 0;
    int result = hive_json_int(json, "lease", 1, INT64_MAX, &lease, error);
    if (result == -EINVAL || (result && !ttl))
        return result == -EINVAL ? result : 0;
    step->type = FSM_KV_PUT_LEASED;
    step->lease = (uint64_t)lease;
    if (!result && ttl)
        return hive_error_set(error, -EINVAL, "give \"lease\" or \"ttl_s\", not both");
    return ttl ? answer_read_ttl(cJSON_IsNumber(ttl) ? ttl->valuedouble : 0, &step->ttl_ms, error) : 0;
}

static int read_operation(const cJSON *json, struct fsm_command *step, struct hive_buffer *key,
                          struct hive_buffer *value, struct hive_error *error)
{
    static const char *const all_names[] =
        {"op", "key", "key_encoding", "value", "value_encoding", "lease", "ttl_s", NULL},
                             *const key_names[] = {"op", "key", "key_encoding", NULL};
    const char *op = "";
    int result = hive_json_string(json, "op", &op, error);
    if (result)
        return result;
    step->type = !strcmp(op, "put")      ? FSM_KV_PUT
                 : !strcmp(op, "delete") ? FSM_KV_DELETE
                 : !strcmp(op, "get")    ? FSM_KV_GET
                                         : 0;
    if (!step->type)
        return hive_error_set(error, -EINVAL, "\"op\" must be \"put\", \"delete\" or \"get\"");
    bool is_put = step->type == FSM_KV_PUT;
    result = hive_json_check_names(json, "this operation", is_put ? all_names : key_names, error);
    if (!result)
        result = read_key(json, key, error);
    if (!result && step->type != FSM_KV_GET && answer_is_own_key(key->data, key->size))
        result = hive_error_set(error, -EINVAL, "this key belongs to the cluster");
    if (!result && is_put)
        result = hive_json_bytes(json, "value", value, error);
    return !result && is_put ? read_lease(json, step, error) : result;
}

/* Appends the elements of the array NAME, which may be missing, to a list for the command. */
static int read_list(const cJSON *json, const char *name, read_step *read, struct hive_buffer *list,
                     struct hive_error *error)
{
    const cJSON *array = NULL, *element;
    struct hive_error why = {{0}};
    uint32_t ttl_ms = 0;
    int number = 0, result = hive_json_array(json, name, &array, error);
    if (result == -EINVAL)
        return result;
    if (cJSON_GetArraySize(array) > HIVE_TXN_STEPS)
        return hive_error_set(error, -EINVAL, "\"%s\" has more than %d elements", name, HIVE_TXN_STEPS);
    cJSON_ArrayForEach(element, array) {
        struct fsm_command step = {0};
        struct hive_buffer key = {0}, value = {0};
        result = cJSON_IsObject(element) ? read(element, &step, &key, &value, &why)
                                         : hive_error_set(&why, -EINVAL, "it must be an object");
        if (!result && step.ttl_ms && ttl_ms && step.ttl_ms != ttl_ms)
            result =
                hive_error_set(&why, -EINVAL, "all \"ttl_s\" must be the same, as these keys share a lease");
        ttl_ms = step.ttl_ms ? step.ttl_ms : ttl_ms;
        step.key = bytes_in(&key);
        step.value = bytes_in(&value);
        if (!result)
            fsm_list_add(list, &step);
        hive_buffer_finish(&key);
        hive_buffer_finish(&value);
        if (result)
            return hive_error_set(error, -EINVAL, "%s[%d]: %s", name, number, why.message);
        number++;
    }
    if (read == read_operation && !fsm_list_is_valid(bytes_in(list), false))
        return hive_error_set(error, -EINVAL, "a transaction must not change the same key twice");
    return 0;
}

static int read_txn(const cJSON *json, struct txn *txn, struct hive_error *error)
{
    static const char *const names[] = {"compare", "success", "failure", NULL};
    int result = hive_json_check_names(json, "a transaction", names, error);
    if (!result)
        result = read_list(json, "compare", read_comparison, &txn->compare, error);
    if (!result)
        result = read_list(json, "success", read_operation, &txn->success, error);
    if (!result)
        result = read_list(json, "failure", read_operation, &txn->failure, error);
    return result;
}

/* ---- the answer ---- */

struct results {
    struct hive_buffer unmet, list;
};

static void append_index(struct hive_buffer *json, uint64_t index)
{
    if (index)
        hive_buffer_format(json, ",\"index\":%" PRIu64 "}", index);
    else
        hive_buffer_append_text(json, ",\"index\":null}");
}

static void add_result(const struct fsm_txn_step *step, void *context)
{
    struct results *results = context;
    struct hive_buffer *json = &results->list;
    if (step->command.type == FSM_KV_COMPARE) {
        hive_buffer_append_text(&results->unmet, "{");
        answer_append_bytes(&results->unmet, "key", step->command.key);
        append_index(&results->unmet, step->index);
        return;
    }
    hive_buffer_append_text(json, json->size ? ",{" : "{");
    answer_append_bytes(json, "key", step->command.key);
    if (step->command.type == FSM_KV_GET) {
        if (step->index) {
            hive_buffer_append_text(json, ",");
            answer_append_bytes(json, "value", step->value);
        } else {
            hive_buffer_append_text(json, ",\"value\":null");
        }
        append_index(json, step->index);
    } else if (step->command.type == FSM_KV_DELETE) {
        hive_buffer_append_text(json, step->index ? ",\"deleted\":true}" : ",\"deleted\":false}");
    } else {
        hive_buffer_append_text(json, step->index ? ",\"created\":false}" : ",\"created\":true}");
    }
}

static void reply(const struct txn *txn, const struct fsm_command *command, const struct fsm_result *result)
{
    struct results results = {0};
    struct hive_buffer json = {0};
    bool fits = fsm_txn_each(command, result, add_result, &results);
    hive_buffer_format(&json, "{\"succeeded\":%s,\"index\":%" PRIu64 ",\"unmet\":%s,\"results\":[",
                       result->unmet ? "false" : "true", result->index,
                       results.unmet.size ? results.unmet.data : "null");
    hive_buffer_append(&json, results.list.data, results.list.size);
    hive_buffer_append_text(&json, "]}");
    hive_buffer_finish(&results.unmet);
    hive_buffer_finish(&results.list);
    if (fits)
        hive_request_reply_json(txn->request, 200, &json);
    else
        answer_key_reused(txn->request);
    hive_buffer_finish(&json);
}

static struct fsm_command command_of(const struct txn *txn)
{
    return (struct fsm_command){.type = FSM_TXN,
                                .compare = bytes_in(&txn->compare),
                                .success = bytes_in(&txn->success),
                                .failure = bytes_in(&txn->failure)};
}

/* Records in the transaction what its `operations` may do. */
static void note_operations(struct txn *txn, struct fsm_bytes operations)
{
    struct fsm_command step;
    while (fsm_list_next(&operations, &step)) {
        txn->has_change |= step.type != FSM_KV_GET;
        txn->has_read |= step.type == FSM_KV_GET;
        txn->has_new_lease |= step.ttl_ms > 0;
    }
}

static void on_applied(const struct queen_answer *answer, void *context)
{
    struct txn *txn = context;
    if (!answer_unless_applied(txn->request, answer)) {
        struct fsm_command command = command_of(txn);
        if (answer->result->status == FSM_OK)
            reply(txn, &command, answer->result);
        else if (answer->result->status == FSM_NOT_FOUND)
            answer_no_lease(txn->request);
        else
            answer_full(
                txn->request, HIVE_TXN_RESULT_BYTES,
                txn->has_new_lease
                    ? "bytes can be read at once: read fewer or smaller values; or there are too many leases"
                    : "bytes can be read at once: read fewer or smaller values");
    }
    free_txn(txn);
}

void handle_txn(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_error error = {{0}};
    struct fsm_bytes key = {0};
    if (answer_if_drone(request, node) || !answer_idempotency_key(request, &key))
        return;
    struct txn *txn = hive_calloc(1, sizeof *txn);
    txn->request = request;
    cJSON *json = answer_parse_public_body(request, &error);
    bool is_valid = json && read_txn(json, txn, &error) == 0;
    cJSON_Delete(json);
    if (!is_valid) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
        free_txn(txn);
        return;
    }
    struct fsm_command command = command_of(txn);
    note_operations(txn, command.success);
    note_operations(txn, command.failure);
    /* Without a change in either list, a repetition can read again, and the values need not be kept for it.
     * If there is one, the result is kept even if nothing was changed: a late copy of the request must not
     * change anything after the client was told so. */
    if (txn->has_change)
        command.idempotency_key = key;
    if (answer_if_crowded(request, FSM_TXN, command.idempotency_key) ||
        (txn->has_new_lease && answer_if_too_many_leases(request)))
        free_txn(txn);
    else if (txn->has_read)
        answer_propose_reading(request, node, &command, on_applied, txn);
    else
        queen_propose(node->queen, &command, on_applied, txn);
}
