/* Resolves and prints the names of tasks and data. A name belongs to its application, as in "shop/web" for a
 * task and "shop/db.1" for data. The name alone is enough while it is unique. */
#include <assert.h>
#include <inttypes.h>

#include "state/data_rows.h"
#include "state/task_rows.h"

/* ---- tasks ---- */

struct task_row *task_row_next_named(struct tasks *tasks, const char *name, struct task_row *row)
{
    struct task_row *next = row ? RB_NEXT(name_tree, , row)
                                : RB_NFIND(name_tree, &tasks->names, &(struct task_row){.task.name = name});
    return next && strcmp(next->task.name, name) == 0 ? next : NULL;
}

bool names_is_taken(const struct fsm *fsm, struct fsm_bytes application, struct fsm_bytes name)
{
    char text[HIVE_NAME_BYTES];
    COPY_BYTES(text, name);
    for (struct task_row *row = NULL; (row = task_row_next_named(fsm->tasks, text, row));)
        if (!application.size || !*row->task.application ||
            fsm_bytes_compare(fsm_bytes_of(row->task.application), application) == 0)
            return true;
    return false;
}

void names_upgrade(struct fsm *fsm)
{
    struct task_row *row;
    RB_FOREACH(row, task_tree, &fsm->tasks->rows) {
        struct fsm_task *task = &row->task;
        const struct task_row *parent =
            task_row_find(fsm->tasks, task->service ? task->service : task->scheduled_by);
        /* A dump of format 4 lacks this field, so the row need not be saved. */
        fsm_text_replace(&task->application, parent ? fsm_bytes_of(parent->task.application)
                                                    : description_application(task->spec));
    }
}

bool fsm_name_matches(const char *word, const char *application, const char *name)
{
    size_t bytes = strlen(application);
    if (strncmp(word, application, bytes) == 0 && word[bytes] == '/')
        word += bytes + 1;
    return strcmp(word, name) == 0;
}

void fsm_task_label(const struct fsm *fsm, const struct fsm_task *task, char label[FSM_FULL_NAME_BYTES])
{
    bool is_shared = false;
    struct task_row *row = NULL;
    while (*task->application && *task->name && !is_shared &&
           (row = task_row_next_named(fsm->tasks, task->name, row)))
        is_shared = strcmp(row->task.application, task->application) != 0;
    snprintf(label, FSM_FULL_NAME_BYTES, "%s%s%s", is_shared ? task->application : "", is_shared ? "/" : "",
             task->name);
}

/* ---- data ---- */

struct fsm_data_owner fsm_data_owner_of(const struct fsm_task *task)
{
    struct fsm_data_owner owner;
    assert(task->slot);
    snprintf(owner.application, sizeof owner.application, "%s", task->application);
    snprintf(owner.name, sizeof owner.name, "%s.%" PRIu32, task->name, task->slot);
    return owner;
}

struct fsm_data_owner fsm_data_owner_parse(struct fsm_bytes word)
{
    struct fsm_data_owner owner = {.application = ""};
    const char *slash = memchr(word.data, '/', word.size);
    if (slash) {
        struct fsm_bytes application = {word.data, (size_t)(slash - word.data)};
        COPY_BYTES(owner.application, application);
        word = (struct fsm_bytes){slash + 1, word.size - application.size - 1};
    }
    COPY_BYTES(owner.name, word);
    return owner;
}

typedef const struct fsm_data *heir_finder(const struct fsm *fsm, const struct fsm_data *data);

/* The search for the owners that a user's word can mean. `count` is 0, 1, or 2 for more. */
struct meanings {
    const char *word;
    /* The function that finds heirs. Data that has an heir is meant only by its full name. */
    heir_finder *find_heir;
    struct fsm_data_owner first;
    unsigned count;
};

/* Counts `owner` among the meanings if the searched word matches it. */
static void consider(struct meanings *meanings, const struct fsm_data_owner *owner)
{
    if (!fsm_name_matches(meanings->word, owner->application, owner->name))
        return;
    if (!meanings->count)
        meanings->first = *owner;
    if (meanings->count < 2)
        meanings->count = strcmp(owner->application, meanings->first.application) == 0 ? 1 : 2;
}

/* Counts the owners of existing data that the searched word matches, except originals that have an heir. */
static void consider_rows(const struct fsm *fsm, struct meanings *meanings)
{
    struct fsm_data_owner least = fsm_data_owner_parse(fsm_bytes_of(meanings->word));
    least.application[0] = '\0';
    const struct fsm_data *data = fsm_data_find(fsm, &least);
    if (!data)
        data = fsm_data_after(fsm, &least);
    for (; data && meanings->count < 2 && strcmp(data->owner.name, least.name) == 0;
         data = fsm_data_after(fsm, &data->owner))
        if (!meanings->find_heir(fsm, data))
            consider(meanings, &data->owner);
}

/* Sets `owner` to the owner of data that `word` means, and returns the number of candidates: 0, 1, or 2 for
 * more. `find_heir` decides which data has an heir, and so is meant only by its full name. */
static unsigned resolve(const struct fsm *fsm, struct fsm_bytes word, heir_finder *find_heir,
                        struct fsm_data_owner *owner)
{
    char text[FSM_FULL_NAME_BYTES];
    const struct task_row *row;
    COPY_BYTES(text, word);
    *owner = fsm_data_owner_parse(word);
    bool is_full = strchr(text, '/'), exists = fsm_data_find(fsm, owner);
    if (fsm->format < 5)
        return exists && !is_full;
    if (exists && is_full)
        return 1;
    struct meanings meanings = {.word = text, .find_heir = find_heir, .first = *owner};
    consider_rows(fsm, &meanings);
    TAILQ_FOREACH(row, &fsm->tasks->unfinished, link) {
        if (!row->task.slot)
            continue;
        const struct fsm_data_owner wanted = fsm_data_owner_of(&row->task);
        consider(&meanings, &wanted);
    }
    *owner = meanings.first;
    return meanings.count;
}

unsigned fsm_data_resolve(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner)
{
    return resolve(fsm, word, fsm_data_heir, owner);
}

unsigned data_resolve_in_command(const struct fsm *fsm, struct fsm_bytes word, struct fsm_data_owner *owner)
{
    return resolve(fsm, word, data_recorded_heir, owner);
}

void fsm_data_key(const struct fsm *fsm, const struct fsm_data_owner *owner, char key[FSM_FULL_NAME_BYTES])
{
    snprintf(key, FSM_FULL_NAME_BYTES, "%s%s%s", owner->application, fsm->format >= 5 ? "/" : "",
             owner->name);
}

void fsm_data_label(const struct fsm *fsm, const struct fsm_data_owner *owner,
                    char label[FSM_FULL_NAME_BYTES])
{
    struct meanings meanings = {
        .word = owner->name, .find_heir = data_recorded_heir, .first = *owner, .count = 1};
    consider_rows(fsm, &meanings);
    if (meanings.count > 1)
        fsm_data_key(fsm, owner, label);
    else
        snprintf(label, FSM_FULL_NAME_BYTES, "%s", owner->name);
}
