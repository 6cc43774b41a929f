/* Generates the help screen, and the list of keys in the manual page, from the screens' tables of keys. */
#include <assert.h>
#include <sys/param.h>

#include "screens/screens.h"

#define KEY_WIDTH          9
#define LEGEND_DRONE_LINES 2 /* the last lines of the legend, which are about drones */

static const char *const group_names[KEYS_GROUPS] = {
    [KEYS_CHANGE] = "Changing the cluster; what does harm asks first",
    [KEYS_LOOK] = "Looking closer",
    [KEYS_FIND] = "Finding, sorting and marking",
    [KEYS_TIME] = "Time",
    [KEYS_MOVE] = "Moving around",
    [KEYS_PROGRAM] = "The dashboard",
};

static const char *const legend[] = {
    "Timeline  #  leader  -  follower  p  pre-vote  z  paused",
    "          C  candidate  x  down  ?  no answer",
    "Name      *  leader  !  not well  .  starting  +  marked",
    "~         the last known value of a node that is not up",
    "BEHIND    log entries that the node has not acknowledged",
    "CPU       100% is one core; a drone includes its programs",
    "SLOTS     tasks, reserved CPUs or memory: the fullest",
};

/* The keys of the tutorial and the tour. With two lines of the legend, they fill the first page at 80x24. */
static const char first_steps[] = "jEKRP|XVWv[0rOS:q";

/* The lines of the help that were collected so far, and what decides which keys are listed. */
struct listing {
    struct help_line *lines;
    int count;
    const struct screen *const *screens;
    /* NULL for the manual page, which lists all keys. */
    const struct ui *ui;
    const struct hive_system *sys;
    bool is_main, has_first_steps;
};

static void add(struct listing *listing, const struct key *key, const char *text, bool is_heading)
{
    assert(listing->count < HELP_LINES);
    listing->lines[listing->count++] = (struct help_line){key, text, is_heading};
}

/* Returns true if a key of the screen `owner` belongs in its section: the system supports the key, the key
 * has this meaning now, and the first steps do not list it already. */
static bool is_listed(const struct listing *listing, const struct screen *owner, const struct key *key)
{
    if (!listing->ui)
        return true;
    const struct screen *screen = listing->is_main ? owner : ui_screen(listing->ui);
    bool is_first_step = listing->has_first_steps && key->group != KEYS_OWN && key->codes[0] < 0x80 &&
                         strchr(first_steps, key->codes[0]);
    return !is_first_step && hive_system_has(listing->sys, owner->needs | key->needs) &&
           keys_find(listing->ui, screen, key->codes[0]) == key;
}

/* Adds a heading and the keys of `group` or, with KEYS_OWN, the keys of `screen`. Adds nothing if no key is
 * listed. */
static void add_section(struct listing *listing, enum key_group group, const struct screen *screen)
{
    int start = listing->count;
    add(listing, NULL, screen ? screen->title : group_names[group], true);
    for (const struct screen *const *owner = listing->screens; *owner; owner++) {
        for (const struct key *key = (*owner)->keys; key->act && (!screen || screen == *owner); key++) {
            if (key->help && key->group == group && is_listed(listing, *owner, key))
                add(listing, key, key->help, false);
        }
    }
    if (listing->count == start + 1) {
        listing->count = start;
        return;
    }
    if (group == KEYS_MOVE && !listing->is_main)
        add(listing, NULL, "j, k, Down, Up, PgDn and PgUp move by lines and pages", false);
    add(listing, NULL, "", false);
}

/* Adds the section of each group except `first`, which is already listed. The help of the main screen also
 * gets a section for each screen's own keys. */
static void add_sections(struct listing *listing, enum key_group first)
{
    for (enum key_group group = KEYS_CHANGE; group < KEYS_GROUPS; group++) {
        if (group != first)
            add_section(listing, group, NULL);
    }
    for (const struct screen *const *screen = listing->screens; listing->is_main && *screen; screen++)
        add_section(listing, KEYS_OWN, *screen);
}

/* Adds the first steps. No empty line follows them, because the first page has no room for one. */
static void add_first_steps(struct listing *listing)
{
    add(listing, NULL, "First steps; if a key asks, y confirms", true);
    for (const char *code = first_steps; *code; code++) {
        const struct key *key = keys_find(listing->ui, &overview_screen, *code);
        if (hive_system_has(listing->sys, key->needs))
            add(listing, key, key->help, false);
    }
}

static void add_legend(struct listing *listing)
{
    size_t left_out = hive_system_has(listing->sys, SYSTEM_TASKS) ? 0 : LEGEND_DRONE_LINES;
    add(listing, NULL, "Signs", true);
    for (size_t i = 0; i < sizeof legend / sizeof *legend - left_out; i++)
        add(listing, NULL, legend[i], false);
    add(listing, NULL, "", false);
}

static bool has_text(const struct help_line *line, const char *text)
{
    return strcasestr(line->text, text) ||
           (line->key && (strcasestr(line->key->name, text) || strcasestr(line->key->word, text)));
}

