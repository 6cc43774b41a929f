/* One request about keys to one node, the same for every system. A node answers reads from its own data, so
 * they need no majority and add nothing to the log. Never blocks; one thread. */
#ifndef INTERNAL_KEY_CALL_H
#define INTERNAL_KEY_CALL_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/limits.h"

#define KEY_CALL_TIMEOUT_MS 8000
#define KEY_CALL_LIMIT      500

enum key_lock { KEY_NO_LOCK, KEY_HOLDS_LOCK, KEY_WAITS_FOR_LOCK };

struct key_entry {
    /* Owned. `value` may be only the beginning. */
    struct hive_buffer key, value;
    /* Of the whole value; -1: unknown, and `value` is empty. */
    int64_t size;
    /* Of the last change; and the lease, or 0. */
    uint64_t index, lease;
    enum key_lock lock;
    /* For the caller: how it has changed ('+', '*', '-' or 0), and when. */
    char change;
    int64_t changed_ms;
};

/* Entries in byte order. A zeroed one is empty. */
struct key_list {
    struct key_entry *items;
    size_t count;
};

enum key_verb {
    KEY_NAMES, /* up to `limit` keys from `key` on, and before `end` */
    KEY_LIST,  /* the same with locks and, if the node can cut values, their sizes and beginnings */
    KEY_FIND,  /* as KEY_NAMES, and certainly with their leases, which may cost as much as the values */
    KEY_GET,   /* `key` with its value, or no entry */
    KEY_LEASE, /* the time that `lease` has left */
    KEY_PUT,   /* `key` with `value` and `lease` */
    KEY_DELETE,
};

/* The caller owns it, and it is the context of all its requests. */
struct key_call {
    struct hive_session *session;
    /* Not owned. The token of a Hive cluster, or NULL. */
    const char *token;
    char address[HIVE_ADDRESS_BYTES];
    enum key_verb verb;
    /* Owned. An empty `end` is behind all keys. */
    struct hive_buffer key, end, value;
    size_t limit;
    uint64_t lease;

    /* Set by the system when the rest is valid. */
    bool is_done;
    struct key_list found;
    bool has_more;
    /* -1: the lease has ended. */
    int64_t left_s;
    /* Empty: it has succeeded. `is_unknown`: a write may have been applied nevertheless. */
    char problem[HIVE_ERROR_BYTES];
    bool is_unknown;
    /* For the system, if it needs several requests. */
    size_t progress;
};

/* What a system has for browsing its keys. */
struct key_store {
    void (*start)(struct key_call *call);
    /* What it calls the number of a change: "INDEX". */
    const char *index_title;
    bool has_hex_leases;
    /* A listing takes time for all keys of its range, whatever the limit is. */
    bool scans_ranges;
};

/* Frees what the call owns, and zeroes it. */
void key_call_finish(struct key_call *call);

/* Appends an entry of unknown size. It is valid until the list changes. */
struct key_entry *key_list_add(struct key_list *list);
/* Keeps the first `count` entries. With 0, nothing is left to free. */
void key_list_cut(struct key_list *list, size_t count);
/* The first entry that is not less than `key`, or `count`. */
size_t key_list_seek(const struct key_list *list, const struct hive_buffer *key);
/* Or NULL. */
struct key_entry *key_list_find(const struct key_list *list, const struct hive_buffer *key);

int key_compare(const struct hive_buffer *a, const struct hive_buffer *b);
/* An empty `end` is behind all keys. */
bool key_is_before(const struct hive_buffer *key, const struct hive_buffer *end);
void key_copy(struct hive_buffer *to, const struct hive_buffer *from);
/* Sets `end` to the least key that is greater than `key`. */
void key_after(struct hive_buffer *end, const struct hive_buffer *key);
/* Sets `end` to the end of all keys that start with these bytes. */
void key_after_prefix(struct hive_buffer *end, const char *prefix, size_t bytes);

#endif
