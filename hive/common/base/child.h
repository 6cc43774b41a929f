/* Runs and controls a child: a user's command together with all processes that the command starts. Older
 * children of this process, such as daemons of an earlier run, are not part of it. Call these functions on
 * the main thread. */
#ifndef BASE_CHILD_H
#define BASE_CHILD_H

#include <stdbool.h>

#include "base/spawn.h"

struct child {
    /* The command's first process, whether that has ended, and if so its status from waitpid. */
    struct hive_process process;
    bool has_ended;
    int status;
};

/* Starts a user's command with spawn_start_command, and makes this process a subreaper. If no process can be
 * created, it prints a message after `prefix`, and the child counts as ended with SPAWN_CANNOT_RUN. */
void child_start(struct child *child, const struct spawn *spawn, const char *prefix);

/* Ends all processes of the child, and waits for them. They get SIGTERM unless `grace_ms` is 0, and SIGKILL
 * after that time. */
void child_end(struct child *child, int grace_ms);

/* Returns true if the child's first process has ended. It also reaps orphans, and never blocks. */
bool child_has_ended(struct child *child);

/* Returns true if any process of the child is left. With `kills`, these processes get SIGKILL. */
bool child_is_left(struct child *child, bool kills);

/* Sends the signal to all processes of the child, and continues those that are stopped, so that they receive
 * it. */
void child_signal(const struct child *child, int number);

/* Continues the stopped processes of the child, so that they receive a signal that was sent to them from
 * elsewhere. */
void child_wake(const struct child *child);

/* Stops all processes of the child, and then stops this process with the blocked signal `number`. Returns
 * when this process is continued, as by fg. The child's processes stay stopped until child_resume. */
void child_suspend(const struct child *child, int number);
void child_resume(const struct child *child);

/* Returns true if the child has also received a signal that this process got, so that the signal must not be
 * passed on. `code` and `sender` are the signal's si_code and si_pid. */
bool child_has_received(const struct child *child, int number, int code, pid_t sender);

/* Reaps the ended processes that earlier commands have left behind. Call it only while no child runs. */
void child_reap_orphans(void);

#endif
