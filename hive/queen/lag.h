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
    /* The index that it has to reach, and since when. */
    raft_index goal;
    int64_t since_ms;
    /* It has missed a time limit, and has not met one since. */
    bool is_behind;
};

/* Zeroed at first. */
struct lag {
    struct lag_follower followers[HIVE_QUEENS];
    size_t count;
};

struct lag_sample {
    int64_t now_ms, limit_ms;
    raft_index commit;
    /* None if this queen does not lead. */
    struct raft_peer_status peers[HIVE_QUEENS];
    size_t peer_count;
};

/* Call this several times within the limit. */
void lag_update(struct lag *lag, const struct lag_sample *sample);

bool lag_is_behind(const struct lag *lag, raft_id id);

#endif
