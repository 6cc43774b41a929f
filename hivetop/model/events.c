/* A sorted array: nearly all events are added at its end. */
#include "model/events.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "hive/memory.h"
#include "reports/replication_events.h"
#include "story/story.h"

void events_finish(struct events *events)
{
    free(events->items);
    *events = (struct events){0};
}

/* A leader that is back has recovered only if it leads this long: after a pause, it may step down at once. */
#define RECOVERY_MS 300

/* Returns the candidacy with which the queen has won, or NULL. */
static const struct event *candidacy_of(const struct events *events, const struct event *elected)
{
    for (const struct event *event = elected; event-- > events->items;)
        if (event->story_kind == HIVE_EVENT_CANDIDATE && event->term == elected->term &&
            strcmp(event->node, elected->node) == 0)
            return event;
    return NULL;
}

/* Returns true if the event is a signal of the launcher. Unlike other losses, it is not noticed late. */
static bool is_signal(const struct event *event)
{
    return event->story_kind == HIVE_EVENT_KILLED || event->story_kind == HIVE_EVENT_TERMINATED ||
           event->story_kind == HIVE_EVENT_PAUSED;
}

const struct event *events_cause(const struct events *events, const struct event *elected)
{
    const struct event *candidacy = candidacy_of(events, elected);
    if (candidacy && candidacy->follows_removal)
        return NULL;
    const struct event *before = elected;
    while (before > events->items && (before == elected || before->kind != EVENT_ELECTED))
        before--;
    if (before->kind != EVENT_ELECTED)
        return NULL;
    if (candidacy && candidacy->is_handover && before->term + 1 < elected->term)
        return NULL; /* the leader that has handed over had a later term, whose events are lost */
    const struct event *cause = NULL;
    int64_t end_ms = elected->time_ms; /* from then on, it is known not to have led */
    uint64_t terms_without_leader = 0;
    bool may_have_other_leader = false;
    for (const struct event *event = elected; event > before; event--) {
        terms_without_leader += event->story_kind == HIVE_EVENT_NOBODY_WON;
        if (strcmp(event->node, before->node) != 0) {
            /* This queen may have led in between, and its events are lost with it. */
            may_have_other_leader |=
                event->kind == EVENT_LOST && elected->term > before->term + 1 + terms_without_leader;
            continue;
        }
        if (candidacy && event > candidacy && is_signal(event))
            continue; /* the election was under way already */
        if (event->kind == EVENT_BACK && end_ms - event->time_ms >= RECOVERY_MS)
            break;
        if (event->kind == EVENT_LOST && may_have_other_leader)
            return NULL;
        if (event->kind == EVENT_LOST)
            cause = event;
        if (event->kind == EVENT_LOST || event->story_kind == HIVE_EVENT_FOLLOWER)
            end_ms = event->time_ms;
    }
    return cause;
}

const char *events_fate(const struct events *events, const struct event *elected, const struct event *cause)
{
    static const char *const fates[EVENT_ALL_KINDS] = {
        [HIVE_EVENT_KILLED] = "was killed",     [HIVE_EVENT_TERMINATED] = "was stopped",
        [HIVE_EVENT_PAUSED] = "was paused",     [HIVE_EVENT_DIED] = "died",
        [HIVE_EVENT_FOLLOWER] = "stepped down",
    };
    if (cause->has_causes && fates[cause->story_kind])
        return fates[cause->story_kind];
    /* Without a launcher, only its successor knows that it has not failed. */
    const struct event *candidacy = candidacy_of(events, elected);
    return candidacy && candidacy->is_handover ? "handed over" : "was lost";
}

/* Makes room for an event. NULL: it is older than all others of a full list. */
static struct event *insert(struct events *events, int64_t order_us)
{
    if (!events->items)
        events->items = hive_calloc(EVENT_CAPACITY, sizeof *events->items);
    size_t at = events->count;
    while (at > 0 && events->items[at - 1].order_us > order_us)
        at--;
    if (events->count == EVENT_CAPACITY) {
        if (at == 0)
            return NULL;
        memmove(&events->items[0], &events->items[1], (at - 1) * sizeof *events->items);
        at--;
    } else {
        memmove(&events->items[at + 1], &events->items[at], (events->count - at) * sizeof *events->items);
        events->count++;
    }
    events->items[at] = (struct event){.serial = ++events->last_serial, .order_us = order_us};
    return &events->items[at];
}

