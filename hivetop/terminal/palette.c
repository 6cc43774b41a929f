/* Only what needs attention has a colour. The colours of the states can be told apart with each kind of
 * colour blindness, and each state has a sign of its own, too. */
#include "terminal/palette.h"

#include <assert.h>
#include <string.h>

#include "terminal/cells.h"

#define DIRECT 0x1000000
#define MANY   256
#define SOME   16
#define FEW    8

#define OWN     (-1) /* the terminal's own colour */
#define GREY_16 8    /* "bright black" */

struct pair {
    short front, back;
};

/* clang-format off */
static const struct {
    /* With 256 colours, on a dark and on a light background; then the same with 8. */
    struct pair dark, light, dark_8, light_8;
    /* With and without colours. */
    unsigned flags, mono;
} styles[STYLE_COUNT] = {
    [STYLE_NORMAL]        = {{OWN, OWN}, {OWN, OWN}, {OWN, OWN}, {OWN, OWN}, 0, 0},
    [STYLE_TITLE]         = {{255, 238}, {16, 253},  {7, 4},     {7, 4},     0, LOOK_BOLD},
    [STYLE_TITLE_NOTE]    = {{16, 221},  {16, 220},  {0, 3},     {0, 3},     0, LOOK_REVERSE},
    [STYLE_HEADING]       = {{OWN, OWN}, {OWN, OWN}, {OWN, OWN}, {OWN, OWN}, LOOK_BOLD, LOOK_BOLD},
    [STYLE_FOCUS]         = {{117, OWN}, {26, OWN},  {6, OWN},   {4, OWN},   LOOK_BOLD, LOOK_BOLD},
    [STYLE_RULE]          = {{240, OWN}, {249, OWN}, {OWN, OWN}, {OWN, OWN}, 0, 0},
    [STYLE_DIM]           = {{247, OWN}, {241, OWN}, {OWN, OWN}, {OWN, OWN}, 0, 0},
    [STYLE_LEADER]        = {{117, OWN}, {26, OWN},  {6, OWN},   {4, OWN},   LOOK_BOLD, LOOK_BOLD},
    [STYLE_FOLLOWER]      = {{244, OWN}, {243, OWN}, {OWN, OWN}, {OWN, OWN}, 0, 0},
    [STYLE_PAUSED]        = {{141, OWN}, {53, OWN},  {7, 4},     {5, OWN},   LOOK_BOLD, LOOK_BOLD},
    [STYLE_GOOD]          = {{114, OWN}, {22, OWN},  {2, OWN},   {OWN, OWN}, 0, 0},
    [STYLE_WARNING]       = {{221, OWN}, {94, OWN},  {3, OWN},   {0, 3},     0, LOOK_BOLD},
    [STYLE_BAD]           = {{209, OWN}, {88, OWN},  {7, 1},     {1, OWN},   LOOK_BOLD, LOOK_BOLD},
    [STYLE_WARNING_BLOCK] = {{16, 221},  {16, 220},  {0, 3},     {0, 3},     LOOK_BOLD, LOOK_REVERSE},
    [STYLE_BAD_BLOCK]     = {{16, 209},  {231, 124}, {7, 1},     {7, 1},     LOOK_BOLD, LOOK_REVERSE | LOOK_BOLD},
    [STYLE_BAR]           = {{67, OWN},  {26, OWN},  {6, OWN},   {4, OWN},   0, 0},
    [STYLE_KEY]           = {{OWN, OWN}, {OWN, OWN}, {OWN, OWN}, {OWN, OWN}, LOOK_BOLD, LOOK_BOLD},
    [STYLE_INPUT]         = {{OWN, OWN}, {OWN, OWN}, {OWN, OWN}, {OWN, OWN}, LOOK_BOLD, LOOK_BOLD},
    [STYLE_FOUND]         = {{OWN, OWN}, {OWN, OWN}, {OWN, OWN}, {OWN, OWN}, LOOK_REVERSE, LOOK_UNDERLINE | LOOK_BOLD},
    [STYLE_DIALOG]        = {{255, 238}, {16, 253},  {7, 4},     {7, 4},     0, LOOK_REVERSE},
    [STYLE_BUTTON]        = {{16, 221},  {16, 220},  {0, 3},     {0, 3},     LOOK_BOLD, LOOK_BOLD | LOOK_UNDERLINE},
    [STYLE_TERM_1]        = {{16, 117},  {16, 117},  {0, 6},     {0, 6},     0, LOOK_REVERSE},
    [STYLE_TERM_2]        = {{16, 215},  {16, 215},  {0, 3},     {0, 3},     0, LOOK_UNDERLINE},
    [STYLE_TERM_3]        = {{16, 79},   {16, 79},   {0, 2},     {0, 2},     0, LOOK_REVERSE | LOOK_BOLD},
    [STYLE_TERM_4]        = {{16, 183},  {16, 183},  {0, 7},     {0, 7},     0, LOOK_BOLD},
};
/* clang-format on */

