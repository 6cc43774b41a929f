/* hive tasks: lists tasks, follows the list, and releases held tasks. */
#include <poll.h>
#include <unistd.h>

#include "base/json.h"
#include "base/usage.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "state/tasks.h"

struct tasks {
    struct cli cli;
    bool all, wait, usage;
    int state; /* of the tasks to list: index into `states`; -1: any */
};

static const char *const states[] = {"held",   "pending", "assigned", "running", "stopping",  "succeeded",
                                     "failed", "stopped", "lost",     "service", "scheduled", NULL};

const struct hive_option cli_tasks_options[] = {
    {"state", 's', HIVE_OPTION_CHOICE, CLI_AT(tasks, state), .is_selector = true, .argument = "STATE",
     .help = "List only tasks in this state: pending, running, succeeded, failed … A task that is 'stopping' "
             "is also in the state 'assigned' or 'running'",
     .choices = states},
    {"all", 0, HIVE_OPTION_FLAG, CLI_AT(tasks, all), .help = "release: all held tasks"},
    {"usage", 0, HIVE_OPTION_FLAG, CLI_AT(tasks, usage),
     .help = "Add the columns CPU and MEM, which a terminal gets whenever programs run"},
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(tasks, wait),
     .help = "Wait until task ID is finished, at most --timeout (10s). Exit status 0: it succeeded, 1: it "
             "failed or was stopped, 9: it is not finished yet. Without ID: follow the list until Ctrl-C"},
    CLI_OPTIONS,
};

static const struct cli_table_column columns[] = {
    {"ID", false},    {"STATE", false}, {"ATTEMPT", true}, {"AGE", true},
    {"DRONE", false}, {"NAME", false},  {"TEXT", false},
};

static const struct cli_table_column usage_columns[] = {
    {"ID", false}, {"STATE", false}, {"ATTEMPT", true}, {"AGE", true},   {"CPU", true},
    {"MEM", true}, {"DRONE", false}, {"NAME", false},   {"TEXT", false},
};

static void add_usage(struct cli_table *table, const struct hive_task *task)
{
    char cpu[HIVE_USAGE_TEXT_BYTES] = "-", memory[HIVE_USAGE_TEXT_BYTES] = "-";
    struct hive_usage usage;
    if (hive_usage_read(task->usage, &usage)) {
        hive_usage_format_cpu(usage.cpu_percent, cpu);
        hive_usage_format_bytes(usage.memory_bytes, memory);
    }
    cli_table_add(table, "%s", cpu);
    cli_table_add(table, "%s", memory);
    hive_usage_finish(&usage);
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct hive_task task;
    int result = hive_task_read(entry, &task, error);
    cli_table_add(table, "%s", task.id);
    cli_table_add(table, "%s", cli_task_state(&task));
    cli_table_add(table, "%d", task.attempt);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), task.submitted_at_ms));
    if (table->columns == usage_columns)
        add_usage(table, &task);
    cli_table_add(table, "%s", cli_task_drone(&task));
    cli_table_add(table, "%s", cli_or_dash(hive_task_label(&task)));
    bool is_logged_text = strcmp(task.kind, "text") == 0 && hive_task_is(&task, "succeeded");
    bool is_for_person = isatty(STDOUT_FILENO); /* scripts read the text itself */
    cli_table_add(table, "%s%s", is_logged_text && is_for_person ? "(only logged, not run) " : "",
                  cli_or_dash(task.text));
    return result;
}

static enum hive_exit print_with_usage(const cJSON *json)
{
    return cli_print_rows("tasks", CLI_TABLE(usage_columns), json, hive_json_find(json, "tasks"), add_row);
}

/* Scripts rely on the columns, so only a person gets more without asking. */
static enum hive_exit print_tasks(const cJSON *json)
{
    const cJSON *entry, *entries = hive_json_find(json, "tasks");
    bool is_terminal = isatty(STDOUT_FILENO);
    cJSON_ArrayForEach(entry, entries) {
        if (is_terminal && hive_json_has(entry, "usage"))
            return print_with_usage(json);
    }
    return cli_print_rows("tasks", CLI_TABLE(columns), json, entries, add_row);
}

static cJSON *get_tasks(const struct tasks *tasks, enum hive_exit *exit_status)
{
    cJSON *json = cli_get_pages(&tasks->cli, "/tasks?" CLI_PAGE, "tasks", exit_status);
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    for (cJSON *entry = entries && tasks->state >= 0 ? entries->child : NULL, *next; entry; entry = next) {
        struct hive_task task = hive_task_of(entry);
        next = entry->next;
        if (!hive_task_is(&task, states[tasks->state]) &&
            strcmp(cli_task_state(&task), states[tasks->state]) != 0)
            cJSON_Delete(cJSON_DetachItemViaPointer(entries, entry));
    }
    return json;
}

/* The list has no column for reasons, and scripts rely on its columns. So a person gets the command that
 * shows the reason, for the newest task that has one. */
