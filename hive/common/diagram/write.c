/* Finds the steps of a write in two passes. The first chooses the events that concern it, and the second, in
 * the order of cause and effect, counts the copies. */
#include "diagram/write.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "hive/memory.h"
#include "story/story.h"

#define SKEW_US 100000 /* how much earlier than its cause another host may date an event */
#define TURN_US 5000   /* a leader sends a new entry in the turn of its loop in which it appends the entry */

struct search {
    struct write_diagram *write;
    const struct hive_story *story;
    lanes_set client;
    /* The leader that has made the entry, and the queens that have been elected in a later term. */
    lanes_set author, successors;
    /* The state as of the last event that was taken. */
    struct lanes_scene scene;
    lanes_set addressees, holders, catching_up, caught_up;
    /* The queens that get no more steps, because the write is decided. */
    lanes_set finished;
    /* For each leader, the queens that are known to have got a copy from it. */
    lanes_set receivers[LANES_MAX];
    /* The number of queens without a lane, such as learners, that have the entry. */
    int other_holders;
    /* The event in which the author has appended the entry or, without that, one in which a follower has. */
    const struct hive_event *appended;
    /* From this time on, the author has had other members, so the count of copies would mislead. */
    int64_t change_us;
    bool is_committed;
    /* The author has reported when its own copy was on disk. Without that, its count is not known. */
    bool is_countable;
    /* The author has stepped down, or was started again. */
    bool is_term_over;
};

void write_finish(struct write_diagram *write)
{
    lanes_finish(&write->lanes);
    free(write->steps);
    *write = (struct write_diagram){0};
}

const struct write_step *write_step(const struct write_diagram *write, enum write_step_kind kind)
{
    for (int i = 0; i < write->count; i++)
        if (write->steps[i].kind == kind)
            return &write->steps[i];
    return NULL;
}

/* Appends a step for the event, unless `actors` is empty, as for a queen that has no lane. */
static void add_step(struct write_diagram *write, enum write_step_kind kind, const struct hive_event *event,
                     lanes_set actors, lanes_set senders, lanes_set reached)
{
    if (!actors)
        return;
    write->steps = hive_realloc(write->steps, (size_t)write->count + 1, sizeof *write->steps);
    write->steps[write->count++] = (struct write_step){
        .kind = kind,
        .time_us = event->time_us > write->begin_us ? event->time_us : write->begin_us,
        .actors = actors,
        .senders = senders,
        .reached = senders ? reached & ~senders : 0,
        .event = event,
    };
}

/* ---- the events that concern it ---- */

/* Returns true if a leader has reported this event about an entry. The event of a follower names its leader,
 * except that queens of older releases do not name a former member. */
static bool is_by_leader(const struct hive_story *story, const struct hive_event *event)
{
    if (event->peer[0])
        return false;
    const struct hive_event *follows = story_last_before(story, event, HIVE_EVENT_FOLLOWS, event->node, 0);
    const struct hive_event *elected = story_last_before(story, event, HIVE_EVENT_LEADER, event->node, 0);
    return !follows || (elected && elected > follows);
}

/* Returns the name of the leader that has made the entry, which is empty if it is unknown. */
static const char *author_of(const struct hive_story *story, const struct hive_event *appended)
{
    return is_by_leader(story, appended) ? appended->node : appended->peer;
}

/* Returns true if the event, which is in EVENTS_OF_ENTRY, is about the write's entry. */
static bool is_of_entry(const struct write_diagram *write, const struct hive_event *event)
{
    return write->index && event->term == write->term && EVENT_ENTRY_INDEX(event) == write->index;
}

static bool is_drop_of_entry(const struct write_diagram *write, const struct hive_event *event)
{
    return event->kind == HIVE_EVENT_DROPPED && event->from <= write->index && write->index <= event->to;
}

/* Returns true if the event `appended` is about this write's entry. Another dashboard can send the same
 * number, so the entry must agree with the client's last event, `last`. */
