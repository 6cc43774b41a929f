/* One table for each type of message, used for reading and writing it. The fields of Raft have the names of
 * the paper. */
#include "datagram/message.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

/* A log entry in JSON. */
struct json_entry {
    uint64_t term;
    int type;
    char *data; /* base64 */
};

/* What the tables describe. */
struct json_message {
    struct datagram datagram;
    struct json_entry *entries;
    size_t entry_count;
};

#define FIELD(name_, member, type_)                                                                          \
    {                                                                                                        \
        .name = name_, .type = HIVE_JSON_##type_, HIVE_JSON_AT(struct json_message, datagram.member),        \
        .is_required = true                                                                                  \
    }
#define NUMBER(name_, member)                                                                                \
    {                                                                                                        \
        .name = name_, .type = HIVE_JSON_NUMBER, HIVE_JSON_AT(struct json_message, datagram.raft.member),    \
        .is_required = true, .max = RAFT_NUMBER_MAX                                                          \
    }

static const struct hive_json_field entry_fields[] = {
    {.name = "term",
     .type = HIVE_JSON_NUMBER,
     HIVE_JSON_AT(struct json_entry, term),
     .is_required = true,
     .max = RAFT_NUMBER_MAX},
    {.name = "type",
     .type = HIVE_JSON_INT,
     HIVE_JSON_AT(struct json_entry, type),
     .is_required = true,
     .min = RAFT_ENTRY_NOOP,
     .max = RAFT_ENTRY_CONFIGURATION},
    {.name = "data", .type = HIVE_JSON_STRING, HIVE_JSON_AT(struct json_entry, data), .is_required = true},
    {0},
};

static const struct hive_json_field
    no_fields[] = {{0}},
    get_fields[] = {FIELD("MID", mid, STRING), FIELD("key", key, STRING), {0}},
    put_fields[] = {FIELD("MID", mid, STRING), FIELD("key", key, STRING), FIELD("value", value, STRING), {0}},
    value_fields[] = {FIELD("MID", mid, STRING), FIELD("value", value, STRING), {0}},
    answer_fields[] = {FIELD("MID", mid, STRING), {0}},
    vote_fields[] =
        {
            NUMBER("term", term),
            NUMBER("last_log_index", request_vote.last_log_index),
            NUMBER("last_log_term", request_vote.last_log_term),
            FIELD("pre_vote", raft.request_vote.pre_vote, FLAG),
            {0},
},
    vote_reply_fields[] =
        {
            NUMBER("term", term),
            FIELD("vote_granted", raft.request_vote_reply.vote_granted, FLAG),
            FIELD("pre_vote", raft.request_vote_reply.pre_vote, FLAG),
            {0},
},
    append_fields[] =
        {
            NUMBER("term", term),
            NUMBER("prev_log_index", append_entries.prev_log_index),
            NUMBER("prev_log_term", append_entries.prev_log_term),
            NUMBER("leader_commit", append_entries.leader_commit),
            NUMBER("round", append_entries.round),
            {.name = "entries",
             .type = HIVE_JSON_LIST,
             HIVE_JSON_LIST_AT(struct json_message, entries, entry_count),
             .is_required = true,
             .fields = entry_fields},
            {0},
},
    append_reply_fields[] = {
        NUMBER("term", term),
        FIELD("success", raft.append_entries_reply.success, FLAG),
        NUMBER("match_index", append_entries_reply.match_index),
        NUMBER("conflict_index", append_entries_reply.conflict_index),
        NUMBER("conflict_term", append_entries_reply.conflict_term),
        NUMBER("round", append_entries_reply.round),
        {0},
};

/* By datagram_type. Both answers "ok" are only written. */
static const char *const names[] = {
    [DATAGRAM_HELLO] = "hello",
    [DATAGRAM_GET] = "get",
    [DATAGRAM_PUT] = "put",
    [DATAGRAM_VALUE] = "ok",
    [DATAGRAM_OK] = "ok",
    [DATAGRAM_REDIRECT] = "redirect",
    [DATAGRAM_FAIL] = "fail",
    [DATAGRAM_VOTE] = "vote",
    [DATAGRAM_VOTE_REPLY] = "vote_reply",
    [DATAGRAM_APPEND] = "append",
    [DATAGRAM_APPEND_REPLY] = "append_reply",
    [DATAGRAM_APPEND_REPLY + 1] = NULL,
};
static const struct {
    const struct hive_json_field *fields;
    bool is_raft;
    enum raft_message_type raft;
} types[] = {
    [DATAGRAM_HELLO] = {.fields = no_fields},
    [DATAGRAM_GET] = {.fields = get_fields},
    [DATAGRAM_PUT] = {.fields = put_fields},
    [DATAGRAM_VALUE] = {.fields = value_fields},
    [DATAGRAM_OK] = {.fields = answer_fields},
    [DATAGRAM_REDIRECT] = {.fields = answer_fields},
    [DATAGRAM_FAIL] = {.fields = answer_fields},
    [DATAGRAM_VOTE] = {vote_fields, true, RAFT_REQUEST_VOTE},
    [DATAGRAM_VOTE_REPLY] = {vote_reply_fields, true, RAFT_REQUEST_VOTE_REPLY},
    [DATAGRAM_APPEND] = {append_fields, true, RAFT_APPEND_ENTRIES},
    [DATAGRAM_APPEND_REPLY] = {append_reply_fields, true, RAFT_APPEND_ENTRIES_REPLY},
};

