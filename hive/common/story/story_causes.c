/* The causes of events. One table says which events cause which. */
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "reports/replication_events.h"
#include "story/story.h"

/* The ways in which a cause can be related to its effect. All flags of a rule must hold. */
enum {
    SAME_NODE = 1,
    BY_PEER = 2, /* the node of the cause is the peer of the effect */
    TO_NODE = 4, /* the peer of the cause is the node of the effect */
    SAME_TERM = 8,
    TERM_BEFORE = 16,
    ONLY_LAST = 32,
    WITHOUT_LEADER = 64, /* the node of the effect has followed no leader in between */
};

/* clang-format off */
static const struct rule {
    enum hive_event_kind effect, cause;
    unsigned relation;
} rules[] = {
    {HIVE_EVENT_LEADER,     HIVE_EVENT_GOT_VOTE,   SAME_TERM}, /* these three include rivals */
    {HIVE_EVENT_LEADER,     HIVE_EVENT_CANDIDATE,  SAME_TERM},
    {HIVE_EVENT_LEADER,     HIVE_EVENT_VOTED,      SAME_TERM},
    {HIVE_EVENT_GOT_VOTE,   HIVE_EVENT_VOTED,      BY_PEER | TO_NODE | SAME_TERM},
    {HIVE_EVENT_VOTED,      HIVE_EVENT_CANDIDATE,  BY_PEER | SAME_TERM},
    {HIVE_EVENT_REFUSED,    HIVE_EVENT_CANDIDATE,  BY_PEER | SAME_TERM},
    {HIVE_EVENT_REFUSED,    HIVE_EVENT_VOTED,      SAME_NODE | SAME_TERM},
    {HIVE_EVENT_WOULD_VOTE, HIVE_EVENT_PRE_VOTE,   BY_PEER | SAME_TERM},
    {HIVE_EVENT_CANDIDATE,  HIVE_EVENT_PRE_VOTE,   SAME_NODE | SAME_TERM | ONLY_LAST | WITHOUT_LEADER},
    {HIVE_EVENT_PRE_VOTE,   HIVE_EVENT_NOBODY_WON, TERM_BEFORE},
    {HIVE_EVENT_NOBODY_WON, HIVE_EVENT_CANDIDATE,  SAME_TERM},
    {HIVE_EVENT_NOBODY_WON, HIVE_EVENT_GOT_VOTE,   SAME_TERM},
    {HIVE_EVENT_FOLLOWS,    HIVE_EVENT_LEADER,     BY_PEER | SAME_TERM},
    {HIVE_EVENT_FOLLOWER,   HIVE_EVENT_CANDIDATE,  SAME_TERM},
    {HIVE_EVENT_DROPPED,    HIVE_EVENT_FOLLOWS,    SAME_NODE | ONLY_LAST},
};
/* clang-format on */

static bool is_cause(const struct rule *rule, const struct hive_event *cause, const struct hive_event *effect)
{
    unsigned relation = rule->relation;
    return cause->kind == rule->cause &&
           (!(relation & SAME_NODE) || strcmp(cause->node, effect->node) == 0) &&
           (!(relation & BY_PEER) || strcmp(cause->node, effect->peer) == 0) &&
           (!(relation & TO_NODE) || strcmp(cause->peer, effect->node) == 0) &&
           (!(relation & SAME_TERM) || cause->term == effect->term) &&
           (!(relation & TERM_BEFORE) || cause->term + 1 == effect->term);
}

bool story_has_name(const char *names, const char *name)
{
    size_t bytes = strlen(name);
    for (const char *at = names; bytes && (at = strstr(at, name)); at += bytes) {
        bool is_start = at == names || at[-1] == ' ' || at[-1] == ',',
             is_end = !at[bytes] || at[bytes] == ',';
        if (is_start && is_end)
            return true;
    }
    return !names[0];
}

static bool is_between(const struct hive_event *links, const char *one, const char *other)
{
    return (story_has_name(links->node, one) && story_has_name(links->peer, other)) ||
           (story_has_name(links->node, other) && story_has_name(links->peer, one));
}

/* Returns true if `event` is a restart of the leader that the node of `effect` has lost, and that node has
 * followed no leader since. A restarted leader comes back as a follower, so its old followers still time
 * out. */
static bool is_start_of_lost_leader(const struct hive_story *story, const struct hive_event *event,
                                    const struct hive_event *effect)
{
    if (event->kind != HIVE_EVENT_RUN || strcmp(event->node, effect->peer) != 0)
        return false;
    const struct hive_event *follows = story_last_before(story, effect, HIVE_EVENT_FOLLOWS, effect->node, 0);
    return follows && follows < event;
}

