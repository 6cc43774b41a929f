/* Finds the steps of an election in three passes: faults and requests, the answers to those requests, and
 * then, in the order of cause and effect, the counts of votes. */
#include "diagram/election.h"

#include <assert.h>
#include <string.h>

#include "hive/memory.h"
#include "story/story.h"

#define SETTLED_US 1000000
#define AT_ONCE_US 100000 /* time-outs within this time are drawn as one action of the user */
#define SKEW_US    100000 /* how much earlier than its pre-vote another host may date an answer */

struct search {
    struct election *election;
    const struct hive_story *story;
    struct members_source members;
    const struct hive_event *outcome;
    /* The election lies between these events. `end` is the first fault after a win. */
    const struct hive_event *begin, *end;
    /* The event in which the previous leader was elected, or NULL. */
    const struct hive_event *predecessor;
    /* The event in which that leader has stepped down, or NULL. */
    const struct hive_event *step_down;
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
           step->kind == ELECTION_VOTE || step->kind == ELECTION_REFUSAL || step->kind == ELECTION_LOST_VOTES;
}

lanes_set election_cut_off(const struct election *election, const struct lanes_scene *scene)
{
    return scene_cut_off(scene, election->members);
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

/* Returns the event in which the queen that was `elected` has stepped down, or NULL if there is none.
 * `elected` may be NULL. */
static const struct hive_event *end_of_leadership(const struct search *search,
                                                  const struct hive_event *elected)
{
    for (const struct hive_event *event = elected; elected && event < story_end(search->story); event++) {
        if (strcmp(event->node, elected->node) != 0)
            continue;
        if (event->kind == HIVE_EVENT_STARTED)
            return NULL;
        if (event->kind == HIVE_EVENT_FOLLOWER)
            return event;
    }
    return NULL;
}

/* Returns the event in which the outcome's queen has last asked for votes in the election's term. If the
 * outcome has no queen, any candidate counts. Without such an event, the outcome stands in. */
static const struct hive_event *last_request(const struct search *search)
{
    const struct hive_event *outcome = search->outcome;
    if (outcome->kind == HIVE_EVENT_PRE_VOTE || outcome->kind == HIVE_EVENT_CANDIDATE)
        return outcome;
    const char *queen = outcome->node[0] ? outcome->node : NULL;
    const struct hive_event *request =
        story_last_before(search->story, outcome, HIVE_EVENT_CANDIDATE, queen, outcome->term);
    return request ? request : outcome;
}

static void find_predecessor(struct search *search)
{
    struct election *election = search->election;
    for (const struct hive_event *event = search->story->items; event < search->outcome; event++) {
        bool has_leader = event->kind == HIVE_EVENT_LEADER || event->kind == HIVE_EVENT_FOLLOWS;
        if (has_leader && event->term < election->term && event->term >= election->term_before)
            election->term_before = event->term;
    }
    if (election->term_before)
        search->predecessor =
            story_last_before(search->story, search->outcome, HIVE_EVENT_LEADER, NULL, election->term_before);
}

static void find_bounds(struct search *search)
{
    struct election *election = search->election;
    const struct hive_event *chain[HIVE_STORY_EVENTS];
    hive_story_why(search->story, search->outcome, chain, HIVE_STORY_EVENTS);
    search->begin = search->predecessor ? search->predecessor + 1 : search->story->items;
    while (search->begin < chain[0] && !is_of_candidacy(election, search->begin))
        search->begin++;
    /* The user can start this election while the previous one is still undecided. */
    for (const struct hive_event *event = search->story->items; event < search->begin; event++)
        if (story_is_time_out(event) && has_own_term(election, event))
            search->begin = event;
    if (search->predecessor && !story_follows_removal(search->begin)) {
        const struct hive_event *loss = loss_of_predecessor(search, search->begin + 1);
        if (loss)
            search->begin = loss;
    }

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

/* Returns the lane of the queen `name`, or LANES_NONE for an empty name. A queen that takes part without
 * being known as a voter gets a new one. */
static int lane_of(struct election *election, const char *name)
{
    return name[0] ? lanes_lane(&election->lanes, name) : LANES_NONE;
}

/* Returns the lane of the leader that has handed over to the candidate of `event`, or LANES_NONE. A queen of
 * an older release does not name a former member, but only the leader of the term before can hand over. */
static int lane_of_old_leader(const struct search *search, const struct hive_event *event)
{
    if (!event->peer[0] && search->predecessor && search->predecessor->term + 1 == event->term)
        return lane_of(search->election, search->predecessor->node);
    return lane_of(search->election, event->peer);
}

/* Adds the step in which the user times out the queen in `lane`, or adds the queen to such a step. */
static void add_time_out(struct election *election, const struct hive_event *event, int lane)
{
    for (struct election_step *step = election->steps; step < election->steps + election->count; step++) {
        if (step->kind == ELECTION_TIME_OUT && step->term == event->term &&
            event->time_us - step->time_us < AT_ONCE_US) {
            step->actors |= LANES_BIT(lane);
            return;
        }
    }
    add_step(election, ELECTION_TIME_OUT, event, lane, LANES_BIT(lane));
}

static void add_request(const struct search *search, const struct hive_event *event)
{
    struct election *election = search->election;
    enum election_step_kind kind =
        event->kind == HIVE_EVENT_PRE_VOTE ? ELECTION_PRE_VOTE : ELECTION_CANDIDATE;
    int lane = lane_of(election, event->node);
    if (lane == LANES_NONE || find_step(election, kind, event->term, lane))
        return;
    if (EVENT_LEADER_IS_REMOVED(event))
        election->removed_leader = scene_lane(&election->lanes, event->peer);
    if (event->kind == HIVE_EVENT_CANDIDATE && hive_reason_of(event) == HIVE_REASON_TRANSFER) {
        int old_leader = lane_of_old_leader(search, event);
        lanes_set actors = old_leader == LANES_NONE ? 0 : LANES_BIT(old_leader);
        add_step(election, ELECTION_HANDOVER, event, lane, actors)->reached = actors ? LANES_BIT(lane) : 0;
    }
    if (story_is_time_out(event))
        add_time_out(election, event, lane);
    struct members members = members_find(&search->members, event, &election->lanes);
    add_step(election, kind, event, lane, LANES_BIT(lane))->members = members;
}

/* Returns true if the old leader steps down in `event` because of a term that a time-out by the user has
 * begun. In other elections, the old leader is gone or has handed over, so its end needs no step. */
static bool is_deposed_by_time_out(const struct search *search, const struct hive_event *event)
{
    return event == search->step_down && story_time_out_in(search->story, event->term);
}

static void add_own_step(const struct search *search, const struct hive_event *event)
{
    struct election *election = search->election;
    bool steps_down = event->kind == HIVE_EVENT_FOLLOWER &&
                      hive_reason_of(event) == HIVE_REASON_MAJORITY_LOST && event->term < election->term;
    if ((event_is_in(event->kind, EVENTS_OF_FAULTS) || steps_down) && scene_victims(&election->lanes, event))
        add_step(election, steps_down ? ELECTION_STEP_DOWN : ELECTION_FAULT, event, LANES_NONE,
                 scene_victims(&election->lanes, event));
    if (!has_own_term(election, event))
        return;
    if (event->kind == HIVE_EVENT_PRE_VOTE || event->kind == HIVE_EVENT_CANDIDATE)
        add_request(search, event);
    else if (event->kind == HIVE_EVENT_NOBODY_WON && !(election->is_won && event->term == election->term))
        add_step(election, ELECTION_NOBODY_WON, event, LANES_NONE, 0);
    else if (is_deposed_by_time_out(search, event))
        add_step(election, ELECTION_STEP_DOWN, event, LANES_NONE, scene_victims(&election->lanes, event));
}

static enum election_step_kind kind_of_answer(const struct election *election, const struct hive_event *event,
                                              int candidate)
{
    if (event->kind != HIVE_EVENT_REFUSED)
        return event->kind == HIVE_EVENT_WOULD_VOTE ? ELECTION_WOULD_VOTE : ELECTION_VOTE;
    const struct election_step *candidacy = find_step(election, ELECTION_CANDIDATE, event->term, candidate);
    /* After a time-out, voters ignore their leader, so this refusal is a late one of an earlier pre-vote. */
    if (candidacy && story_is_time_out(candidacy->event) && hive_reason_of(event) == HIVE_REASON_HAS_LEADER)
        return ELECTION_WOULD_REFUSE;
    bool is_real = hive_reason_of(event) == HIVE_REASON_ALREADY_VOTED ||
                   (candidacy && candidacy->time_us <= event->time_us);
    return is_real ? ELECTION_REFUSAL : ELECTION_WOULD_REFUSE;
}

static enum election_step_kind request_for(enum election_step_kind answer)
{
    return answer == ELECTION_VOTE || answer == ELECTION_REFUSAL || answer == ELECTION_LOST_VOTES
               ? ELECTION_CANDIDATE
               : ELECTION_PRE_VOTE;
}

/* Returns true if the queen that would vote in `answer` has refused a repetition of that pre-vote. */
static bool is_withdrawn(const struct hive_story *story, const struct hive_event *answer)
{
    while (answer && answer->kind != HIVE_EVENT_REFUSED)
        answer = story_next_answer(story, answer);
    return answer != NULL;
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
    if (kind == ELECTION_WOULD_VOTE && is_withdrawn(search->story, event))
        return; /* the voter must not count together with later supporters */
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
        if (!search->members.has_changed)
            request->members = election->members;
    }
    if (!request || (request_for(kind) == ELECTION_PRE_VOTE && event->time_us < request->time_us - SKEW_US))
        return; /* the answer belongs to an earlier attempt at this term */
    int64_t asked_us = request->time_us;
    struct election_step *answer = add_step(election, kind, event, candidate, LANES_BIT(voter));
    answer->reached = LANES_BIT(candidate);
    /* On a slow link, the receipt does not show when the vote was cast. */
    answer->is_inferred = is_receipt && !scene_is_close(asked_us, asked_us, event->time_us);
    if (answer->time_us < asked_us)
        answer->time_us = asked_us;
    /* An answer to an earlier pre-vote can stand in for its repetition, which the voter does not report. */
    answer->span_us = answer->time_us - event->time_us;
    if (request_for(kind) == ELECTION_PRE_VOTE && !scene_is_close(asked_us, event->time_us, asked_us))
        answer->is_inferred = true;
}

/* Returns true if the queen of the event `follows` was started again since the win. It may even be a new
 * queen with the name of a removed one. */
static bool has_started_since_win(const struct search *search, const struct hive_event *follows)
{
    const struct hive_event *start =
        story_last_before(search->story, follows, HIVE_EVENT_STARTED, follows->node, 0);
    return start && start > search->outcome;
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
            scene_lane(&election->lanes, event->peer) == win->actors && !has_started_since_win(search, event))
            win->reached |= scene_lane(&election->lanes, event->node);
}

