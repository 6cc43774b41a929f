/* Applies the commands that change the table of data; see data.c for the overview and the terms. Data begins
 * with the first assignment for its owner, or with an adoption. */
#include <inttypes.h>

#include "state/data_rows.h"
#include "state/task_rows.h"

/* The limit for generations that copies report. Drones accept 15 digits, so a higher claim is ignored, or no
 * number would be left to issue. */
#define GENERATION_END UINT64_C(999000000000000)

/* Sets `data->issued` to the next generation. That is the command's log index, raised if necessary above the
 * last generation that was issued, and above `seen`, the highest generation of any copy. Copies from other
 * clusters can be ahead of the log. A `seen` of GENERATION_END or more is ignored. */
static void issue(struct fsm_data *data, uint64_t index, uint64_t seen)
{
    if (seen > data->issued && seen < GENERATION_END)
        data->issued = seen;
    data->issued = index > data->issued ? index : data->issued + 1;
}

/* Sets the drone and the store of `data` to those in the command. Returns false if that drone is not
 * registered. */
static bool set_place(const struct fsm *fsm, struct fsm_data *data, const struct fsm_command *command)
{
    struct fsm_drone drone;
    COPY_BYTES(data->drone, command->drone);
    COPY_BYTES(data->store, command->store);
    if (!fsm_drone_get(fsm, data->drone, &drone))
        return false;
    snprintf(data->drone_name, sizeof data->drone_name, "%s", drone.name);
    return true;
}

/* ---- assignments ---- */

enum fsm_status data_check(const struct fsm *fsm, const struct fsm_task *task,
                           const struct fsm_command *command)
{
    struct fsm_data next = {.owner = fsm_data_owner_of(task)};
    const struct fsm_data *data = fsm_data_of(fsm, task);
    if (!command->store.size)
        return FSM_CONFLICT;
    if (!data)
        return data_has_room(fsm, &next.owner) ? FSM_OK : FSM_FULL;
    set_place(fsm, &next, command);
    bool has_no_files = fsm->format >= 7 && data->phase == FSM_DATA_IS_NEW;
    if ((strcmp(data->store, next.store) != 0 && !has_no_files) || fsm_data_is_busy(fsm, data))
        return FSM_CONFLICT;
    if (fsm->format < 5)
        return FSM_OK;
    bool is_checked = command->type == FSM_DATA_START || data->phase == FSM_DATA_IS_UNMARKED;
    bool is_identified = data->phase == FSM_DATA_IS_MARKED || data->phase == FSM_DATA_IS_NEW ||
                         fsm_data_is_home(data, next.store, next.drone, next.drone_name);
    return is_checked && is_identified && !fsm_data_is_held(data, command->time_ms) ? FSM_OK : FSM_CONFLICT;
}

/* Returns the first record of data for the owner of `task`, with a unique directory name but no drone yet. */
static struct fsm_data new_data(const struct fsm *fsm, uint64_t index, const struct fsm_task *task,
                                const struct fsm_command *command)
{
    const struct fsm_data_owner owner = fsm_data_owner_of(task);
    struct fsm_data data = {.owner = owner};
    if (fsm->format < 5) {
        snprintf(data.directory, sizeof data.directory, "%s-%" PRIu64, owner.name, task->number);
        return data;
    }
    /* The drone may have directories from another cluster, which has used the same indexes. */
    snprintf(data.directory, sizeof data.directory, "%s-%010" PRIx64, owner.name,
             bytes_hash_number(fsm->log_hash.hash, index) >> 24);
    data.phase = command->type == FSM_DATA_START ? FSM_DATA_IS_NEW : FSM_DATA_IS_UNMARKED;
    data.created_index = index;
    return data;
}

void data_bind(struct fsm *fsm, uint64_t index, const struct fsm_task *task,
               const struct fsm_command *command)
{
    const struct fsm_data *old = fsm_data_of(fsm, task);
    struct fsm_data data = old ? *old : new_data(fsm, index, task, command);
    data.task = task->number;
    data.bequeathed_index = 0;
    set_place(fsm, &data, command);
    if (fsm->format >= 5)
        issue(&data, index, command->generation);
    data_put(fsm, &data);
}

