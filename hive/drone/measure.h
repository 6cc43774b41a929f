/* Measures a running program with all its processes, by /proc alone: that needs no control group. One thread
 * for each measurement. */
#ifndef DRONE_MEASURE_H
#define DRONE_MEASURE_H

#include "base/usage.h"
#include "hive/process.h"

/* Starts zeroed. The figures are valid once `cpu` has a rate, in percent. */
struct measurement {
    /* The parent of the program: its supervisor, or the monitor of its container. */
    struct hive_process parent;
    struct hive_meter cpu;
    int64_t memory_bytes;
    /* At the last walk through the pages: the sums of the anonymous pages and of the page faults of all
     * processes, and how many of those pages were duplicates. */
    struct page_walk {
        int64_t pages, faults, duplicates;
    } walk;
};

/* Takes the next reading of the task in `directory`. A container has none unless conmon or containerd runs it
 * where this process can see it. */
void measure_program(struct measurement *measurement, struct hive_process supervisor, const char *directory);

#endif
