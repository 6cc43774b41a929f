/* A listing names the files, folders and links of a project (see project.h), without the contents of the
 * files. Times and owners are not part of it, so equal trees have equal listings.
 *
 * An encoded entry has a type (1 byte), a mode (2 bytes) and a path. For a file, its size (4 bytes) and its
 * SHA-256 (32 bytes) follow, and for a link, its target. Numbers are little-endian, and texts end with a NUL.
 * Entries are sorted by listing_compare(), so each folder is directly followed by all that is in it. */
#ifndef PROJECT_LISTING_H
#define PROJECT_LISTING_H

#include "state/projects.h"

enum {
    PROJECT_BYTES = 256 * 1024 * 1024, /* the total size of all files */
    PROJECT_FILES = 50000,             /* files and links together; folders have the same limit */
    PROJECT_LISTING_BYTES = 32 * 1024 * 1024,
};

/* The permission bits that the usual umasks, 022 and 002, clear. A file whose mode differs only in these bits
 * does not count as changed. */
#define LISTING_SHARED_WRITING 0022U

enum entry_type { ENTRY_FILE = 'f', ENTRY_FOLDER = 'd', ENTRY_LINK = 'l' };

struct project_entry {
    enum entry_type type;
    unsigned mode; /* permission bits, up to 0777 */
    /* Both are owned. `target` is set for a link, and for a file or folder that scan_tree() has listed in
     * place of a link. */
    char *path, *target;
    uint64_t size;
    uint8_t hash[PROJECT_HASH_BYTES];
    /* Where the content is: in this local file (owned), or if that is NULL, at this offset of the stream that
     * the listing came from. */
    char *source;
    size_t offset;
    /* The order in which entries were added, or 0 for an implied parent. See listing_settle(). */
    size_t rank;
};

/* A zeroed struct is empty. */
struct listing {
    struct project_entry *entries;
    size_t count, capacity, additions;
};

void listing_finish(struct listing *listing);

/* Appends an entry to the listing, which takes ownership of the entry's strings. */
void listing_add(struct listing *listing, struct project_entry entry);

/* Adds an entry for each folder above `path`. listing_settle() drops such an entry if the listing has another
 * one for the same folder. */
void listing_add_parents(struct listing *listing, const char *path);

/* Sorts the listing and removes duplicates: of entries with the same path, the one added last is kept.
 * Returns 0, or -EINVAL if a folder and something else have the same path. */
int listing_settle(struct listing *listing, struct hive_error *error);

/* Returns the position of the first entry after entry `number` that is not inside that entry, or the count of
 * entries if there is none. The listing must be sorted. */
size_t listing_skip(const struct listing *listing, size_t number);

/* Removes the entry with this path from a sorted listing, together with all entries below it. Returns false
 * if there is no such entry. */
bool listing_remove(struct listing *listing, const char *path);

/* Checks a sorted listing against the limits of a project's size and number of entries. Returns 0, or -EFBIG
 * with a message that names the largest files or folders. */
int listing_check_limits(const struct listing *listing, struct hive_error *error);

/* Compares paths as strcmp does, but a slash comes before all other bytes. */
int listing_compare(const char *a, const char *b);

/* True if the path is relative, and has no empty part, no "." and no "..". */
bool listing_is_path(const char *path);

/* Returns true if `path` is below the folder that the first `bytes` bytes of `folder` name. */
bool listing_is_below(const char *path, const char *folder, size_t bytes);

uint64_t listing_content_bytes(const struct listing *listing);

void listing_encode(const struct listing *listing, struct hive_buffer *bytes);

/* Decodes and validates `encoded` into an empty listing. Returns -EBADMSG unless the listing is within the
 * limits, fits a stream of `stream_bytes`, and has a folder as the parent of each entry. So no path leads
 * through a link. */
int listing_decode(struct listing *listing, struct fsm_bytes encoded, size_t stream_bytes,
                   struct hive_error *error);

#endif
