/* The last line: the most important keys, or the text that is being typed. */
#include <ctype.h>

#include "ui/keys.h"
#include "ui/messages.h"
#include "views/view.h"

#define GAP 3 /* between the two groups of keys */

/* Keys with their words, in order of importance. */
struct shown_key {
    int code;
    /* Instead of those in the table of keys; NULL: these. */
    const char *name, *word;
};

/* clang-format off */
static const struct shown_key kill_and_restart[] = {{'K', NULL, NULL}, {'R', NULL, NULL}, {0}};
static const struct shown_key on_the_main_screen[] = {
    {'P', NULL, NULL}, {'v', NULL, NULL}, {'M', NULL, NULL}, {'l', NULL, NULL},
    {'t', NULL, NULL}, {'b', NULL, NULL}, {KEYS_ENTER, NULL, NULL}, {' ', NULL, NULL}, {'X', NULL, NULL},
    {'O', NULL, NULL}, {'L', NULL, NULL}, {'A', NULL, NULL}, {'S', NULL, NULL}, {'e', NULL, NULL}, {'/', NULL, NULL},
    {'[', "[ ]", NULL}, {':', NULL, NULL}, {0}};
static const struct shown_key in_a_picture[] = {
    {'P', NULL, NULL}, {'W', NULL, NULL}, {'v', NULL, NULL}, {'r', NULL, NULL}, {0}};
static const struct shown_key in_the_past[] = {
    {'0', NULL, "now"}, {'[', "[ ]", "step"}, {'{', "{ }", "election"}, {'z', NULL, "go on"},
    {KEYS_ENTER, NULL, NULL}, {'l', NULL, NULL}, {0}};
static const struct shown_key in_the_events[] = {
    {KEYS_ENTER, NULL, "why"}, {'/', NULL, NULL}, {'n', NULL, NULL},
    {KEYS_PAGE_DOWN, NULL, NULL}, {0}};
static const struct shown_key in_a_recording[] = {
    {'z', "Space", "play, stop"}, {'[', "[ ]", "step"}, {'M', NULL, NULL},
    {'{', "{ }", "election"}, {'+', "+ -", "speed"},
    {'0', NULL, "end"}, {'m', NULL, NULL}, {KEYS_ENTER, NULL, NULL}, {0}};
/* clang-format on */

/* Draws "word" behind the key's name if both fit at `used`. Returns the columns that are used then. Without
 * cells, they are only counted. */
static int draw_key(const char *names, const char *word, int code, struct cells *cells, struct area area,
                    int used)
{
    char name[16], lower[32];
    snprintf(name, sizeof name, "%s", names);
    snprintf(lower, sizeof lower, "%s", word);
    lower[0] = (char)tolower((unsigned char)lower[0]);
    int column = used ? used + 2 : 0, name_width = cells_width(name);
    int width = name_width + 1 + cells_width(lower);
    if (column + width > area.columns)
        return used;
    if (cells) {
        cells_put(cells, area.column + column, area.row, name_width, STYLE_KEY, name);
        cells_put(cells, area.column + column + name_width + 1, area.row, width, STYLE_NORMAL, lower);
        cells_tag(cells, area.column + column, area.row, width, TAG(TAG_KEY, code));
        if (strchr("[{+", name[0]) && name[1]) /* the second key of the pair */
            cells_tag(cells, area.column + column + 2, area.row, 1, TAG(TAG_KEY, name[2]));
    }
    return column + width;
}

static bool is_usable(const struct ui *ui, const struct key *key)
{
    bool needs_launcher = key->changes && key->codes[0] != 'S' && key->codes[0] != 'L';
    return keys_is_offered(ui->sys, key) && !(key->changes && ui->is_readonly) &&
           !(needs_launcher && ui->no_actions);
}

/* Draws as many keys as there is room for. */
static int draw_keys(const struct ui *ui, const struct shown_key *keys, struct cells *cells, struct area area)
{
    int used = 0;
    for (; keys->code; keys++) {
        const struct key *key = keys_find(UI_SCREEN_MAIN, keys->code);
        if (!is_usable(ui, key))
            continue;
        char first[16];
        snprintf(first, sizeof first, "%.*s", (int)strcspn(key->name, " "), key->name);
        int now = draw_key(keys->name ? keys->name : first, keys->word ? keys->word : key->word, keys->code,
                           cells, area, used);
        if (now == used)
            break;
        used = now;
    }
    return used;
}

