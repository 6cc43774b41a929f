/* The panel for systems with SYSTEM_QUOTA, in the place of the drones. */
#ifndef VIEWS_DATABASES_H
#define VIEWS_DATABASES_H

#include "views/view.h"

void view_databases(const struct view *view, struct cells *cells, struct area area);

#endif
