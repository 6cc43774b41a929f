/* Stubs that leave HTTP/2 out of the server in libhive, so that programs link libhive.a with the libraries
 * that version 1.1.0 needed. The other functions are never called, because http2_start returns NULL. */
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
