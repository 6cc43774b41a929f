/* Runs a user's program below a guard. The guard is a process that exits with the program's status, and
 * leaves none of the program's descendants behind, even if the guard's parent is killed. The thread that
 * starts a guard must outlive it. */
#ifndef REPLICAS_PROGRAM_H
#define REPLICAS_PROGRAM_H

#include "hive/process.h"
#include "options/words.h"

#define PROGRAM_GUARD "--replica-guard"

/* Starts `command` below a guard, and stores that process in `guard`. The command runs in `directory`, which
 * is prepared as a workspace from `origin`. `streams` are the standard streams, as in struct spawn. Returns
 * 0, or a negative errno and a message. */
int program_start(char *const *command, const char *origin, const char *directory, const int streams[3],
                  struct hive_process *guard, struct hive_error *error);

/* Has the guard pass the signal `number` on to the program and its descendants. It must be SIGKILL, SIGSTOP,
 * SIGCONT or SIGTERM. */
void program_signal(struct hive_process guard, int number);

/* Ends this process with the exit code or the signal that `status`, a status of waitpid, describes. */
_Noreturn void program_exit_like(int status);

/* Runs this process as a guard. `arguments` are those after PROGRAM_GUARD: a directory, and the command. */
_Noreturn void program_guard_main(char **arguments);

#endif
