/* The screen with the list of tasks, or the details of one. */
#include "ui/tasks.h"

#include <sys/param.h>

#include "base/parse.h"
#include "screens/screens.h"
#include "ui/program_output.h"

static bool has_task_problem(const struct model *model)
{
    struct summary summary;
    struct diagnosis diagnosis;
    summary_of(model, &summary);
    diagnosis_make(model, &summary, &diagnosis);
    return diagnosis.has_task_problem;
}

static unsigned toggle(const struct press *press)
{
    struct ui *ui = press->ui;
    if (!ui->tasks)
        return press_reply(press, EVENT_WARNING, "there are no tasks here");
    if (ui->output)
        output_open(ui->output, "", "");
    tasks_close_details(ui->tasks);
    /* The second line refers to the tasks, where the cause may be far down. */
    if (ui_shows(ui, SHOWS_OVERVIEW) && !ui->tasks->selected && ui->unfinished &&
        has_task_problem(press->model))
        tasks_go_to_troubled(ui->tasks, ui->unfinished);
    ui_toggle(ui, &tasks_screen);
    return REACTION_NONE;
}

/* ---- search ---- */

/* Goes to the nearest match that is at least `first` steps away, past the end if necessary. */
static bool jump(struct tasks *tasks, int direction, size_t first)
{
    size_t count = tasks->shown_count, from = tasks_selected(tasks);
    for (size_t i = first; i < count + first && tasks->find[0]; i++) {
        size_t at = (from + (direction > 0 ? i : 2 * count - i)) % count;
        if (tasks_has_text(tasks, tasks->shown[at], tasks->find)) {
            tasks->selected = tasks->shown[at]->number;
            return true;
        }
    }
    return false;
}

static unsigned find_next(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    if (!tasks->find[0])
        return press_reply(press, EVENT_WARNING, "press / and type a text to find");
    if (!jump(tasks, press->code == 'N' ? -1 : 1, press->code != KEYS_ENTER))
        return press_reply(press, EVENT_WARNING, "no task has \"%s\"", tasks->find);
    return REACTION_NONE;
}

struct search {
    /* The selection before typing. */
    uint64_t start;
    bool is_nothing_found;
};

static unsigned type_find(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    struct search *search = press->state;
    if (press->code == KEYS_EDITED || press->code == KEYS_ESCAPE) {
        snprintf(tasks->find, sizeof tasks->find, "%.*s", press->code == KEYS_EDITED ? UI_FIND_BYTES - 1 : 0,
                 press->text);
        tasks->selected = search->start;
        search->is_nothing_found = tasks->find[0] && !jump(tasks, 1, 0);
    } else if (tasks->find[0] && (press->code == KEYS_ENTER || press->code == KEYS_F(3))) {
        find_next(press);
    }
    return press->code == KEYS_ENTER ? REACTION_BACK : REACTION_NONE;
}

static void draw_find(const struct view *view, const void *state, struct cells *cells)
{
    const struct search *search = state;
    view_input(view, cells, view->panels.prompt, search->is_nothing_found ? "find (not found): " : "find: ");
}

static unsigned open_find(const struct press *press)
{
    static const struct screen prompt = {SCREEN_PROMPT, .state_bytes = sizeof(struct search),
                                         .text_bytes = UI_FIND_BYTES, .key = type_find, .draw = draw_find};
    struct search *search = ui_open(press->ui, &prompt)->state;
    search->start = press->ui->tasks->selected;
    press->ui->tasks->find[0] = '\0';
    return REACTION_NONE;
}

/* ---- actions ---- */

static void aim(struct ui *ui, const struct task *task, struct action action)
{
    ui->request.action = action;
    snprintf(ui->request.action.node, sizeof ui->request.action.node, "%s", task->id);
    task_label(task, ui->request.action.other);
    tasks_keep_selected(ui->tasks);
}

static unsigned ask_task(const struct press *press)
{
    const struct task *task = tasks_find_selected(press->ui->tasks);
    enum action_kind kind = (enum action_kind)press->argument;
    if (!task)
        return press_reply(press, EVENT_WARNING, "there is no task to %s",
                           kind == ACTION_STOP_TASK ? "stop" : "restart");
    if (task->service && task_is_finished(task->state))
        return press_reply(press, EVENT_WARNING, "%s has ended, and only its service can start instances",
                           task->id);
    if (kind == ACTION_STOP_TASK && task_is_finished(task->state))
        return press_reply(press, EVENT_WARNING, "%s has already ended; press R to begin it again", task->id);
    if (kind == ACTION_RESTART_TASK && task->state == TASK_HELD)
        return press_reply(press, EVENT_WARNING, "%s is from a backup; 'hive tasks release' begins it",
                           task->id);
    bool is_service = task->state == TASK_SERVICE, is_schedule = task->state == TASK_SCHEDULED;
    aim(press->ui, task, (struct action){kind, .is_service = is_service, .is_schedule = is_schedule});
    return question_ask(press);
}