/* Returns true if the vote was cast before the win. A vote that the winner has received was, whatever the
 * clocks of two hosts say. */
static bool is_before_win(const struct search *search, const struct election_step *vote)
{
    const struct election *election = search->election;
    for (const struct hive_event *event = search->begin; event < search->outcome; event++)
        if (event->kind == HIVE_EVENT_GOT_VOTE && event->term == vote->term &&
            scene_lane(&election->lanes, event->peer) == vote->actors)
            return true;
    return vote->time_us <= search->outcome->time_us;
}

/* Adds a step for the votes that the winner must have had, but whose voters are unknown: their events were
 * lost with their processes. The step's `votes` is their number, until count_answers makes it a running
 * count. */
static void add_lost_votes(const struct search *search)
{
    struct election *election = search->election;
    const struct election_step *request =
        find_step(election, ELECTION_CANDIDATE, election->term, election->favourite);
    if (!request || election->lacks_votes)
        return;
    int missing = members_needed(request->members) - members_may_vote(request->members, request->candidate);
    for (const struct election_step *step = election->steps; step < election->steps + election->count; step++)
        if (step->kind == ELECTION_VOTE && step->term == election->term &&
            step->candidate == election->favourite)
            missing -= is_before_win(search, step);
    if (missing <= 0)
        return;
    struct election_step *lost =
        add_step(election, ELECTION_LOST_VOTES, search->outcome, election->favourite, 0);
    lost->is_inferred = true;
    lost->votes = missing;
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
    const struct hive_event *step_down = search->step_down, *late_win = search->predecessor;
    const struct hive_event *winner_end =
        election->is_won ? end_of_leadership(search, search->outcome) : NULL;
    if (late_win && late_win < search->begin)
        late_win = NULL;
    for (int i = election->count; i-- > 0;) { /* a queen whose first step is its start is down until then */
        const struct election_step *step = &election->steps[i];
        if (step->kind == ELECTION_FAULT && step->event->kind == HIVE_EVENT_RUN)
            scene.down |= step->actors;
        else if (step->kind == ELECTION_FAULT && event_is_in(step->event->kind, EVENTS_OF_PROCESSES))
            scene.down &= ~step->actors;
    }
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (late_win && late_win->time_us < step->time_us) {
            scene.leaders = scene_lane(&election->lanes, late_win->node);
            late_win = NULL;
        }
        if (step_down && step_down->time_us < step->time_us && step->kind != ELECTION_HANDOVER) {
            scene.leaders &= ~scene_lane(&election->lanes, step_down->node);
            step_down = NULL; /* the same queen can win again */
        }
        if (winner_end && winner_end->time_us < step->time_us) /* an answer can come after that */
            scene.leaders &= ~scene_lane(&election->lanes, winner_end->node);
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
    int votes = request->votes =
        !election->lacks_votes && members_may_vote(request->members, request->candidate);
    for (struct election_step *step = request; step < election->steps + election->count; step++) {
        if (step->kind == ELECTION_FAULT || step->is_after_return)
            excluded |= scene_out_of_reach(&request->scene, request->candidate) | step->actors;
        if (!election_is_answer(step) || request_for(step->kind) != request->kind ||
            step->term != request->term || step->candidate != request->candidate)
            continue;
        request->reached |= step->actors & ~excluded;
        votes += step->kind == ELECTION_VOTE || step->kind == ELECTION_WOULD_VOTE;
        if (step->kind == ELECTION_LOST_VOTES)
            votes += step->votes;
        step->votes = votes;
        step->members = request->members;
    }
    return votes;
}

