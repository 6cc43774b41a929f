/* The events of replication. Programs size tables by HIVE_EVENT_KINDS, so these kinds continue its
 * enum here, and the installed functions leave them out. Pure. */
#ifndef CLIENT_REPLICATION_EVENTS_H
#define CLIENT_REPLICATION_EVENTS_H

#include "hive/events.h"

#define LATER_KIND(number) ((enum hive_event_kind)(HIVE_EVENT_KINDS + (number)))

/* These kinds are reported by a leader, about the log of `peer`, which has missed entries. */
#define HIVE_EVENT_BEHIND    LATER_KIND(0) /* it replies; `from` is its next index, `to` its match index */
#define HIVE_EVENT_MISMATCH  LATER_KIND(1) /* it has rejected entries; `from` is the next index to try */
#define HIVE_EVENT_CAUGHT_UP LATER_KIND(2) /* `to` is its match index */

/* These kinds are reported by queens, about the followed write: a put of LOAD_FOLLOWED_KEY. `term` is the
 * term of its entry, and `to` its index. A leader reports its own copy as STORED with itself as the `peer`;
 * leaders of release 1.4.0 do not. */
#define HIVE_EVENT_APPENDED  LATER_KIND(3) /* `from` is the value; `peer`: the leader that has sent it */
#define HIVE_EVENT_SENT      LATER_KIND(4) /* to `peer` */
#define HIVE_EVENT_STORED    LATER_KIND(5) /* `peer` has it on disk; `voters` is 1 if that one counts */
#define HIVE_EVENT_COMMITTED LATER_KIND(6) /* `peer`: the leader whose message has said so */

/* These kinds are reported by the client of the followed write. `node` is the queen that it asks, and `from`
 * the value. For an outcome, `to` is the HTTP status, or 0 if there was no answer. */
#define HIVE_EVENT_WRITE_SENT       LATER_KIND(7)
#define HIVE_EVENT_WRITE_REDIRECTED LATER_KIND(8)
#define HIVE_EVENT_WRITE_DONE       LATER_KIND(9) /* `to` is the index instead */
#define HIVE_EVENT_WRITE_REFUSED    LATER_KIND(10)
#define HIVE_EVENT_WRITE_UNKNOWN    LATER_KIND(11)

#define EVENT_ALL_KINDS (HIVE_EVENT_KINDS + 12)

/* The JSON fields of an event, like hive_event_fields, but with the kinds of this file, too. */
extern const struct hive_json_field event_all_fields[];
/* Parses a JSON list of events as hive_event_list_parse does, but keeps the kinds of this file, too. */
int event_list_parse_all(const char *json, size_t bytes, struct hive_event_list *list,
                         struct hive_error *error);

#endif
