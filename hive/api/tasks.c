/* Changes of tasks on a queen: submits, updates, scales, restarts, stops and releases them. */
#include "api/tasks.h"

#include <errno.h>
#include <inttypes.h>

#include "api/answer.h"
#include "api/drone_tasks.h"
#include "api/node.h"
#include "api/projects.h"
#include "api/routes.h"
#include "api/task_fields.h"
#include "base/cron.h"
#include "base/json.h"
#include "drone/drone.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "reports/task.h"
#include "scheduler/controller.h"
#include "scheduler/policy.h"
#include "state/bytes.h"

static void answer_tasks_full(struct hive_request *request, const struct fsm_result *result)
{
    const struct node *node = hive_request_context(request);
    if (result->type != FSM_TASK_CHANGE && fsm_task_room(queen_state(node->queen), 0) == FSM_TASKS_TOO_MANY)
        answer_full(request, HIVE_TASKS_UNFINISHED,
                    "tasks are unfinished, which is the limit: wait for some, or start more drones");
    else
        answer_full(request, HIVE_TASKS_UNFINISHED_BYTES >> 20,
                    "MiB is the limit for the texts and programs of all unfinished tasks: wait for some, or "
                    "stop them");
}

static void on_submitted(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_CONFLICT) {
        hive_request_reply_problem(request, 409, "name-taken",
                                   "there is a service of this name, or a schedule: 'hive update' changes "
                                   "what it runs, and 'hive stop' ends it");
        return;
    }
    if (answer->result->status != FSM_OK) {
        answer_tasks_full(request, answer->result);
        return;
    }
    char id[HIVE_ID_BYTES];
    fsm_task_id(answer->result->task, id);
    answer_json(request, 200, "{\"result\":\"OK\",\"id\":\"%s\",\"state\":\"pending\"}", id);
}

static int parse_restart(const cJSON *json, enum fsm_restart *restart, struct hive_error *error)
{
    const char *name = hive_task_restart_names[FSM_RESTART_NEVER];
    if (hive_json_string(json, "restart", &name, error) == -EINVAL)
        return -EINVAL;
    for (*restart = FSM_RESTART_NEVER; *restart <= FSM_RESTART_ALWAYS; ++*restart)
        if (strcmp(name, hive_task_restart_names[*restart]) == 0)
            return 0;
    return hive_error_set(error, -EINVAL, "\"restart\" must be \"never\", \"on-failure\" or \"always\"");
}

_Static_assert(HIVE_CRON_BYTES <= FSM_CRON_BYTES, "every valid schedule fits into a command");

/* Turns the command for a program into one for a schedule, if the task has that. */
static int parse_schedule(const cJSON *json, struct fsm_command *command, struct hive_error *error)
{
    const char *cron, *zone = "UTC";
    if (!hive_json_has(json, "schedule") && !hive_json_has(json, "timezone"))
        return 0;
    if (hive_json_string(json, "schedule", &cron, error) ||
        hive_json_string(json, "timezone", &zone, error) == -EINVAL || hive_cron_check(cron, zone, error))
        return -EINVAL;
    if (!*zone)
        return hive_error_set(error, -EINVAL, "\"timezone\" is empty");
    if (command->restart == FSM_RESTART_ALWAYS)
        return hive_error_set(error, -EINVAL,
                              "the runs of a \"schedule\" must end: it can have neither \"replicas\" nor the "
                              "\"restart\" \"always\"");
    command->type = FSM_SCHEDULE_CREATE;
    command->cron = fsm_bytes_of(cron);
    command->zone = fsm_bytes_of(zone);
    return 0;
}