/* Help and the way out are at the right end of every screen. Returns the room that is left. */
static struct area draw_ways_out(const struct ui *ui, struct cells *cells, struct area area)
{
    const struct shown_key keys[] = {{'?', NULL, NULL}, {'q', NULL, ui_can_close(ui) ? "back" : NULL}, {0}};
    int width = draw_keys(ui, keys, NULL, area);
    draw_keys(ui, keys, cells, (struct area){area.column + area.columns - width, area.row, width, 1});
    area.columns -= width + GAP;
    return area;
}

/* These are at the left end of every screen about nodes; faint in the past, which cannot be changed. Returns
 * the room that is left. */
static struct area draw_kill_and_restart(const struct ui *ui, struct cells *cells, struct area area)
{
    int used = draw_keys(ui, kill_and_restart, cells, area);
    if (!used)
        return area;
    for (int i = 0; i < used && (ui->shown_ms || ui->is_frozen); i++)
        cells_at(cells, area.column + i, area.row)->style = STYLE_DIM;
    return (struct area){area.column + used + 2, area.row, area.columns - used - 2, 1};
}

static const struct shown_key *main_keys(const struct ui *ui)
{
    if (ui->has_all_events)
        return in_the_events;
    if (ui->replay[0])
        return in_a_recording;
    if (ui->shown_ms || ui->is_frozen)
        return in_the_past;
    return ui->picture ? in_a_picture : on_the_main_screen;
}

void view_screen_keys(const struct view *view, enum key_group group, const char *left_out,
                      struct cells *cells, struct area area)
{
    int used = 0;
    area = draw_ways_out(view->ui, cells, area);
    if (group == KEYS_MESSAGES && !messages_is_output(view->ui->messages))
        area = draw_kill_and_restart(view->ui, cells, area);
    for (const struct key *key = keys_table; key->name; key++) {
        char first[16];
        snprintf(first, sizeof first, "%.*s", (int)strcspn(key->name, " "), key->name);
        bool is_useless = strchr(left_out, key->codes[0]) || (key->changes && view->ui->is_readonly);
        if (key->group == group && !is_useless)
            used = draw_key(first, key->word, key->codes[0], cells, area, used);
    }
}

/* If the text is too long, the part around the cursor is shown. */
void view_input(const struct ui *ui, const char *prompt, const char *text, struct cells *cells,
                struct area area)
{
    int used = cells_put(cells, area.column, area.row, area.columns, STYLE_KEY, prompt);
    int width = area.columns - used - 1; /* one column is for the cursor */
    if (width < 1)
        return;
    int behind = cells_width(text + strlen(text) - ui->behind), left;
    int most = width - (behind < width / 4 ? behind : width / 4);
    while ((left = cells_width(text) - behind) > most)
        text += cells_fit(text, left - most);
    cells_put(cells, area.column + used, area.row, width, STYLE_INPUT, text);
    cells->cursor_column = area.column + used + left;
    cells->cursor_row = area.row;
}

static void draw_find(const struct ui *ui, struct cells *cells, struct area area)
{
    const char *sign = ui->is_in_tasks ? "only in the tasks: Enter, t and /" : "not found";
    int width = cells_width(sign) + 1;
    if (ui->is_nothing_found && ui->find[0] && area.columns > 2 * width) {
        area.columns -= width;
        cells_put(cells, area.column + area.columns, area.row, width, STYLE_WARNING, sign);
    }
    view_input(ui, "find: ", ui->find, cells, area);
}

void view_footer(const struct view *view, struct cells *cells, struct area area)
{
    const struct ui *ui = view->ui;
    if (area.rows < 1)
        return;
    if (ui->mode == UI_INPUT)
        view_input(ui, ui_prompts[ui->purpose], ui->input, cells, area);
    else if (ui->mode == UI_FIND)
        draw_find(ui, cells, area);
    else
        draw_keys(ui, main_keys(ui), cells, draw_kill_and_restart(ui, cells, draw_ways_out(ui, cells, area)));
}
