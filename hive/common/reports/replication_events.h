/* The events of replication, and the groups of all kinds of events. Programs size tables by HIVE_EVENT_KINDS,
 * so the kinds of replication continue that enum here, and the installed functions leave them out. Only this
 * file knows the order of the kinds, and what `from` and `to` hold in an event of replication. Pure. */
#ifndef CLIENT_REPLICATION_EVENTS_H
#define CLIENT_REPLICATION_EVENTS_H

#include "hive/events.h"

#define LATER_KIND(number) ((enum hive_event_kind)(HIVE_EVENT_KINDS + (number)))

/* A leader reports these kinds about the log of `peer`, which has missed entries. */
#define HIVE_EVENT_BEHIND    LATER_KIND(0) /* the peer replies; has a next index and a match index */
#define HIVE_EVENT_MISMATCH  LATER_KIND(1) /* the peer has rejected entries; has the next index to try */
#define HIVE_EVENT_CAUGHT_UP LATER_KIND(2) /* has a match index */

/* Queens report these kinds about the followed write, which is a put of LOAD_FOLLOWED_KEY. Each event has the
 * term and the index of the write's entry. A leader reports its own copy as STORED with itself as the `peer`;
 * leaders of release 1.4.0 do not. */
#define HIVE_EVENT_APPENDED  LATER_KIND(3) /* has the value; `peer` is the leader that has sent the entry */
#define HIVE_EVENT_SENT      LATER_KIND(4) /* the entry was sent to `peer` */
#define HIVE_EVENT_STORED    LATER_KIND(5) /* `peer` has the entry on disk; `voters` is 1 if `peer` votes */
#define HIVE_EVENT_COMMITTED LATER_KIND(6) /* `peer` is the leader whose message has reported the commit */

/* The client of the followed write reports these kinds. Each event has the value, and `node` is the queen
 * that the client asks. */
#define HIVE_EVENT_WRITE_SENT       LATER_KIND(7)
#define HIVE_EVENT_WRITE_REDIRECTED LATER_KIND(8)  /* has a status */
#define HIVE_EVENT_WRITE_DONE       LATER_KIND(9)  /* has the index of the entry */
#define HIVE_EVENT_WRITE_REFUSED    LATER_KIND(10) /* has a status */
#define HIVE_EVENT_WRITE_UNKNOWN    LATER_KIND(11) /* has a status */

/* A queen lists its voters right after a pre-vote, a candidacy, or its own append of the followed write, and
 * again if its members change before that write is committed. `peer` has their addresses, with commas between
 * them; a long list takes several events. The list for a write has the index of its entry. Queens before
 * release 1.6.0 report only the number. */
#define HIVE_EVENT_VOTERS LATER_KIND(12)

#define EVENT_ALL_KINDS (HIVE_EVENT_KINDS + 13)

/* The installed struct hive_event has only `from` and `to` for the numbers of these events. The following
 * macros name the member that holds each number, also in a queen's struct trace_event. */
#define EVENT_NEXT_INDEX(event)  ((event)->from)
#define EVENT_MATCH_INDEX(event) ((event)->to)
#define EVENT_VALUE(event)       ((event)->from) /* the number that the followed write puts into its key */
#define EVENT_ENTRY_INDEX(event) ((event)->to)
#define EVENT_HTTP_STATUS(event) ((event)->to) /* 0 if there was no answer */

/* Of a pre-vote or a candidacy: 1 if `peer`, the last leader, was removed from the cluster. */
#define EVENT_LEADER_IS_REMOVED(event) ((event)->to)
/* Of an event in EVENTS_OF_PROCESSES: the address of the node. Launchers before release 1.6.0 leave it
 * empty. */
#define EVENT_ADDRESS(event) ((event)->peer)

/* Is true if the client's event reports an answer of the queen, which has a status or an index. */
#define EVENT_HAS_ANSWER(event) ((event)->to != 0)

/* A group of kinds has one bit for each kind, so groups can be joined with `|`. */
#define KIND_RANGE(first, last) ((UINT64_C(2) << (last)) - (UINT64_C(1) << (first)))
_Static_assert(EVENT_ALL_KINDS <= 64, "a group of kinds has 64 bits");

#define EVENTS_OF_ELECTIONS   KIND_RANGE(HIVE_EVENT_STARTED, HIVE_EVENT_DROPPED)
#define EVENTS_OF_VOTES       KIND_RANGE(HIVE_EVENT_WOULD_VOTE, HIVE_EVENT_GOT_VOTE)
#define EVENTS_OF_LAUNCHER    KIND_RANGE(HIVE_EVENT_KILLED, HIVE_EVENT_CLIENT)
#define EVENTS_OF_PROCESSES   KIND_RANGE(HIVE_EVENT_KILLED, HIVE_EVENT_RUN)
#define EVENTS_OF_LINKS       KIND_RANGE(HIVE_EVENT_CUT, HIVE_EVENT_HEALED)
#define EVENTS_OF_FAULTS      (EVENTS_OF_PROCESSES | EVENTS_OF_LINKS) /* a fault begins or ends */
#define EVENTS_OF_CATCHING_UP KIND_RANGE(HIVE_EVENT_BEHIND, HIVE_EVENT_CAUGHT_UP)
#define EVENTS_OF_ENTRY       KIND_RANGE(HIVE_EVENT_APPENDED, HIVE_EVENT_COMMITTED)
#define EVENTS_OF_WRITER      KIND_RANGE(HIVE_EVENT_WRITE_SENT, HIVE_EVENT_WRITE_UNKNOWN)
#define EVENTS_OF_WRITE       (EVENTS_OF_ENTRY | EVENTS_OF_WRITER)
#define EVENTS_OF_REPLICATION (EVENTS_OF_CATCHING_UP | EVENTS_OF_WRITE)
#define EVENTS_OF_VOTERS      KIND_RANGE(HIVE_EVENT_VOTERS, HIVE_EVENT_VOTERS)

/* Returns true if `kind` belongs to `group`, which is one of the groups EVENTS_OF_… or a union of them. */
static inline bool event_is_in(enum hive_event_kind kind, uint64_t group)
{
    return (group & (UINT64_C(1) << kind)) != 0;
}

/* The JSON fields of an event, like hive_event_fields, but with the kinds of this file, too. */
extern const struct hive_json_field event_all_fields[];
/* Parses a JSON list of events as hive_event_list_parse does, but keeps the kinds of this file, too. */
int event_list_parse_all(const char *json, size_t bytes, struct hive_event_list *list,
                         struct hive_error *error);

#endif
