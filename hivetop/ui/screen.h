/* Defines what a screen is, and keeps the stack of open screens. A screen is a constant table of keys and
 * functions, and a layer is an open screen with its private state. Keys go to the top of the stack. A frame
 * shows the topmost full screen, and the overlays above that screen.
 *
 * The screens themselves are in screens/. This module does no input or output, and is for one thread. */
#ifndef UI_SCREEN_H
#define UI_SCREEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UI_INPUT_BYTES 4096 /* the size of the longest line that can be typed or pasted */

struct cells;
struct key;
struct model;
struct shown_key;
struct ui;
struct view;

/* A key or a click, for the screen that handles it. */
struct press {
    struct ui *ui;
    const struct model *model;
    /* The private state and the text field of that screen's layer, or NULL if the screen is not open. */
    void *state;
    char *text;
    /* The code of the key. For the mouse, KEYS_MOUSE is a click, and KEYS_UP or KEYS_DOWN a turn of the
     * wheel. */
    int code;
    /* The argument from the key's row in its table. For the mouse, it is the value of the cell's tag. */
    int argument;
};

/* A tag is attached to a cell of the screen, and says what a click on the cell refers to. */
enum tag_kind {
    TAG_NONE,
    TAG_NODE,    /* value: the node's index in the model */
    TAG_TITLE,   /* the title of a column; value: enum sort_column */
    TAG_EVENT,   /* value: its index among those shown, from 1; 0: elsewhere in their panel */
    TAG_KEY,     /* a key in the last line; value: its code */
    TAG_ANSWER,  /* an answer in a dialog; value: 0 for no, 1 for yes, 2 for yes and a write */
    TAG_CHOICE,  /* a line of a menu; value: its index */
    TAG_TASK,    /* a task; value: its index in the shown tasks, followed by the unfinished tasks */
    TAG_LINE,    /* a message; value: its index among those shown */
    TAG_STORE,   /* a key of the store, or a queen's copy of it; value: its index among those shown */
    TAG_DETAILS, /* the details of a node */
    TAG_TIME,    /* a cell of the timeline; value: how many seconds before the last one */
};

#define TAG(kind, value)  ((uint32_t)(kind) << 24 | ((uint32_t)(value)&0xffffff))
#define TAG_KIND_OF(tag)  ((enum tag_kind)((tag) >> 24))
#define TAG_VALUE_OF(tag) ((int)((tag)&0xffffff))

enum screen_kind {
    SCREEN_FULL,
    SCREEN_OVERLAY, /* it is drawn above a full screen, takes all keys, and is closed by Escape */
    SCREEN_PROMPT,  /* an overlay in the place of the footer, into which text may be typed ahead */
};

/* Flags that say what a full screen shows. Other modules test these flags, and never test for a certain
 * screen. */
enum screen_content {
    SHOWS_OVERVIEW = 1 << 0, /* the main screen, or one that is based on it */
    SHOWS_QUEENS = 1 << 1,   /* the queens are shown, and can be selected */
    SHOWS_DRONES = 1 << 2,
    SHOWS_DETAILS = 1 << 3,
    SHOWS_ALL_EVENTS = 1 << 4, /* the events include every step of the elections */
    SHOWS_RING = 1 << 5,       /* the queens have fixed places in a circle */
    SHOWS_RAFT_LOG = 1 << 6,
    SHOWS_LOGS = 1 << 7,
    SHOWS_TASKS = 1 << 8,
    SHOWS_STORE = 1 << 9,
    SHOWS_ONE_TASK = 1 << 10,
};

/* The definition of a screen. `draw` is required. A screen that is listed in SCREENS also needs `title`,
 * `place` and `keys`. The handlers of keys and clicks return the REACTION_ flags of ui/ui.h. */
struct screen {
    enum screen_kind kind;
    /* The heading of the screen's keys in the help, or the label of a prompt. */
    const char *title;
    /* The hint for a key of this screen that is pressed elsewhere, such as "in the tasks; t opens them". */
    const char *place;
    /* The screen's SHOWS_ flags, and the SYSTEM_ features that it needs. */
    unsigned shows, needs;
    /* The sizes of the screen's private state and of its text field. */
    size_t state_bytes, text_bytes;
    /* True if the text is run or stored, so that Enter must refuse a text that differs from the input. */
    bool is_exact;
    /* True if the blanks around a pasted text belong to it, as in a command or a value. */
    bool keeps_blanks;
    /* The status that Escape shows, such as "nothing was saved", or NULL. */
    const char *canceled;
    /* The screen's own keys, another screen whose keys work here as well, and the keys in the footer. */
    const struct key *keys;
    const struct screen *base;
    const struct shown_key *footer;
    /* The keys that confirm something here. They count only if they were pressed on purpose. */
    const char *answers;

    /* Receives each key before the table `keys` is searched, and KEYS_EDITED after a change of the text. */
    unsigned (*key)(const struct press *press);
    unsigned (*mouse)(const struct press *press, enum tag_kind tag);
    /* Adapts the state to the time and size before each frame, and adds to the view what `draw` needs. */
    void (*layout)(struct ui *ui, void *state, struct view *view);
    void (*draw)(const struct view *view, const void *state, struct cells *cells);
    /* `finish` releases what the state owns. `close` is called afterwards, when the layer is gone. */
    void (*finish)(void *state);
    void (*close)(struct ui *ui);
};

/* What a text field has received since the last typed character. */
enum paste_state {
    PASTE_NONE,        /* no text */
    PASTE_IN_LINE,     /* text, and no line end after it */
    PASTE_AFTER_LINE,  /* text, and then a line end in a paste that the terminal has marked */
    PASTE_AFTER_ENTER, /* an Enter that came too early to count, and may be the line end of another paste */
};

/* An open screen. */
struct layer {
    const struct screen *screen;
    /* The screen's private state. The layer owns it, and it starts zeroed. */
    void *state;
    struct layer *below, *above;
    /* True if the screen has `answers` and the terminal has not shown yet what they would confirm. */
    bool is_unseen;
    /* The text field, and the number of bytes between its cursor and its end. */
    char text[UI_INPUT_BYTES];
    size_t behind;
    /* Why the text differs from the input, such as "is too long", or NULL. `intact` is the text from
     * before the flaw. The flaw ends once the text is `intact` again, or a prefix of it. */
    const char *flaw;
    char intact[UI_INPUT_BYTES];
    /* The text has a replacement character that came as input. Those of an offered text are no flaw. */
    bool has_invalid_bytes;
    enum paste_state paste;
    /* More input followed the last key at once. */
    bool was_followed;
};

/* Opens a screen on top of the stack, and returns its new layer. A screen is open at most once, so an older
 * layer of the same screen is closed first. */
struct layer *ui_open(struct ui *ui, const struct screen *screen);

/* Closes the screen, wherever it is in the stack. Does nothing if the screen is not open. */
void ui_close(struct ui *ui, const struct screen *screen);
/* Closes the topmost screen that has any of the SHOWS_ flags in `content`, if there is one. */
void ui_close_showing(struct ui *ui, unsigned content);

/* Closes a full screen if it is the current one, closes the screens above it if it is covered, and opens it
 * otherwise. */
void ui_toggle(struct ui *ui, const struct screen *screen);

/* Returns the layer of the screen, or NULL if the screen is not open. */
struct layer *ui_layer(const struct ui *ui, const struct screen *screen);

/* Returns the current screen, which is the topmost full screen. */
const struct screen *ui_screen(const struct ui *ui);
/* Returns true if the current screen has any of the SHOWS_ flags in `content`. */
bool ui_shows(const struct ui *ui, unsigned content);

#endif
