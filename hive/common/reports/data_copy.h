/* Describes a copy of a service's data: a directory, as its drone reports it to the leader. hive/state/data.c
 * explains the terms. */
#ifndef CLIENT_DATA_COPY_H
#define CLIENT_DATA_COPY_H

#include "hive/json.h"
#include "hive/limits.h"

#define DATA_COPY_NAME_BYTES      (HIVE_NAME_BYTES + 12)
#define DATA_COPY_DIRECTORY_BYTES 96
#define DATA_COPIES_DIGEST_BYTES  17
/* The digest of an empty list. */
#define DATA_COPIES_NONE "0"
#define DATA_COPIES_PAGE 1000

enum data_flaw {
    DATA_FLAW_NONE,
    DATA_FLAW_TORN,     /* the directory was copied while a program was using it */
    DATA_FLAW_DAMAGED,  /* its identity cannot be read */
    DATA_FLAW_NO_FILES, /* the program's folder in the directory is missing */
    DATA_FLAW_EMPTIED,  /* the program's folder had files, and has none now */
};

/* The leader's verdict on a copy. The conditions form three groups, which are compared by their order. Up to
 * DATA_UNMARKED, the copy is current, and a task may start on it. Up to DATA_EMPTIED, it is away: there are
 * no files to start on. All others are old: they have files that only a user may choose. */
enum data_condition {
    DATA_CURRENT,
    DATA_UNMARKED, /* the right directory, which has not got its identity yet */
    DATA_UNKNOWN,  /* its drone is away, or has not reported it */
    DATA_MISSING,
    DATA_EMPTIED,
    DATA_OUTDATED,
    DATA_TORN,
    DATA_DAMAGED,
    DATA_FOREIGN,   /* the directory has the data of another owner */
    DATA_DUPLICATE, /* a copy of the current generation in another place */
    DATA_NEWER,     /* a later generation than the state knows, as after a restore */
    DATA_ABANDONED,
    DATA_UNCLAIMED, /* the state has no record of it */
    DATA_REPLACED,  /* a user has replaced it while it was out of reach */
};

/* Returns the name that a condition has in JSON. */
const char *data_condition_name(enum data_condition condition);

struct data_words {
    char text[128];
};

/* Describes a copy for people: current, away or old, then the reason, and the last use unless `used_at_ms` is
 * 0. `condition` is a value of JSON; one of a later release is shown as it is. */
struct data_words data_condition_words(const char *condition, int64_t used_at_ms);

struct data_copy {
    char directory[DATA_COPY_DIRECTORY_BYTES];
    /* The identity of the copy. Without one, the generation is 0, and the name is taken from the
     * directory. */
    char application[HIVE_NAME_BYTES], name[DATA_COPY_NAME_BYTES];
    uint64_t generation;
    enum data_flaw flaw;
    /* A user has replaced the copy while the leader saw it. A mark with this flag records nothing else. */
    bool is_dismissed;
    /* The size of the copy on disk, if it is known. */
    bool has_bytes;
    int64_t bytes;
    /* The Unix time of the last start on the copy or write to it, or 0 if unknown. */
    int64_t used_at_ms;
};

/* The answer to GET /copies: a drone's copies, sorted by directory. */
struct data_copies {
    struct data_copy *items;
    size_t count;
    /* The digest of the whole list. Heartbeats carry it, too. */
    char digest[DATA_COPIES_DIGEST_BYTES];
    bool has_more;
};

/* The body of POST /copies, with which the leader gives a directory a new identity. */
struct data_mark {
    struct data_copy copy;
    /* The copy as the leader saw it when it made this request. */
    struct data_copy seen;
    /* Whether the directory may be created, a program is about to start in it, and that program is a
     * container. */
    bool is_new, is_starting, is_for_container;
    /* Instead of getting an identity, the directory is to become a copy of the files of `seen`. */
    bool is_clone;
    /* With `is_clone`: the directory was made as such a copy, and is only to be compared with `seen`. A drone
     * before DRONE_PROTOCOL_1_5 would ignore this field, so it must not get such a request. */
    bool is_comparison;
    /* The id of the store that the leader means, or empty for any store. */
    char store[HIVE_NAME_BYTES];
};

extern const struct hive_json_field data_identity_fields[], data_copies_fields[], data_mark_fields[];

/* Returns the copy in this directory, or NULL if the list has none. */
struct data_copy *data_copies_find(const struct data_copies *copies, const char *directory);
/* Inserts `copy` into the sorted list, or replaces the entry with the same directory. */
void data_copies_put(struct data_copies *copies, const struct data_copy *copy);
/* Appends one page of the answer to GET /copies: up to `most` copies whose directories sort after `after`. */
void data_copies_append_page(const struct data_copies *copies, const char *after, size_t most,
                             struct hive_buffer *json);

/* Returns true if two copies have the same identity and flaw. */
bool data_copy_is_alike(const struct data_copy *a, const struct data_copy *b);
/* Returns true if `mark`, the leader's request to give a directory a new identity, is not out of date.
 * `found` is the copy in that directory now. It must have the identity and flaw that the leader saw, or
 * already the requested ones. If `found` is NULL, the request must allow the directory to be created. */
bool data_mark_fits(const struct data_mark *mark, const struct data_copy *found);
/* Returns true if a program whose order names this generation may start on the copy `found`, which must have
 * that generation and no flaw. `found` is NULL if the drone has no copy. */
bool data_copy_admits(const struct data_copy *found, uint64_t generation);

/* The time for which a command that copies data requests its hold, and each renewal. */
#define DATA_COMMAND_HOLD_MS 15000
/* As a holder, such a command has this prefix and this many random hexadecimal digits as its name. */
#define DATA_COMMAND_HOLDER        "hive-"
#define DATA_COMMAND_HOLDER_DIGITS 16

#endif
