/* The scroll position is stored as the line at the bottom of the screen, and the number of that line's rows
 * that are below the screen. So the text does not move when lines are added or removed elsewhere. */
#include "ui/pager.h"

#include <string.h>

/* The greatest width of a node's name, on a normal and on a small screen. A screen narrower than
 * SMALL_COLUMNS shows no milliseconds, and a screen narrower than TINY_COLUMNS shows no times. */
#define NAME_COLUMNS  8
#define SMALL_NAME    4
#define SMALL_COLUMNS 60
#define TINY_COLUMNS  40

struct pager_columns pager_columns(const struct messages *messages, int columns)
{
    struct pager_columns layout = {.level = 1};
    int most = columns < SMALL_COLUMNS ? SMALL_NAME : NAME_COLUMNS;
    for (size_t i = 0; messages->file_count > 1 && i < messages->file_count; i++) {
        int width = cells_width(messages->files[i]->name);
        width = width < most ? width : most;
        layout.name = width > layout.name ? width : layout.name;
    }
    /* The lines of a program have a time only if they came while they were shown. */
    bool has_times = !messages_is_output(messages) || !messages->output->is_complete ||
                     (messages->file_count && messages->files[0]->has_times);
    if (has_times && columns >= TINY_COLUMNS && messages->time != MESSAGES_NO_TIME)
        layout.time = messages->time == MESSAGES_AGE ? 4 : columns < SMALL_COLUMNS ? 8 : 12;
    layout.text =
        (layout.name ? layout.name + 1 : 0) + (layout.time ? layout.time + 1 : 0) + layout.level + 1;
    layout.width = columns > layout.text ? columns - layout.text : 1;
    return layout;
}

/* Returns the row, counted from 0, that holds the byte at `offset` when `text` is wrapped to `width` columns.
 * Returns the last row if the offset is beyond the text. */
static int row_of(const char *text, size_t offset, int width)
{
    int row = 0;
    for (size_t at = cells_fit(text, width); text[at] && at <= offset; at += cells_fit(text + at, width))
        row++;
    return row;
}

int pager_line_rows(const struct messages *messages, struct message *line, int width)
{
    if (!messages->is_wrapped)
        return 1;
    if (line->wrap_columns != width)
        line->wrap_rows = row_of(line->text, SIZE_MAX, width) + 1;
    line->wrap_columns = width;
    return line->wrap_rows;
}

/* Returns a negative number, 0 or a positive number if `line` is shown before, at or after `place`. */
static int compare(const struct message *line, const struct pager_place *place)
{
    if (line->order_ms != place->order_ms)
        return line->order_ms < place->order_ms ? -1 : 1;
    if (line->microseconds != place->microseconds)
        return line->microseconds < place->microseconds ? -1 : 1;
    if (line->file->place != place->place)
        return line->file->place < place->place ? -1 : 1;
    return (line->serial > place->serial) - (line->serial < place->serial);
}

static struct pager_place place_of(const struct message *line, int below)
{
    return (struct pager_place){line->order_ms, line->serial, line->file->place, below, line->microseconds};
}

bool pager_is_found(const struct pager *pager, const struct message *line)
{
    return pager->at.has_found && compare(line, &pager->at.found) == 0;
}

/* Returns the index of the line at `place` among the shown lines [begin, end). If that line is gone, returns
 * the index of the next line, or `end`. */
static size_t find_place(const struct messages *messages, const struct pager_place *place, size_t begin,
                         size_t end)
{
    while (begin < end) {
        size_t middle = begin + (end - begin) / 2;
        if (compare(messages->list.shown[middle], place) < 0)
            begin = middle + 1;
        else
            end = middle;
    }
    return begin;
}

/* One row of the screen, as the index of a shown line and a row within that line. */
struct cursor {
    size_t index;
    /* The number of the line's rows that are below this row. */
    int below;
};

/* Moves the cursor up by `rows` rows, but not beyond the first row of the line `begin`. Returns the number of
 * rows by which it could not move. */
