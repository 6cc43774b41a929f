/* The warning that a program which counts as stopped may still run; see strays.c. Thread: main. */
#ifndef CLI_TASKS_STRAYS_H
#define CLI_TASKS_STRAYS_H

#include "cli/tasks/task.h"

/* Prints a warning for each absent drone on which a program of the `stopped` task, service or schedule may
 * still run. A request that fails changes no exit status, since the stop itself is complete. */
void cli_strays_warn(const struct cli *cli, const struct hive_task *stopped);

#endif
