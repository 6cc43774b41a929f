/* The signs and words of each step of an election. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "diagram/election.h"

#define NAMES_MAX 4 /* more are only counted */

/* In a sentence: @ the actors, & the candidate, # the term, $ the votes that are needed, = the votes so far,
 * ! the reason, ^ a note if the actor was the leader, and [singular|plural]. */
struct wording {
    enum lanes_sign sign;
    enum lanes_tone tone;
    const char *text, *brief;
};

/* clang-format off */
static const struct wording step_wordings[] = {
    [ELECTION_STEP_DOWN]    = {LANES_SIGN_DOT, LANES_BAD, "@ has no majority and steps down", "@ steps down"},
    [ELECTION_HANDOVER]     = {LANES_SIGN_LEADER, LANES_LEADING,
                               "@ hands the leadership to &", "@ hands over to &"},
    [ELECTION_PRE_VOTE]     = {LANES_SIGN_PRE_VOTE, LANES_PLAIN,
                               "@ asks whether it could win (pre-vote)", "@ asks (pre-vote)"},
    [ELECTION_WOULD_VOTE]   = {LANES_SIGN_YES, LANES_PLAIN, "@ would vote for &", "@ would vote for &"},
    [ELECTION_WOULD_REFUSE] = {LANES_SIGN_NO, LANES_BAD, "@ refuse[s|] &: !", "no: !"},
    [ELECTION_CANDIDATE]    = {LANES_SIGN_CANDIDATE, LANES_ASKING,
                               "@ [runs in term #, votes for itself|vote for themselves]",
                               "@ [is a candidate|are candidates]"},
    [ELECTION_VOTE]         = {LANES_SIGN_YES, LANES_GOOD, "@ vote[s|] for &", "@ vote[s|] for &"},
    [ELECTION_REFUSAL]      = {LANES_SIGN_NO, LANES_BAD, "@ refuse[s|] &: !", "no: !"},
    [ELECTION_NOBODY_WON]   = {LANES_SIGN_NONE, LANES_BAD,
                               "[no winner|split vote] in term #: nobody got $ votes",
                               "[lost|split]: none got $"},
    [ELECTION_LEADER]       = {LANES_SIGN_LEADER, LANES_LEADING, "@ wins and leads term #", "@ leads term #"},
    [ELECTION_NO_MAJORITY]  = {LANES_SIGN_NONE, LANES_BAD,
                               "& tries in vain: = of $ needed votes", "only = of $ votes"},
};

static const struct wording fault_wordings[HIVE_EVENT_KINDS] = {
    [HIVE_EVENT_KILLED]     = {LANES_SIGN_DOWN,   LANES_BAD,    "@^ is killed", "@ is killed"},
    [HIVE_EVENT_TERMINATED] = {LANES_SIGN_DOWN,   LANES_BAD,    "@^ is stopped", "@ is stopped"},
    [HIVE_EVENT_DIED]       = {LANES_SIGN_DOWN,   LANES_BAD,    "@^ goes down", "@ goes down"},
    [HIVE_EVENT_PAUSED]     = {LANES_SIGN_PAUSED, LANES_ASLEEP, "@^ is paused", "@ is paused"},
    [HIVE_EVENT_RESUMED]    = {LANES_SIGN_DOT,    LANES_GOOD,   "@ is resumed", ""},
    [HIVE_EVENT_RUN]        = {LANES_SIGN_DOT,    LANES_GOOD,   "@ is started", ""},
    [HIVE_EVENT_CUT]        = {LANES_SIGN_CUT,    LANES_BAD,    "links of @ are cut", "links are cut"},
    [HIVE_EVENT_DELAYED]    = {LANES_SIGN_CUT,    LANES_ASKING, "links of @ are delayed", "links are delayed"},
    [HIVE_EVENT_LOSSY]      = {LANES_SIGN_CUT,    LANES_ASKING, "links of @ lose packets", "links lose packets"},
    [HIVE_EVENT_HEALED]     = {LANES_SIGN_NONE,   LANES_GOOD,   "links are healed", ""},
};

static const struct wording partition =
    {LANES_SIGN_CUT, LANES_BAD, "@^ [is|are] cut off", "@ [is|are] cut off"};
static const struct wording too_late =
    {LANES_SIGN_NONE, LANES_BAD, "no winner in term #: votes came too late", "votes came too late"};
static const struct wording late_vote =
    {LANES_SIGN_YES, LANES_GOOD, "@ vote[s|] for &, which has won", "@ vote[s|] for &"};
static const struct wording vote_after_return =
    {LANES_SIGN_YES, LANES_GOOD, "@ [is|are] back and vote[s|] for &", "@ vote[s|] late"};
static const struct wording outdated_vote =
    {LANES_SIGN_YES, LANES_PLAIN, "@ vote[s|] for &, still in term #", "@ vote[s|] in term #"};
static const struct wording refusal_of_several =
    {LANES_SIGN_NO, LANES_BAD, "@ refuse[s|]: !", "no: !"};

static const char *const refusals[HIVE_REASONS] = {
    [HIVE_REASON_ALREADY_VOTED] = "already voted",
    [HIVE_REASON_OLDER_LOG]     = "outdated log",
    [HIVE_REASON_OLD_TERM]      = "outdated term",
    [HIVE_REASON_HAS_LEADER]    = "leader seems up",
};
/* clang-format on */

/* Below the start of a later round, a vote would seem to be a second one in that round. */
static bool is_outdated(const struct election *election, const struct election_step *vote)
{
    for (const struct election_step *step = election->steps; step < vote; step++)
        if (step->kind == ELECTION_CANDIDATE && step->term > vote->term)
            return true;
    return false;
}

