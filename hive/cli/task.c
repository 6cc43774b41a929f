/* Finds, requests and awaits one task. */
#include "cli/task.h"

#include <errno.h>

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "state/state_machine.h"

static const struct hive_json_field task_fields[] = {
    {"id", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, id), .is_required = true},
    {"name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, name)},
    {"text", HIVE_JSON_STRING, HIVE_JSON_AT(struct cli_task, text)},
    {"state", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, state), .is_required = true},
    {"drone", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, drone)},
    {"drone_name", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, drone_name)},
    {"attempt", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, attempt)},
    {"restarts", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, restarts)},
    {"service", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, service)},
    {"detail", HIVE_JSON_STRING, HIVE_JSON_AT(struct cli_task, detail)},
    {"kind", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, kind)},
    {"exit_code", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, exit_code)},
    {"signal", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, signal)},
    {"restart", HIVE_JSON_TEXT, HIVE_JSON_AT(struct cli_task, restart)},
    {"replicas", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, replicas)},
    {"outdated", HIVE_JSON_INT, HIVE_JSON_AT(struct cli_task, outdated)},
    {"waiting_for", HIVE_JSON_STRING, HIVE_JSON_AT(struct cli_task, waiting_for)},
    {"stopping", HIVE_JSON_FLAG, HIVE_JSON_AT(struct cli_task, is_stopping)},
    {"up", HIVE_JSON_FLAG, HIVE_JSON_AT(struct cli_task, is_up)},
    {"superseded", HIVE_JSON_FLAG, HIVE_JSON_AT(struct cli_task, is_superseded)},
    {"started_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct cli_task, started_at_ms)},
    {"restart_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct cli_task, restart_at_ms)},
    {"submitted_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct cli_task, submitted_at_ms)},
    {"assigned_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct cli_task, assigned_at_ms)},
    {"finished_at_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct cli_task, finished_at_ms)},
    {0},
};

int cli_task_read(const cJSON *json, struct cli_task *task, struct hive_error *error)
{
    *task = (struct cli_task){.exit_code = -1, .replicas = -1};
    return hive_json_read(json, task_fields, task, error);
}

void cli_task_finish(struct cli_task *task)
{
    free(task->text);
    free(task->detail);
    free(task->waiting_for);
}

bool cli_state_is_finished(const char *state)
{
    static const char *const unfinished[] = {"held", "pending", "assigned", "running", "service"};
    for (size_t i = 0; i < sizeof unfinished / sizeof *unfinished; i++)
        if (strcmp(state, unfinished[i]) == 0)
            return false;
    return true;
}

bool cli_task_is_finished(const struct cli_task *task)
{
    return cli_state_is_finished(task->state);
}

const char *cli_task_failure(const struct cli_task *task)
{
    return task->detail && *task->detail ? task->detail : "exit code 0";
}

bool cli_task_is_due_again(const struct cli_task *task)
{
    /* One that is stopped after a failed check can exit with 0, too. */
    const char *detail = task->detail ? task->detail : "";
    return task->restart_at_ms && task->exit_code == 0 && !*task->service &&
           (!*detail || strstr(detail, FSM_LEFT_BEHIND) == detail ||
            strstr(detail, FSM_OUTPUT_LOST) == detail);
}

enum hive_exit cli_task_get(const struct cli *cli, const char *id, struct cli_task *task, cJSON **json)
{
    enum hive_exit exit_status;
    struct hive_error error;
    char *path = cli_path("/tasks/", id, "");
    *task = (struct cli_task){0};
    *json = cli_get_json(cli, path, &exit_status);
    free(path);
    if (*json && cli_task_read(*json, task, &error))
        return cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message);
    return exit_status;
}

bool cli_task_explain(const struct cli_task *task, char explained[HIVE_ERROR_BYTES])
{
    const char *reason = task->restart_at_ms ? task->detail : task->waiting_for;
    if (!reason || !*reason)
        return false;
    if (strcmp(reason, explained) != 0)
        cli_fail(HIVE_EXIT_OK, "%s %s: %s", task->id,
                 task->restart_at_ms ? "has failed, and will be restarted" : "is waiting", reason);
    snprintf(explained, HIVE_ERROR_BYTES, "%s", reason);
    return true;
}

cJSON *cli_task_unfinished(const struct cli *cli, enum hive_exit *exit_status)
{
    char path[48];
    snprintf(path, sizeof path, "/tasks?unfinished=1&limit=%d", HIVE_LIST_ENTRIES);
    return cli_get_pages(cli, path, "tasks", exit_status);
}

int cli_task_running_instances(const cJSON *json, const char *service, bool must_be_up)
{
    int running = 0;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        const char *id = "", *state = "";
        bool is_stopping = false, is_up = false;
        hive_json_string(entry, "service", &id, NULL);
        hive_json_string(entry, "state", &state, NULL);
        hive_json_bool(entry, "stopping", &is_stopping, NULL);
        hive_json_bool(entry, "up", &is_up, NULL);
        running += strcmp(id, service) == 0 && strcmp(state, "running") == 0 && !is_stopping &&
                   (is_up || !must_be_up);
    }
    return running;
}

/* How well an entry of the list fits a name that several tasks have. Texts come last: users without the token
 * can submit them, and must not hide a program. A service and its instances share one name: it means the
 * service, unless a program is wanted. Then, a task that has not ended is preferred, and of these, a
 * service. */
static int rank_of(const cJSON *entry, bool is_program)
{
    const char *state = "", *kind = "";
    hive_json_string(entry, "state", &state, NULL);
    hive_json_string(entry, "kind", &kind, NULL);
    return 8 * (strcmp(kind, "text") != 0) + 4 * !hive_json_has(entry, is_program ? "replicas" : "service") +
           (cli_state_is_finished(state) ? 0 : 1 + hive_json_has(entry, "replicas"));
}

/* Each instance of a service has its own output: the user should know that there is more than this one. */
static void report_siblings(const cJSON *entries, const cJSON *chosen, const char *name)
{
    const cJSON *entry;
    const char *id = "", *service = "";
    int count = 0;
    hive_json_string(chosen, "id", &id, NULL);
    hive_json_string(chosen, "service", &service, NULL);
    cJSON_ArrayForEach(entry, entries) {
        const char *of = "", *state = "";
        hive_json_string(entry, "service", &of, NULL);
        hive_json_string(entry, "state", &state, NULL);
        count += *service && strcmp(of, service) == 0 && !cli_state_is_finished(state);
    }
    if (count > 1)
        cli_fail(HIVE_EXIT_OK, "this is the output of %s, one of %d instances: 'hive tasks %s' lists them",
                 id, count, name);
}

static enum hive_exit find_by_name(const struct cli *cli, const char *name, bool is_program,
                                   char id[HIVE_ID_BYTES])
{
    enum hive_exit exit_status;
    int best = 0;
    char *start = hive_format("/tasks?limit=%d&name=", HIVE_LIST_ENTRIES), *path = cli_path(start, name, "");
    cJSON *json = cli_get_pages(cli, path, "tasks", &exit_status); /* of an older queen, all tasks */
    free(start);
    free(path);
    const cJSON *entry, *chosen = NULL,
                        *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "tasks") : NULL;
    cJSON_ArrayForEach(entry, entries) {
        const char *task_id = "", *task_name = "";
        hive_json_string(entry, "name", &task_name, NULL);
        int rank = rank_of(entry, is_program);
        if (strcmp(task_name, name) == 0 && rank >= best &&
            hive_json_string(entry, "id", &task_id, NULL) == 0) {
            snprintf(id, HIVE_ID_BYTES, "%s", task_id);
            best = rank;
            chosen = entry;
        }
    }
    if (chosen && is_program)
        report_siblings(entries, chosen, name);
    cJSON_Delete(json);
    if (json && !*id)
        return cli_fail(HIVE_EXIT_NOT_FOUND, "no task has the id or name '%s': 'hive tasks' lists them",
                        name);
    return exit_status;
}

enum hive_exit cli_task_find(const struct cli *cli, const char *word, bool is_program, char id[HIVE_ID_BYTES])
{
    id[0] = '\0';
    if (!fsm_task_number(word))
        return find_by_name(cli, word, is_program, id);
    snprintf(id, HIVE_ID_BYTES, "%s", word);
    return HIVE_EXIT_OK;
}

/* ---- waiting for a task ---- */

int cli_task_instances(const cJSON *json, const char *service)
{
    int count = 0;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        const char *of = "";
        hive_json_string(entry, "service", &of, NULL);
        count += strcmp(of, service) == 0;
    }
    return count;
}

