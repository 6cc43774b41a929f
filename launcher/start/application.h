/* `launcher --apply`: runs 'hive apply', which prints its own errors. Both return an exit status. */
#ifndef START_APPLICATION_H
#define START_APPLICATION_H

#include "start/options.h"

/* Checks the file before there is a cluster. */
int application_check(const struct start *start);

/* Waits until the application is ready, unless a dashboard will show its start. */
int application_start(const struct start *start, const char *cluster);

#endif
