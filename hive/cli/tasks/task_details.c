/* hive tasks ID: one task with its events, and the instances of a service. */
#include <errno.h>
#include <signal.h>

#include "base/drone_label.h"
#include "base/json.h"
#include "base/usage.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"

static void print_line(const char *name, const char *text)
{
    struct hive_buffer safe = {0};
    hive_terminal_escape(&safe, cli_or_dash(text), strlen(cli_or_dash(text)));
    printf("%-10s %s\n", name, safe.data);
    hive_buffer_finish(&safe);
}

static void print_time(const char *name, int64_t unix_ms, int64_t now_ms)
{
    char text[HIVE_CLOCK_TEXT_BYTES] = "", age[32] = "", line[HIVE_CLOCK_TEXT_BYTES + 48] = "";
    if (unix_ms) {
        hive_clock_format(unix_ms, text);
        char *fraction = strchr(text, '.'); /* dropped, since it differs between requests */
        if (fraction)
            memcpy(fraction, "Z", 2);
        bool is_ahead = unix_ms > now_ms;
        hive_format_age(is_ahead ? unix_ms - now_ms : cli_table_age_ms(now_ms, unix_ms), age);
        snprintf(line, sizeof line, !now_ms ? "%s" : is_ahead ? "%s (in %s)" : "%s (%s ago)", text, age);
    }
    print_line(name, line);
}

/* Writes how a program has ended to `text`: "exit code 3", "ended by signal 9 (KILL)", or "" if unknown. */
static void format_exit(int exit_code, int signal_number, char text[64])
{
    const char *name = signal_number > 0 && signal_number < NSIG ? sigabbrev_np(signal_number) : NULL;
    text[0] = '\0';
    if (signal_number)
        snprintf(text, 64, "ended by signal %d (%s)", signal_number, cli_or_dash(name));
    else if (exit_code >= 0)
        snprintf(text, 64, "exit code %d", exit_code);
}

static const struct cli_table_column event_columns[] = {
    {"AGE", true}, {"ATTEMPT", true}, {"DRONE", false}, {"STATE", false}, {"DETAIL", false},
};

static int add_event(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct hive_task_event event;
    if (hive_task_event_read(entry, &event, error))
        return -EINVAL;
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), event.time_ms));
    cli_table_add(table, "%d", event.attempt);
    cli_table_add(table, "%s", cli_or_dash(drone_label(event.drone_name, event.drone_hostname, event.drone)));
    cli_table_add(table, "%s", event.state);
    cli_table_add(table, "%s", cli_or_dash(event.detail));
    return 0;
}

/* Prints the table of the task's events, which shows what has become of each attempt. */
static enum hive_exit print_events(const cJSON *json)
{
    const cJSON *events = cJSON_GetObjectItemCaseSensitive(json, "events");
    if (!events || !events->child)
        return HIVE_EXIT_OK;
    puts("");
    return cli_print_rows("events", CLI_TABLE_WITH_REASONS(event_columns), json, events, add_event);
}

static const struct cli_table_column revision_columns[] = {
    {"REVISION", true},
    {"AGE", true},
    {"STATE", false},
    {"COMMAND", false},
};

static int add_revision(struct cli_table *table, const cJSON *json, const cJSON *entry,
                        struct hive_error *error)
{
    const char *state, *text;
    int64_t number, created_at_ms;
    if (hive_json_int(entry, "revision", 1, INT32_MAX, &number, error) ||
        hive_json_int(entry, "created_at_ms", 0, INT64_MAX, &created_at_ms, error) ||
        hive_json_string(entry, "state", &state, error) || hive_json_string(entry, "text", &text, error))
        return -EINVAL;
    cli_table_add(table, "%d", (int)number);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), created_at_ms));
    cli_table_add(table, "%s", number == hive_task_of(json).revision ? "current" : state);
    cli_table_add(table, "%s", text);
    return 0;
}

static enum hive_exit print_revisions(const cJSON *json)
{
    const cJSON *revisions = cJSON_GetObjectItemCaseSensitive(json, "revisions");
    if (cJSON_GetArraySize(revisions) < 2)
        return HIVE_EXIT_OK;
    puts("");
    return cli_print_rows("revisions", CLI_TABLE(revision_columns), json, revisions, add_revision);
}

static void print_progress(const struct hive_task *task)
{
    if (task->rolled_back_from)
        printf("%-10s %d, rolled back from %d\n", "revision", task->revision, task->rolled_back_from);
    else if (task->has_revision)
        printf("%-10s %d\n", "revision", task->revision);
    if (*task->order)
        print_line("order", task->has_stopped_first ? "start-first, but the last update had no room for that"
                                                    : task->order);
    if (*task->data)
        print_line("data", task->data);
    if (task->has_progress) {
        char *text = hive_format("%s: %s", task->phase, task->progress);
        print_line("progress", text);
        free(text);
    }
}

static void print_ports(const cJSON *ports)
{
    const cJSON *port;
    cJSON_ArrayForEach(port, ports) {
        char *text = hive_format("%s %d", port->string, port->valueint);
        print_line(port == ports->child ? "ports" : "", text);
        free(text);
    }
}