static const struct wording *wording_of(const struct election *election, const struct election_step *step)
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
    if (step->kind != ELECTION_FAULT)
        return &step_wordings[step->kind];
    if (step->event->kind == HIVE_EVENT_CUT && !(step->actors & ~election_cut_off(election, &step->scene)))
        return &partition;
    return &fault_wordings[step->event->kind];
}

static void append_names(struct hive_buffer *text, const struct lanes *lanes, lanes_set set, bool is_brief)
{
    if (lanes_size(set) > (is_brief ? 1 : NAMES_MAX)) {
        hive_buffer_format(text, is_brief ? "%d" : "%d nodes", lanes_size(set));
        return;
    }
    for (int lane = 0, count = 0; lane < lanes->count; lane++)
        if (set & LANES_BIT(lane))
            hive_buffer_format(text, "%s%s", count++ ? ", " : "", lanes->names[lane]);
}

static void append_field(struct hive_buffer *text, const struct election *election,
                         const struct election_step *step, char field)
{
    const char *refusal;
    switch (field) {
    case '^':
        if (step == election->steps && step->actors == election->old_leader)
            hive_buffer_append_text(text, ", the leader,");
        break;
    case '&':
        hive_buffer_append_text(text, election->lanes.names[step->candidate]);
        break;
    case '#':
        hive_buffer_format(text, "%" PRIu64, step->term);
        break;
    case '$':
        hive_buffer_format(text, "%d", election->needed);
        break;
    case '=':
        hive_buffer_format(text, "%d", step->votes);
        break;
    case '!':
        refusal = refusals[hive_reason_of(step->event)];
        hive_buffer_append_text(text, refusal ? refusal : step->event->reason);
        break;
    default:
        hive_buffer_append(text, &field, 1);
    }
}

static void write_sentence(const struct election *election, const struct election_step *step, bool is_brief,
                           char sentence[LANES_TEXT_BYTES])
{
    const struct wording *wording = wording_of(election, step);
    struct hive_buffer text = {0};
    bool is_plural = lanes_size(step->actors) > 1, is_skipped = false;
    for (const char *at = is_brief ? wording->brief : wording->text; *at; at++) {
        if (strchr("[|]", *at))
            is_skipped = *at == (is_plural ? '[' : '|');
        else if (!is_skipped && *at == '@')
            append_names(&text, &election->lanes, step->actors, is_brief);
        else if (!is_skipped)
            append_field(&text, election, step, *at);
    }
    snprintf(sentence, LANES_TEXT_BYTES, "%s", text.data ? text.data : "");
    hive_buffer_finish(&text);
}

static enum lanes_line line_of(const struct election_scene *scene, lanes_set cut_off, lanes_set lane)
{
    if (scene->down & lane)
        return LANES_LINE_DOWN;
    if (scene->paused & lane)
        return LANES_LINE_PAUSED;
    if (cut_off & lane)
        return LANES_LINE_CUT_OFF;
    return scene->leaders & lane ? LANES_LINE_LEADER : LANES_LINE_UP;
}

static void draw_step(struct election *election, const struct election_step *step)
{
    const struct wording *wording = wording_of(election, step);
    int64_t time_us = step->is_inferred ? LANES_NO_TIME : step->time_us - election->begin_us;
    struct lanes_row *row = lanes_add(&election->lanes, time_us, wording->tone, "%s", "");
    write_sentence(election, step, false, row->text);
    write_sentence(election, step, true, row->brief);
    row->senders = step->reached || step->silent ? step->actors : 0;
    row->receivers = step->reached;
    /* A pre-vote that succeeds counts no real votes. */
    bool is_counted = step->kind >= ELECTION_CANDIDATE || !election->is_won;
    row->votes = step->votes;
    row->needed = step->votes && is_counted ? election->needed : 0;
    lanes_set cut_off = election_cut_off(election, &step->scene);
    for (int lane = 0; lane < election->lanes.count; lane++) {
        row->lines[lane] = (uint8_t)line_of(&step->scene, cut_off, LANES_BIT(lane));
        if (step->actors & LANES_BIT(lane))
            row->signs[lane] = (uint8_t)wording->sign;
        else if (step->silent & LANES_BIT(lane))
            row->signs[lane] = LANES_SIGN_SILENT;
    }
}

void election_draw(struct election *election)
{
    assert(election->lanes.row_count == 0);
    for (int i = 0; i < election->count; i++)
        draw_step(election, &election->steps[i]);
}

void election_title(const struct election *election, char *text, size_t bytes)
{
    struct hive_buffer title = {0};
    hive_buffer_format(&title, "of term %" PRIu64 ": ", election->term);
    if (election->is_won)
        hive_buffer_format(&title, "%s won", election->lanes.names[election->favourite]);
    else if (election->has_failed)
        hive_buffer_append_text(&title, election->rounds ? "nobody won" : "a minority tries in vain");
    else
        hive_buffer_append_text(&title, "no winner yet");
    if (election->is_won && !election->lacks_votes && election->won_us > election->begin_us) {
        char time[LANES_TIME_BYTES];
        lanes_format_time(election->won_us - election->begin_us, time);
        hive_buffer_format(&title, " in %s", time);
    }
    if (election->rounds > 1)
        hive_buffer_format(&title, ", after %d rounds", election->rounds);
    snprintf(text, bytes, "%s", title.data);
    hive_buffer_finish(&title);
}
