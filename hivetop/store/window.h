/* A window holds the keys of the store that are on the screen and the selection among them, and describes the
 * request that is needed next. It knows nothing about other keys, not even their number. This module does no
 * input or output. */
#ifndef STORE_WINDOW_H
#define STORE_WINDOW_H

#include "store/walk.h"

#define WINDOW_CHANGE_MS     2000 /* a change is marked, and a deleted key stays, for this time */
#define WINDOW_PREVIEW_BYTES 256

enum window_jump { WINDOW_STAY, WINDOW_TO_KEY, WINDOW_TO_LAST };

/* A zeroed window is at the first key. The window owns its buffers. An empty upper bound comes after all
 * keys. */
struct window {
    /* True if a listing takes time for its whole range; see struct key_store. */
    bool scans_ranges;
    /* The number of rows on the screen. */
    size_t height;
    /* The range of the keys that have the prefix: [prefix, end). */
    struct hive_buffer prefix, end;
    /* All keys in [top, bottom). The list has one more row than `height`, if there are that many keys. */
    struct key_list rows;
    struct hive_buffer top, bottom;
    /* True if the rows were read for the current prefix. */
    bool is_loaded;
    /* The index of the selected row. */
    size_t at;

    /* What the user has asked for and is not done yet: a jump, and then a move by some rows. */
    enum window_jump jump;
    struct hive_buffer target;
    long move;
    /* True if the rows must be read again. */
    bool is_due;
    /* True if the answer that is under way belongs to an abandoned walk. */
    bool is_outdated;
    struct walk walk;
    /* The key at which that walk has begun, if it goes forward. */
    struct hive_buffer next_top;
};

void window_finish(struct window *window);
void window_resize(struct window *window, int height);
void window_set_prefix(struct window *window, const char *prefix);
/* Moves the selection to the first key that is not less than `key`, or to the last key if `key` is NULL. The
 * jump takes effect once the rows have been read. */
void window_jump(struct window *window, const struct hive_buffer *key);
/* Moves the selection down by `rows`, or up if that is negative. The part of the move that leaves the loaded
 * rows takes effect once more rows have been read. */
void window_move(struct window *window, long rows);

/* Returns the selected row, or NULL if there are no rows. */
const struct key_entry *window_selected(const struct window *window);
bool window_has_above(const struct window *window);
bool window_has_below(const struct window *window);

/* Copies the size and the beginning of the value from `from` to `row`, and the lease if `row` has none. */
void window_take_preview(struct key_entry *row, const struct key_entry *from);

/* Describes the window's next request in `call`, which must be zeroed. Returns false if no request is
 * needed. */
bool window_ask(struct window *window, struct key_call *call);
/* Updates the window from the successful answer to a call from window_ask. Returns true if the rows have
 * changed. */
bool window_take(struct window *window, struct key_call *call, int64_t now_ms);

#endif