/* Reads the text of a task, or the specification for its driver, which the caller frees. */
static int parse_work(cJSON *json, struct fsm_command *command, char **spec, struct hive_error *error)
{
    static const char *const of_some_kinds[] = {"text",     "exec",     "container", "restart",
                                                "replicas", "schedule", "timezone"};
    for (size_t i = 0; i < sizeof of_some_kinds / sizeof *of_some_kinds; i++)
        if (!hive_json_has(json, of_some_kinds[i])) /* if null, it must not count as unknown below */
            cJSON_DeleteItemFromObjectCaseSensitive(json, of_some_kinds[i]);
    const struct driver *program = driver_find_program(json);
    const char *const known[] = {program ? program->name : "text",
                                 "name",
                                 "$schema",
                                 program ? "restart" : NULL,
                                 "replicas",
                                 "schedule",
                                 "timezone",
                                 NULL};
    const char *text;
    if (!program && !hive_json_has(json, "text"))
        return hive_error_set(error, -EINVAL, "the task must have \"text\", \"exec\" or \"container\"");
    if (hive_json_check_names(json, "the task", known, error))
        return -EINVAL;
    if (program) {
        const cJSON *work = cJSON_GetObjectItemCaseSensitive(json, program->name);
        int64_t replicas = 0;
        if (program->check(work, error) || parse_restart(json, &command->restart, error) ||
            hive_json_int(json, "replicas", 1, HIVE_REPLICAS, &replicas, error) == -EINVAL)
            return -EINVAL;
        command->replicas = (uint32_t)replicas;
        if (replicas)
            command->restart = FSM_RESTART_ALWAYS; /* the number of instances is to be kept */
        *spec = projects_print_spec(work);         /* a repetition may have its fields in another order */
        command->type = FSM_TASK_CREATE;
        command->kind = fsm_bytes_of(program->name);
        command->spec = fsm_bytes_of(*spec);
        return command->spec.size <= HIVE_TASK_TEXT_BYTES
                   ? parse_schedule(json, command, error)
                   : hive_error_set(error, -EINVAL, "\"%s\" must have at most %d bytes; it has %zu",
                                    program->name, HIVE_TASK_TEXT_BYTES, command->spec.size);
    }
    if (hive_json_string(json, "text", &text, error))
        return -EINVAL;
    size_t bytes = strlen(text);
    if (bytes == 0 || bytes > HIVE_TASK_TEXT_BYTES)
        return hive_error_set(error, -EINVAL, "\"text\" must have 1 to %d bytes; it has %zu",
                              HIVE_TASK_TEXT_BYTES, bytes);
    command->text = (struct fsm_bytes){.data = text, .size = bytes};
    return 0;
}

/* Returns 0, or -EINVAL and a message. Strings belong to the document, except for
 * `*spec`, which the caller owns. */
static int parse_task(cJSON *json, struct fsm_command *command, char **spec, struct hive_error *error)
{
    const char *name = "";
    if (parse_work(json, command, spec, error))
        return -EINVAL;
    if (hive_json_string(json, "name", &name, error) == -EINVAL)
        return -EINVAL;
    if (*name && !hive_is_name(name))
        return hive_error_set(
            error, -EINVAL,
            "\"name\" must have up to %d letters, digits, '.', '_' and '-', and not begin with '.' or '-'",
            HIVE_NAME_BYTES - 1);
    if (!*name && command->cron.size)
        return hive_error_set(error, -EINVAL, "a task with a \"schedule\" needs a \"name\"");
    if (fsm_task_number(name))
        return hive_error_set(error, -EINVAL, "\"name\" must not look like the id of a task: %s", name);
    command->name = fsm_bytes_of(name);
    return 0;
}

/* A repeated request gets its first answer. */
static bool answer_if_port_taken(struct hive_request *request, const struct node *node,
                                 const struct fsm_command *command)
{
    struct hive_error error;
    struct fsm_bytes key = {0};
    if (!controller_check_publish(node->controller, command, &error))
        return false;
    if (!answer_idempotency_key(request, &key))
        return true;
    if (fsm_has_session(queen_state(node->queen), key))
        return false;
    hive_request_reply_problem(request, 409, "conflict", "%s", error.message);
    return true;
}

