/* Draws the drones below the ring of queens, each with the programs that it reports itself. So a program that
 * runs twice shows on both drones, and the programs of a drone that does not answer are unknown. The drones
 * always show the present, also while the ring replays an election. */
#include <sys/param.h>

#include "views/ring.h"

#define BOX_ROWS        3  /* with a frame; without one, a drone takes one row less */
#define BOX_COLUMNS     26 /* with the blank at its right */
#define BOX_COLUMNS_MIN 15
#define RING_ROWS       12 /* the drones get frames if the queens keep this many rows */
#define RING_ROWS_MIN   7  /* if the queens would keep fewer rows, the drones are left out */
#define MORE_COLUMNS    10 /* for "9999 more" */

static int count_drones(const struct model *model)
{
    return (int)(model->node_count - model->queen_count);
}

int ring_drone_rows(const struct model *model, int columns, int rows)
{
    if (!count_drones(model) || rows < RING_ROWS_MIN + BOX_ROWS - 1)
        return 0;
    int wanted = rows >= RING_ROWS + BOX_ROWS ? BOX_ROWS : BOX_ROWS - 1, queens = (int)model->queen_count;
    /* Only a frame shows a queen's term and vote, which matter more than the drones. The captions of a
     * partition need one more row. */
    bool costs_frames = ring_fits(queens, columns, rows) && !ring_fits(queens, columns, rows - wanted - 1);
    return costs_frames ? 0 : wanted;
}

/* Fills `field` with the drone's programs, or with their number if several names do not fit. Of a drone that
 * does not answer, they are unknown, and what it ran last follows if there is room. */
static void fill_programs(const struct view *view, const struct node *drone, struct field *field)
{
    static const char unknown[] = "unknown: ";
    char programs[sizeof field->text] = "";
    view_write_programs(view, drone, false, programs, sizeof programs);
    if (!view_is_stale(drone)) {
        size_t count = drone->health.running_task_count;
        if (count > 1 && cells_width(programs) > field->width)
            snprintf(programs, sizeof programs, "%zu programs", count);
        field->style = programs[0] ? STYLE_GOOD : STYLE_DIM;
        format_append(field->text, sizeof field->text, "%s", programs[0] ? programs : "no program");
        return;
    }
    field->style = STYLE_WARNING;
    if (programs[0] && cells_width(unknown) + cells_width(programs) <= field->width)
        format_append(field->text, sizeof field->text, "%s%s", unknown, programs);
    else
        format_append(field->text, sizeof field->text, "unknown");
}

/* Draws the node at this place in the model: its name and state above its programs. */
static void draw_drone(const struct view *view, int at, struct cells *cells, struct area box)
{
    const struct node *drone = view->model->nodes[at];
    const char *state = summary_state(&view->summary, drone);
    bool is_selected = drone == view->selected && !view->ui->is_print_out, has_frame = box.rows == BOX_ROWS;
    bool is_usual = strcmp(state, "idle") == 0 || strcmp(state, "busy") == 0;
    enum style style = drone->condition == CONDITION_UP ? STYLE_WARNING : view_style(drone);
    int left = box.column + has_frame, width = box.columns - 2 * has_frame;
    char name[HIVE_ADDRESS_BYTES], title[sizeof name + 32];
    struct field programs = {.width = width - 1};
    fill_programs(view, drone, &programs);
    node_short_name(view->model, drone, box.columns / 2, name);
    snprintf(title, sizeof title, "%s%s %s ", is_selected ? ">" : " ", name, is_usual ? "drone" : state);
    int used = cells_put(cells, left, box.row, width, is_usual ? STYLE_HEADING : style, title);
    if (is_selected)
        cells_mark(cells, left, box.row, used);
    cells_put(cells, left + 1, box.row + 1, programs.width, programs.style, programs.text);
    if (has_frame)
        ring_draw_frame(cells, box, is_usual ? STYLE_NORMAL : style, drone->condition == CONDITION_DOWN);
    for (int row = 0; row < box.rows && !view->ui->is_print_out; row++)
        cells_tag(cells, box.column, box.row + row, box.columns, TAG(TAG_NODE, at));
}

/* Returns true if the drone is drawn even if there is no room for all. */
static bool is_notable(const struct node *drone)
{
    return drone->health.running > 0 || drone->condition != CONDITION_UP;
}

void ring_draw_drones(const struct view *view, struct cells *cells, struct area area)
{
    const struct model *model = view->model;
    int count = count_drones(model), shown = count, notable = 0;
    if (area.rows < 1)
        return;
    int room = area.columns;
    if (count * BOX_COLUMNS_MIN > room) {
        room -= MORE_COLUMNS;
        shown = MAX(room / BOX_COLUMNS_MIN, 1);
    }
    int width = MIN(room / shown, BOX_COLUMNS), column = area.column + (room - shown * width) / 2;
    for (size_t i = model->queen_count; i < model->node_count; i++)
        notable += is_notable(model->nodes[i]);
    int for_others = shown - notable, left = shown;
    for (size_t i = model->queen_count; i < model->node_count && left > 0; i++) {
        if (!is_notable(model->nodes[i]) && for_others-- <= 0)
            continue;
        draw_drone(view, (int)i, cells, (struct area){column, area.row, width - 1, area.rows});
        column += width;
        left--;
    }
    if (shown < count) {
        char more[FORMAT_BYTES];
        snprintf(more, sizeof more, "%d more", count - shown);
        cells_put(cells, column, area.row + area.rows / 2, MORE_COLUMNS, STYLE_DIM, more);
    }
}
