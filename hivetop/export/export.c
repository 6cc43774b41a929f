/* Goes through a recording twice: first for the events, then for the frames. Around events, time passes as it
 * did. What lies between them is shortened. */
#include "export/export.h"

#include <errno.h>
#include <inttypes.h>
#include <langinfo.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "recording/recording.h"
#include "views/layout.h"
#include "views/view.h"

#define BEFORE_MS 1500 /* this much before an event, and after it, is shown at full length */
#define AFTER_MS  3500
#define NOTE_MS   6000 /* the same after a note, which has to be read */
#define QUIET_MS  2000 /* a time without events takes this long at most */
#define END_MS    3000 /* the last frame stays this long */
#define SCAN_MS   1000 /* between two looks for new events */
#define SCANS_MAX 100000

/* clang-format off */
static const struct export_format formats[] = {
    {".cast", cast_add,    cast_finish},
    {".svg",  picture_add, picture_finish},
    {".html", picture_add, page_finish},
};
/* clang-format on */

static const struct export_format *format_of(const char *path)
{
    const char *suffix = strrchr(path, '.');
    for (size_t i = 0; suffix && i < sizeof formats / sizeof *formats; i++) {
        if (strcmp(suffix, formats[i].suffix) == 0)
            return &formats[i];
    }
    return NULL;
}

int export_check_path(const char *path, struct hive_error *error)
{
    return format_of(path)
               ? 0
               : hive_error_set(error, -EINVAL,
                                "--export takes a file that ends in .cast, .svg or .html, not \"%s\"", path);
}

void export_append_cell(struct hive_buffer *out, const struct cell *cell)
{
    wchar_t runes[1 + CELL_ACCENTS];
    for (int i = 0, count = cell_runes(cell, runes); i < count; i++) {
        char text[RUNE_TEXT_BYTES];
        rune_encode(runes[i], text);
        hive_buffer_append_text(out, text);
    }
}

bool export_row_differs(const struct cells *a, const struct cells *b, int row)
{
    for (int column = 0; column < b->columns; column++) {
        const struct cell *old = cells_at(a, column, row), *new = cells_at(b, column, row);
        if (!old || old->rune != new->rune || old->style != new->style ||
            memcmp(old->accents, new->accents, sizeof old->accents) != 0)
            return true;
    }
    return false;
}

/* ---- events ---- */

/* A recording can have any bytes in its texts. Escapes them, and cuts the text between two characters. */
static void make_printable(char *text, size_t capacity)
{
    struct hive_buffer escaped = {0};
    hive_terminal_escape(&escaped, text, strlen(text));
    size_t bytes = escaped.size < capacity ? escaped.size : capacity - 1;
    while (bytes < escaped.size && bytes > 0 && (escaped.data[bytes] & 0xc0) == 0x80)
        bytes--;
    snprintf(text, capacity, "%.*s", (int)bytes, bytes ? escaped.data : "");
    hive_buffer_finish(&escaped);
}

/* Takes over the events of the model, which has only the last ones, and may have changed them since. Before
 * `since_ms`, another cluster was watched, or the clock was another: that of the events up to
 * `since_serial`. */
static void take_moments(struct animation *animation, const struct model *model, int64_t since_ms,
                         uint64_t since_serial)
{
    const struct events *events = &model->events;
    int64_t offset_ms = model->unix_ms - model->now_ms + RECORDING_START_MS;
    while (events->count && animation->moment_count &&
           animation->moments[animation->moment_count - 1].at_ms >= events->items[0].time_ms - offset_ms &&
           animation->moments[animation->moment_count - 1].at_ms >= since_ms)
        animation->moment_count--;
    animation->moments = hive_realloc(animation->moments, animation->moment_count + events->count + 1,
                                      sizeof *animation->moments);
    for (size_t i = 0; i < events->count; i++) {
        const struct event *event = &events->items[i];
        if (event->kind == EVENT_STEP || event->serial <= since_serial ||
            event->time_ms - offset_ms < since_ms)
            continue;
        struct moment *moment = &animation->moments[animation->moment_count++];
        *moment =
            (struct moment){.at_ms = event->time_ms - offset_ms, .level = event->level, .kind = event->kind};
        view_event_text(events, event, moment->text, sizeof moment->text);
        make_printable(moment->text, sizeof moment->text);
    }
}