static bool is_own_entry(const struct hive_story *story, const struct hive_event *appended,
                         const struct hive_event *last)
{
    if (last->kind == HIVE_EVENT_WRITE_DONE)
        return EVENT_ENTRY_INDEX(appended) == EVENT_ENTRY_INDEX(last);
    return last->kind != HIVE_EVENT_WRITE_REFUSED && strcmp(author_of(story, appended), last->node) == 0;
}

static void find_entry(struct search *search, const struct hive_event *request)
{
    struct write_diagram *write = search->write;
    const struct hive_event *last = request;
    for (const struct hive_event *event = request; event < story_end(search->story); event++)
        if (event_is_in(event->kind, EVENTS_OF_WRITER) && EVENT_VALUE(event) == write->value)
            last = event;
    for (const struct hive_event *event = search->story->items; event < story_end(search->story); event++) {
        if (event->kind != HIVE_EVENT_APPENDED || EVENT_VALUE(event) != write->value ||
            event->time_us < write->begin_us - SKEW_US || !is_own_entry(search->story, event, last))
            continue;
        bool is_authors = is_by_leader(search->story, event);
        if (search->appended && (!is_authors || EVENT_ENTRY_INDEX(event) != write->index))
            continue;
        write->index = EVENT_ENTRY_INDEX(event);
        write->term = event->term;
        search->appended = event;
        if (is_authors)
            return;
    }
}

/* Returns the name of a queen that needs a lane because of the event, even if it is not known as a voter, or
 * NULL. */
static const char *participant_of(const struct search *search, const struct hive_event *event, bool is_open)
{
    const struct write_diagram *write = search->write;
    if (event_is_in(event->kind, EVENTS_OF_WRITER) && EVENT_VALUE(event) == write->value)
        return event->node;
    if (event->kind == HIVE_EVENT_LEADER && is_open && event->term > write->term)
        return event->node;
    /* The members of that time got their copies at once. */
    bool is_at_once = is_open && event->time_us < search->appended->time_us + TURN_US;
    if (event->kind == HIVE_EVENT_SENT && !write->members.voters && is_of_entry(write, event) && is_at_once)
        return event->peer;
    return NULL;
}

/* Replaces the lanes of the present queens by those of the write: the voters of its time, the queens that the
 * client has asked, and the leaders that decide its fate. */
static void choose_lanes(struct search *search, const struct hive_event *request)
{
    struct write_diagram *write = search->write;
    struct members_source source;
    const struct hive_event *moment = search->appended ? search->appended : request;
    members_source_init(&source, search->story, &write->lanes);
    write->members = members_find(&source, moment, &write->lanes);
    bool is_open = search->appended && write->index;
    for (const struct hive_event *event = request; event < story_end(search->story); event++) {
        const char *name = participant_of(search, event, is_open);
        if (name && name[0])
            lanes_lane(&write->lanes, name);
        if ((event->kind == HIVE_EVENT_COMMITTED && is_of_entry(write, event)) ||
            is_drop_of_entry(write, event))
            is_open = false;
    }
    const char *author = search->appended ? author_of(search->story, search->appended) : "";
    if (author[0])
        lanes_lane(&write->lanes, author);
    lanes_sort(&write->lanes);
    write->members = members_find(&source, moment, &write->lanes);
    search->author = scene_lane(&write->lanes, author);
    int queens = write->lanes.count;
    write->lanes.has_client = lanes_lane(&write->lanes, "client") == queens;
    search->client = write->lanes.has_client ? LANES_BIT(queens) : 0;
    members_mark_lanes(&source, write->members, &write->lanes);
}

/* Returns the time at which the author has listed its voters for the second time, or INT64_MAX. If the voters
 * are not known by name, they may have changed at any time. */
