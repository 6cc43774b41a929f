/* Finds the tasks that an earlier drone has left in its directory. */
#ifndef DRONE_ADOPTION_H
#define DRONE_ADOPTION_H

#include "drone/programs.h"

struct adoption {
    const char *directory; /* of the tasks */
    struct task_runner *task_runner;
    const struct driver *driver;
    struct programs *programs;
};

/* With a copy of a directory, this drone would take over the programs of the original. 0 or -EBUSY. */
int adoption_check_is_no_copy(const char *tasks, struct hive_error *error);

/* Gives all tasks to the task runner and to `programs`. 0, or the errno of a shortage. */
int adoption_run(const struct adoption *adoption);

#endif
