/* An inventory sums up a directory tree, in a form that shows whether a copy is the same. Its label is a line
 * of text with which an archive begins. Thread-safe. */
#ifndef TARBALL_INVENTORY_H
#define TARBALL_INVENTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

struct inventory {
    /* A checksum of names, types, modes, sizes, contents and targets of links. A hole equals zeros, and
     * sockets are left out. It finds accidents, not forgeries. Saved archives hold it, so its definition must
     * not change. */
    uint64_t checksum;
    /* The size of the files' contents, without blocks of zeros. */
    uint64_t bytes;
    /* Some files belong to another user or group than this process. */
    bool has_other_owners;
    /* A hash that differs after any change of this tree. It is not part of the label. */
    uint64_t stamp;
};

/* The bytes read so far, and the request to stop. Both are shared with the thread that watches the
 * progress. */
struct inventory_progress {
    _Atomic uint64_t bytes;
    atomic_bool is_cancelled;
};

/* Computes the inventory of the tree at `root`, for which it reads all files. Returns 0, or a negative errno
 * and a message. */
int inventory_take(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                   struct hive_error *error);
/* Computes the inventory of a newly unpacked tree, as inventory_take does. Files that this process may not
 * read are made readable while it reads them. */
int inventory_take_of_copy(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                           struct hive_error *error);
/* Checks that the tree at `root` has not changed since `inventory` was taken, without reading contents.
 * Returns 0, -ESTALE if it has changed, or another negative errno. */
int inventory_check_unchanged(const char *root, const struct inventory *inventory, struct hive_error *error);
/* Compares two trees. Returns 0, -ESTALE if their checksums differ, or another negative errno. If `progress`
 * is NULL, it reads no contents, and compares the sizes and modification times of the files instead. */
int inventory_compare(const char *root, const char *copy, struct inventory_progress *progress,
                      struct hive_error *error);

#define INVENTORY_LABEL_BYTES 64
/* Writes the inventory's label: its checksum, size and `has_other_owners` as one line of text. */
void inventory_format_label(const struct inventory *inventory, char label[INVENTORY_LABEL_BYTES]);
/* Searches `data` for a label, and parses it into `inventory`. Returns 0, -ENOENT if there is no label, or
 * -EINVAL if it is damaged or of another version. */
int inventory_find_label(const void *data, size_t bytes, struct inventory *inventory);

#endif
