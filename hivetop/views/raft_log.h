/* The Raft logs below each other, as in figures 6 and 7 of the Raft paper: a column for each index, and,
 * where the logs differ, a colour for each term. */
#ifndef VIEWS_RAFT_LOG_H
#define VIEWS_RAFT_LOG_H

#include "views/view.h"

/* The screen calls the key of the user's writes x, and says this once. */
#define WHOLE_KEY_TEXT "x is " LOAD_FOLLOWED_KEY

/* The queens, and the place that is shown beside the ends of their logs. */
struct log_strip {
    const struct node *const *queens;
    int count;
    /* 0: none. */
    uint64_t focus;
    /* Its entries get a last row; or NULL. */
    const struct hive_event *drop;
    /* Each queen has its role and its commit index, because the table of queens is not on the screen. */
    bool has_states;
};

enum style view_term_style(uint64_t term);

/* Draws a row of indexes, and one for each queen. Returns the rows. */
int view_log_strip(const struct view *view, const struct log_strip *strip, struct cells *cells,
                   struct area area);

/* The panel of the main screen. */
void view_log_ends(const struct view *view, struct cells *cells, struct area area);

#endif
