/* Records and events are rings. A step of an entry is found by looking at all of them, which is fast enough
 * for people. */
#include "queen/trace.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "raft/configuration.h"
#include "reports/replication_events.h"

const char *const trace_step_names[TRACE_STEPS] = {"received",  "appended",  "sent",    "synced",
                                                   "confirmed", "committed", "applied", "answered"};

struct trace *trace_create(raft_id self)
{
    struct trace *trace = hive_malloc(sizeof *trace);
    memset(trace, 0, offsetof(struct trace, messages));
    trace->self = self;
    return trace;
}

void trace_add(struct trace *trace, int64_t time_us, enum trace_step step, raft_index from, raft_index to,
               raft_id peer)
{
    if (from <= to)
        trace->records[trace->count++ % TRACE_RECORDS] =
            (struct trace_record){.time_us = time_us, .from = from, .to = to, .peer = peer, .step = step};
}

/* Most messages and turns have no entries, so the clock is only read if there are some. */
static void add_now(struct trace *trace, enum trace_step step, raft_index from, raft_index to, raft_id peer)
{
    if (from <= to)
        trace_add(trace, hive_clock_monotonic_us(), step, from, to, peer);
}

static bool has_entry(const struct trace_record *record, raft_index index)
{
    return record->from <= index && index <= record->to;
}

/* True if an earlier record, from number `first` on, has the same step of the entry: it was sent again, or a
 * later confirmation includes it. */
static bool is_repeated(const struct trace *trace, uint64_t first, uint64_t number, raft_index index)
{
    const struct trace_record *record = &trace->records[number % TRACE_RECORDS];
    for (uint64_t i = first; i < number; i++) {
        const struct trace_record *earlier = &trace->records[i % TRACE_RECORDS];
        if (earlier->step == record->step && earlier->peer == record->peer && has_entry(earlier, index))
            return true;
    }
    return false;
}

void trace_visit(const struct trace *trace, raft_index index,
                 void (*visit)(const struct trace_record *record, void *context), void *context)
{
    uint64_t first = trace->count > TRACE_RECORDS ? trace->count - TRACE_RECORDS : 0, found = UINT64_MAX;
    for (uint64_t i = first; i < trace->count; i++) {
        const struct trace_record *record = &trace->records[i % TRACE_RECORDS];
        if (!has_entry(record, index))
            continue;
        if (found == UINT64_MAX)
            found = i;
        if (!is_repeated(trace, found, i, index))
            visit(record, context);
    }
}

/* ---- events ---- */

#define REPEATED_US INT64_C(10000000) /* pre-votes are repeated more often, also in slow mode */

static bool is_repetition(const struct trace_event *event, const struct trace_event *before)
{
    if (event->kind == HIVE_EVENT_PRE_VOTE && event->peer)
        return false; /* it had a leader again, and has lost it */
    if (event_is_in(event->kind, EVENTS_OF_REPLICATION | EVENTS_OF_VOTERS))
        return false; /* their callers limit these */
    return before->kind == event->kind && before->term == event->term && before->peer == event->peer &&
           before->from == event->from && before->voters == event->voters &&
           before->is_of_pre_vote == event->is_of_pre_vote &&
           (event->kind != HIVE_EVENT_REFUSED || before->reason_code == event->reason_code) &&
           event->time_us - before->last_us < REPEATED_US;
}

/* Returns true if one event grants a queen's pre-vote, and the other refuses it. */
static bool is_opposite_answer(const struct trace_event *event, const struct trace_event *before)
{
    return event->is_of_pre_vote && before->is_of_pre_vote && before->peer == event->peer &&
           before->term == event->term && before->kind != event->kind;
}

bool trace_add_event(struct trace *trace, const struct trace_event *event)
{
    struct trace_event added = *event;
    added.time_us = added.last_us = hive_clock_monotonic_us();
    uint64_t first = trace->event_count > TRACE_EVENTS ? trace->event_count - TRACE_EVENTS : 0;
    for (uint64_t i = trace->event_count; i-- > first;) {
        struct trace_event *before = &trace->events[i % TRACE_EVENTS];
        if (before->kind == HIVE_EVENT_FOLLOWS)
            break; /* a new search for a leader repeats nothing of the one before */
        if (is_opposite_answer(&added, before))
            break; /* the last answer that is recorded must be the one that holds */
        if (is_repetition(&added, before)) {
            before->last_us = added.time_us;
            return false;
        }
    }
    trace->events[trace->event_count++ % TRACE_EVENTS] = added;
    return true;
}

const struct trace_event *trace_next_event(const struct trace *trace, uint64_t after, uint64_t *number)
{
    uint64_t first = trace->event_count > TRACE_EVENTS ? trace->event_count - TRACE_EVENTS : 0;
    after = after < first ? first : after;
    if (after >= trace->event_count)
        return NULL;
    *number = after + 1;
    return &trace->events[after % TRACE_EVENTS];
}

