/* The clusters that launchers run on this machine. */
#ifndef CLIENT_CLUSTERS_H
#define CLIENT_CLUSTERS_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/error.h"
#include "hive/limits.h"

#define CLUSTERS_TEXT_BYTES 512

/* Sets `error` to a message that there is no cluster `name`, with a list of the clusters that exist. Returns
 * -ENOENT. */
int clusters_unknown(const char *name, struct hive_error *error);

/* Writes the names of up to `capacity` running clusters to `names`, and returns their number. */
size_t clusters_running(char (*names)[HIVE_NAME_BYTES], size_t capacity);

/* Writes to `text` which clusters run beside `own`, which has just started, and how to choose `own`. Returns
 * false if no other cluster runs. */
bool clusters_describe_others(const char *own, char text[CLUSTERS_TEXT_BYTES]);

#endif
