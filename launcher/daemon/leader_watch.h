/* Reports each new leader of a cluster that is ready. Part of the launcher's event loop. */
#ifndef DAEMON_LEADER_WATCH_H
#define DAEMON_LEADER_WATCH_H

#include "client/survey.h"
#include "daemon/nodes.h"

/* Starts zeroed. */
struct leader_watch {
    struct survey survey;
    /* The leader that was reported last. */
    char leader[HIVE_ADDRESS_BYTES];
    uint64_t term;
    /* Monotonic: when the last survey began, and since when that queen no longer leads (0: it does). */
    int64_t asked_ms, lost_ms;
};

/* Returns when to call again. */
int64_t leader_watch_turn(struct leader_watch *watch, const struct nodes *nodes, int64_t now_ms);

/* Call before nodes_close. */
void leader_watch_finish(struct leader_watch *watch);

#endif