/* Copies the row that the command's key names to `data`. If the key names no row or is ambiguous, sets the
 * result to FSM_NOT_FOUND and returns false. */
static bool get_named(const struct fsm *fsm, const struct fsm_command *command, struct fsm_data *data,
                      struct fsm_result *result)
{
    *data = (struct fsm_data){0};
    unsigned owners = data_resolve_in_command(fsm, command->key, &data->owner);
    const struct fsm_data *found = owners == 1 ? fsm_data_find(fsm, &data->owner) : NULL;
    if (found) {
        *data = *found;
        return true;
    }
    result->status = FSM_NOT_FOUND;
    result->owners = owners;
    return false;
}

void data_marked(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    struct fsm_data data;
    (void)index;
    if (!get_named(fsm, command, &data, result))
        return;
    if (command->generation != data.issued) {
        result->status = FSM_CONFLICT;
        return;
    }
    data.phase = FSM_DATA_IS_MARKED;
    data.generation = data.issued;
    data_put(fsm, &data);
}

/* ---- deleting and abandoning ---- */

/* Returns the number of the newest unfinished task that uses or waits for the owner's data, or 0. */
static uint64_t find_user(const struct fsm *fsm, const struct fsm_data_owner *owner)
{
    const struct fsm_data *data = fsm_data_find(fsm, owner);
    const struct task_row *row;
    TAILQ_FOREACH_REVERSE(row, &fsm->tasks->unfinished, task_list, link)
        if (data && fsm_data_of(fsm, &row->task) == data)
            return row->task.number;
    return 0;
}

/* Returns the task that was last assigned to the data if that task is still on a drone, or else NULL. */
static struct task_row *find_program(const struct fsm *fsm, const struct fsm_data *data)
{
    struct task_row *row = task_row_find(fsm->tasks, data->task);
    return row && fsm_task_is_on_drone(&row->task) ? row : NULL;
}

bool fsm_data_is_in_use(const struct fsm *fsm, const struct fsm_data *data)
{
    struct fsm_task task, service;
    return find_user(fsm, &data->owner) ||
           (fsm_task_get(fsm, data->task, &task) && fsm_task_get(fsm, task.service, &service) &&
            service.state == FSM_TASK_SERVICE && service.instances < service.replicas &&
            task.slot <= service.replicas);
}

/* Records that the owner has no data any more. Formats before 5 cannot record that, and remove the row. */
static void give_up(struct fsm *fsm, const struct fsm_data_owner *owner)
{
    if (fsm->format >= 5)
        data_put(fsm, &(struct fsm_data){.owner = *owner,
                                         .phase = FSM_DATA_IS_GIVEN_UP,
                                         .created_index = fsm->format >= 6 ? fsm->applied_index : 0});
    else
        data_remove(fsm, owner);
}

void data_delete(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    struct fsm_data data;
    (void)index;
    if (!get_named(fsm, command, &data, result) || data.is_deleting)
        return;
    if (fsm_data_is_in_use(fsm, &data) || (fsm->format >= 5 && fsm_data_is_held(&data, command->time_ms))) {
        result->status = FSM_CONFLICT;
        return;
    }
    data.is_deleting = true;
    data_put(fsm, &data);
}

/* Applies FSM_DATA_UNUSED: starts the deletion of data whose only attempt has failed before it was ready and
 * has left no file. The next attempt then begins new data on any drone. */
void data_unused(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    const struct task_row *row = task_row_find(fsm->tasks, command->task);
    const struct fsm_data *found = row ? fsm_data_of(fsm, &row->task) : NULL;
    (void)index;
    bool is_first_attempt = found && found->issued == found->created_index && found->task == command->task &&
                            row->task.attempt == command->attempt;
    if (!is_first_attempt || row->task.state != FSM_TASK_ASSIGNED || row->task.restart == FSM_RESTART_NEVER ||
        fsm_data_is_held(found, command->time_ms)) {
        result->status = FSM_CONFLICT;
        return;
    }
    struct fsm_data data = *found;
    data.is_deleting = true;
    data_put(fsm, &data);
}

void data_deleted(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct fsm_data data;
    (void)index;
    if (!get_named(fsm, command, &data, result))
        return;
    if (!data.is_deleting) {
        result->status = FSM_CONFLICT;
        return;
    }
    result->task = find_user(fsm, &data.owner);
    give_up(fsm, &data.owner);
}

