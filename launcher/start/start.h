/* `launcher` without a verb: starts a cluster. */
#ifndef START_START_H
#define START_START_H

#include "hive/options.h"

int start_run(const struct hive_command *command, int argc, char **argv);

/* Backups are restored by hive, but users look for that here first. */
int start_usage_error(const struct hive_command *command, int argc, char **argv, struct hive_error *error);

#endif
