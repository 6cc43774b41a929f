/* The ports of a cluster's nodes on this machine, which are reserved for the life of the cluster. */
#ifndef PORTS_H
#define PORTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/error.h"

struct port {
    uint16_t number;
    /* Descriptors: see base/placeholder.h; and the name that keeps other launchers away. */
    int placeholder, claim;
};

struct ports {
    struct port *items; /* owned */
    size_t count;
};

/* Reserves `count` ports and writes their numbers to `chosen`: from `wanted` on, or (if that is 0) the first
 * free ones from `first` on. 0, or a negative errno and a message that mentions `option`; then none is
 * reserved. */
int ports_choose(struct ports *ports, uint16_t first, uint16_t wanted, size_t count, const char *option,
                 uint16_t *chosen, struct hive_error *error);

/* 0, or a negative errno: -EADDRINUSE if another process has the port. */
int ports_reserve(struct ports *ports, uint16_t number);
void ports_release(struct ports *ports, uint16_t number);

/* Releases all. */
void ports_finish(struct ports *ports);

/* A socket that listens on the reserved port, for a node to inherit: a descriptor (close-on-exec) to close,
 * or a negative errno and a message. */
int ports_listen(const struct ports *ports, uint16_t number, struct hive_error *error);

/* Allows every process to bind the port, for a node that opens its own socket; or reserves it again. */
void ports_lend(const struct ports *ports, uint16_t number, bool is_lent);

#endif
