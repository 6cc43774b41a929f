/* Writes a project from a drone's cache (cache.h) into a directory. Functions return 0 or a negative
 * errno. */
#ifndef PROJECT_UNPACK_H
#define PROJECT_UNPACK_H

#include <sys/types.h>

#include "project/listing.h"

struct unpack {
    const char *cache, *id;
    /* The destination. It must be empty, and nobody else may write to it meanwhile. */
    const char *directory;
    /* If set, all entries are given to `user` and `group`. The directory is closed to other users first. */
    bool has_owner;
    uid_t user;
    gid_t group;
    /* If set, everybody may read and execute what the owner may, and write in the same folders. */
    bool is_for_anybody;
};

int unpack_project(const struct unpack *unpack, struct hive_error *error);

/* Reads only the listing of project `id` from the cache. The caller finishes it, also after a failure. */
int unpack_listing(const char *cache, const char *id, struct listing *listing, struct hive_error *error);

#endif
