/* The table of tasks. Trees find them by number, by drone, and by service. Each is also in
 * one of three lists: the unfinished ones, so that the scheduler does not visit finished ones, and finished
 * texts and programs in the order of their end, so that the oldest can be removed.
 *
 * The fields that came with a format change only in clusters of this format: otherwise, a queen that has
 * loaded a snapshot of an older format would differ from one that has applied the same commands. */
#include "hive/memory.h"
#include "state/data_rows.h"
#include "state/task_rows.h"

uint64_t task_row_bytes(const struct task_row *row)
{
    return 512 + row->task.text.size + row->task.spec.size + row->task.revisions.size;
}

static int row_compare(const struct task_row *a, const struct task_row *b)
{
    return (a->task.number > b->task.number) - (a->task.number < b->task.number);
}

/* Those of one drone by number, so that all queens visit them in the same order. */
static int row_compare_drone(const struct task_row *a, const struct task_row *b)
{
    int order = strcmp(a->task.drone, b->task.drone);
    return order ? order : row_compare(a, b);
}

static int row_compare_service(const struct task_row *a, const struct task_row *b)
{
    int order = (a->task.service > b->task.service) - (a->task.service < b->task.service);
    return order ? order : row_compare(a, b);
}

static int row_compare_name(const struct task_row *a, const struct task_row *b)
{
    int order = strcmp(a->task.name, b->task.name);
    return order ? order : row_compare(a, b);
}

RB_GENERATE(name_tree, task_row, by_name, row_compare_name)
RB_GENERATE(instance_tree, task_row, by_service, row_compare_service)
RB_GENERATE(task_tree, task_row, by_number, row_compare)
RB_GENERATE(drone_tasks, task_row, by_drone, row_compare_drone)

struct tasks *tasks_create(void)
{
    struct tasks *tasks = hive_calloc(1, sizeof *tasks);
    TAILQ_INIT(&tasks->unfinished);
    TAILQ_INIT(&tasks->texts.rows);
    TAILQ_INIT(&tasks->programs.rows);
    return tasks;
}

static void row_destroy(struct task_row *row)
{
    free((void *)row->task.name);
    free((void *)row->task.application);
    free((void *)row->task.kind);
    free((void *)row->task.text.data);
    free((void *)row->task.spec.data);
    free((void *)row->task.events.data);
    free((void *)row->task.ports);
    free((void *)row->task.drone);
    free((void *)row->task.detail);
    free((void *)row->task.drained_from);
    free((void *)row->task.revisions.data);
    free(row->task.schedule);
    free(row);
}

static void row_remove(struct tasks *tasks, struct task_row *row)
{
    if (tasks->dump_next == row)
        tasks->dump_next = RB_NEXT(task_tree, , row);
    if (row->is_changed) /* one entry can finish more instances than are kept */
        LIST_REMOVE(row, in_changed);
    RB_REMOVE(task_tree, &tasks->rows, row);
    tasks->count--;
    row_destroy(row);
}

void tasks_destroy(struct tasks *tasks)
{
    struct task_row *row, *next;

    RB_FOREACH_SAFE(row, task_tree, &tasks->rows, next)
        row_remove(tasks, row);
    free(tasks);
}

struct task_row *task_row_find(struct tasks *tasks, uint64_t number)
{
    return RB_FIND(task_tree, &tasks->rows, &(struct task_row){.task.number = number});
}

struct task_row *task_row_next_instance(const struct fsm *fsm, uint64_t service, struct task_row *row)
{
    struct task_row *next =
        row ? RB_NEXT(instance_tree, , row)
            : RB_NFIND(instance_tree, &fsm->tasks->instances, &(struct task_row){.task.service = service});
    return next && next->task.service == service ? next : NULL;
}

uint64_t *task_count_of(struct fsm_task_counts *counts, enum fsm_task_state state)
{
    uint64_t *const places[] = {
        [FSM_TASK_PENDING] = &counts->pending,  [FSM_TASK_ASSIGNED] = &counts->assigned,
        [FSM_TASK_RUNNING] = &counts->running,  [FSM_TASK_SUCCEEDED] = &counts->succeeded,
        [FSM_TASK_FAILED] = &counts->failed,    [FSM_TASK_STOPPED] = &counts->stopped,
        [FSM_TASK_LOST] = &counts->lost,        [FSM_TASK_HELD] = &counts->held,
        [FSM_TASK_SERVICE] = &counts->services, [FSM_TASK_SCHEDULED] = &counts->services,
    };
    return places[state];
}

bool task_state_is_on_drone(enum fsm_task_state state)
{
    return state == FSM_TASK_ASSIGNED || state == FSM_TASK_RUNNING;
}

/* Called first in every change of a task. */
static void set_state(struct fsm *fsm, struct task_row *row, enum fsm_task_state state)
{
    task_row_save(fsm, row);
    if (task_state_is_on_drone(row->task.state) && !task_state_is_on_drone(state)) {
        RB_REMOVE(drone_tasks, &fsm->tasks->on_drones, row);
        row->task.is_unreachable = false;
        row->task.local_restarts = 0;
    }
    row->task.is_unready &= state == FSM_TASK_ASSIGNED;
    --*task_count_of(&fsm->tasks->counts, row->task.state);
    ++*task_count_of(&fsm->tasks->counts, state);
    row->task.state = state;
}

