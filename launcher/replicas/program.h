/* A user's program. It runs below a guard, a process that ends like it, and leaves none of its descendants
 * behind, even if the guard's parent is killed. The thread that starts it must outlive it. */
#ifndef REPLICAS_PROGRAM_H
#define REPLICAS_PROGRAM_H

#include "hive/process.h"
#include "options/words.h"

#define PROGRAM_GUARD "--replica-guard"

/* Runs `command` in `directory`, a workspace made from `origin`. `streams` are those of struct spawn. */
int program_start(char *const *command, const char *origin, const char *directory, const int streams[3],
                  struct hive_process *guard, struct hive_error *error);

/* Sends SIGKILL, SIGSTOP, SIGCONT or SIGTERM to the program and its descendants. */
void program_signal(struct hive_process guard, int number);

/* Ends this process with that status of waitpid. */
_Noreturn void program_exit_like(int status);

/* The guard, with the arguments after PROGRAM_GUARD. */
_Noreturn void program_guard_main(char **arguments);

#endif
