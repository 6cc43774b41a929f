/* hive update, rollback, stop, restart and scale: the verbs that change services and programs. */
#include <errno.h>
#include <inttypes.h>

#include "base/parse.h"
#include "cli/tasks/program.h"
#include "cli/tasks/projects.h"
#include "cli/tasks/slow_stops.h"
#include "cli/tasks/wait.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/signature.h"

/* ---- update ---- */

/* Posts `body` to the path /tasks/ID with the suffix `change`, and returns the HTTP status. Sets `*result`,
 * and `*revision` unless that is NULL. With --json, the answer is printed if `is_printed` is set. */
static int change_service(const struct cli *cli, const char *id, const char *change, const char *body,
                          bool is_printed, int *revision, enum hive_exit *result)
{
    int http_status;
    char *path = cli_path("/tasks/", id, change);
    cJSON *json = cli_call_json(cli, cli_post(path, body), &http_status, result);
    if (revision)
        *revision = hive_task_of(json).revision;
    cli_print_json_if(cli->json && is_printed, json);
    free(path);
    return http_status;
}

static enum hive_exit set_replicas(const struct cli *cli, const char *id, int64_t replicas, bool is_printed)
{
    enum hive_exit result;
    char *body = hive_format("{\"replicas\":%" PRId64 "}", replicas);
    change_service(cli, id, "/scale", body, is_printed, NULL, &result);
    free(body);
    return result;
}

int cli_update(const struct hive_command *command, int argc, char **argv)
{
    struct run run = {.cli.check_with = "hive tasks"};
    char id[HIVE_ID_BYTES], *body = NULL;
    int exit_status;
    if (!cli_program_parse(&run, command, argc, argv, &exit_status) || !cli_find(&run.cli, &exit_status)) {
        cli_program_finish(&run);
        return exit_status;
    }
    enum hive_exit result = HIVE_EXIT_USAGE;
    struct cli_wait wait = cli_wait_prepare(&run.cli, CLI_GOAL_UP);
    cJSON *service = NULL, *update = NULL;
    struct hive_task task = {0};
    if (!run.file && !cli_program_has_description(&run))
        cli_fail(result, "give what to change: a program, an --image, or an option such as --env");
    else if ((result = cli_task_find(&run.cli, run.cli.arguments.items[0], false, id)) == HIVE_EXIT_OK &&
             (result = cli_task_get(&run.cli, id, &task, &service)) == HIVE_EXIT_OK &&
             !(body = run.file ? cli_program_read_body(&run) : cli_program_build_body(&run, service)))
        result = HIVE_EXIT_USAGE;
    if (run.wait)
        cli_slow_stops_watch(&run.cli, service);
    cJSON_Delete(service);
    struct hive_error error;
    int64_t replicas = 0; /* set only by a --file */
    update = body ? hive_json_parse_object(body, strlen(body), NULL) : NULL;
    if (hive_json_int(update, "replicas", 1, HIVE_REPLICAS, &replicas, &error) == -EINVAL)
        result = cli_fail(HIVE_EXIT_USAGE, "%s", error.message);
    if (body && result == HIVE_EXIT_OK)
        result = cli_projects_send_text(&run.cli, &body);
    if (body && result == HIVE_EXIT_OK) {
        body = cli_program_seal(&run.cli, body);
        int http_status = change_service(&run.cli, id, "/update", body, !run.wait, &wait.revision, &result);
        if (http_status == 422 && result == HIVE_EXIT_FAILED) { /* the key was used for another write */
            result = HIVE_EXIT_CONFLICT;                        /* scripts roll back after FAILED */
            if (!run.file) /* the request contains what the service has now */
                cli_notice("if this is a repetition, %s may have changed since the first attempt", id);
        }
    }
    char key[HIVE_DIGEST_BYTES];
    enum hive_exit scaled = HIVE_EXIT_OK;
    if (result == HIVE_EXIT_OK && replicas) {
        if (run.cli.key) { /* the second write needs another key, which a repetition must find again */
            hive_digest(run.cli.key, strlen(run.cli.key), key);
            run.cli.key = key;
        }
        run.cli.reports_outage = true;
        scaled = set_replicas(&run.cli, id, replicas, false);
    }
    if (scaled != HIVE_EXIT_OK)
        cli_fail(HIVE_EXIT_INCOMPLETE, "%s was updated, but %s scaled%s: see 'hive tasks %s'", id,
                 scaled == HIVE_EXIT_UNKNOWN ? "may not have been" : "not",
                 scaled == HIVE_EXIT_UNAVAILABLE ? " (no leader answers)" : "", id);
    cli_wait_begin(&run.cli, &wait);
    wait.update = update;
    if (body && result == HIVE_EXIT_OK && run.wait)
        result = cli_wait_for_goal(wait, id);
    if (scaled != HIVE_EXIT_OK && (result == HIVE_EXIT_OK || result == HIVE_EXIT_PENDING))
        result = HIVE_EXIT_INCOMPLETE;
    cJSON_Delete(update);
    free(body);
    cli_program_finish(&run);
    cli_end(&run.cli);
    return result;
}

