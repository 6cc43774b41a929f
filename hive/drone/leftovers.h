/* Ends a task whose supervisor has left no result. All functions take the task's directory. Thread-safe. */
#ifndef DRONE_LEFTOVERS_H
#define DRONE_LEFTOVERS_H

#include "supervisor/task_directory.h"

/* Kills and removes its control group, if it has one. */
void leftovers_kill_group(const char *directory);

/* Kills the session of its program. Returns how many processes there were. */
size_t leftovers_kill_session(const char *directory);

/* Sets `status` to lost, and writes it. */
void leftovers_write_lost(const char *directory, struct task_status *status, const char *why);

#endif
