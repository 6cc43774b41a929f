/* Linearizable reads on a follower: it requests the leader's index, and waits until it has applied that
 * entry. For answers that are too long to be forwarded. On the thread of the loop. */
#ifndef API_CATCH_UP_H
#define API_CATCH_UP_H

#include <stdint.h>

#include "hive/server.h"

enum catch_up_outcome {
    CATCH_UP_DONE,
    CATCH_UP_OLD_LEADER, /* it runs version 0.3.0, which reports no index */
    CATCH_UP_NO_INDEX,   /* the leader has not answered, or does not lead */
    CATCH_UP_BEHIND,     /* the entry was not applied in time */
};

struct catch_up_result {
    enum catch_up_outcome outcome;
    /* With CATCH_UP_DONE: leader_index <= applied. */
    uint64_t leader_index, applied;
};

struct catch_up_query {
    /* A request that the client may make, and whose ETag is the leader's index. */
    const char *method, *target;
    int64_t timeout_ms;
    /* Answers the client. Not called if this queen is stopping, or if the leader refuses the client's key:
     * then the client has its answer. */
    void (*done)(struct hive_request *request, const struct catch_up_result *result);
};

/* `leader` is its address. Neither that nor `query` is needed after the call. */
void catch_up(struct hive_request *request, const char *leader, const struct catch_up_query *query);

#endif