/* ---- events ---- */

/* Events are in one piece of memory, the oldest first, each as: time_ms 8 signed, state 1, attempt 4,
 * exit_code 4, signal 4, drone, detail. */

static bool get_event(struct bytes_reader *reader, struct fsm_task_event *event)
{
    event->time_ms = (int64_t)bytes_get_number(reader, 8);
    event->state = (enum fsm_task_state)bytes_get_number(reader, 1);
    event->attempt = (uint32_t)bytes_get_number(reader, 4);
    event->exit_code = (uint32_t)bytes_get_number(reader, 4);
    event->signal = (uint32_t)bytes_get_number(reader, 4);
    return bytes_get_text(reader, 0, HIVE_ADDRESS_BYTES - 1, &event->drone) &&
           bytes_get_text(reader, 0, HIVE_ERROR_BYTES - 1, &event->detail) &&
           event->state >= FSM_TASK_PENDING && event->state <= FSM_TASK_HELD;
}

static void put_event(struct hive_buffer *bytes, const struct fsm_task_event *event)
{
    bytes_put_number(bytes, (uint64_t)event->time_ms, 8);
    bytes_put_number(bytes, event->state, 1);
    bytes_put_number(bytes, event->attempt, 4);
    bytes_put_number(bytes, event->exit_code, 4);
    bytes_put_number(bytes, event->signal, 4);
    bytes_put_string(bytes, event->drone);
    bytes_put_string(bytes, event->detail);
}

struct bytes_reader task_events_of(const struct fsm_task *task)
{
    return (struct bytes_reader){.data = (const unsigned char *)task->events.data, .left = task->events.size};
}

int task_count_events(struct bytes_reader events)
{
    struct fsm_task_event event;
    int count = 0;
    for (; events.left; count++)
        if (!get_event(&events, &event))
            return -1;
    return count;
}

void fsm_task_each_event(const struct fsm_task *task,
                         void (*visit)(const struct fsm_task_event *event, void *context), void *context)
{
    struct bytes_reader events = task_events_of(task);
    struct fsm_task_event event;
    while (events.left && get_event(&events, &event))
        visit(&event, context);
}

static void count_run(const struct fsm_task_event *event, void *context)
{
    struct fsm_runs *runs = context;
    if (event->state == FSM_TASK_FAILED || event->state == FSM_TASK_SUCCEEDED) {
        runs->former = (struct fsm_bytes){0};
    } else if (event->state == FSM_TASK_RUNNING && event->attempt == runs->attempt) {
        runs->present++;
    } else if (event->state == FSM_TASK_RUNNING) {
        runs->earlier++;
        runs->former = event->drone;
    }
}

struct fsm_runs fsm_task_runs(const struct fsm_task *task)
{
    struct fsm_runs runs = {.attempt = task->attempt + (task->state == FSM_TASK_PENDING)};
    fsm_task_each_event(task, count_run, &runs);
    return runs;
}

/* Records what has become of the present attempt. Called after the change, which has saved the row. */
static void add_event(const struct fsm *fsm, struct task_row *row, enum fsm_task_state state,
                      struct fsm_bytes detail, int64_t time_ms)
{
    struct fsm_task *task = &row->task;
    struct bytes_reader events = task_events_of(task);
    struct hive_buffer bytes = {0};
    struct fsm_task_event oldest;

    if (fsm->format < 2)
        return;
    for (int count = task_count_events(events); count >= HIVE_TASK_EVENTS; count--)
        get_event(&events, &oldest);
    hive_buffer_append(&bytes, events.data, events.left);
    put_event(&bytes, &(struct fsm_task_event){.time_ms = time_ms,
                                               .state = state,
                                               .attempt = task->attempt,
                                               .exit_code = task->exit_code,
                                               .signal = task->signal,
                                               .drone = fsm_bytes_of(task->drone),
                                               .detail = detail});
    fsm_bytes_replace(&task->events, (struct fsm_bytes){bytes.data, bytes.size});
    hive_buffer_finish(&bytes);
}

/* ---- changes ---- */

void task_row_count_instance(struct fsm *fsm, const struct task_row *row, int change)
{
    struct task_row *service = row->task.service ? task_row_find(fsm->tasks, row->task.service) : NULL;
    if (!service)
        return;
    /* Neither number is in dumps, so the row need not be saved. */
    service->task.instances += (uint32_t)change;
    if (row->task.changed_index != service->task.changed_index)
        service->task.outdated += (uint32_t)change;
}

struct finished_tasks *task_row_add_finished(struct tasks *tasks, struct task_row *row)
{
    struct finished_tasks *finished = row->task.spec.size ? &tasks->programs : &tasks->texts;

    TAILQ_INSERT_TAIL(&finished->rows, row, link);
    finished->count++;
    finished->bytes += task_row_bytes(row);
    return finished;
}

