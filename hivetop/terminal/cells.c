/* Text from nodes is not trusted: control characters never get into the grid. */
#include "terminal/cells.h"

#include <limits.h>
#include <wctype.h>

#include "hive/memory.h"

#define UNICODE_RULE  L'\u2500'
#define UNICODE_FULL  L'\u2501' /* thin, so that bars in neighbouring rows stay apart */
#define UNICODE_HALF  L'\u2578'
#define UNICODE_EMPTY L'\u00b7'

void cells_init(struct cells *cells, int columns, int rows, bool unicode)
{
    *cells = (struct cells){.columns = columns > 0 ? columns : 0,
                            .rows = rows > 0 ? rows : 0,
                            .cursor_column = -1,
                            .cursor_row = -1,
                            .unicode = unicode};
    size_t count = (size_t)cells->columns * (size_t)cells->rows;
    cells->grid = hive_calloc(count + 1, sizeof *cells->grid);
    for (size_t i = 0; i < count; i++)
        cells->grid[i].rune = L' ';
}

void cells_finish(struct cells *cells)
{
    free(cells->grid);
    *cells = (struct cells){0};
}

struct cell *cells_at(const struct cells *cells, int column, int row)
{
    if (column < 0 || row < 0 || column >= cells->columns || row >= cells->rows)
        return NULL;
    return &cells->grid[(size_t)row * (size_t)cells->columns + (size_t)column];
}

void rune_encode(wchar_t rune, char text[RUNE_TEXT_BYTES])
{
    static const unsigned char marks[] = {0, 0, 0xc0, 0xe0, 0xf0};
    unsigned code = (unsigned)rune;
    size_t count = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = count - 1; i > 0; i--, code >>= 6)
        text[i] = (char)(0x80 | (code & 0x3f));
    text[0] = (char)(marks[count] | code);
    text[count] = '\0';
}

int cell_runes(const struct cell *cell, wchar_t *runes)
{
    int count = 0;
    if (cell->rune)
        runes[count++] = cell->rune;
    for (int i = 0; i < CELL_ACCENTS && cell->accents[i]; i++)
        runes[count++] = cell->accents[i];
    return count;
}

void cells_draw(struct cells *cells, int column, int row, enum style style, wchar_t rune)
{
    struct cell *cell = cells_at(cells, column, row);
    if (!cell)
        return;
    cell->rune = rune;
    cell->accents[0] = 0;
    cell->style = (uint8_t)style;
    if (cell->writes < UINT8_MAX)
        cell->writes++;
}

/* Other characters without a width could reorder the line. Variation selectors and the keycap change the
 * width on some terminals. */
static bool is_accent(wchar_t rune)
{
    return iswctype((wint_t)rune, wctype("combining")) && !(rune >= 0xfe00 && rune <= 0xfe0f) &&
           rune != 0x20e3;
}

/* Passes the characters without a width, and keeps the first accents among them, unless `accents` is NULL. */
static void pass_accents(const char **text, wchar_t accents[CELL_ACCENTS])
{
    for (int count = 0; (unsigned char)**text >= 0x80;) {
        mbstate_t state = {0};
        wchar_t rune;
        size_t bytes = mbrtowc(&rune, *text, MB_LEN_MAX, &state);
        if (bytes == (size_t)-1 || bytes == (size_t)-2 || wcwidth(rune) != 0)
            return;
        *text += bytes;
        if (accents && count < CELL_ACCENTS && is_accent(rune))
            accents[count++] = rune;
    }
}

/* Reads the next character that can be shown, and its width (1 or 2). False at the end. */
static bool next_rune(const char **text, wchar_t *rune, int *width)
{
    if (**text >= ' ' && **text <= '~') {
        *rune = (unsigned char)*(*text)++;
        *width = 1;
        return true;
    }
    while (**text) {
        mbstate_t state = {0};
        size_t bytes = mbrtowc(rune, *text, MB_LEN_MAX, &state);
        if (bytes == (size_t)-1 || bytes == (size_t)-2) {
            *rune = L'?';
            bytes = 1;
        }
        *text += bytes;
        *width = wcwidth(*rune);
        if (*width < 0) {
            *rune = *rune == L'\n' || *rune == L'\t' ? L' ' : L'?';
            *width = 1;
        }
        if (*width > 0)
            return true;
    }
    return false;
}

