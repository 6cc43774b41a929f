/* A screen as a grid of characters with styles. Views draw into it; the terminal, the output as text and
 * the tests read it. Drawing outside of the grid does nothing. */
#ifndef HIVETOP_CELLS_H
#define HIVETOP_CELLS_H

#include <stdbool.h>
#include <stdint.h>
#include <wchar.h>

#include "hive/buffer.h"

/* What a cell means. The palette decides how it looks. */
enum style {
    STYLE_NORMAL,
    STYLE_TITLE,      /* the first line */
    STYLE_TITLE_NOTE, /* there: not the present is shown */
    STYLE_HEADING,    /* names of panels and columns */
    STYLE_FOCUS,      /* the name of the panel that gets the arrow keys */
    STYLE_RULE,       /* the line beside the name of a panel */
    STYLE_DIM,        /* old or unimportant values */
    STYLE_LEADER,
    STYLE_FOLLOWER, /* in the timeline */
    STYLE_PAUSED,
    STYLE_GOOD,    /* a vote */
    STYLE_WARNING, /* also: a candidate */
    STYLE_BAD,     /* also: down */
    STYLE_WARNING_BLOCK,
    STYLE_BAD_BLOCK,
    STYLE_BAR,   /* the full part of a bar */
    STYLE_KEY,   /* the name of a key in the last line and in the help */
    STYLE_INPUT, /* text that is being typed */
    STYLE_FOUND, /* a match of the search */
    STYLE_DIALOG,
    STYLE_BUTTON, /* the selected answer of a dialog */
    STYLE_TERM_1, /* of log entries; the terms take turns */
    STYLE_TERM_2,
    STYLE_TERM_3,
    STYLE_TERM_4,
    STYLE_COUNT,
    STYLE_TERMS = 4
};

#define CELL_ACCENTS 3

struct cell {
    /* 0: the right half of a wide character. */
    wchar_t rune;
    /* The combining characters that belong to it, up to the first 0. */
    wchar_t accents[CELL_ACCENTS];
    uint8_t style;
    /* What a click means: see ui/screen.h; 0: nothing. */
    uint32_t tag;
    /* In the selected row. */
    bool is_marked;
    /* How often the cell was drawn in this frame. More than once is an error in the layout, which tests
     * look for. */
    uint8_t writes;
};

struct cells {
    int columns, rows;
    /* Owned; row by row. */
    struct cell *grid;
    /* The text cursor; -1: hidden. */
    int cursor_column, cursor_row;
    /* Characters beyond ASCII may be used. */
    bool unicode;
    /* Text that is too long is cut between words, so that no name is shown in part. */
    bool keeps_words;
};

/* A rectangle. Nothing is drawn into one without rows or columns. */
struct area {
    int column, row, columns, rows;
};

void cells_init(struct cells *cells, int columns, int rows, bool unicode);
void cells_finish(struct cells *cells);

/* Writes the characters of the cell to `runes`, which has room for 1 + CELL_ACCENTS. Returns their number. */
int cell_runes(const struct cell *cell, wchar_t *runes);

#define RUNE_TEXT_BYTES 5

/* Writes the character to `text` as UTF-8, whatever the locale is. The character 0 gives an empty text. */
void rune_encode(wchar_t rune, char text[RUNE_TEXT_BYTES]);

/* The cell, or NULL outside of the grid. */
struct cell *cells_at(const struct cells *cells, int column, int row);

/* Draws `text` (in the locale's encoding; other characters become '?') into a field of `width` columns, at
 * its left or right end. Text that is too long ends in '>'. Returns the columns that were drawn. */
int cells_put(struct cells *cells, int column, int row, int width, enum style style, const char *text);
int cells_put_right(struct cells *cells, int column, int row, int width, enum style style, const char *text);

/* The bytes of `text` that fit into `width` columns, cut at a blank if possible. */
size_t cells_fitting(const char *text, int width);

/* Draws one character that takes one column. */
void cells_draw(struct cells *cells, int column, int row, enum style style, wchar_t rune);

/* Draws a bar of `width` columns, full by this share (0 to 1). */
void cells_bar(struct cells *cells, int column, int row, int width, enum style style, double share);

/* Draws a line around the edge of a rectangle, inside it. */
void cells_frame(struct cells *cells, struct area area, enum style style);

/* Clears a rectangle before something is drawn above the rest. */
void cells_wipe(struct cells *cells, struct area area, enum style style);

/* Changes the style of a part of a row. */
void cells_paint(struct cells *cells, int column, int row, int width, enum style style);

/* Gives this style to each place where the text stands as a word. */
void cells_highlight(struct cells *cells, const char *text, enum style style);

/* Marks a part of a row as selected. */
void cells_mark(struct cells *cells, int column, int row, int width);

/* Sets what a click on a part of a row means: see ui/screen.h. */
void cells_tag(struct cells *cells, int column, int row, int width, uint32_t tag);

/* The columns that `text` takes. */
int cells_width(const char *text);

/* The bytes of `text` that fit into `width` columns; at least one character unless it is empty. */
size_t cells_fit(const char *text, int width);

/* Appends the grid as lines of text in the locale's encoding, without trailing blanks and empty lines. */
void cells_print(const struct cells *cells, struct hive_buffer *out);

#endif
