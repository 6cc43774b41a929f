/* hive submit and hive tasks: what the drones do. The verbs for programs are in run.c. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "cli/task.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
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

static bool is_finished(const char *state)
{
    static const char *const unfinished[] = {"held", "pending", "assigned", "running", "service"};
    for (size_t i = 0; i < sizeof unfinished / sizeof *unfinished; i++)
        if (strcmp(state, unfinished[i]) == 0)
            return false;
    return true;
}

bool cli_task_is_finished(const struct cli_task *task)
{
    return is_finished(task->state);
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
           (is_finished(state) ? 0 : 1 + hive_json_has(entry, "replicas"));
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
        count += *service && strcmp(of, service) == 0 && !is_finished(state);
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

/* Waits until the task is finished. Returns HIVE_EXIT_OK if it succeeded, HIVE_EXIT_FAILED with `*json` if it
 * failed, and HIVE_EXIT_PENDING if it is not finished; otherwise, it could not be read. `*json` is its last
 * known state, for the caller to delete, or NULL. */
static enum hive_exit wait_for_task(const struct cli *cli, const char *id, cJSON **json)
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

/* ---- submit ---- */

struct submit {
    struct cli cli;
    const char *name;
    bool wait;
};

const struct hive_option cli_submit_options[] = {
    {.name = "name",
     .letter = 'n',
     .type = HIVE_OPTION_STRING,
     .offset = offsetof(struct submit, name),
     .argument = "NAME",
     .help = "A name for the task, shown in lists"},
    {.name = "wait",
     .letter = 'w',
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct submit, wait),
     .help = "Wait until the task is finished, at most --timeout (10s). Exit status 0: it succeeded, 1: it "
             "failed, 9: it is not finished yet (to keep waiting: 'hive tasks ID --wait')"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

static void join(const struct hive_strings *words, struct hive_buffer *text)
{
    for (size_t i = 0; i < words->count; i++)
        hive_buffer_format(text, "%s%s", i ? " " : "", words->items[i]);
}

/* Writes the request's body. Returns false with a message if the task is not UTF-8. */
static bool build_body(const struct submit *submit, struct hive_buffer *body)
{
    struct hive_buffer text = {0};
    join(&submit->cli.arguments, &text);
    bool is_text = hive_is_utf8(text.data, text.size) &&
                   (!submit->name || hive_is_utf8(submit->name, strlen(submit->name)));
    hive_buffer_append_text(body, "{\"text\":");
    hive_json_append_string(body, text.data, text.size);
    if (submit->name) {
        hive_buffer_append_text(body, ",\"name\":");
        hive_json_append_string(body, submit->name, strlen(submit->name));
    }
    hive_buffer_append_text(body, "}");
    hive_buffer_finish(&text);
    if (!is_text)
        cli_fail(HIVE_EXIT_USAGE, "the text of a task must be UTF-8");
    return is_text;
}

/* The task exists, so no exit status may suggest that it was not accepted. */
static enum hive_exit wait_for_result(const struct submit *submit, const char *id)
{
    cJSON *json;
    enum hive_exit exit_status = wait_for_task(&submit->cli, id, &json);
    bool is_known = exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_PENDING ||
                    (exit_status == HIVE_EXIT_FAILED && json);
    if (json && submit->cli.json)
        cli_print_json(json);
    else
        cJSON_Delete(json);
    if (is_known)
        return exit_status;
    return cli_fail(HIVE_EXIT_PENDING,
                    "%s was accepted, but its result is not known yet: to keep waiting, run 'hive tasks %s "
                    "--wait --timeout 1h'",
                    id, id);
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

int cli_submit(const struct hive_command *command, int argc, char **argv)
{
    struct submit submit = {.cli.timeout_ms = CLI_TIMEOUT_MS, .cli.check_with = "hive tasks"};
    int exit_status;
    if (!cli_begin(&submit.cli, command, argc, argv, &exit_status))
        return exit_status;
    int64_t deadline_ms = hive_clock_monotonic_ms() + submit.cli.timeout_ms;
    struct hive_buffer body = {0};
    char id[HIVE_ID_BYTES] = "";
    enum hive_exit result = HIVE_EXIT_USAGE;
    cJSON *json = NULL;
    if (build_body(&submit, &body)) {
        struct hive_call call = {.method = "POST",
                                 .path = "/submit_task",
                                 .content_type = "application/json",
                                 .body = body.data,
                                 .body_bytes = body.size,
                                 .is_keyed = true};
        json = cli_call_json(&submit.cli, call, NULL, &result);
    }
    if (json && !submit.cli.quiet && isatty(STDERR_FILENO))
        fputs("hive: a drone prints this text into its log; to run a program, use 'hive run'\n", stderr);
    if (json)
        result = cli_task_print_id(&submit.cli, submit.wait, json, id);
    submit.cli.deadline_ms = deadline_ms;
    submit.cli.reports_outage = true;
    if (result == HIVE_EXIT_OK && submit.wait)
        result = wait_for_result(&submit, id);
    hive_buffer_finish(&body);
    cli_end(&submit.cli);
    return result;
}

/* ---- tasks ---- */

struct tasks {
    struct cli cli;
    bool all, wait;
    int state; /* of the tasks to list: index into `states`; -1: any */
};

static const char *const states[] = {"held",   "pending", "assigned", "running", "stopping", "succeeded",
                                     "failed", "stopped", "lost",     "service", NULL};

const struct hive_option cli_tasks_options[] = {
    {.name = "state",
     .letter = 's',
     .type = HIVE_OPTION_CHOICE,
     .offset = offsetof(struct tasks, state),
     .is_selector = true,
     .argument = "STATE",
     .help = "List only tasks in this state: pending, running, succeeded, failed … A task that is 'stopping' "
             "is also in the state 'assigned' or 'running'",
     .choices = states},
    {.name = "all",
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct tasks, all),
     .help = "release: all held tasks"},
    {.name = "wait",
     .letter = 'w',
     .type = HIVE_OPTION_FLAG,
     .offset = offsetof(struct tasks, wait),
     .help = "Wait until task ID is finished, at most --timeout (10s). Exit status 0: it succeeded, 1: it "
             "failed or was stopped, 9: it is not finished yet. Without ID: follow the list until Ctrl-C"},
    CLI_OPTIONS,
};

static const struct cli_table_column columns[] = {
    {"ID", false},    {"STATE", false}, {"ATTEMPT", true}, {"AGE", true},
    {"DRONE", false}, {"NAME", false},  {"TEXT", false},
};

static const char *or_dash(const char *text)
{
    return text && *text ? text : "-";
}

static const char *drone_of(const struct cli_task *task)
{
    return or_dash(hive_drone_label(task->drone_name, task->drone));
}

/* A task that was asked to stop, but has not ended, no longer counts as running. */
static const char *state_of(const struct cli_task *task)
{
    return task->is_stopping ? "stopping" : task->state;
}

static int add_row(struct cli_table *table, const cJSON *json, const cJSON *entry, struct hive_error *error)
{
    struct cli_task task;
    int result = cli_task_read(entry, &task, error);
    cli_table_add(table, "%s", task.id);
    cli_table_add(table, "%s", state_of(&task));
    cli_table_add(table, "%d", task.attempt);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), task.submitted_at_ms));
    cli_table_add(table, "%s", drone_of(&task));
    cli_table_add(table, "%s", or_dash(task.name));
    cli_table_add(table, "%s", or_dash(task.text));
    cli_task_finish(&task);
    return result;
}

