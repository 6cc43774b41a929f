/* How a node gets its certificate from the queens. Requests block, and return 0, or a negative errno and a
 * message. */
#ifndef NODE_JOIN_H
#define NODE_JOIN_H

#include "api/node.h"
#include "security/authority.h"

/* The host that the node's certificate is for. */
void join_own_host(const struct node_config *config, char host[HIVE_ADDRESS_BYTES]);

/* The addresses of the queens that it asks. */
const struct hive_strings *join_queens(const struct node_config *config);

/* Appends those of the options, after the members that a drone remembers. */
void join_list_known_queens(const struct node_config *config, struct hive_strings *queens);

/* Gets all files of the identity, with the token `identity->joining`. */
int join_cluster(struct identity *identity, const struct node_config *config, struct hive_error *error);

/* Requests a certificate from the leader. `key` signs the request, and determines which certificate this node
 * may get. */
int join_ask_for_certificate(const struct identity *identity, const struct node_config *config,
                             const char *key, struct hive_error *error);

#endif
