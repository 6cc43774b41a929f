/* One listening socket for all drones of a cluster on this machine with this user. They accept from the
 * same queue, so the port keeps working if one of them dies or freezes. Nothing blocks. */
#ifndef DRONE_SHARED_PORT_H
#define DRONE_SHARED_PORT_H

#include <sys/un.h>

#include "hive/address.h"

struct shared_port {
    struct hive_address address;
    /* The abstract Unix socket at which one of the drones hands out the listener. */
    struct sockaddr_un name;
    /* The TCP socket, the socket with that name, and a connection to it; or -1. */
    int listener, offer, request;
};

/* `listen` is a result of relay_parse_listen. */
void shared_port_init(struct shared_port *port, const char *cluster, const char *listen);
/* Closes the sockets. A later step opens them again. */
void shared_port_close(struct shared_port *port);

/* Call it regularly: gets the listener, and passes it on. Returns 0 if there is one, -EINPROGRESS while
 * another drone is expected to send it, or the error of binding. */
int shared_port_step(struct shared_port *port);

#endif