/* ---- stop, restart ---- */

struct change {
    struct cli cli;
    bool wait, is_restart;
    int64_t revision;
};

#define WAIT_OPTION(text)                                                                                    \
    "wait", 'w', HIVE_OPTION_FLAG, CLI_AT(change, wait), .help = text ". " CLI_WAIT_LIMIT_HELP

const struct hive_option cli_stop_options[] = {
    {WAIT_OPTION(
        "Wait until the programs have ended; it is no error if they already have. If a drone is lost "
        "first, the exit status is 1 for a task, but 0 for a service, with a warning that it may still run")},
    CLI_OPTIONS,
};
const struct hive_option cli_restart_options[] = {
    {WAIT_OPTION(
        "Wait until the new attempt or all new instances have run for 3 seconds, or the task has "
        "succeeded. If it fails or does not stay up, the exit status is 1; if it is stopped meanwhile, 6")},
    CLI_OPTIONS,
};

struct changed_task {
    char id[HIVE_ID_BYTES]; /* the task to wait for */
    /* The task as it was before a restart, since the wait may begin much later. Owned, and may be NULL. */
    cJSON *before;
    int replicas, revision;
};

/* Finds the id of the task that was named. With --wait, also prepares the warning about its slow stops. */
static enum hive_exit find_task(const struct change *change, const char *name, char id[HIVE_ID_BYTES])
{
    enum hive_exit result = cli_task_find(&change->cli, name, false, id);
    if (result == HIVE_EXIT_OK && change->wait)
        result = cli_slow_stops_watch_id(&change->cli, id);
    return result;
}

/* Sends POST /tasks/ID/stop or /restart for the task that was named. */
static enum hive_exit change_task(const struct change *change, const char *name, struct changed_task *changed)
{
    const struct cli *cli = &change->cli;
    bool is_restart = change->is_restart;
    char *id = changed->id;
    enum hive_exit result = find_task(change, name, id);
    if (result == HIVE_EXIT_OK && is_restart && change->wait) {
        struct hive_task task;
        cJSON_Delete(changed->before);
        result = cli_task_get(cli, id, &task, &changed->before);
        changed->replicas = task.replicas;
    }
    if (result != HIVE_EXIT_OK)
        return result;
    char *path = cli_path("/tasks/", id, is_restart ? "/restart" : "/stop");
    cJSON *answer = cli_call_json(cli, (struct hive_call){.method = "POST", .path = path, .is_keyed = true},
                                  NULL, &result);
    changed->revision = hive_task_of(answer).revision;
    if (answer && is_restart)
        result = cli_task_print_id(cli, change->wait, answer, id);
    else
        cJSON_Delete(answer);
    free(path);
    return result;
}

static void keep_first_failure(enum hive_exit *failure, cJSON **problem, enum hive_exit result)
{
    if (*failure != HIVE_EXIT_OK || result == HIVE_EXIT_OK)
        return;
    *failure = result;
    *problem = cli_swap_problem(NULL);
}

/* Stops or restarts all tasks that were named, and continues if that fails for one of them. With --wait, it
 * waits only after all requests, so that the grace periods of the tasks overlap. */
static int change_tasks(struct change *change)
{
    struct cli *cli = &change->cli;
    bool is_restart = change->is_restart;
    enum hive_exit result = HIVE_EXIT_OK, failure = HIVE_EXIT_OK;
    struct hive_buffer others = {0};
    cJSON *problem = NULL;
    size_t done = 0;
    bool is_complete = true;
    struct cli_wait wait = cli_wait_prepare(cli, is_restart ? CLI_GOAL_UP : CLI_GOAL_ENDED);
    if (change->wait && !is_restart) /* the wait finds remaining instances, and a task that was lost */
        cli->harmless_problem = "finished";
    struct changed_task *changed = hive_calloc(cli->arguments.count, sizeof *changed);
    for (size_t i = 0; i < cli->arguments.count; i++) {
        const char *name = cli->arguments.items[i];
        if (result != HIVE_EXIT_UNAVAILABLE)
            result = change_task(change, name, &changed[done]);
        if (result == HIVE_EXIT_OK)
            done++;
        else
            hive_buffer_format(&others, "%s%s", others.size ? ", " : "", name);
        keep_first_failure(&failure, &problem, result);
    }
    cli_wait_begin(cli, &wait);
    for (size_t i = 0; change->wait && i < done; i++) {
        wait.update = changed[i].before;
        wait.replicas = changed[i].replicas;
        wait.revision = changed[i].revision;
        result = cli_wait_for_goal(wait, changed[i].id);
        keep_first_failure(&failure, &problem, result);
        is_complete &= result == HIVE_EXIT_OK;
        if (result == HIVE_EXIT_PENDING)
            break;
    }
    if (problem)
        cJSON_Delete(cli_swap_problem(problem));
    if (others.size && done)
        failure = cli_fail(HIVE_EXIT_INCOMPLETE, "%s for %zu of %zu tasks; the others: %s",
                           is_complete ? "this was done" : "the change was accepted", done,
                           cli->arguments.count, others.data);
    hive_buffer_finish(&others);
    if (cli->json && !is_restart && failure == HIVE_EXIT_OK)
        printf("{\"stopped\":%zu}\n", done);
    for (size_t i = 0; i < cli->arguments.count; i++)
        cJSON_Delete(changed[i].before);
    free(changed);
    return (int)failure;
}

