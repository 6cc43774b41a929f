/* hive submit: a text for a drone to print. */
#include <unistd.h>

#include "base/json.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/json.h"

struct submit {
    struct cli cli;
    const char *name;
    bool wait;
};

const struct hive_option cli_submit_options[] = {
    {"name", 'n', HIVE_OPTION_STRING, CLI_AT(submit, name), .argument = "NAME",
     .help = "A name for the task, shown in lists"},
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(submit, wait),
     .help = "Wait until the task is finished, at most --timeout (10s). Exit status 0: it succeeded, 1: it "
             "failed, 9: it is not finished yet (to keep waiting: 'hive tasks ID --wait')"},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

/* Writes the request's body. Returns false with a message if the task is not UTF-8. */
static bool build_body(const struct submit *submit, struct hive_buffer *body)
{
    struct hive_buffer text = {0};
    for (size_t i = 0; i < submit->cli.arguments.count; i++)
        hive_buffer_format(&text, "%s%s", i ? " " : "", submit->cli.arguments.items[i]);
    bool is_text = hive_is_utf8(text.data, text.size) &&
                   (!submit->name || hive_is_utf8(submit->name, strlen(submit->name)));
    hive_buffer_append_text(body, "{\"text\":");
    hive_json_append_string(body, text.data, text.size);
    if (submit->name)
        json_append_text(body, "name", submit->name);
    hive_buffer_append_text(body, "}");
    hive_buffer_finish(&text);
    if (!is_text)
        cli_fail(HIVE_EXIT_USAGE, "the text of a task must be UTF-8");
    return is_text;
}

/* Waits for the end of the submitted task, and returns the exit status. An unknown result gives
 * HIVE_EXIT_PENDING: the task exists, so no exit status may suggest that it was not accepted. */
static enum hive_exit wait_for_result(const struct submit *submit, const char *id)
{
    cJSON *json;
    enum hive_exit exit_status = cli_task_await_end(&submit->cli, id, &json);
    bool is_known = exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_PENDING ||
                    (exit_status == HIVE_EXIT_FAILED && json);
    cli_print_json_if(submit->cli.json, json);
    if (is_known)
        return exit_status;
    return cli_fail(HIVE_EXIT_PENDING,
                    "%s was accepted, but its result is not known yet: to keep waiting, run 'hive tasks %s "
                    "--wait --timeout 1h'",
                    id, id);
}

static int run_submit(struct submit *submit)
{
    int64_t deadline_ms = hive_clock_monotonic_ms() + submit->cli.timeout_ms;
    struct hive_buffer body = {0};
    char id[HIVE_ID_BYTES] = "";
    enum hive_exit result = HIVE_EXIT_USAGE;
    cJSON *json = NULL;
    if (build_body(submit, &body))
        json = cli_call_json(&submit->cli, cli_post("/submit_task", body.data), NULL, &result);
    if (json && !submit->cli.quiet && isatty(STDERR_FILENO))
        fputs("hive: a drone prints this text into its log; to run a program, use 'hive run'\n", stderr);
    if (json)
        result = cli_task_print_id(&submit->cli, submit->wait, json, id);
    submit->cli.deadline_ms = deadline_ms;
    submit->cli.reports_outage = true;
    if (result == HIVE_EXIT_OK && submit->wait)
        result = wait_for_result(submit, id);
    hive_buffer_finish(&body);
    return result;
}

CLI_DEFINE(submit, struct submit, run_submit, .cli.timeout_ms = CLI_TIMEOUT_MS,
           .cli.check_with = "hive tasks");
