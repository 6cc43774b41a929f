/* Polls the queens to keep the window of keys, or each queen's copy of the open key, up to date. None of this
 * is in the model, so recordings do not contain it. The functions never block, and are for one thread. */
#ifndef STORE_BROWSER_H
#define STORE_BROWSER_H

#include "model/model.h"
#include "store/window.h"

/* Polls one node in rounds, each of which is a series of requests, one at a time. Times are monotonic. */
struct browser_poll {
    /* The current request. It is under way if it has a session. */
    struct key_call call;
    /* When this round began (0 between rounds), and the bytes of values that it has received. */
    int64_t began_ms, bytes;
    /* The next round begins once this time has come and this tick has passed. */
    int64_t next_ms, tick;
    /* Why the last request has failed. It is empty after a success. */
    char problem[HIVE_ERROR_BYTES];
};

/* What one queen has for the open key. */
struct browser_copy {
    char address[HIVE_ADDRESS_BYTES];
    struct browser_poll poll;
    bool is_known;
    /* The queen's entry for the key. The list is empty if the queen has no such key. */
    struct key_list found;
};

struct browser {
    /* The browser does not own what these four members point to. */
    const struct key_store *store;
    struct hive_session *session;
    const char *token;
    const struct model *model;
    /* Counts the polls of the nodes, from 1. Rounds begin with those polls, so that one frame shows all
     * answers. */
    int64_t tick;

    struct window window;
    struct browser_poll list;
    /* The queen that is read: the leader, or else the one that has applied the most. It is empty if none is
     * up. */
    char source[HIVE_ADDRESS_BYTES];

    /* The key whose value is open, or an empty buffer. The browser owns it. */
    struct hive_buffer key;
    /* The queens' copies of the open key, in the order of the model's queens. */
    struct browser_copy copies[HIVE_QUEENS];
    size_t copy_count;
    /* The queen whose value is shown. If this is empty, the value of `source` is shown. */
    char chosen[HIVE_ADDRESS_BYTES];
    /* The whole shown value, as a list of at most one entry. `serial` changes whenever this value does. */
    struct key_list whole;
    unsigned serial;
    /* The seconds that are left on the shown value's lease, or -1 if that is unknown. */
    int64_t left_s;
    struct browser_poll lease;

    /* True if something has changed since the last frame was drawn. */
    bool has_news;
};

/* Cancels all requests and frees what the browser owns. Call this before the HTTP session ends. */
void browser_finish(struct browser *browser);

/* Opens `key`, so that each queen's copy of it is polled. If `key` is NULL, closes the open key. */
void browser_open(struct browser *browser, const struct hive_buffer *key);

/* Returns the copy of the open key that belongs to the queen at `address`, or NULL if there is none. */
const struct browser_copy *browser_copy(const struct browser *browser, const char *address);
/* Returns the copy whose value is shown: that of the chosen queen, or else that of the source queen, or
 * NULL. */
const struct browser_copy *browser_shown(const struct browser *browser);

/* Handles the answers that have arrived, and sends the requests that are due. */
void browser_turn(struct browser *browser);

/* Sends `call`, which the caller owns, to the queen at `address` with the browser's session and token. */
void browser_send(const struct browser *browser, struct key_call *call, const char *address);
/* Cancels `call` if it is under way, and frees what it owns. */
void browser_drop(struct key_call *call);

#endif
