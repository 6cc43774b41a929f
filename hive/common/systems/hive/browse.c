/* Hive's keys for a viewer, by stale reads of /kv and /leases. */
#include "systems/hive/browse.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/lock_keys.h"
#include "client/session.h"
#include "hive/api.h"
#include "hive/encoding.h"
#include "hive/json.h"

/* Appends the parameter `after` that makes a listing begin at the key `first`. A listing begins after a key,
 * so the value is the greatest possible key that is less than `first`. */
static void append_after(struct hive_buffer *url, const struct hive_buffer *first)
{
    struct hive_buffer key = {0}, base64 = {0};
    if (first->size == 0)
        return;
    unsigned char last = (unsigned char)first->data[first->size - 1];
    hive_buffer_append(&key, first->data, first->size - 1);
    if (last > 0) {
        last--;
        hive_buffer_append(&key, &last, 1);
        while (key.size < HIVE_KEY_BYTES)
            hive_buffer_append_text(&key, "\xff");
    }
    hive_buffer_append_text(&base64, "base64:");
    hive_base64_append(&base64, key.data, key.size);
    hive_buffer_append_text(url, "&after=");
    hive_path_append(url, base64.data);
    hive_buffer_finish(&key);
    hive_buffer_finish(&base64);
}

static void read_entries(struct key_call *call, const cJSON *json)
{
    const cJSON *entries = hive_json_find(json, "entries"), *item;
    call->has_more = hive_json_has(json, "next");
    cJSON_ArrayForEach(item, entries) {
        struct key_entry *entry = key_list_add(&call->found);
        int64_t index = 0, lease = 0;
        if (hive_json_bytes(item, "key", &entry->key, NULL) || !key_is_before(&entry->key, &call->end)) {
            key_list_cut(&call->found, call->found.count - 1);
            call->has_more = false;
            return;
        }
        hive_json_bytes(item, "preview", &entry->value, NULL);
        hive_json_int(item, "value_bytes", 0, HIVE_VALUE_BYTES, &entry->size, NULL);
        hive_json_int(item, "index", 0, INT64_MAX, &index, NULL);
        hive_json_int(item, "lease", 0, INT64_MAX, &lease, NULL);
        entry->index = (uint64_t)index;
        entry->lease = (uint64_t)lease;
        if (lease && lock_is_key(entry->key.data))
            entry->lock = KEY_HOLDS_LOCK;
    }
}

static void read_value(struct key_call *call, const struct hive_http_response *response)
{
    struct key_entry *entry = key_list_add(&call->found);
    key_copy(&entry->key, &call->key);
    key_copy(&entry->value, &response->body);
    entry->size = (int64_t)entry->value.size;
    entry->index = strtoull(response->etag + (response->etag[0] == '"'), NULL, 10);
}

static void read_document(struct key_call *call, const struct hive_buffer *body)
{
    cJSON *json = hive_json_parse_object(body->size ? body->data : "", body->size, NULL);
    double left_s = cJSON_GetNumberValue(hive_json_find(json, "left_s"));
    if (!json)
        snprintf(call->problem, sizeof call->problem, "the answer is not JSON");
    else if (left_s >= 0 && left_s <= HIVE_LEASE_MAX_S)
        call->left_s = (int64_t)left_s;
    else
        read_entries(call, json);
    cJSON_Delete(json);
}

static void take_answer(struct hive_http_response *response, void *context)
{
    struct key_call *call = context;
    struct hive_problem problem;
    call->is_done = true;
    call->left_s = -1;
    if (response->status == 404 && (call->verb == KEY_GET || call->verb == KEY_LEASE))
        return;
    if (response->status / 100 != 2) {
        hive_problem_read(response, &problem);
        snprintf(call->problem, sizeof call->problem, "%s", problem.detail);
        call->is_unknown = response->status ? response->status == 504 : response->was_sent;
    } else if (call->verb == KEY_GET) {
        read_value(call, response);
    } else {
        read_document(call, &response->body);
    }
}

static void start(struct key_call *call)
{
    struct hive_buffer url = {0};
    const char *change = call->verb == KEY_PUT ? "PUT" : call->verb == KEY_DELETE ? "DELETE" : NULL;
    hive_buffer_format(&url, "http://%s", call->address);
    if (call->verb == KEY_NAMES || call->verb == KEY_FIND || call->verb == KEY_LIST) {
        hive_buffer_format(&url, "/kv?consistency=stale&values=0&preview=%d&limit=%zu",
                           call->verb == KEY_LIST, call->limit);
        append_after(&url, &call->key);
    } else if (call->verb == KEY_LEASE) {
        hive_buffer_format(&url, "/leases/%" PRIu64 "?consistency=stale", call->lease);
    } else {
        hive_buffer_append_text(&url, "/kv/");
        hive_path_append(&url, call->key.data);
        if (!change)
            hive_buffer_append_text(&url, "?consistency=stale");
        else if (call->lease)
            hive_buffer_format(&url, "?lease=%" PRIu64, call->lease);
    }
    const struct hive_http_request request = {.method = change ? change : "GET",
                                              .url = url.data,
                                              .token = call->token,
                                              .body = change ? call->value.data : NULL,
                                              .body_bytes = change ? call->value.size : 0,
                                              .timeout_ms = KEY_CALL_TIMEOUT_MS};
    hive_http_client_start(call->session->client, &request, take_answer, call);
    hive_buffer_finish(&url);
}

const struct key_store hive_key_store = {.start = start, .index_title = "INDEX"};
