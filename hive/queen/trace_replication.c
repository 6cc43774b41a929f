/* The events that show replication. There are too many entries to report them all, so a queen reports the
 * steps of only one, the followed entry, which it recognizes by its key. A leader also reports how a peer
 * catches up. It does so only a few times in its term, so that a flapping link cannot displace the events of
 * elections, and whenever the peer lacks the followed entry. */
#include <string.h>

#include "queen/trace.h"
#include "raft/configuration.h"
#include "reports/load.h"
#include "reports/replication_events.h"
#include "state/command.h"

#define FOLLOWED_BYTES 128 /* larger commands are not searched for the key */
#define CATCH_UPS      10

/* Adds an event of this kind about the followed entry to the trace. `event` has the remaining fields. */
static void add_step(struct trace *trace, enum hive_event_kind kind, raft_id peer, struct trace_event event)
{
    event.kind = kind;
    event.peer = peer == trace->self && kind != HIVE_EVENT_STORED ? 0 : peer;
    event.term = trace->followed.term;
    EVENT_ENTRY_INDEX(&event) = trace->followed.index;
    trace_add_event(trace, &event);
}

/* Returns the trace's record of the peer with this id, and assigns one if the peer has none. If more peers
 * have come and gone in one term than there are records, the later ones share the last record. */
static struct trace_peer *peer_of(struct trace *trace, raft_id id)
{
    struct trace_peer *peer = trace->peers;
    while (peer < &trace->peers[HIVE_QUEENS - 1] && peer->id != 0 && peer->id != id)
        peer++;
    peer->id = id;
    return peer;
}

/* Returns the number that the log entry puts into the followed key, or 0 if the entry does something else. */
static uint64_t followed_value(const struct raft_entry *entry)
{
    static const char key[] = LOAD_FOLLOWED_KEY;
    struct fsm_command command;
    char value[FOLLOWED_BYTES] = "";
    if (entry->type != RAFT_ENTRY_COMMAND || entry->bytes >= FOLLOWED_BYTES ||
        !memmem(entry->data, entry->bytes, key, strlen(key)) ||
        fsm_command_decode(entry->data, entry->bytes, &command, NULL))
        return 0;
    if (command.type != FSM_KV_PUT || command.key.size != strlen(key) || !command.value.size ||
        memcmp(command.key.data, key, strlen(key)) != 0)
        return 0;
    memcpy(value, command.value.data, command.value.size);
    uint64_t number = strtoull(value, NULL, 10);
    return number <= INT32_MAX ? number : 0;
}

void trace_replication_write(struct trace *trace, const struct raft *raft, const struct raft_update *update)
{
    bool is_truncated = update->truncate_from > 0 && update->truncate_from <= trace->followed.index;
    if (is_truncated || (update->install && !update->install_keeps_log))
        trace->followed.index = 0;
    for (size_t i = 0; i < update->entry_count; i++) {
        const struct raft_entry *entry = &update->entries[i];
        uint64_t value = followed_value(entry);
        if (!value)
            continue;
        trace->followed = (struct raft_position){.index = entry->index, .term = entry->term};
        trace->is_followed_committed = false;
        for (size_t k = 0; k < HIVE_QUEENS; k++)
            trace->peers[k].is_sent = false;
        struct trace_event event = {.voters = (int)raft_configuration_voters(raft_configuration(raft))};
        EVENT_VALUE(&event) = value;
        add_step(trace, HIVE_EVENT_APPENDED, raft_leader(raft), event);
        /* A leader can lose its majority in the very step in which it appends the entry. */
        if (raft_leader(raft) == trace->self || !raft_leader(raft))
            trace_add_voters(trace, raft_configuration(raft), entry->term, entry->index);
    }
}

/* Reports that the leader has stored the followed entry, once the entry is durable in its own log. A leader
 * sends the entry while it still writes its own copy, so followers can be faster. */
