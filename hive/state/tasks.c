/* The table of tasks. Trees find them by number, by drone, and by service. Each is also in
 * one of three lists: the unfinished ones, so that the scheduler does not visit finished ones, and finished
 * texts and programs in the order of their end, so that the oldest can be removed.
 *
 * The fields that came with a format change only in clusters of this format: otherwise, a queen that has
 * loaded a snapshot of an older format would differ from one that has applied the same commands. */
#include <inttypes.h>

#include "hive/memory.h"
#include "state/tables.h"

struct task_row {
    RB_ENTRY(task_row) by_number;
    /* Only while it is assigned or running. */
    RB_ENTRY(task_row) by_drone;
    /* Only while it is an unfinished instance. */
    RB_ENTRY(task_row) by_service;
    /* In one of the three lists. */
    TAILQ_ENTRY(task_row) link;
    /* See struct dump. */
    uint64_t dump;
    /* Its position among all tasks that ever finished, from 1; 0: unfinished. */
    uint64_t end;
    /* All texts are owned. */
    struct fsm_task task;
};

RB_HEAD(task_tree, task_row);
RB_HEAD(drone_tasks, task_row);
RB_HEAD(instance_tree, task_row);
TAILQ_HEAD(task_list, task_row);

/* Ordered by their end. Only the newest are kept. */
struct finished_tasks {
    struct task_list rows;
    size_t count;
    uint64_t bytes; /* sum of row_bytes */
};

struct tasks {
    struct task_tree rows;
    size_t count;
    struct drone_tasks on_drones;
    struct instance_tree instances;
    /* Ordered by number. */
    struct task_list unfinished;
    uint64_t unfinished_bytes; /* sum of row_bytes */
    /* Users without the token can submit texts, which must not make the cluster forget programs. */
    struct finished_tasks texts, programs;
    uint64_t finished_ever;
    struct fsm_task_counts counts;
    /* The next row of the dump. */
    struct task_row *dump_next;
};

/* What counts against the limits in bytes: what the client sent, and an estimate of the rest. It is the same
 * on all queens, and changes only with the description of a service. */
static uint64_t row_bytes(const struct task_row *row)
{
    return 512 + row->task.text.size + row->task.spec.size + row->task.revisions.size;
}

/* Called before the row changes or is removed, so that a dump gets the old version. */
static void row_save(struct fsm *fsm, struct task_row *row);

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

TABLE_TREE(instance_tree, task_row, by_service, row_compare_service)
TABLE_TREE(task_tree, task_row, by_number, row_compare)
TABLE_TREE(drone_tasks, task_row, by_drone, row_compare_drone)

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

static struct task_row *row_find(struct tasks *tasks, uint64_t number)
{
    return RB_FIND(task_tree, &tasks->rows, &(struct task_row){.task.number = number});
}

/* The first unfinished instance of the service, or the one after `row`; NULL: there is none. */
static struct task_row *next_instance(const struct fsm *fsm, uint64_t service, struct task_row *row)
{
    struct task_row *next =
        row ? RB_NEXT(instance_tree, , row)
            : RB_NFIND(instance_tree, &fsm->tasks->instances, &(struct task_row){.task.service = service});
    return next && next->task.service == service ? next : NULL;
}

/* The counter for tasks of that state. */
static uint64_t *count_of(struct fsm_task_counts *counts, enum fsm_task_state state)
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

static bool is_on_drone(enum fsm_task_state state)
{
    return state == FSM_TASK_ASSIGNED || state == FSM_TASK_RUNNING;
}

/* Called first in every change of a task. */
static void set_state(struct fsm *fsm, struct task_row *row, enum fsm_task_state state)
{
    row_save(fsm, row);
    if (is_on_drone(row->task.state) && !is_on_drone(state)) {
        RB_REMOVE(drone_tasks, &fsm->tasks->on_drones, row);
        row->task.is_unreachable = false;
        row->task.local_restarts = 0;
    }
    row->task.is_unready &= state == FSM_TASK_ASSIGNED;
    --*count_of(&fsm->tasks->counts, row->task.state);
    ++*count_of(&fsm->tasks->counts, state);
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

static struct bytes_reader events_of(const struct fsm_task *task)
{
    return (struct bytes_reader){.data = (const unsigned char *)task->events.data, .left = task->events.size};
}

/* The number of events, or -1 if the bytes are none. */
static int count_events(struct bytes_reader events)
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
    struct bytes_reader events = events_of(task);
    struct fsm_task_event event;
    while (events.left && get_event(&events, &event))
        visit(&event, context);
}

/* Records what has become of the present attempt. Called after the change, which has saved the row. */
static void add_event(const struct fsm *fsm, struct task_row *row, enum fsm_task_state state,
                      struct fsm_bytes detail, int64_t time_ms)
{
    struct fsm_task *task = &row->task;
    struct bytes_reader events = events_of(task);
    struct hive_buffer bytes = {0};
    struct fsm_task_event oldest;

    if (fsm->format < 2)
        return;
    for (int count = count_events(events); count >= HIVE_TASK_EVENTS; count--)
        get_event(&events, &oldest);
    hive_buffer_append(&bytes, events.data, events.left);
    bytes_put_number(&bytes, (uint64_t)time_ms, 8);
    bytes_put_number(&bytes, state, 1);
    bytes_put_number(&bytes, task->attempt, 4);
    bytes_put_number(&bytes, task->exit_code, 4);
    bytes_put_number(&bytes, task->signal, 4);
    bytes_put_string(&bytes, fsm_bytes_of(task->drone));
    bytes_put_string(&bytes, detail);
    fsm_bytes_replace(&task->events, (struct fsm_bytes){bytes.data, bytes.size});
    hive_buffer_finish(&bytes);
}

/* ---- changes ---- */

