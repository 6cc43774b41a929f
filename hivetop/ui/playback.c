/* The keys that move in time, and the passing of time in a past moment. */
#include "ui/playback.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>

#include "model/format.h"
#include "model/model.h"
#include "recording/history.h"
#include "recording/recording.h"
#include "recording/replay.h"
#include "ui/ui.h"

#define REPEAT_MS      700 /* a key that is repeated within this time is held: the steps grow */
#define FREE_STEPS     5   /* in a row, however fast the keys come */
#define STEP_MS        125 /* between two further steps, at least */
#define DOUBLING_STEPS 8   /* of one size */
#define DOUBLINGS      7
#define FRAME_MS       100  /* between two frames while time passes */
#define SCAN_MS        20   /* of reading a recording ahead, between two looks at the keyboard */
#define REPORT_STEP_MS 100  /* between two moments that are searched for the report of a win */
#define AGAIN_MS       2000 /* of playing on after an election: { then leads to the one before it */

void playback_init(struct playback *playback, const struct model *live, struct replay *replay)
{
    *playback = (struct playback){.live = live, .replay = replay, .speed = 1};
    history_init(&playback->history, HISTORY_BYTES);
    if (replay) {
        playback->is_past = playback->is_running = true;
        playback->at_ms = RECORDING_START_MS;
        playback->shown = replay_seek(replay, playback->at_ms);
    }
}

void playback_finish(struct playback *playback)
{
    history_cursor_finish(&playback->cursor);
    history_finish(&playback->history);
    replay_close(playback->replay);
    *playback = (struct playback){0};
}

const struct model *playback_model(const struct playback *playback)
{
    return playback->shown ? playback->shown : playback->live;
}

static int64_t first_ms(const struct playback *playback)
{
    return playback->replay ? RECORDING_START_MS : history_first_ms(&playback->history);
}

static int64_t last_ms(const struct playback *playback)
{
    return playback->replay ? replay_last_ms(playback->replay) : playback->live->now_ms;
}

/* ---- showing ---- */

/* "1:02:03", of milliseconds; short runs with tenths. */
static void format_position(int64_t ms, bool is_short, char text[FORMAT_BYTES])
{
    long long seconds = ms / 1000, tenths = ms % 1000 / 100;
    if (is_short)
        snprintf(text, FORMAT_BYTES, "%lld:%02lld.%lld", seconds / 60, seconds % 60, tenths);
    else if (seconds < 3600)
        snprintf(text, FORMAT_BYTES, "%lld:%02lld", seconds / 60, seconds % 60);
    else
        snprintf(text, FORMAT_BYTES, "%lld:%02lld:%02lld", seconds / 3600, seconds / 60 % 60, seconds % 60);
}

static void show_position(const struct playback *playback, struct ui *ui)
{
    char at[FORMAT_BYTES], end[FORMAT_BYTES], speed[FORMAT_BYTES] = "";
    int64_t length_ms = last_ms(playback) - RECORDING_START_MS;
    format_position(playback->at_ms - RECORDING_START_MS, length_ms < 600000, at);
    format_position(length_ms, length_ms < 600000, end);
    if (playback->speed != 1)
        snprintf(speed, sizeof speed, playback->speed < 1 ? " /%.3g" : " x%.3g",
                 playback->speed < 1 ? 1 / playback->speed : playback->speed);
    snprintf(ui->moment.replay, sizeof ui->moment.replay, "%s %s/%s%s",
             playback->is_running || ui->is_print_out ? "REPLAY" : "FROZEN", at, end, speed);
}

/* Updates the shown model and the interface after any change. */
static void update(struct playback *playback, struct ui *ui)
{
    if (!playback->is_past) {
        history_cursor_finish(&playback->cursor);
        playback->shown = NULL;
        ui->moment.is_frozen = false;
        ui->moment.shown_ms = 0;
        return;
    }
    if (playback->replay) {
        playback->shown = replay_seek(playback->replay, playback->at_ms);
        show_position(playback, ui);
    } else {
        playback->shown = history_seek(&playback->history, &playback->cursor, playback->at_ms);
    }
    ui->moment.is_frozen = !playback->is_running;
    ui->moment.shown_ms = playback->shown->unix_ms;
}