static void count_votes(struct election *election)
{
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        if (step->kind != ELECTION_PRE_VOTE && step->kind != ELECTION_CANDIDATE)
            continue;
        int votes = count_answers(election, step);
        if (step->kind != ELECTION_CANDIDATE)
            continue;
        struct election_step *failure = find_step(election, ELECTION_NOBODY_WON, step->term, LANES_NONE);
        if (failure) {
            bool agrees =
                !failure->actors || members_needed(failure->members) == members_needed(step->members);
            failure->members = agrees ? step->members : (struct members){0};
            failure->actors |= step->actors;
            failure->is_too_late |= step->members.count && votes >= members_needed(step->members);
        }
        if (step->term > election->last_round) {
            election->last_round = step->term;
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
            election->members = step->members;
        }
    }
    election->has_failed = find_step(election, ELECTION_NOBODY_WON, election->term, LANES_NONE) != NULL;
    if (election->has_failed || !best || best >= members_needed(election->members) ||
        last.time_us > settled_us)
        return;
    election->has_failed = true;
    for (int i = 0; i < election->count; i++) {
        struct election_step *step = &election->steps[i];
        bool is_request = step->kind == ELECTION_PRE_VOTE || step->kind == ELECTION_CANDIDATE;
        if (is_request && step->term == election->term)
            step->silent = step->members.voters & ~(step->actors | step->reached | step->scene.down);
    }
    struct election_step *verdict =
        add_step(election, ELECTION_NO_MAJORITY, last.event, election->favourite, 0);
    verdict->time_us = last.time_us;
    verdict->term = election->term;
    verdict->is_inferred = true;
    verdict->votes = best;
    verdict->members = election->members;
    verdict->scene = last.scene;
}

