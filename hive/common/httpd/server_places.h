/* Long requests that have a limit of their own, beside that of the server's connections. */
#ifndef INTERNAL_SERVER_PLACES_H
#define INTERNAL_SERVER_PLACES_H

#include "hive/server.h"

/* Exempts a client's request and its connection from the server's limits until the request ends. The caller
 * must know that there are enough file descriptors. The streams of all exempt requests must have the same
 * `poll_ms`. Thread: the server's loop. */
void request_exempt(struct hive_request *request);

#endif