static void find_moments(struct animation *animation, struct replay *replay, int64_t from_ms, int64_t end_ms)
{
    uint64_t last_serial = 0, since_serial = 0;
    char cluster[HIVE_NAME_BYTES] = "";
    int64_t since_ms = INT64_MIN, offset_ms = 0;
    /* A recording can claim to be years long. */
    const int64_t step_ms = end_ms / SCANS_MAX > SCAN_MS ? end_ms / SCANS_MAX : SCAN_MS;
    for (int64_t at_ms = 0; at_ms < end_ms + step_ms; at_ms += step_ms) {
        const struct model *model =
            replay_seek(replay, RECORDING_START_MS + (at_ms < end_ms ? at_ms : end_ms));
        bool is_other = *cluster && strcmp(cluster, model->cluster) != 0;
        bool has_jumped = at_ms > 0 && llabs(model->unix_ms - model->now_ms - offset_ms) > SCAN_MS;
        offset_ms = model->unix_ms - model->now_ms;
        if (is_other || has_jumped)
            since_ms = at_ms - step_ms + 1;
        if (is_other || model->events.last_serial < last_serial) /* the model has begun anew */
            since_serial = 0;
        else if (has_jumped)
            since_serial = last_serial;
        snprintf(cluster, sizeof cluster, "%s", model->cluster);
        if (is_other || model->events.last_serial != last_serial)
            take_moments(animation, model, since_ms, since_serial);
        last_serial = model->events.last_serial;
    }
    size_t kept = 0;
    for (size_t i = 0; i < animation->moment_count; i++) {
        if (animation->moments[i].at_ms >= from_ms) /* nodes also report what was before the recording */
            animation->moments[kept++] = animation->moments[i];
    }
    animation->moment_count = kept;
}

/* ---- frames ---- */

static int64_t moment_end_ms(const struct moment *moment)
{
    return moment->at_ms + (moment->kind == EVENT_NOTE ? NOTE_MS : AFTER_MS);
}

/* The end of the time without events in which `at_ms` is; `at_ms` if there is none. */
static int64_t quiet_until(const struct animation *animation, int64_t at_ms, int64_t end_ms)
{
    for (size_t i = 0; i < animation->moment_count; i++) {
        int64_t event_ms = animation->moments[i].at_ms;
        if (at_ms < event_ms - BEFORE_MS)
            return event_ms - BEFORE_MS < end_ms ? event_ms - BEFORE_MS : end_ms;
        if (at_ms <= moment_end_ms(&animation->moments[i]))
            return at_ms;
    }
    return end_ms;
}

/* The last row shows a note for some seconds. */
static void draw_note(const struct animation *animation, struct cells *cells, int64_t at_ms)
{
    struct area last_row = {0, cells->rows - 1, cells->columns, 1};
    for (size_t i = 0; i < animation->moment_count; i++) {
        const struct moment *moment = &animation->moments[i];
        if (moment->kind != EVENT_NOTE || at_ms < moment->at_ms || at_ms > moment_end_ms(moment))
            continue;
        cells_wipe(cells, last_row, STYLE_TITLE_NOTE);
        cells_put(cells, 1, last_row.row, last_row.columns - 2, STYLE_TITLE_NOTE, moment->text);
    }
}

