/* Polls the leader until a change of a task or a service is complete, or cannot be completed any more. */
#include "cli/wait.h"

#include "hive/clock.h"
#include "hive/json.h"

#define SERVICE_POLL_MS 200
#define LOOK_POLLS      10 /* an instance that does not run by then may need the user's attention */
#define LIST_POLLS      4  /* during an update; shorter than the pause after the end of an instance */

struct cli_wait cli_wait_prepare(struct cli *cli, enum cli_goal goal)
{
    struct cli_wait wait = {.cli = cli, .goal = goal};
    if (cli->timeout_ms)
        wait.deadline_ms = hive_clock_monotonic_ms() + cli->timeout_ms;
    else
        cli->timeout_ms = CLI_TIMEOUT_MS;
    return wait;
}

void cli_wait_begin(struct cli *cli, const struct cli_wait *wait)
{
    cli->deadline_ms = wait->deadline_ms;
    cli->is_patient = !wait->deadline_ms;
    cli->reports_outage = true;
}

/* Reports why a new instance of the service does not run, unless that was the last thing to be reported. */
static void explain_instance(struct cli_wait *wait, const cJSON *json, const char *service)
{
    const cJSON *entry;
    bool is_explained = false;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        struct hive_task listed = hive_task_of(entry), task;
        cJSON *instance = NULL;
        if (is_explained || strcmp(listed.service, service) != 0 || hive_task_is(&listed, "running") ||
            listed.is_superseded)
            continue;
        is_explained = cli_task_get(wait->cli, listed.id, &task, &instance) == HIVE_EXIT_OK &&
                       cli_task_explain(&task, wait->explained);
        cJSON_Delete(instance);
    }
}

/* Records that this attempt of an instance has ended by itself. Returns how many have during the wait. */
static int record_end(struct cli_wait *wait, const struct hive_task *task)
{
    cJSON *attempts = cJSON_GetObjectItemCaseSensitive(wait->ends, task->id);
    if (!attempts)
        attempts = cJSON_AddArrayToObject(wait->ends, task->id);
    int count = cJSON_GetArraySize(attempts);
    if (count == 0 || cJSON_GetArrayItem(attempts, count - 1)->valueint != task->attempt)
        cJSON_AddItemToArray(attempts, cJSON_CreateNumber(task->attempt));
    return cJSON_GetArraySize(attempts);
}

/* Reports a new instance that ends again and again. `restarts` is not enough, because a success resets it. */
static bool find_broken(struct cli_wait *wait, const cJSON *json, const char *service)
{
    const cJSON *entry;
    bool is_found = false;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        struct hive_task task = hive_task_of(entry);
        if (is_found || strcmp(task.service, service) != 0 || task.is_superseded || !task.restart_at_ms)
            continue;
        int ends = record_end(wait, &task);
        if (task.restarts < ends)
            task.restarts = ends;
        is_found = hive_task_keeps_failing(&task, cli_now_ms(json));
        if (is_found)
            cli_fail(HIVE_EXIT_FAILED, "%s does not stay up: %s; see 'hive logs %s'", task.id,
                     cli_task_failure(&task), task.id);
    }
    return is_found;
}

/* True if all instances stay up and none is outdated, or this will not happen: then `*result` is an error.
 * If a later change is the reason, it is CONFLICT: scripts roll back after FAILED, which would undo it. */
static bool is_settled(struct cli_wait *wait, const struct hive_task *service, enum hive_exit *result)
{
    bool must_look = ++wait->polls % LOOK_POLLS == 0;
    if (hive_task_is_finished(service)) {
        *result = cli_fail(HIVE_EXIT_CONFLICT, "%s is %s", service->id, service->state);
        return true;
    }
    if (service->replicas != wait->replicas && (wait->goal == CLI_GOAL_SCALED || service->replicas == 0)) {
        *result = cli_fail(HIVE_EXIT_CONFLICT, "%s was scaled to %d in the meantime", service->id,
                           service->replicas);
        return true;
    }
    wait->replicas = service->replicas;
    if (wait->goal == CLI_GOAL_UP && service->replicas == 0 && !wait->cli->quiet)
        cli_fail(HIVE_EXIT_OK, "%s is scaled to 0, so no instance has tried its program", service->id);
    bool is_explained = cli_task_explain(service, wait->explained);
    if (service->outdated && !must_look && wait->polls % LIST_POLLS != 0)
        return false;
    cJSON *all = cli_task_unfinished(wait->cli, result);
    bool has_surplus =
        wait->goal == CLI_GOAL_SCALED && cli_task_instances(all, service->id) > service->replicas;
    bool is_over = !all || (!service->outdated && !has_surplus &&
                            cli_task_running_instances(all, service->id, true) >= service->replicas);
    if (!is_over && find_broken(wait, all, service->id)) {
        *result = HIVE_EXIT_FAILED;
        is_over = true;
    }
    if (!is_over && must_look && !is_explained)
        explain_instance(wait, all, service->id);
    cJSON_Delete(all);
    return is_over;
}

