/* One table describes the messages, and is used to write and to read them. The reader trusts nothing. */
#include "io/wire.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "hive/bytes.h"
#include "hive/memory.h"

#define HEADER_BYTES  20
#define ENTRY_BYTES   13
#define NUMBERS_MAX   8
#define FLAGS_MAX     3
#define AT(member)    (offsetof(struct wire_message, member) + 1)
#define ENTRIES_COUNT AT(raft.append_entries.entry_count)

/* The members that follow the header, as offsets + 1; 0 ends a list. Numbers are 64 bits wide. */
struct layout {
    size_t numbers[NUMBERS_MAX];
    size_t flags[FLAGS_MAX];
    bool is_known;
};

/* clang-format off */
static const struct layout layouts[] = {
    [RAFT_REQUEST_VOTE] = {
        .numbers = {AT(raft.request_vote.last_log_index), AT(raft.request_vote.last_log_term),
                    AT(raft.request_vote.configuration_index)},
        .flags = {AT(raft.request_vote.pre_vote), AT(raft.request_vote.transfer)}, .is_known = true},
    [RAFT_REQUEST_VOTE_REPLY] = {
        .flags = {AT(raft.request_vote_reply.vote_granted), AT(raft.request_vote_reply.pre_vote),
                  AT(raft.request_vote_reply.removed)}, .is_known = true},
    [RAFT_APPEND_ENTRIES] = {
        .numbers = {AT(raft.append_entries.prev_log_index), AT(raft.append_entries.prev_log_term),
                    AT(raft.append_entries.leader_commit), AT(raft.append_entries.round),
                    AT(raft.append_entries.echo_ms), AT(raft.append_entries.age_ms),
                    AT(raft.append_entries.time_ms), ENTRIES_COUNT}, .is_known = true},
    [RAFT_APPEND_ENTRIES_REPLY] = {
        .numbers = {AT(raft.append_entries_reply.match_index), AT(raft.append_entries_reply.conflict_index),
                    AT(raft.append_entries_reply.conflict_term), AT(raft.append_entries_reply.round),
                    AT(raft.append_entries_reply.clock_ms)},
        .flags = {AT(raft.append_entries_reply.success)}, .is_known = true},
    [RAFT_INSTALL_SNAPSHOT] = {
        .numbers = {AT(piece.last_included_index), AT(piece.last_included_term), AT(piece.file_bytes),
                    AT(piece.offset)}, .is_known = true},
    [RAFT_INSTALL_SNAPSHOT_REPLY] = {
        .numbers = {AT(piece_reply.next_offset), AT(piece_reply.match_index)}, .is_known = true},
    [RAFT_TIMEOUT_NOW] = {.is_known = true},
    [RAFT_TIMEOUT_NOW_REPLY] = {.is_known = true},
};
/* clang-format on */

_Static_assert(sizeof(size_t) == sizeof(uint64_t), "the number of entries is a 64-bit number in memory, too");

/* ---- writing ---- */

static void encode(const struct wire_message *message, struct hive_buffer *bytes)
{
    const struct raft_message *raft = &message->raft;
    const struct layout *layout = &layouts[raft->type];
    const char *source = (const char *)message;
    uint8_t *start = hive_buffer_reserve(bytes, HEADER_BYTES + NUMBERS_MAX * sizeof(uint64_t)), *at = start;
    uint8_t flags = 0;
    for (size_t i = 0; i < FLAGS_MAX && layout->flags[i]; i++)
        flags |= (uint8_t)(*(const bool *)(source + layout->flags[i] - 1) << i);
    *at++ = (uint8_t)raft->type;
    *at++ = flags;
    *at++ = raft->type == RAFT_APPEND_ENTRIES_REPLY ? (uint8_t)raft->append_entries_reply.format : 0;
    *at++ = 0;
    at = put_u64(at, raft->term);
    at = put_u64(at, raft->context);
    for (size_t i = 0; i < NUMBERS_MAX && layout->numbers[i]; i++) {
        uint64_t number;
        memcpy(&number, source + layout->numbers[i] - 1, sizeof number);
        at = put_u64(at, number);
    }
    bytes->size += (size_t)(at - start);
}

void wire_encode(const struct raft_message *message, struct hive_buffer *bytes)
{
    struct wire_message whole;
    whole.raft = *message;
    encode(&whole, bytes);
    if (message->type != RAFT_APPEND_ENTRIES)
        return;
    for (size_t i = 0; i < message->append_entries.entry_count; i++) {
        const struct raft_entry *entry = &message->append_entries.entries[i];
        uint8_t *at = hive_buffer_reserve(bytes, ENTRY_BYTES + entry->bytes);
        at = put_u32(put_u64(at, entry->term), (uint32_t)entry->bytes);
        *at++ = (uint8_t)entry->type;
        if (entry->bytes > 0)
            memcpy(at, entry->data, entry->bytes);
        bytes->size += ENTRY_BYTES + entry->bytes;
    }
}

