/* The follower's own log decides whether a copy was needed, and not what the leader knows of that log. */
#include "sim/entry_traffic.h"

#include <sys/param.h>

/* An entry without data takes space in a message, too. */
#define ENTRY_HEADER_BYTES 16

void entry_traffic_add(struct entry_traffic *traffic, const struct raft_append_entries *append,
                       const struct raft *follower)
{
    for (size_t i = 0; i < append->entry_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        const struct raft_entry *held = raft_entry_at(follower, entry->index);
        if (entry->index <= traffic->last && held && held->term == entry->term)
            traffic->needless_bytes += ENTRY_HEADER_BYTES + entry->bytes;
        else
            traffic->needed_bytes += ENTRY_HEADER_BYTES + entry->bytes;
        traffic->last = MAX(traffic->last, entry->index);
    }
}
