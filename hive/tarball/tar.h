/* GNU tar as a child process. Archives are in the pax format, and begin with a comment that has the label of
 * an inventory. One thread starts and ends a struct tar. Functions return 0, or a negative errno and a
 * message. */
#ifndef TARBALL_TAR_H
#define TARBALL_TAR_H

#include "hive/process.h"
#include "tarball/inventory.h"

/* No archive is shorter. The first of these bytes have the label, and the last ones are zeros. */
#define TAR_EDGE_BYTES 1024

struct tar {
    struct hive_process process;
    /* A non-blocking pipe with the archive; -1: the caller has taken it. */
    int archive;
    int messages;
};

/* Fails if this machine has no GNU tar. */
int tar_check(struct hive_error *error);

/* With `has_names`, owners are stored by name and number, else by number alone. */
int tar_pack(struct tar *tar, const char *root, const struct inventory *inventory, bool has_names,
             struct hive_error *error);

/* `root` must be empty: only then does tar write nothing outside of it. Only root sets owners, and nobody
 * sets attributes: see extras.h. */
int tar_unpack(struct tar *tar, const char *root, struct hive_error *error);

/* Closes the archive, and waits for the result. Kills tar once the descriptor `cancel` is readable. */
int tar_end(struct tar *tar, int cancel, struct hive_error *error);

/* Reads the label from the beginning of an archive. -ENOENT: another program has made it. */
int tar_read_label(const char *head, size_t bytes, struct inventory *inventory, struct hive_error *error);

#endif