/* An instance was added to its service (1), or is finished or stopping (-1). */
static void count_instance(struct fsm *fsm, const struct task_row *row, int change)
{
    struct task_row *service = row->task.service ? row_find(fsm->tasks, row->task.service) : NULL;
    if (!service)
        return;
    /* Neither number is in dumps, so the row need not be saved. */
    service->task.instances += (uint32_t)change;
    if (row->task.changed_index != service->task.changed_index)
        service->task.outdated += (uint32_t)change;
}

static struct finished_tasks *add_finished(struct tasks *tasks, struct task_row *row)
{
    struct finished_tasks *finished = row->task.spec.size ? &tasks->programs : &tasks->texts;

    TAILQ_INSERT_TAIL(&finished->rows, row, link);
    finished->count++;
    finished->bytes += row_bytes(row);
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
        count_instance(fsm, row, -1);
    set_state(fsm, row, state);
    fsm_text_replace(&row->task.detail, detail);
    row->task.finished_at_ms = time_ms;
    row->end = ++tasks->finished_ever;
    if (row->task.service)
        RB_REMOVE(instance_tree, &tasks->instances, row);
    TAILQ_REMOVE(&tasks->unfinished, row, link);
    tasks->unfinished_bytes -= row_bytes(row);
    struct finished_tasks *finished = add_finished(tasks, row);
    while (are_too_many(fsm, finished)) {
        struct task_row *oldest = TAILQ_FIRST(&finished->rows);
        row_save(fsm, oldest);
        TAILQ_REMOVE(&finished->rows, oldest, link);
        finished->count--;
        finished->bytes -= row_bytes(oldest);
        row_remove(tasks, oldest);
    }
}

