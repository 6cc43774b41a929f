/* The main screen, with the keys that work on every screen. */
#include <stdlib.h>

#include "hive/memory.h"
#include "screens/screens.h"
#include "ui/input.h"
#include "ui/task_poller.h"

const struct screen *const all_screens[] = {SCREENS(SCREEN_ADDRESS) NULL};

/* ---- the selection ---- */

static unsigned move(const struct press *press)
{
    struct ui *ui = press->ui;
    int rows = keys_distance(press->code, ui->lists.room[ui->selection.panel] - 1); /* one row stays */
    ui_move(ui, press->model, rows);
    if (abs(rows) == KEYS_FAR && ui->selection.panel != UI_PANEL_EVENTS)
        ui->selection.repeated_move = rows;
    return REACTION_NONE;
}

/* Moves the focus to the next panel, or to the previous one if the argument is -1. Skips panels without
 * nodes, and the events if the details cover them. */
static unsigned next_panel(const struct press *press)
{
    struct ui *ui = press->ui;
    const struct node **rows = hive_calloc(press->model->node_count + 1, sizeof *rows);
    enum ui_panel panel = ui->selection.panel;
    size_t count, at = 0;
    do {
        panel = (enum ui_panel)(((int)panel + press->argument + UI_PANELS) % UI_PANELS);
        count = ui_rows(ui, press->model, panel, rows);
    } while (panel != ui->selection.panel &&
             (panel == UI_PANEL_EVENTS ? ui->lists.room[panel] < 0 : count == 0));
    ui->selection.panel = panel;
    while (at < count && strcmp(rows[at]->address, ui->selection.left[panel]) != 0)
        at++;
    if (count > 0)
        ui_select(ui, rows[at < count ? at : 0]);
    free(rows);
    return REACTION_NONE;
}

/* Marks or unmarks the selected node, and moves the selection to the next node. */
static unsigned mark(const struct press *press)
{
    const struct node *node = ui_selected(press->ui, press->model);
    if (node)
        ui_mark(press->ui, node);
    if (press->ui->selection.panel != UI_PANEL_EVENTS)
        ui_move(press->ui, press->model, 1);
    return REACTION_NONE;
}

static unsigned go_to_problem(const struct press *press)
{
    struct summary summary;
    struct diagnosis diagnosis;
    summary_of(press->model, &summary);
    diagnosis_make(press->model, &summary, &diagnosis);
    const struct node *found = ui_problem_ahead(press->ui, press->model, &summary, &diagnosis);
    if (!found)
        return press_reply(press, EVENT_INFO, "no %snode has a problem%s",
                           press->model->node_count && diagnosis.node[0] ? "other " : "",
                           diagnosis.has_task_problem ? ", but a task has: press t" : "");
    ui_select(press->ui, found);
    snprintf(press->ui->selection.visited_cause, HIVE_ADDRESS_BYTES, "%s", diagnosis.node);
    return REACTION_NONE;
}

/* Requests that the selected node's address be copied to the clipboard. */
static unsigned copy(const struct press *press)
{
    const struct node *node = ui_selected(press->ui, press->model);
    if (!node)
        return REACTION_NONE;
    snprintf(press->ui->request.text, UI_INPUT_BYTES, "%s", node->address);
    press_reply(press, EVENT_INFO, "copied the address of %s, if this terminal allows it", node->name);
    return REACTION_COPY;
}

/* ---- the lists ---- */

/* Turns the filter on or off, which hides the nodes that are well. */
static unsigned filter(const struct press *press)
{
    press->ui->lists.is_filtered = !press->ui->lists.is_filtered;
    if (!press->ui->lists.is_filtered)
        return press_reply(press, EVENT_INFO, "showing all nodes");
    return press_reply(press, EVENT_INFO,
                       "showing only nodes that are not well, and the selected one; f shows all");
}

