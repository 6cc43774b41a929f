/* For members that cannot apply faults themselves: listens on the ports that they advertise, and
 * passes their connections through a relay. The event loop's thread only. */
#ifndef DAEMON_PEER_PORTS_H
#define DAEMON_PEER_PORTS_H

#include <poll.h>

#include "daemon/nodes.h"

/* Zeroed at first. */
struct peer_ports {
    struct link_relay *relay; /* owned; or NULL */
    /* The listening sockets, for the event loop to poll, and their ports. */
    struct pollfd listeners[HIVE_QUEENS];
    int numbers[HIVE_QUEENS];
    unsigned count;
};

/* Follows the members and the rules of their links, which it confirms in their place. 0, or a negative errno
 * and a message. */
int peer_ports_update(struct peer_ports *ports, struct nodes *nodes, struct hive_error *error);

/* Takes a connection from the listener of this index. */
void peer_ports_accept(const struct peer_ports *ports, struct nodes *nodes, unsigned i);

void peer_ports_finish(struct peer_ports *ports);

#endif
