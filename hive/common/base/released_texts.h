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

/* Why Hive itself has ended a program that counts as failed. */
enum failure_cause { CAUSE_NONE, CAUSE_TIMEOUT, CAUSE_CHECK, CAUSE_MEMORY, CAUSE_INPUT, CAUSE_COUNT };

/* Returns the cause in the "detail" of a failed attempt. The Raft log has no other record of that cause. */
enum failure_cause hive_released_failure_cause(const char *detail);

/* Returns the code for the "reason" text of a queen, or HIVE_REASON_NONE if the text is unknown. */
enum hive_reason hive_released_reason(const char *text);

#endif
