/* The signs and words of each step of a write, and the steps that remain if there are too few rows. */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/reason.h"
#include "diagram/write.h"

/* clang-format off */
static const struct scene_wording wordings[WRITE_STEP_KINDS] = {
    [WRITE_REQUEST]    = {LANES_SIGN_NONE,   LANES_PLAIN,   "the client sends {write} to {queen}", "{write} to {queen}"},
    [WRITE_REDIRECT]   = {LANES_SIGN_DOT,    LANES_PLAIN,   "{queen} does not lead, and redirects it", "{queen} redirects it"},
    [WRITE_APPEND]     = {LANES_SIGN_ENTRY,  LANES_ASKING,  "{queen} appends it to its log as entry {index}", "{queen} appends entry {index}"},
    [WRITE_STEP_DOWN]  = {LANES_SIGN_DOT,    LANES_BAD,     "{queen} steps down", ""},
    [WRITE_NEW_LEADER] = {LANES_SIGN_LEADER, LANES_LEADING, "{queen} is elected for term {term}", "{queen} leads term {term}"},
    [WRITE_BEHIND]     = {LANES_SIGN_DOT,    LANES_PLAIN,   "{queen} answers; {receiver} guesses next index {next}", "{queen}: guess next {next}"},
    [WRITE_MISMATCH]   = {LANES_SIGN_NO,     LANES_BAD,     "{queen}'s log does not match: next index {next}", "{queen} rejects: next {next}"},
    [WRITE_SEND]       = {LANES_SIGN_NONE,   LANES_LEADING, "{sender} sends [a copy|copies] to {queen}", "{sender} sends [a copy|copies]"},
    [WRITE_REPLACE]    = {LANES_SIGN_NO,     LANES_BAD,     "{queen} replaces {write} with the leader's entries", "{queen} replaces {write}"},
    [WRITE_COPY]       = {LANES_SIGN_YES,    LANES_GOOD,    "{queen} [has|have] it on disk: {copies} of {voters}", "{copies} of {voters} have it"},
    [WRITE_CAUGHT_UP]  = {LANES_SIGN_YES,    LANES_GOOD,    "{queen} has caught up: match index {match}", "{queen}: match {match}"},
    [WRITE_COMMIT]     = {LANES_SIGN_LEADER, LANES_LEADING, "{copies} of {voters}: committed, as a majority has it", "{copies} of {voters}: committed"},
    [WRITE_LATE_COMMIT] = {LANES_SIGN_LEADER, LANES_LEADING, "{queen} commits its own entry, and {index} with it", "{queen} commits {index} indirectly"},
    [WRITE_SUCCESS]    = {LANES_SIGN_YES,    LANES_GOOD,    "{queen} answers the client: success", "{queen}: success"},
    [WRITE_REFUSAL]    = {LANES_SIGN_NO,     LANES_BAD,     "{queen} does not take it: {reason}", "no: {reason}"},
    [WRITE_UNKNOWN]    = {LANES_SIGN_DOT,    LANES_ASKING,  "{queen} answers \"unknown\", not \"success\"", "{queen}: outcome unknown"},
    [WRITE_LEARN]      = {LANES_SIGN_NONE,   LANES_LEADING, "{sender}'s next message says: {index} is committed", "{sender} reports the commit"},
    [WRITE_LOST]       = {LANES_SIGN_NONE,   LANES_ASKING,
                          "Nobody was lied to: without a majority, {write} got no success.", "No majority, so no success."},
};

static const struct scene_wording lost_majority =
    {LANES_SIGN_DOT, LANES_BAD, "{queen} has no majority and steps down", "{queen} steps down"};
static const struct scene_wording lost_copies =
    {LANES_SIGN_NONE, LANES_BAD, "{sender} sends it, but no copy is confirmed", "no copy is confirmed"};
static const struct scene_wording uncounted_copy =
    {LANES_SIGN_YES, LANES_GOOD, "{queen} [has|have] entry {index} on disk", "{queen} [has|have] it"};
static const struct scene_wording uncounted_commit =
    {LANES_SIGN_LEADER, LANES_LEADING, "{queen}, as the leader, commits entry {index}", "{queen} commits it"};
