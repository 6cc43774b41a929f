/* Polls the leader until a change of a task or a service is complete, or cannot be completed any more. */
#include "cli/tasks/wait.h"

#include <unistd.h>

#include "base/json.h"
#include "cli/applications/runs.h"
#include "cli/tasks/failure.h"
#include "cli/tasks/slow_stops.h"
#include "cli/tasks/strays.h"
#include "hive/clock.h"
#include "hive/json.h"

#define SERVICE_POLL_MS 200
#define LOOK_POLLS      10 /* an instance that does not run by then may need the user's attention */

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

static bool is_in(const struct hive_task *service, const char *phase)
{
    return strcmp(service->phase, phase) == 0;
}

static void print_progress(struct cli_wait *wait, const struct hive_task *service)
{
    if (!service->has_progress || strcmp(service->progress, wait->explained) == 0)
        return;
    cli_notice("%s %s: %s", cli_task_name(service), service->phase, service->progress);
    snprintf(wait->explained, sizeof wait->explained, "%s", service->progress);
}

/* A terminal gets all progress. Others get that of updates, and of what takes longer than a start should. */
static void show_progress(struct cli_wait *wait, const struct hive_task *service)
{
    if (service->has_stopped_first && (is_in(service, "updating") || is_in(service, "rolling-back")) &&
        !wait->has_stopped_first) {
        cli_notice("there is no room for a spare instance: falling back to stop-first");
        wait->has_stopped_first = true;
    }
    bool is_notable = *service->obstacle || service->running < service->replicas ||
                      is_in(service, "updating") || is_in(service, "rolling-back");
    bool is_wanted = (++wait->polls >= LOOK_POLLS && is_notable) || isatty(STDERR_FILENO);
    if (!cli_task_explain(service, wait->explained) && is_wanted && (!wait->cli->quiet || *service->obstacle))
        print_progress(wait, service);
    run_on_service(wait->cli, service);
}

/* A leader of 1.0.0 reports no progress. */
static bool seems_settled(const struct cli_wait *wait, const struct hive_task *service,
                          enum hive_exit *result)
{
    cJSON *all = cli_task_unfinished(wait->cli, result);
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(all, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (*result == HIVE_EXIT_OK && strcmp(task.service, service->id) == 0 && !task.is_superseded &&
            task.restart_at_ms && hive_task_keeps_failing(&task, cli_now_ms(all)))
            *result = cli_fail(HIVE_EXIT_FAILED, "%s does not stay up: %s; see 'hive logs %s'",
                               cli_task_name(&task), cli_task_failure(&task), task.id);
    }
    bool has_surplus =
        wait->goal == CLI_GOAL_SCALED && cli_task_instances(all, service->id) > service->replicas;
    bool is_up = cli_task_running_instances(all, service->id, true) >= service->replicas;
    cJSON_Delete(all);
    return *result != HIVE_EXIT_OK || (is_up && !service->outdated && !has_surplus);
}

static bool is_late(const struct cli_wait *wait)
{
    return wait->deadline_ms && hive_clock_monotonic_ms() >= wait->deadline_ms;
}

/* Returns the task `id` as `earlier_tasks` lists it, or an empty task if it is not listed. */
static struct hive_task find_earlier(const struct cli_wait *wait, const char *id)
{
    const cJSON *entry, *entries = hive_json_find(wait->earlier_tasks, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        if (strcmp(json_text(entry, "id"), id) == 0)
            break;
    }
    return hive_task_of(entry);
}

/* Returns true if an instance that pauses or keeps failing has crashed in an attempt that began after
 * `earlier_tasks`. */
static bool has_later_crash(const struct cli_wait *wait, const struct hive_task *instance)
{
    struct hive_task earlier = find_earlier(wait, instance->id);
    if (instance->restart_at_ms)
        return instance->attempt > earlier.attempt;
    /* The loss of a drone also ends an attempt, but counts as no restart. */
    bool has_only_moved = earlier.restart_at_ms && instance->restarts == earlier.restarts;
    return instance->attempt > earlier.attempt + 1 && !has_only_moved;
}

