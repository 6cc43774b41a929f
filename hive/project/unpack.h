/* Writes a project from a drone's cache (cache.h) into a directory. Functions return 0 or a negative
 * errno. */
#ifndef PROJECT_UNPACK_H
#define PROJECT_UNPACK_H

#include <sys/types.h>

#include "project/listing.h"

struct unpack {
    const char *cache, *id;
    /* It must be empty, and nobody else may write to it meanwhile. */
    const char *directory;
    /* Everything in it is given to this user and group. The directory is closed to other users first. */
    bool has_owner;
    uid_t user;
    gid_t group;
    /* Everybody may read and execute what the owner may, and write in the same folders. */
    bool is_for_anybody;
};

int unpack_project(const struct unpack *unpack, struct hive_error *error);

/* Only reads the listing, which the caller finishes in every case. */
int unpack_listing(const char *cache, const char *id, struct listing *listing, struct hive_error *error);

#endif
