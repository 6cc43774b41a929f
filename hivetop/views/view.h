/* The views: each draws one part of the screen from the model and the state of the interface, and changes
 * neither. */
#ifndef VIEWS_VIEW_H
#define VIEWS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "diagram/election.h"
#include "diagram/write.h"
#include "model/diagnosis.h"
#include "model/format.h"
#include "model/model.h"
#include "model/summary.h"
#include "model/task_list.h"
#include "terminal/cells.h"
#include "ui/keys.h"
#include "ui/ui.h"
#include "views/layout.h"

/* The nodes of a panel, in the order in which they are shown. */
struct rows {
    /* Owned by render(). */
    const struct node **nodes;
    int count;
    /* Those on the screen. */
    int first, shown;
};

/* What is shown of the last election or write in this frame. */
struct election_view {
    /* At most one of them has steps. From the layout: its lanes, with a row for each step. */
    struct election *election;
    struct write_diagram *write;
    const struct lanes *lanes;
    /* The steps that have begun, and how far the last of them is, from 0 to 1. */
    int begun;
    double progress;
    /* The picture shows that step, and not the present. */
    bool is_replay;
};

/* All that a frame is drawn from. */
struct view {
    const struct model *model;
    const struct ui *ui;
    struct summary summary;
    /* UI_PANEL_QUEENS, UI_PANEL_DRONES. */
    struct rows rows[2];
    /* NULL: there are no nodes. */
    const struct node *selected;
    struct diagnosis diagnosis;
    /* From the layout: the whole terminal, the places in it, and what is shown of the election. */
    struct area all;
    struct panels panels;
    struct election_view election;
    /* Something moves, so the next frame is due after PLAYER_FRAME_MS. */
    bool is_moving;
    /* There is a safety violation. */
    bool is_broken;
    /* A moment of the last hour is shown; then the second line is about the present. */
    bool is_past;
};

/* ---- the panels of the main screen ---- */

/* Places and scrolls the panels, as the `layout` of a screen; and draws all but the details. */
void view_layout_panels(struct ui *ui, void *state, struct view *view);
void view_panels(const struct view *view, const void *state, struct cells *cells);

void view_header(const struct view *view, struct cells *cells, struct area area);
/* How the cluster is, and which keys help. */
void view_alert(const struct view *view, struct cells *cells, struct area area);
/* The text for which that line has no room at this width, or NULL. */
const char *view_alert_overflow(const struct view *view, int columns);
void view_queens(const struct view *view, struct cells *cells, struct area area);
void view_commits(const struct view *view, struct cells *cells, struct area area);
/* With `has_drones_in_line`, the idle drones have no rows, and share the last line. */
void view_drones(const struct view *view, struct cells *cells, struct area area);
/* Returns true if the drone has had a task. */
bool view_is_used_drone(const struct node *node);
/* The drone is well and has never had a task, so it can share one line with others like it. A drone that is
 * idle between two tasks keeps its row: otherwise, the panels would move all the time. */
bool view_is_idle_drone(const struct view *view, const struct node *node);
void view_events(const struct view *view, struct cells *cells, struct area area);
/* From the line `first` on; `is_paged`: the page keys scroll them. */
void view_details(const struct view *view, struct cells *cells, struct area area, int first, bool is_paged);
/* How many lines they have at this width, without the heading. */
int view_details_lines(const struct view *view, int columns);
void view_newest_tasks(const struct view *view, struct cells *cells, struct area area);
void view_messages_tail(const struct view *view, struct cells *cells, struct area area);
void view_load(const struct view *view, struct cells *cells, struct area area);
/* Replaces all panels on a very small screen. */
void view_line(const struct view *view, struct cells *cells, struct area area);

/* ---- screens of their own ---- */

/* The state is a struct pager. */
void view_messages(const struct view *view, const void *state, struct cells *cells);
void view_evidence(const struct view *view, const void *state, struct cells *cells);
void view_why(const struct view *view, const void *state, struct cells *cells);

/* The area without its first rows. */
struct area view_below(struct area area, int rows);

/* Clears a box of at most that size in the middle of the screen, and returns it. */
struct area view_box(const struct view *view, struct cells *cells, int columns, int rows);

/* Covers the screen with an empty page: its title, the second line if `has_alert`, and a last line. */
void view_page(const struct view *view, struct cells *cells, const char *title, bool has_alert,
               const char *last);

/* ---- words and styles ---- */

enum style view_style(const struct node *node);
/* The node does not answer: its numbers are the last known ones. */
bool view_is_stale(const struct node *node);
extern const enum style view_event_styles[]; /* of each enum event_level */

/* The event with its cause: "q4 became leader of term 7, 34 ms after q2 was lost". */
void view_event_text(const struct events *events, const struct event *event, char *text, size_t bytes);

