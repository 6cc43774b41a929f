/* The screen with the details of the selected task, which opens on top of the list of tasks. */
#include <sys/param.h>

#include "hive/clock.h"
#include "screens/screens.h"
#include "ui/task_poller.h"
#include "views/usage.h"

#define LABEL_COLUMNS 10

struct details {
    /* The first line that is shown; and, from the layout, the highest value of `first` and the number of
     * rows. */
    int first, first_max, rows;
};

static enum style event_style(const struct task_event *event)
{
    enum task_state state = task_state_of(event->state);
    return state == TASK_FAILED ? STYLE_BAD : state == TASK_LOST ? STYLE_WARNING : STYLE_NORMAL;
}

/* A page of labelled lines. `line` is the next line to draw, and the lines before `first` are above the
 * screen. */
struct page {
    struct cells *cells;
    struct area area;
    int line, first;
};

static void draw_field(struct page *page, const char *label, enum style style, const char *text)
{
    int row = page->line - page->first;
    page->line += view_paragraph(page->cells, page->area, row, label, LABEL_COLUMNS, style, text) - row;
}

static void draw_time(struct page *page, const struct tasks *tasks, const char *label, int64_t time_ms)
{
    char time[FORMAT_BYTES] = "", age[FORMAT_BYTES], text[3 * FORMAT_BYTES];
    int64_t unix_ms = tasks->model->unix_ms;
    if (!time_ms)
        return;
    time_ms -= tasks_clock_ms(tasks);
    hive_clock_format_local(time_ms, time);
    format_age(unix_ms > time_ms ? unix_ms - time_ms : 0, age);
    snprintf(text, sizeof text, "%s, %s ago", time, age);
    draw_field(page, label, STYLE_NORMAL, text);
}

/* Draws a line for each instance of the service that has not ended, the oldest first. */
static void draw_instances(struct page *page, const struct tasks *tasks, const struct task *service)
{
    const char *label = "instances";
    for (size_t i = 0; i < tasks->list.count; i++) {
        const struct task *task = tasks->list.items[i];
        char text[HIVE_ADDRESS_BYTES + 64 + HIVE_ERROR_BYTES], reason[HIVE_ERROR_BYTES];
        if (task->service != service->number || task_is_finished(task->state))
            continue;
        task_reason(task, tasks_now_ms(tasks), reason, sizeof reason);
        char result[TASK_RESULT_BYTES] = "";
        if (task->state == TASK_PENDING)
            task_result(task, result);
        const char *on = task->state == TASK_PENDING ? ", last on " : " on ";
        snprintf(text, sizeof text, "%s %s%s%s%s, attempt %lld%s%s%s%s", task->id,
                 task->is_superseded         ? "old, "
                 : task_is_changing(service) ? "new, "
                                             : "",
                 task->state_name, task->drone[0] ? on : "", tasks_drone(tasks, task),
                 (long long)task->attempt, result[0] ? ", exit " : "", result, reason[0] ? ": " : "", reason);
        if (task->ports[0])
            format_append(text, sizeof text, " (%s)", task->ports);
        draw_field(page, label, view_task_style(tasks, task), text);
        label = "";
    }
}

/* Draws the events in the task's history, the newest first. */
static void draw_history(struct page *page, const struct tasks *tasks, const struct task *task)
{
    for (size_t i = task->event_count; i-- > 0;) {
        const struct task_event *event = &task->events[i];
        char time[FORMAT_BYTES], text[sizeof *event + HIVE_ADDRESS_BYTES + 64];
        hive_clock_format_local(event->time_ms - tasks_clock_ms(tasks), time);
        snprintf(text, sizeof text, "%s attempt %lld %s%s%s%s%s", time, (long long)event->attempt,
                 event->state,
                 event->drone[0] ? (strcmp(event->state, "assigned") == 0 ? " to " : " on ") : "",
                 model_name(tasks->model, event->drone), event->detail[0] ? ": " : "", event->detail);
        draw_field(page, i + 1 == task->event_count ? "history" : "", event_style(event), text);
    }
}

static void draw_service(struct page *page, const struct task *task)
{
    char text[64];
    snprintf(text, sizeof text, "%d", task->revision);
    if (task->rolled_back_from)
        format_append(text, sizeof text, ", rolled back from %d", task->rolled_back_from);
    if (task->revision)
        draw_field(page, "revision", STYLE_NORMAL, text);
    if (task->state == TASK_SERVICE && task->detail[0])
        draw_field(page, "", STYLE_WARNING, task->detail);
    if (task->progress[0] && !task_is_changing(task) && strcmp(task->phase, "steady") != 0)
        draw_field(page, task->phase, STYLE_NORMAL, task->progress);
    if (task->published[0])
        draw_field(page, "published", STYLE_NORMAL, task->published);
}

