/* Scrolls and searches the lines on the screen of logs. A zeroed pager follows the last line. This module
 * does no input or output. */
#ifndef UI_PAGER_H
#define UI_PAGER_H

#include "ui/messages.h"

/* Identifies a line by values that do not change while other lines are added and removed. */
struct pager_place {
    int64_t order_ms, serial;
    int place;
    /* The number of the line's rows that are below the screen. */
    int below;
    int microseconds;
};

struct pager_position {
    /* If true, the line `bottom` stays at the bottom of the screen. Otherwise, the last line does. */
    bool is_held;
    struct pager_place bottom;
    /* The number of columns that are hidden at the left, if lines are not wrapped. */
    int shift;
    /* The line of the current match, and the range of the match's bytes in that line. */
    bool has_found;
    struct pager_place found;
    size_t found_start, found_end;
};

struct pager {
    struct pager_position at;
    struct pattern find;
    /* The width of the screen, from the last layout. */
    int columns;
};

/* Scrolls down by `rows` rows, or up if `rows` is negative. The pager stops following the last line, even if
 * `rows` is 0. */
void pager_scroll(struct pager *pager, struct messages *messages, long rows);
/* Scrolls to the last line, and follows new lines from now on. */
void pager_follow(struct pager *pager, struct messages *messages);
void pager_go_first(struct pager *pager, struct messages *messages);

/* Scrolls to the nearest match of `pager->find` above (`direction` 1) or below (-1). The search starts at the
 * bottom of the screen or, if `is_next` is true, at the current match. Returns false if there is no match. */
bool pager_find(struct pager *pager, struct messages *messages, int direction, bool is_next);

/* Marks the clicked line, `messages->list.shown[index]`, as the current match, and stops following new
 * lines. */
void pager_click(struct pager *pager, struct messages *messages, size_t index);

/* Returns true if `line` holds the current match. */
bool pager_is_found(const struct pager *pager, const struct message *line);

/* The horizontal layout of a row. */
struct pager_columns {
    /* The widths of the node's name, the time and the level. A width of 0 hides the field. */
    int name, time, level;
    /* The column at which the text begins, and the width of the text. */
    int text, width;
};
/* Returns the layout of the rows of `messages` on a screen that is `columns` wide. */
struct pager_columns pager_columns(const struct messages *messages, int columns);

/* Returns the number of rows that the line takes at this width of text, and caches the number in the line. */
int pager_line_rows(const struct messages *messages, struct message *line, int width);

/* Finds the line at the top of a screen of the given size. Stores its index in `*index`, and the number of
 * its rows that are above the screen in `*above`. Returns false if there are no lines or no rows. */
bool pager_top(const struct pager *pager, const struct messages *messages, int columns, int rows,
               size_t *index, int *above);

#endif
