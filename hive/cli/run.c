/* hive run: starts a program or a service, and waits for it. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "cli/program.h"
#include "cli/wait.h"
#include "hive/json.h"
#include "hive/memory.h"

#define EXIT_NO_RESULT 125 /* of 'run --wait': no program should use it, as with docker and timeout(1) */
#define EXIT_SIGNAL    128 /* and the number of the signal, as in a shell */

/* The exit status for a task that has ended. Whatever the exit code alone does not say is printed. Many
 * programs exit with 0 if they are stopped, for example by their timeout: that is no success. */
static int exit_status_of(const struct hive_task *task)
{
    char plain[32];
    const char *detail = task->detail;
    if (strcmp(task->state, "succeeded") == 0 && !task->has_lost_output) {
        if (*detail) /* such as a filter of its output that was stopped */
            cli_fail(HIVE_EXIT_OK, "%s: %s", task->id, detail);
        return HIVE_EXIT_OK;
    }
    snprintf(plain, sizeof plain, "exit code %d", task->exit_code);
    if (strcmp(detail, plain) != 0)
        cli_fail(HIVE_EXIT_FAILED, "%s %s%s%s", task->id, task->state, *detail ? ": " : "", detail);
    if (task->signal)
        return EXIT_SIGNAL + task->signal;
    return task->exit_code > 0 ? task->exit_code : EXIT_NO_RESULT;
}

/* ---- waiting for a program ---- */

static char interrupted[2 * HIVE_ID_BYTES + 64];

/* Ctrl-C, timeout(1), or the end of a pipe's reader ends this command, but not the program on its drone. */
static void on_interrupt(int number)
{
    ssize_t written = write(STDERR_FILENO, interrupted, strlen(interrupted));
    (void)written;
    signal(number, SIG_DFL);
    raise(number);
}

static int wait_for_program(const struct run *run, const char *id)
{
    snprintf(interrupted, sizeof interrupted, "%shive: %s may still run: to end it, run 'hive stop %s'\n",
             isatty(STDERR_FILENO) ? "\n" : "", id, id);
    static const int signals[] = {SIGINT, SIGTERM, SIGPIPE};
    for (size_t i = 0; i < sizeof signals / sizeof *signals && !run->cli.quiet; i++)
        if (signal(signals[i], SIG_IGN) != SIG_IGN) /* else it runs in the background */
            signal(signals[i], on_interrupt);
    struct hive_task task;
    cJSON *json;
    bool is_whole = cli_task_follow(&run->cli, id, &task, &json) == HIVE_EXIT_OK;
    if (!json) {
        cli_fail(HIVE_EXIT_FAILED, "%s was accepted, but its result is not known: see 'hive tasks %s'", id,
                 id);
        return EXIT_NO_RESULT;
    }
    bool is_service = task.is_service;
    int exit_status = is_service ? HIVE_EXIT_OK : exit_status_of(&task);
    if (exit_status == HIVE_EXIT_OK && !is_whole) /* "hive run -w -- backup >file" */
        exit_status = EXIT_NO_RESULT;
    if (is_service) { /* it has no output, so its id is printed, as without --wait */
        cJSON_Delete(json);
        if (!run->cli.json)
            puts(id);
        fflush(stdout);
        return (int)cli_wait_for_goal((struct cli_wait){.cli = &run->cli, .goal = CLI_GOAL_UP}, id);
    }
    if (run->cli.json)
        cli_print_json(json);
    else
        cJSON_Delete(json);
    return exit_status;
}

/* Of a request. */
static bool has_field(const char *body, const char *name)
{
    cJSON *json = hive_json_parse_object(body, strlen(body), NULL);
    bool is_there = hive_json_has(json, name);
    cJSON_Delete(json);
    return is_there;
}

int cli_run(const struct hive_command *command, int argc, char **argv)
{
    struct run run = {.cli.timeout_ms = CLI_TIMEOUT_MS, .cli.check_with = "hive tasks", RUN_DEFAULTS};
    char id[HIVE_ID_BYTES] = "";
    int exit_status;
    struct hive_error error = {{0}};
    if (!cli_parse(&run.cli, command, argc, argv, &exit_status)) {
        cli_program_finish(&run);
        return exit_status;
    }
    enum hive_exit result = HIVE_EXIT_USAGE;
    char *body = run.file ? cli_program_read_body(&run, 0) : cli_program_build_body(&run, 0, NULL);
    if (body && run.wait && has_field(body, "schedule"))
        hive_error_set(
            &error, -EINVAL,
            "a schedule has no end to wait for: once it exists, 'hive restart -w NAME' runs it at once");
    else if (body)
        result = cli_look_up(&run.cli, &error);
    if (body && result != HIVE_EXIT_OK) {
        cli_fail(result, "%s", error.message);
    } else if (body) {
        body = cli_program_seal(&run.cli, body);
        struct hive_call call = {.method = "POST",
                                 .path = "/submit_task",
                                 .content_type = "application/json",
                                 .body = body,
                                 .body_bytes = strlen(body),
                                 .is_keyed = true};
        cJSON *answer = cli_call_json(&run.cli, call, NULL, &result);
        const char *text = "";
        if (answer && run.wait) {
            hive_json_string(answer, "id", &text, NULL);
            snprintf(id, sizeof id, "%s", text);
            cJSON_Delete(answer);
        } else if (answer) {
            result = cli_task_print_id(&run.cli, false, answer, id);
        }
    }
    run.cli.is_patient = true;
    exit_status = result == HIVE_EXIT_OK && run.wait ? wait_for_program(&run, id) : (int)result;
    /* A service has no exit code that could be confused with the own one. */
    if (run.wait && result != HIVE_EXIT_OK && result != HIVE_EXIT_USAGE && !has_field(body, "replicas"))
        exit_status = EXIT_NO_RESULT;
    free(body);
    cli_program_finish(&run);
    cli_end(&run.cli);
    return exit_status;
}
