/* The selection stays on its node or event when that moves to another row. */
#include "ui/selection.h"

#include "ui/ui.h"

const struct node *ui_selected(const struct ui *ui, const struct model *model)
{
    const struct node *node = model_node(model, ui->selection.node);
    if (node || model->node_count == 0)
        return node;

    const struct node **rows;
    size_t count = ui_all_rows(ui, model, &rows); /* 0 if the filter is on and all nodes are well */
    node = count ? rows[0] : model->nodes[0];
    free(rows);
    return node;
}

void ui_select(struct ui *ui, const struct node *node)
{
    struct selection *selection = &ui->selection;
    bool is_queen = node->role == HIVE_ROLE_QUEEN;
    selection->visited_cause[0] = selection->covered_drone[0] = '\0';
    while (!ui_shows(ui, is_queen ? SHOWS_QUEENS : SHOWS_DRONES))
        ui_close(ui, ui_screen(ui));
    selection->repeated_move = 0;
    selection->awaits_leader = false;
    selection->was_leader &= strcmp(selection->node, node->address) == 0;
    selection->panel = is_queen ? UI_PANEL_QUEENS : UI_PANEL_DRONES;
    snprintf(selection->node, sizeof selection->node, "%s", node->address);
    memcpy(selection->left[selection->panel], selection->node, sizeof selection->node);
}

void ui_return_to_leader(struct ui *ui)
{
    struct selection *selection = &ui->selection;
    selection->awaits_leader =
        selection->was_leader && selection->panel == UI_PANEL_QUEENS && !ui_shows(ui, SHOWS_DETAILS);
}

void ui_focus_nodes(struct ui *ui)
{
    bool is_drone =
        ui->selection.node[0] && strcmp(ui->selection.node, ui->selection.left[UI_PANEL_DRONES]) == 0;
    ui->selection.panel = is_drone ? UI_PANEL_DRONES : UI_PANEL_QUEENS;
}

static void move_selection(struct ui *ui, const struct model *model, int distance)
{
    const struct node *selected = ui_selected(ui, model), **rows;
    if (!selected)
        return;
    ui_select(ui, selected); /* the filter never hides the selected node */
    size_t count = ui_all_rows(ui, model, &rows);
    long at = 0, last = (long)(ui_is_picture(ui) ? model->queen_count : count) - 1;
    while (rows[at] != selected)
        at++;
    long target = at + distance;
    if (ui_shows(ui, SHOWS_RING) && abs(distance) == 1 && last >= 0) /* a ring has no end */
        target = (target + last + 1) % (last + 1);
    ui_select(ui, rows[target < 0 ? 0 : target > last ? last : target]);
    free(rows);
}

bool ui_is_marked(const struct ui *ui, const struct node *node)
{
    for (int i = 0; i < UI_MARKS; i++) {
        if (strcmp(ui->selection.marked[i], node->address) == 0)
            return true;
    }
    return false;
}

size_t ui_marked(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS])
{
    size_t count = 0;
    for (int i = 0; i < UI_MARKS; i++) {
        nodes[count] = ui->selection.marked[i][0] ? model_node(model, ui->selection.marked[i]) : NULL;
        count += nodes[count] != NULL;
    }
    return count;
}

size_t ui_targets(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS])
{
    size_t count = ui_marked(ui, model, nodes);
    if (count > 0)
        return count;
    nodes[0] = ui_selected(ui, model);
    return nodes[0] != NULL;
}

static void unmark(struct ui *ui, int at)
{
    for (; at < UI_MARKS - 1; at++)
        memcpy(ui->selection.marked[at], ui->selection.marked[at + 1], sizeof ui->selection.marked[at]);
    ui->selection.marked[UI_MARKS - 1][0] = '\0';
}

void ui_mark(struct ui *ui, const struct node *node)
{
    int at = 0;
    while (at < UI_MARKS && ui->selection.marked[at][0] &&
           strcmp(ui->selection.marked[at], node->address) != 0)
        at++;
    bool was_marked = at < UI_MARKS && ui->selection.marked[at][0];
    if (was_marked)
        unmark(ui, at);
    else if (at == UI_MARKS)
        unmark(ui, 0);
    if (!was_marked)
        snprintf(ui->selection.marked[at < UI_MARKS ? at : UI_MARKS - 1], sizeof ui->selection.marked[0],
                 "%s", node->address);
}

