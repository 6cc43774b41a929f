/* Serves HTTP/1.0 and 1.1 with libmicrohttpd. Thread: the server's loop, except for http1_reason_phrase. */
#ifndef HTTPD_HTTP1_H
#define HTTPD_HTTP1_H

#include "httpd/connections.h"

/* Starts a daemon of libmicrohttpd that has no thread and no listening socket. Returns NULL and sets errno if
 * that fails. */
struct http1 *http1_start(void);
/* Stops the daemon, closes its connections, and frees `http1`. */
void http1_stop(struct http1 *http1);

/* Returns a file descriptor that is readable whenever http1_run has something to do. */
int http1_descriptor(const struct http1 *http1);
/* Lets libmicrohttpd handle the connections that are ready, and schedules another run if work is left. */
void http1_run(struct hive_server *server);

/* Hands a new connection to libmicrohttpd. No bytes may have been read from the connection yet. */
void http1_take(struct connection *connection);

/* Returns the reason phrase of an HTTP status, such as "Not Found" for 404. */
const char *http1_reason_phrase(unsigned status);

#endif
