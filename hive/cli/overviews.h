/* The short help of hive. */
#ifndef CLI_OVERVIEWS_H
#define CLI_OVERVIEWS_H

#include "options/overview.h"

extern const struct overview cli_overviews[];

#endif
