/* The most important panels come first: the header, how the cluster is, the queens, the last line; then the
 * drones and the events. If there is not enough room, the last of them are left out. */
#include "views/layout.h"

#include <stdbool.h>

#include "hive/memory.h"
#include "model/diagnosis.h"
#include "model/model.h"
#include "terminal/cells.h"
#include "ui/messages.h"
#include "ui/store.h"
#include "ui/tasks.h"
#include "ui/ui.h"
#include "views/databases.h"
#include "views/notice.h"
#include "views/view.h"

#define PANEL_ROWS         2  /* a heading and one line; a panel with less is left out */
#define FULL_ROWS          24 /* from this height on, each panel keeps some rows */
#define AIRY_ROWS          36 /* from this height on, there is an empty line between panels */
#define EVENTS_ROWS        5
#define DETAILS_ROWS       12
#define DRONE_DETAILS_ROWS 8
#define COMMITS_ROWS       5
#define COMMITS_COLUMNS    60

/* A panel of a column, in order of importance. */
struct share {
    struct area *area;
    int wanted;
    /* Rows that the panels before it leave to it. */
    int kept;
};

static int smaller(int a, int b)
{
    return a < b ? a : b;
}

static int larger(int a, int b)
{
    return a > b ? a : b;
}

/* Divides `room` rows among the panels. */
static void divide(const struct share *shares, int count, int room)
{
    int kept = 0;
    for (int i = 0; i < count; i++)
        kept += shares[i].kept;
    for (int i = 0; i < count; i++) {
        kept -= shares[i].kept;
        int rows = smaller(shares[i].wanted, room - kept);
        if (rows < PANEL_ROWS && rows < shares[i].wanted)
            rows = 0;
        shares[i].area->rows = larger(rows, 0);
        room -= shares[i].area->rows;
    }
}

/* Places the panels that have rows below each other, with a gap between them. */
static void stack(struct area *const areas[], int count, struct area column, int gap)
{
    for (int i = 0; i < count; i++) {
        areas[i]->column = column.column;
        areas[i]->columns = column.columns;
        areas[i]->row = column.row;
        if (areas[i]->rows > 0)
            column.row += areas[i]->rows + gap;
    }
}

/* The details of a narrow screen replace the events and, if necessary, the other nodes. */
static void make_details(struct area body, const struct panels_content *content, struct panels *panels)
{
    bool is_drone = content->drones_first;
    int list = 1 + (is_drone ? content->drones : content->queens);
    int others = !content->lacks_drones + (is_drone ? content->queens : content->drones);
    int needed = is_drone ? DRONE_DETAILS_ROWS : DETAILS_ROWS;
    struct share shares[] = {
        {is_drone ? &panels->drones : &panels->queens, list, 0},
        {is_drone ? &panels->queens : &panels->drones, body.rows >= list + others + needed ? others : 0, 0},
        {&panels->details, body.rows, smaller(needed, body.rows / 2)}};
    divide(shares, 3, body.rows);
    struct area *const areas[] = {&panels->queens, &panels->drones, &panels->details};
    stack(areas, 3, body, 0);
}