void playback_start(struct playback *playback, struct ui *ui)
{
    playback->is_past = playback->is_running = playback->has_answers = false;
    playback->election_ms = 0;
    update(playback, ui);
    history_start(&playback->history, playback->live);
}

/* Before the first answers, all queens would look lost, so the past begins after them. */
static void await_answers(struct playback *playback)
{
    for (size_t i = 0; i < playback->live->node_count; i++) {
        if (playback->live->nodes[i]->condition == CONDITION_NEW)
            return;
    }
    playback->has_answers = true;
    history_start(&playback->history, playback->live);
}

void playback_go(struct playback *playback, struct ui *ui, int64_t at_ms)
{
    int64_t first = first_ms(playback), last = last_ms(playback);
    playback->at_ms = at_ms < first ? first : at_ms > last ? last : at_ms;
    playback->rest_ms = 0;
    playback->is_past = true;
    update(playback, ui);
}

/* ---- keys ---- */

/* A held key goes about ten seconds in the first second, and through an hour in ten. Its pace does not depend
 * on the keyboard's, and repetitions that have piled up on a busy machine are dropped: then this is 0. */
static int64_t step_ms(struct playback *playback, enum seek_kind kind, int64_t now_ms)
{
    if (playback->pressed != kind || now_ms - playback->pressed_ms > REPEAT_MS)
        playback->steps = 0;
    if (playback->steps >= FREE_STEPS && now_ms - playback->pressed_ms < STEP_MS)
        return 0;
    playback->pressed = kind;
    playback->pressed_ms = now_ms;
    int64_t span_ms = last_ms(playback) - first_ms(playback);
    int64_t base_ms =
        playback->replay && span_ms < 100000 ? span_ms / 100 : 1000; /* simulated runs can be short */
    int doublings = MAX(playback->steps++ - FREE_STEPS, 0) / DOUBLING_STEPS;
    return MAX(base_ms, 10) << MIN(doublings, DOUBLINGS);
}

static void go_live(struct playback *playback, struct ui *ui)
{
    playback->is_past = playback->is_running = playback->was_moved = false;
    update(playback, ui);
}

/* Back to now or, in a replay, to its end. */
static void go_to_end(struct playback *playback, struct ui *ui)
{
    if (!playback->replay) {
        go_live(playback, ui);
        return;
    }
    playback->is_running = false;
    playback_go(playback, ui, last_ms(playback));
}

static void report_limit(struct playback *playback, struct ui *ui)
{
    char reach[FORMAT_BYTES];
    format_age(last_ms(playback) - first_ms(playback), reach);
    if (playback->replay)
        ui_set_status(ui, playback->live, EVENT_INFO, "this is the start of the recording");
    else
        ui_set_status(ui, playback->live, EVENT_INFO, "the history goes back only %s", reach);
}

static void step(struct playback *playback, struct ui *ui, enum seek_kind kind, int64_t now_ms)
{
    int64_t from_ms = playback->is_past ? playback->at_ms : last_ms(playback);
    int64_t to_ms = from_ms + (kind == SEEK_BACK ? -1 : 1) * step_ms(playback, kind, now_ms);
    if (to_ms == from_ms)
        return;
    if (kind == SEEK_FORWARD && (!playback->is_past || to_ms >= last_ms(playback))) {
        if (!playback->is_past || playback->replay)
            ui_set_status(ui, playback->live, EVENT_INFO,
                          playback->replay ? "this is the end of the recording" : "this is now");
        go_to_end(playback, ui);
        return;
    }
    if (to_ms < first_ms(playback))
        report_limit(playback, ui);
    if (!playback->replay)
        playback->is_running = false;
    playback->was_moved = true;
    playback_go(playback, ui, to_ms);
}

/* Returns when the election that began at `start_ms` was won, or `start_ms` if it has no winner. */
static int64_t outcome_ms(const struct timeline *timeline, int64_t start_ms)
{
    int64_t win_ms = start_ms ? timeline_first_win(timeline, start_ms) : 0;
    return win_ms ? win_ms : start_ms;
}