/* Returns the fault that explains why a queen has lost its leader or its majority in `effect`. That is the
 * last thing done to the node or link in question. Returns NULL if there is none, or if it was a recovery. */
static const struct hive_event *loss_of_leader(const struct hive_story *story,
                                               const struct hive_event *effect)
{
    bool is_any = effect->kind == HIVE_EVENT_FOLLOWER; /* a leader without a majority */
    for (const struct hive_event *event = effect; event > story->items;) {
        event--;
        bool is_link = event_is_in(event->kind, EVENTS_OF_LINKS);
        if (!event_is_in(event->kind, EVENTS_OF_FAULTS))
            continue;
        bool concerns = is_any ? !is_link || story_has_name(event->node, effect->node) ||
                                     story_has_name(event->peer, effect->node)
                        : is_link ? is_between(event, effect->node, effect->peer)
                                  : strcmp(event->node, effect->peer) == 0;
        bool is_harm = event->kind != HIVE_EVENT_RESUMED && event->kind != HIVE_EVENT_RUN &&
                       event->kind != HIVE_EVENT_HEALED;
        if (concerns && (is_any || !is_start_of_lost_leader(story, event, effect)))
            return is_harm ? event : NULL;
    }
    return NULL;
}

static bool has_lost_majority(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_FOLLOWER && (hive_reason_of(event) == HIVE_REASON_MAJORITY_LOST ||
                                                  hive_reason_of(event) == HIVE_REASON_NO_MAJORITY);
}

/* Returns true if the event shows that a queen follows a new leader, or the same one again after a
 * pre-vote. */
static bool has_found_leader(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_FOLLOWS ||
           (event->kind == HIVE_EVENT_FOLLOWER && hive_reason_of(event) == HIVE_REASON_LEADER_FOUND);
}

bool story_follows_removal(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_CANDIDATE && hive_reason_of(event) == HIVE_REASON_TRANSFER &&
           EVENT_LEADER_IS_REMOVED(event);
}

bool story_is_time_out(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_CANDIDATE && hive_reason_of(event) == HIVE_REASON_TIMED_OUT_BY_USER;
}

const struct hive_event *story_time_out_in(const struct hive_story *story, uint64_t term)
{
    for (const struct hive_event *event = story->items; event < story_end(story); event++)
        if (event->term == term && story_is_time_out(event))
            return event;
    return NULL;
}

bool story_follows_time_out(const struct hive_story *story, const struct hive_event *event)
{
    if (event->kind != HIVE_EVENT_PRE_VOTE)
        return false;
    uint64_t own_term = event->term - 1;
    return story_time_out_in(story, own_term) &&
           !story_last_before(story, event, HIVE_EVENT_FOLLOWS, event->node, own_term);
}

/* Returns true if the event results from the loss of a leader or a majority, so a fault may be its cause. */
static bool needs_loss(const struct hive_event *event)
{
    if (story_follows_removal(event))
        return false; /* the leader's process is stopped because of its removal, too */
    return ((event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE) && event->peer[0]) ||
           has_lost_majority(event);
}

/* Returns the event with which the queen of `effect` lost its leader or its own majority, if it has been
 * without a leader since. Returns NULL otherwise. */
static const struct hive_event *begin_of_search(const struct hive_story *story,
                                                const struct hive_event *effect)
{
    for (const struct hive_event *event = effect; event > story->items;) {
        event--;
        if (strcmp(event->node, effect->node) != 0)
            continue;
        if (event->kind == HIVE_EVENT_LEADER || has_found_leader(event) || event->kind == HIVE_EVENT_STARTED)
            return NULL;
        if ((event->kind == HIVE_EVENT_PRE_VOTE && event->peer[0]) || needs_loss(event))
            return event;
    }
    return NULL;
}

/* Marks as causes the recoveries of nodes and links since the queen of `candidate` lost its leader. Without a
 * majority, a queen cannot become a candidate until nodes or links are back. */
static void mark_recoveries(const struct hive_story *story, const struct hive_event *candidate, bool *marks)
{
    const struct hive_event *event = begin_of_search(story, candidate);
    for (; event && event < candidate; event++) {
        if (event->kind == HIVE_EVENT_RESUMED || event->kind == HIVE_EVENT_RUN ||
            event->kind == HIVE_EVENT_HEALED)
            marks[event - story->items] = true;
    }
}

/* Sets the entries of `marks`, which has one for each event of the story, for the direct causes of
 * `effect`. */
