/* A named cluster keeps some of its options for its next start. They are stored as a command line in the file
 * `options` in its directory. */
#ifndef START_KEPT_OPTIONS_H
#define START_KEPT_OPTIONS_H

#include "hive/buffer.h"
#include "start/options.h"

/* Adds the options that the named cluster has kept to `start`, except those that were given again and those
 * that --forget names. Returns 0, or a negative errno and a message. */
int kept_options_load(struct start *start, struct hive_error *error);

/* Appends the options of `start` that a named cluster keeps to `line`, as a quoted command line. */
void kept_options_format(const struct start *start, struct hive_buffer *line);

int kept_options_save(const struct start *start, const struct hive_cluster_file *cluster_file,
                      struct hive_error *error);

#endif
