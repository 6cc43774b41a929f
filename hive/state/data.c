/* The data of services: directories that outlast the programs that use them. This is the overview for all
 * files on the subject. docs/data.md describes it for users.
 *
 * The files are on one drone, and are not replicated. Drones fail and return, disks are cloned, and clusters
 * are restored from old backups, so several directories can look like the same data. A program must never
 * start on the wrong one, or start empty while its files exist. The replicated state therefore has a table,
 * kept in this file, that records for each owner where its data is and which generation is current.
 *
 * - Owner: an application, which may be none, and a name of the form SERVICE.SLOT, such as "shop/db.1". The
 *   slot numbers the instances of a service from 1. An owner has at most one row.
 * - Store: the data directory of a drone. It has an id that survives a change of the drone's name or address.
 * - Copy: a directory in a store with the files of some data. Each drone reports its copies to the leader.
 * - Generation: a number that tells the current copy from older ones. Each assignment or adoption issues a
 *   higher number, for one drone only.
 * - Mark: at the leader's request, a drone durably writes the owner and the issued generation beside the
 *   files. These two are the identity of the copy. The state then records the generation, and only then does
 *   the program start. So all other copies have a lower generation.
 * - Adoption: a user makes a chosen copy the current one.
 * - Hold: a period in which no task is assigned to the data, for example while its files are being moved.
 * - Given up: a user has deleted or abandoned the data. Its row remains without a place, to record that the
 *   owner may start empty even if copies of the old data appear.
 * - Heir and original: a service that moves into or out of an application becomes another owner, the heir.
 *   The heir starts on a copy of the former owner's data. That data is the original, and is kept.
 * - Torn: a copy that was made while a program was using the files, so it may be inconsistent.
 * - Emptied: a copy that had files when it was last marked or left, and has none now.
 * - Dismissed: an old copy that a user has knowingly replaced, so it raises no warning.
 *
 * Only a user's command ends data, with two exceptions that lose nothing: data whose only attempt has failed
 * without leaving a file, and an heir's copy that only jobs have had, and that is unchanged when the owner of
 * the original returns. A service's copy stays even then, because a user who goes on to delete the original
 * relies on that copy. If the right copy is in doubt, the task waits until a user chooses.
 *
 * data_changes.c applies the commands, data_heirs.c finds heirs, and data_doubts.c handles restored clusters.
 * On the leader, scheduler/data_places.c compares the reported copies with this table, and
 * scheduler/data_requests.c sends the requests to drones. drone/copies.h describes the marks on disk. */
#include <assert.h>

#include "hive/memory.h"
#include "state/data_rows.h"

/* The log of a restored cluster begins above this index (store/restore.c), and no other log gets that long.
 * Unlike a flag, this test also works for backups of older formats. */
#define RESTORED_INDEX UINT64_C(1000000000000)

struct data_row {
    RB_ENTRY(data_row) by_owner, by_place;
    /* The link in the list `deleting`, used only while the data is being deleted. */
    LIST_ENTRY(data_row) link;
    /* The number of the last dump that has this row or does not need it; see struct dump. */
    uint64_t dump;
    struct fsm_data data;
};

RB_HEAD(data_tree, data_row);
RB_HEAD(place_tree, data_row);

struct data {
    struct data_tree rows;
    /* The rows by store and directory. Rows that were given up come first, as they have no store. */
    struct place_tree places;
    LIST_HEAD(, data_row) deleting;
    size_t count;
    /* The next row that the running dump writes. */
    struct data_row *dump_next;
};

static int owner_compare(const struct fsm_data_owner *a, const struct fsm_data_owner *b)
{
    int order = strcmp(a->name, b->name);
    return order ? order : strcmp(a->application, b->application);
}

static int row_compare(const struct data_row *a, const struct data_row *b)
{
    return owner_compare(&a->data.owner, &b->data.owner);
}