static enum hive_exit print_tasks_and_hint(const cJSON *json)
{
    enum hive_exit exit_status = print_tasks(json);
    const char *id = "", *what = NULL;
    const cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        bool has_failed = hive_task_is(&task, "failed");
        if (has_failed || hive_task_is(&task, "pending")) {
            id = task.id;
            what = has_failed ? "has failed" : "waits";
        }
    }
    if (what && exit_status == HIVE_EXIT_OK && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO))
        cli_notice("'hive tasks %s' shows why it %s", id, what);
    return exit_status;
}

static enum hive_exit list_tasks(const struct tasks *tasks)
{
    enum hive_exit exit_status;
    cJSON *json = get_tasks(tasks, &exit_status);
    if (json && tasks->usage)
        return cli_print(&tasks->cli, json, print_with_usage);
    return json ? cli_print(&tasks->cli, json, tasks->cli.quiet ? print_tasks : print_tasks_and_hint)
                : exit_status;
}

/* ---- the list as it changes ---- */

#define LOOK_MS      200
#define TASKS_PER_MS 10 /* a long list is requested less often */

static uint64_t number_of(const cJSON *entry)
{
    return fsm_task_number(json_text(entry, "id"));
}

static bool is_same(const cJSON *a, const cJSON *b)
{
    static const char *const shown[] = {"id", "state", "stopping", "attempt", "drone"};
    for (size_t i = 0; i < sizeof shown / sizeof *shown; i++) {
        const cJSON *before = cJSON_GetObjectItemCaseSensitive(a, shown[i]),
                    *now = cJSON_GetObjectItemCaseSensitive(b, shown[i]);
        if ((before || now) && !cJSON_Compare(before, now, true)) /* texts have no "stopping" */
            return false;
    }
    return true;
}

/* The tasks that are new or have changed, as an array that refers to `json`. Lists are sorted by number. */
static cJSON *changes_since(const cJSON *before, const cJSON *json)
{
    const cJSON *old = before ? cJSON_GetObjectItemCaseSensitive(before, "tasks")->child : NULL;
    cJSON *changes = cJSON_CreateArray(), *entry;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        while (old && number_of(old) < number_of(entry))
            old = old->next;
        if (!old || !is_same(old, entry))
            cJSON_AddItemReferenceToArray(changes, entry);
    }
    return changes;
}

/* Prints a line for each change. */
static enum hive_exit print_changes(const struct cli *cli, struct cli_table *table, const cJSON *before,
                                    const cJSON *json)
{
    cJSON *changes = changes_since(before, json);
    while (cli->json && changes->child)
        cli_print_json(cJSON_DetachItemFromArray(changes, 0));
    enum hive_exit exit_status =
        cli->json ? HIVE_EXIT_OK : cli_print_more("tasks", table, json, changes, add_row);
    cJSON_Delete(changes);
    return exit_status;
}

/* Removes the oldest tasks, first those that have ended, until there are `most`. Returns how many. */
static int shorten(cJSON *entries, int most)
{
    int surplus = cJSON_GetArraySize(entries) - most, removed = 0;
    for (int with_unfinished = 0; with_unfinished <= 1; with_unfinished++)
        for (cJSON *entry = entries->child, *next; entry && removed < surplus; entry = next) {
            struct hive_task task = hive_task_of(entry);
            next = entry->next;
            if (with_unfinished || hive_task_is_finished(&task)) {
                cJSON_Delete(cJSON_DetachItemViaPointer(entries, entry));
                removed++;
            }
        }
    return removed;
}

/* Replaces the `*drawn` lines above the cursor by as many tasks as the terminal has room for. */
static enum hive_exit redraw(cJSON *json, int screen_lines, int *drawn)
{
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    int hidden = shorten(entries, screen_lines > 4 ? screen_lines - 3 : 1);
    if (*drawn)
        printf("\033[%dA", *drawn);
    fputs("\r\033[J\033[?7l", stdout); /* a row that is too long does not continue in the next line */
    enum hive_exit exit_status = print_tasks(json);
    if (hidden)
        printf("%d more: see 'hive tasks'\n", hidden);
    fputs("\033[?7h", stdout);
    *drawn = 1 + cJSON_GetArraySize(entries) + (hidden > 0);
    return exit_status;
}

