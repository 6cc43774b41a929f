/* The table of projects and their pieces; see project/project.h for the overview.
 *
 * An upload begins with the index, which adds an empty row for each piece that is missing. A task is accepted
 * only if its project is complete, and a sweep, which frees unneeded projects, spares the projects of tasks.
 * Both are decided here, in the order of the log, so no task can lose its files. */
#include "state/projects.h"

#include <assert.h>

#include "hive/memory.h"
#include "state/tables.h"

enum {
    ROW_BYTES = 192, /* the size that a row counts besides its content */
    /* The bytes after which one sweep stops, since a dump may have to copy them first. */
    SWEEP_BYTES = 4 * 1024 * 1024,
};

_Static_assert(ROW_BYTES + PROJECT_INDEX_ROW_BYTES <= FSM_INDEX_GROWTH * PROJECT_INDEX_ROW_BYTES,
               "see there");

struct row {
    RB_ENTRY(row) by_name;
    /* The number of the last dump that has this row or does not need it; see struct dump. */
    uint64_t dump;
    /* The id of a project and its index, or the hash of a piece and its compressed bytes. */
    struct fsm_bytes name, content;
    /* For a project: the time of the last step of an upload. */
    int64_t uploaded_at_ms;
    /* For a project: the results of the last find_unneeded, which are no part of the replicated state.
     * `ended_at_ms` is the end of its last task that can be restarted, or 0 if there is none. */
    bool is_needed;
    int64_t ended_at_ms;
    /* For a project: the results of the last mark_spare. They are the log index and the time of the newest
     * revision that has the project, and whether a plain rollback would need the project. */
    uint64_t revised_index;
    int64_t revised_at_ms;
    bool is_previous;
    /* For a piece: how often indexes name it, and how often spare ones do (only in
     * fsm_projects_spare_bytes). */
    size_t users, spare_users;
};

RB_HEAD(row_tree, row);

struct projects {
    struct row_tree rows;
    size_t count, unused_pieces;
    uint64_t bytes;
    /* The next row that the running dump writes. */
    struct row *dump_next;
};

static bool is_project(const struct row *row)
{
    return row && row->name.size == PROJECT_ID_DIGITS;
}

/* Orders rows by name, with all projects before all pieces. */
static int row_compare(const struct row *a, const struct row *b)
{
    if (is_project(a) != is_project(b))
        return is_project(a) ? -1 : 1;
    return fsm_bytes_compare(a->name, b->name);
}

TABLE_TREE(row_tree, row, by_name, row_compare)

/* Returns the project after `project`, or the first one if `project` is NULL. Returns NULL after the last. */
static struct row *next_project(const struct fsm *fsm, struct row *project)
{
    struct row *next = project ? RB_NEXT(row_tree, , project) : RB_MIN(row_tree, &fsm->projects->rows);
    return is_project(next) ? next : NULL;
}

static struct row *row_find(const struct fsm *fsm, struct fsm_bytes name)
{
    struct row key = {.name = name};
    return RB_FIND(row_tree, &fsm->projects->rows, &key);
}

static struct row *row_add(struct fsm *fsm, struct fsm_bytes name)
{
    struct projects *table = fsm->projects;
    struct row *row = hive_calloc(1, sizeof *row);
    row->dump = fsm->dump.number;
    fsm_bytes_replace(&row->name, name);
    RB_INSERT(row_tree, &table->rows, row);
    table->count++;
    table->unused_pieces += !is_project(row);
    table->bytes += ROW_BYTES;
    return row;
}

static void row_fill(struct projects *table, struct row *row, struct fsm_bytes content)
{
    assert(!row->content.size);
    fsm_bytes_replace(&row->content, content);
    table->bytes += content.size;
}

static void row_remove(struct projects *table, struct row *row)
{
    if (table->dump_next == row)
        table->dump_next = RB_NEXT(row_tree, , row);
    RB_REMOVE(row_tree, &table->rows, row);
    table->count--;
    table->unused_pieces -= !is_project(row) && !row->users;
    table->bytes -= ROW_BYTES + row->content.size;
    free((char *)row->name.data);
    free((char *)row->content.data);
    free(row);
}

