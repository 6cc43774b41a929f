/* Tasks on a queen: GET /tasks and GET /tasks/ID. */
#include <inttypes.h>

#include "api/answer.h"
#include "api/drone_tasks.h"
#include "api/node.h"
#include "api/projects.h"
#include "api/routes.h"
#include "api/task_fields.h"
#include "api/tasks.h"
#include "base/json.h"
#include "base/released_texts.h"
#include "base/usage.h"
#include "description/exec_spec.h"
#include "drone/container.h"
#include "drone/drivers.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "reports/task.h"
#include "scheduler/controller.h"
#include "scheduler/policy.h"
#include "scheduler/publisher.h"
#include "scheduler/schedules.h"

/* Returns the text of a text task, or the command line of a program. The caller frees the result. */
static char *describe_work(const struct fsm_task *task)
{
    struct hive_buffer line = {0};
    if (strcmp(task->kind, driver_container.name) == 0)
        container_command_line(task->spec.data, task->spec.size, &line);
    else if (task->spec.size)
        exec_spec_command_line(task->spec.data, task->spec.size, &line);
    else
        hive_buffer_append(&line, task->text.data, task->text.size);
    return hive_buffer_take(&line);
}

/* Returns the time on the wall clock at which a task that waits for its restart runs again, or 0 if it does
 * not wait. This is the only time of a task that lies in the future. */
static int64_t restart_time(const struct fsm_task *task, const struct answer_clock *clock)
{
    int64_t time_ms = task->not_before_ms + clock->ahead_ms;
    return task->state == FSM_TASK_PENDING && task->not_before_ms && time_ms > clock->now_ms ? time_ms : 0;
}

/* Returns true if the task is being stopped, either for good or to begin again, perhaps on another drone. */
static bool is_being_stopped(const struct fsm_task *task)
{
    return (task->is_stopping || task->is_moving) && !fsm_task_is_finished(task->state);
}

static int exit_code_of(uint32_t exit_code)
{
    return exit_code == FSM_NO_EXIT_CODE ? -1 : (int)exit_code;
}

static void take_outcome(const struct fsm_task_event *event, void *context)
{
    struct hive_task *document = context;
    if (fsm_task_is_finished(event->state) && (int)event->attempt == document->attempt)
        document->last_outcome = fsm_task_state_name(event->state);
}

/* Fills in the fields of a task's document that only programs have, and tasks of the kind "text" do not. */
static void fill_program(struct hive_task *document, const struct fsm_task *task,
                         const struct answer_clock *clock)
{
    /* A program that ends at once may never have been reported as running. */
    bool has_ended = task->finished_at_ms && (task->exit_code != FSM_NO_EXIT_CODE || task->signal);
    int64_t started_at_ms = task->started_at_ms || !has_ended ? task->started_at_ms : task->assigned_at_ms;
    document->is_program = true;
    document->exit_code = exit_code_of(task->exit_code);
    document->signal = (int)task->signal;
    document->restart = hive_task_restart_names[task->restart];
    document->is_stopping = is_being_stopped(task);
    document->started_at_ms = answer_time(clock, started_at_ms);
    document->restart_at_ms = restart_time(task, clock);
    document->restarts = (int)task->restarts;
    document->has_started = task->state == FSM_TASK_RUNNING || task->is_unready;
    document->is_unreachable = task->is_unreachable;
    document->has_revision = task->is_service || task->service;
    document->revision = (int)task->revision;
    document->has_lost_output = hive_released_detail_has_lost_output(task->detail);
    if (!fsm_task_is_on_drone(task)) /* else its drone may have restarted this attempt */
        fsm_task_each_event(task, take_outcome, document);
}

static void fill_service(struct hive_task *document, const struct fsm *fsm, const struct fsm_task *task)
{
    struct policy policy;
    policy_read(task, &policy);
    document->is_service = true;
    document->replicas = (int)task->replicas;
    document->instances = (int)task->instances;
    document->outdated = (int)task->outdated;
    document->running = (int)fsm_ready_instances(fsm, task->number);
    document->order = policy.is_start_first && fsm_format(fsm) >= 4 ? "start-first" : "stop-first";
    document->has_stopped_first = task->has_made_room;
    document->is_restarted = fsm_service_is_restarted(task);
    document->rolled_back_from = (int)task->rolled_back_from;
}

