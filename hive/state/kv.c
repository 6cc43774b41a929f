/* The key-value table: keys in byte order, each with the log indexes of its creation and last change, which
 * clients use for compare-and-set. */
#include <assert.h>

#include "hive/memory.h"
#include "state/tables.h"

/* What only keys with a lease need. */
struct kv_lease {
    uint64_t id;
    struct lease_key place;
};

/* One allocation for each key: there can be millions. */
struct kv_row {
    RB_ENTRY(kv_row) link;
    /* See struct dump. */
    uint64_t dump;
    uint64_t created_index, modified_index, version;
    /* Owned; NULL: none. */
    struct kv_lease *lease;
    uint32_t value_bytes;
    uint16_t key_bytes;
    /* The key and the value, each with a NUL after it. */
    char bytes[];
};

RB_HEAD(kv_tree, kv_row);

struct kv {
    struct kv_tree rows;
    size_t count;
    /* The sum of fsm_kv_size. */
    uint64_t bytes;
    /* The next row of the dump. */
    struct kv_row *dump_next;
};

static struct fsm_bytes key_of(const struct kv_row *row)
{
    return (struct fsm_bytes){row->bytes, row->key_bytes};
}

static struct fsm_bytes value_of(const struct kv_row *row)
{
    return (struct fsm_bytes){row->bytes + row->key_bytes + 1, row->value_bytes};
}

static uint64_t lease_of(const struct kv_row *row)
{
    return row->lease ? row->lease->id : 0;
}

static struct fsm_kv entry_of(const struct kv_row *row)
{
    return (struct fsm_kv){.key = key_of(row),
                           .value = value_of(row),
                           .created_index = row->created_index,
                           .modified_index = row->modified_index,
                           .lease = lease_of(row),
                           .version = row->version};
}

static int row_compare(const struct kv_row *a, const struct kv_row *b)
{
    return fsm_bytes_compare(key_of(a), key_of(b));
}

TABLE_TREE(kv_tree, kv_row, link, row_compare)

struct kv *kv_create(void)
{
    return hive_calloc(1, sizeof(struct kv));
}

uint64_t fsm_kv_size(struct fsm_bytes key, struct fsm_bytes value)
{
    size_t bytes = key.size + value.size;
    return bytes > HIVE_KEY_LEAST_BYTES ? bytes : HIVE_KEY_LEAST_BYTES;
}

static void copy_bytes(char *to, struct fsm_bytes from)
{
    if (from.size)
        memcpy(to, from.data, from.size);
    to[from.size] = '\0';
}

/* Sets all but the key. The caller joins the lease. */
static void row_set(struct kv_row *row, const struct fsm_kv *entry)
{
    assert(!row->lease && row->value_bytes == entry->value.size);
    row->created_index = entry->created_index;
    row->modified_index = entry->modified_index;
    row->version = entry->version;
    copy_bytes(row->bytes + row->key_bytes + 1, entry->value);
    if (entry->lease) {
        row->lease = hive_malloc(sizeof *row->lease);
        *row->lease = (struct kv_lease){.id = entry->lease, .place.key = key_of(row)};
    }
}

/* NULL if the key exists. */
static struct kv_row *row_add(struct fsm *fsm, const struct fsm_kv *entry)
{
    struct kv_row *row =
        hive_malloc(offsetof(struct kv_row, bytes) + entry->key.size + entry->value.size + 2);
    row->dump = fsm->dump.number;
    row->lease = NULL;
    row->key_bytes = (uint16_t)entry->key.size;
    row->value_bytes = (uint32_t)entry->value.size;
    copy_bytes(row->bytes, entry->key);
    if (RB_INSERT(kv_tree, &fsm->kv->rows, row)) {
        free(row);
        return NULL;
    }
    row_set(row, entry);
    fsm->kv->count++;
    fsm->kv->bytes += fsm_kv_size(entry->key, entry->value);
    return row;
}

static void row_drop_lease(struct kv_row *row)
{
    if (row->lease)
        leases_leave(&row->lease->place);
    free(row->lease);
    row->lease = NULL;
}

static void row_remove(struct kv *kv, struct kv_row *row)
{
    if (kv->dump_next == row)
        kv->dump_next = RB_NEXT(kv_tree, , row);
    RB_REMOVE(kv_tree, &kv->rows, row);
    kv->count--;
    kv->bytes -= fsm_kv_size(key_of(row), value_of(row));
    row_drop_lease(row);
    free(row);
}

void kv_destroy(struct kv *kv)
{
    struct kv_row *row, *next;

    RB_FOREACH_SAFE(row, kv_tree, &kv->rows, next)
        row_remove(kv, row);
    free(kv);
}