static void make_body(struct area body, const struct panels_content *content, bool is_wide, bool is_full,
                      struct panels *panels)
{
    int gap = body.rows + content->notice_rows >= AIRY_ROWS - 3, part = is_full ? body.rows / 4 : 0;
    int queens = 1 + content->queens, drones = !content->lacks_drones + content->drones;
    bool has_commits = is_wide && is_full;
    if (has_commits)
        drones = larger(drones, COMMITS_ROWS);
    struct area below = {0}; /* the events, the tasks below them, and the details at the right */
    int below_kept = is_wide ? body.rows * (content->has_tasks ? 2 : 1) / (content->has_tasks ? 5 : 4) : 0;
    struct share shares[] = {
        {&panels->queens, queens, smaller(queens, larger(part, content->drones_first ? 0 : PANEL_ROWS))},
        {&panels->drones, drones, smaller(drones, part)},
        {&below, body.rows, is_full ? larger(EVENTS_ROWS, below_kept) : 0}};
    if (content->drones_first) {
        struct share first = shares[0];
        shares[0] = shares[1];
        shares[1] = first;
    }
    divide(shares, 3, body.rows - 3 * gap);
    body.row += gap;
    stack((struct area *const[]){&panels->queens, &panels->drones, &below}, 3, body, gap);
    panels->events = below;
    if (has_commits) { /* at the right of the drones, below the timeline */
        panels->commits = panels->drones;
        panels->commits.columns = COMMITS_COLUMNS;
        panels->commits.column = body.column + body.columns - COMMITS_COLUMNS;
        panels->drones.columns = body.columns - COMMITS_COLUMNS - 2;
        if (content->lacks_drones) {
            panels->commits =
                (struct area){body.column, panels->drones.row, body.columns, panels->drones.rows};
            panels->drones.rows = 0;
        }
    }
    if (is_wide && content->has_details)
        panels->events.columns = body.columns / 2;
    if (is_wide && content->has_tasks) {
        panels->tasks = panels->events;
        panels->events.rows = (below.rows - gap) / 2;
        panels->tasks.row += panels->events.rows + gap;
        panels->tasks.rows -= panels->events.rows + gap;
    }
    if (!is_wide || !content->has_details)
        return;
    struct area right = {body.column + panels->events.columns + 2, below.row,
                         body.columns - panels->events.columns - 2, below.rows};
    struct share rights[] = {{&panels->details, right.rows, DETAILS_ROWS},
                             {&panels->messages, content->has_messages ? right.rows : 0,
                              content->has_messages ? right.rows / 2 : 0}};
    divide(rights, 2, right.rows);
    stack((struct area *const[]){&panels->details, &panels->messages}, 2, right, 0);
}

void panels_make(int columns, int rows, const struct panels_content *content, struct panels *panels)
{
    *panels = (struct panels){0};
    if (columns < UI_PANELS_COLUMNS_MIN || rows < UI_PANELS_ROWS_MIN) {
        panels->is_line = true;
        panels->header = (struct area){0, 0, columns, smaller(rows, 1)};
        return;
    }
    panels->header = (struct area){0, 0, columns, 1};
    panels->alert = (struct area){0, 1, columns, 1};
    panels->footer = (struct area){0, rows - content->has_footer, columns, content->has_footer};
    struct area body = {0, 2, columns, rows - 2 - content->has_footer};
    if (content->has_load && body.rows - content->notice_rows > 2 * PANEL_ROWS) {
        body.rows--;
        panels->load = (struct area){0, body.row + body.rows, columns, 1};
    }
    body.rows -= content->notice_rows;
    panels->notice = (struct area){0, body.row + body.rows, columns, content->notice_rows};
    bool is_full = rows >= FULL_ROWS - !content->has_footer, is_wide = columns >= UI_WIDE_COLUMNS;
    if (content->has_all_events)
        panels->events = body;
    else if (content->has_details && !is_wide)
        make_details(body, content, panels);
    else
        make_body(body, content, is_wide, is_full, panels);
}

/* ---- render ---- */

static void make_rows(struct view *view)
{
    for (int panel = UI_PANEL_QUEENS; panel <= UI_PANEL_DRONES; panel++) {
        struct rows *rows = &view->rows[panel];
        rows->nodes = hive_calloc(view->model->node_count + 1, sizeof *rows->nodes);
        rows->count = (int)ui_rows(view->ui, view->model, (enum ui_panel)panel, rows->nodes);
    }
}

