/* The notice is the text above the footer: the result of the last key, advice that does not fit into the
 * second line, or a tip on what to try. It takes rows only while it has text. */
#ifndef VIEWS_NOTICE_H
#define VIEWS_NOTICE_H

#include "views/view.h"

struct notice {
    char text[UI_INPUT_BYTES];
    enum style style;
    /* The number of rows that the notice takes, or 0 if there is no notice. */
    int rows;
};

/* Composes the notice for a screen of the given size. This may be called before the layout has set
 * `view->rows`. */
void notice_make(const struct view *view, int columns, int rows, struct notice *notice);

void notice_draw(const struct notice *notice, struct cells *cells, struct area area);

#endif