bool cli_task_has_instances(const struct cli *cli, const struct cli_task *service,
                            enum hive_exit *exit_status)
{
    cJSON *json = service->replicas >= 0 ? cli_task_unfinished(cli, exit_status) : NULL;
    bool is_found = cli_task_instances(json, service->id) > 0;
    cJSON_Delete(json);
    return is_found;
}

/* Requests the task once. Returns true if there is nothing more to wait for. */
static bool poll_task(const struct cli *cli, const char *path, cJSON **json, enum hive_exit *exit_status)
{
    struct cli_task task;
    struct hive_error error = {{0}};
    cJSON *found = cli_get_json(cli, path, exit_status);
    if (!found)
        return true;
    cJSON_Delete(*json);
    *json = found;
    bool is_done = true;
    if (cli_task_read(found, &task, &error)) {
        *exit_status = cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message);
        cJSON_Delete(found);
        *json = NULL;
    } else if (!cli_task_is_finished(&task) || cli_task_has_instances(cli, &task, exit_status)) {
        is_done = false;
    } else if (*exit_status != HIVE_EXIT_OK) { /* the instances could not be read */
        cJSON_Delete(found);
        *json = NULL;
    } else if (strcmp(task.state, "succeeded") != 0) {
        *exit_status = cli_fail(HIVE_EXIT_FAILED, "%s %s%s%s", task.id, task.state,
                                task.detail && *task.detail ? ": " : "", task.detail ? task.detail : "");
    }
    cli_task_finish(&task);
    return is_done;
}

