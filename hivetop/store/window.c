/* To scroll up, a backward walk finds the new top. The rows are always read forward from the top. */
#include "store/window.h"

#include <string.h>
#include <sys/param.h>

#define HEIGHT_MOST 250

void window_finish(struct window *window)
{
    struct hive_buffer *buffers[] = {&window->prefix, &window->end,      &window->top, &window->bottom,
                                     &window->target, &window->next_top, NULL};
    for (size_t i = 0; buffers[i]; i++)
        hive_buffer_finish(buffers[i]);
    key_list_cut(&window->rows, 0);
    walk_finish(&window->walk);
}

const struct key_entry *window_selected(const struct window *window)
{
    return window->at < window->rows.count ? &window->rows.items[window->at] : NULL;
}

bool window_has_above(const struct window *window)
{
    return window->is_loaded && key_compare(&window->top, &window->prefix) > 0;
}

bool window_has_below(const struct window *window)
{
    return window->rows.count > window->height ||
           (window->is_loaded && key_compare(&window->bottom, &window->end) != 0);
}

void window_move(struct window *window, long rows)
{
    window->move += rows;
    if (window->jump || !window->is_loaded)
        return;
    long last = (long)MIN(window->rows.count, window->height) - 1, wanted = (long)window->at + window->move;
    long at = wanted < last ? wanted : last;
    window->at = at > 0 ? (size_t)at : 0;
    window->move = wanted - (long)window->at;
    if (!(window->move > 0 ? window_has_below(window) : window_has_above(window)))
        window->move = 0;
}

/* Abandons the current walk and its pending answer, so that the rows are read again. */
static void start_over(struct window *window)
{
    walk_finish(&window->walk);
    window->is_outdated = window->is_due = true;
}

void window_resize(struct window *window, int height)
{
    size_t rows = height < 1 ? 1 : MIN((size_t)height, HEIGHT_MOST);
    if (rows == window->height)
        return;
    window->height = rows;
    start_over(window);
    window_move(window, 0);
}

void window_jump(struct window *window, const struct hive_buffer *key)
{
    window->jump = key && key_is_before(key, &window->end) ? WINDOW_TO_KEY : WINDOW_TO_LAST;
    window->move = 0;
    key_copy(&window->target, key && key_compare(key, &window->prefix) > 0 ? key : &window->prefix);
    start_over(window);
}

void window_set_prefix(struct window *window, const char *prefix)
{
    hive_buffer_clear(&window->prefix);
    hive_buffer_append_text(&window->prefix, prefix);
    key_after_prefix(&window->end, prefix, strlen(prefix));
    window->is_loaded = false;
    window_jump(window, &window->prefix);
}

/* ---- requests ---- */

/* Returns true if `key` lies in the range of the rows that are loaded. */
static bool covers(const struct window *window, const struct hive_buffer *key)
{
    return window->is_loaded && key_compare(key, &window->top) >= 0 && key_is_before(key, &window->bottom);
}

/* Begins a forward walk that reads the rows from `top` on. `is_near` says that they are close to the loaded
 * rows. */
static void read_from(struct window *window, const struct hive_buffer *top, bool is_near)
{
    key_copy(&window->next_top, top);
    walk_finish(&window->walk);
    walk_forward(&window->walk, &window->next_top,
                 is_near && window->scans_ranges ? &window->bottom : &window->end, &window->end,
                 window->height + 1);
    window->is_due = false;
}

/* Begins a backward walk to find the `count` keys before `end`, but at most a screenful. It asks for one more
 * key, which shows whether these are the first keys. */
static void read_before(struct window *window, const struct hive_buffer *end, size_t count)
{
    walk_backward(&window->walk, &window->prefix, end, MIN(count, window->height) + 1);
}

/* Begins the walk that a pending jump, move or refresh needs, if there is one. */
static void begin_walk(struct window *window)
{
    if (window->jump == WINDOW_TO_LAST)
        read_before(window, &window->end, window->height);
    else if (!window->is_loaded || (window->jump && !covers(window, &window->target)))
        read_from(window, &window->target, false);
    else if (!window->jump && window->move > 0)
        read_from(window, &window->rows.items[MIN((size_t)window->move, window->rows.count - 1)].key, true);
    else if (!window->jump && window->move < 0)
        read_before(window, &window->top, (size_t)-window->move);
    else if (window->is_due)
        read_from(window, &window->top, true);
    else if (window->rows.count < window->height && window_has_above(window))
        read_before(window, &window->top, window->height - window->rows.count);
}

