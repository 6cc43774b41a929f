/* Lays out and draws diagrams. Every sign has a shape of its own, so a diagram needs neither colours nor
 * Unicode. */
#include "diagram/lanes.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "hive/memory.h"

#define PITCH_MIN        3
#define TEXT_COLUMNS_MIN 20
#define TEXT_COLUMNS     40 /* lanes get wider only if the text keeps this many */
#define DOTS_MAX         5
#define GAP              2

_Static_assert(LANES_MAX <= 64, "a lanes_set has a bit for each lane");

struct shape {
    const char *ascii, *unicode;
    enum lanes_tone tone;
};

/* clang-format off */
static const struct shape signs[] = {
    [LANES_SIGN_NONE]      = {" ", " ", LANES_PLAIN},
    [LANES_SIGN_DOT]       = {"o", "●", LANES_PLAIN},
    [LANES_SIGN_PRE_VOTE]  = {"p", "p", LANES_PLAIN},
    [LANES_SIGN_CANDIDATE] = {"C", "C", LANES_ASKING},
    [LANES_SIGN_LEADER]    = {"#", "█", LANES_LEADING},
    [LANES_SIGN_ENTRY]     = {"+", "+", LANES_ASKING},
    [LANES_SIGN_YES]       = {"Y", "✓", LANES_GOOD},
    [LANES_SIGN_NO]        = {"N", "✗", LANES_BAD},
    [LANES_SIGN_SILENT]    = {"?", "?", LANES_ASKING},
    [LANES_SIGN_DOWN]      = {"x", "x", LANES_BAD},
    [LANES_SIGN_PAUSED]    = {"z", "z", LANES_ASLEEP},
    [LANES_SIGN_CUT]       = {"/", "/", LANES_BAD},
};

static const struct shape lines[] = {
    [LANES_LINE_UP]      = {"|", "│", LANES_FAINT},
    [LANES_LINE_LEADER]  = {"|", "┃", LANES_LEADING},
    [LANES_LINE_CUT_OFF] = {":", "╎", LANES_BAD},
    [LANES_LINE_PAUSED]  = {":", "┊", LANES_ASLEEP},
    [LANES_LINE_DOWN]    = {" ", " ", LANES_PLAIN},
    [LANES_LINE_NO_VOTE] = {".", "·", LANES_FAINT},
    [LANES_LINE_UNKNOWN] = {".", "·", LANES_FAINT},
};

static const struct shape shaft      = {"-", "─", LANES_PLAIN},
                          crossing   = {"+", "┼", LANES_PLAIN},
                          dotted     = {".", "╌", LANES_FAINT},
                          left_head  = {"<", "◄", LANES_PLAIN},
                          right_head = {">", "►", LANES_PLAIN},
                          full_dot   = {"*", "●", LANES_PLAIN},
                          empty_dot  = {"o", "○", LANES_PLAIN};
/* clang-format on */

static struct lanes_glyph glyph_of(const struct shape *shape, bool unicode)
{
    return (struct lanes_glyph){unicode ? shape->unicode : shape->ascii, shape->tone};
}

void lanes_finish(struct lanes *lanes)
{
    free(lanes->rows);
    *lanes = (struct lanes){0};
}

int lanes_lane(struct lanes *lanes, const char *name)
{
    for (int lane = 0; lane < lanes->count; lane++)
        if (strncmp(lanes->names[lane], name, HIVE_NAME_BYTES - 1) == 0)
            return lane;
    if (lanes->count == LANES_MAX)
        return LANES_NONE;
    snprintf(lanes->names[lanes->count], HIVE_NAME_BYTES, "%.*s", HIVE_NAME_BYTES - 1, name);
    return lanes->count++;
}

static int compare_names(const void *one, const void *other)
{
    return strverscmp(one, other);
}

void lanes_sort(struct lanes *lanes)
{
    assert(!lanes->row_count && !lanes->has_client);
    qsort(lanes->names, (size_t)lanes->count, sizeof *lanes->names, compare_names);
}

struct lanes_row *lanes_add(struct lanes *lanes, int64_t time_us, enum lanes_tone tone, const char *format,
                            ...)
{
    lanes->rows = hive_realloc(lanes->rows, (size_t)lanes->row_count + 1, sizeof *lanes->rows);
    struct lanes_row *row = &lanes->rows[lanes->row_count++];
    *row = (struct lanes_row){.time_us = time_us, .tone = tone};
    if (lanes->row_count > 1)
        memcpy(row->lines, row[-1].lines, sizeof row->lines);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(row->text, sizeof row->text, format, arguments);
    va_end(arguments);
    return row;
}