/* Returns the start of the nearest election whose outcome is before or after `unix_ms`, or 0. */
static int64_t find_election(const struct timeline *timeline, int64_t unix_ms, bool is_before)
{
    int64_t start_ms = timeline_election_before(timeline, unix_ms);
    int64_t end_ms = outcome_ms(timeline, start_ms);
    if (is_before)
        return end_ms < unix_ms ? start_ms : timeline_election_before(timeline, start_ms);
    return end_ms > unix_ms ? start_ms : timeline_election_after(timeline, unix_ms);
}

/* Returns the first moment from `from_ms` to `until_ms` at which a poll had reported the win of the Unix time
 * `win_ms`. The moments are in the model's time. This changes the shown model. */
static int64_t find_report(struct playback *playback, struct ui *ui, int64_t win_ms, int64_t from_ms,
                           int64_t until_ms)
{
    for (int64_t at_ms = from_ms; at_ms < until_ms; at_ms += REPORT_STEP_MS) {
        playback_go(playback, ui, at_ms);
        /* The time of a win moves a little with the estimate of its queen's clock. */
        if (timeline_first_win(&playback->shown->timeline, win_ms - REPORT_STEP_MS))
            return at_ms;
    }
    return until_ms;
}

/* Returns the Unix time from which the keys for elections search. */
static int64_t search_origin_ms(const struct playback *playback, bool is_before)
{
    int64_t shown_ms = playback_model(playback)->unix_ms;
    if (!playback->is_past)
        return shown_ms;
    int64_t passed_ms = playback->at_ms - playback->election_at_ms;
    int64_t again_ms = is_before && playback->is_running ? (int64_t)(AGAIN_MS * playback->speed) : 0;
    /* The two clocks differ by a little. So an election that is shown is not searched by time again. */
    if (playback->election_ms && passed_ms >= 0 && passed_ms <= again_ms)
        return playback->election_ms;
    return is_before ? shown_ms - PLAYBACK_ELECTION_MS : shown_ms;
}

/* Returns the timeline that knows most about the elections around the shown moment. A long recording is
 * still being read at first, and the timeline of its end lacks its beginning. */
static const struct timeline *timeline_to_search(const struct playback *playback, bool is_before)
{
    if (!playback->replay)
        return &playback->live->timeline;
    const struct model *read = replay_known(playback->replay);
    int64_t ahead_ms = read->now_ms - playback->shown->now_ms;
    bool knows_past = ahead_ms >= 0 && read->now_ms - RECORDING_START_MS < TIMELINE_KEPT_MS;
    return is_before && !knows_past ? &playback->shown->timeline : &read->timeline;
}

static void seek_election(struct playback *playback, struct ui *ui, bool is_before)
{
    const struct timeline *timeline = timeline_to_search(playback, is_before);
    int64_t offset_ms = playback_model(playback)->unix_ms - playback_model(playback)->now_ms;
    int64_t start_ms = find_election(timeline, search_origin_ms(playback, is_before), is_before);
    int64_t end_ms = outcome_ms(timeline, start_ms), to_ms = end_ms - offset_ms;
    if (start_ms == 0 || to_ms + PLAYBACK_ELECTION_MS < first_ms(playback) || to_ms > last_ms(playback)) {
        ui_set_status(ui, playback->live, EVENT_INFO, "no %s election%s", is_before ? "earlier" : "later",
                      is_before && start_ms ? " in the history" : "");
        return;
    }
    /* From the start of the next election on, the screen would show that one. */
    int64_t next_ms = timeline_election_after(timeline, start_ms);
    int64_t until_ms = next_ms ? next_ms - offset_ms - 1 : last_ms(playback);
    if (!playback->replay)
        playback->is_running = false;
    playback->was_moved = true;
    if (timeline_first_win(timeline, start_ms))
        to_ms = find_report(playback, ui, end_ms, to_ms, until_ms);
    playback_go(playback, ui, MIN(to_ms + PLAYBACK_ELECTION_MS, until_ms));
    playback->election_ms = end_ms;
    playback->election_at_ms = playback->at_ms;
}

