/* The signs and words of each step of an election. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "diagram/election.h"
#include "story/story.h"

/* clang-format off */
static const struct scene_wording step_wordings[] = {
    [ELECTION_STEP_DOWN]    = {LANES_SIGN_DOT, LANES_BAD, "{queen} has no majority and steps down", "{queen} steps down"},
    [ELECTION_TIME_OUT]     = {LANES_SIGN_DOT, LANES_ASKING, "{queen} [is|are] timed out by the user", "{queen} timed out by user"},
    [ELECTION_TRIGGER]      = {LANES_SIGN_DOT, LANES_ASKING, "{queen}'s timeout runs out: no heartbeat", "{queen} times out"},
    [ELECTION_HANDOVER]     = {LANES_SIGN_LEADER, LANES_LEADING,
                               "{queen} hands the leadership to {candidate}", "{queen} hands over to {candidate}"},
    [ELECTION_PRE_VOTE]     = {LANES_SIGN_PRE_VOTE, LANES_PLAIN,
                               "{queen} asks whether it could win (pre-vote)", "{queen} asks (pre-vote)"},
    [ELECTION_WOULD_VOTE]   = {LANES_SIGN_YES, LANES_PLAIN, "{queen} would vote for {candidate}", "{queen} would vote for {candidate}"},
    [ELECTION_WOULD_REFUSE] = {LANES_SIGN_NO, LANES_BAD, "{queen} refuse[s|] {candidate}: {reason}", "no: {reason}"},
    [ELECTION_CANDIDATE]    = {LANES_SIGN_CANDIDATE, LANES_ASKING,
                               "{queen} [runs in term {term}, votes for itself|vote for themselves]",
                               "{queen} [is a candidate|are candidates]"},
    [ELECTION_VOTE]         = {LANES_SIGN_YES, LANES_GOOD, "{queen} vote[s|] for {candidate}", "{queen} vote[s|] for {candidate}"},
    [ELECTION_REFUSAL]      = {LANES_SIGN_NO, LANES_BAD, "{queen} refuse[s|] {candidate}: {reason}", "no: {reason}"},
    [ELECTION_LOST_VOTES]   = {LANES_SIGN_NONE, LANES_GOOD, "{candidate} gets the rest from unknown voters", "votes of unknown voters"},
    [ELECTION_NOBODY_WON]   = {LANES_SIGN_NONE, LANES_BAD,
                               "[no winner|split vote] in term {term}: nobody got {needed} votes",
                               "[lost|split]: none got {needed}"},
    [ELECTION_LEADER]       = {LANES_SIGN_LEADER, LANES_LEADING, "{queen} wins and leads term {term}", "{queen} leads term {term}"},
    [ELECTION_NO_MAJORITY]  = {LANES_SIGN_NONE, LANES_BAD,
                               "{candidate} tries in vain: {votes} of {needed} needed votes", "only {votes} of {needed} votes"},
};

static const struct scene_wording connection_closed =
    {LANES_SIGN_DOT, LANES_ASKING, "{queen} sees the leader's connection close", "connection closes"};
static const struct scene_wording deposed =
    {LANES_SIGN_DOT, LANES_BAD, "{queen} sees term {term} and steps down", "{queen} steps down"};
static const struct scene_wording handover_of_removed =
    {LANES_SIGN_LEADER, LANES_LEADING, "{queen} was removed, and hands over to {candidate}", "{queen} removed, hands over"};
static const struct scene_wording stop_of_removed =
    {LANES_SIGN_DOWN, LANES_BAD, "{queen}{role} was removed, and stops", "{queen} removed, stops"};
static const struct scene_wording handover_of_unknown =
    {LANES_SIGN_NONE, LANES_LEADING, "the old leader hands over to {candidate}", "handover to {candidate}"};
static const struct scene_wording no_majority_of_unknown_size =
    {LANES_SIGN_NONE, LANES_BAD, "no winner in term {term}", "no winner"};
static const struct scene_wording win_among_unknown =
    {LANES_SIGN_LEADER, LANES_LEADING, "{queen} wins term {term}; other votes may be unreported", "{queen} wins; votes unknown"};
