/* The tables of the task document. Unlike those of hive/json.h, they copy nothing: a listing can have tens of
 * thousands of tasks, and most readers only search it. */
#include "client/task.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "base/released_texts.h"
#include "hive/limits.h"

const char *const hive_task_restart_names[] = {"never", "on-failure", "always", NULL};

#define TASK(type, member)  HIVE_JSON_##type, offsetof(struct hive_task, member), 0
#define EVENT(type, member) HIVE_JSON_##type, offsetof(struct hive_task_event, member), 0
#define IF(flag, type, member)                                                                               \
    HIVE_JSON_##type, offsetof(struct hive_task, member), offsetof(struct hive_task, flag)
#define PROGRAM(type, member)  IF(is_program, type, member)
#define SERVICE(type, member)  IF(is_service, type, member)
#define SCHEDULE(type, member) IF(is_schedule, type, member)
#define INSTANCE(type, member) IF(is_instance, type, member)

/* clang-format off */
const struct hive_task_field hive_task_fields[] = {
    {"id",              TASK(STRING, id), .meaning = "Such as task-12", .is_required = true},
    {"name",            TASK(STRING, name), .meaning = "For people; may be empty"},
    {"kind",            TASK(STRING, kind), .meaning = "What it is", .schema = "TaskKind"},
    {"text",            TASK(STRING, text), .meaning = "What the task prints, or its command line"},
    {"state",           TASK(STRING, state), .schema = "TaskState", .is_required = true,
                        .meaning = "What it does now"},
    {"drone",           TASK(STRING, drone), .meaning = "The address of its drone", .is_nullable = true},
    {"drone_name",      TASK(STRING, drone_name), .is_nullable = true,
                        .meaning = "The name of its drone, while that is registered"},
    {"attempt",         TASK(INT, attempt), .meaning = "How often it was given to a drone"},
    {"detail",          TASK(STRING, detail), .meaning = "One sentence for people"},
    {"submitted_at_ms", TASK(NUMBER, submitted_at_ms), .meaning = "When it was submitted"},
    {"assigned_at_ms",  TASK(NUMBER, assigned_at_ms), .meaning = "When a drone got it. 0: not yet"},
    {"finished_at_ms",  TASK(NUMBER, finished_at_ms),
                        .meaning = "When the leader got the report of its end. 0: not yet"},

    {"exit_code",       PROGRAM(INT, exit_code), .is_nullable = true, .none = -1,
                        .meaning = "How the program has ended; null: by a signal, or not yet"},
    {"signal",          PROGRAM(INT, signal), .is_nullable = true,
                        .meaning = "The signal that has ended the program; or null"},
    {"restart",         PROGRAM(STRING, restart), .schema = "Restart",
                        .meaning = "When the program is run again after its end"},
    {"stopping",        PROGRAM(FLAG, is_stopping), .meaning = "It is being stopped, perhaps to begin again"},
    {"started_at_ms",   PROGRAM(NUMBER, started_at_ms),
                        .meaning = "When it began, or its drone got it, if it ended at once. 0: not yet"},
    {"restart_at_ms",   PROGRAM(NUMBER, restart_at_ms),
                        .meaning = "When it is run again. 0: at once, or not"},
    {"restarts",        PROGRAM(INT, restarts),
                        .meaning = "How often it ended by itself and was restarted, since it last ran well"},
    {"ports",           PROGRAM(OBJECT, ports), .schema = "{int}",
                        .meaning = "The number of each port that the program has asked for"},
    {"last_outcome",    PROGRAM(STRING, last_outcome), .schema = "TaskState", .is_nullable = true,
                        .meaning = "How the latest attempt has ended; null: it has not"},
    {"output_lost",     PROGRAM(FLAG, has_lost_output),
                        .meaning = "Its drone could not store all output of the latest attempt"},
    {"started",         PROGRAM(FLAG, has_started),
                        .meaning = "Its program is on a drone and has started, even if it is not ready"},
    {"unreachable",     PROGRAM(FLAG, is_unreachable),
                        .meaning = "Its drone is lost, but the program may still run"},

    {"replicas",        SERVICE(INT, replicas), .none = -1,
                        .meaning = "How many instances the service should have"},
    {"instances",       SERVICE(INT, instances), .meaning = "Instances that have not ended, running or not"},
    {"outdated",        SERVICE(INT, outdated),
                        .meaning = "Instances that still run an older version of the program"},
    {"running",         SERVICE(INT, running),
                        .meaning = "Instances that are ready, reachable, and not being stopped"},
    {"order",           SERVICE(STRING, order),
                        .meaning = "How instances are replaced: start-first or stop-first"},
    {"stopped_first",   SERVICE(FLAG, has_stopped_first),
                        .meaning = "The last update had no room for a spare, and fell back to stop-first"},
    {"restarted",       SERVICE(FLAG, is_restarted),
                        .meaning = "The last change was a restart: its revision repeats the one before"},
    {"rolled_back_from", SERVICE(INT, rolled_back_from),
                        .meaning = "The revision that the last change has undone; 0: it was no rollback"},
    {"revision",        IF(has_revision, INT, revision),
                        .meaning = "The number of the description that the service or instance has"},
    {"phase",           IF(has_progress, STRING, phase),
                        .meaning = "steady, starting, stopping, updating, rolling-back, draining, spreading"},
    {"obstacle",        IF(has_progress, STRING, obstacle), .is_nullable = true,
                        .meaning = "What halts the service: room, drone, data, failing or port; or null"},
    {"progress",        IF(has_progress, STRING, progress),
                        .meaning = "The same for people. Only the leader reports these three"},

    {"service",         INSTANCE(STRING, service), .meaning = "The id of the service of this instance"},
    {"superseded",      INSTANCE(FLAG, is_superseded),
                        .meaning = "The instance is from before the last update or restart of its service"},
    {"data",            INSTANCE(STRING, data), .is_nullable = true,
                        .meaning = "The name of its lasting directory; or null"},

    {"schedule",        SCHEDULE(STRING, schedule), .meaning = "When it starts a run: five cron fields"},
    {"timezone",        SCHEDULE(STRING, timezone), .meaning = "The time zone of these fields"},
    {"next_run_at_ms",  SCHEDULE(NUMBER, next_run_at_ms),
                        .meaning = "The next due time, which passes if the last run has not ended. 0: none"},
    {"last_run",        SCHEDULE(STRING, last_run), .is_nullable = true,
                        .meaning = "The id of its latest run; or null"},
    {"last_run_state",  SCHEDULE(STRING, last_run_state), .schema = "TaskState", .is_nullable = true,
                        .meaning = "The state of that run; or null"},
    {"scheduled_by",    IF(is_run, STRING, scheduled_by), .meaning = "The id of the schedule of this run"},

    {"up",              IF(has_up, FLAG, is_up),
                        .meaning = "The leader has confirmed that it still runs 3 seconds after its start"},
    {"usage",           IF(has_usage, OBJECT, usage), .schema = "Usage",
                        .meaning = "What the program uses, or all instances together. Only from the leader"},
    {"publish",         IF(has_publish, OBJECT, publish), .schema = "{text}",
                        .meaning = "The address of each published port; not of instances"},
    {"waiting_for",     IF(has_waiting_for, STRING, waiting_for), .is_nullable = true,
                        .meaning = "Why it does not run yet; or null. A listing explains only the first few"},
    {0},
};