/* Prints what the wait for a service that has crashed is about, unless that is done. `pause_ms` is the time
 * until its next attempt, and `age_ms` is how long its youngest instance has run. */
static void announce_wait(struct cli_wait *wait, const struct hive_task *service, int64_t pause_ms,
                          int64_t age_ms)
{
    if (wait->awaits_attempt || wait->stage == CLI_STAGE_LAST_LOOK)
        return;
    if (pause_ms || wait->stage == CLI_STAGE_UP)
        cli_notice("%s has crashed: waiting for its next attempt, which begins in %.0f s and has to run "
                   "for a minute",
                   cli_task_name(service), (double)pause_ms / 1000);
    else
        cli_notice("%s runs again: waiting about %.0f s, until it has run for a minute",
                   cli_task_name(service), (double)(HIVE_RESTART_STABLE_MS - age_ms) / 1000);
    wait->awaits_attempt = true;
}

/* Returns true if an instance of the service has failed in an attempt that began after `earlier_tasks`.
 * Otherwise, announces the wait, and sets `recovery_ms`. Sets `*result` if the request fails. */
static bool has_failed_again(struct cli_wait *wait, const struct hive_task *service, enum hive_exit *result)
{
    cJSON *listing = cli_task_named(wait->cli, service->name, result);
    const cJSON *entry, *entries = hive_json_find(listing, "tasks");
    bool has_failed = false;
    int64_t now_ms = cli_now_ms(listing), pause_ms = 0, started_ms = 0;
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (strcmp(task.service, service->id) != 0 ||
            !(task.restart_at_ms || hive_task_keeps_failing(&task, now_ms)))
            continue;
        has_failed |= has_later_crash(wait, &task);
        pause_ms = MAX(pause_ms, task.restart_at_ms - now_ms);
        started_ms = MAX(started_ms, task.started_at_ms ? task.started_at_ms : now_ms);
        if (task.started_at_ms)
            wait->recovery_ms = MAX(wait->recovery_ms, task.restart_at_ms - task.started_at_ms);
    }
    if (started_ms && !has_failed)
        announce_wait(wait, service, pause_ms, now_ms - started_ms);
    cJSON_Delete(listing);
    return has_failed;
}

/* Returns true if an instance has crashed several times in a row, and has not run for a minute since. */
static bool has_crashed_lately(const struct hive_task *service)
{
    return strcmp(service->shortfall, "failing") == 0;
}

/* Returns true if an instance of the service needs a drone, or its drone does not answer. */
static bool lacks_drone(const struct hive_task *service)
{
    return strcmp(service->obstacle, "room") == 0 || strcmp(service->obstacle, "drone") == 0;
}

/* Returns true if the obstacle of the service makes the wait fail. Sets `*result` if a request fails. */
static bool has_final_obstacle(struct cli_wait *wait, const struct hive_task *service, enum hive_exit *result)
{
    if (!*service->obstacle)
        return false;
    if (wait->has_failed)
        return true;
    if (strcmp(service->obstacle, "failing") == 0)
        return !wait->earlier_tasks || has_failed_again(wait, service, result);
    /* Without a drone that takes the instance, the awaited attempt has no outcome. */
    return wait->earlier_tasks && lacks_drone(service) && has_crashed_lately(service);
}

/* Returns true if the awaited attempt has not outlasted the previous attempt and its pause yet. This estimate
 * is no recovery, but a timeout fails the wait only until then. */
static bool may_crash_again(const struct cli_wait *wait, const struct hive_task *service)
{
    return wait->awaits_attempt && has_crashed_lately(service) &&
           hive_clock_monotonic_ms() < wait->failing_seen_ms + wait->recovery_ms;
}