int help_lines(const struct ui *ui, const struct model *model, const char *find,
               struct help_line lines[HELP_LINES])
{
    bool is_main = ui_shows(ui, SHOWS_OVERVIEW);
    struct listing listing = {
        lines, 0, ui->screens, ui, model_system(model), is_main, is_main && ui_is_now(ui)};
    enum key_group first = is_main && !ui_is_now(ui) ? KEYS_TIME : KEYS_OWN;
    int kept = 0;
    const struct screen *own = ui_screen(ui)->base ? ui_screen(ui)->base : ui_screen(ui);
    if (listing.has_first_steps)
        add_first_steps(&listing);
    else
        add_section(&listing, first, is_main ? NULL : own);
    if (is_main)
        add_legend(&listing);
    add_sections(&listing, first);
    for (int i = 0; find[0] && i < listing.count; i++) {
        if (!lines[i].is_heading && has_text(&lines[i], find))
            lines[kept++] = lines[i];
    }
    return find[0] ? kept : listing.count - 1;
}

void help_append_manual(struct hive_buffer *text)
{
    struct help_line lines[HELP_LINES];
    struct listing listing = {lines, .screens = all_screens, .is_main = true};
    add_sections(&listing, KEYS_OWN);
    for (const struct help_line *line = lines; line < lines + listing.count; line++) {
        if (line->is_heading)
            hive_buffer_format(text, "\n\n%s. ", line->text);
        if (!line->key)
            continue;
        for (const char *name = line->key->name; *name; name++) /* "j Down" becomes "j, Down" */
            hive_buffer_format(text, *name == ' ' ? ",%c" : "%c", *name);
        hive_buffer_format(text, ": %s%s", line->text, line[1].key ? "; " : ".");
    }
}

/* ---- the page ---- */

struct help {
    char find[UI_FIND_BYTES];
    int first;
    /* The lines, the number of rows, and the number of columns of text side by side, from the layout. */
    struct help_line lines[HELP_LINES];
    int count, rows, sides;
};

static void scroll_by(struct help *help, int rows)
{
    int last = help->sides ? help->count - help->rows * help->sides : HELP_LINES; /* before any layout */
    help->first = MAX(MIN(help->first + rows, last), 0);
}

/* Handles a key in the search prompt of the help, which filters the lines while the user types. */
static unsigned type(const struct press *press)
{
    struct help *help = ui_layer(press->ui, &help_screen)->state;
    snprintf(help->find, sizeof help->find, "%.*s", press->code == KEYS_ESCAPE ? 0 : UI_FIND_BYTES - 1,
             press->text);
    scroll_by(help, press->code == KEYS_EDITED ? -KEYS_FAR : keys_distance(press->code, help->rows));
    return press->code == KEYS_ENTER ? REACTION_BACK : REACTION_NONE;
}

static const struct screen prompt = {SCREEN_PROMPT, "find a key: ", .text_bytes = UI_FIND_BYTES, .key = type,
                                     .draw = view_prompt};

static unsigned page_key(const struct press *press)
{
    struct help *help = press->state;
    int rows = keys_distance(press->code, help->rows);
    if (rows)
        scroll_by(help, rows);
    else if (press->code == '/' || press->code == KEYS_F(3))
        memcpy(ui_open(press->ui, &prompt)->text, help->find, sizeof help->find);
    else
        return REACTION_BACK;
    return REACTION_NONE;
}

static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    (void)tag;
    return press->code == KEYS_MOUSE ? REACTION_BACK : REACTION_NOT_MINE;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    struct help *help = state;
    help->count = help_lines(ui, view->model, help->find, help->lines);
    help->rows = MAX(view->all.rows - 3, 0);
    help->sides = view->all.columns >= UI_WIDE_COLUMNS ? 2 : 1;
    scroll_by(help, 0);
    view->panels.prompt = (struct area){0, view->all.rows - 1, view->all.columns, 1};
}

static void draw_help_line(struct cells *cells, struct area area, const struct help_line *line)
{
    int left = area.column + 1, end = area.column + area.columns;
    if (line->key) {
        cells_put(cells, left, area.row, KEY_WIDTH, line->key->changes ? STYLE_WARNING : STYLE_KEY,
                  line->key->name);
        left += KEY_WIDTH + 1;
    }
    cells_put(cells, left, area.row, end - left, line->is_heading ? STYLE_HEADING : STYLE_NORMAL, line->text);
    for (int column = left; !line->key && cells->unicode && column < end; column++) {
        struct cell *cell = cells_at(cells, column, area.row); /* the legend has the signs of the timeline */
        const struct cell *next = cells_at(cells, column + 1, area.row);
        if (cell && next && next->rune == L' ')
            cell->rune = cell->rune == L'#' ? L'\u2588' : cell->rune == L'-' ? L'\u2500' : cell->rune;
    }
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct help *help = state;
    int room = help->rows * help->sides, width = view->all.columns / help->sides;
    view_page(view, cells, " hivetop: keys", help->rows > 0,
              help->count > room ? "PgDn shows more, / finds, Esc goes back" : "/ finds, Esc goes back");
    for (int i = 0; i < room && help->first + i < help->count; i++)
        draw_help_line(cells, (struct area){i / help->rows * width, 2 + i % help->rows, width, 1},
                       &help->lines[help->first + i]);
}

const struct screen help_screen = {
    .kind = SCREEN_OVERLAY,
    .state_bytes = sizeof(struct help),
    .key = page_key,
    .mouse = mouse,
    .layout = layout,
    .draw = draw,
};
