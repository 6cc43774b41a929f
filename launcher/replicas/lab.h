/* The Go lab of MIT's 6.824 and 6.5840 as a replica. Its folder stands for a program, which is built with the
 * adapter in share/lab. */
#ifndef REPLICAS_LAB_H
#define REPLICAS_LAB_H

#include "hive/buffer.h"
#include "hive/error.h"

/* The protocol of the adapter. Unlike a datagram, one of its messages has room for a whole log. */
#define LAB_PROTOCOL     "maelstrom"
#define LAB_NO_SNAPSHOTS "--no-snapshots"
/* The adapter calls Snapshot at the multiples of this index. */
#define LAB_SNAPSHOT_ENTRIES 10

/* Builds the lab in `directory`, and appends the command line that runs it to `command`. `line` is the lab's
 * folder and the options of the adapter, as typed in the directory `origin`. The compiler writes to standard
 * error. Returns 0, or a negative errno and a message. */
int lab_build(const char *line, const char *origin, const char *directory, struct hive_buffer *command,
              struct hive_error *error);

/* Checks that lab_build can build the lab of `line`, by building it in a temporary directory. Returns 0, or a
 * negative errno and a message. */
int lab_check(const char *line, const char *origin, struct hive_error *error);

#endif
