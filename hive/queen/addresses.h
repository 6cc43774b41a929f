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

/* Starts the timer that corrects the members' addresses while the queen leads, and searches for the other
 * queens while it has no leader. Copies the lists of `config`. The queen, and the token and faults of
 * `config`, must outlive the result. */
struct addresses *addresses_start(struct queen *queen, const struct queen_config *config);

/* Stops the timer and the requests. It must be called before queen_stop, and the memory is released when the
 * loop has run again. `addresses` may be NULL. */
void addresses_stop(struct addresses *addresses);

#endif
