/* What each key does on the main screen, and the table of all keys. */
#include "ui/keys.h"

#include <limits.h>
#include <stdbool.h>

#include "hive/buffer.h"
#include "model/diagnosis.h"
#include "model/format.h"
#include "model/summary.h"
#include "ui/dialog.h"
#include "ui/messages.h"
#include "ui/program_output.h"
#include "ui/store.h"
#include "ui/tasks.h"
#include "ui/ui.h"

static const char *const group_names[KEYS_GROUPS] = {[KEYS_CHANGE] =
                                                         "Changing the cluster; what does harm asks first",
                                                     [KEYS_LOOK] = "Looking closer",
                                                     [KEYS_TIME] = "Time",
                                                     [KEYS_MOVE] = "Moving around",
                                                     [KEYS_PROGRAM] = "The dashboard",
                                                     [KEYS_MESSAGES] = "In the logs",
                                                     [KEYS_TASKS] = "In the tasks",
                                                     [KEYS_STORE] = "In the keys of the store"};

static unsigned quit(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    return ui_quit(ui);
}

static unsigned open_help(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    ui->mode = UI_HELP;
    ui->help_first = 0;
    ui->is_help_typed = false;
    ui->help_find[0] = '\0';
    return REACTION_NONE;
}

static unsigned open_evidence(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    ui->mode = UI_EVIDENCE;
    return REACTION_NONE;
}

static unsigned move(struct ui *ui, const struct model *model, int rows)
{
    ui_move(ui, model, rows);
    return REACTION_NONE;
}

static unsigned move_to_end(struct ui *ui, const struct model *model, int rows)
{
    ui_move(ui, model, rows);
    ui->repeated_move = ui->panel == UI_PANEL_EVENTS ? 0 : rows;
    return REACTION_NONE;
}

static unsigned move_page(struct ui *ui, const struct model *model, int pages)
{
    bool is_for_details = ui->details_first_max > 0;
    int rows = (is_for_details ? ui->details_rows : ui->room[ui->panel]) - 1; /* one row stays */
    rows = pages * (rows > 1 ? rows : 1);
    if (is_for_details)
        ui->details_first += rows; /* render() keeps it in range */
    else
        ui_move(ui, model, rows);
    return REACTION_NONE;
}

static unsigned next_panel(struct ui *ui, const struct model *model, int direction)
{
    ui_next_panel(ui, model, direction);
    return REACTION_NONE;
}

static unsigned mark(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    if (ui->picture == UI_PICTURE_MESSAGES && ui->player.state != PLAYER_OFF) {
        player_toggle(&ui->player);
        return REACTION_NONE;
    }
    const struct node *node = ui_selected(ui, model, NULL);
    if (node)
        ui_mark(ui, node);
    if (ui->panel != UI_PANEL_EVENTS)
        ui_move(ui, model, 1);
    return REACTION_NONE;
}

static unsigned find(struct ui *ui, const struct model *model, int direction)
{
    if (direction == 0)
        ui_find(ui);
    else
        ui_find_next(ui, model, direction);
    return REACTION_NONE;
}

static unsigned open_why(struct ui *ui, const struct model *model)
{
    const struct event *list[EVENT_CAPACITY];
    size_t count = ui_events(ui, model, list), at = ui_selected_event(ui, list, count);
    if (at < count && list[at]->has_causes) {
        ui->mode = UI_WHY;
        ui->event_serial = list[at]->serial; /* also if newer ones follow */
    } else {
        ui_set_status(ui, model, EVENT_INFO, "what led to this event is not known");
    }
    return REACTION_NONE;
}

static unsigned toggle_details(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    if (ui->panel == UI_PANEL_EVENTS)
        return open_why(ui, model);
    ui->has_details = ui->picture || !ui->has_details; /* a picture covers them */
    ui->picture = UI_PICTURE_NONE;
    return REACTION_NONE;
}

static unsigned filter(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    if (ui->picture) {
        ui_set_status(ui, model, EVENT_INFO, "this picture always has all %ss", model_system(model)->member);
        return REACTION_NONE;
    }
    ui->is_filtered = !ui->is_filtered;
    ui_set_status(ui, model, EVENT_INFO, "showing %s",
                  ui->is_filtered ? "only nodes that are not well, and the selected one; f shows all"
                                  : "all nodes");
    return REACTION_NONE;
}

static unsigned go_to_problem(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    ui_next_problem(ui, model);
    return REACTION_NONE;
}

static unsigned toggle_picture(struct ui *ui, const struct model *model, int picture)
{
    if (picture == UI_PICTURE_LOG && (!ui->raft_log || ui->replay[0])) {
        ui_set_status(ui, model, EVENT_INFO, "recordings do not have this picture");
        return REACTION_NONE;
    }
    bool is_open = ui->picture == (enum ui_picture)picture;
    ui_show_picture(ui, model, is_open ? UI_PICTURE_NONE : (enum ui_picture)picture);
    if (ui->picture && ui->panel == UI_PANEL_EVENTS)
        ui->panel = UI_PANEL_QUEENS;
    ui->has_all_events = false;
    return REACTION_NONE;
}