static enum hive_exit print_tasks(const cJSON *json)
{
    return cli_print_rows("tasks", CLI_TABLE(columns), json, cJSON_GetObjectItemCaseSensitive(json, "tasks"),
                          add_row);
}

static void print_line(const char *name, const char *text)
{
    struct hive_buffer safe = {0};
    hive_terminal_escape(&safe, or_dash(text), strlen(or_dash(text)));
    printf("%-10s %s\n", name, safe.data);
    hive_buffer_finish(&safe);
}

static void print_time(const char *name, int64_t unix_ms, int64_t now_ms)
{
    char text[HIVE_CLOCK_TEXT_BYTES] = "", age[32] = "", line[HIVE_CLOCK_TEXT_BYTES + 48] = "";
    if (unix_ms) {
        hive_clock_format(unix_ms, text);
        char *fraction = strchr(text, '.'); /* it is derived from an age, so it differs between requests */
        if (fraction)
            memcpy(fraction, "Z", 2);
        hive_format_age(cli_table_age_ms(now_ms, unix_ms), age);
        snprintf(line, sizeof line, now_ms ? "%s (%s ago)" : "%s", text, age);
    }
    print_line(name, line);
}

/* "exit code 3", "ended by signal 9 (KILL)", or nothing. */
static void format_exit(int exit_code, int signal_number, char text[64])
{
    const char *name = signal_number > 0 && signal_number < NSIG ? sigabbrev_np(signal_number) : NULL;
    text[0] = '\0';
    if (signal_number)
        snprintf(text, 64, "ended by signal %d (%s)", signal_number, or_dash(name));
    else if (exit_code >= 0)
        snprintf(text, 64, "exit code %d", exit_code);
}

