/* The screen with the list of tasks: first its key handlers, then its table. ui/task_poller.h fetches the
 * tasks. */
#include <sys/param.h>

#include "base/parse.h"
#include "screens/screens.h"
#include "ui/program_output.h"
#include "ui/task_poller.h"

#define INDENT        "  "  /* the indentation of an instance below its service */
#define TEXT_COLUMNS  30    /* the least width of the text beside usage figures: a name and an address */
#define ABOVE_COLUMNS 25    /* the width of ", 19999 newer above", with the rules of a heading */
#define LONG_MS       60000 /* from here on, durations are in minutes, like ages */

struct list {
    char find[UI_FIND_BYTES];
    /* The number of rows and the scroll position, from the layout. */
    int rows;
    struct scroll scroll;
};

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
    ui_close(ui, &task_details_screen);
    tasks_update(ui->tasks);
    /* If the alert on the main screen is about a task, select that task, which may be far down in the
     * list. */
    if (ui_shows(ui, SHOWS_OVERVIEW) && !ui->tasks->selected && ui->unfinished &&
        has_task_problem(press->model))
        tasks_go_to_troubled(ui->tasks, ui->unfinished);
    ui_toggle(ui, &tasks_screen);
    return REACTION_NONE;
}

/* ---- search ---- */

/* Selects a task that contains the search text, as the `find` function of struct search. The search wraps
 * around at the ends of the list. Returns NULL on success, and "not found" otherwise. */
static const char *find_task(const struct press *press, int direction)
{
    const struct list *list = press->state;
    struct tasks *tasks = press->ui->tasks;
    size_t count = tasks->shown_count, from = tasks_selected(tasks), first = direction != 0;
    for (size_t i = first; i < count + first && list->find[0]; i++) {
        size_t at = (from + (direction >= 0 ? i : 2 * count - i)) % count;
        if (tasks_has_text(tasks, tasks->shown[at], list->find)) {
            tasks->selected = tasks->shown[at]->number;
            return NULL;
        }
    }
    return "not found";
}

static unsigned find(const struct press *press)
{
    struct list *list = press->state;
    uint64_t *selected = &press->ui->tasks->selected;
    return search_press(press, &(struct search){list->find, selected, sizeof *selected, find_task, false});
}

/* ---- actions ---- */

/* Prepares `action` on the task as the requested action, and keeps the selection where it is. */
static void aim(struct ui *ui, const struct task *task, struct action action)
{
    ui->request.action = action;
    snprintf(ui->request.action.node, sizeof ui->request.action.node, "%s", task->id);
    task_label(task, ui->request.action.other);
    tasks_keep_selected(ui->tasks);
}

/* Asks whether to stop or restart the selected task, as the argument says, or says why that is impossible. */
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

