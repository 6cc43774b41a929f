/* Carries connections between nodes, with the faults of their links, and without knowing their protocol. It
 * has a thread of its own, so that a launcher that waits for its disk causes no election. */
#ifndef RELAY_LINK_RELAY_H
#define RELAY_LINK_RELAY_H

#include "control/network_faults.h"

/* NULL and errno if there are no descriptors. */
struct link_relay *link_relay_create(void);
void link_relay_destroy(struct link_relay *relay);

/* Takes two non-blocking sockets, which lead to the nodes of these names. */
void link_relay_add(struct link_relay *relay, const int sockets[2], const char *const names[2]);

/* Copies the rules. When it returns, they apply to all bytes that were not passed on yet. */
void link_relay_set(struct link_relay *relay, const struct links *links);

#endif