static void mark_causes(const struct hive_story *story, const struct hive_event *effect, bool *marks)
{
    if (story_is_time_out(effect))
        return; /* the user is the only cause, even if the queen was in a pre-vote */
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        if (rules[i].effect != effect->kind || has_lost_majority(effect)) /* not because it was elected */
            continue;
        for (const struct hive_event *event = effect; event > story->items;) {
            event--;
            if (rules[i].relation & WITHOUT_LEADER && has_found_leader(event) &&
                strcmp(event->node, effect->node) == 0)
                break;
            if (!is_cause(&rules[i], event, effect))
                continue;
            marks[event - story->items] = true;
            if (rules[i].relation & ONLY_LAST)
                break;
        }
    }
    const struct hive_event *loss = needs_loss(effect) ? loss_of_leader(story, effect) : NULL;
    if (effect->kind == HIVE_EVENT_PRE_VOTE && !effect->peer[0])
        loss = begin_of_search(story, effect);
    if (story_follows_time_out(story, effect))
        loss = story_time_out_in(story, effect->term - 1);
    if (loss)
        marks[loss - story->items] = true;
    if (effect->kind == HIVE_EVENT_CANDIDATE)
        mark_recoveries(story, effect, marks);
}

static bool is_answer(const struct hive_event *event, const struct hive_event *pre_vote)
{
    return (event->kind == HIVE_EVENT_WOULD_VOTE || event->kind == HIVE_EVENT_REFUSED) &&
           event->term == pre_vote->term && strcmp(event->peer, pre_vote->node) == 0;
}

const struct hive_event *story_next_answer(const struct hive_story *story, const struct hive_event *answer)
{
    for (const struct hive_event *event = answer + 1, *end = story_end(story); event < end; event++) {
        if (event->term != answer->term)
            continue;
        if (event->kind == HIVE_EVENT_CANDIDATE && strcmp(event->node, answer->peer) == 0)
            break;
        bool is_ballot = event->kind == HIVE_EVENT_WOULD_VOTE || event->kind == HIVE_EVENT_REFUSED;
        if (is_ballot && strcmp(event->node, answer->node) == 0 && strcmp(event->peer, answer->peer) == 0)
            return event;
    }
    return NULL;
}

size_t hive_story_why(const struct hive_story *story, const struct hive_event *event,
                      const struct hive_event **chain, size_t most)
{
    bool marks[HIVE_STORY_EVENTS] = {0};
    size_t last = (size_t)(event - story->items), count = 0;
    marks[last] = true;
    for (size_t i = last + 1; i-- > 0;) { /* causes come before effects */
        if (marks[i])
            mark_causes(story, &story->items[i], marks);
    }
    size_t total = 0;
    for (size_t i = last; event->kind == HIVE_EVENT_PRE_VOTE && i < story->count; i++) {
        if (is_answer(&story->items[i], event))
            marks[last = i] = true;
    }
    for (size_t i = 0; i <= last; i++)
        total += marks[i];
    for (size_t i = 0; i <= last; i++) { /* if there are too many, the end of the chain is more important */
        if (marks[i] && total-- <= most)
            chain[count++] = &story->items[i];
    }
    return count;
}

void hive_story_conclude(const struct hive_story *story, const struct hive_event *event, char *text,
                         size_t bytes)
{
    int votes = 1;
    text[0] = '\0';
    if (event->kind != HIVE_EVENT_PRE_VOTE)
        return;
    for (const struct hive_event *later = event; later < story_end(story); later++) {
        votes += later->kind == HIVE_EVENT_WOULD_VOTE && is_answer(later, event) &&
                 !story_next_answer(story, later);
        if (later->kind == HIVE_EVENT_CANDIDATE && later->term == event->term)
            return;
    }
    if (votes <= event->voters / 2)
        snprintf(text, bytes, "%s would get %d of %d needed votes: it does not become a candidate",
                 event->node, votes, event->voters / 2 + 1);
}

void story_conclude(const struct hive_story *story, const struct hive_event *event, int64_t settled_us,
                    char *text, size_t bytes)
{
    text[0] = '\0';
    if (event->time_us <= settled_us)
        hive_story_conclude(story, event, text, bytes);
}

const struct hive_event *hive_story_election(const struct hive_story *story, uint64_t term)
{
    const struct hive_event *attempt = NULL;
    for (const struct hive_event *event = story_end(story); event > story->items;) {
        event--;
        if (term && event->term != term)
            continue;
        if (event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_NOBODY_WON)
            return attempt && attempt->term > event->term ? attempt : event;
        if ((event->kind == HIVE_EVENT_PRE_VOTE || story_is_time_out(event)) && !attempt)
            attempt = event;
    }
    return attempt;
}
