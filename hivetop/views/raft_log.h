/* Draws the Raft logs below each other, as in figures 6 and 7 of the Raft paper. Each index has a column and,
 * where the logs differ, each term has a colour. */
#ifndef VIEWS_RAFT_LOG_H
#define VIEWS_RAFT_LOG_H

#include "views/view.h"

/* The screen abbreviates the key of the user's writes as x, and explains that once with this text. */
#define WHOLE_KEY_TEXT "x is " LOAD_FOLLOWED_KEY

/* The queens whose logs are drawn, and the place that is shown in addition to the ends of the logs. */
struct log_strip {
    const struct node *const *queens;
    int count;
    /* The index of that place, or 0 if only the ends are shown. */
    uint64_t focus;
    /* An event whose dropped entries are drawn in an extra row, or NULL. */
    const struct hive_event *drop;
    /* True if each row has the queen's role and commit index, because the table of queens is not on the
     * screen. */
    bool has_states;
};

enum style view_term_style(uint64_t term);

/* Draws a row of indexes, a row for each queen's log, and a row of dropped entries if `strip->drop` is set.
 * Returns the number of rows drawn. */
int view_log_strip(const struct view *view, const struct log_strip *strip, struct cells *cells,
                   struct area area);

/* Draws the main screen's panel with the ends of the queens' Raft logs. */
void view_log_ends(const struct view *view, struct cells *cells, struct area area);

#endif
