/* Translates between JSON and protocol buffers, by tables of the fields of etcd's rpc.proto that are used. */
#include "systems/etcd/messages.h"

#include <assert.h>
#include <endian.h>
#include <inttypes.h>

#include "hive/encoding.h"

#define FRAME_HEAD_BYTES 5 /* a flag for compression, and the length */

enum field_type { NUMBER, SIGNED, FLAG, TARGET, TEXT, BYTES, MESSAGE };
enum wire_type { WIRE_VARINT = 0, WIRE_64_BITS = 1, WIRE_LENGTH = 2, WIRE_32_BITS = 5 };

struct etcd_field {
    unsigned number;
    const char *name;
    enum field_type type;
    bool is_list;
    const struct etcd_field *fields;
};

/* clang-format off */
#define ONE(number, name, type)      {number, name, type, false, NULL}
#define TEXTS(number, name)          {number, name, TEXT, true, NULL}
#define PART(number, name, fields)   {number, name, MESSAGE, false, fields}
#define PARTS(number, name, fields)  {number, name, MESSAGE, true, fields}
#define HEADER                       PART(1, "header", header)
#define FIELDS(name, ...)            static const struct etcd_field name[] = {__VA_ARGS__, {0}}

static const char *const targets[] = {"VERSION", "CREATE", "MOD", "VALUE", NULL};
static const struct etcd_field nothing[] = {{0}};

FIELDS(header, ONE(1, "cluster_id", NUMBER), ONE(2, "member_id", NUMBER), ONE(3, "revision", SIGNED),
       ONE(4, "raft_term", NUMBER));
FIELDS(plain_reply, HEADER);
FIELDS(status_reply, HEADER, ONE(2, "version", TEXT), ONE(3, "dbSize", SIGNED), ONE(4, "leader", NUMBER),
       ONE(5, "raftIndex", NUMBER), ONE(6, "raftTerm", NUMBER), ONE(7, "raftAppliedIndex", NUMBER),
       TEXTS(8, "errors"), ONE(9, "dbSizeInUse", SIGNED), ONE(10, "isLearner", FLAG),
       ONE(12, "dbSizeQuota", SIGNED));
FIELDS(move, ONE(1, "targetID", NUMBER));
FIELDS(member, ONE(1, "ID", NUMBER), ONE(2, "name", TEXT), TEXTS(3, "peerURLs"), TEXTS(4, "clientURLs"),
       ONE(5, "isLearner", FLAG));
FIELDS(by_id, ONE(1, "ID", NUMBER));
FIELDS(members_reply, HEADER, PARTS(2, "members", member));
FIELDS(add, TEXTS(1, "peerURLs"), ONE(2, "isLearner", FLAG));
FIELDS(add_reply, HEADER, PART(2, "member", member), PARTS(3, "members", member));
FIELDS(pair, ONE(1, "key", BYTES), ONE(2, "create_revision", SIGNED), ONE(3, "mod_revision", SIGNED),
       ONE(4, "version", SIGNED), ONE(5, "value", BYTES), ONE(6, "lease", SIGNED));
FIELDS(range, ONE(1, "key", BYTES), ONE(2, "range_end", BYTES), ONE(3, "limit", SIGNED),
       ONE(4, "revision", SIGNED), ONE(7, "serializable", FLAG), ONE(8, "keys_only", FLAG),
       ONE(9, "count_only", FLAG));
FIELDS(range_reply, HEADER, PARTS(2, "kvs", pair), ONE(3, "more", FLAG), ONE(4, "count", SIGNED));
FIELDS(put, ONE(1, "key", BYTES), ONE(2, "value", BYTES), ONE(3, "lease", SIGNED));
FIELDS(erase, ONE(1, "key", BYTES), ONE(2, "range_end", BYTES));
FIELDS(erase_reply, HEADER, ONE(2, "deleted", SIGNED));
FIELDS(compare, ONE(2, "target", TARGET), ONE(3, "key", BYTES), ONE(4, "version", SIGNED),
       ONE(5, "create_revision", SIGNED), ONE(6, "mod_revision", SIGNED), ONE(7, "value", BYTES));
FIELDS(step, PART(1, "request_range", range), PART(2, "request_put", put),
       PART(3, "request_delete_range", erase));
FIELDS(step_reply, PART(1, "response_range", range_reply), PART(2, "response_put", plain_reply),
       PART(3, "response_delete_range", erase_reply));