static bool is_name_taken(const struct tasks *tasks, struct fsm_bytes name)
{
    const struct task_row *row;

    TAILQ_FOREACH(row, &tasks->unfinished, link) {
        if ((row->task.is_service || row->task.schedule) &&
            fsm_bytes_compare(fsm_bytes_of(row->task.name), name) == 0)
            return true;
    }
    return false;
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

static void set_times(struct fsm_schedule *schedule, struct fsm_bytes cron, struct fsm_bytes zone,
                      int64_t time_ms)
{
    if (fsm_bytes_compare(cron, fsm_bytes_of(schedule->cron)) == 0 &&
        fsm_bytes_compare(zone, fsm_bytes_of(schedule->zone)) == 0)
        return;
    snprintf(schedule->cron, sizeof schedule->cron, "%.*s", (int)cron.size, cron.data);
    snprintf(schedule->zone, sizeof schedule->zone, "%.*s", (int)zone.size, zone.data);
    schedule->changed_at_ms = time_ms;
    schedule->served_ms = 0;
}

/* It waits for a run that a stopped schedule of the same name has left. */
static struct fsm_schedule *create_schedule(const struct tasks *tasks, const struct fsm_command *command)
{
    struct fsm_schedule *schedule = hive_calloc(1, sizeof *schedule);
    const struct task_row *row;

    set_times(schedule, command->cron, command->zone, command->time_ms);
    TAILQ_FOREACH(row, &tasks->unfinished, link) {
        if (row->task.scheduled_by && fsm_bytes_compare(fsm_bytes_of(row->task.name), command->name) == 0)
            schedule->last_run = row->task.number;
    }
    return schedule;
}

/* The unfinished run of a schedule, or NULL. */
static struct task_row *find_run(const struct fsm *fsm, const struct fsm_task *task)
{
    struct task_row *run = task->schedule ? row_find(fsm->tasks, task->schedule->last_run) : NULL;
    return run && !run->end && run->task.scheduled_by ? run : NULL;
}

static enum fsm_task_state first_state(const struct fsm_task *task)
{
    return task->schedule ? FSM_TASK_SCHEDULED : task->is_service ? FSM_TASK_SERVICE : FSM_TASK_PENDING;
}

/* Adds a task, or an instance of `service`. */
static void add(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                const struct fsm_task *service, struct fsm_result *result)
{
    struct tasks *tasks = fsm->tasks;

    if (fsm_task_room(fsm, command->text.size + command->spec.size) != FSM_TASKS_HAVE_ROOM) {
        result->status = FSM_FULL;
        return;
    }
    /* Names of services and schedules are unique, so that a repeated 'hive run' does not start a second
     * one. */
    if ((command->replicas || command->cron.size) && command->name.size &&
        is_name_taken(tasks, command->name)) {
        result->status = FSM_CONFLICT;
        return;
    }
    struct task_row *row = hive_calloc(1, sizeof *row);
    row->task.number = index;
    row->task.is_service = command->replicas;
    row->task.schedule = command->cron.size ? create_schedule(tasks, command) : NULL;
    row->task.state = first_state(&row->task);
    row->task.replicas = command->replicas;
    row->task.service = service ? service->number : 0;
    row->task.changed_index = service ? service->changed_index : 0;
    row->task.revision = service ? service->revision : 1;
    row->task.slot = command->slot;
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
    row->dump = fsm->dump.number;
    RB_INSERT(task_tree, &tasks->rows, row);
    tasks->count++;
    /* Log indexes rise, so the list stays in order. */
    TAILQ_INSERT_TAIL(&tasks->unfinished, row, link);
    ++*count_of(&tasks->counts, row->task.state);
    tasks->unfinished_bytes += row_bytes(row);
    count_instance(fsm, row, 1);
    result->task = index;
}

void tasks_submit(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    add(fsm, index, command, NULL, result);
}

static void add_instance(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                         const struct fsm_task *service, struct fsm_result *result)
{
    const struct fsm_command instance = {.time_ms = command->time_ms,
                                         .name = fsm_bytes_of(service->name),
                                         .kind = fsm_bytes_of(service->kind),
                                         .spec = service->spec,
                                         .restart = service->restart,
                                         .slot = command->slot,
                                         .instance = command->instance};
    add(fsm, index, &instance, service, result);
}

void tasks_spawn(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                 struct fsm_result *result)
{
    const struct task_row *service = row_find(fsm->tasks, command->task);

    if (!service || service->task.state != FSM_TASK_SERVICE ||
        service->task.instances >= service->task.replicas) {
        result->status = service ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    add_instance(fsm, index, command, &service->task, result);
}

void tasks_assign(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (row && row->task.state != FSM_TASK_PENDING) {
        result->status = FSM_CONFLICT;
        return;
    }
    result->status = !row             ? FSM_NOT_FOUND
                     : row->task.slot ? data_check(fsm, &row->task, command->store)
                                      : FSM_OK;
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
        data_bind(fsm, &row->task, command->store);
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

static void stop(struct fsm *fsm, struct task_row *row, int64_t time_ms)
{
    if (row->task.is_stopping)
        return;
    set_state(fsm, row, row->task.state);
    count_instance(fsm, row, -1);
    row->task.is_stopping = true;
    if (!is_on_drone(row->task.state))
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
static void stop_surplus(struct fsm *fsm, const struct task_row *service, int64_t time_ms)
{
    struct task_row *row, *before;

    for (enum worth worth = WORTH_DOWN; worth < WORTHS; worth++) {
        TAILQ_FOREACH_REVERSE_SAFE(row, &fsm->tasks->unfinished, task_list, link, before) {
            if (service->task.instances <= service->task.replicas)
                return;
            if (row->task.service == service->task.number &&
                worth_of(&row->task, &service->task, time_ms) == worth)
                stop(fsm, row, time_ms);
        }
    }
}

void tasks_stop(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || fsm_task_is_finished(row->task.state)) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (row->task.is_service) {
        uint32_t replicas = row->task.replicas;
        set_state(fsm, row, row->task.state);
        row->task.replicas = 0;
        stop_surplus(fsm, row, command->time_ms);
        row->task.replicas = replicas; /* for a restart */
    }
    struct task_row *run = find_run(fsm, &row->task);
    if (run)
        stop(fsm, run, command->time_ms);
    stop(fsm, row, command->time_ms);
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
    struct task_row *row = row_find(fsm->tasks, command->task);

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
        stop_surplus(fsm, row, command->time_ms);
}

/* ---- revisions and steps of services ---- */

static void judge(struct fsm *fsm, struct task_row *service, enum fsm_revision_state state,
                  const char *detail, uint32_t next)
{
    row_save(fsm, service);
    fsm->tasks->unfinished_bytes -= row_bytes(service);
    revisions_judge(&service->task, state, detail, next);
    fsm->tasks->unfinished_bytes += row_bytes(service);
}

/* The service has got another revision. After a rollback, instances of that one may still be there. */
static void begin_change(struct fsm *fsm, struct fsm_task *service, uint32_t rolled_back_from,
                         const char *detail)
{
    service->is_changing = true;
    service->has_made_room = false;
    service->rolled_back_from = rolled_back_from;
    fsm_text_replace(&service->detail, fsm_bytes_of(detail));
    service->outdated = 0;
    for (struct task_row *row = NULL; (row = next_instance(fsm, service->number, row));)
        service->outdated += !row->task.is_stopping && row->task.changed_index != service->changed_index;
}

static bool seems_to_work(const struct fsm *fsm, const struct fsm_task *service)
{
    for (struct task_row *row = NULL; (row = next_instance(fsm, service->number, row));)
        if (row->task.changed_index == service->changed_index && fsm_task_is_ready(&row->task) &&
            !row->task.failures)
            return true;
    return false;
}

static void revise(struct fsm *fsm, uint64_t index, struct task_row *service,
                   const struct fsm_command *command, struct fsm_result *result)
{
    struct fsm_task *task = &service->task;

    /* A full table must not prevent updates, but old descriptions must not grow without a limit either. */
    if (fsm->tasks->unfinished_bytes > HIVE_TASKS_UNFINISHED_BYTES + HIVE_TASKS_UNFINISHED_BYTES / 8) {
        result->status = FSM_FULL;
        return;
    }
    /* An update that comes before the leader has completed any revision needs a way back, too. */
    if (!task->good_revision && seems_to_work(fsm, task))
        judge(fsm, service, FSM_REVISION_GOOD, "", task->revision);
    row_save(fsm, service);
    fsm->tasks->unfinished_bytes -= row_bytes(service);
    revisions_add(task, index, command);
    fsm->tasks->unfinished_bytes += row_bytes(service);
    begin_change(fsm, task, 0, "");
    result->attempt = task->revision;
}

static void roll_back(struct fsm *fsm, struct task_row *service, enum fsm_revision_state state,
                      const char *detail, uint32_t goal)
{
    uint32_t from = service->task.revision;
    judge(fsm, service, state, detail, goal);
    begin_change(fsm, &service->task, from, detail);
}

void tasks_rollback(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                    struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (row && row->task.state == FSM_TASK_SERVICE)
        result->attempt = revisions_choose(&row->task, command->revision);
    if (!row || !result->attempt)
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
    else if (result->attempt != row->task.revision)
        roll_back(fsm, row, FSM_REVISION_UNDONE, "", result->attempt);
}

/* False if there is no revision to return to. */
static bool fail_revision(struct fsm *fsm, struct task_row *service, const struct fsm_task *instance)
{
    char detail[HIVE_ERROR_BYTES];

    if (!service->task.good_revision || service->task.good_revision == service->task.revision)
        return false;
    snprintf(detail, sizeof detail,
             "task-%" PRIu64 " does not stay up: %.400s; see 'hive logs task-%" PRIu64 "'", instance->number,
             *instance->detail ? instance->detail : "exit code 0", instance->number);
    roll_back(fsm, service, FSM_REVISION_FAILED, detail, service->task.good_revision);
    return true;
}

/* False if it is not on a draining drone. */
static bool move(struct fsm *fsm, struct task_row *row)
{
    struct fsm_drone drone;

    if (!is_on_drone(row->task.state) || !fsm_drone_get(fsm, row->task.drone, &drone) || !drone.is_draining)
        return false;
    row_save(fsm, row);
    row->task.is_moving = true;
    return true;
}

/* False if the step is not possible. */
static bool step_instance(struct fsm *fsm, struct task_row *service, const struct fsm_command *command)
{
    struct task_row *row = row_find(fsm->tasks, command->instance);

    if (!row || row->task.service != service->task.number || row->end || row->task.is_stopping)
        return false;
    if (!command->ready && fsm_task_is_ready(&row->task)) /* it was not when the leader chose it */
        return false;
    if (command->step == FSM_STEP_FAIL)
        return fail_revision(fsm, service, &row->task);
    if (command->step == FSM_STEP_MOVE)
        return move(fsm, row);
    if (command->step != FSM_STEP_STOP && command->step != FSM_STEP_MAKE_ROOM)
        return false;
    row_save(fsm, service);
    service->task.has_made_room |= command->step == FSM_STEP_MAKE_ROOM;
    stop(fsm, row, command->time_ms);
    return true;
}

/* Other commands can come between the leader's decision and its step, and a step can be proposed twice. */
static bool is_as_observed(const struct fsm *fsm, const struct fsm_task *service,
                           const struct fsm_command *command)
{
    return service->state == FSM_TASK_SERVICE && service->revision == command->revision &&
           service->replicas == command->replicas && service->instances == command->instances &&
           (!command->ready || fsm_ready_instances(fsm, service->number) >= command->ready);
}

void tasks_step(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *service = row_find(fsm->tasks, command->task);

    if (!service || !is_as_observed(fsm, &service->task, command)) {
        result->status = service ? FSM_CONFLICT : FSM_NOT_FOUND;
    } else if (command->step == FSM_STEP_START) {
        add_instance(fsm, index, command, &service->task, result);
    } else if (command->step == FSM_STEP_COMPLETE) {
        judge(fsm, service, FSM_REVISION_GOOD, "", service->task.revision);
        service->task.is_changing = false;
    } else if (step_instance(fsm, service, command)) {
        result->task = command->instance;
    } else {
        result->status = FSM_CONFLICT;
    }
}

static bool has_room_for_change(const struct tasks *tasks, const struct task_row *row,
                                const struct fsm_command *command)
{
    return command->spec.size <= row->task.spec.size ||
           tasks->unfinished_bytes + command->spec.size - row->task.spec.size <= HIVE_TASKS_UNFINISHED_BYTES;
}

static void replace_program(struct fsm *fsm, uint64_t index, struct task_row *row,
                            const struct fsm_command *command)
{
    row_save(fsm, row);
    fsm->tasks->unfinished_bytes -= row_bytes(row);
    fsm_text_replace(&row->task.kind, command->kind);
    fsm_bytes_replace(&row->task.spec, command->spec);
    fsm->tasks->unfinished_bytes += row_bytes(row);
    row->task.changed_index = index;
}

void tasks_change(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                  struct fsm_result *result)
{
    struct tasks *tasks = fsm->tasks;
    struct task_row *row = row_find(tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SERVICE) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (!has_room_for_change(tasks, row, command)) {
        result->status = FSM_FULL;
        return;
    }
    if (fsm->format >= 4) {
        revise(fsm, index, row, command, result);
        return;
    }
    replace_program(fsm, index, row, command);
    row->task.outdated = row->task.instances;
}

/* ---- schedules ---- */

static void add_run(struct fsm *fsm, uint64_t index, struct task_row *schedule, int64_t time_ms,
                    struct fsm_result *result)
{
    const struct fsm_task *task = &schedule->task;
    const struct fsm_command run = {.time_ms = time_ms,
                                    .name = fsm_bytes_of(task->name),
                                    .kind = fsm_bytes_of(task->kind),
                                    .spec = task->spec,
                                    .restart = task->restart};

    if (find_run(fsm, task))
        result->status = FSM_CONFLICT;
    else
        add(fsm, index, &run, NULL, result);
    if (result->status != FSM_OK)
        return;
    row_save(fsm, schedule);
    task->schedule->last_run = index;
    row_find(fsm->tasks, index)->task.scheduled_by = task->number;
}

void tasks_step_schedule(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                         struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SCHEDULED || row->task.changed_index != command->changed_index) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    if (command->step == FSM_STEP_START)
        add_run(fsm, index, row, command->time_ms, result);
    if (result->status != FSM_OK)
        return;
    row_save(fsm, row);
    row->task.schedule->served_ms = command->served_ms;
    row->task.changed_index = index;
}

void tasks_change_schedule(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                           struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    if (!row || row->task.state != FSM_TASK_SCHEDULED) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
    } else if (!has_room_for_change(fsm->tasks, row, command)) {
        result->status = FSM_FULL;
    } else {
        replace_program(fsm, index, row, command);
        row->task.restart = command->restart;
        set_times(row->task.schedule, command->cron, command->zone, command->time_ms);
    }
}

/* ---- restarts and drains ---- */

void tasks_restart(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);
    struct fsm_task *task = row ? &row->task : NULL;

    if (!row) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    if (task->state == FSM_TASK_SCHEDULED) {
        add_run(fsm, index, row, command->time_ms, result);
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
        add(fsm, index, &again, NULL, result);
        return;
    }
    if (is_finished || task->is_stopping || task->state == FSM_TASK_HELD) {
        result->status = FSM_CONFLICT;
        return;
    }
    set_state(fsm, row, task->state);
    result->task = task->number;
    if (task->state == FSM_TASK_SERVICE && fsm->format >= 4) {
        revise(fsm, index, row, command, result);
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
        row_save(fsm, row);
        fsm_text_replace(&row->task.drained_from, fsm_bytes_of(is_there ? drone : ""));
    }
}

