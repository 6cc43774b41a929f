/* Version 1.0.0 has some facts only in texts for people. This is the one place that searches such texts, for
 * the answers of older nodes and for stored data. Pure. */
#ifndef INTERNAL_RELEASED_TEXTS_H
#define INTERNAL_RELEASED_TEXTS_H

#include <stdbool.h>

#include "base/reason.h"

/* Returns true if the "detail" of a task says that its drone could not store all output. */
bool hive_released_detail_has_lost_output(const char *detail);

/* Returns true if an attempt that has succeeded can have this "detail". */
bool hive_released_detail_fits_success(const char *detail);

/* Returns the code for the "reason" text of a queen, or HIVE_REASON_NONE if the text is unknown. */
enum hive_reason hive_released_reason(const char *text);

#endif
