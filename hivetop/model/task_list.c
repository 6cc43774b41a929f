/* Finished tasks do not change. So after the first listing, only those from the first unfinished one on
 * are listed again. */
#include "model/task_list.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "hive/encoding.h"
#include "hive/error.h"
#include "hive/json.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "reports/task.h"

#define ID_PREFIX "task-"
#define DIGITS    19 /* that always fit into 64 bits */

const char *const task_state_names[TASK_STATES] = {"pending", "assigned", "running",  "succeeded",
                                                   "failed",  "stopped",  "lost",     "other",
                                                   "held",    "service",  "scheduled"};
const char *const task_filter_names[TASK_FILTERS] = {"all", "waiting", "running", "failed",
                                                     "done or stopped"};

enum task_state task_state_of(const char *name)
{
    for (int i = 0; i < TASK_STATES; i++) {
        if (strcmp(name, task_state_names[i]) == 0)
            return (enum task_state)i;
    }
    return TASK_OTHER;
}

bool task_is_finished(enum task_state state)
{
    return state >= TASK_SUCCEEDED && state <= TASK_LOST;
}

bool task_filter_fits(enum task_filter filter, enum task_state state)
{
    switch (filter) {
    case TASKS_WAITING:
        return state == TASK_PENDING || state == TASK_HELD || state == TASK_SCHEDULED;
    case TASKS_AT_WORK:
        return state == TASK_ASSIGNED || state == TASK_RUNNING || state == TASK_SERVICE;
    case TASKS_BAD:
        return state == TASK_FAILED || state == TASK_LOST;
    case TASKS_DONE:
        return state == TASK_SUCCEEDED || state == TASK_STOPPED;
    case TASKS_ALL:
    case TASK_FILTERS:
        break;
    }
    return true;
}

void task_finish(struct task *task)
{
    free(task->name);
    free(task->text);
    free(task->detail);
    free(task->waiting_for);
    free(task->progress);
    free(task->published);
    free(task->ports);
    free(task->events);
    *task = (struct task){0};
}

static void release(struct task *task)
{
    task_finish(task);
    free(task);
}

void task_list_finish(struct task_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        release(list->items[i]);
    free(list->items);
    *list = (struct task_list){0};
}

/* ---- reading ---- */

uint64_t task_number(const char *id)
{
    size_t prefix = sizeof ID_PREFIX - 1, digits = 0;
    if (strncmp(id, ID_PREFIX, prefix) == 0)
        digits = strspn(id + prefix, "0123456789");
    return digits > 0 && digits <= DIGITS && !id[prefix + digits] ? strtoull(id + prefix, NULL, 10) : 0;
}

static char *copy_text(const char *text, size_t most)
{
    size_t bytes = strlen(text);
    if (bytes > most) {
        bytes = most; /* no half characters */
        while (bytes > 0 && ((unsigned char)text[bytes] & 0xc0) == 0x80)
            bytes--;
    }
    return hive_memdup(text, bytes);
}

static void parse_events(const cJSON *json, struct task *task)
{
    const cJSON *events = cJSON_GetObjectItemCaseSensitive(json, "events"), *item;
    int count = cJSON_GetArraySize(events);
    if (count <= 0)
        return;
    task->events = hive_calloc((size_t)count, sizeof *task->events);
    cJSON_ArrayForEach(item, events) {
        struct task_event *event = &task->events[task->event_count++];
        struct hive_task_event document;
        hive_task_event_read(item, &document, NULL);
        event->time_ms = document.time_ms;
        event->attempt = document.attempt;
        snprintf(event->state, sizeof event->state, "%s", document.state);
        snprintf(event->drone, sizeof event->drone, "%s",
                 hive_drone_label(document.drone_name, document.drone));
        snprintf(event->detail, sizeof event->detail, "%s", document.detail);
    }
}

/* Published ports have an address, and those of a program a number. */
static char *list_ports(const cJSON *ports)
{
    struct hive_buffer text = {0};
    const cJSON *port;
    cJSON_ArrayForEach(port, ports) {
        const char *gap = text.size ? " " : "";
        if (cJSON_IsString(port))
            hive_buffer_format(&text, "%s%s", gap, port->valuestring);
        else if (cJSON_IsNumber(port) && port->string)
            hive_buffer_format(&text, "%s%s=%d", gap, port->string, port->valueint);
    }
    char *copy = copy_text(text.size ? text.data : "", TASK_TEXT_BYTES);
    hive_buffer_finish(&text);
    return copy;
}

