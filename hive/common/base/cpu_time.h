/* The processor time that this process, and this thread, have used. Thread-safe. */
#ifndef INTERNAL_CPU_TIME_H
#define INTERNAL_CPU_TIME_H

#include <stdint.h>

int64_t hive_clock_process_us(void);
int64_t hive_clock_thread_us(void);

#endif
