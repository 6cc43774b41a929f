/* Chooses the election or write to show. If the queens report no events, the timeline stands in for them; it
 * has roles, but no messages. */
#include "model/last_election.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "reports/replication_events.h"
#include "story/story.h"

#define NAME_COLUMNS 9
#define STEPS        40
#define SPANS        12 /* the newest spans of each queen that are used */

/* Returns the index of the last span as leader before the index `end`, or `end` if there is none. */
static size_t last_leadership(const struct spans *spans, size_t end)
{
    for (size_t i = end; i-- > 0;)
        if (spans->items[i].state == TIMELINE_LEADER)
            return i;
    return end;
}

/* Adds an event to the story for each recent span of the queen `name`. The last leadership before those spans
 * is added, too: it shows whose loss has caused an election of many rounds. */
static void add_spans(struct hive_story *story, const char *name, const struct spans *spans, bool is_presence)
{
    static const enum hive_event_kind kinds[] = {
        [TIMELINE_FOLLOWER] = HIVE_EVENT_FOLLOWER, [TIMELINE_LEADER] = HIVE_EVENT_LEADER,
        [TIMELINE_PAUSED] = HIVE_EVENT_PAUSED,     [TIMELINE_DOWN] = HIVE_EVENT_DIED,
        [TIMELINE_PRE_VOTE] = HIVE_EVENT_PRE_VOTE, [TIMELINE_CANDIDATE] = HIVE_EVENT_CANDIDATE};
    bool is_lost = false;
    size_t recent = spans->count > SPANS ? spans->count - SPANS : 0;
    for (size_t i = last_leadership(spans, recent); i < spans->count; i++) {
        const struct span *span = &spans->items[i];
        if (i < recent && span->state != TIMELINE_LEADER)
            continue;
        bool is_back = is_presence && span->state == TIMELINE_FOLLOWER;
        if (span->state == TIMELINE_UNKNOWN || span->state == TIMELINE_SILENT || (is_back && !is_lost))
            continue;
        is_lost = !is_back;
        struct hive_event event = {.kind = kinds[span->state],
                                   .time_us = span->from_ms * 1000,
                                   .term = span->term + (span->state == TIMELINE_PRE_VOTE)};
        if (is_back)
            event.kind = span[-1].state == TIMELINE_PAUSED ? HIVE_EVENT_RESUMED : HIVE_EVENT_RUN;
        snprintf(event.node, sizeof event.node, "%.*s", (int)sizeof event.node - 1, name);
        hive_story_add(story, &event);
    }
}

static void observe(const struct model *model, struct hive_story *story)
{
    for (size_t i = 0; i < model->story.count; i++)
        hive_story_add(story, &model->story.items[i]);
    for (size_t i = 0; i < model->timeline.count; i++) {
        const struct timeline_row *row = &model->timeline.rows[i];
        if (!model->has_launcher_events)
            add_spans(story, model_name(model, row->address), &row->presence, true);
        add_spans(story, model_name(model, row->address), &row->roles, false);
    }
}

static bool has_events_of_queens(const struct hive_story *story)
{
    for (size_t i = 0; i < story->count; i++)
        if (event_is_in(story->items[i].kind, EVENTS_OF_ELECTIONS))
            return true;
    return false;
}

static bool is_open_attempt(const struct model *model, const struct hive_event *event)
{
    if (event->kind != HIVE_EVENT_PRE_VOTE && event->kind != HIVE_EVENT_CANDIDATE)
        return false;
    const struct node *node = model_node_named(model, event->node);
    if (!node || node->condition != CONDITION_UP)
        return false;
    return !node->health.leader[0] || node->health.term >= event->term; /* the winner's events may be late */
}

/* Returns true if the attempt `event` takes the place of the earlier `outcome`, which may be NULL. A pre-vote
 * has not begun its term, so it gives way to any candidacy. */
static bool is_later_attempt(const struct hive_event *event, const struct hive_event *outcome)
{
    if (!outcome || event->term >= outcome->term)
        return true;
    return outcome->kind == HIVE_EVENT_PRE_VOTE && event->kind == HIVE_EVENT_CANDIDATE;
}

/* Returns the newest term that a queen leads now, or 0. */
static uint64_t term_of_leader(const struct model *model)
{
    uint64_t term = 0;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *queen = model->nodes[i];
        if (queen->condition == CONDITION_UP && queen->health.raft_state == HIVE_RAFT_LEADER)
            term = MAX(term, queen->health.term);
    }
    return term;
}

/* What has come of the user's last action. */
enum result { RESULT_NO_ACTION, RESULT_OPEN, RESULT_ELECTION, RESULT_WRITE };

static enum result result_after(enum result result, const struct lanes *queens,
                                const struct hive_event *event)
{
    if (event->kind == HIVE_EVENT_WRITE_SENT)
        return RESULT_WRITE;
    bool is_handover = event->kind == HIVE_EVENT_CANDIDATE && hive_reason_of(event) == HIVE_REASON_TRANSFER;
    if (is_handover || story_is_time_out(event) ||
        (event->kind == HIVE_EVENT_LEADER && result != RESULT_NO_ACTION))
        return RESULT_ELECTION;
    bool is_first_start = event->kind == HIVE_EVENT_RUN && result == RESULT_NO_ACTION;
    if (event_is_in(event->kind, EVENTS_OF_FAULTS) && !is_first_start && scene_victims(queens, event))
        return RESULT_OPEN;
    return result;
}

/* Returns true if a pre-vote must not displace this result. Without a leader, an election is outdated, and
 * the pre-vote shows why no other one follows. */
