/* Adoption: a drone that starts takes over the tasks that an earlier drone process has left in its directory.
 * Their programs may still run, because supervisors outlive the drone. */
#ifndef DRONE_ADOPTION_H
#define DRONE_ADOPTION_H

#include "drone/programs.h"

struct adoption {
    const char *directory; /* the directory that contains the tasks' directories */
    struct task_runner *task_runner;
    const struct driver *driver;
    struct programs *programs;
};

/* Checks that the directory `tasks` is not a copy of one whose programs still run, since this drone would
 * then take over the programs of the original. Returns 0 or -EBUSY. */
int adoption_check_is_no_copy(const char *tasks, struct hive_error *error);

/* Hands every task in the directory to the task runner and to `programs`. Returns 0, or a negative errno if
 * descriptors or memory ran out. */
int adoption_run(const struct adoption *adoption);

#endif
