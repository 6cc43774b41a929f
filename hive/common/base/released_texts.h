/* Version 1.0.0 and the stored state have some facts only in texts for people. This is the one place that
 * searches such texts, for the answers of older nodes and for stored data. Pure. */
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

/* The beginnings of the last part of a "detail" if a task with data was killed at the end of its grace
 * period, or has used more than half of that period. The state has no other record of a slow stop. */
#define SLOW_STOP_KILLED "killed at the end of its grace period"
#define SLOW_STOP_ENDED  "its stop took"
/* The end of that part if the task had less than its own grace period. */
#define SLOW_STOP_SHORTENED ", as shortened by the stop of its drone"
/* The beginning of the "detail" of an attempt that its drone has restarted. The rest is about the earlier
 * run. */
#define DETAIL_RESTARTED "restarted by its drone, which reached no leader"

struct slow_stop {
    const char *text; /* points into the detail; NULL if the stop was not slow */
    bool is_kill, is_shortened;
};

/* Returns what the "detail" of an attempt records about a slow stop at the end of that attempt. */
struct slow_stop hive_released_slow_stop(const char *detail);

/* Changes a program's `output`, which is to become a part of a "detail", so that no release takes it for a
 * record of Hive. In each phrase that is searched for in a detail, the first space becomes an underscore. */
void hive_released_mask_records(char *output);

/* Returns the code for the "reason" text of a queen, or HIVE_REASON_NONE if the text is unknown. */
enum hive_reason hive_released_reason(const char *text);

#endif