/* True if the oldest one must be removed. The last one stays, however long its text is. */
static bool are_too_many(const struct fsm *fsm, const struct finished_tasks *finished)
{
    return finished->count > HIVE_TASKS_FINISHED ||
           (fsm->format >= 1 && finished->count > 1 && finished->bytes > HIVE_TASKS_FINISHED_BYTES);
}

/* The last change of a task. May remove older finished ones. */
static void finish(struct fsm *fsm, struct task_row *row, enum fsm_task_state state, struct fsm_bytes detail,
                   int64_t time_ms)
{
    struct tasks *tasks = fsm->tasks;

    if (!row->task.is_stopping)
        task_row_count_instance(fsm, row, -1);
    set_state(fsm, row, state);
    fsm_text_replace(&row->task.detail, detail);
    row->task.finished_at_ms = time_ms;
    row->end = ++tasks->finished_ever;
    if (fsm->format >= 5)
        task_schedule_take_result(fsm, &row->task);
    if (row->task.service)
        RB_REMOVE(instance_tree, &tasks->instances, row);
    if (row->task.is_service || row->task.schedule)
        RB_REMOVE(name_tree, &tasks->names, row);
    TAILQ_REMOVE(&tasks->unfinished, row, link);
    tasks->unfinished_bytes -= task_row_bytes(row);
    struct finished_tasks *finished = task_row_add_finished(tasks, row);
    while (are_too_many(fsm, finished)) {
        struct task_row *oldest = TAILQ_FIRST(&finished->rows);
        task_row_save(fsm, oldest);
        TAILQ_REMOVE(&finished->rows, oldest, link);
        finished->count--;
        finished->bytes -= task_row_bytes(oldest);
        row_remove(tasks, oldest);
    }
}

enum fsm_task_room fsm_task_room(const struct fsm *fsm, size_t bytes)
{
    const struct fsm_task_counts *counts = &fsm->tasks->counts;

    if (counts->pending + counts->assigned + counts->running + counts->held + counts->services >=
        HIVE_TASKS_UNFINISHED)
        return FSM_TASKS_TOO_MANY;
    if (fsm->format >= 1 && fsm->tasks->unfinished_bytes + bytes > HIVE_TASKS_UNFINISHED_BYTES)
        return FSM_TASKS_TOO_LARGE;
    return FSM_TASKS_HAVE_ROOM;
}

static enum fsm_task_state first_state(const struct fsm_task *task)
{
    return task->schedule ? FSM_TASK_SCHEDULED : task->is_service ? FSM_TASK_SERVICE : FSM_TASK_PENDING;
}

static struct fsm_bytes application_of(const struct fsm *fsm, const struct fsm_command *command,
                                       const struct fsm_task *origin)
{
    if (origin)
        return fsm_bytes_of(origin->application);
    return fsm->format >= 5 ? description_application(command->spec) : fsm_bytes_of("");
}

/* The leader chooses the slots of instances. All runs of a job have the first one. */
static uint32_t slot_of(const struct fsm *fsm, const struct fsm_task *task, const struct fsm_command *command)
{
    bool is_job = task->state == FSM_TASK_PENDING && !task->service && command->name.size;
    return fsm->format >= 5 && is_job && description_has_data(command->spec) ? 1 : command->slot;
}

void task_row_add(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  const struct fsm_task *origin, struct fsm_result *result)
{
    struct tasks *tasks = fsm->tasks;
    const struct fsm_task *service = origin && origin->state == FSM_TASK_SERVICE ? origin : NULL;
    struct fsm_bytes application = application_of(fsm, command, origin);

    if (fsm_task_room(fsm, command->text.size + command->spec.size) != FSM_TASKS_HAVE_ROOM) {
        result->status = FSM_FULL;
        return;
    }
    /* Names of services and schedules are unique, so that a repeated 'hive run' does not start a second
     * one. */
    if ((command->replicas || command->cron.size) && command->name.size &&
        names_is_taken(fsm, application, command->name)) {
        result->status = FSM_CONFLICT;
        return;
    }
    struct task_row *row = hive_calloc(1, sizeof *row);
    row->task.number = index;
    fsm_text_replace(&row->task.application, application);
    row->task.is_service = command->replicas;
    row->task.schedule =
        command->cron.size ? task_schedule_create(tasks, row->task.application, command) : NULL;
    row->task.state = first_state(&row->task);
    row->task.replicas = command->replicas;
    row->task.service = service ? service->number : 0;
    row->task.changed_index = service ? service->changed_index : 0;
    row->task.revision = service ? service->revision : 1;
    row->task.slot = slot_of(fsm, &row->task, command);
    row->task.replaces = command->instance;
    row->task.submitted_at_ms = command->time_ms;
    row->task.restart = command->restart;
    row->task.exit_code = FSM_NO_EXIT_CODE;
    fsm_text_replace(&row->task.name, command->name);
    fsm_text_replace(&row->task.kind, command->kind.size ? command->kind : fsm_bytes_of("text"));
    fsm_bytes_replace(&row->task.text, command->text);
    fsm_bytes_replace(&row->task.spec, command->spec);
    fsm_text_replace(&row->task.drone, fsm_bytes_of(""));
    fsm_text_replace(&row->task.detail, fsm_bytes_of(""));
    fsm_text_replace(&row->task.ports, fsm_bytes_of(""));
    fsm_text_replace(&row->task.drained_from, fsm_bytes_of(""));
    if (service)
        RB_INSERT(instance_tree, &tasks->instances, row);
    if (row->task.is_service || row->task.schedule)
        RB_INSERT(name_tree, &tasks->names, row);
    row->dump = fsm->dump.number;
    RB_INSERT(task_tree, &tasks->rows, row);
    tasks->count++;
    /* Log indexes rise, so the list stays in order. */
    TAILQ_INSERT_TAIL(&tasks->unfinished, row, link);
    ++*task_count_of(&tasks->counts, row->task.state);
    tasks->unfinished_bytes += task_row_bytes(row);
    task_row_count_instance(fsm, row, 1);
    instances_add(tasks, row);
    result->task = index;
}

