/* Prints the end of the output of a program that has failed, which usually has the reason. Thread: main. */
#ifndef CLI_FAILURE_H
#define CLI_FAILURE_H

#include "cli/tasks/task.h"

/* Prints to standard error the last lines of output of the task's latest attempt that has ended. Prints
 * nothing if they cannot be read. */
void cli_failure_print_output(const struct cli *cli, const char *id);

/* Prints the last lines of output of the service's instance of this revision that has failed most often. */
void cli_failure_print_instance(const struct cli *cli, const struct hive_task *service, int revision);

#endif
