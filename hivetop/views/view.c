/* Tables, headings, and what queens and drones have in common. Every state has a sign and a word of its own,
 * so that no colour is needed to recognize it. */
#include "views/view.h"

#include <sys/param.h>

#include "hive/memory.h"
#include "model/format.h"
#include "model/model.h"
#include "terminal/cells.h"
#include "ui/keys.h"
#include "ui/ui.h"

/* The sign of a node's state. */
static char sign_of(const struct view *view, const struct node *node)
{
    static const char signs[] = {
        [CONDITION_NEW] = ' ',    [CONDITION_STARTING] = '.', [CONDITION_UP] = ' ',
        [CONDITION_SILENT] = '?', [CONDITION_PAUSED] = 'z',   [CONDITION_DOWN] = 'x'};
    if (node->condition != CONDITION_UP)
        return signs[node->condition];
    if (node->role == HIVE_ROLE_QUEEN && node->health.raft_state == HIVE_RAFT_CANDIDATE)
        return hive_health_is_pre_voting(&node->health) ? 'p' : 'C';
    if (diagnosis_is_unwell(view->model, &view->summary, node))
        return '!';
    return node->role == HIVE_ROLE_QUEEN && node->health.raft_state == HIVE_RAFT_LEADER ? '*' : ' ';
}

const enum style view_event_styles[] = {STYLE_NORMAL, STYLE_NORMAL, STYLE_WARNING, STYLE_BAD};

bool view_is_stale(const struct node *node)
{
    return node->failures > 0 || node->condition != CONDITION_UP;
}

enum style view_style(const struct node *node)
{
    switch (node->condition) {
    case CONDITION_NEW:
    case CONDITION_STARTING:
        return STYLE_DIM;
    case CONDITION_SILENT:
        return STYLE_WARNING;
    case CONDITION_PAUSED:
        return STYLE_PAUSED;
    case CONDITION_DOWN:
        return STYLE_BAD;
    case CONDITION_UP:
        break;
    }
    if (node->role == HIVE_ROLE_DRONE)
        return node->health.ready ? STYLE_NORMAL : STYLE_DIM;
    return node->health.raft_state == HIVE_RAFT_LEADER      ? STYLE_LEADER
           : node->health.raft_state == HIVE_RAFT_CANDIDATE ? STYLE_WARNING
                                                            : STYLE_NORMAL;
}

const char *view_progress(const struct hive_peer_health *peer)
{
    return strcmp(peer->state, "replicate") == 0 ? "in sync"
           : strcmp(peer->state, "probe") == 0   ? "searching" /* for the last entry that both have */
                                                 : peer->state;
}

void view_fill_name(const struct view *view, const struct node *node, struct field *field)
{
    char name[HIVE_ADDRESS_BYTES];
    node_short_name(view->model, node, field->width, name);
    snprintf(field->text, sizeof field->text, "%.*s", (int)sizeof field->text - 1, name);
    field->style =
        ui_matches_node(view->ui, view->model, &view->summary, node) ? STYLE_FOUND : view_style(node);
}

void view_fill_mark(const struct view *view, const struct node *node, struct field *field)
{
    char sign = sign_of(view, node);
    snprintf(field->text, sizeof field->text, "%c", sign);
    field->style = sign == ' ' ? STYLE_NORMAL : sign == '!' ? STYLE_WARNING : view_style(node);
}

/* What does not work has its age beside it: "DOWN 12s". */
void view_fill_role(const struct view *view, const struct node *node, struct field *field)
{
    char age[FORMAT_BYTES] = "";
    bool is_mute = node->condition > CONDITION_UP;
    if (is_mute && node->since_ms)
        format_age(view->model->unix_ms > node->since_ms ? view->model->unix_ms - node->since_ms : 0, age);
    snprintf(field->text, sizeof field->text, "%s%s%s", summary_state(&view->summary, node),
             age[0] ? " " : "", age);
    field->style = node->condition == CONDITION_DOWN ? STYLE_BAD_BLOCK : view_style(node);
}

void view_fill_number(const struct node *node, uint64_t number, struct field *field)
{
    char text[FORMAT_BYTES] = "-";
    if (node->has_health)
        format_count(number, view_is_stale(node) ? "~" : "", field->width, text);
    snprintf(field->text, sizeof field->text, "%s", text);
    field->style = view_is_stale(node) ? STYLE_DIM : STYLE_NORMAL;
}

