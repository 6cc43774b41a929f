/* Divides the main screen into panels. They get room in the order of their importance: the header, the
 * cluster's status, the queens and the footer; then the drones, the election and the events. If there is not
 * enough room, the last of them are left out.
 *
 * A large screen also has a stage: the election beside the picture of the cluster. People follow small arrows
 * in that picture, so the stage has a fixed place, and the panels above and below it get what is left. */
#include <sys/param.h>

#include "views/layout.h"
#include "views/ring.h"

#define PANEL_ROWS         2  /* a heading and one line; a panel with less is left out */
#define FULL_ROWS          24 /* from this height on, each panel keeps some rows */
#define AIRY_ROWS          36 /* from this height on, there is an empty line between panels */
#define LOG_AIRY_ROWS      39 /* replaces AIRY_ROWS if the Raft logs are shown, which matter more */
#define EVENTS_ROWS        5
#define DETAILS_ROWS       12
#define DRONE_DETAILS_ROWS 8
#define EVENTS_ROWS_MIN    3
#define LISTS_ROWS         6 /* for the events, and the tasks beside them */
#define ELECTION_ROWS_MIN  4
#define OLD_ELECTION_ROWS  8  /* enough for an election that is no longer recent */
#define ROOMY_ROWS         12 /* for a usual election and some events */
#define STAGE_ROWS         17 /* for the election beside the picture of the cluster */
#define STAGE_ROWS_MIN     14
#define LANES_COLUMNS      53 /* for the times and texts of an election */
#define LANE_COLUMNS       4
#define LANES_MIN          5  /* fewer lanes get as much width as this many */
#define EVENTS_COLUMNS     93 /* for a decision about a program whose name has 23 characters */
#define MOVE_COLUMNS       77 /* for the lines about the move of a program with a short name */
#define SIDE_COLUMNS_MIN   35 /* for a panel beside the events */
#define COLUMN_GAP         2
#define NOTICE_ROWS        1 /* the height that a notice rarely exceeds */
#define LOAD_ROWS          1
#define COMMITS_ROWS       4
#define COMMITS_ROWS_MIN   3 /* beside the Raft logs */

/* A panel's claim to the rows of a column. An array of these is in the order of importance. */
struct share {
    struct area *area;
    int wanted;
    /* The number of rows that the more important panels must leave for this one. */
    int kept;
};

/* Divides `room` rows among the panels, in their order. Each panel gets the rows that it wants, as far as the
 * later panels keep theirs. A panel that would be too small gets no rows. */
static void divide(const struct share *shares, int count, int room)
{
    int kept = 0;
    for (int i = 0; i < count; i++)
        kept += shares[i].kept;
    for (int i = 0; i < count; i++) {
        kept -= shares[i].kept;
        int rows = MIN(shares[i].wanted, room - kept);
        if (rows < PANEL_ROWS && rows < shares[i].wanted)
            rows = 0;
        shares[i].area->rows = MAX(rows, 0);
        room -= shares[i].area->rows;
    }
}

/* Places the panels that have rows below each other, with a gap between them. */
static void stack(struct area *const areas[], int count, struct area column, int gap)
{
    for (int i = 0; i < count; i++) {
        areas[i]->column = column.column;
        areas[i]->columns = column.columns;
        areas[i]->row = column.row;
        if (areas[i]->rows > 0)
            column.row += areas[i]->rows + gap;
    }
}

/* Lays out a narrow screen with open details. These replace the events and, if necessary, the list of nodes
 * that does not have the selection. */
static void make_details(struct area body, const struct panels_content *content, struct panels *panels)
{
    bool is_drone = content->drones_first;
    int list = 1 + (is_drone ? content->drones : content->queens);
    int others = !content->lacks_drones + (is_drone ? content->queens : content->drones);
    int needed = is_drone ? DRONE_DETAILS_ROWS : DETAILS_ROWS;
    struct share shares[] = {
        {is_drone ? &panels->drones : &panels->queens, list, 0},
        {is_drone ? &panels->queens : &panels->drones, body.rows >= list + others + needed ? others : 0, 0},
        {&panels->details, body.rows, MIN(needed, body.rows / 2)}};
    divide(shares, 3, body.rows);
    struct area *const areas[] = {&panels->queens, &panels->drones, &panels->details};
    stack(areas, 3, body, 0);
}