static unsigned sort_by(const struct press *press, enum sort_column column, bool is_reversed)
{
    static const char *const words[SORT_COUNT] = {
        [SORT_LAG] = "entries behind", [SORT_LOAD] = "slots", [SORT_DONE] = "ended tasks"};
    press->ui->lists.sort = column;
    press->ui->lists.is_sort_reversed = is_reversed;
    press_reply(press, EVENT_INFO, "sorted by %s%s", words[column] ? words[column] : sort_names[column],
                is_reversed ? ", reversed" : "");
    return REACTION_CONFIG;
}

/* Sorts the nodes by the next column (argument 1) or the previous column (-1), or reverses their order
 * (0). */
static unsigned sort(const struct press *press)
{
    const struct lists *lists = &press->ui->lists;
    if (press->argument == 0)
        return sort_by(press, lists->sort, !lists->is_sort_reversed);
    const enum sort_column *columns =
        ui_sort_columns(press->ui->selection.panel == UI_PANEL_DRONES ? UI_PANEL_DRONES : UI_PANEL_QUEENS);
    int count = 1, at = 0;
    while (columns[count] != SORT_COUNT)
        count++;
    while (at < count && columns[at] != lists->sort)
        at++;
    at = at < count ? (at + press->argument + count) % count : 0;
    return sort_by(press, columns[at], lists->is_sort_reversed);
}

/* ---- the dashboard ---- */

/* Returns the reaction that the key's row has as its argument. */
static unsigned react(const struct press *press)
{
    return (unsigned)press->argument;
}

/* Requests the move in time that the key's row has as its argument. */
static unsigned seek(const struct press *press)
{
    press->ui->request.seek = (enum seek_kind)press->argument;
    return REACTION_SEEK;
}

static unsigned open_help(const struct press *press)
{
    ui_open(press->ui, &help_screen);
    return REACTION_NONE;
}

static unsigned open_checks(const struct press *press)
{
    ui_open(press->ui, &checks_screen);
    return REACTION_NONE;
}

static unsigned change_interval(const struct press *press)
{
    struct ui *ui = press->ui;
    char text[FORMAT_BYTES];
    ui->interval_ms = (press->argument < 0 ? interval_shorter : interval_longer)(ui->interval_ms);
    format_interval(ui->interval_ms, text);
    press_reply(press, EVENT_INFO, "polling every %s", text);
    return REACTION_INTERVAL | REACTION_CONFIG;
}

static unsigned quit(const struct press *press)
{
    return ui_screen(press->ui) == &overview_screen ? menu_leave(press) : REACTION_BACK;
}

/* Handles Escape by undoing the first of these that applies: another screen, a view of the past, the search,
 * the focus on the events, the filter, and the marks. Each press undoes one, so that the user sees every
 * step. */
static unsigned go_back(const struct press *press)
{
    struct ui *ui = press->ui;
    ui->selection.event_serial = 0;
    if (ui_screen(ui) != &overview_screen)
        return REACTION_BACK;
    if (ui_is_past(ui)) {
        ui->request.seek = SEEK_LIVE;
        return REACTION_SEEK;
    }
    if (ui->lists.find[0])
        ui->lists.find[0] = '\0';
    else if (ui->selection.panel == UI_PANEL_EVENTS)
        ui_focus_nodes(ui);
    else if (ui->lists.is_filtered)
        ui->lists.is_filtered = false;
    else
        memset(ui->selection.marked, 0, sizeof ui->selection.marked);
    return REACTION_NONE;
}

/* Each macro sets a key's section in the help, whether it changes the cluster, and whether it works on every
 * screen. */
#define MOVE       .group = KEYS_MOVE, false, false
#define MOVE_ALL   .group = KEYS_MOVE, false, true
#define LOOK       .group = KEYS_LOOK, false, false
#define FIND       .group = KEYS_FIND, false, false
#define TIME       .group = KEYS_TIME, false, false
#define TIME_ALL   .group = KEYS_TIME, false, true
#define CHANGE     .group = KEYS_CHANGE, true, false
#define CHANGE_ALL .group = KEYS_CHANGE, true, true
#define PROGRAM    .group = KEYS_PROGRAM, false, true