static int row_compare_place(const struct data_row *a, const struct data_row *b)
{
    int order = strcmp(a->data.store, b->data.store);
    if (!order)
        order = strcmp(a->data.directory, b->data.directory);
    return order ? order : row_compare(a, b);
}

TABLE_TREE(data_tree, data_row, by_owner, row_compare)
TABLE_TREE(place_tree, data_row, by_place, row_compare_place)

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
    RB_REMOVE(place_tree, &table->places, row);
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

/* Returns the first row whose owner is equal to `owner` or sorts after it, or NULL if there is none. */
static struct data_row *row_from(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    struct data_row key;
    key.data.owner = *owner;
    return RB_NFIND(data_tree, &fsm->data->rows, &key);
}

static struct data_row *row_find(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    struct data_row *row = row_from(fsm, owner);
    return row && owner_compare(&row->data.owner, owner) == 0 ? row : NULL;
}

static bool is_given_up(const struct data_row *row)
{
    return row && row->data.phase == FSM_DATA_IS_GIVEN_UP;
}

/* Appends the row to `out` as a dump of the given state format stores it. */
static void row_encode(const struct data_row *row, unsigned format, struct hive_buffer *out)
{
    const struct fsm_data *data = &row->data;
    size_t at = dump_row_begin(out, &data_table);
    bytes_put_number(out, data->task, 8);
    bytes_put_number(out, data->is_deleting, 1);
    bytes_put_string(out, fsm_bytes_of(data->owner.name));
    bytes_put_string(out, fsm_bytes_of(data->directory));
    bytes_put_string(out, fsm_bytes_of(data->store));
    bytes_put_string(out, fsm_bytes_of(data->drone));
    bytes_put_string(out, fsm_bytes_of(data->drone_name));
    if (format >= 5) {
        bytes_put_number(out, data->phase, 1);
        bytes_put_number(out, data->generation, 8);
        bytes_put_number(out, data->issued, 8);
        bytes_put_number(out, data->created_index, 8);
        bytes_put_number(out, (uint64_t)data->held_until_ms, 8);
        bytes_put_string(out, fsm_bytes_of(data->owner.application));
    }
    if (format >= 7) {
        bytes_put_number(out, data->inherited_index, 8);
        bytes_put_number(out, data->bequeathed_index, 8);
        bytes_put_number(out, data->replaced_below, 8);
        bytes_put_number(out, data->unseen_below, 8);
    }
    dump_row_end(out, at);
}

/* ---- changes ---- */

