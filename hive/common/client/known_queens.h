/* The queens that a client has learned through the addresses in $HIVE_CONNECT, so that it still finds its
 * cluster while those are down. They are kept in $XDG_STATE_HOME/hive/.queens, and only for clusters with TLS
 * and a token. Errors are ignored: a client works without them. Thread: main. */
#ifndef INTERNAL_KNOWN_QUEENS_H
#define INTERNAL_KNOWN_QUEENS_H

#include "hive/api.h"

/* Appends the saved queens to the target, whose addresses must be from $HIVE_CONNECT. */
void known_queens_add(struct hive_target *target);

/* Requests the members of this target's cluster and saves them, unless that was done a moment ago. */
void known_queens_update(const struct hive_target *target);

#endif