static void scroll_lists(const struct view *view, struct ui *ui, struct rows *panels, struct area screen)
{
    for (int panel = UI_PANEL_QUEENS; panel <= UI_PANEL_DRONES; panel++) {
        struct rows *rows = &panels[panel];
        int at = 0;
        while (at < rows->count && rows->nodes[at] != view->selected)
            at++;
        bool has_selected = at < rows->count; /* otherwise, the first rows are the most interesting */
        rows->shown = rows->count > ui->room[panel] ? larger(ui->room[panel] - 1, 0) : rows->count;
        if (ui->scrolls[panel].first == 0) /* it stays at the top, where failed nodes appear */
            ui->scrolls[panel].selected = 0;
        ui_scroll(&ui->scrolls[panel], has_selected ? (uintptr_t)view->selected : 0, has_selected ? at : 0,
                  rows->count, rows->shown);
        rows->first = ui->scrolls[panel].first;
    }
    const struct event *events[EVENT_CAPACITY];
    size_t count = ui_events(ui, view->model, events);
    ui_scroll(&ui->scrolls[UI_PANEL_EVENTS], ui->event_serial, (int)ui_selected_event(ui, events, count),
              (int)count, ui->room[UI_PANEL_EVENTS]);
    if (ui->store)
        store_resize(ui->store, screen.columns, messages_area(screen.columns, screen.rows).rows);
    if (ui->tasks && ui->screen == UI_SCREEN_TASKS)
        tasks_scroll(ui->tasks, tasks_area(screen.columns, screen.rows).rows);
}

/* The page keys scroll details that are cut off. But if these are only beside a list that is cut off too, or
 * beside the events that have the focus, the keys are for that list. */
static void scroll_details(const struct view *view, struct ui *ui, struct area area)
{
    bool are_shown = area.rows > 1 && !ui->picture && ui->screen == UI_SCREEN_MAIN;
    bool is_for_list =
        ui->panel == UI_PANEL_EVENTS || (ui->is_wide && view->rows[ui->panel].count > ui->room[ui->panel]);
    if (strcmp(ui->details_of, ui->selected) != 0)
        ui->details_first = 0;
    memcpy(ui->details_of, ui->selected, sizeof ui->details_of);
    ui->details_rows = area.rows - 1;
    ui->details_first_max =
        are_shown && !is_for_list ? larger(view_details_lines(view, area.columns) - ui->details_rows, 0) : 0;
    ui->details_first = larger(smaller(ui->details_first, ui->details_first_max), 0);
}

static void place_panels(const struct model *model, struct ui *ui, int columns, int rows, int notice_rows,
                         struct panels *panels)
{
    const struct node *selected = ui_selected(ui, model, NULL);
    if (selected) /* stays selected when other nodes come first */
        memcpy(ui->selected, selected->address, sizeof ui->selected);
    ui_unmark_removed(ui, model);
    ui->sys = model_system(model);
    ui->is_wide = columns >= UI_WIDE_COLUMNS;
    struct panels_content content = {
        .queens = (int)model->queen_count,
        .drones = (int)(model->node_count - model->queen_count),
        .drones_first = selected && selected->role == HIVE_ROLE_DRONE,
        .lacks_drones = !hive_system_has(ui->sys, SYSTEM_TASKS),
        .has_load = model->load.rate > 0,
        .notice_rows = notice_rows,
        .has_footer = !ui->is_print_out,
        .has_details = ui_shows_details(ui) && !ui->is_print_out,
        .has_all_events = ui->has_all_events,
        .has_messages = ui->tail && ui->tail->is_wanted && ui->tail->file_count > 0,
        .has_tasks = hive_system_has(ui->sys, SYSTEM_TASKS) && ui->newest && ui->newest->is_shown &&
                     !ui->is_print_out && !ui->replay[0],
    };
    if (hive_system_has(ui->sys, SYSTEM_QUOTA)) { /* the databases have that panel */
        content.drones = content.queens;
        content.lacks_drones = false;
    }
    panels_make(columns, rows, &content, panels);
    ui->help_rows = larger(rows - 3, 1);
    ui->room[UI_PANEL_QUEENS] = panels->queens.rows - 1;
    ui->room[UI_PANEL_DRONES] = panels->drones.rows - 1;
    ui->room[UI_PANEL_EVENTS] = panels->events.rows - 1;
    if (ui->repeated_move && ui->panel != UI_PANEL_EVENTS)
        ui_move(ui, model, ui->repeated_move);
    ui->repeated_move = 0;
}

