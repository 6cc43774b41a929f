/* Selection, panels, order of rows and search. */
#include "ui/ui.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "hive/memory.h"
#include "model/model.h"
#include "model/summary.h"
#include "terminal/keyboard.h"
#include "ui/program_output.h"
#include "ui/tasks.h"

const char *const ui_prompts[UI_PURPOSES] = {[UI_TASK] = "text task: ",
                                             [UI_SCALE] = "number of instances: ",
                                             [UI_NOTE] = "note: ",
                                             [UI_SAVE] = "save the last hour as: "};

void ui_init(struct ui *ui, int64_t interval_ms)
{
    *ui = (struct ui){.interval_ms = interval_ms, .help_rows = 1};
}

void ui_forget(struct ui *ui)
{
    memset(ui->left, 0, sizeof ui->left);
    memset(ui->marked, 0, sizeof ui->marked);
    ui->selected[0] = ui->covered_drone[0] = ui->find[0] = '\0';
    ui->panel = UI_PANEL_QUEENS;
    ui->event_serial = 0;
    ui->has_all_events = ui->is_filtered = false;
    ui->awaits_leader = true;
}

void ui_set_status(struct ui *ui, const struct model *model, enum event_level level, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(ui->status, sizeof ui->status, format, arguments);
    va_end(arguments);
    ui->status_level = level;
    ui->status_until_ms = level == EVENT_BAD ? INT64_MAX : model->now_ms + UI_STATUS_SHOW_MS;
}

bool ui_has_status(const struct ui *ui, const struct model *model)
{
    return ui->status[0] && model->now_ms < ui->status_until_ms;
}

void ui_scroll(struct scroll *scroll, uint64_t selected, int at, int count, int height)
{
    int first = selected == scroll->selected ? at - scroll->row : scroll->first;
    int last = count > height ? count - height : 0;
    first = first + height <= at ? at - height + 1 : first;
    first = first > at ? at : first;
    first = first > last ? last : first < 0 ? 0 : first;
    *scroll = (struct scroll){selected, at - first, first};
}

/* ---- rows ---- */

const char *const sort_names[] = {"name", "state",  "term",      "last", "commit", "applied",
                                  "lag",  "rtt",    "heartbeat", "load", "done",   "failed",
                                  "cpu",  "memory", "data",      "sync", NULL};

/* The columns that a panel can be sorted by, as they are on the screen; ends with SORT_COUNT. */
static const enum sort_column *sort_columns(enum ui_panel panel)
{
    static const enum sort_column queens[] = {SORT_NAME,    SORT_STATE, SORT_TERM, SORT_LAST,   SORT_COMMIT,
                                              SORT_APPLIED, SORT_LAG,   SORT_CPU,  SORT_MEMORY, SORT_DATA,
                                              SORT_SYNC,    SORT_RTT,   SORT_COUNT};
    static const enum sort_column drones[] = {SORT_NAME, SORT_STATE,  SORT_LOAD,      SORT_CPU, SORT_MEMORY,
                                              SORT_DONE, SORT_FAILED, SORT_HEARTBEAT, SORT_RTT, SORT_COUNT};
    return panel == UI_PANEL_QUEENS ? queens : drones;
}

static bool has_column(enum ui_panel panel, enum sort_column sort)
{
    for (const enum sort_column *column = sort_columns(panel); *column != SORT_COUNT; column++) {
        if (*column == sort)
            return true;
    }
    return false;
}

/* Queens by their role, the leader first; then by the beginning of the word that is shown. */
static int64_t rank_of_state(const struct summary *summary, const struct node *node)
{
    const char *word = summary_state(summary, node);
    int64_t role = node->condition == CONDITION_UP ? node->health.raft_state : 0;
    return (8 - role) << 16 | word[0] << 8 | (word[0] ? word[1] : 0);
}

