/* The lanes of an election on the screen, alone and below the picture of the cluster. */
#include "views/election.h"

#include <math.h>

#include "ui/raft_log.h"
#include "views/ring.h"

#define ARRIVAL            0.7 /* the part of a step in which its arrows move */
#define PICTURE_ROWS       15  /* the lanes below the picture get few rows until it has these */
#define NARRATION_ROWS_MIN (ELECTION_HEAD_ROWS + 2)
#define NARRATION_COLUMNS  100

static const enum style tone_styles[] = {
    [LANES_PLAIN] = STYLE_NORMAL, [LANES_FAINT] = STYLE_FOLLOWER, [LANES_ASKING] = STYLE_WARNING,
    [LANES_GOOD] = STYLE_GOOD,    [LANES_BAD] = STYLE_BAD,        [LANES_LEADING] = STYLE_LEADER,
    [LANES_ASLEEP] = STYLE_PAUSED};

void view_show_election(struct ui *ui, struct view *view, double position, bool wants_motion)
{
    struct election_view *shown = &view->election;
    election_draw(shown->election);
    shown->begun = (int)fmin(fmax(ceil(position), 1), shown->election->count);
    shown->progress = fmin((position - shown->begun + 1) / ARRIVAL, 1);
    if (ui->raft_log)
        ui->raft_log->wants_motion =
            wants_motion && hive_system_has(model_system(view->model), SYSTEM_MOTION);
}

void view_unfold_election(struct ui *ui, struct view *view)
{
    struct election *election = view->election.election;
    election_condense(election, view_below(view->panels.election, ELECTION_HEAD_ROWS).rows);
    double position = election->count;
    if (ui->moment.is_animated && !view->model->slow)
        position = player_unfolded(election, view->model->unix_ms);
    view->election.is_replay = view->is_moving = position < election->count;
    bool has_cluster = view->panels.cluster.rows > 0 && !ui_is_picture(ui);
    view_show_election(ui, view, position, has_cluster && view->model->slow);
}

/* ---- lanes ---- */

struct sheet {
    struct cells *cells;
    struct area area;
    struct lanes_layout layout;
};

static void put(const struct sheet *sheet, int column, int row, enum style style, const char *text)
{
    if (column < sheet->area.columns)
        cells_put(sheet->cells, sheet->area.column + column, sheet->area.row + row,
                  sheet->area.columns - column, style, text);
}

static void draw_names(const struct sheet *sheet, const struct view *view, const struct lanes_row *last)
{
    static const enum style styles[] = {[LANES_LINE_UP] = STYLE_HEADING,
                                        [LANES_LINE_LEADER] = STYLE_LEADER,
                                        [LANES_LINE_CUT_OFF] = STYLE_BAD,
                                        [LANES_LINE_PAUSED] = STYLE_PAUSED,
                                        [LANES_LINE_DOWN] = STYLE_BAD};
    const struct lanes_layout *layout = &sheet->layout;
    const struct election *election = view->election.election;
    int end = 0, hidden = election->lanes.count - lanes_size(layout->shown);
    for (int lane = 0; lane < election->lanes.count; lane++) {
        if (!(layout->shown & LANES_BIT(lane)))
            continue;
        const char *label = lanes_label(&election->lanes, layout, lane);
        char name[HIVE_ADDRESS_BYTES];
        if (label > election->lanes.names[lane] + 1 && lane < (int)view->model->queen_count) {
            node_short_name(view->model, view->model->nodes[lane], layout->pitch - 1,
                            name); /* the ends of long names may be alike */
            label = name;
        }
        int column = layout->lanes_column + lanes_offset(layout, lane);
        put(sheet, column, 0, styles[last->lines[lane]], label);
        end = column + cells_width(label);
    }
    char note[64];
    if (hidden)
        snprintf(note, sizeof note, "and %d more", hidden);
    else if (election->lacks_votes)
        snprintf(note, sizeof note, "roles as seen; votes are not reported");
    else
        snprintf(note, sizeof note, "%d %s", election->needed,
                 election->needed == 1 ? "vote wins" : "votes win");
    for (int i = 0; i < election->count; i++)
        if (election->steps[i].silent && !strchr(note, '?'))
            format_append(note, sizeof note, "; ? no answer");
    int column = end < layout->text_column ? layout->text_column : end + 1;
    if (column + cells_width(note) <= sheet->area.columns)
        put(sheet, column, 0, STYLE_DIM, note);
}

