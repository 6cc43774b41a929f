/* The palette: contrast, colour blindness, and the choice of the theme. Colours are computed as xterm shows
 * them. */
#include <math.h>

#include "hivetop/terminal/palette.h"
#include "unit/hivetop/fixture.h"

struct colour {
    double red, green, blue;
};

static double linear(int level)
{
    double value = level / 255.0;
    return value <= 0.04045 ? value / 12.92 : pow((value + 0.055) / 1.055, 2.4);
}

/* The linear light of one of the 256 colours. */
static struct colour light_of(int number)
{
    static const int basic[8][3] = {{0, 0, 0},   {205, 0, 0},   {0, 205, 0},   {205, 205, 0},
                                    {0, 0, 238}, {205, 0, 205}, {0, 205, 205}, {229, 229, 229}};
    static const int levels[] = {0, 95, 135, 175, 215, 255};
    int cube = number - 16, grey = 8 + 10 * (number - 232);
    if (number < 8)
        return (struct colour){linear(basic[number][0]), linear(basic[number][1]), linear(basic[number][2])};
    if (number >= 232)
        return (struct colour){linear(grey), linear(grey), linear(grey)};
    return (struct colour){linear(levels[cube / 36]), linear(levels[cube / 6 % 6]), linear(levels[cube % 6])};
}

static double luminance(struct colour colour)
{
    return 0.2126 * colour.red + 0.7152 * colour.green + 0.0722 * colour.blue;
}

/* As WCAG defines it. */
static double contrast(struct colour a, struct colour b)
{
    double one = luminance(a) + 0.05, other = luminance(b) + 0.05;
    return one > other ? one / other : other / one;
}

/* The terminal's own colours: light grey on nearly black, and black on white. */
static const struct ground {
    const char *theme;
    int text, back;
} grounds[] = {{"dark", 252, 233}, {"light", 16, 231}};

static struct colour colour_of(short number, int own)
{
    return light_of(number < 0 ? own : number);
}

TEST(all_text_has_enough_contrast)
{
    static const int counts[] = {256, 8};
    for (size_t i = 0; i < LENGTH(grounds) * LENGTH(counts) * STYLE_COUNT * 2; i++) {
        const struct ground *ground = &grounds[i % 2];
        int colours = counts[i / 2 % 2];
        enum style style = (enum style)(i / 4 % STYLE_COUNT);
        bool is_marked = i / 4 / STYLE_COUNT;
        assert_true(palette_choose(ground->theme));
        struct look look = palette_look(style, is_marked, colours);
        double found =
            contrast(colour_of(look.foreground, ground->text), colour_of(look.background, ground->back));
        /* Lines are no text. */
        double needed = style == STYLE_RULE ? 1.5 : style == STYLE_FOLLOWER || style == STYLE_BAR ? 2.9 : 4.5;
        if (found < needed)
            fail_msg("style %d has a contrast of %.1f with %d colours on a %s background%s", style, found,
                     colours, ground->theme, is_marked ? ", in the selected row" : "");
        if (colours == 8 && look.flags & LOOK_BOLD && (look.foreground == 0 || look.flags & LOOK_REVERSE))
            fail_msg("style %d may be bold black, which is grey on many terminals", style);
    }
    palette_choose("");
}

/* What a colour-blind person sees (Machado and others, 2009). */
static struct colour seen(struct colour colour, const double matrix[9])
{
    double channels[3];
    for (int i = 0; i < 3; i++)
        channels[i] = fmax(0, matrix[3 * i] * colour.red + matrix[3 * i + 1] * colour.green +
                                  matrix[3 * i + 2] * colour.blue);
    return (struct colour){channels[0], channels[1], channels[2]};
}

/* The distance in the CIELAB colour space. */
static double distance(struct colour a, struct colour b)
{
    double lab[2][3];
    struct colour both[] = {a, b};
    for (int i = 0; i < 2; i++) {
        struct colour c = both[i];
        double x = cbrt((0.4124 * c.red + 0.3576 * c.green + 0.1805 * c.blue) / 0.9505);
        double y = cbrt(luminance(c));
        double z = cbrt((0.0193 * c.red + 0.1192 * c.green + 0.9505 * c.blue) / 1.0888);
        lab[i][0] = 116 * y;
        lab[i][1] = 500 * (x - y);
        lab[i][2] = 200 * (y - z);
    }
    return hypot(hypot(lab[0][0] - lab[1][0], lab[0][1] - lab[1][1]), lab[0][2] - lab[1][2]);
}

TEST(colour_blind_people_can_tell_the_states_apart)
{
    static const double eyes[][9] = {
        {1, 0, 0, 0, 1, 0, 0, 0, 1},
        {0.152, 1.053, -0.205, 0.115, 0.786, 0.099, -0.004, -0.048, 1.052},  /* no red */
        {0.367, 0.861, -0.228, 0.280, 0.673, 0.047, -0.012, 0.043, 0.969},   /* no green */
        {1.256, -0.077, -0.179, -0.078, 0.931, 0.148, 0.005, 0.691, 0.304}}; /* no blue */
    static const enum style states[] = {STYLE_NORMAL, STYLE_LEADER, STYLE_WARNING, STYLE_BAD, STYLE_PAUSED};
    for (size_t i = 0; i < LENGTH(grounds) * LENGTH(eyes); i++) {
        const struct ground *ground = &grounds[i % 2];
        assert_true(palette_choose(ground->theme));
        for (size_t a = 0; a < LENGTH(states); a++) {
            for (size_t b = 0; b < a; b++) {
                struct colour one = colour_of(palette_look(states[a], false, 256).foreground, ground->text);
                struct colour other = colour_of(palette_look(states[b], false, 256).foreground, ground->text);
                double found = distance(seen(one, eyes[i / 2]), seen(other, eyes[i / 2]));
                if (found < 15)
                    fail_msg("the states %zu and %zu have a distance of %.0f for eyes %zu in \"%s\"", a, b,
                             found, i / 2, ground->theme);
            }
        }
    }
    palette_choose("");
}

TEST(the_theme_follows_the_terminal_unless_it_was_chosen)
{
    struct look dark = palette_look(STYLE_BAD, false, 256);
    assert_true(palette_set_background(true));
    assert_int_not_equal(palette_look(STYLE_BAD, false, 256).foreground, dark.foreground);
    assert_true(palette_choose("dark"));
    assert_int_equal(palette_look(STYLE_BAD, false, 256).foreground, dark.foreground);
    assert_false(palette_set_background(false));
    assert_true(palette_choose("deuteranopia")); /* of an earlier version */
    assert_int_equal(palette_look(STYLE_BAD, false, 256).foreground, dark.foreground);
    assert_false(palette_choose("solarized"));
    assert_true(palette_choose("mono"));
    for (int style = 0; style < STYLE_COUNT; style++) {
        struct look look = palette_look((enum style)style, false, 256);
        assert_true(look.foreground == -1 && look.background == -1);
        assert_int_not_equal(look.flags, palette_look((enum style)style, true, 256).flags);
    }
    assert_true(palette_choose(""));
}
