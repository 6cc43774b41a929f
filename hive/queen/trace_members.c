/* The members in the events of a queen. An election or a write is looked at later, when the cluster may have
 * other members, so the queen lists the voters of the time, and keeps the addresses of former members. */
#include <stdio.h>
#include <string.h>

#include "queen/trace.h"
#include "raft/configuration.h"
#include "reports/replication_events.h"

static size_t place_of(const struct trace *trace, raft_id id)
{
    size_t place = 0;
    while (place < trace->member_count && trace->members[place].id != id)
        place++;
    return place;
}

const char *trace_address_of(const struct trace *trace, raft_id id)
{
    size_t place = place_of(trace, id);
    return place < trace->member_count ? trace->members[place].address : "";
}

/* Moves the member to the end of the table, or adds it there. A full table drops its first member. */
static void remember(struct trace *trace, const struct raft_member *member)
{
    size_t place = place_of(trace, member->id);
    if (place == TRACE_MEMBERS)
        place = 0;
    else if (place == trace->member_count)
        trace->member_count++;
    struct trace_member *last = &trace->members[trace->member_count - 1];
    memmove(&trace->members[place], &trace->members[place + 1],
            (trace->member_count - 1 - place) * sizeof *last);
    last->id = member->id;
    snprintf(last->address, sizeof last->address, "%.*s", (int)sizeof last->address - 1, member->address);
}

void trace_members(struct trace *trace, const struct raft_configuration *configuration)
{
    for (size_t i = 0; i < configuration->count; i++)
        remember(trace, &configuration->members[i]);
    if (trace->role == RAFT_LEADER && trace->followed.index && !trace->is_followed_committed)
        trace_add_voters(trace, configuration, trace->followed.term, trace->followed.index);
}

void trace_add_voters(struct trace *trace, const struct raft_configuration *configuration, raft_term term,
                      raft_index index)
{
    struct trace_event event = {
        .kind = HIVE_EVENT_VOTERS, .term = term, .voters = (int)raft_configuration_voters(configuration)};
    EVENT_ENTRY_INDEX(&event) = index;
    for (size_t i = 0; i < configuration->count; i++) {
        const struct raft_member *member = &configuration->members[i];
        size_t used = strlen(event.addresses);
        if (member->kind != RAFT_MEMBER_VOTER)
            continue;
        if (used && used + 1 + strlen(member->address) >= sizeof event.addresses) {
            trace_add_event(trace, &event);
            used = 0;
        }
        snprintf(event.addresses + used, sizeof event.addresses - used, "%s%.*s", used ? "," : "",
                 (int)sizeof event.addresses - 2, member->address);
    }
    trace_add_event(trace, &event);
}