/* The value of the column, for sorting. INT64_MAX: not known, which comes last. */
static int64_t number_of(const struct summary *summary, const struct node *node, enum sort_column sort)
{
    const struct hive_health *health = &node->health;
    const struct hive_drone_health *drone = summary_drone(summary, node->address);
    bool is_old;
    int64_t lag;
    switch (sort) {
    case SORT_STATE:
        return (int64_t)node->condition << 32 | rank_of_state(summary, node);
    case SORT_HEARTBEAT:
        return drone ? -drone->last_seen_ms : INT64_MAX;
    case SORT_LAG:
        lag = summary_lag(summary, node, &is_old);
        return lag < 0 ? INT64_MAX : lag;
    case SORT_RTT: /* of the usual one, only the magnitude, so that rows do not change places all the time */
        return node->has_health ? 64 - __builtin_clzll((uint64_t)node->usual_trip_us | 1023) : INT64_MAX;
    case SORT_TERM:
        return (int64_t)health->term;
    case SORT_LAST:
        return (int64_t)health->log_last;
    case SORT_COMMIT:
        return (int64_t)health->log_commit;
    case SORT_APPLIED:
        return (int64_t)health->log_applied;
    case SORT_LOAD:
        return (int64_t)(summary_load(summary, node) * 1000);
    case SORT_CPU:
    case SORT_MEMORY:
    case SORT_DATA:
    case SORT_SYNC: {
        double value = node_usage(node, (enum usage_figure)(sort - SORT_CPU));
        return value < 0 || value >= (double)INT64_MAX ? INT64_MAX : (int64_t)(value + 0.5);
    }
    case SORT_DONE:
        return health->done;
    case SORT_FAILED:
        return health->failed;
    default:
        return 0;
    }
}

struct ranked {
    const struct node *node;
    int64_t number;
    /* In the model, so that equal rows keep the order of names. */
    size_t at;
};

static int compare(const void *a, const void *b)
{
    const struct ranked *left = a, *right = b;
    int order = (left->number > right->number) - (left->number < right->number);
    return order ? order : left->at < right->at ? -1 : 1;
}

/* The pictures of the queens have no filter: they compare all of them. */
static bool has_filter(const struct ui *ui)
{
    return ui->is_filtered && !ui->picture;
}

/* Puts nodes that are not well before the others, and the leader behind them. With a filter, only nodes that
 * are not well and the selected one are left. Returns their number. */
static size_t put_problems_first(const struct ui *ui, const struct model *model, const struct node *rows[],
                                 size_t count)
{
    struct summary summary;
    size_t sorted = 0;
    const struct node **all = hive_calloc(count + 1, sizeof *all);
    memcpy(all, rows, count * sizeof *all);
    summary_of(model, &summary);
    for (int rank = 0; rank < 3; rank++) {
        for (size_t i = 0; i < count; i++) {
            if (!all[i])
                continue;
            bool is_unwell = diagnosis_is_unwell(model, &summary, all[i]);
            bool is_next = rank == 0   ? is_unwell
                           : rank == 1 ? all[i] == summary.leader && !has_filter(ui)
                                       : !has_filter(ui) || strcmp(all[i]->address, ui->selected) == 0;
            if (is_next) {
                rows[sorted++] = all[i];
                all[i] = NULL;
            }
        }
    }
    free(all);
    return sorted;
}

size_t ui_rows(const struct ui *ui, const struct model *model, enum ui_panel panel, const struct node *rows[])
{
    if (panel == UI_PANEL_EVENTS)
        return 0;
    size_t first = panel == UI_PANEL_QUEENS ? 0 : model->queen_count;
    size_t count = panel == UI_PANEL_QUEENS ? model->queen_count : model->node_count - model->queen_count;
    for (size_t i = 0; i < count; i++)
        rows[i] = model->nodes[first + i];
    if (ui->picture == UI_PICTURE_MESSAGES)
        return count; /* the queens keep their places in the ring */
    bool is_sorted = has_column(panel, ui->sort), is_reversed = is_sorted && ui->is_sort_reversed;
    enum sort_column sort = is_sorted ? ui->sort : SORT_NAME;
    bool is_crowded = ui->room[panel] > 0 && count > (size_t)ui->room[panel];
    if (has_filter(ui) || (is_crowded && sort == SORT_NAME && !is_reversed))
        count = put_problems_first(ui, model, rows, count);
    if (sort != SORT_NAME && count > 0) {
        struct summary summary;
        summary_of(model, &summary);
        struct ranked *ranked = hive_calloc(count, sizeof *ranked);
        for (size_t i = 0; i < count; i++) {
            int64_t number = number_of(&summary, rows[i], sort);
            ranked[i] =
                (struct ranked){rows[i], sort >= SORT_LAG && number != INT64_MAX ? -number : number, i};
        }
        qsort(ranked, count, sizeof *ranked, compare);
        for (size_t i = 0; i < count; i++)
            rows[i] = ranked[i].node;
        free(ranked);
    }
    for (size_t i = 0; is_reversed && i < count / 2; i++) {
        const struct node *other = rows[count - 1 - i];
        rows[count - 1 - i] = rows[i];
        rows[i] = other;
    }
    return count;
}

