/* The drones: what they do, and how the leader sees them. */
#include <sys/param.h>

#include "model/format.h"
#include "model/task_list.h"
#include "views/usage.h"
#include "views/view.h"

#define NAME_WIDTH 14
#define MORE       " ..."

static void fill_state(const struct view *view, const struct node *node, struct field *field)
{
    const struct hive_drone_health *drone =
        view->summary.doubted ? summary_drone(&view->summary, node->address) : NULL;
    view_fill_role(view, node, field);
    if (drone && node->condition == CONDITION_UP &&
        (drone->state != HIVE_DRONE_HEALTHY || drone->is_draining))
        field->style = STYLE_WARNING;
}

static void fill_load(const struct view *view, const struct node *node, struct field *field)
{
    field->is_bar = node->has_health && node->condition == CONDITION_UP && node->health.capacity > 0;
    if (field->is_bar)
        field->share = summary_load(&view->summary, node);
    field->style = STYLE_BAR;
}

#define LABELS 8 /* different names in a row; the rest is only counted */

/* The tasks of a drone that have the same name, and are all ready or all starting. */
struct programs {
    char label[HIVE_NAME_BYTES], age[FORMAT_BYTES];
    bool is_starting;
    int count;
    int64_t started_ms;
};

void view_write_programs(const struct view *view, const struct node *drone, bool has_ages, char *text,
                         size_t bytes)
{
    struct programs kinds[LABELS + 1] = {0}; /* the last one has all others */
    size_t count = drone->health.running_task_count;
    for (size_t i = 0; i < count; i++) {
        char age[FORMAT_BYTES], label[HIVE_NAME_BYTES];
        bool is_starting = i + (size_t)drone->report.starting >= count;
        const struct task *task = view_running_task(view, drone, drone->health.running_tasks[i], label, age);
        struct programs *kind = kinds;
        while (kind < &kinds[LABELS] && kind->count &&
               (strcmp(kind->label, label) != 0 || kind->is_starting != is_starting))
            kind++;
        kind->count++;
        kind->is_starting = is_starting;
        memcpy(kind->label, label, sizeof label);
        if (has_ages && task && age[0] && task->started_ms > kind->started_ms) {
            kind->started_ms = task->started_ms;
            memcpy(kind->age, age, sizeof age);
        }
    }
    for (const struct programs *kind = kinds; kind < &kinds[LABELS] && kind->count; kind++) {
        const char *addition = kind->is_starting ? "starting" : kind->age;
        format_append(text, bytes, "%s", kind > kinds ? ", " : "");
        if (kind->count > 1)
            format_append(text, bytes, "%d x ", kind->count);
        format_append(text, bytes, "%s%s%s", kind->label, addition[0] ? " " : "", addition);
    }
    if (kinds[LABELS].count)
        format_append(text, bytes, ", %d more", kinds[LABELS].count);
}

/* Fills in what is wrong with the drone or, if nothing is, what it runs. */
static void fill_tasks(const struct view *view, const struct node *node, struct field *field)
{
    view_fill_note(view, node, field);
    if (field->text[0])
        return;
    field->style = STYLE_NORMAL;
    view_write_programs(view, node, true, field->text, sizeof field->text);
}

static void fill_done(const struct view *view, const struct node *node, struct field *field)
{
    (void)view;
    view_fill_number(node, (uint64_t)node->health.done, field);
}

static void fill_failed(const struct view *view, const struct node *node, struct field *field)
{
    (void)view;
    view_fill_number(node, (uint64_t)node->health.failed, field);
    if (node->health.failed > 0 && field->style == STYLE_NORMAL)
        field->style = STYLE_WARNING;
}

/* Since the last heartbeat that the leader received. */
static void fill_heartbeat(const struct view *view, const struct node *node, struct field *field)
{
    const struct hive_drone_health *drone = summary_drone(&view->summary, node->address);
    format_age(drone ? model_age_ms(view->model, view->summary.leader, drone->last_seen_ms) : -1,
               field->text);
    field->style = drone && drone->state != HIVE_DRONE_HEALTHY ? STYLE_WARNING : STYLE_NORMAL;
}

/* The columns, from left to right. */
enum { MARK, NAME, STATE, SLOTS, RUNS, CPU, MEM, ENDED, FAILED, HEARTBEAT, RTT, FIELDS };

