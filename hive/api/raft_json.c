/* Each message has a table that is used for reading and writing it. */
#include "api/raft_json.h"

#include <errno.h>
#include <string.h>

#include "base/json.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"

/* A log entry in JSON. */
struct json_entry {
    uint64_t term;
    int type;
    char *data; /* base64 */
};

struct json_append {
    struct raft_message message;
    struct json_entry *entries;
    size_t entry_count;
};

struct json_piece {
    struct snapshot_piece piece;
    char *data; /* base64 */
};

#define MESSAGE(name_, member, type_) .name = name_, .type = type_, HIVE_JSON_AT(struct raft_message, member)
#define NUMBER(name_, member)         MESSAGE(name_, member, HIVE_JSON_NUMBER), .max = RAFT_NUMBER_MAX
#define FLAG(name_, member)           MESSAGE(name_, member, HIVE_JSON_FLAG)

/* clang-format off */

const struct hive_json_field raft_vote_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {NUMBER("receiver_id", to), .is_required = true},
    {NUMBER("candidate_id", from), .is_required = true},
    {NUMBER("last_log_index", request_vote.last_log_index), .is_required = true},
    {NUMBER("last_log_term", request_vote.last_log_term), .is_required = true},
    {FLAG("pre_vote", request_vote.pre_vote), .is_required = true},
    {FLAG("transfer", request_vote.transfer)},
    {NUMBER("configuration_index", request_vote.configuration_index)},
    {0},
};

const struct hive_json_field raft_timeout_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {NUMBER("receiver_id", to), .is_required = true},
    {NUMBER("leader_id", from), .is_required = true},
    {0},
};

static const struct hive_json_field entry_fields[] = {
    {"term", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct json_entry, term), .is_required = true, .max = RAFT_NUMBER_MAX},
    {"type", HIVE_JSON_INT, HIVE_JSON_AT(struct json_entry, type), .is_required = true,
     .min = RAFT_ENTRY_NOOP, .max = RAFT_ENTRY_CONFIGURATION},
    {"data", HIVE_JSON_STRING, HIVE_JSON_AT(struct json_entry, data), .is_required = true},
    {0},
};

const struct hive_json_field raft_append_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {NUMBER("receiver_id", to), .is_required = true},
    {NUMBER("leader_id", from), .is_required = true},
    {NUMBER("prev_log_index", append_entries.prev_log_index), .is_required = true},
    {NUMBER("prev_log_term", append_entries.prev_log_term), .is_required = true},
    {NUMBER("leader_commit", append_entries.leader_commit), .is_required = true},
    {NUMBER("round", append_entries.round), .is_required = true},
    {NUMBER("echo_ms", append_entries.echo_ms)},
    {NUMBER("age_ms", append_entries.age_ms)},
    {NUMBER("time_ms", append_entries.time_ms)},
    {"entries", HIVE_JSON_LIST, HIVE_JSON_LIST_AT(struct json_append, entries, entry_count), .is_required = true,
     .fields = entry_fields},
    {0},
};

const struct hive_json_field raft_vote_reply_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {FLAG("vote_granted", request_vote_reply.vote_granted), .is_required = true},
    {FLAG("pre_vote", request_vote_reply.pre_vote), .is_required = true},
    {FLAG("removed", request_vote_reply.removed), .is_required = true},
    {0},
};

const struct hive_json_field raft_append_reply_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {FLAG("success", append_entries_reply.success), .is_required = true},
    {NUMBER("match_index", append_entries_reply.match_index), .is_required = true},
    {NUMBER("conflict_index", append_entries_reply.conflict_index), .is_required = true},
    {NUMBER("conflict_term", append_entries_reply.conflict_term), .is_required = true},
    {NUMBER("round", append_entries_reply.round), .is_required = true},
    {NUMBER("clock_ms", append_entries_reply.clock_ms), .is_required = true},
    {MESSAGE("format", append_entries_reply.format, HIVE_JSON_INT), .is_required = true},
    {0},
};

const struct hive_json_field raft_term_fields[] = {
    {NUMBER("term", term), .is_required = true},
    {0},
};

#define PIECE(name_, member) .name = name_, .type = HIVE_JSON_NUMBER, HIVE_JSON_AT(struct json_piece, piece.member), \
                             .is_required = true, .max = RAFT_NUMBER_MAX

