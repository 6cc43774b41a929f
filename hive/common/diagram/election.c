/* Finds the steps of an election in three passes: faults and requests, the answers to those requests, and
 * then, in the order of cause and effect, the counts of votes. */
#include "diagram/election.h"

#include <assert.h>
#include <string.h>

#include "client/story.h"
#include "hive/memory.h"

#define SETTLED_US 1000000
#define SKEW_US    100000 /* how much earlier than its pre-vote another host may date an answer */

struct search {
    struct election *election;
    const struct hive_story *story;
    const struct hive_event *outcome;
    /* The election lies between these events. `end` is the first fault after a win. */
    const struct hive_event *begin, *end;
    /* The event in which the previous leader was elected, or NULL. */
    const struct hive_event *predecessor;
};

void election_finish(struct election *election)
{
    lanes_finish(&election->lanes);
    free(election->steps);
    *election = (struct election){0};
}

int64_t election_settled_us(int64_t now_us, int slow)
{
    return now_us - SETTLED_US - INT64_C(2000) * HIVE_SLOW_MESSAGE_MS * slow;
}

bool election_is_answer(const struct election_step *step)
{
    return step->kind == ELECTION_WOULD_VOTE || step->kind == ELECTION_WOULD_REFUSE ||
           step->kind == ELECTION_VOTE || step->kind == ELECTION_REFUSAL;
}

lanes_set election_cut_off(const struct election *election, const struct lanes_scene *scene)
{
    return scene_cut_off(scene, election->lanes.count, election->needed);
}

/* ---- where it begins and ends ---- */

static bool has_own_term(const struct election *election, const struct hive_event *event)
{
    return event->term > election->term_before && event->term <= election->term;
}

static bool is_of_candidacy(const struct election *election, const struct hive_event *event)
{
    return (event->kind == HIVE_EVENT_CANDIDATE || event->kind == HIVE_EVENT_VOTED) &&
           has_own_term(election, event);
}

/* Returns the fault that has put the previous leader out of reach, or NULL if there is none or it has ended
 * by the event `before`. A leader whose process has ended does not come back as the leader, so later faults
 * do not matter. */
static const struct hive_event *loss_of_predecessor(const struct search *search,
                                                    const struct hive_event *before)
{
    const struct election *election = search->election;
    const struct hive_event *loss = NULL;
    struct lanes_scene scene = {0};
    lanes_set leader = scene_lane(&election->lanes, search->predecessor->node);
    for (const struct hive_event *event = search->story->items; event < before; event++) {
        scene_apply(&election->lanes, event, &scene);
        if (!(leader & (scene.down | scene.paused | election_cut_off(election, &scene))))
            loss = NULL;
        else if (!loss)
            loss = event;
        if (leader & scene.down && event >= search->predecessor)
            break;
    }
    return loss;
}

static void find_bounds(struct search *search)
{
    struct election *election = search->election;
    const struct hive_event *chain[HIVE_STORY_EVENTS], *event;
    for (event = search->story->items; event < search->outcome; event++) {
        bool has_leader = event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS;
        if (has_leader && event->term < election->term && event->term >= election->term_before)
            election->term_before = event->term;
    }
    if (election->term_before)
        search->predecessor =
            story_last_before(search->story, search->outcome, HIVE_EVENT_LEADER, NULL, election->term_before);

    hive_story_why(search->story, search->outcome, chain, HIVE_STORY_EVENTS);
    search->begin = search->predecessor ? search->predecessor + 1 : search->story->items;
    while (search->begin < chain[0] && !is_of_candidacy(election, search->begin))
        search->begin++;
    event = search->predecessor ? loss_of_predecessor(search, search->begin + 1) : NULL;
    if (event)
        search->begin = event;

    bool is_over = election->is_won || search->outcome->kind == HIVE_EVENT_NOBODY_WON;
    search->end = search->outcome + 1;
    while (search->end < story_end(search->story) &&
           !(is_over && event_is_in(search->end->kind, EVENTS_OF_FAULTS)))
        search->end++;
}

/* ---- steps ---- */

static struct election_step *find_step(const struct election *election, enum election_step_kind kind,
                                       uint64_t term, int candidate)
{
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (step->kind == kind && step->term == term && step->candidate == candidate)
            return step;
    }
    return NULL;
}

