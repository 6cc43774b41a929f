/* hive logs --all. Thread: main. */
#ifndef CLI_MERGED_LOGS_H
#define CLI_MERGED_LOGS_H

#include "cli/cli.h"

/* Prints the output of all instances of the service with this id, or that of any other program, with a label
 * on each line. Of the output so far, only the last `lines` of each are printed, or all if that is -1. */
enum hive_exit cli_merge_logs(const struct cli *cli, const char *id, bool follow, int64_t lines);

#endif