FIELDS(txn, PARTS(1, "compare", compare), PARTS(2, "success", step), PARTS(3, "failure", step));
FIELDS(txn_reply, HEADER, ONE(2, "succeeded", FLAG), PARTS(3, "responses", step_reply));
FIELDS(compaction, ONE(1, "revision", SIGNED));
FIELDS(lease_reply, HEADER, ONE(2, "ID", SIGNED), ONE(3, "TTL", SIGNED), ONE(4, "grantedTTL", SIGNED));
FIELDS(login, ONE(1, "name", TEXT), ONE(2, "password", TEXT));
FIELDS(login_reply, HEADER, ONE(2, "token", TEXT));

const struct etcd_route etcd_routes[ETCD_METHODS] = {
    [ETCD_STATUS]         = {"maintenance/status", "Maintenance/Status", nothing, status_reply, true},
    [ETCD_MOVE_LEADER]    = {"maintenance/transfer-leadership", "Maintenance/MoveLeader", move, plain_reply,
                             false},
    [ETCD_MEMBER_LIST]    = {"cluster/member/list", "Cluster/MemberList", nothing, members_reply, true},
    [ETCD_MEMBER_ADD]     = {"cluster/member/add", "Cluster/MemberAdd", add, add_reply, false},
    [ETCD_MEMBER_REMOVE]  = {"cluster/member/remove", "Cluster/MemberRemove", by_id, members_reply, false},
    [ETCD_MEMBER_PROMOTE] = {"cluster/member/promote", "Cluster/MemberPromote", by_id, members_reply, false},
    [ETCD_RANGE]          = {"kv/range", "KV/Range", range, range_reply, true},
    [ETCD_PUT]            = {"kv/put", "KV/Put", put, plain_reply, false},
    [ETCD_DELETE_RANGE]   = {"kv/deleterange", "KV/DeleteRange", erase, erase_reply, false},
    [ETCD_TXN]            = {"kv/txn", "KV/Txn", txn, txn_reply, false},
    [ETCD_COMPACT]        = {"kv/compaction", "KV/Compact", compaction, plain_reply, false},
    [ETCD_LEASE_TTL]      = {"lease/timetolive", "Lease/LeaseTimeToLive", by_id, lease_reply, true},
    [ETCD_AUTHENTICATE]   = {"auth/authenticate", "Auth/Authenticate", login, login_reply, false},
};
/* clang-format on */

static uint64_t number_of(const cJSON *value)
{
    if (cJSON_IsString(value))
        return strtoull(value->valuestring, NULL, 10);
    if (cJSON_IsNumber(value) && value->valuedouble > 0 && value->valuedouble < 0x1p64)
        return (uint64_t)value->valuedouble;
    return cJSON_IsTrue(value) ? 1 : 0;
}

uint64_t etcd_number(const cJSON *object, const char *name)
{
    return number_of(cJSON_GetObjectItemCaseSensitive(object, name));
}

void etcd_bytes(const cJSON *object, const char *name, struct hive_buffer *bytes)
{
    const char *text = json_text(object, name);
    hive_buffer_append_text(bytes, "");
    hive_base64_decode(bytes, text, strlen(text));
}

/* ---- encoding ---- */

static void append_varint(struct hive_buffer *out, uint64_t number)
{
    do {
        uint8_t byte = (number & 0x7f) | (number > 0x7f ? 0x80 : 0);
        hive_buffer_append(out, &byte, 1);
    } while (number >>= 7);
}

static uint64_t target_of(const cJSON *value)
{
    for (size_t i = 0; cJSON_IsString(value) && targets[i]; i++)
        if (strcmp(targets[i], value->valuestring) == 0)
            return i;
    return number_of(value);
}

static void encode_message(const struct etcd_field *fields, const cJSON *json, struct hive_buffer *out);

static void encode_value(const struct etcd_field *field, const cJSON *value, struct hive_buffer *out)
{
    struct hive_buffer content = {0};
    append_varint(out, field->number << 3 | (field->type < TEXT ? WIRE_VARINT : WIRE_LENGTH));
    if (field->type < TEXT) {
        append_varint(out, field->type == TARGET ? target_of(value) : number_of(value));
        return;
    }
    if (field->type == MESSAGE)
        encode_message(field->fields, value, &content);
    else if (field->type == BYTES)
        hive_base64_decode(&content, value->valuestring, strlen(value->valuestring));
    else
        hive_buffer_append_text(&content, value->valuestring);
    append_varint(out, content.size);
    if (content.size)
        hive_buffer_append(out, content.data, content.size);
    hive_buffer_finish(&content);
}