/* Handles a key in the prompt for the number of instances. Enter asks whether to scale the service. */
static unsigned type_replicas(const struct press *press)
{
    int64_t replicas;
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

/* Asks whether to roll back the selected service, or prompts for its new number of instances, as the argument
 * says. If an instance is selected, the action applies to its service. */
static unsigned ask_service(const struct press *press)
{
    static const struct screen prompt = {
        EXACT_PROMPT("number of instances: ", UI_INPUT_BYTES, "nothing was scaled"), .answers = "\r",
        .key = type_replicas, .draw = view_prompt};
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

static unsigned open_details(const struct press *press)
{
    struct tasks *tasks = press->ui->tasks;
    if (!tasks->shown_count || press->ui->moment.shown_ms)
        return REACTION_NONE;
    tasks_keep_selected(tasks);
    task_finish(&tasks->details);
    tasks->next_ms = 0;
    ui_open(press->ui, &task_details_screen);
    return REACTION_NONE;
}

static unsigned move(const struct press *press)
{
    const struct list *list = press->state;
    struct tasks *tasks = press->ui->tasks;
    int rows = keys_distance(press->code, list->rows - 1);
    if (!rows)
        return REACTION_NOT_MINE;
    if (rows == -KEYS_FAR || !tasks->shown_count)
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

/* Handles Escape: clears the search, or else the filter, or else closes the screen. */
static unsigned clear(const struct press *press)
{
    struct list *list = press->state;
    struct tasks *tasks = press->ui->tasks;
    if (!list->find[0] && tasks->filter == TASKS_ALL)
        return REACTION_BACK;
    if (list->find[0] && (tasks->shown_count || tasks->filter == TASKS_ALL)) /* else "Esc shows all" */
        list->find[0] = '\0';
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
    return ui_is_now(ui) && !ui_shows(ui, SHOWS_ONE_TASK) && !is_service(ui);
}

/* clang-format off */
static const struct key keys[] = {
    {{'t'},                 "t",      "Tasks",   "the tasks and services", KEY_OPENS, toggle, .needs = SYSTEM_TASKS},
    {{KEYS_ENTER},          "Enter",  "Details", "details of the selected task, with all its text", KEY_OWN, open_details},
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
    {{'/', KEYS_F(3)},      "/",      "Find",    "find a task by any text in its line", KEY_OWN, find},
    {{'>', '<', KEYS_F(6)}, "> <",    "Sort",    "sort by age, processor or memory", KEY_OWN, sort},
    {{'n', 'N'},            "n N",    "Next",    "next match, previous match", KEY_OWN, find},
    {{'g', KEYS_HOME},      "g Home", "Newest",  "newest task", KEY_OWN, move},
    {{'G', KEYS_END},       "G End",  "Oldest",  "oldest task in the list", KEY_OWN, move},
    {{'1', '2', '3', '4'},  .act = filter},
    {{KEYS_ESCAPE},         .act = clear},
    {.act = NULL},
};

const struct shown_key tasks_footer[] = {
    {KEYS_ENTER, .is_shown = is_list}, NOW('o'), NOW('T'), NOW('R'), {'#', .is_shown = is_service},
    {'U', .is_shown = is_service}, NOW('f'), NOW('/'), {'>', .is_shown = is_list}, NOW('n'),
    {'0', .is_shown = ui_is_past}, {0}};
/* clang-format on */

/* Selects the clicked task, or opens its details if it is already selected. */
static unsigned mouse(const struct press *press, enum tag_kind tag)
{
    struct tasks *tasks = press->ui->tasks;
    size_t index = (size_t)press->argument;
    if (tag != TAG_TASK || press->code != KEYS_MOUSE || index >= tasks->shown_count)
        return REACTION_NOT_MINE;
    if (tasks->selected && index == tasks_selected(tasks))
        return open_details(press);
    tasks->selected = tasks->shown[index]->number;
    return REACTION_NONE;
}

/* ---- the table ---- */

/* The columns, from left to right. */
enum { ID, STATE, RESULT, DRONE, ATTEMPT, AGE, TOOK, CPU, MEMORY, TEXT, FIELDS };

static const struct column columns[FIELDS + 1] = {
    [ID] = {"TASK", 8, 20, 0, false, SORT_COUNT, NULL},
    [STATE] = {"STATE", 9, 9, 0, false, SORT_COUNT, NULL},
    [RESULT] = {"EXIT", 7, 7, 1, false, SORT_COUNT, NULL},
    [DRONE] = {"DRONE", 6, 12, 3, false, SORT_COUNT, NULL},
    [ATTEMPT] = {"TRY", 3, 3, 5, true, SORT_COUNT, NULL},
    [AGE] = {"AGE", 4, 4, 2, true, SORT_COUNT, NULL},
    [TOOK] = {"TOOK", 6, 6, 4, true, SORT_COUNT, NULL},
    [CPU] = {"CPU", 5, 5, 2, true, SORT_COUNT, NULL},
    [MEMORY] = {"MEM", 4, 4, 2, true, SORT_COUNT, NULL},
    [TEXT] = {"TEXT", 20, 4096, 0, false, SORT_COUNT, NULL},
};

/* Returns the time from the task's assignment to its end, or to `unix_ms` if it has not ended. Returns -1 if
 * the task has not been assigned. */
static int64_t took_ms(const struct task *task, int64_t unix_ms)
{
    if (!task->assigned_ms)
        return -1;
    int64_t end_ms = task->finished_ms ? task->finished_ms : unix_ms;
    return end_ms > task->assigned_ms ? end_ms - task->assigned_ms : 0;
}

/* Returns the word for the task's STATE column. A service that is not steady shows its phase. If `has_sign`
 * is true, a warning sign follows, so the word has at most seven letters. */
static const char *state_word(const struct task *task, bool has_sign)
{
    if (task->state == TASK_SCHEDULED && has_sign)
        return "failing";
    if (task->state != TASK_SERVICE || has_sign || !task->phase[0] || strcmp(task->phase, "steady") == 0)
        return task->state_name;
    return strcmp(task->phase, "rolling-back") == 0 ? "rollback" : task->phase;
}

static void format_field(const struct tasks *tasks, const struct task *task, int column, char *text,
                         size_t bytes)
{
    int64_t unix_ms = tasks_now_ms(tasks);
    switch (column) {
    case ID:
        snprintf(text, bytes, "%s%s", task->is_nested ? INDENT : "", task->id);
        break;
    case STATE:
        if (view_task_style(tasks, task) == STYLE_NORMAL)
            snprintf(text, bytes, "%s", state_word(task, false));
        else
            snprintf(text, bytes, "%s !", state_word(task, true));
        break;
    case RESULT:
        task_result(task, text);
        break;
    case DRONE:
        snprintf(text, bytes, "%s", task->drone[0] ? tasks_drone(tasks, task) : "-");
        break;
    case ATTEMPT:
        snprintf(text, bytes, "%lld", (long long)task->attempt);
        break;
    case AGE:
        format_age(unix_ms > task->submitted_ms ? unix_ms - task->submitted_ms : 0, text);
        break;
    case TOOK:
        if (took_ms(task, unix_ms) < 0 || took_ms(task, unix_ms) >= LONG_MS)
            format_age(took_ms(task, unix_ms), text);
        else
            format_round_trip(took_ms(task, unix_ms) * 1000, text);
        break;
    case CPU:
        usage_format(USAGE_CPU, task->usage.has_cpu ? task->usage.cpu_percent : -1, text);
        break;
    case MEMORY:
        usage_format(USAGE_MEMORY, task->usage.has_memory ? (double)task->usage.memory_bytes : -1, text);
        break;
    default:
        snprintf(text, bytes, "%s", task->is_nested ? INDENT : "");
        task_describe(task, unix_ms, text + strlen(text), bytes - strlen(text));
        break;
    }
}

/* Draws how many of a service's instances are ready or, during a rollout, how many are new, with a bar. This
 * takes the place of the columns for the result and the drone, which a service does not have. */
static void draw_progress(const struct task *service, struct cells *cells, int column, int row, int width)
{
    char text[2 * FORMAT_BYTES];
    bool is_changing = task_is_changing(service);
    snprintf(text, sizeof text, "%d/%d %s", is_changing ? service->renewed : service->running,
             service->replicas, is_changing ? "new" : "ready");
    int used = cells_put(cells, column, row, width, STYLE_NORMAL, text) + 1;
    if (is_changing && used < width)
        cells_bar(cells, column + used, row, width - used, STYLE_BAR,
                  service->renewed < service->replicas ? (double)service->renewed / service->replicas : 1);
}

static void draw_row(const struct tasks *tasks, const struct task *task, const char *find, bool is_selected,
                     struct cells *cells, struct area area, const struct place *places)
{
    char text[3 * TASK_TEXT_BYTES + 16];
    bool is_found = find[0] && tasks_has_text(tasks, task, find);
    if (is_selected)
        cells_put(cells, area.column, area.row, 1, STYLE_NORMAL, ">");
    bool has_progress =
        task->state == TASK_SERVICE && task->running >= 0 && places[RESULT].width && places[DRONE].width;
    bool is_former = task->service && task->state == TASK_STOPPED;
    if (has_progress)
        draw_progress(task, cells, area.column + 1 + places[RESULT].start, area.row,
                      places[RESULT].width + 1 + places[DRONE].width);
    for (int i = 0; columns[i].title; i++) {
        if (!places[i].width || (has_progress && (i == RESULT || i == DRONE || i == ATTEMPT)))
            continue;
        enum style style = is_former ? STYLE_DIM : i == STATE ? view_task_style(tasks, task) : STYLE_NORMAL;
        format_field(tasks, task, i, text, sizeof text);
        if (is_found && strcasestr(text, find))
            style = STYLE_FOUND;
        table_put(cells, &columns[i], &places[i], area.column + 1, area.row, style, text);
    }
    if (is_selected)
        cells_mark(cells, area.column, area.row, area.columns);
}

/* Returns the width of the longest drone name in the list, within the limits of its column. On a screen of 80
 * columns, the text needs every column that the names do not. */
static int longest_drone(const struct tasks *tasks)
{
    int longest = columns[DRONE].min;
    for (size_t i = 0; i < tasks->shown_count && longest < columns[DRONE].max; i++) {
        int own = cells_width(tasks_drone(tasks, tasks->shown[i]));
        longest = own > longest ? own : longest;
    }
    return longest < columns[DRONE].max ? longest : columns[DRONE].max;
}

/* Returns true if any drone has reported its use of resources. */
static bool do_drones_measure(const struct model *model)
{
    for (size_t i = model->queen_count; i < model->node_count; i++) {
        if (model->nodes[i]->usage.history.count)
            return true;
    }
    return false;
}

static void fit_columns(const struct tasks *tasks, int width, struct place places[TABLE_COLUMNS])
{
    struct column fitted[TABLE_COLUMNS];
    bool has_programs = false;
    size_t longest = 0; /* without its end, an id would be useless */
    memcpy(fitted, columns, sizeof columns);
    for (size_t i = 0; i < tasks->shown_count; i++) {
        const struct task *task = tasks->shown[i];
        size_t length = strlen(task->id) + (task->is_nested ? strlen(INDENT) : 0);
        longest = length > longest ? length : longest;
        if (task->is_unreachable)
            fitted[STATE].min = fitted[STATE].max = (int)strlen("unreachable !");
        has_programs |= task->usage.has_cpu ||
                        (task_filter_fits(TASKS_AT_WORK, task->state) && strcmp(task->kind, "text") != 0);
    }
    fitted[ID].min = fitted[ID].max = (int)longest;
    fitted[DRONE].max = longest_drone(tasks);
    if (has_programs && do_drones_measure(tasks->model)) { /* the first figure must not move the columns */
        fitted[TEXT].min = TEXT_COLUMNS;
        fitted[AGE].rank = fitted[TOOK].rank++;
    } else {
        fitted[CPU].min = fitted[MEMORY].min = 0;
    }
    table_fit(fitted, width, places);
}

static void draw_table(const struct view *view, const struct list *list, struct cells *cells,
                       struct area titles, struct area area)
{
    const struct tasks *tasks = view->ui->tasks;
    struct place places[TABLE_COLUMNS];
    const char *reason = view_no_tasks(view, tasks);
    if (reason) {
        view_paragraph(cells, (struct area){0, titles.row, area.columns - 1, area.rows + 1}, 0, "", 0,
                       STYLE_DIM, reason);
        return;
    }
    fit_columns(tasks, area.columns - 1, places);
    cells_paint(cells, titles.column, titles.row, titles.columns, STYLE_HEADING);
    table_titles(cells, columns, places, titles.column + 1, titles.row, view->ui);
    int count = (int)tasks->shown_count, selected = (int)tasks_selected(tasks);
    int first = list->scroll.first;
    for (int i = 0; i < area.rows && first + i < count; i++) {
        struct area row = {area.column, area.row + i, area.columns, 1};
        draw_row(tasks, tasks->shown[first + i], list->find, first + i == selected, cells, row, places);
        cells_tag(cells, area.column, row.row, area.columns, TAG(TAG_TASK, first + i));
    }
}

/* ---- the screen ---- */

/* Keeps the highlighted task selected while the list changes, and scrolls the list to that task. */
static void layout(struct ui *ui, void *state, struct view *view)
{
    struct list *list = state;
    struct tasks *tasks = ui->tasks;
    list->rows = view_below(view->panels.body, 2).rows;
    if (!tasks->selected && tasks->is_complete && !tasks->is_under_way)
        tasks_keep_selected(tasks);
    if (list->scroll.first == 0) /* the list stays at the top, where new tasks appear */
        list->scroll.selected = 0;
    ui_scroll(&list->scroll, tasks->selected, (int)tasks_selected(tasks), (int)tasks->shown_count,
              list->rows);
}

void tasks_draw_heading(const struct view *view, struct cells *cells, const char *title, const char *more)
{
    const struct tasks *tasks = view->ui->tasks;
    struct area area = view->panels.body;
    char text[256], tail[HIVE_ERROR_BYTES + 64] = "", age[FORMAT_BYTES];
    format_age(tasks->listed_ms ? view->model->now_ms - tasks->listed_ms : -1, age);
    if (view->ui->moment.shown_ms)
        snprintf(tail, sizeof tail, "live only");
    else if (!tasks->address[0])
        snprintf(tail, sizeof tail, "NO LEADER%s%s%s", tasks->listed_ms ? ", list is from " : "",
                 tasks->listed_ms ? age : "", tasks->listed_ms ? " ago" : "");
    else if (tasks->problem[0])
        snprintf(tail, sizeof tail, "%.60s", tasks->problem);
    else if (tasks->is_complete && view->model->now_ms - tasks->listed_ms > 10000)
        snprintf(tail, sizeof tail, "from %s ago", age);
    /* A longer title must not displace the warning at the right end. */
    bool has_room = !tail[0] || cells_width(title) + ABOVE_COLUMNS + cells_width(tail) < area.columns;
    snprintf(text, sizeof text, "%s%s", title, has_room ? more : "");
    view_heading(cells, area, &(struct heading){text, true, tail, STYLE_BAD});
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct list *list = state;
    const struct tasks *tasks = view->ui->tasks;
    struct area body = view->panels.body;
    char title[128], more[64] = "";
    if (!view->ui->moment.shown_ms && !tasks->is_complete && tasks->filter == TASKS_ALL &&
        !tasks->address[0] && tasks->listed_ms)
        snprintf(title, sizeof title, "TASKS, as far as known");
    else if (view->ui->moment.shown_ms || (!tasks->is_complete && tasks->filter == TASKS_ALL))
        snprintf(title, sizeof title, "TASKS");
    else if (!tasks->is_complete)
        snprintf(title, sizeof title, "TASKS %s, as far as known", task_filter_names[tasks->filter]);
    else if (tasks->filter != TASKS_ALL)
        snprintf(title, sizeof title, "TASKS %s: %zu of %zu%s", task_filter_names[tasks->filter],
                 tasks->shown_count, tasks->list.count, tasks->list.is_cut ? " kept" : "");
    else
        snprintf(title, sizeof title, "TASKS %zu%s", tasks->list.count,
                 tasks->list.is_cut ? ", the newest" : "");
    if (tasks->order)
        format_append(title, sizeof title, ", by %s", task_order_names[tasks->order]);
    if (list->scroll.first > 0 && !view->ui->moment.shown_ms)
        snprintf(more, sizeof more, ", %d %s above", list->scroll.first, tasks->order ? "more" : "newer");
    tasks_draw_heading(view, cells, title, more);
    draw_table(view, list, cells, (struct area){0, body.row + 1, body.columns, 1}, view_below(body, 2));
}

const struct screen tasks_screen = {
    .title = "In the tasks",
    .place = "in the tasks; t opens them",
    .shows = SHOWS_TASKS,
    .needs = SYSTEM_TASKS,
    .state_bytes = sizeof(struct list),
    .keys = keys,
    .footer = tasks_footer,
    .key = move,
    .mouse = mouse,
    .layout = layout,
    .draw = draw,
};