/* Timelines also show what was before the history. */
static void seek_by(struct playback *playback, struct ui *ui)
{
    int64_t to_ms = playback_model(playback)->now_ms - ui->request.time_ms;
    if (to_ms < first_ms(playback))
        report_limit(playback, ui);
    playback->is_running = false;
    playback->was_moved = true;
    playback_go(playback, ui, to_ms);
}

static void freeze(struct playback *playback, struct ui *ui, int64_t now_ms)
{
    playback->turned_ms = now_ms;
    if (!playback->is_past) {
        playback->was_moved = false;
        playback_go(playback, ui, last_ms(playback));
    } else if (!playback->replay && !playback->was_moved) {
        go_live(playback, ui);
    } else if (playback->replay && !playback->is_running && playback->at_ms >= last_ms(playback)) {
        playback->is_running = true; /* again from the beginning */
        playback_go(playback, ui, first_ms(playback));
    } else {
        playback->is_running = !playback->is_running;
        update(playback, ui);
    }
}

static void change_speed(struct playback *playback, struct ui *ui, bool is_faster)
{
    double speed = is_faster ? playback->speed * 2 : playback->speed / 2;
    if (speed >= PLAYBACK_SPEED_MIN && speed <= PLAYBACK_SPEED_MAX)
        playback->speed = speed;
    update(playback, ui);
}

void playback_seek(struct playback *playback, struct ui *ui, enum seek_kind kind, int64_t now_ms)
{
    switch (kind) {
    case SEEK_BACK:
    case SEEK_FORWARD:
        step(playback, ui, kind, now_ms);
        break;
    case SEEK_PREVIOUS_ELECTION:
    case SEEK_NEXT_ELECTION:
        seek_election(playback, ui, kind == SEEK_PREVIOUS_ELECTION);
        break;
    case SEEK_LIVE:
        go_to_end(playback, ui);
        break;
    case SEEK_FREEZE:
        freeze(playback, ui, now_ms);
        break;
    case SEEK_BY:
        seek_by(playback, ui);
        break;
    case SEEK_FASTER:
    case SEEK_SLOWER:
        change_speed(playback, ui, kind == SEEK_FASTER);
        break;
    }
}

int playback_add_note(struct playback *playback, struct model *live, struct ui *ui, int64_t unix_ms,
                      const char *text, struct hive_error *error)
{
    if (!playback->replay) {
        model_take_note(live, unix_ms, text);
        return 0;
    }
    int64_t noted_ms = unix_ms - playback->shown->unix_ms + playback->shown->now_ms;
    int result = replay_add_note(&playback->replay, noted_ms, text, error);
    playback_go(playback, ui, playback->at_ms);
    return result;
}

/* ---- time ---- */

bool playback_turn(struct playback *playback, struct ui *ui, int64_t now_ms, int *wait_ms)
{
    if (playback->replay && replay_scan(playback->replay, SCAN_MS))
        *wait_ms = 0;
    if (!playback->replay && !playback->has_answers)
        await_answers(playback);
    if (!playback->is_past || !playback->is_running || playback->turned_ms == 0) {
        playback->turned_ms = now_ms;
        return false;
    }
    int64_t left_ms = playback->turned_ms + FRAME_MS - now_ms;
    if (left_ms > 0) {
        *wait_ms = left_ms < *wait_ms ? (int)left_ms : *wait_ms;
        return false;
    }
    *wait_ms = FRAME_MS < *wait_ms ? FRAME_MS : *wait_ms;
    double passed_ms = (double)(now_ms - playback->turned_ms) * playback->speed + playback->rest_ms;
    int64_t to_ms = playback->at_ms + (int64_t)passed_ms;
    playback->turned_ms = now_ms;
    if (to_ms >= last_ms(playback)) {
        go_to_end(playback, ui);
        return true;
    }
    playback_go(playback, ui, to_ms);
    playback->rest_ms = passed_ms - (double)(int64_t)passed_ms;
    return true;
}