static bool matches(const struct ui *ui, const char *text)
{
    return ui->find[0] && strcasestr(text, ui->find);
}

/* By its id, and by the name that the row of its drone shows. */
static bool matches_task(const struct ui *ui, const char *id)
{
    char label[HIVE_NAME_BYTES];
    const struct task *task = ui->unfinished ? task_list_find(&ui->unfinished->list, task_number(id)) : NULL;
    if (task)
        task_label(task, label);
    return matches(ui, id) || (task && matches(ui, label));
}

bool ui_matches_node(const struct ui *ui, const struct model *model, const struct summary *summary,
                     const struct node *node)
{
    char note[256];
    if (!ui->find[0])
        return false;
    diagnosis_of_node(model, summary, node, note, sizeof note);
    if (matches(ui, node->name) || matches(ui, node->address) || matches(ui, note) ||
        matches(ui, summary_state(summary, node)))
        return true;
    for (size_t i = 0; node->has_health && i < node->health.running_task_count; i++) {
        if (matches_task(ui, node->health.running_tasks[i]))
            return true;
    }
    return false;
}

/* ---- selection ---- */

/* All nodes in the order of the screen, the queens first. The caller frees `*rows`. Returns their number. */
static size_t all_rows(const struct ui *ui, const struct model *model, const struct node ***rows)
{
    *rows = hive_calloc(model->node_count + 1, sizeof **rows);
    size_t queens = ui_rows(ui, model, UI_PANEL_QUEENS, *rows);
    return queens + ui_rows(ui, model, UI_PANEL_DRONES, *rows + queens);
}

/* Of these rows, a picture has only the queens. */
static size_t visible_rows(const struct ui *ui, const struct node *const *rows, size_t count)
{
    while (ui->picture && count > 0 && rows[count - 1]->role == HIVE_ROLE_DRONE)
        count--;
    return count;
}

static size_t place_of(const struct model *model, const char *address)
{
    size_t at = 0;
    while (at < model->node_count && strcmp(model->nodes[at]->address, address) != 0)
        at++;
    return at;
}

const struct node *ui_selected(const struct ui *ui, const struct model *model, size_t *at)
{
    if (model->node_count == 0)
        return NULL;
    size_t i = place_of(model, ui->selected);
    if (i == model->node_count) {
        const struct node **rows;
        size_t count = all_rows(ui, model, &rows); /* 0: a filter is on, and all nodes are well */
        i = count ? place_of(model, rows[0]->address) : 0;
        free(rows);
    }
    if (at)
        *at = i;
    return model->nodes[i];
}

void ui_select(struct ui *ui, const struct node *node)
{
    ui->visited_cause[0] = ui->covered_drone[0] = '\0';
    ui->repeated_move = 0;
    ui->awaits_leader = false;
    snprintf(ui->selected, sizeof ui->selected, "%s", node->address);
    ui->panel = node->role == HIVE_ROLE_QUEEN ? UI_PANEL_QUEENS : UI_PANEL_DRONES;
    ui->picture = node->role == HIVE_ROLE_QUEEN ? ui->picture : UI_PICTURE_NONE;
    ui->has_all_events = false;
    snprintf(ui->left[ui->panel], sizeof ui->left[ui->panel], "%s", node->address);
}

void ui_select_first_leader(struct ui *ui, const struct model *model)
{
    struct summary summary;
    if (!ui->awaits_leader)
        return;
    summary_of(model, &summary);
    if (summary.leader)
        ui_select(ui, summary.leader);
}