static const struct cli_table_column event_columns[] = {
    {"AGE", true}, {"ATTEMPT", true}, {"DRONE", false}, {"STATE", false}, {"DETAIL", false},
};

static int add_event(struct cli_table *table, const cJSON *json, const cJSON *event, struct hive_error *error)
{
    int64_t time_ms = 0, attempt = 0;
    const char *state, *drone = "", *name = "", *detail = NULL;
    if (hive_json_string(event, "state", &state, error) ||
        hive_json_int(event, "time_ms", 0, INT64_MAX, &time_ms, error) ||
        hive_json_int(event, "attempt", 0, INT64_MAX, &attempt, error))
        return -EINVAL;
    hive_json_string(event, "drone_name", &name, NULL);
    hive_json_string(event, "drone", &drone, NULL);
    hive_json_string(event, "detail", &detail, NULL);
    cli_table_add_age(table, cli_table_age_ms(cli_now_ms(json), time_ms));
    cli_table_add(table, "%d", (int)attempt);
    cli_table_add(table, "%s", or_dash(hive_drone_label(name, drone)));
    cli_table_add(table, "%s", state);
    cli_table_add(table, "%s", or_dash(detail));
    return 0;
}

/* What has become of each attempt. */
static enum hive_exit print_events(const cJSON *json)
{
    const cJSON *events = cJSON_GetObjectItemCaseSensitive(json, "events");
    if (!events || !events->child)
        return HIVE_EXIT_OK;
    puts("");
    return cli_print_rows("events", CLI_TABLE_WITH_REASONS(event_columns), json, events, add_event);
}

static void print_ports(const cJSON *json)
{
    const cJSON *port, *ports = cJSON_GetObjectItemCaseSensitive(json, "ports");
    cJSON_ArrayForEach(port, ports) {
        char *text = hive_format("%s %d", port->string, port->valueint);
        print_line(port == ports->child ? "ports" : "", text);
        free(text);
    }
}

static void print_restart(const struct cli_task *task, int64_t now_ms)
{
    char left[HIVE_AGE_BYTES], line[sizeof task->restart + 64];
    bool is_waiting = strcmp(task->state, "pending") == 0 && task->restart_at_ms > now_ms;
    hive_format_age(is_waiting ? task->restart_at_ms - now_ms : 0, left);
    snprintf(line, sizeof line, is_waiting ? "%s, next attempt in %s" : "%s", task->restart, left);
    print_line("restart", line);
}