/* The first row whose key is not less than `key`. */
static struct kv_row *row_seek(struct kv *kv, struct fsm_bytes key)
{
    struct kv_row *greater = NULL;
    for (struct kv_row *row = RB_ROOT(&kv->rows); row;) {
        int order = fsm_bytes_compare(key, key_of(row));
        if (order == 0)
            return row;
        if (order < 0)
            greater = row;
        row = order < 0 ? RB_LEFT(row, link) : RB_RIGHT(row, link);
    }
    return greater;
}

static struct kv_row *row_find(struct kv *kv, struct fsm_bytes key)
{
    struct kv_row *row = row_seek(kv, key);
    return row && fsm_bytes_compare(key, key_of(row)) == 0 ? row : NULL;
}

/* RB_NEXT. Neighbours in the tree are far apart in memory, so this prefetches the rows that follow. */
static struct kv_row *row_next(struct kv_row *row)
{
    struct kv_row *next = NULL;
    for (struct kv_row *below = RB_RIGHT(row, link); below; below = RB_LEFT(below, link)) {
        __builtin_prefetch(below->bytes);
        __builtin_prefetch(RB_RIGHT(below, link));
        __builtin_prefetch(below->bytes + below->key_bytes + below->value_bytes);
        next = below;
    }
    return next ? next : RB_NEXT(kv_tree, , row);
}

static void row_encode(const struct kv_row *row, unsigned format, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &kv_table);
    bytes_put_number(out, row->created_index, 8);
    bytes_put_number(out, row->modified_index, 8);
    bytes_put_number(out, row->version, 8);
    bytes_put_string(out, key_of(row));
    bytes_put_string(out, value_of(row));
    if (format >= 2)
        bytes_put_number(out, lease_of(row), 8);
    dump_row_end(out, at);
}