void data_remove(struct fsm *fsm, const struct fsm_data_owner *owner)
{
    struct data_row *row = row_find(fsm, owner);
    if (!row)
        return;
    if (dump_lacks(&fsm->dump, &data_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
    row_remove(fsm->data, row);
}

/* Removes one row that was given up, and returns false if there is none. The removal is safe: if copies of
 * that data appear later, they make their owner wait. */
static bool remove_given_up(struct fsm *fsm)
{
    const struct data_row *row = RB_MIN(place_tree, &fsm->data->places);
    if (!is_given_up(row))
        return false;
    data_remove(fsm, &row->data.owner);
    return true;
}

void data_on_restored(struct fsm *fsm)
{
    while (remove_given_up(fsm))
        continue;
    data_await_drones(fsm);
}

bool data_has_room(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    return fsm->data->count < FSM_DATA_MOST || row_find(fsm, owner) ||
           is_given_up(RB_MIN(place_tree, &fsm->data->places));
}

void data_put(struct fsm *fsm, const struct fsm_data *data)
{
    struct data *table = fsm->data;
    data_remove(fsm, &data->owner);
    if (table->count == FSM_DATA_MOST)
        remove_given_up(fsm);
    assert(table->count < FSM_DATA_MOST && data->generation <= data->issued);
    struct data_row *row = hive_calloc(1, sizeof *row);
    row->dump = fsm->dump.number;
    row->data = *data;
    RB_INSERT(data_tree, &table->rows, row);
    RB_INSERT(place_tree, &table->places, row);
    if (data->is_deleting)
        LIST_INSERT_HEAD(&table->deleting, row, link);
    table->count++;
}

void data_on_drone_moved(struct fsm *fsm, const struct fsm_drone *former, const char *drone)
{
    struct fsm_data data;
    for (const struct fsm_data *old = fsm_data_after(fsm, NULL); old;
         old = fsm_data_after(fsm, &data.owner)) {
        data = *old;
        if (strcmp(data.drone, former->address) != 0 || strcmp(data.drone_name, former->name) != 0)
            continue;
        snprintf(data.drone, sizeof data.drone, "%s", drone);
        data_put(fsm, &data);
    }
}

/* ---- reading ---- */

const struct fsm_data *fsm_data_find(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    const struct data_row *row = row_find(fsm, owner);
    return row && !is_given_up(row) ? &row->data : NULL;
}

bool fsm_data_was_given_up(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    return is_given_up(row_find(fsm, owner));
}

bool fsm_is_restored(const struct fsm *fsm)
{
    return fsm->log_hash.index >= RESTORED_INDEX;
}

const struct fsm_data *data_row_of(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    const struct data_row *row = row_find(fsm, owner);
    return row ? &row->data : NULL;
}

const struct fsm_data *data_row_from(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    const struct data_row *row = row_from(fsm, owner);
    return row ? &row->data : NULL;
}

const struct fsm_data *data_row_next(const struct fsm_data *data)
{
    struct data_row *row = (void *)((uintptr_t)data - offsetof(struct data_row, data));
    row = RB_NEXT(data_tree, , row);
    return row ? &row->data : NULL;
}

bool fsm_data_knows_name(const struct fsm *fsm, const char *name)
{
    const struct fsm_data_owner least = fsm_data_owner_parse(fsm_bytes_of(name));
    const struct data_row *row = row_from(fsm, &least);
    return row && strcmp(row->data.owner.name, name) == 0;
}

const struct fsm_data *fsm_data_of(const struct fsm *fsm, const struct fsm_task *task)
{
    if (!task->slot)
        return NULL;
    const struct fsm_data_owner owner = fsm_data_owner_of(task);
    return fsm_data_find(fsm, &owner);
}

const struct fsm_data *fsm_data_after(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    struct data_row *row = owner ? row_from(fsm, owner) : RB_MIN(data_tree, &fsm->data->rows);
    if (row && owner && owner_compare(&row->data.owner, owner) == 0)
        row = RB_NEXT(data_tree, , row);
    while (is_given_up(row))
        row = RB_NEXT(data_tree, , row);
    return row ? &row->data : NULL;
}

const struct fsm_data *fsm_data_at(const struct fsm *fsm, const char *store, const char *directory)
{
    struct data_row key = {.dump = 0};
    snprintf(key.data.store, sizeof key.data.store, "%s", store);
    snprintf(key.data.directory, sizeof key.data.directory, "%s", directory);
    const struct data_row *row = RB_NFIND(place_tree, &fsm->data->places, &key);
    bool is_there = row && strcmp(row->data.store, store) == 0 && strcmp(row->data.directory, directory) == 0;
    return is_there && !is_given_up(row) ? &row->data : NULL;
}

const struct fsm_data *fsm_data_next_deleting(const struct fsm *fsm, const struct fsm_data *data)
{
    const struct data_row *before = data ? row_find(fsm, &data->owner) : NULL;
    const struct data_row *row = before ? LIST_NEXT(before, link) : LIST_FIRST(&fsm->data->deleting);
    return row ? &row->data : NULL;
}

bool fsm_data_is_busy(const struct fsm *fsm, const struct fsm_data *data)
{
    struct fsm_task task;
    return data->is_deleting || (fsm_task_get(fsm, data->task, &task) && fsm_task_is_on_drone(&task));
}

/* Returns true if a hold keeps tasks from being assigned to the data at `time_ms`. A hold that ends
 * implausibly far in the future is ignored, since the clock must have been set back. */
bool fsm_data_is_held(const struct fsm_data *data, int64_t time_ms)
{
    return time_ms < data->held_until_ms && data->held_until_ms - INT64_C(2) * FSM_HOLD_MOST_MS <= time_ms;
}

bool fsm_data_is_home(const struct fsm_data *data, const char *store, const char *address, const char *name)
{
    return strcmp(data->store, store) == 0 &&
           (strcmp(data->drone, address) == 0 || strcmp(data->drone_name, name) == 0);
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
        row_encode(row, fsm->dump.format, out);
}

/* Reads a string of a dump into `text`, which has room for `bytes`. Returns false if the string is too long
 * or not valid text. */
static bool load_text(struct bytes_reader *reader, char *text, size_t bytes)
{
    struct fsm_bytes found;
    return bytes_get_text(reader, 0, bytes - 1, &found) &&
           snprintf(text, bytes, "%.*s", (int)found.size, found.data) >= 0;
}

#define LOAD_TEXT(array) load_text(reader, array, sizeof(array))

/* Reads the fields that format 5 added to a row. Returns false if they are not valid. */
static bool load_format_5(struct bytes_reader *reader, struct fsm_data *data)
{
    data->phase = (enum fsm_data_phase)bytes_get_number(reader, 1);
    data->generation = bytes_get_number(reader, 8);
    data->issued = bytes_get_number(reader, 8);
    data->created_index = bytes_get_number(reader, 8);
    data->held_until_ms = (int64_t)bytes_get_number(reader, 8);
    return LOAD_TEXT(data->owner.application) && data->phase <= FSM_DATA_IS_GIVEN_UP &&
           data->generation <= data->issued && data->issued < INT64_MAX && data->held_until_ms >= 0;
}

/* Reads one row of a dump and adds it to the table. Returns NULL, or a text that says what is wrong. */
static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct fsm_data data = {.task = bytes_get_number(reader, 8)};
    uint64_t is_deleting = bytes_get_number(reader, 1);
    data.is_deleting = is_deleting;
    if (!LOAD_TEXT(data.owner.name) || !LOAD_TEXT(data.directory) || !LOAD_TEXT(data.store) ||
        !LOAD_TEXT(data.drone) || !LOAD_TEXT(data.drone_name))
        return "one of its texts is too long or not valid text";
    if (fsm->format >= 5 && !load_format_5(reader, &data))
        return "its owner, phase or generation is not valid";
    if (fsm->format >= 7) {
        data.inherited_index = bytes_get_number(reader, 8);
        data.bequeathed_index = bytes_get_number(reader, 8);
        data.replaced_below = bytes_get_number(reader, 8);
        data.unseen_below = bytes_get_number(reader, 8);
    }
    bool has_place = *data.directory && *data.store && *data.drone && *data.drone_name;
    if (!*data.owner.name || has_place == (data.phase == FSM_DATA_IS_GIVEN_UP))
        return "it has no name, or its place does not match its phase";
    if ((!data.task && fsm->format < 5) || data.task > fsm->applied_index || is_deleting > 1)
        return "its task or state is out of range";
    if (fsm->data->count >= FSM_DATA_MOST)
        return "there are too many";
    if (row_find(fsm, &data.owner))
        return "it appears twice";
    data_put(fsm, &data);
    return NULL;
}

static const char *load_end(struct fsm *fsm)
{
    (void)fsm; /* The tasks and drones that rows name need not exist any more. */
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct data_row *row;
    RB_FOREACH(row, data_tree, &fsm->data->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, fsm->format, scratch);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    return hash;
}

const struct fsm_table data_table = {
    "data location", count_rows, dump_begin, dump_next, load, load_end, digest,
};
