/* Records to a file or a pipe. One thread. */
#ifndef RECORDING_RECORDER_H
#define RECORDING_RECORDER_H

#include "hive/error.h"
#include "model/model.h"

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
