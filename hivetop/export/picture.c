/* Frames as one SVG drawing. Each text and each coloured background is drawn once, for all the frames in a
 * row that have it at the same place. What appears and disappears together is a group. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "export/export.h"
#include "hive/memory.h"
#include "terminal/palette.h"

#define COLOURS     256
#define CELL_WIDTH  8
#define CELL_HEIGHT 17
#define BASELINE    13 /* below the upper edge of a cell */
#define MARGIN      12
#define GAP         2 /* spaces in a row that end one <text> element */

#define BACKGROUND 0x16181d
#define FOREGROUND 0xd5d8df

struct piece {
    int row, column, columns;
    enum style style;
    /* Owned; NULL: the background. */
    char *text;
    /* The first frame that shows it, and the first that does not; ON_SCREEN: the last one does. */
    size_t from, to;
};

#define ON_SCREEN SIZE_MAX

/* ---- from cells to pieces ---- */

static void take_piece(struct animation *animation, struct piece *piece)
{
    for (size_t i = animation->gone_count; i < animation->piece_count; i++) {
        struct piece *old = &animation->pieces[i];
        if (old->to == animation->count && old->row == piece->row && old->column == piece->column &&
            old->columns == piece->columns && old->style == piece->style &&
            (old->text && piece->text ? strcmp(old->text, piece->text) == 0 : old->text == piece->text)) {
            old->to = ON_SCREEN;
            free(piece->text);
            return;
        }
    }
    piece->from = animation->count;
    piece->to = ON_SCREEN;
    animation->pieces = hive_realloc(animation->pieces, animation->piece_count + 1, sizeof *piece);
    animation->pieces[animation->piece_count++] = *piece;
}

static bool has_background(enum style style)
{
    struct look look = palette_look(style, false, COLOURS);
    return look.background >= 0 || look.flags & LOOK_REVERSE;
}

/* The columns from `column` on that have the same style. */
static int run_length(const struct cells *cells, int row, int column)
{
    int end = column;
    while (end < cells->columns && cells_at(cells, end, row)->style == cells_at(cells, column, row)->style)
        end++;
    return end - column;
}

/* Takes the texts between two columns, without the blanks around them. */
static void take_texts(struct animation *animation, const struct cells *cells, int row, int column, int end)
{
    while (column < end) {
        if (cells_at(cells, column, row)->rune == L' ') {
            column++;
            continue;
        }
        struct piece piece = {.row = row, .column = column};
        piece.style = (enum style)cells_at(cells, column, row)->style;
        int after = column; /* the last character */
        for (; column < end && column - after < GAP; column++) {
            if (cells_at(cells, column, row)->rune != L' ')
                after = column + 1;
        }
        struct hive_buffer text = {0};
        for (int i = piece.column; i < after; i++)
            export_append_cell(&text, cells_at(cells, i, row));
        piece.columns = after - piece.column;
        piece.text = hive_buffer_take(&text);
        take_piece(animation, &piece);
    }
}

static void take_row(struct animation *animation, const struct cells *cells, int row)
{
    for (size_t i = animation->gone_count; i < animation->piece_count; i++) {
        if (animation->pieces[i].row == row)
            animation->pieces[i].to = animation->count; /* unless it is found again */
    }
    for (int column = 0, length; column < cells->columns; column += length) {
        length = run_length(cells, row, column);
        enum style style = (enum style)cells_at(cells, column, row)->style;
        if (has_background(style))
            take_piece(animation,
                       &(struct piece){.row = row, .column = column, .columns = length, .style = style});
        take_texts(animation, cells, row, column, column + length);
    }
}

void picture_add(struct animation *animation, const struct cells *cells)
{
    for (int row = 0; row < cells->rows; row++) {
        if (export_row_differs(&animation->last, cells, row))
            take_row(animation, cells, row);
    }
    for (size_t i = animation->gone_count; i < animation->piece_count; i++) {
        struct piece piece = animation->pieces[i];
        if (piece.to == ON_SCREEN)
            continue;
        animation->pieces[i] = animation->pieces[animation->gone_count];
        animation->pieces[animation->gone_count++] = piece;
    }
}

/* ---- colours ---- */

/* One of the colours from 16 on, which are the same on all terminals with 256. */
static unsigned colour(int number, unsigned own)
{
    return number < 16 ? own : palette_rgb(number);
}

/* Classes tN for the text and bN for the background of each style. */
static void write_styles(struct hive_buffer *out)
{
    hive_buffer_format(out,
                       "<style>text{font:14px DejaVu Sans Mono,Menlo,Consolas,monospace;white-space:pre;"
                       "fill:#%06x}",
                       FOREGROUND);
    for (int style = 0; style < STYLE_COUNT; style++) {
        struct look look = palette_look((enum style)style, false, COLOURS);
        unsigned front = colour(look.foreground, FOREGROUND), back = colour(look.background, BACKGROUND);
        bool is_reversed = look.flags & LOOK_REVERSE;
        hive_buffer_format(out, ".t%d{fill:#%06x%s%s}", style, is_reversed ? back : front,
                           look.flags & LOOK_BOLD ? ";font-weight:bold" : "",
                           look.flags & LOOK_UNDERLINE ? ";text-decoration:underline" : "");
        if (has_background((enum style)style))
            hive_buffer_format(out, ".b%d{fill:#%06x}", style, is_reversed ? front : back);
    }
    hive_buffer_append_text(out, "</style>\n");
}

