/* Projects and pieces.
 *
 * A project is a tree of files that a task gets in its working directory. It can be far larger than an entry
 * of the Raft log, and usually changes little between deployments. So it is stored and sent in parts that are
 * named by their content, and only missing parts need to be sent.
 *
 * - The listing names all files, folders and links, with their modes, sizes and hashes (listing.h).
 * - The stream is the encoded listing, followed by the contents of the files in the same order.
 * - A piece is a part of the stream. The places of the cuts depend on the bytes there, so a change to one
 *   file leaves most pieces as they are (pieces.h).
 * - A piece is stored and sent packed, which means as a Zstandard frame. Its name is the SHA-256 of its
 *   uncompressed bytes, so names do not depend on the version of the compressor.
 * - The index lists the hash and size of each piece (state/projects.h). The id of the project is the SHA-256
 *   of the index, and the description of a task refers to the project by this id.
 *
 * A client lists local files (scan.h), builds the project in memory (this file), and uploads the pieces that
 * the cluster lacks (transfer.h). A drone fetches pieces into its cache (cache.h), and writes the tree into
 * the directory of a task (unpack.h).
 *
 * Equal trees must have equal ids, since a new id makes 'hive apply' replace instances. The id verifies the
 * index, and the index verifies each piece. A client reads each file once, so later changes to the file
 * cannot disturb an upload. */
#ifndef PROJECT_PROJECT_H
#define PROJECT_PROJECT_H

#include "project/listing.h"
#include "project/pieces.h"

/* A project in the memory of a client. All members are owned. A zeroed struct is empty. */
struct project {
    char id[HIVE_DIGEST_BYTES];
    struct listing listing;
    struct hive_buffer index;
    /* The stream. In a project from a cluster, only the pieces that were fetched are filled in. */
    char *stream;
    /* The offset of each piece in the stream, followed by the offset at which the last piece ends. */
    size_t *offsets;
    size_t count;
};

/* Builds the stream, the index and the id of a project from its listing, which must be sorted and within the
 * limits. The content of a file is read from its `source`, or copied from `old_stream` if it has none.
 * Returns 0 or a negative errno. */
int project_build(struct project *project, const char *old_stream, struct hive_error *error);

/* Returns true if the project would have this id, had its files been created with another umask. */
bool project_differs_by_umask(const struct project *project, const char *id);

/* Sets `offsets` and `count` from a valid index. */
void project_locate_pieces(struct project *project);

void project_finish(struct project *project);

#endif
