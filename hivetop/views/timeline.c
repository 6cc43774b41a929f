/* What each queen was in each second, and the commits in the same columns. */
#include "hive/clock.h"
#include "hive/memory.h"
#include "model/format.h"
#include "views/view.h"

#define CELL_MS     1000
#define UNICODE_BAR L'\u2502'
#define TERMS       32 /* more than fit on a screen */

static const struct {
    wchar_t ascii, unicode;
    enum style style;
} glyphs[] = {
    [TIMELINE_UNKNOWN] = {L' ', L' ', STYLE_NORMAL},
    [TIMELINE_FOLLOWER] = {L'-', L'\u2500', STYLE_FOLLOWER},
    [TIMELINE_LEADER] = {L'#', L'\u2588', STYLE_BAR},
    [TIMELINE_SILENT] = {L'?', L'?', STYLE_WARNING},
    [TIMELINE_PAUSED] = {L'z', L'z', STYLE_PAUSED},
    [TIMELINE_DOWN] = {L'x', L'x', STYLE_BAD},
    [TIMELINE_PRE_VOTE] = {L'p', L'p', STYLE_WARNING},
    [TIMELINE_CANDIDATE] = {L'C', L'C', STYLE_WARNING_BLOCK},
};

/* The heading, in which text is only written where it is still empty. */
struct line {
    struct cells *cells;
    int row;
};

static bool is_free(const struct line *line, int column, int width)
{
    for (int i = 0; i < width; i++) {
        const struct cell *cell = cells_at(line->cells, column + i, line->row);
        if (!cell || cell->writes)
            return false;
    }
    return true;
}

static void put_where_free(const struct line *line, int column, enum style style, const char *text)
{
    int width = cells_width(text);
    if (is_free(line, column, width))
        cells_put(line->cells, column, line->row, width, style, text);
}

/* The column for that time; negative if it is too long ago. */
static int column_of(int64_t time_ms, int64_t first_ms)
{
    return time_ms < first_ms ? -1 : (int)((time_ms - first_ms) / CELL_MS);
}

/* Writes the terms ("t13|t14") above the cells in which they begin, the newest first. If there is no room
 * at its beginning, the number of a term is written at its end, left of the `now` columns. */
static void draw_terms(const struct view *view, const struct line *line, int left, int columns, int now)
{
    struct term_start terms[TERMS];
    int64_t until_ms = view->model->unix_ms;
    size_t count = timeline_terms(&view->model->timeline, until_ms, terms, TERMS);
    int64_t first_ms = timeline_cell_start(until_ms, CELL_MS) - (int64_t)(columns - 1) * CELL_MS;
    int end = columns - now - 1;
    for (size_t i = count; i-- > 0;) {
        char text[32];
        uint64_t term = terms[i].term;
        int at = column_of(terms[i].from_ms, first_ms);
        if (i + 1 == count && at < 0 && term < view->summary.term)
            term = view->summary.term; /* its beginning is not in the timeline any more */
        snprintf(text, sizeof text, "t%llu", (unsigned long long)term);
        int width = cells_width(text);
        if (at >= 0 && term > 0 && is_free(line, left + at, 1))
            cells_draw(line->cells, left + at, line->row, STYLE_WARNING,
                       line->cells->unicode ? UNICODE_BAR : L'|');
        if (at >= 0 && term > 0 && is_free(line, left + at + 1, width + 1))
            put_where_free(line, left + at + 1, STYLE_HEADING, text);
        else if (term > 0 && end - width > at)
            put_where_free(line, left + end - width, STYLE_HEADING, text);
        if (at < 0)
            return;
        end = at;
    }
}

void view_timeline_heading(const struct view *view, struct cells *cells, struct area area)
{
    struct line line = {cells, area.row};
    char title[32], end[FORMAT_BYTES] = "now";
    if (view->ui->moment.shown_ms) {
        hive_clock_format_local(view->model->unix_ms, end);
        end[8] = '\0';
    }
    int width = cells_width(end);
    snprintf(title, sizeof title, "last %d s", area.columns);
    if (view->ui->moment.shown_ms) /* otherwise, a term that has just begun is more interesting */
        put_where_free(&line, area.column + area.columns - width, STYLE_HEADING, end);
    draw_terms(view, &line, area.column, area.columns, width);
    if (is_free(&line, area.column + area.columns - width - 1, 1))
        put_where_free(&line, area.column + area.columns - width, STYLE_HEADING, end);
    if (is_free(&line, area.column, cells_width(title) + 1))
        put_where_free(&line, area.column, STYLE_HEADING, title);
}

void view_timeline(const struct view *view, struct cells *cells, struct area area, const struct node *node)
{
    enum timeline_state *states = hive_calloc((size_t)area.columns + 1, sizeof *states);
    timeline_cells(&view->model->timeline, node->address, view->model->unix_ms, CELL_MS, states,
                   area.columns);
    for (int i = 0; i < area.columns; i++) {
        enum timeline_state state = states[i];
        if (state != TIMELINE_UNKNOWN)
            cells_draw(cells, area.column + i, area.row, glyphs[state].style,
                       cells->unicode ? glyphs[state].unicode : glyphs[state].ascii);
        cells_tag(cells, area.column + i, area.row, 1, TAG(TAG_TIME, area.columns - 1 - i));
    }
    free(states);
}

/* ---- view commits ---- */

/* Commits per second, in the same columns: during an election, there are none. */

#define EIGHTHS     8 /* of a character, filled from below */
#define UNICODE_1_8 L'\u2581'

/* The next round number. */
static double round_up(double rate)
{
    static const double steps[] = {1, 2, 5, 10};
    double unit = 1;
    while (unit * 10 < rate)
        unit *= 10;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        if (unit * steps[i] >= rate)
            return unit * steps[i];
    }
    return rate;
}

static wchar_t block(const struct cells *cells, int eighths)
{
    if (cells->unicode)
        return (wchar_t)(UNICODE_1_8 + (eighths < EIGHTHS ? eighths : EIGHTHS) - 1);
    return eighths >= EIGHTHS ? L'#' : eighths >= EIGHTHS / 2 ? L':' : L'.';
}

static void draw_graph(struct cells *cells, struct area area, const double *rates, double top)
{
    for (int i = 0; i < area.columns; i++) {
        int high = rates[i] > 0 ? (int)(rates[i] / top * area.rows * EIGHTHS + 0.5) : 0;
        high = rates[i] > 0 && high == 0 ? 1 : high; /* few are not none */
        for (int row = area.rows - 1; row >= 0 && high > 0; row--, high -= EIGHTHS)
            cells_draw(cells, area.column + i, area.row + row, STYLE_BAR, block(cells, high));
    }
}

void view_commits(const struct view *view, struct cells *cells, struct area area)
{
    if (area.rows < 1 || area.columns < 1)
        return;
    double *rates = hive_calloc((size_t)area.columns, sizeof *rates), top = 1;
    timeline_rates(&view->model->timeline, view->model->unix_ms, CELL_MS, rates, area.columns);
    for (int i = 0; i < area.columns; i++)
        top = rates[i] > top ? rates[i] : top;
    top = round_up(top);
    char title[64];
    snprintf(title, sizeof title, "COMMITS a second, up to %.0f", top);
    view_heading(cells, area, &(struct heading){.title = title});
    draw_graph(cells, (struct area){area.column, area.row + 1, area.columns, area.rows - 1}, rates, top);
    free(rates);
}