static unsigned step_election(struct ui *ui, const struct model *model, int direction)
{
    if (ui->picture != UI_PICTURE_MESSAGES)
        return toggle_picture(ui, model, UI_PICTURE_MESSAGES);
    player_step(&ui->player, direction);
    return REACTION_NONE;
}

static unsigned toggle_events(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    ui_show_all_events(ui, !ui->has_all_events);
    return REACTION_NONE;
}

static unsigned go_back(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    return ui_go_back(ui);
}

static bool has_task_problem(const struct model *model)
{
    struct summary summary;
    struct diagnosis diagnosis;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    return diagnosis.has_task_problem;
}

static unsigned open_screen(struct ui *ui, const struct model *model, int screen)
{
    bool is_there = screen == UI_SCREEN_MESSAGES ? ui->messages != NULL : ui->tasks != NULL;
    bool is_output = ui->output && ui->output->task[0];
    if (screen == UI_SCREEN_MESSAGES && is_there && ui->messages->is_network) {
        ui->messages->is_network = ui->messages->is_all = false;
        if (ui->screen == UI_SCREEN_MESSAGES)
            return REACTION_NONE;
    }
    if (ui->output) /* messages are those of nodes then */
        output_open(ui->output, "", "");
    if (screen == UI_SCREEN_TASKS && is_there)
        tasks_close_details(ui->tasks);
    /* The second line refers to the tasks, where the cause may be far down. */
    if (screen == UI_SCREEN_TASKS && is_there && ui->screen == UI_SCREEN_MAIN && !ui->tasks->selected &&
        ui->unfinished && has_task_problem(model))
        tasks_go_to_troubled(ui->tasks, ui->unfinished);
    if (ui->screen == (enum ui_screen)screen && !is_output)
        ui_close_screen(ui);
    else if (is_there)
        ui_open_screen(ui, (enum ui_screen)screen);
    else
        ui_set_status(ui, model, EVENT_WARNING, "there are no %s here",
                      screen == UI_SCREEN_MESSAGES ? "logs" : "tasks");
    return REACTION_NONE;
}

static unsigned open_network(struct ui *ui, const struct model *model, int argument)
{
    (void)model, (void)argument;
    if (!ui->messages)
        return REACTION_NONE;
    if (ui->screen != UI_SCREEN_MESSAGES)
        ui_open_screen(ui, UI_SCREEN_MESSAGES);
    else if (ui->messages->is_network)
        ui_close_screen(ui);
    ui->messages->is_network = ui->messages->is_all = true;
    return REACTION_NONE;
}

static void append_queen(struct hive_buffer *text, const struct hive_health *health)
{
    hive_buffer_format(text, "id: %s\nrole: %s\nterm: %llu\nleader: %s\nvoted for: %s\n", health->id,
                       hive_health_role(health), (unsigned long long)health->term,
                       health->leader[0] ? health->leader : "-",
                       health->voted_for[0] ? health->voted_for : "-");
    if (!health->pid) { /* of another system, which reports less */
        hive_buffer_format(text, "log: commit %llu, applied %llu\n", (unsigned long long)health->log_commit,
                           (unsigned long long)health->log_applied);
        return;
    }
    hive_buffer_format(text, "log: first %llu, last %llu, commit %llu, applied %llu\n",
                       (unsigned long long)health->log_first, (unsigned long long)health->log_last,
                       (unsigned long long)health->log_commit, (unsigned long long)health->log_applied);
}

static void append_drone(struct hive_buffer *text, const struct hive_health *health)
{
    hive_buffer_format(text, "queen: %s\ntasks: %d of %d, ended %lld, failed %lld\n",
                       health->queen[0] ? health->queen : "-", health->running, health->capacity,
                       (long long)health->done, (long long)health->failed);
    for (size_t i = 0; i < health->running_task_count; i++)
        hive_buffer_format(text, "running: %s\n", health->running_tasks[i]);
}

static void append_details(struct hive_buffer *text, const struct node *node)
{
    char reason[128];
    node_reason(node, reason, sizeof reason);
    hive_buffer_format(text, "name: %s\naddress: %s\nstate: %s%s%s\n", node->name, node->address,
                       condition_names[node->condition], reason[0] ? ", " : "", reason);
    if (node->process.pid > 0)
        hive_buffer_format(text, "pid: %ld\n", (long)node->process.pid);
    if (!node->has_health)
        return;
    if (node->role == HIVE_ROLE_QUEEN)
        append_queen(text, &node->health);
    else
        append_drone(text, &node->health);
}