/* Removes `rows` rows and a gap from the top of `column`, and returns the area of these rows. If the rest
 * would be too small for a panel, the returned area includes the rest. */
static struct area take_rows(struct area *column, int rows, int gap)
{
    struct area taken = *column;
    if (rows <= 0)
        return (struct area){0};
    if (column->rows - rows - gap >= PANEL_ROWS)
        taken.rows = rows;
    column->row += taken.rows + gap;
    column->rows = MAX(column->rows - taken.rows - gap, 0);
    return taken;
}

/* Narrows `area` to `columns` columns, and returns the part at its right, after a gap. */
static struct area take_right(struct area *area, int columns)
{
    struct area right = {area->column + columns + COLUMN_GAP, area->row, area->columns - columns - COLUMN_GAP,
                         area->rows};
    area->columns = columns;
    return right;
}

/* Returns how many of a column's `rows` the election gets. It leaves `kept` rows to the other panels, unless
 * it is recent and needs them. */
static int election_rows(const struct panels_content *content, int rows, int kept)
{
    int least = content->election_rows_min;
    if (!content->is_election_new)
        least = MIN(least, OLD_ELECTION_ROWS);
    if (rows >= least + (content->is_election_new ? 0 : kept))
        return MAX(least, MIN(content->election_rows, rows - kept));
    return content->is_election_new && rows >= ELECTION_ROWS_MIN ? rows : 0;
}

/* Returns the width of the left part of a wide screen: half of `columns`, unless the election's lanes need
 * more. */
static int left_columns(int columns, const struct panels_content *content)
{
    int wanted = LANES_COLUMNS + LANE_COLUMNS * MAX(content->queens, LANES_MIN);
    return content->has_details || wanted > columns * 2 / 3 ? columns / 2 : MAX(columns / 2, wanted);
}

/* Places the details in the right half of `below`, above the log of the same node, and narrows `below`. */
static void make_side(struct area *below, const struct panels_content *content, struct panels *panels)
{
    struct area right = take_right(below, below->columns / 2);
    panels->details =
        take_rows(&right, content->has_messages ? MAX(right.rows / 2, DETAILS_ROWS) : right.rows, 0);
    panels->messages = right;
}

/* Places the events in `area`. The tasks go at their right, or below them if details are open. Without
 * tasks, the events get `wanted` columns, beside commits that had no room above, or beside the messages. */
static void make_lists(struct area area, int wanted, const struct panels_content *content,
                       struct panels *panels)
{
    int columns = MAX(area.columns / 2, MIN(wanted, area.columns - COLUMN_GAP - SIDE_COLUMNS_MIN));
    bool lacks_commits = content->has_commits && panels->cluster.rows > 0 && panels->commits.rows == 0;
    panels->events = area;
    if (content->has_tasks && content->has_details) {
        panels->events = take_rows(&area, area.rows / 2, 0);
        panels->tasks = area;
    } else if (content->has_tasks) {
        int needed = content->has_move ? MOVE_COLUMNS : 0;
        panels->tasks = take_right(&panels->events, MAX(area.columns / 2, needed));
    } else if (lacks_commits && area.rows >= COMMITS_ROWS_MIN) {
        panels->commits = take_right(&panels->events, columns);
    } else if (content->has_messages && !content->has_details) {
        panels->messages = take_right(&panels->events, columns);
    }
}