static long go_up(const struct messages *messages, struct cursor *cursor, size_t begin, int width, long rows)
{
    while (rows > 0) {
        long left = pager_line_rows(messages, messages->list.shown[cursor->index], width) - 1 - cursor->below;
        if (rows <= left) {
            cursor->below += (int)rows;
            return 0;
        }
        if (cursor->index == begin) {
            cursor->below += (int)left;
            return rows - left;
        }
        rows -= left + 1;
        cursor->index--;
        cursor->below = 0;
    }
    return 0;
}

/* Moves the cursor down by `rows` rows, but not beyond the last row of the line before `end`. */
static void go_down(const struct messages *messages, struct cursor *cursor, size_t end, int width, long rows)
{
    while (rows > 0) {
        if (rows <= cursor->below) {
            cursor->below -= (int)rows;
            return;
        }
        rows -= cursor->below;
        cursor->below = 0;
        if (rows == 0 || cursor->index + 1 == end)
            return;
        cursor->index++;
        cursor->below = pager_line_rows(messages, messages->list.shown[cursor->index], width) - 1;
        rows--;
    }
}

/* Returns the row at the bottom of a screen of `rows` rows. The row is never so far up that the screen could
 * be fuller. The range [begin, end) must not be empty. */
static struct cursor bottom(const struct pager *pager, const struct messages *messages, size_t begin,
                            size_t end, int width, int rows)
{
    struct cursor cursor = {end - 1, 0};
    if (pager->at.is_held) {
        size_t index = find_place(messages, &pager->at.bottom, begin, end);
        if (index < end) {
            int most = pager_line_rows(messages, messages->list.shown[index], width) - 1;
            cursor = (struct cursor){index, pager->at.bottom.below < most ? pager->at.bottom.below : most};
        }
    }
    struct cursor top = cursor;
    long missing = go_up(messages, &top, begin, width, rows - 1);
    go_down(messages, &cursor, end, width, missing);
    return cursor;
}

bool pager_top(const struct pager *pager, const struct messages *messages, int columns, int rows,
               size_t *index, int *above)
{
    size_t begin, end;
    int width = pager_columns(messages, columns).width;
    messages_range(messages, &begin, &end);
    if (begin == end || rows < 1)
        return false;
    struct cursor cursor = bottom(pager, messages, begin, end, width, rows);
    go_up(messages, &cursor, begin, width, rows - 1);
    *index = cursor.index;
    *above = pager_line_rows(messages, messages->list.shown[cursor.index], width) - 1 - cursor.below;
    return true;
}

void pager_follow(struct pager *pager, struct messages *messages)
{
    pager->at.is_held = false;
    messages->is_at_top = messages->is_going_first = false;
}

void pager_scroll(struct pager *pager, struct messages *messages, long rows)
{
    size_t begin, end;
    int width = pager_columns(messages, pager->columns).width;
    messages_range(messages, &begin, &end);
    if (begin == end)
        return;
    struct cursor cursor = bottom(pager, messages, begin, end, width, messages->rows);
    messages->is_at_top = messages->is_going_first = false;
    if (rows < 0) {
        go_up(messages, &cursor, begin, width, -rows);
        struct cursor top = cursor;
        messages->is_at_top = go_up(messages, &top, begin, width, messages->rows) > 0;
    } else {
        go_down(messages, &cursor, end, width, rows);
    }
    pager->at.is_held = true;
    pager->at.bottom = place_of(messages->list.shown[cursor.index], cursor.below);
    cursor = bottom(pager, messages, begin, end, width, messages->rows);
    pager->at.bottom = place_of(messages->list.shown[cursor.index], cursor.below);
}

void pager_go_first(struct pager *pager, struct messages *messages)
{
    pager->at.bottom = (struct pager_place){.order_ms = INT64_MIN};
    pager->at.is_held = true;
    messages->is_at_top = messages->is_going_first = true;
}