/* Appends a step for the event, and returns it. The pointer is valid until the next call. */
static struct election_step *add_step(struct election *election, enum election_step_kind kind,
                                      const struct hive_event *event, int candidate, lanes_set actors)
{
    election->steps = hive_realloc(election->steps, (size_t)election->count + 1, sizeof *election->steps);
    struct election_step *step = &election->steps[election->count++];
    *step = (struct election_step){.kind = kind,
                                   .time_us = event->time_us,
                                   .term = event->term,
                                   .actors = actors,
                                   .candidate = candidate,
                                   .event = event};
    return step;
}

/* Returns the lane of the queen `name`, or LANES_NONE for an empty name. A queen without a lane, such as one
 * that has left the cluster since, gets a new one. */
static int lane_of(struct election *election, const char *name)
{
    return name[0] ? lanes_lane(&election->lanes, name) : LANES_NONE;
}

static void add_request(struct election *election, const struct hive_event *event)
{
    enum election_step_kind kind =
        event->kind == HIVE_EVENT_PRE_VOTE ? ELECTION_PRE_VOTE : ELECTION_CANDIDATE;
    int lane = lane_of(election, event->node);
    if (lane == LANES_NONE || find_step(election, kind, event->term, lane))
        return;
    if (event->voters)
        election->needed = event->voters / 2 + 1;
    lanes_set old_leader = scene_lane(&election->lanes, event->peer);
    if (hive_reason_of(event) == HIVE_REASON_TRANSFER && old_leader)
        add_step(election, ELECTION_HANDOVER, event, lane, old_leader)->reached = LANES_BIT(lane);
    add_step(election, kind, event, lane, LANES_BIT(lane));
}

static void add_own_step(struct election *election, const struct hive_event *event)
{
    bool steps_down = event->kind == HIVE_EVENT_FOLLOWER &&
                      hive_reason_of(event) == HIVE_REASON_MAJORITY_LOST && event->term < election->term;
    if ((event_is_in(event->kind, EVENTS_OF_FAULTS) || steps_down) && scene_victims(&election->lanes, event))
        add_step(election, steps_down ? ELECTION_STEP_DOWN : ELECTION_FAULT, event, LANES_NONE,
                 scene_victims(&election->lanes, event));
    if (!has_own_term(election, event))
        return;
    if (event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE)
        add_request(election, event);
    else if (event->kind == HIVE_EVENT_NOBODY_WON && !(election->is_won && event->term == election->term))
        add_step(election, ELECTION_NOBODY_WON, event, LANES_NONE, 0);
}

static enum election_step_kind kind_of_answer(const struct election *election, const struct hive_event *event,
                                              int candidate)
{
    if (event->kind != HIVE_EVENT_REFUSED)
        return event->kind == HIVE_EVENT_WOULD_VOTE ? ELECTION_WOULD_VOTE : ELECTION_VOTE;
    const struct election_step *candidacy = find_step(election, ELECTION_CANDIDATE, event->term, candidate);
    bool is_real = hive_reason_of(event) == HIVE_REASON_ALREADY_VOTED ||
                   (candidacy && candidacy->time_us <= event->time_us);
    return is_real ? ELECTION_REFUSAL : ELECTION_WOULD_REFUSE;
}

static enum election_step_kind request_for(enum election_step_kind answer)
{
    return answer == ELECTION_VOTE || answer == ELECTION_REFUSAL ? ELECTION_CANDIDATE : ELECTION_PRE_VOTE;
}

/* Adds the step for an answer to a pre-vote or a request for votes, and the step of the request if that is
 * missing. An answer proves its request, and a received vote proves that it was cast, even if the other
 * side's events were lost with its process. */
static void add_answer(const struct search *search, const struct hive_event *event)
{
    struct election *election = search->election;
    bool is_receipt = event->kind == HIVE_EVENT_GOT_VOTE;
    int candidate = lane_of(election, is_receipt ? event->node : event->peer);
    int voter = lane_of(election, is_receipt ? event->peer : event->node);
    if (candidate == LANES_NONE || voter == LANES_NONE || voter == candidate)
        return;
    enum election_step_kind kind = kind_of_answer(election, event, candidate);
    for (int i = 0; i < election->count; i++) {
        const struct election_step *step = &election->steps[i];
        if (step->kind == kind && step->term == event->term && step->candidate == candidate &&
            step->actors == LANES_BIT(voter))
            return;
    }
    struct election_step *request = find_step(election, request_for(kind), event->term, candidate);
    /* A queen reports a repeated pre-vote only once, which can be long before the leader was lost. */
    bool proves_pre_vote = event >= search->begin && hive_reason_of(event) == HIVE_REASON_OLDER_LOG;
    if (!request && (request_for(kind) == ELECTION_CANDIDATE || proves_pre_vote)) {
        request = add_step(election, request_for(kind), event, candidate, LANES_BIT(candidate));
        request->is_inferred = true;
    }
    if (!request || (request_for(kind) == ELECTION_PRE_VOTE && event->time_us < request->time_us - SKEW_US))
        return; /* the answer belongs to an earlier attempt at this term */
    int64_t asked_us = request->time_us;
    struct election_step *answer = add_step(election, kind, event, candidate, LANES_BIT(voter));
    answer->reached = LANES_BIT(candidate);
    if (answer->time_us < asked_us)
        answer->time_us = asked_us;
}