/* Adds the steps in no particular order, and a lane for each queen that takes part. */
static void add_steps(struct search *search)
{
    struct election *election = search->election;
    const struct hive_story *story = search->story;
    election->members = members_find(&search->members, last_request(search), &election->lanes);
    election->favourite = lane_of(election, search->outcome->node);
    election->is_won = search->outcome->kind == HIVE_EVENT_LEADER && election->favourite != LANES_NONE;
    if (search->predecessor)
        lane_of(election, search->predecessor->node);
    find_bounds(search);
    for (const struct hive_event *event = search->begin; event < search->end; event++)
        add_own_step(search, event);
    add_trigger(election);
    for (const struct hive_event *event = story->items; event < search->end; event++)
        if (event_is_in(event->kind, EVENTS_OF_VOTES) && has_own_term(election, event))
            add_answer(search, event);
    if (!election->is_won)
        return;
    for (const struct hive_event *event = search->end; event < story_end(story); event++)
        if (event->kind == HIVE_EVENT_VOTED && event->term == election->term)
            add_answer(search, event);
    add_lost_votes(search);
    add_win(search);
}

/* Returns true if each term between that of the previous leader and the election's own is known to have had
 * no winner. A term whose outcome is unknown may have had a later leader. */
static bool knows_earlier_rounds(const struct search *search)
{
    const struct election *election = search->election;
    for (uint64_t term = election->term_before + 1; term < election->term; term++)
        if (!story_last_before(search->story, story_end(search->story), HIVE_EVENT_NOBODY_WON, NULL, term))
            return false;
    return true;
}