void trace_export_event(const struct trace *trace, const struct trace_event *event, uint64_t number,
                        struct hive_event *item)
{
    *item = (struct hive_event){
        .number = number,
        .time_us = event->time_us,
        .kind = event->kind,
        .term = event->term,
        .from = event->from,
        .to = event->to,
        .voters = event->voters,
        .reason_code = (int)event->reason_code,
    };
    const char *peer =
        event->kind == HIVE_EVENT_VOTERS ? event->addresses : trace_address_of(trace, event->peer);
    snprintf(item->peer, sizeof item->peer, "%s", peer);
    snprintf(item->reason, sizeof item->reason, "%s", event->reason ? event->reason : "");
}

/* ---- messages ---- */

static enum hive_message_kind kind_of(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_REQUEST_VOTE:
        return message->request_vote.pre_vote ? HIVE_MESSAGE_PRE_VOTE : HIVE_MESSAGE_VOTE;
    case RAFT_REQUEST_VOTE_REPLY:
        return message->request_vote_reply.vote_granted ? HIVE_MESSAGE_YES : HIVE_MESSAGE_NO;
    case RAFT_APPEND_ENTRIES:
        return message->append_entries.entry_count > 0 ? HIVE_MESSAGE_ENTRIES : HIVE_MESSAGE_HEARTBEAT;
    case RAFT_APPEND_ENTRIES_REPLY:
        return message->append_entries_reply.success ? HIVE_MESSAGE_YES : HIVE_MESSAGE_NO;
    default:
        return HIVE_MESSAGE_OTHER;
    }
}

static void add_message(struct trace *trace, const struct raft_message *message)
{
    trace->messages[trace->message_count++ % HIVE_MOTION_MESSAGES] = (struct trace_message){
        .time_us = hive_clock_monotonic_us(), .to = message->to, .kind = kind_of(message)};
}

void trace_request(struct trace *trace, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type == RAFT_APPEND_ENTRIES && append->entry_count > 0) {
        add_now(trace, TRACE_SENT, append->prev_log_index + 1, append->prev_log_index + append->entry_count,
                message->to);
        trace_replication_request(trace, message);
    }
    add_message(trace, message);
}

/* A reply to a heartbeat confirms nothing new. */
static void add_confirmation(struct trace *trace, raft_id peer, raft_index match)
{
    size_t i = 0;
    while (i < HIVE_QUEENS - 1 && trace->confirmed[i].peer != 0 && trace->confirmed[i].peer != peer)
        i++;
    add_now(trace, TRACE_CONFIRMED, trace->confirmed[i].match + 1, match, peer);
    trace->confirmed[i].peer = peer;
    trace->confirmed[i].match = match;
}

void trace_reply(struct trace *trace, const struct raft *raft, const struct raft_message *reply)
{
    if (reply->type == RAFT_APPEND_ENTRIES_REPLY)
        trace_replication_reply(trace, raft, reply);
    if (reply->type == RAFT_APPEND_ENTRIES_REPLY && reply->append_entries_reply.success)
        add_confirmation(trace, reply->from, reply->append_entries_reply.match_index);
    if (reply->type == RAFT_REQUEST_VOTE_REPLY && reply->request_vote_reply.vote_granted &&
        !reply->request_vote_reply.pre_vote && raft_role(raft) == RAFT_CANDIDATE &&
        reply->term == raft_current_term(raft))
        trace_add_event(trace, &(struct trace_event){
                                   .kind = HIVE_EVENT_GOT_VOTE, .term = reply->term, .peer = reply->from});
}

static void add_ballot(struct trace *trace, const struct raft_message *reply, raft_term term)
{
    static const struct {
        const char *text;
        enum hive_reason code;
    } refusals[] = {
        [RAFT_NOT_REFUSED] = {"", HIVE_REASON_NONE},
        [RAFT_REFUSED_REMOVED] = {"it is no longer a member", HIVE_REASON_REMOVED},
        [RAFT_REFUSED_LEADER] = {"there is a leader", HIVE_REASON_HAS_LEADER},
        [RAFT_REFUSED_OLD_TERM] = {"its term is old", HIVE_REASON_OLD_TERM},
        [RAFT_REFUSED_VOTED] = {"it has voted already", HIVE_REASON_ALREADY_VOTED},
        [RAFT_REFUSED_OLDER_LOG] = {"its log is older", HIVE_REASON_OLDER_LOG},
    };
    const struct raft_request_vote_reply *ballot = &reply->request_vote_reply;
    if (ballot->pre_vote && ballot->refusal == RAFT_REFUSED_OLD_TERM)
        return; /* the election has begun meanwhile */
    trace_add_event(trace, &(struct trace_event){.kind = !ballot->vote_granted ? HIVE_EVENT_REFUSED
                                                         : ballot->pre_vote    ? HIVE_EVENT_WOULD_VOTE
                                                                               : HIVE_EVENT_VOTED,
                                                 .term = term,
                                                 .peer = reply->to,
                                                 .is_of_pre_vote = ballot->pre_vote,
                                                 .reason = refusals[ballot->refusal].text,
                                                 .reason_code = refusals[ballot->refusal].code});
}

