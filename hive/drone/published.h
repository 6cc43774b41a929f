/* The published ports of a drone: a relay for each port in the leader's table (scheduler/publisher.h). The
 * last table is kept in a file, so the ports need no queen. Call these functions on the node's thread. The
 * relays have their own thread, which starts with the first table. */
#ifndef DRONE_PUBLISHED_H
#define DRONE_PUBLISHED_H

#include <cjson/cJSON.h>

#include "hive/buffer.h"
#include "hive/error.h"

struct published;

/* Receives the addresses of former targets that still have connections, as a JSON array. It is called on any
 * thread. */
typedef void published_reply(const char *draining, void *context);

/* Creates the published ports of a drone, and serves the table that is saved in `directory`. If `directory`
 * is NULL, tables are accepted but no port is opened. */
struct published *published_create(const char *directory);
/* Sends all pending replies, closes the ports, gives open connections a second to end, and frees `published`.
 * NULL is allowed. */
void published_destroy(struct published *published);

/* Replaces the table of published ports, unless a later table has arrived. Returns 0, and calls `reply` once
 * the table is in effect. Returns -EINVAL or -EIO with a message if it fails. */
int published_set(struct published *published, const cJSON *table, published_reply *reply, void *context,
                  struct hive_error *error);

/* Appends the JSON fields of struct drone_features that describe the published ports, each after a comma.
 * Empty fields are left out. */
void published_append(struct published *published, struct hive_buffer *json);
/* Sets `problem` to the reason why a port is not served. The message is empty if all ports are served. */
void published_problem(struct published *published, struct hive_error *problem);

#endif
