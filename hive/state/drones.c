/* The table of drones: address, capacity and number of tasks of each registered drone. Heartbeats are
 * not in the log; the leader removes drones that stop responding. The rows of the last ones stay as lost,
 * only to be reported. */
#include <assert.h>

#include "hive/memory.h"
#include "state/data_rows.h"

/* In a dump, in place of enum fsm_drain. */
#define LOST_MARK 255

struct drone_row {
    RB_ENTRY(drone_row) link;
    bool is_lost;
    /* See struct dump. */
    uint64_t dump;
    /* The bytes of drone.address. */
    struct fsm_bytes address;
    /* All texts are owned. */
    struct fsm_drone drone;
};

RB_HEAD(drone_tree, drone_row);

struct drones {
    struct drone_tree rows;
    size_t count;
    /* Those of the rows that are lost, by time and address. */
    struct drone_row *lost[FSM_LOST_DRONES];
    size_t lost_count;
    /* The next row of the dump. */
    struct drone_row *dump_next;
};

static int row_compare(const struct drone_row *a, const struct drone_row *b)
{
    return fsm_bytes_compare(a->address, b->address);
}

TABLE_TREE(drone_tree, drone_row, link, row_compare)

struct drones *drones_create(void)
{
    return hive_calloc(1, sizeof(struct drones));
}

static void row_remove(struct drones *drones, struct drone_row *row)
{
    if (drones->dump_next == row)
        drones->dump_next = RB_NEXT(drone_tree, , row);
    RB_REMOVE(drone_tree, &drones->rows, row);
    drones->count--;
    size_t kept = 0;
    for (size_t i = 0; i < drones->lost_count; i++)
        if (drones->lost[i] != row)
            drones->lost[kept++] = drones->lost[i];
    drones->lost_count = kept;
    free((void *)row->drone.address);
    free((void *)row->drone.name);
    free((void *)row->drone.version);
    free((void *)row->drone.hostname);
    free(row);
}

void drones_destroy(struct drones *drones)
{
    struct drone_row *row, *next;

    RB_FOREACH_SAFE(row, drone_tree, &drones->rows, next)
        row_remove(drones, row);
    free(drones);
}

static struct drone_row *row_find_any(struct drones *drones, struct fsm_bytes address)
{
    return RB_FIND(drone_tree, &drones->rows, &(struct drone_row){.address = address});
}

static struct drone_row *row_find(struct drones *drones, struct fsm_bytes address)
{
    struct drone_row *row = row_find_any(drones, address);
    return row && !row->is_lost ? row : NULL;
}

static bool was_lost_before(const struct drone_row *a, const struct drone_row *b)
{
    if (a->drone.lost_at_ms != b->drone.lost_at_ms)
        return a->drone.lost_at_ms < b->drone.lost_at_ms;
    return row_compare(a, b) < 0;
}

static void row_set_lost(struct drones *drones, struct drone_row *row, int64_t time_ms)
{
    assert(drones->lost_count < FSM_LOST_DRONES);
    row->is_lost = true;
    row->drone.lost_at_ms = time_ms;
    row->drone.task_count = 0;
    size_t at = drones->lost_count++;
    for (; at > 0 && was_lost_before(row, drones->lost[at - 1]); at--)
        drones->lost[at] = drones->lost[at - 1];
    drones->lost[at] = row;
}

static struct drone_row *row_add(struct drones *drones, struct fsm_bytes address)
{
    struct drone_row *row = hive_calloc(1, sizeof *row);
    fsm_bytes_replace(&row->address, address);
    row->drone.address = row->address.data;
    RB_INSERT(drone_tree, &drones->rows, row);
    drones->count++;
    return row;
}

/* Without the number of tasks, which the tasks give. */
static void row_encode(const struct drone_row *row, unsigned format, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &drones_table);
    bytes_put_number(out, row->drone.registered_index, 8);
    bytes_put_number(out, (uint64_t)row->drone.registered_at_ms, 8);
    bytes_put_number(out, row->drone.capacity, 4);
    bytes_put_string(out, row->address);
    bytes_put_string(out, fsm_bytes_of(row->drone.name));
    bytes_put_string(out, fsm_bytes_of(row->drone.version));
    bytes_put_string(out, fsm_bytes_of(row->drone.hostname));
    if (row->is_lost) {
        assert(format >= 5);
        bytes_put_number(out, LOST_MARK, 1);
        bytes_put_number(out, (uint64_t)row->drone.lost_at_ms, 8);
    } else if (format >= 2) {
        bytes_put_number(out, row->drone.is_forced ? FSM_DRAIN_FORCE : row->drone.is_draining, 1);
    }
    dump_row_end(out, at);
}

