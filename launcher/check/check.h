/* `launcher check`: runs a user's replica through scenarios, and explains its failures. */
#ifndef CHECK_CHECK_H
#define CHECK_CHECK_H

#include "hive/options.h"

extern const struct hive_option check_options[];
/* Runs the verb `launcher check`, and returns its exit status. */
int check_run(const struct hive_command *command, int argc, char **argv);

#endif
