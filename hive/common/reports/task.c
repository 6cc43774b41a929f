/* The tables of the task document. They are views, which copy nothing: a listing can have tens of
 * thousands of tasks, and most readers only search it. */
#include "reports/task.h"

#include <string.h>

#include "base/released_texts.h"
#include "hive/limits.h"

const char *const hive_task_restart_names[] = {"never", "on-failure", "always", NULL};

#define FIELD(owner, key, kind, member)                                                                      \
    .field.name = (key), .field.type = HIVE_JSON_##kind, .field.offset = offsetof(struct owner, member)
#define TASK(...)     FIELD(hive_task, __VA_ARGS__)
#define EVENT(...)    FIELD(hive_task_event, __VA_ARGS__)
#define IF(flag, ...) TASK(__VA_ARGS__), .field.present = offsetof(struct hive_task, flag)
#define PROGRAM(...)  IF(is_program, __VA_ARGS__)
#define SERVICE(...)  IF(is_service, __VA_ARGS__)
#define SCHEDULE(...) IF(is_schedule, __VA_ARGS__)
#define INSTANCE(...) IF(is_instance, __VA_ARGS__)
#define REQUIRED      .field.is_required = true

/* clang-format off */
const struct json_view_field hive_task_fields[] = {
    {TASK("id", STRING, id), .meaning = "Such as task-12", REQUIRED},
    {TASK("name", STRING, name), .meaning = "For people; may be empty"},
    {TASK("kind", STRING, kind), .meaning = "What it is", .schema = "TaskKind"},
    {TASK("text", STRING, text), .meaning = "What the task prints, or its command line"},
    {TASK("state", STRING, state), .schema = "TaskState", REQUIRED,
        .meaning = "What it does now"},
    {TASK("drone", STRING, drone), .meaning = "The address of its drone", .is_nullable = true},
    {TASK("drone_name", STRING, drone_name), .is_nullable = true,
        .meaning = "The name of its drone, while that is registered"},
    {TASK("drone_hostname", STRING, drone_hostname), .is_nullable = true,
        .meaning = "The host name of its drone, if that has one of its own"},
    {TASK("attempt", INT, attempt), .meaning = "How often it was given to a drone"},
    {TASK("detail", STRING, detail), .meaning = "One sentence for people"},
    {TASK("submitted_at_ms", NUMBER, submitted_at_ms), .meaning = "When it was submitted"},
    {TASK("assigned_at_ms", NUMBER, assigned_at_ms), .meaning = "When a drone got it. 0: not yet"},
    {TASK("finished_at_ms", NUMBER, finished_at_ms),
        .meaning = "When the leader got the report of its end. 0: not yet"},

    {PROGRAM("exit_code", INT, exit_code), .is_nullable = true, .none = -1,
        .meaning = "How the program has ended; null: by a signal, or not yet"},
    {PROGRAM("signal", INT, signal), .is_nullable = true,
        .meaning = "The signal that has ended the program; or null"},
    {PROGRAM("restart", STRING, restart), .schema = "Restart",
        .meaning = "When the program is run again after its end"},
    {PROGRAM("stopping", FLAG, is_stopping), .meaning = "It is being stopped, perhaps to begin again"},
    {PROGRAM("started_at_ms", NUMBER, started_at_ms),
        .meaning = "When it began, or its drone got it, if it ended at once. 0: not yet"},
    {PROGRAM("restart_at_ms", NUMBER, restart_at_ms),
        .meaning = "When it is run again. 0: at once, or not"},
    {PROGRAM("restarts", INT, restarts),
        .meaning = "How often it ended by itself and was restarted, since it last ran well"},
    {PROGRAM("ports", OBJECT, ports), .schema = "{int}",
        .meaning = "The number of each port that the program has asked for"},
    {PROGRAM("last_outcome", STRING, last_outcome), .schema = "TaskState", .is_nullable = true,
        .meaning = "How the latest attempt has ended; null: it has not"},
    {PROGRAM("output_lost", FLAG, has_lost_output),
        .meaning = "Its drone could not store all output of the latest attempt"},
    {PROGRAM("started", FLAG, has_started),
        .meaning = "Its program is on a drone and has started, even if it is not ready"},
    {PROGRAM("unreachable", FLAG, is_unreachable),
        .meaning = "Its drone is lost, but the program may still run"},
    {PROGRAM("unhealthy", FLAG, is_unhealthy),
        .meaning = "Its last health check, or an instance's, has failed or is overdue. Only from the leader"},

    {SERVICE("replicas", INT, replicas), .none = -1,
        .meaning = "How many instances the service should have"},
    {SERVICE("instances", INT, instances), .meaning = "Instances that have not ended, running or not"},
    {SERVICE("outdated", INT, outdated),
        .meaning = "Instances that still run an older version of the program"},
    {SERVICE("running", INT, running),
        .meaning = "Instances that are ready, reachable, and not being stopped"},
    {SERVICE("order", STRING, order),
        .meaning = "How instances are replaced: start-first or stop-first"},
    {SERVICE("stopped_first", FLAG, has_stopped_first),
        .meaning = "The last update had no room for a spare, and fell back to stop-first"},
    {SERVICE("restarted", FLAG, is_restarted),
        .meaning = "The last change was a restart: its revision repeats the one before"},
    {SERVICE("rolled_back_from", INT, rolled_back_from),
        .meaning = "The revision that the last change has undone; 0: it was no rollback"},
    {IF(has_revision, "revision", INT, revision),
        .meaning = "The number of the description that the service or instance has"},
    {IF(has_progress, "phase", STRING, phase),
        .meaning = "steady, starting, stopping, updating, rolling-back, draining, spreading, moving"},
    {IF(has_progress, "obstacle", STRING, obstacle), .is_nullable = true,
        .meaning = "What halts the service: room, drone, data, failing or port; or null"},
    {IF(has_progress, "progress", STRING, progress),
        .meaning = "The same for people. Only the leader reports these three"},

    {INSTANCE("service", STRING, service), .meaning = "The id of the service of this instance"},
    {INSTANCE("superseded", FLAG, is_superseded),
        .meaning = "The instance is from before the last update or restart of its service"},
    {PROGRAM("data", STRING, data), .is_nullable = true,
        .meaning = "The name of its lasting directory; or null"},

    {SCHEDULE("schedule", STRING, schedule), .meaning = "When it starts a run: five cron fields"},
    {SCHEDULE("timezone", STRING, timezone), .meaning = "The time zone of these fields"},
    {SCHEDULE("next_run_at_ms", NUMBER, next_run_at_ms),
        .meaning = "The next due time, which passes if the last run has not ended. 0: none"},
    {SCHEDULE("last_run", STRING, last_run), .is_nullable = true,
        .meaning = "The id of its latest run; or null"},
    {SCHEDULE("last_run_state", STRING, last_run_state), .schema = "TaskState", .is_nullable = true,
        .meaning = "The state of that run; or null"},
    {IF(is_run, "scheduled_by", STRING, scheduled_by), .meaning = "The id of the schedule of this run"},

    {IF(has_application, "application", STRING, application),
        .meaning = "The application that it belongs to"},
    {IF(has_application, "label", STRING, label),
        .meaning = "Its name; APPLICATION/NAME while another application uses that name, too"},
    {IF(has_up, "up", FLAG, is_up),
        .meaning = "The leader has confirmed that it still runs 3 seconds after its start"},
    {IF(has_shortfall, "shortfall", STRING, shortfall), .is_nullable = true,
        .meaning = "How it differs from what was asked for; or null. Not of instances"},
    {IF(has_usage, "usage", OBJECT, usage), .schema = "Usage",
        .meaning = "What the program uses, or all instances together. Only from the leader"},
    {IF(has_publish, "publish", OBJECT, publish), .schema = "{text}",
        .meaning = "The address of each published port; not of instances"},
    {IF(has_waiting_for, "waiting_for", STRING, waiting_for), .is_nullable = true,
        .meaning = "Why it does not run yet; or null. A listing explains only the first few"},
    {.field.name = NULL},
};