const struct hive_task_field hive_task_event_fields[] = {
    {"time_ms",    EVENT(NUMBER, time_ms), .meaning = "When it happened", .is_required = true},
    {"state",      EVENT(STRING, state), .schema = "TaskState", .is_required = true,
                   .meaning = "How the attempt went on"},
    {"attempt",    EVENT(INT, attempt), .meaning = "Counts from 1; 0: before the first", .is_required = true},
    {"drone",      EVENT(STRING, drone), .meaning = "The address of its drone", .is_nullable = true},
    {"drone_name", EVENT(STRING, drone_name), .meaning = "While that is registered", .is_nullable = true},
    {"exit_code",  EVENT(INT, exit_code), .meaning = "If it has exited", .is_nullable = true, .none = -1},
    {"signal",     EVENT(INT, signal), .meaning = "If a signal has ended it", .is_nullable = true},
    {"detail",     EVENT(STRING, detail), .meaning = "One sentence for people"},
    {0},
};
/* clang-format on */

static void append_text(struct hive_buffer *json, const char *text, bool is_nullable)
{
    if (text && *text)
        hive_json_append_string(json, text, strlen(text));
    else
        hive_buffer_append_text(json, is_nullable ? "null" : "\"\"");
}

static void append_object(struct hive_buffer *json, const cJSON *object)
{
    char *text = object ? cJSON_PrintUnformatted(object) : NULL;
    hive_buffer_append_text(json, text ? text : "{}");
    cJSON_free(text);
}

