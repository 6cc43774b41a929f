/* The results of commands that had an idempotency key, so that a client that got no answer can retry, and the
 * command is still applied once (§6.3). The dissertation numbers the commands of a client's session; here
 * each command has a key of its own, so that clients like curl need no session.
 *
 * A result is kept for HIVE_SESSION_MS by the replicated clock, so all queens remove it at the same index. If
 * there are very many, the oldest is removed earlier, but not before HIVE_SESSION_FLOOR_MS. If the table is
 * full until then, new commands are rejected, since a retry whose result was removed would be applied twice.
 * If the values that transactions have read take too much memory, only new transactions are rejected. */
#include <bsd/sys/queue.h>

#include "base/blocks.h"
#include "hive/memory.h"
#include "state/tables.h"

/* Expired results that one command removes at most, so that none takes long. A command adds only one, so the
 * table still shrinks. Expired results never count. */
#define EXPIRE_AT_ONCE 8
/* The same while large results keep transactions out: many small ones may have to be removed before them. */
#define EXPIRE_CROWDED 16384

struct result_row {
    RB_ENTRY(result_row) by_key;
    TAILQ_ENTRY(result_row) link;
    /* See struct dump. */
    uint64_t dump;
    /* The index of the log entry. Results expire in this order. */
    uint64_t index;
    /* fsm_time_ms when it was applied. */
    int64_t time_ms;
    /* A hash of the command. */
    uint64_t fingerprint;
    /* This and the following are those of struct fsm_result. */
    uint64_t result_index;
    uint64_t result_task;
    uint32_t result_stored;
    uint8_t status, type;
    bool created;
    /* Their bytes follow the row. */
    struct fsm_bytes key, details;
};

RB_HEAD(key_tree, result_row);
TAILQ_HEAD(result_list, result_row);

struct sessions {
    struct key_tree by_key;
    /* Rising: log indexes do. */
    struct result_list by_index;
    struct blocks memory;
    size_t count;
    /* Of all details. */
    size_t bytes;
    /* The next row of the dump. */
    struct result_row *dump_next;
};

static int key_compare(const struct result_row *a, const struct result_row *b)
{
    return fsm_bytes_compare(a->key, b->key);
}

TABLE_TREE(key_tree, result_row, by_key, key_compare)

struct sessions *results_create(void)
{
    struct sessions *sessions = hive_calloc(1, sizeof *sessions);
    TAILQ_INIT(&sessions->by_index);
    return sessions;
}

static void row_remove(struct sessions *sessions, struct result_row *row)
{
    if (sessions->dump_next == row)
        sessions->dump_next = TAILQ_NEXT(row, link);
    RB_REMOVE(key_tree, &sessions->by_key, row);
    TAILQ_REMOVE(&sessions->by_index, row, link);
    sessions->count--;
    sessions->bytes -= row->details.size;
    blocks_free(row);
}

void results_destroy(struct sessions *sessions)
{
    struct result_row *row, *next;

    TAILQ_FOREACH_SAFE(row, &sessions->by_index, link, next)
        blocks_free(row);
    blocks_finish(&sessions->memory);
    free(sessions);
}

static struct result_row *row_find(struct sessions *sessions, struct fsm_bytes key)
{
    return RB_FIND(key_tree, &sessions->by_key, &(struct result_row){.key = key});
}

/* The index must be the greatest (except while a dump is loaded). Returns NULL if there is a row with this
 * key. */
static struct result_row *row_add(struct sessions *sessions, uint64_t index, struct fsm_bytes key,
                                  struct fsm_bytes details)
{
    struct result_row *row = blocks_allocate(&sessions->memory, sizeof *row + key.size + details.size);
    *row = (struct result_row){.index = index};
    char *bytes = (char *)(row + 1);
    memcpy(bytes, key.data, key.size);
    row->key = (struct fsm_bytes){bytes, key.size};
    if (details.size)
        memcpy(bytes + key.size, details.data, details.size);
    row->details = (struct fsm_bytes){bytes + key.size, details.size};
    if (RB_INSERT(key_tree, &sessions->by_key, row)) {
        blocks_free(row);
        return NULL;
    }
    sessions->bytes += details.size;
    TAILQ_INSERT_TAIL(&sessions->by_index, row, link);
    sessions->count++;
    return row;
}

