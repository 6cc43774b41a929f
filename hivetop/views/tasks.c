/* The screen of the tasks: the table, or the details of the selected task. */
#include "ui/tasks.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "hive/clock.h"

#include "model/format.h"
#include "model/tasks.h"
#include "views/usage.h"
#include "views/view.h"

#define LABEL_COLUMNS 10
#define INDENT        "  " /* of an instance */
#define TEXT_COLUMNS  30   /* at least, beside figures: for a name and an address */
#define AGE_COLUMNS   4
#define NAME_COLUMNS  6
#define ABOVE_COLUMNS 25    /* of ", 19999 newer above", with the rules of a heading */
#define LONG_MS       60000 /* from here on, durations are in minutes, like ages */

/* It has failed, or does not run although it should. If it was stopped, somebody wanted that. */
static bool is_troubled(const struct task *task, int64_t now_ms)
{
    if (task->state == TASK_SCHEDULED)
        return !task->next_run_ms || task_filter_fits(TASKS_BAD, task->last_run_state);
    return task->state == TASK_FAILED || task->state == TASK_LOST || task->state == TASK_HELD ||
           task_is_overdue(task, now_ms) || (task->state == TASK_SERVICE && task->is_halted) ||
           (task->state == TASK_SERVICE && task->running >= 0 && task->running < task->replicas);
}

/* The one rule for panel, list and details: STYLE_NORMAL unless the task needs attention. */
static enum style task_style(const struct tasks *tasks, const struct task *task)
{
    int64_t now_ms = tasks_now_ms(tasks);
    if (is_troubled(task, now_ms))
        return task->state == TASK_FAILED ? STYLE_BAD : STYLE_WARNING;
    return task_is_unstable(task, now_ms) ? STYLE_WARNING : STYLE_NORMAL;
}

static enum style event_style(const struct task_event *event)
{
    enum task_state state = task_state_of(event->state);
    return state == TASK_FAILED ? STYLE_BAD : state == TASK_LOST ? STYLE_WARNING : STYLE_NORMAL;
}

/* The name of the task's drone, which the leader may know only by its address. Or empty. */
static const char *drone_of(const struct tasks *tasks, const struct task *task)
{
    return model_name(tasks->model, task->drone);
}

/* Lines with labels, the first of which may be above the screen. */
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

/* The same task with the number of its instances, if it is a service that `tasks` has in its list. */
static const struct task *with_instances(const struct tasks *tasks, const struct task *task)
{
    const struct task *listed =
        tasks && task->state == TASK_SERVICE ? task_list_find(&tasks->list, task->number) : NULL;
    return listed ? listed : task;
}

/* Those that have not ended, the oldest first. */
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
                 task->state_name, task->drone[0] ? on : "", drone_of(tasks, task), (long long)task->attempt,
                 result[0] ? ", exit " : "", result, reason[0] ? ": " : "", reason);
        if (task->ports[0])
            format_append(text, sizeof text, " (%s)", task->ports);
        draw_field(page, label, task_style(tasks, task), text);
        label = "";
    }
}

/* What has happened to it, the newest first. */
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

