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

/* Creates an empty set of running programs. A program that ends is added to `archive` and offered to
 * `restarts`. `copies` may be NULL. */
struct programs *programs_create(struct archive *archive, struct restarts *restarts, struct copies *copies);
/* Starts the thread that watches the programs. Returns 0 or a negative errno. */
int programs_start(struct programs *programs, struct hive_error *error);
/* Ends the watching thread once no program is left, or after `wait_ms`, and waits for that. It may be called
 * without programs_start, and repeatedly. */
void programs_stop(struct programs *programs, int64_t wait_ms);
/* Stops watching, and frees `programs`. The programs themselves keep running. NULL is allowed. */
void programs_destroy(struct programs *programs);

/* Starts a supervisor in the task's directory. Returns 0 if the task is or will be reported, or a negative
 * errno if nothing has begun. */
int programs_spawn(struct programs *programs, struct task *task, const char *directory);

/* Takes over a task of an earlier drone: watches its program if that still runs, or else archives and reports
 * its result. Call it before programs_start. Takes ownership of `end`, which is a descriptor that watches the
 * supervisor, or -1. */
void programs_adopt(struct programs *programs, struct task *task, const char *directory,
                    const struct task_status *status, int end);

/* Sends a signal with a value (supervisor.h) to the supervisors of one task, or of all if `id` is NULL. */
void programs_signal(struct programs *programs, const char *id, uint32_t attempt, int number, int value);

/* Stops the programs that may not keep running after the queens have refused the drone for `refused_ms`. The
 * limit of a program is in its terms, or else is `lost_ms`. Returns true if this call has stopped any. */
bool programs_give_up(struct programs *programs, int64_t refused_ms, int64_t lost_ms);

/* Adds the latest processor and memory figures of each measured program to `usage`. */
void programs_usage(struct programs *programs, struct hive_usage *usage);

/* Sets `problem` if a program is still there ten seconds after SIGKILL, or after the removal of its container
 * began. */
void programs_find_stuck(struct programs *programs, struct hive_error *problem);

bool programs_has_any(struct programs *programs);

#endif
