/* The files, folders and links of a project, without the contents of files. Times and owners are no part of
 * it, so equal trees have equal listings. Numbers are little-endian, and texts end with a NUL:
 *
 *     entry    type 1, mode 2, path; then for a file: size 4, SHA-256 32; for a link: its target
 *
 * Entries are sorted by listing_compare, so each folder is directly followed by all that is in it. */
#ifndef PROJECT_LISTING_H
#define PROJECT_LISTING_H

#include "state/projects.h"

enum {
    PROJECT_BYTES = 256 * 1024 * 1024, /* of all files */
    PROJECT_FILES = 50000,             /* with links; there can be as many folders */
    PROJECT_LISTING_BYTES = 32 * 1024 * 1024,
};

/* The bits in which the usual umasks, 022 and 002, differ from none. Alone, they are no change of a file. */
#define LISTING_SHARED_WRITING 0022U

enum entry_type { ENTRY_FILE = 'f', ENTRY_FOLDER = 'd', ENTRY_LINK = 'l' };

struct project_entry {
    enum entry_type type;
    unsigned mode; /* up to 0777 */
    /* Owned. Only a link has a target, and what scan.h has listed instead of one. */
    char *path, *target;
    uint64_t size;
    uint8_t hash[PROJECT_HASH_BYTES];
    /* Where the content is: in this local file (owned), or if that is NULL, at this offset of the stream that
     * the listing came from. */
    char *source;
    size_t offset;
    /* For listing_settle. */
    size_t rank;
};

/* A zeroed struct is empty. */
struct listing {
    struct project_entry *entries;
    size_t count, capacity, additions;
};

void listing_finish(struct listing *listing);

/* Appends an entry, and takes its texts. */
void listing_add(struct listing *listing, struct project_entry entry);

/* Adds the folders above this path. They count only if there are no other entries for them. */
void listing_add_parents(struct listing *listing, const char *path);

/* Sorts the entries. Of those with the same path, the last one counts. Returns 0, or -EINVAL if a folder and
 * something else have the same path. */
int listing_settle(struct listing *listing, struct hive_error *error);

/* For a sorted listing: the number of the first entry after this one that is not below it. */
size_t listing_skip(const struct listing *listing, size_t number);

/* Removes an entry of a sorted listing, with all below it. False: there is none. */
bool listing_remove(struct listing *listing, const char *path);

/* For a sorted listing: 0, or -EFBIG and a message that names its largest folders. */
int listing_check_limits(const struct listing *listing, struct hive_error *error);

/* Compares paths as strcmp does, but a slash comes before all other bytes. */
int listing_compare(const char *a, const char *b);

/* True if the path is relative, and has no empty part, no "." and no "..". */
bool listing_is_path(const char *path);

/* True if `path` is below the folder, whose path has `bytes` bytes. */
bool listing_is_below(const char *path, const char *folder, size_t bytes);

uint64_t listing_content_bytes(const struct listing *listing);

void listing_encode(const struct listing *listing, struct hive_buffer *bytes);

/* Fills an empty listing. Returns -EBADMSG unless it is within the limits, fits a stream of this size, and
 * the parent of each entry is a folder in it. So no path leads through a link. */
int listing_decode(struct listing *listing, struct fsm_bytes encoded, size_t stream_bytes,
                   struct hive_error *error);

#endif
