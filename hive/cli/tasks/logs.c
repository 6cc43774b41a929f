/* hive logs, and the output of "hive run --wait". The state of a task comes from the queens, its output from
 * the drone. */
#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/tasks/attachment.h"
#include "cli/tasks/merged_logs.h"
#include "cli/tasks/reader.h"
#include "hive/clock.h"
#include "hive/json.h"
#include "hive/memory.h"

/* A task that still waits after this time and as many requests needs an explanation. */
#define EXPLAIN_MS     600
#define EXPLAIN_ROUNDS 5

/* The pause between requests is this share of the time without output, so that the end of a short program is
 * noticed at once. */
#define PAUSE_SHARE       30
#define SHORTEST_PAUSE_MS 20
#define LONGEST_PAUSE_MS  500

/* ---- output ---- */

/* In "hive run -w -- check | grep -q OK", grep ends just before the end of the program is known. */
#define STATUS_GRACE_MS 3000

/* Like cli_pause, but the end of the reader of the output counts only after a grace time. `*end_ms` is when
 * that is over; 0 at first. */
static void pause_with_grace(int pause_ms, int64_t *end_ms)
{
    if (!*end_ms) {
        if (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, pause_ms) > 0)
            *end_ms = hive_clock_monotonic_ms() + STATUS_GRACE_MS;
    } else if (hive_clock_monotonic_ms() < *end_ms) {
        poll(NULL, 0, pause_ms);
    } else {
        cli_pause(pause_ms);
    }
}

/* Prints the output until the task has ended, or with `reader->is_once`, as far as it is there. INCOMPLETE:
 * the drone has dropped a part before it was read. Unless `*json` is NULL, it and `task` are the last state,
 * for the caller to release, also if the output could not be read. */
static enum hive_exit read_output(const struct cli *cli, const char *id, bool with_output,
                                  struct reader *reader, struct hive_task *task, cJSON **json)
{
    char explained[HIVE_ERROR_BYTES] = "";
    int64_t printed_ms = hive_clock_monotonic_ms(), give_up_ms = 0, grace_end_ms = 0; /* monotonic */
    for (int64_t rounds = 0;; rounds++) {
        enum hive_exit exit_status = cli_task_get(cli, id, task, json);
        int printed = exit_status == HIVE_EXIT_OK && with_output ? reader_print(cli, task, *json, reader) : 0;
        if (exit_status == HIVE_EXIT_OK && printed == -EPIPE)
            exit_status = HIVE_EXIT_FAILED;
        /* The task had not started, so all further output is new. */
        if (!reader->is_once && (!task->attempt || strcmp(task->state, "assigned") == 0))
            reader->lines = -1;
        bool is_service = task->is_service; /* it has no output itself */
        bool is_over = reader->is_once || is_service || hive_task_is_finished(task);
        if (is_over && !reader->is_once && printed < 0 && !give_up_ms) /* the drone may be restarting */
            give_up_ms = hive_clock_monotonic_ms() + cli->timeout_ms;
        if (exit_status == HIVE_EXIT_OK && is_over &&
            (printed >= 0 || hive_clock_monotonic_ms() >= give_up_ms))
            return printed < 0 ? HIVE_EXIT_FAILED : reader->has_gap ? HIVE_EXIT_INCOMPLETE : HIVE_EXIT_OK;
        if (printed > 0)
            printed_ms = hive_clock_monotonic_ms();
        int64_t quiet_ms = hive_clock_monotonic_ms() - printed_ms;
        if (exit_status == HIVE_EXIT_OK && quiet_ms >= EXPLAIN_MS && rounds >= EXPLAIN_ROUNDS)
            cli_task_explain(task, explained);
        cJSON_Delete(*json);
        *json = NULL;
        if (exit_status != HIVE_EXIT_OK)
            return exit_status;
        int pause_ms = (int)MIN(MAX(quiet_ms / PAUSE_SHARE, SHORTEST_PAUSE_MS), LONGEST_PAUSE_MS);
        if (reader->wants_status)
            pause_with_grace(pause_ms, &grace_end_ms);
        else
            cli_pause(pause_ms);
    }
}

enum hive_exit cli_task_follow(const struct cli *cli, const char *id, bool with_input, struct hive_task *task,
                               cJSON **json)
{
    struct reader reader = {.lines = -1, .wants_status = true};
    reader.attachment = cli_attachment_create(cli, id, with_input);
    enum hive_exit exit_status = read_output(cli, id, !cli->json, &reader, task, json);
    cli_attachment_destroy(reader.attachment);
    return exit_status;
}

/* ---- logs ---- */

struct logs {
    struct cli cli;
    bool follow, all;
    int64_t lines;   /* -1: all */
    int64_t attempt; /* 0: the last one */
};

const struct hive_option cli_logs_options[] = {
    {"follow", 'f', HIVE_OPTION_FLAG, CLI_AT(logs, follow), .help = "Continue until the task has ended"},
    {"all", 'a', HIVE_OPTION_FLAG, CLI_AT(logs, all),
     .help = "Merge all instances of a service, with task and drone before each line. On a terminal, this is "
             "the default"},
    {"lines", 'n', HIVE_OPTION_INT, CLI_AT(logs, lines), .argument = "N",
     .help = "Begin with the last N lines (default: with all that the drone has kept)", .max = INT32_MAX},
    {"attempt", 0, HIVE_OPTION_INT, CLI_AT(logs, attempt), .argument = "N",
     .help = "Print the output of an earlier attempt, such as one that has failed. 'hive tasks TASK' lists "
             "those that are remembered: about the last four",
     .min = 1, .max = INT32_MAX},
    CLI_OPTIONS,
};

