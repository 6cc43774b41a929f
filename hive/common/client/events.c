/* One table says which events cause which. The sentences are the other half: they say "why" where the cause
 * is a property of the event itself. */
#include "hive/events.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"

/* clang-format off */
const char *const hive_event_names[] = {
    [HIVE_EVENT_STARTED]    = "started",
    [HIVE_EVENT_PRE_VOTE]   = "pre-vote",
    [HIVE_EVENT_CANDIDATE]  = "candidate",
    [HIVE_EVENT_WOULD_VOTE] = "would-vote",
    [HIVE_EVENT_VOTED]      = "voted",
    [HIVE_EVENT_REFUSED]    = "refused",
    [HIVE_EVENT_GOT_VOTE]   = "got-vote",
    [HIVE_EVENT_LEADER]     = "leader",
    [HIVE_EVENT_FOLLOWER]   = "follower",
    [HIVE_EVENT_FOLLOWS]    = "follows",
    [HIVE_EVENT_DROPPED]    = "dropped",
    [HIVE_EVENT_KILLED]     = "killed",
    [HIVE_EVENT_TERMINATED] = "terminated",
    [HIVE_EVENT_DIED]       = "died",
    [HIVE_EVENT_PAUSED]     = "paused",
    [HIVE_EVENT_RESUMED]    = "resumed",
    [HIVE_EVENT_RUN]        = "run",
    [HIVE_EVENT_CUT]        = "cut",
    [HIVE_EVENT_DELAYED]    = "delayed",
    [HIVE_EVENT_LOSSY]      = "lossy",
    [HIVE_EVENT_HEALED]     = "healed",
    [HIVE_EVENT_SLOWED]     = "slowed",
    [HIVE_EVENT_CLIENT]     = "client",
    [HIVE_EVENT_NOBODY_WON] = "nobody-won",
    [HIVE_EVENT_KINDS]      = NULL,
};

#define EVENT(member) HIVE_JSON_AT(struct hive_event, member)

const struct hive_json_field hive_event_fields[] = {
    {"number",  HIVE_JSON_NUMBER, EVENT(number),  .is_required = true},
    {"time_us", HIVE_JSON_NUMBER, EVENT(time_us), .is_required = true},
    {"event",   HIVE_JSON_CHOICE, EVENT(kind),    .is_required = true, .names = hive_event_names},
    {"node",    HIVE_JSON_TEXT,   EVENT(node)},
    {"peer",    HIVE_JSON_TEXT,   EVENT(peer)},
    {"term",    HIVE_JSON_NUMBER, EVENT(term)},
    {"from",    HIVE_JSON_NUMBER, EVENT(from)},
    {"to",      HIVE_JSON_NUMBER, EVENT(to)},
    {"voters",  HIVE_JSON_INT,    EVENT(voters)},
    {"reason",  HIVE_JSON_TEXT,   EVENT(reason)},
    {"reason_code", HIVE_JSON_CHOICE, EVENT(reason_code), .names = hive_reason_names},
    {0},
};

static const struct hive_json_field list_fields[] = {
    {"address", HIVE_JSON_TEXT,   HIVE_JSON_AT(struct hive_event_list, address), .is_required = true},
    {"clock",   HIVE_JSON_TEXT,   HIVE_JSON_AT(struct hive_event_list, clock)},
    {"now_us",  HIVE_JSON_NUMBER, HIVE_JSON_AT(struct hive_event_list, now_us), .is_required = true},
    {0},
};
/* clang-format on */

int hive_event_list_parse(const char *json, size_t bytes, struct hive_event_list *list,
                          struct hive_error *error)
{
    *list = (struct hive_event_list){0};
    const cJSON *items = NULL, *item;
    cJSON *document = hive_json_parse_object(json, bytes, error);
    int result = document ? hive_json_read(document, list_fields, list, error) : -EINVAL;
    if (!result)
        result = hive_json_array(document, "events", &items, error) ? -EINVAL : 0;
    list->items = hive_calloc((size_t)cJSON_GetArraySize(items) + 1, sizeof *list->items);
    cJSON_ArrayForEach(item, items) {
        struct hive_event *event = &list->items[list->count];
        *event = (struct hive_event){0};
        if (hive_json_read(item, hive_event_fields, event, NULL))
            continue; /* of a newer version */
        snprintf(event->node, sizeof event->node, "%.*s", (int)sizeof event->node - 1, list->address);
        list->count++;
    }
    cJSON_Delete(document);
    return result;
}

