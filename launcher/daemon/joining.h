/* For systems whose members do not join by themselves. A member without data is admitted as a learner before
 * it is started, and promoted once it has caught up. The event loop's thread only. */
#ifndef DAEMON_JOINING_H
#define DAEMON_JOINING_H

#include "daemon/nodes.h"

/* For a node that is to be started. False: it is not admitted yet; call again at `*due_ms`, which is lowered,
 * or after an answer. */
bool joining_may_start(struct nodes *nodes, size_t i, int64_t now_ms, int64_t *due_ms);

/* Promotes the node if it is a learner. The polls of its health set the pace. */
void joining_promote(struct nodes *nodes, size_t i, int64_t now_ms);

/* The node has ended by itself. True: it was joining, and gets another attempt. The member that has
 * admitted it may have failed meanwhile. */
bool joining_retries(struct nodes *nodes, size_t i);

/* False: the relay must refuse this connection. A joining member takes the list of members from the first
 * that answers, however old it is, and waits long for each that does not. */
bool joining_may_connect(struct nodes *nodes, size_t from, size_t to);

/* Abandons the admission, and the request that is under way. */
void joining_finish(struct node *node);

#endif