static void row_encode(const struct row *row, struct hive_buffer *out)
{
    size_t at = dump_row_begin(out, &projects_table);
    bytes_put_number(out, (uint64_t)row->uploaded_at_ms, 8);
    bytes_put_string(out, row->name);
    bytes_put_string(out, row->content);
    dump_row_end(out, at);
}

/* Gives a running dump the old version of the row. It must be called before the row changes or is removed. */
static void row_save(struct fsm *fsm, struct row *row)
{
    if (dump_lacks(&fsm->dump, &projects_table, &row->dump))
        row_encode(row, dump_saved(&fsm->dump));
}

struct projects *projects_create(void)
{
    return hive_calloc(1, sizeof(struct projects));
}

void projects_destroy(struct projects *table)
{
    struct row *row, *next;
    RB_FOREACH_SAFE(row, row_tree, &table->rows, next)
        row_remove(table, row);
    free(table);
}

/* ---- reading ---- */

struct fsm_bytes fsm_project_of(struct fsm_bytes spec)
{
    size_t prefix = strlen(FSM_PROJECT_PREFIX);
    if (spec.size < prefix + PROJECT_ID_DIGITS || memcmp(spec.data, FSM_PROJECT_PREFIX, prefix) != 0)
        return fsm_bytes_of("");
    return (struct fsm_bytes){spec.data + prefix, PROJECT_ID_DIGITS};
}

struct fsm_bytes fsm_project_index(const struct fsm *fsm, struct fsm_bytes id)
{
    const struct row *row = row_find(fsm, id);
    return is_project(row) ? row->content : fsm_bytes_of("");
}

struct fsm_bytes fsm_project_piece(const struct fsm *fsm, struct fsm_bytes hash)
{
    assert(hash.size == PROJECT_HASH_BYTES);
    const struct row *row = row_find(fsm, hash);
    return row ? row->content : fsm_bytes_of("");
}

/* Returns the row of the piece that an FSM_PROJECT_PIECE command uploads, or NULL if there is no such row. */
static struct row *piece_of(const struct fsm *fsm, const struct fsm_command *command)
{
    struct fsm_bytes index = fsm_project_index(fsm, command->key);
    if (command->slot >= fsm_index_count(index))
        return NULL;
    return row_find(fsm, fsm_index_hash(index, command->slot));
}

uint64_t fsm_projects_growth(const struct fsm *fsm, const struct fsm_command *command)
{
    if (command->type == FSM_PROJECT_OPEN && !row_find(fsm, command->key))
        return command->value.size + (1 + fsm_index_count(command->value)) * ROW_BYTES;
    return command->type == FSM_PROJECT_PIECE ? command->value.size : 0;
}

uint64_t fsm_projects_bytes(const struct fsm *fsm)
{
    return fsm->projects->bytes;
}

uint64_t fsm_store_bytes(const struct fsm *fsm)
{
    return fsm_kv_bytes(fsm) + fsm_projects_bytes(fsm);
}

/* Returns the description that the command would run: that of the task for a restart, that of the target
 * revision for a rollback, and otherwise the command's own. */
static struct fsm_bytes spec_of(const struct fsm *fsm, const struct fsm_command *command)
{
    struct fsm_task task;
    struct fsm_revisions revisions;
    if (command->type == FSM_TASK_RESTART && fsm_task_get(fsm, command->task, &task))
        return task.spec;
    if (command->type != FSM_SERVICE_ROLLBACK || !fsm_task_get(fsm, command->task, &task) ||
        task.state != FSM_TASK_SERVICE)
        return command->spec;
    fsm_revisions_of(&task, &revisions);
    uint32_t goal = revisions_choose(&task, command->revision);
    for (size_t i = 0; i < revisions.count; i++)
        if (revisions.items[i].number == goal)
            return revisions.items[i].spec;
    return command->spec;
}