/* Copies what is shown. A task with a wrong field is shown without it. */
static int parse(const cJSON *json, size_t text_bytes, struct task *task, struct hive_error *error)
{
    struct hive_task document;
    *task = (struct task){0};
    if (hive_task_read(json, &document, error) && (!*document.id || !*document.state))
        return -EINVAL;
    if (!task_number(document.id))
        return hive_error_set(error, -EINVAL, "\"id\" is not the id of a task");
    *task = (struct task){
        .number = task_number(document.id),
        .state = task_state_of(document.state),
        .attempt = document.attempt,
        .exit_code = document.exit_code,
        .signal = document.signal,
        .is_stopping = document.is_stopping,
        .is_unhealthy = document.is_unhealthy,
        .is_unreachable = document.is_unreachable,
        .replicas = document.is_service ? document.replicas : 0,
        .running = -1,
        .outdated = document.outdated,
        .is_start_first = document.order && strcmp(document.order, "start-first") == 0,
        .has_data = document.data && document.data[0],
        .service = task_number(document.service),
        .is_service = document.is_service || hive_task_is(&document, "service"),
        .is_superseded = document.is_superseded,
        .is_halted = *document.obstacle,
        .revision = document.revision,
        .is_restarted = document.is_restarted,
        .rolled_back_from = document.rolled_back_from,
        .progress = copy_text(document.progress, text_bytes),
        .published = list_ports(document.publish),
        .ports = list_ports(document.ports),
        .last_run = task_number(document.last_run),
        .last_run_state = task_state_of(document.last_run_state),
        .next_run_ms = document.next_run_at_ms,
        .submitted_ms = document.submitted_at_ms,
        .assigned_ms = document.assigned_at_ms,
        .started_ms = document.started_at_ms,
        .finished_ms = document.finished_at_ms,
        .restart_ms = document.restart_at_ms,
        .name = copy_text(hive_task_label(&document), text_bytes),
        .text = copy_text(document.text, text_bytes),
        .detail = copy_text(document.detail, text_bytes),
        .waiting_for = copy_text(document.waiting_for, text_bytes),
    };
    snprintf(task->phase, sizeof task->phase, "%s", document.phase);
    snprintf(task->id, sizeof task->id, "%s", document.id);
    snprintf(task->state_name, sizeof task->state_name, "%s",
             document.is_unreachable ? "unreachable" : document.state);
    snprintf(task->drone, sizeof task->drone, "%s", hive_drone_label(document.drone_name, document.drone));
    snprintf(task->kind, sizeof task->kind, "%s", *document.kind ? document.kind : "text");
    if (task->state == TASK_RUNNING && hive_task_keeps_failing(&document, task->started_ms)) {
        task->restarts = document.restarts;
        task->restarted_ms = task->started_ms;
    }
    parse_events(json, task);
    return 0;
}

int task_parse(const char *json, size_t bytes, size_t text_bytes, struct task *task, struct hive_error *error)
{
    cJSON *object = hive_json_parse_object(json, bytes, error);
    int result = object ? parse(object, text_bytes, task, error) : -EINVAL;
    cJSON_Delete(object);
    return result;
}

/* ---- the list ---- */

