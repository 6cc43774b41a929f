/* Measures whether the machine has the processors and memory for one more scenario of five replicas. */
#ifndef CHECK_MACHINE_H
#define CHECK_MACHINE_H

#include <stdbool.h>

/* The recent load of the machine. A zeroed struct stands for an idle machine. */
struct machine {
    /* The share of recent samples in which processes had to wait for a processor. */
    double pressure;
};

/* Returns how many scenarios this machine can run at once if it is idle. */
int machine_jobs(void);

/* Sleeps for a moment, and adds a sample of the load to `machine`. Returns true if processes had to wait for
 * a processor. */
bool machine_sample(struct machine *machine);

bool machine_has_room(const struct machine *machine);

#endif