static void row_encode(const struct result_row *row, unsigned format, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &results_table);
    bytes_put_number(out, row->index, 8);
    bytes_put_number(out, (uint64_t)row->time_ms, 8);
    bytes_put_number(out, row->fingerprint, 8);
    bytes_put_number(out, row->status, 1);
    bytes_put_number(out, row->type, 1);
    bytes_put_number(out, row->created, 1);
    bytes_put_number(out, row->result_index, 8);
    bytes_put_number(out, row->result_task, 8);
    bytes_put_number(out, row->result_stored, 4);
    bytes_put_string(out, row->key);
    if (format >= 3)
        bytes_put_string(out, row->details);
    dump_row_end(out, at);
}

/* Rows never change, so only removed ones are saved for a dump. */
static void row_expire(struct fsm *fsm, struct result_row *row)
{
    if (dump_lacks(&fsm->dump, &results_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
    row_remove(fsm->sessions, row);
}

static int64_t age_ms(const struct fsm *fsm, const struct result_row *row)
{
    return fsm->time_ms - row->time_ms;
}

/* True if clients without the token can make no more transactions with a key. */
static bool are_large(const struct fsm *fsm)
{
    return fsm->sessions->bytes > HIVE_SESSIONS_BYTES / 2;
}

void results_expire(struct fsm *fsm)
{
    for (int i = 0; i < (are_large(fsm) ? EXPIRE_CROWDED : EXPIRE_AT_ONCE); i++) {
        struct result_row *oldest = TAILQ_FIRST(&fsm->sessions->by_index);
        bool are_many = fsm->sessions->count > HIVE_SESSIONS || fsm->sessions->bytes > HIVE_SESSIONS_BYTES;
        int64_t kept_ms = are_many ? HIVE_SESSION_FLOOR_MS : HIVE_SESSION_MS;
        if (!oldest || age_ms(fsm, oldest) < kept_ms)
            return;
        row_expire(fsm, oldest);
    }
}

static size_t most_results(const struct fsm *fsm)
{
    return fsm->format >= 3 ? HIVE_SESSIONS_MOST : HIVE_SESSIONS;
}

static bool has_details(enum fsm_command_type type)
{
    return type == FSM_TXN || type == FSM_KV_DELETE_PREFIX;
}

/* True if there is no place for another result, and the oldest must stay. */
static bool is_full(const struct fsm *fsm, enum fsm_command_type type)
{
    return (has_details(type) && fsm->sessions->bytes > HIVE_SESSIONS_BYTES) ||
           (fsm->sessions->count >= most_results(fsm) &&
            age_ms(fsm, TAILQ_FIRST(&fsm->sessions->by_index)) < HIVE_SESSION_FLOOR_MS);
}

static void row_answer(const struct result_row *row, const struct fsm_command *command, uint64_t fingerprint,
                       struct fsm_result *result)
{
    /* The hash alone would not do: a text can be made that has the same as a program, but needs no token. */
    if (row->fingerprint != fingerprint || row->type != command->type) {
        result->status = FSM_KEY_REUSED;
        return;
    }
    *result = (struct fsm_result){.status = (enum fsm_status)row->status,
                                  .type = (enum fsm_command_type)row->type,
                                  .created = row->created,
                                  .index = row->result_index,
                                  .task = row->result_task,
                                  .stored = row->result_stored,
                                  .details = row->details,
                                  .replayed = true};
}

bool results_answer(struct fsm *fsm, const struct fsm_command *command, uint64_t fingerprint,
                    struct fsm_result *result)
{
    struct result_row *row = row_find(fsm->sessions, command->idempotency_key);

    if (row && age_ms(fsm, row) >= HIVE_SESSION_MS) {
        row_expire(fsm, row); /* expired, but not removed yet */
        row = NULL;
    }
    if (!row) {
        if (is_full(fsm, command->type))
            result->status = FSM_FULL;
        return result->status == FSM_FULL;
    }
    row_answer(row, command, fingerprint, result);
    return true;
}

void results_keep(struct fsm *fsm, uint64_t index, const struct fsm_command *command, uint64_t fingerprint,
                  const struct fsm_result *result)
{
    struct sessions *sessions = fsm->sessions;

    if (sessions->count >= most_results(fsm))
        row_expire(fsm, TAILQ_FIRST(&sessions->by_index));
    struct result_row *row = row_add(sessions, index, command->idempotency_key, result->details);
    row->dump = fsm->dump.number;
    row->time_ms = fsm->time_ms;
    row->fingerprint = fingerprint;
    row->status = (uint8_t)result->status;
    row->type = (uint8_t)result->type;
    row->created = result->created;
    row->result_index = result->index;
    row->result_task = result->task;
    row->result_stored = result->stored;
}

bool fsm_has_session(const struct fsm *fsm, struct fsm_bytes idempotency_key)
{
    const struct result_row *row = idempotency_key.size ? row_find(fsm->sessions, idempotency_key) : NULL;
    return row && age_ms(fsm, row) < HIVE_SESSION_MS;
}

bool fsm_find_result(const struct fsm *fsm, const void *command, size_t bytes, struct fsm_result *result)
{
    struct fsm_command decoded;
    if (fsm_command_decode(command, bytes, &decoded, NULL) || !fsm_has_session(fsm, decoded.idempotency_key))
        return false;
    *result = (struct fsm_result){.type = decoded.type};
    row_answer(row_find(fsm->sessions, decoded.idempotency_key), &decoded,
               fsm_command_fingerprint(command, bytes), result);
    return true;
}

bool fsm_sessions_are_crowded(const struct fsm *fsm, const struct fsm_command *command, int64_t stamp_ms)
{
    const struct result_row *oldest = TAILQ_FIRST(&fsm->sessions->by_index);
    int64_t now_ms = fsm_time_after(fsm, stamp_ms);
    bool are_many =
        fsm->sessions->count >= most_results(fsm) / 2 && now_ms - oldest->time_ms < HIVE_SESSION_FLOOR_MS;
    bool lacks_room = has_details(command->type) && are_large(fsm);
    /* Only commands let time pass and remove results, so one is accepted after a pause. */
    bool is_idle = now_ms - fsm->time_ms >= HIVE_SESSION_STEP_MS;
    return (are_many || lacks_room) && !is_idle && !fsm_has_session(fsm, command->idempotency_key);
}

size_t fsm_session_count(const struct fsm *fsm)
{
    return fsm->sessions->count;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->sessions->dump_next = TAILQ_FIRST(&fsm->sessions->by_index);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct result_row *row = fsm->sessions->dump_next;
    fsm->sessions->dump_next = TAILQ_NEXT(row, link);
    if (dump_lacks(&fsm->dump, &results_table, &row->dump))
        row_encode(row, fsm->dump.format, out);
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct sessions *sessions = fsm->sessions;
    struct result_row read = {0};
    struct fsm_bytes key, details = {0};

    read.index = bytes_get_number(reader, 8);
    read.time_ms = (int64_t)bytes_get_number(reader, 8);
    read.fingerprint = bytes_get_number(reader, 8);
    read.status = (uint8_t)bytes_get_number(reader, 1);
    read.type = (uint8_t)bytes_get_number(reader, 1);
    uint64_t created = bytes_get_number(reader, 1);
    read.result_index = bytes_get_number(reader, 8);
    read.result_task = bytes_get_number(reader, 8);
    read.result_stored = (uint32_t)bytes_get_number(reader, 4);
    if (!bytes_get_string(reader, 1, HIVE_IDEMPOTENCY_KEY_BYTES, &key) || !fsm_is_idempotency_key(key))
        return "it is not a valid idempotency key";
    if (fsm->format >= 3 && !bytes_get_string(reader, 0, HIVE_TXN_RESULT_BYTES, &details))
        return "its result is cut short";
    if (read.index < 1 || read.index > fsm->applied_index || read.time_ms < 0 || read.time_ms > fsm->time_ms)
        return "its index or time is out of range";
    if (read.status > FSM_CONFLICT || read.type < FSM_KV_PUT || read.type >= FSM_COMMAND_TYPES ||
        created > 1 || read.result_index > read.index || read.result_task > read.index)
        return "its result is invalid";
    if (sessions->count >= most_results(fsm))
        return "there are too many";
    struct result_row *row = row_add(sessions, read.index, key, details);
    if (!row)
        return "it appears twice";
    row->time_ms = read.time_ms;
    row->fingerprint = read.fingerprint;
    row->status = read.status;
    row->type = read.type;
    row->created = created;
    row->result_index = read.result_index;
    row->result_task = read.result_task;
    row->result_stored = read.result_stored;
    return NULL;
}

static int index_compare(const void *a, const void *b)
{
    const struct result_row *one = *(struct result_row *const *)a, *other = *(struct result_row *const *)b;
    return (one->index > other->index) - (one->index < other->index);
}

/* Rows that were removed during the dump are out of order in it. */
static const char *load_end(struct fsm *fsm)
{
    struct sessions *sessions = fsm->sessions;
    struct result_row **rows = hive_calloc(sessions->count, sizeof(struct result_row *)), *row;
    const char *fault = NULL;
    size_t count = 0;

    TAILQ_FOREACH(row, &sessions->by_index, link)
        rows[count++] = row;
    qsort(rows, count, sizeof(struct result_row *), index_compare);
    TAILQ_INIT(&sessions->by_index);
    for (size_t i = 0; i < count; i++) {
        TAILQ_INSERT_TAIL(&sessions->by_index, rows[i], link);
        if (i > 0 && rows[i]->index == rows[i - 1]->index)
            fault = "an index appears twice";
        else if (i > 0 && rows[i]->time_ms < rows[i - 1]->time_ms)
            fault = "times decrease while indexes increase";
    }
    free(rows);
    return fault;
}

/* Covers everything that row_encode writes, in half the time: there can be very many rows. */
static uint64_t row_hash(const struct result_row *row, uint64_t hash)
{
    hash = bytes_hash_number(hash, row->index);
    hash = bytes_hash_number(hash, (uint64_t)row->time_ms);
    hash = bytes_hash_number(hash, row->fingerprint);
    hash = bytes_hash_number(hash, row->result_index);
    hash = bytes_hash_number(hash, row->result_task);
    hash = bytes_hash_number(hash, (uint64_t)row->result_stored << 32 | (uint64_t)row->created << 16 |
                                       (uint64_t)row->type << 8 | row->status);
    hash = bytes_hash(hash, row->details.data, row->details.size);
    return bytes_hash(hash, row->key.data, row->key.size);
}

/* True if the tree is in the order of keys. *place_sum: the sum of the addresses of its rows. */
static bool keys_rise(struct sessions *sessions, uintptr_t *place_sum)
{
    struct result_row *row, *last = NULL;

    RB_FOREACH(row, key_tree, &sessions->by_key) {
        if (last && key_compare(last, row) >= 0)
            return false;
        *place_sum += (uintptr_t)row;
        last = row;
    }
    return true;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct sessions *sessions = fsm->sessions;
    struct result_row *row;
    uintptr_t by_index = 0, by_key = 0; /* sums, as the orders differ */

    (void)scratch;
    TAILQ_FOREACH(row, &sessions->by_index, link) {
        hash = row_hash(row, hash);
        by_index += (uintptr_t)row;
    }
    /* Also checks that each row is in the tree; a lookup for each would take most of the time. */
    hash = bytes_hash_number(hash, keys_rise(sessions, &by_key) && by_key == by_index);
    return bytes_hash_number(hash, sessions->count);
}

const struct fsm_table results_table = {
    "session", fsm_session_count, dump_begin, dump_next, load, load_end, digest,
};
