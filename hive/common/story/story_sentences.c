/* A sentence for each event. It says why if the cause is a property of the event itself. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "reports/replication_events.h"
#include "story/story.h"

/* Returns the number of votes that a candidate has after the event `vote`, including its own. */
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
    const struct hive_event *candidate =
        story_last_before(story, event, HIVE_EVENT_CANDIDATE, event->node, event->term);
    if (candidate && candidate->voters && count_votes(story, event) <= candidate->voters / 2 + 1)
        snprintf(text, bytes, "%s has %d of %d needed votes", event->node, count_votes(story, event),
                 candidate->voters / 2 + 1);
    else
        snprintf(text, bytes, "%s has %d votes", event->node, count_votes(story, event));
}

static void describe_pre_vote(const struct hive_story *story, const struct hive_event *event, char *text,
                              size_t bytes)
{
    bool has_ended = hive_reason_of(event) == HIVE_REASON_LEADER_ENDED;
    char why[HIVE_EVENT_NODES_BYTES + 64];
    if (event->peer[0] && !story_follows_time_out(story, event))
        snprintf(why, sizeof why,
                 has_ended ? "the process of its leader %s has ended" : "no heartbeat from its leader %s",
                 event->peer);
    else
        snprintf(why, sizeof why, "%s", event->reason);
    snprintf(text, bytes, "%s starts a pre-vote for term %llu%s%s%s", event->node,
             (unsigned long long)event->term, why[0] ? ": " : "", why,
             EVENT_LEADER_IS_REMOVED(event) ? " after its removal" : "");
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

/* Writes a sentence about a change of links, such as "the link q1 - q2 was cut" or "q1, q2 were cut off from
 * q3, q4, q5". `done` is the verb. It comes before long lists, as the end of the text may not fit. */
static void describe_links(const struct hive_event *event, const char *done, char *text, size_t bytes)
{
    bool is_one = !strchr(event->node, ',') && !strchr(event->peer, ',');
    if (!event->node[0] && !event->peer[0])
        snprintf(text, bytes, "all links were %s", done);
    else if (!event->node[0] || !event->peer[0]) /* an empty side stands for all nodes */
        snprintf(text, bytes, "all links of %s%s were %s", event->node, event->peer, done);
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
    /* Queens before release 1.6.0 do not keep the addresses of former members; a wiped one is a new
     * member. */
    const char *node = event->node[0] ? event->node : "a removed or wiped queen";
    const char *peer = event->peer[0] ? event->peer : "a removed or wiped queen";
    unsigned long long term = event->term, from = event->from, to = event->to;
    bool is_handed_over = hive_reason_of(event) == HIVE_REASON_TRANSFER;
    text[0] = '\0';
    switch ((int)event->kind) {
    case HIVE_EVENT_STARTED:
        snprintf(text, bytes, "%s starts as a follower in term %llu", node, term);
        break;
    case HIVE_EVENT_PRE_VOTE:
        describe_pre_vote(story, event, text, bytes);
        break;
    case HIVE_EVENT_CANDIDATE:
        if (story_is_time_out(event)) {
            snprintf(text, bytes, "%s was timed out by the user, and is a candidate in term %llu", node,
                     term);
            break;
        }
        snprintf(text, bytes, "%s is a candidate in term %llu, and votes for itself%s%s%s", node, term,
                 is_handed_over   ? ": the leadership is handed over by "
                 : event->peer[0] ? ": no heartbeat from its leader "
                                  : "",
                 is_handed_over ? peer : event->peer,
                 story_follows_removal(event) ? ", which was removed" : "");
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
        if (hive_reason_of(event) == HIVE_REASON_WIPED)
            snprintf(text, bytes, "%s was wiped, and started without its data", node);
        else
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
    case HIVE_EVENT_BEHIND:
        snprintf(text, bytes, "%s answers; %s guesses next index %" PRIu64, peer, node,
                 EVENT_NEXT_INDEX(event));
        break;
    case HIVE_EVENT_MISMATCH:
        snprintf(text, bytes, "%s rejects the entries of %s: next index %" PRIu64, peer, node,
                 EVENT_NEXT_INDEX(event));
        break;
    case HIVE_EVENT_CAUGHT_UP:
        snprintf(text, bytes, "%s has caught up with %s to match index %" PRIu64, peer, node,
                 EVENT_MATCH_INDEX(event));
        break;
    case HIVE_EVENT_WRITE_DONE:
        snprintf(text, bytes, "%s acknowledged x=%" PRIu64 " as entry %" PRIu64, node, EVENT_VALUE(event),
                 EVENT_ENTRY_INDEX(event));
        break;
    case HIVE_EVENT_WRITE_REFUSED:
        snprintf(text, bytes, "%s did not take x=%" PRIu64 ": %s", node, EVENT_VALUE(event), event->reason);
        break;
    case HIVE_EVENT_WRITE_UNKNOWN:
        snprintf(text, bytes, "%s did not acknowledge x=%" PRIu64 ": outcome unknown", node,
                 EVENT_VALUE(event));
        break;
    default: /* the other steps of a write and the lists of voters are only drawn */
        break;
    }
}
