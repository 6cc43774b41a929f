/* A recording as a file that others can watch without hivetop: a terminal recording (asciicast v2), an
 * animated picture (SVG), or a page (HTML) with the events beside it. One thread. */
#ifndef EXPORT_EXPORT_H
#define EXPORT_EXPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "hive/error.h"
#include "model/events.h"
#include "recording/replay.h"
#include "terminal/cells.h"
#include "ui/playback.h"
#include "ui/ui.h"

/* ---- for the command line ---- */

struct export_options {
    /* Its end says which format: .cast, .svg or .html. */
    const char *path;
    int columns, rows;
    /* Since the beginning of the recording. */
    int64_t from_ms;
    /* Frames; 0: to the end. */
    int64_t count;
    /* Between two frames, in the recording's time. */
    int64_t interval_ms;
    double speed;
};

/* -EINVAL and a message if no format has the end of this name. */
int export_check_path(const char *path, struct hive_error *error);

/* Writes the file, and prints a line about it. 0, or a negative errno and a message. */
int export_recording(struct playback *playback, struct ui *ui, const struct export_options *options,
                     struct hive_error *error);

/* ---- for the formats ---- */

#define EXPORT_TEXT_BYTES (EVENT_TEXT_BYTES + 64)

/* Something that happened in the recording: an event of the model, with its cause. */
struct moment {
    /* In the recording's time. */
    int64_t at_ms;
    enum event_level level;
    enum event_kind kind;
    char text[EXPORT_TEXT_BYTES];
    /* The first frame that shows it. */
    size_t frame;
};

struct animation {
    int columns, rows;
    char title[HIVE_NAME_BYTES + 16];
    /* Of the recording (unix). */
    int64_t start_ms;
    /* Owned: when each frame appears, since the first one. `times_ms[count]` is the end of the last one. */
    int64_t *times_ms;
    size_t count;
    /* Owned; in order of time. */
    struct moment *moments;
    size_t moment_count;
    /* The last frame that was added; without columns before the first one. */
    struct cells last;

    /* What the formats make of it: the file, or parts of it; and the parts of a picture (owned). */
    struct hive_buffer out;
    struct piece *pieces;
    size_t piece_count;
    /* The first ones, which the last frame does not show. */
    size_t gone_count;
};

struct export_format {
    const char *suffix;
    /* Takes the next frame, whose number is `animation->count`. */
    void (*add)(struct animation *animation, const struct cells *cells);
    /* Completes `animation->out`. */
    void (*finish)(struct animation *animation);
};

void cast_add(struct animation *animation, const struct cells *cells);
void cast_finish(struct animation *animation);
void picture_add(struct animation *animation, const struct cells *cells);
void picture_finish(struct animation *animation);
void page_finish(struct animation *animation);

/* Appends the drawing of all frames to `out`. With `is_animated`, it plays by itself; otherwise its groups
 * have the attributes "data-from" and "data-to": the first frame that shows them, and the first that does
 * not. */
void picture_draw(struct animation *animation, bool is_animated);

/* Appends text for XML and HTML. */
void picture_append_text(struct hive_buffer *out, const char *text);

/* Appends the characters of a cell in UTF-8; nothing for the right half of a wide one. */
void export_append_cell(struct hive_buffer *out, const struct cell *cell);

/* Row `row` differs between two frames. */
bool export_row_differs(const struct cells *a, const struct cells *b, int row);

#endif
