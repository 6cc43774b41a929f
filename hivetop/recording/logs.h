/* Log files in a recording, as lines of the type "log": the output and the messages of a user's replicas.
 * Their lines have times of their own, so they can be anywhere in the recording. One thread. */
#ifndef RECORDING_LOGS_H
#define RECORDING_LOGS_H

#include <cjson/cJSON.h>

#include "hive/limits.h"
#include "reports/log_reader.h"

#define RECORDED_LOGS       ((size_t)2 * HIVE_QUEENS)
#define RECORDED_LOGS_BYTES ((size_t)128 * 1024 * 1024) /* of all logs together; later lines are left out */

/* How far each log file was copied. A zeroed copier has copied nothing yet. */
struct log_copier {
    struct copied_log {
        struct hive_log_reader reader;
        int64_t offset;
    } logs[RECORDED_LOGS];
    size_t count, bytes;
};

/* Appends what is new in the log file at `path` to `lines`, as lines of a recording with the time
 * `time_ms`. */
void log_copier_copy(struct log_copier *copier, const char *path, int64_t time_ms, struct hive_buffer *lines);
void log_copier_finish(struct log_copier *copier);

/* The log files of a recording that is played, as files in memory. A zeroed struct has none. */
struct recorded_logs {
    struct recorded_log {
        char name[2 * HIVE_NAME_BYTES], path[32];
        int file;
    } logs[RECORDED_LOGS];
    size_t count, bytes;
};

/* Appends the text of a recording's line to its log file in memory, if the line has the type "log". Other
 * lines are ignored. */
void recorded_logs_take(struct recorded_logs *logs, const cJSON *line);
void recorded_logs_finish(struct recorded_logs *logs);

/* Returns a path from which the node's recorded output, or with `is_network` its messages, can be read.
 * Returns NULL if the recording has no such log. */
const char *recorded_logs_path(const struct recorded_logs *logs, const char *node, bool is_network);

#endif
