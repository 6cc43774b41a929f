/* A project in the memory of a client. Each file is read once, so later changes cannot disturb an upload. */
#ifndef PROJECT_PROJECT_H
#define PROJECT_PROJECT_H

#include "project/listing.h"
#include "project/pieces.h"

/* Everything is owned. A zeroed struct is empty. */
struct project {
    char id[HIVE_DIGEST_BYTES];
    struct listing listing;
    struct hive_buffer index;
    /* See pieces.h. Of a project from a cluster, only the pieces that were fetched are filled in. */
    char *stream;
    /* Where each piece begins, and where the last one ends. */
    size_t *offsets;
    size_t count;
};

/* Reads the files of the listing, which is settled and within the limits, and sets all other members. Entries
 * without a source are taken from `old_stream`. Returns 0 or a negative errno. */
int project_build(struct project *project, const char *old_stream, struct hive_error *error);

/* True if the project would have this id, had its files been made with another umask. */
bool project_differs_by_umask(const struct project *project, const char *id);

/* Sets `offsets` and `count` from a valid index. */
void project_locate_pieces(struct project *project);

void project_finish(struct project *project);

#endif
