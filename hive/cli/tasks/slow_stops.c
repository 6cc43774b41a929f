/* A supervisor records a slow stop in the detail of the attempt, which becomes a part of the task's history.
 * That history also has the stops of earlier commands. So a verb remembers which attempts are unfinished
 * before its change, and later reads only the events of those and of newer attempts. No clock is involved. */
#include "cli/tasks/slow_stops.h"

#include "base/json.h"
#include "base/released_texts.h"
#include "cli/applications/application.h"
#include "hive/clock.h"
#include "reports/slow_stop.h"

/* The time for reading the histories if no leader answers. The verb may be past its --timeout already. */
#define READ_MS 3000

#define LAST_ATTEMPT 0

/* An object whose names are the ids of tasks. Each value is the first attempt that concerns this verb. */
static cJSON *watched;

/* Remembers the tasks in the listing at `path` that belong to `owner`, which is the id of a task, service or
 * schedule, or the address of a drone. */
static void watch_listed(struct cli cli, const char *path, const char *owner)
{
    enum hive_exit ignored;
    cli.reports_outage = true;
    cJSON *listing = cli_get_pages(&cli, path, "tasks", &ignored);
    const cJSON *entry, *entries = hive_json_find(listing, "tasks");
    if (!watched)
        watched = cJSON_CreateObject();
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        bool belongs = strcmp(task.id, owner) == 0 || strcmp(task.service, owner) == 0 ||
                       strcmp(task.scheduled_by, owner) == 0 || strcmp(task.drone, owner) == 0;
        bool is_on_drone = hive_task_is(&task, "assigned") || hive_task_is(&task, "running");
        if (belongs && is_on_drone && *task.data && !hive_json_has(watched, task.id))
            cJSON_AddNumberToObject(watched, task.id, task.attempt);
    }
    cJSON_Delete(listing);
}

void cli_slow_stops_watch(const struct cli *cli, const cJSON *task)
{
    if (!cJSON_IsTrue(hive_json_find(application_program(task), "data")))
        return;
    char *path = cli_path("/tasks?unfinished=1&" CLI_PAGE "&name=", json_text(task, "name"), "");
    watch_listed(*cli, path, json_text(task, "id"));
    free(path);
}

enum hive_exit cli_slow_stops_watch_id(const struct cli *cli, const char *id)
{
    cJSON *json;
    enum hive_exit result = cli_task_get(cli, id, &(struct hive_task){0}, &json);
    cli_slow_stops_watch(cli, json);
    cJSON_Delete(json);
    return result;
}

void cli_slow_stops_watch_drone(const struct cli *cli, const char *address)
{
    watch_listed(*cli, "/tasks?unfinished=1&" CLI_PAGE, address);
}

/* Returns the worst stop in the `events` of a task from `first_attempt` on. */
static struct slow_stop find_worst(const cJSON *events, int first_attempt)
{
    struct slow_stop worst = {0};
    const cJSON *entry;
    cJSON_ArrayForEach(entry, events) {
        struct slow_stop stop = hive_released_slow_stop(json_text(entry, "detail"));
        if (stop.text && !worst.is_kill && cli_number(entry, "attempt") >= first_attempt)
            worst = stop;
    }
    return worst;
}

static void print_warning(const struct hive_task *task, struct slow_stop stop)
{
    const char *name = *task->data ? task->data : cli_task_name(task);
    char *warning = slow_stop_warning(stop, name, task->id, *task->service ? hive_task_label(task) : "");
    cli_notice("warning: %s", warning);
    free(warning);
}

/* Warns of the worst stop of the task `id` from `first_attempt` on, which may be LAST_ATTEMPT. Returns false
 * if no leader answers. */
static bool warn_of_attempts(struct cli cli, const char *id, int first_attempt)
{
    struct hive_task task;
    cJSON *json, *problem = cli_swap_problem(NULL);
    cli.is_patient = false;
    cli.reports_outage = true;
    cli.deadline_ms = hive_clock_monotonic_ms() + READ_MS;
    bool has_leader = cli_task_get(&cli, id, &task, &json) != HIVE_EXIT_UNAVAILABLE;
    struct slow_stop stop = first_attempt == LAST_ATTEMPT
                                ? hive_released_slow_stop(task.detail)
                                : find_worst(hive_json_find(json, "events"), first_attempt);
    if (!has_leader)
        cli_notice("warning: it is unknown whether %s was killed, as no leader answers: see 'hive tasks %s'",
                   id, id);
    else if (stop.text)
        print_warning(&task, stop);
    cJSON_Delete(json);
    cJSON_Delete(cli_swap_problem(problem));
    return has_leader;
}

void cli_slow_stops_warn(const struct cli *cli)
{
    const cJSON *entry;
    cJSON_ArrayForEach(entry, watched)
        if (!warn_of_attempts(*cli, entry->string, entry->valueint))
            break;
    cJSON_Delete(watched);
    watched = NULL;
}

void cli_slow_stops_warn_of(const struct cli *cli, const char *id)
{
    warn_of_attempts(*cli, id, LAST_ATTEMPT);
}
