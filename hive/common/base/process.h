/* The functions on processes that libhive does not install. */
#ifndef BASE_PROCESS_H
#define BASE_PROCESS_H

#include "hive/process.h"

/* A running process, as /proc/PID/stat describes it. */
struct process_row {
    struct hive_process process;
    char state;
    pid_t parent;
    bool is_zombie;
    bool is_ours; /* a descendant of this process */
};

/* Reads /proc/PID/stat into `row`, also for a zombie. Returns 0, -ESRCH if there is no such process, or
 * another negative errno if descriptors or memory ran out. */
int process_read_stat_of_any(pid_t pid, struct process_row *row);

/* Reads /proc/PID/stat into `row`, as process_read_stat_of_any does, but also returns -ESRCH for a zombie. */
int process_read_stat(pid_t pid, struct process_row *row);

/* Sends a signal like hive_process_signal, but with the code SI_QUEUE and this value. If the system cannot
 * queue the signal, an ordinary one is sent. */
int process_queue_signal(struct hive_process process, int number, int value);

#endif
