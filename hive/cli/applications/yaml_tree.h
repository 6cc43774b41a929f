/* One YAML document as a tree of cJSON nodes that know their lines. Every scalar is a string as it was
 * written, or null, so "no" and "1.10" keep their spelling. Aliases and merge keys are resolved. Pure. */
#ifndef CLI_YAML_TREE_H
#define CLI_YAML_TREE_H

#include "hive/json.h"

#define YAML_TREE_DEPTH 32
/* The limits of a document's values and bytes. An alias counts as all that it stands for. */
#define YAML_TREE_VALUES 20000
#define YAML_TREE_BYTES  (1 << 20)

/* Parses the YAML in `text`, and returns the tree, which the caller deletes. On failure, returns NULL with
 * the message "NAME:LINE: cause". */
cJSON *yaml_tree_parse(const char *name, const char *text, struct hive_error *error);

/* Returns the line of a node, counted from 1. For the value of a key, that is the line of the key. */
int yaml_tree_line(const cJSON *node);

#endif
