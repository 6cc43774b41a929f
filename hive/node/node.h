/* The start and the end of a node. */
#ifndef NODE_NODE_H
#define NODE_NODE_H

#include "api/node.h"

/* Runs the node until SIGTERM or SIGINT, then stops it. Call it on the main thread, before there are others.
 * Returns 0, or a negative errno and a message if the node could not start or continue. */
int node_run(const struct node_config *config, struct hive_error *error);

/* Opens the log file, and gets the certificates that the cluster makes itself. Joining can take half a
 * minute. Returns 0, or a negative errno and a message. */
int node_prepare(const struct node_config *config, struct hive_error *error);

/* Starts a node on the caller's loop, after node_prepare. `config` must outlive it. Returns 0, or a
 * negative errno and a message. */
int node_start(struct node *node, const struct node_config *config, uv_loop_t *loop,
               struct hive_error *error);

/* Stops the node, and runs the loop until that is done. */
void node_stop(struct node *node);

/* Creates a drone with this name and sets node->drone to it; hollow.c uses it, too. `key` signs the drone's
 * requests, or is NULL. */
void node_create_drone(struct node *node, const char *name, const char *key);
/* Opens a socket that listens at `address`. Returns the descriptor, or a negative errno and a message. */
int node_listen(const struct hive_address *address, struct hive_error *error);

#endif