void tasks_move(struct fsm *fsm, uint64_t index, const struct fsm_command *command, struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || row->task.attempt != command->attempt || !move(fsm, row))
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
    struct task_row *one = command->task ? row_find(fsm->tasks, command->task) : NULL, *row;

    (void)index;
    if (command->task && !one) {
        result->status = FSM_NOT_FOUND;
        return;
    }
    if (one && one->task.state != FSM_TASK_HELD) {
        result->status = FSM_CONFLICT;
        return;
    }
    if (one && first_state(&one->task) == FSM_TASK_PENDING) {
        set_state(fsm, one, FSM_TASK_PENDING);
        result->attempt = 1;
        return;
    }
    TAILQ_FOREACH(row, &fsm->tasks->unfinished, link) {
        if (row->task.state != FSM_TASK_HELD || (one && row != one && row->task.service != one->task.number &&
                                                 row->task.scheduled_by != one->task.number))
            continue;
        set_state(fsm, row, first_state(&row->task));
        result->attempt++;
    }
}

/* ---- reports of drones ---- */

static bool is_about_assignment(const struct fsm_task *task, const struct fsm_command *command)
{
    return is_on_drone(task->state) && !task->is_unreachable && command->attempt == task->attempt &&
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
    struct task_row *row = row_find(fsm->tasks, command->task);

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
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || !row->task.spec.size || !is_about_assignment(&row->task, command)) {
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
        return;
    }
    set_state(fsm, row, command->ready ? FSM_TASK_RUNNING : FSM_TASK_ASSIGNED);
    if (command->restarts > row->task.local_restarts)
        count_local_restarts(fsm, row, command);
    row->task.is_unready = !command->ready;
    row->task.started_at_ms = command->ready ? command->time_ms : 0;
    fsm_text_replace(&row->task.ports, command->ready ? command->ports : fsm_bytes_of(""));
    if (command->ready)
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
        row_save(fsm, row);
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
        row_save(fsm, row);
        row->task.is_unreachable = false;
    }
    return count;
}

