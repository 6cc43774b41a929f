/* What happened in a cluster, and why: the Raft events that queens keep (GET /events), and what the launcher
 * did to nodes and links (in the cluster state file). A story merges them in the order of time, finds the
 * causes of each event, and puts it into a sentence. Pure; one thread for each story. */
#ifndef HIVE_EVENTS_H
#define HIVE_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/json.h"
#include "hive/limits.h"

enum hive_event_kind {
    /* ---- of queens; `term` is always set ---- */

    HIVE_EVENT_STARTED,
    HIVE_EVENT_PRE_VOTE,   /* asks who would vote for it in `term`; `peer`: the leader that it has lost */
    HIVE_EVENT_CANDIDATE,  /* asks for votes, and votes for itself; `peer`: the leader that hands over */
    HIVE_EVENT_WOULD_VOTE, /* answers to `peer` that it would vote for it */
    HIVE_EVENT_VOTED,      /* votes for `peer` */
    HIVE_EVENT_REFUSED,    /* does not vote for `peer`, or would not */
    HIVE_EVENT_GOT_VOTE,   /* a candidate received the vote of `peer` */
    HIVE_EVENT_LEADER,
    HIVE_EVENT_FOLLOWER, /* is no longer leader or candidate */
    HIVE_EVENT_FOLLOWS,  /* accepts `peer` as the leader */
    HIVE_EVENT_DROPPED, /* the leader has replaced the entries `from` to `to`, the last of which has `term` */

    /* ---- of the launcher; `node` is the one that it was done to, and `peer` up to RUN its address ---- */

    HIVE_EVENT_KILLED,     /* SIGKILL was sent */
    HIVE_EVENT_TERMINATED, /* SIGTERM was sent */
    HIVE_EVENT_DIED,       /* ended by itself, or by another program; `to` is 1 if it was starting */
    HIVE_EVENT_PAUSED,
    HIVE_EVENT_RESUMED,
    HIVE_EVENT_RUN, /* the process was started */
    HIVE_EVENT_CUT, /* the links between the nodes `node` and `peer`, each of which can be several */
    HIVE_EVENT_DELAYED,
    HIVE_EVENT_LOSSY,
    HIVE_EVENT_HEALED,
    HIVE_EVENT_SLOWED, /* `to` is the factor; 0: normal speed */

    /* A write of `launcher client` had another outcome than the one before: `node` is the queen that it is
     * sent to, or empty; `to` its number. */
    HIVE_EVENT_CLIENT,

    /* ---- found by the story ---- */

    HIVE_EVENT_NOBODY_WON, /* all candidates of `term` have given up */
    HIVE_EVENT_KINDS
};
extern const char *const hive_event_names[]; /* "started", "pre-vote" …; ends with NULL */

#define HIVE_EVENT_NODES_BYTES  128 /* a few names */
#define HIVE_EVENT_REASON_BYTES 64

struct hive_event {
    /* Of its sender's monotonic clock; in a story, of one clock for all. */
    int64_t time_us;
    /* Numbers the events of one process, from 1. */
    uint64_t number;
    enum hive_event_kind kind;
    /* Addresses when they are read; in a story, names. */
    char node[HIVE_EVENT_NODES_BYTES], peer[HIVE_EVENT_NODES_BYTES];
    uint64_t term, from, to;
    /* Of PRE_VOTE and CANDIDATE: the voters of the cluster. */
    int voters;
    /* A short phrase; or empty. */
    char reason[HIVE_EVENT_REASON_BYTES];
    /* For Hive itself; else 0. It takes the place of padding, so that the layout stays the same. */
    int reason_code;
};

/* The fields of an event in JSON. `node` is only written by the launcher. */
extern const struct hive_json_field hive_event_fields[];

/* The answer to GET /events. */
#define HIVE_EVENT_CLOCK_BYTES 64

struct hive_event_list {
    char address[HIVE_ADDRESS_BYTES];
    /* Machines with the same `clock` have the same one; `now_us` is its time. */
    char clock[HIVE_EVENT_CLOCK_BYTES];
    int64_t now_us;
    struct hive_event *items; /* owned */
    size_t count;
};

/* Events of kinds that are not known are left out. 0, or -EINVAL and a message. */
int hive_event_list_parse(const char *json, size_t bytes, struct hive_event_list *list,
                          struct hive_error *error);
void hive_event_list_finish(struct hive_event_list *list);

/* Identifies the clock of this machine. */
void hive_event_clock(char clock[HIVE_EVENT_CLOCK_BYTES]);

/* What to add to times in a document that has just arrived, so that they are of this machine's clock: 0 if
 * they are already. `clock` and `now_us` are those of the document. The result can be wrong by half of the
 * request's round trip. */
int64_t hive_event_offset_us(const char *clock, int64_t now_us, int64_t round_trip_us);

/* ---- stories ---- */

#define HIVE_STORY_EVENTS 1024 /* the oldest are dropped first, except for faults that still last */

struct hive_story {
    /* Owned; in order of time. */
    struct hive_event *items;
    size_t count;
};

void hive_story_finish(struct hive_story *story);

/* Inserts the event, unless the story has it already. Returns it, or NULL. Valid until the next call. */
const struct hive_event *hive_story_add(struct hive_story *story, const struct hive_event *event);

/* Adds NOBODY_WON for a term whose candidates have all given up. Returns it; NULL: there are no more. Call it
 * when all new events were added. */
const struct hive_event *hive_story_settle(struct hive_story *story);

/* Adds a leader that is known only from its followers, because its own events were lost with its process.
 * Returns it; NULL: there are no more. Unless `is_final`, more events can be added later, so it is only one
 * whose election is in the story, and whose process has ended since. */
const struct hive_event *hive_story_add_lost_leader(struct hive_story *story, bool is_final);

/* After this time, the last known leader was killed, stopped or paused, or somebody has asked for votes:
 * another election is under way, or about to begin. */
bool hive_story_is_open(const struct hive_story *story, int64_t since_us);

/* The event that has this time, kind and node, or NULL. */
const struct hive_event *hive_story_find(const struct hive_story *story, int64_t time_us,
                                         enum hive_event_kind kind, const char *node);

/* One sentence about an event of the story: "q3 votes for q2 in term 4". */
void hive_story_describe(const struct hive_story *story, const struct hive_event *event, char *text,
                         size_t bytes);

/* Fills `chain` with the causes of the event, their causes, and the event itself, in order of time; after a
 * pre-vote also with the answers. Returns their number, at most `most`. */
size_t hive_story_why(const struct hive_story *story, const struct hive_event *event,
                      const struct hive_event **chain, size_t most);

/* Why nothing came of a pre-vote; empty for other events, and while it is not known. */
void hive_story_conclude(const struct hive_story *story, const struct hive_event *event, char *text,
                         size_t bytes);

/* The newest election, or attempt at one: the one in `term`, or the last of all (0). NULL: none is known. */
const struct hive_event *hive_story_election(const struct hive_story *story, uint64_t term);

#endif