static void move_selection(struct ui *ui, const struct model *model, int distance)
{
    const struct node *selected = ui_selected(ui, model, NULL), **rows;
    if (!selected)
        return;
    ui_select(ui, selected); /* a filter leaves it in the rows */
    size_t count = all_rows(ui, model, &rows);
    long at = 0, last = (long)visible_rows(ui, rows, count) - 1;
    while (rows[at] != selected)
        at++;
    long target = at + distance;
    if (ui->picture == UI_PICTURE_MESSAGES && abs(distance) == 1 && last >= 0) /* a ring has no end */
        target = (target + last + 1) % (last + 1);
    ui_select(ui, rows[target < 0 ? 0 : target > last ? last : target]);
    free(rows);
}

bool ui_is_marked(const struct ui *ui, const struct node *node)
{
    for (int i = 0; i < UI_MARKS; i++) {
        if (strcmp(ui->marked[i], node->address) == 0)
            return true;
    }
    return false;
}

size_t ui_marked(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS])
{
    size_t count = 0;
    for (int i = 0; i < UI_MARKS; i++) {
        nodes[count] = ui->marked[i][0] ? model_node(model, ui->marked[i]) : NULL;
        count += nodes[count] != NULL;
    }
    return count;
}

size_t ui_targets(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS])
{
    size_t count = ui_marked(ui, model, nodes);
    if (count > 0)
        return count;
    nodes[0] = ui_selected(ui, model, NULL);
    return nodes[0] != NULL;
}

static void unmark(struct ui *ui, int at)
{
    for (; at < UI_MARKS - 1; at++)
        memcpy(ui->marked[at], ui->marked[at + 1], sizeof ui->marked[at]);
    ui->marked[UI_MARKS - 1][0] = '\0';
}

void ui_mark(struct ui *ui, const struct node *node)
{
    int at = 0;
    while (at < UI_MARKS && ui->marked[at][0] && strcmp(ui->marked[at], node->address) != 0)
        at++;
    bool was_marked = at < UI_MARKS && ui->marked[at][0];
    if (was_marked)
        unmark(ui, at);
    else if (at == UI_MARKS)
        unmark(ui, 0);
    if (!was_marked)
        snprintf(ui->marked[at < UI_MARKS ? at : UI_MARKS - 1], sizeof ui->marked[0], "%s", node->address);
}

void ui_unmark_removed(struct ui *ui, const struct model *model)
{
    for (int at = UI_MARKS; at-- > 0 && !ui->shown_ms;)
        if (ui->marked[at][0] && !model_node(model, ui->marked[at]))
            unmark(ui, at);
}

/* Queens that only lack a leader are passed over if the second line names a cause. */
static bool is_problem(const struct model *model, const struct summary *summary,
                       const struct diagnosis *diagnosis, const struct node *node)
{
    return diagnosis_is_unwell(model, summary, node) &&
           !(diagnosis->node[0] && diagnosis_only_lacks_leader(model, summary, node));
}