/* The node's address or, if they are open, its details. */
static void copy_node(const struct ui *ui, const struct node *node, char *text, size_t bytes)
{
    struct hive_buffer details = {0};
    if (ui->has_details)
        append_details(&details, node);
    else
        hive_buffer_append_text(&details, node->address);
    snprintf(text, bytes, "%s", details.data);
    hive_buffer_finish(&details);
}

static unsigned copy(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    const struct node *node = ui_selected(ui, model, NULL);
    if (!node)
        return REACTION_NONE;
    copy_node(ui, node, ui->copy, sizeof ui->copy);
    ui_set_status(ui, model, EVENT_INFO, "copied %s of %s, if this terminal allows it",
                  ui->has_details ? "the details" : "the address", node->name);
    return REACTION_COPY;
}

static unsigned sort(struct ui *ui, const struct model *model, int direction)
{
    ui_sort(ui, model, direction);
    return REACTION_CONFIG;
}

static unsigned seek(struct ui *ui, const struct model *model, int kind)
{
    (void)model;
    ui->seek = (enum seek_kind)kind;
    return REACTION_SEEK;
}

static unsigned ask(struct ui *ui, const struct model *model, int kind)
{
    return dialog_open(ui, model, ui_selected(ui, model, NULL), (enum action_kind)kind);
}

static unsigned ask_pause(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    const struct node *nodes[UI_MARKS];
    size_t count = ui_targets(ui, model, nodes);
    bool is_any_paused = false;
    for (size_t i = 0; i < count; i++)
        is_any_paused |= nodes[i]->condition == CONDITION_PAUSED;
    return ask(ui, model, is_any_paused ? ACTION_RESUME : ACTION_PAUSE);
}

/* Does no harm, so it does not ask. */
static unsigned act_at_once(struct ui *ui, const struct model *model, enum action_kind kind)
{
    if (ui->no_actions) {
        ui_set_status(ui, model, EVENT_WARNING, "%s", ui->no_actions);
        return REACTION_NONE;
    }
    ui->action = (struct action){.kind = kind};
    return REACTION_ACT;
}

static unsigned toggle_slow(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    return act_at_once(ui, model, model->slow ? ACTION_SPEED_UP : ACTION_SLOW_DOWN);
}

static unsigned next_load(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    int64_t rate = model->load.rate;
    return act_at_once(ui, model,
                       !rate               ? ACTION_LOAD_LIGHT
                       : rate < LOAD_HEAVY ? ACTION_LOAD_HEAVY
                                           : ACTION_LOAD_OFF);
}

static unsigned ask_link(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    dialog_open_link(ui, model);
    return REACTION_NONE;
}

static unsigned ask_partition(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    dialog_open_partition(ui, model);
    return REACTION_NONE;
}

static unsigned ask_task(struct ui *ui, const struct model *model, int kind)
{
    dialog_open_task(ui, model, (enum action_kind)kind);
    return REACTION_NONE;
}

static unsigned ask_service(struct ui *ui, const struct model *model, int kind)
{
    dialog_open_service(ui, model, (enum action_kind)kind);
    return REACTION_NONE;
}

static unsigned ask_drain(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    dialog_open_drain(ui, model);
    return REACTION_NONE;
}

static unsigned ask_spread(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    dialog_open_spread(ui, model);
    return REACTION_NONE;
}

static unsigned open_output(struct ui *ui, const struct model *model, int argument)
{
    (void)argument;
    const struct task *task = tasks_find_selected(ui->tasks);
    char name[HIVE_NAME_BYTES];
    if (ui->shown_ms || !ui->output || !task) {
        ui_set_status(ui, model, EVENT_WARNING, "there is no task whose output can be shown");
        return REACTION_NONE;
    }
    const struct task *run = task_list_find(&ui->tasks->list, task->last_run);
    task = run ? run : task;
    task_label(task, name);
    tasks_keep_selected(ui->tasks);
    output_open(ui->output, task->id, name);
    if (task->is_service)
        ui->output->instances = &ui->tasks->list;
    ui_open_screen(ui, UI_SCREEN_MESSAGES);
    return REACTION_NONE;
}

static unsigned open_menu(struct ui *ui, const struct model *model, int kind)
{
    const struct node *node = ui_selected(ui, model, NULL);
    if (kind == MENU_ADD && ui->no_actions) {
        ui_set_status(ui, model, EVENT_WARNING, "%s", ui->no_actions);
        return REACTION_NONE;
    }
    if (kind == MENU_SIGNALS && !ui->marked[0][0]) {
        if (!dialog_is_possible(ui, model, node, ACTION_KILL))
            return REACTION_NONE;
        snprintf(ui->menu.node, sizeof ui->menu.node, "%.*s", HIVE_NAME_BYTES - 1, node->name);
        ui->menu.process = node->process;
    }
    ui_open_menu(ui, (enum menu_kind)kind);
    return REACTION_NONE;
}

static unsigned list_clusters(struct ui *ui, const struct model *model, int argument)
{
    (void)ui, (void)model, (void)argument;
    return REACTION_CLUSTERS;
}

