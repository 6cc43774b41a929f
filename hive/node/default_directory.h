/* The data directory of a node that was started without --data-dir. */
#ifndef NODE_DEFAULT_DIRECTORY_H
#define NODE_DEFAULT_DIRECTORY_H

#include "api/node.h"

/* Sets `*directory`, which the caller owns and which need not exist. `is_address_chosen`: by an option.
 * Returns 0, or a negative errno and a message: -EINVAL if several directories could be this node's. */
int default_directory_find(const struct node_config *config, bool is_address_chosen, char **directory,
                           struct hive_error *error);

#endif
