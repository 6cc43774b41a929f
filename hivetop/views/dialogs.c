/* What is drawn above the screen: the question before an action, the menus, and the help. */
#include "views/view.h"

#include "model/model.h"
#include "ui/keys.h"
#include "ui/menus.h"

#define LINES        5 /* question, effect, warning, blank, answers or name */
#define BOX_ROWS     (LINES + 2)
#define ANSWER_WIDTH 7 /* "[ Yes ]" */

/* The voters that are still up after the action. */
static int count_left(const struct view *view)
{
    int left = view->summary.queens_up;
    for (size_t i = 0; i < view->model->queen_count && left > 0; i++) {
        const struct node *node = view->model->nodes[i];
        bool is_voter = node->condition == CONDITION_UP && strcmp(node->health.standing, "learner") != 0;
        left -= is_voter && action_names_node(&view->ui->action, node->name);
    }
    return left;
}

static void warn(const struct view *view, char *text, size_t bytes)
{
    const struct action *action = &view->ui->action;
    const struct summary *summary = &view->summary;
    text[0] = '\0';
    if (quorum_is_lost_by(view->model, action) && !action_is_on_process(action))
        snprintf(text, bytes, "No majority will be left: no %s reaches %d of %d",
                 model_system(view->model)->member, summary->needed, summary->queens);
    else if (quorum_is_lost_by(view->model, action))
        snprintf(text, bytes, "No majority %s: only %d of %d %ss",
                 action->kind == ACTION_RESTART ? "until it is back" : "will be left", count_left(view),
                 summary->queens, model_system(view->model)->member);
    else if (summary->leader && action_names_node(action, summary->leader->name) &&
             action_is_on_process(action) && action->kind != ACTION_RESUME)
        snprintf(text, bytes, "%.60s is the leader: the others will elect a new one",
                 action->is_on_several ? summary->leader->name : "It");
}

static void draw_answers(const struct ui *ui, struct cells *cells, int column, int row, int width)
{
    struct {
        const char *text;
        bool is_chosen;
    } answers[] = {{ui->is_yes_chosen ? "  No" : "[ No ]", !ui->is_yes_chosen},
                   {ui->is_yes_chosen ? "[ Yes ]" : "  Yes", ui->is_yes_chosen}};
    for (int i = 0; i < 2; i++) {
        int left = i * (ANSWER_WIDTH + 1);
        if (left >= width)
            break;
        int room = width - left < ANSWER_WIDTH ? width - left : ANSWER_WIDTH;
        cells_put(cells, column + left, row, room, answers[i].is_chosen ? STYLE_BUTTON : STYLE_DIALOG,
                  answers[i].text);
        cells_tag(cells, column + left, row, room, TAG(TAG_ANSWER, i));
    }
}

static void prompt(const struct ui *ui, char *text, size_t bytes)
{
    snprintf(text, bytes, "To confirm, type %s and press Enter: %.*s", ui->action.node, HIVE_NAME_BYTES,
             ui->input);
}

/* Draws a line that ends with the text that is being typed. */
static void draw_line_with_cursor(const struct ui *ui, struct cells *cells, struct area line,
                                  const char *text)
{
    int used = cells_put(cells, line.column, line.row, line.columns, STYLE_DIALOG, text);
    int behind = cells_width(text + strlen(text) - ui->behind);
    cells->cursor_column = line.column + (used < line.columns ? used : line.columns - 1) - behind;
    cells->cursor_row = line.row;
}

static void draw_typed(const struct ui *ui, struct cells *cells, int column, int row, int width)
{
    char text[256];
    prompt(ui, text, sizeof text);
    draw_line_with_cursor(ui, cells, (struct area){column, row, width, 1}, text);
}

