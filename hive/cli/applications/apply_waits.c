/* Waits until the services of an application are up as its file describes them, and its jobs have succeeded.
 *
 * A run waits for one entry at a time, while the others can change. A later run can replace a service while
 * this run waits for a long job, so the wait for a job also follows the services that are not up yet.
 *
 * A service that was up can crash for a cause that ends with a job, such as the lock of a migration. So it is
 * judged only after the jobs, by a listing of the tasks at that time: only an attempt that begins after that
 * listing can fail the run. The run then makes one pass over the services for each stage of a wait. The first
 * pass waits until they are up. The second waits until the leader calls none of them failing, and the third
 * looks for a service that has begun to crash meanwhile. Only a crash can fail these two. */
#include "cli/applications/apply.h"
#include "cli/tasks/failure.h"
#include "cli/tasks/slow_stops.h"
#include "hive/clock.h"
#include "reports/data_copy.h"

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

/* Returns the request or task that has the program which the run wants for this service. An earlier release
 * may have stored the same files in another form, so an unchanged service is compared with itself. */
static const cJSON *find_wanted(const struct application_entry *entry, const struct step *step)
{
    return step->action == KEEP ? step->task : entry->request;
}

/* What one look at the service of an entry shows. */
enum sight {
    SIGHT_UNKNOWN,   /* no leader has answered */
    SIGHT_CHANGED,   /* the service was stopped, or has another program or number of replicas */
    SIGHT_UNSETTLED, /* only a wait can judge the service */
    SIGHT_UP,        /* the service is up, and has no fault that this run has yet to report */
};

static enum sight judge_sight(const struct application_entry *entry, const struct step *step,
                              const cJSON *json)
{
    struct hive_task service = hive_task_of(json);
    bool has_program =
        cJSON_Compare(application_program(json), application_program(find_wanted(entry, step)), true);
    bool has_replicas = service.replicas == hive_json_find(entry->request, "replicas")->valueint;
    if (hive_task_is_finished(&service) || !has_program || !has_replicas)
        return SIGHT_CHANGED;
    bool has_new_fault = *service.obstacle || (*service.shortfall && !step->has_shortfall);
    return is_steady(&service) && !has_new_fault ? SIGHT_UP : SIGHT_UNSETTLED;
}

/* Requests the service of entry `index` once, and returns what it shows. Sets `*json` to the answer, which
 * the caller deletes, or to NULL. */
static enum sight look_at_service(const struct apply *apply, size_t index, cJSON **json)
{
    const struct step *step = &apply->steps[index];
    struct cli cli = apply->cli;
    struct hive_task service;
    cli_wait_begin(&cli, &apply->wait);
    if (cli_task_get(&cli, step->id, &service, json) != HIVE_EXIT_OK)
        return SIGHT_UNKNOWN;
    return judge_sight(&apply->application.entries[index], step, *json);
}

/* Reports from now on that the run awaits the entry `name`. That is progress only if it awaited another. */
static void turn_to(struct apply *apply, const char *name)
{
    if (strcmp(apply->run.report.entry, name) != 0)
        run_advance_to(&apply->run, name);
}

/* Records which services are up while the run waits for the job `job_name`. The first service that is still
 * on its way counts as the awaited entry, so that a rolling update is progress, as it is without the job.
 * None of this is needed while the run has changes left, since a later run then waits for the job. */
static void follow_services(struct apply *apply, const char *job_name)
{
    bool is_following = false;
    if (apply->run.report.has_changes_left)
        return;
    for (size_t i = 0; i < apply->application.count; i++) {
        const struct application_entry *entry = &apply->application.entries[i];
        cJSON *json;
        if (!entry->is_service || apply->steps[i].is_ready)
            continue;
        enum sight sight = look_at_service(apply, i, &json);
        struct hive_task service = hive_task_of(json);
        apply->steps[i].is_ready = sight == SIGHT_UP;
        if (!is_following && sight == SIGHT_UNSETTLED && !is_steady(&service)) {
            turn_to(apply, entry->name);
            run_on_service(&apply->cli, &service);
            is_following = true;
        }
        cJSON_Delete(json);
        if (sight == SIGHT_UNKNOWN)
            return;
    }
    if (!is_following)
        turn_to(apply, job_name);
}