static enum hive_exit print_attempt(const struct cli *cli, const char *id, int attempt, int64_t lines)
{
    struct reader reader = {.attempt = attempt, .is_once = true, .lines = lines};
    struct hive_task task;
    cJSON *json;
    enum hive_exit exit_status = cli_task_get(cli, id, &task, &json);
    reader_take_cluster(&reader, json);
    reader_find_attempt(json, &reader);
    if (exit_status == HIVE_EXIT_OK && !*reader.drone) {
        exit_status =
            cli_fail(HIVE_EXIT_NOT_FOUND, "%s has no attempt %d, or it is no longer remembered", id, attempt);
    } else if (exit_status == HIVE_EXIT_OK && !*reader.drone_name) {
        exit_status =
            cli_fail(HIVE_EXIT_FAILED, "the output is on %s, which has left the cluster", reader.drone);
    } else if (exit_status == HIVE_EXIT_OK) {
        task.state = ""; /* it is that of the last attempt */
        exit_status = reader_print_attempt(cli, &task, &reader) < 0 ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
    }
    cJSON_Delete(json);
    return exit_status;
}

/* Otherwise, a program that could not be started looks like one that has nothing to say. */
static void explain_silence(const struct cli *cli, const struct hive_task *task)
{
    const char *reason = *task->waiting_for ? task->waiting_for : task->detail;
    if (*reason)
        cli_notice("%s has no output (%s)", task->id, reason);
    else if (!cli->quiet && isatty(STDERR_FILENO))
        cli_notice("%s has no output%s", task->id, hive_task_is_finished(task) ? "" : " yet");
}

/* True if the output is to be merged, and then of which task; or if the search has failed. */
static bool find_merged(const struct logs *logs, char id[HIVE_ID_BYTES], int *exit_status)
{
    const struct cli *cli = &logs->cli;
    struct hive_task task = {0};
    cJSON *json = NULL;
    if (!logs->all && (logs->attempt || cli->json || !isatty(STDOUT_FILENO)))
        return false;
    *exit_status = cli_task_find(cli, cli->arguments.items[0], false, id);
    if (*exit_status == HIVE_EXIT_OK)
        *exit_status = cli_task_get(cli, id, &task, &json);
    cJSON_Delete(json);
    return *exit_status != HIVE_EXIT_OK || task.is_service || (logs->all && task.is_program);
}

int cli_logs(const struct hive_command *command, int argc, char **argv)
{
    struct logs logs = {.lines = -1};
    char id[HIVE_ID_BYTES];
    struct hive_task task;
    cJSON *json = NULL;
    int exit_status;
    if (!cli_parse(&logs.cli, command, argc, argv, &exit_status))
        return exit_status;
    if (logs.follow && logs.attempt) {
        cli_end(&logs.cli);
        return cli_fail(HIVE_EXIT_USAGE,
                        "--follow and --attempt cannot be combined: --follow begins with the last attempt");
    }
    if (logs.all && logs.attempt) {
        cli_end(&logs.cli);
        return cli_fail(HIVE_EXIT_USAGE,
                        "--all and --attempt cannot be combined: each instance has its own attempts");
    }
    if (!cli_find(&logs.cli, &exit_status))
        return exit_status;
    struct reader reader = {.is_once = !logs.follow, .lines = logs.lines};
    bool is_patient = logs.follow && !logs.cli.timeout_ms; /* unless the user has set a limit */
    if (!logs.cli.timeout_ms)
        logs.cli.timeout_ms = CLI_TIMEOUT_MS;
    bool is_merged = find_merged(&logs, id, &exit_status);
    if (!is_merged)
        exit_status = cli_task_find(&logs.cli, logs.cli.arguments.items[0], true, id);
    logs.cli.is_patient = is_patient;
    if (exit_status == HIVE_EXIT_OK && is_merged)
        exit_status = cli_merge_logs(&logs.cli, id, logs.follow, logs.lines);
    else if (exit_status == HIVE_EXIT_OK && logs.attempt)
        exit_status = print_attempt(&logs.cli, id, (int)logs.attempt, logs.lines);
    else if (exit_status == HIVE_EXIT_OK)
        exit_status = read_output(&logs.cli, id, true, &reader, &task, &json);
    if (exit_status == HIVE_EXIT_INCOMPLETE) /* as with every log that is rotated */
        exit_status = HIVE_EXIT_OK;
    if (json) {
        if (!*task.restart)
            exit_status =
                cli_fail(HIVE_EXIT_FAILED, "%s is a text, which its drone has printed into its own log", id);
        else if (task.is_service)
            exit_status = cli_fail(HIVE_EXIT_FAILED,
                                   "%s is a service: 'hive tasks %s' lists its instances, which have the "
                                   "output; --all merges it",
                                   id, id);
        else if (exit_status == HIVE_EXIT_OK && !reader.from && !reader.errors_from)
            explain_silence(&logs.cli, &task);
        else if (task.has_lost_output)
            cli_notice("%s: %s", task.id, task.detail);
        if (logs.follow && !logs.cli.quiet && task.is_instance && hive_task_is_finished(&task))
            cli_notice("the instance %s has ended; 'hive tasks %s' shows its service", id, task.service);
        cJSON_Delete(json);
    }
    cli_end(&logs.cli);
    return exit_status;
}
