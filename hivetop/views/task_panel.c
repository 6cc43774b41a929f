/* Draws the panel of tasks on the main screen, and has what that panel shares with the screen of tasks. */
#include "ui/task_poller.h"
#include "views/view.h"

#define AGE_COLUMNS  4
#define NAME_COLUMNS 6

/* Returns true if the task has failed, or does not run although it should. A stopped task is not troubled,
 * since a user has stopped it on purpose. */
static bool is_troubled(const struct task *task, int64_t now_ms)
{
    if (task->state == TASK_SCHEDULED)
        return !task->next_run_ms || task_filter_fits(TASKS_BAD, task->last_run_state);
    return task->state == TASK_FAILED || task->state == TASK_LOST || task->state == TASK_HELD ||
           task_is_overdue(task, now_ms) || (task->state == TASK_SERVICE && task->is_halted) ||
           (task->state == TASK_SERVICE && task->running >= 0 && task->running < task->replicas);
}

enum style view_task_style(const struct tasks *tasks, const struct task *task)
{
    int64_t now_ms = tasks_now_ms(tasks);
    if (is_troubled(task, now_ms))
        return task->state == TASK_FAILED ? STYLE_BAD : STYLE_WARNING;
    return task_is_unstable(task, now_ms) ? STYLE_WARNING : STYLE_NORMAL;
}

const char *view_no_tasks(const struct view *view, const struct tasks *tasks)
{
    if (view->ui->moment.replay[0])
        return "A recording has no list of tasks.";
    if (view->ui->moment.shown_ms)
        return "Only the present tasks can be shown. Press 0 to return to now.";
    if (tasks->shown_count)
        return NULL;
    if (tasks->is_complete)
        return tasks->list.count ? "No task is in that state; Esc shows all."
                                 : "There are no tasks; S submits one.";
    if (!tasks->address[0])
        return "There is no leader to get the tasks from.";
    return tasks->problem[0] ? tasks->problem : "loading ...";
}

const struct task *view_running_task(const struct view *view, const struct node *drone, const char *id,
                                     char label[HIVE_NAME_BYTES], char age[FORMAT_BYTES])
{
    const struct tasks *tasks = view->ui->unfinished;
    const struct task *task = tasks ? task_list_find(&tasks->list, task_number(id)) : NULL;
    const char *name = task ? NULL : model_task_name(view->model, task_number(id));
    age[0] = '\0';
    snprintf(label, HIVE_NAME_BYTES, "%s", name ? name : id);
    if (!task)
        return NULL;
    int64_t ran_ms = view->model->unix_ms + tasks_clock_ms(tasks) - task->started_ms;
    task_label(task, label);
    /* The time of an attempt on another drone says nothing about the copy on this one. */
    bool is_elsewhere =
        task->drone[0] && strcmp(task->drone, drone->name) != 0 && strcmp(task->drone, drone->address) != 0;
    if (task->started_ms && ran_ms >= 0 && !is_elsewhere)
        format_age(ran_ms, age);
    return task;
}

/* Draws one task's row in the panel: its age, its drone, and its name or text with the reason for its
 * state. */
static void draw_newest(const struct view *view, const struct task *task, int drone_columns,
                        struct cells *cells, struct area area)
{
    const struct tasks *tasks = view->ui->newest;
    task = tasks_with_instances(view->ui->unfinished, task); /* `newest` lacks some instances */
    char age[FORMAT_BYTES], reason[TASK_TEXT_BYTES + 64], text[2 * TASK_TEXT_BYTES + 80];
    int64_t unix_ms = tasks_now_ms(tasks), since_ms = unix_ms - task->submitted_ms;
    enum style style = view_task_style(tasks, task);
    bool is_bad = style != STYLE_NORMAL;
    int drone = AGE_COLUMNS + 4, left = drone + drone_columns + 1;
    format_age(since_ms > 0 ? since_ms : 0, age);
    cells_put_right(cells, area.column + 1, area.row, AGE_COLUMNS, STYLE_DIM, age);
    if (is_bad)
        cells_draw(cells, area.column + AGE_COLUMNS + 2, area.row, style, L'!');
    cells_put(cells, area.column + drone, area.row, drone_columns, STYLE_NORMAL,
              task->drone[0] ? tasks_drone(tasks, task) : "-");
    task_reason(task, unix_ms, reason, sizeof reason);
    if ((task->state == TASK_STOPPED || task->state == TASK_HELD) && !reason[0])
        snprintf(reason, sizeof reason, "%s", task_state_names[task->state]);
    /* The detail has the exit code, which has no column here. */
    const char *end = is_bad && !strstr(reason, task->detail) ? task->detail : "";
    snprintf(text, sizeof text, "%s%s%s%s%s", task->name[0] ? task->name : task->text, end[0] ? ": " : "",
             end,
             !reason[0] ? ""
             : end[0]   ? ", "
                        : ": ",
             reason);
    cells_put(cells, area.column + left, area.row, area.columns - left,
              task->state == TASK_SUCCEEDED ? STYLE_DIM : style, text);
}