/* Lays out the panels below the lists of nodes on a wide screen that has no stage. */
static void make_wide(struct area below, const struct panels_content *content, int gap, struct panels *panels)
{
    if (content->has_details)
        make_side(&below, content, panels);
    int kept = gap + (content->has_tasks ? LISTS_ROWS : EVENTS_ROWS_MIN) * (content->has_details ? 2 : 1);
    panels->election = take_rows(&below, election_rows(content, below.rows, kept), gap);
    make_lists(below, EVENTS_COLUMNS, content, panels);
}

/* Places the panel of commits at the right of the drones, or in their place if the system has no drones. */
static void make_commits(const struct panels_content *content, struct panels *panels)
{
    if (!content->lacks_drones) {
        panels->commits = take_right(&panels->drones, left_columns(panels->drones.columns, content));
        return;
    }
    panels->commits = panels->drones;
    panels->drones.rows = 0;
}

/* Returns the number of rows that long lists of nodes must leave for the panels below them. */
static int rows_kept_below(int rows, const struct panels_content *content, bool is_wide)
{
    int kept = EVENTS_ROWS;
    if (is_wide)
        kept = MAX(kept, content->has_tasks ? rows * 2 / 5 : rows / 4);
    if (content->is_election_new)
        kept = MAX(kept, MIN(content->election_rows_min + EVENTS_ROWS_MIN, rows / 2));
    return kept;
}

static int gap_rows(struct area body, const struct panels_content *content)
{
    return body.rows + content->notice_rows >= AIRY_ROWS - 3;
}

/* Lays out the panels below the lists of nodes. */
static void make_below(struct area below, const struct panels_content *content, bool is_wide, int gap,
                       struct panels *panels)
{
    if (is_wide) {
        make_wide(below, content, gap, panels);
        return;
    }
    int kept = gap + (below.rows > ROOMY_ROWS || content->has_newer_move ? EVENTS_ROWS : EVENTS_ROWS_MIN);
    panels->election = take_rows(&below, election_rows(content, below.rows, kept), gap);
    panels->events = below;
}

/* Returns the rows that the drones want, with their heading. The idle ones share a line. */
static int drone_rows(const struct panels_content *content)
{
    return !content->lacks_drones + content->drones - MAX(content->idle_drones - 1, 0);
}

/* Lays out the queens, the drones and the panels below them, without the panel of Raft logs. */
static void make_body(struct area body, const struct panels_content *content, bool is_wide, bool is_full,
                      struct panels *panels)
{
    int gap = gap_rows(body, content), part = is_full ? body.rows / 4 : 0;
    int queens = 1 + content->queens, drones = drone_rows(content);
    bool has_commits = is_wide && is_full && content->has_commits;
    if (has_commits)
        drones = MAX(drones, COMMITS_ROWS);
    struct area below = {0};
    struct share shares[] = {
        {&panels->queens, queens, MIN(queens, MAX(part, content->drones_first ? 0 : PANEL_ROWS))},
        {&panels->drones, drones, MIN(drones, part)},
        {&below, body.rows, is_full ? rows_kept_below(body.rows, content, is_wide) : 0}};
    if (content->drones_first) {
        struct share first = shares[0];
        shares[0] = shares[1];
        shares[1] = first;
    }
    divide(shares, 3, body.rows - 3 * gap);
    body.row += gap;
    stack((struct area *const[]){&panels->queens, &panels->drones, &below}, 3, body, gap);
    if (has_commits)
        make_commits(content, panels);
    make_below(below, content, is_wide, gap, panels);
}

/* Places the Raft logs at the left of `area`, and the drones above the commits at its right. The commits are
 * left out if the drones leave no room for them. */
static void make_log_beside_drones(struct area area, const struct panels_content *content,
                                   struct panels *panels)
{
    int drones = MIN(drone_rows(content), area.rows), most = left_columns(area.columns, content);
    bool has_commits = content->has_commits && drones + COMMITS_ROWS_MIN <= area.rows;
    bool has_drone_table = content->idle_drones < content->drones;
    panels->log = area;
    if (drones == 0 && !has_commits)
        return;
    struct area side = take_right(&panels->log, has_drone_table ? area.columns - most : most);
    panels->drones = (struct area){side.column, side.row, side.columns, drones};
    if (has_commits)
        panels->commits = view_below(side, drones);
}