static int64_t find_change(const struct search *search)
{
    const struct hive_event *appended = search->appended;
    if (!appended || !search->write->members.voters)
        return 0;
    int listed = 0;
    for (const struct hive_event *event = appended; event < story_end(search->story); event++) {
        char name[HIVE_EVENT_NODES_BYTES];
        if (event->kind != HIVE_EVENT_VOTERS || strcmp(event->node, appended->node) != 0)
            continue;
        if (listed >= appended->voters)
            return event->time_us;
        for (const char *rest = event->peer; (rest = story_next_name(rest, name));)
            listed++;
    }
    return INT64_MAX;
}

static lanes_set absent_in(const struct write_diagram *write, const struct lanes_scene *scene)
{
    return scene->down | scene->paused | scene_cut_off(scene, write->members);
}

/* Returns true if the entry was replaced on all queens that had it, and never committed. While any queen has
 * the entry, it may still be committed: see figure 8 of the Raft paper. */
static bool is_lost(const struct search *search)
{
    return !search->holders && !search->other_holders && !search->is_committed &&
           write_step(search->write, WRITE_REPLACE);
}

/* Returns true if the outcome of the write is known: it is committed, or it is lost. */
static bool is_decided(const struct search *search)
{
    return search->is_committed || write_step(search->write, WRITE_SUCCESS) || is_lost(search);
}

/* Returns the queens whose fate still matters to the write. These are all queens at first, then those with an
 * entry that a new leader may replace, and none once the write is decided. */
static lanes_set pending(const struct search *search)
{
    if (!search->write->index || is_decided(search))
        return 0;
    return search->successors ? search->holders & ~search->caught_up : UINT64_MAX;
}

/* Applies a fault to the scene, and adds a step if the fault matters to the write. Of the faults before the
 * request, only the last one is a step, and only while it lasts. */
static void take_fault(struct search *search, const struct hive_event *event)
{
    struct write_diagram *write = search->write;
    lanes_set before = absent_in(write, &search->scene);
    scene_apply(&write->lanes, event, &search->scene);
    lanes_set absent = absent_in(write, &search->scene), changed = before ^ absent;
    if (event->time_us > write->begin_us) {
        add_step(write, WRITE_FAULT, event, changed & pending(search), 0, 0);
    } else if (changed) {
        if (write->count && write->steps[write->count - 1].kind == WRITE_FAULT)
            write->count--;
        add_step(write, WRITE_FAULT, event, changed & absent, 0, 0);
    }
}

static void take_client_event(struct search *search, const struct hive_event *event, lanes_set queen)
{
    static const enum write_step_kind answers[EVENT_ALL_KINDS] = {
        [HIVE_EVENT_WRITE_REDIRECTED] = WRITE_REDIRECT,
        [HIVE_EVENT_WRITE_DONE] = WRITE_SUCCESS,
        [HIVE_EVENT_WRITE_REFUSED] = WRITE_REFUSAL,
        [HIVE_EVENT_WRITE_UNKNOWN] = WRITE_UNKNOWN,
    };
    if (event->kind == HIVE_EVENT_WRITE_SENT)
        add_step(search->write, WRITE_REQUEST, event, queen, search->client, queen);
    else
        add_step(search->write, answers[event->kind], event, queen, EVENT_HAS_ANSWER(event) ? queen : 0,
                 search->client);
}