/* If the box does not fit: one or two lines, always with the keys to press. */
static void draw_line(const struct ui *ui, struct cells *cells, struct area area, const char *question)
{
    char answer[2 * HIVE_NAME_BYTES + 16];
    if (ui->needs_name)
        snprintf(answer, sizeof answer, "Type %s: %.*s", ui->action.node, HIVE_NAME_BYTES, ui->input);
    else
        snprintf(answer, sizeof answer, "%s", ui->is_yes_chosen ? "n/[Y]" : "y/[N]");
    bool is_split = area.rows > 1 && cells_width(question) + 1 + cells_width(answer) > area.columns;
    int row = area.row + (area.rows > 1 ? area.rows - 1 : 0) - is_split;
    cells_wipe(cells, (struct area){area.column, row, area.columns, 1 + is_split}, STYLE_DIALOG);
    int used = cells_put(cells, area.column, row, area.columns, STYLE_DIALOG, question);
    if (is_split)
        cells_put(cells, area.column, row + 1, area.columns, STYLE_DIALOG, answer);
    else if (used + 1 < area.columns)
        cells_put(cells, area.column + used + 1, row, area.columns - used - 1, STYLE_DIALOG, answer);
}

static const char *effect(const struct action *action)
{
    if (action->is_schedule)
        return action->kind == ACTION_STOP_TASK ? "the schedule ends, with its present run"
                                                : "an extra run starts now";
    return !action->is_service                ? action_words[action->kind].effect
           : action->kind == ACTION_STOP_TASK ? "the service ends, with all its instances"
                                              : "its instances are replaced, one after the other";
}

void view_dialog(const struct view *view, struct cells *cells, struct area area)
{
    char question[128], warning[128];
    action_question(&view->ui->action, question, sizeof question);
    warn(view, warning, sizeof warning);
    char typed[256] = "";
    if (view->ui->needs_name)
        prompt(view->ui, typed, sizeof typed);
    const char *lines[] = {question, effect(&view->ui->action), warning};

    int width = 2 * ANSWER_WIDTH + 1;
    if (view->ui->needs_name)
        width = cells_width(typed) + 1;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        int columns = cells_width(lines[i]);
        width = columns > width ? columns : width;
    }
    if (area.rows < BOX_ROWS || area.columns < cells_width(question) + 4) {
        draw_line(view->ui, cells, area, question);
        return;
    }
    struct area box = {.columns = width + 4, .rows = BOX_ROWS};
    if (box.columns > area.columns)
        box.columns = area.columns;
    box.column = area.column + (area.columns - box.columns) / 2;
    box.row = area.row + (area.rows - box.rows) / 2;
    cells_wipe(cells, box, STYLE_DIALOG);
    cells_frame(cells, box, STYLE_DIALOG);
    for (int i = 0; i < (int)(sizeof lines / sizeof *lines); i++)
        cells_put(cells, box.column + 2, box.row + 1 + i, box.columns - 4, STYLE_DIALOG, lines[i]);
    (view->ui->needs_name ? draw_typed : draw_answers)(view->ui, cells, box.column + 2,
                                                       box.row + box.rows - 2, box.columns - 4);
}

/* ---- menus ---- */

#define GAP         2  /* between a line and its hint */
#define HINT_BESIDE 30 /* the hint is left out if the line would get less than this */

static int width_of(const struct menu_line *lines, size_t count, const char *title)
{
    int text = 0, hint = 0;
    for (size_t i = 0; i < count; i++) {
        int own = cells_width(lines[i].text), own_hint = cells_width(lines[i].hint);
        text = own > text ? own : text;
        hint = own_hint > hint ? own_hint : hint;
    }
    int width = text + (hint ? GAP + hint : 0), title_width = cells_width(title) + 1;
    return width > title_width ? width : title_width;
}

static void draw_row(struct cells *cells, struct area area, int row, const struct menu_line *line, int at,
                     bool is_chosen)
{
    enum style style = is_chosen ? STYLE_BUTTON : STYLE_DIALOG;
    int hint = cells_width(line->hint), room = area.columns - (hint ? hint + GAP : 0);
    if (room < cells_width(line->text) && room < HINT_BESIDE) {
        room = area.columns;
        hint = 0;
    }
    cells_put(cells, area.column, row, room, style, line->text);
    if (hint)
        cells_put(cells, area.column + area.columns - hint, row, hint, style, line->hint);
    cells_paint(cells, area.column, row, area.columns, style);
    cells_tag(cells, area.column, row, area.columns, TAG(TAG_CHOICE, at));
}

/* The selected line is in the middle, if possible. */
static int first_line(int count, int height, int at)
{
    int first = at - height / 2, last = count - height;
    first = first > last ? last : first;
    return first > 0 ? first : 0;
}