void tasks_submit(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    task_row_add(fsm, index, command, NULL, result);
}

void task_row_add_instance(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                           const struct fsm_task *service, struct fsm_result *result)
{
    const struct fsm_command instance = {.time_ms = command->time_ms,
                                         .name = fsm_bytes_of(service->name),
                                         .kind = fsm_bytes_of(service->kind),
                                         .spec = service->spec,
                                         .restart = service->restart,
                                         .slot = command->slot,
                                         .instance = command->instance};
    task_row_add(fsm, index, &instance, service, result);
}

void tasks_spawn(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    const struct task_row *service = task_row_find(fsm->tasks, command->task);

    if (!service || service->task.state != FSM_TASK_SERVICE ||
        service->task.instances >= service->task.replicas) {
        result->status = service ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    task_row_add_instance(fsm, index, command, &service->task, result);
}

void tasks_assign(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    if (row && row->task.state != FSM_TASK_PENDING) {
        result->status = FSM_CONFLICT;
        return;
    }
    result->status = !row ? FSM_NOT_FOUND : row->task.slot ? data_check(fsm, &row->task, command) : FSM_OK;
    if (result->status == FSM_OK)
        result->status = drones_add_task(fsm->drones, command->drone);
    if (result->status != FSM_OK)
        return;
    set_state(fsm, row, FSM_TASK_ASSIGNED);
    fsm_text_replace(&row->task.drone, command->drone);
    RB_INSERT(drone_tasks, &fsm->tasks->on_drones, row);
    row->task.assigned_at_ms = command->time_ms;
    row->task.attempt++;
    result->attempt = row->task.attempt;
    if (row->task.slot)
        data_bind(fsm, index, &row->task, command);
    if (fsm->format < 2)
        return;
    fsm_text_replace(&row->task.detail, fsm_bytes_of(""));
    row->task.started_at_ms = row->task.not_before_ms = 0;
    row->task.exit_code = FSM_NO_EXIT_CODE;
    row->task.signal = 0;
    add_event(fsm, row, FSM_TASK_ASSIGNED, fsm_bytes_of(""), command->time_ms);
}

/* True if a task is pending again after an attempt that has ended like this. */
static bool is_restarted(const struct fsm_task *task, enum fsm_task_state end)
{
    if (task->is_stopping || end == FSM_TASK_STOPPED)
        return !task->is_stopping && task->is_moving;
    return task->must_restart || task->restart == FSM_RESTART_ALWAYS ||
           (task->restart == FSM_RESTART_ON_FAILURE && end != FSM_TASK_SUCCEEDED);
}

/* A success alone is not enough: programs that put themselves into the background also end with it. */
static bool has_run_well(const struct fsm_task *task, enum fsm_task_state end, int64_t time_ms)
{
    int64_t well_ms = end == FSM_TASK_SUCCEEDED ? HIVE_RESTART_DONE_MS : HIVE_RESTART_STABLE_MS;
    return task->started_at_ms && time_ms - task->started_at_ms >= well_ms;
}

/* The pause before the next attempt, which is longer each time. */
static int64_t restart_pause_ms(const struct fsm *fsm, struct fsm_task *task)
{
    int64_t pause_ms = HIVE_RESTART_FIRST_MS;
    for (uint32_t i = 0; i < task->restarts && pause_ms < HIVE_RESTART_MOST_MS; i++)
        pause_ms *= 2;
    task->restarts++;
    task->failures += fsm->format >= 4;
    return pause_ms < HIVE_RESTART_MOST_MS ? pause_ms : HIVE_RESTART_MOST_MS;
}

/* The present attempt has ended: so has the task, or it is pending again. The drone does not count it any
 * more. */
static void end_attempt(struct fsm *fsm, struct task_row *row, enum fsm_task_state state,
                        struct fsm_bytes detail, int64_t time_ms)
{
    struct fsm_task *task = &row->task;

    if (!is_restarted(task, state)) {
        finish(fsm, row, state, detail, time_ms);
    } else {
        set_state(fsm, row, FSM_TASK_PENDING);
        fsm_text_replace(&task->detail, detail);
        task->assigned_at_ms = 0;
        if (has_run_well(task, state, time_ms))
            task->restarts = 0;
        if (has_run_well(task, FSM_TASK_FAILED, time_ms))
            task->failures = 0;
        /* The loss of a drone, or that it is drained, is no fault of the program. */
        bool must_pause = state != FSM_TASK_LOST && state != FSM_TASK_STOPPED && !task->must_restart;
        task->not_before_ms = must_pause ? time_ms + restart_pause_ms(fsm, task) : 0;
        task->is_moving = task->must_restart = false;
    }
    fsm_text_replace(&task->ports, fsm_bytes_of(""));
    add_event(fsm, row, state, detail, time_ms);
}

/* The drone has not begun the task, which can be assigned again. */
static void return_task(struct fsm *fsm, struct task_row *row, const char *why, int64_t time_ms)
{
    if (row->task.is_stopping) {
        end_attempt(fsm, row, FSM_TASK_STOPPED, fsm_bytes_of("stopped before it began"), time_ms);
        return;
    }
    set_state(fsm, row, FSM_TASK_PENDING);
    row->task.assigned_at_ms = 0;
    row->task.is_moving = row->task.must_restart = false;
    add_event(fsm, row, FSM_TASK_PENDING, fsm_bytes_of(why), time_ms);
}

void task_row_stop(struct fsm *fsm, struct task_row *row, int64_t time_ms)
{
    if (row->task.is_stopping)
        return;
    set_state(fsm, row, row->task.state);
    task_row_count_instance(fsm, row, -1);
    row->task.is_stopping = true;
    if (!task_state_is_on_drone(row->task.state))
        end_attempt(fsm, row, FSM_TASK_STOPPED, fsm_bytes_of(""), time_ms);
}

/* How much an instance is needed, from least to most. An outdated one is replaced soon in any case. */
enum worth { WORTH_DOWN, WORTH_YOUNG, WORTH_OUTDATED, WORTH_UP, WORTHS };

static enum worth worth_of(const struct fsm_task *task, const struct fsm_task *service, int64_t time_ms)
{
    if (task->state != FSM_TASK_RUNNING || task->is_moving)
        return WORTH_DOWN;
    if (!fsm_task_is_up(task, time_ms))
        return WORTH_YOUNG;
    return task->changed_index != service->changed_index ? WORTH_OUTDATED : WORTH_UP;
}

/* Stops instances of a service that has too many: those that are needed least, and the newest of them. From
 * format 4 on, this only stops all: otherwise, the leader chooses. */
static void stop_surplus(struct fsm *fsm, const struct fsm_task *service, int64_t time_ms)
{
    struct instance_tree *tree = &fsm->tasks->instances;
    struct task_row *after =
        RB_NFIND(instance_tree, tree, &(struct task_row){.task.service = service->number + 1});

    for (enum worth worth = WORTH_DOWN; worth < WORTHS; worth++) {
        struct task_row *row = after ? RB_PREV(instance_tree, , after) : RB_MAX(instance_tree, tree);
        while (row && row->task.service == service->number && service->instances > service->replicas) {
            struct task_row *before = RB_PREV(instance_tree, , row);
            if (worth_of(&row->task, service, time_ms) == worth)
                task_row_stop(fsm, row, time_ms);
            row = before;
        }
    }
}

bool fsm_task_is_failed_job(const struct fsm_task *task)
{
    return (task->state == FSM_TASK_FAILED || task->state == FSM_TASK_LOST) && *task->application &&
           !task->service && !task->scheduled_by;
}

static void dismiss_failure(struct fsm *fsm, struct task_row *row)
{
    if (!fsm_task_is_failed_job(&row->task))
        return;
    task_row_save(fsm, row);
    row->task.is_stopping = true;
}

void tasks_dismiss_failures(struct fsm *fsm)
{
    struct task_row *row;
    TAILQ_FOREACH(row, &fsm->tasks->programs.rows, link)
        dismiss_failure(fsm, row);
}

void tasks_stop(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (row && fsm->format >= 6)
        dismiss_failure(fsm, row);
    if (!row || fsm_task_is_finished(row->task.state)) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (row->task.is_service) {
        uint32_t replicas = row->task.replicas;
        set_state(fsm, row, row->task.state);
        row->task.replicas = 0;
        stop_surplus(fsm, &row->task, command->time_ms);
        row->task.replicas = replicas; /* for a restart */
    }
    struct task_row *run = task_schedule_find_run(fsm, &row->task);
    if (run)
        task_row_stop(fsm, run, command->time_ms);
    task_row_stop(fsm, row, command->time_ms);
}

/* If it started in the future, the clock was set back. */
bool fsm_task_is_up(const struct fsm_task *task, int64_t time_ms)
{
    return task->state == FSM_TASK_RUNNING && !task->is_moving &&
           llabs(time_ms - task->started_at_ms) >= HIVE_UPDATE_KNOWN_UP_MS;
}

/* An instance of the service's present program that has failed and has not stayed up since, or that is late
 * with its first successful check; 0: none. */
static uint64_t find_failing(const struct tasks *tasks, const struct fsm_task *service, int64_t time_ms)
{
    const struct task_row *row;

    TAILQ_FOREACH(row, &tasks->unfinished, link) {
        const struct fsm_task *task = &row->task;
        if (task->service != service->number || task->changed_index != service->changed_index ||
            task->is_stopping)
            continue;
        bool is_late =
            task->state == FSM_TASK_ASSIGNED && time_ms - task->submitted_at_ms >= HIVE_UPDATE_UP_MS;
        if (is_late || (task->restarts && !fsm_task_is_up(task, time_ms)))
            return task->number;
    }
    return 0;
}

void tasks_scale(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || row->task.state != FSM_TASK_SERVICE) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    /* Before format 4, a failing instance is what halts an update. Without it, a healthy one would be
     * replaced next. */
    if (fsm->format < 4 && row->task.outdated && command->replicas && command->replicas < row->task.instances)
        result->task = find_failing(fsm->tasks, &row->task, command->time_ms);
    if (result->task) {
        result->status = FSM_CONFLICT;
        return;
    }
    set_state(fsm, row, row->task.state);
    row->task.replicas = command->replicas;
    if (fsm->format < 4 || !command->replicas)
        stop_surplus(fsm, &row->task, command->time_ms);
}

