/* The launcher's end of the control socket. */
#ifndef DAEMON_SERVER_H
#define DAEMON_SERVER_H

#include "client/control.h"
#include "hive/server.h"

/* A request that was received. */
struct control_call {
    struct control_request request;
    /* The process that has sent the request, or zeroed if unknown. The request is not begun once it has
     * ended. */
    struct hive_process sender;
    /* The monotonic time after which the request is no longer begun. */
    int64_t expires_ms;
    /* The HTTP request, which must be answered exactly once. */
    struct hive_request *http;
    struct control_call *next;
};

struct control;

/* Starts the server on the Unix socket at `socket_path`. The server's thread only queues the requests; the
 * caller's thread takes and answers them. Returns 0, or a negative errno and a message. */
int control_start(const char *socket_path, struct control **control, struct hive_error *error);

/* Returns a file descriptor that is readable while requests are waiting. */
int control_descriptor(const struct control *control);

/* Removes all waiting requests from the queue and returns them as a list, the oldest first, or NULL if there
 * are none. The caller frees each one. */
struct control_call *control_take(struct control *control);

/* Rejects the waiting requests, stops the server, and frees `control`, which may be NULL. All requests that
 * were taken must have been answered. */
void control_destroy(struct control *control);

#endif
