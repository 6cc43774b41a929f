/* hive run: starts a program or a service, and waits for it. */
#include <errno.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/json.h"
#include "base/released_texts.h"
#include "cli/applications/application.h"
#include "cli/tasks/program.h"
#include "cli/tasks/projects.h"
#include "cli/tasks/slow_stops.h"
#include "cli/tasks/wait.h"
#include "hive/json.h"
#include "hive/memory.h"

#define EXIT_SIGNAL 128 /* and the number of the signal, as in a shell */

/* The exit status for a task that has ended. Whatever the exit code alone does not say is printed. Many
 * programs exit with 0 if they are stopped, for example by their timeout: that is no success. */
static int exit_status_of(const struct hive_task *task)
{
    char plain[32];
    const char *detail = task->detail;
    if (strcmp(task->state, "succeeded") == 0 && !task->has_lost_output) {
        if (*detail) /* such as a filter of its output that was stopped */
            cli_notice("%s: %s", task->id, detail);
        return HIVE_EXIT_OK;
    }
    snprintf(plain, sizeof plain, "exit code %d", task->exit_code);
    if (strcmp(detail, plain) != 0)
        cli_fail(HIVE_EXIT_FAILED, "%s %s%s%s", task->id, task->state, *detail ? ": " : "", detail);
    if (task->signal)
        return EXIT_SIGNAL + task->signal;
    return task->exit_code > 0 ? task->exit_code : CLI_NO_RESULT;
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

/* An empty pipe, as under ssh or cron, is no reason for a warning. Returns true if one was printed. */
static bool warn_of_input(const struct run *run)
{
    int bytes = 0;
    if (run->pipe || run->cli.quiet || isatty(STDIN_FILENO) || ioctl(STDIN_FILENO, FIONREAD, &bytes) < 0 ||
        !bytes)
        return false;
    cli_notice("the program does not get this standard input: use --pipe to pass it on, or </dev/null");
    return true;
}

static int wait_for_program(const struct run *run, const char *id, bool may_warn)
{
    snprintf(interrupted, sizeof interrupted, "%shive: %s may still run: to end it, run 'hive stop %s'\n",
             isatty(STDERR_FILENO) ? "\n" : "", id, id);
    static const int signals[] = {SIGINT, SIGTERM, SIGPIPE};
    for (size_t i = 0; i < sizeof signals / sizeof *signals && !run->cli.quiet; i++)
        if (signal(signals[i], SIG_IGN) != SIG_IGN) /* else it runs in the background */
            signal(signals[i], on_interrupt);
    struct hive_task task;
    cJSON *json;
    bool has_warned = may_warn && warn_of_input(run);
    bool is_whole = cli_task_follow(&run->cli, id, run->pipe, &task, &json) == HIVE_EXIT_OK;
    if (may_warn && !has_warned) /* the writer may have been slow */
        warn_of_input(run);
    if (!json) {
        cli_fail(HIVE_EXIT_FAILED, "%s was accepted, but its result is not known: see 'hive tasks %s'", id,
                 id);
        return CLI_NO_RESULT;
    }
    if (hive_released_slow_stop(task.detail).text)
        cli_slow_stops_warn_of(&run->cli, id);
    bool is_service = task.is_service;
    int exit_status = is_service ? HIVE_EXIT_OK : exit_status_of(&task);
    if (exit_status == HIVE_EXIT_OK && !is_whole) /* "hive run -w -- backup >file" */
        exit_status = CLI_NO_RESULT;
    if (is_service) { /* it has no output, so its id is printed, as without --wait */
        cJSON_Delete(json);
        if (!run->cli.json)
            puts(id);
        fflush(stdout);
        return (int)cli_wait_for_goal((struct cli_wait){.cli = &run->cli, .goal = CLI_GOAL_UP}, id);
    }
    cli_print_json_if(run->cli.json, json);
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

/* Why the request cannot have --pipe, or NULL. */
static const char *check_pipe(const struct run *run, const cJSON *json, const cJSON *program)
{
    const char *restart = "never";
    hive_json_string(json, "restart", &restart, NULL);
    if (!cJSON_IsObject(program))
        return "--pipe needs a program";
    if (hive_json_has(json, "replicas") || hive_json_has(json, "schedule") || strcmp(restart, "never") != 0)
        return "--pipe can pass the input on only once: it cannot be combined with --replicas, --restart or "
               "--schedule";
    if (cJSON_IsTrue(hive_json_find(program, "tty")))
        return "--pipe and --tty cannot be combined: a terminal mixes output and errors";
    return run->cli.json ? "--pipe and --json cannot be combined: the output is the program's" : NULL;
}

/* Takes the body of the request, and returns the new one, or NULL with a message. */
static char *add_pipe(const struct run *run, char *body)
{
    cJSON *json = hive_json_parse_object(body, strlen(body), NULL);
    cJSON *program = cli_projects_program_of(json);
    const char *wrong = check_pipe(run, json, program);
    free(body);
    if (wrong) {
        cli_fail(HIVE_EXIT_USAGE, "%s", wrong);
        cJSON_Delete(json);
        return NULL;
    }
    cJSON_DeleteItemFromObjectCaseSensitive(program, "pipe");
    cJSON_AddTrueToObject(program, "pipe");
    return hive_json_print_and_delete(json);
}

static void report_inheritance(const struct cli *cli, const char *body)
{
    enum hive_exit ignored;
    cJSON *request = hive_json_parse_object(body, strlen(body), NULL);
    const cJSON *program = application_program(request);
    const char *application = json_text(hive_json_find(program, "env"), APPLICATION_VARIABLE);
    if (hive_json_has(program, "data") && !*application) {
        cJSON *data = application_list_data(cli, application, &ignored);
        application_report_inheritance(application, request, hive_json_find(data, "directories"));
        cJSON_Delete(data);
    }
    cJSON_Delete(request);
}

int cli_run(const struct hive_command *command, int argc, char **argv)
{
    struct run run = {.cli.timeout_ms = CLI_TIMEOUT_MS, .cli.check_with = "hive tasks"};
    char id[HIVE_ID_BYTES] = "";
    int exit_status;
    struct hive_error error = {{0}};
    if (!cli_program_parse(&run, command, argc, argv, &exit_status)) {
        cli_program_finish(&run);
        return exit_status;
    }
    enum hive_exit result = HIVE_EXIT_USAGE;
    char *body = run.file ? cli_program_read_body(&run) : cli_program_build_body(&run, NULL);
    run.wait |= run.pipe;
    if (body && run.pipe)
        body = add_pipe(&run, body);
    if (body && run.wait && has_field(body, "schedule"))
        hive_error_set(
            &error, -EINVAL,
            "a schedule has no end to wait for: once it exists, 'hive restart -w NAME' runs it at once");
    else if (body)
        result = cli_look_up(&run.cli, &error);
    if (body && result != HIVE_EXIT_OK) {
        cli_fail(result, "%s", error.message);
    } else if (body && (result = cli_projects_send_text(&run.cli, &body)) == HIVE_EXIT_OK) {
        report_inheritance(&run.cli, body);
        body = cli_program_seal(&run.cli, body);
        cJSON *answer = cli_call_json(&run.cli, cli_post("/submit_task", body), NULL, &result);
        if (answer && run.wait) {
            snprintf(id, sizeof id, "%s", json_text(answer, "id"));
            cJSON_Delete(answer);
        } else if (answer) {
            result = cli_task_print_id(&run.cli, false, answer, id);
        }
    }
    run.cli.is_patient = true;
    exit_status = result == HIVE_EXIT_OK && run.wait
                      ? wait_for_program(&run, id, !has_field(body, "replicas"))
                      : (int)result;
    /* A service has no exit code that could be confused with the own one. */
    if (run.wait && result != HIVE_EXIT_OK && result != HIVE_EXIT_USAGE && !has_field(body, "replicas"))
        exit_status = CLI_NO_RESULT;
    free(body);
    cli_program_finish(&run);
    cli_end(&run.cli);
    return exit_status;
}
