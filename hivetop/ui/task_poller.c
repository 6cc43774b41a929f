/* The leader is asked for a stale listing, which it answers without a quorum round: watching must not cost
 * the cluster much. */
#include "ui/task_poller.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "hive/clock.h"
#include "hive/error.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "model/model.h"
#include "model/summary.h"
#include "model/task_list.h"
#include "source/source.h"
#include "ui/program_output.h"
#include "ui/ui.h"

#define TAIL_PAUSE_MS 2000 /* between two listings of the newest tasks, at least */
/* The pause after a listing is at least this many times as long as the listing; and on the main screen,
 * which is open all the time. */
#define PAUSE_SHARE      4
#define MAIN_PAUSE_SHARE 20

void tasks_init(struct tasks *tasks, struct hive_http_client *client, const struct source *source,
                const struct model *model)
{
    *tasks = (struct tasks){.client = client, .source = source, .model = model};
}

void tasks_finish(struct tasks *tasks)
{
    task_list_finish(&tasks->list);
    task_finish(&tasks->details);
    service_events_finish(&tasks->services);
    free(tasks->shown);
    *tasks = (struct tasks){0};
}

void tasks_update(struct tasks *tasks)
{
    const struct task_list *list = &tasks->list;
    const struct task *successor = task_list_find(list, tasks->successor);
    if (successor) {
        if (tasks->selected == tasks->restarted && task_filter_fits(tasks->filter, successor->state))
            tasks->selected = successor->number;
        tasks->restarted = tasks->successor = 0;
    }
    tasks->shown = hive_realloc(tasks->shown, list->count + 1, sizeof(struct task *));
    tasks->shown_count = 0;
    for (size_t i = list->count; i-- > 0;) {
        /* The selected task stays, also if its state no longer fits the filter. */
        if (list->items[i]->number == tasks->selected ||
            task_filter_fits(tasks->filter, list->items[i]->state))
            tasks->shown[tasks->shown_count++] = list->items[i];
    }
    if (tasks->is_tail || tasks->is_unfinished)
        return;
    tasks->measured_ms = tasks->model->now_ms;
    task_order_measure(&tasks->list, tasks->model);
    task_order_arrange(tasks->shown, tasks->shown_count, tasks->order);
}

void tasks_follow(struct tasks *tasks, uint64_t restarted, uint64_t successor)
{
    tasks->restarted = restarted;
    tasks->successor = successor;
    tasks_update(tasks);
}

const char *tasks_drone(const struct tasks *tasks, const struct task *task)
{
    return model_name(tasks->model, task->drone);
}

const struct task *tasks_with_instances(const struct tasks *tasks, const struct task *task)
{
    const struct task *listed =
        tasks && task->state == TASK_SERVICE ? task_list_find(&tasks->list, task->number) : NULL;
    return listed ? listed : task;
}

int64_t tasks_clock_ms(const struct tasks *tasks)
{
    const struct node *leader = model_node(tasks->model, tasks->address);
    return leader ? leader->clock_ms : 0;
}

bool tasks_is_stale(const struct tasks *tasks)
{
    return tasks->listed_unix_ms && (!tasks->address[0] || tasks->problem[0]);
}

int64_t tasks_now_ms(const struct tasks *tasks)
{
    return tasks_is_stale(tasks) ? tasks->listed_unix_ms : tasks->model->unix_ms + tasks_clock_ms(tasks);
}

/* If the selected task is gone, the next older one is selected. */
size_t tasks_selected(const struct tasks *tasks)
{
    if (!tasks->selected || !tasks->shown_count)
        return 0;
    size_t at = tasks->shown_count - 1;
    uint64_t best = 0;
    for (size_t i = 0; i < tasks->shown_count && best != tasks->selected; i++) {
        if (tasks->shown[i]->number <= tasks->selected && tasks->shown[i]->number > best) {
            best = tasks->shown[i]->number;
            at = i;
        }
    }
    return at;
}

bool tasks_has_text(const struct tasks *tasks, const struct task *task, const char *text)
{
    return task_has(task, tasks_now_ms(tasks), text) || strcasestr(tasks_drone(tasks, task), text);
}

