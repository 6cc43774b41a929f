/* The option --restore. If it stays among the options of a queen, later starts continue with the data, and
 * warn: with an empty directory, the queen cannot distinguish a loss from the first start. */
#ifndef NODE_RESTORE_H
#define NODE_RESTORE_H

#include <stdint.h>

#include "hive/error.h"

/* Refuses a folder of `hive backup` whose snapshot does not match its checksum, unless `directory` has a
 * queen already. It is called first, so that a refused backup leaves no authority in the directory. Returns
 * 0, or a negative errno and a message. */
int node_restore_check(const char *directory, const char *backup, struct hive_error *error);

/* Creates the data directory of the queen at `address` from a backup. Does nothing if the directory was
 * created from this backup before, even if the backup is deleted by now. Returns 0, or a negative errno and a
 * message; -EEXIST means that the directory has other data. */
int node_restore(const char *directory, const char *backup, const char *address, struct hive_error *error);

/* Copies the certificate authority and the token from a folder of `hive backup` into a new data directory. It
 * is called before node_restore, and does nothing if the directory has an authority or the backup has none.
 * Returns 0, or a negative errno and a message. */
int node_restore_authority(const char *directory, const char *backup, struct hive_error *error);

/* Returns the log index of the backup from which node_restore has created the directory, or 0 if it has
 * not. */
uint64_t node_restore_backup_index(const char *directory);

#endif