const struct json_view_field hive_task_event_fields[] = {
    {EVENT("time_ms", NUMBER, time_ms), .meaning = "When it happened", REQUIRED},
    {EVENT("state", STRING, state), .schema = "TaskState", REQUIRED,
        .meaning = "How the attempt went on"},
    {EVENT("attempt", INT, attempt), .meaning = "Counts from 1; 0: before the first", REQUIRED},
    {EVENT("drone", STRING, drone), .meaning = "The address of its drone", .is_nullable = true},
    {EVENT("drone_name", STRING, drone_name), .meaning = "While that is registered", .is_nullable = true},
    {EVENT("drone_hostname", STRING, drone_hostname), .meaning = "If that has one", .is_nullable = true},
    {EVENT("exit_code", INT, exit_code), .meaning = "If it has exited", .is_nullable = true, .none = -1},
    {EVENT("signal", INT, signal), .meaning = "If a signal has ended it", .is_nullable = true},
    {EVENT("detail", STRING, detail), .meaning = "One sentence for people"},
    {.field.name = NULL},
};
/* clang-format on */

void hive_task_append(struct hive_buffer *json, const struct hive_task *task)
{
    json_view_append(json, hive_task_fields, task);
}

void hive_task_event_append(struct hive_buffer *json, const struct hive_task_event *event)
{
    json_view_append(json, hive_task_event_fields, event);
}

/* Fills in `has_lost_output` and `last_outcome` for a task from a queen of version 1.0.0, which has these
 * facts only in the text of "detail". */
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
    int result = json_view_read(json, hive_task_fields, task, error);
    if (task->is_program && !hive_json_has(json, "output_lost"))
        add_missing_codes(task);
    return result;
}

int hive_task_event_read(const cJSON *json, struct hive_task_event *event, struct hive_error *error)
{
    *event = (struct hive_task_event){0};
    return json_view_read(json, hive_task_event_fields, event, error);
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

const char *hive_task_label(const struct hive_task *task)
{
    return *task->label ? task->label : task->name;
}
