/* Reads and changes etcd's keys for a viewer; see systems/key_call.h. Reads are serializable. Listings ask
 * for no sorting and no values: etcd would load the whole range to sort it, and cannot cut a value short.
 * Since etcd 3.7, a key without its value also lacks its lease. */
#include "systems/etcd/browse.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/encoding.h"
#include "hive/json.h"
#include "systems/etcd/client.h"

#define LEASE_DIGITS 12 /* etcd chooses no shorter ids */

static void append_bytes(struct hive_buffer *json, const char *name, const char *data, size_t bytes)
{
    hive_buffer_format(json, "%c\"%s\":\"", json->size ? ',' : '{', name);
    hive_base64_append(json, bytes ? data : "", bytes);
    hive_buffer_append_text(json, "\"");
}

/* Appends the JSON fields of a serializable read of the keys from `first` up to, but not including, `end`. An
 * empty bound is sent as a single NUL, which etcd takes as no bound. */
static void append_range(struct hive_buffer *json, const struct hive_buffer *first,
                         const struct hive_buffer *end, size_t limit, bool has_values)
{
    append_bytes(json, "key", first->size ? first->data : "", first->size ? first->size : 1);
    append_bytes(json, "range_end", end->size ? end->data : "", end->size ? end->size : 1);
    hive_buffer_format(json, ",\"limit\":\"%zu\",\"keys_only\":%s,\"serializable\":true", limit,
                       has_values ? "false" : "true");
}

static void send_json(struct key_call *call, enum etcd_method method, struct hive_buffer *json,
                      etcd_done *done)
{
    hive_buffer_append_text(json, "}");
    etcd_call(call->session, call->address, method, json->data, KEY_CALL_TIMEOUT_MS, done, call);
    hive_buffer_finish(json);
}

/* Returns the prefix "NAME/" of the entry's key if the key belongs to a lock, or else an empty buffer. The
 * result points into the key. Each client that wants a lock writes NAME/LEASE, and the oldest key holds the
 * lock. If the entry's lease is not known, the form of the key decides. */
static struct hive_buffer lock_name(const struct key_entry *entry)
{
    const struct hive_buffer *key = &entry->key;
    const char *slash = memrchr(key->data, '/', key->size);
    size_t digits = slash ? strspn(slash + 1, "0123456789abcdef") : 0;
    if (!digits || digits > 2 * sizeof entry->lease || slash + 1 + digits != key->data + key->size)
        return (struct hive_buffer){.data = key->data};
    bool is_lock = entry->lease ? strtoull(slash + 1, NULL, 16) == entry->lease : digits >= LEASE_DIGITS;
    return (struct hive_buffer){.data = key->data, .size = is_lock ? key->size - digits : 0};
}

/* Advances `call->progress` past the listed keys that belong to the lock `name`. */
static void skip_lock(struct key_call *call, const struct hive_buffer *name)
{
    for (call->progress++; call->progress < call->found.count; call->progress++) {
        const struct hive_buffer own = lock_name(&call->found.items[call->progress]);
        if (key_compare(&own, name) != 0)
            break;
    }
}

static void find_holders(struct key_call *call);

/* Takes the reply with all keys of one lock, and marks the oldest as the holder and the others as waiting. */
static void take_rivals(const struct etcd_reply *reply, void *context)
{
    struct key_call *call = context;
    const cJSON *rivals = hive_json_find(reply->json, "kvs"), *rival, *oldest = NULL;
    const struct hive_buffer name = lock_name(&call->found.items[call->progress]);
    bool is_whole = !cJSON_IsTrue(hive_json_find(reply->json, "more"));
    cJSON_ArrayForEach(rival, rivals) {
        if (!oldest || etcd_number(rival, "create_revision") < etcd_number(oldest, "create_revision"))
            oldest = rival;
    }
    cJSON_ArrayForEach(rival, rivals) {
        struct hive_buffer key = {0};
        etcd_bytes(rival, "key", &key);
        struct key_entry *entry = key_list_find(&call->found, &key);
        hive_buffer_finish(&key);
        if (!entry)
            continue;
        entry->lease = etcd_number(rival, "lease");
        if (is_whole && entry->lease && lock_name(entry).size == name.size)
            entry->lock = rival == oldest ? KEY_HOLDS_LOCK : KEY_WAITS_FOR_LOCK;
    }
    skip_lock(call, &name);
    find_holders(call);
}

