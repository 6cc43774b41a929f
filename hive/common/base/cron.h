/* Schedules as in crontab(5): minute, hour, day of the month, month and weekday, or a word such as @daily.
 * `zone` is a name for hive_timezone_load. Thread-safe. */
#ifndef INTERNAL_CRON_H
#define INTERNAL_CRON_H

#include <stdint.h>

#include "hive/error.h"

#define HIVE_CRON_BYTES 256

/* Checks a schedule and its time zone. Returns 0, or -EINVAL if the schedule is malformed or never due, or
 * the zone is unknown. */
int hive_cron_check(const char *schedule, const char *zone, struct hive_error *error);

/* Returns the first Unix time after `after_ms` at which the schedule is due. Returns 0 and a message if
 * hive_cron_check would fail. If the clocks change, a skipped time is due at the change, and a repeated time
 * only once. A schedule for all hours just follows the clock. */
int64_t hive_cron_next_ms(const char *schedule, const char *zone, int64_t after_ms, struct hive_error *error);

#endif
