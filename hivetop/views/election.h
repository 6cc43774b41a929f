/* The election as lanes, and the picture of the cluster. */
#ifndef VIEWS_ELECTION_H
#define VIEWS_ELECTION_H

#include "diagram/election.h"
#include "views/view.h"

#define ELECTION_HEAD_ROWS 2 /* the heading, and the names above the lanes */

/* What is shown of the last election in this frame. */
struct election_view {
    const struct election *election;
    /* The steps that have begun, and how far the last of them is, from 0 to 1. */
    int begun;
    double progress;
    /* The picture shows that step, and not the present. */
    bool is_replay;
};

/* Fits the election into a panel of that many rows, or the screen of `v`, and moves the player. */
struct election_view election_view_make(struct election *election, const struct model *model, struct ui *ui,
                                        int rows);

/* The two panels of the main screen, and the screen of `v` with both. */
void view_election(const struct view *view, struct cells *cells, struct area area);
void view_cluster(const struct view *view, struct cells *cells, struct area area);
void view_election_screen(const struct view *view, struct cells *cells, struct area area);

#endif