CLI_DEFINE(stop, struct change, change_tasks, .cli.check_with = "hive tasks");
CLI_DEFINE(restart, struct change, change_tasks, .cli.check_with = "hive tasks", .is_restart = true);

/* ---- scale ---- */

const struct hive_option cli_scale_options[] = {
    {WAIT_OPTION(
        "Wait until N instances have run for 3 seconds, and all others have ended. If one does not "
        "stay up, the exit status is 1; if the service is scaled again, updated or stopped meanwhile, 6")},
    CLI_OPTIONS,
};

static int run_scale(struct change *change)
{
    struct cli *cli = &change->cli;
    char id[HIVE_ID_BYTES];
    struct cli_wait wait = cli_wait_prepare(cli, CLI_GOAL_SCALED);
    const char *number = cli->arguments.items[1];
    int64_t replicas = 0;
    enum hive_exit result = HIVE_EXIT_USAGE;
    /* "+2" could be meant as two more. */
    if (strpbrk(number, "+-") || hive_parse_int(number, 0, HIVE_REPLICAS, &replicas))
        cli_fail(result, "'%s' must be a number of instances, from 0 to %d", number, HIVE_REPLICAS);
    else
        result = find_task(change, cli->arguments.items[0], id);
    if (result == HIVE_EXIT_OK)
        result = set_replicas(cli, id, replicas, !change->wait);
    wait.replicas = (int)replicas;
    cli_wait_begin(cli, &wait);
    if (result == HIVE_EXIT_OK && change->wait)
        result = cli_wait_for_goal(wait, id);
    return result;
}

CLI_DEFINE(scale, struct change, run_scale, .cli.check_with = "hive tasks");

/* ---- rollback ---- */

const struct hive_option cli_rollback_options[] = {
    {"to", 0, HIVE_OPTION_INT, CLI_AT(change, revision), .argument = "REVISION", .min = 1, .max = INT32_MAX,
     .help = "One of those that 'hive tasks SERVICE' lists (default: the last good one before this one)"},
    {WAIT_OPTION("Wait until all instances are replaced, as for 'hive update'")},
    CLI_KEY_OPTION,
    CLI_OPTIONS,
};

/* Fails if the leader has already undone the service's last update. A rollback without --to would then go one
 * revision further back than its user means, as in `hive update --wait || hive rollback`. */
static enum hive_exit check_not_undone(const struct cli *cli, const char *id)
{
    const char *name = cli->arguments.items[0];
    struct hive_task service;
    cJSON *json;
    enum hive_exit result = cli_task_get(cli, id, &service, &json);
    int failed = cli_task_failed_revision(json);
    if (!result && failed && !hive_task_is_finished(&service))
        result =
            cli_fail(HIVE_EXIT_CONFLICT,
                     "the update of %s is already undone: revision %d has failed, and was rolled back to %d. "
                     "To go further back, give --to with a revision that 'hive tasks %s' lists",
                     name, failed, service.revision, name);
    cJSON_Delete(json);
    return result;
}

static int run_rollback(struct change *change)
{
    struct cli *cli = &change->cli;
    char id[HIVE_ID_BYTES], body[48] = "{}";
    struct cli_wait wait = cli_wait_prepare(cli, CLI_GOAL_UP);
    if (change->revision)
        snprintf(body, sizeof body, "{\"revision\":%" PRId64 "}", change->revision);
    enum hive_exit result = find_task(change, cli->arguments.items[0], id);
    if (result == HIVE_EXIT_OK && !change->revision)
        result = check_not_undone(cli, id);
    if (result == HIVE_EXIT_OK)
        change_service(cli, id, "/rollback", body, !change->wait, &wait.revision, &result);
    if (result == HIVE_EXIT_OK && !cli->json && !cli->quiet)
        printf("%s returns to revision %d\n", cli->arguments.items[0], wait.revision);
    cli_wait_begin(cli, &wait);
    if (result == HIVE_EXIT_OK && change->wait)
        result = cli_wait_for_goal(wait, id);
    return (int)result;
}

CLI_DEFINE(rollback, struct change, run_rollback, .cli.check_with = "hive tasks");