static bool outlasts_pre_vote(const struct model *model, enum result result)
{
    return result == RESULT_WRITE || (result == RESULT_ELECTION && term_of_leader(model));
}

/* Returns the event that the election to show leads to: the last win, or a later attempt that is still open.
 * Returns NULL if that election is unknown. */
static const struct hive_event *find_outcome(const struct model *model, const struct hive_story *story,
                                             const struct lanes *queens)
{
    const struct hive_event *outcome = NULL;
    uint64_t led_term = 0;
    enum result result = RESULT_NO_ACTION;
    for (size_t i = 0; i < story->count; i++) {
        const struct hive_event *event = &story->items[i];
        result = result_after(result, queens, event);
        if (event->kind == HIVE_EVENT_PRE_VOTE && outlasts_pre_vote(model, result))
            continue;
        if (event->kind == HIVE_EVENT_LEADER) {
            outcome = event;
            led_term = event->term;
        } else if (event->kind == HIVE_EVENT_FOLLOWS && event->term > led_term) {
            outcome = NULL; /* the election of the present leader is unknown */
            led_term = event->term;
        } else if (event->term > led_term && is_later_attempt(event, outcome) &&
                   is_open_attempt(model, event)) {
            outcome = event;
        }
    }
    return outcome;
}

void last_election_name(const struct model *model, const struct node *queen, char name[HIVE_NAME_BYTES])
{
    char text[HIVE_ADDRESS_BYTES];
    node_short_name(model, queen, NAME_COLUMNS, text);
    snprintf(name, HIVE_NAME_BYTES, "%.*s", HIVE_NAME_BYTES - 1, text);
}

static void add_lanes(const struct model *model, struct lanes *lanes)
{
    for (size_t i = 0; i < model->queen_count; i++)
        lanes_lane(lanes, model->nodes[i]->name);
}

static void shorten_names(const struct model *model, struct lanes *lanes)
{
    for (int lane = 0; lane < lanes->count - lanes->has_client; lane++) {
        for (size_t i = 0; i < model->queen_count; i++) {
            if (strncmp(model->nodes[i]->name, lanes->names[lane], HIVE_NAME_BYTES - 1) == 0) {
                last_election_name(model, model->nodes[i], lanes->names[lane]);
                break;
            }
        }
    }
}

/* Finds the steps of the write that `request` belongs to. After a redirect, a write has two requests. */
static void find_write(const struct model *model, const struct hive_event *request,
                       struct write_diagram *write)
{
    const struct hive_event *first = model->story.items;
    while (first->kind != HIVE_EVENT_WRITE_SENT || EVENT_VALUE(first) != EVENT_VALUE(request))
        first++;
    add_lanes(model, &write->lanes);
    write_find(write, &model->story, first, election_settled_us(model->unix_ms * 1000, model->slow));
}

/* Fills `write` with the newest write, or with an earlier one whose entry was replaced after the newest was
 * sent. */
static void choose_write(const struct model *model, struct write_diagram *write)
{
    const struct hive_story *story = &model->story;
    const struct hive_event *request =
        story_last_before(story, story_end(story), HIVE_EVENT_WRITE_SENT, NULL, 0);
    if (!request)
        return;
    find_write(model, request, write);
    const struct hive_event *drop = story_last_before(story, story_end(story), HIVE_EVENT_DROPPED, NULL, 0);
    bool may_be_replaced = drop && drop > request && !write_step(write, WRITE_REPLACE);
    while (may_be_replaced && (request = story_last_before(story, request, HIVE_EVENT_WRITE_SENT, NULL, 0))) {
        struct write_diagram earlier = {0};
        find_write(model, request, &earlier);
        const struct write_step *replacement = write_step(&earlier, WRITE_REPLACE);
        if (replacement && replacement->time_us > write->begin_us) {
            write_finish(write);
            *write = earlier;
            return;
        }
        write_finish(&earlier);
    }
}

static void find_election(struct last_election *last, const struct model *model)
{
    struct election *election = &last->election;
    election->lacks_votes = !has_events_of_queens(&model->story);
    if (election->lacks_votes)
        observe(model, &last->observed);
    const struct hive_story *story = election->lacks_votes ? &last->observed : &model->story;
    add_lanes(model, &election->lanes);
    const struct hive_event *outcome = find_outcome(model, story, &election->lanes);
    if (!outcome || !outcome->term)
        return;
    election->led_term = term_of_leader(model);
    election_find(election, story, outcome, election_settled_us(model->unix_ms * 1000, model->slow));
    shorten_names(model, &election->lanes);
    election_condense(election, STEPS);
    if (election->is_won && election->count == 1) /* it would only repeat who leads */
        election_finish(election);
}

/* Returns true if the write is newer than the election, and so takes its place. */
static bool is_newer(const struct write_diagram *write, const struct election *election)
{
    if (!write->count)
        return false;
    if (!write->decided_us)
        return write->steps[write->count - 1].time_us >= election->begin_us;
    return write->decided_us >= (election->is_won ? election->won_us : election->begin_us);
}

void last_election_init(struct last_election *last, const struct model *model)
{
    *last = (struct last_election){0};
    struct write_diagram *write = &last->write;
    find_election(last, model);
    choose_write(model, write);
    if (!is_newer(write, &last->election)) {
        write_finish(write);
        return;
    }
    election_finish(&last->election);
    shorten_names(model, &write->lanes);
    write_condense(write, STEPS);
}

void last_election_finish(struct last_election *last)
{
    write_finish(&last->write);
    election_finish(&last->election);
    hive_story_finish(&last->observed);
}