static unsigned type_replicas(const struct press *press)
{
    int64_t replicas;
    if (press->code == KEYS_ESCAPE)
        return press_reply(press, EVENT_INFO, "nothing was scaled");
    if (press->code != KEYS_ENTER)
        return REACTION_NONE;
    if (hive_parse_int(press->text, 0, HIVE_REPLICAS, &replicas) == 0) {
        press->ui->request.action.replicas = (int)replicas;
        question_ask(press);
    } else if (press->text[0]) {
        press_reply(press, EVENT_WARNING, "\"%.20s\" is not a number from 0 to %d; nothing was scaled",
                    press->text, HIVE_REPLICAS);
    }
    return REACTION_BACK;
}

/* About the selected service, or that of the selected instance. */
static unsigned ask_service(const struct press *press)
{
    static const struct screen prompt = {
        SCREEN_PROMPT,   "number of instances: ", .text_bytes = UI_INPUT_BYTES,
        .answers = "\r", .key = type_replicas,    .draw = view_prompt};
    const struct task *task = tasks_find_selected(press->ui->tasks);
    enum action_kind kind = (enum action_kind)press->argument;
    if (task && task->service)
        task = task_list_find(&press->ui->tasks->list, task->service);
    if (!task || task->state != TASK_SERVICE)
        return press_reply(press, EVENT_WARNING, "%s: select a service that runs", action_words[kind].verb);
    aim(press->ui, task, (struct action){kind, .old_replicas = task->replicas});
    if (kind != ACTION_SCALE)
        return question_ask(press);
    ui_open(press->ui, &prompt);
    return REACTION_NONE;
}

/* ---- other keys ---- */

static unsigned open_output(const struct press *press)
{
    struct ui *ui = press->ui;
    const struct task *task = tasks_find_selected(ui->tasks);
    char name[HIVE_NAME_BYTES];
    if (ui->moment.shown_ms || !ui->output || !task)
        return press_reply(press, EVENT_WARNING, "there is no task whose output can be shown");
    const struct task *run = task_list_find(&ui->tasks->list, task->last_run);
    task = run ? run : task;
    task_label(task, name);
    tasks_keep_selected(ui->tasks);
    output_open(ui->output, task->id, name);
    if (task->is_service)
        ui->output->instances = &ui->tasks->list;
    ui_open(ui, &logs_screen);
    return REACTION_NONE;
}

static unsigned toggle_details(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    if (tasks->has_details || !tasks->shown_count) {
        tasks_close_details(tasks);
        return REACTION_NONE;
    }
    tasks_keep_selected(tasks);
    task_finish(&tasks->details);
    tasks->has_details = true;
    tasks->details_first = 0;
    tasks->next_ms = 0;
    return REACTION_NONE;
}

/* In the details, the keys of the list go back to it first. */
static unsigned move(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    int code = press->code, rows = keys_distance(code, tasks->rows - 1);
    bool is_for_list = code == KEYS_F(3) || code == KEYS_F(4) || code == KEYS_F(6);
    if (code < 0x80)
        is_for_list = strchr("/nNf12345<>", code);
    if (tasks->has_details && is_for_list)
        tasks_close_details(tasks);
    if (!rows)
        return REACTION_NOT_MINE;
    if (tasks->has_details)
        tasks->details_first = MAX(MIN(tasks->details_first + rows, tasks->details_last), 0);
    else if (rows == -KEYS_FAR || !tasks->shown_count)
        tasks->selected = 0; /* the first one that is drawn */
    else
        tasks->selected =
            tasks->shown[MAX(MIN((int)tasks_selected(tasks) + rows, (int)tasks->shown_count - 1), 0)]->number;
    return REACTION_NONE;
}

static unsigned sort(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    tasks->order = (tasks->order + (press->code == '<' ? TASK_ORDERS - 1 : 1)) % TASK_ORDERS;
    tasks->selected = 0;
    tasks_update(tasks);
    return REACTION_NONE;
}

