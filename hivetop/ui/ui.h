/* The state of the interface: what is selected, open, marked and being typed. The keys change it, the
 * views show it. What must be done outside of it is returned as reactions. Pure; one thread. */
#ifndef UI_H
#define UI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "model/action.h"
#include "model/diagnosis.h"
#include "model/model.h"
#include "ui/election_player.h"

#define UI_INPUT_BYTES    4096 /* of the longest line that can be typed or pasted */
#define UI_FIND_BYTES     128
#define UI_THEME_BYTES    32
#define UI_STATUS_SHOW_MS 8000
#define UI_MARKS          16

/* A smaller screen shows a single line instead of panels. */
#define UI_PANELS_COLUMNS_MIN 40
#define UI_PANELS_ROWS_MIN    8

/* From this width on, panels are side by side. */
#define UI_WIDE_COLUMNS 120

#define MENU_CLUSTERS     32
#define MENU_FILTER_BYTES 64

struct messages;
struct output;
struct raft_log;
struct store;
struct tasks;

enum ui_screen { UI_SCREEN_MAIN, UI_SCREEN_MESSAGES, UI_SCREEN_TASKS, UI_SCREEN_STORE };
enum ui_panel { UI_PANEL_QUEENS, UI_PANEL_DRONES, UI_PANEL_EVENTS, UI_PANELS };

/* What the text that is typed with UI_INPUT is for. */
enum ui_purpose { UI_TASK, UI_NOTE, UI_SAVE, UI_SCALE, UI_PURPOSES };
extern const char *const ui_prompts[UI_PURPOSES];

/* What the main screen shows instead of its panels. */
enum ui_picture { UI_PICTURE_NONE, UI_PICTURE_LOG, UI_PICTURE_MESSAGES };

/* What is open above the screen and gets the keys. */
enum ui_mode {
    UI_TABLES, /* nothing */
    UI_HELP,
    UI_DIALOG,   /* a question about an action */
    UI_INPUT,    /* the text of a task, a note, or a file name, in the last line */
    UI_FIND,     /* the text to find, in the last line */
    UI_EVIDENCE, /* the results of the safety checks */
    UI_WHY,      /* what led to the selected event */
    UI_MENU,
};

/* The order of rows. A panel without that column is sorted by name. From SORT_LAG on, the highest number
 * comes first, since it needs attention. */
enum sort_column {
    SORT_NAME,
    SORT_STATE, /* the role of queens */
    SORT_TERM,
    SORT_LAST,
    SORT_COMMIT,
    SORT_APPLIED,
    SORT_LAG,
    SORT_RTT,
    SORT_HEARTBEAT,
    SORT_LOAD,
    SORT_DONE,
    SORT_FAILED,
    SORT_CPU, /* in the order of enum usage_figure */
    SORT_MEMORY,
    SORT_DATA,
    SORT_SYNC,
    SORT_COUNT
};
extern const char *const sort_names[]; /* "name", "state", ... as in the configuration file */

enum seek_kind {
    SEEK_BACK,
    SEEK_FORWARD,
    SEEK_PREVIOUS_ELECTION,
    SEEK_NEXT_ELECTION,
    SEEK_LIVE,
    SEEK_FREEZE, /* or continue */
    SEEK_BY,     /* `ui->seek_ms` back from the moment that is shown */
};

/* What has to be done after a key; flags. */
enum reaction {
    REACTION_NONE = 0,
    REACTION_QUIT = 1,
    REACTION_ACT = 2,         /* carry out `ui->action` */
    REACTION_SUBMIT = 4,      /* submit `ui->input` as a task */
    REACTION_INTERVAL = 8,    /* `ui->interval_ms` has changed */
    REACTION_REPAINT = 16,    /* draw the whole screen again */
    REACTION_SEEK = 32,       /* go to another moment: `ui->seek` */
    REACTION_CONFIG = 64,     /* a setting of the configuration file has changed */
    REACTION_THEME = 128,     /* `ui->theme` has changed */
    REACTION_COPY = 256,      /* copy `ui->copy` to the terminal's clipboard */
    REACTION_CLUSTERS = 512,  /* call ui_offer_clusters */
    REACTION_CLUSTER = 1024,  /* show the cluster `ui->cluster` */
    REACTION_BACK = 2048,     /* from messages_key and tasks_key: close that screen */
    REACTION_NOT_MINE = 4096, /* from them: the screen has no use for this key */
    REACTION_NOTE = 8192,     /* add the note `ui->input` about the moment `ui->note_ms` */
    REACTION_SAVE = 16384,    /* save the history to the file `ui->input` */
};