const struct task *tasks_find_selected(const struct tasks *tasks)
{
    return tasks->shown_count ? tasks->shown[tasks_selected(tasks)] : NULL;
}

void tasks_keep_selected(struct tasks *tasks)
{
    if (tasks->shown_count)
        tasks->selected = tasks_find_selected(tasks)->number;
}

/* ---- requests ---- */

static void request_page(struct tasks *tasks, uint64_t after);

static void take_problem(struct tasks *tasks, const struct hive_http_response *response)
{
    struct hive_problem problem;
    hive_problem_read(response, &problem);
    snprintf(tasks->problem, sizeof tasks->problem, "%s", problem.detail);
}

static void set_listed(struct tasks *tasks, int64_t now_ms)
{
    tasks->listed_ms = now_ms;
    tasks->listed_unix_ms = tasks->model->unix_ms + tasks_clock_ms(tasks);
}

static void end_listing(struct tasks *tasks, bool is_complete)
{
    int64_t now_ms = hive_clock_monotonic_ms(),
            pause_ms = (now_ms - tasks->begun_ms) * (tasks->is_unfinished ? MAIN_PAUSE_SHARE : PAUSE_SHARE);
    tasks->is_under_way = false;
    tasks->next_ms = now_ms + (pause_ms > tasks->pause_ms ? pause_ms : tasks->pause_ms);
    if (is_complete) {
        tasks->problem[0] = '\0';
        tasks->is_complete = tasks->has_new_listing = true;
        set_listed(tasks, now_ms);
    } else {
        tasks->all_ms = 0; /* some tasks may be missing */
        tasks->applied = 0;
    }
}

static void finish_page(struct hive_http_response *response, void *context)
{
    struct tasks *tasks = context;
    struct hive_error error;
    uint64_t next = 0;
    tasks->has_news = true;
    if (response->status != 200) {
        take_problem(tasks, response);
        end_listing(tasks, false);
    } else if (task_list_take(&tasks->list, response->body.data, response->body.size, &next, &error)) {
        snprintf(tasks->problem, sizeof tasks->problem, "%s", error.message);
        end_listing(tasks, false);
    } else if (next && tasks->is_wanted) {
        request_page(tasks, next);
    } else {
        end_listing(tasks, !next);
    }
    if (tasks->is_tail)
        task_list_trim(&tasks->list, TASKS_TAIL_MOST);
    tasks_update(tasks);
}

static void finish_details(struct hive_http_response *response, void *context)
{
    struct tasks *tasks = context;
    struct task task;
    tasks->is_detail_under_way = false;
    if (response->status != 200 ||
        task_parse(response->body.data, response->body.size, HIVE_TASK_TEXT_BYTES, &task, NULL))
        return; /* the shortened text stays */
    task_finish(&tasks->details);
    tasks->details = task;
    tasks->has_news = true;
}

static void request(struct tasks *tasks, const char *path, hive_http_done *done)
{
    char url[HIVE_ADDRESS_BYTES + 128];
    snprintf(url, sizeof url, "http://%s%s", tasks->address, path);
    struct hive_http_request http_request = {.method = "GET",
                                             .url = url,
                                             .token = tasks->source->token[0] ? tasks->source->token : NULL,
                                             .timeout_ms = TASKS_TIMEOUT_MS};
    hive_http_client_start(tasks->client, &http_request, done, tasks);
}

static void request_page(struct tasks *tasks, uint64_t after)
{
    char path[128], from[64] = "";
    if (after)
        snprintf(from, sizeof from, "&after=task-%" PRIu64, after);
    snprintf(path, sizeof path, "/tasks?consistency=stale&limit=%d%s%s", TASKS_PAGE, from,
             tasks->is_unfinished ? "&unfinished=1" : "");
    tasks->is_under_way = true;
    request(tasks, path, finish_page);
}