static const struct scene_wording too_late =
    {LANES_SIGN_NONE, LANES_BAD, "no winner in term {term}: votes came too late", "votes came too late"};
static const struct scene_wording late_vote =
    {LANES_SIGN_YES, LANES_GOOD, "{queen} vote[s|] for {candidate}, which has won", "{queen} vote[s|] for {candidate}"};
static const struct scene_wording vote_after_return =
    {LANES_SIGN_YES, LANES_GOOD, "{queen} [is|are] back and vote[s|] for {candidate}", "{queen} vote[s|] late"};
static const struct scene_wording outdated_vote =
    {LANES_SIGN_YES, LANES_PLAIN, "{queen} vote[s|] for {candidate}, still in term {term}", "{queen} vote[s|] in term {term}"};
static const struct scene_wording refusal_of_several =
    {LANES_SIGN_NO, LANES_BAD, "{queen} refuse[s|]: {reason}", "no: {reason}"};

static const char *const refusals[HIVE_REASONS] = {
    [HIVE_REASON_ALREADY_VOTED] = "already voted",
    [HIVE_REASON_OLDER_LOG]     = "outdated log",
    [HIVE_REASON_OLD_TERM]      = "outdated term",
    [HIVE_REASON_HAS_LEADER]    = "leader seems up",
    [HIVE_REASON_REMOVED]       = "no longer a member",
};
/* clang-format on */

/* Returns true if a candidacy for a later term precedes the vote. Drawn without its term, such a vote would
 * seem to be a second one in the later round. */
static bool is_outdated(const struct election *election, const struct election_step *vote)
{
    for (const struct election_step *step = election->steps; step < vote; step++)
        if (step->kind == ELECTION_CANDIDATE && step->term > vote->term)
            return true;
    return false;
}

/* Returns true if the step stops the old leader, whose removal a queen reports in its first request. Such a
 * leader can end before its handover has arrived. */
static bool is_stop_of_removed(const struct election *election, const struct election_step *step)
{
    if (step != election->steps || step->event->kind != HIVE_EVENT_TERMINATED)
        return false;
    return election->removed_leader && step->actors == election->removed_leader;
}

static const struct scene_wording *wording_of(const struct election *election,
                                              const struct election_step *step)
{
    if (step->is_after_return)
        return &vote_after_return;
    if (step->kind == ELECTION_VOTE && is_outdated(election, step))
        return &outdated_vote;
    if (step->kind == ELECTION_REFUSAL && !step->reached)
        return &refusal_of_several;
    if (step->kind == ELECTION_VOTE && election->is_won && step->time_us > election->won_us &&
        step->candidate == election->favourite)
        return &late_vote;
    if (step->is_too_late)
        return &too_late;
    if (step->kind == ELECTION_NOBODY_WON && !step->members.count)
        return &no_majority_of_unknown_size;
    /* Without the number of voters, the votes that are drawn need not be a majority of the lanes. */
    if (step->kind == ELECTION_LEADER && !election->lacks_votes && !election->members.count)
        return &win_among_unknown;
    if (step->kind == ELECTION_HANDOVER && !step->actors)
        return &handover_of_unknown;
    if (step->kind == ELECTION_HANDOVER && story_follows_removal(step->event))
        return &handover_of_removed;
    if (step->kind == ELECTION_TRIGGER && hive_reason_of(step->event) == HIVE_REASON_LEADER_ENDED)
        return &connection_closed;
    if (step->kind == ELECTION_STEP_DOWN && hive_reason_of(step->event) != HIVE_REASON_MAJORITY_LOST)
        return &deposed;
    if (is_stop_of_removed(election, step))
        return &stop_of_removed;
    if (step->kind == ELECTION_FAULT)
        return scene_fault_wording(step->event, step->actors, election_cut_off(election, &step->scene));
    return &step_wordings[step->kind];
}