void hive_event_list_finish(struct hive_event_list *list)
{
    free(list->items);
    *list = (struct hive_event_list){0};
}

void hive_event_clock(char clock[HIVE_EVENT_CLOCK_BYTES])
{
    struct hive_buffer id = {0};
    hive_file_read("/proc/sys/kernel/random/boot_id", 100, &id, NULL);
    snprintf(clock, HIVE_EVENT_CLOCK_BYTES, "%.*s", id.data ? (int)strcspn(id.data, "\n") : 0,
             id.data ? id.data : "");
    hive_buffer_finish(&id);
}

int64_t hive_event_offset_us(const char *clock, int64_t now_us, int64_t round_trip_us)
{
    char own[HIVE_EVENT_CLOCK_BYTES];
    hive_event_clock(own);
    return *own && strcmp(clock, own) == 0 ? 0 : hive_clock_monotonic_us() - round_trip_us / 2 - now_us;
}

/* ---- the list ---- */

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
        if (at == 0)
            return NULL; /* older than all others */
        memmove(&story->items[0], &story->items[1], (at - 1) * sizeof *story->items);
        at--;
    } else {
        memmove(&story->items[at + 1], &story->items[at], (story->count - at) * sizeof *story->items);
        story->count++;
    }
    story->items[at] = *event;
    return &story->items[at];
}