/* ---- restarts and drains ---- */

void tasks_restart(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);
    struct fsm_task *task = row ? &row->task : NULL;

    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    if (task->state == FSM_TASK_SCHEDULED) {
        task_schedule_add_run(fsm, index, row, command->time_ms, result);
        return;
    }
    bool is_finished = fsm_task_is_finished(task->state);
    if (is_finished && !task->service && !task->scheduled_by) {
        const struct fsm_command again = {.time_ms = command->time_ms,
                                          .name = fsm_bytes_of(task->name),
                                          .kind = fsm_bytes_of(task->kind),
                                          .text = task->text,
                                          .cron = fsm_bytes_of(task->schedule ? task->schedule->cron : ""),
                                          .zone = fsm_bytes_of(task->schedule ? task->schedule->zone : ""),
                                          .spec = task->spec,
                                          .restart = task->restart,
                                          .replicas =
                                              task->is_service && !task->replicas ? 1 : task->replicas};
        task_row_add(fsm, index, &again, task, result);
        return;
    }
    if (is_finished || task->is_stopping || task->state == FSM_TASK_HELD) {
        result->status = FSM_CONFLICT;
        return;
    }
    set_state(fsm, row, task->state);
    result->task = task->number;
    if (task->state == FSM_TASK_SERVICE && fsm->format >= 4) {
        task_row_revise(fsm, index, row, command, result);
    } else if (task->state == FSM_TASK_SERVICE) {
        task->changed_index = index;
        task->outdated = task->instances;
    } else if (task->state == FSM_TASK_PENDING) {
        task->not_before_ms = 0;
    } else {
        task->is_moving = true;
        task->must_restart = task->spec.size > 0;
    }
}