void tasks_give_up(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                   struct fsm_result *result)
{
    struct task_row *row = row_find(fsm->tasks, command->task);

    (void)index;
    if (!row || !row->task.is_unreachable || row->task.attempt != command->attempt)
        result->status = row ? FSM_CONFLICT : FSM_NOT_FOUND;
    else
        end_attempt(fsm, row, FSM_TASK_LOST, fsm_bytes_of(LOST_WHILE_RUNNING), command->time_ms);
}

/* ---- reading ---- */

bool fsm_task_is_on_drone(const struct fsm_task *task)
{
    return is_on_drone(task->state);
}

bool fsm_task_is_ready(const struct fsm_task *task)
{
    return task->state == FSM_TASK_RUNNING && !task->is_stopping && !task->is_moving && !task->is_unreachable;
}

uint32_t fsm_ready_instances(const struct fsm *fsm, uint64_t service)
{
    uint32_t count = 0;

    for (struct task_row *row = NULL; (row = next_instance(fsm, service, row));)
        count += fsm_task_is_ready(&row->task);
    return count;
}

void fsm_task_each_instance(const struct fsm *fsm, uint64_t service,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct task_row *row = next_instance(fsm, service, NULL);

    while (row && visit(&row->task, context))
        row = next_instance(fsm, service, row);
}

void fsm_task_each_on_drone(const struct fsm *fsm, const char *address,
                            bool (*visit)(const struct fsm_task *task, void *context), void *context)
{
    struct task_row *row = next_on_drone(fsm, address, NULL);

    while (row && visit(&row->task, context))
        row = next_on_drone(fsm, address, row);
}

uint64_t tasks_find_with_data(const struct fsm *fsm, const char *name)
{
    const struct task_row *row;

    TAILQ_FOREACH_REVERSE(row, &fsm->tasks->unfinished, task_list, link) {
        const struct fsm_data *data = fsm_data_of(fsm, &row->task);
        if (data && strcmp(data->name, name) == 0)
            return row->task.number;
    }
    return 0;
}

