/* Long requests that have a limit of their own, beside that of the server's connections. */
#ifndef INTERNAL_SERVER_PLACES_H
#define INTERNAL_SERVER_PLACES_H

#include "hive/server.h"

/* Until this request of a client ends, neither it nor its connection counts against the server's limits. The
 * caller must know that there are descriptors for it. The streams of all such requests must have the same
 * `poll_ms`. Thread: the server's loop. */
void request_exempt(struct hive_request *request);

#endif