static unsigned open_input(struct ui *ui, const struct model *model, int purpose)
{
    (void)model;
    ui->mode = UI_INPUT;
    ui->is_unseen = true;
    ui->input[0] = '\0';
    ui->purpose = (enum ui_purpose)purpose;
    return REACTION_NONE;
}

static unsigned open_note(struct ui *ui, const struct model *model, int purpose)
{
    ui->note_ms = model->unix_ms;
    return open_input(ui, model, purpose);
}

static unsigned open_save(struct ui *ui, const struct model *model, int purpose)
{
    if (ui->replay[0]) {
        ui_set_status(ui, model, EVENT_INFO, "this is a recording already");
        return REACTION_NONE;
    }
    open_input(ui, model, purpose);
    snprintf(ui->input, sizeof ui->input, "%s.jsonl", model->cluster[0] ? model->cluster : "hive");
    return REACTION_NONE;
}

static unsigned change_interval(struct ui *ui, const struct model *model, int direction)
{
    ui->interval_ms = direction < 0 ? interval_shorter(ui->interval_ms) : interval_longer(ui->interval_ms);
    char text[FORMAT_BYTES];
    format_interval(ui->interval_ms, text);
    ui_set_status(ui, model, EVENT_INFO, "polling every %s", text);
    return REACTION_INTERVAL | REACTION_CONFIG;
}

static unsigned repaint(struct ui *ui, const struct model *model, int argument)
{
    (void)ui, (void)model, (void)argument;
    return REACTION_REPAINT;
}

/* The section, whether the key changes the cluster, and whether it works on every screen. */
#define MOVE       .group = KEYS_MOVE, false, false
#define MOVE_ALL   .group = KEYS_MOVE, false, true
#define LOOK       .group = KEYS_LOOK, false, false
#define LOOK_ALL   .group = KEYS_LOOK, false, true
#define TIME       .group = KEYS_TIME, false, false
#define TIME_ALL   .group = KEYS_TIME, false, true
#define CHANGE     .group = KEYS_CHANGE, true, false
#define CHANGE_ALL .group = KEYS_CHANGE, true, true
#define PROGRAM    .group = KEYS_PROGRAM, false, true
#define TEXTS      .group = KEYS_MESSAGES, false, false, NULL, 0
#define TASKS      .group = KEYS_TASKS, false, false, NULL, 0
#define IN_TASKS   .group = KEYS_TASKS, false, false
#define STORE      .group = KEYS_STORE, false, false, NULL, 0
#define WRITE      .group = KEYS_STORE, true, false
#define STEER      .group = KEYS_TASKS, true, false

#define SCREEN(name) open_screen, UI_SCREEN_##name

#define F(number) (KEYS_F1 + (number)-1)