/* Scrolls sideways until the current match in `line` is visible. Does nothing if lines are wrapped. */
static void shift_to_match(struct pager *pager, struct messages *messages, const struct message *line)
{
    size_t start = pager->at.found_start, end = pager->at.found_end;
    if (messages->is_wrapped)
        return;
    int all = cells_width(line->text), width = pager_columns(messages, pager->columns).width;
    int first = all - cells_width(line->text + start), last = all - cells_width(line->text + end);
    if (first < pager->at.shift || last >= pager->at.shift + width)
        pager->at.shift = last < width ? 0 : first / MESSAGES_SHIFT_COLUMNS * MESSAGES_SHIFT_COLUMNS;
}

/* Makes `line` the line of the current match, and scrolls the match as near to the middle of the screen as
 * possible. */
static void go_to(struct pager *pager, struct messages *messages, struct message *line)
{
    size_t begin, end;
    int width = pager_columns(messages, pager->columns).width;
    pager->at.found = place_of(line, 0);
    pager->at.has_found = true;
    pager->at.is_held = true;
    messages_range(messages, &begin, &end);
    struct cursor cursor = {find_place(messages, &pager->at.found, begin, end), 0};
    if (cursor.index >= end)
        return;
    if (messages->is_wrapped)
        cursor.below =
            pager_line_rows(messages, line, width) - 1 - row_of(line->text, pager->at.found_start, width);
    shift_to_match(pager, messages, line);
    go_down(messages, &cursor, end, width, messages->rows / 2);
    pager->at.bottom = place_of(messages->list.shown[cursor.index], cursor.below);
    pager_scroll(pager, messages, 0);
}

void pager_click(struct pager *pager, struct messages *messages, size_t index)
{
    if (index < messages->list.first || index >= messages->list.last)
        return;
    pager_scroll(pager, messages, 0); /* stops following new lines */
    pager->at.found = place_of(messages->list.shown[index], 0);
    pager->at.found_start = pager->at.found_end = 0;
    pager->at.has_found = true;
}

/* Goes to a further match in `line`, which holds the current match. Matches that are already wholly on the
 * screen are skipped. Returns false if the line has no further match. */
static bool find_further(struct pager *pager, struct messages *messages, struct message *line)
{
    int width = pager_columns(messages, pager->columns).width;
    size_t start, end = pager->at.found_end;
    if (pager->find.is_inverted || end > strlen(line->text))
        return false;
    size_t visible = messages->is_wrapped ? end + cells_fit(line->text + end, width * (messages->rows / 2))
                                          : cells_fit(line->text, pager->at.shift + width - 1);
    do {
        if (!pattern_find(&pager->find, line->text, end, &start, &end) || start == end)
            return false;
    } while (end <= visible);
    pager->at.found_start = start;
    pager->at.found_end = end;
    go_to(pager, messages, line);
    return true;
}

bool pager_find(struct pager *pager, struct messages *messages, int direction, bool is_next)
{
    size_t begin, end;
    messages_range(messages, &begin, &end);
    if (!pager->find.source[0] || begin == end)
        return false;
    size_t at = end - 1;
    if (is_next && pager->at.has_found) {
        at = find_place(messages, &pager->at.found, begin, end);
        bool is_there = at < end && pager_is_found(pager, messages->list.shown[at]);
        if (is_there && find_further(pager, messages, messages->list.shown[at]))
            return true;
        if (direction > 0 ? at == begin : at + (size_t)is_there >= end)
            return false;
        at = direction > 0 ? at - 1 : at + (size_t)is_there;
    } else if (pager->at.is_held) {
        at = find_place(messages, &pager->at.bottom, begin, end);
        at = at < end ? at : end - 1;
    }
    for (;;) {
        struct message *line = messages->list.shown[at];
        if (pattern_matches(&pager->find, line->text)) {
            pager->at.found_start = pager->at.found_end = 0;
            pattern_find(&pager->find, line->text, 0, &pager->at.found_start, &pager->at.found_end);
            go_to(pager, messages, line);
            return true;
        }
        if (direction > 0 ? at == begin : at + 1 == end)
            return false;
        at = direction > 0 ? at - 1 : at + 1;
    }
}
