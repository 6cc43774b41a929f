/* Waits until the services of an application are up as its file describes them, and its jobs have succeeded. */
#include "cli/applications/apply.h"
#include "cli/tasks/failure.h"
#include "client/data_copy.h"
#include "hive/clock.h"

static bool is_late(const struct apply *apply)
{
    return apply->wait.deadline_ms && hive_clock_monotonic_ms() >= apply->wait.deadline_ms;
}

/* Returns true if this run waits until the entry is up, or has succeeded. */
static bool is_awaited(const struct apply *apply, const struct application_entry *entry)
{
    for (size_t i = 0; i < apply->application.count; i++)
        if (application_depends_on(&apply->application.entries[i], entry->name))
            return true;
    return apply->must_wait;
}

void apply_list_awaited_jobs(struct apply *apply)
{
    bool is_open[APPLICATION_ENTRIES];
    for (size_t i = 0; i < apply->application.count; i++) {
        const struct application_entry *entry = &apply->application.entries[i];
        const struct step *step = &apply->steps[i];
        struct hive_task task = hive_task_of(step->task);
        bool has_ended = step->is_ready || (step->action == KEEP && hive_task_is_finished(&task));
        is_open[i] = step->is_taken && !has_ended && runs_once(entry->request) && is_awaited(apply, entry);
    }
    run_set_jobs(&apply->run, is_open);
}

static enum hive_exit await_goal(struct apply *apply, struct cli_wait wait, const char *id)
{
    struct cli cli = apply->cli;
    cli.json = false; /* the report is the only document */
    wait.cli = &cli;
    cli_wait_begin(&cli, &wait);
    return cli_wait_for_goal(wait, id);
}

enum hive_exit apply_await_end(struct apply *apply, const struct step *step)
{
    struct cli_wait wait = apply->wait;
    wait.goal = CLI_GOAL_ENDED;
    return await_goal(apply, wait, step->id);
}

/* Waits until the service is up as the entry describes it. Fails with HIVE_EXIT_CONFLICT if another command
 * has changed its program or lowered its replicas, also if that was before this wait began. */
static enum hive_exit await_service(struct apply *apply, const struct application_entry *entry,
                                    const struct step *step)
{
    struct cli_wait wait = apply->wait;
    wait.goal = CLI_GOAL_UP;
    wait.revision = step->revision;
    /* An earlier release may have stored the same files in another form. */
    wait.update = step->action == KEEP ? step->task : entry->request;
    wait.least_replicas = hive_json_find(entry->request, "replicas")->valueint;
    return await_goal(apply, wait, step->id);
}

static enum hive_exit await_success(struct apply *apply, const char *name, const char *id)
{
    char explained[HIVE_ERROR_BYTES] = "";
    struct cli cli = apply->cli;
    enum hive_exit result = HIVE_EXIT_OK;
    cli.is_patient = !apply->wait.deadline_ms;
    for (int pause_ms = 0; !result; pause_ms = cli_longer_pause(pause_ms)) {
        struct hive_task task;
        cJSON *json;
        cli_pause(pause_ms);
        result = run_keep_alive(&cli);
        if (result)
            break;
        result = cli_task_get(&cli, id, &task, &json);
        if (result || hive_task_is(&task, "succeeded")) {
            cJSON_Delete(json);
            break;
        }
        if (hive_task_is_finished(&task) || (task.restart_at_ms && task.restarts >= HIVE_TASK_MANY_RESTARTS))
            result = cli_fail(HIVE_EXIT_FAILED, "the job %s has not succeeded: %s; see 'hive logs %s'", name,
                              *task.detail ? task.detail : task.state, id);
        else if (is_late(apply))
            result =
                cli_fail(HIVE_EXIT_PENDING, "the job %s is not finished yet: see 'hive tasks %s'", name, id);
        else if (pause_ms == cli_longer_pause(pause_ms))
            cli_task_explain(&task, explained);
        if (result == HIVE_EXIT_FAILED)
            cli_failure_print_output(&cli, id);
        cJSON_Delete(json);
    }
    return result;
}

enum hive_exit apply_await_entry(struct apply *apply, size_t index)
{
    const struct application_entry *entry = &apply->application.entries[index];
    struct step *step = &apply->steps[index];
    if (step->is_ready || apply->is_dry || hive_json_has(entry->request, "schedule"))
        return HIVE_EXIT_OK;
    run_advance_to(&apply->run, entry->name);
    enum hive_exit result =
        entry->is_service ? await_service(apply, entry, step) : await_success(apply, entry->name, step->id);
    step->is_ready = !result;
    if (!entry->is_service)
        apply_list_awaited_jobs(apply);
    return result;
}

/* Waits until the drone with the job's data has reported its condition. */
static enum hive_exit await_data(const struct apply *apply, const struct application_entry *job)
{
    struct cli cli = apply->cli;
    enum hive_exit result = HIVE_EXIT_OK;
    bool is_explained = false;
    cli.is_patient = !apply->wait.deadline_ms;
    for (int pause_ms = 0; !result; pause_ms = cli_longer_pause(pause_ms)) {
        cli_pause(pause_ms);
        run_keep_alive(&cli); /* it cannot fail, since all changes are made */
        cJSON *data = application_list_data(&cli, apply->application.name, &result);
        const char *fault =
            application_data_fault(&apply->application, job, hive_json_find(data, "directories"));
        if (result || !fault) {
            cJSON_Delete(data);
            break;
        }
        if (strcmp(fault, "unknown") != 0) {
            result = cli_fail(HIVE_EXIT_INCOMPLETE,
                              "%s is applied, but the data of its job %s is %s: see 'hive data'",
                              apply->application.name, job->name, data_condition_words(fault, 0).text);
        } else if (is_late(apply)) {
            result = cli_fail(HIVE_EXIT_PENDING,
                              "no drone has reported the data of the job %s yet: see 'hive data'", job->name);
        } else if (!is_explained && pause_ms == cli_longer_pause(pause_ms)) {
            cli_notice("%s is waiting for the drone with its data: see 'hive data'", job->name);
            is_explained = true;
        }
        cJSON_Delete(data);
    }
    return result;
}

enum hive_exit apply_check_data_of_jobs(const struct apply *apply)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (size_t i = 0; i < apply->application.count && !result; i++) {
        const struct application_entry *entry = &apply->application.entries[i];
        bool has_started = entry->is_service || (runs_once(entry->request) && apply->steps[i].action != KEEP);
        if (!has_started && application_has_data(entry))
            result = await_data(apply, entry);
    }
    return result;
}