bool window_ask(struct window *window, struct key_call *call)
{
    window->is_outdated = false;
    if (window->height && !window->walk.wanted)
        begin_walk(window);
    if (window->walk.wanted) {
        walk_ask(&window->walk, call);
        return true;
    }
    for (size_t i = 0; i < MIN(window->rows.count, window->height); i++) {
        const struct key_entry *row = &window->rows.items[i];
        if (row->size < 0 && row->change != '-') {
            call->verb = KEY_GET;
            key_copy(&call->key, &row->key);
            return true;
        }
    }
    return false;
}

/* ---- answers ---- */

static void mark(struct key_entry *row, char change, int64_t now_ms)
{
    row->change = change;
    row->changed_ms = now_ms;
}

void window_take_preview(struct key_entry *row, const struct key_entry *from)
{
    row->size = from->size;
    if (!row->lease) /* some systems report it only with the value */
        row->lease = from->lease;
    key_copy(&row->value, &(struct hive_buffer){.data = from->value.data,
                                                .size = MIN(from->value.size, WINDOW_PREVIEW_BYTES)});
}

/* Compares a new row with the old rows, and marks it as added (+) or changed (*). An unchanged row keeps its
 * preview and a recent mark. */
static void compare_row(const struct window *window, struct key_entry *row, int64_t now_ms)
{
    const struct key_entry *old = key_list_find(&window->rows, &row->key);
    if (!old || old->change == '-') {
        mark(row, covers(window, &row->key) ? '+' : 0, now_ms);
    } else if (old->index != row->index) {
        mark(row, '*', now_ms);
    } else {
        if (now_ms - old->changed_ms < WINDOW_CHANGE_MS)
            mark(row, old->change, old->changed_ms);
        window_take_preview(row, old);
    }
}

/* Inserts the old rows whose keys were deleted recently into the new `rows`, marked as deleted. */
static void keep_deleted(struct window *window, struct key_list *rows, int64_t now_ms)
{
    for (size_t i = key_list_seek(&window->rows, &window->next_top); i < window->rows.count; i++) {
        struct key_entry *old = &window->rows.items[i];
        if (key_list_find(rows, &old->key) ||
            (old->change == '-' && now_ms - old->changed_ms >= WINDOW_CHANGE_MS))
            continue;
        if (old->change != '-')
            mark(old, '-', now_ms);
        size_t at = key_list_seek(rows, &old->key);
        key_list_add(rows);
        memmove(rows->items + at + 1, rows->items + at, (rows->count - 1 - at) * sizeof *old);
        rows->items[at] = *old;
        *old = (struct key_entry){0};
    }
}

/* Replaces the window's rows by the result of the finished forward walk, and restores the selection. */
static void take_rows(struct window *window, int64_t now_ms)
{
    struct key_list rows = window->walk.found;
    window->walk.found = (struct key_list){0};
    walk_finish(&window->walk);
    for (size_t i = 0; i < rows.count; i++)
        compare_row(window, &rows.items[i], now_ms);
    if (!window->jump && window_selected(window)) {
        /* If the selected row has left the screen at the top, a part of the move is done. */
        size_t first = key_list_seek(&window->rows, &window->next_top);
        window->move -= first > window->at ? (long)(first - window->at) : 0;
        key_copy(&window->target, &window_selected(window)->key);
        keep_deleted(window, &rows, now_ms);
    }
    key_list_cut(&window->rows, 0);
    key_list_cut(&rows, window->height + 1);
    window->rows = rows;
    key_copy(&window->top, &window->next_top);
    if (rows.count > window->height)
        key_after(&window->bottom, &rows.items[window->height].key);
    else
        key_copy(&window->bottom, &window->end);
    size_t at = window->jump == WINDOW_TO_LAST ? rows.count : key_list_seek(&rows, &window->target);
    window->at = at == rows.count && at > 0 ? at - 1 : at;
    window->jump = WINDOW_STAY;
    window->is_loaded = true;
    window_move(window, 0);
}

bool window_take(struct window *window, struct key_call *call, int64_t now_ms)
{
    struct walk *walk = &window->walk;
    if (call->verb == KEY_GET) {
        struct key_entry *row = key_list_find(&window->rows, &call->key);
        if (row && call->found.count)
            window_take_preview(row, call->found.items);
        else if (row)
            mark(row, '-', now_ms);
        return true;
    }
    if (window->is_outdated || !walk_take(walk, call))
        return false;
    if (!walk->is_backward) {
        take_rows(window, now_ms);
        return true;
    }
    const struct key_list *found = &walk->found;
    read_from(window,
              found->count < walk->wanted ? &walk->low : &found->items[found->count - walk->wanted + 1].key,
              !window->jump);
    return false;
}