void lanes_format_time(int64_t time_us, char text[LANES_TIME_BYTES])
{
    double ms = (double)time_us / 1000;
    if (time_us == LANES_NO_TIME)
        text[0] = '\0';
    else if (ms < 999.5)
        snprintf(text, LANES_TIME_BYTES, "%.*f ms", ms < 99.95, ms);
    else if (ms < 999500)
        snprintf(text, LANES_TIME_BYTES, "%.*f s", ms < 9995 ? 2 : 1, ms / 1000);
    else
        snprintf(text, LANES_TIME_BYTES, "%.1f h", ms / 3600000);
}

int lanes_format_tally(int votes, int needed, bool unicode, char text[LANES_TALLY_BYTES])
{
    if (needed > DOTS_MAX)
        return snprintf(text, LANES_TALLY_BYTES, "%*d/%d", needed > 9 ? 2 : 1,
                        votes < needed ? votes : needed, needed);
    text[0] = '\0';
    for (int i = 0, used = 0; i < needed; i++)
        used += snprintf(text + used, LANES_TALLY_BYTES - (size_t)used, "%s",
                         glyph_of(i < votes ? &full_dot : &empty_dot, unicode).text);
    return needed;
}

/* ---- layout ---- */

enum part { PART_NONE, PART_AMONG_OTHERS, PART_LEADING };

static enum part part_of(const struct lanes *lanes, int lane)
{
    enum part part = PART_NONE;
    for (int i = 0; i < lanes->row_count; i++) {
        const struct lanes_row *row = &lanes->rows[i];
        enum lanes_sign sign = row->signs[lane];
        bool is_common = sign == LANES_SIGN_YES || sign == LANES_SIGN_NO || sign == LANES_SIGN_SILENT ||
                         sign == LANES_SIGN_CUT;
        if (sign && !is_common)
            return PART_LEADING;
        if (sign || (row->senders | row->receivers) & LANES_BIT(lane))
            part = PART_AMONG_OTHERS;
    }
    return part;
}

static lanes_set choose_lanes(const struct lanes *lanes, int most)
{
    lanes_set shown = 0;
    for (int part = PART_LEADING; part >= (int)PART_NONE; part--)
        for (int lane = 0; lane < lanes->count && lanes_size(shown) < most; lane++)
            if ((int)part_of(lanes, lane) == part)
                shown |= LANES_BIT(lane);
    return shown;
}

struct lanes_layout lanes_fit(const struct lanes *lanes, int columns)
{
    char tally[LANES_TALLY_BYTES];
    int tally_columns = 0;
    for (int i = 0; i < lanes->row_count; i++) {
        int width = lanes_format_tally(lanes->rows[i].votes, lanes->rows[i].needed, false, tally);
        if (width && width + 1 > tally_columns)
            tally_columns = width + 1;
    }
    struct lanes_layout layout = {.lanes_column = LANES_TIME_COLUMNS + GAP, .pitch = PITCH_MIN};
    int room = columns - layout.lanes_column - 1 - GAP - tally_columns;
    int most = 1 + (room - TEXT_COLUMNS_MIN) / PITCH_MIN;
    layout.shown = choose_lanes(lanes, most > 3 ? most : 3);
    int gaps = layout.shown ? lanes_size(layout.shown) - 1 : 0;
    while (layout.pitch < LANES_PITCH_MAX && gaps * (layout.pitch + 1) + TEXT_COLUMNS <= room)
        layout.pitch++;
    layout.lanes_columns = gaps * layout.pitch + 1;
    layout.tally_column = layout.lanes_column + layout.lanes_columns + GAP;
    layout.text_column = layout.tally_column + tally_columns;
    layout.text_columns = columns - layout.text_column;
    return layout;
}

int lanes_offset(const struct lanes_layout *layout, int lane)
{
    assert(layout->shown & LANES_BIT(lane));
    return layout->pitch * lanes_size(layout->shown & (LANES_BIT(lane) - 1));
}

const char *lanes_label(const struct lanes *lanes, const struct lanes_layout *layout, int lane)
{
    const char *name = lanes->names[lane];
    int excess = (int)strlen(name) - (layout->pitch - 1);
    bool is_client = lanes->has_client && lane == lanes->count - 1; /* no lane follows it */
    return excess > 0 && !is_client ? name + excess : name;
}

const char *lanes_text(const struct lanes_row *row, const struct lanes_layout *layout)
{
    int columns = layout->text_columns + (row->is_note ? layout->text_column - layout->lanes_column : 0);
    return row->brief[0] && (int)strlen(row->text) > columns ? row->brief : row->text;
}

/* ---- drawing ---- */

/* The layers of the arrows. Each is drawn above the ones before it. */
enum layer { LAYER_DOTTED, LAYER_SHAFTS, LAYER_HEADS, LAYERS };

struct pen {
    struct lanes_glyph *glyphs;
    enum lanes_tone tone;
    double progress;
    bool unicode;
};