/* The end of a process is noticed a little later than the election that it causes. */
#define NOTICE_MS 30

void events_add(struct events *events, int64_t time_ms, enum event_level level, enum event_kind kind,
                const char *node, const char *format, ...)
{
    struct event *event = insert(events, (time_ms - (kind == EVENT_LOST ? NOTICE_MS : 0)) * 1000);
    if (!event)
        return;
    event->time_ms = time_ms;
    event->level = level;
    event->kind = kind;
    snprintf(event->node, sizeof event->node, "%.*s", HIVE_NAME_BYTES - 1, node ? node : "");
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(event->text, sizeof event->text, format, arguments);
    va_end(arguments);
}

void events_add_from_story(struct events *events, const struct hive_event *from, enum event_level level,
                           enum event_kind kind, const char *text)
{
    struct event *event = insert(events, from->time_us);
    if (!event)
        return;
    event->time_ms = from->time_us / 1000;
    event->level = level;
    event->kind = kind;
    event->has_causes = true;
    event->story_kind = from->kind;
    event->term = from->term;
    event->is_handover = from->kind == HIVE_EVENT_CANDIDATE && hive_reason_of(from) == HIVE_REASON_TRANSFER;
    event->follows_removal = story_follows_removal(from);
    memcpy(event->story_node, from->node, sizeof event->story_node);
    snprintf(event->node, sizeof event->node, "%.*s", HIVE_NAME_BYTES - 1, from->node);
    snprintf(event->text, sizeof event->text, "%s", text);
}

static void remove_at(struct events *events, size_t at)
{
    events->count--;
    memmove(&events->items[at], &events->items[at + 1], (events->count - at) * sizeof *events->items);
}

/* Returns true if `line` says that programs are unreachable, and the leader has given up all of them since.
 * While a drone is away, the only decisions about programs on it are those that give them up. */
static bool are_all_given_up(const struct decisions *decisions, const struct decision *line)
{
    if (line->kind != DECISION_DRONE_LOST && line->kind != DECISION_DRONE_STOPPED)
        return false;
    for (const struct decision *loss = line; loss; loss = decisions_previous_in_line(decisions, loss)) {
        int left = loss->task_count;
        for (const struct decision *later = loss + 1; left > 0; later++) {
            if (later == decisions->items + decisions->count)
                return false;
            bool is_there = strcmp(later->drone, loss->drone) == 0;
            if (is_there && later->kind == DECISION_DRONE_AVAILABLE)
                return false;
            left -= is_there && !later->address[0];
        }
    }
    return true;
}

void events_add_from_decision(struct events *events, const struct decisions *decisions,
                              const struct decision *decision, enum event_level level, const char *text)
{
    struct new_line line = {decision, .previous = decisions_previous_in_line(decisions, decision)};
    for (size_t i = 0; i < events->count;) {
        const struct decision *earlier = decisions_find(decisions, events->items[i].decision);
        if (earlier && (new_line_replaces(&line, earlier) || are_all_given_up(decisions, earlier)))
            remove_at(events, i);
        else
            i++;
    }
    struct event *event = insert(events, decision->time_us);
    if (!event)
        return;
    event->time_ms = decision->time_us / 1000;
    event->level = level;
    event->decision = decision->index;
    snprintf(event->text, sizeof event->text, "%s", text);
}

void events_take_back(struct events *events, int64_t time_ms, const char *node)
{
    for (size_t i = events->count; i-- > 0;) {
        const struct event *event = &events->items[i];
        if (event->kind != EVENT_LOST || event->time_ms != time_ms || strcmp(event->node, node) != 0)
            continue;
        remove_at(events, i);
        return;
    }
}