static void print_usage(const struct hive_task *task)
{
    char text[HIVE_USAGE_TEXT_BYTES];
    struct hive_usage usage;
    if (!hive_usage_read(task->usage, &usage))
        return;
    hive_usage_format_cpu(usage.cpu_percent, text);
    print_line("cpu", text);
    hive_usage_format_bytes(usage.memory_bytes, text);
    print_line("memory", text);
    hive_usage_finish(&usage);
}

static void print_restart(const struct hive_task *task, int64_t now_ms)
{
    char left[HIVE_AGE_BYTES], line[80];
    bool is_waiting = strcmp(task->state, "pending") == 0 && task->restart_at_ms > now_ms;
    hive_format_age(is_waiting ? task->restart_at_ms - now_ms : 0, left);
    snprintf(line, sizeof line, is_waiting ? "%s, next attempt in %s" : "%s", task->restart, left);
    print_line("restart", line);
}

static void print_schedule(const struct hive_task *task, int64_t now_ms)
{
    if (task->is_run)
        print_line("run of", task->scheduled_by);
    if (!task->is_schedule)
        return;
    print_line("schedule", task->schedule);
    print_line("time zone", task->timezone);
    print_time("next run", task->next_run_at_ms, now_ms);
}

static enum hive_exit print_task(const cJSON *json)
{
    struct hive_task task;
    struct hive_error error = {{0}};
    if (hive_task_read(json, &task, &error))
        return cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message);

    bool needs_drone = !task.is_service && !task.is_schedule;
    print_line("id", task.id);
    print_line("name", hive_task_label(&task));
    print_line("state", cli_task_state(&task));
    print_line(*task.restart ? "command" : "text", task.text);
    if (needs_drone) {
        print_line("drone", cli_task_drone(&task));
        printf("%-10s %d\n", "attempt", task.attempt);
    }
    print_line("detail", *task.waiting_for ? task.waiting_for : task.detail);
    if (strcmp(task.state, "held") == 0)
        printf("%-10s 'hive tasks release %s' starts it\n", "next", task.id);
    if (task.is_service)
        printf("%-10s %d\n", "replicas", task.replicas);
    if (task.outdated)
        printf("%-10s %d\n", "outdated", task.outdated);
    print_progress(&task);
    print_schedule(&task, cli_now_ms(json));
    print_ports(task.ports);
    print_usage(&task);
    if (*task.restart && needs_drone) {
        char result_text[64];
        format_exit(task.exit_code, task.signal, result_text);
        print_line("result", result_text);
        print_restart(&task, cli_now_ms(json));
    }
    print_time("submitted", task.submitted_at_ms, cli_now_ms(json));
    if (needs_drone)
        print_time("assigned", task.assigned_at_ms, cli_now_ms(json));
    if (*task.restart && needs_drone)
        print_time("started", task.started_at_ms, cli_now_ms(json));
    print_time("finished", task.finished_at_ms, cli_now_ms(json));
    return task.is_service ? print_revisions(json) : print_events(json);
}

static const struct cli_table_column instance_columns[] = {
    {"INSTANCE", false}, {"STATE", false}, {"ATTEMPT", true},
    {"DRONE", false},    {"PORTS", false}, {"DETAIL", false},
};

static void add_ports(struct cli_table *table, const cJSON *ports)
{
    struct hive_buffer text = {0};
    const cJSON *port;
    cJSON_ArrayForEach(port, ports) {
        hive_buffer_format(&text, "%s%s=%d", text.size ? "," : "", port->string, port->valueint);
    }
    cli_table_add(table, "%s", cli_or_dash(text.data));
    hive_buffer_finish(&text);
}

static int add_instance(struct cli_table *table, const cJSON *json, const cJSON *entry,
                        struct hive_error *error)
{
    struct hive_task task;
    int result = hive_task_read(entry, &task, error);
    if (!result && strcmp(task.service, json_text(json, "service")) == 0) {
        bool has_ended = strcmp(task.state, "pending") == 0 && task.restart_at_ms;
        cli_table_add(table, "%s", task.id);
        cli_table_add(table, "%s", cli_task_state(&task));
        cli_table_add(table, "%d", task.attempt);
        cli_table_add(table, "%s", cli_task_drone(&task));
        add_ports(table, task.ports);
        int64_t now_ms = cli_now_ms(json);
        bool is_pausing = has_ended && now_ms && task.restart_at_ms > now_ms;
        char left[HIVE_AGE_BYTES] = "";
        if (is_pausing)
            hive_format_age(task.restart_at_ms - now_ms, left);
        cli_table_add(table, "%s%s%s",
                      has_ended            ? cli_task_failure(&task)
                      : task.is_superseded ? "outdated"
                                           : cli_or_dash(task.detail),
                      is_pausing ? "; next attempt in " : "", left);
    }
    return result;
}

