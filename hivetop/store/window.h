/* The keys that are on the screen, the selection among them, and the request that is needed next. Nothing is
 * known about other keys, not even their number. Pure. */
#ifndef STORE_WINDOW_H
#define STORE_WINDOW_H

#include "store/walk.h"

#define WINDOW_CHANGE_MS     2000 /* a change is marked, and a deleted key stays, for this time */
#define WINDOW_PREVIEW_BYTES 256

enum window_jump { WINDOW_STAY, WINDOW_TO_KEY, WINDOW_TO_LAST };

/* A zeroed one is at the first of all keys. The buffers are owned, and an empty end is behind all keys. */
struct window {
    /* See struct key_store. */
    bool scans_ranges;
    /* Rows of the screen. */
    size_t height;
    /* The keys with the prefix: [prefix, end). */
    struct hive_buffer prefix, end;
    /* All keys of [top, bottom). One more than `height`, if there are as many. */
    struct key_list rows;
    struct hive_buffer top, bottom;
    /* The rows are those of this prefix. */
    bool is_loaded;
    size_t at;

    /* What the user has asked for: a jump, and then a move by some rows. */
    enum window_jump jump;
    struct hive_buffer target;
    long move;
    /* The rows must be read again. */
    bool is_due;
    /* The answer that is under way is for an earlier jump. */
    bool is_outdated;
    struct walk walk;
    /* Where that walk has begun, if it goes forward. */
    struct hive_buffer next_top;
};

void window_finish(struct window *window);
void window_resize(struct window *window, int height);
void window_set_prefix(struct window *window, const char *prefix);
/* To the first key that is not less than `key`; with NULL, to the last one. */
void window_jump(struct window *window, const struct hive_buffer *key);
void window_move(struct window *window, long rows);

/* NULL: there are no rows. */
const struct key_entry *window_selected(const struct window *window);
bool window_has_above(const struct window *window);
bool window_has_below(const struct window *window);

/* Copies the size and the beginning of a value. */
void window_take_preview(struct key_entry *row, const struct key_entry *from);

/* Describes the next request in a zeroed call. False: none is needed. */
bool window_ask(struct window *window, struct key_call *call);
/* Takes its successful answer. True if the rows have changed. */
bool window_take(struct window *window, struct key_call *call, int64_t now_ms);

#endif
