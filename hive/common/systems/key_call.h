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
    /* The key and its value, both owned. `value` may hold only the beginning of the value. */
    struct hive_buffer key, value;
    /* The size of the whole value, or -1 if the size is unknown and `value` is empty. */
    int64_t size;
    /* The index of the key's last change, and the key's lease or 0. */
    uint64_t index, lease;
    enum key_lock lock;
    /* For the caller's use: how the entry has changed ('+', '*', '-' or 0), and when. */
    char change;
    int64_t changed_ms;
};

/* Entries in the byte order of their keys. A zeroed list is empty. */
struct key_list {
    struct key_entry *items;
    size_t count;
};

enum key_verb {
    KEY_NAMES, /* lists up to `limit` keys from `key` on, and before `end` */
    KEY_LIST,  /* as KEY_NAMES, with locks and, if the node can cut values, their sizes and beginnings */
    KEY_FIND,  /* as KEY_NAMES, and always with leases, which may cost as much as the values */
    KEY_GET,   /* reads `key` with its value; a missing key gives no entry */
    KEY_LEASE, /* reads the time that `lease` has left */
    KEY_PUT,   /* writes `key` with `value` and `lease` */
    KEY_DELETE,
};

/* A request with its result. The caller owns it, and it is the context of all its HTTP requests. */
struct key_call {
    struct hive_session *session;
    /* Not owned. The token of a Hive cluster, or NULL. */
    const char *token;
    char address[HIVE_ADDRESS_BYTES];
    enum key_verb verb;
    /* The arguments of the verb, all owned. An empty `end` means that the range has no upper bound. */
    struct hive_buffer key, end, value;
    size_t limit;
    uint64_t lease;

    /* The system sets this flag when the results below are valid. */
    bool is_done;
    struct key_list found;
    bool has_more;
    /* The seconds that the lease has left, or -1 if it has ended. */
    int64_t left_s;
    /* Why the call has failed, or empty. With `is_unknown`, a write may have been applied nevertheless. */
    char problem[HIVE_ERROR_BYTES];
    bool is_unknown;
    /* The system's position in `found`, if it needs several requests. */
    size_t progress;
};

/* What a system has for browsing its keys. */
struct key_store {
    void (*start)(struct key_call *call);
    /* The system's word for the number of a change, as the title of a column: "INDEX". */
    const char *index_title;
    bool has_hex_leases;
    /* A listing takes time for all keys of its range, whatever the limit is. */
    bool scans_ranges;
};

/* Frees what the call owns, and zeroes it. */
void key_call_finish(struct key_call *call);

/* Appends an entry of unknown size to the list, and returns it. The pointer is valid until the list
 * changes. */
struct key_entry *key_list_add(struct key_list *list);
/* Frees all entries of the list but the first `count`. A count of 0 frees all memory of the list. */
void key_list_cut(struct key_list *list, size_t count);
/* Returns the position of the first entry whose key is not less than `key`, or `list->count`. */
size_t key_list_seek(const struct key_list *list, const struct hive_buffer *key);
/* Returns the entry with this key, or NULL. */
struct key_entry *key_list_find(const struct key_list *list, const struct hive_buffer *key);

int key_compare(const struct hive_buffer *a, const struct hive_buffer *b);
/* Returns true if `key` sorts before `end`. An empty `end` is no bound, so every key is before it. */
bool key_is_before(const struct hive_buffer *key, const struct hive_buffer *end);
void key_copy(struct hive_buffer *to, const struct hive_buffer *from);
/* Sets `end` to the least key that is greater than `key`. */
void key_after(struct hive_buffer *end, const struct hive_buffer *key);
/* Sets `end` to the least key after all keys that start with `prefix`, or empties it if there is none. */
void key_after_prefix(struct hive_buffer *end, const char *prefix, size_t bytes);

#endif