static void draw_glyphs(const struct sheet *sheet, int at, const struct lanes_row *row, double progress)
{
    struct lanes_glyph glyphs[LANES_GLYPHS];
    lanes_draw(row, &sheet->layout, progress, sheet->cells->unicode, glyphs);
    for (int i = 0; i < sheet->layout.lanes_columns; i++)
        if (glyphs[i].text[0] != ' ')
            put(sheet, sheet->layout.lanes_column + i, at, tone_styles[glyphs[i].tone], glyphs[i].text);
}

/* The lanes as they are after that row. */
static void draw_lines(const struct sheet *sheet, int at, const struct lanes_row *row)
{
    struct lanes_row bare = {0};
    memcpy(bare.lines, row->lines, sizeof bare.lines);
    draw_glyphs(sheet, at, &bare, 0);
}

static void draw_row(const struct sheet *sheet, int at, const struct lanes_row *row, double progress)
{
    const struct lanes_layout *layout = &sheet->layout;
    char time[LANES_TIME_BYTES], tally[LANES_TALLY_BYTES];
    lanes_format_time(row->time_us, time);
    cells_put_right(sheet->cells, sheet->area.column, sheet->area.row + at, LANES_TIME_COLUMNS, STYLE_DIM,
                    time);
    draw_glyphs(sheet, at, row, progress);
    lanes_format_tally(row->votes, row->needed, sheet->cells->unicode, tally);
    if (progress >= 1)
        put(sheet, layout->tally_column, at, row->votes >= row->needed ? STYLE_GOOD : STYLE_WARNING, tally);
    bool stands_out = row->tone == LANES_LEADING || (!row->senders && row->tone != LANES_ASKING);
    put(sheet, layout->text_column, at, stands_out ? tone_styles[row->tone] : STYLE_NORMAL,
        lanes_text(row, layout));
}

/* With room to spare, all steps are set apart, or at least each request with its answers. */
static bool has_gap_before(const struct election *election, int step, int room)
{
    int rows = election->count;
    for (int i = 1; i < election->count; i++)
        rows += !election_is_answer(&election->steps[i]);
    return 2 * election->count - 1 <= room || (rows <= room && !election_is_answer(&election->steps[step]));
}

/* The names, and as many rows up to the present step as fit. */
static void draw_lanes(const struct view *view, struct cells *cells, struct area area)
{
    const struct election_view *shown = &view->election;
    const struct lanes *lanes = &shown->election->lanes;
    struct sheet sheet = {cells, area, lanes_fit(lanes, area.columns)};
    int room = area.rows - 1, last = shown->begun - 1, at = 1;
    draw_names(&sheet, view, &lanes->rows[last]);
    for (int step = last < room ? 0 : last + 1 - room; step <= last; step++) {
        if (step > 0 && has_gap_before(shown->election, step, room))
            draw_lines(&sheet, at++, &lanes->rows[step - 1]);
        draw_row(&sheet, at++, &lanes->rows[step], step == last ? shown->progress : 1);
    }
    while (at < area.rows)
        draw_lines(&sheet, at++, &lanes->rows[last]);
}

static void draw_heading(const struct view *view, struct cells *cells, struct area area, const char *tail,
                         enum style style)
{
    char result[LANES_TEXT_BYTES], title[sizeof result + 16];
    election_title(view->election.election, result, sizeof result);
    snprintf(title, sizeof title, "ELECTION %s", result);
    view_heading(cells, area, &(struct heading){title, false, tail, style});
}