const struct hive_json_field raft_piece_fields[] = {
    {PIECE("term", term)},
    {PIECE("receiver_id", to)},
    {PIECE("leader_id", from)},
    {PIECE("last_included_index", last_included_index)},
    {PIECE("last_included_term", last_included_term)},
    {PIECE("file_bytes", file_bytes)},
    {PIECE("offset", offset)},
    {"data", HIVE_JSON_STRING, HIVE_JSON_AT(struct json_piece, data), .is_required = true},
    {0},
};

#define REPLY(name_, member) .name = name_, .type = HIVE_JSON_NUMBER, \
                             HIVE_JSON_AT(struct snapshot_piece_reply, member), .is_required = true

const struct hive_json_field raft_piece_reply_fields[] = {
    {REPLY("term", term)},
    {REPLY("next_offset", next_offset)},
    {REPLY("match_index", match_index)},
    {0},
};
/* clang-format on */

static int decode_entry(const struct json_entry *source, raft_index index, struct raft_entry *entry,
                        struct hive_error *error)
{
    struct hive_buffer data = {0};
    if (hive_base64_decode(&data, source->data, strlen(source->data))) {
        hive_buffer_finish(&data);
        return hive_error_set(error, -EINVAL, "entries: data must be base64");
    }
    *entry = (struct raft_entry){
        .index = index, .term = source->term, .type = (enum raft_entry_type)source->type, .bytes = data.size};
    entry->data = hive_buffer_take(&data);
    return 0;
}

static int parse_append(const char *json, size_t bytes, struct raft_json_request *request,
                        struct hive_error *error)
{
    struct json_append append = {.message = request->message};
    struct raft_append_entries *message = &request->message.append_entries;
    append.message.context = 1; /* no heartbeat, whose sender knows what this queen has acknowledged */
    int code = hive_json_read_body(json, bytes, raft_append_fields, &append, error);
    request->message = append.message;
    request->entries = hive_calloc(append.entry_count, sizeof *request->entries);
    message->entries = request->entries;
    for (size_t i = 0; i < append.entry_count && !code; i++) {
        code = decode_entry(&append.entries[i], message->prev_log_index + 1 + i, &request->entries[i], error);
        message->entry_count += !code;
    }
    hive_json_finish(raft_append_fields, &append);
    return code;
}

int raft_json_parse(enum raft_message_type type, const char *json, size_t bytes,
                    struct raft_json_request *request, struct hive_error *error)
{
    *request = (struct raft_json_request){.message = {.type = type}};
    if (type == RAFT_APPEND_ENTRIES)
        return parse_append(json, bytes, request, error);
    return hive_json_read_body(json, bytes,
                               type == RAFT_REQUEST_VOTE ? raft_vote_fields : raft_timeout_fields,
                               &request->message, error);
}

void raft_json_finish(struct raft_json_request *request)
{
    for (size_t i = 0; request->entries && i < request->message.append_entries.entry_count; i++)
        free((void *)request->entries[i].data);
    free(request->entries);
    *request = (struct raft_json_request){0};
}

void raft_json_append_reply(struct hive_buffer *json, const struct raft_message *reply)
{
    json_append_struct(json,
                       reply->type == RAFT_REQUEST_VOTE_REPLY     ? raft_vote_reply_fields
                       : reply->type == RAFT_APPEND_ENTRIES_REPLY ? raft_append_reply_fields
                                                                  : raft_term_fields,
                       reply);
}

int raft_json_parse_piece(const char *json, size_t bytes, struct snapshot_piece *piece,
                          struct hive_buffer *data, struct hive_error *error)
{
    struct json_piece read = {0};
    int code = hive_json_read_body(json, bytes, raft_piece_fields, &read, error);
    if (!code && hive_base64_decode(data, read.data, strlen(read.data)))
        code = hive_error_set(error, -EINVAL, "data must be base64");
    hive_json_finish(raft_piece_fields, &read);
    *piece = read.piece;
    piece->data = data->data;
    piece->bytes = data->size;
    if (!code && (piece->offset > piece->file_bytes || data->size > piece->file_bytes - piece->offset))
        code = hive_error_set(error, -EINVAL, "offset: the piece ends after file_bytes");
    return code;
}

void raft_json_append_piece_reply(struct hive_buffer *json, const struct snapshot_piece_reply *reply)
{
    json_append_struct(json, raft_piece_reply_fields, reply);
}
