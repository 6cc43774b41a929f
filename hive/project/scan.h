/* Lists local files for a project. No content is read. */
#ifndef PROJECT_SCAN_H
#define PROJECT_SCAN_H

#include "project/listing.h"

struct scan_source {
    /* The path of the local file or folder. If it is a link itself, the link is followed. */
    char *root;
    /* The length of the part of `root` that names the highest folder whose .hiveignore applies. */
    size_t base_bytes;
    /* The path that the source gets in the project. An empty path is the top folder. */
    char *path;
};

/* Frees `root` and `path`. */
void scan_source_finish(struct scan_source *source);

/* The sources of one project, and what the scan finds out about them. A relative link that leads out of all
 * sources would dangle on the drone, so its target is listed in its place. An absolute link names a path on
 * the drone, and stays a link unless `copies_absolute_links` is set. */
struct scan_request {
    const struct scan_source *sources;
    size_t count;
    bool copies_absolute_links;
    /* Results: whether a .hiveignore was found, and the first path that was left out although git would keep
     * it. The caller frees that path. */
    bool is_marked;
    char *unlike_git;
};

/* Adds source `number` of the request to the listing, with all files below it that no .hiveignore excludes.
 * Returns 0 or a negative errno. */
int scan_tree(struct scan_request *request, size_t number, struct listing *listing, struct hive_error *error);

#endif