static void request_details(struct tasks *tasks)
{
    char path[128];
    if (tasks->is_detail_under_way || !tasks->shown_count)
        return;
    snprintf(path, sizeof path, "/tasks/%s?consistency=stale", tasks_find_selected(tasks)->id);
    tasks->is_detail_under_way = true;
    request(tasks, path, finish_details);
}

/* Drops the requests that are under way, and makes a listing of all tasks due at once. */
static void list_again(struct tasks *tasks)
{
    hive_http_client_forget(tasks->client, tasks);
    tasks->is_under_way = tasks->is_detail_under_way = false;
    tasks->all_ms = 0;
    tasks->applied = 0;
    tasks->next_ms = 0;
}

/* A new leader may have other tasks, so everything is listed again. The former one may never answer. */
static bool find_leader(struct tasks *tasks)
{
    const struct node *leader = summary_leader(tasks->model);
    const char *address = leader ? leader->address : "";
    if (strcmp(address, tasks->address) != 0) {
        snprintf(tasks->address, sizeof tasks->address, "%s", address);
        list_again(tasks);
        tasks->problem[0] = '\0';
        tasks->has_news = true;
    }
    return address[0];
}

/* Why a task waits can change without an entry in the log, as when a drone answers again. So can the phase
 * of a service. */
static bool are_reasons_due(const struct tasks *tasks)
{
    for (size_t i = 0; tasks->model->now_ms - tasks->begun_ms >= TASKS_REASONS_MS && i < tasks->list.count;
         i++) {
        const struct task *task = tasks->list.items[i];
        bool is_unsteady = task->phase[0] && strcmp(task->phase, "steady") != 0;
        if (task->running >= 0 && (task->state == TASK_PENDING || is_unsteady))
            return true;
    }
    return false;
}

static void take_if_newer(struct tasks *tasks, const struct tasks *other, int64_t since_ms)
{
    if (!other->is_complete || other->listed_ms <= since_ms)
        return;
    task_list_merge(&tasks->list, &other->list, !tasks->is_unfinished, !other->is_tail);
    if (tasks->is_tail)
        task_list_trim(&tasks->list, TASKS_TAIL_MOST);
    tasks->is_complete = tasks->is_tail || (!other->is_tail && !other->is_unfinished);
    tasks->listed_ms = other->listed_ms;
    tasks->listed_unix_ms = other->listed_unix_ms;
    tasks->all_ms = 0;
    tasks->applied = 0;
    tasks->has_news = true;
    tasks_update(tasks);
}

/* A list is only updated while it is shown, so the others may have a later state. */
static void take_last_known(struct tasks *tasks, const struct ui *ui)
{
    int64_t since_ms = tasks->listed_ms;
    if (tasks->is_unfinished) {
        take_if_newer(tasks, ui->tasks, since_ms);
        return;
    }
    const struct tasks *other = tasks->is_tail ? ui->tasks : ui->newest;
    bool is_later = other->listed_ms > ui->unfinished->listed_ms;
    take_if_newer(tasks, is_later ? ui->unfinished : other, since_ms);
    take_if_newer(tasks, is_later ? other : ui->unfinished, since_ms);
}

void tasks_report_services(const struct ui *ui, struct model *model)
{
    struct tasks *tasks = ui->tasks->is_wanted ? ui->tasks : ui->unfinished;
    if (tasks->has_new_listing && !tasks->is_under_way)
        service_events_take(&ui->unfinished->services, &tasks->list, model);
    if (tasks->has_new_listing || tasks->named_ms + ui->interval_ms <= model->now_ms) {
        tasks->named_ms = model->now_ms;
        model_name_running_tasks(model, &tasks->list);
    }
    ui->tasks->has_new_listing = ui->unfinished->has_new_listing = false;
}

static bool is_needed(const struct tasks *tasks, const struct ui *ui)
{
    bool has_service_output = ui_shows(ui, SHOWS_LOGS) && ui->output && ui->output->instances;
    bool needs_all = !ui->moment.shown_ms && (ui_shows(ui, SHOWS_TASKS) || has_service_output);
    bool is_main = !ui->moment.shown_ms && ui_shows(ui, SHOWS_OVERVIEW);
    if (tasks->is_unfinished) /* services have events whatever is shown */
        return is_main || (tasks->services.count && !needs_all);
    return tasks->is_tail ? is_main && tasks->is_shown : needs_all;
}