static void draw_panels(const struct view *view, struct cells *cells, const struct panels *panels)
{
    if (panels->is_line)
        view_line(view, cells, panels->header);
    else
        view_header(view, cells, panels->header);
    view_alert(view, cells, panels->alert);
    view_load(view, cells, panels->load);
    if (view->ui->picture && !panels->is_line) {
        int row = panels->alert.row + panels->alert.rows;
        struct area body = {0, row, cells->columns, panels->notice.row - row};
        if (view->ui->picture == UI_PICTURE_LOG)
            view_raft_log(view, cells, body);
        else
            view_ring(view, cells, body);
        view_footer(view, cells, panels->footer);
        return;
    }
    view_queens(view, cells, panels->queens);
    if (hive_system_has(view->ui->sys, SYSTEM_QUOTA))
        view_databases(view, cells, panels->drones);
    else
        view_drones(view, cells, panels->drones);
    view_commits(view, cells, panels->commits);
    view_events(view, cells, panels->events);
    view_newest_tasks(view, cells, panels->tasks);
    view_details(view, cells, panels->details);
    view_messages_tail(view, cells, panels->messages);
    view_footer(view, cells, panels->footer);
}

void render(const struct model *model, struct ui *ui, int columns, int rows, bool unicode,
            struct cells *cells)
{
    struct view view = {.model = model, .ui = ui};
    struct panels panels;
    struct notice notice;
    summary_of(model, &view.summary);
    diagnosis_make(model, &view.summary, &view.diagnosis);
    view.selected = ui_selected(ui, model, NULL);
    view.is_broken = checks_is_broken(&model->checks);
    view.is_past = (ui->shown_ms || ui->is_frozen) && !ui->replay[0];
    notice_make(&view, columns, rows, &notice);
    place_panels(model, ui, columns, rows, notice.rows, &panels);
    view.selected = ui_selected(ui, model, NULL); /* a move to the end depends on the panels */
    make_rows(&view);
    struct area all = {0, 0, columns, rows}, page = {0, 0, columns, rows - notice.rows};
    if (ui->screen != UI_SCREEN_MAIN)
        panels.notice = (struct area){0, page.rows - 1, columns, notice.rows};
    scroll_lists(&view, ui, view.rows, page);
    scroll_details(&view, ui, panels.details);

    cells_init(cells, columns, rows, unicode);
    if (ui->screen == UI_SCREEN_MESSAGES && ui->messages)
        view_messages(&view, cells, page);
    else if (ui->screen == UI_SCREEN_TASKS && ui->tasks)
        view_tasks(&view, cells, page);
    else if (ui->screen == UI_SCREEN_STORE)
        view_store(&view, cells, page);
    else
        draw_panels(&view, cells, &panels);
    notice_draw(&notice, cells, panels.notice);
    if (model->highlight[0] && !ui->shown_ms)
        cells_highlight(cells, model->highlight, STYLE_FOUND);
    if (ui->mode == UI_HELP)
        view_help(&view, cells, all);
    else if (ui->mode == UI_EVIDENCE)
        view_evidence(&view, cells, all);
    else if (ui->mode == UI_WHY)
        view_why(&view, cells, all);
    else if (ui->mode == UI_DIALOG)
        view_dialog(&view, cells, all);
    else if (ui->mode == UI_MENU)
        view_menu(&view, cells, all);
    free(view.rows[UI_PANEL_QUEENS].nodes);
    free(view.rows[UI_PANEL_DRONES].nodes);
}
