/* Lists local files for a project. No content is read. */
#ifndef PROJECT_SCAN_H
#define PROJECT_SCAN_H

#include "project/listing.h"

struct scan_source {
    /* The file or folder. If it is a link itself, that is followed. */
    char *root;
    /* The .hiveignore files apply from the folder on that is named by so many bytes of `root`. */
    size_t base_bytes;
    /* Its path in the project; empty: the top. */
    char *path;
};

/* Frees both texts. */
void scan_source_finish(struct scan_source *source);

/* Appends the source and all that is below it. Sets `*is_marked` if it has a .hiveignore. Returns 0
 * or a negative errno. */
int scan_tree(const struct scan_source *source, struct listing *listing, bool *is_marked,
              struct hive_error *error);

#endif