static unsigned filter(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    int next = press->code >= '1' && press->code <= '5' ? press->code - '1' : (int)tasks->filter + 1;
    tasks_set_filter(tasks, (enum task_filter)(next % TASK_FILTERS));
    return REACTION_NONE;
}

/* Closes the details. Escape then clears the search, then the filter. */
static unsigned clear(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    if (tasks->has_details)
        tasks_close_details(tasks);
    else if (press->code == 'q' || (!tasks->find[0] && tasks->filter == TASKS_ALL))
        return REACTION_BACK;
    else if (tasks->find[0] && (tasks->shown_count || tasks->filter == TASKS_ALL)) /* else "Esc shows all" */
        tasks->find[0] = '\0';
    else
        tasks_set_filter(tasks, TASKS_ALL);
    return REACTION_NONE;
}

static bool is_service(const struct ui *ui)
{
    const struct task *task = tasks_find_selected(ui->tasks);
    return ui_is_now(ui) && task && (task->is_service || task->service);
}

static bool is_list(const struct ui *ui)
{
    return ui_is_now(ui) && !ui->tasks->has_details && !is_service(ui);
}

/* clang-format off */
static const struct key keys[] = {
    {{'t'},                 "t",      "Tasks",   "the tasks and services", KEY_OPENS, toggle, .needs = SYSTEM_TASKS},
    {{KEYS_ENTER},          "Enter",  "Details", "details of the selected task, with all its text", KEY_OWN, toggle_details},
    {{'o'},                 "o",      "Output",  "follow what the program, or all instances, write", KEY_OWN, open_output},
    {{'T'},                 "T",      "Stop",    "stop the task, with all its processes", KEY_OWN_CHANGE, ask_task,
                                      ACTION_STOP_TASK},
    {{'R'},                 "R",      "Restart", "begin the task again, also one that has ended", KEY_OWN_CHANGE, ask_task,
                                      ACTION_RESTART_TASK},
    {{'#'},                 "#",      "Scale",   "change the number of instances of the service", KEY_OWN_CHANGE, ask_service,
                                      ACTION_SCALE},
    {{'U'},                 "U",      "Roll back", "return the service to its previous revision", KEY_OWN_CHANGE, ask_service,
                                      ACTION_ROLL_BACK},
    {{'f', KEYS_F(4), '5'}, "f",      "State",   "all, waiting, running, failed, done; or 1 to 5", KEY_OWN, filter},
    {{'/', KEYS_F(3)},      "/",      "Find",    "find a task by any text in its line", KEY_OWN, open_find},
    {{'>', '<', KEYS_F(6)}, "> <",    "Sort",    "sort by age, processor or memory", KEY_OWN, sort},
    {{'n', 'N'},            "n N",    "Next",    "next match, previous match", KEY_OWN, find_next},
    {{'g', KEYS_HOME},      "g Home", "Newest",  "newest task", KEY_OWN, move},
    {{'G', KEYS_END},       "G End",  "Oldest",  "oldest task in the list", KEY_OWN, move},
    {{'1', '2', '3', '4'},  .act = filter},
    {{KEYS_ESCAPE, 'q'},    .act = clear},
    {.act = NULL},
};

static const struct shown_key footer[] = {
    {KEYS_ENTER, .is_shown = is_list}, NOW('o'), NOW('T'), NOW('R'), {'#', .is_shown = is_service},
    {'U', .is_shown = is_service}, NOW('f'), NOW('/'), {'>', .is_shown = is_list}, NOW('n'),
    {'0', .is_shown = ui_is_past}, {0}};
/* clang-format on */

/* A click selects a task, or opens its details if it is selected. */
static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    struct tasks *tasks = press->ui->tasks;
    size_t index = (size_t)press->argument;
    if (tag != TAG_TASK || press->code != KEYS_MOUSE || index >= tasks->shown_count)
        return REACTION_NOT_MINE;
    if (tasks->selected && index == tasks_selected(tasks))
        return toggle_details(press);
    tasks->selected = tasks->shown[index]->number;
    return REACTION_NONE;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    struct area rows = view_below(view->panels.body, 2);
    (void)state;
    ui->tasks->rows = rows.rows;
    ui->tasks->details_last = view_task_last(ui->tasks, rows.columns, rows.rows + 1);
    tasks_scroll(ui->tasks, rows.rows);
}

const struct screen tasks_screen = {
    .title = "In the tasks",
    .place = "in the tasks; t opens them",
    .shows = SHOWS_TASKS,
    .needs = SYSTEM_TASKS,
    .keys = keys,
    .footer = footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = view_tasks,
};