/* Applies FSM_DATA_ABANDON: stops the task that has the named data, and gives the data up without deleting
 * files. This also works for an owner without a row, whose task may wait because of copies that the cluster
 * has no record of. */
void data_abandon(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct fsm_data data = {.owner = fsm_data_owner_parse(command->key)};
    bool is_all = fsm->format >= 5 && fsm_bytes_compare(command->key, fsm_bytes_of(FSM_UNRECORDED_DATA)) == 0;
    if (!is_all && !get_named(fsm, command, &data, result) && result->owners != 1)
        return;
    result->status = data_has_room(fsm, &data.owner) ? FSM_OK : FSM_FULL;
    if (result->status != FSM_OK)
        return;
    if (fsm->format < 5)
        result->task = find_user(fsm, &data.owner);
    else if (find_program(fsm, &data))
        result->task = data.task;
    if (result->task)
        tasks_stop(fsm, index, &(struct fsm_command){.task = result->task, .time_ms = command->time_ms},
                   result);
    if (is_all)
        data_end_wait(fsm, NULL);
    give_up(fsm, &data.owner);
}

/* ---- holding and adopting ---- */

/* Requests that the task's attempt is stopped, after which the task is pending again. Names the task in
 * `result`. */
static void evict(struct fsm *fsm, struct task_row *row, struct fsm_result *result)
{
    task_row_save(fsm, row);
    row->task.is_moving = true;
    result->task = row->task.number;
}

/* Returns true if the data is not being deleted and, if the command has a condition, the last issued
 * generation is the one that the command expects. */
static bool is_as_expected(const struct fsm_data *data, const struct fsm_command *command)
{
    return !data->is_deleting &&
           (command->condition != FSM_IF_INDEX || command->condition_index == data->issued);
}

void data_hold(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct fsm_data data;
    (void)index;
    if (!get_named(fsm, command, &data, result))
        return;
    if (!is_as_expected(&data, command) || command->time_ms < 0 || command->time_ms > INT64_MAX / 2) {
        result->status = FSM_CONFLICT;
        return;
    }
    struct task_row *program = find_program(fsm, &data);
    if (command->ttl_ms && program && program->task.restart == FSM_RESTART_ALWAYS) /* a job may finish */
        evict(fsm, program, result);
    data.held_until_ms = command->ttl_ms ? command->time_ms + command->ttl_ms : 0;
    data_put(fsm, &data);
}

/* Records in `data` that a user has replaced its copy by another one. `is_seen` is true if the leader saw the
 * replaced copy at that time. The choice also decides between this data and the copy of an idle heir. */
static void record_replacement(const struct fsm *fsm, struct fsm_data *data, bool is_seen)
{
    const struct fsm_data *heir = data_recorded_heir(fsm, data);
    if (!heir || !fsm_data_is_in_use(fsm, heir))
        data->bequeathed_index = 0;
    data->replaced_below = data->issued;
    if (!is_seen)
        data->unseen_below = data->issued;
}

void data_adopt(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    const struct fsm_data_owner owner = fsm_data_owner_parse(command->key);
    const struct fsm_data *old = fsm_data_find(fsm, &owner);
    struct fsm_data data = old ? *old : (struct fsm_data){.owner = owner};
    struct task_row *program = find_program(fsm, &data);
    COPY_BYTES(data.directory, command->value);
    if (fsm->format < 5 || !*owner.name || !set_place(fsm, &data, command)) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    const struct fsm_data *there = fsm_data_at(fsm, data.store, data.directory);
    const struct fsm_data *other = there == old ? NULL : there;
    if (!is_as_expected(&data, command) || (program && command->condition == FSM_IF_INDEX) ||
        (other && (other->is_deleting || fsm_data_is_in_use(fsm, other))))
        result->status = FSM_CONFLICT;
    else if (!data_has_room(fsm, &owner))
        result->status = FSM_FULL;
    if (result->status != FSM_OK)
        return;
    /* The new owner takes the data over. */
    if (fsm->format >= 6 && other && !old && command->condition == FSM_IF_INDEX)
        data.created_index = other->created_index;
    if (other) /* A directory has only one owner. */
        give_up(fsm, &other->owner);
    if (program)
        evict(fsm, program, result);
    issue(&data, index, command->generation);
    if (command->type == FSM_DATA_REPLACE)
        record_replacement(fsm, &data, command->sees_replaced_copy);
    data.phase = FSM_DATA_IS_ADOPTED;
    data.held_until_ms = 0;
    data_put(fsm, &data);
}

