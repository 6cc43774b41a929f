/* What a directory tree holds, in a form that shows whether a copy is the same. Thread-safe. */
#ifndef TARBALL_INVENTORY_H
#define TARBALL_INVENTORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

struct inventory {
    /* Of names, types, modes, sizes, contents and targets of links. A hole equals zeros, and sockets are left
     * out. It finds accidents, not forgeries. Saved archives hold it, so its definition stays. */
    uint64_t checksum;
    /* Of the contents, without blocks of zeros. */
    uint64_t bytes;
    /* Some files belong to another user or group than this process. */
    bool has_other_owners;
    /* Differs after any change of this tree. Not part of the label. */
    uint64_t stamp;
};

/* Shared with the thread that watches. */
struct inventory_progress {
    _Atomic uint64_t bytes;
    atomic_bool is_cancelled;
};

/* Reads all files. All return 0, or a negative errno and a message. */
int inventory_take(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                   struct hive_error *error);
/* The same for a new copy. The mode of what this process cannot read is changed meanwhile. */
int inventory_take_of_copy(const char *root, struct inventory_progress *progress, struct inventory *inventory,
                           struct hive_error *error);
/* -ESTALE if the tree has changed since. Reads no contents. */
int inventory_check_unchanged(const char *root, const struct inventory *inventory, struct hive_error *error);
/* Returns -ESTALE if the two trees have different checksums. Without `progress`, it reads no contents, and
 * compares the sizes and modification times of the files instead. */
int inventory_compare(const char *root, const char *copy, struct inventory_progress *progress,
                      struct hive_error *error);

/* The inventory as a line of text. */
#define INVENTORY_LABEL_BYTES 64
void inventory_format_label(const struct inventory *inventory, char label[INVENTORY_LABEL_BYTES]);
/* Searches these bytes for it. 0, -ENOENT, or -EINVAL if it is damaged or of another version. */
int inventory_find_label(const void *data, size_t bytes, struct inventory *inventory);

#endif
