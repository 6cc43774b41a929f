/* The queens in a ring, with their timers, and the messages that travel between them. A message is where it
 * must be now, because slow motion gives all of them the same travel time. */
#include <math.h>
#include <stdlib.h>

#include "hive/limits.h"
#include "ui/raft_log.h"
#include "views/view.h"

#define BOX_COLUMNS 16
#define BOX_ROWS    2
#define TIMER_CELLS 10
/* The longest election timeout at normal speed, unless the cluster was started with another one. */
#define TIMEOUT_MS 300
/* Replicas of users have no slow motion, so their messages are drawn slower than they are. */
#define RELAYED_TRAVEL_MS 400

struct place_in_ring {
    const struct node *node;
    /* The middle of the box. */
    double column, row;
};

static const struct {
    wchar_t sign;
    enum style style;
} looks[] = {
    [HIVE_MESSAGE_HEARTBEAT] = {L'h', STYLE_LEADER}, [HIVE_MESSAGE_ENTRIES] = {L'E', STYLE_LEADER},
    [HIVE_MESSAGE_PRE_VOTE] = {L'p', STYLE_WARNING}, [HIVE_MESSAGE_VOTE] = {L'V', STYLE_WARNING_BLOCK},
    [HIVE_MESSAGE_YES] = {L'+', STYLE_NORMAL},       [HIVE_MESSAGE_NO] = {L'-', STYLE_BAD},
    [HIVE_MESSAGE_OTHER] = {L'o', STYLE_DIM},
};

#define LEGEND "h heartbeat  E entries  p pre-vote  V vote, please  + yes  - no  x lost"

static void draw_where_free(struct cells *cells, double column, double row, enum style style, wchar_t sign)
{
    int at = (int)(column + 0.5), line = (int)(row + 0.5);
    const struct cell *cell = cells_at(cells, at, line);
    if (cell && !cell->writes)
        cells_draw(cells, at, line, style, sign);
}

/* The past has neither timers nor messages, except for the moment at which the picture was frozen. */
static bool is_known(const struct view *view)
{
    return !view->is_past || llabs(view->model->now_ms - view->ui->raft_log->drawn_ms) < MOTION_KNOWN_MS;
}

/* 0: messages are not shown. */
static int64_t travel_time_ms(const struct model *model)
{
    return hive_system_has(model_system(model), SYSTEM_SLOW_MOTION)
               ? HIVE_SLOW_MESSAGE_MS * (int64_t)model->slow
               : RELAYED_TRAVEL_MS;
}

static void draw_box(const struct view *view, const struct place_in_ring *place, struct cells *cells)
{
    const struct node *node = place->node;
    const struct raft_log_queen *queen = raft_log_find(view->ui->raft_log, node->address);
    int column = (int)place->column - BOX_COLUMNS / 2, row = (int)place->row;
    struct field role = {0};
    char text[sizeof role.text + sizeof node->name + 8];
    for (int i = 0; i < BOX_COLUMNS * BOX_ROWS; i++) {
        const struct cell *cell = cells_at(cells, column + i % BOX_COLUMNS, row + i / BOX_COLUMNS);
        if (cell && cell->writes)
            return; /* there are too many queens for this screen */
    }
    view_fill_role(view, node, BOX_COLUMNS, &role);
    snprintf(text, sizeof text, "%s%s %s", node == view->selected ? ">" : "", node->name, role.text);
    cells_put(cells, column, row, BOX_COLUMNS, role.style, text);
    if (!queen || node->condition != CONDITION_UP || !is_known(view))
        return;
    if (!hive_system_has(model_system(view->model), SYSTEM_SLOW_MOTION)) { /* its timer is unknown */
        snprintf(text, sizeof text, "t%llu", (unsigned long long)node->health.term);
        cells_put(cells, column, row + 1, BOX_COLUMNS, STYLE_DIM, node->health.term ? text : "");
        return;
    }
    int64_t left_ms = queen->timer_end_ms - view->model->now_ms;
    int64_t cell_ms = TIMEOUT_MS * (view->model->slow ? view->model->slow : 1) / TIMER_CELLS;
    left_ms = left_ms > 0 ? left_ms : 0;
    snprintf(text, sizeof text, "t%llu %.1fs ", (unsigned long long)node->health.term,
             (double)left_ms / 1000);
    int used = cells_put(cells, column, row + 1, BOX_COLUMNS, STYLE_DIM, text);
    int full = (int)(left_ms / cell_ms) + 1, room = BOX_COLUMNS - used;
    full = full > room ? room : full;
    for (int i = 0; i < full; i++)
        cells_draw(cells, column + used + i, row + 1, STYLE_BAR, cells->unicode ? L'\u2501' : L'=');
}

