/* Keeps a cluster together when its queens get new addresses.
 *
 * Raft knows members only by their ids, so an address decides whether messages arrive, and never whether a
 * vote counts. A queen announces its address whenever it connects to another one (io/peers.h). So queens can
 * elect a leader before the list of members is corrected, which needs a leader.
 *
 * All functions run on the thread of the loop. */
#ifndef QUEEN_ADDRESSES_H
#define QUEEN_ADDRESSES_H

#include "queen/queen.h"

struct addresses;

/* Copies the lists of `config`. Its token and faults must outlive the result, like the queen. */
struct addresses *addresses_start(struct queen *queen, const struct queen_config *config);

/* Call it before queen_stop. The memory is released when the loop has run. NULL is allowed. */
void addresses_stop(struct addresses *addresses);

#endif
