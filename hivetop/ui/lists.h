/* The lists of queens, drones and events on the main screen: their order, filter, search and scroll
 * positions. This module does no input or output. */
#ifndef UI_LISTS_H
#define UI_LISTS_H

#include "model/model.h"
#include "model/summary.h"

#define UI_FIND_BYTES 128

struct ui;

enum ui_panel { UI_PANEL_QUEENS, UI_PANEL_DRONES, UI_PANEL_EVENTS, UI_PANELS };

/* The columns by which rows can be sorted. A panel that lacks the chosen column is sorted by name. From
 * SORT_LAG on, the highest number comes first, since it needs attention. */
enum sort_column {
    SORT_NAME,
    SORT_STATE, /* for queens, the Raft role */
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
    SORT_CPU, /* these four are in the order of enum usage_figure */
    SORT_MEMORY,
    SORT_DATA,
    SORT_SYNC,
    SORT_COUNT
};
extern const char *const sort_names[]; /* "name", "state", ... as in the configuration file */

/* Where a list is scrolled to. */
struct scroll {
    /* The id of the item that was selected when the list was last drawn, and its row on the screen. */
    uint64_t selected;
    int row;
    /* The index of the first item on the screen. */
    int first;
};

struct lists {
    enum sort_column sort;
    bool is_sort_reversed;
    /* True if only the nodes that have a problem and the selected node are shown. */
    bool is_filtered;
    /* The text to find and highlight. It is empty if there is no search. */
    char find[UI_FIND_BYTES];
    /* The number of rows of each panel (-1 if it is hidden) and its scroll position, from the last layout. */
    int room[UI_PANELS];
    struct scroll scrolls[UI_PANELS];
};

/* Scrolls a list of `count` items no further than necessary to show the selected item in `height` rows. `at`
 * is the index of that item, and `selected` is an id that stays the same while other items come and go. As
 * long as the id is unchanged, the item keeps its row on the screen if possible. */
void ui_scroll(struct scroll *scroll, uint64_t selected, int at, int count, int height);

/* Fills `rows` with the nodes of a panel, in the order in which they are shown, and returns their number.
 * `rows` must have room for model->node_count nodes. */
size_t ui_rows(const struct ui *ui, const struct model *model, enum ui_panel panel,
               const struct node *rows[]);

/* Allocates `*rows`, fills it with the nodes of both panels in the order of the screen, the queens first, and
 * returns their number. The caller frees `*rows`. */
size_t ui_all_rows(const struct ui *ui, const struct model *model, const struct node ***rows);

/* Fills `list` with the events that the panel of events shows, the newest first. Returns their number. */
size_t ui_events(const struct ui *ui, const struct model *model, const struct event *list[EVENT_CAPACITY]);

/* Returns the columns by which a panel can be sorted, from left to right. The array ends with SORT_COUNT. */
const enum sort_column *ui_sort_columns(enum ui_panel panel);

/* Returns true if there is a search text and `text` contains it, in upper or lower case. */
bool ui_matches(const struct ui *ui, const char *text);
/* Returns true if the search text occurs in the node's name, address, state, diagnosis or running tasks. */
bool ui_matches_node(const struct ui *ui, const struct model *model, const struct summary *summary,
                     const struct node *node);

/* Returns true if the current screen shows the queens but no drones. Such a screen is called a picture. It
 * compares all queens, so the filter does not apply to it. */
bool ui_is_picture(const struct ui *ui);

#endif
