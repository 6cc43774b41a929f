/* The moment that is shown: now, a moment of the last hour, or of a recording. One thread. */
#ifndef HIVETOP_PLAYBACK_H
#define HIVETOP_PLAYBACK_H

#include <stdbool.h>
#include <stdint.h>

#include "recording/history.h"
#include "recording/replay.h"
#include "ui/ui.h"

#define PLAYBACK_ELECTION_MS 1000 /* after its win was seen, so that all its events are there */
#define PLAYBACK_SPEED_MIN   (1.0 / 16)
#define PLAYBACK_SPEED_MAX   64.0

struct playback {
    /* Not owned. */
    const struct model *live;
    struct history history;
    struct history_cursor cursor;
    /* Every node has answered or failed since the history was started. */
    bool has_answers;
    /* Owned; NULL: no recording is played. */
    struct replay *replay;
    /* The model of a past moment; NULL: the live one is shown. */
    const struct model *shown;

    /* A past moment is shown; the rest is only valid then. */
    bool is_past;
    /* Time goes on there. */
    bool is_running;
    /* The user went to this moment, rather than only freezing the picture. */
    bool was_moved;
    double speed;
    /* The moment that is shown, in the model's time, and the part of a millisecond that a slow replay
     * adds. */
    int64_t at_ms;
    double rest_ms;
    /* Monotonic: when time went on last. */
    int64_t turned_ms;
    /* The last step, and how many there were in a row. */
    enum seek_kind pressed;
    int64_t pressed_ms;
    int steps;
    /* The outcome of the last election that was shown (unix), and at which moment it was shown. */
    int64_t election_ms;
    int64_t election_at_ms;
};

/* Shows the live model or, with a replay (which it takes), the beginning of the recording. */
void playback_init(struct playback *playback, const struct model *live, struct replay *replay);
void playback_finish(struct playback *playback);

/* Starts the history: the live model was just filled, or belongs to another cluster now. */
void playback_start(struct playback *playback, struct ui *ui);

/* The model to draw. */
const struct model *playback_model(const struct playback *playback);

/* Handles a key that moves in time, and updates what the interface shows about it. */
void playback_seek(struct playback *playback, struct ui *ui, enum seek_kind kind, int64_t now_ms);

/* Goes to that moment, in the model's time, or to the nearest one there is. */
void playback_go(struct playback *playback, struct ui *ui, int64_t at_ms);

/* Adds the user's note to the recording that is played, or to the live model. `unix_ms` is the time that was
 * shown when it was begun. 0, or a negative errno and a message. */
int playback_add_note(struct playback *playback, struct model *live, struct ui *ui, int64_t unix_ms,
                      const char *text, struct hive_error *error);

/* Lets time pass. True: there is something new to show. Lowers `*wait_ms` to the time of the next call. */
bool playback_turn(struct playback *playback, struct ui *ui, int64_t now_ms, int *wait_ms);

#endif
