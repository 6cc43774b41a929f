/* Injects network faults for members that cannot do so themselves. The launcher listens on the ports that the
 * members advertise, and passes their connections through a relay. Only the event loop's thread may call
 * these functions. */
#ifndef DAEMON_PEER_PORTS_H
#define DAEMON_PEER_PORTS_H

#include <poll.h>

#include "daemon/nodes.h"

/* The listeners and the relay. The struct starts zeroed. */
struct peer_ports {
    struct link_relay *relay; /* owned; NULL until it is needed */
    /* The listening sockets, for the event loop to poll, and their ports. */
    struct pollfd listeners[HIVE_QUEENS];
    int numbers[HIVE_QUEENS];
    unsigned count;
};

/* Opens and closes listeners to match the current members, passes changed link rules to the relay, and
 * confirms these rules on behalf of the members. Returns 0, or a negative errno and a message. */
int peer_ports_update(struct peer_ports *ports, struct nodes *nodes, struct hive_error *error);

/* Accepts a connection on the listener `i`, and relays it to the member that advertises that port. The
 * connection is closed unless it comes from a member that may connect. */
void peer_ports_accept(const struct peer_ports *ports, struct nodes *nodes, unsigned i);

void peer_ports_finish(struct peer_ports *ports);

#endif
