/* The driver for tasks that run a program. Each has a supervisor (supervisor.h), which is a process of its
 * own, so a drone that was restarted finds its tasks again.
 *
 * Threads: started, stopped and destroyed by the drone's owner; everything else by any. */
#ifndef DRONE_EXEC_H
#define DRONE_EXEC_H

#include "drone/data.h"
#include "drone/machine.h"
#include "drone/registration.h"
#include "drone/task_runner.h"
#include "hive/buffer.h"
#include "hive/error.h"

struct drone_config;
struct exec;

/* Finds the tasks of an earlier drone in the folder "tasks" of `config->program_directory`, and gives them to
 * the task runner. `config` must outlive the driver. Returns 0 or a negative errno. */
int exec_start(const struct drone_config *config, struct task_runner *task_runner,
               struct registration *registration, struct exec **exec, struct hive_error *error);

/* Begins to stop the programs, unless they are kept. Call it after task_runner_stop, and again until it
 * returns false: then none is left. NULL is allowed. */
bool exec_end_programs(struct exec *exec);
/* The same, but only waits for a moment: programs with a longer grace period are ended by their supervisors.
 * NULL is allowed. */
void exec_stop(struct exec *exec);
void exec_destroy(struct exec *exec);

/* The driver for tasks that `driver` (driver_exec or driver_container) has checked; NULL: this drone does not
 * run them. */
const struct driver *exec_driver(const struct exec *exec, const struct driver *driver);

const struct data_store *exec_data(const struct exec *exec);
/* NULL: that store is not open. */
struct copies *exec_copies(const struct exec *exec);

struct fetcher *exec_fetcher(const struct exec *exec);

struct programs *exec_programs(const struct exec *exec);

/* See machine.h. */
void exec_problems(const struct exec *exec, struct machine_problems *problems);

/* The state in which a task has ended, according to its directory; 0: none. */
enum fsm_task_state exec_read_end(struct exec *exec, const char *id, uint32_t attempt);
/* The path of a task's directory, which may not exist. Owned by the caller. */
char *exec_task_directory(const struct exec *exec, const char *id, uint32_t attempt);

#endif