static void draw_arrow(const struct pen *pen, enum layer layer, int from, int to)
{
    int direction = to > from ? 1 : -1, length = (int)((abs(to - from) - 1) * pen->progress);
    const struct shape *shapes[LAYERS] = {&dotted, &shaft, to > from ? &right_head : &left_head};
    struct lanes_glyph glyph = glyph_of(shapes[layer], pen->unicode);
    if (layer != LAYER_DOTTED)
        glyph.tone = pen->tone;
    for (int i = 1; i <= length; i++)
        if (layer != LAYER_HEADS || i == length)
            pen->glyphs[from + direction * i] = glyph;
}

static void draw_layer(const struct pen *pen, enum layer layer, const struct lanes_row *row,
                       const struct lanes_layout *layout)
{
    for (int from = 0; from < LANES_MAX; from++) {
        if (!(row->senders & layout->shown & LANES_BIT(from)))
            continue;
        for (int to = 0; to < LANES_MAX; to++) {
            bool is_target = layer == LAYER_DOTTED ? row->signs[to] == LANES_SIGN_SILENT
                                                   : (row->receivers & LANES_BIT(to)) != 0;
            if (is_target && layout->shown & LANES_BIT(to))
                draw_arrow(pen, layer, lanes_offset(layout, from), lanes_offset(layout, to));
        }
    }
}

void lanes_draw(const struct lanes_row *row, const struct lanes_layout *layout, double progress, bool unicode,
                struct lanes_glyph glyphs[LANES_GLYPHS])
{
    assert(progress >= 0 && progress <= 1 && layout->lanes_columns <= LANES_GLYPHS);
    struct pen pen = {glyphs, row->tone, progress, unicode};
    for (int i = 0; i < layout->lanes_columns; i++)
        glyphs[i] = glyph_of(&signs[LANES_SIGN_NONE], unicode);
    for (int lane = 0; lane < LANES_MAX; lane++)
        if (layout->shown & LANES_BIT(lane))
            glyphs[lanes_offset(layout, lane)] = glyph_of(&lines[row->lines[lane]], unicode);
    for (int layer = 0; layer < LAYERS; layer++)
        draw_layer(&pen, (enum layer)layer, row, layout);
    for (int lane = 0; lane < LANES_MAX; lane++) {
        if (!(layout->shown & LANES_BIT(lane)))
            continue;
        struct lanes_glyph *glyph = &glyphs[lanes_offset(layout, lane)];
        if (row->signs[lane])
            *glyph = glyph_of(&signs[row->signs[lane]], unicode);
        else if (row->senders & LANES_BIT(lane))
            *glyph = glyph_of(&signs[LANES_SIGN_DOT], unicode);
        else if (row->receivers & LANES_BIT(lane) && glyph->text == glyph_of(&shaft, unicode).text)
            glyph->text = glyph_of(&crossing, unicode).text; /* the arrow goes on to another receiver */
        else if (row->receivers & LANES_BIT(lane))
            *glyph = glyph_of(&lines[row->lines[lane]], unicode);
    }
}

static void print_row(const struct lanes_row *row, const struct lanes_layout *layout, bool unicode,
                      struct hive_buffer *out)
{
    struct lanes_glyph glyphs[LANES_GLYPHS];
    char time[LANES_TIME_BYTES], tally[LANES_TALLY_BYTES];
    lanes_format_time(row->time_us, time);
    hive_buffer_format(out, "%*s%*s", LANES_TIME_COLUMNS, time, GAP, "");
    if (!row->is_note) {
        lanes_draw(row, layout, 1, unicode, glyphs);
        for (int i = 0; i < layout->lanes_columns; i++)
            hive_buffer_append_text(out, glyphs[i].text);
        int width = lanes_format_tally(row->votes, row->needed, unicode, tally);
        hive_buffer_format(out, "%*s%s%*s", GAP, "", tally,
                           layout->text_column - layout->tally_column - width, "");
    }
    hive_buffer_format(out, "%s\n", lanes_text(row, layout));
}

void lanes_print(const struct lanes *lanes, int columns, bool unicode, struct hive_buffer *out)
{
    struct lanes_layout layout = lanes_fit(lanes, columns);
    int blanks = layout.lanes_column, hidden = lanes->count - lanes_size(layout.shown) + lanes->unnamed;
    for (int lane = 0; lane < lanes->count; lane++) {
        if (!(layout.shown & LANES_BIT(lane)))
            continue;
        const char *label = lanes_label(lanes, &layout, lane);
        hive_buffer_format(out, "%*s%s", blanks, "", label);
        blanks = layout.pitch - (int)strlen(label);
    }
    if (hidden)
        hive_buffer_format(out, " and %d more", hidden);
    hive_buffer_append_text(out, "\n");
    for (int i = 0; i < lanes->row_count; i++)
        print_row(&lanes->rows[i], &layout, unicode, out);
}
