/* Finds the original that an heir gets a copy of, and the heir of an original; see data.c for the terms. Data
 * is copied between an application and no application, but never between two applications. */
#include "state/data_rows.h"
#include "state/task_rows.h"

/* Returns true if the application that owns the data is unknown; see FSM_UNKNOWN_APPLICATION. */
static bool is_unknown(const struct fsm_data *data)
{
    return strcmp(data->owner.application, FSM_UNKNOWN_APPLICATION) == 0;
}

/* Returns the next unfinished service or schedule after `row` that could own data called `name`, such as a
 * service "db" for "db.1". Starts with the first one if `row` is NULL, and returns NULL after the last
 * one. */
static struct task_row *next_claimant(const struct fsm *fsm, const char *name, struct task_row *row)
{
    char service[FSM_DATA_NAME_BYTES];
    int bytes = (int)strlen(name);
    while (bytes && name[--bytes] != '.')
        continue;
    snprintf(service, sizeof service, "%.*s", bytes, name);
    return task_row_next_named(fsm->tasks, service, row);
}

bool fsm_data_is_kept(const struct fsm *fsm, const struct fsm_data *data)
{
    for (struct task_row *row = NULL; (row = next_claimant(fsm, data->owner.name, row));)
        if (!row->task.is_stopping && strcmp(row->task.application, data->owner.application) == 0)
            return true;
    return false;
}

/* Returns true if a service or schedule of another application than the heir's also waits for its first data
 * of the heir's name. */
static bool has_rival(const struct fsm *fsm, const struct fsm_data_owner *heir)
{
    struct fsm_data_owner rival = *heir;
    for (struct task_row *row = NULL; (row = next_claimant(fsm, heir->name, row));) {
        snprintf(rival.application, sizeof rival.application, "%s", row->task.application);
        if (strcmp(rival.application, heir->application) != 0 && description_has_data(row->task.spec) &&
            !data_row_of(fsm, &rival))
            return true;
    }
    return false;
}

/* Returns true if `given_up`, the data that an owner has given up, was the original of `data`. The row no
 * longer records that, but the tasks show it: `data` came from another owner, and a service has run on it
 * since the last task of the owner of `given_up`. A job does not count, since a user who saves the rows with
 * a job and then deletes the data wants to start empty. */
static bool was_its_original(const struct fsm *fsm, const struct fsm_data *data,
                             const struct fsm_data *given_up)
{
    bool began_empty = !data->inherited_index && data->created_index;
    struct task_row *row = task_row_find(fsm->tasks, data->task);
    if (began_empty || !row || !row->task.service)
        return false;
    for (; row && row->task.number < given_up->created_index; row = RB_NEXT(task_tree, , row)) {
        if (!row->task.slot)
            continue;
        const struct fsm_data_owner owner = fsm_data_owner_of(&row->task);
        if (data_row_of(fsm, &owner) == given_up)
            return false;
    }
    return true;
}

/* Returns true if an owner that has deleted or abandoned its own data is to start empty, instead of on a copy
 * of `data`, which another owner has under the same name. That is so if `data` was last assigned or adopted
 * before the owner gave up its own, unless the owner gave up only the original of `data`. `given_up` is the
 * owner's row, or NULL if it never had data. A row from before format 6 does not record when it was given up,
 * so the result is then true if any task has had `data`. */
static bool is_declined(const struct fsm *fsm, const struct fsm_data *data, const struct fsm_data *given_up)
{
    if (!given_up)
        return false;
    if (!given_up->created_index)
        return data->task != 0;
    return data->issued < given_up->created_index && !was_its_original(fsm, data, given_up);
}

/* Returns the first row with the name of `owner`, whatever its application is, or the next such row after
 * `row`. Returns NULL after the last one. */
static const struct fsm_data *next_namesake(const struct fsm *fsm, const struct fsm_data_owner *owner,
                                            const struct fsm_data *row)
{
    const struct fsm_data_owner least = fsm_data_owner_parse(fsm_bytes_of(owner->name));
    row = row ? data_row_next(row) : data_row_from(fsm, &least);
    return row && strcmp(row->owner.name, least.name) == 0 ? row : NULL;
}