/* The first task on the drone, or the one after `row`; NULL: there is none. */
static struct task_row *next_on_drone(const struct fsm *fsm, const char *drone, struct task_row *row)
{
    struct task_row *next =
        row ? RB_NEXT(drone_tasks, , row)
            : RB_NFIND(drone_tasks, &fsm->tasks->on_drones, &(struct task_row){.task.drone = drone});
    return next && strcmp(next->task.drone, drone) == 0 ? next : NULL;
}

/* The progress of a drain is that of the programs which the drone had when it began. */
static void mark_drained(struct fsm *fsm, const char *drone)
{
    struct task_row *row;

    RB_FOREACH(row, task_tree, &fsm->tasks->rows) {
        const struct fsm_task *task = &row->task;
        bool is_there =
            task->spec.size && !row->end && task->state != FSM_TASK_HELD && strcmp(task->drone, drone) == 0;
        if (is_there == (strcmp(task->drained_from, drone) == 0))
            continue;
        task_row_save(fsm, row);
        fsm_text_replace(&row->task.drained_from, fsm_bytes_of(is_there ? drone : ""));
    }
}

void tasks_move(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || row->task.attempt != command->attempt || !task_row_move(fsm, row))
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
}

void tasks_on_drone_drained(struct fsm *fsm, const char *drone)
{
    if (fsm->format >= 4) {
        mark_drained(fsm, drone);
        return;
    }
    for (struct task_row *row = next_on_drone(fsm, drone, NULL); row; row = next_on_drone(fsm, drone, row)) {
        if (row->task.restart == FSM_RESTART_NEVER)
            continue;
        set_state(fsm, row, row->task.state);
        row->task.is_moving = true;
    }
}

/* ---- tasks of a restored backup ---- */

void tasks_hold(struct fsm *fsm)
{
    struct task_row *row, *next;

    TAILQ_FOREACH_SAFE(row, &fsm->tasks->unfinished, link, next) {
        if (row->task.state == FSM_TASK_HELD)
            continue;
        if (row->task.is_stopping) {
            end_attempt(fsm, row, FSM_TASK_STOPPED, fsm_bytes_of("it was stopping when the backup was made"),
                        fsm->stamp_ms);
            continue;
        }
        if (row->task.state == FSM_TASK_RUNNING)
            fsm_text_replace(&row->task.detail, fsm_bytes_of("it was running when the backup was made"));
        set_state(fsm, row, FSM_TASK_HELD);
        fsm_text_replace(&row->task.ports, fsm_bytes_of(""));
        row->task.assigned_at_ms = row->task.not_before_ms = 0;
        row->task.is_moving = row->task.must_restart = false;
    }
}