/* Applies FSM_DATA_INHERIT: records a finished copy of an original as the data of its heir. The command's
 * condition refers to the original, which must not have been used since it was copied. */
void data_inherit(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct fsm_data heir = {.owner = fsm_data_owner_parse(command->key), .phase = FSM_DATA_IS_ADOPTED};
    struct fsm_data_owner giver = heir.owner;
    COPY_BYTES(giver.application, command->name);
    COPY_BYTES(heir.directory, command->value);
    const struct fsm_data *found = fsm_data_find(fsm, &giver);
    if (fsm->format < 7 || !found || !set_place(fsm, &heir, command))
        result->status = FSM_NOT_FOUND;
    else if (!is_as_expected(found, command) || fsm_data_find(fsm, &heir.owner) ||
             fsm_data_at(fsm, heir.store, heir.directory))
        result->status = FSM_CONFLICT;
    else if (!data_has_room(fsm, &heir.owner))
        result->status = FSM_FULL;
    if (result->status != FSM_OK)
        return;
    struct fsm_data source = *found;
    issue(&heir, index, command->generation);
    heir.replaced_below = heir.issued;
    heir.created_index = source.created_index;
    heir.inherited_index = source.bequeathed_index = index;
    data_put(fsm, &source);
    data_put(fsm, &heir);
}

/* Is called before the attempt of `task` is given up on a lost drone. If the task was being stopped because
 * its copy was replaced, records that the leader did not see that copy. A drone can fail just before its copy
 * is replaced, while the leader still counts it as connected. */
void data_on_given_up(struct fsm *fsm, const struct fsm_task *task)
{
    const struct fsm_data *found = fsm_data_of(fsm, task);
    if (fsm->format < 7 || !found || found->task != task->number || !task->is_moving ||
        found->replaced_below != found->issued)
        return;
    struct fsm_data data = *found;
    data.unseen_below = data.replaced_below;
    data_put(fsm, &data);
}

void data_doubt_copies(struct fsm *fsm, uint64_t index)
{
    struct fsm_data data;
    for (const struct fsm_data *old = fsm_data_after(fsm, NULL); old;
         old = fsm_data_after(fsm, &data.owner)) {
        data = *old;
        data.replaced_below = index > data.issued ? index : data.issued;
        data_put(fsm, &data);
    }
}

/* ---- from format 4 to 5 ---- */

/* Returns the application that owns data of format 4: the application of the data's last task. If that task
 * is forgotten, it is the application of a service of the same name that already existed then, or else
 * FSM_UNKNOWN_APPLICATION. */
static const char *find_application(const struct fsm *fsm, const struct fsm_data *data)
{
    const struct task_row *row = task_row_find(fsm->tasks, data->task);
    if (row)
        return row->task.application;
    struct fsm_bytes service = fsm_bytes_of(data->owner.name);
    while (service.size && service.data[--service.size] != '.')
        continue;
    char name[FSM_DATA_NAME_BYTES];
    COPY_BYTES(name, service);
    row = task_row_next_named(fsm->tasks, name, NULL);
    return row && row->task.number < data->task ? row->task.application : FSM_UNKNOWN_APPLICATION;
}

void data_upgrade(struct fsm *fsm)
{
    struct fsm_data data;
    for (const struct fsm_data *old = fsm_data_after(fsm, NULL); old;
         old = fsm_data_after(fsm, &data.owner)) {
        data = *old;
        data_remove(fsm, &data.owner);
        snprintf(data.owner.application, sizeof data.owner.application, "%s", find_application(fsm, &data));
        issue(&data, fsm->applied_index, 0);
        data_put(fsm, &data);
    }
    /* A cluster that an earlier version restored has been creating data since, so it needs no confirmation.
     * If an old backup is being restored now, data_on_restored removes this row again. */
    data_release(fsm);
}
