/* The lists of queens, drones and events: their order, filter, search and scroll positions. Pure. */
#ifndef UI_LISTS_H
#define UI_LISTS_H

#include "model/model.h"
#include "model/summary.h"

#define UI_FIND_BYTES 128

struct ui;

enum ui_panel { UI_PANEL_QUEENS, UI_PANEL_DRONES, UI_PANEL_EVENTS, UI_PANELS };

/* The order of rows. A panel without that column is sorted by name. From SORT_LAG on, the highest number
 * comes first, since it needs attention. */
enum sort_column {
    SORT_NAME,
    SORT_STATE, /* the role of queens */
    SORT_TERM,
    SORT_LAST,
    SORT_COMMIT,
    SORT_APPLIED,
    SORT_LAG,
    SORT_RTT,
    SORT_HEARTBEAT,
    SORT_LOAD,
    SORT_DONE,
    SORT_FAILED,
    SORT_CPU, /* in the order of enum usage_figure */
    SORT_MEMORY,
    SORT_DATA,
    SORT_SYNC,
    SORT_COUNT
};
extern const char *const sort_names[]; /* "name", "state", ... as in the configuration file */

/* Where a list is scrolled to. */
struct scroll {
    /* What was selected when the list was drawn last, and its row on the screen. */
    uint64_t selected;
    int row;
    /* The first item on the screen. */
    int first;
};

struct lists {
    enum sort_column sort;
    bool is_sort_reversed;
    /* Only nodes that are not well are shown, and the selected one. */
    bool is_filtered;
    /* The text to find and highlight; empty: none. */
    char find[UI_FIND_BYTES];
    /* From the last layout: the rows of each panel (-1: it is not shown), and its position. */
    int room[UI_PANELS];
    struct scroll scrolls[UI_PANELS];
};

/* Scrolls no further than necessary to show the selected item, `at` of `count`, on a screen of `height` rows.
 * The item keeps the number `selected` and its row while others come and go. */
void ui_scroll(struct scroll *scroll, uint64_t selected, int at, int count, int height);

/* Fills `rows` (room for model->node_count) with the nodes of a panel, sorted as they are shown. Returns
 * their number. */
size_t ui_rows(const struct ui *ui, const struct model *model, enum ui_panel panel,
               const struct node *rows[]);

/* All nodes in the order of the screen, the queens first. The caller frees `*rows`. Returns their number. */
size_t ui_all_rows(const struct ui *ui, const struct model *model, const struct node ***rows);

/* Fills `list` with the events of the panel, newest first. Returns their number. */
size_t ui_events(const struct ui *ui, const struct model *model, const struct event *list[EVENT_CAPACITY]);

/* The columns that a panel can be sorted by, as they are on the screen; ends with SORT_COUNT. */
const enum sort_column *ui_sort_columns(enum ui_panel panel);

/* The text, or the row or address of the node, has what is searched for. */
bool ui_matches(const struct ui *ui, const char *text);
bool ui_matches_node(const struct ui *ui, const struct model *model, const struct summary *summary,
                     const struct node *node);

/* The screen is a picture of the queens, which has no filter: it compares all of them. */
bool ui_is_picture(const struct ui *ui);

#endif