/* Fills in the fields of an instance's document. The document points into `service_id` afterwards. */
static void fill_instance(struct hive_task *document, const struct fsm *fsm, const struct fsm_task *task,
                          char service_id[HIVE_ID_BYTES])
{
    struct fsm_task service;
    fsm_task_id(task->service, service_id);
    document->is_instance = true;
    document->service = service_id;
    document->is_superseded =
        fsm_task_get(fsm, task->service, &service) && task->changed_index != service.changed_index;
}

/* Fills in the fields of a schedule's document. The document points into `run_id` and `problem`
 * afterwards. */
static void fill_schedule(struct hive_task *document, const struct fsm *fsm, const struct fsm_task *task,
                          const struct answer_clock *clock, char run_id[HIVE_ID_BYTES],
                          struct hive_error *problem)
{
    struct fsm_task run;
    document->is_schedule = true;
    document->schedule = task->schedule->cron;
    document->timezone = task->schedule->zone;
    if (fsm_task_get(fsm, task->schedule->last_run, &run)) {
        fsm_task_id(run.number, run_id);
        document->last_run = run_id;
        document->last_run_state = fsm_task_state_name(run.state);
    }
    if (task->state != FSM_TASK_SCHEDULED)
        return;
    document->next_run_at_ms =
        schedules_due_ms(task, (struct schedules_clock){clock->now_ms, clock->ahead_ms}, problem);
    if (!document->next_run_at_ms)
        document->detail = problem->message;
}

struct usage_sum {
    struct controller *controller;
    struct hive_usage usage;
};

static bool add_usage(const struct fsm_task *task, void *context)
{
    struct usage_sum *sum = context;
    controller_add_usage(sum->controller, task, &sum->usage);
    return true;
}

/* Returns the resources that a task or a service's instances use, as a new JSON object, or NULL if
 * unknown. */
static cJSON *usage_of(const struct node *node, const struct fsm *fsm, const struct fsm_task *task)
{
    struct usage_sum sum = {.controller = node->controller};
    if (task->state == FSM_TASK_SERVICE)
        fsm_task_each_instance(fsm, task->number, add_usage, &sum);
    else
        add_usage(task, &sum);
    return sum.usage.has_cpu ? hive_usage_json(&sum.usage) : NULL;
}

/* Appends the JSON fields of a task, without braces. `document` must already have the fields that are not in
 * the replicated state; see observe. */