int cells_width(const char *text)
{
    int columns = 0, width;
    wchar_t rune;
    while (next_rune(&text, &rune, &width))
        columns += width;
    return columns;
}

size_t cells_fit(const char *text, int width)
{
    const char *at = text, *next = text;
    int used = 0, rune_width;
    wchar_t rune;
    while (next_rune(&next, &rune, &rune_width)) {
        if (at > text && used + rune_width > width)
            return (size_t)(at - text);
        used += rune_width;
        pass_accents(&next, NULL);
        at = next;
    }
    return strlen(text);
}

size_t cells_fitting(const char *text, int width)
{
    size_t bytes = cells_fit(text, width), blank = bytes;
    while (text[bytes] && blank > 0 && text[blank] != ' ')
        blank--;
    return blank ? blank : bytes;
}

/* Returns the columns of `text` up to its last blank or comma within `width`. If not even the first word
 * fits, it returns `width`. */
static int whole_words_width(const char *text, int width)
{
    int whole = width, rune_width;
    wchar_t rune;
    for (int used = 0; next_rune(&text, &rune, &rune_width) && used < width; used += rune_width)
        if (used > 0 && (rune == L' ' || rune == L','))
            whole = used + 1;
    return whole;
}

int cells_put(struct cells *cells, int column, int row, int width, enum style style, const char *text)
{
    int total = cells_width(text);
    int room = total <= width ? width : width - 1; /* the last column is for the sign that the text was cut */
    if (total > width && cells->keeps_words)
        room = whole_words_width(text, room);
    int used = 0, rune_width;
    wchar_t rune;
    while (next_rune(&text, &rune, &rune_width) && used + rune_width <= room) {
        wchar_t accents[CELL_ACCENTS] = {0};
        struct cell *cell = cells_at(cells, column + used, row);
        pass_accents(&text, accents);
        cells_draw(cells, column + used, row, style, rune);
        if (cell)
            memcpy(cell->accents, accents, sizeof accents);
        if (rune_width == 2)
            cells_draw(cells, column + used + 1, row, style, 0);
        used += rune_width;
    }
    if (total > width && used < width)
        cells_draw(cells, column + used++, row, style, L'>');
    return used;
}

int cells_put_right(struct cells *cells, int column, int row, int width, enum style style, const char *text)
{
    int total = cells_width(text);
    int indent = total < width ? width - total : 0;
    return indent + cells_put(cells, column + indent, row, width - indent, style, text);
}

void cells_bar(struct cells *cells, int column, int row, int width, enum style style, double share)
{
    int halves = share >= 1 ? 2 * width : share > 0 ? (int)(share * 2 * width) : 0;
    for (int i = 0; i < width; i++) {
        if (halves >= 2 * i + 2)
            cells_draw(cells, column + i, row, style, cells->unicode ? UNICODE_FULL : L'#');
        else if (halves == 2 * i + 1 && cells->unicode)
            cells_draw(cells, column + i, row, style, UNICODE_HALF);
        else
            cells_draw(cells, column + i, row, STYLE_DIM, cells->unicode ? UNICODE_EMPTY : L'.');
    }
}

/* Draws a horizontal line. */
static void cells_rule(struct cells *cells, int column, int row, int width, enum style style)
{
    for (int i = 0; i < width; i++)
        cells_draw(cells, column + i, row, style, cells->unicode ? UNICODE_RULE : L'-');
}

