/* The table of lasting directories: which drone has the data of which instance. A row is made by the first
 * assignment for its slot, and only a user's command removes it. */
#include <assert.h>
#include <inttypes.h>

#include "hive/memory.h"
#include "state/tables.h"

struct data_row {
    RB_ENTRY(data_row) by_name;
    /* Only while it is being deleted. */
    LIST_ENTRY(data_row) link;
    /* See struct dump. */
    uint64_t dump;
    struct fsm_data data;
};

RB_HEAD(data_tree, data_row);

struct data {
    struct data_tree rows;
    LIST_HEAD(, data_row) deleting;
    size_t count;
    /* The next row of the dump. */
    struct data_row *dump_next;
};

static int row_compare(const struct data_row *a, const struct data_row *b)
{
    return strcmp(a->data.name, b->data.name);
}

TABLE_TREE(data_tree, data_row, by_name, row_compare)

#define COPY(array, bytes) snprintf(array, sizeof(array), "%.*s", (int)(bytes).size, (bytes).data)

struct data *data_create(void)
{
    return hive_calloc(1, sizeof(struct data));
}

static void row_remove(struct data *table, struct data_row *row)
{
    if (table->dump_next == row)
        table->dump_next = RB_NEXT(data_tree, , row);
    if (row->data.is_deleting)
        LIST_REMOVE(row, link);
    RB_REMOVE(data_tree, &table->rows, row);
    table->count--;
    free(row);
}

void data_destroy(struct data *table)
{
    struct data_row *row, *next;
    RB_FOREACH_SAFE(row, data_tree, &table->rows, next)
        row_remove(table, row);
    free(table);
}

/* The first row whose name is not less. */
static struct data_row *row_from(const struct fsm *fsm, struct fsm_bytes name)
{
    struct data_row key;
    COPY(key.data.name, name);
    return RB_NFIND(data_tree, &fsm->data->rows, &key);
}

static struct data_row *row_find(const struct fsm *fsm, struct fsm_bytes name)
{
    struct data_row *row = row_from(fsm, name);
    return row && fsm_bytes_compare(fsm_bytes_of(row->data.name), name) == 0 ? row : NULL;
}

static struct data_row *row_add(struct fsm *fsm, struct fsm_bytes name, struct fsm_bytes store)
{
    struct data_row *row = hive_calloc(1, sizeof *row);
    row->dump = fsm->dump.number;
    COPY(row->data.name, name);
    COPY(row->data.store, store);
    RB_INSERT(data_tree, &fsm->data->rows, row);
    fsm->data->count++;
    return row;
}

static void row_encode(const struct data_row *row, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &data_table);
    bytes_put_number(out, row->data.task, 8);
    bytes_put_number(out, row->data.is_deleting, 1);
    bytes_put_string(out, fsm_bytes_of(row->data.name));
    bytes_put_string(out, fsm_bytes_of(row->data.directory));
    bytes_put_string(out, fsm_bytes_of(row->data.store));
    bytes_put_string(out, fsm_bytes_of(row->data.drone));
    bytes_put_string(out, fsm_bytes_of(row->data.drone_name));
    dump_row_end(out, at);
}

/* Called before the row changes or is removed, so that a dump gets the old version. */
static void row_save(struct fsm *fsm, struct data_row *row)
{
    if (dump_lacks(&fsm->dump, &data_table, &row->dump))
        row_encode(row, dump_saved(&fsm->dump));
}

static void mark_deleting(struct data *table, struct data_row *row)
{
    if (!row->data.is_deleting)
        LIST_INSERT_HEAD(&table->deleting, row, link);
    row->data.is_deleting = true;
}

/* ---- reading ---- */

void fsm_data_name(const struct fsm_task *instance, char name[FSM_DATA_NAME_BYTES])
{
    assert(instance->slot);
    snprintf(name, FSM_DATA_NAME_BYTES, "%s.%" PRIu32, instance->name, instance->slot);
}

const struct fsm_data *fsm_data_find(const struct fsm *fsm, const char *name)
{
    const struct data_row *row = row_find(fsm, fsm_bytes_of(name));
    return row ? &row->data : NULL;
}

const struct fsm_data *fsm_data_of(const struct fsm *fsm, const struct fsm_task *instance)
{
    char name[FSM_DATA_NAME_BYTES];
    if (!instance->slot)
        return NULL;
    fsm_data_name(instance, name);
    return fsm_data_find(fsm, name);
}

const struct fsm_data *fsm_data_after(const struct fsm *fsm, const char *name)
{
    struct data_row *row = row_from(fsm, fsm_bytes_of(name));
    if (row && strcmp(row->data.name, name) <= 0)
        row = RB_NEXT(data_tree, , row);
    return row ? &row->data : NULL;
}

const struct fsm_data *fsm_data_to_delete(const struct fsm *fsm, const char *store)
{
    const struct data_row *row;
    LIST_FOREACH(row, &fsm->data->deleting, link)
        if (strcmp(row->data.store, store) == 0)
            return &row->data;
    return NULL;
}

