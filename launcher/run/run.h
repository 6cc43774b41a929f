/* `launcher run` starts a cluster for the duration of one command. */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include "hive/options.h"

/* The options of `launcher run`: its own, and those for starting a cluster. The table is empty before
 * run_options_init. */
extern struct hive_option run_options[];
void run_options_init(void);

int run_main(const struct hive_command *command, int argc, char **argv);

#endif
