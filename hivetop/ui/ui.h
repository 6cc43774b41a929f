/* What all screens share. Keys and layouts change it; drawing does not. What must be done outside of it is
 * returned as reactions. Pure; one thread. */
#ifndef UI_H
#define UI_H

#include "model/action.h"
#include "ui/lists.h"
#include "ui/screen.h"
#include "ui/selection.h"
#include "ui/word.h"

#define UI_THEME_BYTES    32
#define UI_STATUS_SHOW_MS 8000

/* A smaller screen shows a single line instead of panels. */
#define UI_PANELS_COLUMNS_MIN 40
#define UI_PANELS_ROWS_MIN    8

/* From this width on, panels are side by side. */
#define UI_WIDE_COLUMNS 120

enum seek_kind {
    SEEK_BACK,
    SEEK_FORWARD,
    SEEK_PREVIOUS_ELECTION,
    SEEK_NEXT_ELECTION,
    SEEK_LIVE,
    SEEK_FREEZE, /* or continue */
    SEEK_BY,     /* `time_ms` back from the moment that is shown */
    SEEK_FASTER, /* doubles the speed of a recording */
    SEEK_SLOWER,
};

/* What has to be done after a key; flags. The members that they name are those of struct request. */
enum reaction {
    REACTION_NONE = 0,
    REACTION_BACK = 1 << 0,     /* close the screen that has handled the key */
    REACTION_NOT_MINE = 1 << 1, /* pass the key on */
    REACTION_QUIT = 1 << 2,     /* and perhaps stop the cluster: `is_cluster_ended` */
    REACTION_ACT = 1 << 3,      /* carry out `action`, or its `parts` */
    REACTION_SUBMIT = 1 << 4,   /* run the command `text` on a drone, or the example if it is empty */
    REACTION_NOTE = 1 << 5,     /* add the note `text` about the unix time `time_ms` */
    REACTION_SAVE = 1 << 6,     /* save the history to the file `text` */
    REACTION_COPY = 1 << 7,     /* copy `text` to the terminal's clipboard */
    REACTION_SEEK = 1 << 8,     /* go to another moment: `seek` */
    REACTION_CLUSTERS = 1 << 9, /* call menu_offer_clusters */
    REACTION_CLUSTER = 1 << 10, /* show the cluster `text` */
    REACTION_REPAINT = 1 << 11, /* draw the whole screen again */
    REACTION_INTERVAL = 1 << 12,
    REACTION_THEME = 1 << 13,
    REACTION_CONFIG = 1 << 14, /* these two, or another setting of the configuration file, have changed */
};

/* The arguments of reactions. */
struct request {
    /* If `action.node` is a list of nodes, `parts` has the action on each of them. */
    struct action action, parts[UI_MARKS];
    size_t part_count;
    char text[UI_INPUT_BYTES];
    enum seek_kind seek;
    int64_t time_ms;
    bool is_cluster_ended;
};

/* The time that is shown. Nothing can be changed in the past. */
struct shown_time {
    /* Unix; 0: now. */
    int64_t shown_ms;
    bool is_frozen;
    /* Frames follow each other, so a new election unfolds step by step. */
    bool is_animated;
    /* The position in a recording, or empty. */
    char replay[128];
    /* The present: unix, monotonic and, while the past is shown, the health of the cluster. */
    int64_t live_ms, now_ms;
    struct diagnosis live;
};

struct rights {
    /* Why nodes cannot be killed, paused or restarted from here; NULL: they can. */
    const char *no_actions;
    /* With --readonly, for recordings, and if it `needs_permission` by --allow-changes. */
    bool is_readonly, needs_permission;
    /* With --ends-cluster: the cluster that may end with the dashboard, and whether its data stays then. */
    char own_cluster[HIVE_NAME_BYTES];
    bool keeps_own_data;
};

struct status {
    char text[HIVE_ERROR_BYTES];
    enum event_level level;
    /* Monotonic. */
    int64_t until_ms;
    /* The text only confirms an action that the events list, too, so a tip may replace it. */
    bool repeats_event;
};

struct ui {
    /* The screens that have keys for the help, the main one first; ends with NULL. */
    const struct screen *const *screens;
    /* Owned: the stack. */
    struct layer *top;
    struct selection selection;
    struct lists lists;
    struct shown_time moment;
    struct rights rights;
    struct status status;
    struct request request;
    struct word word;

    /* Empty: the default. */
    char theme[UI_THEME_BYTES];
    int64_t interval_ms;
    /* Until then (monotonic), y is the habitual answer to a key that changes the cluster, and not a key. */
    int64_t habit_until_ms;
    /* The kinds of actions that the user has requested. The tips go on to the others. */
    bool has_tried[ACTION_COUNT];
    /* The user has looked at the Raft logs after a program had moved. */
    bool has_seen_move;
    /* The working directory has build/bin/launcher. After `make run`, the launcher is not in the PATH. */
    bool is_in_sources;
    /* The cluster's launcher has opened hivetop, so q leads back to that launcher instead of a shell. */
    bool returns_to_launcher;
    /* A launcher's cluster is shown although this machine has joined another one, and the user named none. */
    bool hides_joined_cluster;
    /* Drawn without selection and keys, for scripts; or, as an export, for people. */
    bool is_print_out, is_export;

    /* What is fetched while a screen shows it. Not owned; NULL: there is none. `tail` has the last messages
     * of the selected node, and `output` that of a task, for `messages`. */
    struct raft_log *raft_log;
    struct store *store;
    struct messages *messages, *tail;
    struct tasks *tasks, *newest, *unfinished;
    struct output *output;
};

/* Opens the first of the screens. */
void ui_init(struct ui *ui, const struct screen *const *screens, int64_t interval_ms);
void ui_finish(struct ui *ui);

/* Clears everything that belongs to a cluster, before another one is shown. */
void ui_forget(struct ui *ui);

/* Shows a message above the last line until the next key; unless it is EVENT_BAD, for some seconds at
 * most. */
void ui_set_status(struct ui *ui, const struct model *model, enum event_level level, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
bool ui_has_status(const struct ui *ui, const struct model *model);

/* Sets the status in reply to a key, and returns REACTION_NONE. */
unsigned press_reply(const struct press *press, enum event_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* One of these is true: the present is shown, a moment of the last hour, or a recording. */
bool ui_is_now(const struct ui *ui);
bool ui_is_past(const struct ui *ui);
bool ui_is_replay(const struct ui *ui);

/* True for the frame of --once. Scripts read it, so it has only tables and lists, and hides no figure. */
bool ui_is_for_scripts(const struct ui *ui);

#endif