static void append_task(struct hive_buffer *json, const struct node *node, const struct fsm *fsm,
                        const struct fsm_task *task, const struct answer_clock *clock,
                        struct hive_task document)
{
    char id[HIVE_ID_BYTES], service_id[HIVE_ID_BYTES], *text = describe_work(task);
    cJSON *ports = *task->ports ? task_fields_ports(task->ports) : NULL;
    struct fsm_drone drone;
    fsm_task_id(task->number, id);
    document.id = id;
    document.name = task->name;
    char label[FSM_FULL_NAME_BYTES], data_label[FSM_FULL_NAME_BYTES];
    const struct fsm_data *data = fsm_data_of(fsm, task);
    fsm_task_label(fsm, task, label);
    if (data)
        fsm_data_label(fsm, &data->owner, data_label);
    document.has_application = *task->application;
    document.application = task->application;
    document.label = label;
    document.data = data ? data_label : NULL;
    document.kind = task->kind;
    document.text = text;
    document.state = fsm_task_state_name(task->state);
    document.drone = task->drone;
    document.drone_name = task->drone[0] && fsm_drone_get(fsm, task->drone, &drone) ? drone.name : NULL;
    document.drone_hostname = fsm_drone_hostname(fsm, task->drone);
    document.attempt = (int)task->attempt;
    document.detail = task->detail;
    document.submitted_at_ms = answer_time(clock, task->submitted_at_ms);
    document.assigned_at_ms = answer_time(clock, task->assigned_at_ms);
    document.finished_at_ms = answer_time(clock, task->finished_at_ms);
    document.ports = ports;
    if (task->spec.size)
        fill_program(&document, task, clock);
    if (task->is_service)
        fill_service(&document, fsm, task);
    if (task->service)
        fill_instance(&document, fsm, task, service_id);
    char run_id[HIVE_ID_BYTES], schedule_id[HIVE_ID_BYTES];
    struct hive_error problem;
    if (task->schedule)
        fill_schedule(&document, fsm, task, clock, run_id, &problem);
    if (task->scheduled_by) {
        fsm_task_id(task->scheduled_by, schedule_id);
        document.is_run = true;
        document.scheduled_by = schedule_id;
    }
    uint32_t unhealthy = controller_count_unhealthy(node->controller, task);
    document.is_unhealthy = unhealthy > 0;
    if (task->is_service)
        document.running -= (int)unhealthy;
    bool can_publish = !task->service && !fsm_task_is_finished(task->state);
    cJSON *usage = usage_of(node, fsm, task),
          *publish = can_publish ? publisher_read_ports(task->spec) : NULL;
    document.usage = usage;
    document.has_usage = usage != NULL;
    document.publish = publish;
    document.has_publish = publish != NULL;
    hive_task_append(json, &document);
    cJSON_Delete(usage);
    cJSON_Delete(publish);
    cJSON_Delete(ports);
    free(text);
}

struct events {
    struct hive_buffer *json;
    const struct fsm *fsm;
    const struct answer_clock *clock;
};

static void append_event(const struct fsm_task_event *event, void *context)
{
    const struct events *events = context;
    struct hive_buffer *json = events->json;
    char address[HIVE_ADDRESS_BYTES];
    struct fsm_drone drone;
    snprintf(address, sizeof address, "%.*s", (int)event->drone.size, event->drone.data);
    char *detail = hive_format("%.*s", (int)event->detail.size, event->detail.data);
    struct hive_task_event document = {
        .time_ms = answer_time(events->clock, event->time_ms),
        .state = fsm_task_state_name(event->state),
        .attempt = (int)event->attempt,
        .drone = address,
        .drone_name = fsm_drone_get(events->fsm, address, &drone) ? drone.name : NULL,
        .drone_hostname = fsm_drone_hostname(events->fsm, address),
        .exit_code = exit_code_of(event->exit_code),
        .signal = (int)event->signal,
        .detail = detail,
    };
    hive_buffer_append_text(json, json->data[json->size - 1] == '[' ? "{" : ",{");
    hive_task_event_append(json, &document);
    hive_buffer_append_text(json, "}");
    free(detail);
}

static bool lacks_instances(const struct fsm_task *task)
{
    return task->state == FSM_TASK_SERVICE && task->instances < task->replicas;
}

/* Returns a text that says why the task does not run yet, or NULL if no reason is known. */
static const char *explain_waiting(const struct node *node, const struct fsm_task *task,
                                   const struct answer_clock *clock)
{
    if (lacks_instances(task) &&
        fsm_task_room(queen_state(node->queen), task->spec.size) != FSM_TASKS_HAVE_ROOM)
        return "there is no room for its other instances: the unfinished tasks are too many or too large";
    if (task->state == FSM_TASK_PENDING && !restart_time(task, clock))
        return controller_explain_pending(node->controller, task);
    if (task->is_unreachable)
        return "its drone does not answer, but the program may still run";
    const char *preparation = projects_explain_wait(node->fetches, queen_state(node->queen), task);
    if (preparation)
        return preparation;
    if (task->state != FSM_TASK_ASSIGNED || !task->spec.size)
        return NULL;
    cJSON *spec = hive_json_parse_object(task->spec.data, task->spec.size, NULL);
    bool has_check =
        hive_json_has(spec, "check") || hive_json_has(spec, "check_http") || hive_json_has(spec, "check_tcp");
    cJSON_Delete(spec);
    if (has_check)
        return "its health check has not succeeded yet";
    bool is_container = strcmp(task->kind, driver_container.name) == 0;
    return is_container ? "its container has not started yet: perhaps the image is being pulled" : NULL;
}

