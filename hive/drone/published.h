/* The published ports of a drone: a relay for each port in the leader's table (scheduler/publisher.h). The
 * last table is kept in a file, so the ports need no queen.
 *
 * Threads: that of the node. The relays have their own, which starts with the first table. */
#ifndef DRONE_PUBLISHED_H
#define DRONE_PUBLISHED_H

#include <cjson/cJSON.h>

#include "hive/buffer.h"
#include "hive/error.h"

struct published;

/* Gets the former targets that still have connections, as a JSON array. Called on any thread. */
typedef void published_reply(const char *draining, void *context);

/* Serves the table that is kept in `directory`. With NULL, tables are accepted and no port is opened. */
struct published *published_create(const char *directory);
/* Answers all calls, closes the ports, and gives open connections a second to end. NULL is allowed. */
void published_destroy(struct published *published);

/* Replaces the table, unless a later one has arrived. Returns 0 and replies once it is in effect; or -EINVAL
 * or -EIO with a message. */
int published_set(struct published *published, const cJSON *table, published_reply *reply, void *context,
                  struct hive_error *error);

/* Appends the fields of struct drone_features about ports unless they are empty, each after a comma. */
void published_append(struct published *published, struct hive_buffer *json);
/* Why a port is not served; empty if all are. */
void published_problem(struct published *published, struct hive_error *problem);

#endif