/* Returns true if the first step is known to be the moment at which the cluster lost its last leader. Any
 * other first step depends on which events were lost with a process, and hivetop may still have events that
 * the queens no longer have. */
static bool begins_with_loss(const struct search *search)
{
    const struct election *election = search->election;
    const struct election_step *first = election->steps;
    if (election->term_before && !election->knows_earlier_rounds)
        return false;
    if (first->kind == ELECTION_TIME_OUT) /* a queen that is cut off disturbs the leader only later */
        return election->old_leader && first->term == election->term;
    if (first->kind == ELECTION_HANDOVER && first->actors) {
        /* The stop of a former member may be missing, if only its address is known. */
        const char *old_leader = election->lanes.names[lanes_first(first->actors)];
        return election->removed_leader || scene_lane(&search->members.present, old_leader);
    }
    if (first->kind != ELECTION_FAULT || !(first->actors & election->old_leader))
        return false;
    if (first->actors & election->removed_leader)
        return false; /* a removed leader hands over by itself, perhaps to a queen whose events are lost */
    /* The first step may also be a recovery, or a fault that the leader has outlasted. Whether a delay or a
     * loss of packets has cost the leader its majority cannot be seen from the scene. */
    bool is_slow_link = first->event->kind == HIVE_EVENT_DELAYED || first->event->kind == HIVE_EVENT_LOSSY;
    if (!is_slow_link && loss_of_predecessor(search, first->event + 1) != first->event)
        return false;
    const struct hive_event *last_loss = loss_of_predecessor(search, last_request(search));
    if (last_loss && last_loss != first->event)
        return false;
    /* Without the names of the voters, it is unknown whether an earlier cut had cost the leader its
     * majority. */
    struct lanes_scene before = {0};
    for (const struct hive_event *event = search->story->items; event < first->event; event++)
        scene_apply(&election->lanes, event, &before);
    return election->members.voters || !before.cuts[lanes_first(election->old_leader)];
}

void election_find(struct election *election, const struct hive_story *story,
                   const struct hive_event *outcome, int64_t settled_us)
{
    assert(!election->steps && outcome >= story->items && outcome < story_end(story));
    /* A candidacy after a handover has no pre-vote, so the last pre-vote can belong to a much earlier
     * attempt. */
    const struct hive_event *candidacy =
        story_last_before(story, story_end(story), HIVE_EVENT_CANDIDATE, NULL, outcome->term);
    if (outcome->kind == HIVE_EVENT_PRE_VOTE && candidacy && candidacy > outcome)
        outcome = candidacy;
    struct search search = {.election = election, .story = story, .outcome = outcome};
    election->term = outcome->term;
    if (outcome->kind == HIVE_EVENT_LEADER && !outcome->node[0])
        return; /* the winner is a former member, which queens of older releases do not name */
    members_source_init(&search.members, story, &election->lanes);
    /* Without a single vote, nothing shows that the present queens were the voters. */
    search.members.has_changed |= hive_reason_of(outcome) == HIVE_REASON_ELECTED_EARLIER;
    find_predecessor(&search);
    search.step_down = end_of_leadership(&search, search.predecessor);
    /* The steps show who takes part, but they refer to lanes, and faults are steps only for queens with a
     * lane. So the search is repeated until it finds no new queen. */
    for (int lanes = -1; lanes < election->lanes.count;) {
        lanes = election->lanes.count;
        lanes_sort(&election->lanes);
        election->count = 0;
        add_steps(&search);
    }
    if (!election->count)
        return;
    sort_steps(election);
    set_scenes(&search);
    count_votes(election);
    election->begin_us = election->steps[0].time_us;
    election->knows_earlier_rounds = knows_earlier_rounds(&search);
    election->has_duration = election->is_won && outcome->number && begins_with_loss(&search);
    if (election->is_won)
        election->last_round = election->term;
    else
        conclude(election, settled_us);
    members_mark_lanes(&search.members, election->members, &election->lanes);
}