const struct node *ui_problem_ahead(const struct ui *ui, const struct model *model,
                                    const struct summary *summary, const struct diagnosis *diagnosis)
{
    const struct node **rows, *selected = ui_selected(ui, model, NULL), *found = NULL;
    const struct node *cause = model_node(model, diagnosis->node);
    if (!selected)
        return NULL;
    bool is_visited =
        strcmp(ui->visited_cause, diagnosis->node) == 0 && is_problem(model, summary, diagnosis, selected);
    if (cause && cause != selected && !is_visited)
        return cause;
    size_t count = all_rows(ui, model, &rows), at = 0;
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

void ui_next_problem(struct ui *ui, const struct model *model)
{
    struct summary summary;
    struct diagnosis diagnosis;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    const struct node *found = ui_problem_ahead(ui, model, &summary, &diagnosis);
    if (!found) {
        ui_set_status(ui, model, EVENT_INFO, "no %snode has a problem%s",
                      ui_selected(ui, model, NULL) && diagnosis.node[0] ? "other " : "",
                      diagnosis.has_task_problem ? ", but a task has: press t" : "");
        return;
    }
    ui_select(ui, found);
    snprintf(ui->visited_cause, sizeof ui->visited_cause, "%s", diagnosis.node);
}

/* ---- panels ---- */

static void close_picture(struct ui *ui)
{
    if (ui->picture && ui->covered_drone[0]) {
        memcpy(ui->selected, ui->covered_drone, sizeof ui->selected);
        ui->panel = UI_PANEL_DRONES;
    }
    ui->picture = UI_PICTURE_NONE;
}

void ui_show_picture(struct ui *ui, const struct model *model, enum ui_picture picture)
{
    const struct node *selected = ui_selected(ui, model, NULL), *queen;
    struct summary summary;
    if (!picture) {
        close_picture(ui);
        return;
    }
    if (!ui->picture)
        ui->covered_drone[0] = '\0';
    ui->picture = picture;
    if (!selected || selected->role == HIVE_ROLE_QUEEN)
        return;
    summary_of(model, &summary);
    queen = model_node(model, ui->left[UI_PANEL_QUEENS]);
    queen = queen ? queen : summary.leader;
    if (queen || model->queen_count)
        ui_select(ui, queen ? queen : model->nodes[0]);
    memcpy(ui->covered_drone, selected->address, sizeof ui->covered_drone);
}

static enum ui_panel panel_after(enum ui_panel panel, int direction)
{
    return (enum ui_panel)(((int)panel + direction + UI_PANELS) % UI_PANELS);
}

void ui_next_panel(struct ui *ui, const struct model *model, int direction)
{
    if (ui->picture) {
        move_selection(ui, model, direction);
        return;
    }
    enum ui_panel panel = panel_after(ui->panel, direction);
    const struct node **rows = hive_calloc(model->node_count + 1, sizeof *rows);
    size_t count = ui_rows(ui, model, panel, rows);
    /* Skips panels without nodes, and the events if the details cover them. */
    while (panel != ui->panel && (panel == UI_PANEL_EVENTS ? ui->room[panel] < 0 : count == 0)) {
        panel = panel_after(panel, direction);
        count = ui_rows(ui, model, panel, rows);
    }
    ui->panel = panel;
    if (panel != UI_PANEL_EVENTS && count > 0) {
        size_t at = 0;
        while (at < count && strcmp(rows[at]->address, ui->left[panel]) != 0)
            at++;
        ui_select(ui, rows[at < count ? at : 0]);
    }
    ui->has_all_events = ui->has_all_events && panel == UI_PANEL_EVENTS;
    free(rows);
}

size_t ui_events(const struct ui *ui, const struct model *model, const struct event *list[EVENT_CAPACITY])
{
    const struct events *events = &model->events;
    size_t count = 0;
    for (size_t i = events->count; i-- > 0;) {
        if (ui->has_all_events || events->items[i].kind != EVENT_STEP)
            list[count++] = &events->items[i];
    }
    return count;
}

size_t ui_selected_event(const struct ui *ui, const struct event *const *list, size_t count)
{
    for (size_t i = 0; ui->event_serial && i < count; i++) {
        if (list[i]->serial == ui->event_serial)
            return i;
    }
    return 0;
}

void ui_scroll_events(struct ui *ui, const struct model *model)
{
    const struct event *list[EVENT_CAPACITY];
    struct scroll *scroll = &ui->scrolls[UI_PANEL_EVENTS];
    size_t count = ui_events(ui, model, list);
    bool has_cursor = ui->panel == UI_PANEL_EVENTS;
    if (has_cursor && count > 0)
        ui->event_serial = list[ui_selected_event(ui, list, count)]->serial;
    else if (ui->had_event_cursor)
        ui->event_serial = 0;
    ui->had_event_cursor = has_cursor;
    if (scroll->first == 0) /* it stays at the top, where new events appear */
        scroll->selected = 0;
    ui_scroll(scroll, ui->event_serial, (int)ui_selected_event(ui, list, count), (int)count,
              ui->room[UI_PANEL_EVENTS]);
}

static void move_events(struct ui *ui, const struct model *model, int distance)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(ui, model, list);
    long last = (long)count - 1, at = (long)ui_selected_event(ui, list, count) + distance;
    at = at > last ? last : at;
    ui->event_serial = at > 0 ? list[at]->serial : 0;
}

void ui_move(struct ui *ui, const struct model *model, int rows)
{
    if (ui->panel == UI_PANEL_EVENTS)
        move_events(ui, model, rows);
    else
        move_selection(ui, model, rows);
}

