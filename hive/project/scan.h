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

/* A relative link that leads out of all sources would dangle on the drone, so it is listed as what it leads
 * to. An absolute one names a path of the drone, and stays a link. */
struct scan_request {
    const struct scan_source *sources;
    size_t count;
    bool copies_absolute_links;
    /* Results: there is a .hiveignore; the first path left out unlike in git, which the caller frees. */
    bool is_marked;
    char *unlike_git;
};

/* Appends the source with this number, and all that is below it. Returns 0 or a negative errno. */
int scan_tree(struct scan_request *request, size_t number, struct listing *listing, struct hive_error *error);

#endif
