/* /proc/PID/stat, for the files of this folder. */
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

/* 0; -ESRCH if there is no such process; or the errno of a shortage. */
int process_read_stat_of_any(pid_t pid, struct process_row *row);

/* The same, but -ESRCH for a zombie, too. */
int process_read_stat(pid_t pid, struct process_row *row);

#endif