void tasks_release(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct task_row *one = command->task ? task_row_find(fsm->tasks, command->task) : NULL, *row;

    (void)index;
    if (command->task && !one) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    if (!one && fsm->format >= 6)
        data_release(fsm);
    if (one && one->task.state != FSM_TASK_HELD) {
        result->status = FSM_CONFLICT;
        return;
    }
    if (one && first_state(&one->task) == FSM_TASK_PENDING) {
        set_state(fsm, one, FSM_TASK_PENDING);
        result->released = 1;
        return;
    }
    TAILQ_FOREACH(row, &fsm->tasks->unfinished, link) {
        if (row->task.state != FSM_TASK_HELD || (one && row != one && row->task.service != one->task.number &&
                                                 row->task.scheduled_by != one->task.number))
            continue;
        set_state(fsm, row, first_state(&row->task));
        result->released++;
    }
}

/* ---- reports of drones ---- */

static bool is_about_assignment(const struct fsm_task *task, const struct fsm_command *command)
{
    return task_state_is_on_drone(task->state) && !task->is_unreachable &&
           command->attempt == task->attempt &&
           fsm_bytes_compare(command->drone, fsm_bytes_of(task->drone)) == 0;
}

/* True if the command moves the state forward, or returns the task before it has started. */
static bool update_fits(const struct fsm_task *task, const struct fsm_command *command)
{
    bool is_returned =
        command->state == FSM_TASK_PENDING && task->state == FSM_TASK_ASSIGNED && !task->is_unready;
    return is_about_assignment(task, command) && (command->state > task->state || is_returned);
}

static void note_last_end(const struct fsm_task_event *event, void *context)
{
    if (fsm_task_is_finished(event->state))
        *(enum fsm_task_state *)context = event->state;
}

/* True if an attempt that its drone reports as lost will be repeated, was short, and follows another lost
 * one. The program may be the cause, for example if it kills its supervisor. */
static bool is_lost_again(const struct fsm_task *task, int64_t time_ms)
{
    enum fsm_task_state last_end = FSM_TASK_PENDING;
    fsm_task_each_event(task, note_last_end, &last_end);
    return last_end == FSM_TASK_LOST && is_restarted(task, FSM_TASK_LOST) && !task->is_moving &&
           (!task->started_at_ms || time_ms - task->started_at_ms < HIVE_RESTART_DONE_MS);
}

void tasks_update(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    if (!update_fits(&row->task, command)) {
        result->status = FSM_CONFLICT;
        return;
    }
    set_state(fsm, row, row->task.state);
    if (command->type == FSM_TASK_REPORT) {
        fsm_text_replace(&row->task.ports, command->ports);
        row->task.exit_code = command->exit_code;
        row->task.signal = command->signal;
    }
    if (command->state == FSM_TASK_RUNNING) {
        set_state(fsm, row, command->state);
        if (fsm->format >= 2)
            row->task.started_at_ms = command->time_ms;
        add_event(fsm, row, command->state, command->detail, command->time_ms);
        return;
    }
    drones_drop_task(fsm->drones, command->drone);
    if (command->state == FSM_TASK_PENDING) {
        return_task(fsm, row, "its drone did not accept it", command->time_ms);
        return;
    }
    bool must_pause = command->state == FSM_TASK_LOST && is_lost_again(&row->task, command->time_ms);
    end_attempt(fsm, row, command->state, command->detail, command->time_ms);
    if (must_pause)
        row->task.not_before_ms = command->time_ms + restart_pause_ms(fsm, &row->task);
}

static void count_local_restarts(struct fsm *fsm, struct task_row *row, const struct fsm_command *command)
{
    struct fsm_task *task = &row->task;

    if (has_run_well(task, FSM_TASK_FAILED, command->time_ms))
        task->restarts = task->failures = 0;
    task->restarts += command->restarts - task->local_restarts;
    task->failures += command->restarts - task->local_restarts;
    task->local_restarts = command->restarts;
    add_event(fsm, row, FSM_TASK_FAILED, command->detail, command->time_ms);
}

void tasks_progress(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                    struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || !row->task.spec.size || !is_about_assignment(&row->task, command)) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    set_state(fsm, row, command->is_ready ? FSM_TASK_RUNNING : FSM_TASK_ASSIGNED);
    if (command->restarts > row->task.local_restarts)
        count_local_restarts(fsm, row, command);
    row->task.is_unready = !command->is_ready;
    row->task.started_at_ms = command->is_ready ? command->time_ms : 0;
    fsm_text_replace(&row->task.ports, command->is_ready ? command->ports : fsm_bytes_of(""));
    if (command->is_ready)
        add_event(fsm, row, FSM_TASK_RUNNING, fsm_bytes_of(""), command->time_ms);
}

/* ---- lost drones ---- */

#define LOST_WHILE_RUNNING "its drone was lost while it ran"