/* ---- the drawing ---- */

void picture_append_text(struct hive_buffer *out, const char *text)
{
    for (; *text; text++) {
        if (strchr("<>&\"'", *text))
            hive_buffer_format(out, "&#%d;", *text);
        else if ((unsigned char)*text >= ' ')
            hive_buffer_append(out, text, 1);
    }
}

/* All backgrounds come first, as a later piece is drawn above an earlier one. */
static int compare_pieces(const void *left, const void *right)
{
    const struct piece *a = left, *b = right;
    if (!a->text != !b->text)
        return a->text ? 1 : -1;
    if (a->from != b->from)
        return a->from < b->from ? -1 : 1;
    if (a->to != b->to)
        return a->to < b->to ? -1 : 1;
    return a->row != b->row ? a->row - b->row : a->column - b->column;
}

/* The part of the whole time at which this frame appears. */
static double share_of(const struct animation *animation, size_t frame)
{
    return (double)animation->times_ms[frame] / (double)animation->times_ms[animation->count];
}

/* Viewers that show no animation show the last frame. */
static void begin_group(struct animation *animation, const struct piece *piece, bool is_animated)
{
    struct hive_buffer *out = &animation->out;
    bool is_first = piece->from == 0, is_last = piece->to >= animation->count;
    if (!is_animated) {
        hive_buffer_format(out, "<g data-from=\"%zu\" data-to=\"%zu\">", piece->from,
                           is_last ? animation->count : piece->to);
        return;
    }
    hive_buffer_append_text(out, is_last ? "<g>" : "<g display=\"none\">");
    if (is_first && is_last)
        return;
    hive_buffer_format(out,
                       "<animate attributeName=\"display\" calcMode=\"discrete\" dur=\"%.3fs\" "
                       "repeatCount=\"indefinite\" values=\"",
                       (double)animation->times_ms[animation->count] / 1000);
    hive_buffer_append_text(out, is_first ? "inline" : "none;inline");
    hive_buffer_append_text(out, is_last ? "\" keyTimes=\"0" : ";none\" keyTimes=\"0");
    if (!is_first)
        hive_buffer_format(out, ";%.5g", share_of(animation, piece->from));
    if (!is_last)
        hive_buffer_format(out, ";%.5g", share_of(animation, piece->to));
    hive_buffer_append_text(out, "\"/>");
}

static void draw_piece(struct hive_buffer *out, const struct piece *piece)
{
    int x = MARGIN + piece->column * CELL_WIDTH, y = MARGIN + piece->row * CELL_HEIGHT;
    int width = piece->columns * CELL_WIDTH;
    if (!piece->text) {
        hive_buffer_format(out, "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"%d\" class=\"b%d\"/>", x, y,
                           width, CELL_HEIGHT, piece->style);
        return;
    }
    hive_buffer_format(out, "<text x=\"%d\" y=\"%d\" textLength=\"%d\"", x, y + BASELINE, width);
    if (piece->style != STYLE_NORMAL)
        hive_buffer_format(out, " class=\"t%d\"", piece->style);
    hive_buffer_append_text(out, ">");
    picture_append_text(out, piece->text);
    hive_buffer_append_text(out, "</text>");
}

void picture_draw(struct animation *animation, bool is_animated)
{
    struct hive_buffer *out = &animation->out;
    int width = 2 * MARGIN + animation->columns * CELL_WIDTH,
        height = 2 * MARGIN + animation->rows * CELL_HEIGHT;
    hive_buffer_format(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\">\n", width,
                       height);
    write_styles(out);
    hive_buffer_format(out, "<rect width=\"%d\" height=\"%d\" rx=\"8\" fill=\"#%06x\"/>\n", width, height,
                       BACKGROUND);
    if (animation->piece_count)
        qsort(animation->pieces, animation->piece_count, sizeof *animation->pieces, compare_pieces);
    for (size_t i = 0; i < animation->piece_count; i++) {
        const struct piece *piece = &animation->pieces[i], *before = piece - 1;
        bool is_new =
            i == 0 || before->from != piece->from || before->to != piece->to || !before->text != !piece->text;
        if (is_new && i > 0)
            hive_buffer_append_text(out, "</g>\n");
        if (is_new)
            begin_group(animation, piece, is_animated);
        draw_piece(out, piece);
    }
    hive_buffer_append_text(out, animation->piece_count ? "</g>\n</svg>\n" : "</svg>\n");
    for (size_t i = 0; i < animation->piece_count; i++)
        free(animation->pieces[i].text);
    free(animation->pieces);
    animation->pieces = NULL;
    animation->piece_count = animation->gone_count = 0;
}

void picture_finish(struct animation *animation)
{
    picture_draw(animation, true);
}