static void take_entry_event(struct search *search, const struct hive_event *event, lanes_set node,
                             lanes_set peer)
{
    struct write_diagram *write = search->write;
    bool is_author = node & search->author & ~search->successors;
    if (event->kind == HIVE_EVENT_APPENDED) {
        search->holders |= node;
        if (peer)
            search->receivers[lanes_first(peer)] |= node;
        if (is_by_leader(search->story, event))
            add_step(write, WRITE_APPEND, event, node, 0, 0);
    } else if (event->kind == HIVE_EVENT_SENT) {
        /* After the commit, a second copy would seem to be the one that a slow queen confirms. */
        if (!search->is_committed || !(search->addressees & peer))
            add_step(write, WRITE_SEND, event, peer, node, peer);
        search->addressees |= peer;
    } else if (event->kind == HIVE_EVENT_STORED) {
        search->is_countable |= peer == node && is_author;
        search->holders |= peer;
        if (!is_author)
            return; /* a later leader does not count the copies of this entry (figure 8 of the Raft paper) */
        search->receivers[lanes_first(node)] |= peer;
        bool has_lost_vote = peer & write->members.voters && !event->voters; /* it was wiped, for example */
        if (!search->is_committed || !has_lost_vote)
            add_step(write, WRITE_COPY, event, peer, peer & ~node, node);
    } else {
        if (!is_by_leader(search->story, event))
            add_step(write, WRITE_LEARN, event, peer ? node : 0, peer, node);
        else if (is_author || (node & search->successors && !search->is_committed))
            add_step(write, is_author ? WRITE_COMMIT : WRITE_LATE_COMMIT, event, node, 0, 0);
        search->is_committed = true;
        search->catching_up &= search->holders;
    }
}

static void take_repair_event(struct search *search, const struct hive_event *event, lanes_set leader,
                              lanes_set peer)
{
    enum write_step_kind kind = WRITE_MISMATCH;
    if (event->kind == HIVE_EVENT_BEHIND) {
        kind = WRITE_BEHIND;
        if (search->holders) /* before the entry exists, nobody lacks it */
            search->catching_up |= peer & pending(search);
    }
    peer &= search->catching_up;
    if (event->kind == HIVE_EVENT_CAUGHT_UP) {
        kind = WRITE_CAUGHT_UP;
        search->caught_up |= peer;
        search->catching_up &= ~peer;
    }
    add_step(search->write, kind, event, peer, peer, leader);
}

/* Adds a step if the event says that a queen has dropped the write's entry. A queen drops entries only for
 * those of the leader that it follows, so that leader is drawn as the sender. */
static void take_drop(struct search *search, const struct hive_event *event, lanes_set node)
{
    struct write_diagram *write = search->write;
    if (!(search->holders & node) || !is_drop_of_entry(write, event))
        return;
    const struct hive_event *follows =
        story_last_before(search->story, event, HIVE_EVENT_FOLLOWS, event->node, 0);
    lanes_set leader = follows && follows->term > write->term ? scene_lane(&write->lanes, follows->peer) : 0;
    add_step(write, WRITE_REPLACE, event, node, leader, node);
    search->holders &= ~node;
}

/* A queen without a lane has no steps, but it can keep the entry alive, and know of its commit. */
static void take_event_without_lane(struct search *search, const struct hive_event *event)
{
    if (event->kind == HIVE_EVENT_APPENDED && is_of_entry(search->write, event))
        search->other_holders++;
    else if (event->kind == HIVE_EVENT_COMMITTED && is_of_entry(search->write, event))
        search->is_committed = true;
    else if (is_drop_of_entry(search->write, event) && search->other_holders)
        search->other_holders--;
}

/* Returns true if this event of the author shows that it no longer leads the entry's term. The author's own
 * events about the entry may be lost, and its copies may arrive later, so the terms decide. A queen that was
 * wiped starts without a term. */
static bool shows_end_of_term(const struct search *search, const struct hive_event *event)
{
    if (event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE)
        return event->term > search->write->term;
    if (event->kind == HIVE_EVENT_FOLLOWER || event->kind == HIVE_EVENT_STARTED)
        return event->term >= search->write->term || search->holders;
    return false;
}

