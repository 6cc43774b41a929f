/* Changes of the members, and the bootstrap of the cluster. */
#ifndef SIM_MEMBERS_H
#define SIM_MEMBERS_H

#include "sim/world.h"

/* Records that a node uses this configuration. */
void members_record(struct world *world, const struct raft_configuration *configuration);

/* Sends a request to the node that some other node believes to be the leader. `target` may be NULL for a
 * transfer: the leader chooses. */
enum members_request { MEMBERS_ADD, MEMBERS_PROMOTE, MEMBERS_REMOVE, MEMBERS_TRANSFER };
void members_request_change(struct world *world, enum members_request request, struct node *target);

/* Whether the cluster still has a majority if this disk is lost, in addition to those that are lost already.
 * Considers all configurations that may be in use. */
bool members_can_lose(struct world *world, raft_id dead);
/* True if each configuration that can still be in force has a majority without `lost_nodes`, in which bit n
 * stands for node n. */
bool members_have_majority_without(struct world *world, unsigned lost_nodes);

#endif
