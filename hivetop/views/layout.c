/* Finds what the screen has to show, lets views/panels.c place it, and draws each part. */
#include "views/layout.h"

#include <stdbool.h>
#include <sys/param.h>

#include "hive/memory.h"
#include "model/diagnosis.h"
#include "model/last_election.h"
#include "model/model.h"
#include "terminal/cells.h"
#include "ui/messages.h"
#include "ui/store.h"
#include "ui/tasks.h"
#include "ui/ui.h"
#include "views/databases.h"
#include "views/election.h"
#include "views/notice.h"
#include "views/view.h"

#define NEW_ELECTION_MS 30000
#define COMMITS_SECONDS 60
#define COMMITS_MIN     10 /* in that time; elections and registrations make a few */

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
        rows->shown = rows->count > ui->room[panel] ? MAX(ui->room[panel] - 1, 0) : rows->count;
        if (ui->scrolls[panel].first == 0) /* it stays at the top, where failed nodes appear */
            ui->scrolls[panel].selected = 0;
        ui_scroll(&ui->scrolls[panel], has_selected ? (uintptr_t)view->selected : 0, has_selected ? at : 0,
                  rows->count, rows->shown);
        rows->first = ui->scrolls[panel].first;
    }
    ui_scroll_events(ui, view->model);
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
        are_shown && !is_for_list ? MAX(view_details_lines(view, area.columns) - ui->details_rows, 0) : 0;
    ui->details_first = MAX(MIN(ui->details_first, ui->details_first_max), 0);
}

/* Scripts read that frame, so it has only tables and lists. */
static bool is_for_scripts(const struct ui *ui)
{
    return ui->is_print_out && !ui->is_export;
}

static bool has_commits(const struct model *model)
{
    double rates[COMMITS_SECONDS], commits = 0;
    timeline_rates(&model->timeline, model->unix_ms, 1000, rates, COMMITS_SECONDS);
    for (int i = 0; i < COMMITS_SECONDS; i++)
        commits += MAX(rates[i], 0);
    return model->load.rate > 0 || commits >= COMMITS_MIN;
}

static bool may_have_tasks(const struct view *view)
{
    const struct tasks *newest = view->ui->newest;
    bool is_known_empty =
        newest->is_complete ||
        (view->summary.leader && !memcmp(&view->summary.leader->health.tasks, &(struct hive_task_counts){0},
                                         sizeof(struct hive_task_counts)));
    return !view->ui->shown_ms && (newest->shown_count || !is_known_empty);
}

static void measure_election(const struct model *model, const struct election *election,
                             struct panels_content *content)
{
    if (!election->count)
        return;
    content->election_rows = ELECTION_HEAD_ROWS + election->count;
    content->election_rows_min = ELECTION_HEAD_ROWS + election_essential_steps(election);
    int64_t age_ms = model->unix_ms - election->steps[election->count - 1].time_us / 1000;
    content->is_election_new = election->term_before && age_ms < NEW_ELECTION_MS;
}

static void place_panels(const struct view *view, struct ui *ui, int columns, int rows, int notice_rows,
                         struct panels *panels)
{
    const struct model *model = view->model;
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
        .lacks_drones = !hive_system_has(ui->sys, SYSTEM_TASKS) ||
                        (model->node_count == model->queen_count && !is_for_scripts(ui)),
        .has_commits = has_commits(model),
        .has_cluster = !is_for_scripts(ui),
        .are_drones_idle = view_drones_fit_in_line(view, columns),
        .has_load = model->load.rate > 0,
        .notice_rows = notice_rows,
        .has_footer = !ui->is_print_out,
        .has_details = ui->has_details && !ui->is_print_out,
        .has_all_events = ui->has_all_events,
        .has_messages = ui->tail && ui->tail->is_wanted && ui->tail->file_count > 0,
        .has_tasks = hive_system_has(ui->sys, SYSTEM_TASKS) && ui->newest && ui->newest->is_shown &&
                     may_have_tasks(view) && !ui->is_print_out && !ui->replay[0],
    };
    if (hive_system_has(ui->sys, SYSTEM_QUOTA)) { /* the databases have that panel */
        content.drones = content.queens;
        content.lacks_drones = false;
    }
    measure_election(model, view->election->election, &content);
    panels_make(columns, rows, &content, panels);
    ui->has_cluster_panel = panels->cluster.rows > 0;
    ui->help_rows = MAX(rows - 3, 1);
    ui->room[UI_PANEL_QUEENS] = panels->queens.rows - 1;
    ui->room[UI_PANEL_DRONES] = panels->has_drones_in_line ? content.drones : panels->drones.rows - 1;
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
            view_election_screen(view, cells, body);
        view_footer(view, cells, panels->footer);
        return;
    }
    view_queens(view, cells, panels->queens);
    if (hive_system_has(view->ui->sys, SYSTEM_QUOTA))
        view_databases(view, cells, panels->drones);
    else if (panels->has_drones_in_line)
        view_drones_in_line(view, cells, panels->drones);
    else
        view_drones(view, cells, panels->drones);
    view_commits(view, cells, panels->commits);
    view_election(view, cells, panels->election);
    view_cluster(view, cells, panels->cluster);
    view_events(view, cells, panels->events);
    view_newest_tasks(view, cells, panels->tasks);
    view_details(view, cells, panels->details);
    view_messages_tail(view, cells, panels->messages);
    view_footer(view, cells, panels->footer);
}

void render(const struct model *model, struct ui *ui, int columns, int rows, bool unicode,
            struct cells *cells)
{
    struct last_election last = {0};
    struct election_view election = {.election = &last.election};
    struct view view = {.model = model, .ui = ui, .election = &election};
    struct panels panels;
    struct notice notice;
    summary_of(model, &view.summary);
    diagnosis_make(model, &view.summary, &view.diagnosis);
    view.selected = ui_selected(ui, model, NULL);
    view.is_broken = checks_is_broken(&model->checks);
    view.is_past = (ui->shown_ms || ui->is_frozen) && !ui->replay[0];
    notice_make(&view, columns, rows, &notice);
    if (!is_for_scripts(ui))
        last_election_init(&last, model);
    place_panels(&view, ui, columns, rows, notice.rows, &panels);
    election = election_view_make(&last.election, model, ui, panels.election.rows);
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
    last_election_finish(&last);
    free(view.rows[UI_PANEL_QUEENS].nodes);
    free(view.rows[UI_PANEL_DRONES].nodes);
}
