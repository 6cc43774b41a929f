/* The follower's own log decides whether a copy was needed, and not what the leader knows of that log. */
#include "sim/entry_traffic.h"

/* An entry without data takes space in a message, too. */
#define ENTRY_HEADER_BYTES 16

void entry_traffic_add(struct entry_traffic *traffic, const struct raft_append_entries *append,
                       const struct raft *follower, bool is_link_intact)
{
    for (size_t i = 0; i < append->entry_count; i++) {
        const struct raft_entry *entry = &append->entries[i];
        const struct raft_entry *held = raft_entry_at(follower, entry->index);
        raft_index *slot = &traffic->sent[entry->index % ENTRY_TRAFFIC_SLOTS];
        if (is_link_intact && *slot == entry->index && held && held->term == entry->term)
            traffic->needless_bytes += ENTRY_HEADER_BYTES + entry->bytes;
        else
            traffic->needed_bytes += ENTRY_HEADER_BYTES + entry->bytes;
        *slot = entry->index;
    }
}