/* Waits until the service is up as the entry describes it. Fails with HIVE_EXIT_CONFLICT if another command
 * has changed its program or lowered its replicas, also if that was before this wait began. */
static enum hive_exit await_service(struct apply *apply, const struct application_entry *entry,
                                    struct step *step)
{
    struct cli_wait wait = apply->wait;
    wait.goal = CLI_GOAL_UP;
    wait.has_shortfall = &step->has_shortfall;
    wait.revision = step->revision;
    wait.update = find_wanted(entry, step);
    wait.least_replicas = hive_json_find(entry->request, "replicas")->valueint;
    enum hive_exit result = await_goal(apply, wait, step->id);
    if (wait.stage == CLI_STAGE_UP || result == HIVE_EXIT_OK || result == HIVE_EXIT_FAILED)
        return result;
    step->has_shortfall = true; /* the service was up, but a change or an outage hides whether it stays up */
    return HIVE_EXIT_OK;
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
        cli_slow_stops_watch(&cli, json);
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
        if (!result && pause_ms == cli_longer_pause(pause_ms))
            follow_services(apply, name);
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

/* Returns the listing of the unfinished tasks, which the caller deletes, or NULL if no leader answers. */
static cJSON *list_tasks(const struct apply *apply)
{
    struct cli cli = apply->cli;
    enum hive_exit ignored;
    cli_wait_begin(&cli, &apply->wait);
    return cli_task_unfinished(&cli, &ignored);
}

/* Looks at the service of entry `index`, and records if it is up. Returns true if it is down, but was up
 * during this run. The leader calls a new revision good once it has been up, also if this run was waiting for
 * another entry then. */
static bool check_if_gone_down(struct apply *apply, size_t index)
{
    struct step *step = &apply->steps[index];
    cJSON *json;
    if (!apply->application.entries[index].is_service || step->is_ready)
        return false;
    enum sight sight = look_at_service(apply, index, &json);
    struct hive_task service = hive_task_of(json);
    bool is_new = step->action == REPLACE || service.revision != hive_task_of(step->task).revision;
    bool was_up = step->was_up || (is_new && cli_task_has_revision(json, service.revision, "good"));
    bool is_down = sight == SIGHT_UNSETTLED && !is_steady(&service);
    cJSON_Delete(json);
    step->is_ready = sight == SIGHT_UP;
    return was_up && is_down;
}

/* Looks again at the service of entry `index`, which was up, and waits for it unless it still is. Lists the
 * tasks before the first such wait. */
static enum hive_exit await_again(struct apply *apply, size_t index)
{
    struct step *step = &apply->steps[index];
    cJSON *json;
    enum sight sight = look_at_service(apply, index, &json);
    if (sight != SIGHT_UNKNOWN)
        step->revision = hive_task_of(json).revision;
    if (apply->wait.stage == CLI_STAGE_LAST_LOOK && sight == SIGHT_UP && !*hive_task_of(json).shortfall)
        step->has_shortfall = false; /* it has passed during the waits */
    cJSON_Delete(json);
    step->is_ready = sight == SIGHT_UP || sight == SIGHT_CHANGED;
    if (!step->is_ready && !apply->wait.earlier_tasks)
        apply->wait.earlier_tasks = list_tasks(apply);
    return apply_await_entry(apply, index);
}

enum hive_exit apply_await_entries(struct apply *apply)
{
    bool is_postponed[APPLICATION_ENTRIES] = {false};
    enum hive_exit result = HIVE_EXIT_OK;
    for (size_t i = 0; i < apply->application.count && !result; i++) {
        is_postponed[i] = apply->must_wait && !apply->is_dry && check_if_gone_down(apply, i);
        if (!is_postponed[i])
            result = apply_await_entry(apply, i);
    }
    for (size_t i = 0; i < apply->application.count && !result; i++)
        if (is_postponed[i])
            result = await_again(apply, i);
    return result;
}

enum hive_exit apply_check_services_again(struct apply *apply)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (; apply->wait.stage <= CLI_STAGE_LAST_LOOK; apply->wait.stage++) {
        for (size_t i = 0; i < apply->application.count && !result; i++) {
            const struct application_entry *entry = &apply->application.entries[i];
            if (entry->is_service && !wants_no_instances(entry))
                result = await_again(apply, i);
        }
        if (!apply->wait.earlier_tasks) /* a pass without a wait is the last one */
            break;
    }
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
