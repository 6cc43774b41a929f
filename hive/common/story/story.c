/* Events in the order of time, and those that follow from them although no node reports them. */
#include "story/story.h"

#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "hive/memory.h"
#include "reports/replication_events.h"

#define OLD_FAULTS_MAX 64 /* a full story keeps at most this many faults from before its other events */

void hive_story_finish(struct hive_story *story)
{
    free(story->items);
    *story = (struct hive_story){0};
}

static bool is_same(const struct hive_event *one, const struct hive_event *other)
{
    return one->time_us == other->time_us && one->number == other->number && one->kind == other->kind &&
           one->term == other->term && strcmp(one->node, other->node) == 0;
}

/* Returns true if the event `fault` has ended or paused a process, or has cut links, and no event up to
 * `last` has changed that. */
static bool lasts_until(const struct hive_event *fault, const struct hive_event *last)
{
    bool is_cut = fault->kind == HIVE_EVENT_CUT;
    if (!is_cut && !event_is_in(fault->kind, KIND_RANGE(HIVE_EVENT_KILLED, HIVE_EVENT_PAUSED)))
        return false;
    for (const struct hive_event *later = fault + 1; later <= last; later++) {
        if (is_cut && later->kind == HIVE_EVENT_HEALED)
            return false;
        bool is_change = event_is_in(later->kind, EVENTS_OF_PROCESSES) || later->kind == HIVE_EVENT_STARTED;
        if (!is_cut && is_change && strcmp(later->node, fault->node) == 0)
            return false;
    }
    return true;
}

/* Returns the index of the event that a full story drops. That is the oldest one, except that the story keeps
 * the faults that still last at its first other event. Without its fault, a diagram would draw a queen that
 * is down as running. */
static size_t index_to_drop(const struct hive_story *story)
{
    size_t first_other = 0;
    while (first_other < OLD_FAULTS_MAX && event_is_in(story->items[first_other].kind, EVENTS_OF_FAULTS))
        first_other++;
    for (size_t i = 0; i < first_other; i++)
        if (!lasts_until(&story->items[i], &story->items[first_other]))
            return i;
    return first_other < OLD_FAULTS_MAX ? first_other : 0;
}

const struct hive_event *hive_story_add(struct hive_story *story, const struct hive_event *event)
{
    if (!story->items)
        story->items = hive_calloc(HIVE_STORY_EVENTS, sizeof *story->items);
    size_t at = story->count;
    while (at > 0 && story->items[at - 1].time_us > event->time_us)
        at--;
    for (size_t i = at; i > 0 && story->items[i - 1].time_us == event->time_us; i--) {
        if (is_same(&story->items[i - 1], event))
            return NULL;
    }
    if (story->count == HIVE_STORY_EVENTS) {
        size_t dropped = index_to_drop(story);
        if (at <= dropped)
            return NULL; /* the new event is even older */
        memmove(&story->items[dropped], &story->items[dropped + 1],
                (at - dropped - 1) * sizeof *story->items);
        at--;
    } else {
        memmove(&story->items[at + 1], &story->items[at], (story->count - at) * sizeof *story->items);
        story->count++;
    }
    story->items[at] = *event;
    return &story->items[at];
}

const struct hive_event *story_last_before(const struct hive_story *story, const struct hive_event *end,
                                           enum hive_event_kind kind, const char *node, uint64_t term)
{
    for (const struct hive_event *event = end; event > story->items;) {
        event--;
        if (event->kind == kind && (!node || strcmp(event->node, node) == 0) &&
            (!term || event->term == term))
            return event;
    }
    return NULL;
}

const struct hive_event *story_end(const struct hive_story *story)
{
    return story->count ? story->items + story->count : story->items; /* `items` may be NULL */
}

/* ---- elections without a winner ---- */

/* Returns the event that ends the candidacy which began with `candidate`, or NULL if no end is known. */
static const struct hive_event *end_of_candidacy(const struct hive_story *story,
                                                 const struct hive_event *candidate)
{
    for (const struct hive_event *event = candidate + 1; event < story_end(story); event++) {
        bool is_end = event->kind == HIVE_EVENT_FOLLOWER || event->kind == HIVE_EVENT_PRE_VOTE ||
                      event->kind == HIVE_EVENT_CANDIDATE || event->kind == HIVE_EVENT_STARTED;
        if (is_end && strcmp(event->node, candidate->node) == 0)
            return event;
    }
    return NULL;
}

static bool got_enough_votes(const struct hive_story *story, const struct hive_event *candidate)
{
    int votes = 1;
    for (const struct hive_event *event = story->items; event < story_end(story); event++)
        votes += event->kind == HIVE_EVENT_VOTED && event->term == candidate->term &&
                 strcmp(event->peer, candidate->node) == 0;
    return votes > candidate->voters / 2;
}

/* Returns true if the queen of `event` runs, votes or judges a log in the term of `time_out`. */
static bool takes_part(const struct hive_event *event, const struct hive_event *time_out)
{
    bool judges_log = event->kind == HIVE_EVENT_REFUSED && hive_reason_of(event) == HIVE_REASON_OLDER_LOG;
    return event->term == time_out->term &&
           (event->kind == HIVE_EVENT_CANDIDATE || event->kind == HIVE_EVENT_VOTED || judges_log);
}

/* Returns true if a majority has taken part in the election that `time_out` has begun. No pre-vote precedes
 * such an election, so a queen that is cut off can begin it, while the others elect a leader of the same
 * term. */
