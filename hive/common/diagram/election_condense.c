/* Makes an election fit into a number of rows. A table lists the ways to shorten it, the mildest first. */
#include <string.h>
#include <sys/param.h>

#include "diagram/election.h"
#include "hive/memory.h"

static bool is_of_pre_vote(const struct election_step *step)
{
    return step->kind >= ELECTION_PRE_VOTE && step->kind <= ELECTION_WOULD_REFUSE;
}

static bool is_of_candidacy(const struct election_step *step)
{
    return step->kind >= ELECTION_CANDIDATE && step->kind <= ELECTION_REFUSAL;
}

/* ---- steps that can be left out ---- */

/* Returns true if the step belongs to a pre-vote that had no effect because the winner overtook it. */
static bool is_idle_pre_vote(const struct election *election, const struct election_step *step)
{
    if (!election->is_won || !is_of_pre_vote(step) ||
        election_cut_off(election, &step->scene) & LANES_BIT(step->candidate))
        return false;
    if (step->time_us > election->won_us)
        return true;
    for (int i = 0; i < election->count; i++) {
        const struct election_step *other = &election->steps[i];
        bool matters = other->kind == ELECTION_CANDIDATE || other->kind == ELECTION_LEADER ||
                       hive_reason_of(other->event) == HIVE_REASON_OLDER_LOG;
        if (matters && other->candidate == step->candidate && other->term == step->term)
            return false;
    }
    return true;
}

/* Returns true if the step refuses a pre-vote because of an outdated log, in an election that was won. Such a
 * step shows why another queen has not won, so it is the last part of a pre-vote that is left out. */
static bool is_refusal_of_old_log(const struct election *election, const struct election_step *step)
{
    return election->is_won && step->kind == ELECTION_WOULD_REFUSE &&
           hive_reason_of(step->event) == HIVE_REASON_OLDER_LOG;
}

static bool is_pre_vote_of_rival(const struct election *election, const struct election_step *step)
{
    if (is_refusal_of_old_log(election, step))
        return false;
    return is_of_pre_vote(step) && (step->candidate != election->favourite || step->term < election->term);
}

static bool is_of_early_round(const struct election *election, const struct election_step *step)
{
    return step->kind >= ELECTION_HANDOVER && step->term + 1 < election->term;
}

static bool is_won_pre_vote(const struct election *election, const struct election_step *step)
{
    return election->is_won && is_of_pre_vote(step) && !is_refusal_of_old_log(election, step);
}

static bool is_answer_to_won_pre_vote(const struct election *election, const struct election_step *step)
{
    return is_won_pre_vote(election, step) && election_is_answer(step);
}

static bool is_middle_fault(const struct election *election, const struct election_step *step)
{
    if (step->kind != ELECTION_FAULT || step == election->steps)
        return false;
    while (++step < election->steps + election->count)
        if (step->kind == ELECTION_FAULT)
            return true;
    return false;
}

static bool is_harmless_refusal(const struct election *election, const struct election_step *step)
{
    return election->is_won && step->kind == ELECTION_REFUSAL && step->term == election->term;
}

static bool is_after_return(const struct election *election, const struct election_step *step)
{
    (void)election;
    return step->is_after_return;
}

static bool is_late_vote(const struct election *election, const struct election_step *step)
{
    bool is_late = election->is_won && step->time_us > election->won_us;
    return is_late && step->kind == ELECTION_VOTE && !step->is_after_return;
}

/* Returns true if the vote follows the win closely. A later one shows a slow queen, so it stays longer. */
static bool is_spare_vote(const struct election *election, const struct election_step *step)
{
    return is_late_vote(election, step) &&
           scene_is_close(election->begin_us, election->won_us, step->time_us);
}

static bool is_refusal_of_winner(const struct election *election, const struct election_step *step)
{
    return is_harmless_refusal(election, step) && step->candidate == election->favourite;
}