static void append_value(struct hive_buffer *json, const struct hive_task_field *field, const void *member)
{
    if (field->type == HIVE_JSON_STRING) {
        append_text(json, *(const char *const *)member, field->is_nullable);
    } else if (field->type == HIVE_JSON_FLAG) {
        hive_buffer_append_text(json, *(const bool *)member ? "true" : "false");
    } else if (field->type == HIVE_JSON_NUMBER) {
        hive_buffer_format(json, "%" PRId64, *(const int64_t *)member);
    } else if (field->type == HIVE_JSON_OBJECT) {
        append_object(json, *(const cJSON *const *)member);
    } else {
        assert(field->type == HIVE_JSON_INT);
        if (field->is_nullable && *(const int *)member == field->none)
            hive_buffer_append_text(json, "null");
        else
            hive_buffer_format(json, "%d", *(const int *)member);
    }
}

static void append_fields(struct hive_buffer *json, const struct hive_task_field *field, const void *source)
{
    assert(json->size > 0);
    for (; field->name; field++) {
        if (field->group && !((const bool *)source)[field->group])
            continue;
        hive_buffer_append_text(json, json->data[json->size - 1] == '{' ? "\"" : ",\"");
        hive_buffer_append_text(json, field->name);
        hive_buffer_append_text(json, "\":");
        append_value(json, field, (const char *)source + field->offset);
    }
}

void hive_task_append(struct hive_buffer *json, const struct hive_task *task)
{
    append_fields(json, hive_task_fields, task);
}

void hive_task_event_append(struct hive_buffer *json, const struct hive_task_event *event)
{
    append_fields(json, hive_task_event_fields, event);
}

/* -ENOENT: missing or null. */
static int read_value(const cJSON *json, const struct hive_task_field *field, void *member,
                      struct hive_error *error)
{
    if (field->type == HIVE_JSON_STRING) {
        *(const char **)member = "";
        return hive_json_string(json, field->name, (const char **)member, error);
    }
    if (field->type == HIVE_JSON_FLAG)
        return hive_json_bool(json, field->name, member, error);
    if (field->type == HIVE_JSON_NUMBER)
        return hive_json_int(json, field->name, 0, INT64_MAX, member, error);
    if (field->type == HIVE_JSON_OBJECT)
        return hive_json_object(json, field->name, (const cJSON **)member, error);
    int64_t number = field->none;
    int result = hive_json_int(json, field->name, 0, INT_MAX, &number, error);
    *(int *)member = (int)number;
    return result;
}

static int read_fields(const cJSON *json, const struct hive_task_field *field, void *target,
                       struct hive_error *error)
{
    bool is_wrong = false;
    for (; field->name; field++) {
        int result = read_value(json, field, (char *)target + field->offset, is_wrong ? NULL : error);
        is_wrong |= result && (result != -ENOENT || field->is_required);
        if (!result && field->group)
            ((bool *)target)[field->group] = true;
    }
    return is_wrong ? -EINVAL : 0;
}

/* Version 1.0.0 has these facts only in "detail". */
static void add_missing_codes(struct hive_task *task)
{
    task->has_lost_output = hive_released_detail_has_lost_output(task->detail);
    if (hive_task_is_finished(task))
        task->last_outcome = task->state;
    else if (task->restart_at_ms) /* one that is stopped after a failed check can exit with 0, too */
        task->last_outcome =
            task->exit_code == 0 && hive_released_detail_fits_success(task->detail) ? "succeeded" : "failed";
}

int hive_task_read(const cJSON *json, struct hive_task *task, struct hive_error *error)
{
    *task = (struct hive_task){0};
    int result = read_fields(json, hive_task_fields, task, error);
    if (task->is_program && !hive_json_has(json, "output_lost"))
        add_missing_codes(task);
    return result;
}

int hive_task_event_read(const cJSON *json, struct hive_task_event *event, struct hive_error *error)
{
    *event = (struct hive_task_event){0};
    return read_fields(json, hive_task_event_fields, event, error);
}

struct hive_task hive_task_of(const cJSON *json)
{
    struct hive_task task;
    hive_task_read(json, &task, NULL);
    return task;
}

bool hive_task_is(const struct hive_task *task, const char *state)
{
    return strcmp(task->state, state) == 0;
}

bool hive_task_is_finished(const struct hive_task *task)
{
    static const char *const unfinished[] = {"held",    "pending", "assigned",
                                             "running", "service", "scheduled"};
    for (size_t i = 0; i < sizeof unfinished / sizeof *unfinished; i++)
        if (hive_task_is(task, unfinished[i]))
            return false;
    return true;
}

bool hive_task_keeps_failing(const struct hive_task *task, int64_t now_ms)
{
    if (task->restarts < HIVE_TASK_MANY_RESTARTS || task->is_stopping)
        return false;
    if (hive_task_is(task, "running"))
        return now_ms - task->started_at_ms < HIVE_RESTART_STABLE_MS;
    return hive_task_is(task, "pending") || hive_task_is(task, "assigned");
}