static bool has_reached_majority(const struct hive_story *story, const struct hive_event *time_out)
{
    int queens = 0;
    for (const struct hive_event *event = time_out; event < story_end(story); event++) {
        bool is_new = takes_part(event, time_out);
        for (const struct hive_event *earlier = time_out; is_new && earlier < event; earlier++)
            is_new = !takes_part(earlier, time_out) || strcmp(earlier->node, event->node) != 0;
        queens += is_new;
    }
    return queens > time_out->voters / 2;
}

/* Adds the event "nobody won" for a term and returns it, if all known candidates of the term have given up
 * and none can have won. Returns NULL otherwise. */
static const struct hive_event *settle_term(struct hive_story *story, uint64_t term)
{
    const struct hive_event *last = NULL;
    int candidates = 0;
    for (const struct hive_event *event = story->items; event < story_end(story); event++) {
        if (event->term != term)
            continue;
        if (event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS ||
            event->kind == HIVE_EVENT_NOBODY_WON)
            return NULL;
        if (event->kind == HIVE_EVENT_VOTED &&
            !story_last_before(story, story_end(story), HIVE_EVENT_CANDIDATE, event->peer, term))
            return NULL; /* a candidate whose events are not known */
        if (event->kind != HIVE_EVENT_CANDIDATE)
            continue;
        const struct hive_event *end = end_of_candidacy(story, event);
        if (!end)
            return NULL;
        if (end->kind == HIVE_EVENT_STARTED && got_enough_votes(story, event))
            return NULL; /* the candidate may have won: its last events were lost with its process */
        last = last && last > end ? last : end;
        candidates++;
    }
    const struct hive_event *time_out = story_time_out_in(story, term);
    if (!last || (time_out && !has_reached_majority(story, time_out)))
        return NULL;
    /* The new event must precede its effects, and a queen may start the next pre-vote before the last
     * candidate gives up. */
    for (const struct hive_event *event = last; event > story->items;) {
        event--;
        if (event->kind == HIVE_EVENT_PRE_VOTE && event->term == term + 1)
            last = event;
    }
    struct hive_event nobody = {.kind = HIVE_EVENT_NOBODY_WON,
                                .term = term,
                                .time_us = last->time_us - (last->kind != HIVE_EVENT_FOLLOWER),
                                .voters = candidates};
    return hive_story_add(story, &nobody);
}

const struct hive_event *hive_story_settle(struct hive_story *story)
{
    const struct hive_event *nobody = NULL;
    for (size_t i = 0; i < story->count && !nobody; i++) {
        if (story->items[i].kind == HIVE_EVENT_CANDIDATE)
            nobody = settle_term(story, story->items[i].term);
    }
    return nobody;
}

/* ---- leaders without events of their own ---- */

#define ELECTED_EARLIER "elected earlier"

static bool has_ended_after(const struct hive_story *story, const struct hive_event *event, const char *node)
{
    for (; event < story_end(story); event++) {
        bool is_end = event->kind == HIVE_EVENT_KILLED || event->kind == HIVE_EVENT_TERMINATED ||
                      event->kind == HIVE_EVENT_DIED || event->kind == HIVE_EVENT_STARTED;
        if (is_end && strcmp(event->node, node) == 0)
            return true;
    }
    return false;
}

const struct hive_event *hive_story_add_lost_leader(struct hive_story *story, bool is_final)
{
    const struct hive_event *added = NULL;
    for (size_t i = 0; i < story->count && !added; i++) {
        const struct hive_event *follows = &story->items[i];
        if (follows->kind != HIVE_EVENT_FOLLOWS ||
            story_last_before(story, story_end(story), HIVE_EVENT_LEADER, NULL, follows->term))
            continue;
        const struct hive_event *vote =
            story_last_before(story, story_end(story), HIVE_EVENT_VOTED, NULL, follows->term);
        if (!is_final && !(vote && has_ended_after(story, vote < follows ? vote : follows, follows->peer)))
            continue;
        struct hive_event leader = {
            .kind = HIVE_EVENT_LEADER, .term = follows->term, .time_us = follows->time_us - 1};
        snprintf(leader.node, sizeof leader.node, "%s", follows->peer);
        snprintf(leader.reason, sizeof leader.reason, "%s", vote ? "" : ELECTED_EARLIER);
        leader.reason_code = vote ? HIVE_REASON_NONE : HIVE_REASON_ELECTED_EARLIER;
        added = hive_story_add(story, &leader);
    }
    return added;
}

bool hive_story_is_open(const struct hive_story *story, int64_t since_us)
{
    const struct hive_event *leader = story_last_before(story, story_end(story), HIVE_EVENT_LEADER, NULL, 0);
    for (const struct hive_event *event = leader ? leader + 1 : story->items; event < story_end(story);
         event++) {
        bool is_loss = event->kind == HIVE_EVENT_KILLED || event->kind == HIVE_EVENT_TERMINATED ||
                       event->kind == HIVE_EVENT_DIED || event->kind == HIVE_EVENT_PAUSED ||
                       event->kind == HIVE_EVENT_CUT;
        if (event->time_us < since_us)
            continue;
        bool is_attempt = event->kind == HIVE_EVENT_PRE_VOTE || story_is_time_out(event);
        if ((is_attempt && leader && event->term > leader->term) ||
            (is_loss && leader && strcmp(event->node, leader->node) == 0))
            return true;
    }
    return false;
}

const struct hive_event *hive_story_find(const struct hive_story *story, int64_t time_us,
                                         enum hive_event_kind kind, const char *node)
{
    for (const struct hive_event *event = story_end(story); event > story->items;) {
        event--;
        if (event->time_us == time_us && event->kind == kind && strcmp(event->node, node) == 0)
            return event;
    }
    return NULL;
}