static bool is_of_loser(const struct election *election, const struct election_step *step)
{
    bool is_rival =
        is_of_candidacy(step) && step->term == election->term && step->candidate != election->favourite;
    return is_rival || step->kind == ELECTION_STEP_DOWN;
}

static bool is_of_failed_round(const struct election *election, const struct election_step *step)
{
    return is_of_candidacy(step) && step->term < election->term;
}

static bool is_answer_in_failed_round(const struct election *election, const struct election_step *step)
{
    return is_of_failed_round(election, step) && election_is_answer(step);
}

static bool is_trigger(const struct election *election, const struct election_step *step)
{
    (void)election;
    return step->kind == ELECTION_TRIGGER || step->kind == ELECTION_TIME_OUT;
}

/* ---- steps that can share a row with their like ---- */

static bool is_minor_answer(const struct election *election, const struct election_step *step)
{
    bool is_late = election->is_won && step->time_us > election->won_us;
    return election_is_answer(step) && (step->kind != ELECTION_VOTE || is_late);
}

static bool is_vote(const struct election *election, const struct election_step *step)
{
    (void)election;
    return step->kind == ELECTION_VOTE;
}

static bool is_failed_candidate(const struct election *election, const struct election_step *step)
{
    return step->kind == ELECTION_CANDIDATE && (step->term < election->term || election->has_failed);
}

static bool is_decisive_refusal(const struct election *election, const struct election_step *step)
{
    return step->kind == ELECTION_REFUSAL && (step->term < election->term || election->has_failed);
}

enum method { LEAVE_OUT, MERGE, MERGE_ALL /* also answers to different candidates */ };

static bool is_like(const struct election_step *one, const struct election_step *other, enum method method)
{
    if (one->kind != other->kind || one->term != other->term ||
        one->is_after_return != other->is_after_return)
        return false;
    if (!election_is_answer(one))
        return true;
    return (method == MERGE_ALL || one->candidate == other->candidate) &&
           hive_reason_of(one->event) == hive_reason_of(other->event);
}

/* Returns true if the step is an answer, and a slower queen gives the same one before the result. The count
 * in that later row includes both. */
static bool is_faster_answer(const struct election *election, const struct election_step *step)
{
    const struct election_step *end = election->steps + election->count;
    for (const struct election_step *later = step + 1; later < end && later->kind < ELECTION_NOBODY_WON;
         later++)
        if (election_is_answer(step) && is_like(step, later, MERGE))
            return true;
    return false;
}

enum loss { LOSES_NOTHING, LOSES_DETAILS, LOSES_ESSENTIALS };

/* clang-format off */
static const struct reduction {
    enum loss loss;
    enum method method;
    bool (*applies)(const struct election *election, const struct election_step *step);
} reductions[] = {
    {LOSES_NOTHING,    LEAVE_OUT, is_idle_pre_vote},
    {LOSES_NOTHING,    MERGE,     is_minor_answer},
    {LOSES_DETAILS,    LEAVE_OUT, is_of_early_round},
    {LOSES_DETAILS,    LEAVE_OUT, is_pre_vote_of_rival},
    {LOSES_DETAILS,    MERGE,     is_vote},
    {LOSES_DETAILS,    LEAVE_OUT, is_answer_to_won_pre_vote},
    {LOSES_DETAILS,    LEAVE_OUT, is_middle_fault},
    {LOSES_DETAILS,    LEAVE_OUT, is_won_pre_vote},
    {LOSES_DETAILS,    LEAVE_OUT, is_refusal_of_winner},
    {LOSES_DETAILS,    MERGE,     is_failed_candidate},
    {LOSES_DETAILS,    MERGE_ALL, is_decisive_refusal},
    {LOSES_DETAILS,    LEAVE_OUT, is_harmless_refusal},
    {LOSES_DETAILS,    MERGE,     is_vote}, /* no refusal keeps them apart now */
    {LOSES_DETAILS,    LEAVE_OUT, is_spare_vote},
    {LOSES_DETAILS,    LEAVE_OUT, is_after_return},
    {LOSES_DETAILS,    LEAVE_OUT, is_refusal_of_old_log},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_of_loser},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_faster_answer},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_late_vote},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_answer_in_failed_round},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_of_failed_round},
    {LOSES_ESSENTIALS, LEAVE_OUT, is_trigger},
};
/* clang-format on */

