/* How a node gets its certificate from the queens. Requests block, and return 0, or a negative errno and a
 * message. */
#ifndef NODE_JOIN_H
#define NODE_JOIN_H

#include "api/node.h"
#include "security/authority.h"

/* Writes the host that this node's certificate is for to `host`: that of its address, or else where it
 * listens. */
void join_own_host(const struct node_config *config, char host[HIVE_ADDRESS_BYTES]);

/* Returns the addresses of the queens that the options name for joining: --join for a queen, and the queens
 * of a drone. */
const struct hive_strings *join_queens(const struct node_config *config);

/* Appends the addresses of all queens that this node knows to `queens`: first the members that a drone
 * remembers, and then those of the options. */
void join_list_known_queens(const struct node_config *config, struct hive_strings *queens);

/* Joins the cluster with the token `identity->joining`: gets the authority's certificate and this node's own
 * key, certificate and token, and saves them in the files of the identity. */
int join_cluster(struct identity *identity, const struct node_config *config, struct hive_error *error);

/* Requests a certificate for this node from the leader, and saves it. `key` signs the request, and determines
 * which certificate this node may get. */
int join_ask_for_certificate(const struct identity *identity, const struct node_config *config,
                             const char *key, struct hive_error *error);

#endif
