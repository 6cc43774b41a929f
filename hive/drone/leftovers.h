/* Ends a task whose supervisor has left no result. All functions take the task's directory. Thread-safe. */
#ifndef DRONE_LEFTOVERS_H
#define DRONE_LEFTOVERS_H

#include "supervisor/task_directory.h"

/* Kills the processes in the task's control group and removes the group, if the task has one. */
void leftovers_kill_group(const char *directory);

/* Kills the processes in the session of the task's program. Returns how many there were. */
size_t leftovers_kill_session(const char *directory);

/* Sets `status` to lost, with the reason `why`, and writes it to the task's directory. */
void leftovers_write_lost(const char *directory, struct task_status *status, const char *why);

#endif
