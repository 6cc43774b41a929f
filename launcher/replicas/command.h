/* The command line of a user's program. */
#ifndef REPLICAS_COMMAND_H
#define REPLICAS_COMMAND_H

#include "options/words.h"

/* Appends the words of `line`, which was typed in the directory `origin`, so that they can be run by
 * program_start. 0, or a negative errno and advice if the program cannot be run. */
int replica_command_parse(const char *line, const char *origin, struct words *words,
                          struct hive_error *error);

/* True if the line begins with a folder instead of a program: see replicas/lab.h. */
bool replica_command_is_folder(const char *line, const char *origin);

/* Splits such a line. The folder becomes absolute if `origin` is. 0, or -EINVAL and a message. */
int replica_command_split_folder(const char *line, const char *origin, struct words *words,
                                 struct hive_error *error);

#endif
