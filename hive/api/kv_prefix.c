/* DELETE /kv: deletes a page of the keys with a prefix. */
#include <inttypes.h>
#include <string.h>

#include "api/answer.h"
#include "api/routes.h"

static void on_deleted(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    const struct fsm_result *result = answer->result;
    if (result->status == FSM_FULL) {
        answer_full(request, 0, NULL);
        return;
    }
    struct hive_buffer json = {0};
    struct fsm_bytes keys = result->details, key = {0};
    hive_buffer_format(&json, "{\"count\":%" PRIu32 ",\"index\":%" PRIu64 ",\"spared\":[", result->deleted,
                       result->index);
    for (const char *start = "{"; fsm_keys_next(&keys, &key) && keys.size; start = ",{") {
        hive_buffer_append_text(&json, start);
        answer_append_bytes(&json, "key", key);
        hive_buffer_append_text(&json, "}");
    }
    hive_buffer_append_text(&json, "],");
    if (key.size)
        answer_append_next(&json, key);
    else
        hive_buffer_append_text(&json, "\"next\":null");
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

static bool has_other_parameter(const struct hive_request *request)
{
    static const char *const known[] = {"prefix", "all", "after", "forward", ""};
    for (const char *at = strchr(hive_request_target(request), '?'); at; at = strchr(at, '&')) {
        size_t bytes = strcspn(++at, "=&");
        bool is_known = false;
        for (size_t i = 0; i < sizeof known / sizeof *known; i++)
            is_known |= strlen(known[i]) == bytes && strncmp(known[i], at, bytes) == 0;
        if (!is_known)
            return true;
    }
    return false;
}

/* Returns what is wrong with a request to delete keys by prefix, or NULL if the request is valid. Parameters
 * and headers that would restrict other requests are refused, since ignoring them would delete more than was
 * meant. */
static const char *find_mistake(struct hive_request *request, const char *prefix, bool all,
                                size_t after_bytes)
{
    /* An empty value may be a variable that a script has not set. */
    if (all ? prefix || !*hive_request_query(request, "all") : !prefix || !*prefix)
        return "give either a prefix that is not empty, or all=1 to delete all keys";
    if ((prefix && strlen(prefix) > HIVE_KEY_BYTES) || after_bytes > HIVE_KEY_BYTES)
        return "prefix and after cannot be longer than a key";
    if (has_other_parameter(request) || hive_request_header(request, "If-Match") ||
        hive_request_header(request, "If-None-Match"))
        return "deleting by prefix takes only prefix, all and after; for conditions, use POST /txn";
    return NULL;
}

void handle_delete_keys(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct fsm_command command = {.type = FSM_KV_DELETE_PREFIX};
    struct hive_buffer after = {0};
    bool all = false;
    if (!answer_if_drone(request, node) && answer_flag(request, "all", &all) &&
        answer_after(request, &after) && answer_idempotency_key(request, &command.idempotency_key) &&
        !answer_if_crowded(request, command.type, command.idempotency_key)) {
        const char *prefix = hive_request_query(request, "prefix");
        const char *mistake = find_mistake(request, prefix, all, after.size);
        command.key = (struct fsm_bytes){prefix, prefix ? strlen(prefix) : 0};
        command.value = (struct fsm_bytes){after.data, after.size};
        if (mistake)
            hive_request_reply_problem(request, 400, "bad-request", "%s", mistake);
        else
            queen_propose(node->queen, &command, on_deleted, request);
    }
    hive_buffer_finish(&after);
}