/* SIGINT ends it, as does the end of the program that reads its output. */
static enum hive_exit follow_tasks(struct tasks *tasks)
{
    const struct cli *cli = &tasks->cli;
    enum hive_exit exit_status;
    struct cli_table table = tasks->usage ? CLI_TABLE(usage_columns) : CLI_TABLE(columns);
    struct pollfd reader = {.fd = STDOUT_FILENO};
    cJSON *before = NULL, *json;
    int drawn = 0, pause_ms = 0;
    static char screen[64 * 1024]; /* so that a terminal shows no half of a list; glibc's own has 1 KiB */
    setvbuf(stdout, screen, _IOFBF, sizeof screen);
    tasks->cli.is_patient = true;
    do {
        json = get_tasks(tasks, &exit_status);
        if (!json)
            break;
        pause_ms =
            LOOK_MS + cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(json, "tasks")) / TASKS_PER_MS;
        int screen_lines = cli->json ? 0 : cli_screen_lines();
        exit_status =
            screen_lines ? redraw(json, screen_lines, &drawn) : print_changes(cli, &table, before, json);
        cJSON_Delete(before);
        before = json;
    } while (exit_status == HIVE_EXIT_OK && fflush(stdout) == 0 && poll(&reader, 1, pause_ms) == 0);
    cJSON_Delete(before);
    cli_table_finish(&table);
    return exit_status;
}

static enum hive_exit find_and_show_task(const struct tasks *tasks)
{
    char id[HIVE_ID_BYTES];
    enum hive_exit exit_status = cli_task_find(&tasks->cli, tasks->cli.arguments.items[0], false, id);
    return exit_status == HIVE_EXIT_OK ? cli_task_show(&tasks->cli, id, tasks->wait) : exit_status;
}

/* Releases one task, or "all". Adds to `*released`. */
static enum hive_exit release(const struct cli *cli, const char *id, int64_t *released)
{
    char *path = cli_path("/tasks/", id, "/release");
    enum hive_exit exit_status;
    cJSON *json = cli_call_json(cli, (struct hive_call){.method = "POST", .path = path, .is_keyed = true},
                                NULL, &exit_status);
    *released += cli_number(json, "released");
    const char *drone;
    if (hive_json_string(json, "awaited_drone", &drone, NULL) == 0)
        cli_notice("services with new data wait until all drones of the backup are back, such as %s; "
                   "if some will not return, run 'hive data confirm'",
                   drone);
    cJSON_Delete(json);
    free(path);
    return exit_status;
}

static enum hive_exit release_tasks(const struct tasks *tasks)
{
    const struct cli *cli = &tasks->cli;
    enum hive_exit exit_status = HIVE_EXIT_OK;
    int64_t released = 0;
    if (tasks->all == (cli->arguments.count > 1))
        return cli_fail(HIVE_EXIT_USAGE,
                        "give the ids of the tasks to release, or --all; 'hive tasks' lists them");
    if (tasks->all)
        exit_status = release(cli, "all", &released);
    for (size_t i = 1; i < cli->arguments.count && exit_status == HIVE_EXIT_OK; i++) {
        char id[HIVE_ID_BYTES];
        exit_status = cli_task_find(cli, cli->arguments.items[i], false, id);
        if (exit_status == HIVE_EXIT_OK)
            exit_status = release(cli, id, &released);
    }
    if (exit_status != HIVE_EXIT_OK && released)
        return cli_fail(HIVE_EXIT_INCOMPLETE, "%lld released before an error occurred", (long long)released);
    if (exit_status != HIVE_EXIT_OK)
        return exit_status;
    if (cli->json)
        printf("{\"released\":%lld}\n", (long long)released);
    else
        printf("%lld released\n", (long long)released);
    return HIVE_EXIT_OK;
}

/* Without anything to release, the word may be the name of a program. Texts do not count: every local user
 * can submit them. */
static enum hive_exit release_or_show(const struct tasks *tasks)
{
    enum hive_exit exit_status = HIVE_EXIT_OK;
    if (tasks->all || tasks->cli.arguments.count > 1)
        return release_tasks(tasks);
    cJSON *json = cli_get_pages(&tasks->cli, "/tasks?name=release", "tasks", &exit_status);
    const cJSON *entry;
    bool is_name = false;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        is_name |= strcmp(hive_task_of(entry).kind, "text") != 0;
    }
    cJSON_Delete(json);
    return exit_status != HIVE_EXIT_OK ? exit_status
           : is_name                   ? find_and_show_task(tasks)
                                       : release_tasks(tasks);
}

static int run_tasks(struct tasks *tasks)
{
    const struct hive_strings *arguments = &tasks->cli.arguments;
    if (tasks->wait && arguments->count == 1)
        tasks->cli.deadline_ms = hive_clock_monotonic_ms() + tasks->cli.timeout_ms;
    if (tasks->state >= 0 && arguments->count)
        return cli_fail(HIVE_EXIT_USAGE, "--state is for the list of tasks");
    if (arguments->count && strcmp(arguments->items[0], "release") == 0)
        return release_or_show(tasks);
    if (tasks->all || arguments->count > 1)
        return cli_fail(HIVE_EXIT_USAGE, "give at most one ID; --all and several IDs are for 'release'");
    if (tasks->wait && !arguments->count)
        return follow_tasks(tasks);
    return arguments->count ? find_and_show_task(tasks) : list_tasks(tasks);
}

CLI_DEFINE(tasks, struct tasks, run_tasks, .cli.timeout_ms = CLI_TIMEOUT_MS, .state = -1);