/* Checks the description of a program against its task and its cluster. */
static bool answer_if_unfit(struct hive_request *request, const struct node *node,
                            const struct fsm_command *command)
{
    const struct fsm *fsm = queen_state(node->queen);
    struct fsm_task service;
    struct policy policy;
    raft_term term;
    if (!command->spec.size)
        return false;
    policy_read(&(struct fsm_task){.kind = command->kind.data, .spec = command->spec}, &policy);
    if (!fsm_task_get(fsm, command->task, &service))
        service =
            (struct fsm_task){.name = command->name.data, .is_service = command->replicas || command->task};
    if (policy.needs.data && !service.is_service && policy.format < 5)
        policy.format = 5;
    if (policy.needs.data && service.name && !*service.name) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "only a task with a name can have data: it needs \"name\"");
        return true;
    }
    if (answer_if_port_taken(request, node, command))
        return true;
    bool is_known = fsm_format(fsm) >= policy.format && (!command->cron.size || fsm_format(fsm) >= 4);
    if (is_known || !queen_is_leader(node->queen, &term))
        return false;
    /* A new cluster has format 0 until its queens have reported theirs. */
    bool is_settled = fsm_format(fsm) && !queen_is_behind(node->queen);
    return answer_unless_done(
        request, &(struct queen_answer){.outcome = is_settled ? QUEEN_TOO_OLD : QUEEN_NOT_READY});
}

/* Programs wait for their turn behind these texts. */
static bool answer_if_too_many_texts(struct hive_request *request, const struct node *node)
{
    if (hive_request_has_token(request) ||
        fsm_task_counts(queen_state(node->queen)).pending < HIVE_TEXTS_PENDING)
        return false;
    hive_request_set_header(request, "Retry-After", "1");
    hive_request_reply_problem(request, 429, "full",
                               "%d tasks are waiting, which is the limit for clients without the cluster's "
                               "token: try again later",
                               HIVE_TEXTS_PENDING);
    return true;
}

