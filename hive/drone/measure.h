/* Measures the processor time and memory of a running program with all its processes. It reads only /proc,
 * and so needs no control group. Only one thread at a time may use a measurement. */
#ifndef DRONE_MEASURE_H
#define DRONE_MEASURE_H

#include "base/usage.h"
#include "hive/process.h"

/* The readings of one program. It starts zeroed. The figures are valid once `cpu` has a rate, which is in
 * percent. */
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

/* Updates `measurement` with a new reading of the processor time and memory of the task in `directory`. A
 * container is measured only if conmon or containerd runs it where this process can see it. */
void measure_program(struct measurement *measurement, struct hive_process supervisor, const char *directory);

#endif
