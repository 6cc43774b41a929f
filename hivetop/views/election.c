/* Draws the last election or write as a sequence diagram, with a vertical lane for each queen and a row for
 * each step. The diagram is a panel of the main screen, and is also shown below the picture of the
 * cluster. */
#include "views/election.h"

#include <math.h>
#include <sys/param.h>

#include "model/last_election.h"
#include "ui/raft_log.h"
#include "views/raft_log.h"
#include "views/ring.h"

#define ARRIVAL            0.7 /* the part of a step in which its arrows move */
#define PICTURE_ROWS       15  /* until the picture has this many rows, the diagram below it gets few */
#define NARRATION_ROWS_MIN (ELECTION_HEAD_ROWS + 2)
#define NARRATION_COLUMNS  100
#define NEW_ELECTION_US    30000000
#define NEW_WRITE_US       120000000 /* longer, as the user has asked for the write and reads every row */
#define WRITE_STEPS_MIN    10

static const enum style tone_styles[] = {
    [LANES_PLAIN] = STYLE_NORMAL, [LANES_FAINT] = STYLE_FOLLOWER, [LANES_ASKING] = STYLE_WARNING,
    [LANES_GOOD] = STYLE_GOOD,    [LANES_BAD] = STYLE_BAD,        [LANES_LEADING] = STYLE_LEADER,
    [LANES_ASLEEP] = STYLE_PAUSED};

void view_measure_election(const struct view *view, struct panels_content *content)
{
    const struct election *election = view->election.election;
    const struct write_diagram *write = view->election.write;
    int64_t now_us = view->model->unix_ms * 1000;
    if (write->count) {
        content->election_rows = ELECTION_HEAD_ROWS + write->count;
        content->election_rows_min = ELECTION_HEAD_ROWS + MIN(write->count, WRITE_STEPS_MIN);
        content->is_election_new = now_us - write->steps[write->count - 1].time_us < NEW_WRITE_US;
    } else if (election->count) {
        content->election_rows = ELECTION_HEAD_ROWS + election->count;
        content->election_rows_min = ELECTION_HEAD_ROWS + election_essential_steps(election);
        content->is_election_new =
            election->term_before && now_us - election->steps[election->count - 1].time_us < NEW_ELECTION_US;
    }
}

/* Makes the rows of both diagrams, and chooses the one to show: the write if it has steps, or else the
 * election. */
static void make_rows(struct election_view *shown)
{
    election_draw(shown->election);
    write_draw(shown->write);
    shown->lanes = shown->write->count ? &shown->write->lanes : &shown->election->lanes;
}

/* Converts a position (see ui/election_player.h) into the number of steps that have begun and the progress of
 * the last one. Also records whether the queens' timers and messages are to be fetched. */
static void set_position(struct ui *ui, struct view *view, double position, bool wants_motion)
{
    struct election_view *shown = &view->election;
    shown->begun = (int)fmin(fmax(ceil(position), 1), shown->lanes->row_count);
    shown->progress = fmin((position - shown->begun + 1) / ARRIVAL, 1);
    if (ui->raft_log)
        ui->raft_log->wants_motion = wants_motion && model_supports(view->model, SYSTEM_MOTION);
}

void view_show_election(struct ui *ui, struct view *view, double position, bool wants_motion)
{
    make_rows(&view->election);
    set_position(ui, view, position, wants_motion);
}

void view_unfold_election(struct ui *ui, struct view *view)
{
    struct election_view *shown = &view->election;
    int rows = view_below(view->panels.election, ELECTION_HEAD_ROWS).rows;
    election_condense(shown->election, rows);
    write_condense(shown->write, rows);
    make_rows(shown);
    int64_t begin_us = shown->write->count ? shown->write->begin_us : shown->election->begin_us;
    double position = shown->lanes->row_count;
    if (ui->moment.is_animated && !view->model->slow)
        position = player_unfolded(shown->lanes, begin_us, view->model->unix_ms);
    shown->is_replay = view->is_moving = position < shown->lanes->row_count;
    bool has_cluster = view->panels.cluster.rows > 0 && !ui_is_picture(ui);
    set_position(ui, view, position, has_cluster && view->model->slow);
}

/* ---- lanes ---- */

int view_find_queen(const struct model *model, const char *name)
{
    for (int i = 0; i < (int)model->queen_count; i++) {
        char own[HIVE_NAME_BYTES];
        last_election_name(model, model->nodes[i], own);
        if (strcmp(own, name) == 0)
            return i;
    }
    return -1;
}

struct sheet {
    struct cells *cells;
    struct area area;
    struct lanes_layout layout;
};

