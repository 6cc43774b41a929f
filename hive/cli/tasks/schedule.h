/* Schedules in hive tasks. Thread: main. */
#ifndef CLI_SCHEDULE_H
#define CLI_SCHEDULE_H

#include "cli/cli.h"

/* Prints the last runs of all schedules that have had this name. */
enum hive_exit cli_schedule_print_runs(const struct cli *cli, const char *name);

#endif
