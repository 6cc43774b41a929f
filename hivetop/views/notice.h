/* The lines above the footer: the result of the last key, advice that the second line has no room for, or
 * what to try. They take rows only while there is something to say. */
#ifndef VIEWS_NOTICE_H
#define VIEWS_NOTICE_H

#include "views/view.h"

struct notice {
    char text[UI_INPUT_BYTES];
    enum style style;
    /* 0: there is no notice. */
    int rows;
};

/* For a screen of that size. It does not need `view->rows`. */
void notice_make(const struct view *view, int columns, int rows, struct notice *notice);

void notice_draw(const struct notice *notice, struct cells *cells, struct area area);

#endif
