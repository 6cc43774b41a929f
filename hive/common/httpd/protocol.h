/* The interface between the server and a version of HTTP. A protocol reads requests and writes answers. All
 * that happens in between is in request.c, which the protocol calls. Thread: the server's loop. */
#ifndef HTTPD_PROTOCOL_H
#define HTTPD_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>

struct connection;
struct hive_request;

struct protocol {
    /* The connections are streams that share a socket. The end of one request does not depend on another. */
    bool is_shared;

    /* These check the head or the trailers of a request. To reject the request, they answer it and return
     * false; see request_head.h. */
    bool (*check_head)(struct hive_request *request);
    bool (*check_trailers)(struct hive_request *request);
    /* Returns the value of the request's header `name`, or NULL. */
    const char *(*header)(const struct hive_request *request, const char *name);
    /* Begins to send the answer. Returns false if the connection must be closed. */
    bool (*send)(struct hive_request *request);

    /* These pause and continue the work on a connection. They are called before its state changes; see
     * connections.h. After `resume`, the protocol calls request_continue, or stream_read if it is sending. */
    void (*suspend)(struct connection *connection);
    void (*resume)(struct connection *connection);
    /* Begins to close a connection. This function must not end the request before it returns. */
    void (*close)(struct connection *connection);
    /* Serves a connection whose stream has new data, and so takes it out of CONNECTION_WOKEN. */
    void (*serve_woken)(struct connection *connection);
    /* Returns the bytes that a connection has transferred in both directions, or UINT64_MAX if unknown. */
    uint64_t (*moved_bytes)(const struct connection *connection);
};

#endif
