/* Finds followers that answer their leader, but do not keep up with it. A number of entries says nothing
 * without the rate of writes, so each follower gets a time limit to reach the leader's commit index, and then
 * the next one. Reads no clock. */
#ifndef QUEEN_LAG_H
#define QUEEN_LAG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/limits.h"
#include "raft/raft.h"

struct lag_follower {
    raft_id id;
    /* The index that the follower has to reach, and the time at which that goal was set. */
    raft_index goal;
    int64_t since_ms;
    /* True if the follower has missed a time limit, and has not met one since. */
    bool is_behind;
};

/* The records of all followers. It must be zeroed at first. */
struct lag {
    struct lag_follower followers[HIVE_QUEENS];
    size_t count;
};

struct lag_sample {
    int64_t now_ms, limit_ms;
    raft_index commit;
    /* The status of each follower. There are none if this queen does not lead. */
    struct raft_peer_status peers[HIVE_QUEENS];
    size_t peer_count;
};

/* Updates from a new sample which followers are behind. It must be called several times within the time
 * limit. */
void lag_update(struct lag *lag, const struct lag_sample *sample);

bool lag_is_behind(const struct lag *lag, raft_id id);

#endif
