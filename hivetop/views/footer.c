/* The footer is the last line of the screen. It shows the most important keys, or the text that is being
 * typed. */
#include <ctype.h>

#include "ui/keys.h"
#include "views/view.h"

#define GAP       3 /* between the two groups of keys */
#define MOST_KEYS 8 /* the most keys in the left group; with help and quit, there are ten */

/* Draws a key's name and its word after the `used` columns of the area, if both fit. Returns the new number
 * of used columns. If `cells` is NULL, the columns are only counted. */
static int draw_key(const struct shown_key *shown, const struct key *key, bool is_faint, struct cells *cells,
                    struct area area, int used)
{
    char name[16], word[32];
    snprintf(name, sizeof name, "%.*s", (int)strcspn(key->name, " "), key->name);
    if (shown->name)
        snprintf(name, sizeof name, "%s", shown->name);
    snprintf(word, sizeof word, "%s", shown->word ? shown->word : key->word);
    word[0] = (char)tolower((unsigned char)word[0]);
    int column = used ? used + 2 : 0, name_width = cells_width(name);
    int width = name_width + 1 + cells_width(word), left = area.column + column;
    if (column + width > area.columns)
        return used;
    if (cells) {
        cells_put(cells, left, area.row, name_width, is_faint ? STYLE_DIM : STYLE_KEY, name);
        cells_put(cells, left + name_width + 1, area.row, width, is_faint ? STYLE_DIM : STYLE_NORMAL, word);
        cells_tag(cells, left, area.row, width, TAG(TAG_KEY, shown->code));
        if (name[1] == ' ') /* the second key of a pair */
            cells_tag(cells, left + 2, area.row, 1, TAG(TAG_KEY, name[2]));
    }
    return column + width;
}

/* Returns true if the cluster's system supports the key, and the user has the right to use it. */
static bool is_usable(const struct view *view, const struct key *key)
{
    const struct ui *ui = view->ui;
    bool is_for_node = key->group == KEYS_CHANGE && key->codes[0] != 'S' && key->codes[0] != 'L';
    return model_supports(view->model, key->needs) && !(key->changes && ui->rights.is_readonly) &&
           !(is_for_node && ui->rights.no_actions);
}

/* Draws as many of the keys in `shown` as fit, and returns the number of columns used. While the past is
 * shown, keys that change the cluster are faint. If `cells` is NULL, the columns are only counted. */
static int draw_keys(const struct view *view, const struct shown_key *shown, struct cells *cells,
                     struct area area)
{
    int used = 0, count = 0;
    for (; shown && shown->code; shown++) {
        const struct key *key = keys_find(view->ui, ui_screen(view->ui), shown->code);
        if (!key || !is_usable(view, key) || (shown->is_shown && !shown->is_shown(view->ui)))
            continue;
        count += shown->name && shown->name[1] == ' ' ? 2 : 1;
        if (count > MOST_KEYS)
            break;
        int now = draw_key(shown, key, key->changes && view->is_past, cells, area, used);
        if (now == used)
            break;
        used = now;
    }
    return used;
}

/* Draws the keys of the current screen at the left, and the keys for help and quit at the right. */
void view_footer(const struct view *view, struct cells *cells, struct area area)
{
    const struct screen *screen = ui_screen(view->ui);
    const struct shown_key ways_out[] = {
        {.code = '?'}, {'q', .word = screen == view->ui->screens[0] ? NULL : "back"}, {0}};
    if (area.rows < 1)
        return;
    cells_wipe(cells, area, STYLE_NORMAL); /* on a tiny screen, it covers titles */
    int width = draw_keys(view, ways_out, NULL, area);
    draw_keys(view, ways_out, cells, (struct area){area.column + area.columns - width, area.row, width, 1});
    area.columns -= width + GAP;
    draw_keys(view, screen->footer, cells, area);
}

/* Draws `label` and the text that is being typed. If the text is too long, the part around the cursor is
 * shown. */
void view_input(const struct view *view, struct cells *cells, struct area area, const char *label)
{
    const char *text = view->ui->top->text;
    cells_wipe(cells, area, STYLE_NORMAL);
    int used = cells_put(cells, area.column, area.row, area.columns, STYLE_KEY, label);
    int width = area.columns - used - 1; /* one column is for the cursor */
    if (width < 1)
        return;
    int behind = cells_width(text + strlen(text) - view->ui->top->behind), left;
    int most = width - (behind < width / 4 ? behind : width / 4);
    while ((left = cells_width(text) - behind) > most)
        text += cells_fit(text, left - most);
    cells_put(cells, area.column + used, area.row, width, STYLE_INPUT, text);
    cells->cursor_column = area.column + used + left;
    cells->cursor_row = area.row;
}

void view_prompt(const struct view *view, const void *state, struct cells *cells)
{
    (void)state;
    view_input(view, cells, view->panels.prompt, view->ui->top->screen->title);
}
