/* HTTP/1.0 and 1.1, with libmicrohttpd. Thread: the server's loop, except for the last function. */
#ifndef HTTPD_HTTP1_H
#define HTTPD_HTTP1_H

#include "httpd/connections.h"

/* NULL: see errno. */
struct http1 *http1_start(void);
/* Closes its connections, and frees it. */
void http1_stop(struct http1 *http1);

/* If this is readable, http1_run has something to do. */
int http1_descriptor(const struct http1 *http1);
void http1_run(struct hive_server *server);

/* Serves a connection from which nothing was read. */
void http1_take(struct connection *connection);

/* "Not Found" for 404. */
const char *http1_reason_phrase(unsigned status);

#endif