/* clang-format off */
const struct key keys_table[] = {
    {{'S'},         "S",     "Submit",    "type and submit a text task", CHANGE_ALL, open_input, UI_TASK,
                             .needs = SYSTEM_TASKS},
    {{'P'},         "P",     "Pause",     "pause the node (SIGSTOP), or resume it", CHANGE, ask_pause, 0},
    {{'R'},         "R",     "Restart",   "restart the node with its data", CHANGE, ask, ACTION_RESTART},
    {{'K'},         "K",     "Kill",      "kill the node, as in a crash (SIGKILL)", CHANGE, ask, ACTION_KILL},
    {{'T'},         "T",     "Terminate", "stop the node gracefully (SIGTERM)", CHANGE, ask, ACTION_STOP},
    {{F(9)},        "F9",    "Signal",    "choose a signal for the node", CHANGE, open_menu, MENU_SIGNALS},
    {{'X'},         "X",     "Cut",       "cut the link between two marked nodes, or heal", CHANGE, ask_link, 0},
    {{'|'},         "|",     "Partition", "separate the marked nodes from all others", CHANGE, ask_partition, 0},
    {{'L'},         "L",     "Lead",      "make the selected node the leader", CHANGE, ask, ACTION_TRANSFER,
                             .needs = SYSTEM_MEMBERSHIP},
    {{'D'},         "D",     "Drain",     "move all services off the drone, or end that", CHANGE, ask_drain, 0,
                             .needs = SYSTEM_TASKS},
    {{'B'},         "B",     "Spread",    "restart a service that crowds on few drones", CHANGE, ask_spread, 0,
                             .needs = SYSTEM_TASKS},
    {{'A'},         "A",     "Add",       "add a node to the cluster", CHANGE, open_menu, MENU_ADD,
                             .needs = SYSTEM_MEMBERSHIP},
    {{'W'},         "W",     "Slow motion", "elections in seconds, to watch them (on/off)", CHANGE, toggle_slow, 0,
                             .needs = SYSTEM_SLOW_MOTION},
    {{'O'},         "O",     "Load",      "load from a client: light, heavy, off", CHANGE, next_load, 0},

    {{'p'},         "p",     "Problem",   "select the next node that is not well", LOOK, go_to_problem, 0},
    {{'f', F(4)},   "f F4",  "Filter",    "only nodes that are not well (on/off)", LOOK, filter, 0},
    {{KEYS_ENTER},  "Enter", "Details",   "details of the node; of an event, what led to it", LOOK, toggle_details, 0},
    {{'l'},         "l",     "Logs",      "the logs of the nodes", LOOK_ALL, SCREEN(MESSAGES)},
    {{'M'},         "M",     "Messages",  "what your replicas send, with the contents", LOOK_ALL, open_network, 0,
                             .needs = SYSTEM_MESSAGE_LOG},
    {{'t'},         "t",     "Tasks",     "the tasks", LOOK_ALL, SCREEN(TASKS), .needs = SYSTEM_TASKS},
    {{'b'},         "b",     "Keys",      "browse the keys and values of the store", LOOK_ALL, store_toggle, 0,
                             .needs = SYSTEM_KEYS},
    {{'e'},         "e",     "Events",    "all events, on the whole screen (on/off)", LOOK, toggle_events, 0},
    {{'v'},         "v",     "Election",  "a picture of the last election (on/off)", LOOK, toggle_picture,
                             UI_PICTURE_MESSAGES},
    {{'.'},         ".",     "Step",      "in that picture, the next step; Space plays", LOOK, step_election, 1},
    {{','},         ",",     "Step back", "the previous step of the election", LOOK, step_election, -1},
    {{'r'},         "r",     "Raft log",  "the last entries of all logs (on/off)", LOOK, toggle_picture, UI_PICTURE_LOG,
                             .needs = SYSTEM_LOG_VIEW},
    {{'c'},         "c",     "Checks",    "results of the safety checks", LOOK, open_evidence, 0},
    {{'/', F(3)},   "/ F3",  "Find",      "find a node or an event by any text in its row", LOOK, find, 0},
    {{'n'},         "n",     "Next",      "next match", LOOK, find, 1},
    {{'N'},         "N",     "Previous",  "previous match", LOOK, find, -1},
    {{'>', F(6)},   "> F6",  "Sort next", "sort by the next column", LOOK, sort, 1},
    {{'<'},         "<",     "Sort before", "sort by the previous column", LOOK, sort, -1},
    {{'I'},         "I",     "Invert",    "reverse the order", LOOK, sort, 0},
    {{' '},         "Space", "Mark",      "(un)mark the node: actions apply to all marked", LOOK, mark, 0},
    {{'y'},         "y",     "Copy",      "copy the node's address, or its open details", LOOK, copy, 0},

    {{'z'},         "z",     "Freeze",    "freeze the picture (on/off)", TIME, seek, SEEK_FREEZE},
    {{'['},         "[",     "Time",      "go back in time; so does a click on a timeline", TIME, seek, SEEK_BACK},
    {{']'},         "]",     "Forward",   "go forward in time", TIME, seek, SEEK_FORWARD},
    {{'{'},         "{",     "Election before", "go to the previous election", TIME, seek, SEEK_PREVIOUS_ELECTION},
    {{'}'},         "}",     "Next election",   "go to the next election", TIME, seek, SEEK_NEXT_ELECTION},
    {{'m'},         "m",     "Note",      "write a note about the moment that is shown", TIME_ALL, open_note, UI_NOTE},
    {{'s'},         "s",     "Save",      "save the last hour as a recording", TIME_ALL, open_save, UI_SAVE},
    {{'0'},         "0",     "Live",      "back to now; Esc does the same", TIME_ALL, seek, SEEK_LIVE},

    {{'j', KEYS_DOWN}, "j Down", "Down",  "next node; in the events, next line", MOVE, move, 1},
    {{'k', KEYS_UP},   "k Up",   "Up",    "previous node", MOVE, move, -1},
    {{'g', KEYS_HOME}, "g Home", "First", "first node", MOVE, move_to_end, INT_MIN / 2},
    {{'G', KEYS_END},  "G End",  "Last",  "last node", MOVE, move_to_end, INT_MAX / 2},
    {{KEYS_PAGE_DOWN, KEYS_CONTROL_D}, "PgDn ^D", "Page down", "one page down, also in long details", MOVE, move_page, 1},
    {{KEYS_PAGE_UP, KEYS_CONTROL_U},   "PgUp ^U", "Page up",   "one page up", MOVE, move_page, -1},
    {{KEYS_TAB, KEYS_RIGHT},     "Tab",   "Panel",      "next panel; also the right arrow", MOVE, next_panel, 1},
    {{KEYS_BACK_TAB, KEYS_LEFT}, "S-Tab", "Panel back", "previous panel; also the left arrow", MOVE, next_panel, -1},
    {{KEYS_ESCAPE}, "Esc",   "Back",      "close what is open, or return to now", MOVE_ALL, go_back, 0},

    {{'?', 'h', F(1)}, "? h F1", "Help",  "this help", PROGRAM, open_help, 0},
    {{':', F(2)},   ": F2",  "Palette",   "find a command, a theme or a node", PROGRAM, open_menu, MENU_PALETTE},
    {{'C'},         "C",     "Cluster",   "watch another local cluster", PROGRAM, list_clusters, 0},
    {{'+', '='},    "+",     "Slower",    "poll the nodes less often", PROGRAM, change_interval, 1},
    {{'-'},         "-",     "Faster",    "poll the nodes more often", PROGRAM, change_interval, -1},
    {{KEYS_CONTROL_L, F(5)}, "^L F5", "Redraw", "redraw the screen", PROGRAM, repaint, 0},
    {{'q', F(10)},  "q F10", "Quit",      "close what is open, then quit", PROGRAM, quit, 0},

    {{'f', '&'},           "f &",       "Filter", "matching lines only; ~ expression, ! not", TEXTS},
    {{'/'},                "/",         "Find",   "highlight a text and go to its last line", TEXTS},
    {{'F'},                "F",         "Follow", "follow new lines (on/off)", TEXTS},
    {{'a'},                "a",         "All",    "all nodes, or the selected or marked ones", TEXTS},
    {{'w'},                "w",         "Wrap",   "wrap long lines (on/off)", TEXTS},
    {{'T'},                "T",         "Time",   "time of day, age, or neither", TEXTS},
    {{'1', '2', '3', '4'}, "1 2 3 4",   "Level",  "at least debug, info, warning or error", TEXTS},
    {{'s'},                "s",         "Save",   "save the lines that are shown to a file", TEXTS},
    {{'n'},                "n N",       "Next",   "next match above, below", TEXTS},
    {{KEYS_TAB},           "Tab S-Tab", "Node",   "log of the next or previous node", TEXTS},
    {{'g'},                "g Home",    "First",  "first line", TEXTS},
    {{'G'},                "G End",     "Last",   "last line, and follow", TEXTS},
    {{KEYS_RIGHT},         "Right",     "Sideways", "scroll long lines; Left goes back", TEXTS},

    {{KEYS_ENTER}, "Enter",  "Details", "details of the selected task, with all its text", TASKS},
    {{'o'},        "o",      "Output",  "follow what the program, or all instances, write", IN_TASKS, open_output, 0},
    {{'T'},        "T",      "Stop",    "stop the task, with all its processes", STEER, ask_task, ACTION_STOP_TASK},
    {{'R'},        "R",      "Restart", "begin the task again, also one that has ended", STEER, ask_task,
                             ACTION_RESTART_TASK},
    {{'#'},        "#",      "Scale",   "change the number of instances of the service", STEER, ask_service, ACTION_SCALE},
    {{'U'},        "U",      "Roll back", "return the service to its previous revision", STEER, ask_service,
                             ACTION_ROLL_BACK},
    {{'f'},        "f",      "State",   "all, waiting, running, failed, done; or 1 to 5", TASKS},
    {{'/'},        "/",      "Find",    "find a task by any text in its line", TASKS},
    {{'>', '<'},   "> <",    "Sort",    "sort by age, processor or memory", TASKS},
    {{'n'},        "n N",    "Next",    "next match, previous match", TASKS},
    {{'g'},        "g Home", "Newest",  "newest task", TASKS},
    {{'G'},        "G End",  "Oldest",  "oldest task in the list", TASKS},

    {{'/', 'f'},   "/ f",    "Prefix",  "only keys that start with a text", STORE},
    {{KEYS_ENTER}, "Enter",  "Value",   "the value, and what each node has", STORE},
    {{'x'},        "x",      "Format",  "the open value as text, JSON or hex", STORE},
    {{'P'},        "P",      "Put",     "write this key, or a new one", WRITE, store_ask, ACTION_PUT_KEY},
    {{'D'},        "D",      "Delete",  "delete the key", WRITE, store_ask, ACTION_DELETE_KEY},
    {{KEYS_TAB},   "Tab",    "Next",    "skip this folder; in a value, the next node", STORE},
    {{KEYS_RIGHT}, "Right",  "Folder",  "extend the prefix to the next /; Left goes back", STORE},
    {{'y'},        "y",      "Copy",    "copy the key", STORE},
    {{'g'},        "g Home", "First",   "first key", STORE},
    {{'G'},        "G End",  "Last",    "last key", STORE},

    {{0}, NULL, NULL, NULL, MOVE, NULL, 0},
};
/* clang-format on */

