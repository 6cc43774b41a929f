/* Writes the rows of tasks to dumps, and loads them again. dump.c describes their fields. */
#include "hive/memory.h"
#include "state/task_rows.h"

enum {
    FLAG_UNREADY = 1,
    FLAG_UNREACHABLE = 2,
    FLAG_CHANGING = 4,
    FLAG_MADE_ROOM = 8,
    FLAG_RUN = 16,
    FLAG_SCHEDULE = 32,
    FLAGS_END = 64
};

/* Appends the fields that format 4 added to a task's row in a dump. */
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
    if (format >= 5 && task->spec.size)
        bytes_put_string(out, fsm_bytes_of(task->application));
    if (format >= 5 && task->schedule) {
        bytes_put_number(out, (uint64_t)task->schedule->succeeded_at_ms, 8);
        bytes_put_number(out, task->schedule->failed_runs, 4);
    }
    dump_row_end(out, at);
}

void task_row_save(struct fsm *fsm, struct task_row *row)
{
    if (dump_lacks(&fsm->dump, &tasks_table, &row->dump))
        row_encode(row, fsm->dump.format, dump_saved(&fsm->dump));
    instances_begin_change(fsm->tasks, row);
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

/* Checks that the fields of a loaded task are consistent. `end` is the task's position among the finished
 * tasks, or 0. Returns NULL, or a text that says what is wrong. */
static const char *check(const struct fsm *fsm, const struct fsm_task *task, uint64_t end)
{
    if (task->number < 1 || task->number > fsm->applied_index)
        return "its number is out of range";
    static const enum fsm_task_state last[] = {FSM_TASK_LOST, FSM_TASK_HELD, FSM_TASK_SERVICE};
    if (task->state < FSM_TASK_PENDING ||
        task->state > (task->schedule ? FSM_TASK_SCHEDULED : last[fsm->format < 2 ? fsm->format : 2]))
        return "its state is unknown";
    bool has_drone = task_state_is_on_drone(task->state);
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

/* Reads the fields that format 2 added to a task's row. Returns NULL, or a text that says what is wrong. */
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
    int events = task_count_events(task_events_of(task));
    return events < 0 || events > HIVE_TASK_EVENTS ? "its events are not valid" : NULL;
}

static bool load_schedule(struct bytes_reader *reader, struct fsm_schedule *schedule)
{
    struct fsm_bytes cron, zone;

    if (!bytes_get_text(reader, 1, FSM_CRON_BYTES - 1, &cron) ||
        !bytes_get_text(reader, 0, HIVE_NAME_BYTES - 1, &zone))
        return false;
    task_schedule_set_times(schedule, cron, zone, (int64_t)bytes_get_number(reader, 8));
    schedule->served_ms = (int64_t)bytes_get_number(reader, 8);
    schedule->last_run = bytes_get_number(reader, 8);
    return !reader->is_short;
}

/* Reads the fields that format 4 added to a task's row. Returns NULL, or a text that says what is wrong. The
 * task may point to `schedule` afterwards. */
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
        (task->is_unreachable && !task_state_is_on_drone(task->state)))
        return "its flags do not match its state";
    return revisions_are_valid(task) ? NULL : "its revisions are not valid";
}

/* Reads one task of a dump and adds it to the table. Returns NULL, or a text that says what is wrong. */
static const char *load(struct fsm *fsm, struct bytes_reader *reader)
{
    struct tasks *tasks = fsm->tasks;
    struct fsm_task task = {.exit_code = FSM_NO_EXIT_CODE, .revision = 1};
    struct fsm_schedule schedule = {0};
    struct fsm_bytes drained_from = fsm_bytes_of(""), application = fsm_bytes_of("");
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
    if (!fault && fsm->format >= 5 && task.spec.size &&
        !bytes_get_text(reader, 0, HIVE_NAME_BYTES - 1, &application))
        fault = "its application is too long or not valid text";
    if (!fault && fsm->format >= 5 && task.schedule) {
        schedule.succeeded_at_ms = (int64_t)bytes_get_number(reader, 8);
        schedule.failed_runs = (uint32_t)bytes_get_number(reader, 4);
        fault = reader->is_short ? "its schedule is not valid" : NULL;
    }
    if (!fault)
        fault = check(fsm, &task, end);
    if (fault)
        return fault;
    if (task_row_find(tasks, task.number))
        return "it appears twice";

    struct task_row *row = hive_calloc(1, sizeof *row);
    row->task = task;
    row->task.text.data = hive_memdup(task.text.data, task.text.size);
    row->task.spec.data = hive_memdup(task.spec.data, task.spec.size);
    row->task.events.data = hive_memdup(task.events.data, task.events.size);
    row->task.kind = hive_memdup(kind.data, kind.size);
    row->task.ports = hive_memdup(ports.data, ports.size);
    row->task.name = hive_memdup(name.data, name.size);
    row->task.application = hive_memdup(application.data, application.size);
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

/* Adds the loaded row of an unfinished task to the list, the indexes and the counts of such tasks. Returns
 * NULL, or a text that says what is wrong. */
static const char *add_unfinished(struct fsm *fsm, struct task_row *row)
{
    struct tasks *tasks = fsm->tasks;

    TAILQ_INSERT_TAIL(&tasks->unfinished, row, link);
    tasks->unfinished_bytes += task_row_bytes(row);
    ++*task_count_of(&tasks->counts, row->task.state);
    if (!row->task.is_stopping)
        task_row_count_instance(fsm, row, 1);
    instances_add(tasks, row);
    if (row->task.is_service || row->task.schedule)
        RB_INSERT(name_tree, &tasks->names, row);
    if (row->task.service)
        RB_INSERT(instance_tree, &tasks->instances, row);
    if (!task_state_is_on_drone(row->task.state))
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

/* Sorts the loaded rows of finished tasks by their end, and adds them to their lists. The task that finished
 * last must be among them. Returns NULL, or a text that says what is wrong. */
static const char *add_all_finished(struct tasks *tasks, struct task_row **rows, size_t count)
{
    qsort(rows, count, sizeof *rows, compare_end);
    if (count && rows[count - 1]->end != tasks->finished_ever)
        return "a finished task has the wrong place";
    for (size_t i = 0; i < count; i++) {
        if (i && rows[i]->end == rows[i - 1]->end)
            return "a finished task has the wrong place";
        if (task_row_add_finished(tasks, rows[i])->count > HIVE_TASKS_FINISHED)
            return "there are too many";
    }
    return NULL;
}

/* Checks the counts of finished tasks in the head of the dump against the loaded rows, and sets
 * `finished_ever` to their sum. Returns NULL, or a text that says what is wrong. */
static const char *check_counts(struct tasks *tasks)
{
    struct fsm_task_counts there = {0}, *ever = &tasks->counts;
    struct task_row *row;

    RB_FOREACH(row, task_tree, &tasks->rows)
        ++*task_count_of(&there, row->task.state);
    if (there.succeeded > ever->succeeded || there.failed > ever->failed || there.stopped > ever->stopped ||
        there.lost > ever->lost)
        return "more tasks have finished than are counted";
    if (__builtin_add_overflow(ever->succeeded, ever->failed, &tasks->finished_ever) ||
        __builtin_add_overflow(tasks->finished_ever, ever->stopped, &tasks->finished_ever) ||
        __builtin_add_overflow(tasks->finished_ever, ever->lost, &tasks->finished_ever))
        return "more tasks have finished than can be counted";
    return NULL;
}

/* Builds the lists and indexes of tasks after a dump is loaded. Returns NULL, or a text that says what is
 * wrong. */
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
