/* The format of recordings, and its only writer: JSON lines. The first line of a file is a header; the others
 * have the fields "type" and "time_ms", the time since the beginning. Pure. */
#ifndef CLIENT_RECORDING_LINES_H
#define CLIENT_RECORDING_LINES_H

#include "base/usage.h"
#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/events.h"
#include "hive/json.h"
#include "reports/health.h"
#include "reports/load.h"
#include "story/decisions.h"

#define RECORDING_FORMAT  "hive-trace"
#define RECORDING_VERSION 1

enum recording_type {
    RECORDING_HEALTH,
    RECORDING_STOPPED,
    RECORDING_CLUSTER_FILE,
    RECORDING_LAUNCHER,
    RECORDING_NODE,
    RECORDING_ACTION,
    RECORDING_EVENT,
    RECORDING_NOTE,
    RECORDING_STORY,
    RECORDING_SYSTEM,
    RECORDING_NAME,
    RECORDING_LOAD,
    RECORDING_USAGE,
    RECORDING_RESET,
    RECORDING_CLOCK,
    RECORDING_DECISIONS,
    RECORDING_TASK_NAMES,
    RECORDING_COVERED,
    /* An action that came after release 1.8. Older readers skip a line of an unknown type, but report an
     * unknown action as damage. */
    RECORDING_NEWER_ACTION,
    /* The remaining types are written by the simulator. */
    RECORDING_TRANSITION,
    RECORDING_MEMBERS,
    RECORDING_FAULT,
    RECORDING_END,
    RECORDING_TYPES
};

enum recording_phase { RECORDING_REQUESTED, RECORDING_DONE, RECORDING_FAILED, RECORDING_UNKNOWN };

extern const char *const event_level_names[]; /* "info", "good", "warning", "bad"; ends with NULL */

/* What a task that a drone runs is called on the screen. */
struct task_name {
    uint64_t number;
    char name[HIVE_NAME_BYTES];
};

/* The fields of all types of lines. A line owns its texts and lists only if it was read. */
struct recording_line {
    char node[HIVE_ADDRESS_BYTES];
    bool flag, is_suspended;
    int64_t round_trip_us;
    int error_number;
    enum hive_role role;
    /* An index into event_level_names. */
    int level;
    int fault;
    const char *text;
    enum recording_phase phase;
    struct load_figures load;
    struct hive_cluster_file cluster_file;
    struct hive_transition transition;
    const struct hive_event *events;
    size_t event_count;
    const struct decision *decisions;
    size_t decision_count;
    const struct task_name *task_names;
    size_t task_name_count;
    int64_t unix_ms;

    /* The rest is only written, and may be NULL. Of `health`, the changes since `last_health` are stored. */
    const struct health_report *health, *last_health;
    const struct hive_usage *usage;
    /* A struct that only one program knows, with its table. */
    const void *details;
    const struct hive_json_field *detail_fields;
};

struct recording_layout {
    const char *name;
    const struct hive_json_field *fields;
};
extern const struct recording_layout recording_layouts[RECORDING_TYPES];

void recording_append_header(struct hive_buffer *lines, const char *program, int64_t start_unix_ms);

/* Appends one line of this type to `lines`. Fields that are 0 are left out. */
void recording_append(struct hive_buffer *lines, enum recording_type type, int64_t time_ms,
                      const struct recording_line *line);

/* Inserts one line at the place of its time, after all lines that are not later. `lines` must be a whole file
 * that these functions have written. */
void recording_insert(struct hive_buffer *lines, enum recording_type type, int64_t time_ms,
                      const struct recording_line *line);

/* Appends a line of the type "log" with a piece of the log file that is called `file`. */
void recording_append_log(struct hive_buffer *lines, int64_t time_ms, const char *file, const char *text,
                          size_t bytes);

#endif
