/* The files in a queen's directory: their names, and finding them. */
#ifndef STORE_DIRECTORY_H
#define STORE_DIRECTORY_H

#include <inttypes.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"
#include "store/disk.h"

enum directory_kind {
    DIRECTORY_LOCK,
    DIRECTORY_IDENTITY,
    DIRECTORY_BOOTSTRAP,
    DIRECTORY_JOINED,
    DIRECTORY_LOG_END,
    DIRECTORY_RESTORING, /* a backup is being restored here */
    DIRECTORY_SEGMENT,   /* numbers: sequence */
    DIRECTORY_SNAPSHOT,  /* index, term */
    DIRECTORY_INCOMING,  /* index, term, bytes of the file, sender */
    DIRECTORY_TEMPORARY, /* unfinished: NAME.tmp */
    DIRECTORY_OTHER,     /* of other programs */
};

struct directory_file {
    enum directory_kind kind;
    /* The numbers in its name. */
    uint64_t numbers[4];
    char *name;
};

struct directory_listing {
    /* Ordered by kind, then by numbers. */
    struct directory_file *files;
    size_t count, capacity;
};

#define DIRECTORY_LOCK_NAME      "lock"
#define DIRECTORY_IDENTITY_NAME  "identity"
#define DIRECTORY_BOOTSTRAP_NAME "founding"
#define DIRECTORY_JOINED_NAME    "joined"
#define DIRECTORY_LOG_END_NAME   "log-end"
#define DIRECTORY_RESTORING_NAME "restoring"
#define DIRECTORY_SEGMENT_NAME   "segment-%010" PRIu64
#define DIRECTORY_SNAPSHOT_NAME  "snapshot-%020" PRIu64 "-%020" PRIu64
#define DIRECTORY_INCOMING_NAME  "incoming-%020" PRIu64 "-%020" PRIu64 "-%020" PRIu64 "-%020" PRIu64

/* The end of messages about an incomplete directory (%s). With an empty directory the queen gets a new id, so
 * the cluster does not rely on entries that are lost. */
#define DIRECTORY_ADVICE                                                                                     \
    "move %s away and start this queen again: with --join or --queen-list, it rejoins its cluster as a new " \
    "member"
/* Follows that if acknowledged entries are lost. */
#define DIRECTORY_IF_LAST ". If it is the last queen, see 'Damaged files' in docs/majority-lost.md"
/* Follow that if the log and the snapshots can be read without the file (see `is_rescue` in store.h). */
#define DIRECTORY_IF_MISSING ". If it is the last queen, see 'hive snapshot save --data-dir'"
#define DIRECTORY_IF_DAMAGED                                                                                 \
    ". If it is the last queen, remove only this file, and see 'hive snapshot save --data-dir'"

/* Reads the directory. */
int directory_read(const struct disk *disk, const char *directory, struct directory_listing *listing,
                   struct hive_error *error);
void directory_finish(struct directory_listing *listing);

/* The files of one kind, in order, and their number. */
const struct directory_file *directory_find(const struct directory_listing *listing, enum directory_kind kind,
                                            size_t *count);

/* Removes all files of that kind. Errors are ignored. */
void directory_remove(const struct directory_listing *listing, const struct disk *disk, const char *directory,
                      enum directory_kind kind);

#endif
