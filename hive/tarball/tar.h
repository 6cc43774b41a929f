/* GNU tar as a child process. Archives are in the pax format, and begin with a comment that has the label of
 * an inventory. One thread starts and ends a struct tar. Functions return 0, or a negative errno and a
 * message. */
#ifndef TARBALL_TAR_H
#define TARBALL_TAR_H

#include "hive/process.h"
#include "tarball/inventory.h"

/* No archive is shorter than this. An archive has its label within this many bytes, and ends with this many
 * zeros. */
#define TAR_EDGE_BYTES 1024

struct tar {
    struct hive_process process;
    /* A non-blocking pipe with the archive, or -1 once the caller has taken the pipe. */
    int archive;
    int messages;
};

/* Checks that this machine has GNU tar, and returns -ENOENT if it does not. */
int tar_check(struct hive_error *error);

/* Starts tar to pack the tree at `root`, with the label of `inventory`. The caller reads the archive from
 * `tar->archive`. With `has_names`, owners are stored by name and number, and otherwise by number alone. */
int tar_pack(struct tar *tar, const char *root, const struct inventory *inventory, bool has_names,
             struct hive_error *error);

/* Starts tar to unpack into `root` the archive that the caller writes to `tar->archive`. `root` must be
 * empty: only then does tar write nothing outside of it. tar sets owners only if it runs as root, and never
 * sets attributes: see extras.h. */
int tar_unpack(struct tar *tar, const char *root, struct hive_error *error);

/* Closes the pipe with the archive, waits for tar to end, and returns -EIO with its message if it has failed.
 * Kills tar once the descriptor `cancel` is readable. */
int tar_end(struct tar *tar, int cancel, struct hive_error *error);

/* Reads the label from the beginning of an archive into `inventory`. Returns -ENOENT if another program has
 * made the archive, and -EINVAL if it is no tar archive or the label is damaged. */
int tar_read_label(const char *head, size_t bytes, struct inventory *inventory, struct hive_error *error);

#endif