/* The usual one: a number that changes with each poll would draw the eye to nothing. */
void view_fill_round_trip(const struct view *view, const struct node *node, struct field *field)
{
    char text[FORMAT_BYTES] = "-";
    bool is_measured = node->usual_trip_us || model_supports(view->model, SYSTEM_EXACT_ROLES);
    if (node->condition == CONDITION_UP && node->failures == 0 && is_measured)
        format_round_trip(node->usual_trip_us, text);
    snprintf(field->text, sizeof field->text, "%s", text);
}

void view_fill_note(const struct view *view, const struct node *node, struct field *field)
{
    bool is_well;
    if (ui_is_for_scripts(view->ui))
        is_well = !diagnosis_of_node(view->model, &view->summary, node, field->text, sizeof field->text);
    else
        is_well =
            !diagnosis_note(view->model, &view->summary, node, field->width, field->text, sizeof field->text);
    /* The second line names the node at the other end of a faulty link, and that node has the note. */
    if (!is_well && !diagnosis_is_unwell(view->model, &view->summary, node) && !ui_is_for_scripts(view->ui))
        field->text[0] = '\0';
    field->style = is_well ? STYLE_DIM : node->condition == CONDITION_UP ? STYLE_WARNING : view_style(node);
}

int view_name_width(const struct rows *rows, int least, int most)
{
    int longest = least;
    for (int i = 0; i < rows->count && longest < most; i++) {
        int width = cells_width(rows->nodes[i]->name);
        longest = width > longest ? width : longest;
    }
    return longest < most ? longest : most;
}

const struct node *view_row(const struct view *view, enum ui_panel panel, int row)
{
    const struct rows *rows = &view->rows[panel];
    return row < rows->shown ? rows->nodes[rows->first + row] : NULL;
}

bool view_is_focused(const struct view *view, enum ui_panel panel)
{
    return !view->ui->is_print_out && view->ui->selection.panel == panel;
}

/* The node's index in the model, for clicks. */
static int place_in_model(const struct model *model, const struct node *node)
{
    for (size_t i = 0; i < model->node_count; i++) {
        if (model->nodes[i] == node)
            return (int)i;
    }
    return 0;
}

/* "12 more: 9 followers, 3 DOWN": the nodes that are not shown. */
static void draw_rest(const struct view *view, struct cells *cells, struct area area, const struct rows *rows)
{
    struct {
        const struct node *node;
        int count;
    } kinds[9] = {0}; /* the last one ends the list */
    for (int i = 0; i < rows->count; i++) {
        size_t kind = 0;
        while (kind < 7 && kinds[kind].node &&
               strcmp(summary_state(&view->summary, kinds[kind].node),
                      summary_state(&view->summary, rows->nodes[i])) != 0)
            kind++;
        if (i >= rows->first && i < rows->first + rows->shown)
            continue;
        kinds[kind].node = rows->nodes[i];
        kinds[kind].count++;
    }
    char text[256];
    char above[32] = "";
    if (rows->first > 0)
        snprintf(above, sizeof above, " (%d above)", rows->first);
    int used = snprintf(text, sizeof text, "%d more%s: ", rows->count - rows->shown, above);
    for (size_t i = 0; kinds[i].node && used < (int)sizeof text; i++) {
        const struct node *node = kinds[i].node;
        bool is_noun = node->condition == CONDITION_UP && node->role == HIVE_ROLE_QUEEN;
        used += snprintf(text + used, sizeof text - (size_t)used, "%s%d %s%s", i ? ", " : "", kinds[i].count,
                         summary_state(&view->summary, node)[0] ? summary_state(&view->summary, node) : "new",
                         is_noun && kinds[i].count > 1 ? "s" : "");
    }
    cells_put(cells, area.column + 3, area.row, area.columns - 3, STYLE_DIM, text);
}

/* Below the rows that the filter has left, so that nobody looks for the others in vain. */
static void draw_hidden(const struct view *view, struct cells *cells, struct area area, enum ui_panel panel)
{
    size_t queens = view->model->queen_count, shown = (size_t)view->rows[panel].count;
    size_t hidden = (panel == UI_PANEL_QUEENS ? queens : view->model->node_count - queens) - shown;
    char text[64] = "all are well; f shows them";
    if (shown)
        snprintf(text, sizeof text, "%zu more %s well; f shows %s", hidden, hidden == 1 ? "is" : "are",
                 hidden == 1 ? "it" : "them");
    if (hidden && (int)shown < area.rows - 1)
        cells_put(cells, area.column + 3, area.row + 1 + (int)shown, area.columns - 3, STYLE_DIM, text);
}

