/* hive data move, save and restore. Their words are the arguments of `cli`, and they return the exit
 * status. */
#ifndef CLI_TASKS_DATA_TRANSFERS_H
#define CLI_TASKS_DATA_TRANSFERS_H

#include "cli/cli.h"

int cli_data_move(const struct cli *cli);
int cli_data_save(const struct cli *cli, bool may_replace);
int cli_data_restore(const struct cli *cli);

#endif
