/* Whether the machine has room for five more replicas. */
#ifndef CHECK_MACHINE_H
#define CHECK_MACHINE_H

#include <stdbool.h>

/* Zeroed: idle. */
struct machine {
    /* The share of recent samples in which processes had to wait for a processor. */
    double pressure;
};

/* How many scenarios an idle machine can run at once. */
int machine_jobs(void);

/* Sleeps for a moment. True if processes had to wait for a processor. */
bool machine_sample(struct machine *machine);

bool machine_has_room(const struct machine *machine);

#endif
