/* The screen that shows the queens' Raft logs, above a list of what their entries hold. It shows the ends of
 * the logs, the place where they diverge, a decision, or a repair, in which a queen dropped entries that
 * conflicted with the leader's. */
#include <inttypes.h>
#include <sys/param.h>

#include "screens/screens.h"
#include "ui/raft_log.h"
#include "views/raft_log.h"

#define TERM_COLUMNS     6
#define TEXT_COLUMNS     32
#define DECISION_CONTEXT 3 /* the entries that are listed before a decision */
#define KEPT_ROWS        3 /* the rows that dropped entries leave for the entries that replaced them */

struct shown {
    /* The repair that is shown, counted from 1 for the newest. 0 shows the logs as they are now. */
    int back;
    /* The time of the newest repair, and whether the logs diverge. If either changes, the screen goes
     * there. */
    int64_t newest_us;
    bool has_divergence;
    /* The index of the decision that the user has asked for, or 0. */
    uint64_t decision;
    /* The drawn logs and the first index in the list, from the layout. */
    struct log_strip strip;
    uint64_t first;
};

/* Returns the index of the entry that began the last move, if that is newer than `repair`, which may be
 * NULL. Returns 0 otherwise. */
static uint64_t find_move(const struct model *model, const struct hive_event *repair)
{
    const struct decision *move = decisions_last(&model->decisions, DECISION_REASSIGNED);
    return move && (!repair || move->time_us > repair->time_us) ? move->index : 0;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    struct shown *shown = state;
    const struct hive_event *newest = raft_log_drop(view->model, NULL, 1);
    uint64_t divergence = raft_log_divergence(ui, view->model), last = raft_log_last_index(view->model);
    view_layout_panels(ui, NULL, view);
    if (shown->newest_us != (newest ? newest->time_us : 0) || shown->has_divergence != (divergence != 0))
        shown->back = newest && !divergence && !shown->decision && !find_move(view->model, newest);
    ui->has_seen_move |= decisions_last(&view->model->decisions, DECISION_MOVED) != NULL;
    shown->newest_us = newest ? newest->time_us : 0;
    shown->has_divergence = divergence != 0;

    const struct rows *queens = &view->rows[UI_PANEL_QUEENS];
    const struct hive_event *drop = raft_log_drop(view->model, NULL, shown->back);
    shown->strip =
        (struct log_strip){queens->nodes, queens->count, drop ? drop->from : divergence, drop, true};
    int rows = view->panels.body.rows - queens->count - 4; /* two headings, the indexes and an empty row */
    uint64_t listed = (uint64_t)MIN(MAX(rows, 1), HIVE_LOG_ENTRIES);
    shown->first = last > listed ? last - listed + 1 : 1;
    if (!drop && shown->decision && shown->decision < shown->first + DECISION_CONTEXT)
        shown->strip.focus = MAX(shown->decision, DECISION_CONTEXT + 1) - DECISION_CONTEXT;
    if (shown->strip.focus)
        shown->first = shown->strip.focus;
    if (ui->raft_log)
        raft_log_want(ui->raft_log, shown->first);
}

/* ---- the list ---- */

struct list {
    const struct view *view;
    struct cells *cells;
    /* The rows that are still free. */
    struct area area;
    int index_columns;
};

static void add_row(struct list *list, uint64_t index, uint64_t term, enum style style, const char *state)
{
    struct area row = list->area;
    const struct decision *decision = decisions_find(&list->view->model->decisions, index);
    bool is_decision = decision && decision->term == term;
    const char *text = is_decision ? decision->text : raft_log_text(list->view->ui, index, term);
    char number[FORMAT_BYTES];
    if (row.rows < 1)
        return;
    list->area = view_below(row, 1);
    snprintf(number, sizeof number, "%" PRIu64, index);
    cells_put_right(list->cells, 0, row.row, list->index_columns, STYLE_NORMAL, number);
    int column = list->index_columns + 1;
    snprintf(number, sizeof number, " t%" PRIu64 " ", term);
    if (term)
        cells_put(list->cells, column, row.row, TERM_COLUMNS - 1, view_term_style(term), number);
    column += TERM_COLUMNS;
    enum style text_style = is_decision && decision_is_milestone(decision) ? STYLE_HEADING : STYLE_NORMAL;
    int width = is_decision ? MAX(TEXT_COLUMNS, cells_width(text) + 1) : TEXT_COLUMNS;
    cells_put(list->cells, column, row.row, MIN(width - 1, row.columns - column),
              text ? text_style : STYLE_DIM, text ? text : "not known");
    column += width;
    cells_put(list->cells, column, row.row, row.columns - column, style, state);
}

/* Adds a row for each entry that the event `drop` has removed. If room is short, the last row counts the
 * rest. */
static void add_dropped(struct list *list, const struct hive_event *drop)
{
    char state[HIVE_EVENT_NODES_BYTES + 64];
    for (uint64_t index = drop->from; index <= drop->to; index++) {
        bool is_cut = list->area.rows <= KEPT_ROWS + 1 && index < drop->to;
        snprintf(state, sizeof state, "dropped by %s, never committed", drop->node);
        if (is_cut)
            snprintf(state, sizeof state, "dropped, like %" PRIu64 " more", drop->to - index);
        add_row(list, index, raft_log_dropped_term(list->view->ui, list->view->model, drop, index),
                STYLE_WARNING, state);
        if (is_cut)
            return;
    }
}