/* The newest event of that kind before `end`; `node` NULL and `term` 0: of any. */
static const struct hive_event *find(const struct hive_story *story, const struct hive_event *end,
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

static const struct hive_event *end_of(const struct hive_story *story)
{
    return story->items + story->count;
}

/* ---- elections without a winner ---- */

/* The event that ends the candidacy; NULL: it has not ended, as far as is known. */
static const struct hive_event *end_of_candidacy(const struct hive_story *story,
                                                 const struct hive_event *candidate)
{
    for (const struct hive_event *event = candidate + 1; event < end_of(story); event++) {
        bool is_end = event->kind == HIVE_EVENT_FOLLOWER || event->kind == HIVE_EVENT_PRE_VOTE ||
                      event->kind == HIVE_EVENT_CANDIDATE || event->kind == HIVE_EVENT_STARTED;
        if (is_end && strcmp(event->node, candidate->node) == 0)
            return event;
    }
    return NULL;
}

static const struct hive_event *settle_term(struct hive_story *story, uint64_t term)
{
    const struct hive_event *last = NULL;
    int candidates = 0;
    for (const struct hive_event *event = story->items; event < end_of(story); event++) {
        if (event->term != term)
            continue;
        if (event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS ||
            event->kind == HIVE_EVENT_NOBODY_WON)
            return NULL;
        if (event->kind == HIVE_EVENT_VOTED &&
            !find(story, end_of(story), HIVE_EVENT_CANDIDATE, event->peer, term))
            return NULL; /* a candidate whose events are not known */
        if (event->kind != HIVE_EVENT_CANDIDATE)
            continue;
        const struct hive_event *end = end_of_candidacy(story, event);
        if (!end)
            return NULL;
        last = last && last > end ? last : end;
        candidates++;
    }
    if (!last)
        return NULL;
    /* What follows from it comes later. Somebody may try again before the last candidate gives up. */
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
    for (; event < end_of(story); event++) {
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
            find(story, end_of(story), HIVE_EVENT_LEADER, NULL, follows->term))
            continue;
        const struct hive_event *vote = find(story, end_of(story), HIVE_EVENT_VOTED, NULL, follows->term);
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
    const struct hive_event *leader = find(story, end_of(story), HIVE_EVENT_LEADER, NULL, 0);
    for (const struct hive_event *event = leader ? leader + 1 : story->items; event < end_of(story);
         event++) {
        bool is_loss = event->kind == HIVE_EVENT_KILLED || event->kind == HIVE_EVENT_TERMINATED ||
                       event->kind == HIVE_EVENT_DIED || event->kind == HIVE_EVENT_PAUSED ||
                       event->kind == HIVE_EVENT_CUT;
        if (event->time_us < since_us)
            continue;
        if ((event->kind == HIVE_EVENT_PRE_VOTE && leader && event->term > leader->term) ||
            (is_loss && leader && strcmp(event->node, leader->node) == 0))
            return true;
    }
    return false;
}

const struct hive_event *hive_story_find(const struct hive_story *story, int64_t time_us,
                                         enum hive_event_kind kind, const char *node)
{
    for (const struct hive_event *event = end_of(story); event > story->items;) {
        event--;
        if (event->time_us == time_us && event->kind == kind && strcmp(event->node, node) == 0)
            return event;
    }
    return NULL;
}

/* ---- sentences ---- */

/* With its own vote. */
static int count_votes(const struct hive_story *story, const struct hive_event *vote)
{
    int votes = 1;
    for (const struct hive_event *event = story->items; event <= vote; event++) {
        if (event->kind == HIVE_EVENT_GOT_VOTE && event->term == vote->term &&
            strcmp(event->node, vote->node) == 0)
            votes++;
    }
    return votes;
}

static void describe_votes(const struct hive_story *story, const struct hive_event *event, char *text,
                           size_t bytes)
{
    const struct hive_event *candidate = find(story, event, HIVE_EVENT_CANDIDATE, event->node, event->term);
    if (candidate && candidate->voters)
        snprintf(text, bytes, "%s has %d of %d votes", event->node, count_votes(story, event),
                 candidate->voters);
    else
        snprintf(text, bytes, "%s has %d votes", event->node, count_votes(story, event));
}

static void describe_pre_vote(const struct hive_event *event, char *text, size_t bytes)
{
    bool has_ended = hive_reason_of(event) == HIVE_REASON_LEADER_ENDED;
    char why[HIVE_EVENT_NODES_BYTES + 64];
    if (event->peer[0])
        snprintf(why, sizeof why,
                 has_ended ? "the process of its leader %s has ended" : "no heartbeat from its leader %s",
                 event->peer);
    else
        snprintf(why, sizeof why, "%s", event->reason);
    snprintf(text, bytes, "%s starts a pre-vote for term %llu%s%s", event->node,
             (unsigned long long)event->term, why[0] ? ": " : "", why);
}

static void describe_follower(const struct hive_story *story, const struct hive_event *event, char *text,
                              size_t bytes)
{
    const struct hive_event *before = event;
    while (before-- > story->items) {
        bool is_role = before->kind == HIVE_EVENT_PRE_VOTE || before->kind == HIVE_EVENT_CANDIDATE ||
                       before->kind == HIVE_EVENT_LEADER || before->kind == HIVE_EVENT_FOLLOWER;
        if (is_role && strcmp(before->node, event->node) == 0)
            break;
    }
    enum hive_event_kind role = before >= story->items ? before->kind : HIVE_EVENT_FOLLOWER;
    unsigned long long term = event->term;
    if (role == HIVE_EVENT_LEADER && hive_reason_of(event) == HIVE_REASON_MAJORITY_LOST)
        snprintf(text, bytes, "%s lost the majority and stepped down", event->node);
    else if (role == HIVE_EVENT_LEADER)
        snprintf(text, bytes, "%s stepped down in term %llu%s%s", event->node, term,
                 event->reason[0] ? ": " : "", event->reason);
    else if (role == HIVE_EVENT_CANDIDATE && before->term == event->term)
        snprintf(text, bytes, "%s gives up as a candidate of term %llu: %s", event->node, term,
                 event->reason);
    else if (role == HIVE_EVENT_PRE_VOTE)
        snprintf(text, bytes, "%s is a follower in term %llu: %s", event->node, term, event->reason);
    else
        snprintf(text, bytes, "%s is a follower in term %llu", event->node, term);
}

#define SHORT_LIST_BYTES 16 /* "q1, q2, q3, q4" */

/* "the link q1 - q2 was cut", "q1, q2 were cut off from q3, q4, q5". The verb comes before long lists, as the
 * end of the text may not fit. */
static void describe_links(const struct hive_event *event, const char *done, char *text, size_t bytes)
{
    bool is_one = !strchr(event->node, ',') && !strchr(event->peer, ',');
    if (!event->node[0])
        snprintf(text, bytes, "all links were %s", done);
    else if (is_one)
        snprintf(text, bytes, "the link %s - %s was %s", event->node, event->peer, done);
    else if (strcmp(event->node, event->peer) == 0) /* 'launcher delay queens queens 50ms' */
        snprintf(text, bytes, "links were %s between %s", done, event->node);
    else if (event->kind == HIVE_EVENT_CUT &&
             (!strchr(event->node, ',') || strlen(event->node) <= SHORT_LIST_BYTES))
        snprintf(text, bytes, "%s %s cut off from %s", event->node, strchr(event->node, ',') ? "were" : "was",
                 event->peer);
    else
        snprintf(text, bytes, "links were %s between %s and %s", done, event->node, event->peer);
}

void hive_story_describe(const struct hive_story *story, const struct hive_event *event, char *text,
                         size_t bytes)
{
    /* Queens do not keep the addresses of former members; a wiped one is a new member. */
    const char *node = event->node[0] ? event->node : "a removed or wiped queen";
    const char *peer = event->peer[0] ? event->peer : "a removed or wiped queen";
    unsigned long long term = event->term, from = event->from, to = event->to;
    bool is_handed_over = hive_reason_of(event) == HIVE_REASON_TRANSFER;
    text[0] = '\0';
    switch (event->kind) {
    case HIVE_EVENT_STARTED:
        snprintf(text, bytes, "%s starts as a follower in term %llu", node, term);
        break;
    case HIVE_EVENT_PRE_VOTE:
        describe_pre_vote(event, text, bytes);
        break;
    case HIVE_EVENT_CANDIDATE:
        snprintf(text, bytes, "%s is a candidate in term %llu, and votes for itself%s%s", node, term,
                 is_handed_over   ? ": the leadership is handed over by "
                 : event->peer[0] ? ": no heartbeat from its leader "
                                  : "",
                 is_handed_over ? peer : event->peer);
        break;
    case HIVE_EVENT_WOULD_VOTE:
        snprintf(text, bytes, "%s would vote for %s in term %llu", node, peer, term);
        break;
    case HIVE_EVENT_VOTED:
        snprintf(text, bytes, "%s votes for %s in term %llu", node, peer, term);
        break;
    case HIVE_EVENT_REFUSED:
        snprintf(text, bytes, "%s refuses %s: %s", node, peer, event->reason);
        break;
    case HIVE_EVENT_GOT_VOTE:
        describe_votes(story, event, text, bytes);
        break;
    case HIVE_EVENT_LEADER:
        if (hive_reason_of(event) == HIVE_REASON_ELECTED_EARLIER)
            snprintf(text, bytes, "%s already leads term %llu; no queen that answers remembers the election",
                     node, term);
        else
            snprintf(text, bytes, "%s became leader of term %llu", node, term);
        break;
    case HIVE_EVENT_FOLLOWER:
        describe_follower(story, event, text, bytes);
        break;
    case HIVE_EVENT_FOLLOWS:
        snprintf(text, bytes, "%s follows %s in term %llu", node, peer, term);
        break;
    case HIVE_EVENT_DROPPED:
        if (from == to)
            snprintf(text, bytes, "%s drops entry %llu of term %llu, never committed", node, to, term);
        else
            snprintf(text, bytes, "%s drops entries %llu to %llu, never committed", node, from, to);
        break;
    case HIVE_EVENT_KILLED:
        snprintf(text, bytes, "%s was killed", node);
        break;
    case HIVE_EVENT_TERMINATED:
        snprintf(text, bytes, "%s was stopped", node);
        break;
    case HIVE_EVENT_DIED:
        snprintf(text, bytes, "%s died: %s", node, event->reason);
        break;
    case HIVE_EVENT_PAUSED:
        snprintf(text, bytes, "%s was paused", node);
        break;
    case HIVE_EVENT_RESUMED:
        snprintf(text, bytes, "%s was resumed", node);
        break;
    case HIVE_EVENT_RUN:
        snprintf(text, bytes, "%s was started", node);
        break;
    case HIVE_EVENT_CUT:
        describe_links(event, "cut", text, bytes);
        break;
    case HIVE_EVENT_DELAYED:
        describe_links(event, "delayed", text, bytes);
        break;
    case HIVE_EVENT_LOSSY:
        describe_links(event, "made lossy", text, bytes);
        break;
    case HIVE_EVENT_HEALED:
        describe_links(event, event->reason[0] ? event->reason : "healed", text, bytes);
        break;
    case HIVE_EVENT_SLOWED:
        if (to)
            snprintf(text, bytes, "slow mode: elections take %llu times as long", to);
        else
            snprintf(text, bytes, "normal speed again");
        break;
    case HIVE_EVENT_CLIENT:
        snprintf(text, bytes, "the client%s%s: write %llu %s", event->node[0] ? " at " : "", event->node, to,
                 event->reason);
        break;
    case HIVE_EVENT_NOBODY_WON:
        snprintf(text, bytes, "term %llu: %snobody won", term, event->voters > 1 ? "split vote, " : "");
        break;
    case HIVE_EVENT_KINDS:
        break;
    }
}

/* ---- causes ---- */

/* How a cause is related to its effect. All that are given must hold. */
enum {
    SAME_NODE = 1,
    BY_PEER = 2, /* its node is the peer of the effect */
    TO_NODE = 4, /* its peer is the node of the effect */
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

/* `names` is a list such as "q1, q2"; an empty one stands for all. */
static bool has_name(const char *names, const char *name)
{
    size_t bytes = strlen(name);
    for (const char *at = names; bytes && (at = strstr(at, name)); at += bytes) {
        bool is_start = at == names || at[-1] == ' ', is_end = !at[bytes] || at[bytes] == ',';
        if (is_start && is_end)
            return true;
    }
    return !names[0];
}

static bool is_between(const struct hive_event *links, const char *one, const char *other)
{
    return (has_name(links->node, one) && has_name(links->peer, other)) ||
           (has_name(links->node, other) && has_name(links->peer, one));
}

/* A restarted leader comes back as a follower, so its old followers still time out. */
static bool is_start_of_lost_leader(const struct hive_story *story, const struct hive_event *event,
                                    const struct hive_event *effect)
{
    if (event->kind != HIVE_EVENT_RUN || strcmp(event->node, effect->peer) != 0)
        return false;
    const struct hive_event *follows = find(story, effect, HIVE_EVENT_FOLLOWS, effect->node, 0);
    return follows && follows < event;
}

/* What the launcher, or somebody else, did last to the leader or to the way to it, if that did harm. */
static const struct hive_event *loss_of_leader(const struct hive_story *story,
                                               const struct hive_event *effect)
{
    bool is_any = effect->kind == HIVE_EVENT_FOLLOWER; /* a leader without a majority */
    for (const struct hive_event *event = effect; event > story->items;) {
        event--;
        bool is_link = event->kind >= HIVE_EVENT_CUT && event->kind <= HIVE_EVENT_HEALED;
        if (event->kind < HIVE_EVENT_KILLED || event->kind > HIVE_EVENT_HEALED)
            continue;
        bool concerns =
            is_any    ? !is_link || has_name(event->node, effect->node) || has_name(event->peer, effect->node)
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

/* A new one, or after a pre-vote the same one again. */
static bool has_found_leader(const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_FOLLOWS ||
           (event->kind == HIVE_EVENT_FOLLOWER && hive_reason_of(event) == HIVE_REASON_LEADER_FOUND);
}

static bool needs_loss(const struct hive_event *event)
{
    return ((event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE) && event->peer[0]) ||
           has_lost_majority(event);
}

/* A queen that asks for votes again, or was the leader itself: where its time without a leader began. */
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

/* Without a majority, a queen searches until nodes or links are back. */
static void mark_recoveries(const struct hive_story *story, const struct hive_event *candidate, bool *marks)
{
    const struct hive_event *event = begin_of_search(story, candidate);
    for (; event && event < candidate; event++) {
        if (event->kind == HIVE_EVENT_RESUMED || event->kind == HIVE_EVENT_RUN ||
            event->kind == HIVE_EVENT_HEALED)
            marks[event - story->items] = true;
    }
}

/* Marks the direct causes of the event. */
static void mark_causes(const struct hive_story *story, const struct hive_event *effect, bool *marks)
{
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
    for (const struct hive_event *later = event; later < end_of(story); later++) {
        votes += later->kind == HIVE_EVENT_WOULD_VOTE && is_answer(later, event);
        if (later->kind == HIVE_EVENT_CANDIDATE && later->term == event->term)
            return;
    }
    if (votes <= event->voters / 2)
        snprintf(text, bytes, "%s would get %d of %d votes, and needs %d: it does not become a candidate",
                 event->node, votes, event->voters, event->voters / 2 + 1);
}

const struct hive_event *hive_story_election(const struct hive_story *story, uint64_t term)
{
    const struct hive_event *attempt = NULL;
    for (const struct hive_event *event = end_of(story); event > story->items;) {
        event--;
        if (term && event->term != term)
            continue;
        if (event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_NOBODY_WON)
            return attempt && attempt->term > event->term ? attempt : event;
        if (event->kind == HIVE_EVENT_PRE_VOTE && !attempt)
            attempt = event;
    }
    return attempt;
}
