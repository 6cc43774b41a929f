/* Faults that last until sim_faults_heal: delays, cuts in one or both directions, slow disks and dead queens.
 * A delay ranges from a hundredth of the shortest election timeout to twenty times that timeout. */
#ifndef SIM_LASTING_H
#define SIM_LASTING_H

#include "sim/world.h"

/* Adds a random set of lasting faults, and records the queens that they hit in world->faulty_nodes. With
 * `spares_majority`, the other queens remain a majority, with healthy links and disks among themselves. */
void lasting_faults_add(struct world *world, struct sim_random *random, bool spares_majority);

#endif