/* Returns a document with the fields of a task that only the leader knows, such as its progress and
 * shortfall. `must_explain` adds why the task waits. The document points into `progress`. */
static struct hive_task observe(const struct node *node, const struct fsm_task *task,
                                const struct answer_clock *clock, bool must_explain,
                                struct service_progress *progress)
{
    bool has_progress =
        task->state == FSM_TASK_SERVICE && controller_service_progress(node->controller, task, progress);
    bool runs = task->state == FSM_TASK_RUNNING && task->spec.size > 0;
    return (struct hive_task){
        .has_progress = has_progress,
        .phase = has_progress ? progress->phase : NULL,
        .obstacle = has_progress ? progress->obstacle : NULL,
        .progress = progress->text,
        .has_shortfall = task->spec.size && !task->service,
        .shortfall = shortfall_terms[shortfall_worst(shortfall_of(node->controller, task))].name,
        .has_up = runs,
        .is_up = runs && controller_is_up(node->controller, task->number),
        .has_waiting_for = must_explain,
        .waiting_for = must_explain ? explain_waiting(node, task, clock) : NULL,
    };
}

/* The most waiting tasks on a page that get their reason, since finding one visits every drone. */
#define EXPLAINED_TASKS 50

struct page {
    struct hive_buffer json;
    const struct node *node;
    const struct fsm *fsm;
    struct answer_clock clock;
    int64_t left;
    int explained;
    /* The bytes of descriptions read so far. Reading takes time, even if the page shows little of them. */
    size_t read;
    const char *name;          /* the name of the tasks to list, or NULL for any */
    enum fsm_task_state state; /* the state of the tasks to list, or 0 for any */
    uint64_t after;
    uint64_t last; /* number of the last task on the page */
    bool has_more;
};

static bool add_task(const struct fsm_task *task, void *context)
{
    struct page *page = context;
    if (task->number <= page->after ||
        (page->name && !fsm_name_matches(page->name, task->application, task->name)) ||
        (page->state && task->state != page->state))
        return true;
    if (page->left == 0 || page->json.size + page->read > HIVE_BODY_BYTES) {
        page->has_more = true;
        return false;
    }
    page->left--;
    page->read += task->spec.size;
    page->last = task->number;
    if (page->json.data[page->json.size - 1] != '[')
        hive_buffer_append_text(&page->json, ",");
    hive_buffer_append_text(&page->json, "{");
    bool is_waiting =
        task->state == FSM_TASK_PENDING || task->state == FSM_TASK_ASSIGNED || lacks_instances(task);
    struct service_progress progress;
    bool must_explain = is_waiting && page->explained++ < EXPLAINED_TASKS;
    append_task(&page->json, page->node, page->fsm, task, &page->clock,
                observe(page->node, task, &page->clock, must_explain, &progress));
    hive_buffer_append_text(&page->json, "}");
    return true;
}

static void on_list(const struct queen_answer *answer, void *request)
{
    if (answer_unless_done(request, answer))
        return;
    const struct node *node = hive_request_context(request);
    struct page page = {.node = node,
                        .fsm = answer->fsm,
                        .clock = answer_clock(node),
                        .name = hive_request_query(request, "name")};
    bool is_unfinished = false;
    if (!answer_limit(request, &page.left) || !answer_flag(request, "unfinished", &is_unfinished))
        return;
    const char *after = hive_request_query(request, "after");
    page.after = after ? fsm_task_number(after) : 0;
    if (after && *after && page.after == 0) {
        hive_request_reply_problem(request, 400, "bad-request", "after must be a task's id, such as task-12");
        return;
    }
    const char *state = hive_request_query(request, "state");
    if (state && !(page.state = fsm_task_state_of(state))) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "state must be held, pending, assigned, running, succeeded, failed, "
                                   "stopped, lost, service or scheduled");
        return;
    }
    hive_buffer_format(&page.json, "{\"now_ms\":%" PRId64 ",\"tasks\":[", page.clock.now_ms);
    if (is_unfinished)
        fsm_task_each_unfinished(page.fsm, add_task, &page);
    else
        fsm_task_each(page.fsm, page.after, add_task, &page);
    char next[HIVE_ID_BYTES];
    fsm_task_id(page.last, next);
    hive_buffer_append_text(&page.json, "]");
    json_append_text_or_null(&page.json, "next", page.has_more ? next : NULL);
    hive_buffer_append_text(&page.json, "}");
    hive_request_reply_json(request, 200, &page.json);
}

