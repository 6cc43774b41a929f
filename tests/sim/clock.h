/* The clocks of a node: a monotonic one that starts at a random value and is a little too fast or too slow,
 * and Unix time. */
#ifndef SIM_CLOCK_H
#define SIM_CLOCK_H

#include <stdint.h>

struct sim_clock {
    /* At this time of the run, … */
    int64_t world_us;
    /* … the clock had this value. */
    int64_t own_us;
    /* Rate of the clock; 1,000,000 is exact. */
    int64_t rate_ppm;
    /* Difference between Unix time and this clock. */
    int64_t unix_ms;
    /* For how long it stood still, because its machine was suspended. */
    int64_t asleep_us;
};

int64_t sim_clock_us(const struct sim_clock *clock, int64_t world_us);
int64_t sim_clock_ms(const struct sim_clock *clock, int64_t world_us);
/* The earliest time of the run at which the clock has this value. */
int64_t sim_clock_world_us(const struct sim_clock *clock, int64_t own_ms);
/* Changes the rate from now on. The clock never goes back. */
void sim_clock_set_rate(struct sim_clock *clock, int64_t world_us, int64_t rate_ppm);

#endif