static void report_order(struct ui *ui, const struct model *model)
{
    static const char *const words[SORT_COUNT] = {
        [SORT_LAG] = "entries behind", [SORT_LOAD] = "slots", [SORT_DONE] = "ended tasks"};
    const char *name = words[ui->sort] ? words[ui->sort] : sort_names[ui->sort];
    ui_set_status(ui, model, EVENT_INFO, "sorted by %s%s", name, ui->is_sort_reversed ? ", reversed" : "");
}

void ui_sort(struct ui *ui, const struct model *model, int direction)
{
    if (direction == 0) {
        ui->is_sort_reversed = !ui->is_sort_reversed;
    } else {
        const enum sort_column *columns =
            sort_columns(ui->panel == UI_PANEL_DRONES ? UI_PANEL_DRONES : UI_PANEL_QUEENS);
        int count = 0, at = 0;
        while (columns[count] != SORT_COUNT)
            count++;
        while (at < count - 1 && columns[at] != ui->sort)
            at++;
        ui->sort = columns[columns[at] != ui->sort ? 0 : (at + direction + count) % count];
    }
    report_order(ui, model);
}

void ui_sort_by(struct ui *ui, const struct model *model, enum sort_column column)
{
    ui->is_sort_reversed = ui->sort == column && !ui->is_sort_reversed;
    ui->sort = column;
    report_order(ui, model);
}

void ui_show_all_events(struct ui *ui, bool is_shown)
{
    close_picture(ui);
    bool is_drone = ui->selected[0] && strcmp(ui->selected, ui->left[UI_PANEL_DRONES]) == 0;
    ui->has_all_events = is_shown;
    ui->panel = is_shown ? UI_PANEL_EVENTS : is_drone ? UI_PANEL_DRONES : UI_PANEL_QUEENS;
}

void ui_open_screen(struct ui *ui, enum ui_screen screen)
{
    if (screen != ui->screen)
        ui->is_above_tasks = screen == UI_SCREEN_MESSAGES && ui->screen == UI_SCREEN_TASKS;
    ui->screen = screen;
}

void ui_close_screen(struct ui *ui)
{
    ui_open_screen(ui, ui->is_above_tasks ? UI_SCREEN_TASKS : UI_SCREEN_MAIN);
}

/* What is drawn above the others comes first, so that each Esc can be seen. */
static bool close_one(struct ui *ui)
{
    if (ui->screen != UI_SCREEN_MAIN)
        ui_close_screen(ui);
    else if (ui->picture)
        close_picture(ui);
    else if (ui->has_all_events)
        ui_show_all_events(ui, false);
    else if (ui->has_details)
        ui->has_details = false;
    else
        return false;
    return true;
}

bool ui_can_close(const struct ui *ui)
{
    return ui->screen != UI_SCREEN_MAIN || ui->picture || ui->has_all_events || ui->has_details;
}

unsigned ui_quit(struct ui *ui)
{
    if (close_one(ui))
        return REACTION_NONE;
    if (!ui->own_cluster[0])
        return REACTION_QUIT;
    ui_open_menu(ui, MENU_LEAVE);
    return REACTION_NONE;
}

unsigned ui_go_back(struct ui *ui)
{
    ui->event_serial = 0;
    if (close_one(ui))
        return REACTION_NONE;
    if ((ui->shown_ms || ui->is_frozen) && !ui->replay[0]) {
        ui->seek = SEEK_LIVE;
        return REACTION_SEEK;
    }
    if (ui->find[0])
        ui->find[0] = '\0';
    else if (ui->panel == UI_PANEL_EVENTS)
        ui_show_all_events(ui, false);
    else if (ui->is_filtered)
        ui->is_filtered = false;
    else
        memset(ui->marked, 0, sizeof ui->marked);
    return REACTION_NONE;
}

void ui_open_menu(struct ui *ui, enum menu_kind kind)
{
    ui->menu.kind = kind;
    ui->menu.at = kind == MENU_LEAVE ? MENU_LEAVE_BACK : 0;
    ui->menu.filter[0] = '\0';
    ui->menu.is_interrupt = false;
    ui->mode = UI_MENU;
    ui->is_unseen = kind != MENU_PALETTE; /* which changes nothing without a further question */
}

