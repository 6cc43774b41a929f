/* A workspace is the working directory of a replica. Relative paths work there as in the user's directory,
 * also in scripts, but the files that the replica writes are its own. */
#ifndef REPLICAS_WORKSPACE_H
#define REPLICAS_WORKSPACE_H

#include "hive/error.h"

/* Creates the workspace `directory` with the entries of `origin`, an absolute path. Entries that are large,
 * hidden, read-only or executable become symbolic links, and the others are copied. An existing copy is
 * replaced if the original was changed after it. Returns 0, or a negative errno and a message. */
int workspace_prepare(const char *origin, const char *directory, struct hive_error *error);

#endif