enum menu_kind {
    MENU_SIGNALS,
    MENU_ADD,
    MENU_CLUSTERS_LIST,
    MENU_PALETTE, /* all commands, themes and nodes */
    MENU_LEAVE,   /* what to do with the cluster that belongs to this dashboard */
};

#define MENU_LEAVE_BACK 2 /* the line of MENU_LEAVE that only closes the menu */

struct menu {
    enum menu_kind kind;
    /* The selected line. */
    int at;
    /* Ctrl-C has opened it, so a second one confirms it. */
    bool is_interrupt;
    /* What was typed into the palette. */
    char filter[MENU_FILTER_BYTES];
    /* The target of a signal: the node and the process that it had when the menu was opened. */
    char node[HIVE_NAME_BYTES];
    struct hive_process process;
    char clusters[MENU_CLUSTERS][HIVE_NAME_BYTES];
    size_t cluster_count;
};

/* Where a list is scrolled to. */
struct scroll {
    /* What was selected when the list was drawn last, and its row on the screen. */
    uint64_t selected;
    int row;
    /* The first item on the screen. */
    int first;
};

struct ui {
    enum ui_screen screen;
    /* The messages were opened from the tasks, to which closing them returns. */
    bool is_above_tasks;
    enum ui_mode mode;
    /* A question was opened that was not drawn yet; cleared when it was. */
    bool is_unseen;
    /* The panel that gets the arrow keys. */
    enum ui_panel panel;
    /* The address of the selected node; empty: the first one. */
    char selected[HIVE_ADDRESS_BYTES];
    /* The leader is selected as soon as there is one, unless the user has chosen a node before. */
    bool awaits_leader;
    /* No action was carried out yet: a line says what to try. */
    bool has_tip;
    /* The address of the diagnosed node at the last press of p; else empty. */
    char visited_cause[HIVE_ADDRESS_BYTES];
    /* The distance of a move to the first or last node, or 0. The next frame repeats it, as the order of the
     * rows depends on the size of their panel, and that on the selection. */
    int repeated_move;
    /* The last selection in each panel of nodes. */
    char left[2][HIVE_ADDRESS_BYTES];
    /* What render() has found: the screen is wide, and the rows of the help and of each panel. */
    bool is_wide;
    int help_rows, room[UI_PANELS];
    /* Of each panel. */
    struct scroll scrolls[UI_PANELS];
    /* The first line of the help that is shown, the text to find there, and whether it is being typed. */
    int help_first;
    char help_find[UI_FIND_BYTES];
    bool is_help_typed;
    /* The user has opened the details. */
    bool has_details;
    /* The node whose details are shown, and their first visible line, from 0. */
    char details_of[HIVE_ADDRESS_BYTES];
    int details_first;
    /* What render() has found: the rows of the details, and how far PgDn can scroll them; 0: it moves the
     * selection instead. */
    int details_rows, details_first_max;
    /* The events have the whole screen, with every step of the elections. */
    bool has_all_events;
    enum ui_picture picture;
    struct election_player player;
    /* What render() has found: the main screen has the picture of the cluster among its panels. */
    bool has_cluster_panel;
    /* While a picture is open: the drone that was selected before, until a queen is chosen; or empty. */
    char covered_drone[HIVE_ADDRESS_BYTES];
    /* The selected event; 0: the newest. */
    uint64_t event_serial;
    /* The events had the focus in the last frame. */
    bool had_event_cursor;
    /* Only nodes that are not well are shown, and the selected one. */
    bool is_filtered;

    enum sort_column sort;
    bool is_sort_reversed;
    /* The text to find and highlight; empty: none. */
    char find[UI_FIND_BYTES];
    /* The selection before the search, to which Escape returns. */
    char found_from[HIVE_ADDRESS_BYTES];
    uint64_t found_from_serial;
    enum ui_panel found_from_panel;
    /* No node and no event has it; but one of the newest tasks does. */
    bool is_nothing_found, is_in_tasks;
    /* Addresses of the marked nodes, the oldest mark first; empty: none. */
    char marked[UI_MARKS][HIVE_ADDRESS_BYTES];
    /* Empty: the default. */
    char theme[UI_THEME_BYTES];