bool fsm_data_is_busy(const struct fsm *fsm, const struct fsm_data *data)
{
    struct fsm_task task;
    return data->is_deleting || (fsm_task_get(fsm, data->task, &task) && fsm_task_is_on_drone(&task));
}

/* ---- changes ---- */

enum fsm_status data_check(const struct fsm *fsm, const struct fsm_task *instance, struct fsm_bytes store)
{
    const struct fsm_data *data = fsm_data_of(fsm, instance);
    if (!store.size)
        return FSM_CONFLICT;
    if (!data)
        return fsm->data->count < FSM_DATA_MOST ? FSM_OK : FSM_FULL;
    bool is_there = fsm_bytes_compare(fsm_bytes_of(data->store), store) == 0;
    return is_there && !fsm_data_is_busy(fsm, data) ? FSM_OK : FSM_CONFLICT;
}

void data_bind(struct fsm *fsm, const struct fsm_task *instance, struct fsm_bytes store)
{
    char name[FSM_DATA_NAME_BYTES];
    struct fsm_drone drone = {.name = ""};
    fsm_data_name(instance, name);
    fsm_drone_get(fsm, instance->drone, &drone);
    struct data_row *row = row_find(fsm, fsm_bytes_of(name));
    if (!row) {
        row = row_add(fsm, fsm_bytes_of(name), store);
        snprintf(row->data.directory, sizeof row->data.directory, "%s-%" PRIu64, name, instance->number);
    }
    row_save(fsm, row);
    row->data.task = instance->number;
    snprintf(row->data.drone, sizeof row->data.drone, "%s", instance->drone);
    snprintf(row->data.drone_name, sizeof row->data.drone_name, "%s", drone.name);
}

/* True if an instance has the data, or will have it once it is replaced. */
static bool is_in_use(const struct fsm *fsm, const struct fsm_data *data)
{
    struct fsm_task task, service;
    return tasks_find_with_data(fsm, data->name) ||
           (fsm_task_get(fsm, data->task, &task) && fsm_task_get(fsm, task.service, &service) &&
            service.state == FSM_TASK_SERVICE && service.instances < service.replicas &&
            task.slot <= service.replicas);
}

void data_delete(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    struct data_row *row = row_find(fsm, command->key);
    (void)index;
    if (!row || (!row->data.is_deleting && is_in_use(fsm, &row->data))) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    row_save(fsm, row);
    mark_deleting(fsm->data, row);
}

void data_forget(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    struct data_row *row = row_find(fsm, command->key);
    if (!row || (command->type == FSM_DATA_DELETED && !row->data.is_deleting)) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    result->task = tasks_find_with_data(fsm, row->data.name);
    if (result->task && command->type == FSM_DATA_ABANDON)
        tasks_stop(fsm, index, &(struct fsm_command){.task = result->task, .time_ms = command->time_ms},
                   result);
    row_save(fsm, row);
    row_remove(fsm->data, row);
}

/* ---- dumps ---- */

static size_t count_rows(const struct fsm *fsm)
{
    return fsm->data->count;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->data->dump_next = RB_MIN(data_tree, &fsm->data->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct data_row *row = fsm->data->dump_next;
    fsm->data->dump_next = RB_NEXT(data_tree, , row);
    if (dump_lacks(&fsm->dump, &data_table, &row->dump))
        row_encode(row, out);
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct fsm_bytes name, directory, store, drone, drone_name;
    uint64_t task = bytes_get_number(reader, 8), is_deleting = bytes_get_number(reader, 1);
    if (!bytes_get_text(reader, 1, FSM_DATA_NAME_BYTES - 1, &name) ||
        !bytes_get_text(reader, 1, FSM_DIRECTORY_BYTES - 1, &directory) ||
        !bytes_get_text(reader, 1, FSM_STORE_BYTES - 1, &store) ||
        !bytes_get_text(reader, 1, HIVE_ADDRESS_BYTES - 1, &drone) ||
        !bytes_get_text(reader, 1, HIVE_NAME_BYTES - 1, &drone_name))
        return "one of its texts is too long, too short or not valid text";
    if (task < 1 || task > fsm->applied_index || is_deleting > 1)
        return "its task or state is out of range";
    if (fsm->data->count >= FSM_DATA_MOST)
        return "there are too many";
    if (row_find(fsm, name))
        return "it appears twice";
    struct data_row *row = row_add(fsm, name, store);
    row->data.task = task;
    COPY(row->data.directory, directory);
    COPY(row->data.drone, drone);
    COPY(row->data.drone_name, drone_name);
    if (is_deleting)
        mark_deleting(fsm->data, row);
    return NULL;
}

static const char *load_end(struct fsm *fsm)
{
    (void)fsm; /* its tasks and drones need not exist any more */
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct data_row *row;
    RB_FOREACH(row, data_tree, &fsm->data->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, scratch);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    return hash;
}

const struct fsm_table data_table = {
    "data location", count_rows, dump_begin, dump_next, load, load_end, digest,
};