void tasks_on_drone_removed(struct fsm *fsm, const char *drone, int64_t time_ms)
{
    const char *unreported = "its drone was lost before it reported a start";

    for (struct task_row *row = next_on_drone(fsm, drone, NULL), *next; row; row = next) {
        struct fsm_task *task = &row->task;
        bool has_started = task->state == FSM_TASK_RUNNING || task->is_unready;
        next = next_on_drone(fsm, drone, row);
        task_row_save(fsm, row);
        if (has_started && fsm->format >= 4 && task->spec.size)
            task->is_unreachable = true;
        else if (has_started)
            end_attempt(fsm, row, FSM_TASK_LOST, fsm_bytes_of(LOST_WHILE_RUNNING), time_ms);
        else if (task->is_stopping) /* it may run without having passed its check */
            end_attempt(fsm, row, FSM_TASK_LOST, fsm_bytes_of(unreported), time_ms);
        else
            return_task(fsm, row, unreported, time_ms);
    }
}

uint32_t tasks_on_drone_added(struct fsm *fsm, const char *drone)
{
    uint32_t count = 0;

    for (struct task_row *row = NULL; (row = next_on_drone(fsm, drone, row)); count++) {
        task_row_save(fsm, row);
        row->task.is_unreachable = false;
    }
    return count;
}

/* Clients fetch the output of earlier attempts from the addresses in the events. */
static void move_events(struct fsm *fsm, struct task_row *row, const char *former, const char *drone)
{
    struct bytes_reader events = task_events_of(&row->task);
    struct hive_buffer bytes = {0};
    struct fsm_task_event event;
    bool has_changed = false;
    while (events.left && get_event(&events, &event)) {
        if (fsm_bytes_compare(event.drone, fsm_bytes_of(former)) == 0) {
            event.drone = fsm_bytes_of(drone);
            has_changed = true;
        }
        put_event(&bytes, &event);
    }
    if (has_changed) {
        task_row_save(fsm, row);
        fsm_bytes_replace(&row->task.events, (struct fsm_bytes){bytes.data, bytes.size});
    }
    hive_buffer_finish(&bytes);
}

void tasks_on_drone_moved(struct fsm *fsm, const char *former, const char *drone)
{
    struct task_row *row;

    RB_FOREACH(row, task_tree, &fsm->tasks->rows) {
        move_events(fsm, row, former, drone);
        if (strcmp(row->task.drained_from, former) == 0) {
            task_row_save(fsm, row);
            fsm_text_replace(&row->task.drained_from, fsm_bytes_of(drone));
        }
        if (strcmp(row->task.drone, former) != 0)
            continue;
        bool is_on_drone = task_state_is_on_drone(row->task.state);
        task_row_save(fsm, row);
        if (is_on_drone)
            RB_REMOVE(drone_tasks, &fsm->tasks->on_drones, row);
        fsm_text_replace(&row->task.drone, fsm_bytes_of(drone));
        if (is_on_drone)
            RB_INSERT(drone_tasks, &fsm->tasks->on_drones, row);
    }
}

void tasks_give_up(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct task_row *row = task_row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || !row->task.is_unreachable || row->task.attempt != command->attempt) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    data_on_given_up(fsm, &row->task);
    end_attempt(fsm, row, FSM_TASK_LOST, fsm_bytes_of(LOST_WHILE_RUNNING), command->time_ms);
}

/* ---- reading ---- */

bool fsm_task_is_on_drone(const struct fsm_task *task)
{
    return task_state_is_on_drone(task->state);
}

bool fsm_task_is_ready(const struct fsm_task *task)
{
    return task->state == FSM_TASK_RUNNING && !task->is_stopping && !task->is_moving && !task->is_unreachable;
}

void fsm_task_each_instance(const struct fsm *fsm, uint64_t service,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct task_row *row = task_row_next_instance(fsm, service, NULL);

    while (row && visit(&row->task, context))
        row = task_row_next_instance(fsm, service, row);
}

void fsm_task_each_on_drone(const struct fsm *fsm, const char *address,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct task_row *row = next_on_drone(fsm, address, NULL);

    while (row && visit(&row->task, context))
        row = next_on_drone(fsm, address, row);
}

bool fsm_task_get(const struct fsm *fsm, uint64_t number, struct fsm_task *task)
{
    struct task_row *row = task_row_find(fsm->tasks, number);
    if (row)
        *task = row->task;
    return row;
}

void fsm_task_each(const struct fsm *fsm, uint64_t after,
                   bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct tasks *tasks = fsm->tasks;
    struct task_row *row = RB_NFIND(task_tree, &tasks->rows, &(struct task_row){.task.number = after});

    if (row && row->task.number == after)
        row = RB_NEXT(task_tree, , row);
    while (row && visit(&row->task, context))
        row = RB_NEXT(task_tree, , row);
}

void fsm_task_each_unfinished(const struct fsm *fsm,
                              bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct task_row *row;

    TAILQ_FOREACH(row, &fsm->tasks->unfinished, link)
        if (!visit(&row->task, context))
            return;
}

struct fsm_task_counts fsm_task_counts(const struct fsm *fsm)
{
    return fsm->tasks->counts;
}