/* clang-format off */
static const struct key keys[] = {
    {{'E'},         "E",     "Write",     "write one entry at the queen, and follow it", CHANGE, actions_write,
                             .needs = SYSTEM_EVENTS},
    {{'K'},         "K",     "Kill",      "kill the node, as in a crash (SIGKILL)", CHANGE, actions_ask, ACTION_KILL},
    {{'R'},         "R",     "Restart",   "restart the node with its data", CHANGE, actions_ask, ACTION_RESTART},
    {{'P'},         "P",     "Pause",     "pause the node (SIGSTOP), or resume it", CHANGE, actions_ask_pause},
    {{'|'},         "|",     "Partition", "cut the node, or the marked, off from all others", CHANGE, actions_ask_partition},
    {{'X'},         "X",     "Cut",       "heal all links, or cut between two marked nodes", CHANGE, actions_ask_link},
    {{'T'},         "T",     "Terminate", "stop the node gracefully (SIGTERM)", CHANGE, actions_ask, ACTION_STOP},
    {{KEYS_F(9)},   "F9",    "Signal",    "choose a signal for the node", CHANGE, menu_signals},
    {{'L'},         "L",     "Lead",      "make the selected node the leader", CHANGE, actions_ask_transfer,
                             .needs = SYSTEM_MEMBERSHIP},
    {{'D'},         "D",     "Drain",     "move all services off the drone, or end that", CHANGE, actions_ask_drain,
                             .needs = SYSTEM_TASKS},
    {{'B'},         "B",     "Spread",    "restart a service that crowds on few drones", CHANGE, actions_ask_spread,
                             .needs = SYSTEM_TASKS},
    {{'A'},         "A",     "Add",       "add a node to the cluster", CHANGE, menu_add,
                             .needs = SYSTEM_MEMBERSHIP},
    {{'W'},         "W",     "Slow motion", "slow motion: v then shows each message (on/off)", CHANGE, actions_toggle_slow,
                             .needs = SYSTEM_SLOW_MOTION},
    {{'O'},         "O",     "Load",      "load from a client: light, heavy, off", CHANGE, actions_next_load},
    {{'S'},         "S",     "Submit",    "run a command, or an example, on the drones", CHANGE_ALL, prompt_task,
                             .needs = SYSTEM_TASKS},
    {{'V'},         "V",     "Time out",  "time the queen out: it starts an election now", CHANGE, actions_ask_time_out,
                             .needs = SYSTEM_TIME_OUT},
    {{'F'},         "F",     "Spoil links", "delay or lose the node's packets; X heals", CHANGE, menu_links},

    {{KEYS_ENTER},  "Enter", "Details",   "details of the node; of an event, what led to it", LOOK, details_toggle},
    {{'e'},         "e",     "Events",    "all events, on the whole screen (on/off)", LOOK, events_toggle},
    {{'v'},         "v",     "Picture",   "the last election or write as a picture (on/off)", LOOK, election_toggle},
    {{'.'},         ".",     "Step",      "the next step of that picture; Space plays", LOOK, election_toggle},
    {{','},         ",",     "Step back", "the previous step of that picture", LOOK, election_toggle},
    {{'r'},         "r",     "Raft log",  "compare the Raft logs, entry by entry (on/off)", LOOK, raft_log_toggle,
                             .needs = SYSTEM_LOG_VIEW},
    {{'c'},         "c",     "Checks",    "results of the safety checks", LOOK, open_checks},

    {{'p'},         "p",     "Problem",   "select the next node that is not well", FIND, go_to_problem},
    {{'f', KEYS_F(4)}, "f F4", "Filter",  "only nodes that are not well (on/off)", FIND, filter},
    {{'/', KEYS_F(3)}, "/ F3", "Find",    "find a node or an event by any text in its row", FIND, overview_find},
    {{'n'},         "n",     "Next",      "next match", FIND, overview_find},
    {{'N'},         "N",     "Previous",  "previous match", FIND, overview_find},
    {{'>', KEYS_F(6)}, "> F6", "Sort next", "sort by the next column", FIND, sort, 1},
    {{'<'},         "<",     "Sort before", "sort by the previous column", FIND, sort, -1},
    {{'I'},         "I",     "Invert",    "reverse the order", FIND, sort},
    {{' '},         "Space", "Play",      "play the recording, or stop", TIME, seek, SEEK_FREEZE, .applies = ui_is_replay},
    {{' '},         "Space", "Mark",      "(un)mark the node: actions apply to all marked", FIND, mark},
    {{'y'},         "y",     "Copy",      "copy the node's address, or its open details", FIND, copy},

    {{'z'},         "z",     "Freeze",    "freeze the picture (on/off)", TIME, seek, SEEK_FREEZE},
    {{'['},         "[",     "Rewind",    "go back in time; so does a click on a timeline", TIME, seek, SEEK_BACK},
    {{']'},         "]",     "Forward",   "go forward in time", TIME, seek, SEEK_FORWARD},
    {{'{'},         "{",     "Election before", "go to the previous election", TIME, seek, SEEK_PREVIOUS_ELECTION},
    {{'}'},         "}",     "Next election",   "go to the next election", TIME, seek, SEEK_NEXT_ELECTION},
    {{'m'},         "m",     "Note",      "write a note about the moment that is shown", TIME_ALL, prompt_note},
    {{'s'},         "s",     "Save",      "save the last hour as a recording", TIME_ALL, prompt_save},
    {{'0'},         "0",     "Live",      "back to now; Esc does the same", TIME_ALL, seek, SEEK_LIVE},

    {{'j', KEYS_DOWN}, "j Down", "Down",  "select the next node, or the next event", MOVE, move},
    {{'k', KEYS_UP},   "k Up",   "Up",    "select the previous one", MOVE, move},
    {{'g', KEYS_HOME}, "g Home", "First", "first node", MOVE, move},
    {{'G', KEYS_END},  "G End",  "Last",  "last node", MOVE, move},
    {{KEYS_PAGE_DOWN, KEYS_CONTROL_D}, "PgDn ^D", "Page down", "one page down, also in long details", MOVE, move},
    {{KEYS_PAGE_UP, KEYS_CONTROL_U},   "PgUp ^U", "Page up",   "one page up", MOVE, move},
    {{KEYS_TAB, KEYS_RIGHT},     "Tab",   "Panel",      "next panel; also the right arrow", MOVE, next_panel, 1},
    {{KEYS_BACK_TAB, KEYS_LEFT}, "S-Tab", "Panel back", "previous panel; also the left arrow", MOVE, next_panel, -1},
    {{KEYS_ESCAPE}, "Esc",   "Back",      "close what is open, or return to now", MOVE_ALL, go_back},

    {{'?', 'h', KEYS_F(1)}, "? h F1", "Help",  "this help", PROGRAM, open_help},
    {{':', KEYS_F(2)},   ": F2",  "Palette",   "find a command, a theme or a node", PROGRAM, menu_palette},
    {{'C'},         "C",     "Cluster",   "watch another local cluster", PROGRAM, react, REACTION_CLUSTERS},
    {{'+', '='},    "+",     "Faster",    "play the recording at a higher speed", PROGRAM, seek, SEEK_FASTER,
                             .applies = ui_is_replay},
    {{'-'},         "-",     "Slower",    "play the recording at a lower speed", PROGRAM, seek, SEEK_SLOWER,
                             .applies = ui_is_replay},
    {{'+', '='},    "+",     "Slower",    "poll the nodes less often", PROGRAM, change_interval, 1},
    {{'-'},         "-",     "Faster",    "poll the nodes more often", PROGRAM, change_interval, -1},
    {{KEYS_CONTROL_L, KEYS_F(5)}, "^L F5", "Redraw", "redraw the screen", PROGRAM, react, REACTION_REPAINT},
    {{'q', KEYS_F(10)},  "q F10", "Quit",      "close what is open, then quit", PROGRAM, quit},
    {{KEYS_CONTROL_C}, PROGRAM, menu_leave},
    {.act = NULL},
};