const struct fsm_data *data_recorded_heir(const struct fsm *fsm, const struct fsm_data *data)
{
    const struct fsm_data *row = NULL;
    while (data->bequeathed_index && (row = next_namesake(fsm, &data->owner, row)))
        if (row->inherited_index == data->bequeathed_index)
            return row;
    return NULL;
}

/* Returns true if the owner of `row` may have taken over the copy that was made of `original`: the row did
 * not exist yet when the copy was made, and has adopted files since. */
static bool may_have_taken_copy(const struct fsm_data *row, const struct fsm_data *original)
{
    bool existed_before = row->created_index && row->created_index < original->bequeathed_index;
    return row != original && !existed_before && row->replaced_below > original->bequeathed_index;
}

/* Returns true if `row` began as a copy of `original`, and only jobs have used the original since. A job can
 * run beside the heir without a question, so it is no decision for the original, as an adoption is. */
static bool was_copied_before_job(const struct fsm *fsm, const struct fsm_data *row,
                                  const struct fsm_data *original)
{
    struct task_row *user = task_row_find(fsm->tasks, original->task);
    if (!user || row == original || row->inherited_index <= original->replaced_below ||
        row->created_index != original->created_index)
        return false;
    for (; user && user->task.number > row->inherited_index; user = RB_PREV(task_tree, , user))
        if ((user->task.service || user->task.scheduled_by) && fsm_data_of(fsm, &user->task) == original)
            return false;
    return original->task > row->inherited_index;
}

const struct fsm_data *fsm_data_heir(const struct fsm *fsm, const struct fsm_data *data)
{
    const struct fsm_data *heir = data_recorded_heir(fsm, data), *row = NULL;
    while (!heir && (row = next_namesake(fsm, &data->owner, row)))
        if (data->bequeathed_index ? may_have_taken_copy(row, data) : was_copied_before_job(fsm, row, data))
            heir = row;
    return heir;
}

/* Returns the newest task of the owner of `heir` that is older than its copy, or NULL if that task is
 * forgotten. The copy was made for this task, or for one that waited beside it. */
static const struct fsm_task *find_first_user(const struct fsm *fsm, const struct fsm_data *heir)
{
    struct task_row *row;
    RB_FOREACH_REVERSE(row, task_tree, &fsm->tasks->rows)
    if (row->task.number < heir->inherited_index && fsm_data_of(fsm, &row->task) == heir)
        return &row->task;
    return NULL;
}

bool fsm_data_is_copy_of_jobs(const struct fsm *fsm, const struct fsm_data *heir)
{
    const struct fsm_task *first = find_first_user(fsm, heir);
    struct task_row *row;
    if (!first)
        return false;
    RB_FOREACH(row, task_tree, &fsm->tasks->rows) {
        const struct fsm_task *task = &row->task;
        bool ended_before = task->number < first->number && fsm_task_is_finished(task->state) &&
                            task->finished_at_ms < first->submitted_at_ms;
        if ((task->service || task->scheduled_by) && !ended_before && fsm_data_of(fsm, task) == heir)
            return false;
    }
    return true;
}

struct fsm_inheritance fsm_data_inheritance(const struct fsm *fsm, const struct fsm_data_owner *heir)
{
    struct fsm_inheritance found = {.is_ambiguous = fsm->format < 7};
    const struct fsm_data *own = data_row_of(fsm, heir);
    if (own && own->phase != FSM_DATA_IS_GIVEN_UP)
        return found;
    for (const struct fsm_data *data = NULL; (data = next_namesake(fsm, heir, data));) {
        bool is_between_applications = *heir->application && *data->owner.application;
        if (data->phase == FSM_DATA_IS_GIVEN_UP || fsm_data_heir(fsm, data)) {
            /* The data may have come from that application. */
            found.is_ambiguous |= is_between_applications && !own;
        } else if ((!is_between_applications || is_unknown(data)) && !data->is_deleting &&
                   !is_declined(fsm, data, own) && !fsm_data_is_kept(fsm, data)) {
            found.is_ambiguous |= found.data || is_between_applications || has_rival(fsm, heir);
            found.data = data;
        }
    }
    return found;
}
