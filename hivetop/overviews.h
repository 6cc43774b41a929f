/* The short help of hivetop. */
#ifndef HIVETOP_OVERVIEWS_H
#define HIVETOP_OVERVIEWS_H

#include "options/overview.h"

extern const struct overview hivetop_overviews[];

#endif