static void add_win(const struct search *search)
{
    struct election *election = search->election;
    struct election_step *win = add_step(election, ELECTION_LEADER, search->outcome, election->favourite,
                                         LANES_BIT(election->favourite));
    election->won_us = win->time_us;
    win->is_inferred = !search->outcome->number && !election->lacks_votes; /* known from its followers */
    for (const struct hive_event *event = search->story->items; event < story_end(search->story); event++)
        if (event->kind == HIVE_EVENT_FOLLOWS && event->term == election->term &&
            scene_lane(&election->lanes, event->peer) == win->actors)
            win->reached |= scene_lane(&election->lanes, event->node);
}

/* Inserts a step that shows why the first candidate has begun: a timeout, or the end of its leader. Without a
 * candidate, the step is about the first queen that has started a pre-vote. */
static void add_trigger(struct election *election)
{
    int first = 0;
    while (first < election->count && election->steps[first].kind != ELECTION_CANDIDATE)
        first++;
    for (int i = 0; i < election->count; i++) {
        struct election_step request = election->steps[i];
        enum hive_reason reason = hive_reason_of(request.event);
        if (request.kind != ELECTION_PRE_VOTE && request.kind != ELECTION_CANDIDATE)
            continue;
        if (first < election->count && request.candidate != election->steps[first].candidate)
            continue;
        if (reason == HIVE_REASON_ELECTION_TIMEOUT || reason == HIVE_REASON_LEADER_ENDED) {
            add_step(election, ELECTION_TRIGGER, request.event, request.candidate, request.actors);
            struct election_step trigger = election->steps[election->count - 1], *place = &election->steps[i];
            memmove(place + 1, place, (size_t)(election->count - 1 - i) * sizeof *place);
            *place = trigger;
        }
        return;
    }
}

/* Sorts the steps by time. Steps of the same time keep their order, in which requests precede answers. */
static void sort_steps(struct election *election)
{
    for (int i = 1; i < election->count; i++) {
        struct election_step step = election->steps[i];
        int at = i;
        for (; at > 0 && election->steps[at - 1].time_us > step.time_us; at--)
            election->steps[at] = election->steps[at - 1];
        election->steps[at] = step;
    }
}

static void set_scenes(const struct search *search)
{
    struct election *election = search->election;
    struct lanes_scene scene = {0};
    for (const struct hive_event *event = search->story->items; event < search->begin; event++) {
        if (event == search->predecessor)
            scene.leaders = scene_lane(&election->lanes, event->node);
        else if (event->kind == HIVE_EVENT_FOLLOWER)
            scene.leaders &= ~scene_lane(&election->lanes, event->node);
        scene_apply(&election->lanes, event, &scene);
    }
    election->old_leader = scene.leaders;
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (step->kind == ELECTION_LEADER) /* queens out of reach have followed the winner only later */
            step->reached &= ~scene_out_of_reach(&scene, step->candidate);
        if (step->kind == ELECTION_FAULT)
            scene_apply(&election->lanes, step->event, &scene);
        else if (step->kind == ELECTION_LEADER)
            scene.leaders = (election->lacks_votes ? 0 : scene.leaders & ~step->reached) | step->actors;
        else if (step->kind != ELECTION_HANDOVER && step->kind != ELECTION_WOULD_REFUSE &&
                 step->kind != ELECTION_REFUSAL)
            scene.leaders &= ~step->actors;
        step->scene = scene;
        /* Faults after the win are no steps, but a vote that follows them shows their effect. */
        step->is_after_return = step->kind == ELECTION_VOTE && step->event >= search->end &&
                                step->actors & scene_out_of_reach(&scene, step->candidate);
        for (const struct hive_event *event = search->end; event < step->event; event++)
            scene_apply(&election->lanes, event, &step->scene);
    }
}

