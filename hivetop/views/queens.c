/* The queens: role, log and timeline of each in one row. */
#include <assert.h>
#include <ctype.h>
#include <sys/param.h>

#include "model/format.h"
#include "views/usage.h"
#include "views/view.h"

#define WIDE_NOTE_COLUMNS 16 /* for "cut off from all" */
#define NAME_WIDTH        14 /* "127.0.0.1:8080"; longer names get what is left of the width */

/* Fills the field with the queen's term or one of its log indexes, if the system reports that figure. */
static void fill_figure(const struct view *view, const struct node *node, struct field *field)
{
    const uint64_t figures[] = {[SORT_TERM] = node->health.term,
                                [SORT_LAST] = node->health.log_last,
                                [SORT_COMMIT] = node->health.log_commit,
                                [SORT_APPLIED] = node->health.log_applied};
    assert((size_t)field->sort < sizeof figures / sizeof *figures);
    if (model_is_known(view->model, figures[field->sort]))
        view_fill_number(node, figures[field->sort], field);
}

/* Empty for a queen that keeps up, so that the others can be seen. */
static void fill_behind(const struct view *view, const struct node *node, struct field *field)
{
    int64_t entries = summary_behind(view->model, &view->summary, node);
    if (entries > 0)
        format_count((uint64_t)entries, "", field->width, field->text);
    else if (entries < 0 && view->summary.leader)
        snprintf(field->text, sizeof field->text, "?");
    field->style = STYLE_WARNING;
}

/* clang-format off */
/* The columns, from left to right. */
enum { MARK, NAME, ROLE, TERM, LAST, COMMIT, APPLIED, BEHIND, CPU, MEM, DATA, SYNC, RTT, NOTE, TIMELINE,
       FIELDS };

static const struct column columns[FIELDS + 1] = {
    [MARK]     = {"",        1, 1,   0, false, SORT_COUNT,   view_fill_mark},
    [NAME]     = {"",        2, 2,   0, false, SORT_NAME,    view_fill_name},
    [ROLE]     = {"",        10, 10, 0, false, SORT_STATE,   view_fill_role},
    [TERM]     = {"TERM",    5, 5,   2, true,  SORT_TERM,    fill_figure},
    [LAST]     = {"LAST",    6, 6,   5, true,  SORT_LAST,    fill_figure},
    [COMMIT]   = {"COMMIT",  6, 6,   4, true,  SORT_COMMIT,  fill_figure},
    [APPLIED]  = {"APPLIED", 7, 7,   8, true,  SORT_APPLIED, fill_figure},
    [BEHIND]   = {"BEHIND",  6, 6,   3, true,  SORT_LAG,     fill_behind},
    [CPU]      = {"CPU",     4, 4,   6, true,  SORT_CPU,     view_fill_usage},
    [MEM]      = {"MEM",     4, 4,   7, true,  SORT_MEMORY,  view_fill_usage},
    [DATA]     = {"STORE",   5, 5,  12, true,  SORT_DATA,    view_fill_usage},
    [SYNC]     = {"SYNC",    5, 5,  11, true,  SORT_SYNC,    view_fill_usage},
    [RTT]      = {"RTT",     5, 6,  10, true,  SORT_RTT,     view_fill_round_trip},
    [NOTE]     = {"NOTE",    14, 14, 9, false, SORT_COUNT,   view_fill_note},
    [TIMELINE] = {"",        0, 0,   0, false, SORT_COUNT,   NULL},
};
/* clang-format on */

_Static_assert(FIELDS <= TABLE_COLUMNS, "raise TABLE_COLUMNS");

/* The features of the system without which a column is left out. */
static const unsigned needs[FIELDS] = {
    [LAST] = SYSTEM_LAST_INDEX, [DATA] = SYSTEM_DURABILITY, [SYNC] = SYSTEM_DURABILITY};

void view_queens(const struct view *view, struct cells *cells, struct area area)
{
    if (area.rows < 1)
        return;
    struct column own[FIELDS + 1];
    struct place places[TABLE_COLUMNS];
    char title[64];
    memcpy(own, columns, sizeof columns);
    own[NAME].max = view_name_width(&view->rows[UI_PANEL_QUEENS], own[NAME].min, area.columns);
    own[NAME].min = own[NAME].max < NAME_WIDTH ? own[NAME].max : NAME_WIDTH;
    int digits = snprintf(NULL, 0, "~%llu", (unsigned long long)view->summary.commit);
    for (int i = LAST; i <= APPLIED; i++)
        own[i].min = own[i].max = digits > own[i].min ? digits : own[i].min;
    bool is_for_scripts = ui_is_for_scripts(view->ui);
    int least = area.columns >= UI_WIDE_COLUMNS ? WIDE_NOTE_COLUMNS : own[NOTE].min;
    own[NOTE].max = MAX(area.columns / (is_for_scripts ? 8 : 5), least);
    if (view->diagnosis.severity == SEVERITY_WELL && !is_for_scripts)
        own[NOTE].min = own[NOTE].max = 0;
    own[TIMELINE].min = area.columns / 3;
    own[TIMELINE].max = area.columns;
    for (int i = 0; i < FIELDS; i++)
        if (!model_supports(view->model, needs[i]))
            own[i].min = own[i].max = 0;
    view_choose_columns(view, UI_PANEL_QUEENS, own);
    table_fit(own, area.columns - 1, places);
    char count[FORMAT_BYTES];
    summary_count(&view->summary, count, sizeof count);
    snprintf(title, sizeof title, "%ss %s", model_system(view->model)->member, count);
    for (char *letter = title; *letter; letter++)
        *letter = (char)toupper((unsigned char)*letter);
    view_table(view, cells, area, UI_PANEL_QUEENS, title, own, places);

    const struct place *place = &places[TIMELINE];
    struct area timeline = {area.column + 1 + place->start, area.row, place->width, 1};
    view_timeline_heading(view, cells, timeline);
    view_rule(cells, area, view_is_focused(view, UI_PANEL_QUEENS));
    const struct node *node;
    for (int i = 0; (node = view_row(view, UI_PANEL_QUEENS, i)); i++) {
        timeline.row = area.row + 1 + i;
        view_timeline(view, cells, timeline, node);
    }
}