static enum ui_screen screen_of(const struct key *key)
{
    return key->group == KEYS_MESSAGES ? UI_SCREEN_MESSAGES
           : key->group == KEYS_TASKS  ? UI_SCREEN_TASKS
           : key->group == KEYS_STORE  ? UI_SCREEN_STORE
                                       : UI_SCREEN_MAIN;
}

const struct key *keys_find(enum ui_screen screen, int code)
{
    const struct key *found = NULL;
    for (const struct key *key = keys_table; key->name; key++) {
        for (size_t i = 0; key->act && i < sizeof key->codes / sizeof *key->codes && key->codes[i]; i++) {
            if (key->codes[i] == code && (!found || screen_of(key) == screen))
                found = key;
        }
    }
    return found;
}

bool keys_is_offered(const struct hive_system *sys, const struct key *key)
{
    static const unsigned group_needs[KEYS_GROUPS] = {
        [KEYS_TASKS] = SYSTEM_TASKS, [KEYS_STORE] = SYSTEM_KEYS};
    return hive_system_has(sys ? sys : hive_systems[0], key->needs | group_needs[key->group]);
}

bool keys_is_valid(const struct ui *ui, const struct key *key)
{
    return key->act && keys_is_offered(ui->sys, key) && (key->is_everywhere || ui->screen == screen_of(key));
}