static int draw_task(const struct tasks *tasks, const struct task *task, struct page *page)
{
    char text[HIVE_ADDRESS_BYTES + 64], reason[HIVE_ERROR_BYTES + 64], result[TASK_RESULT_BYTES];
    bool is_text = strcmp(task->kind, "text") == 0;
    enum style style = task_style(tasks, with_instances(tasks, task));
    task_reason(with_instances(tasks, task), tasks_now_ms(tasks), reason, sizeof reason);
    task_result(task, result);
    snprintf(text, sizeof text, "%s%s%.200s", task->state_name, reason[0] ? ": " : "", reason);
    draw_field(page, "state", style, text);
    if (result[0])
        draw_field(page, task->signal ? "signal" : "exit code",
                   task->signal || task->exit_code ? style : STYLE_NORMAL, result);
    draw_field(page, "kind", STYLE_NORMAL, task->kind);
    if (task->name[0])
        draw_field(page, "name", STYLE_NORMAL, task->name);
    snprintf(text, sizeof text, "%s, attempt %lld", task->drone[0] ? drone_of(tasks, task) : "none now",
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
             task->drone[0] ? drone_of(tasks, task) : "it");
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

/* The selected task, with its whole text if that was received; NULL: there is none. */
static const struct task *find_task(const struct tasks *tasks)
{
    const struct task *task = tasks->shown_count ? tasks->shown[tasks_selected(tasks)] : NULL;
    return task && tasks->details.number == task->number ? &tasks->details : task;
}

int view_task_last(const struct tasks *tasks, int columns, int rows)
{
    struct page page = {.area = {0, 0, columns, 0}}; /* without rows, lines are only counted */
    const struct task *task = find_task(tasks);
    int lines = task ? draw_task(tasks, task, &page) : 0;
    return lines > rows ? lines - rows : 0;
}

static void draw_details(const struct view *view, struct cells *cells, struct area area)
{
    const struct tasks *tasks = view->ui->tasks;
    int last = view_task_last(tasks, area.columns, area.rows);
    struct page page = {cells, area, 0, tasks->details_first < last ? tasks->details_first : last};
    const struct task *task = find_task(tasks);
    if (task)
        draw_task(tasks, task, &page);
}

/* ---- the table ---- */

/* In the order of the table below. */
enum { ID, STATE, RESULT, DRONE, ATTEMPT, AGE, TOOK, CPU, MEMORY, TEXT };

static const struct column columns[] = {{"TASK", 8, 20, 0, false, SORT_COUNT, NULL},
                                        {"STATE", 9, 9, 0, false, SORT_COUNT, NULL},
                                        {"EXIT", 7, 7, 1, false, SORT_COUNT, NULL},
                                        {"DRONE", 6, 12, 3, false, SORT_COUNT, NULL},
                                        {"TRY", 3, 3, 5, true, SORT_COUNT, NULL},
                                        {"AGE", 4, 4, 2, true, SORT_COUNT, NULL},
                                        {"TOOK", 6, 6, 4, true, SORT_COUNT, NULL},
                                        {"CPU", 5, 5, 2, true, SORT_COUNT, NULL},
                                        {"MEM", 4, 4, 2, true, SORT_COUNT, NULL},
                                        {"TEXT", 20, 4096, 0, false, SORT_COUNT, NULL},
                                        {0}};

/* The time that the drone has taken so far; negative: the task was not assigned. */
static int64_t took_ms(const struct task *task, int64_t unix_ms)
{
    if (!task->assigned_ms)
        return -1;
    int64_t end_ms = task->finished_ms ? task->finished_ms : unix_ms;
    return end_ms > task->assigned_ms ? end_ms - task->assigned_ms : 0;
}

/* A service has its phase, unless it is steady. With a sign after it, a word has seven letters at most. */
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
    char word[FORMAT_BYTES] = "";
    switch (column) {
    case ID:
        snprintf(text, bytes, "%s%s", task->is_nested ? INDENT : "", task->id);
        return;
    case STATE:
        if (task_style(tasks, task) == STYLE_NORMAL)
            snprintf(text, bytes, "%s", state_word(task, false));
        else
            snprintf(text, bytes, "%s !", state_word(task, true));
        return;
    case RESULT:
        task_result(task, word);
        break;
    case DRONE:
        snprintf(text, bytes, "%s", task->drone[0] ? drone_of(tasks, task) : "-");
        return;
    case ATTEMPT:
        snprintf(text, bytes, "%lld", (long long)task->attempt);
        return;
    case AGE:
        format_age(unix_ms > task->submitted_ms ? unix_ms - task->submitted_ms : 0, word);
        break;
    case TOOK:
        if (took_ms(task, unix_ms) < 0 || took_ms(task, unix_ms) >= LONG_MS)
            format_age(took_ms(task, unix_ms), word);
        else
            format_round_trip(took_ms(task, unix_ms) * 1000, word);
        break;
    case CPU:
        usage_format(USAGE_CPU, task->usage.has_cpu ? task->usage.cpu_percent : -1, word);
        break;
    case MEMORY:
        usage_format(USAGE_MEMORY, task->usage.has_memory ? (double)task->usage.memory_bytes : -1, word);
        break;
    default:
        snprintf(text, bytes, "%s", task->is_nested ? INDENT : "");
        task_describe(task, unix_ms, text + strlen(text), bytes - strlen(text));
        return;
    }
    snprintf(text, bytes, "%s", word);
}

/* In the columns of result and drone, which a service does not have. */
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