static void take_event(struct search *search, const struct hive_event *event)
{
    struct write_diagram *write = search->write;
    lanes_set node = scene_lane(&write->lanes, event->node), peer = scene_lane(&write->lanes, event->peer);
    bool is_open = write->index && !search->is_committed && !is_lost(search);
    if (!node) {
        take_event_without_lane(search, event);
    } else if (event_is_in(event->kind, EVENTS_OF_WRITER)) {
        if (EVENT_VALUE(event) == write->value)
            take_client_event(search, event, node);
    } else if (event_is_in(event->kind, EVENTS_OF_ENTRY)) {
        if (is_of_entry(write, event))
            take_entry_event(search, event, node, peer);
        else if (is_open && node == search->author && EVENT_ENTRY_INDEX(event) > write->index)
            search->is_countable = false; /* a queen reports only on its newest write */
    } else if (event_is_in(event->kind, EVENTS_OF_CATCHING_UP)) {
        take_repair_event(search, event, node, peer);
    } else if (event->kind == HIVE_EVENT_DROPPED) {
        take_drop(search, event, node);
    } else if (node == search->author && !search->is_term_over && shows_end_of_term(search, event)) {
        search->is_term_over = true;
        if (is_open && event->kind == HIVE_EVENT_FOLLOWER)
            add_step(write, WRITE_STEP_DOWN, event, node, 0, 0);
    } else if (event->kind == HIVE_EVENT_LEADER && event->term > write->term) {
        if (is_open && !search->successors)
            add_step(write, WRITE_NEW_LEADER, event, node, 0, 0);
        search->successors |= node;
    }
}

/* Returns the queens whose part in a decided write is over with this event. The entry's way to a slow queen
 * belongs to the write, however long it takes. What follows a fault, its end or an election does not. */
static lanes_set finished_by(const struct search *search, const struct hive_event *event)
{
    const struct write_diagram *write = search->write;
    bool is_fault = event_is_in(event->kind, EVENTS_OF_FAULTS) && scene_victims(&write->lanes, event);
    if (is_fault || event->kind == HIVE_EVENT_LEADER)
        return UINT64_MAX;
    if (event->kind == HIVE_EVENT_STARTED) /* without a launcher, only this shows that the queen was down */
        return scene_lane(&write->lanes, event->node);
    return 0;
}

/* Adds a step for each event that concerns the write. The client's answer is a step whenever it comes. */
static void add_steps(struct search *search, const struct hive_event *request)
{
    struct write_diagram *write = search->write;
    for (const struct hive_event *event = search->story->items; event < story_end(search->story); event++) {
        int count = write->count;
        if (is_decided(search))
            search->finished |= finished_by(search, event);
        if (event_is_in(event->kind, EVENTS_OF_FAULTS))
            take_fault(search, event);
        else if (event >= request || event_is_in(event->kind, EVENTS_OF_ENTRY))
            take_event(search, event); /* another host may date an event of the entry too early */
        if (!is_decided(search)) {
            search->finished = 0; /* a copy of an entry that seemed lost can turn up */
            write->decided_us = 0;
        } else if (!write->decided_us) {
            write->decided_us = event->time_us;
        }
        bool is_of_queens = write->count > count && !event_is_in(event->kind, EVENTS_OF_WRITER);
        if (is_of_queens && !(write->steps[count].actors & ~search->finished))
            write->count = count;
    }
}

/* ---- order, arrows and counts ---- */

/* Sorts the steps by time. The clocks of two processes may disagree, so a step moves behind a cause that
 * seems to follow it closely. */
static void sort_steps(struct write_diagram *write)
{
    static const enum write_step_kind causes[][2] = {
        {WRITE_REQUEST, WRITE_APPEND}, {WRITE_REQUEST, WRITE_SEND},      {WRITE_REQUEST, WRITE_COPY},
        {WRITE_REQUEST, WRITE_COMMIT}, {WRITE_COMMIT, WRITE_SUCCESS},    {WRITE_COMMIT, WRITE_LEARN},
        {WRITE_BEHIND, WRITE_REPLACE}, {WRITE_REPLACE, WRITE_CAUGHT_UP},
    };
    struct write_step *steps = write->steps, *end = steps + write->count;
    for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
        for (const struct write_step *cause = steps; cause < end; cause++)
            for (struct write_step *step = steps; cause->kind == causes[i][0] && step < end; step++)
                if (step->kind == causes[i][1] && step->time_us <= cause->time_us &&
                    step->time_us > cause->time_us - SKEW_US)
                    step->time_us = cause->time_us + 1;
    for (int i = 1; i < write->count; i++) {
        struct write_step step = steps[i];
        int at = i;
        for (; at > 0 && steps[at - 1].time_us > step.time_us; at--)
            steps[at] = steps[at - 1];
        steps[at] = step;
    }
}

