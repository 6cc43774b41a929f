/* Restarts of programs while the drone reaches no leader. The attempt stays the same, and is resumed only if
 * no queen has received its result. So an end that a queen knows is final.
 *
 * One thread at a time. Times are monotonic. */
#ifndef DRONE_RESTARTS_H
#define DRONE_RESTARTS_H

#include "drone/archive.h"
#include "drone/registration.h"
#include "drone/task_runner.h"

struct restarts;

struct restarts *restarts_create(struct task_runner *task_runner, struct registration *registration,
                                 struct archive *archive);
void restarts_destroy(struct restarts *restarts);

/* Call before the end of a program is reported. True: it is a candidate, as its terms allow a restart. */
bool restarts_add(struct restarts *restarts, const struct task *task, const char *directory,
                  const struct task_status *status, int64_t ran_ms, int64_t now_ms);

/* True as long as restarts_run must be called regularly. */
bool restarts_are_pending(const struct restarts *restarts);

/* Resumes the tasks whose pause is over, and calls `spawn` for each, with its directory prepared. That
 * returns like programs_spawn. */
typedef int restarts_spawn(void *context, struct task *task, const char *directory);
void restarts_run(struct restarts *restarts, int64_t now_ms, restarts_spawn *spawn, void *context);

#endif
