/* Keeps the window of keys, and each queen's copy of one key, up to date. None of this is in the model, so
 * recordings cannot have it. Never blocks; one thread. */
#ifndef STORE_BROWSER_H
#define STORE_BROWSER_H

#include "model/model.h"
#include "store/window.h"

/* Requests to one node, one at a time, in rounds. Times are monotonic. */
struct browser_poll {
    /* Under way if it has a session. */
    struct key_call call;
    /* Of this round; `began_ms` is 0 between rounds. */
    int64_t began_ms, bytes;
    /* The next round begins after this time and this tick. */
    int64_t next_ms, tick;
    /* Of the last request; empty: none. */
    char problem[HIVE_ERROR_BYTES];
};

/* What one queen has for the open key. */
struct browser_copy {
    char address[HIVE_ADDRESS_BYTES];
    struct browser_poll poll;
    bool is_known;
    /* Its entry, or none. */
    struct key_list found;
};

struct browser {
    /* Not owned. */
    const struct key_store *store;
    struct hive_session *session;
    const char *token;
    const struct model *model;
    /* Counts the polls of the nodes, from 1. Rounds begin with these, so that one frame shows all answers. */
    int64_t tick;

    struct window window;
    struct browser_poll list;
    /* The queen that is read: the leader, or else the one that has applied most. Empty: none is up. */
    char source[HIVE_ADDRESS_BYTES];

    /* The open key; empty: none. Owned. */
    struct hive_buffer key;
    /* In the order of the model's queens. */
    struct browser_copy copies[HIVE_QUEENS];
    size_t copy_count;
    /* The queen whose value is shown; empty: `source`. */
    char chosen[HIVE_ADDRESS_BYTES];
    /* That value: one entry, or none. The serial changes with it. */
    struct key_list whole;
    unsigned serial;
    /* Seconds that its lease has left; -1: unknown. */
    int64_t left_s;
    struct browser_poll lease;

    /* Something has changed; cleared when it was drawn. */
    bool has_news;
};

/* Call before the session ends. */
void browser_finish(struct browser *browser);

/* Opens a key or, with NULL, closes it. */
void browser_open(struct browser *browser, const struct hive_buffer *key);

/* The copy of the queen at this address, or NULL. */
const struct browser_copy *browser_copy(const struct browser *browser, const char *address);
/* The copy whose value is shown, or NULL. */
const struct browser_copy *browser_shown(const struct browser *browser);

/* Takes answers, and sends the requests that are due. */
void browser_turn(struct browser *browser);

/* Sends a call of the caller's; and ends it, whether it is under way or not. */
void browser_send(const struct browser *browser, struct key_call *call, const char *address);
void browser_drop(struct key_call *call);

#endif