static enum hive_exit print_instances(const cJSON *json)
{
    int64_t replicas = 0;
    const char *service = json_text(json, "service");
    hive_json_int(json, "replicas", 0, HIVE_REPLICAS, &replicas, NULL);
    int count = cli_task_instances(json, service);
    if (hive_json_has(json, "replicas"))
        printf("\n%d of %d instances run\n", cli_task_running_instances(json, service, false), (int)replicas);
    else if (count)
        puts("");
    if (!count)
        return HIVE_EXIT_OK;
    return cli_print_rows("tasks", CLI_TABLE_WITH_REASONS(instance_columns), json,
                          cJSON_GetObjectItemCaseSensitive(json, "tasks"), add_instance);
}

/* Replaces the detail of the service's instances that do not run yet by what they wait for. Finding that
 * reason takes a request, so it is done once for all instances in the same state, which have the same
 * reason. */
static void explain_waiting(const struct cli *cli, cJSON *json, const char *service)
{
    static const char *const waiting[] = {"pending", "assigned"};
    cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) {
        cJSON *explained = NULL;
        cJSON_ArrayForEach(entry, entries) {
            struct hive_task task = hive_task_of(entry);
            enum hive_exit exit_status;
            if (strcmp(task.service, service) != 0 || !hive_task_is(&task, waiting[i]) || task.restart_at_ms)
                continue;
            if (!explained) {
                char *path = cli_path("/tasks/", task.id, "");
                explained = cli_get_json(cli, path, &exit_status);
                free(path);
            }
            const char *reason = hive_task_of(explained).waiting_for;
            if (*reason)
                cJSON_ReplaceItemInObjectCaseSensitive(entry, "detail", cJSON_CreateString(reason));
        }
        cJSON_Delete(explained);
    }
}

/* Fetches and prints the table of a service's instances. `replicas` is -1 if the service has ended. */
static enum hive_exit list_instances(const struct cli *cli, const char *service, int replicas)
{
    enum hive_exit exit_status;
    cJSON *json = cli_task_unfinished(cli, &exit_status);
    if (!json)
        return exit_status;
    explain_waiting(cli, json, service);
    cJSON_AddStringToObject(json, "service", service);
    if (replicas >= 0)
        cJSON_AddNumberToObject(json, "replicas", replicas);
    return cli_print(cli, json, print_instances);
}

#define SHOWN_RUNS 10

static const struct cli_table_column run_columns[] = {
    {"RUN", false}, {"AGE", true}, {"STATE", false}, {"TOOK", true}, {"DRONE", false}, {"DETAIL", false},
};

static int add_run(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct hive_task run;
    int result = hive_task_read(entry, &run, error);
    if (result)
        return result;
    cli_table_add(table, "%s", run.id);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), run.submitted_at_ms));
    cli_table_add(table, "%s", cli_task_state(&run));
    if (run.started_at_ms && run.finished_at_ms)
        cli_table_add_age(table, cli_table_age_ms(run.finished_at_ms, run.started_at_ms));
    else
        cli_table_add(table, "-");
    cli_table_add(table, "%s", cli_task_drone(&run));
    cli_table_add(table, "%s", cli_or_dash(*run.waiting_for ? run.waiting_for : run.detail));
    return 0;
}

static enum hive_exit print_runs(const cJSON *json)
{
    cJSON *runs = cJSON_CreateArray(), *entry;
    enum hive_exit result = HIVE_EXIT_OK;
    cJSON_ArrayForEach(entry, cJSON_GetObjectItemCaseSensitive(json, "tasks")) {
        if (hive_task_of(entry).is_run)
            cJSON_AddItemReferenceToArray(runs, entry);
        if (cJSON_GetArraySize(runs) > SHOWN_RUNS)
            cJSON_DeleteItemFromArray(runs, 0);
    }
    if (runs->child) {
        puts("");
        result = cli_print_rows("tasks", CLI_TABLE_WITH_REASONS(run_columns), json, runs, add_run);
    }
    cJSON_Delete(runs);
    return result;
}

/* Fetches and prints the latest runs of all schedules that have had this name. */
static enum hive_exit list_runs(const struct cli *cli, const char *name)
{
    enum hive_exit result;
    cJSON *json = cli_task_named(cli, name, &result);
    return json ? cli_print(cli, json, print_runs) : result;
}

enum hive_exit cli_task_show(const struct cli *cli, const char *id, bool must_wait)
{
    enum hive_exit exit_status;
    cJSON *json = NULL;
    char *path = cli_path("/tasks/", id, "");
    if (must_wait)
        exit_status = cli_task_await_end(cli, id, &json);
    else
        json = cli_get_json(cli, path, &exit_status);
    free(path);
    struct hive_task task = hive_task_of(json);
    bool has_instances = task.is_service && !cli->json;
    int replicas = hive_task_is_finished(&task) ? -1 : task.replicas;
    char *schedule = task.is_schedule && !cli->json ? hive_strdup(hive_task_label(&task)) : NULL;
    enum hive_exit printed = json ? cli_print(cli, json, print_task) : HIVE_EXIT_OK;
    if (has_instances && printed == HIVE_EXIT_OK)
        printed = list_instances(cli, id, replicas);
    if (schedule && printed == HIVE_EXIT_OK)
        printed = list_runs(cli, schedule);
    free(schedule);
    return exit_status == HIVE_EXIT_OK ? printed : exit_status;
}
