/* The schedule of faults. It is generated from the seed before the run. Each fault has a number, so that it
 * can be left out. */
#ifndef SIM_FAULTS_H
#define SIM_FAULTS_H

#include "sim/world.h"

#define SIM_MAX_FAULTS 512 /* in one run */

/* `kept`: by number, whether the fault is injected; NULL: all are. */
struct faults *sim_faults_create(struct world *world, const bool *kept, size_t kept_count);
void sim_faults_destroy(struct faults *faults);
size_t sim_faults_count(const struct faults *faults);

/* Ends the process of a node, and schedules its restart. */
void sim_faults_crashed(struct node *node, enum crash_kind kind);

/* Ends all faults, also the lasting ones, and drops the rest of the schedule. */
void sim_faults_heal(struct world *world);

#endif