const struct shown_key overview_footer[] = {
    {.code = 'K'}, {.code = 'R'}, TIME_FOOTER, NOW('E'), NOW('P'), NOW('|'), NOW('v'), NOW('['), NOW('M'), NOW('r'), NOW('l'),
    NOW('t'), NOW('b'), {.code = KEYS_ENTER}, NOW('e'), NOW('/'), {'l', .is_shown = ui_is_past}, {0}};
/* clang-format on */

/* ---- the mouse ---- */

/* Handles a turn of the mouse wheel by moving the selection. Over the events, the wheel scrolls them without
 * giving them the focus. */
static unsigned turn(const struct press *press, enum tag_kind tag)
{
    struct selection *selection = &press->ui->selection;
    enum ui_panel focus = selection->panel;
    if (tag == TAG_EVENT)
        selection->panel = UI_PANEL_EVENTS;
    else if (tag == TAG_NODE && focus == UI_PANEL_EVENTS)
        selection->panel = UI_PANEL_QUEENS;
    ui_move(press->ui, press->model, keys_distance(press->code, 1) * INPUT_WHEEL_ROWS);
    if (tag == TAG_EVENT)
        selection->panel = focus;
    return REACTION_NONE;
}

/* Selects the clicked event, or shows its causes if it is already selected. `number` counts from 1, and 0
 * only gives the focus to the events. */
