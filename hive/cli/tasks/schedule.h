/* Schedules in hive run, hive update and hive tasks. Thread: main. */
#ifndef CLI_SCHEDULE_H
#define CLI_SCHEDULE_H

#include "cli/tasks/program.h"

/* Adds --schedule and --timezone to a request, and what an update keeps of the task `old`, which is NULL for
 * a new one. Returns what is wrong, which may be the message of `error`, or NULL. */
const char *cli_schedule_add(const struct run *run, const cJSON *old, cJSON *request,
                             struct hive_error *error);

/* Prints the last runs of all schedules that have had this name. */
enum hive_exit cli_schedule_print_runs(const struct cli *cli, const char *name);

#endif