void ui_offer_clusters(struct ui *ui, const struct model *model, char (*names)[HIVE_NAME_BYTES], size_t count)
{
    if (count == 0) {
        ui_set_status(ui, model, EVENT_WARNING, "no cluster is running on this machine");
        return;
    }
    ui->menu.cluster_count = count < MENU_CLUSTERS ? count : MENU_CLUSTERS;
    memcpy(ui->menu.clusters, names, ui->menu.cluster_count * sizeof *names);
    ui_open_menu(ui, MENU_CLUSTERS_LIST);
    for (size_t i = 0; i < ui->menu.cluster_count; i++) {
        if (strcmp(names[i], model->cluster) == 0)
            ui->menu.at = (int)i;
    }
}

/* ---- search ---- */

/* Each typed character searches again from the original selection. */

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
    if (ui->panel == UI_PANEL_EVENTS) {
        searched->count = ui_events(ui, model, searched->events);
        searched->at = ui_selected_event(ui, searched->events, searched->count);
        return;
    }
    searched->at = 0;
    searched->count = all_rows(ui, model, &searched->rows);
    searched->count = visible_rows(ui, searched->rows, searched->count);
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
                                 : matches(ui, searched.events[at]->text);
        if (is_found && searched.rows)
            ui_select(ui, searched.rows[at]);
        else if (is_found)
            ui->event_serial = searched.events[at]->serial;
    }
    free(searched.rows);
    return is_found;
}

/* The name of a node finds the node. If the panel does not have another text, the events have it, or the
 * nodes. */
static bool find_first(struct ui *ui, const struct model *model)
{
    enum ui_panel panel = ui->panel;
    if (ui->has_all_events || ui->picture)
        return jump(ui, model, 1, 0);
    const struct node *named = model_node_named(model, ui->find);
    if (named)
        ui_select(ui, named);
    if (named || jump(ui, model, 1, 0))
        return true;
    ui->panel = panel == UI_PANEL_EVENTS ? UI_PANEL_QUEENS : UI_PANEL_EVENTS;
    if (jump(ui, model, 1, 0))
        return true;
    ui->panel = panel;
    return false;
}

static void return_to_start(struct ui *ui)
{
    ui->panel = ui->found_from_panel;
    memcpy(ui->selected, ui->found_from, sizeof ui->selected);
    ui->event_serial = ui->found_from_serial;
}

void ui_find(struct ui *ui)
{
    memcpy(ui->found_from, ui->selected, sizeof ui->found_from);
    ui->found_from_serial = ui->event_serial;
    ui->found_from_panel = ui->panel;
    ui->find[0] = '\0';
    ui->mode = UI_FIND;
}

static bool has_newest_task(const struct ui *ui)
{
    for (size_t i = 0; ui->newest && i < ui->newest->shown_count; i++) {
        if (tasks_has_text(ui->newest, ui->newest->shown[i], ui->find))
            return true;
    }
    return false;
}

unsigned ui_find_key(struct ui *ui, const struct model *model, int key)
{
    if (key == KEYS_F1 + 2) { /* as in htop */
        jump(ui, model, 1, 1);
    } else if (key == KEYS_ENTER) {
        ui->mode = UI_TABLES;
        if (ui->find[0] && ui->is_nothing_found)
            ui_set_status(ui, model, EVENT_WARNING, "\"%s\" was not found%s", ui->find,
                          ui->is_in_tasks ? " here, but in the tasks: press t and /" : "");
    } else if (key == KEYS_ESCAPE) {
        ui->mode = UI_TABLES;
        ui->find[0] = '\0';
        return_to_start(ui);
    } else if (key == KEYS_EDITED) {
        return_to_start(ui);
        ui->is_nothing_found = ui->find[0] && !find_first(ui, model);
        if (ui->panel == UI_PANEL_EVENTS && ui->room[UI_PANEL_EVENTS] < 0) /* the details cover the match */
            ui->has_details = false;
        ui->is_in_tasks = ui->is_nothing_found && has_newest_task(ui);
    }
    return REACTION_NONE;
}

void ui_find_next(struct ui *ui, const struct model *model, int direction)
{
    if (!ui->find[0])
        ui_set_status(ui, model, EVENT_INFO, "press / and type a text to find");
    else if (!jump(ui, model, direction, 1))
        ui_set_status(ui, model, EVENT_WARNING, "\"%s\" was not found", ui->find);
}