static enum hive_exit print_task(const cJSON *json)
{
    struct cli_task task;
    struct hive_error error = {{0}};
    int result = cli_task_read(json, &task, &error);
    if (!result) {
        bool is_service = task.replicas >= 0; /* only its instances are on drones */
        char attempt[16];
        snprintf(attempt, sizeof attempt, "%d", task.attempt);
        print_line("id", task.id);
        print_line("name", task.name);
        print_line("state", state_of(&task));
        print_line(*task.restart ? "command" : "text", task.text);
        if (!is_service) {
            print_line("drone", drone_of(&task));
            print_line("attempt", attempt);
        }
        print_line("detail", task.waiting_for ? task.waiting_for : task.detail);
        if (strcmp(task.state, "held") == 0)
            printf("%-10s 'hive tasks release %s' starts it\n", "next", task.id);
        if (is_service)
            printf("%-10s %d\n", "replicas", task.replicas);
        if (task.outdated)
            printf("%-10s %d\n", "outdated", task.outdated);
        print_ports(json);
        if (*task.restart && !is_service) {
            char result_text[64];
            format_exit(task.exit_code, task.signal, result_text);
            print_line("result", result_text);
            print_restart(&task, cli_now_ms(json));
        }
        print_time("submitted", task.submitted_at_ms, cli_now_ms(json));
        if (!is_service)
            print_time("assigned", task.assigned_at_ms, cli_now_ms(json));
        if (*task.restart && !is_service)
            print_time("started", task.started_at_ms, cli_now_ms(json));
        print_time("finished", task.finished_at_ms, cli_now_ms(json));
    }
    cli_task_finish(&task);
    return result ? cli_fail(HIVE_EXIT_FAILED, "the answer is not a valid task: %s", error.message)
                  : print_events(json);
}

static cJSON *get_tasks(const struct tasks *tasks, enum hive_exit *exit_status)
{
    char path[64];
    snprintf(path, sizeof path, "/tasks?limit=%d", HIVE_LIST_ENTRIES);
    cJSON *json = cli_get_pages(&tasks->cli, path, "tasks", exit_status);
    cJSON *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    for (cJSON *entry = entries && tasks->state >= 0 ? entries->child : NULL, *next; entry; entry = next) {
        const char *state = "";
        bool is_stopping = false;
        next = entry->next;
        hive_json_string(entry, "state", &state, NULL);
        hive_json_bool(entry, "stopping", &is_stopping, NULL);
        if (is_stopping && strcmp(states[tasks->state], "stopping") == 0)
            continue;
        if (strcmp(state, states[tasks->state]) != 0)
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
        const char *state = "";
        hive_json_string(entry, "state", &state, NULL);
        bool has_failed = strcmp(state, "failed") == 0;
        if (has_failed || strcmp(state, "pending") == 0) {
            hive_json_string(entry, "id", &id, NULL);
            what = has_failed ? "has failed" : "waits";
        }
    }
    if (what && exit_status == HIVE_EXIT_OK && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO))
        cli_fail(HIVE_EXIT_OK, "'hive tasks %s' shows why it %s", id, what);
    return exit_status;
}

static enum hive_exit list_tasks(const struct tasks *tasks)
{
    enum hive_exit exit_status;
    cJSON *json = get_tasks(tasks, &exit_status);
    return json ? cli_print(&tasks->cli, json, tasks->cli.quiet ? print_tasks : print_tasks_and_hint)
                : exit_status;
}

/* ---- the list as it changes ---- */

#define LOOK_MS      200
#define TASKS_PER_MS 10 /* a long list is requested less often */

