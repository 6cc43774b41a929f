/* What differs between the versions of HTTP. A protocol reads requests and writes answers. All that happens
 * in between is in request.c, which it calls. Thread: the server's loop. */
#ifndef HTTPD_PROTOCOL_H
#define HTTPD_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct hive_request;

struct protocol {
    /* Its connections are streams that share a socket. The end of one request does not depend on another. */
    bool is_shared;

    /* Both answer the request and return false if they reject it; see request_head.h. */
    bool (*check_head)(struct hive_request *request);
    bool (*check_trailers)(struct hive_request *request);
    /* The value of a header, or NULL. */
    const char *(*header)(const struct hive_request *request, const char *name);
    /* Begins to send the answer. False: the connection must be closed. */
    bool (*send)(struct hive_request *request);

    /* These are called before the state of the connection changes; see connections.h. After `resume`, the
     * protocol calls request_continue, or stream_read if it is sending. */
    void (*suspend)(struct connection *connection);
    void (*resume)(struct connection *connection);
    /* It must not end the request before it returns. */
    void (*close)(struct connection *connection);
    /* Takes a connection out of CONNECTION_WOKEN. */
    void (*serve_woken)(struct connection *connection);
    /* Bytes that it has transferred in both directions; UINT64_MAX: unknown. */
    uint64_t (*moved_bytes)(const struct connection *connection);
};

#endif