bool projects_allow(const struct fsm *fsm, const struct fsm_command *command)
{
    struct fsm_bytes id = fsm_project_of(spec_of(fsm, command));
    if (!id.size || fsm->format < 5)
        return true;
    struct fsm_bytes index = fsm_project_index(fsm, id);
    for (size_t i = 0; i < fsm_index_count(index); i++)
        if (!fsm_project_piece(fsm, fsm_index_hash(index, i)).size)
            return false;
    return index.size > 0;
}

/* ---- uploads ---- */

static void use_piece(struct projects *table, struct row *piece)
{
    if (piece->users++ == 0)
        table->unused_pieces--;
}

/* Sets the upload time of the command's project, which keeps sweeps from freeing the project for a while. */
static void record_upload(struct fsm *fsm, const struct fsm_command *command)
{
    struct row *project = row_find(fsm, command->key);
    row_save(fsm, project);
    project->uploaded_at_ms = command->time_ms;
}

void projects_open(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    (void)index;
    result->created = !row_find(fsm, command->key);
    if (result->created) {
        row_fill(fsm->projects, row_add(fsm, command->key), command->value);
        for (size_t i = 0; i < fsm_index_count(command->value); i++) {
            struct fsm_bytes hash = fsm_index_hash(command->value, i);
            struct row *piece = row_find(fsm, hash);
            use_piece(fsm->projects, piece ? piece : row_add(fsm, hash));
        }
    }
    record_upload(fsm, command);
}

void projects_put_piece(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                        struct fsm_result *result)
{
    struct row *piece = piece_of(fsm, command);
    (void)index;
    if (!piece) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    result->created = !piece->content.size;
    if (result->created) {
        row_save(fsm, piece);
        row_fill(fsm->projects, piece, command->value);
    }
    record_upload(fsm, command);
}

/* ---- sweeps ---- */

struct census {
    const struct fsm *fsm;
    int64_t now_ms;
    uint32_t ttl_ms;
};

/* Returns true if `time_ms` is less than `ttl_ms` away from `now_ms`. Both directions count, or a clock that
 * was set back would keep garbage for as long as it was set back. */
static bool is_recent(int64_t now_ms, int64_t time_ms, uint32_t ttl_ms)
{
    uint64_t age_ms = (uint64_t)now_ms - (uint64_t)time_ms;
    return age_ms < ttl_ms || -age_ms < ttl_ms;
}

static struct row *project_of(const struct fsm *fsm, struct fsm_bytes spec)
{
    struct fsm_bytes id = fsm_project_of(spec);
    return id.size ? row_find(fsm, id) : NULL;
}

/* Marks the project that the description uses, if it has one, as needed. */
static void mark_spec(const struct fsm *fsm, struct fsm_bytes spec)
{
    struct row *project = project_of(fsm, spec);
    if (project)
        project->is_needed = true;
}

/* Records the end of a finished task in its project, and marks the project as needed if the end is recent,
 * since the task can be restarted. Instances of services and runs of schedules cannot, and are ignored. */
static void mark_ended(const struct census *census, const struct fsm_task *task)
{
    struct row *project = project_of(census->fsm, task->spec);
    if (!project || task->service || task->scheduled_by)
        return;
    project->is_needed |= is_recent(census->now_ms, task->finished_at_ms, census->ttl_ms);
    if (task->finished_at_ms > project->ended_at_ms)
        project->ended_at_ms = task->finished_at_ms;
}

/* Marks the projects that a task needs, including those of a service's revisions. Always returns true. */
static bool mark_task(const struct fsm_task *task, void *context)
{
    const struct census *census = context;
    bool is_finished = fsm_task_is_finished(task->state);
    if (is_finished)
        mark_ended(census, task);
    else
        mark_spec(census->fsm, task->spec);
    if (task->is_service && !is_finished) {
        struct fsm_revisions revisions;
        fsm_revisions_of(task, &revisions);
        for (size_t i = 0; i < revisions.count; i++)
            mark_spec(census->fsm, revisions.items[i].spec);
    }
    return true;
}

/* Returns the unneeded project whose tasks ended first, or NULL if all projects are needed. A project is
 * needed for a while after its upload, while an unfinished task has it, and for `ttl_ms` after the end of a
 * task that can be restarted. */