static const struct scene_wording no_answer =
    {LANES_SIGN_SILENT, LANES_ASKING, "no answer from {queen}: outcome unknown", "outcome unknown"};
/* clang-format on */

/* Returns true if the step sends copies that do not arrive, and no other queen has confirmed one. That is
 * known only if each voter has a lane. */
static bool lacks_confirmation(const struct write_diagram *write, const struct write_step *step)
{
    bool are_copies_lost = step->kind == WRITE_SEND && step->silent == step->actors;
    return are_copies_lost && step->holders == step->senders && write->members.voters;
}

static const struct scene_wording *wording_of(const struct write_diagram *write,
                                              const struct write_step *step, lanes_set cut_off)
{
    if (step->kind == WRITE_FAULT)
        return scene_fault_wording(step->event, step->actors, cut_off);
    if (step->kind == WRITE_STEP_DOWN && hive_reason_of(step->event) == HIVE_REASON_MAJORITY_LOST)
        return &lost_majority;
    if (lacks_confirmation(write, step))
        return &lost_copies;
    if (step->kind == WRITE_COPY && !step->copies)
        return &uncounted_copy;
    if (step->kind == WRITE_COMMIT && !step->copies)
        return &uncounted_commit;
    if (step->kind == WRITE_UNKNOWN && !step->senders)
        return &no_answer;
    return &wordings[step->kind];
}

static void draw_step(struct write_diagram *write, const struct write_step *step)
{
    const struct hive_event *event = step->event;
    lanes_set cut_off = scene_cut_off(&step->scene, write->members);
    bool is_early = step->kind == WRITE_FAULT && event->time_us <= write->begin_us;
    const struct scene_field fields[] = {
        {"{role}", .text = step->actors == step->scene.leaders ? ", the leader," : ""},
        {"{sender}", .text = step->senders ? write->lanes.names[lanes_first(step->senders)] : "?"},
        {"{receiver}", .text = step->reached ? write->lanes.names[lanes_first(step->reached)] : "?"},
        {"{write}", .text = write->text},
        {"{index}", .number = write->index},
        {"{term}", .number = event->term},
        {"{copies}", .number = (uint64_t)step->copies},
        {"{voters}", .number = (uint64_t)write->members.count},
        {"{next}", .number = EVENT_NEXT_INDEX(event)},
        {"{match}", .number = EVENT_MATCH_INDEX(event)},
        {"{reason}", .text = event->reason},
        {0},
    };
    int64_t time_us = is_early || step->kind == WRITE_LOST ? LANES_NO_TIME : step->time_us - write->begin_us;
    struct lanes_row *row =
        scene_add_row(&write->lanes, time_us, wording_of(write, step, cut_off), step->actors, fields);
    scene_draw_arrows(row, step->senders, step->reached, step->silent);
    scene_draw_lines(&write->lanes, row, &step->scene, cut_off);
    row->is_note = step->kind == WRITE_LOST;
    row->is_answer = step->senders == step->actors || step->kind == WRITE_COPY;
    row->votes = step->copies;
    row->needed = step->copies ? members_needed(write->members) : 0;
}

void write_note(const struct write_diagram *write, char *text, size_t bytes)
{
    text[0] = '\0';
    if (write->members.count)
        snprintf(text, bytes, "a majority is %d of %d", members_needed(write->members), write->members.count);
}

void write_draw(struct write_diagram *write)
{
    assert(write->lanes.row_count == 0);
    for (int i = 0; i < write->count; i++)
        draw_step(write, &write->steps[i]);
}

/* ---- condensing ---- */

static void remove_step(struct write_diagram *write, int at)
{
    write->count--;
    memmove(&write->steps[at], &write->steps[at + 1], (size_t)(write->count - at) * sizeof *write->steps);
}

/* Returns true if the step follows the commit. Such steps happen side by side, so they can pass each
 * other. */
static bool is_aftermath(const struct write_step *step)
{
    return step->kind == WRITE_SUCCESS || step->kind == WRITE_LEARN ||
           (step->kind == WRITE_COPY && step->informed);
}