/* Returns true if the wait for the recovery of a service is over. Sets `*result` if the service has crashed
 * again. Anything else that ends the wait early only leaves a shortfall. That includes a later run of
 * hive apply, since a crash could then be the work of that run. */
static bool is_recovery_over(struct cli_wait *wait, const struct hive_task *service, enum hive_exit *result)
{
    enum hive_exit ignored;
    if (!has_crashed_lately(service) || wait->cli->run->was_overtaken)
        return true;
    if (has_failed_again(wait, service, &ignored)) {
        *result = cli_fail(HIVE_EXIT_FAILED, "%s does not stay up: see 'hive tasks %s'",
                           cli_task_name(service), service->id);
        cli_failure_print_instance(wait->cli, service, service->revision);
        return true;
    }
    return wait->stage == CLI_STAGE_LAST_LOOK || is_late(wait) || lacks_drone(service);
}

/* True if all instances stay up and none is outdated, or this will not happen: then `*result` is an error.
 * If a later change is the reason, it is CONFLICT: scripts roll back after FAILED, which would undo it. */
static bool is_settled(struct cli_wait *wait, const struct hive_task *service, enum hive_exit *result)
{
    if (hive_task_is_finished(service)) {
        *result = cli_fail(HIVE_EXIT_CONFLICT, "%s is %s", cli_task_name(service), service->state);
        return true;
    }
    bool is_scaled_away =
        service->replicas != wait->replicas && (wait->goal == CLI_GOAL_SCALED || service->replicas == 0);
    if (is_scaled_away || service->replicas < wait->least_replicas) {
        *result = cli_fail(HIVE_EXIT_CONFLICT, "%s was scaled to %d in the meantime", cli_task_name(service),
                           service->replicas);
        return true;
    }
    wait->replicas = service->replicas;
    if (wait->goal == CLI_GOAL_UP && service->replicas == 0 && !wait->cli->quiet)
        cli_notice("%s is scaled to 0, so no instance has tried its program", cli_task_name(service));
    if (!service->has_revision)
        return seems_settled(wait, service, result);
    if (wait->stage != CLI_STAGE_UP)
        return is_recovery_over(wait, service, result);
    if (has_final_obstacle(wait, service, result)) {
        *result = cli_fail(HIVE_EXIT_FAILED, "%s: %s", cli_task_name(service), service->progress);
        if (!wait->has_failed)
            cli_failure_print_instance(wait->cli, service, service->revision);
        return true;
    }
    if (strcmp(service->obstacle, "failing") == 0) { /* the next attempt is awaited */
        wait->failing_seen_ms = hive_clock_monotonic_ms();
        return *result != HIVE_EXIT_OK;
    }
    bool is_up = is_in(service, "steady") || is_in(service, "draining") || is_in(service, "spreading") ||
                 (is_in(service, "stopping") && wait->goal != CLI_GOAL_SCALED);
    /* An instance that is up may not listen yet. The leader gives it a few seconds for that. */
    bool is_opening_ports = strcmp(service->shortfall, "starting") == 0;
    if (!is_up || may_crash_again(wait, service) || (is_opening_ports && !is_late(wait))) {
        show_progress(wait, service);
        return false;
    }
    if (*wait->explained) /* the last line is out of date */
        print_progress(wait, service);
    return true;
}

/* The same for a task that was restarted. Its old attempt is being stopped from the request on, and is
 * followed by no pause, so it cannot be mistaken for the new one. */
