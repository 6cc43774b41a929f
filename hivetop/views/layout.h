/* The place of each panel on a screen of a given size, and the drawing of the whole screen. Pure. */
#ifndef LAYOUT_H
#define LAYOUT_H

#include <stdbool.h>

#include "model/model.h"
#include "terminal/cells.h"
#include "ui/ui.h"

struct panels {
    /* The screen is too small for panels: everything is in one line. */
    bool is_line;
    /* Areas without rows are not shown. */
    struct area header;
    /* How the cluster is. */
    struct area alert;
    struct area queens;
    struct area drones;
    struct area commits;
    struct area events;
    /* The newest ones. */
    struct area tasks;
    struct area details;
    /* The last messages of the selected node. */
    struct area messages;
    struct area notice;
    /* What a client sees. */
    struct area load;
    /* The keys. */
    struct area footer;
};

/* Everything that places depend on. What happens in the cluster is not part of it, so that panels stay where
 * they are. */
struct panels_content {
    int queens, drones;
    /* The system has none, so there is no such panel. */
    bool lacks_drones;
    /* A drone is selected: if there is not enough room, drones come before queens. */
    bool drones_first;
    int notice_rows;
    bool has_footer;
    bool has_details;
    /* The events have the whole screen. */
    bool has_all_events;
    bool has_messages, has_tasks, has_load;
};

void panels_make(int columns, int rows, const struct panels_content *content, struct panels *panels);

/* Draws the screen into a new grid; release with cells_finish. Tells `ui` how many rows there are. */
void render(const struct model *model, struct ui *ui, int columns, int rows, bool unicode,
            struct cells *cells);

#endif