void handle_submit_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_error error;
    if (answer_if_drone(request, node))
        return;
    cJSON *json = answer_parse_public_body(request, &error);
    struct fsm_command command = {.type = FSM_TASK_SUBMIT};
    char *spec = NULL;
    /* This comes first, because it takes long to check a large program. */
    if (json && !hive_request_has_token(request) &&
        (driver_find_program(json) || hive_json_has(json, "sealed"))) {
        answer_needs_token(request, "run programs");
    } else if (!json || task_fields_unseal(request, json, &error) ||
               parse_task(json, &command, &spec, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (spec && !hive_request_has_token(request)) { /* whatever the check above has missed */
        answer_needs_token(request, "run programs");
    } else if (!answer_if_too_many_texts(request, node) && !answer_if_unfit(request, node, &command) &&
               answer_idempotency_key(request, &command.idempotency_key)) {
        queen_propose(node->queen, &command, on_submitted, request);
    }
    cJSON_free(spec);
    cJSON_Delete(json);
}

void tasks_answer_unknown(struct hive_request *request)
{
    hive_request_reply_problem(request, 404, "not-found",
                               "no task has this id (only the last %d finished ones are kept)",
                               HIVE_TASKS_FINISHED);
}

static void answer_update_failing(struct hive_request *request, uint64_t instance)
{
    char id[HIVE_ID_BYTES];
    fsm_task_id(instance, id);
    hive_request_reply_problem(
        request, 409, "update-failing",
        "cannot scale down while the new instance %s does not stay up or pass its check, as a healthy one "
        "would be replaced next: wait for it, or first use 'hive update' with a program that works",
        id);
}

static const char *explain_conflict(struct hive_request *request, const char *id,
                                    const struct fsm_result *result)
{
    const struct node *node = hive_request_context(request);
    struct fsm_task task;
    if (result->type == FSM_TASK_STOP)
        return "has already ended";
    if (result->replayed || !fsm_task_get(queen_state(node->queen), fsm_task_number(id), &task))
        return "was in a state that did not allow this";
    if (task.state == FSM_TASK_HELD)
        return "is held: 'hive tasks release' begins it";
    bool is_restart = result->type == FSM_TASK_RESTART;
    if (task.state == FSM_TASK_SCHEDULED && is_restart)
        return "has a run that has not ended, and runs do not overlap";
    if (task.state == FSM_TASK_SCHEDULED)
        return result->type == FSM_TASK_CHANGE ? "is a schedule, so its update needs a \"schedule\""
                                               : "is a schedule, not a service";
    if (result->type == FSM_SCHEDULE_CHANGE && !task.schedule)
        return "is no schedule: 'hive run --schedule' starts one";
    if (is_restart && task.scheduled_by)
        return "was a run of a schedule: 'hive restart NAME' starts another one";
    if (!is_restart && !task.is_service && !task.schedule)
        return "is no service: 'hive run --replicas' starts one";
    if (task.state == FSM_TASK_SERVICE)
        return "has no such revision to return to: 'hive tasks ID' lists those that it has";
    if (!fsm_task_is_finished(task.state))
        return "is being stopped: 'hive tasks --wait' waits for its end";
    if (!is_restart)
        return "has ended: 'hive restart' begins it again";
    return task.service ? "was a part of a service, and has ended"
                        : "has ended, and another service has its name now";
}

/* A command for a task that exists was applied. Its answer names the task that a restart has begun. */
static void on_changed(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_NOT_FOUND) {
        tasks_answer_unknown(request);
    } else if (answer->result->status == FSM_FULL) {
        answer_tasks_full(request, answer->result);
    } else if (answer->result->status == FSM_CONFLICT && answer->result->type == FSM_TASK_SCALE &&
               answer->result->task) {
        answer_update_failing(request, answer->result->task);
    } else if (answer->result->status != FSM_OK) {
        const char *id = hive_request_segment(request, 0, NULL);
        hive_request_reply_problem(request, 409,
                                   answer->result->type == FSM_SERVICE_ROLLBACK ? "conflict" : "finished",
                                   "%s %s", id, explain_conflict(request, id, answer->result));
    } else {
        struct hive_buffer json = {0};
        char id[HIVE_ID_BYTES];
        fsm_task_id(answer->result->task, id);
        hive_buffer_append_text(&json, "{\"result\":\"OK\"");
        if (answer->result->task)
            hive_buffer_format(&json, ",\"id\":\"%s\"", id);
        if (answer->result->revision)
            hive_buffer_format(&json, ",\"revision\":%" PRIu32, answer->result->revision);
        hive_buffer_append_text(&json, "}");
        hive_request_reply_json(request, 200, &json);
    }
}

/* Proposes a command for the task in the path. */
static void propose(struct hive_request *request, const struct node *node, struct fsm_command command)
{
    const char *id = hive_request_segment(request, 0, NULL);
    command.task = fsm_task_number(id);
    if (command.task == 0)
        hive_request_reply_problem(request, 404, "not-found", "\"%.40s\" is not the id of a task", id);
    else if (answer_idempotency_key(request, &command.idempotency_key))
        queen_propose(node->queen, &command, on_changed, request);
}

void handle_stop_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (node->drone)
        drone_tasks_stop(request, node);
    else
        propose(request, node, (struct fsm_command){.type = FSM_TASK_STOP});
}

void handle_restart_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (!answer_if_drone(request, node))
        propose(request, node, (struct fsm_command){.type = FSM_TASK_RESTART});
}

