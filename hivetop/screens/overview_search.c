/* The search on the main screen, which finds a node or an event. */
#include <stdlib.h>

#include "screens/screens.h"
#include "ui/task_poller.h"

/* The list that is searched: the events, or the nodes in the order of the screen. */
struct searched {
    /* The nodes, in an array that this struct owns. NULL if the events are searched. */
    const struct node **rows;
    const struct event *events[EVENT_CAPACITY];
    size_t count, at;
};

/* Fills `searched` with the list that has the focus, and the index of its selected item. */
static void list_searched(const struct ui *ui, const struct model *model, struct searched *searched)
{
    searched->rows = NULL;
    if (ui->selection.panel == UI_PANEL_EVENTS) {
        searched->count = ui_events(ui, model, searched->events);
        searched->at = ui_selected_event(ui, searched->events, searched->count);
        return;
    }
    searched->at = 0;
    searched->count = ui_all_rows(ui, model, &searched->rows);
    if (ui_is_picture(ui))
        searched->count = model->queen_count;
    const struct node *selected = ui_selected(ui, model);
    while (searched->at < searched->count && searched->rows[searched->at] != selected)
        searched->at++;
}

/* Selects the nearest match in the focused list that is at least `first` rows from the selection, searching
 * down (`direction` 1) or up (-1) and wrapping around. Returns false if nothing matches. */
static bool jump(struct ui *ui, const struct model *model, int direction, size_t first)
{
    struct searched searched;
    struct summary summary;
    bool is_found = false;
    summary_of(model, &summary);
    list_searched(ui, model, &searched);
    for (size_t i = first; i < searched.count + first && !is_found; i++) {
        size_t steps = direction > 0 ? i : searched.count * 2 - i,
               at = (searched.at + steps) % searched.count;
        is_found = searched.rows ? ui_matches_node(ui, model, &summary, searched.rows[at])
                                 : ui_matches(ui, searched.events[at]->text);
        if (is_found && searched.rows)
            ui_select(ui, searched.rows[at]);
        else if (is_found)
            ui->selection.event_serial = searched.events[at]->serial;
    }
    free(searched.rows);
    return is_found;
}

/* Selects the first match of a new search text. The exact name of a node selects that node. Otherwise, the
 * focused list is searched, and then the other one of the nodes and the events. Returns false if nothing
 * matches. */
static bool find_first(struct ui *ui, const struct model *model)
{
    enum ui_panel panel = ui->selection.panel;
    if (!ui_shows(ui, SHOWS_DRONES))
        return jump(ui, model, 1, 0);
    const struct node *named = model_node_named(model, ui->lists.find);
    if (named)
        ui_select(ui, named);
    if (named || jump(ui, model, 1, 0))
        return true;
    ui->selection.panel = panel == UI_PANEL_EVENTS ? UI_PANEL_QUEENS : UI_PANEL_EVENTS;
    if (jump(ui, model, 1, 0))
        return true;
    ui->selection.panel = panel;
    return false;
}

/* Returns true if one of the newest tasks, which the main screen lists, contains the search text. */
static bool has_newest_task(const struct ui *ui)
{
    for (size_t i = 0; ui->newest && i < ui->newest->shown_count; i++) {
        if (tasks_has_text(ui->newest, ui->newest->shown[i], ui->lists.find))
            return true;
    }
    return false;
}

static const char *find(const struct press *press, int direction)
{
    struct ui *ui = press->ui;
    if (!ui->lists.find[0])
        return NULL;
    bool is_found = direction ? jump(ui, press->model, direction, 1) : find_first(ui, press->model);
    if (ui->selection.panel == UI_PANEL_EVENTS && ui->lists.room[UI_PANEL_EVENTS] < 0)
        ui_close(ui, &details_screen); /* the details cover the match */
    if (is_found)
        return NULL;
    return has_newest_task(ui) ? "found only in the tasks: t, then /" : "not found";
}

unsigned overview_find(const struct press *press)
{
    struct ui *ui = press->ui;
    return search_press(press,
                        &(struct search){ui->lists.find, &ui->selection, sizeof ui->selection, find, false});
}
