/* The list of events, bounded; the oldest are dropped first. Pure. */
#ifndef MODEL_EVENTS_H
#define MODEL_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/events.h"
#include "hive/limits.h"
#include "story/recording_lines.h"

#define EVENT_CAPACITY   512 /* enough for all transitions that 16 queens report */
#define EVENT_TEXT_BYTES 256

/* In the order of event_level_names. */
enum event_level { EVENT_INFO, EVENT_GOOD, EVENT_WARNING, EVENT_BAD };

enum event_kind {
    EVENT_OTHER,
    EVENT_STEP,    /* of an election; only the complete list shows it */
    EVENT_ELECTED, /* `node` became leader */
    EVENT_LOST,    /* `node` died, was paused or stopped answering */
    EVENT_BACK,    /* the same process of `node` was resumed, or answers again */
    EVENT_NOTE,    /* of the user */
};

struct event {
    /* Unix. */
    int64_t time_ms;
    /* Identifies the event, whose index changes; from 1. */
    uint64_t serial;
    enum event_level level;
    enum event_kind kind;
    /* Empty if the kind is EVENT_OTHER or EVENT_NOTE. */
    char node[HIVE_NAME_BYTES];
    char text[EVENT_TEXT_BYTES];
    /* The place in the list: `time_ms` in microseconds, or a little earlier. */
    int64_t order_us;
    /* It comes from the event of the model's story with this time, kind and node. */
    bool has_causes;
    enum hive_event_kind story_kind;
    char story_node[HIVE_EVENT_NODES_BYTES];
    /* 0: not known. */
    uint64_t term;
    /* A candidacy at the request of the leader, and one at the request of a leader that was removed. */
    bool is_handover, follows_removal;
    /* The log index of the decision that the event describes, or 0. */
    uint64_t decision;
};

struct events {
    /* Owned; oldest first. */
    struct event *items;
    size_t count;
    uint64_t last_serial;
};

void events_finish(struct events *events);

/* Inserts an event in order of time: nodes report role changes late. `node` is NULL for EVENT_OTHER and
 * EVENT_NOTE. */
void events_add(struct events *events, int64_t time_ms, enum event_level level, enum event_kind kind,
                const char *node, const char *format, ...) __attribute__((format(printf, 6, 7)));

/* The same for an event of the story. */
void events_add_from_story(struct events *events, const struct hive_event *event, enum event_level level,
                           enum event_kind kind, const char *text);

/* Inserts the line of a decision of the list, in place of the lines that it continues or outdates. */
void events_add_from_decision(struct events *events, const struct decisions *decisions,
                              const struct decision *decision, enum event_level level, const char *text);

/* Removes the EVENT_LOST of `node` that was added with this time, so that one with the cause can replace
 * it. */
void events_take_back(struct events *events, int64_t time_ms, const char *node);

/* Why a leader was elected: the first loss of the one before from which it did not recover. NULL: unknown. */
const struct event *events_cause(const struct events *events, const struct event *elected);

/* What has happened to the former leader, as in "q1 was stopped". `cause` is the result of events_cause. */
const char *events_fate(const struct events *events, const struct event *elected, const struct event *cause);

#endif
