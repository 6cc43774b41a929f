/* The colours of each style: one palette for dark backgrounds and one for light ones, on terminals with
 * many, few or no colours. Pure, except for the choice of the theme; one thread. */
#ifndef PALETTE_H
#define PALETTE_H

#include "terminal/cells.h"

#define PALETTE_PAIRS 63 /* pairs of colours; terminals with 8 colours have no more */

enum look_flag { LOOK_BOLD = 1, LOOK_UNDERLINE = 2, LOOK_REVERSE = 4 };

struct look {
    /* Numbers of colours; -1: the terminal's own. */
    short foreground, background;
    unsigned flags;
};

/* "auto", "dark", "light", "mono"; ends with NULL. "auto" is the palette for the terminal's background, and
 * "mono" has no colours. */
extern const char *const palette_names[];

/* The theme with that name, also with one of an earlier version, as in palette_names; NULL: there is none. */
const char *palette_find(const char *name);

/* Changes the theme; empty: "auto". False if there is no such theme. */
bool palette_choose(const char *name);

/* Sets the terminal's background, for the theme "auto". True if the colours have changed. */
bool palette_set_background(bool is_light);

/* `colours` is the number that the terminal has, or 0. `is_marked`: in the selected row. */
struct look palette_look(enum style style, bool is_marked, int colours);

/* The output of programs has styles of its own, after those of enum style. */
#define PALETTE_HUES   6
#define PALETTE_STYLES (STYLE_COUNT + 3 * PALETTE_HUES)

/* Hues are the terminal's colours 1 to 6, or 0. Text on a background gets a colour that can be read there. */
enum style palette_output_style(int front, int back, bool is_bold);

/* 0xRRGGBB of a colour from 16 to 255. */
unsigned palette_rgb(int number);

/* The terminal's number for a colour of a look. With direct colours, as in xterm-direct, that is RGB. */
int palette_on_terminal(int number, int colours);

#endif