int tasks_turn(struct tasks *tasks, const struct ui *ui)
{
    int64_t now_ms = tasks->model->now_ms;
    tasks->is_wanted = is_needed(tasks, ui) && tasks->client && model_supports(tasks->model, SYSTEM_TASKS);
    tasks->pause_ms = tasks->is_tail && ui->interval_ms < TAIL_PAUSE_MS ? TAIL_PAUSE_MS : ui->interval_ms;
    if (!tasks->is_wanted)
        return -1;
    if (ui_shows(ui, SHOWS_TASKS) && now_ms - tasks->measured_ms >= HIVE_USAGE_MS / 2)
        tasks_update(tasks);
    bool has_leader = find_leader(tasks);
    if (!tasks->is_under_way && (!has_leader || tasks->problem[0]))
        take_last_known(tasks, ui);
    if (!has_leader || tasks->is_under_way)
        return -1;
    if (now_ms < tasks->next_ms)
        return (int)(tasks->next_ms - now_ms);
    uint64_t after, applied = model_node(tasks->model, tasks->address)->health.log_applied;
    if (ui_shows(ui, SHOWS_ONE_TASK))
        request_details(tasks);
    if (tasks->applied == applied && !are_reasons_due(tasks)) { /* no task has changed */
        set_listed(tasks, now_ms);
        tasks->next_ms = now_ms + tasks->pause_ms;
        return (int)tasks->pause_ms;
    }
    tasks->applied = applied;
    bool of_all = tasks->is_unfinished ||
                  (!tasks->is_tail && (tasks->all_ms == 0 || now_ms - tasks->all_ms >= TASKS_ALL_MS));
    task_list_begin(&tasks->list, of_all, &after);
    if (tasks->is_unfinished && tasks->list.count < TASK_LIST_MOST / 2)
        tasks->list.from = UINT64_MAX; /* keeps those that have ended, for the past */
    tasks->all_ms = of_all ? now_ms : tasks->all_ms;
    tasks->begun_ms = now_ms;
    request_page(tasks, after);
    return -1;
}

/* ---- selection ---- */

void tasks_set_filter(struct tasks *tasks, enum task_filter filter)
{
    const struct task *selected = task_list_find(&tasks->list, tasks->selected);
    if (selected && !task_filter_fits(filter, selected->state))
        tasks->selected = 0;
    tasks->filter = filter;
    tasks_update(tasks);
}

void tasks_go_to(struct tasks *tasks, const struct task *task)
{
    tasks_set_filter(tasks, TASKS_ALL);
    tasks->selected = task->service ? task->service : task->number;
}

void tasks_go_to_submitted(struct tasks *tasks, const char *id, const char *name, bool is_service)
{
    char none[] = "";
    struct task task = {.number = task_number(id), .state_name = "pending", .exit_code = -1, .running = -1};
    snprintf(task.id, sizeof task.id, "%s", id);
    task.name = (char *)name; /* the list makes its own copies of the texts */
    task.text = task.detail = task.waiting_for = task.progress = task.published = task.ports = none;
    task.is_service = is_service;
    task.submitted_ms = tasks_now_ms(tasks);
    struct task_list submitted = {.items = (struct task *[]){&task}, .count = 1};
    task_list_merge(&tasks->list, &submitted, false, false);
    tasks_go_to(tasks, &task);
    list_again(tasks);
}

void tasks_go_to_troubled(struct tasks *tasks, const struct tasks *unfinished)
{
    int64_t now_ms = tasks_now_ms(unfinished);
    for (size_t i = unfinished->list.count; i-- > 0;) {
        const struct task *task = unfinished->list.items[i];
        bool is_listed = task->running >= 0; /* the others have ended */
        if (is_listed && (task_is_overdue(task, now_ms) || task_is_unstable(task, now_ms))) {
            tasks_go_to(tasks, task);
            return;
        }
    }
}
