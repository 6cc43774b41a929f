/* The data directory of a node that was started without --data-dir. */
#ifndef NODE_DEFAULT_DIRECTORY_H
#define NODE_DEFAULT_DIRECTORY_H

#include "api/node.h"

/* Finds the default data directory of the node, and sets `*directory` to its path. The caller frees the path,
 * and the directory need not exist. `is_address_chosen` is true if an option gave the node's address. Returns
 * 0, or a negative errno and a message; -EINVAL means that several directories could be this node's. */
int default_directory_find(const struct node_config *config, bool is_address_chosen, char **directory,
                           struct hive_error *error);

#endif
