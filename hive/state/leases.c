/* The table of leases. A key that goes with a lease is deleted once the lease has ended, unless its holder
 * renews it in time.
 *
 * Leases have a replicated clock of their own, so all queens agree on when one ends. It follows the time
 * stamps of commands like fsm_time_ms, but the time between the last command of one leader and the first one
 * of the next does not count: their clocks may differ, and nobody could renew a lease meanwhile. So a lease
 * can last longer than its holder believes, but never shorter. The leader proposes a command now and then,
 * since without any, the clock stands still.
 *
 * A lease that a key got with its value ends with the key's next change, unless other keys have joined it.
 * Otherwise a key that is written every second, with an hour to live, would keep 3,600 leases.
 *
 * A lease that has ended cannot be renewed. The leader then proposes to delete each of its keys
 * (FSM_KV_EXPIRE), so that every deletion has an index of its own, like all other changes, and finally the
 * lease. */
#include <assert.h>

#include "hive/memory.h"
#include "state/tables.h"

struct lease_row {
    RB_ENTRY(lease_row) by_id, by_end;
    /* See struct dump. */
    uint64_t dump;
    uint64_t id;
    int64_t ttl_ms, ends_at_ms;
    LIST_HEAD(, lease_key) keys;
    size_t key_count;
};

RB_HEAD(id_tree, lease_row);
RB_HEAD(end_tree, lease_row);

struct leases {
    struct id_tree rows;
    struct end_tree by_end;
    size_t count;
    /* The next row of the dump. */
    struct lease_row *dump_next;
    /* Those whose key has changed with the present command. */
    uint64_t abandoned[HIVE_TXN_STEPS];
    size_t abandoned_count;
};

static int id_compare(const struct lease_row *a, const struct lease_row *b)
{
    return (a->id > b->id) - (a->id < b->id);
}

static int end_compare(const struct lease_row *a, const struct lease_row *b)
{
    return a->ends_at_ms != b->ends_at_ms ? (a->ends_at_ms > b->ends_at_ms) - (a->ends_at_ms < b->ends_at_ms)
                                          : id_compare(a, b);
}

TABLE_TREE(id_tree, lease_row, by_id, id_compare)
TABLE_TREE(end_tree, lease_row, by_end, end_compare)

struct leases *leases_create(void)
{
    return hive_calloc(1, sizeof(struct leases));
}

static void row_remove(struct leases *leases, struct lease_row *row)
{
    if (leases->dump_next == row)
        leases->dump_next = RB_NEXT(id_tree, , row);
    RB_REMOVE(id_tree, &leases->rows, row);
    RB_REMOVE(end_tree, &leases->by_end, row);
    leases->count--;
    free(row);
}

void leases_destroy(struct leases *leases)
{
    struct lease_row *row, *next;

    RB_FOREACH_SAFE(row, id_tree, &leases->rows, next)
        row_remove(leases, row);
    free(leases);
}

static struct lease_row *row_find(const struct fsm *fsm, uint64_t id)
{
    return RB_FIND(id_tree, &fsm->leases->rows, &(struct lease_row){.id = id});
}

static struct lease_row *row_add(struct leases *leases, uint64_t id, int64_t ttl_ms, int64_t ends_at_ms)
{
    struct lease_row *row = hive_calloc(1, sizeof *row);
    row->id = id;
    row->ttl_ms = ttl_ms;
    row->ends_at_ms = ends_at_ms;
    RB_INSERT(id_tree, &leases->rows, row);
    RB_INSERT(end_tree, &leases->by_end, row);
    leases->count++;
    return row;
}

static void row_encode(const struct lease_row *row, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &leases_table);
    bytes_put_number(out, row->id, 8);
    bytes_put_number(out, (uint64_t)row->ttl_ms, 8);
    bytes_put_number(out, (uint64_t)row->ends_at_ms, 8);
    dump_row_end(out, at);
}

