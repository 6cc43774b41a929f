/* The events of queens and of the launcher: merges them into the story, and chooses those to show. */
#include <stdio.h>
#include <string.h>

#include "base/reason.h"
#include "model/format.h"
#include "model/model_private.h"
#include "reports/replication_events.h"
#include "story/story.h"

#define WRITES_KEPT  4
#define ENTRIES_KEPT 32 /* more writes than the picture of the logs has room for */

/* How each kind of event is shown. A kind without a row is shown as a step of an election. */
static const struct {
    bool is_shown;
    enum event_level level;
    enum event_kind kind;
    /* The user's action that causes it. */
    enum action_kind action;
} looks[EVENT_ALL_KINDS] = {
    [HIVE_EVENT_CANDIDATE] = {true, EVENT_WARNING, EVENT_STEP, ACTION_NONE},
    [HIVE_EVENT_LEADER] = {true, EVENT_GOOD, EVENT_ELECTED, ACTION_NONE},
    [HIVE_EVENT_DROPPED] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_KILLED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_KILL},
    [HIVE_EVENT_TERMINATED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_STOP},
    [HIVE_EVENT_DIED] = {true, EVENT_BAD, EVENT_LOST, ACTION_NONE},
    [HIVE_EVENT_PAUSED] = {true, EVENT_WARNING, EVENT_LOST, ACTION_PAUSE},
    [HIVE_EVENT_RESUMED] = {true, EVENT_GOOD, EVENT_BACK, ACTION_RESUME},
    [HIVE_EVENT_RUN] = {true, EVENT_GOOD, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_CUT] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_CUT},
    [HIVE_EVENT_DELAYED] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_DELAY},
    [HIVE_EVENT_LOSSY] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_LOSE},
    [HIVE_EVENT_HEALED] = {true, EVENT_GOOD, EVENT_OTHER, ACTION_HEAL},
    [HIVE_EVENT_SLOWED] = {true, EVENT_INFO, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_CLIENT] = {true, EVENT_INFO, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_NOBODY_WON] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_WRITE_DONE] = {true, EVENT_GOOD, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_WRITE_REFUSED] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
    [HIVE_EVENT_WRITE_UNKNOWN] = {true, EVENT_WARNING, EVENT_OTHER, ACTION_NONE},
};

/* Returns true if the event separates the nodes in the list `side` from all others. The event's list of the
 * others may lack its last drones if it is long. An empty list stands for all nodes. */
static bool is_partition(const struct model *model, const struct hive_event *event, const char *side)
{
    for (size_t i = 0; i < model->node_count; i++) {
        const struct node *node = model->nodes[i];
        bool is_inside = story_has_name(side, node->name), is_peer = story_has_name(event->peer, node->name);
        bool is_named = !event->node[0] || story_has_name(event->node, node->name);
        bool must_be_listed = event->peer[0] && node->is_supervised && node->role == HIVE_ROLE_QUEEN;
        if (is_inside != is_named || (must_be_listed && is_inside == is_peer))
            return false;
    }
    return true;
}

static bool is_own_link_action(const struct model *model, const struct hive_event *event)
{
    const struct action *own = &model->link_action;
    int64_t after_ms = event->time_us / 1000 - model->link_action_ms;
    if (after_ms < -CLOCK_SLACK_MS || after_ms >= OWN_ACTION_MS)
        return false;
    if (own->kind == ACTION_DELAY || own->kind == ACTION_LOSE)
        return own->kind == looks[event->kind].action && is_partition(model, event, own->node);
    if (event->reason[0])
        return false; /* with a reason, only a delay or a loss has begun or ended */
    if (own->kind == ACTION_PARTITION)
        return event->kind == HIVE_EVENT_CUT && event->peer[0] && is_partition(model, event, own->node);
    return own->kind == looks[event->kind].action && strcmp(own->node, event->node) == 0 &&
           strcmp(own->other, event->peer) == 0;
}

