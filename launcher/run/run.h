/* `launcher run`: a cluster around one command. */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include "hive/options.h"

/* Its own options and those for starting a cluster; empty before run_options_init. */
extern struct hive_option run_options[];
void run_options_init(void);

int run_main(const struct hive_command *command, int argc, char **argv);

#endif