/* The background of the selected row, with 256 colours. */
#define MARK_DARK  236
#define MARK_LIGHT 254

enum theme { AUTO, DARK, LIGHT, MONO };

const char *const palette_names[] = {"auto", "dark", "light", "mono", NULL};

static enum theme chosen = AUTO;
static bool has_light_background;

static bool is_light(void)
{
    return chosen == LIGHT || (chosen == AUTO && has_light_background);
}

const char *palette_find(const char *name)
{
    /* They were for colour-blind eyes, for which every palette is made now. */
    static const char *const earlier[] = {"", "default", "deuteranopia", "tritanopia"};
    for (size_t i = 0; i < sizeof earlier / sizeof *earlier; i++) {
        if (strcmp(earlier[i], name) == 0)
            return palette_names[AUTO];
    }
    for (size_t i = 0; palette_names[i]; i++) {
        if (strcmp(palette_names[i], name) == 0)
            return palette_names[i];
    }
    return NULL;
}

bool palette_choose(const char *name)
{
    const char *found = palette_find(name);
    for (size_t i = 0; found && palette_names[i]; i++) {
        if (palette_names[i] == found)
            chosen = (enum theme)i;
    }
    return found != NULL;
}

bool palette_set_background(bool is_now_light)
{
    bool was_light = is_light();
    has_light_background = is_now_light;
    return is_light() != was_light;
}

/* In the selected row, a block of its own colour stays, and everything else changes with the row. */
static struct look own_look(enum style style, bool is_marked, int colours)
{
    if (chosen == MONO || colours < FEW) {
        unsigned flags = styles[style].mono;
        return (struct look){OWN, OWN, is_marked ? flags ^ LOOK_REVERSE : flags};
    }
    bool has_many = colours >= MANY;
    struct pair pair = is_light() ? (has_many ? styles[style].light : styles[style].light_8)
                                  : (has_many ? styles[style].dark : styles[style].dark_8);
    struct look look = {pair.front, pair.back, styles[style].flags};
    if (colours >= SOME && !has_many && style == STYLE_DIM && !is_light())
        look.foreground = GREY_16;
    if (is_marked && look.background == OWN && has_many)
        look.background = is_light() ? MARK_LIGHT : MARK_DARK;
    else if (is_marked && look.background == OWN)
        look.flags ^= LOOK_REVERSE;
    if (!has_many && (look.foreground == 0 || look.flags & LOOK_REVERSE))
        look.flags &= ~(unsigned)LOOK_BOLD; /* bold black is grey on many terminals */
    return look;
}

enum { OUTPUT_PLAIN, OUTPUT_BOLD, OUTPUT_BLOCK };

enum style palette_output_style(int front, int back, bool is_bold)
{
    assert(front <= PALETTE_HUES && back <= PALETTE_HUES);
    if (back)
        return (enum style)(STYLE_COUNT + OUTPUT_BLOCK * PALETTE_HUES + back - 1);
    if (front)
        return (enum style)(STYLE_COUNT + (is_bold ? OUTPUT_BOLD : OUTPUT_PLAIN) * PALETTE_HUES + front - 1);
    return is_bold ? STYLE_HEADING : STYLE_NORMAL;
}

static struct look output_look(int number, bool is_marked, int colours)
{
    enum { BLACK = 0, GREEN = 2, WHITE = 7 }; /* hues with green in them are light */
    struct look look = own_look(STYLE_NORMAL, is_marked, colours);
    short hue = (short)(number % PALETTE_HUES + 1);
    if (number / PALETTE_HUES == OUTPUT_BOLD)
        look.flags |= LOOK_BOLD;
    if (chosen == MONO || colours < FEW)
        return look;
    if (number / PALETTE_HUES == OUTPUT_BLOCK)
        return (struct look){hue & GREEN ? BLACK : WHITE, hue, 0};
    look.foreground = hue;
    return look;
}

struct look palette_look(enum style style, bool is_marked, int colours)
{
    if (style >= STYLE_COUNT)
        return output_look((int)style - STYLE_COUNT, is_marked, colours);
    return own_look(style, is_marked, colours);
}

unsigned palette_rgb(int number)
{
    assert(number >= SOME && number < MANY);
    if (number >= 232)
        return (unsigned)(8 + 10 * (number - 232)) * 0x10101;
    static const unsigned char levels[] = {0, 95, 135, 175, 215, 255};
    number -= 16;
    return (unsigned)levels[number / 36] << 16 | (unsigned)levels[number / 6 % 6] << 8 | levels[number % 6];
}

int palette_on_terminal(int number, int colours)
{
    if (colours < DIRECT || number < SOME)
        return number;
    /* Even there, up to 256 numbers stand for colours of the palette. A trace of red avoids them. */
    unsigned rgb = palette_rgb(number);
    return (int)(rgb < MANY ? rgb | 0x010000 : rgb);
}
