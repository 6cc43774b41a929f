/* The health check of a program. Each run of it is a child process of the supervisor, which polls `pipe`,
 * reaps the child, and calls check_run at `due_ms`. Times are monotonic. */
#ifndef SUPERVISOR_CHECK_H
#define SUPERVISOR_CHECK_H

#include "supervisor/launch.h"

struct check {
    const struct launch *launch;
    pid_t process;           /* that runs it now, or 0 */
    int64_t due_ms;          /* when that is killed, or the next one begins; INT64_MAX: never */
    int failures;            /* in a row */
    int64_t began_ms;        /* since when the first success is awaited; 0: there was one */
    int64_t run_ms;          /* when the last one was started */
    int64_t usual_ms;        /* how long the last success took */
    int pipe;                /* its output; -1: closed */
    struct hive_buffer said; /* the end of that */
    bool is_late;            /* it was killed */
    int error;               /* an errno: it could not be started */
    char *failure;           /* why the last one has failed; NULL: none has */
    pid_t session;           /* of one that has ended, while it has processes; or 0 */
};

enum check_verdict { CHECK_UNCHANGED, CHECK_READY, CHECK_UNHEALTHY, CHECK_NEVER_READY };

/* Starts the check, or ends one that takes too long. */
enum check_verdict check_run(struct check *check, int64_t now_ms);

/* Call when `pipe` is readable. */
void check_read(struct check *check);

/* Takes the wait status of `process`. */
enum check_verdict check_take(struct check *check, int status);

/* When the running check has taken a second, and twice as long as usual; or INT64_MAX. */
int64_t check_overdue_ms(const struct check *check);

/* The program was ready, but its last check has failed or is overdue. */
bool check_is_failing(const struct check *check, int64_t now_ms);

/* Kills a check that is still running. Returns true once all its processes are gone. */
bool check_end(const struct check *check);

void check_finish(struct check *check);

#endif
