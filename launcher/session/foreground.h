/* A launcher in the background, shown in this terminal: its messages, or hivetop. */
#ifndef FOREGROUND_H
#define FOREGROUND_H

#include <stdint.h>

#include "hive/cluster_file.h"
#include "process/detach.h"

/* Prints the launcher's log until the cluster has ended, beginning with `lines` earlier lines (negative:
 * all). Ctrl-C and closing the terminal end it. Returns an exit status. */
int foreground_run(const struct hive_cluster_file *cluster_file, int64_t lines);

/* Shows a ready cluster, which `detach` holds, in hivetop; without a terminal, prints one frame. Ends the
 * cluster when hivetop ends, unless the user chose to leave it running. Returns an exit status. */
int top_run(const char *cluster, struct detach *detach);

#endif