/* Returns true if the user's last action has caused the event, and then forgets the action. An action causes
 * only one event: the next such event is another program's. */
static bool claim_event(struct model *model, const struct hive_event *event)
{
    enum action_kind action = looks[event->kind].action;
    struct node *node = model_node_named(model, event->node);
    if (action == ACTION_CUT || action == ACTION_HEAL || action == ACTION_DELAY || action == ACTION_LOSE) {
        bool is_own = is_own_link_action(model, event);
        if (is_own)
            model->link_action = (struct action){0};
        return is_own;
    }
    bool is_recent = node && llabs(event->time_us / 1000 - node->action_ms) < OWN_ACTION_MS;
    enum action_kind last = is_recent ? node->last_action : ACTION_NONE;
    bool is_own = action && last == action;
    if (is_own)
        node->last_action = ACTION_NONE;
    return is_own;
}

/* Returns the name of the node with this address. A former member is named like the nodes without a name,
 * which leave out a host that they share. */
static const char *present_name(const void *context, const char *address)
{
    const struct model *model = context;
    const struct node *node = model_node(model, address);
    if (node)
        return node->name;
    const struct node *first = model->node_count ? model->nodes[0] : NULL;
    if (first && first->host_bytes && strncmp(first->address, address, first->host_bytes + 1) == 0)
        return address + first->host_bytes;
    return address;
}

/* Returns true if the event says that a follower has caught up which was started after the leader's election.
 * Only that is news, since any follower can be a moment behind after an election. */
static bool has_caught_up_after_start(const struct hive_story *story, const struct hive_event *event)
{
    if (event->kind != HIVE_EVENT_CAUGHT_UP)
        return false;
    const struct hive_event *start = story_last_before(story, event, HIVE_EVENT_RUN, event->peer, 0);
    return start && story_last_before(story, start, HIVE_EVENT_LEADER, event->node, event->term);
}

/* Appends the cause to the sentence about a new leader, if that cause is the removal of the old one. */
static void append_removal(const struct hive_story *story, const struct hive_event *elected, char *text,
                           size_t bytes)
{
    const struct hive_event *candidacy =
        story_last_before(story, elected, HIVE_EVENT_CANDIDATE, elected->node, elected->term);
    if (candidacy && story_follows_removal(candidacy))
        format_append(text, bytes, ", as %s was removed", candidacy->peer);
}

/* Adds an event of the story to the model's list of events for the screen. The death and the return of a node
 * are reported as changes of its condition instead (see is_reported in conditions.c), unless `is_missed` says
 * that they were over before the first poll. */
static void show_event(struct model *model, const struct hive_event *event, bool is_missed)
{
    char text[EVENT_TEXT_BYTES];
    enum event_level level = looks[event->kind].is_shown ? looks[event->kind].level : EVENT_INFO;
    enum event_kind kind = looks[event->kind].is_shown ? looks[event->kind].kind : EVENT_STEP;
    hive_story_describe(&model->story, event, text, sizeof text);
    if (claim_event(model, event))
        snprintf(text + strlen(text), sizeof text - strlen(text), " by you");
    if (event->kind == HIVE_EVENT_LEADER)
        append_removal(&model->story, event, text, sizeof text);
    if (event->kind == HIVE_EVENT_FOLLOWER && hive_reason_of(event) == HIVE_REASON_MAJORITY_LOST) {
        bool is_old = model_has_newer_leader(model, event->term); /* it was paused, for example: no loss */
        level = is_old ? EVENT_INFO : EVENT_BAD;
        kind = is_old ? EVENT_OTHER : EVENT_LOST;
    }
    if (has_caught_up_after_start(&model->story, event) || story_is_time_out(event))
        kind = EVENT_OTHER;
    if (event->kind == HIVE_EVENT_RUN && !is_missed) {
        level = EVENT_INFO;
        kind = EVENT_STEP;
    }
    if (event->kind != HIVE_EVENT_DIED || is_missed)
        events_add_from_story(&model->events, event, level, kind, text);
}

