/* A run is a scenario with one seed, on a thread of its own. It repeats trials until the scenario's situation
 * has arisen, and keeps the logs and the recording of a failure or a minor breach. */
#ifndef CHECK_RUN_H
#define CHECK_RUN_H

#include <pthread.h>

#include "check/verdict.h"

struct run {
    const struct scenario *scenario;
    struct trial_settings settings;
    int attempts;
    /* Whether a minor breach fails the check, and whether this is its first run. If the program serves no
     * request in the first run, other options are tried. */
    bool is_strict, is_first;
    /* The directory in which a failure is kept, the one for attempts with only minor breaches, and the
     * command that repeats the run. All are owned. */
    char *directory, *aside, *repeat;

    /* Valid after run_has_ended: 0 and a verdict, which the caller finishes, or a negative errno and
     * `error`. */
    int result;
    struct verdict verdict;
    struct hive_error error;

    pthread_t thread;
    atomic_bool has_ended;
    char step[TRIAL_TEXT];
};

/* Starts the run on a new thread. Returns 0, or a negative errno and a message. */
int run_start(struct run *run, struct hive_error *error);
/* Returns true if the run has ended, and then joins its thread. After that, do not call this function again
 * unless the run was restarted. */
bool run_has_ended(struct run *run);
/* Returns true if more than half of the run's time limit is left for another attempt. */
bool run_may_repeat(const struct run *run);
/* Frees the verdict of the run, and removes the directories with its logs and recordings. */
void run_discard(struct run *run);
/* Copies the text of the run's current step to `step`. It may be called while the run's thread is active. */
void run_read_step(const struct run *run, char step[TRIAL_TEXT]);

#endif