bool fsm_task_get(const struct fsm *fsm, uint64_t number, struct fsm_task *task)
{
    struct task_row *row = row_find(fsm->tasks, number);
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

/* ---- dump ---- */

enum {
    FLAG_UNREADY = 1,
    FLAG_UNREACHABLE = 2,
    FLAG_CHANGING = 4,
    FLAG_MADE_ROOM = 8,
    FLAG_RUN = 16,
    FLAG_SCHEDULE = 32,
    FLAGS_END = 64
};

static void encode_format_4(const struct fsm_task *task, struct hive_buffer *out)
{
    unsigned flags = (task->is_unready ? FLAG_UNREADY : 0) | (task->is_unreachable ? FLAG_UNREACHABLE : 0) |
                     (task->is_changing ? FLAG_CHANGING : 0) | (task->has_made_room ? FLAG_MADE_ROOM : 0) |
                     (task->scheduled_by ? FLAG_RUN : 0) | (task->schedule ? FLAG_SCHEDULE : 0);
    bytes_put_number(out, flags, 1);
    bytes_put_number(out, task->failures, 4);
    bytes_put_number(out, task->local_restarts, 4);
    bytes_put_number(out, task->slot, 4);
    bytes_put_number(out, task->replaces, 8);
    bytes_put_number(out, task->revision, 4);
    bytes_put_number(out, task->good_revision, 4);
    bytes_put_number(out, task->rolled_back_from, 4);
    bytes_put_string(out, fsm_bytes_of(task->drained_from));
    bytes_put_string(out, task->revisions);
    if (task->scheduled_by)
        bytes_put_number(out, task->scheduled_by, 8);
    if (!task->schedule)
        return;
    bytes_put_string(out, fsm_bytes_of(task->schedule->cron));
    bytes_put_string(out, fsm_bytes_of(task->schedule->zone));
    bytes_put_number(out, (uint64_t)task->schedule->changed_at_ms, 8);
    bytes_put_number(out, (uint64_t)task->schedule->served_ms, 8);
    bytes_put_number(out, task->schedule->last_run, 8);
}

static void row_encode(const struct task_row *row, unsigned format, struct hive_buffer *out)
{
    const struct fsm_task *task = &row->task;
    size_t at = dump_row_begin(out, &tasks_table);
    bytes_put_number(out, task->number, 8);
    bytes_put_number(out, task->state, 1);
    bytes_put_number(out, task->attempt, 4);
    bytes_put_number(out, (uint64_t)task->submitted_at_ms, 8);
    bytes_put_number(out, (uint64_t)task->assigned_at_ms, 8);
    bytes_put_number(out, (uint64_t)task->finished_at_ms, 8);
    bytes_put_number(out, row->end, 8);
    bytes_put_string(out, fsm_bytes_of(task->name));
    bytes_put_string(out, task->text);
    bytes_put_string(out, fsm_bytes_of(task->drone));
    bytes_put_string(out, fsm_bytes_of(task->detail));
    if (format >= 2) {
        bytes_put_string(out, fsm_bytes_of(task->kind));
        bytes_put_string(out, task->spec);
        bytes_put_number(out, task->restart, 1);
        bytes_put_number(out, task->is_stopping, 1);
        bytes_put_number(out, (uint64_t)task->started_at_ms, 8);
        bytes_put_number(out, (uint64_t)task->not_before_ms, 8);
        bytes_put_number(out, task->restarts, 4);
        bytes_put_number(out, task->exit_code, 4);
        bytes_put_number(out, task->signal, 4);
        bytes_put_string(out, task->events);
        bytes_put_number(out, task->must_restart ? 2 : task->is_moving, 1);
        bytes_put_number(out, task->is_service, 1);
        bytes_put_number(out, task->replicas, 4);
        bytes_put_number(out, task->service, 8);
        bytes_put_number(out, task->changed_index, 8);
        bytes_put_string(out, fsm_bytes_of(task->ports));
    }
    if (format >= 4 && task->spec.size)
        encode_format_4(task, out);
    dump_row_end(out, at);
}

static void row_save(struct fsm *fsm, struct task_row *row)
{
    if (dump_lacks(&fsm->dump, &tasks_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
}

static size_t count_rows(const struct fsm *fsm)
{
    return fsm->tasks->count;
}

static void dump_begin(struct fsm *fsm)
{
    fsm->tasks->dump_next = RB_MIN(task_tree, &fsm->tasks->rows);
}

static void dump_next(struct fsm *fsm, struct hive_buffer *out)
{
    struct task_row *row = fsm->tasks->dump_next;
    fsm->tasks->dump_next = RB_NEXT(task_tree, , row);
    if (dump_lacks(&fsm->dump, &tasks_table, &row->dump))
        row_encode(row, fsm->dump.format, out);
}

void tasks_load_counts(struct tasks *tasks, const struct fsm_task_counts *ever)
{
    tasks->counts = (struct fsm_task_counts){0};
    tasks->counts.succeeded = ever->succeeded;
    tasks->counts.failed = ever->failed;
    tasks->counts.stopped = ever->stopped;
    tasks->counts.lost = ever->lost;
}

/* Checks a task by itself. Returns NULL, or what is wrong. */
static const char *check(const struct fsm *fsm, const struct fsm_task *task, uint64_t end)
{
    if (task->number < 1 || task->number > fsm->applied_index)
        return "its number is out of range";
    static const enum fsm_task_state last[] = {FSM_TASK_LOST, FSM_TASK_HELD, FSM_TASK_SERVICE};
    if (task->state < FSM_TASK_PENDING ||
        task->state > (task->schedule ? FSM_TASK_SCHEDULED : last[fsm->format < 2 ? fsm->format : 2]))
        return "its state is unknown";
    bool has_drone = is_on_drone(task->state);
    bool is_finished = fsm_task_is_finished(task->state);
    if (is_finished != (end > 0))
        return "its state does not match its place among the finished tasks";
    /* A pending task can be stopped. */
    if ((has_drone || is_finished) && task->attempt < 1 &&
        !(fsm->format >= 2 && task->state == FSM_TASK_STOPPED))
        return "it was never assigned, but its state requires that";
    if ((!has_drone && !is_finished && task->assigned_at_ms) || (!is_finished && task->finished_at_ms))
        return "it has the time of an event that has not happened";
    return NULL;
}

/* Reads the fields that came with format 2. Returns NULL, or what is wrong. */
static const char *load_more(struct bytes_reader *reader, struct fsm_task *task, struct fsm_bytes *kind,
                             struct fsm_bytes *ports)
{
    if (!bytes_get_text(reader, 1, HIVE_TASK_KIND_BYTES - 1, kind) ||
        !bytes_get_string(reader, 0, HIVE_TASK_TEXT_BYTES, &task->spec))
        return "its kind or specification is too long, too short or not valid text";
    task->restart = (enum fsm_restart)bytes_get_number(reader, 1);
    uint64_t is_stopping = bytes_get_number(reader, 1);
    task->is_stopping = is_stopping;
    task->started_at_ms = (int64_t)bytes_get_number(reader, 8);
    task->not_before_ms = (int64_t)bytes_get_number(reader, 8);
    task->restarts = (uint32_t)bytes_get_number(reader, 4);
    task->exit_code = (uint32_t)bytes_get_number(reader, 4);
    task->signal = (uint32_t)bytes_get_number(reader, 4);
    if (!bytes_get_string(reader, 0, SIZE_MAX, &task->events))
        return "it is cut short";
    uint64_t is_moving = bytes_get_number(reader, 1);
    task->is_moving = is_moving;
    task->must_restart = is_moving == 2;
    uint64_t is_service = bytes_get_number(reader, 1);
    task->is_service = is_service;
    task->replicas = (uint32_t)bytes_get_number(reader, 4);
    task->service = bytes_get_number(reader, 8);
    task->changed_index = bytes_get_number(reader, 8);
    if (!bytes_get_text(reader, 0, HIVE_TASK_PORTS_BYTES - 1, ports))
        return "its ports are not valid text";
    if (task->restart > FSM_RESTART_ALWAYS || is_stopping > 1 || is_moving > 2 || is_service > 1)
        return "its restart policy is unknown";
    if (task->state == FSM_TASK_SERVICE && !task->is_service)
        return "its state is that of a service";
    if (task->service >= task->number)
        return "it is older than its service";
    int events = count_events(events_of(task));
    return events < 0 || events > HIVE_TASK_EVENTS ? "its events are not valid" : NULL;
}

static bool load_schedule(struct bytes_reader *reader, struct fsm_schedule *schedule)
{
    struct fsm_bytes cron, zone;

    if (!bytes_get_text(reader, 1, FSM_CRON_BYTES - 1, &cron) ||
        !bytes_get_text(reader, 0, HIVE_NAME_BYTES - 1, &zone))
        return false;
    set_times(schedule, cron, zone, (int64_t)bytes_get_number(reader, 8));
    schedule->served_ms = (int64_t)bytes_get_number(reader, 8);
    schedule->last_run = bytes_get_number(reader, 8);
    return !reader->is_short;
}

/* Like load_more, for format 4. The task may point to `schedule` afterwards. */
static const char *load_format_4(struct bytes_reader *reader, struct fsm_task *task,
                                 struct fsm_bytes *drained_from, struct fsm_schedule *schedule)
{
    uint64_t flags = bytes_get_number(reader, 1);
    task->is_unready = flags & FLAG_UNREADY;
    task->is_unreachable = flags & FLAG_UNREACHABLE;
    task->is_changing = flags & FLAG_CHANGING;
    task->has_made_room = flags & FLAG_MADE_ROOM;
    task->failures = (uint32_t)bytes_get_number(reader, 4);
    task->local_restarts = (uint32_t)bytes_get_number(reader, 4);
    task->slot = (uint32_t)bytes_get_number(reader, 4);
    task->replaces = bytes_get_number(reader, 8);
    task->revision = (uint32_t)bytes_get_number(reader, 4);
    task->good_revision = (uint32_t)bytes_get_number(reader, 4);
    task->rolled_back_from = (uint32_t)bytes_get_number(reader, 4);
    if (!bytes_get_text(reader, 0, HIVE_ADDRESS_BYTES - 1, drained_from) ||
        !bytes_get_string(reader, 0, SIZE_MAX, &task->revisions))
        return "it is cut short";
    task->scheduled_by = flags & FLAG_RUN ? bytes_get_number(reader, 8) : 0;
    if (flags & FLAG_RUN && (!task->scheduled_by || task->scheduled_by >= task->number))
        return "the number of its schedule is out of range";
    task->schedule = flags & FLAG_SCHEDULE ? schedule : NULL;
    if (task->schedule && (task->is_service || task->scheduled_by || !load_schedule(reader, schedule)))
        return "its schedule is not valid";
    if (flags >= FLAGS_END || (task->is_unready && task->state != FSM_TASK_ASSIGNED) ||
        (task->is_unreachable && !is_on_drone(task->state)))
        return "its flags do not match its state";
    return revisions_are_valid(task) ? NULL : "its revisions are not valid";
}

static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct tasks *tasks = fsm->tasks;
    struct fsm_task task = {.exit_code = FSM_NO_EXIT_CODE, .revision = 1};
    struct fsm_schedule schedule = {0};
    struct fsm_bytes drained_from = fsm_bytes_of("");
    struct fsm_bytes name, drone, detail, kind = fsm_bytes_of("text"), ports = fsm_bytes_of("");

    task.number = bytes_get_number(reader, 8);
    task.state = (enum fsm_task_state)bytes_get_number(reader, 1);
    task.attempt = (uint32_t)bytes_get_number(reader, 4);
    task.submitted_at_ms = (int64_t)bytes_get_number(reader, 8);
    task.assigned_at_ms = (int64_t)bytes_get_number(reader, 8);
    task.finished_at_ms = (int64_t)bytes_get_number(reader, 8);
    uint64_t end = bytes_get_number(reader, 8);
    if (!bytes_get_text(reader, 0, HIVE_NAME_BYTES - 1, &name) ||
        !bytes_get_string(reader, 0, HIVE_TASK_TEXT_BYTES, &task.text) ||
        !bytes_get_text(reader, 0, HIVE_ADDRESS_BYTES - 1, &drone) ||
        !bytes_get_text(reader, 0, HIVE_ERROR_BYTES - 1, &detail))
        return "one of its texts is too long or not valid text";
    const char *fault = fsm->format >= 2 ? load_more(reader, &task, &kind, &ports) : NULL;
    if (!fault && fsm->format >= 4 && task.spec.size)
        fault = load_format_4(reader, &task, &drained_from, &schedule);
    if (!fault)
        fault = check(fsm, &task, end);
    if (fault)
        return fault;
    if (row_find(tasks, task.number))
        return "it appears twice";

    struct task_row *row = hive_calloc(1, sizeof *row);
    row->task = task;
    row->task.text.data = hive_memdup(task.text.data, task.text.size);
    row->task.spec.data = hive_memdup(task.spec.data, task.spec.size);
    row->task.events.data = hive_memdup(task.events.data, task.events.size);
    row->task.kind = hive_memdup(kind.data, kind.size);
    row->task.ports = hive_memdup(ports.data, ports.size);
    row->task.name = hive_memdup(name.data, name.size);
    row->task.drone = hive_memdup(drone.data, drone.size);
    row->task.detail = hive_memdup(detail.data, detail.size);
    row->task.drained_from = hive_memdup(drained_from.data, drained_from.size);
    row->task.revisions.data = hive_memdup(task.revisions.data, task.revisions.size);
    row->task.schedule =
        task.schedule ? memcpy(hive_malloc(sizeof schedule), &schedule, sizeof schedule) : NULL;
    row->end = end;
    RB_INSERT(task_tree, &tasks->rows, row);
    tasks->count++;
    return NULL;
}

/* Adds a loaded row to the unfinished ones. Returns NULL, or what is wrong. */
static const char *add_unfinished(struct fsm *fsm, struct task_row *row)
{
    struct tasks *tasks = fsm->tasks;

    TAILQ_INSERT_TAIL(&tasks->unfinished, row, link);
    tasks->unfinished_bytes += row_bytes(row);
    ++*count_of(&tasks->counts, row->task.state);
    if (!row->task.is_stopping)
        count_instance(fsm, row, 1);
    if (row->task.service)
        RB_INSERT(instance_tree, &tasks->instances, row);
    if (!is_on_drone(row->task.state))
        return NULL;
    RB_INSERT(drone_tasks, &tasks->on_drones, row);
    if (drones_load_task(fsm->drones, fsm_bytes_of(row->task.drone)))
        return row->task.is_unreachable ? "an unreachable task is on a drone that exists" : NULL;
    return row->task.is_unreachable ? NULL : "a task is on a drone that does not exist";
}

static int compare_end(const void *first, const void *second)
{
    const struct task_row *a = *(struct task_row *const *)first, *b = *(struct task_row *const *)second;
    return (a->end > b->end) - (a->end < b->end);
}

/* Adds all loaded rows of finished tasks to their lists. The last task that has finished is always there.
 * Returns NULL, or what is wrong. */
static const char *add_all_finished(struct tasks *tasks, struct task_row **rows, size_t count)
{
    qsort(rows, count, sizeof *rows, compare_end);
    if (count && rows[count - 1]->end != tasks->finished_ever)
        return "a finished task has the wrong place";
    for (size_t i = 0; i < count; i++) {
        if (i && rows[i]->end == rows[i - 1]->end)
            return "a finished task has the wrong place";
        if (add_finished(tasks, rows[i])->count > HIVE_TASKS_FINISHED)
            return "there are too many";
    }
    return NULL;
}

/* Compares the counts of the head with the rows. Returns NULL, or what is wrong. */
static const char *check_counts(struct tasks *tasks)
{
    struct fsm_task_counts there = {0}, *ever = &tasks->counts;
    struct task_row *row;

    RB_FOREACH(row, task_tree, &tasks->rows)
        ++*count_of(&there, row->task.state);
    if (there.succeeded > ever->succeeded || there.failed > ever->failed || there.stopped > ever->stopped ||
        there.lost > ever->lost)
        return "more tasks have finished than are counted";
    if (__builtin_add_overflow(ever->succeeded, ever->failed, &tasks->finished_ever) ||
        __builtin_add_overflow(tasks->finished_ever, ever->stopped, &tasks->finished_ever) ||
        __builtin_add_overflow(tasks->finished_ever, ever->lost, &tasks->finished_ever))
        return "more tasks have finished than can be counted";
    return NULL;
}

static const char *load_end(struct fsm *fsm)
{
    struct tasks *tasks = fsm->tasks;
    struct task_row *row;

    const char *fault = check_counts(tasks);
    if (fault)
        return fault;
    struct task_row **finished = hive_calloc(tasks->count, sizeof *finished);
    size_t count = 0;
    RB_FOREACH(row, task_tree, &tasks->rows) {
        if (row->end)
            finished[count++] = row;
        else
            fault = add_unfinished(fsm, row);
        if (fault)
            break;
    }
    if (!fault)
        fault = tasks->count - count > HIVE_TASKS_UNFINISHED ? "there are too many"
                                                             : add_all_finished(tasks, finished, count);
    free(finished);
    return fault;
}

static uint64_t digest(const struct fsm *fsm, uint64_t hash, struct hive_buffer *scratch)
{
    struct tasks *tasks = fsm->tasks;
    struct task_row *row;

    RB_FOREACH(row, task_tree, &tasks->rows) {
        hive_buffer_clear(scratch);
        row_encode(row, fsm->format, scratch);
        hash = bytes_hash(hash, scratch->data, scratch->size);
    }
    TAILQ_FOREACH(row, &tasks->unfinished, link)
        hash = bytes_hash_number(hash, row->task.number);
    TAILQ_FOREACH(row, &tasks->texts.rows, link)
        hash = bytes_hash_number(hash, row->task.number);
    TAILQ_FOREACH(row, &tasks->programs.rows, link)
        hash = bytes_hash_number(hash, row->task.number);
    hash = bytes_hash_number(hash, tasks->count);
    hash = bytes_hash_number(hash, tasks->texts.count);
    hash = bytes_hash_number(hash, tasks->finished_ever);
    return bytes_hash(hash, &tasks->counts, sizeof tasks->counts);
}

const struct fsm_table tasks_table = {
    "task", count_rows, dump_begin, dump_next, load, load_end, digest,
};
