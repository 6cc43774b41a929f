/* Reports each new leader of a cluster that is ready. Part of the launcher's event loop. */
#ifndef DAEMON_LEADER_WATCH_H
#define DAEMON_LEADER_WATCH_H

#include "client/survey.h"
#include "daemon/nodes.h"

/* The state of the watch. It starts zeroed. */
struct leader_watch {
    struct survey survey;
    /* The leader that was reported last. */
    char leader[HIVE_ADDRESS_BYTES];
    uint64_t term;
    /* When the last survey began, and since when that queen no longer leads (0 while it does). Both are
     * monotonic. */
    int64_t asked_ms, lost_ms;
};

/* Polls the queens when that is due, and reports a new leader. Returns the time at which to call again. */
int64_t leader_watch_turn(struct leader_watch *watch, const struct nodes *nodes, int64_t now_ms);

/* Cancels the pending requests and frees what the watch owns. Call this before nodes_close. */
void leader_watch_finish(struct leader_watch *watch);

#endif
