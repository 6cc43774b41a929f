/* Finds what the main screen has to show, lets views/panels.c place it, and draws each part. */
#include "views/layout.h"

#include <stdbool.h>
#include <sys/param.h>

#include "hive/memory.h"
#include "model/model.h"
#include "terminal/cells.h"
#include "ui/messages.h"
#include "ui/task_poller.h"
#include "ui/ui.h"
#include "views/databases.h"
#include "views/election.h"
#include "views/raft_log.h"
#include "views/view.h"

#define COMMITS_SECONDS 60
/* The commits in that time that count as a load. Elections, registrations and the user's keys make fewer. */
#define COMMITS_MIN        60
#define SCRIPT_COMMITS_MIN 10

#define SHORT_ELECTION_ROWS 6 /* the headings and four steps */

static void make_rows(struct view *view)
{
    for (int panel = UI_PANEL_QUEENS; panel <= UI_PANEL_DRONES; panel++) {
        struct rows *rows = &view->rows[panel];
        rows->nodes = hive_calloc(view->model->node_count + 1, sizeof *rows->nodes);
        rows->count = (int)ui_rows(view->ui, view->model, (enum ui_panel)panel, rows->nodes);
    }
}

static void scroll_lists(const struct view *view, struct ui *ui, struct rows *panels)
{
    for (int panel = UI_PANEL_QUEENS; panel <= UI_PANEL_DRONES; panel++) {
        struct rows *rows = &panels[panel];
        int at = 0;
        while (at < rows->count && rows->nodes[at] != view->selected)
            at++;
        bool has_selected = at < rows->count; /* otherwise, the first rows are the most interesting */
        rows->shown = rows->count > ui->lists.room[panel] ? MAX(ui->lists.room[panel] - 1, 0) : rows->count;
        if (ui->lists.scrolls[panel].first == 0) /* it stays at the top, where failed nodes appear */
            ui->lists.scrolls[panel].selected = 0;
        ui_scroll(&ui->lists.scrolls[panel], has_selected ? (uintptr_t)view->selected : 0,
                  has_selected ? at : 0, rows->count, rows->shown);
        rows->first = ui->lists.scrolls[panel].first;
    }
    ui_scroll_events(ui, view->model);
}

/* Counts the drones that can share a line: none for scripts, or while the user looks at their list. */
static int count_idle_drones(const struct view *view)
{
    const struct model *model = view->model;
    const struct lists *lists = &view->ui->lists;
    int count = 0;
    if (lists->find[0] || lists->is_filtered || lists->sort != SORT_NAME || ui_is_for_scripts(view->ui) ||
        (view->selected && view->selected->role == HIVE_ROLE_DRONE))
        return 0;
    for (size_t i = model->queen_count; i < model->node_count; i++)
        count += view_is_idle_drone(view, model->nodes[i]);
    return count;
}

static bool has_used_drones(const struct model *model)
{
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        if (view_is_used_drone(model->nodes[i]))
            return true;
    }
    return false;
}

static void drop_idle_drones(struct view *view)
{
    struct rows *rows = &view->rows[UI_PANEL_DRONES];
    int kept = 0;
    for (int i = 0; i < rows->count; i++)
        if (!view_is_idle_drone(view, rows->nodes[i]))
            rows->nodes[kept++] = rows->nodes[i];
    rows->count = kept;
}

static bool has_commits(const struct model *model, const struct ui *ui)
{
    double rates[COMMITS_SECONDS], commits = 0;
    timeline_rates(&model->timeline, model->unix_ms, 1000, rates, COMMITS_SECONDS);
    for (int i = 0; i < COMMITS_SECONDS; i++)
        commits += MAX(rates[i], 0);
    return model->load.rate > 0 || commits >= (ui_is_for_scripts(ui) ? SCRIPT_COMMITS_MIN : COMMITS_MIN);
}

/* Returns true if the queens report the terms of their logs. While they start, their logs are still empty,
 * but the panel gets its place, so that the picture below it need not move. */
static bool has_terms(const struct model *model)
{
    bool has_entries = false, is_any_alive = false;
    for (size_t i = 0; i < model->queen_count; i++) {
        const struct node *queen = model->nodes[i];
        if (queen->report.log_terms[0])
            return true;
        has_entries |= queen->health.log_last > 0;
        is_any_alive |= queen->condition <= CONDITION_UP;
    }
    return is_any_alive && !has_entries && model_supports(model, SYSTEM_LOG_VIEW);
}

static bool may_have_tasks(const struct view *view)
{
    const struct tasks *newest = view->ui->newest;
    bool is_known_empty =
        newest->is_complete ||
        (view->summary.leader && !memcmp(&view->summary.leader->health.tasks, &(struct hive_task_counts){0},
                                         sizeof(struct hive_task_counts)));
    return !view->ui->moment.shown_ms && (newest->shown_count || !is_known_empty);
}