static void encode_message(const struct etcd_field *fields, const cJSON *json, struct hive_buffer *out)
{
    for (const cJSON *value = json->child; value; value = value->next) {
        const struct etcd_field *field = fields;
        while (field->name && strcmp(field->name, value->string) != 0)
            field++;
        assert(field->name);
        if (!field->is_list)
            encode_value(field, value, out);
        for (const cJSON *item = value->child; field->is_list && item; item = item->next)
            encode_value(field, item, out);
    }
}

void etcd_encode(const struct etcd_field *fields, const cJSON *json, struct hive_buffer *frame)
{
    size_t start = frame->size;
    hive_buffer_append(frame, (char[FRAME_HEAD_BYTES]){0}, FRAME_HEAD_BYTES);
    encode_message(fields, json, frame);
    uint32_t length = htobe32((uint32_t)(frame->size - start - FRAME_HEAD_BYTES));
    memcpy(frame->data + start + 1, &length, sizeof length);
}

/* ---- decoding ---- */

static bool read_varint(const uint8_t **at, const uint8_t *end, uint64_t *number)
{
    *number = 0;
    for (int shift = 0; shift < 64 && *at < end; shift += 7) {
        uint8_t byte = *(*at)++;
        *number |= (uint64_t)(byte & 0x7f) << shift;
        if (!(byte & 0x80))
            return true;
    }
    return false;
}

static cJSON *decode_message(const struct etcd_field *fields, const uint8_t *at, const uint8_t *end);

/* Returns the JSON for one value of a field, or NULL if a nested message is damaged. `number` is the value
 * itself, or the length of `content`. No table contains itself, which limits the depth of the recursion. */
static cJSON *decode_value(const struct etcd_field *field, uint64_t number, const uint8_t *content)
{
    struct hive_buffer text = {0};
    if (field->type == MESSAGE)
        return decode_message(field->fields, content, content + number);
    if (field->type == FLAG)
        return cJSON_CreateBool(number != 0);
    if (field->type == BYTES)
        hive_base64_append(&text, content, number);
    else if (field->type == TEXT)
        hive_buffer_append(&text, content, number);
    else if (field->type == SIGNED)
        hive_buffer_format(&text, "%" PRId64, (int64_t)number);
    else
        hive_buffer_format(&text, "%" PRIu64, number);
    cJSON *value = cJSON_CreateString(text.data ? text.data : "");
    hive_buffer_finish(&text);
    return value;
}

/* Decodes the field at `*at` into `json`, and advances `*at`. `field` is the table of known fields; others
 * are skipped. Returns false if the data is damaged. */
static bool decode_field(const struct etcd_field *field, const uint8_t **at, const uint8_t *end, cJSON *json)
{
    uint64_t tag, number;
    if (!read_varint(at, end, &tag))
        return false;
    unsigned wire = tag & 7;
    if (wire == WIRE_64_BITS || wire == WIRE_32_BITS)
        number = wire == WIRE_64_BITS ? 8 : 4;
    else if ((wire != WIRE_VARINT && wire != WIRE_LENGTH) || !read_varint(at, end, &number))
        return false;
    const uint8_t *content = *at;
    if (wire != WIRE_VARINT && number > (uint64_t)(end - content))
        return false;
    *at += wire == WIRE_VARINT ? 0 : number;
    while (field->name && field->number != tag >> 3)
        field++;
    if (!field->name)
        return true;
    if (wire != (field->type < TEXT ? WIRE_VARINT : WIRE_LENGTH))
        return false;
    cJSON *value = decode_value(field, number, content);
    cJSON *earlier = cJSON_GetObjectItemCaseSensitive(json, field->name);
    if (field->is_list)
        return cJSON_AddItemToArray(earlier ? earlier : cJSON_AddArrayToObject(json, field->name), value);
    cJSON_DeleteItemFromObjectCaseSensitive(json, field->name);
    return cJSON_AddItemToObject(json, field->name, value);
}

static cJSON *decode_message(const struct etcd_field *fields, const uint8_t *at, const uint8_t *end)
{
    cJSON *json = cJSON_CreateObject();
    while (at < end) {
        if (!decode_field(fields, &at, end, json)) {
            cJSON_Delete(json);
            return NULL;
        }
    }
    return json;
}

cJSON *etcd_decode(const struct etcd_field *fields, const void *frame, size_t bytes)
{
    const uint8_t *head = frame;
    uint32_t length;
    if (bytes < FRAME_HEAD_BYTES || head[0] != 0)
        return NULL;
    memcpy(&length, head + 1, sizeof length);
    if (be32toh(length) != bytes - FRAME_HEAD_BYTES)
        return NULL;
    return decode_message(fields, head + FRAME_HEAD_BYTES, head + bytes);
}
