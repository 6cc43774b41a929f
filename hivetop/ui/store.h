/* The keys of the store: the value that is open, and writes. Never blocks; one thread. */
#ifndef UI_STORE_H
#define UI_STORE_H

#include "store/browser.h"
#include "store/value.h"
#include "ui/ui.h"

struct store {
    struct browser browser;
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

/* Scrolls the open value. */
void store_scroll(struct store *store, int rows);

/* Sends the write that the user has confirmed. */
void store_send_change(struct store *store, const struct action *action, const char *leader);

#endif
