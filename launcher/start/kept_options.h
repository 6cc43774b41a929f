/* The options that a named cluster keeps: the file `options` in its directory has them as a command line. */
#ifndef START_KEPT_OPTIONS_H
#define START_KEPT_OPTIONS_H

#include "hive/buffer.h"
#include "start/options.h"

/* Adds the kept options of the cluster to `start`, except those that it has already, or that --forget names.
 * 0, or a negative errno and a message. */
int kept_options_load(struct start *start, struct hive_error *error);

/* Appends the options of `start` that are kept, as a command line. */
void kept_options_format(const struct start *start, struct hive_buffer *line);

int kept_options_save(const struct start *start, const struct hive_cluster_file *cluster_file,
                      struct hive_error *error);

#endif
