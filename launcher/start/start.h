/* `launcher` without a verb: starts a cluster. */
#ifndef START_START_H
#define START_START_H

#include "hive/options.h"

int start_run(const struct hive_command *command, int argc, char **argv);

#endif
