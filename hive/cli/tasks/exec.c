/* hive exec: chooses an instance, and runs a command beside its program. */
#include <inttypes.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/tasks/exec_session.h"
#include "cli/tasks/task.h"
#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "hive/signature.h"
#include "reports/health.h"
#include "security/drone_pass.h"

struct exec {
    struct cli cli;
    bool has_terminal, has_input;
};

const struct hive_option cli_exec_options[] = {
    {"tty", 't', HIVE_OPTION_FLAG, offsetof(struct exec, has_terminal),
     .help = "Give the command a terminal, or with --tty=no, none (default: if input and output are one)"},
    {"interactive", 'i', HIVE_OPTION_FLAG, offsetof(struct exec, has_input),
     .help = "Pass standard input on, which is the default; --interactive=no leaves it unread"},
    CLI_TARGET_OPTIONS,
    CLI_TIMEOUT_OPTION,
    {0},
};

/* Returns how suitable the task is for running a command in it: higher is better, and 0 means that it cannot
 * take one. A task that is not ready can, so that the user can find out why it is not. */
static int rank_of(const struct hive_task *task)
{
    if (!task->has_started || task->is_stopping || task->is_unreachable || !*task->drone_name)
        return 0;
    return 1 + 4 * hive_task_is(task, "running") + 2 * !task->is_unhealthy + !task->is_superseded;
}

/* Replaces the id of a service or schedule by that of its best instance or run, the oldest among equals.
 * Fails with a message if no program runs. */
static enum hive_exit choose(const struct cli *cli, char id[HIVE_ID_BYTES])
{
    enum hive_exit result;
    cJSON *all = cli_task_unfinished(cli, &result);
    const cJSON *entry, *entries = hive_json_find(all, "tasks");
    const char *word = cli->arguments.items[0];
    struct hive_task best = hive_task_of(NULL);
    cJSON_ArrayForEach(entry, entries) {
        struct hive_task task = hive_task_of(entry);
        bool is_meant = !strcmp(task.id, id) || !strcmp(task.service, id) || !strcmp(task.scheduled_by, id);
        if (is_meant && rank_of(&task) > rank_of(&best))
            best = task;
    }
    snprintf(id, HIVE_ID_BYTES, "%s", best.id);
    cJSON_Delete(all);
    if (!result && !*id)
        return cli_fail(HIVE_EXIT_CONFLICT, "%s has no program that runs now: see 'hive tasks %s'", word,
                        word);
    return result;
}

/* Returns the protocol version of the task's drone. If the drone does not answer, returns the first version
 * that has commands, so that the session goes ahead and reports the failure. */
static int find_protocol(const struct hive_task *task, const char *key, int64_t timeout_ms)
{
    struct hive_http_response response;
    struct health_report report = {0};
    char *url = hive_format("http://%s/healthz", task->drone);
    struct hive_http_request request = {.method = "GET", .url = url, .token = key, .timeout_ms = timeout_ms};
    bool is_known = !hive_http_call(&request, &response, NULL) && response.status == 200 &&
                    !health_report_parse(response.body.data, response.body.size, &report, NULL);
    int protocol = is_known ? report.features.protocol : DRONE_PROTOCOL_1_2;
    hive_health_finish(&report.health);
    hive_http_response_finish(&response);
    free(url);
    return protocol;
}

static int run_in(const struct exec *exec, const cJSON *json, const cJSON *argv)
{
    struct hive_task task = hive_task_of(json);
    char key[HIVE_TOKEN_BYTES] = "";
    if (!hive_json_has(json, "exec") && !hive_json_has(json, "container"))
        return (int)cli_fail(CLI_NO_RESULT, "this needs the cluster's token: set HIVE_TOKEN");
    if (*exec->cli.target.token)
        hive_drone_key(exec->cli.target.token, task.drone_name, key);
    int protocol = find_protocol(&task, key, exec->cli.timeout_ms);
    if (protocol < DRONE_PROTOCOL_1_2)
        return (int)cli_fail(CLI_NO_RESULT,
                             "%s runs on %s, whose release has no 'hive exec': upgrade that drone", task.id,
                             cli_task_drone(&task));
    char *url = hive_format("http://%s/tasks/%s/commands/%016" PRIx64 "?attempt=%d&cluster=%s", task.drone,
                            task.id, hive_random_below(UINT64_MAX), task.attempt, json_text(json, "cluster"));
    char *label = hive_format("%s on %s", task.id, cli_task_drone(&task));
    char line[DRONE_PASS_LINE_BYTES];
    const char *const headers[] = {drone_pass_line(exec->cli.target.token, task.drone, line), NULL};
    int exit_status = exec_session_run(&(struct exec_target){.url = url,
                                                             .key = key,
                                                             .label = label,
                                                             .headers = headers,
                                                             .argv = argv,
                                                             .has_terminal = exec->has_terminal,
                                                             .has_input = exec->has_input,
                                                             .takes_modes = protocol >= DRONE_PROTOCOL_1_3,
                                                             .timeout_ms = exec->cli.timeout_ms});
    free(label);
    free(url);
    return exit_status;
}

static int run(struct exec *exec)
{
    struct cli *cli = &exec->cli;
    const struct hive_strings *words = &cli->arguments;
    struct hive_error error;
    struct hive_task task;
    char id[HIVE_ID_BYTES];
    for (size_t i = 1; i < words->count; i++)
        if (!hive_is_utf8(words->items[i], strlen(words->items[i])))
            return (int)cli_fail(HIVE_EXIT_USAGE, "the command and its arguments must be UTF-8");
    if (cli_look_up(cli, &error))
        return (int)cli_fail(CLI_NO_RESULT, "%s", error.message);
    if (cli_task_find(cli, words->items[0], false, id) || choose(cli, id))
        return CLI_NO_RESULT;
    cJSON *json, *argv = cJSON_CreateStringArray(words->items + 1, (int)words->count - 1);
    int exit_status = cli_task_get(cli, id, &task, &json) ? CLI_NO_RESULT : run_in(exec, json, argv);
    cJSON_Delete(json);
    cJSON_Delete(argv);
    return exit_status;
}

int cli_exec(const struct hive_command *command, int argc, char **argv)
{
    struct exec exec = {.cli.timeout_ms = CLI_TIMEOUT_MS,
                        .has_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO),
                        .has_input = true};
    int exit_status;
    if (!cli_parse(&exec.cli, command, argc, argv, &exit_status))
        return exit_status;
    exit_status = run(&exec);
    cli_end(&exec.cli);
    return exit_status;
}
