/* Parses the command line that the user has given for a replica. */
#ifndef REPLICAS_COMMAND_H
#define REPLICAS_COMMAND_H

#include "options/words.h"

/* Splits the command `line`, which was typed in the directory `origin`, and appends its words to `words` in a
 * form that program_start can run. Returns 0, or a negative errno and advice if the program cannot be run. */
int replica_command_parse(const char *line, const char *origin, struct words *words,
                          struct hive_error *error);

/* Returns true if the command `line` begins with a folder instead of a program. Such a folder is a Go lab:
 * see replicas/lab.h. */
bool replica_command_is_folder(const char *line, const char *origin);

/* Splits a command `line` that begins with a folder, and appends its words to `words`. The folder's path
 * becomes absolute if `origin` is. Returns 0, or -EINVAL and a message if the line begins with no folder. */
int replica_command_split_folder(const char *line, const char *origin, struct words *words,
                                 struct hive_error *error);

#endif
