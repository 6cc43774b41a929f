/* hive apps: one row for each service and job of an application, without their instances and earlier runs. */
#include "cli/tasks/task.h"
#include "hive/memory.h"
#include "hive/terminal.h"

const struct hive_option cli_apps_options[] = {CLI_OPTIONS};

static const struct cli_table_column columns[] = {
    {"NAME", false}, {"KIND", false},      {"STATE", false},  {"READY", true},
    {"AGE", true},   {"PUBLISHED", false}, {"DETAIL", false},
};

struct overview {
    const char *application; /* NULL for all applications */
    cJSON *latest;           /* the task to show for each APPLICATION/NAME */
    int64_t now_ms;
};

/* Records the task to show for each service and job on a page of GET /tasks. Of the tasks with one name, an
 * unfinished one is shown, or else the newest. Pages are in the order of ids. */
static enum hive_exit take_page(cJSON *page, void *context)
{
    struct overview *overview = context;
    const cJSON *entry, *entries = hive_json_find(page, "tasks");
    overview->now_ms = cli_now_ms(page);
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        if (!*task.application || !*task.name || task.is_instance || task.is_run ||
            (overview->application && strcmp(overview->application, task.application) != 0))
            continue;
        char *name = hive_format("%s/%s", task.application, task.name);
        struct hive_task earlier = hive_task_of(hive_json_find(overview->latest, name));
        if (!*earlier.id || hive_task_is_finished(&earlier) || !hive_task_is_finished(&task)) {
            cJSON_DeleteItemFromObjectCaseSensitive(overview->latest, name);
            cJSON_AddItemToObject(overview->latest, name, cJSON_Duplicate(entry, true));
        }
        free(name);
    }
    return HIVE_EXIT_OK;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(cJSON *const *)a)->string, (*(cJSON *const *)b)->string);
}

/* Moves the recorded tasks into a new document like that of GET /tasks, sorted by name, and returns it. */
static cJSON *sort(struct overview *overview)
{
    size_t count = (size_t)cJSON_GetArraySize(overview->latest);
    cJSON **tasks = hive_calloc(count + 1, sizeof *tasks);
    cJSON *document = cJSON_CreateObject(), *list = cJSON_AddArrayToObject(document, "tasks");
    for (size_t i = 0; i < count; i++)
        tasks[i] = cJSON_DetachItemFromArray(overview->latest, 0);
    qsort(tasks, count, sizeof *tasks, compare_names);
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, tasks[i]);
    cJSON_AddNumberToObject(document, "now_ms", (double)overview->now_ms);
    free(tasks);
    return document;
}

static const char *kind_of(const struct hive_task *task)
{
    if (task->is_service)
        return "service";
    return task->is_schedule ? "schedule" : "job";
}

static bool is_told_by_phase(const char *shortfall)
{
    return strcmp(shortfall, "changing") == 0 || strcmp(shortfall, "starting") == 0;
}

static const char *state_of(const struct hive_task *task)
{
    if (!task->is_service || hive_task_is_finished(task) || hive_task_is(task, "held"))
        return cli_task_state(task);
    if (!task->has_progress)
        return "unknown";
    if (*task->obstacle)
        return strcmp(task->obstacle, "failing") == 0 ? "failing" : "waiting";
    bool is_steady = strcmp(task->phase, "steady") == 0;
    if (*task->shortfall && (is_steady || !is_told_by_phase(task->shortfall)))
        return task->shortfall;
    if (task->is_unhealthy) /* a leader of 1.2.0 reports no shortfall */
        return "unhealthy";
    if (!is_steady)
        return task->phase;
    return task->replicas ? "up" : "idle";
}

static void add_published(struct cli_table *table, const struct hive_task *task)
{
    struct hive_buffer text = {0};
    const cJSON *port;
    cJSON_ArrayForEach(port, task->publish) {
        hive_buffer_format(&text, "%s%s", text.size ? "," : "", cli_or_dash(port->valuestring));
    }
    cli_table_add(table, "%s", cli_or_dash(text.data));
    hive_buffer_finish(&text);
}

static void add_detail(struct cli_table *table, const struct hive_task *task, int64_t now_ms)
{
    char next[HIVE_AGE_BYTES];
    hive_format_age(task->next_run_at_ms - now_ms, next);
    if (task->next_run_at_ms && *task->last_run)
        cli_table_add(table, "last run %s, next in %s", task->last_run_state, next);
    else if (task->next_run_at_ms)
        cli_table_add(table, "next run in %s", next);
    else if (!task->has_progress)
        cli_table_add(table, "%s", cli_or_dash(*task->waiting_for ? task->waiting_for : task->detail));
    else if (*task->obstacle || *task->shortfall || strcmp(task->phase, "steady") != 0)
        cli_table_add(table, "%s", task->progress);
    else if (task->rolled_back_from)
        cli_table_add(table, "revision %d, rolled back from %d", task->revision, task->rolled_back_from);
    else
        cli_table_add(table, "revision %d", task->revision);
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct hive_task task;
    int result = hive_task_read(entry, &task, error);
    if (result)
        return result;
    cli_table_add(table, "%s/%s", task.application, task.name);
    cli_table_add(table, "%s", kind_of(&task));
    cli_table_add(table, "%s", state_of(&task));
    if (task.is_service && !hive_task_is_finished(&task))
        cli_table_add(table, "%d/%d", task.running, task.replicas);
    else
        cli_table_add(table, "-");
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), task.submitted_at_ms));
    add_published(table, &task);
    add_detail(table, &task, cli_now_ms(json));
    return 0;
}

static enum hive_exit print(const cJSON *json)
{
    const cJSON *tasks = hive_json_find(json, "tasks");
    if (!tasks->child) {
        cli_notice("the leader reports no application: 'hive apply' starts one");
        return HIVE_EXIT_OK;
    }
    return cli_print_rows("tasks", CLI_TABLE_WITH_REASONS(columns), json, tasks, add_row);
}

static int run_apps(struct cli *cli)
{
    struct overview overview = {.application = cli->arguments.count ? cli->arguments.items[0] : NULL,
                                .latest = cJSON_CreateObject()};
    enum hive_exit result = cli_each_page(cli, "/tasks?" CLI_PAGE, take_page, &overview);
    if (!result && overview.application && !overview.latest->child)
        result =
            cli_fail(HIVE_EXIT_NOT_FOUND, "the leader reports no application '%s': 'hive apps' lists them",
                     overview.application);
    if (!result)
        result = cli_print(cli, sort(&overview), print);
    cJSON_Delete(overview.latest);
    return (int)result;
}

CLI_DEFINE(apps, struct cli, run_apps, .timeout_ms = CLI_TIMEOUT_MS);
