/* How a node gets and renews a certificate that the cluster makes. Its files: security/authority.h. */
#ifndef NODE_IDENTITY_H
#define NODE_IDENTITY_H

#include "hive/error.h"
#include "security/authority.h"

struct node;
struct node_config;

/* Reads the certificates from the data directory, and renews them if necessary. If there are none, joins the
 * cluster or creates one. Afterwards this process uses TLS, and `config->token` is set. Blocks during
 * requests to other machines. */
int identity_open(struct identity *identity, const struct node_config *config, struct hive_error *error);

/* Saves a queen's token, and makes this the cluster that `hive` finds on this machine. Call it last, so that
 * a start that fails does neither. Then renews the certificate in time while the loop runs. */
int identity_start(struct identity *identity, struct node *node, struct hive_error *error);
void identity_stop(struct identity *identity);

#endif