/* The index of the task with that number, or the place to insert it. */
static size_t place_of(const struct task_list *list, uint64_t number)
{
    size_t low = 0, high = list->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (list->items[middle]->number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct task *task_list_find(const struct task_list *list, uint64_t number)
{
    size_t at = place_of(list, number);
    return at < list->count && list->items[at]->number == number ? list->items[at] : NULL;
}

void task_list_begin(struct task_list *list, bool of_all, uint64_t *after)
{
    size_t at = 0;
    while (at < list->count && task_is_finished(list->items[at]->state))
        at++;
    /* If all are finished, only newer ones are listed. */
    uint64_t from = at < list->count ? list->items[at]->number
                    : list->count    ? list->items[list->count - 1]->number + 1
                                     : 0;
    list->pass++;
    if (of_all && list->count < TASK_LIST_MOST * 3 / 4) /* there is room again for those that were dropped */
        list->is_cut = false;
    list->from = !of_all ? from : list->is_cut && list->count ? list->items[0]->number : 0;
    *after = list->from > 0 ? list->from - 1 : 0;
}

void task_list_trim(struct task_list *list, size_t most)
{
    size_t count = list->count > most ? list->count - most : 0;
    for (size_t i = 0; i < count; i++)
        release(list->items[i]);
    if (count == 0)
        return;
    list->count -= count;
    memmove(list->items, list->items + count, list->count * sizeof *list->items);
    list->is_cut = true;
}

static void put(struct task_list *list, struct task *task)
{
    size_t at = place_of(list, task->number);
    task->pass = list->pass;
    if (at < list->count && list->items[at]->number == task->number) {
        task->running = list->items[at]->running; /* until the last page is there */
        if (task->state == TASK_SERVICE) {
            task->renewed = list->items[at]->renewed;
            task->restarts = list->items[at]->restarts;
            task->restarted_ms = list->items[at]->restarted_ms;
        }
        task_finish(list->items[at]);
        *list->items[at] = *task;
        return;
    }
    if (list->count == TASK_LIST_MOST && at == 0) {
        task_finish(task); /* too old to be kept */
        list->is_cut = true;
        return;
    }
    if (list->count == TASK_LIST_MOST) {
        task_list_trim(list, TASK_LIST_MOST / 4 * 3);
        at = place_of(list, task->number);
    }
    ARRAY_RESERVE(list->items, list->count, list->capacity);
    memmove(list->items + at + 1, list->items + at, (list->count - at) * sizeof *list->items);
    list->items[at] = hive_malloc(sizeof *task);
    *list->items[at] = *task;
    list->count++;
}

/* Drops tasks that the listing should have included: the queens have deleted them. */
static void drop_unlisted(struct task_list *list)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->count; i++) {
        struct task *task = list->items[i];
        if (task->number >= list->from && task->pass != list->pass)
            release(task);
        else
            list->items[kept++] = task;
    }
    list->count = kept;
}

static void count_instances(struct task_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        struct task *task = list->items[i];
        task->running = task->pass == list->pass ? 0 : -1; /* those that were only kept have ended */
        if (task->state == TASK_SERVICE)
            task->restarts = task->restarted_ms = task->renewed = task->unreachable = 0;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct task *task = list->items[i];
        size_t at = task->service && task->pass == list->pass ? place_of(list, task->service) : list->count;
        if (at == list->count || list->items[at]->number != task->service)
            continue;
        struct task *service = list->items[at];
        service->unreachable += task->is_unreachable;
        if (task->state != TASK_RUNNING || task->is_stopping || task->is_unhealthy || task->is_unreachable)
            continue;
        service->running++;
        service->renewed += !task->is_superseded;
        if (task->restarted_ms > service->restarted_ms) {
            service->restarts = task->restarts;
            service->restarted_ms = task->restarted_ms;
        }
    }
}

int task_list_take(struct task_list *list, const char *json, size_t bytes, uint64_t *next,
                   struct hive_error *error)
{
    const cJSON *tasks, *item;
    const char *next_id = "";
    cJSON *page = hive_json_parse_object(json, bytes, error);
    int result = page ? hive_json_array(page, "tasks", &tasks, error) : -EINVAL;
    if (!result && hive_json_string(page, "next", &next_id, error) == -EINVAL)
        result = -EINVAL;
    uint64_t last = 0;
    if (!result) {
        cJSON_ArrayForEach(item, tasks) {
            struct task task;
            if (!cJSON_IsObject(item) || parse(item, TASK_TEXT_BYTES, &task, NULL))
                continue;
            last = task.number > last ? task.number : last;
            put(list, &task);
        }
        *next = task_number(next_id);
        if (*next && *next < last)
            *next = last; /* never goes back, whatever the queen answers */
        if (!*next) {
            drop_unlisted(list);
            count_instances(list);
        }
    }
    cJSON_Delete(page);
    return result ? -EINVAL : 0;
}

