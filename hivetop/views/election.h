/* Draws the last election or write as a sequence diagram, and the picture of the cluster. */
#ifndef VIEWS_ELECTION_H
#define VIEWS_ELECTION_H

#include "diagram/election.h"
#include "views/view.h"

#define ELECTION_HEAD_ROWS 2 /* the heading, and the names above the lanes */

/* Stores in `content` how many rows the panel of the last election or write wants and needs, and whether that
 * election or write is recent. */
void view_measure_election(const struct view *view, struct panels_content *content);

/* Prepares the view to show the last election or write up to `position`, which counts steps. If
 * `wants_motion` is true, the queens' timers and messages are fetched for the picture. Call this from a
 * layout. */
void view_show_election(struct ui *ui, struct view *view, double position, bool wants_motion);
/* Condenses the last election or write to fit its panel on the main screen, and prepares the view to show the
 * steps that are due at the model's time. Call this from a layout. */
void view_unfold_election(struct ui *ui, struct view *view);

/* Returns the index of the model's queen that has this name in diagrams, or -1 if it is no member now. */
int view_find_queen(const struct model *model, const char *name);

/* Draws the main screen's panel with the diagram of the last election or write. */
void view_election(const struct view *view, struct cells *cells, struct area area);
/* Draws the main screen's panel with the picture of the cluster. */
void view_cluster(const struct view *view, struct cells *cells, struct area area);
/* Draws the screen that the key v opens: the picture of the cluster and, if there is room, the diagram below
 * it. `keys` is the hint in the diagram's heading. */
void view_election_screen(const struct view *view, struct cells *cells, const char *keys);

#endif