static bool is_restarted(struct cli_wait *wait, const struct hive_task *task, enum hive_exit *result)
{
    if (hive_task_is_finished(task)) {
        enum hive_exit failure = strcmp(task->state, "stopped") == 0 ? HIVE_EXIT_CONFLICT : HIVE_EXIT_FAILED;
        if (strcmp(task->state, "succeeded") != 0)
            *result = cli_fail(failure, "%s %s%s%s", cli_task_name(task), task->state,
                               *task->detail ? ": " : "", task->detail);
        if (hive_task_is(task, "failed"))
            cli_failure_print_output(wait->cli, task->id);
        return true;
    }
    if (cli_task_is_due_again(task))
        return true;
    if (strcmp(task->state, "pending") == 0 && task->restart_at_ms) {
        *result = cli_fail(HIVE_EXIT_FAILED, "%s does not stay up: %s; see 'hive logs %s'",
                           cli_task_name(task), cli_task_failure(task), task->id);
        cli_failure_print_output(wait->cli, task->id);
        return true;
    }
    if (++wait->polls % LOOK_POLLS == 0 && !task->is_stopping)
        cli_task_explain(task, wait->explained);
    return strcmp(task->state, "running") == 0 && !task->is_stopping && task->is_up;
}

static bool is_reached(struct cli_wait *wait, const struct hive_task *task, enum hive_exit *result)
{
    if (wait->goal == CLI_GOAL_ENDED && strcmp(task->state, "lost") == 0)
        *result = cli_fail(HIVE_EXIT_FAILED, "%s is lost, so its program may still run: %s",
                           cli_task_name(task), cli_task_failure(task));
    if (wait->goal == CLI_GOAL_ENDED)
        return hive_task_is_finished(task) && !cli_task_has_instances(wait->cli, task, result);
    if (task->is_schedule) /* a change only concerns later runs */
        return true;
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

/* CONFLICT: another change has replaced the awaited one. After a failure, the wait is for the rollback. */
static enum hive_exit follow_revision(struct cli_wait *wait, const cJSON *json, const struct hive_task *task)
{
    if (wait->revision && cli_task_failed_revision(json) == wait->revision) {
        if (!wait->has_failed) {
            cli_fail(HIVE_EXIT_FAILED, "%s: %s; returning to revision %d", cli_task_name(task), task->detail,
                     task->revision);
            cli_failure_print_instance(wait->cli, task, wait->revision);
        }
        wait->has_failed = true;
        return HIVE_EXIT_OK;
    }
    if (wait->has_failed || task->revision < wait->revision || is_replaced(json, wait->update))
        return cli_fail(HIVE_EXIT_CONFLICT,
                        wait->goal == CLI_GOAL_SCALED
                            ? "%s was scaled, but an update has begun before all its instances were up"
                            : "another update of %s has replaced this change",
                        cli_task_name(task));
    wait->revision = task->revision;
    return HIVE_EXIT_OK;
}

/* Instances are up whether or not the drones can open their published ports. */
static void warn_of_ports(const struct cli *cli, const cJSON *task)
{
    const cJSON *program = hive_json_find(task, hive_json_has(task, "container") ? "container" : "exec"),
                *drone, *warning;
    const char *last = "";
    enum hive_exit ignored;
    if (!cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(program, "publish")))
        return;
    cJSON *list = cli_get_pages(cli, "/drones?" CLI_PAGE, "drones", &ignored);
    cJSON_ArrayForEach(drone, cJSON_GetObjectItemCaseSensitive(list, "drones")) {
        cJSON_ArrayForEach(warning, cJSON_GetObjectItemCaseSensitive(drone, "warnings")) {
            const char *detail = json_text(warning, "detail");
            if (strcmp(json_text(warning, "type"), "unpublished") != 0 || strcmp(detail, last) == 0)
                continue;
            cli_notice("warning from %s: %s", json_text(drone, "name"), detail);
            last = detail;
        }
    }
    cJSON_Delete(list);
}

/* Warns if a service is not as wanted. The exit status stays 0, since it only promises that the instances are
 * up. A drain is no fault, and a service that was down and is still failing is judged in the next stage. */
