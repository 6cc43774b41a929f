/* The tour: one tip at a time leads a new user through what a disposable cluster can show. */
#ifndef VIEWS_TOUR_H
#define VIEWS_TOUR_H

#include "views/view.h"

/* Writes the next tip as a sentence, and returns true, if there is one whose keys would work now. */
bool tour_write_tip(const struct view *view, char *text, size_t bytes);

#endif