/* Returns the scene before the story's first event. A later leader may not have existed yet, and a full story
 * drops its oldest events, such as the pause of a queen that is resumed later. */
static struct lanes_scene first_scene(const struct search *search)
{
    const struct write_diagram *write = search->write;
    struct lanes_scene scene = {0};
    lanes_set seen = 0;
    for (int lane = 0; lane < write->lanes.count; lane++)
        if (members_has_come_after(search->story, write->lanes.names[lane], write->begin_us))
            scene.down |= LANES_BIT(lane);
    for (const struct hive_event *event = search->story->items; event < story_end(search->story); event++) {
        if (!event_is_in(event->kind, EVENTS_OF_PROCESSES))
            continue;
        lanes_set queen = scene_lane(&write->lanes, event->node);
        if (event->kind == HIVE_EVENT_RESUMED)
            scene.paused |= queen & ~seen;
        seen |= queen;
    }
    return scene;
}

static void set_scenes(const struct search *search)
{
    struct write_diagram *write = search->write;
    struct lanes_scene scene = first_scene(search);
    const struct hive_event *event = search->story->items;
    for (struct write_step *step = write->steps; step < write->steps + write->count; step++) {
        for (; event < story_end(search->story) && event->time_us <= step->time_us; event++) {
            scene_apply(&write->lanes, event, &scene);
            if (event->kind == HIVE_EVENT_STARTED) /* the launcher's event may be missing */
                scene.down &= ~scene_lane(&write->lanes, event->node);
            if (event->kind == HIVE_EVENT_LEADER)
                scene.leaders |= scene_lane(&write->lanes, event->node);
            else if (event->kind == HIVE_EVENT_FOLLOWER || event->kind == HIVE_EVENT_STARTED)
                scene.leaders &= ~scene_lane(&write->lanes, event->node);
        }
        step->scene = scene;
    }
}

/* Returns true if the message of a step has arrived. A request has arrived if the queen has answered or
 * appended it. A copy has arrived if the queen has the entry, unless the queen was out of reach and got it
 * later. */
static bool has_arrived(const struct search *search, const struct write_step *step)
{
    const struct write_diagram *write = search->write;
    if (step->kind == WRITE_SEND) {
        int leader = lanes_first(step->senders);
        return step->actors & search->receivers[leader] & ~scene_out_of_reach(&step->scene, leader);
    }
    for (const struct write_step *later = step + 1; later < write->steps + write->count; later++)
        if (later->actors == step->actors && (later->kind == WRITE_APPEND || later->reached & search->client))
            return true;
    return false;
}

/* Returns true if a later term than that of the entry is known to have a leader. The author may not know that
 * yet, and the election may even precede the request. */
static bool has_later_leader(const struct search *search)
{
    for (const struct hive_event *event = search->story->items; event < story_end(search->story); event++) {
        bool shows_leader = event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS;
        if (shows_leader && event->term > search->write->term)
            return true;
    }
    return false;
}

/* Sets the arrows, counts and holders of all steps. Returns the copies with which the author still waits for
 * a majority, or 0 if it has stopped counting. */
