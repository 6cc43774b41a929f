/* The option --restore, which may stay among the options of a queen after its first start. */
#ifndef NODE_RESTORE_H
#define NODE_RESTORE_H

#include "hive/error.h"

/* Creates the data directory of the queen at `address` from a backup. Does nothing if the directory was
 * created from this backup before, also if the backup is deleted by now. -EEXIST: it has other data. */
int node_restore(const char *directory, const char *backup, const char *address, struct hive_error *error);

/* Before that: gives a new data directory the authority and the token of a folder of `hive backup`, unless it
 * has an authority, or the backup has none. */
int node_restore_authority(const char *directory, const char *backup, struct hive_error *error);

#endif