/* Called before the row changes or is removed, so that a dump gets the old version. */
static void row_save(struct fsm *fsm, struct kv_row *row)
{
    if (dump_lacks(&fsm->dump, &kv_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
}

static bool condition_holds(const struct fsm_command *command, const struct kv_row *row)
{
    switch (command->condition) {
    case FSM_IF_INDEX:
        return row && row->modified_index == command->condition_index;
    case FSM_IF_ABSENT:
        return !row;
    case FSM_IF_EXISTS:
        return row;
    case FSM_IF_VALUE:
        return row && fsm_bytes_compare(value_of(row), command->value) == 0;
    case FSM_ALWAYS:
        break;
    }
    return true;
}

/* Called before a value is replaced or removed. A lease that was made with it has the same index. */
static void leave_lease(struct fsm *fsm, struct kv_row *row)
{
    if (lease_of(row) && lease_of(row) == row->modified_index)
        leases_abandon(fsm, lease_of(row));
    row_drop_lease(row);
}

/* The row of the command's key, or NULL if there is none. If a condition does not hold, the result is
 * CONFLICT with the current index. */
static struct kv_row *row_check(struct kv *kv, const struct fsm_command *command, struct fsm_result *result)
{
    struct kv_row *row = row_find(kv, command->key);
    if (!condition_holds(command, row)) {
        result->status = FSM_CONFLICT;
        result->index = row ? row->modified_index : 0;
    }
    return row;
}

/* The lease for a new value: that of the command, or a new one; 0: none. NOT_FOUND: it has ended. */
static uint64_t lease_for(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                          struct fsm_result *result)
{
    struct fsm_lease lease;
    if (command->type != FSM_KV_PUT_LEASED)
        return 0;
    bool is_new =
        command->lease == 0 && !fsm_lease_get(fsm, index, &lease); /* else a transaction has made it */
    if (is_new && !leases_add(fsm, index, command->ttl_ms))
        result->status = FSM_FULL;
    else if (command->lease && (!fsm_lease_get(fsm, command->lease, &lease) || lease.left_ms == 0))
        result->status = FSM_NOT_FOUND;
    return command->lease ? command->lease : index;
}

void kv_put(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct kv *kv = fsm->kv;
    struct kv_row *row = row_check(kv, command, result);

    if (result->status != FSM_OK)
        return;
    uint64_t lease = lease_for(fsm, index, command, result);
    if (result->status != FSM_OK)
        return;
    result->created = !row;
    result->index = index;
    struct fsm_kv entry = {
        .key = command->key, .value = command->value, .modified_index = index, .lease = lease, .version = 1};
    if (!row) {
        entry.created_index = index;
    } else {
        row_save(fsm, row);
        leave_lease(fsm, row);
        entry.created_index = row->created_index;
        entry.version += row->version;
    }
    if (row && row->value_bytes == entry.value.size) {
        row_set(row, &entry);
    } else {
        if (row)
            row_remove(kv, row);
        row = row_add(fsm, &entry);
    }
    if (lease)
        leases_join(fsm, lease, &row->lease->place);
}

void kv_delete(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct kv_row *row = row_check(fsm->kv, command, result);

    if (result->status != FSM_OK)
        return;
    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    result->index = index;
    row_save(fsm, row);
    leave_lease(fsm, row);
    row_remove(fsm->kv, row);
}

void kv_expire(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct kv_row *row = row_find(fsm->kv, command->key);

    if (!row || lease_of(row) != command->lease) {
        result->status = FSM_NOT_FOUND;
    } else if (!row->lease || !leases_has_ended(fsm, &row->lease->place)) {
        result->status = FSM_CONFLICT; /* it was renewed */
    } else {
        result->index = index;
        row_save(fsm, row);
        leave_lease(fsm, row);
        row_remove(fsm->kv, row);
    }
}

void kv_look(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct kv_row *row = row_check(fsm->kv, command, result);
    (void)index;
    result->index = row ? row->modified_index : 0;
}

bool fsm_kv_get(const struct fsm *fsm, struct fsm_bytes key, struct fsm_kv *entry)
{
    struct kv_row *row = row_find(fsm->kv, key);
    if (row)
        *entry = entry_of(row);
    return row;
}

static bool starts_with(struct fsm_bytes key, struct fsm_bytes prefix)
{
    return key.size >= prefix.size && (!prefix.size || memcmp(key.data, prefix.data, prefix.size) == 0);
}

void fsm_kv_each(const struct fsm *fsm, struct fsm_bytes prefix, struct fsm_bytes after,
                 bool (*visit)(const struct fsm_kv *entry, void *context), void *context)
{
    /* All keys with the prefix are adjacent, and the first is not less than the prefix. No key is empty, so
     * an empty `after` skips none. */
    struct fsm_bytes from = fsm_bytes_compare(after, prefix) > 0 ? after : prefix;
    struct kv_row *row = row_seek(fsm->kv, from);

    if (row && fsm_bytes_compare(key_of(row), after) == 0)
        row = RB_NEXT(kv_tree, , row);
    for (; row && starts_with(key_of(row), prefix); row = row_next(row)) {
        struct fsm_kv entry = entry_of(row);
        if (!visit(&entry, context))
            break;
    }
}

size_t fsm_kv_count(const struct fsm *fsm)
{
    return fsm->kv->count;
}

uint64_t fsm_kv_bytes(const struct fsm *fsm)
{
    return fsm->kv->bytes;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->kv->dump_next = RB_MIN(kv_tree, &fsm->kv->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct kv_row *row = fsm->kv->dump_next;
    fsm->kv->dump_next = row_next(row);
    if (dump_lacks(&fsm->dump, &kv_table, &row->dump))
        row_encode(row, fsm->dump.format, out);
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct fsm_kv entry = {0};

    entry.created_index = bytes_get_number(reader, 8);
    entry.modified_index = bytes_get_number(reader, 8);
    entry.version = bytes_get_number(reader, 8);
    if (!bytes_get_string(reader, 1, HIVE_KEY_BYTES, &entry.key) ||
        !bytes_get_string(reader, 0, HIVE_VALUE_BYTES, &entry.value))
        return "its key or value has an invalid length";
    entry.lease = fsm->format >= 2 ? bytes_get_number(reader, 8) : 0;
    if (reader->is_short)
        return "it is cut short";
    if (entry.created_index < 1 || entry.created_index > entry.modified_index ||
        entry.modified_index > fsm->applied_index)
        return "its indexes are out of order";
    /* Each write had its own index. (0 is out of range, too: 0 - 1 is the greatest number.) */
    if (entry.version - 1 > entry.modified_index - entry.created_index)
        return "its version is out of range";
    return row_add(fsm, &entry) ? NULL : "it appears twice";
}

static const char *load_end(struct fsm *fsm)
{
    struct kv_row *row;

    RB_FOREACH(row, kv_tree, &fsm->kv->rows) {
        if (row->lease && !leases_join(fsm, row->lease->id, &row->lease->place))
            return "one goes with a lease that does not exist";
    }
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct kv_row *row;

    RB_FOREACH(row, kv_tree, &fsm->kv->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, fsm->format, scratch);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    return bytes_hash_number(hash, fsm->kv->count);
}

const struct fsm_table kv_table = {
    "key", fsm_kv_count, dump_begin, dump_next, load, load_end, digest,
};
