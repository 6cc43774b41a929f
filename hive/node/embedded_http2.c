/* Only in libhive: a server without HTTP/2, so that programs link libhive.a with the libraries that version
 * 1.1.0 needed. The other functions are not called after the first has returned NULL. */
#include <stdlib.h>

#include "httpd/http2.h"

struct http2 *http2_start(struct hive_server *server)
{
    (void)server;
    return NULL;
}

void http2_take(struct connection *connection)
{
    (void)connection;
    abort();
}

void http2_run(struct http2 *http2)
{
    (void)http2;
    abort();
}

void http2_end(struct http2 *http2)
{
    http2_run(http2);
}

void http2_stop(struct http2 *http2)
{
    http2_run(http2);
}