static struct row *find_unneeded(const struct fsm *fsm, int64_t now_ms, uint32_t ttl_ms)
{
    struct census census = {fsm, now_ms, ttl_ms};
    uint32_t upload_ms = ttl_ms < PROJECT_UPLOAD_MS ? ttl_ms : PROJECT_UPLOAD_MS;
    if (!fsm->projects->count)
        return NULL;
    for (struct row *project = NULL; (project = next_project(fsm, project));) {
        project->is_needed = is_recent(now_ms, project->uploaded_at_ms, upload_ms);
        project->ended_at_ms = 0;
    }
    fsm_task_each(fsm, 0, mark_task, &census);
    struct row *oldest = NULL;
    for (struct row *project = NULL; (project = next_project(fsm, project));)
        if (!project->is_needed && (!oldest || project->ended_at_ms < oldest->ended_at_ms))
            oldest = project;
    return oldest;
}

bool fsm_projects_have_garbage(const struct fsm *fsm, int64_t stamp_ms, uint32_t ttl_ms)
{
    return fsm->projects->unused_pieces || find_unneeded(fsm, stamp_ms, ttl_ms);
}

/* Marks the project of an unfinished task as needed. For a service, also marks the project of its last good
 * revision, and records in each project the newest revision that has it. Always returns true. */
static bool mark_revisions(const struct fsm_task *task, void *context)
{
    const struct census *census = context;
    struct fsm_revisions revisions;
    if (fsm_task_is_finished(task->state))
        return true;
    mark_spec(census->fsm, task->spec);
    if (!task->is_service)
        return true;
    fsm_revisions_of(task, &revisions);
    uint32_t previous = revisions_choose(task, 0);
    for (const struct fsm_revision *at = revisions.items; at < revisions.items + revisions.count; at++) {
        struct row *project = project_of(census->fsm, at->spec);
        if (!project)
            continue;
        project->is_needed |= at->number == task->good_revision;
        project->is_previous |= at->number == previous;
        if (at->changed_index > project->revised_index) {
            project->revised_index = at->changed_index;
            project->revised_at_ms = at->created_at_ms;
        }
    }
    return true;
}

/* Sets `is_needed` for all projects except those that only spare revisions use; see
 * PROJECT_SWEEP_REVISION. */
static void mark_spare(const struct fsm *fsm, int64_t now_ms)
{
    for (struct row *project = NULL; (project = next_project(fsm, project));) {
        project->is_needed = project->is_previous = false;
        project->revised_index = 0;
    }
    fsm_task_each(fsm, 0, mark_revisions, &(struct census){.fsm = fsm});
    for (struct row *project = NULL; (project = next_project(fsm, project));) {
        bool is_sent_again = project->uploaded_at_ms > project->revised_at_ms &&
                             is_recent(now_ms, project->uploaded_at_ms, PROJECT_UPLOAD_MS);
        project->is_needed |= fsm->format < 6 || !project->revised_index || is_sent_again;
    }
}

/* Returns the project of the oldest spare revision, or NULL. Projects that a plain rollback needs come
 * last. */
static struct row *find_oldest_spare(const struct fsm *fsm, int64_t now_ms)
{
    struct row *oldest = NULL;
    mark_spare(fsm, now_ms);
    for (struct row *project = NULL; (project = next_project(fsm, project));) {
        if (project->is_needed)
            continue;
        if (!oldest || project->is_previous < oldest->is_previous ||
            (project->is_previous == oldest->is_previous && project->revised_index < oldest->revised_index))
            oldest = project;
    }
    return oldest;
}

uint64_t fsm_projects_spare_bytes(const struct fsm *fsm, int64_t stamp_ms, bool counts_rollbacks)
{
    uint64_t bytes = 0;
    struct row *row;
    mark_spare(fsm, stamp_ms);
    RB_FOREACH(row, row_tree, &fsm->projects->rows) { /* projects come first */
        bool is_spare = is_project(row) ? !row->is_needed && (counts_rollbacks || !row->is_previous)
                                        : row->users && row->spare_users == row->users;
        for (size_t i = 0; is_spare && is_project(row) && i < fsm_index_count(row->content); i++)
            row_find(fsm, fsm_index_hash(row->content, i))->spare_users++;
        bytes += is_spare ? ROW_BYTES + row->content.size : 0;
        row->spare_users = 0;
    }
    return bytes;
}