/* Takes the reply with the lease of one key, and skips the key's folder if the lease shows that it is no
 * lock. This check avoids reading all values of such a folder. */
static void take_lease(const struct etcd_reply *reply, void *context)
{
    struct key_call *call = context;
    struct key_entry *entry = &call->found.items[call->progress];
    const struct hive_buffer name = lock_name(entry);
    entry->lease = etcd_number(cJSON_GetArrayItem(hive_json_find(reply->json, "kvs"), 0), "lease");
    if (!entry->lease || !lock_name(entry).size)
        skip_lock(call, &name);
    find_holders(call);
}

/* Sends the next request that is needed to find the holders of the locks in a listing, or ends the call. */
static void find_holders(struct key_call *call)
{
    for (; call->verb == KEY_LIST && call->progress < call->found.count; call->progress++) {
        const struct key_entry *entry = &call->found.items[call->progress];
        struct hive_buffer name = lock_name(entry), end = {0}, json = {0};
        if (name.size == 0)
            continue;
        if (entry->lease) {
            key_after_prefix(&end, name.data, name.size);
            append_range(&json, &name, &end, KEY_CALL_LIMIT, true);
        } else {
            key_after(&end, &entry->key);
            append_range(&json, &entry->key, &end, 1, true);
        }
        send_json(call, ETCD_RANGE, &json, entry->lease ? take_rivals : take_lease);
        hive_buffer_finish(&end);
        return;
    }
    call->is_done = true;
}

static void take_reply(const struct etcd_reply *reply, void *context)
{
    struct key_call *call = context;
    if (reply->code) {
        snprintf(call->problem, sizeof call->problem, "%s", reply->message);
        call->is_unknown = etcd_is_in_doubt(reply);
        call->is_done = true;
        return;
    }
    const cJSON *entries = hive_json_find(reply->json, "kvs"), *item;
    cJSON_ArrayForEach(item, entries) {
        struct key_entry *entry = key_list_add(&call->found);
        etcd_bytes(item, "key", &entry->key);
        etcd_bytes(item, "value", &entry->value);
        entry->size = call->verb == KEY_GET ? (int64_t)entry->value.size : -1;
        entry->index = etcd_number(item, "mod_revision");
        entry->lease = etcd_number(item, "lease");
    }
    call->has_more = cJSON_IsTrue(hive_json_find(reply->json, "more"));
    call->left_s = (int64_t)etcd_number(reply->json, "TTL");
    find_holders(call);
}

static void start(struct key_call *call)
{
    static const enum etcd_method methods[] = {
        [KEY_NAMES] = ETCD_RANGE,        [KEY_LIST] = ETCD_RANGE,      [KEY_GET] = ETCD_RANGE,
        [KEY_FIND] = ETCD_RANGE,         [KEY_LEASE] = ETCD_LEASE_TTL, [KEY_PUT] = ETCD_PUT,
        [KEY_DELETE] = ETCD_DELETE_RANGE};
    struct hive_buffer json = {0};
    if (call->verb == KEY_NAMES || call->verb == KEY_LIST || call->verb == KEY_FIND)
        append_range(&json, &call->key, &call->end, call->limit, call->verb == KEY_FIND);
    else if (call->verb == KEY_LEASE)
        hive_buffer_format(&json, "{\"ID\":\"%" PRId64 "\"", (int64_t)call->lease);
    else
        append_bytes(&json, "key", call->key.data, call->key.size);
    if (call->verb == KEY_GET)
        hive_buffer_append_text(&json, ",\"serializable\":true");
    if (call->verb == KEY_PUT) {
        append_bytes(&json, "value", call->value.data, call->value.size);
        hive_buffer_format(&json, ",\"lease\":\"%" PRId64 "\"", (int64_t)call->lease);
    }
    send_json(call, methods[call->verb], &json, take_reply);
}

const struct key_store etcd_key_store = {
    .start = start, .index_title = "REVISION", .has_hex_leases = true, .scans_ranges = true};
