/* Random faults while the user's command is the only client. They are listed in the log `chaos`. */
#ifndef RUN_FAULTS_H
#define RUN_FAULTS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "chaos/schedule.h"

/* Zeroed: there are none. */
struct run_faults {
    struct chaos_schedule schedule;
    FILE *log;
    struct observer *observer;
    struct injector *injector;
    int64_t began_ms; /* monotonic */
    size_t next;      /* in the plan */
};

/* Makes the plan, and prints its seed. 0, or a negative errno and a message. */
int run_faults_init(struct run_faults *faults, const struct hive_cluster_file *cluster_file,
                    struct chaos_choice choice, struct hive_error *error);

/* Starts threads. */
void run_faults_start(struct run_faults *faults);

/* Injects the faults that are due. Returns the milliseconds until the next one, or -1. */
int run_faults_inject(struct run_faults *faults);

/* Removes all faults, and prints how many there were. */
void run_faults_finish(struct run_faults *faults);

#endif
