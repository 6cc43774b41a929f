/* hive data move, save, restore and discard. Their words are the arguments of `cli`, and they return the exit
 * status. */
#ifndef CLI_TASKS_DATA_TRANSFERS_H
#define CLI_TASKS_DATA_TRANSFERS_H

#include "cli/cli.h"

int cli_data_move(const struct cli *cli);
int cli_data_save(const struct cli *cli, bool may_replace);
int cli_data_restore(const struct cli *cli);
/* `directory` may be empty. */
int cli_data_discard(const struct cli *cli, const char *directory, bool is_forced);

#endif
