/* Declares the screens, and the key handlers that are listed in the table of another file. ui/screen.h
 * explains what a screen is. Each handler returns the REACTION_ flags of ui/ui.h. The screens do no input or
 * output, except to save a log, and are for one thread. */
#ifndef SCREENS_SCREENS_H
#define SCREENS_SCREENS_H

#include "ui/keys.h"
#include "views/view.h"

/* The screens whose keys are listed in the help, one in each row. The main screen is the first. */
/* clang-format off */
#define SCREENS(ROW)                                                                                         \
    ROW(overview_screen)                                                                                     \
    ROW(logs_screen)                                                                                         \
    ROW(tasks_screen)                                                                                        \
    ROW(store_screen)
/* clang-format on */

#define SCREEN_DECLARATION(name) extern const struct screen name;
#define SCREEN_ADDRESS(name)     &(name),

SCREENS(SCREEN_DECLARATION)
extern const struct screen *const all_screens[];
extern const struct screen details_screen, events_screen, election_screen, raft_log_screen, help_screen,
    why_screen, checks_screen;

/* Begins the definition of a prompt whose text is run or stored. Escape shows the status `nothing`. */
#define EXACT_PROMPT(label, bytes, nothing)                                                                  \
    SCREEN_PROMPT, (label), .text_bytes = (bytes), .is_exact = true, .canceled = (nothing)

/* ---- overview.c, and the screens that are based on it ---- */

/* NOW is a footer key that is shown only in the present. TIME_FOOTER has the keys for the past and for
 * recordings. */
/* clang-format off */
#define NOW(code) {code, .is_shown = ui_is_now}
#define TIME_FOOTER                                                                                          \
    {'0', ui_is_past, .word = "now"}, {'[', ui_is_past, "[ ]", "step"}, {'{', ui_is_past, "{ }", "election"}, \
    {'z', ui_is_past, .word = "go on"}, {'z', ui_is_replay, "Space", "play, stop"},                          \
    {'[', ui_is_replay, "[ ]", "step"}, {'M', .is_shown = ui_is_replay}, {'{', ui_is_replay, "{ }", "election"}, \
    {'+', ui_is_replay, "+ -", "speed"}, {'0', ui_is_replay, .word = "end"}, {'m', .is_shown = ui_is_replay}
/* clang-format on */

extern const struct shown_key overview_footer[];
/* Handles a click or a turn of the wheel on the panels of the main screen. */
unsigned overview_mouse(const struct press *press, enum tag_kind tag);
/* Opens or closes the selected node's details. If the events have the focus, calls events_explain instead. */
unsigned details_toggle(const struct press *press);
/* Opens or closes the screen with all events. */
unsigned events_toggle(const struct press *press);
/* Opens the page with the causes of the selected event, or says that they are not known. */
unsigned events_explain(const struct press *press);
/* Opens or closes the picture of the last election or write. */
unsigned election_toggle(const struct press *press);
/* Opens or closes the picture of the Raft logs. */
unsigned raft_log_toggle(const struct press *press);
/* Opens the Raft logs at the decision with this index. They must not be open. */
unsigned raft_log_open_at(const struct press *press, uint64_t decision);
/* Handles the search keys of the main screen, which find a node or an event. */
unsigned overview_find(const struct press *press);

/* ---- pictures.c: for the screens that show only the queens ---- */

extern const struct key picture_keys[];
extern const struct shown_key picture_footer[];
/* Opens a picture in the place of any other, or closes it if it is the current screen. If a drone was
 * selected, a queen is selected while the picture is open. */
unsigned picture_toggle(const struct press *press, const struct screen *picture);
/* Selects the drone again that was selected before the picture was opened, unless the user has chosen a
 * queen. */
void picture_close(struct ui *ui);

/* ---- search.c ---- */

/* What a screen provides to be searched. */
struct search {
    /* The search text, in a buffer of UI_FIND_BYTES. It is empty if there is no search. */
    char *text;
    /* The screen's position, which `find` changes and Escape restores. */
    void *position;
    size_t position_bytes;
    /* Goes to the next match (1), the previous match (-1) or, after a change of the text, the nearest match
     * (0). An empty text matches nothing. Returns NULL on success, or a message such as "not found". */
    const char *(*find)(const struct press *press, int direction);
    /* True if the text is a pattern as in logs/pattern.h. */
    bool has_patterns;
};

/* Handles a search key: n and N go to the next and the previous match, and any other key opens the prompt. */
unsigned search_press(const struct press *press, const struct search *search);

/* ---- tasks.c and store.c, and their other files ---- */

extern const struct screen task_details_screen;
extern const struct shown_key tasks_footer[];
/* Draws the heading of a screen of tasks: the title, and a warning if the list is stale or cannot be fetched.
 * `more` is appended to the title if there is room. */
void tasks_draw_heading(const struct view *view, struct cells *cells, const char *title, const char *more);
/* Opens the prompts for putting a key (argument KEY_PUT), or asks whether to delete the current key
 * (KEY_DELETE). */
unsigned store_begin_write(const struct press *press);

/* ---- actions.c ---- */