#define NEWEST_ROWS 64

/* Returns the service whose row stands for this instance in the panel, or NULL if the task gets its own
 * row. */
static const struct task *service_of(const struct view *view, const struct task *task)
{
    const struct tasks *newest = view->ui->newest, *all = view->ui->unfinished;
    const struct task *service = all && task->service ? task_list_find(&all->list, task->service) : NULL;
    if (service && service->state == TASK_SERVICE && service->running >= 0)
        return service;
    service =
        task->state == TASK_STOPPED && task->service ? task_list_find(&newest->list, task->service) : NULL;
    return service && service->state == TASK_STOPPED ? service : NULL;
}

struct newest_row {
    const struct task *task;
    /* The value of the row's TAG_TASK, which identifies the task in a click. */
    size_t index;
};

/* Appends the task to the `count` rows, or its service if that stands for the task, unless it is already
 * listed. Returns the new number of rows. */
static int add_row(const struct view *view, const struct task *task, size_t index, struct newest_row *rows,
                   int count)
{
    const struct task *service = service_of(view, task);
    int at = 0;
    rows[count] = (struct newest_row){service ? service : task, index};
    while (rows[at].task->number != rows[count].task->number)
        at++;
    return count + (at == count);
}

/* Fills `rows` with at most `most` tasks for the panel, and returns their number. Unfinished tasks that need
 * attention come first, in up to half of the rows. The newest tasks follow. */
static int list_newest(const struct view *view, int most, struct newest_row rows[NEWEST_ROWS])
{
    const struct tasks *tasks = view->ui->newest, *all = view->ui->unfinished;
    int count = 0;
    most = most < NEWEST_ROWS ? most : NEWEST_ROWS;
    for (size_t i = all && tasks->shown_count ? all->list.count : 0; i-- > 0 && 2 * count < most;) {
        const struct task *task = all->list.items[i];
        bool has_ended = task->running < 0 || task_is_finished(task->state);
        if (!has_ended && view_task_style(tasks, task) != STYLE_NORMAL)
            count = add_row(view, task, tasks->shown_count + i, rows, count);
    }
    for (size_t i = 0; i < tasks->shown_count && count < most; i++)
        count = add_row(view, tasks->shown[i], i, rows, count);
    return count;
}

void view_newest_tasks(const struct view *view, struct cells *cells, struct area area)
{
    const struct tasks *tasks = view->ui->newest;
    if (area.rows < 1)
        return;
    char title[96] = "TASKS";
    if (view->summary.leader) {
        const struct hive_task_counts *counts = &view->summary.leader->health.tasks;
        if (counts->succeeded || counts->failed || counts->lost)
            format_append(title, sizeof title, " %lld done", (long long)counts->succeeded);
        if (counts->failed)
            format_append(title, sizeof title, ", %lld failed", (long long)counts->failed);
        if (counts->lost)
            format_append(title, sizeof title, ", %lld lost", (long long)counts->lost);
    }
    char age[FORMAT_BYTES], tail[FORMAT_BYTES + 16] = "t all";
    bool is_stale = tasks_is_stale(tasks);
    if (is_stale) {
        format_age(view->model->now_ms - tasks->listed_ms, age);
        snprintf(tail, sizeof tail, "from %s ago", age);
    }
    view_heading(cells, area, &(struct heading){title, false, tail, is_stale ? STYLE_BAD : STYLE_DIM});
    for (int i = 0; i < area.rows; i++) /* a click opens the list */
        cells_tag(cells, area.column, area.row + i, area.columns, TAG(TAG_KEY, 't'));
    if (!tasks->is_complete && !tasks->shown_count && area.rows > 1)
        cells_put(cells, area.column + 1, area.row + 1, area.columns - 1, STYLE_DIM,
                  view_no_tasks(view, tasks));
    struct newest_row rows[NEWEST_ROWS];
    int count = list_newest(view, area.rows - 1, rows), width = NAME_COLUMNS;
    for (int i = 0; i < count; i++)
        width = MAX(width, cells_width(tasks_drone(tasks, rows[i].task)));
    width = MIN(width, area.columns / 3);
    for (int i = 0; i < count; i++) {
        struct area row = {area.column, area.row + 1 + i, area.columns, 1};
        draw_newest(view, rows[i].task, width, cells, row);
        cells_tag(cells, row.column, row.row, row.columns, TAG(TAG_TASK, rows[i].index));
    }
}