static void put(const struct sheet *sheet, int column, int row, enum style style, const char *text)
{
    cells_put(sheet->cells, sheet->area.column + column, sheet->area.row + row, sheet->area.columns - column,
              style, text);
}

/* Writes the note beside the names of the lanes, such as how many votes win or how many lanes are hidden. */
static void format_note(const struct election_view *shown, int hidden, char *note, size_t bytes)
{
    if (hidden)
        snprintf(note, bytes, "and %d more", hidden);
    else if (shown->write->count)
        write_note(shown->write, note, bytes);
    else
        election_note(shown->election, note, bytes);
    for (int i = 0; i < shown->lanes->row_count; i++)
        if (memchr(shown->lanes->rows[i].signs, LANES_SIGN_SILENT, LANES_MAX) && !strchr(note, '?'))
            format_append(note, bytes, "%s? no answer", note[0] ? "; " : "");
}

/* Draws the queens' names above their lanes, in the style of their states in the row `last`, and then the
 * note. */
static void draw_names(const struct sheet *sheet, const struct view *view, const struct lanes_row *last)
{
    static const enum style styles[] = {[LANES_LINE_UP] = STYLE_HEADING,  [LANES_LINE_LEADER] = STYLE_LEADER,
                                        [LANES_LINE_CUT_OFF] = STYLE_BAD, [LANES_LINE_PAUSED] = STYLE_PAUSED,
                                        [LANES_LINE_DOWN] = STYLE_BAD,    [LANES_LINE_NO_VOTE] = STYLE_DIM,
                                        [LANES_LINE_UNKNOWN] = STYLE_DIM};
    const struct lanes_layout *layout = &sheet->layout;
    const struct lanes *lanes = view->election.lanes;
    int end = 0, hidden = lanes->count - lanes_size(layout->shown) + lanes->unnamed;
    for (int lane = 0; lane < lanes->count; lane++) {
        if (!(layout->shown & LANES_BIT(lane)))
            continue;
        const char *label = lanes_label(lanes, layout, lane);
        char name[HIVE_ADDRESS_BYTES];
        bool is_shortened = label > lanes->names[lane] + 1;
        int queen = is_shortened ? view_find_queen(view->model, lanes->names[lane]) : -1;
        if (queen >= 0) { /* the ends of long names may be alike */
            node_short_name(view->model, view->model->nodes[queen], layout->pitch - 1, name);
            label = name;
        }
        int column = layout->lanes_column + lanes_offset(layout, lane);
        put(sheet, column, 0, styles[last->lines[lane]], label);
        end = column + cells_width(label);
    }
    char note[64];
    format_note(&view->election, hidden, note, sizeof note);
    int column =
        end + lanes->has_client < layout->text_column ? layout->text_column : end + 1 + lanes->has_client;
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

/* Draws only the lanes' vertical lines in the screen row `at`, in the state that they have after `row`. */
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
    if (row->is_note) {
        put(sheet, layout->lanes_column, at, STYLE_HEADING, lanes_text(row, layout));
        return;
    }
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

/* Returns true if an empty row is drawn before `step`. If `room` allows it, all steps are set apart, or at
 * least each request together with its answers. */
static bool has_gap_before(const struct lanes *lanes, int step, int room)
{
    int rows = lanes->row_count;
    for (int i = 1; i < lanes->row_count; i++)
        rows += !lanes->rows[i].is_answer;
    return 2 * lanes->row_count - 1 <= room || (rows <= room && !lanes->rows[step].is_answer);
}

/* Draws the queens' names, and the latest rows that fit, up to the current step. With `has_gaps`, spare rows
 * set the steps apart. */
static void draw_lanes(const struct view *view, struct cells *cells, struct area area, bool has_gaps)
{
    const struct election_view *shown = &view->election;
    const struct lanes *lanes = shown->lanes;
    struct sheet sheet = {cells, area, lanes_fit(lanes, area.columns)};
    int room = area.rows - 1, last = shown->begun - 1, at = 1;
    draw_names(&sheet, view, &lanes->rows[last]);
    for (int step = last < room ? 0 : last + 1 - room; step <= last; step++) {
        if (has_gaps && step > 0 && has_gap_before(lanes, step, room))
            draw_lines(&sheet, at++, &lanes->rows[step - 1]);
        draw_row(&sheet, at++, &lanes->rows[step], step == last ? shown->progress : 1);
    }
    while (at < area.rows && !lanes->rows[last].is_note)
        draw_lines(&sheet, at++, &lanes->rows[last]);
}

static void draw_heading(const struct view *view, struct cells *cells, struct area area, const char *tail,
                         enum style style)
{
    char result[LANES_TEXT_BYTES], title[sizeof result + 16];
    if (view->election.write->count) {
        snprintf(title, sizeof title, "WRITE %s", view->election.write->title);
    } else {
        election_title(view->election.election, result, sizeof result);
        snprintf(title, sizeof title, "%s %s", view->election.election->last_round ? "ELECTION" : "PRE-VOTE",
                 result);
    }
    view_heading(cells, area, &(struct heading){title, false, tail, style});
}

void view_election(const struct view *view, struct cells *cells, struct area area)
{
    const struct election *election = view->election.election;
    const struct write_diagram *write = view->election.write;
    if (area.rows <= ELECTION_HEAD_ROWS || !view->election.lanes->row_count)
        return;
    char age[FORMAT_BYTES], tail[FORMAT_BYTES + sizeof WHOLE_KEY_TEXT + 16];
    int64_t since_us = election->is_won ? election->won_us : election->begin_us;
    int64_t age_ms = view->model->unix_ms - (write->count ? write->begin_us : since_us) / 1000;
    format_age(age_ms > 0 ? age_ms : 0, age);
    const char *key = write->count && !view->panels.log.rows ? WHOLE_KEY_TEXT "; " : "";
    snprintf(tail, sizeof tail, election->is_won || write->count ? "%s%s ago" : "%sfor %s", key, age);
    if (view->election.is_replay)
        draw_heading(view, cells, area, " REPLAY ", STYLE_TITLE_NOTE);
    else
        draw_heading(view, cells, area, tail, STYLE_DIM);
    draw_lanes(view, cells, (struct area){area.column + 1, area.row + 1, area.columns - 1, area.rows - 1},
               true);
    for (int row = 0; row < area.rows; row++)
        cells_tag(cells, area.column, area.row + row, area.columns, TAG(TAG_KEY, 'v'));
}

/* ---- the picture ---- */

/* Draws the heading and the ring of queens, at the current step during a replay and otherwise as they are
 * now. */
static void draw_picture(const struct view *view, struct cells *cells, struct area area,
                         const struct heading *heading)
{
    struct ring ring = {0};
    if (view->election.is_replay && view->election.write->count)
        ring_of_write_step(&ring, view);
    else if (view->election.is_replay)
        ring_of_step(&ring, view);
    else
        ring_of_present(&ring, view);
    view_heading(cells, area, heading);
    int rows = area.rows - 1 - ring_drone_rows(view->model, area.columns, area.rows - 1);
    ring_draw(&ring, cells, (struct area){area.column, area.row + 1, area.columns, rows});
    ring_draw_drones(view, cells, view_below(area, 1 + rows));
}

void view_cluster(const struct view *view, struct cells *cells, struct area area)
{
    struct heading heading = {"CLUSTER", false, view->election.is_replay ? " REPLAY " : NULL,
                              STYLE_TITLE_NOTE};
    if (area.rows > 1)
        draw_picture(view, cells, area, &heading);
}

/* Returns the note that says whether the picture shows live timers and messages, or NULL if there is no
 * note. */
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

/* Returns how many of the `rows` of the whole body the picture gets. The diagram, the notice and the load
 * share the others, so that the picture keeps its size while they grow and shrink. */
static int picture_rows(int rows)
{
    if (rows < 2 * NARRATION_ROWS_MIN)
        return rows - 1;
    int below = MIN(rows - PICTURE_ROWS - 1, rows * 2 / 5);
    return rows - MAX(below, NARRATION_ROWS_MIN);
}

void view_election_screen(const struct view *view, struct cells *cells, const char *keys)
{
    const struct election_view *shown = &view->election;
    struct heading heading = {"CLUSTER", true, note_of_present(view), STYLE_DIM};
    struct area area = view->panels.whole_body;
    char place[64];
    area.rows = picture_rows(area.rows);
    if (area.rows < 2)
        return;
    if (shown->is_replay) {
        snprintf(place, sizeof place, " REPLAY step %d of %d ", shown->begun, shown->lanes->row_count);
        heading.tail = place;
        heading.tail_style = STYLE_TITLE_NOTE;
    }
    draw_picture(view, cells, area, &heading);
    struct area below = view_below(view->panels.body, area.rows);
    if (below.rows <= ELECTION_HEAD_ROWS || !shown->lanes->row_count)
        return;
    draw_heading(view, cells, below, keys, STYLE_KEY);
    int margin = (area.columns - NARRATION_COLUMNS - 2 * shown->lanes->count) / 2;
    if (margin < 0)
        margin = 0;
    struct area lanes = {area.column + 1 + margin, below.row + 1, area.columns - 1 - 2 * margin,
                         below.rows - 1};
    draw_lanes(view, cells, lanes, false);
}
