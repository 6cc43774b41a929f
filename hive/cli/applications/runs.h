/* How one run of hive apply gets along with the other runs for its application; see runs.c. Functions that
 * return an exit status print their errors. Thread: main. */
#ifndef CLI_APPLICATIONS_RUNS_H
#define CLI_APPLICATIONS_RUNS_H

#include "cli/applications/application.h"
#include "cli/applications/run_report.h"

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
    /* True if the last plan of this run could have ended a job for which an earlier run is waiting. */
    bool has_harmful_plan;
};

/* Gets a number from the leader for a run that applies this file, which must outlive the run. */
enum hive_exit run_begin(struct apply_run *run, const struct cli *cli, const struct application *application,
                         bool prunes);

enum run_predecessors { RUN_IS_FIRST, RUN_FOLLOWS_SAME_FILE, RUN_FOLLOWS_OTHER_FILE };
/* Returns whether earlier runs that overlap with this one are under way, and whether all have its file. */
enum run_predecessors run_find_predecessors(const struct apply_run *run);

/* Waits until no earlier run holds this one up, and then takes over the services and jobs of the file. With
 * `has_timeout`, a wait that has no end of its own is limited by `cli->timeout_ms`. `*is_late` is set if the
 * run goes on only because of that limit. */
enum hive_exit run_await_turn(struct apply_run *run, const struct cli *cli, bool has_timeout, bool *is_late);
/* Returns true if a change of the service or job `name` could end a running job for which an earlier run is
 * waiting. `tasks` lists the unfinished tasks. */
bool run_must_spare(const struct apply_run *run, const cJSON *tasks, const char *name);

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
