/* The main screen with the details of the selected node. */
#include <sys/param.h>

#include "screens/screens.h"
#include "ui/input.h"

struct details {
    /* The node whose details are shown, and the index of their first visible line. */
    char address[HIVE_ADDRESS_BYTES];
    int first;
    /* The number of visible rows and the highest value of `first`, from the layout. If `first_max` is 0, the
     * page keys move the selection instead. */
    int rows, first_max;
};

unsigned details_toggle(const struct press *press)
{
    struct ui *ui = press->ui;
    if (ui->selection.panel == UI_PANEL_EVENTS)
        return events_explain(press);
    ui->selection.covered_drone[0] = '\0'; /* the details are of the queen that is selected in a picture */
    if (ui_is_picture(ui) && !ui_layer(ui, &details_screen))
        ui_close(ui, ui_screen(ui));
    ui_toggle(ui, &details_screen);
    return REACTION_NONE;
}

static void append_queen(struct hive_buffer *text, const struct hive_health *health)
{
    hive_buffer_format(text, "id: %s\nrole: %s\nterm: %llu\nleader: %s\nvoted for: %s\n", health->id,
                       hive_health_role(health), (unsigned long long)health->term,
                       health->leader[0] ? health->leader : "-",
                       health->voted_for[0] ? health->voted_for : "-");
    if (!health->pid) { /* a member of another system, which reports less */
        hive_buffer_format(text, "log: commit %llu, applied %llu\n", (unsigned long long)health->log_commit,
                           (unsigned long long)health->log_applied);
        return;
    }
    hive_buffer_format(text, "log: first %llu, last %llu, commit %llu, applied %llu\n",
                       (unsigned long long)health->log_first, (unsigned long long)health->log_last,
                       (unsigned long long)health->log_commit, (unsigned long long)health->log_applied);
}

static void append_drone(struct hive_buffer *text, const struct hive_health *health)
{
    hive_buffer_format(text, "queen: %s\ntasks: %d of %d, ended %lld, failed %lld\n",
                       health->queen[0] ? health->queen : "-", health->running, health->capacity,
                       (long long)health->done, (long long)health->failed);
    for (size_t i = 0; i < health->running_task_count; i++)
        hive_buffer_format(text, "running: %s\n", health->running_tasks[i]);
}

static void append_details(struct hive_buffer *text, const struct node *node)
{
    char reason[128];
    node_reason(node, reason, sizeof reason);
    hive_buffer_format(text, "name: %s\naddress: %s\nstate: %s%s%s\n", node->name, node->address,
                       condition_names[node->condition], reason[0] ? ", " : "", reason);
    if (node->process.pid > 0)
        hive_buffer_format(text, "pid: %ld\n", (long)node->process.pid);
    if (!node->has_health)
        return;
    if (node->role == HIVE_ROLE_QUEEN)
        append_queen(text, &node->health);
    else
        append_drone(text, &node->health);
}

/* Requests that the selected node's details be copied to the clipboard. */
static unsigned copy(const struct press *press)
{
    const struct node *node = ui_selected(press->ui, press->model);
    struct hive_buffer text = {0};
    if (!node)
        return REACTION_NONE;
    append_details(&text, node);
    snprintf(press->ui->request.text, UI_INPUT_BYTES, "%s", text.data);
    hive_buffer_finish(&text);
    press_reply(press, EVENT_INFO, "copied the details of %s, if this terminal allows it", node->name);
    return REACTION_COPY;
}

static unsigned turn_page(const struct press *press)
{
    struct details *details = press->state;
    if (details->first_max == 0)
        return REACTION_NOT_MINE;
    details->first += keys_distance(press->code, details->rows - 1); /* one row stays */
    return REACTION_NONE;
}

static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    struct details *details = press->state;
    if (tag != TAG_DETAILS)
        return overview_mouse(press, tag);
    details->first += keys_distance(press->code, 1) * INPUT_WHEEL_ROWS;
    return REACTION_NONE;
}

/* Lays out the panels, and decides how far the page keys can scroll the details. The page keys go to the
 * focused list instead if that is the list of events, or a list of nodes that is cut off on a wide screen. */
static void layout(struct ui *ui, void *state, struct view *view)
{
    struct details *details = state;
    view_layout_panels(ui, NULL, view);
    struct area area = view->panels.details;
    bool is_wide = view->all.columns >= UI_WIDE_COLUMNS;
    bool is_for_list =
        ui->selection.panel == UI_PANEL_EVENTS ||
        (is_wide && view->rows[ui->selection.panel].count > ui->lists.room[ui->selection.panel]);
    if (strcmp(details->address, ui->selection.node) != 0)
        details->first = 0;
    memcpy(details->address, ui->selection.node, sizeof details->address);
    details->rows = area.rows - 1;
    details->first_max = 0;
    if (area.rows > 1 && !is_for_list)
        details->first_max = MAX(view_details_lines(view, area.columns) - details->rows, 0);
    details->first = MAX(MIN(details->first, details->first_max), 0);
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct details *details = state;
    view_panels(view, NULL, cells);
    view_details(view, cells, view->panels.details, details->first, details->first_max > 0);
}

static const struct key keys[] = {
    {{KEYS_PAGE_DOWN, KEYS_CONTROL_D, KEYS_PAGE_UP, KEYS_CONTROL_U}, .act = turn_page},
    {{'y'}, .act = copy},
    {.act = NULL},
};

const struct screen details_screen = {
    .shows = SHOWS_OVERVIEW | SHOWS_QUEENS | SHOWS_DRONES | SHOWS_DETAILS,
    .state_bytes = sizeof(struct details),
    .keys = keys,
    .base = &overview_screen,
    .footer = overview_footer,
    .mouse = mouse,
    .layout = layout,
    .draw = draw,
};