void wire_encode_piece(const struct snapshot_piece *piece, uint64_t context, struct hive_buffer *bytes)
{
    struct wire_message whole = {.piece = *piece};
    whole.raft.type = RAFT_INSTALL_SNAPSHOT;
    whole.raft.term = piece->term;
    whole.raft.context = context;
    encode(&whole, bytes);
    hive_buffer_append(bytes, piece->data, piece->bytes);
}

void wire_encode_piece_reply(const struct snapshot_piece_reply *reply, uint64_t context,
                             struct hive_buffer *bytes)
{
    struct wire_message whole = {.piece_reply = *reply};
    whole.raft.type = RAFT_INSTALL_SNAPSHOT_REPLY;
    whole.raft.term = reply->term;
    whole.raft.context = context;
    encode(&whole, bytes);
}

void wire_encode_refusal(uint64_t context, struct hive_buffer *bytes)
{
    uint8_t *at = hive_buffer_reserve(bytes, HEADER_BYTES);
    memset(at, 0, HEADER_BYTES);
    at[0] = WIRE_REFUSED;
    put_u64(at + HEADER_BYTES - sizeof context, context);
    bytes->size += HEADER_BYTES;
}

/* ---- reading ---- */

static int decode_entries(const uint8_t *at, const uint8_t *end, struct wire_message *message)
{
    struct raft_append_entries *append = &message->raft.append_entries;
    size_t count = append->entry_count;
    if (count > (size_t)(end - at) / ENTRY_BYTES)
        return -EBADMSG;
    if (count > message->entry_capacity) {
        message->entries = hive_realloc(message->entries, count, sizeof *message->entries);
        message->entry_capacity = count;
    }
    for (size_t i = 0; i < count; i++) {
        if (end - at < ENTRY_BYTES)
            return -EBADMSG;
        struct raft_entry *entry = &message->entries[i];
        *entry = (struct raft_entry){
            .index = append->prev_log_index + 1 + i,
            .term = get_u64(at),
            .bytes = get_u32(at + 8),
            .type = (enum raft_entry_type)at[12],
            .data = at + ENTRY_BYTES,
        };
        at += ENTRY_BYTES;
        if (entry->bytes > (size_t)(end - at) || entry->term > RAFT_NUMBER_MAX ||
            entry->type < RAFT_ENTRY_NOOP || entry->type > RAFT_ENTRY_CONFIGURATION)
            return -EBADMSG;
        at += entry->bytes;
    }
    append->entries = message->entries;
    return at == end ? 0 : -EBADMSG;
}

static int decode_piece(const uint8_t *at, const uint8_t *end, struct wire_message *message)
{
    struct snapshot_piece *piece = &message->piece;
    piece->term = message->raft.term;
    piece->data = at;
    piece->bytes = (size_t)(end - at);
    return piece->offset > piece->file_bytes || piece->bytes > piece->file_bytes - piece->offset ? -EBADMSG
                                                                                                 : 0;
}

int wire_decode(const void *bytes, size_t size, struct wire_message *message)
{
    const uint8_t *at = bytes, *end = at + size;
    struct raft_entry *entries = message->entries;
    size_t entry_capacity = message->entry_capacity;
    *message = (struct wire_message){.entries = entries, .entry_capacity = entry_capacity};
    if (size < HEADER_BYTES)
        return -EBADMSG;
    message->raft.context = get_u64(at + 12);
    message->is_refused = at[0] == WIRE_REFUSED;
    if (message->is_refused)
        return 0;
    if (at[0] >= sizeof layouts / sizeof *layouts || !layouts[at[0]].is_known)
        return -EBADMSG;
    const struct layout *layout = &layouts[at[0]];
    char *target = (char *)message;
    message->raft.type = (enum raft_message_type)at[0];
    message->raft.term = get_u64(at + 4);
    for (size_t i = 0; i < FLAGS_MAX && layout->flags[i]; i++)
        *(bool *)(target + layout->flags[i] - 1) = at[1] >> i & 1;
    if (message->raft.type == RAFT_APPEND_ENTRIES_REPLY)
        message->raft.append_entries_reply.format = at[2];
    at += HEADER_BYTES;
    for (size_t i = 0; i < NUMBERS_MAX && layout->numbers[i]; i++, at += sizeof(uint64_t)) {
        if (end - at < (ptrdiff_t)sizeof(uint64_t))
            return -EBADMSG;
        uint64_t number = get_u64(at);
        /* The same range as in JSON, so that no sum of two can overflow. */
        if (number > RAFT_NUMBER_MAX)
            return -EBADMSG;
        memcpy(target + layout->numbers[i] - 1, &number, sizeof number);
    }
    if (message->raft.term > RAFT_NUMBER_MAX)
        return -EBADMSG;
    if (message->raft.type == RAFT_APPEND_ENTRIES)
        return decode_entries(at, end, message);
    if (message->raft.type == RAFT_INSTALL_SNAPSHOT)
        return decode_piece(at, end, message);
    message->piece_reply.term = message->raft.term;
    return at == end ? 0 : -EBADMSG;
}

void wire_finish(struct wire_message *message)
{
    free(message->entries);
    *message = (struct wire_message){0};
}
