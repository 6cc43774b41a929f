/* Finds, requests and awaits one task. */
#include "cli/tasks/task.h"

#include <errno.h>

#include "base/drone_label.h"
#include "cli/tasks/slow_stops.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "options/programs.h"
#include "state/services.h"

const char *cli_task_failure(const struct hive_task *task)
{
    return *task->detail ? task->detail : "exit code 0";
}

bool cli_task_is_due_again(const struct hive_task *task)
{
    return task->restart_at_ms && !task->is_instance && strcmp(task->last_outcome, "succeeded") == 0;
}

enum hive_exit cli_task_get(const struct cli *cli, const char *id, struct hive_task *task, cJSON **json)
{
    enum hive_exit exit_status;
    struct hive_error error;
    char *path = cli_path("/tasks/", id, "");
    *task = hive_task_of(NULL);
    *json = cli_get_json(cli, path, &exit_status);
    free(path);
    if (*json && hive_task_read(*json, task, &error))
        return cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message);
    return exit_status;
}

bool cli_task_explain(const struct hive_task *task, char explained[HIVE_ERROR_BYTES])
{
    const char *reason = task->restart_at_ms ? task->detail : task->waiting_for;
    if (!*reason)
        return false;
    if (strcmp(reason, explained) != 0)
        cli_notice("%s %s: %s", cli_task_name(task),
                   task->restart_at_ms ? "has failed, and will be restarted" : "is waiting", reason);
    snprintf(explained, HIVE_ERROR_BYTES, "%s", reason);
    return true;
}

bool cli_task_has_revision(const cJSON *service, int revision, const char *state)
{
    const cJSON *entry, *entries = hive_json_find(service, "revisions");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task listed = hive_task_of(entry);
        if (listed.revision == revision && hive_task_is(&listed, state))
            return true;
    }
    return false;
}

int cli_task_failed_revision(const cJSON *service)
{
    int undone = hive_task_of(service).rolled_back_from;
    return cli_task_has_revision(service, undone, "failed") ? undone : 0;
}

cJSON *cli_task_unfinished(const struct cli *cli, enum hive_exit *exit_status)
{
    return cli_get_pages(cli, "/tasks?unfinished=1&" CLI_PAGE, "tasks", exit_status);
}

cJSON *cli_task_named(const struct cli *cli, const char *name, enum hive_exit *exit_status)
{
    char *path = cli_path("/tasks?" CLI_PAGE "&name=", name, "");
    cJSON *json = cli_get_pages(cli, path, "tasks", exit_status);
    free(path);
    return json;
}

int cli_task_running_instances(const cJSON *json, const char *service, bool must_be_up)
{
    int running = 0;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        running += strcmp(task.service, service) == 0 && hive_task_is(&task, "running") &&
                   !task.is_stopping && !task.is_unreachable && !task.is_unhealthy &&
                   (task.is_up || !must_be_up);
    }
    return running;
}

/* Returns how well a task fits a name that several tasks have; higher is better. The criteria, in order:
 *
 * - Tasks that print a text come last. Users without the token can submit them, and must not hide a program.
 * - A service and its instances share one name, which means the service unless `is_program` is set. The same
 *   holds for a schedule and its runs.
 * - A task that has not ended is preferred, and among these a service or schedule. */
static int rank_of(const struct hive_task *task, bool is_program)
{
    bool is_parent = task->is_service || task->is_schedule, is_child = task->is_instance || task->is_run;
    return 8 * (strcmp(task->kind, "text") != 0) + 4 * !(is_program ? is_parent : is_child) +
           (hive_task_is_finished(task) ? 0 : 1 + is_parent);
}

/* Prints a note if the chosen task is one of several instances of a service, since each instance has its own
 * output. */
static void report_siblings(const cJSON *entries, const cJSON *chosen, const char *name)
{
    const cJSON *entry;
    struct hive_task instance = hive_task_of(chosen);
    int count = 0;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        count +=
            task.is_instance && strcmp(task.service, instance.service) == 0 && !hive_task_is_finished(&task);
    }
    if (count > 1)
        cli_notice("this is the output of %s, one of %d instances: 'hive tasks %s' lists them", instance.id,
                   count, name);
}

/* Fails with a message if unfinished services or schedules of two applications have this name. */
static enum hive_exit check_unique(const cJSON *entries, const char *name)
{
    const cJSON *entry;
    const char *first = NULL;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (!*task.application || (!task.is_service && !task.is_schedule) || hive_task_is_finished(&task))
            continue;
        if (first && strcmp(first, task.application) != 0)
            return cli_fail(HIVE_EXIT_USAGE, "several applications have a '%s': write %s/%s or %s/%s", name,
                            first, name, task.application, name);
        first = task.application;
    }
    return HIVE_EXIT_OK;
}

