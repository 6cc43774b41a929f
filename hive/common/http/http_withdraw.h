/* What a queen needs of the HTTP client to forward requests to a leader that can be replaced. */
#ifndef CLIENT_HTTP_WITHDRAW_H
#define CLIENT_HTTP_WITHDRAW_H

#include "hive/http_client.h"

/* Gives up the pending requests to all servers but `successor` (HOST:PORT). Requests without a connection
 * fail at once, and the others once they receive nothing for `idle_ms`. They fail with the text `failure`,
 * which must be static. Call this only for a client on an event loop, and not from its callbacks. */
void http_client_withdraw(struct hive_http_client *client, const char *successor, int64_t idle_ms,
                          const char *failure);

/* Returns the number of requests that wait for their connection, without those that an injected fault
 * delays. */
int http_client_count_unsent(const struct hive_http_client *client);

#endif
