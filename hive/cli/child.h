/* The program that `hive lock`, `hive elect` or `hive watch` runs, with all processes that it starts. Older
 * children of this process, such as daemons of an earlier run, are not part of it. Thread: main. */
#ifndef CLI_CHILD_H
#define CLI_CHILD_H

#include <stdbool.h>

#include "hive/process.h"

struct cli_child {
    /* The first process; whether it has ended; and then its status as of waitpid. */
    struct hive_process process;
    bool has_ended;
    int status;
};

/* Starts the program with `input` as its standard input (-1: the same). It is killed if this process is. If
 * it cannot be run, it ends with CLI_CANNOT_RUN or CLI_MISSING, after a message. */
void cli_child_start(struct cli_child *child, char **argv, int input);

/* True if the first process has ended. Also reaps orphans. Never blocks. */
bool cli_child_has_ended(struct cli_child *child);

/* True if any of its processes is left. With `kills`, these get SIGKILL. */
bool cli_child_is_left(struct cli_child *child, bool kills);

/* Sends the signal to all its processes, and continues those that are stopped, so that they receive it. */
void cli_child_signal(const struct cli_child *child, int number);

/* Only continues them, for a signal that they have got from elsewhere. */
void cli_child_wake(const struct cli_child *child);

/* Stops all its processes, and then this one with the blocked signal `number`. Returns after fg; they stay
 * stopped until cli_child_resume. */
void cli_child_suspend(const struct cli_child *child, int number);
void cli_child_resume(const struct cli_child *child);

/* True if it has got this signal, too, so that it must not be passed on. `code` and `sender` are si_code and
 * si_pid. */
bool cli_child_has_received(const struct cli_child *child, int number, int code, pid_t sender);

/* Reaps what earlier programs have left behind. Only between two programs. */
void cli_reap_orphans(void);

#endif
