/* What the launcher does for requests on its control socket. The event loop's thread only. */
#ifndef OPERATIONS_H
#define OPERATIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "daemon/nodes.h"
#include "daemon/server.h"

struct operations {
    struct nodes *nodes;
    struct control *control;
    struct operation *first;        /* owned */
    struct experiment *experiments; /* owned */
};

/* Takes waiting requests, and the next step of each operation that can continue. This changes what is wanted
 * of the nodes, and the cluster file in memory. */
void operations_advance(struct operations *operations);

/* Answers the requests whose outcome is known. The cluster file must be written before, because clients may
 * read it next. Returns when to call again (monotonic; INT64_MAX: when something has happened). */
int64_t operations_answer(struct operations *operations, int64_t now_ms);

/* Answers all that are left. All nodes must be down. */
void operations_close(struct operations *operations);

#endif