static uint64_t number_of(const cJSON *entry)
{
    const char *id = "";
    hive_json_string(entry, "id", &id, NULL);
    return fsm_task_number(id);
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
            const char *state = "";
            next = entry->next;
            hive_json_string(entry, "state", &state, NULL);
            if (with_unfinished || is_finished(state)) {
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
    struct cli_table table = CLI_TABLE(columns);
    struct pollfd reader = {.fd = STDOUT_FILENO};
    cJSON *before = NULL, *json;
    int drawn = 0, pause_ms = 0;
    setvbuf(stdout, NULL, _IOFBF, BUFSIZ); /* so that a terminal shows no half of a list */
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

static const struct cli_table_column instance_columns[] = {
    {"INSTANCE", false}, {"STATE", false}, {"ATTEMPT", true},
    {"DRONE", false},    {"PORTS", false}, {"DETAIL", false},
};

static void add_ports(struct cli_table *table, const cJSON *entry)
{
    struct hive_buffer text = {0};
    const cJSON *port, *ports = cJSON_GetObjectItemCaseSensitive(entry, "ports");
    cJSON_ArrayForEach(port, ports) {
        hive_buffer_format(&text, "%s%s=%d", text.size ? "," : "", port->string, port->valueint);
    }
    cli_table_add(table, "%s", or_dash(text.data));
    hive_buffer_finish(&text);
}

static int add_instance(struct cli_table *table, const cJSON *json, const cJSON *entry,
                        struct hive_error *error)
{
    struct cli_task task;
    const char *service = "", *wanted = "";
    hive_json_string(json, "service", &wanted, NULL);
    hive_json_string(entry, "service", &service, NULL);
    int result = cli_task_read(entry, &task, error);
    if (!result && strcmp(service, wanted) == 0) {
        bool has_ended = strcmp(task.state, "pending") == 0 && task.restart_at_ms;
        cli_table_add(table, "%s", task.id);
        cli_table_add(table, "%s", state_of(&task));
        cli_table_add(table, "%d", task.attempt);
        cli_table_add(table, "%s", drone_of(&task));
        add_ports(table, entry);
        int64_t now_ms = cli_now_ms(json);
        bool is_pausing = has_ended && now_ms && task.restart_at_ms > now_ms;
        char left[HIVE_AGE_BYTES] = "";
        if (is_pausing)
            hive_format_age(task.restart_at_ms - now_ms, left);
        cli_table_add(table, "%s%s%s", has_ended ? cli_task_failure(&task) : or_dash(task.detail),
                      is_pausing ? "; next attempt in " : "", left);
    }
    cli_task_finish(&task);
    return result;
}

static enum hive_exit print_instances(const cJSON *json)
{
    const char *service = "";
    int64_t replicas = 0;
    hive_json_string(json, "service", &service, NULL);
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

/* Replaces the detail of instances that do not run yet by the reason. To find it takes a request, but all
 * that are in the same state have the same one. */
static void explain_waiting(const struct cli *cli, cJSON *json, const char *service)
{
    static const char *const waiting[] = {"pending", "assigned"};
    cJSON *entry, *entries = cJSON_GetObjectItemCaseSensitive(json, "tasks");
    for (size_t i = 0; i < sizeof waiting / sizeof *waiting; i++) {
        cJSON *explained = NULL;
        cJSON_ArrayForEach(entry, entries) {
            const char *id = "", *of = "", *state = "", *reason = "";
            int64_t restart_at_ms = 0;
            enum hive_exit exit_status;
            hive_json_string(entry, "id", &id, NULL);
            hive_json_string(entry, "service", &of, NULL);
            hive_json_string(entry, "state", &state, NULL);
            hive_json_int(entry, "restart_at_ms", 0, INT64_MAX, &restart_at_ms, NULL);
            if (strcmp(of, service) != 0 || strcmp(state, waiting[i]) != 0 || restart_at_ms)
                continue;
            if (!explained) {
                char *path = cli_path("/tasks/", id, "");
                explained = cli_get_json(cli, path, &exit_status);
                free(path);
            }
            if (explained)
                hive_json_string(explained, "waiting_for", &reason, NULL);
            if (*reason)
                cJSON_ReplaceItemInObjectCaseSensitive(entry, "detail", cJSON_CreateString(reason));
        }
        cJSON_Delete(explained);
    }
}

/* How the instances of a service are. `replicas` is -1 if it was stopped. */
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

static enum hive_exit show_task(const struct tasks *tasks, const char *id)
{
    enum hive_exit exit_status;
    cJSON *json = NULL;
    char *path = cli_path("/tasks/", id, "");
    if (tasks->wait)
        exit_status = wait_for_task(&tasks->cli, id, &json);
    else
        json = cli_get_json(&tasks->cli, path, &exit_status);
    free(path);
    int64_t replicas = 0;
    bool has_instances =
        json && !tasks->cli.json && hive_json_int(json, "replicas", 0, HIVE_REPLICAS, &replicas, NULL) == 0;
    const char *state = "";
    if (has_instances && hive_json_string(json, "state", &state, NULL) == 0 && is_finished(state))
        replicas = -1;
    enum hive_exit printed = json ? cli_print(&tasks->cli, json, print_task) : HIVE_EXIT_OK;
    if (has_instances && printed == HIVE_EXIT_OK)
        printed = list_instances(&tasks->cli, id, (int)replicas);
    return exit_status == HIVE_EXIT_OK ? printed : exit_status;
}

static enum hive_exit find_and_show_task(const struct tasks *tasks)
{
    char id[HIVE_ID_BYTES];
    enum hive_exit exit_status = cli_task_find(&tasks->cli, tasks->cli.arguments.items[0], false, id);
    return exit_status == HIVE_EXIT_OK ? show_task(tasks, id) : exit_status;
}

/* Releases one task, or "all". Adds to `*released`. */
static enum hive_exit release(const struct cli *cli, const char *id, int64_t *released)
{
    char *path = cli_path("/tasks/", id, "/release");
    int64_t count = 0;
    enum hive_exit exit_status;
    cJSON *json = cli_call_json(cli, (struct hive_call){.method = "POST", .path = path, .is_keyed = true},
                                NULL, &exit_status);
    hive_json_int(json, "released", 0, INT64_MAX, &count, NULL);
    *released += count;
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
        const char *kind = "";
        hive_json_string(entry, "kind", &kind, NULL);
        is_name |= strcmp(kind, "text") != 0;
    }
    cJSON_Delete(json);
    return exit_status != HIVE_EXIT_OK ? exit_status
           : is_name                   ? find_and_show_task(tasks)
                                       : release_tasks(tasks);
}

int cli_tasks(const struct hive_command *command, int argc, char **argv)
{
    struct tasks tasks = {.cli.timeout_ms = CLI_TIMEOUT_MS, .state = -1};
    const struct hive_strings *arguments = &tasks.cli.arguments;
    int exit_status;
    if (!cli_begin(&tasks.cli, command, argc, argv, &exit_status))
        return exit_status;
    if (tasks.wait && arguments->count == 1)
        tasks.cli.deadline_ms = hive_clock_monotonic_ms() + tasks.cli.timeout_ms;
    if (tasks.state >= 0 && arguments->count)
        exit_status = cli_fail(HIVE_EXIT_USAGE, "--state is for the list of tasks");
    else if (arguments->count && strcmp(arguments->items[0], "release") == 0)
        exit_status = release_or_show(&tasks);
    else if (tasks.all || arguments->count > 1)
        exit_status =
            cli_fail(HIVE_EXIT_USAGE, "give at most one ID; --all and several IDs are for 'release'");
    else if (tasks.wait && !arguments->count)
        exit_status = follow_tasks(&tasks);
    else
        exit_status = arguments->count ? find_and_show_task(&tasks) : list_tasks(&tasks);
    cli_end(&tasks.cli);
    return exit_status;
}