/* Adds a row for each distinct entry that the queens have at `index`, with the names of the queens that have
 * it. Returns the number of these entries. */
static int add_entries(struct list *list, const struct log_strip *strip, uint64_t index)
{
    uint64_t terms[HIVE_QUEENS];
    int count = MIN(strip->count, HIVE_QUEENS), rows = 0;
    for (int i = 0; i < count; i++)
        terms[i] = raft_log_term_at(list->view->ui, strip->queens[i], index);
    for (int i = 0; i < count; i++) {
        uint64_t term = terms[i];
        char holders[256] = "", state[sizeof holders + 32];
        bool is_committed = false;
        for (int k = i; term && k < count; k++) {
            if (terms[k] != term)
                continue;
            terms[k] = 0;
            is_committed |= index <= strip->queens[k]->health.log_commit;
            format_append(holders, sizeof holders, " %s", strip->queens[k]->name);
        }
        snprintf(state, sizeof state, "%scommitted, on%s", is_committed ? "" : "not ", holders);
        if (term)
            add_row(list, index, term, is_committed ? STYLE_DIM : STYLE_WARNING, state);
        rows += term != 0;
    }
    return rows;
}

static void draw_list(const struct view *view, const struct shown *shown, struct cells *cells,
                      struct area area)
{
    const struct hive_event *drop = shown->strip.drop;
    const struct raft_log_repair *repair = drop ? raft_log_repair(view->ui->raft_log, drop) : NULL;
    uint64_t last = raft_log_last_index(view->model);
    char title[64];
    struct list list = {view, cells, view_below(area, 1), MAX(snprintf(NULL, 0, " %" PRIu64, last), 7)};
    if (area.rows < 2)
        return;
    snprintf(title, sizeof title, "%*s TERM  ENTRY", list.index_columns - 2, "INDEX");
    view_heading(cells, area, &(struct heading){.title = title});
    if (drop)
        add_dropped(&list, drop);
    for (uint64_t index = shown->first; index <= last && index < shown->first + HIVE_LOG_ENTRIES; index++) {
        const struct hive_log_entry *seen = repair ? raft_log_entry(&repair->replacing, index) : NULL;
        if (!add_entries(&list, &shown->strip, index) && seen)
            add_row(&list, index, seen->term, STYLE_DIM, "after the repair");
    }
}

/* ---- the screen ---- */

static void draw_heading(const struct view *view, const struct shown *shown, struct cells *cells)
{
    const struct hive_event *drop = shown->strip.drop;
    char title[HIVE_EVENT_NODES_BYTES + 64] = "RAFT LOG", tail[96] = "? not committed", age[FORMAT_BYTES];
    if (drop) {
        format_age(MAX(view->model->unix_ms - drop->time_us / 1000, 0), age);
        format_append(title, sizeof title, ", repair of %s %s ago", drop->node, age);
    } else if (shown->has_divergence) {
        format_append(title, sizeof title, ", where the logs diverge");
    }
    if (raft_log_drop(view->model, NULL, shown->back + 1))
        format_append(tail, sizeof tail, "  Left %s", drop ? "earlier" : "last repair");
    if (drop)
        format_append(tail, sizeof tail, "  Right %s", shown->back > 1 ? "later" : "newest");
    view_heading(cells, view->panels.body, &(struct heading){title, true, tail, STYLE_DIM});
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct shown *shown = state;
    struct area area = view_below(view->panels.body, 1);
    if (area.rows < 1)
        return;
    draw_heading(view, shown, cells);
    int rows = view_log_strip(view, &shown->strip, cells, area);
    for (int i = 0; i < shown->strip.count && i + 1 < rows; i++) {
        if (shown->strip.queens[i] == view->selected)
            cells_put(cells, 0, area.row + 1 + i, 1, STYLE_NORMAL, ">");
    }
    draw_list(view, shown, cells, view_below(area, rows + 1));
}

static unsigned take_key(const struct press *press)
{
    struct shown *shown = press->state;
    if (press->code != KEYS_LEFT && press->code != KEYS_RIGHT)
        return REACTION_NOT_MINE;
    shown->decision = 0;
    if (press->code == KEYS_RIGHT)
        shown->back = MAX(shown->back - 1, 0);
    else if (raft_log_drop(press->model, NULL, shown->back + 1))
        shown->back++;
    else
        press_reply(press, EVENT_INFO, "no %srepair of a log is known", shown->back ? "earlier " : "");
    return REACTION_NONE;
}

unsigned raft_log_toggle(const struct press *press)
{
    return picture_toggle(press, &raft_log_screen);
}

unsigned raft_log_open_at(const struct press *press, uint64_t decision)
{
    picture_toggle(press, &raft_log_screen);
    ((struct shown *)press->ui->top->state)->decision = decision;
    return REACTION_NONE;
}

const struct screen raft_log_screen = {
    .shows = SHOWS_OVERVIEW | SHOWS_QUEENS | SHOWS_RAFT_LOG,
    .state_bytes = sizeof(struct shown),
    .keys = picture_keys,
    .base = &overview_screen,
    .footer = picture_footer,
    .key = take_key,
    .mouse = overview_mouse,
    .layout = layout,
    .draw = draw,
    .close = picture_close,
};
