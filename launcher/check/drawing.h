/* Draws a failure as a message diagram: which replicas got each put, acknowledged it, led, and answered. */
#ifndef CHECK_DRAWING_H
#define CHECK_DRAWING_H

#include "check/verdict.h"

/* Appends the diagram of a failure to `text`. Leaves out up to `omitted` rows, early steps first, but never
 * the last row or that of the snapshots. Returns the number of rows that were left out. */
int drawing_append(const struct verdict *verdict, const struct trial_settings *settings, bool unicode,
                   int omitted, struct hive_buffer *text);

#endif