static void table_row(struct cells *cells, const struct column *columns, const struct place *places,
                      int column, int row, const struct view *view, const struct node *node)
{
    for (int i = 0; columns[i].title; i++) {
        if (columns[i].sort == SORT_NAME && ui_is_marked(view->ui, node)) /* in the blank before the name */
            cells_draw(cells, column + places[i].start - 1, row, STYLE_WARNING, L'+');
        if (!places[i].width || !columns[i].fill)
            continue;
        struct field field = {.width = places[i].width, .sort = columns[i].sort, .style = STYLE_NORMAL};
        columns[i].fill(view, node, &field);
        if (field.is_bar)
            cells_bar(cells, column + places[i].start, row, places[i].width, field.style, field.share);
        else
            table_put(cells, &columns[i], &places[i], column, row, field.style, field.text);
    }
}

void view_table(const struct view *view, struct cells *cells, struct area area, enum ui_panel panel,
                const char *title, const struct column *columns, const struct place *places)
{
    bool is_focused = view_is_focused(view, panel);
    enum style style = is_focused ? STYLE_FOCUS : STYLE_HEADING;
    int height = area.rows - 1, row = area.row + 1;
    table_titles(cells, columns, places, area.column + 1, area.row, view->ui);
    cells_put(cells, area.column + 2, area.row, area.columns - 2, style, title);
    if (!view->ui->is_print_out)
        cells_tag(cells, area.column + 2, area.row, cells_width(title), TAG(TAG_TITLE, SORT_NAME));

    const struct node *node;
    for (int i = 0; (node = view_row(view, panel, i)); i++, row++) {
        table_row(cells, columns, places, area.column + 1, row, view, node);
        cells_tag(cells, area.column, row, area.columns, TAG(TAG_NODE, place_in_model(view->model, node)));
        if (node == view->selected && !view->ui->is_print_out) {
            cells_put(cells, area.column, row, 1, STYLE_NORMAL, ">");
            cells_mark(cells, area.column, row, area.columns);
        }
    }
    if (view->ui->lists.is_filtered)
        draw_hidden(view, cells, area, panel);
    if (view->rows[panel].count > height && height > 0)
        draw_rest(view, cells, (struct area){area.column, area.row + height, area.columns, 1},
                  &view->rows[panel]);
}

/* ---- headings and text ---- */

/* The panel with the focus has a double line, so that no colour is needed to recognize it. */

#define UNICODE_RULE        L'\u2500'
#define UNICODE_DOUBLE_RULE L'\u2550'

/* There is a blank at both sides of a text. */
void view_rule(struct cells *cells, struct area area, bool is_focused)
{
    wchar_t rule =
        is_focused ? (cells->unicode ? UNICODE_DOUBLE_RULE : L'=') : (cells->unicode ? UNICODE_RULE : L'-');
    bool is_after_text = false;
    for (int i = 0; i < area.columns; i++) {
        const struct cell *cell = cells_at(cells, area.column + i, area.row);
        const struct cell *next =
            i + 1 < area.columns ? cells_at(cells, area.column + i + 1, area.row) : NULL;
        bool is_text = cell && cell->writes;
        if (cell && !is_text && !is_after_text && !(next && next->writes))
            cells_draw(cells, area.column + i, area.row, STYLE_RULE, rule);
        is_after_text = is_text;
    }
}

void view_heading(struct cells *cells, struct area area, const struct heading *heading)
{
    enum style style = heading->is_focused ? STYLE_FOCUS : STYLE_HEADING;
    int used = 2 + cells_put(cells, area.column + 2, area.row, area.columns - 2, style, heading->title);
    int tail = heading->tail ? cells_width(heading->tail) : 0;
    if (tail > 0 && used + 4 + tail < area.columns)
        cells_put(cells, area.column + area.columns - tail - 2, area.row, tail, heading->tail_style,
                  heading->tail);
    view_rule(cells, area, heading->is_focused);
}

struct area view_below(struct area area, int rows)
{
    return (struct area){area.column, area.row + rows, area.columns, area.rows > rows ? area.rows - rows : 0};
}

struct area view_box(const struct view *view, struct cells *cells, int columns, int rows)
{
    struct area box = {.columns = MIN(columns, view->all.columns), .rows = MIN(rows, view->all.rows)};
    box.column = (view->all.columns - box.columns) / 2;
    box.row = (view->all.rows - box.rows) / 2;
    cells_wipe(cells, box, STYLE_DIALOG);
    return box;
}