void view_menu(const struct view *view, struct cells *cells, struct area area)
{
    struct menu_line lines[MENU_LINES];
    const struct menu *menu = &view->ui->menu;
    int count = (int)menu_lines(view->ui, view->model, lines);
    char title[128];
    menu_title(view->ui, title, sizeof title);

    struct area box = {.columns = width_of(lines, (size_t)count, title) + 4, .rows = (count ? count : 1) + 3};
    if (menu->kind == MENU_PALETTE) /* the same size while one types */
        box = (struct area){.columns = 76, .rows = 17};
    box.columns = box.columns < area.columns ? box.columns : area.columns;
    box.rows = box.rows < area.rows ? box.rows : area.rows;
    box.column = area.column + (area.columns - box.columns) / 2;
    box.row = area.row + (area.rows - box.rows) / 2;
    cells_wipe(cells, box, STYLE_DIALOG);
    struct area inner = {box.column + 2, box.row + 2, box.columns - 4, box.rows - 3};
    if (inner.rows < 1 || inner.columns < 1)
        return;
    struct area top = {inner.column, box.row, inner.columns, 1};
    if (menu->kind == MENU_PALETTE)
        draw_line_with_cursor(view->ui, cells, top, title);
    else
        cells_put(cells, top.column, top.row, top.columns, STYLE_DIALOG, title);
    cells_rule(cells, box.column, box.row + 1, box.columns, STYLE_DIALOG);
    int at = menu->at < count ? menu->at : count - 1, first = first_line(count, inner.rows, at);
    if (count == 0)
        cells_put(cells, inner.column, inner.row, inner.columns, STYLE_DIALOG, "not found");
    for (int i = 0; i < inner.rows && first + i < count; i++)
        draw_row(cells, inner, inner.row + i, &lines[first + i], first + i, first + i == at);
}

/* ---- help ---- */

#define KEY_WIDTH 9

static void draw_help_line(struct cells *cells, struct area area, const struct help_line *line)
{
    int left = area.column + 1, end = area.column + area.columns;
    if (line->key) {
        cells_put(cells, left, area.row, KEY_WIDTH, line->key->changes ? STYLE_WARNING : STYLE_KEY,
                  line->key->name);
        left += KEY_WIDTH + 1;
    }
    if (left < end)
        cells_put(cells, left, area.row, end - left, line->is_heading ? STYLE_HEADING : STYLE_NORMAL,
                  line->text);
    for (int column = left; !line->key && cells->unicode && column < end; column++) {
        struct cell *cell = cells_at(cells, column, area.row); /* the legend has the signs of the timeline */
        const struct cell *next = cells_at(cells, column + 1, area.row);
        if (cell && next && next->rune == L' ')
            cell->rune = cell->rune == L'#' ? L'\u2588' : cell->rune == L'-' ? L'\u2500' : cell->rune;
    }
}

void view_help(const struct view *view, struct cells *cells, struct area area)
{
    const struct ui *ui = view->ui;
    struct help_line lines[KEYS_HELP_LINES];
    int sides = area.columns >= UI_WIDE_COLUMNS ? 2 : 1, height = area.rows - 3;
    int count = keys_help(ui, lines), room = height * sides;
    int first = ui->help_first > count - room ? count - room : ui->help_first;
    struct area last = {area.column, area.row + area.rows - 1, area.columns, 1};
    cells_wipe(cells, area, STYLE_NORMAL);
    cells_put(cells, area.column, area.row, area.columns, STYLE_TITLE, " hivetop: keys");
    cells_paint(cells, area.column, area.row, area.columns, STYLE_TITLE);
    if (height < 1)
        return;
    view_alert(view, cells, (struct area){area.column, area.row + 1, area.columns, 1});
    first = first > 0 ? first : 0;
    for (int i = 0; i < room && first + i < count; i++) {
        int width = area.columns / sides;
        draw_help_line(cells,
                       (struct area){area.column + i / height * width, area.row + 2 + i % height, width, 1},
                       &lines[first + i]);
    }
    if (ui->is_help_typed)
        view_input(ui, "find a key: ", ui->help_find, cells, last);
    else
        cells_put(cells, last.column, last.row, last.columns, STYLE_DIM,
                  count > room ? "j k PgDn PgUp scroll, / finds, any other key goes back"
                               : "/ finds, any other key goes back");
}