void trace_replication_synced(struct trace *trace, const struct raft *raft)
{
    raft_index followed = trace->followed.index;
    if (raft_role(raft) != RAFT_LEADER || followed <= trace->synced || followed > raft_durable_index(raft))
        return;
    bool is_voter = raft_membership_status(raft) == RAFT_STATUS_VOTER;
    add_step(trace, HIVE_EVENT_STORED, trace->self, (struct trace_event){.voters = is_voter});
}

void trace_replication_request(struct trace *trace, const struct raft_message *request)
{
    const struct raft_append_entries *append = &request->append_entries;
    struct trace_peer *peer = peer_of(trace, request->to);
    raft_index next = append->prev_log_index + 1, followed = trace->followed.index;
    if (peer->has_rejected) {
        struct trace_event event = {.kind = HIVE_EVENT_MISMATCH, .term = request->term, .peer = peer->id};
        EVENT_NEXT_INDEX(&event) = next;
        trace_add_event(trace, &event);
    }
    peer->has_rejected = false;
    if (!peer->is_sent && next <= followed && followed < next + append->entry_count) {
        peer->is_sent = true;
        add_step(trace, HIVE_EVENT_SENT, peer->id, (struct trace_event){0});
    }
}

void trace_replication_commit(struct trace *trace, const struct raft *raft)
{
    if (!trace->followed.index || trace->is_followed_committed ||
        raft_commit_index(raft) < trace->followed.index)
        return;
    trace->is_followed_committed = true;
    add_step(trace, HIVE_EVENT_COMMITTED, raft_leader(raft), (struct trace_event){0});
}

/* Returns the leader's status of the peer with this id. The result's id is 0 if that peer is no member. */
static struct raft_peer_status status_of(const struct raft *raft, raft_id id)
{
    struct raft_peer_status peers[HIVE_QUEENS];
    size_t count = raft_peers(raft, peers, HIVE_QUEENS);
    for (size_t i = 0; i < count && i < HIVE_QUEENS; i++)
        if (peers[i].id == id)
            return peers[i];
    return (struct raft_peer_status){0};
}

/* Adds the events that a follower's reply to AppendEntries shows: the follower is behind, has stored the
 * followed entry, or has caught up. It must be called before the Raft core processes the reply. */
void trace_replication_reply(struct trace *trace, const struct raft *raft, const struct raft_message *reply)
{
    const struct raft_append_entries_reply *result = &reply->append_entries_reply;
    struct raft_peer_status status = status_of(raft, reply->from);
    if (raft_role(raft) != RAFT_LEADER || reply->term != raft_current_term(raft) || !status.id)
        return;
    trace_replication_commit(trace, raft); /* an earlier reply of this turn may have made the majority */

    struct trace_peer *peer = peer_of(trace, reply->from);
    raft_index match = result->success ? result->match_index : 0, followed = trace->followed.index;
    bool is_behind = !result->success || (status.is_silent && match < raft_last_index(raft));
    bool lacks_followed = status.match < followed;
    if (is_behind && !peer->goal && (peer->catch_ups < CATCH_UPS || lacks_followed)) {
        peer->goal = raft_last_index(raft);
        peer->catch_ups++;
        peer->is_sent = false;
        struct trace_event event = {.kind = HIVE_EVENT_BEHIND, .term = reply->term, .peer = peer->id};
        EVENT_NEXT_INDEX(&event) = status.next;
        EVENT_MATCH_INDEX(&event) = status.match;
        trace_add_event(trace, &event);
    }
    peer->has_rejected |= peer->goal && !result->success;
    if (lacks_followed && match >= followed)
        add_step(trace, HIVE_EVENT_STORED, peer->id,
                 (struct trace_event){.voters = status.kind == RAFT_MEMBER_VOTER});
    if (peer->goal && match >= peer->goal) {
        peer->goal = 0;
        peer->has_rejected = false;
        struct trace_event event = {.kind = HIVE_EVENT_CAUGHT_UP, .term = reply->term, .peer = peer->id};
        EVENT_MATCH_INDEX(&event) = match;
        trace_add_event(trace, &event);
    }
}