/* Removes a project's row and releases its pieces. The rows of the pieces remain until they are swept. */
static void remove_project(struct fsm *fsm, struct row *project)
{
    for (size_t i = 0; i < fsm_index_count(project->content); i++) {
        struct row *piece = row_find(fsm, fsm_index_hash(project->content, i));
        assert(piece && piece->users);
        if (--piece->users == 0)
            fsm->projects->unused_pieces++;
    }
    row_save(fsm, project);
    row_remove(fsm->projects, project);
}

void projects_sweep(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                    struct fsm_result *result)
{
    struct projects *table = fsm->projects;
    struct row *row = NULL, *next;
    if (!table->unused_pieces && fsm->format >= 6 && command->ttl_ms == PROJECT_SWEEP_REVISION)
        row = find_oldest_spare(fsm, command->time_ms);
    else if (!table->unused_pieces)
        row = find_unneeded(fsm, command->time_ms, command->ttl_ms);
    uint64_t before = table->bytes;
    (void)index;
    if (row)
        remove_project(fsm, row);
    RB_FOREACH_SAFE(row, row_tree, &table->rows, next) {
        if (!table->unused_pieces || before - table->bytes >= SWEEP_BYTES)
            break;
        if (is_project(row) || row->users)
            continue;
        row_save(fsm, row);
        row_remove(table, row);
    }
    result->read_bytes = before - table->bytes;
    result->status = result->read_bytes ? FSM_OK : FSM_NOT_FOUND;
}

/* ---- dumps ---- */

static size_t count_rows(const struct fsm *fsm)
{
    return fsm->projects->count;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->projects->dump_next = RB_MIN(row_tree, &fsm->projects->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct row *row = fsm->projects->dump_next;
    fsm->projects->dump_next = RB_NEXT(row_tree, , row);
    if (dump_lacks(&fsm->dump, &projects_table, &row->dump))
        row_encode(row, out);
}

/* Reads one row of a dump and adds it to the table. Returns NULL, or a text that says what is wrong. */
static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct fsm_bytes name, content;
    int64_t uploaded_at_ms = (int64_t)bytes_get_number(reader, 8);
    if (!bytes_get_string(reader, PROJECT_HASH_BYTES, PROJECT_ID_DIGITS, &name) ||
        (name.size != PROJECT_HASH_BYTES && name.size != PROJECT_ID_DIGITS))
        return "its name is no hash";
    size_t most = name.size == PROJECT_ID_DIGITS ? PROJECT_INDEX_BYTES : PROJECT_PACKED_BYTES;
    if (!bytes_get_string(reader, 0, most, &content))
        return "it is too large or cut short";
    if (row_find(fsm, name))
        return "it appears twice";
    struct row *row = row_add(fsm, name);
    row->uploaded_at_ms = uploaded_at_ms;
    row_fill(fsm->projects, row, content);
    return NULL;
}

/* Counts the users of each piece after a dump is loaded. Returns NULL, or a text that says what is wrong. */
static const char *load_end(struct fsm *fsm)
{
    for (struct row *project = NULL; (project = next_project(fsm, project));)
        for (size_t i = 0; i < fsm_index_count(project->content); i++) {
            struct row *piece = row_find(fsm, fsm_index_hash(project->content, i));
            if (!piece)
                return "an index names a piece that has no row";
            use_piece(fsm->projects, piece);
        }
    return NULL;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct row *row;
    RB_FOREACH(row, row_tree, &fsm->projects->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, scratch);
        hash = bytes_hash_number(bytes_hash(hash, scratch->data, scratch->size), row->users);
    }
    return hash;
}

const struct fsm_table projects_table = {
    "project piece", count_rows, dump_begin, dump_next, load, load_end, digest,
};
