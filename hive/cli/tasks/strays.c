/* Finds the programs that may still run although their task has ended.
 *
 * The leader gives up an attempt on a lost drone if its task is stopped, or can move to another drone. The
 * task then goes on or ends without that drone, but the program runs until the drone returns. The only trace
 * is a "lost" event of the task, with a drone that the cluster does not list. */
#include "cli/tasks/strays.h"

#include "base/drone_label.h"
#include "base/json.h"

struct search {
    const struct cli *cli;
    const struct hive_task *stopped;
    /* The addresses that need no warning: those of the cluster's drones, and those that have had one. NULL
     * until the first lost attempt is found. */
    cJSON *settled;
};

/* Sets `settled` to the addresses of the cluster's drones. If no leader answers, no drone is known to be
 * back. */
static void list_drones(struct search *search)
{
    enum hive_exit ignored;
    cJSON *list = cli_get_pages(search->cli, "/drones?" CLI_PAGE, "drones", &ignored);
    const cJSON *drone, *drones = hive_json_find(list, "drones");
    search->settled = cJSON_CreateArray();
    cJSON_ArrayForEach(drone, drones)
        cJSON_AddItemToArray(search->settled, cJSON_CreateString(json_text(drone, "address")));
    cJSON_Delete(list);
}

/* Warns of the attempts of the task `id` that were lost with a drone which is still absent. */
static void check_attempts(struct search *search, const char *id)
{
    struct hive_task task;
    cJSON *json;
    cli_task_get(search->cli, id, &task, &json);
    const cJSON *entry, *events = hive_json_find(json, "events");
    cJSON_ArrayForEach(entry, events) {
        struct hive_task_event event;
        hive_task_event_read(entry, &event, NULL);
        if (strcmp(event.state, "lost") != 0)
            continue;
        if (!search->settled)
            list_drones(search);
        if (json_list_has(search->settled, event.drone))
            continue;
        cli_notice(
            "warning: %s may still run on %s, which is unreachable: that drone stops %s once it returns",
            cli_task_name(search->stopped), drone_label(event.drone_name, event.drone_hostname, event.drone),
            id);
        cJSON_AddItemToArray(search->settled, cJSON_CreateString(event.drone));
    }
    cJSON_Delete(json);
}

/* Returns false if a listed task cannot have had a lost attempt, so that its events need not be requested. */
static bool may_have_lost_attempt(const struct hive_task *task)
{
    bool was_waiting_for_next_attempt = task->attempt == 1 && !task->assigned_at_ms;
    return hive_task_is(task, "lost") || task->attempt > 1 || was_waiting_for_next_attempt;
}

/* Checks the instances or runs of the stopped task on a page of GET /tasks. */
static enum hive_exit check_page(cJSON *page, void *context)
{
    struct search *search = context;
    const char *id = search->stopped->id;
    const cJSON *entry, *entries = hive_json_find(page, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        bool is_part = strcmp(task.service, id) == 0 || strcmp(task.scheduled_by, id) == 0;
        if (is_part && may_have_lost_attempt(&task))
            check_attempts(search, task.id);
    }
    return HIVE_EXIT_OK;
}

void cli_strays_warn(const struct cli *cli, const struct hive_task *stopped)
{
    struct search search = {.cli = cli, .stopped = stopped};
    cJSON *problem = cli_swap_problem(NULL);
    if (stopped->is_service || stopped->is_schedule) {
        const char *filter = *stopped->name ? "/tasks?" CLI_PAGE "&name=" : "/tasks?" CLI_PAGE;
        char *path = cli_path(filter, stopped->name, "");
        cli_each_page(cli, path, check_page, &search);
        free(path);
    } else if (may_have_lost_attempt(stopped)) {
        check_attempts(&search, stopped->id);
    }
    cJSON_Delete(cli_swap_problem(problem));
    cJSON_Delete(search.settled);
}
