/* A screen needs one file and one row. This is that file, for a screen that counts, and below is the row. */
#include "unit/hivetop/fixture.h"

static const struct screen counter_screen;

static unsigned toggle(const struct press *press)
{
    ui_toggle(press->ui, &counter_screen);
    return REACTION_NONE;
}

static unsigned add(const struct press *press)
{
    *(int *)press->state += press->argument;
    return REACTION_NONE;
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    char text[32];
    snprintf(text, sizeof text, "The count is %d.", *(const int *)state);
    view_paragraph(cells, view->panels.body, 0, "", 0, STYLE_NORMAL, text);
}

static const struct key keys[] = {
    {{'='}, "=", "Equal", "add nothing", KEY_OWN, add, 0},
    {{'i'}, "i", "Increase", "add one to the count", KEY_OWN, add, 1},
    {{'%'}, "%", "Counter", "a screen that counts", KEY_OPENS, toggle},
    {.act = NULL},
};

static const struct screen counter_screen = {
    .title = "In the counter",
    .place = "in the counter; % opens it",
    .state_bytes = sizeof(int),
    .keys = keys,
    .footer = (const struct shown_key[]){{.code = 'i'}, {0}},
    .draw = draw,
};

#define ALL_SCREENS(ROW) SCREENS(ROW) ROW(counter_screen)

static void add_row(struct scene *scene)
{
    static const struct screen *const screens[] = {ALL_SCREENS(SCREEN_ADDRESS) NULL};
    scene->ui.screens = screens;
}

TEST(a_new_screen_opens_takes_keys_and_closes)
{
    add_row(scene);
    expect_status(scene, "i", "Increase: only in the counter; % opens it");
    press(scene, "%ii");
    assert_shows(scene, "failures\n The count is 2.\n");
    assert_shows(scene, "\ni increase  ");
    assert_shows(scene, "  ? help  q back\n");
    expect_status(scene, "K", "Kill: only on the main screen");
    press(scene, "\033");
    assert_shows(scene, "QUEENS");
    press(scene, "%");
    assert_shows(scene, "The count is 0.");
}

TEST(its_rows_come_before_those_that_work_everywhere)
{
    add_row(scene);
    assert_int_equal(press(scene, "%="), REACTION_NONE);
    assert_int_equal(press(scene, "+"), REACTION_INTERVAL | REACTION_CONFIG);
}

TEST(help_and_palette_have_its_keys)
{
    add_row(scene);
    press(scene, "?/count");
    assert_shows(scene, " %         a screen that counts\n i         add one to the count\n");
    press(scene, "\033\033:counter\r:increase\r");
    assert_shows(scene, "The count is 1.");
    press(scene, "?");
    assert_shows(scene, " In the counter\n");
}

TEST(escape_returns_through_the_stack)
{
    add_row(scene);
    press(scene, "\re%i?/x\033");
    assert_int_equal(mode_of(scene), IN_HELP);
    press(scene, "\033");
    assert_shows(scene, "The count is 1.");
    const struct screen *const below[] = {&events_screen, &details_screen, &overview_screen};
    for (size_t i = 0; i < LENGTH(below); i++) {
        press(scene, "\033");
        assert_ptr_equal(scene->ui.top->screen, below[i]);
    }
}

TEST(an_overlay_needs_only_a_drawing)
{
    static const struct screen overlay = {SCREEN_OVERLAY, .state_bytes = sizeof(int), .draw = draw};
    ui_open(&scene->ui, &overlay);
    assert_int_equal(press(scene, "q"), REACTION_NONE);
    assert_ptr_equal(scene->ui.top->screen, &overlay);
    expect_mode(scene, "\033", NO_OVERLAY);
}