void view_page(const struct view *view, struct cells *cells, const char *title, bool has_alert,
               const char *last)
{
    struct area all = view->all;
    cells_wipe(cells, all, STYLE_NORMAL);
    cells_put(cells, 0, 0, all.columns, STYLE_TITLE, title);
    cells_paint(cells, 0, 0, all.columns, STYLE_TITLE);
    view_alert(view, cells, (struct area){0, 1, all.columns, has_alert});
    if (all.rows > 1)
        cells_put(cells, 0, all.rows - 1, all.columns, STYLE_DIM, last);
}

int view_paragraph(struct cells *cells, struct area area, int row, const char *label, int label_columns,
                   enum style style, const char *text)
{
    int left = label_columns ? label_columns + 2 : 1, width = area.columns - left;
    do {
        char line[1024];
        snprintf(line, sizeof line, "%.*s", (int)strcspn(text, "\n"), text);
        size_t bytes = cells_fitting(line, width > 0 ? width : 1);
        line[bytes] = '\0';
        if (row >= 0 && row < area.rows) {
            cells_put(cells, area.column + 1, area.row + row, label_columns, STYLE_DIM, label);
            cells_put(cells, area.column + left, area.row + row, width, style, line);
        }
        text += bytes;
        text += *text == ' ' || *text == '\n';
        label = "";
        row++;
    } while (*text);
    return row;
}

/* ---- tables ---- */

#define UNICODE_UP   L'\u25b2'
#define UNICODE_DOWN L'\u25bc'

void table_fit(const struct column *columns, int width, struct place places[TABLE_COLUMNS])
{
    int count = 0, needed = -1;
    for (; columns[count].title; count++) {
        places[count].width = columns[count].min;
        needed += columns[count].min ? columns[count].min + 1 : 0;
    }
    while (needed > width) {
        int last = -1;
        for (int i = 0; i < count; i++) {
            if (places[i].width && columns[i].rank && (last < 0 || columns[i].rank > columns[last].rank))
                last = i;
        }
        if (last < 0)
            break;
        needed -= places[last].width + 1;
        places[last].width = 0;
    }
    int start = 0;
    for (int i = 0; i < count; i++) {
        if (!places[i].width)
            continue;
        int more = columns[i].max - columns[i].min;
        if (more > width - needed)
            more = width > needed ? width - needed : 0;
        places[i].width += more;
        needed += more;
        if (start + places[i].width > width)
            places[i].width = start < width ? width - start : 0;
        places[i].start = start;
        start += places[i].width + 1;
    }
}

void table_put(struct cells *cells, const struct column *column, const struct place *place, int left, int row,
               enum style style, const char *text)
{
    if (column->is_right)
        cells_put_right(cells, left + place->start, row, place->width, style, text);
    else
        cells_put(cells, left + place->start, row, place->width, style, text);
}

static wchar_t arrow(const struct cells *cells, const struct ui *ui)
{
    bool is_descending = ui->lists.is_sort_reversed != (ui->lists.sort >= SORT_LAG);
    if (cells->unicode)
        return is_descending ? UNICODE_DOWN : UNICODE_UP;
    return is_descending ? L'v' : L'^';
}

void table_titles(struct cells *cells, const struct column *columns, const struct place *places, int column,
                  int row, const struct ui *ui)
{
    for (int i = 0; columns[i].title; i++) {
        int width = places[i].width, title = cells_width(columns[i].title);
        int left = column + places[i].start;
        /* The title of the panel covers most of the states, which have no title of their own. */
        if (width && columns[i].sort == SORT_STATE && ui->lists.sort == SORT_STATE && !ui->is_print_out)
            cells_draw(cells, left + width - 1, row, STYLE_HEADING, arrow(cells, ui));
        if (!width || !title)
            continue;
        table_put(cells, &columns[i], &places[i], column, row, STYLE_HEADING, columns[i].title);
        if (columns[i].sort == SORT_COUNT || ui->is_print_out)
            continue;
        cells_tag(cells, left, row, width, TAG(TAG_TITLE, columns[i].sort));
        if (columns[i].sort == ui->lists.sort && (ui->lists.sort != SORT_NAME || ui->lists.is_sort_reversed))
            cells_draw(cells, left + (columns[i].is_right || title > width ? width : title), row,
                       STYLE_HEADING, arrow(cells, ui));
    }
}
