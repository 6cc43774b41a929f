/* Rejects malformed requests, and requests of foreign web pages, by their request line and headers. */
#ifndef HTTPD_REQUEST_HEAD_H
#define HTTPD_REQUEST_HEAD_H

#include <stdbool.h>

struct hive_request;
struct hive_server;

/* The message for hive_request_target_is_too_long, with HIVE_TARGET_BYTES and HIVE_PARAMETERS. */
#define REQUEST_HEAD_TOO_LONG "the path and query are too long: the limit is %d bytes and %d parameters"

/* Returns false if the request was rejected, and answered. Its connection must be closed, because it is
 * uncertain where the request ends. */
bool request_head_check(struct hive_request *request, const char *version);

/* The same for the fields behind a chunked body, which take the same memory as the headers. */
bool request_head_check_trailers(struct hive_request *request);

/* Sets the names that the Host header may have, besides those of this machine. `names` ends
 * with NULL, and may be NULL. */
void request_head_configure(struct hive_server *server, const char *const *names);

#endif
