/* One process that plays many drones, for tests of large clusters. They run nothing (drone/hollow.h), but to
 * the queens they look like real ones: each has a name, an address and a key of its own. The first one is the
 * node itself, the others have the ports that follow. All share one HTTP server, which finds the drone by the
 * port.
 *
 * Thread: that of the node's loop. */
#ifndef API_HOLLOW_H
#define API_HOLLOW_H

#include "api/node.h"

/* Creates config->hollow drones, and opens their listening sockets. `first` has its address, but no server
 * yet. Returns 0 or a negative errno. */
int hollow_drones_create(struct node *first, struct hive_error *error);

/* For hive_server_config.context_of: the struct node of the drone that the connection is for. */
void *hollow_drones_find(void *first, int socket);

/* Begins to accept connections, and registers all drones. */
int hollow_drones_start(struct node *first, struct hive_error *error);

/* Nothing is called any more when this returns. Does nothing if there are none, as does the next. */
void hollow_drones_stop(struct node *first);
void hollow_drones_destroy(struct node *first);

#endif