static enum hive_exit find_by_name(const struct cli *cli, const char *name, bool is_program,
                                   char id[HIVE_ID_BYTES])
{
    enum hive_exit exit_status;
    int best = 0;
    cJSON *json = cli_task_named(cli, name, &exit_status);
    const cJSON *entry, *chosen = NULL,
                        *entries = json ? cJSON_GetObjectItemCaseSensitive(json, "tasks") : NULL;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        int rank = rank_of(&task, is_program);
        if (fsm_name_matches(name, task.application, task.name) && rank >= best && *task.id) {
            snprintf(id, HIVE_ID_BYTES, "%s", task.id);
            best = rank;
            chosen = entry;
        }
    }
    if (chosen)
        exit_status = check_unique(entries, name);
    if (chosen && is_program && !exit_status)
        report_siblings(entries, chosen, name);
    cJSON_Delete(json);
    if (json && !*id)
        return cli_fail(HIVE_EXIT_NOT_FOUND, "no task has the id or name '%s': 'hive tasks' lists them%s",
                        name, options_other_verb_hint());
    return exit_status;
}

/* If `id` is that of a schedule, replaces it by the id of its last run. Fails if there was no run yet. */
static enum hive_exit find_run(const struct cli *cli, const char *word, char id[HIVE_ID_BYTES])
{
    struct hive_task task;
    cJSON *json;
    enum hive_exit result = cli_task_get(cli, id, &task, &json);
    if (*task.last_run)
        snprintf(id, HIVE_ID_BYTES, "%s", task.last_run);
    else if (task.is_schedule)
        result = cli_fail(HIVE_EXIT_FAILED, "%s has not run yet: 'hive restart %s' runs it now", word, word);
    cJSON_Delete(json);
    return result;
}

enum hive_exit cli_task_find(const struct cli *cli, const char *word, bool is_program, char id[HIVE_ID_BYTES])
{
    id[0] = '\0';
    enum hive_exit result = HIVE_EXIT_OK;
    if (fsm_task_number(word))
        snprintf(id, HIVE_ID_BYTES, "%s", word);
    else
        result = find_by_name(cli, word, is_program, id);
    return result == HIVE_EXIT_OK && is_program ? find_run(cli, word, id) : result;
}

/* ---- waiting for a task ---- */

int cli_task_instances(const cJSON *json, const char *service)
{
    int count = 0;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        count += strcmp(hive_task_of(entry).service, service) == 0;
    }
    return count;
}

bool cli_task_has_instances(const struct cli *cli, const struct hive_task *service,
                            enum hive_exit *exit_status)
{
    if (*service->last_run)
        return !hive_task_is_finished(&(struct hive_task){.state = service->last_run_state});
    cJSON *json = service->is_service ? cli_task_unfinished(cli, exit_status) : NULL;
    bool is_found = cli_task_instances(json, service->id) > 0;
    cJSON_Delete(json);
    return is_found;
}

/* Requests the task once, and stores the answer in `*json`. Returns true if there is nothing more to wait
 * for, because the task and its instances have ended or the request has failed. */
static bool poll_task(const struct cli *cli, const char *path, cJSON **json, enum hive_exit *exit_status)
{
    struct hive_task task;
    struct hive_error error = {{0}};
    cJSON *found = cli_get_json(cli, path, exit_status);
    if (!found)
        return true;
    cJSON_Delete(*json);
    *json = found;
    cli_slow_stops_watch(cli, found);
    bool is_done = true;
    if (hive_task_read(found, &task, &error)) {
        *exit_status = cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message);
        cJSON_Delete(found);
        *json = NULL;
    } else if (!hive_task_is_finished(&task) || cli_task_has_instances(cli, &task, exit_status)) {
        is_done = false;
    } else if (*exit_status != HIVE_EXIT_OK) { /* the instances could not be read */
        cJSON_Delete(found);
        *json = NULL;
    } else if (strcmp(task.state, "succeeded") != 0) {
        *exit_status = cli_fail(HIVE_EXIT_FAILED, "%s %s%s%s", task.id, task.state, *task.detail ? ": " : "",
                                task.detail);
    }
    return is_done;
}

/* True for a service that has not ended and is not stopping. */
static bool is_live_service(const cJSON *json)
{
    struct hive_task task;
    return hive_task_read(json, &task, NULL) == 0 && task.is_service && !task.is_stopping &&
           !hive_task_is_finished(&task);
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
    cli_print_json_if(cli->json && !is_waiting, json);
    return exit_status;
}

/* ---- cells of tables ---- */

const char *cli_or_dash(const char *text)
{
    return text && *text ? text : "-";
}

const char *cli_task_drone(const struct hive_task *task)
{
    return cli_or_dash(drone_label(task->drone_name, task->drone_hostname, task->drone));
}

const char *cli_task_state(const struct hive_task *task)
{
    if (task->is_stopping)
        return "stopping";
    if (task->is_unreachable)
        return "unreachable";
    return task->is_unhealthy && !task->is_service ? "unhealthy" : task->state;
}

const char *cli_task_name(const struct hive_task *task)
{
    return *task->name ? hive_task_label(task) : task->id;
}
