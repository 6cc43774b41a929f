/* The format of recordings: JSON lines that repeat the updates of a model. Files have it (--record, traces
 * of the simulator), and so has the history in memory. The first line of a file is a header; the others
 * have the fields "type" and "time_ms", the time since the beginning. One thread. */
#ifndef MODEL_RECORDING_H
#define MODEL_RECORDING_H

#include <cjson/cJSON.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "model/model.h"

#define RECORDING_START_MS INT64_C(1000000) /* the model's time at the beginning of every file */

/* ---- writing ---- */

struct recording_writer {
    /* The model's time at the beginning. */
    int64_t start_ms;
    /* The difference of the model's two clocks, as a reader knows it. */
    int64_t unix_offset_ms;
    struct hive_buffer lines;
};

/* Starts at the model's time. */
void recording_start(struct recording_writer *writer, const struct model *model);

/* The same for a file: appends its header, and the model as it is. */
void recording_start_file(struct recording_writer *writer, const struct model *model);

/* Appends the update of the model. */
void recording_write(struct recording_writer *writer, const struct model *model, const struct update *update);

/* ---- reading ---- */

struct recording_reader {
    /* As of the last line that was applied. */
    struct model model;
    int64_t start_ms;
    int64_t unix_offset_ms;
    /* A trace of the simulator, which has a line only if something changes: until then, nodes are up to
     * date. */
    bool is_trace;
};

/* Reads the first line of a file. -EINVAL if it is none, or one of a newer version. */
int recording_read_header(struct recording_reader *reader, const char *line, size_t bytes,
                          struct hive_error *error);

/* Parses a line and its time. NULL and an error if it is damaged; release with cJSON_Delete. */
cJSON *recording_parse(const struct recording_reader *reader, const char *line, size_t bytes, int64_t *at_ms,
                       struct hive_error *error);

/* Applies a parsed line to the model. 0 or -EINVAL; the model can be used in both cases. */
int recording_apply(struct recording_reader *reader, const cJSON *line, int64_t at_ms,
                    struct hive_error *error);

/* Sets the time of the model, to show it. */
void recording_set_time(struct recording_reader *reader, int64_t at_ms);

/* ---- recording to a file ---- */

struct recorder;

/* Creates the file, and writes the model's nodes to it; the model has no answers yet. NULL and an error if it
 * cannot be written, or is not empty. */
struct recorder *recorder_open(const char *path, const struct model *model, struct hive_error *error);

/* An update_listener; the context is the recorder. */
void recorder_take(void *context, const struct model *model, const struct update *update);

/* Records what is new in a log file. */
void recorder_copy_log(struct recorder *recorder, const struct model *model, const char *path);

/* Another cluster is shown from now on. */
void recorder_restart(struct recorder *recorder, const struct model *model);

/* Writes what has gathered. 0, or a negative errno and a message, once: then the recording has ended. */
int recorder_flush(struct recorder *recorder, struct hive_error *error);

/* Something has gathered, or a pipe has not taken all of it yet. */
bool recorder_has_lines(const struct recorder *recorder);

/* 0, or the error that has ended the recording. */
int recorder_check(const struct recorder *recorder, struct hive_error *error);

/* `recorder` may be NULL. Writes the rest, and returns the same as recorder_check. */
int recorder_close(struct recorder *recorder, struct hive_error *error);

#endif