/* Called before the row changes or is removed, so that a dump gets the old version. */
static void row_save(struct fsm *fsm, struct drone_row *row)
{
    if (dump_lacks(&fsm->dump, &drones_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
}

static void row_forget(struct fsm *fsm, struct drone_row *row)
{
    row_save(fsm, row);
    row_remove(fsm->drones, row);
}

/* A drone can return with another address, or another name. */
static void forget_loss(struct fsm *fsm, const struct fsm_command *registration)
{
    for (size_t i = fsm->drones->lost_count; i-- > 0;) {
        struct drone_row *row = fsm->drones->lost[i];
        if (fsm_bytes_compare(row->address, registration->drone) == 0 ||
            fsm_bytes_compare(fsm_bytes_of(row->drone.name), registration->name) == 0)
            row_forget(fsm, row);
    }
}

/* Older versions refuse more, so a cluster that they may be part of must do the same. */
static size_t limit_of(const struct fsm *fsm)
{
    return fsm->format < 2 ? 4096 : HIVE_DRONES;
}

/* The row that this drone had at its former address, or NULL. */
static struct drone_row *find_former(const struct fsm *fsm, const struct fsm_command *registration)
{
    if (!registration->former.size || fsm_bytes_compare(registration->former, registration->drone) == 0)
        return NULL;
    struct drone_row *row = row_find_any(fsm->drones, registration->former);
    return row && fsm_bytes_compare(fsm_bytes_of(row->drone.name), registration->name) == 0 ? row : NULL;
}

/* Gives the tasks and data of the row to the new address, and removes the row. */
static void move_away(struct fsm *fsm, struct drone_row *former, struct fsm_bytes to)
{
    char address[HIVE_ADDRESS_BYTES];
    snprintf(address, sizeof address, "%.*s", (int)to.size, to.data);
    tasks_on_drone_moved(fsm, former->drone.address, address);
    data_on_drone_moved(fsm, &former->drone, address);
    row_forget(fsm, former);
}

/* A host name stands for one drone. A machine that replaces a lost one may have its name. */
static void set_hostname(struct fsm *fsm, struct drone_row *row, struct fsm_bytes hostname)
{
    fsm_text_replace(&row->drone.hostname, hostname);
    if (fsm->format < 6 ||
        (hostname.size && !fsm_drone_may_use_hostname(fsm, row->drone.address, row->drone.hostname)))
        fsm_text_replace(&row->drone.hostname, fsm_bytes_of(""));
    for (size_t i = 0; i < fsm->drones->lost_count && *row->drone.hostname; i++) {
        struct drone_row *lost = fsm->drones->lost[i];
        if (strcmp(lost->drone.hostname, row->drone.hostname) != 0)
            continue;
        row_save(fsm, lost);
        fsm_text_replace(&lost->drone.hostname, fsm_bytes_of(""));
    }
}

void drones_register(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                     struct fsm_result *result)
{
    struct drones *drones = fsm->drones;
    struct drone_row *row = row_find(drones, command->drone);

    if (!row && fsm_drone_count(fsm) >= limit_of(fsm)) {
        result->status = FSM_FULL;
        return;
    }
    struct drone_row *former = find_former(fsm, command);
    const struct fsm_drone before = former ? former->drone : (struct fsm_drone){0};
    bool has_moved = former != NULL;
    if (has_moved)
        move_away(fsm, former, command->drone);
    forget_loss(fsm, command);
    data_end_wait(fsm, command);
    if (!row) {
        result->created = true;
        row = row_add(drones, command->drone);
        row->dump = fsm->dump.number;
    } else
        row_save(fsm, row);
    if (result->created || has_moved)
        row->drone.task_count = tasks_on_drone_added(fsm, row->drone.address);
    if (has_moved) {
        row->drone.is_draining = before.is_draining;
        row->drone.is_forced = before.is_forced;
    }
    set_hostname(fsm, row, command->hostname);
    fsm_text_replace(&row->drone.name, command->name);
    fsm_text_replace(&row->drone.version, command->version);
    row->drone.capacity = command->capacity;
    row->drone.registered_at_ms = command->time_ms;
    row->drone.registered_index = index;
}

void drones_remove(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct drone_row *row = row_find(fsm->drones, command->drone);

    (void)index;
    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    row_save(fsm, row);
    tasks_on_drone_removed(fsm, row->drone.address, command->time_ms);
    /* Without its row, a drone could not take its programs to a new address. */
    bool is_drained = row->drone.is_draining && (fsm->format < 6 || !row->drone.task_count);
    if (fsm->format < 5 || is_drained) {
        row_remove(fsm->drones, row);
        return;
    }
    row->drone.is_draining = row->drone.is_forced = false; /* dumps do not have them of a lost drone */
    if (fsm->drones->lost_count == FSM_LOST_DRONES)
        row_forget(fsm, fsm->drones->lost[0]);
    row_set_lost(fsm->drones, row, command->time_ms);
}

static enum fsm_status forget_lost(struct fsm *fsm, struct fsm_bytes address)
{
    struct drone_row *row = row_find_any(fsm->drones, address);
    if (!row || !row->is_lost)
        return FSM_NOT_FOUND;
    row_forget(fsm, row);
    return FSM_OK;
}

void drones_drain(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct drone_row *row = row_find(fsm->drones, command->drone);

    (void)index;
    if (fsm->format >= 5 && command->drain == FSM_DRAIN_FORGET) {
        result->status = forget_lost(fsm, command->drone);
        return;
    }
    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    row_save(fsm, row);
    if (command->drain && (fsm->format < 4 || !row->drone.is_draining))
        tasks_on_drone_drained(fsm, row->drone.address);
    row->drone.is_draining = command->drain;
    if (fsm->format >= 4 && command->drain != FSM_DRAIN_BEGIN)
        row->drone.is_forced = command->drain;
}

void drones_clear(struct fsm *fsm)
{
    struct drone_row *row, *next;

    RB_FOREACH_SAFE(row, drone_tree, &fsm->drones->rows, next)
        row_forget(fsm, row);
}

enum fsm_status drones_add_task(struct drones *drones, struct fsm_bytes address)
{
    struct drone_row *row = row_find(drones, address);
    if (!row)
        return FSM_NOT_FOUND;
    if (row->drone.task_count >= row->drone.capacity || row->drone.is_draining)
        return FSM_CONFLICT;
    row->drone.task_count++;
    return FSM_OK;
}

void drones_drop_task(struct drones *drones, struct fsm_bytes address)
{
    struct drone_row *row = row_find(drones, address);
    assert(row && row->drone.task_count > 0);
    row->drone.task_count--;
}

bool drones_load_task(struct drones *drones, struct fsm_bytes address)
{
    struct drone_row *row = row_find(drones, address);
    if (row)
        row->drone.task_count++;
    return row;
}

bool fsm_drone_get(const struct fsm *fsm, const char *address, struct fsm_drone *drone)
{
    struct drone_row *row = row_find(fsm->drones, fsm_bytes_of(address));
    if (row)
        *drone = row->drone;
    return row;
}

void fsm_drone_each(const struct fsm *fsm, const char *after,
                    bool (*visit)(const struct fsm_drone *drone, void *context), void *context)
{
    struct fsm_bytes address = fsm_bytes_of(after);
    struct drone_row *row = RB_NFIND(drone_tree, &fsm->drones->rows, &(struct drone_row){.address = address});

    if (row && fsm_bytes_compare(row->address, address) == 0)
        row = RB_NEXT(drone_tree, , row);
    while (row && (row->is_lost || visit(&row->drone, context)))
        row = RB_NEXT(drone_tree, , row);
}

void fsm_drone_each_lost(const struct fsm *fsm, void (*visit)(const struct fsm_drone *drone, void *context),
                         void *context)
{
    for (size_t i = 0; i < fsm->drones->lost_count; i++)
        visit(&fsm->drones->lost[i]->drone, context);
}

const char *fsm_drone_hostname(const struct fsm *fsm, const char *address)
{
    const struct drone_row *row = row_find_any(fsm->drones, fsm_bytes_of(address));
    return row ? row->drone.hostname : "";
}

bool fsm_drone_may_use_hostname(const struct fsm *fsm, const char *address, const char *hostname)
{
    struct drone_row *row;

    RB_FOREACH(row, drone_tree, &fsm->drones->rows) {
        const struct fsm_drone *other = &row->drone;
        if (!row->is_lost && strcmp(other->address, address) != 0 &&
            (strcmp(other->hostname, hostname) == 0 || strcmp(other->name, hostname) == 0))
            return false;
    }
    return true;
}

size_t fsm_drone_count(const struct fsm *fsm)
{
    return fsm->drones->count - fsm->drones->lost_count;
}

static size_t count_rows(const struct fsm *fsm)
{
    return fsm->drones->count;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->drones->dump_next = RB_MIN(drone_tree, &fsm->drones->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct drone_row *row = fsm->drones->dump_next;
    fsm->drones->dump_next = RB_NEXT(drone_tree, , row);
    if (dump_lacks(&fsm->dump, &drones_table, &row->dump))
        row_encode(row, fsm->dump.format, out);
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct fsm_bytes address, name, version, hostname;

    uint64_t registered_index = bytes_get_number(reader, 8);
    int64_t registered_at_ms = (int64_t)bytes_get_number(reader, 8);
    uint32_t capacity = (uint32_t)bytes_get_number(reader, 4);
    if (!bytes_get_text(reader, 1, HIVE_ADDRESS_BYTES - 1, &address) ||
        !bytes_get_text(reader, 1, HIVE_NAME_BYTES - 1, &name) ||
        !bytes_get_text(reader, 0, HIVE_NAME_BYTES - 1, &version) ||
        !bytes_get_text(reader, 0, fsm->format >= 6 ? HIVE_NAME_BYTES - 1 : HIVE_TOKEN_BYTES - 1, &hostname))
        return "one of its texts is too long, too short or not valid text";
    uint64_t is_draining = fsm->format >= 2 ? bytes_get_number(reader, 1) : 0;
    bool is_lost = fsm->format >= 5 && is_draining == LOST_MARK;
    int64_t lost_at_ms = 0;
    if (is_lost) {
        lost_at_ms = (int64_t)bytes_get_number(reader, 8);
        is_draining = FSM_DRAIN_END;
    }
    if (reader->is_short || is_draining > (fsm->format >= 4 ? FSM_DRAIN_FORCE : FSM_DRAIN_BEGIN))
        return "it is neither drained nor not";
    if (registered_index < 1 || registered_index > fsm->applied_index)
        return "its index is out of range";
    if (is_lost ? fsm->drones->lost_count == FSM_LOST_DRONES : fsm_drone_count(fsm) >= HIVE_DRONES)
        return "there are too many";
    if (row_find_any(fsm->drones, address))
        return "it appears twice";

    struct drone_row *row = row_add(fsm->drones, address);
    fsm_text_replace(&row->drone.name, name);
    fsm_text_replace(&row->drone.version, version);
    fsm_text_replace(&row->drone.hostname, fsm->format >= 6 ? hostname : fsm_bytes_of(""));
    row->drone.capacity = capacity;
    row->drone.registered_at_ms = registered_at_ms;
    row->drone.registered_index = registered_index;
    row->drone.is_draining = is_draining;
    row->drone.is_forced = is_draining == FSM_DRAIN_FORCE;
    if (is_lost)
        row_set_lost(fsm->drones, row, lost_at_ms);
    return NULL;
}

static const char *load_end(struct fsm *fsm)
{
    (void)fsm; /* the table of tasks counts them */
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct drone_row *row;

    RB_FOREACH(row, drone_tree, &fsm->drones->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, fsm->format, scratch);
        bytes_put_number(scratch, row->drone.task_count, 4);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    return bytes_hash_number(hash, fsm->drones->count);
}

const struct fsm_table drones_table = {
    "drone", count_rows, dump_begin, dump_next, load, load_end, digest,
};
