/* Serves HTTP/2 with libnghttp2, to clients that begin with its preface. Thread: the server's loop. */
#ifndef HTTPD_HTTP2_H
#define HTTPD_HTTP2_H

#include "httpd/connections.h"

/* Creates the server's state for HTTP/2. Returns NULL if no epoll set can be created; the server then has to
 * do without HTTP/2. */
struct http2 *http2_start(struct hive_server *server);

/* Takes a new connection and waits for its first bytes. If they are the preface of HTTP/2, the connection is
 * served here; otherwise it is passed to http1_take. */
void http2_take(struct connection *connection);

/* Gives the queued sessions one step each, in turn, until none is left or the time of a turn is used up. */
void http2_run(struct http2 *http2);

/* Begins a graceful shutdown: sends each client a GOAWAY, which names the last request that may be carried
 * out. Clients then close their connections, which the server counts in `http2_sessions`. */
void http2_end(struct http2 *http2);
/* Closes all remaining sessions and frees `http2`. Its libuv handle counts in the server's `open_handles`
 * until the loop has closed it. */
void http2_stop(struct http2 *http2);

#endif