void trace_answer(struct trace *trace, const struct raft_message *reply, raft_term term)
{
    add_message(trace, reply);
    if (reply->type == RAFT_REQUEST_VOTE_REPLY)
        add_ballot(trace, reply, term);
}

/* ---- the log, roles and leaders ---- */

void trace_write(struct trace *trace, const struct raft *raft, const struct raft_update *update)
{
    if (update->entry_count > 0)
        add_now(trace, TRACE_APPENDED, update->entries[0].index,
                update->entries[update->entry_count - 1].index, 0);
    if (update->truncate_from > 0)
        trace_add_event(trace, &(struct trace_event){.kind = HIVE_EVENT_DROPPED,
                                                     .term = update->truncated_term,
                                                     .from = update->truncate_from,
                                                     .to = update->truncate_to});
    trace_replication_write(trace, raft, update);
}

void trace_synced(struct trace *trace, const struct raft *raft, int64_t time_us)
{
    raft_index synced = raft_durable_index(raft);
    trace_add(trace, time_us, TRACE_SYNCED, trace->synced + 1, synced, 0);
    trace_replication_synced(trace, raft);
    trace->synced = synced;
}

void trace_role(struct trace *trace, const struct raft *raft, const struct raft_transition *change)
{
    static const enum hive_event_kind kinds[] = {
        [RAFT_FOLLOWER] = HIVE_EVENT_FOLLOWER,
        [RAFT_CANDIDATE] = HIVE_EVENT_CANDIDATE,
        [RAFT_LEADER] = HIVE_EVENT_LEADER,
    };
    enum raft_role before = trace->role;
    trace->role = change->role;
    memset(trace->peers, 0, sizeof trace->peers);
    if (change->role == RAFT_FOLLOWER && before == RAFT_FOLLOWER)
        return; /* only its term has changed */
    struct trace_event event = {
        .kind = change->pre_vote ? HIVE_EVENT_PRE_VOTE : kinds[change->role],
        .term = change->term + change->pre_vote,
        .reason = change->reason,
        .reason_code = change->reason_code,
    };
    if (change->role != RAFT_CANDIDATE) {
        trace_add_event(trace, &event);
        return;
    }
    const struct raft_configuration *configuration = raft_configuration(raft);
    event.voters = (int)raft_configuration_voters(configuration);
    event.peer = trace->leader != trace->self ? trace->leader : 0; /* which it has lost */
    trace->leader = 0;
    if (change->reason_code == HIVE_REASON_TRANSFER && trace->term + 1 == event.term && trace->last_leader)
        event.peer = trace->last_leader; /* a pre-vote may have come before the leader's message */
    if (change->reason_code == HIVE_REASON_TIMED_OUT_BY_USER)
        event.peer = 0; /* it has lost no leader; older programs would report a missing heartbeat */
    /* A leader that this queen has never known as a member may have joined lately. */
    bool was_member = trace_address_of(trace, event.peer)[0];
    EVENT_LEADER_IS_REMOVED(&event) = was_member && !raft_configuration_find(configuration, event.peer);
    if (trace_add_event(trace, &event))
        trace_add_voters(trace, configuration, event.term, 0);
}

static void add_leader(struct trace *trace, const struct raft *raft)
{
    raft_id leader = raft_leader(raft);
    if (leader == 0 || (leader == trace->leader && raft_current_term(raft) == trace->term))
        return;
    trace->leader = trace->last_leader = leader;
    trace->term = raft_current_term(raft);
    trace->leader_changes++;
    if (leader != trace->self)
        trace_add_event(
            trace, &(struct trace_event){.kind = HIVE_EVENT_FOLLOWS, .term = trace->term, .peer = leader});
}

/* Entries are applied in the step that commits them, and answered at the same time. */
void trace_progress(struct trace *trace, const struct raft *raft, raft_index applied)
{
    raft_index commit = raft_commit_index(raft);
    add_now(trace, TRACE_COMMITTED, trace->commit + 1, commit, 0);
    add_now(trace, TRACE_APPLIED, trace->applied + 1, applied, 0);
    if (raft_role(raft) == RAFT_LEADER)
        add_now(trace, TRACE_ANSWERED, trace->applied + 1, applied, 0);
    trace->commit = commit;
    trace->applied = applied;
    add_leader(trace, raft);
    trace_replication_commit(trace, raft);
}
