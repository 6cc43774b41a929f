/* The panel of the members' databases. For systems with SYSTEM_QUOTA, it takes the place of the drones. */
#ifndef VIEWS_DATABASES_H
#define VIEWS_DATABASES_H

#include "views/view.h"

void view_databases(const struct view *view, struct cells *cells, struct area area);

#endif