/* The one rule for panel, list and details: STYLE_NORMAL unless the task needs attention. */
enum style view_task_style(const struct tasks *tasks, const struct task *task);
/* Why no task can be shown, or NULL. */
const char *view_no_tasks(const struct view *view, const struct tasks *tasks);

/* The state of the replication to this peer. */
const char *view_progress(const struct hive_peer_health *peer);

/* ---- tables ---- */

#define TABLE_COLUMNS     16
#define TABLE_FIELD_BYTES 256

/* The roles of a queen, one column per second, and their heading. */
void view_timeline_heading(const struct view *view, struct cells *cells, struct area area);
void view_timeline(const struct view *view, struct cells *cells, struct area area, const struct node *node);

struct field {
    /* The column for which the field is filled: its width, and which figure it shows. */
    int width;
    enum sort_column sort;
    char text[TABLE_FIELD_BYTES];
    enum style style;
    /* A bar instead of the text, full by this share. */
    bool is_bar;
    double share;
};

/* A column; a zeroed one ends the table. Widths do not include the blank between columns. */
struct column {
    const char *title;
    /* What is left of the width goes to the columns from left to right, up to `max`. */
    int min, max;
    /* If the table is too wide, the column with the highest rank is left out first; 0: never. */
    int rank;
    bool is_right;
    /* For clicks on the title; SORT_COUNT: not sortable. */
    enum sort_column sort;
    void (*fill)(const struct view *view, const struct node *node, struct field *field);
};

struct place {
    /* Width 0: left out. */
    int start, width;
};

/* Divides `width` among the columns. */
void table_fit(const struct column *columns, int width, struct place places[TABLE_COLUMNS]);

/* Draws `text` into the place of a column, aligned as the column says. The table begins at `left`. */
void table_put(struct cells *cells, const struct column *column, const struct place *place, int left, int row,
               enum style style, const char *text);

/* Draws the titles, with an arrow at the column that the rows are sorted by. */
void table_titles(struct cells *cells, const struct column *columns, const struct place *places, int column,
                  int row, const struct ui *ui);

/* Columns that queens and drones have in common. */
void view_fill_name(const struct view *view, const struct node *node, struct field *field);
void view_fill_mark(const struct view *view, const struct node *node, struct field *field);
void view_fill_role(const struct view *view, const struct node *node, struct field *field);
/* A number that the node has reported, marked with ~ if it is old. */
void view_fill_number(const struct node *node, uint64_t number, struct field *field);
void view_fill_round_trip(const struct view *view, const struct node *node, struct field *field);
void view_fill_note(const struct view *view, const struct node *node, struct field *field);

/* The task with that id, which a drone runs: what it is in a word, and for how long it has run. Returns
 * NULL if at most the name is known: the list of tasks is not recorded, and not there yet at first. */
const struct task *view_running_task(const struct view *view, const struct node *drone, const char *id,
                                     char label[HIVE_NAME_BYTES], char age[FORMAT_BYTES]);

/* Appends what the drone has reported to run: "web 3m, backup 12s", or "4 x web 3m" with the age of the
 * youngest, so that a restart shows. A program that is not ready yet is "web starting". */
void view_write_programs(const struct view *view, const struct node *drone, bool has_ages, char *text,
                         size_t bytes);

/* The width of the longest name, within these limits. */
int view_name_width(const struct rows *rows, int least, int most);

/* Draws the heading and the rows of a panel. `places` are from table_fit with a width of area.columns - 1:
 * the first column is for the sign of the selection. If not all rows fit, the last line sums up the
 * others. */
void view_table(const struct view *view, struct cells *cells, struct area area, enum ui_panel panel,
                const char *title, const struct column *columns, const struct place *places);

/* The node of the panel's row, from 0, or NULL. */
const struct node *view_row(const struct view *view, enum ui_panel panel, int row);

/* ---- headings, text and the last line ---- */

struct heading {
    const char *title;
    bool is_focused;
    /* At the right end, if there is room; may be NULL. */
    const char *tail;
    enum style tail_style;
};

/* Draws the line above a panel. */
void view_heading(struct cells *cells, struct area area, const struct heading *heading);

/* Draws that line wherever the row is still empty. */
void view_rule(struct cells *cells, struct area area, bool is_focused);

/* The panel gets the arrow keys. */
bool view_is_focused(const struct view *view, enum ui_panel panel);

/* Draws "label text" from this row of the area on. Long texts are broken at blanks and continue below
 * their beginning. Rows outside of the area are only counted. Returns the row after the text. */
int view_paragraph(struct cells *cells, struct area area, int row, const char *label, int label_columns,
                   enum style style, const char *text);

/* The last line: the keys of the screen, or the text field of the top layer behind a label. view_prompt is a
 * `draw` that takes the label from the title. */
void view_footer(const struct view *view, struct cells *cells, struct area area);
void view_input(const struct view *view, struct cells *cells, struct area area, const char *label);
void view_prompt(const struct view *view, const void *state, struct cells *cells);

#endif
