/* Fetches the keys of the store while their screen is open, and sends writes. Never blocks; one thread. */
#ifndef UI_STORE_H
#define UI_STORE_H

#include "store/browser.h"
#include "store/value.h"
#include "ui/ui.h"

struct store {
    struct browser browser;
    /* The confirmed prefix of the listed keys. It does not change while a new prefix is being typed. */
    char prefix[UI_INPUT_BYTES];
    /* The write that is being typed, confirmed or sent, and the action of the write that was sent. */
    struct key_call write;
    struct action action;
};

/* Cancels all requests and frees what `store` owns. Call this before the HTTP session ends. */
void store_finish(struct store *store);

/* Advances a pending write and reports its result, and refreshes the keys while their screen is open. Call
 * this in each turn of the main loop. */
void store_turn(struct store *store, struct ui *ui, struct model *model);

/* Returns the key whose value is open, or else the selected key. Returns NULL if there is neither. */
const struct hive_buffer *store_current_key(const struct store *store);

/* Sends the put or delete in `store->write`, which the user has confirmed, to the queen at `leader`. */
void store_send_change(struct store *store, const struct action *action, const char *leader);

#endif