static void draw_step(struct election *election, const struct election_step *step)
{
    const char *refusal = refusals[hive_reason_of(step->event)];
    /* After condensing, the first row can be a later step, by which the old leader may have stepped down. */
    bool is_first = step == election->steps && step->time_us == election->begin_us;
    bool is_leaders_loss = is_first && step->actors == election->old_leader;
    const struct scene_field fields[] = {
        {"{role}", .text = is_leaders_loss ? ", the leader," : ""},
        {"{candidate}", .text = step->candidate == LANES_NONE ? "" : election->lanes.names[step->candidate]},
        {"{term}", .number = step->term},
        {"{needed}", .number = (uint64_t)members_needed(step->members)},
        {"{votes}", .number = (uint64_t)step->votes},
        {"{reason}", .text = refusal ? refusal : step->event->reason},
        {0},
    };
    int64_t time_us = step->is_inferred ? LANES_NO_TIME : step->time_us - election->begin_us;
    struct lanes_row *row =
        scene_add_row(&election->lanes, time_us, wording_of(election, step), step->actors, fields);
    scene_draw_arrows(row, step->actors, step->reached, step->silent);
    scene_draw_lines(&election->lanes, row, &step->scene, election_cut_off(election, &step->scene));
    row->is_answer = election_is_answer(step);
    /* A pre-vote that succeeds counts no real votes. */
    bool is_counted = step->kind >= ELECTION_CANDIDATE || !election->is_won;
    row->votes = step->votes;
    row->needed = step->votes && is_counted ? members_needed(step->members) : 0;
}

void election_draw(struct election *election)
{
    assert(election->lanes.row_count == 0);
    for (int i = 0; i < election->count; i++)
        draw_step(election, &election->steps[i]);
}

void election_note(const struct election *election, char *text, size_t bytes)
{
    int needed = members_needed(election->members);
    if (election->lacks_votes)
        snprintf(text, bytes, "roles as seen; votes are not reported");
    else if (!needed)
        text[0] = '\0';
    else if (election->lanes.count != election->members.count)
        snprintf(text, bytes, "a majority is %d of %d voters", needed, election->members.count);
    else
        snprintf(text, bytes, "%d %s", needed, needed == 1 ? "vote wins" : "votes win");
}

/* Returns true if the last round is over without a winner, even if a pre-vote for the next is under way. */
static bool has_last_round_failed(const struct election *election)
{
    for (const struct election_step *step = election->steps; step < election->steps + election->count; step++)
        if (step->kind == ELECTION_NOBODY_WON && step->term == election->last_round)
            return true;
    return election->has_failed;
}

/* Returns true if the old leader is in office in spite of the attempt. In an election whose votes are drawn,
 * these show what becomes of it. */
static bool is_leader_undisturbed(const struct election *election)
{
    bool has_votes = election->last_round && !election->lacks_votes;
    return !has_votes && !election->is_won && election->old_leader &&
           election->led_term == election->term_before;
}

void election_title(const struct election *election, char *text, size_t bytes)
{
    struct hive_buffer title = {0};
    if (election->last_round)
        hive_buffer_format(&title, "of term %" PRIu64 ": ", election->last_round);
    else
        hive_buffer_format(&title, "for term %" PRIu64 ": ", election->term);
    if (election->is_won)
        hive_buffer_format(&title, "%s won", election->lanes.names[election->favourite]);
    else if (has_last_round_failed(election))
        hive_buffer_append_text(&title, election->last_round ? "nobody won" : "a minority tries in vain");
    else if (is_leader_undisturbed(election))
        hive_buffer_format(&title, "%s still leads term %" PRIu64,
                           election->lanes.names[lanes_first(election->old_leader)], election->term_before);
    else if (!election->last_round && election->favourite != LANES_NONE)
        hive_buffer_format(&title, "%s is not a candidate yet", election->lanes.names[election->favourite]);
    else
        hive_buffer_append_text(&title, "no winner yet");
    if (election->has_duration) {
        char time[LANES_TIME_BYTES];
        lanes_format_time(election->won_us - election->begin_us, time);
        hive_buffer_format(&title, " in %s", time);
    }
    bool knows_rounds = election->knows_earlier_rounds || election->lacks_votes;
    if (election->rounds > 1 && knows_rounds && !is_leader_undisturbed(election))
        hive_buffer_format(&title, ", after %d rounds", election->rounds);
    snprintf(text, bytes, "%s", title.data);
    hive_buffer_finish(&title);
}