/* Merges each step of this kind into the next one like it, if they are close in time. So nothing is drawn
 * before it has happened, or long after. With `is_only_aftermath`, only steps after the commit are merged. */
static void merge(struct write_diagram *write, enum write_step_kind kind, bool is_only_aftermath)
{
    for (int at = write->count - 2; at >= 0; at--) {
        const struct write_step *step = &write->steps[at];
        struct write_step *later = &write->steps[at + 1], *last = &write->steps[write->count - 1];
        if (step->kind != kind || (is_only_aftermath && !is_aftermath(step)))
            continue;
        while (later < last && later->kind != kind && is_aftermath(step) && is_aftermath(later))
            later++;
        bool has_same_leader = kind == WRITE_COPY ? strcmp(later->event->node, step->event->node) == 0
                                                  : later->senders == step->senders;
        int64_t first_us = step->time_us - step->span_us;
        if (later->kind != kind || !has_same_leader ||
            !scene_is_close(write->begin_us, first_us, later->time_us))
            continue;
        later->span_us = MAX(later->span_us, later->time_us - first_us);
        later->actors |= step->actors;
        later->senders |= step->senders;
        later->reached |= step->reached;
        later->silent |= step->silent;
        remove_step(write, at);
    }
}

/* Returns the nearest copy after the step (`direction` 1) or before it (-1), or NULL. */
static const struct write_step *next_copy(const struct write_diagram *write, const struct write_step *step,
                                          int direction)
{
    for (int at = (int)(step - write->steps) + direction; at >= 0 && at < write->count; at += direction)
        if (write->steps[at].kind == WRITE_COPY)
            return &write->steps[at];
    return NULL;
}

/* Returns true if the step is a copy that comes long after the one before, or after the request if
 * there is none. Such a step shows a slow queen. */
static bool is_slow_copy(const struct write_diagram *write, const struct write_step *step)
{
    if (step->kind != WRITE_COPY)
        return false;
    const struct write_step *before = next_copy(write, step, -1);
    return !scene_is_close(write->begin_us, before ? before->time_us : write->begin_us, step->time_us);
}

/* Returns the importance of a step. Steps with a lower rank are left out first. */
static int rank_of(const struct write_diagram *write, const struct write_step *step)
{
    static const int ranks[WRITE_STEP_KINDS] = {
        [WRITE_STEP_DOWN] = 2, [WRITE_FAULT] = 4,     [WRITE_LEARN] = 6,       [WRITE_COPY] = 6,
        [WRITE_MISMATCH] = 7,  [WRITE_CAUGHT_UP] = 7, [WRITE_NEW_LEADER] = 7,  [WRITE_REDIRECT] = 6,
        [WRITE_BEHIND] = 8,    [WRITE_APPEND] = 8,    [WRITE_SEND] = 8,        [WRITE_REQUEST] = 9,
        [WRITE_SUCCESS] = 9,   [WRITE_REFUSAL] = 9,   [WRITE_UNKNOWN] = 9,     [WRITE_REPLACE] = 9,
        [WRITE_COMMIT] = 9,    [WRITE_LOST] = 9,      [WRITE_LATE_COMMIT] = 9,
    };
    if (is_slow_copy(write, step))
        return next_copy(write, step, 1) ? 7 : 9;
    if ((step->kind == WRITE_COPY || step->kind == WRITE_SEND) && step->informed)
        return 1;
    if ((step->kind == WRITE_REQUEST || step->kind == WRITE_LEARN) && step != write_step(write, step->kind))
        return 3;
    return ranks[step->kind];
}

void write_condense(struct write_diagram *write, int most)
{
    merge(write, WRITE_SEND, false);
    merge(write, WRITE_LEARN, true);
    merge(write, WRITE_COPY, true);
    if (write->count > most)
        merge(write, WRITE_COPY, false);
    while (write->count > most && write->count > 0) {
        int least = write->count - 1;
        for (int i = least; i-- > 0;)
            if (rank_of(write, &write->steps[i]) < rank_of(write, &write->steps[least]))
                least = i;
        remove_step(write, least);
    }
}