/* Called before the row changes or is removed, so that a dump gets the old version. */
static void row_save(struct fsm *fsm, struct lease_row *row)
{
    if (dump_lacks(&fsm->dump, &leases_table, &row->dump))
        row_encode(row, dump_saved(&fsm->dump));
}

static bool has_ended(const struct fsm *fsm, const struct lease_row *row)
{
    return fsm->lease_time_ms >= row->ends_at_ms;
}

static void set_end(struct fsm *fsm, struct lease_row *row, int64_t ends_at_ms)
{
    row_save(fsm, row);
    RB_REMOVE(end_tree, &fsm->leases->by_end, row);
    row->ends_at_ms = ends_at_ms;
    RB_INSERT(end_tree, &fsm->leases->by_end, row);
}

/* ---- commands ---- */

bool leases_add(struct fsm *fsm, uint64_t id, uint32_t ttl_ms)
{
    if (fsm->leases->count >= HIVE_LEASES)
        return false;
    row_add(fsm->leases, id, ttl_ms, fsm->lease_time_ms + ttl_ms)->dump = fsm->dump.number;
    return true;
}

void leases_grant(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    /* Leases without a key must not take the room of locks. */
    bool has_room = fsm->leases->count < HIVE_LEASES / 2;
    result->index = index;
    if (!has_room || !leases_add(fsm, index, command->ttl_ms))
        result->status = FSM_FULL;
}

void leases_renew(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct lease_row *row = row_find(fsm, command->lease);

    (void)index;
    if (!row || has_ended(fsm, row)) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    result->index = row->id;
    set_end(fsm, row, fsm->lease_time_ms + row->ttl_ms);
}

void leases_revoke(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct lease_row *row = row_find(fsm, command->lease);

    (void)index;
    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    result->index = row->id;
    if (row->key_count > 0) {
        if (!has_ended(fsm, row))
            set_end(fsm, row, fsm->lease_time_ms);
    } else {
        row_save(fsm, row);
        row_remove(fsm->leases, row);
    }
}

/* ---- the keys of leases ---- */

bool leases_join(struct fsm *fsm, uint64_t id, struct lease_key *key)
{
    struct lease_row *row = row_find(fsm, id);
    if (!row)
        return false;
    key->lease = row;
    LIST_INSERT_HEAD(&row->keys, key, link);
    row->key_count++;
    return true;
}

void leases_leave(struct lease_key *key)
{
    if (!key->lease)
        return;
    LIST_REMOVE(key, link);
    key->lease->key_count--;
    key->lease = NULL;
}

void leases_abandon(struct fsm *fsm, uint64_t id)
{
    struct leases *leases = fsm->leases;
    assert(leases->abandoned_count < HIVE_TXN_STEPS);
    leases->abandoned[leases->abandoned_count++] = id;
}

void leases_remove_abandoned(struct fsm *fsm)
{
    struct leases *leases = fsm->leases;
    while (leases->abandoned_count > 0) {
        struct lease_row *row = row_find(fsm, leases->abandoned[--leases->abandoned_count]);
        if (!row || row->key_count > 0)
            continue;
        row_save(fsm, row);
        row_remove(leases, row);
    }
}

bool leases_has_ended(const struct fsm *fsm, const struct lease_key *key)
{
    return key->lease && has_ended(fsm, key->lease);
}

/* ---- reading ---- */

/* The time of leases if a command with this time stamp and term were applied now. */
static int64_t time_after(const struct fsm *fsm, int64_t stamp_ms, uint64_t term)
{
    return fsm->lease_time_ms + (term == fsm->lease_term ? fsm_time_after(fsm, stamp_ms) - fsm->time_ms : 0);
}

static void read_row(const struct fsm *fsm, const struct lease_row *row, struct fsm_lease *lease)
{
    *lease = (struct fsm_lease){
        .id = row->id,
        .ttl_ms = row->ttl_ms,
        .left_ms = has_ended(fsm, row) ? 0 : row->ends_at_ms - fsm->lease_time_ms,
        .key_count = row->key_count,
    };
}

