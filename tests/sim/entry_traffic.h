/* The bytes of entries that a leader sends on one link. Progress can hide a flood, so the checks under
 * lasting faults also limit how much of that traffic the follower did not need. */
#ifndef SIM_ENTRY_TRAFFIC_H
#define SIM_ENTRY_TRAFFIC_H

#include "raft/raft.h"

struct entry_traffic {
    /* The highest index that was sent. */
    raft_index last;
    /* An entry is needless if it is sent again although the follower has it. All others are needed. */
    uint64_t needed_bytes, needless_bytes;
};

/* Counts the entries of a message that is being sent to `follower`. */
void entry_traffic_add(struct entry_traffic *traffic, const struct raft_append_entries *append,
                       const struct raft *follower);

#endif