/* Lays out the body as make_body does, and adds the panel of Raft logs: below the drones or, on a wide
 * screen, at the left of the drones and the commits. Returns false and changes nothing if the election or the
 * events would lack room. The notice does not count for that, since it comes and goes. */
static bool make_with_log(struct area body, const struct panels_content *content, bool is_wide,
                          struct panels *panels)
{
    int gap = gap_rows(view_below(body, LOG_AIRY_ROWS - AIRY_ROWS), content);
    int queens = 1 + content->queens, log = 1 + queens, drones = drone_rows(content);
    int commits = is_wide && content->has_commits ? COMMITS_ROWS_MIN : 0;
    int middle = is_wide ? MAX(log, drones + commits) : log + (drones ? drones + gap : 0);
    struct area below = view_below(body, queens + middle + 3 * gap);
    int needed = ROOMY_ROWS + EVENTS_ROWS;
    if (is_wide)
        needed = STAGE_ROWS_MIN + gap + (content->has_tasks ? LISTS_ROWS : EVENTS_ROWS_MIN) + NOTICE_ROWS;
    if (below.rows + content->notice_rows < needed)
        return false;
    panels->queens = (struct area){body.column, body.row + gap, body.columns, queens};
    struct area side = {body.column, body.row + queens + 2 * gap, body.columns, middle};
    if (is_wide) {
        make_log_beside_drones(side, content, panels);
    } else {
        panels->drones = (struct area){side.column, side.row, side.columns, drones};
        panels->log = view_below(side, drones ? drones + gap : 0);
    }
    make_below(below, content, is_wide, gap, panels);
    return true;
}

/* ---- the stage ---- */

/* The fixed rows of a screen with a stage, from top to bottom. The events get the rows below them. */
struct stage_plan {
    struct area queens;
    /* For the Raft logs, the drones and the commits. */
    struct area middle;
    struct area stage;
    int gap;
    bool has_log;
};

/* Divides `body`, which includes the rows of the notice and the load. Returns false if it is too low for a
 * stage. The plan must not depend on anything that changes while the members stay the same. So it reserves
 * rows for drones that are still idle, for the commits, and for the notice and the load. */
static bool plan_stage(struct area body, const struct panels_content *content, bool has_log,
                       struct stage_plan *plan)
{
    int gap = body.rows >= (has_log ? LOG_AIRY_ROWS : AIRY_ROWS) - 3;
    int queens = 1 + content->queens, drones = !content->lacks_drones + content->drones;
    int least = has_log ? 1 + queens : MIN(drones, PANEL_ROWS), wanted = 0;
    if (drones > 0)
        wanted = has_log ? drones + COMMITS_ROWS_MIN : MAX(drones, COMMITS_ROWS);
    int gaps = (least > 0 ? 4 : 3) * gap;
    int spare = body.rows - queens - STAGE_ROWS_MIN - EVENTS_ROWS_MIN - NOTICE_ROWS - LOAD_ROWS - gaps;
    if (spare < least)
        return false;
    struct area rest = view_below(body, gap);
    *plan = (struct stage_plan){.gap = gap, .has_log = has_log};
    plan->queens = take_rows(&rest, queens, gap);
    plan->middle = take_rows(&rest, MAX(least, MIN(wanted, MIN(spare, body.rows / 4))), gap);
    int rows = MIN(rest.rows - gap - LISTS_ROWS, MAX(rest.rows * 2 / 3, STAGE_ROWS));
    int most = STAGE_ROWS_MIN / 2 + 4 * content->queens;
    plan->stage = take_rows(&rest, MIN(MAX(rows, STAGE_ROWS_MIN), most), gap);
    return true;
}

