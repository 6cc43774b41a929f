/* `launcher top` opens hivetop on the running cluster, or on a new one. */
#ifndef START_TOP_VERB_H
#define START_TOP_VERB_H

#include "hive/options.h"

extern const struct hive_option top_verb_options[];
int top_verb_run(const struct hive_command *command, int argc, char **argv);

#endif
