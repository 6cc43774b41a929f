/* The simulated cluster as hivetop and the launcher see it: the cluster state file, and the answers of the
 * queens. The simulator and hivetop each have their own `struct node`, so no file includes both, and this
 * header is the border between them. */
#ifndef SIM_PANELS_CLUSTER_H
#define SIM_PANELS_CLUSTER_H

#include "hive/api.h"
#include "hive/cluster_file.h"
#include "hive/events.h"

#define CLUSTER_EVENTS 512 /* of one queen */

struct sim_random;
struct world;

/* Lists the first members of the world, and gives all queens the same clock. */
void cluster_begin(struct world *world);

const struct hive_cluster_file *cluster_file(void);

/* Does to the queen what the event of the launcher says: KILLED, TERMINATED, DIED, PAUSED, RESUMED or RUN. */
void cluster_control(int queen, enum hive_event_kind kind);

/* Lists a new queen with an empty disk, and starts it. It asks the others to add it. */
void cluster_add(int queen, bool is_learner);

/* Ends the process of the queen, and drops it from the list. */
void cluster_remove(int queen);

/* Ends the process of the queen, and starts it again with an empty disk. */
void cluster_wipe(int queen);

/* Sets the factor of slow motion; 0: normal speed. */
void cluster_slow_down(int factor);

/* Cuts the links between two sets of queens, or heals all links. */
void cluster_cut(uint64_t one, uint64_t other);
void cluster_heal(void);

/* Adds a random set of lasting faults, with the launcher's events for them. A cut in only one direction is
 * reported as a loss of packets. cluster_heal ends the faults of links and disks. */
void cluster_add_lasting_faults(struct sim_random *random);

/* The answer to GET /healthz of a queen that runs. Release it with hive_health_finish. */
void cluster_health(int queen, struct hive_health *health);

/* Fills in the answer to GET /events?after=N of a queen that runs. Returns the number of events. */
size_t cluster_events(int queen, uint64_t after, struct hive_event events[CLUSTER_EVENTS]);

#endif