static void append_revisions(struct hive_buffer *json, const struct fsm_task *service,
                             const struct answer_clock *clock)
{
    static const char *const states[] = {"new", "good", "failed", "undone"};
    struct fsm_revisions revisions;
    fsm_revisions_of(service, &revisions);
    hive_buffer_append_text(json, ",\"revisions\":[");
    for (size_t i = 0; i < revisions.count; i++) {
        const struct fsm_revision *revision = &revisions.items[i];
        char *kind = hive_memdup(revision->kind.data, revision->kind.size),
             *spec = hive_memdup(revision->spec.data, revision->spec.size);
        char *text = describe_work(&(struct fsm_task){.kind = kind, .spec = {spec, revision->spec.size}});
        hive_buffer_format(
            json, "%s{\"revision\":%" PRIu32 ",\"state\":\"%s\",\"created_at_ms\":%" PRId64 ",\"text\":",
            i ? "," : "", revision->number, states[revision->state],
            answer_time(clock, revision->created_at_ms));
        hive_json_append_string(json, text, strlen(text));
        hive_buffer_append_text(json, ",\"detail\":");
        hive_json_append_string(json, revision->detail.data, revision->detail.size);
        hive_buffer_append_text(json, "}");
        free(kind);
        free(spec);
        free(text);
    }
    hive_buffer_append_text(json, "]");
}

static void show_task(struct hive_request *request, const struct node *node, const struct fsm *fsm,
                      const struct answer_clock *clock)
{
    struct fsm_task task;
    uint64_t number = fsm_task_number(hive_request_segment(request, 0, NULL));
    if (number == 0) {
        hive_request_reply_problem(
            request, 404, "not-found",
            "this is not an id such as task-12; GET /tasks?name=NAME finds a task by its name");
        return;
    }
    if (!fsm_task_get(fsm, number, &task)) {
        tasks_answer_unknown(request);
        return;
    }
    struct hive_buffer json = {0};
    hive_buffer_format(&json, "{\"now_ms\":%" PRId64, clock->now_ms);
    struct service_progress progress;
    struct hive_task document = observe(node, &task, clock, true, &progress);
    append_task(&json, node, fsm, &task, clock, document);
    if (task.is_service)
        append_revisions(&json, &task, clock);
    /* Environment variables often contain secrets. */
    if (task.spec.size && hive_request_has_token(request))
        hive_buffer_format(&json, ",\"%s\":%.*s", task.kind, (int)task.spec.size, task.spec.data);
    hive_buffer_format(&json, ",\"cluster\":\"%016" PRIx64 "\"", fsm_log_hash(fsm).group);
    hive_buffer_append_text(&json, ",\"events\":[");
    fsm_task_each_event(&task, append_event, &(struct events){&json, fsm, clock});
    hive_buffer_append_text(&json, "]}");
    hive_request_reply_json(request, 200, &json);
}

static void on_get(const struct queen_answer *answer, void *request)
{
    const struct node *node = hive_request_context(request);
    struct answer_clock clock = answer_clock(node);
    if (!answer_unless_done(request, answer))
        show_task(request, node, answer->fsm, &clock);
}

void handle_list_tasks(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}

void handle_get_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (node->drone)
        drone_tasks_get(request, node);
    else
        answer_from_state(request, node, on_get);
}