void ui_settle_selection(struct ui *ui, const struct model *model, const struct summary *summary)
{
    if (ui->selection.awaits_leader && summary->leader && ui_shows(ui, SHOWS_QUEENS))
        ui_select(ui, summary->leader);
    const struct node *selected = ui_selected(ui, model);
    if (selected)
        memcpy(ui->selection.node, selected->address, sizeof ui->selection.node);
    ui->selection.was_leader |= selected && selected == summary->leader && ui_is_now(ui);
    for (int at = UI_MARKS; at-- > 0 && !ui->moment.shown_ms;)
        if (ui->selection.marked[at][0] && !model_node(model, ui->selection.marked[at]))
            unmark(ui, at);
}

enum action_kind ui_link_action(const struct ui *ui, const struct model *model)
{
    const struct node *ends[UI_MARKS];
    if (ui_marked(ui, model, ends) == 2)
        return quorum_is_cut(ends[0], ends[1]) ? ACTION_HEAL : ACTION_CUT;
    for (size_t i = 0; i < model->node_count; i++) {
        if (diagnosis_has_faults(model, model->nodes[i]))
            return ACTION_HEAL;
    }
    return ACTION_NONE;
}

/* Returns true if the node is one to visit in the search for problems. A queen that only lacks a leader is
 * skipped if the diagnosis names a node as the cause. */
static bool is_problem(const struct model *model, const struct summary *summary,
                       const struct diagnosis *diagnosis, const struct node *node)
{
    return diagnosis_is_unwell(model, summary, node) &&
           !(diagnosis->node[0] && diagnosis_only_lacks_leader(model, summary, node));
}

const struct node *ui_problem_ahead(const struct ui *ui, const struct model *model,
                                    const struct summary *summary, const struct diagnosis *diagnosis)
{
    const struct node **rows, *selected = ui_selected(ui, model), *found = NULL;
    const struct node *cause = model_node(model, diagnosis->node);
    if (!selected)
        return NULL;
    bool is_visited = strcmp(ui->selection.visited_cause, diagnosis->node) == 0 &&
                      is_problem(model, summary, diagnosis, selected);
    if (cause && cause != selected && !is_visited)
        return cause;
    size_t count = ui_all_rows(ui, model, &rows), at = 0;
    while (at < count && rows[at] != selected)
        at++;
    for (size_t i = 1; i < count && !found; i++) {
        const struct node *node = rows[(at + i) % count];
        if (node == cause || is_problem(model, summary, diagnosis, node))
            found = node;
    }
    free(rows);
    return found;
}

size_t ui_selected_event(const struct ui *ui, const struct event *const *list, size_t count)
{
    for (size_t i = 0; ui->selection.event_serial && i < count; i++) {
        if (list[i]->serial == ui->selection.event_serial)
            return i;
    }
    return 0;
}

void ui_scroll_events(struct ui *ui, const struct model *model)
{
    const struct event *list[EVENT_CAPACITY];
    struct scroll *scroll = &ui->lists.scrolls[UI_PANEL_EVENTS];
    size_t count = ui_events(ui, model, list);
    bool has_cursor = ui->selection.panel == UI_PANEL_EVENTS;
    if (has_cursor && count > 0)
        ui->selection.event_serial = list[ui_selected_event(ui, list, count)]->serial;
    else if (ui->selection.had_event_cursor)
        ui->selection.event_serial = 0;
    ui->selection.had_event_cursor = has_cursor;
    if (scroll->first == 0) /* the list stays at the top, where new events appear */
        scroll->selected = 0;
    ui_scroll(scroll, ui->selection.event_serial, (int)ui_selected_event(ui, list, count), (int)count,
              ui->lists.room[UI_PANEL_EVENTS]);
}

static void move_events(struct ui *ui, const struct model *model, int distance)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(ui, model, list);
    long last = (long)count - 1, at = (long)ui_selected_event(ui, list, count) + distance;
    at = at > last ? last : at;
    ui->selection.event_serial = at > 0 ? list[at]->serial : 0;
}

void ui_move(struct ui *ui, const struct model *model, int rows)
{
    if (ui->selection.panel == UI_PANEL_EVENTS)
        move_events(ui, model, rows);
    else
        move_selection(ui, model, rows);
}
