/* The document of a task in GET /tasks and GET /tasks/ID. One table writes, reads and describes it: a new
 * field is a member here and a row in hive/common/reports/task.c. Pure. */
#ifndef INTERNAL_TASK_H
#define INTERNAL_TASK_H

#include "base/json_table.h"

#define HIVE_TASK_MANY_RESTARTS   3     /* a program with this many restarts in a row keeps failing */
#define HIVE_TASK_LONG_WAITING_MS 60000 /* a task that waits this long for a drone needs attention */

/* A task as the API shows it. The table in task.c explains the members. They own nothing: texts and objects
 * belong to the document that was read, or to the writer. After reading, no text is NULL. Times are Unix
 * times. */
struct hive_task {
    const char *id, *name, *kind, *text, *state, *drone, *drone_name, *drone_hostname, *detail;
    int attempt;
    int64_t submitted_at_ms, assigned_at_ms, finished_at_ms;

    /* The first flag of each group says whether the document has its fields. */
    bool is_program;
    int exit_code, signal; /* -1 and 0 if there is none */
    const char *restart, *last_outcome;
    bool is_stopping, has_lost_output, has_started, is_unreachable, is_unhealthy;
    int64_t started_at_ms, restart_at_ms;
    int restarts;
    const cJSON *ports;

    bool is_service;
    int replicas, instances, outdated, running, rolled_back_from;
    const char *order;
    bool has_stopped_first, is_restarted;

    bool has_revision;
    int revision;

    bool has_application;
    const char *application, *label;

    bool has_progress;
    const char *phase, *obstacle, *progress;

    bool is_instance;
    const char *service, *data;
    bool is_superseded;

    bool is_schedule;
    const char *schedule, *timezone, *last_run, *last_run_state;
    int64_t next_run_at_ms;

    bool is_run;
    const char *scheduled_by;

    bool has_up, is_up;

    bool has_shortfall;
    const char *shortfall;

    bool has_usage, has_publish;
    const cJSON *usage, *publish;

    bool has_waiting_for;
    const char *waiting_for;
};

/* An entry of "events". */
struct hive_task_event {
    int64_t time_ms;
    const char *state, *drone, *drone_name, *drone_hostname, *detail;
    int attempt, exit_code, signal;
};

/* The tables of the fields. Each ends with a zeroed row, and the list of names ends with NULL. */
extern const struct json_view_field hive_task_fields[], hive_task_event_fields[];
extern const char *const hive_task_restart_names[]; /* in the order of enum fsm_restart */

/* Appends the fields of a task to the JSON object at the end of `json`, without the closing brace. */
void hive_task_append(struct hive_buffer *json, const struct hive_task *task);
/* Appends the fields of a task's event to the JSON object at the end of `json`, without the closing brace. */
void hive_task_event_append(struct hive_buffer *json, const struct hive_task_event *event);

/* Reads a task from its JSON document, which may be NULL. Returns 0, or -EINVAL with an error that names the
 * first wrong field; all other fields are read even then. */
int hive_task_read(const cJSON *json, struct hive_task *task, struct hive_error *error);
/* Reads an event of a task from JSON. Wrong fields are handled as by hive_task_read. */
int hive_task_event_read(const cJSON *json, struct hive_task_event *event, struct hive_error *error);

/* Returns the task in the document `json`, and ignores wrong fields. This is for callers that search a
 * list. */
struct hive_task hive_task_of(const cJSON *json);

bool hive_task_is(const struct hive_task *task, const char *state);

/* Returns true if the task has ended and will never run again. */
bool hive_task_is_finished(const struct hive_task *task);

/* Returns true if the task should run, has ended by itself many times in a row, and has not run for long
 * since. `now_ms` is on the clock of `started_at_ms`. */
bool hive_task_keeps_failing(const struct hive_task *task, int64_t now_ms);

/* Returns the name of the task, with its application if that is needed to tell the task from others. */
const char *hive_task_label(const struct hive_task *task);

#endif