void cells_frame(struct cells *cells, struct area area, enum style style)
{
    const wchar_t *runes = cells->unicode ? L"\u2502\u250c\u2510\u2514\u2518" : L"|++++";
    int right = area.column + area.columns - 1, bottom = area.row + area.rows - 1;
    cells_rule(cells, area.column + 1, area.row, area.columns - 2, style);
    cells_rule(cells, area.column + 1, bottom, area.columns - 2, style);
    for (int row = area.row; row <= bottom; row++) {
        cells_draw(cells, area.column, row, style, runes[row == area.row ? 1 : row == bottom ? 3 : 0]);
        cells_draw(cells, right, row, style, runes[row == area.row ? 2 : row == bottom ? 4 : 0]);
    }
}

void cells_wipe(struct cells *cells, struct area area, enum style style)
{
    for (int row = area.row; row < area.row + area.rows; row++) {
        for (int column = area.column; column < area.column + area.columns; column++) {
            struct cell *cell = cells_at(cells, column, row);
            if (cell)
                *cell = (struct cell){.rune = L' ', .style = (uint8_t)style};
        }
        /* Half of a wide character at the edge would shift the line. */
        struct cell *before = cells_at(cells, area.column - 1, row);
        struct cell *first = cells_at(cells, area.column, row);
        struct cell *after = cells_at(cells, area.column + area.columns, row);
        if (before && first && wcwidth(before->rune) == 2)
            before->rune = L' ';
        if (after && after->rune == 0)
            after->rune = L' ';
    }
}

void cells_paint(struct cells *cells, int column, int row, int width, enum style style)
{
    for (int i = 0; i < width; i++) {
        struct cell *cell = cells_at(cells, column + i, row);
        if (cell)
            cell->style = (uint8_t)style;
    }
}

void cells_mark(struct cells *cells, int column, int row, int width)
{
    for (int i = 0; i < width; i++) {
        struct cell *cell = cells_at(cells, column + i, row);
        if (cell)
            cell->is_marked = true;
    }
}

static bool is_word_at(const struct cells *cells, int column, int row)
{
    const struct cell *cell = cells_at(cells, column, row);
    return cell && iswalnum((wint_t)cell->rune);
}

void cells_highlight(struct cells *cells, const char *text, enum style style)
{
    int width = (int)strlen(text);
    for (int row = 0; row < cells->rows; row++)
        for (int column = 0; column + width <= cells->columns; column++) {
            int same = 0;
            while (same < width && cells_at(cells, column + same, row)->rune == (wchar_t)text[same])
                same++;
            if (same == width && !is_word_at(cells, column - 1, row) &&
                !is_word_at(cells, column + width, row))
                cells_paint(cells, column, row, width, style);
        }
}

void cells_tag(struct cells *cells, int column, int row, int width, uint32_t tag)
{
    for (int i = 0; i < width; i++) {
        struct cell *cell = cells_at(cells, column + i, row);
        if (cell)
            cell->tag = tag;
    }
}

static void print_rune(struct hive_buffer *out, wchar_t rune)
{
    char bytes[MB_LEN_MAX];
    mbstate_t state = {0};
    size_t count = wcrtomb(bytes, rune, &state);
    if (count == (size_t)-1)
        hive_buffer_append_text(out, "?");
    else
        hive_buffer_append(out, bytes, count);
}

void cells_print(const struct cells *cells, struct hive_buffer *out)
{
    size_t end = out->size; /* after the last line that is not empty */
    for (int row = 0; row < cells->rows; row++) {
        int last = cells->columns - 1;
        while (last >= 0 && cells_at(cells, last, row)->rune == L' ')
            last--;
        for (int column = 0; column <= last; column++) {
            wchar_t runes[1 + CELL_ACCENTS];
            for (int i = 0, count = cell_runes(cells_at(cells, column, row), runes); i < count; i++)
                print_rune(out, runes[i]);
        }
        hive_buffer_append_text(out, "\n");
        if (last >= 0)
            end = out->size;
    }
    if (out->data) {
        out->size = end;
        out->data[end] = '\0';
    }
}
