/* What this queen has recently done: the steps of log entries, for `hive trace`, and the events of elections,
 * for hivetop and `launcher why`. Entries are handled in groups, so a step is recorded once for a range of
 * indexes. There are many steps and few events, so each kind has a ring buffer of its own. Everything runs on
 * the thread of the loop. */
#ifndef QUEEN_TRACE_H
#define QUEEN_TRACE_H

#include <stdint.h>

#include "hive/api.h"
#include "hive/events.h"
#include "raft/raft.h"

/* In the order in which an entry reaches them. */
enum trace_step {
    TRACE_RECEIVED, /* only on the leader: the request arrived */
    TRACE_APPENDED,
    TRACE_SENT, /* to a peer */
    TRACE_SYNCED,
    TRACE_CONFIRMED, /* by a peer: it has synced the entry */
    TRACE_COMMITTED,
    TRACE_APPLIED,
    TRACE_ANSWERED,
    TRACE_STEPS,
};
extern const char *const trace_step_names[TRACE_STEPS];

/* The last steps; older ones are overwritten. */
#define TRACE_RECORDS 4096

struct trace_record {
    /* Microseconds of CLOCK_MONOTONIC. */
    int64_t time_us;
    raft_index from, to;
    /* SENT, CONFIRMED; else 0. */
    raft_id peer;
    enum trace_step step;
};

/* Enough for some dozen elections. */
#define TRACE_EVENTS 512

/* See hive/events.h for the fields. */
struct trace_event {
    enum hive_event_kind kind;
    int64_t time_us;
    /* When it last occurred. */
    int64_t last_us;
    raft_term term;
    raft_index from, to;
    /* 0: none. */
    raft_id peer;
    int voters;
    /* A refusal answers a pre-vote, so the refusal of the vote itself is no repetition. Not exported. */
    bool is_of_pre_vote;
    /* Static; NULL: none. */
    const char *reason;
    enum hive_reason reason_code;
    /* Of HIVE_EVENT_VOTERS: addresses, with commas between them. */
    char addresses[HIVE_EVENT_NODES_BYTES];
};

/* A present or former member. Events outlast memberships, and must still name their peers. */
struct trace_member {
    raft_id id;
    char address[HIVE_EVENT_NODES_BYTES];
};

/* All present members, and at least as many former ones. */
#define TRACE_MEMBERS (2 * HIVE_QUEENS)

/* A message to another queen. */
struct trace_message {
    int64_t time_us;
    raft_id to;
    enum hive_message_kind kind;
};

/* What a leader has reported of a peer in its term. */
struct trace_peer {
    raft_id id;
    /* The followed entry was sent to it. */
    bool is_sent;
    /* While it catches up: the match index at which it is done. Otherwise 0. */
    raft_index goal;
    bool has_rejected;
    int catch_ups;
};

struct trace {
    /* How many were ever recorded. So the last event has this number, and the first one has number 1. */
    uint64_t message_count, count, event_count;

    raft_id self;
    /* What was recorded already. */
    raft_index synced, commit, applied;
    enum raft_role role;
    /* 0: none since the last election began. */
    raft_id leader;
    /* The last leader that was known, and its term. */
    raft_id last_leader;
    raft_term term;
    uint64_t leader_changes;
    struct {
        raft_id peer;
        raft_index match;
    } confirmed[HIVE_QUEENS];
    /* The newest put of LOAD_FOLLOWED_KEY in the log; index 0: none. */
    struct raft_position followed;
    bool is_followed_committed;
    struct trace_peer peers[HIVE_QUEENS];
    /* In the order in which they were last seen in a configuration. */
    struct trace_member members[TRACE_MEMBERS];
    size_t member_count;

    /* The rings. trace_create does not clear them. */
    struct trace_message messages[HIVE_MOTION_MESSAGES];
    struct trace_record records[TRACE_RECORDS];
    struct trace_event events[TRACE_EVENTS];
};

/* Empty; of the queen `self`. Must be freed with free(). */
struct trace *trace_create(raft_id self);

/* Records a step of the entries `from` to `to`. Does nothing if there are none. */
void trace_add(struct trace *trace, int64_t time_us, enum trace_step step, raft_index from, raft_index to,
               raft_id peer);

/* Visits the first record of each step and peer that has the entry, oldest first. */
void trace_visit(const struct trace *trace, raft_index index,
                 void (*visit)(const struct trace_record *record, void *context), void *context);

/* Records an event, now. One that is repeated every few seconds, such as the pre-votes of a queen that is cut
 * off, is recorded once. Returns false for such a repetition. */
bool trace_add_event(struct trace *trace, const struct trace_event *event);

/* The first event with a number above `after`, whose number is then stored in `*number`. NULL: there is
 * none. */
const struct trace_event *trace_next_event(const struct trace *trace, uint64_t after, uint64_t *number);

/* Fills in `item` as GET /events reports the event with this number. */
void trace_export_event(const struct trace *trace, const struct trace_event *event, uint64_t number,
                        struct hive_event *item);

/* Record what the queen does: it sends a request; has received a reply; answers a request of that term;
 * writes to its log; has synced it; changes its role; or has made a step, in which entries were committed and
 * applied, or a leader became known. */
void trace_request(struct trace *trace, const struct raft_message *message);
void trace_reply(struct trace *trace, const struct raft *raft, const struct raft_message *reply);
void trace_answer(struct trace *trace, const struct raft_message *reply, raft_term term);
void trace_write(struct trace *trace, const struct raft *raft, const struct raft_update *update);
void trace_synced(struct trace *trace, const struct raft *raft, int64_t time_us);
void trace_role(struct trace *trace, const struct raft *raft, const struct raft_transition *change);
void trace_progress(struct trace *trace, const struct raft *raft, raft_index applied);

/* ---- trace_members.c ---- */

/* Records that the queen has started with these members, or that its members have changed. */
void trace_members(struct trace *trace, const struct raft_configuration *configuration);

/* Returns the address of a present or former member, or an empty text if it is unknown. */
const char *trace_address_of(const struct trace *trace, raft_id id);

/* Records the events that list the voters of the configuration, for an election in `term`, or for the entry
 * with that term and `index`. */
void trace_add_voters(struct trace *trace, const struct raft_configuration *configuration, raft_term term,
                      raft_index index);

/* ---- trace_replication.c: their parts for the followed entry, and for peers that catch up ---- */

void trace_replication_write(struct trace *trace, const struct raft *raft, const struct raft_update *update);
/* Call it before `trace->synced` is updated. */
void trace_replication_synced(struct trace *trace, const struct raft *raft);
void trace_replication_request(struct trace *trace, const struct raft_message *request);
void trace_replication_reply(struct trace *trace, const struct raft *raft, const struct raft_message *reply);
void trace_replication_commit(struct trace *trace, const struct raft *raft);

#endif
