/* Log files in a recording, as lines of the type "log": the output and the messages of a user's replicas.
 * Their lines have times of their own, so they can be anywhere in the recording. One thread. */
#ifndef RECORDING_LOGS_H
#define RECORDING_LOGS_H

#include <cjson/cJSON.h>

#include "client/log_reader.h"
#include "hive/limits.h"

#define RECORDED_LOGS       ((size_t)2 * HIVE_QUEENS)
#define RECORDED_LOGS_BYTES ((size_t)128 * 1024 * 1024) /* of all together; later lines are left out */

/* Zeroed: nothing was copied yet. */
struct log_copier {
    struct copied_log {
        struct hive_log_reader reader;
        int64_t offset;
    } logs[RECORDED_LOGS];
    size_t count, bytes;
};

/* Appends what is new in the file to the lines of a recording that is at `time_ms`. */
void log_copier_copy(struct log_copier *copier, const char *path, int64_t time_ms, struct hive_buffer *lines);
void log_copier_finish(struct log_copier *copier);

/* The files of a recording that is played, in memory. Zeroed: none. */
struct recorded_logs {
    struct recorded_log {
        char name[2 * HIVE_NAME_BYTES], path[32];
        int file;
    } logs[RECORDED_LOGS];
    size_t count, bytes;
};

/* Takes any line of the recording. */
void recorded_logs_take(struct recorded_logs *logs, const cJSON *line);
void recorded_logs_finish(struct recorded_logs *logs);

/* Where the messages or the output of the node can be read; or NULL. */
const char *recorded_logs_path(const struct recorded_logs *logs, const char *node, bool is_network);

#endif
