/* Extras are what GNU tar cannot restore unless it is root: the attributes (user.*) of read-only files, on
 * which version 1.34 fails, and other owners. They are collected while the archive passes to tar, and applied
 * afterwards. */
#ifndef TARBALL_EXTRAS_H
#define TARBALL_EXTRAS_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"

/* The extras that were collected from one archive. The caller zeroes the struct, and sets `needs_owners`. */
struct extras {
    bool needs_owners;
    /* The header that is arriving, with its pax records if it has any; and the records for the next one. */
    struct hive_buffer header, records;
    uint64_t skipped_bytes;
    /* For each member that has extras: a struct member, and its records. */
    struct hive_buffer members;
};

void extras_finish(struct extras *extras);

/* Scans the next bytes of the archive, which may be malformed, and collects the extras of its members. */
void extras_read(struct extras *extras, const char *data, size_t bytes);

/* Applies the collected attributes and owners to the unpacked files below `root`, and changes nothing outside
 * it. A file whose owner cannot be set is opened to that user if everybody could read it before. Returns 0,
 * or a negative errno and a message. */
int extras_apply(const struct extras *extras, const char *root, struct hive_error *error);

#endif