    /* The next five are set by playback.c. The screen is frozen. */
    bool is_frozen;
    /* The time that is shown (unix); 0: now. Nothing can be changed in the past. */
    int64_t shown_ms;
    /* The present (unix). */
    int64_t live_ms;
    /* The health of the cluster at present, if a past moment is shown. */
    struct diagnosis live;
    /* The position in a recording, or empty. */
    char replay[128];
    /* With REACTION_SEEK. */
    enum seek_kind seek;
    int64_t seek_ms;

    /* The action that the dialog is about, with the process that the node had when it was opened. */
    struct action action;
    /* If `action.node` is a list of nodes: the action on each of them. */
    struct action parts[UI_MARKS];
    size_t part_count;
    bool is_yes_chosen;
    /* The majority would be lost: `action.node` must be typed. */
    bool needs_name;

    /* In the text field that is open: the bytes behind the cursor. */
    size_t behind;
    /* What is being typed: see `purpose`; or the name. */
    char input[UI_INPUT_BYTES];
    enum ui_purpose purpose;
    /* The time that was shown when the note was begun (unix). */
    int64_t note_ms;
    struct menu menu;

    char status[HIVE_ERROR_BYTES];
    enum event_level status_level;
    /* Monotonic. */
    int64_t status_until_ms;

    /* With REACTION_COPY and REACTION_CLUSTER. */
    char copy[UI_INPUT_BYTES];
    char cluster[HIVE_NAME_BYTES];

    int64_t interval_ms;
    /* With --ends-cluster: the cluster that may end with the dashboard; empty: none. */
    char own_cluster[HIVE_NAME_BYTES];
    /* That cluster was started with --name: its data stays when it ends. */
    bool keeps_own_data;
    /* With REACTION_QUIT: the user wants it to end. */
    bool is_cluster_ended;

    /* Why nodes cannot be killed, paused or restarted from here; NULL: they can. */
    const char *no_actions;
    /* With --readonly and for recordings. */
    bool is_readonly;
    /* It is read-only for lack of --allow-changes. */
    bool needs_permission;
    /* Of the model that was drawn last; NULL: the default. */
    const struct hive_system *sys;
    /* Drawn for standard output: without selection and keys. */
    bool is_print_out;
    /* That print-out is watched by people, and not read by scripts. */
    bool is_export;

    /* Not owned; NULL: there are none. `tail` has the last messages of the selected node, and `newest` the
     * newest tasks. */
    struct raft_log *raft_log;
    struct store *store;
    struct messages *messages;
    struct messages *tail;
    struct tasks *tasks;
    struct tasks *newest;
    /* The unfinished tasks. */
    struct tasks *unfinished;
    /* The output of a task, for `messages`. The user returns from it to the tasks. */
    struct output *output;
};

void ui_init(struct ui *ui, int64_t interval_ms);

/* Clears everything that belongs to a cluster, before another one is shown. */
void ui_forget(struct ui *ui);

/* Shows a message above the last line until the next key; unless it is EVENT_BAD, for some seconds at
 * most. */
