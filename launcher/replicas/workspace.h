/* The working directory of a replica. Relative paths work there as in the user's directory, also in scripts,
 * but the files that the replica writes are its own. */
#ifndef REPLICAS_WORKSPACE_H
#define REPLICAS_WORKSPACE_H

#include "hive/error.h"

/* Creates `directory` with the entries of `origin`, an absolute path. Those that are large, hidden, read-only
 * or programs become links, the others copies. A copy is replaced if the original was changed after it. */
int workspace_prepare(const char *origin, const char *directory, struct hive_error *error);

#endif