static void draw_row(const struct tasks *tasks, const struct task *task, bool is_selected,
                     struct cells *cells, struct area area, const struct place *places)
{
    char text[3 * TASK_TEXT_BYTES + 16];
    bool is_found = tasks->find[0] && tasks_has_text(tasks, task, tasks->find);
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
        int column = area.column + 1 + places[i].start;
        enum style style = is_former ? STYLE_DIM : i == STATE ? task_style(tasks, task) : STYLE_NORMAL;
        format_field(tasks, task, i, text, sizeof text);
        if (is_found && strcasestr(text, tasks->find))
            style = STYLE_FOUND;
        if (columns[i].is_right)
            cells_put_right(cells, column, area.row, places[i].width, style, text);
        else
            cells_put(cells, column, area.row, places[i].width, style, text);
    }
    if (is_selected)
        cells_mark(cells, area.column, area.row, area.columns);
}

/* Why the table is empty, or NULL. */
static const char *find_reason(const struct view *view, const struct tasks *tasks)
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

/* At 80 columns, each one that the drones do not need is one more for the reason and the text. */
static int longest_drone(const struct tasks *tasks)
{
    int longest = columns[DRONE].min;
    for (size_t i = 0; i < tasks->shown_count && longest < columns[DRONE].max; i++) {
        int own = cells_width(drone_of(tasks, tasks->shown[i]));
        longest = own > longest ? own : longest;
    }
    return longest < columns[DRONE].max ? longest : columns[DRONE].max;
}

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

static void draw_table(const struct view *view, struct cells *cells, struct area titles, struct area area)
{
    const struct tasks *tasks = view->ui->tasks;
    struct place places[TABLE_COLUMNS];
    const char *reason = find_reason(view, tasks);
    if (reason) {
        view_paragraph(cells, (struct area){0, titles.row, area.columns - 1, area.rows + 1}, 0, "", 0,
                       STYLE_DIM, reason);
        return;
    }
    fit_columns(tasks, area.columns - 1, places);
    cells_paint(cells, titles.column, titles.row, titles.columns, STYLE_HEADING);
    table_titles(cells, columns, places, titles.column + 1, titles.row, STYLE_HEADING, view->ui);
    int count = (int)tasks->shown_count, selected = (int)tasks_selected(tasks);
    int first = tasks->scroll.first;
    for (int i = 0; i < area.rows && first + i < count; i++) {
        struct area row = {area.column, area.row + i, area.columns, 1};
        draw_row(tasks, tasks->shown[first + i], first + i == selected, cells, row, places);
        cells_tag(cells, area.column, row.row, area.columns, TAG(TAG_TASK, first + i));
    }
}

/* ---- the screen ---- */