void task_list_merge(struct task_list *list, const struct task_list *newer, bool adds_finished,
                     bool has_all_instances)
{
    for (size_t i = 0; i < newer->count; i++) {
        const struct task *from = newer->items[i], *old = task_list_find(list, from->number);
        /* A list of unfinished tasks keeps those that have ended, in their last unfinished state. */
        bool is_gone = !task_is_finished(from->state) && from->running < 0 && from->pass != newer->pass;
        if (old ? task_is_finished(old->state) : is_gone || (!adds_finished && task_is_finished(from->state)))
            continue;
        struct task task = *from;
        task.name = hive_strdup(from->name);
        task.text = hive_strdup(from->text);
        task.detail = hive_strdup(is_gone ? "result not fetched, hivetop needs a leader" : from->detail);
        task.waiting_for = hive_strdup(is_gone ? "" : from->waiting_for);
        task.progress = hive_strdup(from->progress);
        task.published = hive_strdup(from->published);
        task.ports = hive_strdup(is_gone ? "" : from->ports);
        task.events = NULL;
        task.event_count = 0;
        if (is_gone) {
            task.state = TASK_OTHER;
            snprintf(task.state_name, sizeof task.state_name, "ended");
            task.exit_code = -1;
            task.signal = 0;
            task.assigned_ms = task.restarted_ms = 0;
            task.is_stopping = false;
        }
        if (old && old->state == TASK_SERVICE && has_all_instances) {
            struct task *service = list->items[place_of(list, old->number)]; /* `put` keeps these */
            service->running = from->running;
            service->renewed = from->renewed;
            service->restarts = from->restarts;
            service->restarted_ms = from->restarted_ms;
        }
        put(list, &task);
    }
}

/* ---- words ---- */

void task_result(const struct task *task, char text[TASK_RESULT_BYTES])
{
    const char *name = task->signal > 0 && task->signal < NSIG ? sigabbrev_np(task->signal) : NULL;
    text[0] = '\0';
    if (name)
        snprintf(text, TASK_RESULT_BYTES, "SIG%s", name);
    else if (task->signal)
        snprintf(text, TASK_RESULT_BYTES, "signal %d", task->signal);
    else if (task->exit_code >= 0)
        snprintf(text, TASK_RESULT_BYTES, "%d", task->exit_code);
}

/* The detail only repeats the exit code or signal. */
static bool is_plain(const struct task *task)
{
    char result[TASK_RESULT_BYTES], plain[TASK_RESULT_BYTES + 16];
    task_result(task, result);
    snprintf(plain, sizeof plain, "%s %s", task->signal ? "ended by" : "exit code", result);
    return strcmp(task->detail, plain) == 0;
}

bool task_is_overdue(const struct task *task, int64_t now_ms)
{
    return task->state == TASK_PENDING &&
           (task->restart_ms || now_ms - task->submitted_ms > HIVE_TASK_LONG_WAITING_MS);
}

bool task_is_unstable(const struct task *task, int64_t now_ms)
{
    struct hive_task program = {
        .state = "running", .restarts = (int)task->restarts, .started_at_ms = task->restarted_ms};
    return task->restarted_ms && hive_task_keeps_failing(&program, now_ms);
}

bool task_is_changing(const struct task *task)
{
    return task->state == TASK_SERVICE && (task->outdated || strcmp(task->phase, "updating") == 0 ||
                                           strcmp(task->phase, "rolling-back") == 0);
}

static void describe_schedule(const struct task *task, int64_t now_ms, char *text, size_t bytes)
{
    char left[HIVE_AGE_BYTES] = "";
    if (task->next_run_ms > now_ms)
        hive_format_age(task->next_run_ms - now_ms, left);
    snprintf(text, bytes, "%s%s%s%s", *left ? "next in " : "due", left, task->last_run ? ", last run: " : "",
             task->last_run ? task_state_names[task->last_run_state] : "");
}

