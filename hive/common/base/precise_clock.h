/* A clock that is precise enough to order the events of several processes. Thread-safe. */
#ifndef INTERNAL_PRECISE_CLOCK_H
#define INTERNAL_PRECISE_CLOCK_H

#include <stdint.h>

/* Returns the Unix time in microseconds. The clock may jump. */
int64_t hive_clock_unix_us(void);

#endif