bool fsm_lease_get(const struct fsm *fsm, uint64_t id, struct fsm_lease *lease)
{
    const struct lease_row *row = row_find(fsm, id);
    if (row)
        read_row(fsm, row, lease);
    return row;
}

size_t fsm_lease_count(const struct fsm *fsm)
{
    return fsm->leases->count;
}

void fsm_lease_each(const struct fsm *fsm, uint64_t after,
                    bool (*visit)(const struct fsm_lease *lease, void *context), void *context)
{
    struct lease_row *row = RB_NFIND(id_tree, &fsm->leases->rows, &(struct lease_row){.id = after + 1});
    struct fsm_lease lease;

    for (; row; row = RB_NEXT(id_tree, , row)) {
        read_row(fsm, row, &lease);
        if (!visit(&lease, context))
            return;
    }
}

int64_t fsm_lease_due_ms(const struct fsm *fsm, int64_t stamp_ms, uint64_t term)
{
    const struct lease_row *row = RB_MIN(end_tree, &fsm->leases->by_end);
    if (!row)
        return INT64_MAX;
    int64_t left_ms = row->ends_at_ms - time_after(fsm, stamp_ms, term);
    int64_t silence_ms = HIVE_SESSION_STEP_MS / 2 - (stamp_ms - fsm->stamp_ms);
    left_ms = term == fsm->lease_term && left_ms < silence_ms ? left_ms : silence_ms;
    return term != fsm->lease_term || left_ms < 0 ? 0 : left_ms;
}

/* A lease with many keys must not delay the end of a lock, so smaller ones come first. */
#define FEW_KEYS 64

void fsm_lease_each_ended(const struct fsm *fsm, int64_t stamp_ms, uint64_t term,
                          bool (*visit)(uint64_t lease, const struct fsm_bytes *key, void *context),
                          void *context)
{
    const struct lease_key *key;
    struct lease_row *row;

    for (int are_large = 0; are_large <= 1; are_large++) {
        RB_FOREACH(row, end_tree, &fsm->leases->by_end) {
            if (row->ends_at_ms > time_after(fsm, stamp_ms, term))
                break;
            if ((row->key_count > FEW_KEYS) != are_large)
                continue;
            if (row->key_count == 0 && has_ended(fsm, row) && !visit(row->id, NULL, context))
                return;
            LIST_FOREACH(key, &row->keys, link)
                if (!visit(row->id, &key->key, context))
                    return;
        }
    }
}

/* ---- dumps ---- */

static void dump_begin(struct fsm *fsm)
{
    fsm->leases->dump_next = RB_MIN(id_tree, &fsm->leases->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct lease_row *row = fsm->leases->dump_next;
    fsm->leases->dump_next = RB_NEXT(id_tree, , row);
    if (dump_lacks(&fsm->dump, &leases_table, &row->dump))
        row_encode(row, out);
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    uint64_t id = bytes_get_number(reader, 8), ttl_ms = bytes_get_number(reader, 8);
    int64_t ends_at_ms = (int64_t)bytes_get_number(reader, 8);
    if (id < 1 || id > fsm->applied_index)
        return "its id is out of range";
    if (ttl_ms > UINT32_MAX || ends_at_ms < 0 || ends_at_ms > fsm->lease_time_ms + (int64_t)ttl_ms)
        return "its time is out of range";
    if (fsm->leases->count >= HIVE_LEASES)
        return "there are too many";
    if (row_find(fsm, id))
        return "it appears twice";
    row_add(fsm->leases, id, (int64_t)ttl_ms, ends_at_ms);
    return NULL;
}

static const char *load_end(struct fsm *fsm)
{
    (void)fsm; /* the table of keys joins them */
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct lease_row *row;

    RB_FOREACH(row, id_tree, &fsm->leases->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, scratch);
        bytes_put_number(scratch, row->key_count, 8);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    return bytes_hash_number(hash, fsm->leases->count);
}

const struct fsm_table leases_table = {
    "lease", fsm_lease_count, dump_begin, dump_next, load, load_end, digest,
};