void task_reason(const struct task *task, int64_t now_ms, char *text, size_t bytes)
{
    const char *detail = task->state == TASK_SUCCEEDED || is_plain(task) ? "" : task->detail;
    int64_t left_ms = task->restart_ms - now_ms;
    if (task->state == TASK_SERVICE && task->running < 0)
        snprintf(text, bytes, "%d instance%s", task->replicas, task->replicas == 1 ? "" : "s");
    else if (task_is_changing(task) && task->phase[0])
        snprintf(text, bytes, "%s, %s",
                 task->rolled_back_from ? "rolling back"
                 : task->is_restarted   ? "restarting"
                                        : "updating",
                 task->progress);
    else if (task->state == TASK_SERVICE && task->unreachable && task->running < task->replicas)
        snprintf(text, bytes, "%d of %d unreachable", task->unreachable,
                 MAX(task->replicas, task->unreachable));
    else if (task->state == TASK_SERVICE && task->outdated)
        snprintf(text, bytes, "%d outdated, %d of %d running", task->outdated, task->running, task->replicas);
    else if (task->state == TASK_SERVICE && task_is_unstable(task, now_ms))
        snprintf(text, bytes, "%lld restarts, %d of %d running", (long long)task->restarts, task->running,
                 task->replicas);
    else if (task->state == TASK_SERVICE)
        snprintf(text, bytes, "%d of %d running", task->running, task->replicas);
    else if (task->state == TASK_SCHEDULED && task->next_run_ms)
        describe_schedule(task, now_ms, text, bytes);
    else if (task->is_stopping && !task_is_finished(task->state))
        snprintf(text, bytes, "being stopped");
    else if (task->is_unhealthy && task->state == TASK_RUNNING)
        snprintf(text, bytes, "fails its health check");
    else if (task_is_unstable(task, now_ms))
        snprintf(text, bytes, "%lld restarts, the last one %llds ago", (long long)task->restarts,
                 (long long)(now_ms > task->restarted_ms ? now_ms - task->restarted_ms : 0) / 1000);
    else if (task->state == TASK_PENDING && task->restart_ms && left_ms > 0)
        snprintf(text, bytes, "%s%snext attempt in %llds", detail, *detail ? ", " : "",
                 (long long)(left_ms + 999) / 1000);
    else if (task->state == TASK_SUCCEEDED && strcmp(task->kind, "text") == 0)
        snprintf(text, bytes, "only logged, not run");
    else if (task->waiting_for[0])
        snprintf(text, bytes, "%s", task->waiting_for);
    else if (task->state == TASK_PENDING && !detail[0]) /* a long listing does not say more */
        snprintf(text, bytes, "waiting for a drone");
    else
        snprintf(text, bytes, "%s", detail);
}

void task_label(const struct task *task, char text[HIVE_NAME_BYTES])
{
    bool is_program = strcmp(task->kind, "text") != 0;
    size_t end = strcspn(task->text, " "), start = end;
    while (start > 0 && task->text[start - 1] != '/')
        start--;
    if (task->name[0] || !is_program || start == end)
        snprintf(text, HIVE_NAME_BYTES, "%s", task->name[0] ? task->name : task->id);
    else
        snprintf(text, HIVE_NAME_BYTES, "%.*s", (int)(end - start), task->text + start);
}

void task_describe(const struct task *task, int64_t unix_ms, char *text, size_t bytes)
{
    char reason[TASK_TEXT_BYTES + 64];
    task_reason(task, unix_ms, reason, sizeof reason);
    const char *mark = task->is_superseded ? "old, " : task->is_new ? "new, " : "";
    if (task->is_nested && task->revision)
        snprintf(text, bytes, "%srevision %d%s%s", mark, task->revision, reason[0] ? ": " : "", reason);
    else
        snprintf(text, bytes, "%s%s%s%s%s%s%s%s", mark, task->name,
                 task->name[0] && task->published[0] ? " at " : "", task->published,
                 task->name[0] || task->published[0] ? ": " : "", reason, reason[0] ? " | " : "", task->text);
}

bool task_has(const struct task *task, int64_t unix_ms, const char *text)
{
    char description[3 * TASK_TEXT_BYTES], result[TASK_RESULT_BYTES];
    task_describe(task, unix_ms, description, sizeof description);
    task_result(task, result);
    return strcasestr(task->id, text) || strcasestr(task->state_name, text) || strcasestr(result, text) ||
           strcasestr(task->drone, text) || strcasestr(description, text) || strcasestr(task->text, text) ||
           strcasestr(task->detail, text) || strcasestr(task->name, text) || strcasestr(task->phase, text);
}