/* Returns true if `later` must stay below `step`, because it is a fault or a result, or follows from
 * `step`. */
static bool must_follow(const struct election_step *step, const struct election_step *later)
{
    if (later->kind == ELECTION_FAULT || later->kind >= ELECTION_NOBODY_WON)
        return true;
    bool is_refusal = step->kind == ELECTION_REFUSAL || step->kind == ELECTION_WOULD_REFUSE;
    if (is_refusal) /* nothing follows from it, but it has to stay in its round */
        return later->term > step->term && later->actors & step->actors;
    bool is_same_attempt = later->candidate == step->candidate && later->term == step->term;
    return is_same_attempt || (is_of_candidacy(step) && later->actors & step->actors);
}

/* Merges the last step like `step` among the `count` steps in `kept` into `step`, if it is close in time, and
 * may move down that far. A shared row has the time and the count of its last step, so nothing is drawn
 * before it has happened. Returns the number of steps that are left in `kept`. */
static int merge(const struct election *election, const struct reduction *reduction,
                 struct election_step *step, struct election_step *kept, int count)
{
    int at = count - 1;
    while (at >= 0 &&
           !(is_like(&kept[at], step, reduction->method) && reduction->applies(election, &kept[at])))
        at--;
    if (at < 0)
        return count;
    int64_t first_us = MIN(kept[at].time_us - kept[at].span_us, step->time_us - step->span_us);
    if (!scene_is_close(election->begin_us, first_us, step->time_us))
        return count;
    for (int between = at + 1; between < count; between++)
        if (must_follow(&kept[at], &kept[between]))
            return count;
    step->span_us = step->time_us - first_us;
    step->is_inferred |= kept[at].is_inferred;
    step->actors |= kept[at].actors;
    if (step->kind == ELECTION_CANDIDATE) /* one row cannot show whose request has reached whom */
        step->reached = step->silent = 0;
    if (step->kind == ELECTION_REFUSAL && step->reached != kept[at].reached) { /* nor who has refused whom */
        step->reached = 0;
        step->votes = 0;
    }
    memmove(&kept[at], &kept[at + 1], (size_t)(count - 1 - at) * sizeof *kept);
    return count - 1;
}

static void reduce(struct election *election, const struct reduction *reduction)
{
    struct election_step *kept = hive_calloc((size_t)election->count + 1, sizeof *kept);
    int count = 0;
    for (int i = 0; i < election->count; i++) {
        struct election_step step = election->steps[i];
        bool applies = reduction->applies(election, &election->steps[i]);
        if (applies && reduction->method == LEAVE_OUT)
            continue;
        if (applies)
            count = merge(election, reduction, &step, kept, count);
        kept[count++] = step;
    }
    free(election->steps);
    election->steps = kept;
    election->count = count;
}

void election_condense(struct election *election, int most)
{
    for (size_t i = 0; i < sizeof reductions / sizeof *reductions; i++)
        if (reductions[i].loss == LOSES_NOTHING || election->count > most)
            reduce(election, &reductions[i]);
    if (election->count <= most)
        return;
    memmove(election->steps, election->steps + election->count - most,
            (size_t)most * sizeof *election->steps);
    election->count = most;
}

int election_essential_steps(const struct election *election)
{
    if (!election->count)
        return 0;
    struct election copy = *election;
    copy.steps = (void *)hive_memdup(election->steps, (size_t)election->count * sizeof *election->steps);
    for (size_t i = 0; reductions[i].loss != LOSES_ESSENTIALS; i++)
        reduce(&copy, &reductions[i]);
    free(copy.steps);
    return copy.count;
}
