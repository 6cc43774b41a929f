/* How one run of hive apply gets along with the other runs for its application; see runs.c. Functions that
 * return an exit status print their errors. Thread: main. */
#ifndef CLI_APPLICATIONS_RUNS_H
#define CLI_APPLICATIONS_RUNS_H

#include "cli/applications/application.h"
#include "cli/applications/run_report.h"

/* The wait of a run for its turn. The times are those of the run's own clock. A run whose plan turns out to
 * be harmful returns to the queue, and continues the same wait. */
struct run_queue {
    /* The last time at which the leader knew all runs, or at least one that holds this run up. */
    int64_t informed_ms;
    /* The last time at which the wait was sure to end by itself. */
    int64_t bounded_ms;
    /* The last reason that was printed; owned. */
    char *reason;
};

/* The state of one run. It begins zeroed, and until run_begin() it reports nothing and sees no other runs. */
struct apply_run {
    const struct application *application;
    struct run_report report;
    /* The leader's last answer, which lists the other runs; owned. */
    cJSON *answer;
    /* The term of the leader that has numbered this run. */
    int64_t first_term;
    /* The monotonic time of the last report. */
    int64_t reported_ms;
    /* How long the run has been in touch with a leader, and that time at its last progress. An outage does
     * not advance this clock, so an election makes no run look stuck. */
    int64_t clock_ms, advanced_ms;
    /* The best figures that the awaited service has had so far. */
    int fewest_outdated, most_updated;
    /* True once a later run has made a change or has succeeded. A new leader may not know of that run. */
    bool was_overtaken;
    /* The names that the last plan changes or stops, or NULL; owned. A trial plan can name too many, since
     * it does not know the changes that earlier runs have left. */
    cJSON *changes;
    /* True if the last plan that this run made in its turn would have ended a job of an earlier run. */
    bool has_harmful_plan;
    struct run_queue queue;
};

/* Gets a number from the leader for a run that applies this file, which must outlive the run. The run
 * has its place in the order from then on, but displaces no earlier run before run_await_turn(). */
enum hive_exit run_begin(struct apply_run *run, const struct cli *cli, const struct application *application,
                         bool prunes);

enum run_predecessors { RUN_IS_FIRST, RUN_FOLLOWS_SAME_FILE, RUN_FOLLOWS_OTHER_FILE };
/* Returns whether earlier runs that overlap with this one are under way, and whether all have its file. */
enum run_predecessors run_find_predecessors(const struct apply_run *run);
/* Returns false if the leader is so new that other runs may not have reported to it yet. */
bool run_knows_all_others(const struct apply_run *run);

/* Waits until no earlier run holds this one up, and then takes over the services and jobs of the file. With
 * `has_timeout`, a wait that has no end of its own is limited by `cli->timeout_ms`. `*is_late` is set if the
 * run goes on only because of that limit. */
enum hive_exit run_await_turn(struct apply_run *run, const struct cli *cli, bool has_timeout, bool *is_late);
/* Records the names of the services and jobs that a new plan changes or stops. The run takes ownership of the
 * array. */
void run_set_changes(struct apply_run *run, cJSON *names);
/* Sets `has_harmful_plan` if these changes could end a running job for which an earlier run is waiting. */
enum hive_exit run_judge_plan(struct apply_run *run, const struct cli *cli);

/* Gets the right to make one change: a later run makes its plan only after that change. Fails with
 * HIVE_EXIT_CONFLICT if a later run has taken over. */
enum hive_exit run_claim(struct apply_run *run, const struct cli *cli);
/* Reports that the run is waiting, and fails as run_claim() does. `*is_sure` becomes false if the leader has
 * changed since the run began, so that it may not know of later runs. */
enum hive_exit run_check(struct apply_run *run, const struct cli *cli, bool *is_sure);
/* Sets the jobs for whose end the run still waits, so that later runs spare them and what they depend on.
 * `is_awaited` has a flag for each entry of the file. */
void run_set_jobs(struct apply_run *run, const bool *is_awaited);

/* Records that the run has gone on to change or await the service or job `name`. */
void run_advance_to(struct apply_run *run, const char *name);
/* The next three functions do nothing if `cli->run` is NULL, as in other verbs. */
/* Records that a piece of a file was transferred, and keeps the run alive. */
void run_on_transfer(const struct cli *cli);
/* Records it as progress if the awaited service is nearer to its goal than ever before. */
void run_on_service(const struct cli *cli, const struct hive_task *service);
/* Reports that the run is waiting, if a report is due. Waits call it often. Fails with HIVE_EXIT_CONFLICT if
 * the run is stuck and has to end for a later one. It is no error if no leader answers, since the caller's
 * own request will show that. */
enum hive_exit run_keep_alive(const struct cli *cli);

/* Reports the result of the run to the leader, and frees the run's members. */
void run_finish(struct apply_run *run, const struct cli *cli, enum hive_exit result);

#endif
