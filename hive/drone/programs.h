/* The programs that run on a drone: starts their supervisors, and reports to the task runner what becomes of
 * them.
 *
 * Threads: created, started, stopped and destroyed by the drone's owner; everything else by any. */
#ifndef DRONE_PROGRAMS_H
#define DRONE_PROGRAMS_H

#include "drone/archive.h"
#include "drone/copies.h"
#include "drone/restarts.h"
#include "drone/task_runner.h"
#include "supervisor/task_directory.h"

struct hive_usage;
struct programs;

/* Those that end are added to the first two. `copies` may be NULL. */
struct programs *programs_create(struct archive *archive, struct restarts *restarts, struct copies *copies);
/* Starts the thread that watches them. 0 or a negative errno. */
int programs_start(struct programs *programs, struct hive_error *error);
/* Ends that thread once no program is left, or after `wait_ms`. Allowed without a start, and repeatedly. */
void programs_stop(struct programs *programs, int64_t wait_ms);
/* The programs continue. NULL is allowed. */
void programs_destroy(struct programs *programs);

/* Starts a supervisor in the task's directory. Returns 0 if the task is or will be reported, or a negative
 * errno if nothing has begun. */
int programs_spawn(struct programs *programs, struct task *task, const char *directory);

/* Takes over a task of an earlier drone, before programs_start. Takes `end`, a watch of its supervisor or
 * -1. */
void programs_adopt(struct programs *programs, struct task *task, const char *directory,
                    const struct task_status *status, int end);

/* Sends a signal to the supervisors of one task, or of all if `id` is NULL. */
void programs_signal(struct programs *programs, const char *id, uint32_t attempt, int number);

/* The queens have refused the drone for `refused_ms`: stops the programs that may not run for so long, by
 * their terms or else by `lost_ms`. Returns true if there were further ones. */
bool programs_give_up(struct programs *programs, int64_t refused_ms, int64_t lost_ms);

/* Adds the latest figures of the programs that have been measured. */
void programs_usage(struct programs *programs, struct hive_usage *usage);

/* Sets `problem` if a program has outlasted SIGKILL, or the removal of its container, for seconds. */
void programs_find_stuck(struct programs *programs, struct hive_error *problem);

bool programs_has_any(struct programs *programs);

#endif