void ui_set_status(struct ui *ui, const struct model *model, enum event_level level, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
bool ui_has_status(const struct ui *ui, const struct model *model);

/* Scrolls no further than necessary to show the selected item, `at` of `count`, on a screen of `height` rows.
 * The item keeps the number `selected` and its row while others come and go. */
void ui_scroll(struct scroll *scroll, uint64_t selected, int at, int count, int height);

/* ---- nodes ---- */

/* Fills `rows` (room for model->node_count) with the nodes of a panel, sorted as they are shown. Returns
 * their number. */
size_t ui_rows(const struct ui *ui, const struct model *model, enum ui_panel panel,
               const struct node *rows[]);

/* The selected node, or NULL if there are no nodes; `*at` (or NULL) is its index in the model. */
const struct node *ui_selected(const struct ui *ui, const struct model *model, size_t *at);
/* Closes a picture without that node, so that no key changes a node that is not on the screen. */
void ui_select(struct ui *ui, const struct node *node);

/* Call before each frame: see `awaits_leader`. */
void ui_select_first_leader(struct ui *ui, const struct model *model);

/* The marked nodes, the oldest mark first. Returns their number. */
size_t ui_marked(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);
/* The nodes that an action applies to: the marked ones, or else the selected one. */
size_t ui_targets(const struct ui *ui, const struct model *model, const struct node *nodes[UI_MARKS]);

/* Marks the node, or removes its mark. A third mark replaces the oldest. */
void ui_mark(struct ui *ui, const struct node *node);
bool ui_is_marked(const struct ui *ui, const struct node *node);
/* Removes the marks of nodes that have left the cluster, unless the past is shown. */
void ui_unmark_removed(struct ui *ui, const struct model *model);

/* ---- panels ---- */

/* The node that `diagnosis` is about; once that was visited, the next one that is not well. NULL: none. */
const struct node *ui_problem_ahead(const struct ui *ui, const struct model *model,
                                    const struct summary *summary, const struct diagnosis *diagnosis);

/* Selects the node of ui_problem_ahead. */
void ui_next_problem(struct ui *ui, const struct model *model);

/* Opens or closes a picture of the queens. If a drone was selected, selects a queen while it is open. */
void ui_show_picture(struct ui *ui, const struct model *model, enum ui_picture picture);

/* Goes to the next panel, or the previous one (-1); in a picture, to the next queen. */
void ui_next_panel(struct ui *ui, const struct model *model, int direction);

/* Sorts by the next column or the previous one (-1), or reverses the order (0). */
void ui_sort(struct ui *ui, const struct model *model, int direction);
/* Sorts by this column, or reverses the order if it is sorted by it already. */
void ui_sort_by(struct ui *ui, const struct model *model, enum sort_column column);

/* Moves the selection or, in the events, scrolls. */
void ui_move(struct ui *ui, const struct model *model, int rows);

/* Fills `list` with the events of the panel, newest first. Returns their number. */
size_t ui_events(const struct ui *ui, const struct model *model, const struct event *list[EVENT_CAPACITY]);

/* The index of the selected one. */
size_t ui_selected_event(const struct ui *ui, const struct event *const *list, size_t count);

/* Before each frame. A cursor stays on its event; when it leaves the list, that follows the newest again. */
void ui_scroll_events(struct ui *ui, const struct model *model);

/* Closes what was opened last, then returns to now, then clears the search, the filter, and the marks.
 * Returns reactions. */
unsigned ui_go_back(struct ui *ui);

/* On the whole screen, or closes them; then the panel of the selected node has the focus. */
void ui_show_all_events(struct ui *ui, bool is_shown);

void ui_open_screen(struct ui *ui, enum ui_screen screen);
/* Closes the messages or the tasks. */
void ui_close_screen(struct ui *ui);

/* A screen or panel is open that ui_quit would close. */
bool ui_can_close(const struct ui *ui);

/* Closes the screen or panel that is open. On the main screen: quits, or asks about the cluster first.
 * Returns reactions. */
unsigned ui_quit(struct ui *ui);

/* Opens a menu; MENU_SIGNALS and MENU_CLUSTERS_LIST need their fields of `ui->menu` first. */
void ui_open_menu(struct ui *ui, enum menu_kind kind);

/* Opens the menu of these clusters, in reply to REACTION_CLUSTERS. */
void ui_offer_clusters(struct ui *ui, const struct model *model, char (*names)[HIVE_NAME_BYTES],
                       size_t count);

/* ---- search ---- */

/* Opens the text field; takes a key in it, or KEYS_EDITED. */
void ui_find(struct ui *ui);
unsigned ui_find_key(struct ui *ui, const struct model *model, int key);

/* Goes to the next match, or the previous one (-1). */
void ui_find_next(struct ui *ui, const struct model *model, int direction);

/* The row of the node has the text that is searched for, or its address has. */
bool ui_matches_node(const struct ui *ui, const struct model *model, const struct summary *summary,
                     const struct node *node);

/* ---- what a click on a cell means ---- */

enum tag_kind {
    TAG_NONE,
    TAG_NODE,    /* value: the node's index in the model */
    TAG_TITLE,   /* the title of a column; value: enum sort_column */
    TAG_EVENT,   /* value: its index among those shown, from 1; 0: elsewhere in their panel */
    TAG_KEY,     /* a key in the last line; value: its code */
    TAG_ANSWER,  /* of a dialog; value: 1 for yes */
    TAG_CHOICE,  /* a line of a menu; value: its index */
    TAG_TASK,    /* a task; value: its index among those shown, which the unfinished ones follow */
    TAG_LINE,    /* a message; value: its index among those shown */
    TAG_STORE,   /* a key, or a copy of it; value: its index among those shown */
    TAG_DETAILS, /* the details of a node */
    TAG_TIME,    /* a cell of the timeline; value: how many seconds before the last one */
};

#define TAG(kind, value)  ((uint32_t)(kind) << 24 | ((uint32_t)(value)&0xffffff))
#define TAG_KIND_OF(tag)  ((enum tag_kind)((tag) >> 24))
#define TAG_VALUE_OF(tag) ((int)((tag)&0xffffff))

#endif
