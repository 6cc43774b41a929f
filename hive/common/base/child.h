/* A user's command, with all processes that it starts. Older children of this process, such as daemons of an
 * earlier run, are not part of it. Thread: main. */
#ifndef BASE_CHILD_H
#define BASE_CHILD_H

#include <stdbool.h>

#include "base/spawn.h"

struct child {
    /* The first process; whether it has ended; and then its status as of waitpid. */
    struct hive_process process;
    bool has_ended;
    int status;
};

/* As spawn_start_command. If there can be no process, the child has ended with SPAWN_CANNOT_RUN, after a
 * message. */
void child_start(struct child *child, const struct spawn *spawn, const char *prefix);

/* Ends all its processes: with SIGTERM unless `grace_ms` is 0, and after that time with SIGKILL. */
void child_end(struct child *child, int grace_ms);

/* True if the first process has ended. Also reaps orphans. Never blocks. */
bool child_has_ended(struct child *child);

/* True if any of its processes is left. With `kills`, these get SIGKILL. */
bool child_is_left(struct child *child, bool kills);

/* Sends the signal to all its processes, and continues those that are stopped, so that they receive it. */
void child_signal(const struct child *child, int number);

/* Only continues them, for a signal that they have got from elsewhere. */
void child_wake(const struct child *child);

/* Stops all its processes, and then this one with the blocked signal `number`. Returns after fg; they stay
 * stopped until child_resume. */
void child_suspend(const struct child *child, int number);
void child_resume(const struct child *child);

/* True if it has got this signal, too, so that it must not be passed on. `code` and `sender` are si_code and
 * si_pid. */
bool child_has_received(const struct child *child, int number, int code, pid_t sender);

/* Reaps what earlier programs have left behind. Only between two programs. */
void child_reap_orphans(void);

#endif
