/* How one run of hive apply gets along with the other runs for its application; see runs.c. Functions that
 * return an exit status print their errors. Thread: main. */
#ifndef CLI_APPLICATIONS_RUNS_H
#define CLI_APPLICATIONS_RUNS_H

#include "cli/cli.h"

enum run_phase {
    RUN_WAITING,  /* the run reads, uploads or waits, and reports again before it changes anything */
    RUN_CHANGING, /* the run has checked for later runs, and is sending a change */
    RUN_DONE,
    RUN_FAILED,
};

/* The state of one run. It begins zeroed, and until run_begin() it reports nothing and sees no other runs. */
struct apply_run {
    /* The body of POST /applies, and the leader's last answer; both owned. */
    cJSON *report, *answer;
    /* The phase and the monotonic time of the last report. */
    enum run_phase phase;
    int64_t reported_ms;
    /* The term of the leader that has numbered this run. */
    int64_t first_term;
    /* Set by cli_wait_for_goal() if the awaited service has an obstacle, such as a lack of room. */
    bool is_stuck;
    /* The run was stuck or suspended when a later run began, which is then probably meant to replace it. */
    bool was_stuck;
};

/* Gets a number for the run from the leader, and waits until no earlier run is in the middle of a change.
 * Takes ownership of `report`, which has the "application", the "names" in its file, an empty list of "jobs",
 * and whether it "prunes". */
enum hive_exit run_begin(struct apply_run *run, const struct cli *cli, cJSON *report);
/* Reports the run's phase to the leader, and stores the answer, which lists the other runs. */
enum hive_exit run_report(struct apply_run *run, const struct cli *cli, enum run_phase phase);
/* Reports that `cli->run` is waiting, at most once a second, and does nothing if that is NULL. Waits and
 * uploads call it often. It prints no error if no leader answers, since its caller will. */
void run_keep_alive(const struct cli *cli);
/* Adds a job for whose end the run will wait to its next reports, so that later runs spare that job. */
void run_add_job(struct apply_run *run, const char *name);
/* Reports the result of the run to the leader, and frees the run's members. */
void run_finish(struct apply_run *run, const struct cli *cli, enum hive_exit result);

/* The following functions judge by the last answer of the leader. */

/* Returns the report of the latest run that has taken over this service or job, or NULL. Without a name, any
 * later run counts. */
const cJSON *run_find_successor(const struct apply_run *run, const char *name);
/* Returns the phase of another run. One that has fallen silent before its end counts as failed. */
enum run_phase run_phase_of(const cJSON *other);
/* Returns true if an earlier run waits for the end of this job, or if a new leader cannot know that yet. */
bool run_must_spare(const struct apply_run *run, const char *job);
/* Returns true if the leader has changed since run_begin, so that it may not know of later runs. */
bool run_may_miss_successors(const struct apply_run *run);

#endif
