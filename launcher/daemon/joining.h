/* Joins members to a cluster, for systems whose members do not join by themselves. A member without data is
 * admitted as a learner before it is started, and is promoted once it has caught up. Only the event loop's
 * thread may call these functions. */
#ifndef DAEMON_JOINING_H
#define DAEMON_JOINING_H

#include "daemon/nodes.h"

/* Returns true if node `i` may be started, because it has been admitted or needs no admission. Otherwise,
 * requests its admission and returns false. Call again after the answer, or at `*due_ms`, which this function
 * may lower. */
bool joining_may_start(struct nodes *nodes, size_t i, int64_t now_ms, int64_t *due_ms);

/* Requests that node `i` be promoted to a voter, if it is a learner and answers. The polls of the node's
 * health cause the retries. */
void joining_promote(struct nodes *nodes, size_t i, int64_t now_ms);

/* Returns true if node `i`, whose process has ended by itself, was joining and is to be started again. The
 * number of attempts is limited. Another attempt can succeed, because the member that admitted the node may
 * have failed meanwhile. */
bool joining_retries(struct nodes *nodes, size_t i);

/* Returns true if the relay may pass on a connection from member `from` to member `to`. A joining member must
 * connect first to the member that has admitted it, and only to members that it can reach. It takes the list
 * of members from the first one that answers, however old that list is, and waits long for each one that does
 * not. */
bool joining_may_connect(struct nodes *nodes, size_t from, size_t to);

/* Discards the node's admission, and cancels its pending request to be admitted or promoted. */
void joining_finish(struct node *node);

#endif