static const struct hive_json_field common_fields[] = {
    FIELD("src", src, TEXT),
    FIELD("dst", dst, TEXT),
    FIELD("leader", leader, TEXT),
    {.name = "type",
     .type = HIVE_JSON_CHOICE,
     HIVE_JSON_AT(struct json_message, datagram.type),
     .is_required = true,
     .names = names},
    {0},
};

/* ---- addresses ---- */

/* Addresses begin with 0000, and Raft ids with 1. */
raft_id datagram_raft_id(const char *text)
{
    if (strlen(text) != DATAGRAM_ID_BYTES - 1 || strspn(text, "0123456789abcdefABCDEF") != strlen(text))
        return 0;
    raft_id id = strtoul(text, NULL, 16) + 1;
    return id > UINT16_MAX ? 0 : id;
}

bool datagram_of_raft(const struct raft_message *message, struct datagram *datagram)
{
    size_t type = 0, count = sizeof types / sizeof types[0];
    while (type < count && (!types[type].is_raft || types[type].raft != message->type))
        type++;
    *datagram = (struct datagram){.type = (enum datagram_type)type, .raft = *message};
    return type < count;
}

/* ---- writing ---- */

void datagram_encode(const struct datagram *datagram, struct hive_buffer *json)
{
    struct json_message message = {.datagram = *datagram};
    const struct raft_append_entries *append = &datagram->raft.append_entries;
    if (datagram->type == DATAGRAM_APPEND) {
        message.entry_count = append->entry_count;
        message.entries = hive_calloc(append->entry_count, sizeof *message.entries);
    }
    for (size_t i = 0; i < message.entry_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        struct hive_buffer data = {0};
        hive_base64_append(&data, entry->data, entry->bytes);
        message.entries[i] = (struct json_entry){
            .term = entry->term, .type = (int)entry->type, .data = hive_buffer_take(&data)};
    }
    hive_buffer_append_text(json, "{");
    hive_json_append_fields(json, common_fields, NULL, &message);
    hive_json_append_fields(json, types[datagram->type].fields, NULL, &message);
    hive_buffer_append_text(json, "}");
    for (size_t i = 0; i < message.entry_count; i++)
        free(message.entries[i].data);
    free(message.entries);
}

/* ---- reading ---- */

static int decode_entries(struct json_message *message, struct hive_error *error)
{
    struct raft_append_entries *append = &message->datagram.raft.append_entries;
    struct raft_entry *entries = hive_calloc(message->entry_count, sizeof *entries);
    append->entries = entries;
    for (size_t i = 0; i < message->entry_count; i++) {
        const struct json_entry *source = &message->entries[i];
        struct hive_buffer data = {0};
        int code = hive_base64_decode(&data, source->data, strlen(source->data));
        entries[i] = (struct raft_entry){
            .index = append->prev_log_index + 1 + i,
            .term = source->term,
            .type = (enum raft_entry_type)source->type,
            .bytes = data.size,
        };
        entries[i].data = hive_buffer_take(&data);
        append->entry_count++;
        if (code)
            return hive_error_set(error, -EINVAL, "entries: data must be base64");
    }
    return 0;
}

int datagram_decode(const char *json, size_t bytes, struct datagram *datagram, struct hive_error *error)
{
    struct json_message message = {0};
    cJSON *object = hive_json_parse_object(json, bytes, error);
    int code = object ? hive_json_read(object, common_fields, &message, error) : -EINVAL;
    const struct hive_json_field *fields = types[message.datagram.type].fields;
    if (!code)
        code = hive_json_read(object, fields, &message, error);
    if (!code && types[message.datagram.type].is_raft) {
        message.datagram.raft.type = types[message.datagram.type].raft;
        message.datagram.raft.from = datagram_raft_id(message.datagram.src);
        message.datagram.raft.to = datagram_raft_id(message.datagram.dst);
    }
    if (!code && message.datagram.type == DATAGRAM_APPEND)
        code = decode_entries(&message, error);
    for (size_t i = 0; i < message.entry_count; i++)
        free(message.entries[i].data);
    free(message.entries);
    cJSON_Delete(object);
    *datagram = message.datagram;
    return code;
}

void datagram_finish(struct datagram *datagram)
{
    free(datagram->mid);
    free(datagram->key);
    free(datagram->value);
    if (datagram->type == DATAGRAM_APPEND) {
        for (size_t i = 0; i < datagram->raft.append_entries.entry_count; i++)
            free((void *)datagram->raft.append_entries.entries[i].data);
        free((void *)datagram->raft.append_entries.entries);
    }
    *datagram = (struct datagram){0};
}
