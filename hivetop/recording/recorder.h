/* Records to a file or a pipe. One thread. */
#ifndef RECORDING_RECORDER_H
#define RECORDING_RECORDER_H

#include "hive/error.h"
#include "model/model.h"

struct recorder;

/* Creates the file of a recording, and writes the model's nodes to it. The model must have no answers yet.
 * Returns NULL and sets `error` if the file cannot be written, or is not empty. */
struct recorder *recorder_open(const char *path, const struct model *model, struct hive_error *error);

/* Records one update of the model. This is an update_listener whose context is the recorder. */
void recorder_take(void *context, const struct model *model, const struct update *update);

/* Records what is new in a log file. */
void recorder_copy_log(struct recorder *recorder, const struct model *model, const char *path);

/* Records that another cluster is shown from now on, with the nodes of `model`. */
void recorder_restart(struct recorder *recorder, const struct model *model);

/* Writes the buffered lines. Returns 0, or a negative errno with a message. An error is returned only once,
 * and ends the recording. */
int recorder_flush(struct recorder *recorder, struct hive_error *error);

/* Returns true if buffered lines are waiting to be written. */
bool recorder_has_lines(const struct recorder *recorder);

/* Returns 0, or the negative errno that has ended the recording, with a message in `error`. */
int recorder_check(const struct recorder *recorder, struct hive_error *error);

/* Writes the remaining lines, closes the file and frees the recorder, which may be NULL. Returns 0, or the
 * error that has ended the recording. */
int recorder_close(struct recorder *recorder, struct hive_error *error);

#endif
