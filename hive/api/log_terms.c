/* Lists the terms of the log for /healthz. They are found by bisection, since /healthz is polled often. */
#include "api/log_terms.h"

#include <inttypes.h>
#include <stdio.h>

#include "reports/health.h"

/* Returns the index of the first log entry from `low` on that has the same term as `entry`. The bisection
 * works because the terms of a log never decrease. */
static raft_index first_of_term(const struct queen *queen, raft_index low, const struct raft_entry *entry)
{
    for (raft_index high = entry->index; low < high;) {
        raft_index middle = low + (high - low) / 2;
        if (queen_entry(queen, middle)->term == entry->term)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

void log_terms_append(struct hive_buffer *json, const struct queen *queen, const struct queen_status *status)
{
    char terms[HEALTH_TERMS_BYTES];
    size_t used = 0;
    const struct raft_entry *entry = queen_entry(queen, status->last);
    while (entry) {
        raft_index first = first_of_term(queen, status->first, entry);
        size_t bytes = (size_t)snprintf(terms + used, sizeof terms - used, "%s%" PRIu64 ":%" PRIu64,
                                        used ? " " : "", entry->term, first);
        if (used + bytes >= sizeof terms)
            break;
        used += bytes;
        entry = queen_entry(queen, first - 1);
    }
    hive_buffer_append_text(json, ",\"terms\":");
    hive_json_append_string(json, terms, used);
}