/* True for a service that has not ended and is not stopping. */
static bool is_live_service(const cJSON *json)
{
    struct cli_task task;
    bool is_live = cli_task_read(json, &task, NULL) == 0 && task.replicas >= 0 && !task.is_stopping &&
                   !cli_task_is_finished(&task);
    cli_task_finish(&task);
    return is_live;
}

enum hive_exit cli_task_await_end(const struct cli *cli, const char *id, cJSON **json)
{
    char *path = cli_path("/tasks/", id, "");
    enum hive_exit exit_status;
    int pause_ms = 0;
    *json = NULL;
    while (!poll_task(cli, path, json, &exit_status)) {
        int64_t left_ms = cli->deadline_ms - hive_clock_monotonic_ms();
        if (left_ms <= 0 && is_live_service(*json)) {
            exit_status =
                cli_fail(HIVE_EXIT_PENDING,
                         "%s has not ended after %g s: it is a service, which runs until 'hive stop %s'", id,
                         (double)cli->timeout_ms / 1000, id);
            break;
        }
        if (left_ms <= 0) {
            exit_status = cli_fail(
                HIVE_EXIT_PENDING,
                "%s is not finished after %g s: to keep waiting, run 'hive tasks %s --wait --timeout 1h'", id,
                (double)cli->timeout_ms / 1000, id);
            break;
        }
        pause_ms = cli_longer_pause(pause_ms);
        cli_pause((int)(pause_ms < left_ms ? pause_ms : left_ms));
    }
    free(path);
    return exit_status;
}

enum hive_exit cli_task_print_id(const struct cli *cli, bool is_waiting, cJSON *json, char id[HIVE_ID_BYTES])
{
    const char *text;
    struct hive_error error = {{0}};
    enum hive_exit exit_status = HIVE_EXIT_OK;
    if (hive_json_string(json, "id", &text, &error) == 0 && !hive_is_name(text)) /* it is printed as it is */
        hive_error_set(&error, -EINVAL, "\"id\" is not the id of a task");
    if (*error.message) {
        exit_status =
            cli_fail(HIVE_EXIT_PENDING, "the task was accepted, but the answer has no id: %s", error.message);
    } else {
        snprintf(id, HIVE_ID_BYTES, "%s", text);
        if (!cli->json)
            puts(id);
        fflush(stdout); /* programs that read the id need not wait for the task */
    }
    if (cli->json && !is_waiting)
        cli_print_json(json);
    else
        cJSON_Delete(json);
    return exit_status;
}

/* ---- cells of tables ---- */

const char *cli_or_dash(const char *text)
{
    return text && *text ? text : "-";
}

const char *cli_task_drone(const struct cli_task *task)
{
    return cli_or_dash(hive_drone_label(task->drone_name, task->drone));
}

const char *cli_task_state(const struct cli_task *task)
{
    return task->is_stopping ? "stopping" : task->state;
}