void handle_update_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    const char *id = hive_request_segment(request, 0, NULL);
    struct fsm_command command = {.type = FSM_TASK_SUBMIT};
    struct hive_error error;
    char *spec = NULL;
    if (answer_if_drone(request, node))
        return;
    cJSON *json = answer_parse_body(request, &error);
    cJSON_DeleteItemFromObjectCaseSensitive(json, "replicas"); /* ignored, so 0 is valid, too */
    if (!json || task_fields_unseal(request, json, &error) || parse_work(json, &command, &spec, &error)) {
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    } else if (!spec || fsm_task_number(id) == 0) {
        hive_request_reply_problem(request, 400, "bad-request",
                                   "give the id of a service, and \"exec\" or \"container\"");
    } else if (answer_idempotency_key(request, &command.idempotency_key)) {
        command.type = command.cron.size ? FSM_SCHEDULE_CHANGE : FSM_TASK_CHANGE;
        command.task = fsm_task_number(id);
        if (!answer_if_unfit(request, node, &command))
            queen_propose(node->queen, &command, on_changed, request);
    }
    cJSON_free(spec);
    cJSON_Delete(json);
}

void handle_rollback_task(struct hive_request *request, void *context)
{
    static const char *const known[] = {"revision", NULL};
    struct node *node = context;
    size_t bytes;
    const char *body = hive_request_body(request, &bytes);
    struct hive_error error;
    int64_t revision = 0;
    if (answer_if_drone(request, node))
        return;
    cJSON *json = bytes ? hive_json_parse_body(body, bytes, &error) : cJSON_CreateObject();
    if (!json || hive_json_check_names(json, "the request", known, &error) ||
        hive_json_int(json, "revision", 1, INT32_MAX, &revision, &error) == -EINVAL)
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        propose(request, node,
                (struct fsm_command){.type = FSM_SERVICE_ROLLBACK, .revision = (uint32_t)revision});
    cJSON_Delete(json);
}

void handle_scale_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    struct hive_error error;
    int64_t replicas = 0;
    if (answer_if_drone(request, node))
        return;
    cJSON *json = answer_parse_body(request, &error);
    if (!json || hive_json_int(json, "replicas", 0, HIVE_REPLICAS, &replicas, &error))
        hive_request_reply_problem(request, 400, "bad-request", "%s", error.message);
    else
        propose(request, node, (struct fsm_command){.type = FSM_TASK_SCALE, .replicas = (uint32_t)replicas});
    cJSON_Delete(json);
}

/* ---- held tasks of a restored backup ---- */

#define ALL "all" /* instead of an id */

static void on_released(const struct queen_answer *answer, void *context)
{
    struct hive_request *request = context;
    if (answer_unless_applied(request, answer))
        return;
    if (answer->result->status == FSM_NOT_FOUND) {
        tasks_answer_unknown(request);
        return;
    }
    if (answer->result->status != FSM_OK) {
        hive_request_reply_problem(request, 409, "not-held",
                                   "this task is not held: 'hive tasks ID' (GET /tasks/ID) shows its state");
        return;
    }
    struct hive_buffer json = {0};
    hive_buffer_format(&json, "{\"result\":\"OK\",\"released\":%" PRIu32, answer->result->released);
    const struct node *node = hive_request_context(request);
    const char *address, *drone = fsm_data_awaited_drone(queen_state(node->queen), &address);
    if (drone) {
        drone = hive_drone_label(drone, address);
        json_append_text(&json, "awaited_drone", drone);
    }
    hive_buffer_append_text(&json, "}");
    hive_request_reply_json(request, 200, &json);
}

void handle_release_task(struct hive_request *request, void *context)
{
    struct node *node = context;
    if (answer_if_drone(request, node))
        return;
    const char *id = hive_request_segment(request, 0, NULL);
    struct fsm_command command = {.type = FSM_TASK_RELEASE, .task = fsm_task_number(id)};
    if (command.task == 0 && strcmp(id, ALL) != 0)
        hive_request_reply_problem(request, 404, "not-found",
                                   "\"%.40s\" is neither the id of a task nor \"" ALL "\"", id);
    else if (answer_idempotency_key(request, &command.idempotency_key))
        queen_propose(node->queen, &command, on_released, request);
}
