/* Which system a cluster runs, with which program, and which options apply to it. */
#ifndef START_SYSTEM_OPTIONS_H
#define START_SYSTEM_OPTIONS_H

#include "start/options.h"

/* Sets `sys`: by --system, by the option that has a system's name, or to that of the named cluster. 0, or
 * -EINVAL and a message if these differ, or if an option does not apply. */
int system_options_choose(struct start *start, struct hive_error *error);

/* Finds the program of the nodes. The caller frees `*program`, also after a failure. */
int system_options_find_program(const struct start *start, char **program, struct hive_error *error);

#endif
