/* Linearizable reads on a follower, for answers that are too long to be forwarded. The follower requests the
 * leader's index, and waits until it has applied that entry. All of it runs on the thread of the loop. */
#ifndef API_CATCH_UP_H
#define API_CATCH_UP_H

#include <stdint.h>

#include "hive/server.h"

enum catch_up_outcome {
    CATCH_UP_DONE,
    CATCH_UP_OLD_LEADER, /* the leader runs version 0.3.0, which reports no index */
    CATCH_UP_NO_INDEX,   /* the leader has not answered, or does not lead */
    CATCH_UP_BEHIND,     /* the entry was not applied in time */
};

struct catch_up_result {
    enum catch_up_outcome outcome;
    /* The leader's index, and the index applied here. With CATCH_UP_DONE, leader_index <= applied. */
    uint64_t leader_index, applied;
};

struct catch_up_query {
    /* A request that the client may make, and whose ETag is the leader's index. */
    const char *method, *target;
    int64_t timeout_ms;
    /* The callback that answers the client. It is not called if this queen is stopping, or if the leader
     * refuses the client's key, since the client has then been answered. */
    void (*done)(struct hive_request *request, const struct catch_up_result *result);
};

/* Requests the index of the leader at the address `leader`, waits until this queen has applied that entry,
 * and then calls `query->done`. Neither `leader` nor `query` is needed after the call. */
void catch_up(struct hive_request *request, const char *leader, const struct catch_up_query *query);

#endif