static unsigned click_event(struct ui *ui, const struct model *model, size_t number)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(ui, model, list);
    bool had_focus = ui->selection.panel == UI_PANEL_EVENTS;
    ui->selection.panel = UI_PANEL_EVENTS;
    if (number == 0 || number > count)
        return REACTION_NONE;
    if (had_focus && ui->selection.event_serial == list[number - 1]->serial)
        return input_key(ui, model, KEYS_ENTER);
    ui->selection.event_serial = list[number - 1]->serial;
    return REACTION_NONE;
}

/* Opens the list of tasks at the clicked task. `index` is the value of a TAG_TASK. */
static unsigned click_task(struct ui *ui, const struct model *model, size_t index)
{
    size_t newest = ui->newest ? ui->newest->shown_count : 0;
    if (ui->tasks && ui->newest && index < newest)
        tasks_go_to(ui->tasks, ui->newest->shown[index]);
    else if (ui->tasks && ui->unfinished && index - newest < ui->unfinished->list.count)
        tasks_go_to(ui->tasks, ui->unfinished->list.items[index - newest]);
    return input_key(ui, model, 't');
}

unsigned overview_mouse(const struct press *press, enum tag_kind tag)
{
    struct ui *ui = press->ui;
    size_t value = (size_t)press->argument;
    if (press->code != KEYS_MOUSE)
        return turn(press, tag);
    if (tag == TAG_NODE && value < press->model->node_count)
        ui_select(ui, press->model->nodes[value]);
    if (tag == TAG_TITLE)
        return sort_by(press, (enum sort_column)value,
                       ui->lists.sort == value && !ui->lists.is_sort_reversed);
    if (tag == TAG_EVENT)
        return click_event(ui, press->model, value);
    if (tag == TAG_TASK)
        return click_task(ui, press->model, value);
    if (tag != TAG_TIME || value == 0)
        return REACTION_NONE;
    ui->request.seek = SEEK_BY; /* to the end of that second */
    ui->request.time_ms = (int64_t)value * 1000 - 999 + press->model->unix_ms % 1000;
    return REACTION_SEEK;
}

const struct screen overview_screen = {
    .place = "on the main screen; Esc goes back",
    .shows = SHOWS_OVERVIEW | SHOWS_QUEENS | SHOWS_DRONES,
    .keys = keys,
    .footer = overview_footer,
    .mouse = overview_mouse,
    .layout = view_layout_panels,
    .draw = view_panels,
};
