/* One listening socket for all drones of a cluster on this machine with this user. They accept from the
 * same queue, so the port keeps working if one of them dies or freezes. Nothing blocks. */
#ifndef DRONE_SHARED_PORT_H
#define DRONE_SHARED_PORT_H

#include <sys/types.h>
#include <sys/un.h>

#include "hive/address.h"

struct shared_port {
    struct hive_address address;
    /* The abstract Unix socket at which one of the drones hands out the listener. */
    struct sockaddr_un name;
    /* The TCP socket, the Unix socket that listens at `name`, and a connection to another drone's such
     * socket. Each is -1 if it is not open. */
    int listener, offer, request;
};

/* Initializes a port of the cluster, without opening a socket. `listen` is a result of relay_parse_listen. */
void shared_port_init(struct shared_port *port, const char *cluster, const char *listen);
/* Closes the port's sockets. A later shared_port_step opens them again. */
void shared_port_close(struct shared_port *port);

/* Obtains the listening socket, by binding it or from another drone, and passes it on to drones that request
 * it. Call it regularly. Returns 0 if the port has a listener, -EINPROGRESS while another drone is expected
 * to send it, or the error of binding. */
int shared_port_step(struct shared_port *port);

/* Returns true if a drone of any cluster and user publishes the port `listen` on this machine. Sets `drone`
 * to its pid, or to 0 if the drone is outside the pid namespace of this process. */
bool shared_port_find_drone(const char *listen, pid_t *drone);

/* Returns true if a socket on this machine has the address `listen`. Unlike the other functions, this one can
 * block: for a second, and to resolve a name. */
bool shared_port_is_in_use(const char *listen);

#endif