static void warn_of_shortfall(const struct cli_wait *wait, const struct hive_task *service)
{
    struct hive_task earlier = find_earlier(wait, service->id);
    bool was_down = wait->awaits_attempt || (*earlier.id && !is_in(&earlier, "steady"));
    bool must_recover = wait->stage == CLI_STAGE_UP && was_down && has_crashed_lately(service);
    bool is_moving = strcmp(service->shortfall, "changing") == 0 && !is_in(service, "updating");
    bool was_warned = wait->stage != CLI_STAGE_UP && *wait->has_shortfall;
    if (!service->is_service || !*service->shortfall || is_moving || must_recover || was_warned)
        return;
    cli_notice("warning: %s is %s: %s", cli_task_name(service), service->shortfall, service->progress);
    if (wait->has_shortfall)
        *wait->has_shortfall = true;
}

/* Returns true if the goal is that no program of the task runs. */
static bool is_about_stop(const struct cli_wait *wait)
{
    return wait->goal == CLI_GOAL_ENDED || (wait->goal == CLI_GOAL_SCALED && wait->replicas == 0);
}

enum hive_exit cli_wait_for_goal(struct cli_wait wait, const char *id)
{
    const struct cli *cli = wait.cli;
    cJSON *first = NULL;
    enum hive_exit result;
    char name[2 * HIVE_NAME_BYTES];
    snprintf(name, sizeof name, "%s", id);
    for (;; cli_pause(SERVICE_POLL_MS)) {
        struct hive_task task;
        cJSON *json;
        result = run_keep_alive(cli);
        if (result)
            break;
        result = cli_task_get(cli, id, &task, &json);
        cli_slow_stops_watch(cli, json);
        if (result == HIVE_EXIT_OK && !wait.update && wait.goal != CLI_GOAL_ENDED)
            wait.update = first = cJSON_Duplicate(json, true);
        if (result == HIVE_EXIT_OK && wait.goal != CLI_GOAL_ENDED)
            result = follow_revision(&wait, json, &task);
        bool was_late = is_late(&wait); /* first, so that is_reached sees it, too */
        bool is_over = result != HIVE_EXIT_OK || is_reached(&wait, &task, &result);
        if (wait.has_failed && result != HIVE_EXIT_CONFLICT && (is_over || was_late)) {
            result = HIVE_EXIT_FAILED;
            is_over = true;
        }
        if (is_over && result == HIVE_EXIT_OK && wait.goal != CLI_GOAL_ENDED) {
            warn_of_ports(cli, json);
            if (strcmp(task.obstacle, "port") == 0)
                result = cli_fail(HIVE_EXIT_INCOMPLETE, "%s: %s: free it, or publish another one",
                                  cli_task_name(&task), task.progress);
            else
                warn_of_shortfall(&wait, &task);
        }
        if (is_over && result == HIVE_EXIT_OK && is_about_stop(&wait))
            cli_strays_warn(cli, &task);
        if (*task.id)
            snprintf(name, sizeof name, "%s", cli_task_name(&task));
        cli_print_json_if(is_over && result == HIVE_EXIT_OK && cli->json && wait.goal != CLI_GOAL_ENDED,
                          json);
        /* The change was made, so no exit status may suggest that it was not. */
        if (is_over && result != HIVE_EXIT_UNAVAILABLE)
            break;
        if (was_late && wait.awaits_attempt && wait.stage == CLI_STAGE_UP) {
            result = cli_fail(
                HIVE_EXIT_FAILED,
                "%s has crashed, and no recovery was seen within the timeout: see 'hive tasks %s'", name, id);
            break;
        }
        if (was_late) {
            result = cli_fail(
                HIVE_EXIT_PENDING,
                "the change of %s was accepted, but is not complete after %g s%s: see 'hive tasks %s'", name,
                (double)cli->timeout_ms / 1000, result == HIVE_EXIT_UNAVAILABLE ? " (no leader answers)" : "",
                id);
            break;
        }
    }
    cJSON_Delete(first);
    return result;
}
