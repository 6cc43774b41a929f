/* Nodes log each other's addresses, but people know them by their names. Pure. */
#ifndef CLIENT_LOG_NAMES_H
#define CLIENT_LOG_NAMES_H

#include <stddef.h>

#include "hive/buffer.h"

/* Starts zeroed. */
struct log_names {
    struct log_name *items; /* owned */
    size_t count, capacity;
};

void log_names_add(struct log_names *names, const char *address, const char *name);
void log_names_finish(struct log_names *names);

/* Replaces the addresses in a line of the node `writer`. Its own address stays, and so do those in URLs. */
void log_names_apply(const struct log_names *names, const char *writer, struct hive_buffer *line);

#endif
