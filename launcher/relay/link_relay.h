/* Relays TCP connections between nodes, with the faults of their links, and without knowing their protocol.
 * The relay has a thread of its own, so that a launcher that waits for its disk causes no election. */
#ifndef RELAY_LINK_RELAY_H
#define RELAY_LINK_RELAY_H

#include "control/network_faults.h"

/* Creates a relay, and starts its thread. Returns NULL and sets errno if no descriptors are available. */
struct link_relay *link_relay_create(void);
void link_relay_destroy(struct link_relay *relay);

/* Relays bytes between two non-blocking sockets, which the relay then owns. `names` are the nodes to which
 * the sockets lead, and select the faults. */
void link_relay_add(struct link_relay *relay, const int sockets[2], const char *const names[2]);

/* Replaces the faults of the relay with a copy of `links`. When the function returns, they apply to all bytes
 * that were not passed on yet. */
void link_relay_set(struct link_relay *relay, const struct links *links);

#endif
