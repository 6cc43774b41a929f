/* Finding a node or an event. Each typed character searches again from the original selection. */
#include <stdlib.h>

#include "screens/screens.h"
#include "ui/tasks.h"

struct search {
    /* To which Escape returns. */
    struct selection start;
    /* No node and no event has the text; but one of the newest tasks does. */
    bool is_nothing_found, is_in_tasks;
};

/* The list that is searched: the events, or the nodes in the order of the screen. */
struct searched {
    /* Owned; NULL: the events. */
    const struct node **rows;
    const struct event *events[EVENT_CAPACITY];
    size_t count, at;
};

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
    const struct node *selected = ui_selected(ui, model, NULL);
    while (searched->at < searched->count && searched->rows[searched->at] != selected)
        searched->at++;
}

/* Goes to the nearest match that is at least `first` steps away, past the end if necessary. */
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

/* The name of a node finds the node. If the panel does not have another text, the events have it, or the
 * nodes. */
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

static bool has_newest_task(const struct ui *ui)
{
    for (size_t i = 0; ui->newest && i < ui->newest->shown_count; i++) {
        if (tasks_has_text(ui->newest, ui->newest->shown[i], ui->lists.find))
            return true;
    }
    return false;
}

static unsigned type(const struct press *press)
{
    struct ui *ui = press->ui;
    struct search *search = press->state;
    if (press->code == KEYS_F(3)) { /* as in htop */
        jump(ui, press->model, 1, 1);
    } else if (press->code == KEYS_ESCAPE) {
        ui->lists.find[0] = '\0';
        ui->selection = search->start;
    } else if (press->code == KEYS_EDITED) {
        memcpy(ui->lists.find, press->text, sizeof ui->lists.find);
        ui->selection = search->start;
        search->is_nothing_found = ui->lists.find[0] && !find_first(ui, press->model);
        search->is_in_tasks = search->is_nothing_found && has_newest_task(ui);
        if (ui->selection.panel == UI_PANEL_EVENTS &&
            ui->lists.room[UI_PANEL_EVENTS] < 0) /* the details cover the match */
            ui_close(ui, &details_screen);
    } else if (press->code == KEYS_ENTER && search->is_nothing_found) {
        press_reply(press, EVENT_WARNING, "\"%s\" was not found%s", ui->lists.find,
                    search->is_in_tasks ? " here, but in the tasks: press t and /" : "");
    }
    return press->code == KEYS_ENTER ? REACTION_BACK : REACTION_NONE;
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct search *search = state;
    const char *sign = search->is_in_tasks ? "only in the tasks: Enter, t and /" : "not found";
    struct area area = view->panels.prompt;
    int width = cells_width(sign) + 1;
    cells_wipe(cells, area, STYLE_NORMAL);
    if (search->is_nothing_found && area.columns > 2 * width) {
        area.columns -= width;
        cells_put(cells, area.column + area.columns, area.row, width, STYLE_WARNING, sign);
    }
    view_input(view, cells, area, "find: ");
}

static const struct screen prompt = {SCREEN_PROMPT, .state_bytes = sizeof(struct search),
                                     .text_bytes = UI_FIND_BYTES, .key = type, .draw = draw};

unsigned search_find(const struct press *press)
{
    struct ui *ui = press->ui;
    if (press->argument == 0) {
        struct search *search = ui_open(ui, &prompt)->state;
        search->start = ui->selection;
        ui->lists.find[0] = '\0';
    } else if (!ui->lists.find[0]) {
        press_reply(press, EVENT_INFO, "press / and type a text to find");
    } else if (!jump(ui, press->model, press->argument, 1)) {
        press_reply(press, EVENT_WARNING, "\"%s\" was not found", ui->lists.find);
    }
    return REACTION_NONE;
}
