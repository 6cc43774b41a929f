/* asciicast v2, which asciinema and its web player play: a line of JSON for the terminal, then one for each
 * output and each marker, with its time in seconds. */
#include <inttypes.h>

#include "export/export.h"
#include "hive/json.h"
#include "terminal/palette.h"

#define COLOURS 256

static void append_look(struct hive_buffer *text, enum style style)
{
    struct look look = palette_look(style, false, COLOURS);
    hive_buffer_append_text(text, "\033[0");
    if (look.flags & LOOK_BOLD)
        hive_buffer_append_text(text, ";1");
    if (look.flags & LOOK_UNDERLINE)
        hive_buffer_append_text(text, ";4");
    if (look.flags & LOOK_REVERSE)
        hive_buffer_append_text(text, ";7");
    if (look.foreground >= 0)
        hive_buffer_format(text, ";38;5;%d", look.foreground);
    if (look.background >= 0)
        hive_buffer_format(text, ";48;5;%d", look.background);
    hive_buffer_append_text(text, "m");
}

static void append_row(struct hive_buffer *text, const struct cells *cells, int row)
{
    int style = -1;
    hive_buffer_format(text, "\033[%d;1H", row + 1);
    for (int column = 0; column < cells->columns; column++) {
        const struct cell *cell = cells_at(cells, column, row);
        if (cell->style != style)
            append_look(text, (enum style)(style = cell->style));
        export_append_cell(text, cell);
    }
}

/* Writes the line for an output (`type` 'o') or a marker ('m'). */
static void write_line(struct animation *animation, int64_t at_ms, char type, const char *text, size_t bytes)
{
    hive_buffer_format(&animation->out, "[%" PRId64 ".%03d, \"%c\", ", at_ms / 1000, (int)(at_ms % 1000),
                       type);
    hive_json_append_string(&animation->out, text, bytes);
    hive_buffer_append_text(&animation->out, "]\n");
}

static void write_header(struct animation *animation)
{
    hive_buffer_format(&animation->out,
                       "{\"version\": 2, \"width\": %d, \"height\": %d, \"timestamp\": %" PRId64,
                       animation->columns, animation->rows, animation->start_ms / 1000);
    hive_buffer_append_text(&animation->out, ", \"title\": ");
    hive_json_append_string(&animation->out, animation->title, strlen(animation->title));
    hive_buffer_append_text(&animation->out, ", \"env\": {\"TERM\": \"xterm-256color\"}}\n");
}

void cast_add(struct animation *animation, const struct cells *cells)
{
    struct hive_buffer text = {0};
    int64_t at_ms = animation->times_ms[animation->count];
    if (animation->count == 0) {
        write_header(animation);
        hive_buffer_append_text(&text, "\033[?25l\033[2J"); /* hides the cursor, clears the screen */
    }
    for (int row = 0; row < cells->rows; row++) {
        if (export_row_differs(&animation->last, cells, row))
            append_row(&text, cells, row);
    }
    if (text.size)
        write_line(animation, at_ms, 'o', text.data, text.size);
    hive_buffer_finish(&text);
    for (size_t i = 0; i < animation->moment_count; i++) {
        const struct moment *moment = &animation->moments[i];
        if (moment->frame == animation->count)
            write_line(animation, at_ms, 'm', moment->text, strlen(moment->text));
    }
}

/* Players end with the last output. It leaves a terminal with a cursor, in the last row. */
void cast_finish(struct animation *animation)
{
    struct hive_buffer text = {0};
    hive_buffer_format(&text, "\033[0m\033[%d;1H\033[?25h", animation->rows);
    write_line(animation, animation->times_ms[animation->count], 'o', text.data, text.size);
    hive_buffer_finish(&text);
}