/* clang-format off */
static const struct column columns[FIELDS + 1] = {
    [MARK]      = {"",          1, 1,    0, false, SORT_COUNT,     view_fill_mark},
    [NAME]      = {"",          2, 2,    0, false, SORT_NAME,      view_fill_name},
    [STATE]     = {"",          10, 10,  0, false, SORT_STATE,     fill_state},
    [SLOTS]     = {"SLOTS",     5, 8,    3, false, SORT_LOAD,      fill_load},
    [RUNS]      = {"RUNS",      20, 200, 2, false, SORT_COUNT,     fill_tasks},
    [CPU]       = {"CPU",       5, 5,    6, true,  SORT_CPU,       view_fill_usage},
    [MEM]       = {"MEM",       4, 4,    7, true,  SORT_MEMORY,    view_fill_usage},
    [ENDED]     = {"ENDED",     5, 8,    5, true,  SORT_DONE,      fill_done},
    [FAILED]    = {"FAILED",    6, 8,    4, true,  SORT_FAILED,    fill_failed},
    [HEARTBEAT] = {"HEARTBEAT", 9, 9,    8, true,  SORT_HEARTBEAT, fill_heartbeat},
    [RTT]       = {"RTT",       5, 6,    9, true,  SORT_RTT,       view_fill_round_trip},
};
/* clang-format on */

_Static_assert(FIELDS <= TABLE_COLUMNS, "raise TABLE_COLUMNS");

bool view_is_used_drone(const struct node *node)
{
    return node->health.running || node->health.done || node->health.failed;
}

bool view_is_idle_drone(const struct view *view, const struct node *node)
{
    const struct hive_drone_health *drone = summary_drone(&view->summary, node->address);
    bool is_well = node->health.ready && !view_is_stale(node) && !(drone && drone->is_draining) &&
                   !diagnosis_is_unwell(view->model, &view->summary, node);
    return is_well && !view_is_used_drone(node) && node != view->selected && !ui_is_marked(view->ui, node);
}

/* Draws "100 idle, waiting for programs: d1 d2 d3 ...", with as many names as fit. A click on a name
 * selects the drone. */
static void draw_idle(const struct view *view, struct cells *cells, struct area line)
{
    const struct model *model = view->model;
    char text[HIVE_ADDRESS_BYTES + 1];
    int idle = (int)(model->node_count - model->queen_count) - view->rows[UI_PANEL_DRONES].count;
    snprintf(text, sizeof text, "   %d idle, waiting for programs:", idle);
    int used = cells_put(cells, line.column, line.row, line.columns, STYLE_NORMAL, text);
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        if (!view_is_idle_drone(view, model->nodes[i]))
            continue;
        snprintf(text, sizeof text, " %s", model->nodes[i]->name);
        if (used + cells_width(text) + cells_width(MORE) > line.columns) {
            cells_put(cells, line.column + used, line.row, line.columns - used, STYLE_NORMAL, MORE);
            return;
        }
        cells_tag(cells, line.column + used, line.row, cells_width(text), TAG(TAG_NODE, i));
        used += cells_put(cells, line.column + used, line.row, line.columns - used, STYLE_NORMAL, text);
    }
}

void view_drones(const struct view *view, struct cells *cells, struct area area)
{
    area.rows -= view->panels.has_drones_in_line;
    if (area.rows < 1)
        return;
    if (view->panels.has_drones_in_line)
        draw_idle(view, cells, view_below(area, MIN(area.rows, 1 + view->rows[UI_PANEL_DRONES].count)));
    struct column own[FIELDS + 1];
    struct place places[TABLE_COLUMNS];
    char title[64];
    memcpy(own, columns, sizeof columns);
    own[NAME].max = view_name_width(&view->rows[UI_PANEL_DRONES], own[NAME].min, area.columns);
    own[NAME].min = own[NAME].max < NAME_WIDTH ? own[NAME].max : NAME_WIDTH;
    view_choose_columns(view, UI_PANEL_DRONES, own);
    table_fit(own, area.columns - 1, places);
    snprintf(title, sizeof title, "DRONES %d/%d", view->summary.drones_up, view->summary.drones);
    view_table(view, cells, area, UI_PANEL_DRONES, title, own, places);
    view_rule(cells, area, view_is_focused(view, UI_PANEL_DRONES));
}
