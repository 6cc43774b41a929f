/* Decides which system a cluster runs and with which program, and checks that the options apply to that
 * system. */
#ifndef START_SYSTEM_OPTIONS_H
#define START_SYSTEM_OPTIONS_H

#include "start/options.h"

/* Sets `start->sys` from --system, from the option that has a system's name, or from the named cluster. The
 * default is Hive. Returns 0, or -EINVAL and a message if these disagree or an option does not apply to the
 * system. */
int system_options_choose(struct start *start, struct hive_error *error);

/* Finds and checks the program that the nodes run, and stores its path in `*program`. The caller frees that
 * path, even after a failure. Returns 0, or a negative errno and a message. */
int system_options_find_program(const struct start *start, char **program, struct hive_error *error);

#endif
