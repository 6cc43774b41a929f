/* Restarts programs while the drone reaches no leader. The attempt stays the same, and is resumed only if no
 * queen has received its result. So an end that a queen knows is final. Only one thread at a time may call
 * these functions. Times are monotonic. */
#ifndef DRONE_RESTARTS_H
#define DRONE_RESTARTS_H

#include "drone/archive.h"
#include "drone/registration.h"
#include "drone/task_runner.h"

struct restarts;

struct restarts *restarts_create(struct task_runner *task_runner, struct registration *registration,
                                 struct archive *archive);
void restarts_destroy(struct restarts *restarts);

/* Makes a program that has ended a candidate for a restart, if its terms allow one, and then returns true.
 * Call it before the end of the program is reported. */
bool restarts_add(struct restarts *restarts, const struct task *task, const char *directory,
                  const struct task_status *status, int64_t ran_ms, int64_t now_ms);

/* Returns true if there are candidates for a restart. As long as there are, call restarts_run regularly. */
bool restarts_are_pending(const struct restarts *restarts);

/* Starts a resumed task in its directory, which is prepared for the new run. Returns the same values as
 * programs_spawn. */
typedef int restarts_spawn(void *context, struct task *task, const char *directory);
/* Resumes the candidates whose pause is over and calls `spawn` for each, if the drone has no leader. Drops
 * the candidates that a leader no longer expects. */
void restarts_run(struct restarts *restarts, int64_t now_ms, restarts_spawn *spawn, void *context);

#endif