/* K and R in the logs mean the node whose log is shown. The main screen shows their effect. */
static void leave_log_for_action(struct ui *ui, const struct model *model)
{
    const struct node *node =
        ui->messages && ui->messages->is_open ? model_node(model, ui->messages->node) : NULL;
    ui_open_screen(ui, UI_SCREEN_MAIN);
    if (node)
        ui_select(ui, node);
}

unsigned keys_press(struct ui *ui, const struct model *model, int code)
{
    const struct key *key = keys_find(ui->screen, code);
    bool is_output = ui->screen == UI_SCREEN_MESSAGES && ui->messages && messages_is_output(ui->messages);
    if (ui->screen == UI_SCREEN_MESSAGES && !is_output && !ui->is_readonly && (code == 'K' || code == 'R'))
        leave_log_for_action(ui, model);
    if (key && is_output && !keys_is_valid(ui, key))
        key = keys_find(UI_SCREEN_TASKS, code); /* for the hint: the user means this task */
    if (!key)
        ui_set_status(ui, model, EVENT_INFO, "this key has no meaning here; ? lists the keys");
    else if (!keys_is_offered(model->sys, key))
        ui_set_status(ui, model, EVENT_INFO, "%s: not available for %s", key->word,
                      model_system(model)->title);
    else if (!keys_is_valid(ui, key))
        ui_set_status(ui, model, EVENT_INFO, "%s: only %s", key->word,
                      screen_of(key) == UI_SCREEN_TASKS ? "in the tasks; t opens them"
                                                        : "on the main screen; Esc goes back");
    else if (key->changes && ui->needs_permission)
        ui_set_status(ui, model, EVENT_WARNING, "%s: changes are off; start hivetop with --allow-changes",
                      key->word);
    else if (key->changes && ui->is_readonly)
        ui_set_status(ui, model, EVENT_WARNING, "%s: %s", key->word,
                      ui->replay[0] ? "a recording cannot be changed" : "this dashboard is read-only");
    else if (key->changes && (ui->shown_ms || ui->is_frozen))
        ui_set_status(ui, model, EVENT_WARNING, "%s: this is the past; press 0 to return to now", key->word);
    else
        return key->act(ui, model, key->argument);
    return REACTION_NONE;
}

/* ---- help and manual ---- */

#define LEGEND_DRONE_LINES 2 /* the last ones */

static const char *const legend[] = {
    "In a timeline:  #  leader      -  follower   p  pre-vote",
    "                C  candidate   x  down       z  paused",
    "                ?  no answer",
    "Beside a name:  *  leader      !  not well    .  starting",
    "                +  marked with Space; others as above",
    "~       the last known value of a node that is not up",
    "BEHIND  log entries that the node has not acknowledged",
    "CPU     100% is one core; a drone includes its programs",
    "SLOTS   tasks, reserved CPUs or memory: the fullest",
};

static bool begins_group(const struct key *key)
{
    return key == keys_table || key->group != key[-1].group;
}

/* The help of the main screen has all keys; that of another screen only those that work there. */
static bool is_in_help(const struct ui *ui, const struct key *key)
{
    if (ui->screen == UI_SCREEN_MESSAGES && ui->messages && messages_lacks_key(ui->messages, key->codes[0]))
        return false;
    if (ui->screen == UI_SCREEN_MESSAGES && key->act == store_toggle)
        return false; /* b goes a page back there */
    if (ui->screen == UI_SCREEN_MAIN || screen_of(key) == ui->screen)
        return true;
    for (const struct key *own = keys_table; own->name; own++) {
        if (screen_of(own) == ui->screen && own->codes[0] == key->codes[0])
            return false;
    }
    return key->is_everywhere;
}

const char *keys_replay_help(const struct ui *ui, const struct key *key)
{
    if (!ui->replay[0])
        return NULL;
    switch (key->codes[0]) {
    case '+':
        return "play the recording at a higher speed";
    case '-':
        return "play the recording at a lower speed";
    case ' ':
        return "play the recording, or stop";
    default:
        return NULL;
    }
}

