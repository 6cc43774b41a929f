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
    /* For the screen itself. Those that are based on the main screen divide it into the following. */
    struct area body;
    /* The body together with the rows of the notice and the load. It changes only with the window. */
    struct area whole_body;
    struct area queens;
    struct area drones;
    bool has_drones_in_line;
    /* The rate of commits, and the ends of the Raft logs. */
    struct area commits, log;
    /* The lanes of the last election, and the picture of the cluster. */
    struct area election, cluster;
    struct area events;
    /* The newest ones. */
    struct area tasks;
    struct area details;
    /* The last messages of the selected node. */
    struct area messages;
    struct area notice;
    /* What a client sees. */
    struct area load;
    /* The keys, and the line that a prompt covers. */
    struct area footer, prompt;
};

/* Everything that places depend on. A panel without content gets no place. */
struct panels_content {
    int queens, drones;
    /* There are none, so there is no such panel. */
    bool lacks_drones;
    /* A drone is selected: if there is not enough room, drones come before queens. */
    bool drones_first;
    int notice_rows;
    bool has_footer;
    bool has_details;
    /* The events have the whole screen. */
    bool has_all_events;
    bool has_messages, has_tasks, has_load, has_commits, has_cluster, has_log;
    /* Those that can share one line. */
    int idle_drones;
    /* Some drone has had a task. */
    bool has_used_drones;
    /* With all steps, and with the essential ones; 0: there is no election. */
    int election_rows, election_rows_min;
    /* It may take rows from the nodes and the events. */
    bool is_election_new;
    /* It is not recent, and a service has started or moved since, so the events need their rows. */
    bool has_newer_move;
    /* The events have the long lines about a move. This rarely changes, so the tasks keep their place. */
    bool has_move;
};

void panels_make(int columns, int rows, const struct panels_content *content, struct panels *panels);

/* Draws the screen into a new grid; release with cells_finish. The layout, which comes first, changes
 * `ui`. True: something moves, so the next frame is due after PLAYER_FRAME_MS. */
bool render(const struct model *model, struct ui *ui, int columns, int rows, bool unicode,
            struct cells *cells);

#endif