static const struct place_in_ring *find(const struct place_in_ring *places, int count, const char *address)
{
    for (int i = 0; i < count; i++)
        if (strcmp(places[i].node->address, address) == 0)
            return &places[i];
    return NULL;
}

static void draw_messages(const struct view *view, const struct place_in_ring *places, int count,
                          const struct place_in_ring *from, struct cells *cells)
{
    const struct raft_log_queen *queen = raft_log_find(view->ui->raft_log, from->node->address);
    int64_t travel_ms = travel_time_ms(view->model);
    int64_t shown_ms = view->model->now_ms - MOTION_LATE_MS;
    if (from->node->condition != CONDITION_UP) /* the delayed messages are still in its process */
        return;
    for (size_t i = queen ? queen->motion.count : 0; i-- > 0;) {
        const struct hive_sent_message *message = &queen->motion.messages[i];
        const struct place_in_ring *to = find(places, count, message->to);
        double part = ((double)shown_ms - (double)message->time_us / 1000) / (double)travel_ms;
        bool is_lost = to && part > 0.5 && quorum_is_cut(from->node, to->node);
        if (!to || part < 0 || part > 1)
            continue;
        part = is_lost ? 0.5 : part;
        draw_where_free(cells, from->column + part * (to->column - from->column),
                        from->row + part * (to->row - from->row),
                        is_lost ? STYLE_BAD : looks[message->kind].style,
                        is_lost ? L'x' : looks[message->kind].sign);
    }
}

void view_ring(const struct view *view, struct cells *cells, struct area area)
{
    const struct rows *rows = &view->rows[UI_PANEL_QUEENS];
    struct place_in_ring places[HIVE_QUEENS];
    int count = rows->count < HIVE_QUEENS ? rows->count : HIVE_QUEENS;
    if (area.rows < 3 || !view->ui->raft_log)
        return;
    struct heading heading = {"MESSAGES IN FLIGHT", true, is_known(view) ? NULL : "the past has none",
                              STYLE_DIM};
    view_heading(cells, area, &heading);
    cells_put(cells, area.column + 1, area.row + area.rows - 1, area.columns - 1, STYLE_DIM,
              travel_time_ms(view->model) ? LEGEND
              : view->ui->no_actions || view->ui->is_readonly || !is_known(view)
                  ? "They are too fast to be seen"
                  : "They are too fast to be seen: press W for slow motion");
    /* Between the heading and the legend. */
    double middle = area.column + area.columns / 2.0,
           centre = area.row + 1 + (area.rows - 2 - BOX_ROWS) / 2.0;
    double width = (area.columns - BOX_COLUMNS) / 2.0 - 2, height = (area.rows - 2 - BOX_ROWS) / 2.0;
    for (int i = 0; i < count; i++) {
        double angle = 2 * M_PI * i / count - M_PI / 2;
        places[i] =
            (struct place_in_ring){rows->nodes[i], middle + width * cos(angle), centre + height * sin(angle)};
        draw_box(view, &places[i], cells);
    }
    for (int i = 0; i < count && travel_time_ms(view->model); i++)
        draw_messages(view, places, count, &places[i], cells);
}
