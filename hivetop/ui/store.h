/* The screen with the keys of the store: what is typed and open there, and its writes. Never blocks; one
 * thread. */
#ifndef UI_STORE_H
#define UI_STORE_H

#include "store/browser.h"
#include "store/value.h"
#include "ui/ui.h"

enum store_typing { STORE_NOT_TYPING, STORE_TYPING_PREFIX, STORE_TYPING_KEY, STORE_TYPING_VALUE };

struct store {
    struct browser browser;
    enum store_typing typing;
    char input[UI_INPUT_BYTES];
    /* The prefix without what is being typed. */
    char prefix[UI_INPUT_BYTES];
    /* What is being typed, confirmed or sent; and the action of one that was sent. */
    struct key_call write;
    struct action action;

    /* The open value: its form, and whether the user has chosen that. */
    enum value_form form;
    bool is_form_chosen;
    /* Its rows (owned), for this serial of the browser and this width; and those on the screen. */
    struct hive_buffer rows;
    unsigned serial;
    int columns, row_count, first_row, height;
    /* The rows for the copies of the queens. */
    int copy_rows;
};

/* Call before the session ends. */
void store_finish(struct store *store);

/* Reports the end of a write, and keeps the screen up to date while it is open. */
void store_turn(struct store *store, struct ui *ui, struct model *model);

/* Divides the room below the heading, and wraps the open value. */
void store_resize(struct store *store, int columns, int rows);

/* Takes a key of this screen. Returns reactions. */
unsigned store_key(struct ui *ui, const struct model *model, int key);

/* Selects the row with this index, or opens it if it is selected. */
void store_click(struct store *store, size_t index);

/* For the table of keys: opens or closes the screen; begins ACTION_PUT_KEY or ACTION_DELETE_KEY. */
unsigned store_toggle(struct ui *ui, const struct model *model, int argument);
unsigned store_ask(struct ui *ui, const struct model *model, int kind);

/* Sends the write that the user has confirmed. */
void store_send_change(struct store *store, const struct action *action, const char *leader);

#endif
