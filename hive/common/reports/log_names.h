/* Replaces addresses in log lines by names: nodes log each other's addresses, but people know their names.
 * Pure. */
#ifndef CLIENT_LOG_NAMES_H
#define CLIENT_LOG_NAMES_H

#include <stddef.h>

#include "hive/buffer.h"

/* A table of addresses with their names. A zeroed table is empty. */
struct log_names {
    struct log_name *items; /* owned */
    size_t count, capacity;
};

void log_names_add(struct log_names *names, const char *address, const char *name);
void log_names_finish(struct log_names *names);

/* Replaces the addresses in a log line of the node named `writer` by the names of their nodes. The writer's
 * own address stays, and so do addresses in URLs. */
void log_names_apply(const struct log_names *names, const char *writer, struct hive_buffer *line);

#endif
