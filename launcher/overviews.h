/* The short help texts of the launcher. */
#ifndef LAUNCHER_OVERVIEWS_H
#define LAUNCHER_OVERVIEWS_H

#include "options/overview.h"

extern const struct overview launcher_overviews[];

#endif