/* The same for a task that was restarted. Its old attempt is being stopped from the request on, and is
 * followed by no pause, so it cannot be mistaken for the new one. */
static bool is_restarted(struct cli_wait *wait, const struct hive_task *task, enum hive_exit *result)
{
    if (hive_task_is_finished(task)) {
        enum hive_exit failure = strcmp(task->state, "stopped") == 0 ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED;
        if (strcmp(task->state, "succeeded") != 0)
            *result = cli_fail(failure, "%s %s%s%s", task->id, task->state, *task->detail ? ": " : "",
                               task->detail);
        return true;
    }
    if (cli_task_is_due_again(task))
        return true;
    if (strcmp(task->state, "pending") == 0 && task->restart_at_ms) {
        *result = cli_fail(HIVE_EXIT_FAILED, "%s does not stay up: %s; see 'hive logs %s'", task->id,
                           cli_task_failure(task), task->id);
        return true;
    }
    if (++wait->polls % LOOK_POLLS == 0 && !task->is_stopping)
        cli_task_explain(task, wait->explained);
    return strcmp(task->state, "running") == 0 && !task->is_stopping && task->is_up;
}

static bool is_reached(struct cli_wait *wait, const struct hive_task *task, enum hive_exit *result)
{
    if (wait->goal == CLI_GOAL_ENDED && strcmp(task->state, "lost") == 0)
        *result = cli_fail(HIVE_EXIT_FAILED, "%s is lost, so its program may still run: %s", task->id,
                           cli_task_failure(task));
    if (wait->goal == CLI_GOAL_ENDED)
        return hive_task_is_finished(task) && !cli_task_has_instances(wait->cli, task, result);
    return task->is_service ? is_settled(wait, task, result) : is_restarted(wait, task, result);
}

/* True if the service has another program than `update`, which is a request or an earlier state. */
static bool is_replaced(const cJSON *service, const cJSON *update)
{
    const char *kind = hive_json_has(update, "container") ? "container" : "exec";
    return hive_json_has(update, kind) &&
           !cJSON_Compare(cJSON_GetObjectItemCaseSensitive(service, kind),
                          cJSON_GetObjectItemCaseSensitive(update, kind), true);
}

enum hive_exit cli_wait_for_goal(struct cli_wait wait, const char *id)
{
    const struct cli *cli = wait.cli;
    cJSON *first = NULL;
    enum hive_exit result;
    wait.ends = cJSON_CreateObject();
    for (;; cli_pause(SERVICE_POLL_MS)) {
        struct hive_task task;
        cJSON *json;
        result = cli_task_get(cli, id, &task, &json);
        if (result == HIVE_EXIT_OK && !wait.update && wait.goal != CLI_GOAL_ENDED)
            wait.update = first = cJSON_Duplicate(json, true);
        if (result == HIVE_EXIT_OK && is_replaced(json, wait.update))
            result = cli_fail(HIVE_EXIT_CONFLICT,
                              wait.goal == CLI_GOAL_SCALED
                                  ? "%s was scaled, but an update has begun before all its instances were up"
                                  : "another update of %s has replaced this change",
                              id);
        bool is_over = result != HIVE_EXIT_OK || is_reached(&wait, &task, &result);
        if (is_over && result == HIVE_EXIT_OK && cli->json && wait.goal != CLI_GOAL_ENDED)
            cli_print_json(json);
        else
            cJSON_Delete(json);
        /* The change was made, so no exit status may suggest that it was not. */
        if (is_over && result != HIVE_EXIT_UNAVAILABLE)
            break;
        if (wait.deadline_ms && hive_clock_monotonic_ms() >= wait.deadline_ms) {
            result = cli_fail(
                HIVE_EXIT_PENDING,
                "the change of %s was accepted, but is not complete after %g s%s: see 'hive tasks %s'", id,
                (double)cli->timeout_ms / 1000, result == HIVE_EXIT_UNAVAILABLE ? " (no leader answers)" : "",
                id);
            break;
        }
    }
    cJSON_Delete(wait.ends);
    cJSON_Delete(first);
    return result;
}
