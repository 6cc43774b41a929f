/* The launcher's end of the control socket. */
#ifndef DAEMON_SERVER_H
#define DAEMON_SERVER_H

#include "client/control.h"
#include "hive/server.h"

/* A request that was received. */
struct control_call {
    struct control_request request;
    /* It is not begun once this process has ended. Zeroed: not known. */
    struct hive_process sender;
    /* Nor after this time (monotonic). */
    int64_t expires_ms;
    /* To be answered exactly once. */
    struct hive_request *http;
    struct control_call *next;
};

struct control;

/* Its thread only queues the requests; the caller's thread takes and answers them. */
int control_start(const char *socket_path, struct control **control, struct hive_error *error);

/* Readable while requests wait. */
int control_descriptor(const struct control *control);

/* All requests that wait, oldest first; the caller frees each. NULL: none. */
struct control_call *control_take(struct control *control);

/* All requests that were taken must have been answered. */
void control_destroy(struct control *control);

#endif