/* Returns true if no events of the queen up to `time_us` are still to come: it is not up, reports no events,
 * or has answered since and has no events that are not taken yet. */
static bool is_heard(const struct model *model, const struct node *node, int64_t time_us)
{
    int64_t answered_ms = model->unix_ms - (model->now_ms - node->answered_ms);
    return node->condition != CONDITION_UP || !node->health.last_event ||
           (node->health.last_event <= node->events_taken && answered_ms > time_us / 1000);
}

void model_settle_story(struct model *model)
{
    const struct hive_event *found;
    for (size_t i = 0; model->has_open_story && i < model->queen_count; i++) {
        if (!is_heard(model, model->nodes[i], model->story.items[model->story.count - 1].time_us))
            return;
    }
    while (model->has_open_story && ((found = hive_story_add_lost_leader(&model->story, false)) ||
                                     (found = hive_story_settle(&model->story))))
        show_event(model, found, false);
    model->has_open_story = false;
}

/* Removes the events of old writes from the story when the write of `value` begins. A write has dozens of
 * events, which must not displace those of elections. The event of the leader that has appended a write stays
 * longer, since it names the entry in the picture of the logs. */
static void forget_old_writes(struct hive_story *story, uint64_t value)
{
    size_t end = 0, kept = 0;
    for (size_t i = 0; i < story->count; i++)
        if (story->items[i].kind == HIVE_EVENT_WRITE_SENT &&
            EVENT_VALUE(&story->items[i]) + WRITES_KEPT <= value)
            end = i;
    for (size_t i = 0; i < story->count; i++) {
        const struct hive_event *event = &story->items[i];
        bool names_entry = event->kind == HIVE_EVENT_APPENDED && !event->peer[0];
        bool is_of_write = event_is_in(event->kind, EVENTS_OF_WRITE) ||
                           (event->kind == HIVE_EVENT_VOTERS && EVENT_ENTRY_INDEX(event));
        if (i >= end || !is_of_write || (names_entry && EVENT_VALUE(event) + ENTRIES_KEPT > value))
            story->items[kept++] = *event;
    }
    story->count = kept;
}

static void add_to_story(struct model *model, const struct hive_event *event, bool is_missed)
{
    struct hive_event named = *event;
    story_use_names(&model->story, &named, present_name, model);
    if (event->kind == HIVE_EVENT_WRITE_SENT)
        forget_old_writes(&model->story, EVENT_VALUE(event));
    const struct hive_event *added = hive_story_add(&model->story, &named);
    model->has_open_story |= added != NULL;
    /* The other events of a write, and the lists of voters, appear only in diagrams. */
    if (added &&
        (!event_is_in(event->kind, EVENTS_OF_WRITE | EVENTS_OF_VOTERS) || looks[event->kind].is_shown))
        show_event(model, added, is_missed);
}

void model_take_story(struct model *model, struct node *node, const struct hive_event *events, size_t count)
{
    model_report(
        model, &(struct update){.kind = UPDATE_STORY, .node = node, .events = events, .event_count = count});
    for (size_t i = 0; i < count; i++)
        add_to_story(model, &events[i], false);
    if (count == 1 && event_is_in(events->kind, EVENTS_OF_WRITER))
        return; /* the event is the dashboard's own */
    node->events_taken = count > 0 ? events[count - 1].number : 0;
    if (node->events_taken < node->health.last_event) /* some were lost, or not understood */
        node->events_taken = node->health.last_event;
    model_settle_story(model);
}

void model_take_write_event(struct model *model, const struct hive_event *event)
{
    if (model->node_count > 0) /* a recording needs some node, and the event names its own queen */
        model_take_story(model, model->nodes[0], event, 1);
}