/* Returns true if a service has started or a program has moved since the last step of the election or write.
 * On a small screen, a recent election then gets shorter. An old election or a write may give way. */
static bool has_newer_move(const struct view *view)
{
    const struct election *election = view->election.election;
    const struct write_diagram *write = view->election.write;
    const struct decisions *decisions = &view->model->decisions;
    int64_t last_us = election->count ? election->steps[election->count - 1].time_us : 0;
    if (write->count)
        last_us = write->steps[write->count - 1].time_us;
    for (size_t i = decisions->count; i-- > 0 && decisions->items[i].time_us > last_us;) {
        if (decision_is_milestone(&decisions->items[i]) && decisions->items[i].kind != DECISION_FAILED)
            return true;
    }
    return false;
}

static bool has_move(const struct decisions *decisions)
{
    for (size_t i = 0; i < decisions->count; i++)
        if (decisions->items[i].kind == DECISION_REASSIGNED)
            return true;
    return false;
}

static void place_panels(const struct view *view, struct ui *ui, int columns, int rows, int notice_rows,
                         struct panels *panels)
{
    const struct model *model = view->model;
    const struct node *selected = ui_selected(ui, model);
    const struct hive_system *sys = model_system(model);
    struct panels_content content = {
        .queens = (int)model->queen_count,
        .drones = (int)(model->node_count - model->queen_count),
        .drones_first = selected && selected->role == HIVE_ROLE_DRONE,
        .lacks_drones = !hive_system_has(sys, SYSTEM_TASKS) ||
                        (model->node_count == model->queen_count && !ui_is_for_scripts(ui)),
        .has_commits = has_commits(model, ui),
        .has_cluster = !ui_is_for_scripts(ui),
        .has_log = has_terms(model) && !ui_is_for_scripts(ui),
        .idle_drones = count_idle_drones(view),
        .has_used_drones = has_used_drones(model),
        .has_move = has_move(&model->decisions),
        .has_load = model->load.rate > 0,
        .notice_rows = notice_rows,
        .has_footer = !ui->is_print_out,
        .has_details = ui_shows(ui, SHOWS_DETAILS) && !ui->is_print_out,
        .has_all_events = ui_shows(ui, SHOWS_ALL_EVENTS),
        .has_messages = ui->tail && ui->tail->is_wanted && ui->tail->file_count > 0,
        .has_tasks = hive_system_has(sys, SYSTEM_TASKS) && ui->newest && ui->newest->is_shown &&
                     may_have_tasks(view) && !ui->is_print_out && !ui->moment.replay[0],
    };
    if (hive_system_has(sys, SYSTEM_QUOTA)) { /* the databases have that panel */
        content.drones = content.queens;
        content.lacks_drones = false;
    }
    view_measure_election(view, &content);
    if (has_newer_move(view)) {
        content.is_election_new &= !view->election.write->count;
        content.has_newer_move = !content.is_election_new;
        if (content.is_election_new)
            content.election_rows_min = MIN(content.election_rows_min, SHORT_ELECTION_ROWS);
    }
    panels_make(columns, rows, &content, panels);
    ui->lists.room[UI_PANEL_QUEENS] = panels->queens.rows - 1;
    ui->lists.room[UI_PANEL_DRONES] = panels->drones.rows - 1 - panels->has_drones_in_line;
    ui->lists.room[UI_PANEL_EVENTS] = panels->events.rows - 1;
    if (ui->selection.repeated_move && ui->selection.panel != UI_PANEL_EVENTS)
        ui_move(ui, model, ui->selection.repeated_move);
    ui->selection.repeated_move = 0;
}

void view_layout_panels(struct ui *ui, void *state, struct view *view)
{
    (void)state;
    place_panels(view, ui, view->all.columns, view->all.rows, view->panels.notice.rows, &view->panels);
    view->selected = ui_selected(ui, view->model); /* a move to the end depends on the panels */
    make_rows(view);
    if (view->panels.has_drones_in_line)
        drop_idle_drones(view);
    scroll_lists(view, ui, view->rows);
    if (!ui_shows(ui, SHOWS_RING))
        view_unfold_election(ui, view);
}

void view_panels(const struct view *view, const void *state, struct cells *cells)
{
    const struct panels *panels = &view->panels;
    (void)state;
    view_queens(view, cells, panels->queens);
    if (model_supports(view->model, SYSTEM_QUOTA))
        view_databases(view, cells, panels->drones);
    else
        view_drones(view, cells, panels->drones);
    view_commits(view, cells, panels->commits);
    view_log_ends(view, cells, panels->log);
    view_election(view, cells, panels->election);
    view_cluster(view, cells, panels->cluster);
    view_events(view, cells, panels->events);
    view_newest_tasks(view, cells, panels->tasks);
    view_messages_tail(view, cells, panels->messages);
}