/* Asks whether to apply the argument, an enum action_kind, to the marked nodes or else the selected node. */
unsigned actions_ask(const struct press *press);
/* Asks whether to pause the marked nodes or else the selected node. If any of them is paused, resumes
 * them. */
unsigned actions_ask_pause(const struct press *press);
/* Asks whether to transfer the leadership to the selected queen. */
unsigned actions_ask_transfer(const struct press *press);
/* Asks whether to time out the marked queens or else the selected queen. */
unsigned actions_ask_time_out(const struct press *press);
/* Asks whether to drain the marked drones or else the selected drone, or to undrain them if all are
 * draining. */
unsigned actions_ask_drain(const struct press *press);
/* Asks whether to restart a service whose instances are crowded on few drones, in order to spread them. */
unsigned actions_ask_spread(const struct press *press);
/* Asks whether to cut the link between the two marked nodes, or heals links at once. See ui_link_action. */
unsigned actions_ask_link(const struct press *press);
/* Prepares a partition of the marked nodes, or else of the selected node, in `ui->request.action`. Returns
 * false if their links cannot be changed, and the status line then says why. */
bool actions_aim_at_side(const struct press *press);
/* Asks whether to cut the marked nodes, or else the selected node, off from all other nodes. */
unsigned actions_ask_partition(const struct press *press);
/* Requests one write at the selected queen, whose steps the user can then follow. */
unsigned actions_write(const struct press *press);
/* Turns the cluster's slow motion on or off. */
unsigned actions_toggle_slow(const struct press *press);
/* Switches the generated load to its next level: from off to light, to heavy, and to off again. */
unsigned actions_next_load(const struct press *press);

/* Returns true if an action of this kind is possible on the node's process. Otherwise, the status line says
 * why not. `node` may be NULL. */
bool actions_is_possible(const struct press *press, const struct node *node, enum action_kind kind);

/* Asks whether to apply an action to the marked nodes or, if none is marked, to `node`. An action that only
 * starts or resumes nodes is requested without a question. */
unsigned actions_ask_about(const struct press *press, const struct node *node, enum action_kind kind);

/* ---- question.c ---- */

/* Opens the dialog that asks whether to carry out `ui->request.action`. */
unsigned question_ask(const struct press *press);
/* Returns REACTION_ACT, which carries out `ui->request.action`, if that action is still possible. Otherwise,
 * says why not in the status line and returns REACTION_NONE. */
unsigned question_confirm(const struct press *press);

/* Returns the actions that REACTION_ACT carries out, and stores their number in `*count`. These are the parts
 * of the requested action if it is on several nodes, and otherwise the action itself. */
struct action *question_actions(struct ui *ui, size_t *count);

/* Draws `text`, which ends with what the user is typing, as a line of a dialog, and places the cursor in
 * it. */
void question_draw_typed(const struct view *view, struct cells *cells, struct area line, const char *text);

/* ---- prompts.c ---- */

/* Opens the prompt for a text task to submit. */
unsigned prompt_task(const struct press *press);
/* Opens the prompt for a note about the moment that is shown. */
unsigned prompt_note(const struct press *press);
/* Opens the prompt for the file in which the last hour is saved as a recording. */
unsigned prompt_save(const struct press *press);

/* ---- menus.c ---- */

#define MENU_CLUSTERS 32

/* Opens the menu of signals for the marked nodes, or else for the selected node. */
unsigned menu_signals(const struct press *press);
/* Opens the menu that delays or loses the packets between the marked nodes, or else the selected node, and
 * all other nodes. */
unsigned menu_links(const struct press *press);
/* Opens the menu that adds a queen or a drone. */
unsigned menu_add(const struct press *press);
/* Opens the palette, which finds a command, a theme or a node by its name. */
unsigned menu_palette(const struct press *press);
/* Quits the dashboard. If the dashboard has its own cluster, first asks whether to stop that, too. */
unsigned menu_leave(const struct press *press);
/* Opens the menu in which the user chooses the cluster to watch among `names`, or says that none is
 * running. */
void menu_offer_clusters(struct ui *ui, const struct model *model, char (*names)[HIVE_NAME_BYTES],
                         size_t count);

/* Returns a score for how well `text` matches `pattern`, or -1 if it does not match. The text must contain
 * all letters of the pattern in their order; case and the pattern's spaces are ignored. Consecutive letters
 * and letters at the beginning of words score higher. An empty pattern matches every text with the score
 * 0. */
int fuzzy_score(const char *pattern, const char *text);

/* ---- help.c ---- */

#define HELP_LINES 160 /* more than the help has */

struct help_line {
    /* The key that the line describes. It is NULL for a heading, a line of the legend, or an empty line. */
    const struct key *key;
    const char *text;
    bool is_heading;
};

/* Fills `lines` with the help for the current screen, and returns their number. Unless `find` is empty, only
 * lines that contain it are kept. The help of the main screen has the legend and all keys. The help of
 * another screen has only the keys that work there. */
int help_lines(const struct ui *ui, const struct model *model, const char *find,
               struct help_line lines[HELP_LINES]);

/* Appends the descriptions of all keys to `text`, as paragraphs of the manual page. */
void help_append_manual(struct hive_buffer *text);

#endif