uint64_t model_launcher_events_taken(const struct model *model, const struct hive_cluster_file *cluster_file)
{
    size_t count = cluster_file->event_count;
    uint64_t last = count ? cluster_file->events[count - 1].number : 0;
    return last < model->launcher_events_taken ? 0 /* a new launcher counts from 1 again */
                                               : model->launcher_events_taken;
}

/* Returns true if the launcher's event at index `at`, or a later one, starts the node of that event. */
static bool has_returned(const struct hive_cluster_file *cluster_file, size_t at)
{
    const struct hive_event *events = cluster_file->events;
    for (size_t i = at; i < cluster_file->event_count; i++) {
        if (events[i].kind == HIVE_EVENT_RUN && strcmp(events[i].node, events[at].node) == 0)
            return true;
    }
    return false;
}

void model_take_launcher_events(struct model *model, const struct hive_cluster_file *cluster_file)
{
    bool is_first = !model->has_launcher_events;
    model->has_launcher_events = cluster_file->has_events;
    model->launcher_events_taken = model_launcher_events_taken(model, cluster_file);
    for (size_t i = 0; i < cluster_file->event_count; i++) {
        if (cluster_file->events[i].number <= model->launcher_events_taken)
            continue;
        model->launcher_events_taken = cluster_file->events[i].number;
        add_to_story(model, &cluster_file->events[i], is_first && has_returned(cluster_file, i));
    }
}

/* ---- queens that keep no events ---- */

static bool has_transition(const struct hive_health *health, const struct hive_transition *transition)
{
    for (size_t i = 0; i < health->transition_count; i++) {
        if (health->transitions[i].term == transition->term &&
            health->transitions[i].state == transition->state)
            return true;
    }
    return false;
}

static void report_transition(struct model *model, const struct node *node, const struct hive_health *health,
                              size_t at)
{
    const struct hive_transition *now = &health->transitions[at];
    const struct hive_transition *before = at ? now - 1 : NULL;
    struct events *events = &model->events;
    int64_t time_ms = now->time_ms - node->clock_ms;
    unsigned long long term = now->term;
    if (now->state == HIVE_RAFT_LEADER)
        events_add(events, time_ms, EVENT_GOOD, EVENT_ELECTED, node->name, "%s became leader of term %llu",
                   node->name, term);
    else if (hive_health_is_pre_vote(health, at))
        events_add(events, time_ms, EVENT_INFO, EVENT_STEP, node->name, "%s starts a pre-vote for term %llu",
                   node->name, term + 1);
    else if (now->state == HIVE_RAFT_CANDIDATE)
        events_add(events, time_ms, EVENT_WARNING, EVENT_STEP, node->name, "%s is a candidate in term %llu",
                   node->name, term);
    else if (before && before->state == HIVE_RAFT_LEADER && hive_reason_of(now) == HIVE_REASON_MAJORITY_LOST)
        events_add(events, time_ms, EVENT_BAD, EVENT_LOST, node->name,
                   "%s lost the majority and stepped down", node->name);
    else if (now->state == HIVE_RAFT_FOLLOWER && before && before->state == HIVE_RAFT_LEADER)
        events_add(events, time_ms, EVENT_WARNING, EVENT_STEP, node->name, "%s stepped down in term %llu%s%s",
                   node->name, term, now->reason[0] ? ": " : "", now->reason);
    else if (now->state == HIVE_RAFT_FOLLOWER && before && before->state == HIVE_RAFT_CANDIDATE &&
             !hive_health_is_pre_vote(health, at - 1))
        events_add(events, time_ms, EVENT_INFO, EVENT_STEP, node->name, "%s is a follower in term %llu",
                   node->name, term);
}

void model_report_transitions(struct model *model, const struct node *node, const struct hive_health *health)
{
    for (size_t i = 0; i < health->transition_count && !health->last_event;
         i++) { /* queens with events go through model_take_story */
        if (!node->has_health || !has_transition(&node->health, &health->transitions[i]))
            report_transition(model, node, health, i);
    }
}