/* The keys at the top of the main screen's help, in this order. */
static const int first_steps[] = {'j', 'k', 'K', 'R', 'P', 'v', KEYS_ENTER, ' ', 'q', 0};

static bool has_first_steps(const struct ui *ui)
{
    return ui->screen == UI_SCREEN_MAIN && !ui->shown_ms && !ui->is_frozen;
}

static bool is_first_step(const struct ui *ui, const struct key *key)
{
    for (const int *code = first_steps; *code && has_first_steps(ui); code++) {
        if (key == keys_find(UI_SCREEN_MAIN, *code))
            return true;
    }
    return false;
}

static int add_first_steps(const struct ui *ui, struct help_line *lines)
{
    int count = 0;
    lines[count++] = (struct help_line){.text = "First steps", .is_heading = true};
    for (const int *code = first_steps; *code; code++) {
        const struct key *key = keys_find(UI_SCREEN_MAIN, *code);
        const char *in_replay = keys_replay_help(ui, key);
        if (keys_is_offered(ui->sys, key))
            lines[count++] = (struct help_line){.key = key, .text = in_replay ? in_replay : key->help};
    }
    lines[count++] = (struct help_line){.text = ""};
    return count;
}

static int add_group(const struct ui *ui, struct help_line *lines, enum key_group group)
{
    int count = 0;
    lines[count++] = (struct help_line){.text = group_names[group], .is_heading = true};
    for (const struct key *key = keys_table; key->name; key++) {
        const char *in_replay = keys_replay_help(ui, key);
        if (key->group == group && keys_is_offered(ui->sys, key) && is_in_help(ui, key) &&
            !is_first_step(ui, key))
            lines[count++] = (struct help_line){.key = key, .text = in_replay ? in_replay : key->help};
    }
    if (count == 1)
        return 0;
    if (group == KEYS_MOVE && ui->screen != UI_SCREEN_MAIN)
        lines[count++] = (struct help_line){.text = "j, k, Down, Up, PgDn and PgUp move by lines and pages"};
    lines[count++] = (struct help_line){.text = ""};
    return count;
}

static int add_legend(const struct ui *ui, struct help_line *lines)
{
    size_t left_out = ui->sys && !hive_system_has(ui->sys, SYSTEM_TASKS) ? LEGEND_DRONE_LINES : 0;
    int count = 0;
    lines[count++] = (struct help_line){.text = "Signs", .is_heading = true};
    for (size_t i = 0; i < sizeof legend / sizeof *legend - left_out; i++)
        lines[count++] = (struct help_line){.text = legend[i]};
    lines[count++] = (struct help_line){.text = ""};
    return count;
}

static bool has_text(const struct help_line *line, const char *text)
{
    return strcasestr(line->text, text) ||
           (line->key && (strcasestr(line->key->name, text) || strcasestr(line->key->word, text)));
}

int keys_help(const struct ui *ui, struct help_line lines[KEYS_HELP_LINES])
{
    enum key_group first = ui->screen == UI_SCREEN_MESSAGES ? KEYS_MESSAGES
                           : ui->screen == UI_SCREEN_TASKS  ? KEYS_TASKS
                           : ui->screen == UI_SCREEN_STORE  ? KEYS_STORE
                           : ui->shown_ms || ui->is_frozen  ? KEYS_TIME
                                                            : KEYS_GROUPS;
    int count = has_first_steps(ui) ? add_first_steps(ui, lines) : add_group(ui, lines, first), kept = 0;
    if (ui->screen == UI_SCREEN_MAIN)
        count += add_legend(ui, lines + count);
    for (int group = 0; group < KEYS_GROUPS; group++)
        count += (enum key_group)group == first ? 0 : add_group(ui, lines + count, (enum key_group)group);
    for (int i = 0; ui->help_find[0] && i < count; i++) {
        if (!lines[i].is_heading && has_text(&lines[i], ui->help_find))
            lines[kept++] = lines[i];
    }
    return ui->help_find[0] ? kept : count - 1;
}

/* "j Down" becomes "j, Down". */
static void append_names(struct hive_buffer *text, const char *name)
{
    for (; *name; name++) {
        if (*name == ' ')
            hive_buffer_append_text(text, ",");
        hive_buffer_append(text, name, 1);
    }
}

void keys_append_manual(struct hive_buffer *text)
{
    for (const struct key *key = keys_table; key->name; key++) {
        if (begins_group(key))
            hive_buffer_format(text, "%s\n\n%s. ", key == keys_table ? "" : ".", group_names[key->group]);
        else
            hive_buffer_append_text(text, "; ");
        append_names(text, key->name);
        hive_buffer_format(text, ": %s", key->help);
    }
    hive_buffer_append_text(text, ".");
}