void view_election(const struct view *view, struct cells *cells, struct area area)
{
    const struct election *election = view->election.election;
    if (area.rows <= ELECTION_HEAD_ROWS || !election->count)
        return;
    char age[FORMAT_BYTES], tail[FORMAT_BYTES + 16];
    int64_t age_ms = view->model->unix_ms - (election->is_won ? election->won_us : election->begin_us) / 1000;
    format_age(age_ms > 0 ? age_ms : 0, age);
    snprintf(tail, sizeof tail, election->is_won ? "%s ago" : "for %s", age);
    if (view->election.is_replay)
        draw_heading(view, cells, area, " REPLAY ", STYLE_TITLE_NOTE);
    else
        draw_heading(view, cells, area, tail, STYLE_DIM);
    draw_lanes(view, cells, (struct area){area.column + 1, area.row + 1, area.columns - 1, area.rows - 1});
    for (int row = 0; row < area.rows; row++)
        cells_tag(cells, area.column, area.row + row, area.columns, TAG(TAG_KEY, 'v'));
}

/* ---- the picture ---- */

static void draw_picture(const struct view *view, struct cells *cells, struct area area,
                         const struct heading *heading)
{
    struct ring ring = {0};
    if (view->election.is_replay)
        ring_of_step(&ring, view);
    else
        ring_of_present(&ring, view);
    view_heading(cells, area, heading);
    ring_draw(&ring, cells, (struct area){area.column, area.row + 1, area.columns, area.rows - 1});
}

void view_cluster(const struct view *view, struct cells *cells, struct area area)
{
    struct heading heading = {"CLUSTER", false, view->election.is_replay ? " REPLAY " : NULL,
                              STYLE_TITLE_NOTE};
    if (area.rows > 1)
        draw_picture(view, cells, area, &heading);
}

static const char *note_of_present(const struct view *view)
{
    if (!ring_has_motion(view))
        return view->is_past || view->ui->moment.replay[0] ? "the past has no timers" : NULL;
    if (ring_travel_ms(view->model))
        return "live";
    return view->ui->rights.no_actions || view->ui->rights.is_readonly
               ? "live; messages are too fast to be seen"
               : "live; W shows messages in slow motion";
}

static int narration_rows(const struct election *election, int rows)
{
    int most = rows - PICTURE_ROWS - 1, wanted = ELECTION_HEAD_ROWS + election->count;
    if (!election->count || rows < 2 * NARRATION_ROWS_MIN)
        return 0;
    if (most > rows * 2 / 5)
        most = rows * 2 / 5;
    if (most < NARRATION_ROWS_MIN)
        most = NARRATION_ROWS_MIN;
    return wanted < most ? wanted : most;
}

void view_election_screen(const struct view *view, struct cells *cells, struct area area, const char *keys)
{
    const struct election_view *shown = &view->election;
    struct heading heading = {"CLUSTER", true, note_of_present(view), STYLE_DIM};
    char place[64];
    if (area.rows < 2)
        return;
    if (shown->is_replay) {
        snprintf(place, sizeof place, " REPLAY step %d of %d ", shown->begun, shown->election->count);
        heading.tail = place;
        heading.tail_style = STYLE_TITLE_NOTE;
    }
    int rows = narration_rows(shown->election, area.rows);
    area.rows -= rows;
    draw_picture(view, cells, area, &heading);
    if (!rows)
        return;
    struct area below = {area.column, area.row + area.rows, area.columns, rows};
    draw_heading(view, cells, below, keys, STYLE_KEY);
    int margin = (area.columns - NARRATION_COLUMNS - 2 * shown->election->lanes.count) / 2;
    if (margin < 0)
        margin = 0;
    draw_lanes(
        view, cells,
        (struct area){area.column + 1 + margin, below.row + 1, area.columns - 1 - 2 * margin, rows - 1});
}