static void draw_heading(const struct view *view, struct cells *cells, struct area area)
{
    const struct tasks *tasks = view->ui->tasks;
    char title[128], tail[HIVE_ERROR_BYTES + 64] = "", age[FORMAT_BYTES];
    struct heading heading = {title, true, tail, STYLE_BAD};
    if (tasks->has_details && tasks->shown_count)
        snprintf(title, sizeof title, "TASK %s", tasks->shown[tasks_selected(tasks)]->id);
    else if (!view->ui->moment.shown_ms && !tasks->is_complete && tasks->filter == TASKS_ALL &&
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
    if (tasks->order && !tasks->has_details)
        format_append(title, sizeof title, ", by %s", task_order_names[tasks->order]);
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
    if (tasks->scroll.first > 0 && !tasks->has_details && !view->ui->moment.shown_ms && has_room)
        format_append(title, sizeof title, ", %d %s above", tasks->scroll.first,
                      tasks->order ? "more" : "newer");
    view_heading(cells, area, &heading);
}

void view_tasks(const struct view *view, const void *state, struct cells *cells)
{
    struct area body = view->panels.body, rows = view_below(body, 2),
                titles = {0, body.row + 1, body.columns, 1};
    (void)state;
    draw_heading(view, cells, body);
    if (view->ui->tasks->has_details && !view->ui->moment.shown_ms)
        draw_details(view, cells, (struct area){0, titles.row, body.columns, rows.rows + 1});
    else
        draw_table(view, cells, titles, rows);
}

/* ---- on the main screen ---- */

const struct task *view_running_task(const struct view *view, const struct node *drone, const char *id,
                                     char label[HIVE_NAME_BYTES], char age[FORMAT_BYTES])
{
    const struct tasks *tasks = view->ui->unfinished;
    const struct task *task = tasks ? task_list_find(&tasks->list, task_number(id)) : NULL;
    age[0] = '\0';
    snprintf(label, HIVE_NAME_BYTES, "%s", id);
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

static void draw_newest(const struct view *view, const struct task *task, int drone_columns,
                        struct cells *cells, struct area area)
{
    const struct tasks *tasks = view->ui->newest;
    task = with_instances(view->ui->unfinished, task); /* `newest` does not have all of them */
    char age[FORMAT_BYTES], reason[TASK_TEXT_BYTES + 64], text[2 * TASK_TEXT_BYTES + 80];
    int64_t unix_ms = tasks_now_ms(tasks), since_ms = unix_ms - task->submitted_ms;
    enum style style = task_style(tasks, task);
    bool is_bad = style != STYLE_NORMAL;
    int drone = AGE_COLUMNS + 4, left = drone + drone_columns + 1;
    format_age(since_ms > 0 ? since_ms : 0, age);
    cells_put_right(cells, area.column + 1, area.row, AGE_COLUMNS, STYLE_DIM, age);
    if (is_bad)
        cells_draw(cells, area.column + AGE_COLUMNS + 2, area.row, style, L'!');
    cells_put(cells, area.column + drone, area.row, drone_columns, STYLE_NORMAL,
              task->drone[0] ? drone_of(tasks, task) : "-");
    task_reason(task, unix_ms, reason, sizeof reason);
    if ((task->state == TASK_STOPPED || task->state == TASK_HELD) && !reason[0])
        snprintf(reason, sizeof reason, "%s", task_state_names[task->state]);
    /* The exit code, which has no column here. */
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

/* The service that has a row instead of this instance. NULL: the task has its own. */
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
    /* For a click: see TAG_TASK. */
    size_t index;
};

/* Adds the task, or the service instead of an instance, unless it is there already. Returns the new count. */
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

/* Unfinished tasks that need attention, in half of the rows at most; then the newest tasks. Returns their
 * number, `most` at most. */
static int list_newest(const struct view *view, int most, struct newest_row rows[NEWEST_ROWS])
{
    const struct tasks *tasks = view->ui->newest, *all = view->ui->unfinished;
    int count = 0;
    most = most < NEWEST_ROWS ? most : NEWEST_ROWS;
    for (size_t i = all && tasks->shown_count ? all->list.count : 0; i-- > 0 && 2 * count < most;) {
        const struct task *task = all->list.items[i];
        bool has_ended = task->running < 0 || task_is_finished(task->state);
        if (!has_ended && task_style(tasks, task) != STYLE_NORMAL)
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
        snprintf(title, sizeof title, "TASKS %lld done, %lld failed", (long long)counts->succeeded,
                 (long long)counts->failed);
        if (counts->lost)
            format_append(title, sizeof title, ", %lld lost", (long long)counts->lost);
    }
    char age[FORMAT_BYTES], tail[FORMAT_BYTES + 16] = "t all";
    bool is_stale = !view->ui->moment.shown_ms && tasks_is_stale(tasks);
    if (is_stale) {
        format_age(view->model->now_ms - tasks->listed_ms, age);
        snprintf(tail, sizeof tail, "from %s ago", age);
    }
    view_heading(cells, area, &(struct heading){title, false, tail, is_stale ? STYLE_BAD : STYLE_DIM});
    for (int i = 0; i < area.rows; i++) /* a click opens the list */
        cells_tag(cells, area.column, area.row + i, area.columns, TAG(TAG_KEY, 't'));
    if (view->ui->moment.shown_ms)
        cells_put(cells, area.column + 1, area.row + 1, area.columns - 1, STYLE_DIM,
                  "not recorded for the past");
    else if (!tasks->is_complete && !tasks->shown_count && area.rows > 1)
        cells_put(cells, area.column + 1, area.row + 1, area.columns - 1, STYLE_DIM,
                  find_reason(view, tasks));
    struct newest_row rows[NEWEST_ROWS];
    int count = view->ui->moment.shown_ms ? 0 : list_newest(view, area.rows - 1, rows), width = NAME_COLUMNS;
    for (int i = 0; i < count; i++) {
        int own = cells_width(drone_of(tasks, rows[i].task));
        width = own > width ? own : width;
    }
    width = width < area.columns / 3 ? width : area.columns / 3;
    for (int i = 0; i < count; i++) {
        struct area row = {area.column, area.row + 1 + i, area.columns, 1};
        draw_newest(view, rows[i].task, width, cells, row);
        cells_tag(cells, row.column, row.row, row.columns, TAG(TAG_TASK, rows[i].index));
    }
}