static void add_frame(struct animation *animation, const struct export_format *format,
                      struct playback *playback, struct ui *ui, int64_t at_ms, int64_t length_ms)
{
    struct cells cells;
    playback_go(playback, ui, RECORDING_START_MS + at_ms);
    render(playback_model(playback), ui, animation->columns, animation->rows, true, &cells);
    draw_note(animation, &cells, at_ms);
    for (size_t i = 0; i < animation->moment_count; i++) {
        if (animation->moments[i].frame == SIZE_MAX && animation->moments[i].at_ms <= at_ms)
            animation->moments[i].frame = animation->count;
    }
    animation->times_ms =
        hive_realloc(animation->times_ms, animation->count + 2, sizeof *animation->times_ms);
    if (animation->count == 0)
        animation->times_ms[0] = 0;
    format->add(animation, &cells);
    animation->count++;
    animation->times_ms[animation->count] = animation->times_ms[animation->count - 1] + length_ms;
    cells_finish(&animation->last);
    animation->last = cells;
}

static void add_frames(struct animation *animation, const struct export_format *format,
                       struct playback *playback, struct ui *ui, const struct export_options *options,
                       int64_t end_ms)
{
    int64_t interval_ms = options->interval_ms, length_ms = (int64_t)((double)interval_ms / options->speed);
    int64_t quiet_frames = QUIET_MS / interval_ms + 1, count = options->count ? options->count : INT64_MAX;
    int64_t at_ms = options->from_ms;
    ui->moment.is_animated = true;
    while (at_ms < end_ms && (int64_t)animation->count < count - 1) {
        int64_t until_ms = quiet_until(animation, at_ms, end_ms), step_ms = (until_ms - at_ms) / quiet_frames;
        if (step_ms < interval_ms)
            step_ms = interval_ms;
        do {
            add_frame(animation, format, playback, ui, at_ms, length_ms ? length_ms : 1);
            at_ms += step_ms;
        } while (at_ms < until_ms && (int64_t)animation->count < count - 1);
    }
    ui->moment.is_animated = false;
    add_frame(animation, format, playback, ui, at_ms < end_ms ? at_ms : end_ms, END_MS);
}

int export_recording(struct playback *playback, struct ui *ui, const struct export_options *options,
                     struct hive_error *error)
{
    const struct export_format *format = format_of(options->path);
    struct animation animation = {.columns = options->columns, .rows = options->rows};
    if (strcmp(nl_langinfo(CODESET), "UTF-8") != 0)
        setlocale(LC_CTYPE, "C.UTF-8"); /* the file is UTF-8, whatever the terminal is */
    while (replay_scan(playback->replay, INT16_MAX))
        continue;
    int64_t end_ms = replay_last_ms(playback->replay) - RECORDING_START_MS;
    playback->is_running = false;
    ui->is_print_out = ui->is_export = true;
    find_moments(&animation, playback->replay, options->from_ms, end_ms);
    for (size_t i = 0; i < animation.moment_count; i++)
        animation.moments[i].frame = SIZE_MAX;
    const struct model *model = replay_seek(playback->replay, RECORDING_START_MS);
    animation.start_ms = model->unix_ms;
    snprintf(animation.title, sizeof animation.title, "%s%s", model->cluster[0] ? "hivetop: " : "hivetop",
             model->cluster);
    make_printable(animation.title, sizeof animation.title);
    add_frames(&animation, format, playback, ui, options, end_ms);
    while (animation.moment_count && animation.moments[animation.moment_count - 1].frame == SIZE_MAX)
        animation.moment_count--; /* after the last frame */
    format->finish(&animation);
    int result = hive_file_write(options->path, animation.out.data, animation.out.size, 0644, error);
    if (!result)
        printf("%s: %.0f s in %zu frames, %zu kB\n", options->path,
               (double)animation.times_ms[animation.count] / 1000, animation.count,
               animation.out.size / 1000 + 1);
    hive_buffer_finish(&animation.out);
    cells_finish(&animation.last);
    free(animation.times_ms);
    free(animation.moments);
    return result;
}
