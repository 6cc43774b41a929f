/* Runs a hivetop without a screen, which records the cluster into its directory. Use it on the main thread
 * only. */
#ifndef RUN_RECORDER_H
#define RUN_RECORDER_H

#include <stdbool.h>

#include "hive/cluster_file.h"
#include "hive/process.h"

#define RECORDING_NAME "recording.jsonl"

struct recorder {
    struct hive_process hivetop;
    /* The pipe on which hivetop prints a line for each frame, or -1 if hivetop does not run. */
    int frames;
};

/* Starts a hivetop that records the cluster, and waits until the recording has begun. Prints a warning if
 * hivetop cannot be started. */
void recorder_start(struct recorder *recorder, const struct hive_cluster_file *cluster_file);

/* Reads hivetop's output, and returns the number of new frames. Call it when `frames` is readable. */
int recorder_read(struct recorder *recorder);

/* Ends the recording hivetop. If the recording `is_needed`, first waits until hivetop has recorded the
 * present state and written it. */
void recorder_stop(struct recorder *recorder, bool is_needed);

#endif
