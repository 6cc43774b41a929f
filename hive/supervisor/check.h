/* The health check of a program. Each run of it is a child process of the supervisor, which polls `pipe`,
 * reaps the child, and calls check_run at `due_ms`. Times are monotonic. */
#ifndef SUPERVISOR_CHECK_H
#define SUPERVISOR_CHECK_H

#include "supervisor/launch.h"

struct check {
    const struct launch *launch;
    pid_t process; /* the process that runs the check now, or 0 */
    /* The time at which that process is killed, or the next run begins. INT64_MAX means never. */
    int64_t due_ms;
    int failures;            /* the number of failures in a row */
    int64_t began_ms;        /* since when the first success is awaited; 0 after it */
    int64_t run_ms;          /* the time at which the last run was started */
    int64_t usual_ms;        /* how long the last successful run took */
    int pipe;                /* the pipe with the run's output, or -1 */
    struct hive_buffer said; /* the end of that output */
    bool is_late;            /* true if the run was killed for its timeout */
    int error;               /* the errno if the run could not be started */
    char *failure;           /* why the last failed run has failed, or NULL */
    pid_t session;           /* the session of an ended run, while it has processes; or 0 */
};

enum check_verdict { CHECK_UNCHANGED, CHECK_READY, CHECK_UNHEALTHY, CHECK_NEVER_READY };

/* Starts the next run of the health check, or kills the current run, which has taken too long. Returns
 * CHECK_UNCHANGED, unless a failure to start the run leads to another verdict. */
enum check_verdict check_run(struct check *check, int64_t now_ms);

/* Reads output of the running check, and keeps its end for the description of a failure. Call it when `pipe`
 * is readable. */
void check_read(struct check *check);

/* Records the result of a run from the wait status of `process`, and schedules the next run. Returns the
 * verdict on the program. */
enum check_verdict check_take(struct check *check, int status);

/* Returns the time at which the running check becomes overdue: after a second, or twice its usual duration if
 * that is longer. Returns INT64_MAX if no check runs, or the program has not been ready yet. */
int64_t check_overdue_ms(const struct check *check);

/* Returns true if the program was ready, but its last check has failed or is overdue. */
bool check_is_failing(const struct check *check, int64_t now_ms);

/* Kills a check that is still running. Returns true once all its processes are gone. */
bool check_end(const struct check *check);

void check_finish(struct check *check);

#endif
