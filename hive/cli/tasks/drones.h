/* Finds a drone for other verbs. Thread: main. */
#ifndef CLI_TASKS_DRONES_H
#define CLI_TASKS_DRONES_H

#include "cli/cli.h"
#include "cli/tasks/data_link.h"

/* Finds the drone with this name, host name or address, and writes it to `site`. Fails if there is none, or
 * if it is drained. Errors are printed. */
enum hive_exit cli_find_open_drone(const struct cli *cli, const char *word, struct data_site *site);

/* Returns the names of the data that is placed on this drone, separated by commas, or NULL if there are none.
 * The caller frees the text. With `only_absent`, it has only the names that fail a backup because the drone
 * does not report their data. */
char *cli_list_data_of_drone(const struct cli *cli, const char *address, bool only_absent);

#endif
