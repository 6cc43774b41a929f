/* Injects random faults while the user's command is the only client. They are listed in the log `chaos`. */
#ifndef RUN_FAULTS_H
#define RUN_FAULTS_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "chaos/schedule.h"

/* A zeroed struct injects no faults. */
struct run_faults {
    struct chaos_schedule schedule;
    FILE *log;
    struct observer *observer;
    struct injector *injector;
    int64_t began_ms;                       /* on the monotonic clock */
    size_t next;                            /* the index of the next fault in the plan */
    struct majority_losses majority_losses; /* while the command ran */
};

/* Plans the faults, opens their log, and prints the seed. `choice.first_fault_ms` is negative if the user has
 * chosen no time. Returns 0, or a negative errno and a message. */
int run_faults_init(struct run_faults *faults, const struct hive_cluster_file *cluster_file,
                    struct chaos_choice choice, struct hive_error *error);

/* Starts the thread that observes the cluster and the clock of the plan, and returns once a fault at time 0
 * is in effect. The threads inherit the caller's signal mask. */
void run_faults_start(struct run_faults *faults);

/* Injects the faults that are due. Returns the milliseconds until the next fault, or -1 if none is left. */
int run_faults_inject(struct run_faults *faults);

/* Records that the command has ended. The faults stay in effect until run_faults_finish. */
void run_faults_end(struct run_faults *faults);

/* Removes all faults from the cluster, prints how many were injected, and frees the state in `faults`. */
void run_faults_finish(struct run_faults *faults);

#endif