/* Sets the running count of votes in the answers to `request`, and the queens that the request has reached.
 * Returns the votes that were cast. Requests are repeated, so an answer after the end of a fault is not an
 * answer to the request that is drawn. */
static int count_answers(const struct election *election, struct election_step *request)
{
    lanes_set excluded = 0;
    int votes = request->votes = !election->lacks_votes;
    for (struct election_step *step = request; step < election->steps + election->count; step++) {
        if (step->kind == ELECTION_FAULT || step->is_after_return)
            excluded |= scene_out_of_reach(&request->scene, request->candidate) | step->actors;
        if (!election_is_answer(step) || request_for(step->kind) != request->kind ||
            step->term != request->term || step->candidate != request->candidate)
            continue;
        request->reached |= step->actors & ~excluded;
        votes += step->kind == ELECTION_VOTE || step->kind == ELECTION_WOULD_VOTE;
        step->votes = votes;
    }
    return votes;
}

static void count_votes(struct election *election)
{
    uint64_t last_term = 0;
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (step->kind != ELECTION_PRE_VOTE && step->kind != ELECTION_CANDIDATE)
            continue;
        int votes = count_answers(election, step);
        if (step->kind != ELECTION_CANDIDATE)
            continue;
        struct election_step *failure = find_step(election, ELECTION_NOBODY_WON, step->term, LANES_NONE);
        if (failure) {
            failure->actors |= step->actors;
            failure->is_too_late |= votes >= election->needed;
        }
        if (step->term > last_term) {
            last_term = step->term;
            election->rounds++;
        }
    }
}

/* Completes an election without a winner: finds the queen that came closest, decides whether the attempt has
 * failed, and adds a last step if it has lacked a majority. */
static void conclude(struct election *election, int64_t settled_us)
{
    struct election_step last = election->steps[election->count - 1];
    int best = 0;
    for (int i = 0; i < election->count; i++) {
        const struct election_step *step = &election->steps[i];
        if (step->term == election->term && step->votes > best) {
            best = step->votes;
            election->favourite = step->candidate;
        }
    }
    election->has_failed = find_step(election, ELECTION_NOBODY_WON, election->term, LANES_NONE) != NULL;
    if (election->has_failed || !best || best >= election->needed || last.time_us > settled_us)
        return;
    election->has_failed = true;
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (step->kind == ELECTION_PRE_VOTE && step->term == election->term)
            step->silent =
                scene_lanes(&election->lanes, "") & ~(step->actors | step->reached | step->scene.down);
    }
    struct election_step *verdict =
        add_step(election, ELECTION_NO_MAJORITY, last.event, election->favourite, 0);
    verdict->time_us = last.time_us;
    verdict->term = election->term;
    verdict->is_inferred = true;
    verdict->votes = best;
    verdict->scene = last.scene;
}

void election_find(struct election *election, const struct hive_story *story,
                   const struct hive_event *outcome, int64_t settled_us)
{
    assert(!election->steps && outcome >= story->items && outcome < story_end(story));
    struct search search = {.election = election, .story = story, .outcome = outcome};
    election->term = outcome->term;
    election->needed = election->lanes.count / 2 + 1;
    election->favourite = lane_of(election, outcome->node);
    election->is_won = outcome->kind == HIVE_EVENT_LEADER && election->favourite != LANES_NONE;
    find_bounds(&search);
    for (const struct hive_event *event = search.begin; event < search.end; event++)
        add_own_step(election, event);
    add_trigger(election);
    for (const struct hive_event *event = story->items; event < search.end; event++)
        if (event_is_in(event->kind, EVENTS_OF_VOTES) && has_own_term(election, event))
            add_answer(&search, event);
    for (const struct hive_event *event = search.end; election->is_won && event < story_end(story); event++)
        if (event->kind == HIVE_EVENT_VOTED && event->term == election->term)
            add_answer(&search, event);
    if (election->is_won)
        add_win(&search);
    if (!election->count)
        return;
    sort_steps(election);
    set_scenes(&search);
    count_votes(election);
    election->begin_us = election->steps[0].time_us;
    /* Any other first step depends on which events were lost with a process. */
    bool begins_with_loss =
        election->steps[0].kind == ELECTION_HANDOVER ||
        (election->steps[0].kind == ELECTION_FAULT && election->steps[0].actors & election->old_leader);
    election->has_duration = election->is_won && outcome->number && begins_with_loss;
    if (!election->is_won)
        conclude(election, settled_us);
}
