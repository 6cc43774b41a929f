/* For the order of events in several processes. Thread-safe. */
#ifndef INTERNAL_PRECISE_CLOCK_H
#define INTERNAL_PRECISE_CLOCK_H

#include <stdint.h>

/* Unix time in microseconds; may jump. */
int64_t hive_clock_unix_us(void);

#endif
