/* The bytes of entries that a leader sends on one link. Progress can hide a flood, so the checks under
 * lasting faults also limit how much of that traffic the follower did not need. */
#ifndef SIM_ENTRY_TRAFFIC_H
#define SIM_ENTRY_TRAFFIC_H

#include "raft/raft.h"

#define ENTRY_TRAFFIC_SLOTS 512

struct entry_traffic {
    /* The recent indexes that were sent, each in the slot of its remainder. */
    raft_index sent[ENTRY_TRAFFIC_SLOTS];
    /* An entry is needless if it is sent again although the follower has it. All others are needed. */
    uint64_t needed_bytes, needless_bytes;
};

/* Counts the entries of a message that is being sent to `follower`. On a link that has just lost a packet,
 * all of them count as needed. */
void entry_traffic_add(struct entry_traffic *traffic, const struct raft_append_entries *append,
                       const struct raft *follower, bool is_link_intact);

#endif
