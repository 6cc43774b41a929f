/* A hivetop without a screen, which records the cluster into its directory. Main thread only. */
#ifndef RUN_RECORDER_H
#define RUN_RECORDER_H

#include <stdbool.h>

#include "hive/cluster_file.h"
#include "hive/process.h"

#define RECORDING_NAME "recording.jsonl"

struct recorder {
    struct hive_process hivetop;
    /* A pipe with a line for each frame; -1: it does not run. */
    int frames;
};

/* Returns when the recording has begun. If it cannot, prints a warning. */
void recorder_start(struct recorder *recorder, const struct hive_cluster_file *cluster_file);

/* Call it when `frames` is readable. Returns the number of new frames. */
int recorder_read(struct recorder *recorder);

/* `is_needed`: first lets it record the present state, and write everything. */
void recorder_stop(struct recorder *recorder, bool is_needed);

#endif
