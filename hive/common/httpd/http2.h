/* HTTP/2, with libnghttp2, for clients that begin with its preface. Thread: the server's loop. */
#ifndef HTTPD_HTTP2_H
#define HTTPD_HTTP2_H

#include "httpd/connections.h"

/* NULL: the server has to do without it. Its handle counts in `open_handles` while it is being closed. */
struct http2 *http2_start(struct hive_server *server);

/* Waits for the first bytes of a new connection. Unless they are the preface, it goes to http1_take. */
void http2_take(struct connection *connection);

void http2_run(struct http2 *http2);

/* Sends GOAWAY, which names the last request that may be carried out. Clients then close their connections,
 * which the server counts in `http2_sessions`. */
void http2_end(struct http2 *http2);
/* Closes all that are left, and frees it. */
void http2_stop(struct http2 *http2);

#endif