/* Places the panels between the queens and the stage. */
static void make_middle(const struct stage_plan *plan, const struct panels_content *content,
                        struct panels *panels)
{
    if (plan->has_log) {
        make_log_beside_drones(plan->middle, content, panels);
        return;
    }
    panels->drones = plan->middle;
    if (content->has_commits && plan->middle.rows >= COMMITS_ROWS_MIN)
        make_commits(content, panels);
    panels->drones.rows = MIN(drone_rows(content), plan->middle.rows);
}

/* Places the panels below the stage, in `area`. As long as there is no election, the events also take its
 * place. */
static void make_below_stage(struct area area, const struct panels_content *content, struct panels *panels)
{
    if (area.rows < PANEL_ROWS)
        area.rows = 0;
    make_lists(area, content->election_rows > 0 ? EVENTS_COLUMNS : panels->election.columns, content, panels);
    if (content->election_rows > 0)
        return;
    panels->events.columns = MIN(panels->events.columns, panels->election.columns);
    panels->events.rows += area.row - panels->election.row;
    panels->events.row = panels->election.row;
    panels->election = (struct area){0};
}

/* Lays out a wide screen with a stage. Returns false and changes nothing if there is no room for a stage, or
 * if drones that work or are selected need its rows. */
static bool make_with_stage(const struct panels_content *content, struct panels *panels)
{
    struct area body = panels->whole_body;
    struct stage_plan plan;
    bool has_room = content->has_log && plan_stage(body, content, true, &plan);
    if (!has_room && !plan_stage(body, content, false, &plan))
        return false;
    struct area election = plan.stage;
    struct area cluster = take_right(&election, left_columns(body.columns, content));
    if (election.columns < LANES_COLUMNS + LANE_COLUMNS * content->queens ||
        !ring_fits(content->queens, cluster.columns, cluster.rows - 1))
        return false;
    bool are_drones_watched = content->has_used_drones || content->drones_first;
    if (are_drones_watched && drone_rows(content) > plan.middle.rows)
        return false;
    panels->queens = plan.queens;
    panels->election = election;
    panels->cluster = cluster;
    make_middle(&plan, content, panels);
    int rows_above = plan.stage.row + plan.stage.rows + plan.gap - body.row;
    make_below_stage(view_below(panels->body, rows_above), content, panels);
    return true;
}

void panels_make(int columns, int rows, const struct panels_content *content, struct panels *panels)
{
    *panels = (struct panels){0};
    if (columns < UI_PANELS_COLUMNS_MIN || rows < UI_PANELS_ROWS_MIN) {
        panels->is_line = true;
        panels->header = panels->prompt = (struct area){0, 0, columns, MIN(rows, 1)};
        return;
    }
    panels->header = (struct area){0, 0, columns, 1};
    panels->alert = (struct area){0, 1, columns, 1};
    panels->footer = panels->prompt =
        (struct area){0, rows - content->has_footer, columns, content->has_footer};
    struct area body = {0, 2, columns, rows - 2 - content->has_footer};
    panels->whole_body = body;
    if (content->has_load && body.rows - content->notice_rows > 2 * PANEL_ROWS) {
        body.rows -= LOAD_ROWS;
        panels->load = (struct area){0, body.row + body.rows, columns, LOAD_ROWS};
    }
    body.rows -= content->notice_rows;
    panels->notice = (struct area){0, body.row + body.rows, columns, content->notice_rows};
    panels->body = body;
    bool is_full = rows >= FULL_ROWS - !content->has_footer, is_wide = columns >= UI_WIDE_COLUMNS;
    panels->has_drones_in_line = content->idle_drones > 1 && !(content->has_details && !is_wide);
    bool wants_stage = content->has_cluster && is_wide && !content->has_details && !content->has_all_events;
    if (wants_stage && make_with_stage(content, panels))
        return;
    if (content->has_all_events)
        panels->events = body;
    else if (content->has_details && !is_wide)
        make_details(body, content, panels);
    else if (!content->has_log || !make_with_log(body, content, is_wide, panels))
        make_body(body, content, is_wide, is_full, panels);
}