static int count_copies(const struct search *search, int64_t settled_us)
{
    struct write_diagram *write = search->write;
    lanes_set holders = 0, informed = 0, counted = 0;
    bool is_counting = search->is_countable;
    for (struct write_step *step = write->steps; step < write->steps + write->count; step++) {
        if ((step->kind == WRITE_REQUEST || step->kind == WRITE_SEND) && !has_arrived(search, step)) {
            step->silent = step->time_us <= settled_us ? step->reached : 0;
            step->reached = 0;
        }
        /* A new leader may replace copies. */
        if (step->kind == WRITE_NEW_LEADER || step->time_us >= search->change_us)
            is_counting = false;
        if (step->kind == WRITE_COPY && step->event->voters)
            counted |= step->actors & write->members.voters;
        /* A copy that came with a snapshot has no event, so the count may lack it. */
        bool shows_majority =
            step->kind == WRITE_COMMIT && lanes_size(counted) >= members_needed(write->members);
        if (is_counting && (step->kind == WRITE_COPY || shows_majority))
            step->copies = lanes_size(counted);
        if (step->kind == WRITE_APPEND || step->kind == WRITE_SEND || step->kind == WRITE_COPY)
            holders |= step->kind == WRITE_SEND ? step->reached : step->actors;
        if (step->kind == WRITE_REPLACE)
            holders &= ~step->actors;
        if (step->kind == WRITE_COMMIT || step->kind == WRITE_LATE_COMMIT || step->kind == WRITE_LEARN)
            informed |= step->actors;
        step->holders = holders | informed;
        step->informed = informed;
    }
    bool is_waiting = is_counting && search->change_us == INT64_MAX && !search->is_term_over &&
                      !(search->scene.down & search->author) && !has_later_leader(search);
    return is_waiting ? lanes_size(counted) : 0;
}

static void write_title(const struct search *search, int copies)
{
    struct write_diagram *write = search->write;
    const struct write_step *commit = write_step(write, WRITE_COMMIT);
    struct hive_buffer title = {0};
    hive_buffer_format(&title, "%s: ", write->text);
    if (commit && !write_step(write, WRITE_LATE_COMMIT)) { /* a successor can commit the entry first */
        char time[LANES_TIME_BYTES];
        lanes_format_time(commit->time_us - write->begin_us, time);
        hive_buffer_format(&title, "committed in %s", time);
    } else if (search->is_committed || write_step(write, WRITE_SUCCESS)) {
        hive_buffer_append_text(&title, "committed");
    } else if (is_lost(search)) {
        hive_buffer_append_text(&title, "replaced, never committed");
    } else if (write_step(write, WRITE_REFUSAL)) {
        hive_buffer_append_text(&title, "refused, nothing was changed");
    } else if (copies) {
        hive_buffer_format(&title, "waits at %d of %d copies", copies, write->members.count);
    } else {
        hive_buffer_append_text(&title,
                                write_step(write, WRITE_UNKNOWN) ? "outcome unknown" : "no answer yet");
    }
    snprintf(write->title, sizeof write->title, "%s", title.data);
    hive_buffer_finish(&title);
}

void write_find(struct write_diagram *write, const struct hive_story *story, const struct hive_event *request,
                int64_t settled_us)
{
    assert(!write->steps && request >= story->items && request < story_end(story));
    struct search search = {.write = write, .story = story};
    write->value = EVENT_VALUE(request);
    snprintf(write->text, sizeof write->text, "x=%" PRIu64, write->value);
    write->begin_us = request->time_us;
    find_entry(&search, request);
    choose_lanes(&search, request);
    search.change_us = find_change(&search);
    add_steps(&search, request);
    sort_steps(write);
    if (is_lost(&search) && !write_step(write, WRITE_SUCCESS)) {
        int64_t last_us = write->steps[write->count - 1].time_us;
        add_step(write, WRITE_LOST, request, UINT64_MAX, 0, 0);
        write->steps[write->count - 1].time_us = last_us;
    }
    set_scenes(&search);
    write_title(&search, count_copies(&search, settled_us));
}