/* Draws all details of the task on the page, and returns the number of lines that they take. */
static int draw_task(const struct tasks *tasks, const struct task *task, struct page *page)
{
    char text[HIVE_ADDRESS_BYTES + 64], reason[HIVE_ERROR_BYTES + 64], result[TASK_RESULT_BYTES];
    bool is_text = strcmp(task->kind, "text") == 0;
    enum style style = view_task_style(tasks, tasks_with_instances(tasks, task));
    task_reason(tasks_with_instances(tasks, task), tasks_now_ms(tasks), reason, sizeof reason);
    task_result(task, result);
    snprintf(text, sizeof text, "%s%s%.200s", task->state_name, reason[0] ? ": " : "", reason);
    draw_field(page, "state", style, text);
    if (result[0])
        draw_field(page, task->signal ? "signal" : "exit code",
                   task->signal || task->exit_code ? style : STYLE_NORMAL, result);
    draw_field(page, "kind", STYLE_NORMAL, task->kind);
    if (task->name[0])
        draw_field(page, "name", STYLE_NORMAL, task->name);
    snprintf(text, sizeof text, "%s, attempt %lld", task->drone[0] ? tasks_drone(tasks, task) : "none now",
             (long long)task->attempt);
    if (task->attempt)
        draw_field(page, "drone", STYLE_NORMAL, text);
    if (task->ports[0])
        draw_field(page, "ports", STYLE_NORMAL, task->ports);
    draw_service(page, task);
    struct usage_history history = task_order_history(&tasks->list, tasks->model, task->number);
    page->line = page->first + view_usage(page->cells, page->area, page->line - page->first, LABEL_COLUMNS,
                                          STYLE_NORMAL, &history);
    draw_time(page, tasks, "submitted", task->submitted_ms);
    draw_time(page, tasks, "assigned", task->assigned_ms);
    draw_time(page, tasks, "started", task->started_ms);
    draw_time(page, tasks, "finished", task->finished_ms);
    snprintf(text, sizeof text, "a drone prints the text: press l on %s",
             task->drone[0] ? tasks_drone(tasks, task) : "it");
    if (!is_text && (task->attempt || task->last_run || task->is_service))
        draw_field(page, "output", STYLE_DIM, "press o");
    else if (is_text && task->drone[0])
        draw_field(page, "output", STYLE_DIM, text);
    draw_field(page, is_text ? "text" : "command", STYLE_INPUT, task->text);
    if (task->state == TASK_SERVICE)
        draw_instances(page, tasks, task);
    draw_history(page, tasks, task);
    return page->line;
}

/* Returns the selected task, with its whole text if that has been received. Returns NULL if no task is
 * selected. */
static const struct task *find_task(const struct tasks *tasks)
{
    const struct task *task = tasks_find_selected(tasks);
    return task && tasks->details.number == task->number ? &tasks->details : task;
}

static void layout(struct ui *ui, void *state, struct view *view)
{
    struct details *details = state;
    struct page page = {
        .area = {0, 0, view->panels.body.columns, 0}}; /* without rows, lines are only counted */
    const struct task *task = find_task(ui->tasks);
    details->rows = view_below(view->panels.body, 1).rows;
    int lines = task ? draw_task(ui->tasks, task, &page) : 0;
    details->first_max = MAX(lines - details->rows, 0);
    details->first = MIN(details->first, details->first_max);
}

static void draw(const struct view *view, const void *state, struct cells *cells)
{
    const struct details *details = state;
    const struct task *task = find_task(view->ui->tasks);
    struct page page = {cells, view_below(view->panels.body, 1), 0, details->first};
    char title[HIVE_ID_BYTES + 8];
    snprintf(title, sizeof title, "TASK %s", task ? task->id : "");
    tasks_draw_heading(view, cells, title, "");
    if (task)
        draw_task(view->ui->tasks, task, &page);
}

static unsigned take_key(const struct press *press)
{
    struct details *details = press->state;
    int rows = keys_distance(press->code, details->rows - 2);
    details->first = MAX(MIN(details->first + rows, details->first_max), 0);
    return rows ? REACTION_NONE : REACTION_NOT_MINE;
}

static unsigned go_back(const struct press *press)
{
    (void)press;
    return REACTION_BACK;
}

/* Closes the details and passes the key to the list of tasks. This handles the keys that change that list. */
static unsigned pass_to_list(const struct press *press)
{
    ui_close(press->ui, &task_details_screen);
    return keys_press(press->ui, press->model, press->code);
}

static const struct key keys[] = {
    {{KEYS_ENTER, KEYS_ESCAPE, 'q'}, .act = go_back},  {{'/', KEYS_F(3), 'n', 'N'}, .act = pass_to_list},
    {{'>', '<', KEYS_F(6), 't'}, .act = pass_to_list}, {{'f', KEYS_F(4), '5'}, .act = pass_to_list},
    {{'1', '2', '3', '4'}, .act = pass_to_list},       {.act = NULL},
};

const struct screen task_details_screen = {
    .place = "in the tasks; t opens them",
    .shows = SHOWS_TASKS | SHOWS_ONE_TASK,
    .state_bytes = sizeof(struct details),
    .keys = keys,
    .base = &tasks_screen,
    .footer = tasks_footer,
    .key = take_key,
    .layout = layout,
    .draw = draw,
};
