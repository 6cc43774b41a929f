/* hive apply and hive down. Each run compares the file with the tasks of the cluster, and keeps no state of
 * its own, so the next run finishes one that was interrupted.
 * runs.c describes what happens if several runs of apply overlap. */
#include "cli/applications/apply.h"

#include "base/json.h"
#include "cli/tasks/file_differences.h"
#include "cli/tasks/program.h"
#include "cli/tasks/projects.h"
#include "cli/tasks/released_forms.h"
#include "cli/tasks/slow_stops.h"
#include "cli/tasks/strays.h"
#include "description/exec_spec.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "state/tasks.h"

static const struct {
    const char *name, *done, *planned;
} actions[] = {
    [KEEP] = {"keep", "unchanged", "unchanged"},
    [CREATE] = {"create", "created", "would be created"},
    [UPDATE] = {"update", "updated", "would be updated"},
    [REPLACE] = {"replace", "replaced", "would be replaced"},
    [STOP] = {"stop", "stopped", "would be stopped"},
    [LEAVE] = {"leave", "no longer in the file; --prune stops it", "no longer in the file; --prune stops it"},
};

const struct hive_option cli_apply_options[] = {
    {"wait", 'w', HIVE_OPTION_FLAG, CLI_AT(apply, must_wait),
     .help = "Wait until all services are up, and all jobs without a schedule have succeeded. There is no "
             "limit unless --timeout is given"},
    {"dry-run", 'n', HIVE_OPTION_FLAG, CLI_AT(apply, is_dry),
     .help = "Show the differences, and change nothing"},
    {"check", 0, HIVE_OPTION_FLAG, CLI_AT(apply, is_check),
     .help = "Only check the file, which needs no cluster"},
    {"prune", 0, HIVE_OPTION_FLAG, CLI_AT(apply, must_prune),
     .help = "Stop the services and jobs of the application that are no longer in the file; data is kept"},
    {"file", 'f', HIVE_OPTION_STRING, CLI_AT(apply, file), .argument = "FILE", .completion = "file",
     .is_selector = true, .help = "The same as the argument"},
    CLI_TARGET_OPTIONS,
    {"timeout", 0, HIVE_OPTION_MS, CLI_AT(cli, timeout_ms), .argument = "TIME", .group = "Cluster", .min = 1,
     .max = 24 * 3600 * 1000,
     .help = "How long to keep trying without a leader or an answer (10s). If it is given, it also limits "
             "the wait for services and jobs: after that time, the exit status is 9, unless a service is "
             "recovering from a crash loop. The wait behind an earlier deploy that advances does not count"},
    CLI_JSON_OPTION,
    CLI_QUIET_OPTION,
    {0},
};

const struct hive_option cli_down_options[] = {
    {"dry-run", 'n', HIVE_OPTION_FLAG, CLI_AT(apply, is_dry),
     .help = "Show what would be stopped, and change nothing"},
    {"file", 'f', HIVE_OPTION_STRING, CLI_AT(apply, file), .argument = "FILE", .completion = "file",
     .is_selector = true, .help = "The same as the argument"},
    CLI_OPTIONS,
};

/* ---- the plan ---- */

/* Returns true if a listed task could be the task of an entry: it has a name, and is neither a text, nor an
 * instance of a service, nor a run of a schedule. */
static bool is_independent(const cJSON *listed)
{
    struct hive_task task = hive_task_of(listed);
    return *task.name && strcmp(task.kind, "text") != 0 && !task.is_instance && !task.is_run;
}

/* Fetches the whole document of a listed task into `*task`, which the caller deletes. Sets `*task` to NULL if
 * the task does not belong to the application. */
static enum hive_exit get_own(const struct apply *apply, const cJSON *listed, cJSON **task)
{
    struct hive_task fields;
    enum hive_exit result = cli_task_get(&apply->cli, hive_task_of(listed).id, &fields, task);
    if (!result && !application_program(*task))
        result = cli_fail(HIVE_EXIT_FAILED, "this needs the cluster's token: set HIVE_TOKEN");
    const char *owner = json_text(hive_json_find(application_program(*task), "env"), APPLICATION_VARIABLE);
    hive_json_string(*task, "application", &owner, NULL);
    if (result || strcmp(owner, apply->application.name) != 0) {
        cJSON_Delete(*task);
        *task = NULL;
    }
    return result;
}

/* Sorts the cluster's unfinished tasks into the steps, `others` and `foreign`, and counts their published
 * ports. Fails if a service or schedule without an application has the name of an entry. */
static enum hive_exit find_unfinished(struct apply *apply)
{
    enum hive_exit result;
    cJSON *all = cli_task_unfinished(&apply->cli, &result);
    const cJSON *listed, *list = hive_json_find(all, "tasks");
    cJSON_ArrayForEach(listed, list) {
        cJSON *task = NULL;
        const struct application_entry *entry =
            application_find(&apply->application, hive_task_of(listed).name);
        struct step *step = entry ? &apply->steps[entry - apply->application.entries] : NULL;
        if (!result && is_independent(listed))
            result = get_own(apply, listed, &task);
        struct hive_task fields = hive_task_of(listed);
        int ports = fields.is_stopping || hive_task_is(&fields, "held") ? 0 : application_count_ports(listed);
        apply->ports += ports;
        if (!task && ports)
            cJSON_AddItemToArray(apply->foreign, cJSON_Duplicate(listed, true));
        if (task && step && !step->task)
            step->task = task;
        else if (task)
            cJSON_AddItemToArray(apply->others, task);
        else if (!result && entry && entry->request && is_independent(listed) && !runs_once(listed) &&
                 !hive_json_has(listed, "application"))
            result = cli_fail(
                HIVE_EXIT_CONFLICT,
                "'%s' exists, but is no part of %s: choose another name, or end it with 'hive stop %s'",
                entry->name, apply->application.name, entry->name);
    }
    cJSON_Delete(all);
    return result;
}

/* Sets `*task` to the newest task of the application that has this name, if there is one. */
static enum hive_exit find_newest(const struct apply *apply, const char *name, cJSON **task)
{
    enum hive_exit result;
    cJSON *all = cli_task_named(&apply->cli, name, &result);
    const cJSON *list = hive_json_find(all, "tasks");
    for (int i = cJSON_GetArraySize(list); i-- > 0 && !result && !*task;)
        if (is_independent(cJSON_GetArrayItem(list, i)))
            result = get_own(apply, cJSON_GetArrayItem(list, i), task);
    cJSON_Delete(all);
    return result;
}

/* Sets `*task` to the newest task of the job `name` if that has succeeded, and otherwise to NULL. */
static enum hive_exit find_success(const struct apply *apply, const char *name, cJSON **task)
{
    enum hive_exit result = find_newest(apply, name, task);
    if (strcmp(hive_task_of(*task).state, "succeeded") != 0) {
        cJSON_Delete(*task);
        *task = NULL;
    }
    return result;
}

/* Changes the entry's request so that $PORT_NAME in its variables keeps the meaning that it has in the
 * program `stored`. Earlier releases have read the same file differently; see released_forms.h. */
static void keep_meaning_of_ports(const cJSON *stored, const struct application_entry *entry)
{
    struct draft draft = {.program = cli_projects_program_of(entry->request)};
    const cJSON *variable, *env = hive_json_find(draft.program, "env");
    if (released_ports_of(stored, draft.program, &entry->port_origins) == RELEASED_PORTS_AS_STORED) {
        draft_copy_field(stored, draft.program, "ports");
        draft_copy_field(stored, draft.program, PORT_VARIABLES_WITHOUT);
    }
    cJSON_ArrayForEach(variable, env) {
        if (!released_variable_is_text(stored, variable, &entry->port_origins))
            continue;
        draft_set(&draft, field_find(PORT_VARIABLES_WITHOUT), variable->string, NULL);
        cli_notice("%s keeps its $PORT_ as text, as in the task that exists", variable->string);
    }
}

/* Compares an entry with its existing task, and sets the action and the differences of its step. */
static enum hive_exit plan(const struct apply *apply, const struct application_entry *entry,
                           struct step *step)
{
    bool is_once = runs_once(entry->request);
    enum hive_exit result =
        !step->task && is_once ? find_success(apply, entry->name, &step->task) : HIVE_EXIT_OK;
    struct hive_task task = hive_task_of(step->task);
    if (hive_task_is(&task, "held"))
        return cli_fail(HIVE_EXIT_CONFLICT,
                        "'%s' is held after a restore: first run 'hive restore FOLDER' or, after a restore "
                        "from a snapshot alone, 'hive tasks release --all'",
                        entry->name);
    snprintf(step->id, sizeof step->id, "%s", task.id);
    step->revision = task.revision;
    step->differences = cJSON_CreateArray();
    keep_meaning_of_ports(application_program(step->task), entry);
    application_compare(step->task, entry->request, step->differences);
    file_differences_list(&apply->cli, application_program(step->task), step->task && runs_once(step->task),
                          entry->request, step->differences);
    if (!step->task)
        step->action = CREATE;
    else if (task.is_service != entry->is_service || runs_once(step->task) != is_once || task.is_stopping)
        step->action = REPLACE;
    else if (step->differences->child)
        step->action = is_once ? REPLACE : UPDATE;
    step->was_up = step->action == KEEP && (step->was_up || is_steady(&task));
    /* A service is created with its first instance. */
    step->is_ready = wants_no_instances(entry);
    if (step->is_ready && (step->action == CREATE || step->action == REPLACE)) {
        step->action = step->task ? STOP : KEEP;
        cJSON_Delete(step->differences);
        step->differences = NULL;
    }
    return result;
}

/* Plans to run a job that has succeeded again if it depends on data that is newer than the job, or if its own
 * data is gone. Also sets the step's `data_index`. */
static enum hive_exit plan_for_data(struct apply *apply, size_t index)
{
    const struct application_entry *entries = apply->application.entries, *entry = &entries[index];
    struct step *step = &apply->steps[index];
    enum hive_exit result = HIVE_EXIT_OK;
    if (!apply->data && application_has_data(entry))
        apply->data = application_list_data(&apply->cli, apply->application.name, &result);
    int64_t own = application_data_index(&apply->application, entry,
                                         hive_json_find(apply->data, "directories")),
            needed = 0;
    for (size_t i = 0; i < index; i++)
        if (application_depends_on(entry, entries[i].name) && apply->steps[i].data_index > needed)
            needed = apply->steps[i].data_index;
    step->data_index = own > needed ? own : needed;
    bool is_new = own == APPLICATION_DATA_TO_COME || (uint64_t)needed > fsm_task_number(step->id);
    if (is_new && strcmp(hive_task_of(step->task).state, "succeeded") == 0) {
        step->action = REPLACE;
        cJSON_AddItemToArray(step->differences, cJSON_CreateString("data that it depends on is new"));
    }
    return result;
}

/* Fails if entry `index` needs a published port that another task of the application does not free in time. A
 * port can pass to the entry from a task that is pruned, or that is changed in an earlier step. */
static enum hive_exit check_ports(const struct apply *apply, size_t index)
{
    const struct application_entry *entries = apply->application.entries, *entry = &entries[index];
    for (const cJSON *task = apply->others->child; task && !apply->must_prune; task = task->next)
        if (application_share_port(entry->request, task))
            return cli_fail(HIVE_EXIT_CONFLICT,
                            "'%s' needs a port of '%s', which is no longer in the file: add --prune",
                            entry->name, hive_task_of(task).name);
    for (size_t i = index + 1; i < apply->application.count; i++)
        if (application_share_port(entry->request, apply->steps[i].task))
            return cli_fail(
                HIVE_EXIT_CONFLICT,
                "'%s' needs a port that '%s' still publishes: change that first, or name it in 'depends_on'",
                entry->name, entries[i].name);
    return HIVE_EXIT_OK;
}

static bool follows_job(const struct apply *apply, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (runs_once(apply->application.entries[i].request) && apply->steps[i].action != KEEP)
            return true;
    return false;
}

/* Fails if entry `index` needs a port that a task outside the application publishes, or exceeds the cluster's
 * limit of ports. The leader would refuse that only after the earlier steps were made. A job among those
 * steps may free the ports, so after such a job only a dry run fails. */
static enum hive_exit check_ports_of_cluster(struct apply *apply, size_t index)
{
    const struct application_entry *entry = &apply->application.entries[index];
    const struct step *step = &apply->steps[index];
    if (step->action == KEEP || step->action == STOP || (!apply->is_dry && follows_job(apply, index)))
        return HIVE_EXIT_OK;
    for (const cJSON *task = apply->foreign->child; task; task = task->next) {
        struct hive_task owner = hive_task_of(task);
        if (application_share_port(entry->request, task))
            return cli_fail(
                HIVE_EXIT_CONFLICT,
                "a port of '%s' is already published by %s (%s): stop that, or choose another port",
                entry->name, cli_task_name(&owner), owner.id);
    }
    for (const cJSON *task = apply->others->child; task; task = task->next)
        if (application_share_port(entry->request, task)) /* it is pruned first */
            apply->ports -= application_count_ports(task);
    int added = application_count_ports(entry->request) - application_count_ports(step->task);
    apply->ports += added;
    if (added > 0 && apply->ports > PUBLISHED_PORTS)
        return cli_fail(HIVE_EXIT_CONFLICT, "with '%s', %d ports would be published, and the limit is %d",
                        entry->name, apply->ports, PUBLISHED_PORTS);
    return HIVE_EXIT_OK;
}

/* Deletes the plan, so that another one can be made. */
static void forget_plan(struct apply *apply)
{
    for (size_t i = 0; i < apply->application.count; i++) {
        cJSON_Delete(apply->steps[i].task);
        cJSON_Delete(apply->steps[i].differences);
        apply->steps[i] = (struct step){.was_up = apply->steps[i].was_up};
    }
    cJSON_Delete(apply->others);
    cJSON_Delete(apply->foreign);
    cJSON_Delete(apply->data);
    cJSON_Delete(apply->report);
    apply->data = NULL;
    apply->ports = 0;
}

/* ---- other runs ---- */

/* Returns true if the task has the program, replicas and schedule of the task `other`. */
static bool is_alike(const cJSON *task, const cJSON *other)
{
    cJSON *differences = cJSON_CreateArray();
    application_compare(task, other, differences);
    bool is_same = !differences->child;
    cJSON_Delete(differences);
    return is_same && cJSON_Compare(application_program(task), application_program(other), true);
}

/* Returns true if `present`, the newest task of an entry or NULL, is as the plan has found that entry. */
static bool is_as_planned(const struct step *step, const cJSON *present)
{
    struct hive_task task = hive_task_of(present);
    if (step->task)
        return strcmp(task.id, hive_task_of(step->task).id) == 0 && is_alike(present, step->task);
    return !present || (hive_task_is_finished(&task) && !hive_task_is(&task, "succeeded"));
}

/* Fails if a later run has taken over. A new leader may not know of such a run, so after an election this
 * also fails if the entry has changed since the plan was made. */
static enum hive_exit check_unchanged(struct apply *apply, const char *name, const struct step *step)
{
    cJSON *present = NULL;
    bool is_sure;
    enum hive_exit result = run_check(&apply->run, &apply->cli, &is_sure);
    if (result || is_sure)
        return result;
    result = find_newest(apply, name, &present);
    if (!result && !is_as_planned(step, present))
        result = cli_fail(HIVE_EXIT_CONFLICT,
                          "another command has taken over '%s', so %s is not applied: 'hive apply --dry-run' "
                          "shows what differs",
                          name, apply->application.file);
    cJSON_Delete(present);
    return result;
}

/* Passes the names of the services and jobs that the plan changes or stops to the run. */
static void list_changes(struct apply *apply)
{
    cJSON *names = cJSON_CreateArray();
    for (size_t i = 0; i < apply->application.count; i++)
        if (apply->steps[i].action != KEEP)
            cJSON_AddItemToArray(names, cJSON_CreateString(apply->application.entries[i].name));
    for (const cJSON *task = apply->others->child; task && apply->must_prune; task = task->next)
        cJSON_AddItemToArray(names, cJSON_CreateString(hive_task_of(task).name));
    run_set_changes(&apply->run, names);
}

/* Records for the next report whether the steps from `first` on, or the pruning, still change something. */
static void count_changes_left(struct apply *apply, size_t first)
{
    bool has_more = apply->must_prune && apply->others->child;
    for (size_t i = first; i < apply->application.count; i++)
        has_more |= apply->steps[i].action != KEEP;
    apply->run.report.has_changes_left = has_more;
}

/* ---- changes ---- */

static void report(struct apply *apply, const char *name, const struct step *step)
{
    cJSON *item = cJSON_CreateObject();
    const cJSON *line, *shown = step->differences;
    if (step->action == CREATE && !apply->is_dry)
        shown = NULL;
    cJSON_AddStringToObject(item, "name", name);
    cJSON_AddItemToObject(item, "id", *step->id ? cJSON_CreateString(step->id) : cJSON_CreateNull());
    cJSON_AddStringToObject(item, "action", actions[step->action].name);
    cJSON_AddItemToObject(item, "differences", shown ? cJSON_Duplicate(shown, true) : cJSON_CreateArray());
    cJSON_AddItemToArray(apply->report, item);
    if (apply->cli.json)
        return;
    struct hive_buffer text = {0};
    hive_terminal_escape(&text, name, strlen(name));
    hive_buffer_format(&text, ": %s",
                       apply->is_dry ? actions[step->action].planned : actions[step->action].done);
    cJSON_ArrayForEach(line, shown) {
        hive_buffer_append_text(&text, "\n  ");
        hive_terminal_escape(&text, line->valuestring, strlen(line->valuestring));
    }
    puts(text.data);
    fflush(stdout);
    hive_buffer_finish(&text);
}

/* Posts `body` to /tasks/ID with the suffix `change`, or submits it as a new task if `change` is NULL.
 * Records the resulting id and revision in the step. Frees `body`, which may be NULL. */
static enum hive_exit post(struct apply *apply, struct step *step, const char *change, char *body)
{
    enum hive_exit result;
    if (change)
        cli_slow_stops_watch(&apply->cli, step->task);
    char *path = change ? cli_path("/tasks/", step->id, change) : hive_strdup("/submit_task");
    cJSON *answer = cli_call_json(&apply->cli, cli_post(path, body), NULL, &result);
    struct hive_task task = hive_task_of(answer);
    if (!change)
        snprintf(step->id, sizeof step->id, "%s", task.id);
    if (!change || task.revision)
        step->revision = task.revision;
    apply->has_changed |= !result;
    cJSON_Delete(answer);
    free(path);
    free(body);
    return result;
}

static enum hive_exit begin_stop(struct apply *apply, struct step *step)
{
    apply->cli.harmless_problem = "finished";
    enum hive_exit result = post(apply, step, "/stop", NULL);
    apply->cli.harmless_problem = NULL;
    return result;
}

static enum hive_exit stop(struct apply *apply, const char *name, struct step *step)
{
    run_advance_to(&apply->run, name);
    enum hive_exit result = run_claim(&apply->run, &apply->cli);
    if (!result)
        result = begin_stop(apply, step);
    if (!result)
        result = apply_await_end(apply, step);
    run_advance_to(&apply->run, ""); /* a pruned task, which holds `name`, may be freed next */
    return result;
}

/* Stops the existing task of a step. Prints a notice if that has cut a job short, since the job may have left
 * its work half done. The job may also have ended by itself since the plan was made, or never have begun. */
static enum hive_exit stop_existing(struct apply *apply, const char *name, struct step *step)
{
    struct hive_task job = hive_task_of(step->task);
    bool is_unfinished_job = runs_once(step->task) && !hive_task_is_finished(&job);
    enum hive_exit result = stop(apply, name, step);
    if (result || !is_unfinished_job)
        return result;
    cJSON *json;
    result = cli_task_get(&apply->cli, step->id, &job, &json);
    if (hive_task_is(&job, "stopped") && job.assigned_at_ms && job.started_at_ms)
        cli_notice("warning: the job %s was stopped before its end: see 'hive logs %s'", name, step->id);
    cJSON_Delete(json);
    return result;
}

static enum hive_exit send_files(const struct apply *apply, const struct application_entry *entry,
                                 const struct step *step)
{
    if (apply->is_dry || step->action == KEEP || step->action == STOP)
        return HIVE_EXIT_OK;
    return cli_projects_send(&apply->cli, entry->request);
}

static enum hive_exit change(struct apply *apply, const struct application_entry *entry, struct step *step)
{
    const cJSON *request = entry->request, *replicas = hive_json_find(request, "replicas");
    bool is_update = step->action == UPDATE;
    bool keeps_instances = is_update && replicas &&
                           cJSON_Compare(application_program(step->task), application_program(request), true);
    enum hive_exit result = step->action == REPLACE ? stop_existing(apply, entry->name, step) : HIVE_EXIT_OK;
    if (!result && !keeps_instances) /* the cluster may have freed the files during a long wait */
        result = send_files(apply, entry, step);
    if (!result)
        result = run_claim(&apply->run, &apply->cli);
    if (!result && !keeps_instances)
        result = post(apply, step, is_update ? "/update" : NULL,
                      cli_program_seal(&apply->cli, cJSON_PrintUnformatted(request)));
    if (!result && is_update && replicas && replicas->valueint != hive_task_of(step->task).replicas)
        result = post(apply, step, "/scale", hive_format("{\"replicas\":%d}", replicas->valueint));
    return result;
}

/* Stops or leaves a task that has no step, as `action` says, and reports that. */
static enum hive_exit drop(struct apply *apply, const cJSON *task, enum action action)
{
    struct step step = {.action = action};
    snprintf(step.id, sizeof step.id, "%s", hive_task_of(task).id);
    const char *name = hive_task_of(task).name;
    if (action == STOP && !apply->is_dry)
        cli_slow_stops_watch(&apply->cli, task);
    enum hive_exit result = action == STOP && !apply->is_dry ? stop(apply, name, &step) : HIVE_EXIT_OK;
    if (!result)
        report(apply, name, &step);
    return result;
}

/* Stops or leaves the application's tasks that have no step, as `action` says. The newest comes first, since
 * it may depend on older ones. */
static enum hive_exit drop_others(struct apply *apply, enum action action)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (int i = cJSON_GetArraySize(apply->others); i-- > 0 && !result;)
        result = drop(apply, cJSON_GetArrayItem(apply->others, i), action);
    return result;
}

/* Stops the tasks that are no longer in the file and publish a port that the entry needs. For example, a
 * service that was renamed cannot run beside its successor. */
static enum hive_exit free_ports(struct apply *apply, const struct application_entry *entry)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (int i = cJSON_GetArraySize(apply->others); i-- > 0 && !result;)
        if (application_share_port(entry->request, cJSON_GetArrayItem(apply->others, i))) {
            result = drop(apply, cJSON_GetArrayItem(apply->others, i), STOP);
            cJSON_DeleteItemFromArray(apply->others, i);
        }
    return result;
}

static enum hive_exit take_step(struct apply *apply, size_t index)
{
    const struct application_entry *entries = apply->application.entries, *entry = &entries[index];
    struct step *step = &apply->steps[index];
    enum hive_exit result = HIVE_EXIT_OK;
    for (size_t i = 0; i < index && !result && step->action != KEEP; i++)
        if (application_depends_on(entry, entries[i].name))
            result = apply_await_entry(apply, i);
    if (!result)
        run_advance_to(&apply->run, entry->name);
    if (!result && step->action != KEEP)
        result = check_unchanged(apply, entry->name, step);
    if (!result && apply->must_prune)
        result = free_ports(apply, entry);
    if (!result && step->action != KEEP && step->action != STOP)
        application_report_inheritance(apply->application.name, entry->request,
                                       hive_json_find(apply->data, "directories"));
    if (!result && step->action != KEEP && !apply->is_dry)
        result = step->action == STOP ? stop(apply, entry->name, step) : change(apply, entry, step);
    if (!result)
        count_changes_left(apply, index + 1);
    step->is_taken = !result;
    if (!entry->is_service)
        apply_list_awaited_jobs(apply);
    if (!result)
        report(apply, entry->name, step);
    else if (result != HIVE_EXIT_CONFLICT) /* the file may be out of date then */
        cli_notice("stopped at '%s': the next 'hive apply' continues there", entry->name);
    return result;
}

/* Stops the application's jobs in this `state` ("failed" or "lost") that are no longer in the file, or all of
 * them with `is_down`. Until it is stopped, such a job counts as a shortfall (see scheduler/shortfall.h). */
static enum hive_exit dismiss_jobs(struct apply *apply, const char *state, bool is_down)
{
    enum hive_exit result;
    char *path = hive_format("/tasks?limit=%d&state=%s", HIVE_LIST_ENTRIES, state);
    cJSON *all = cli_get_pages(&apply->cli, path, "tasks", &result);
    const cJSON *listed, *list = hive_json_find(all, "tasks");
    cJSON_ArrayForEach(listed, list) {
        struct hive_task job = hive_task_of(listed);
        struct step step = {0};
        snprintf(step.id, sizeof step.id, "%s", job.id);
        if (!result && *job.shortfall && strcmp(job.application, apply->application.name) == 0 &&
            (is_down || !application_find(&apply->application, job.name)))
            result = begin_stop(apply, &step);
    }
    cJSON_Delete(all);
    free(path);
    return result;
}

/* ---- the verbs ---- */

/* Begins an empty plan with the tasks of the application. */
static enum hive_exit begin_plan(struct apply *apply)
{
    forget_plan(apply);
    apply->others = cJSON_CreateArray();
    apply->foreign = cJSON_CreateArray();
    apply->report = cJSON_CreateArray();
    return find_unfinished(apply);
}

/* Compares the file with the cluster, and refuses what the leader would refuse halfway. */
static enum hive_exit make_plan(struct apply *apply)
{
    size_t count = apply->application.count;
    enum hive_exit result = begin_plan(apply);
    for (size_t i = 0; i < count && !result; i++)
        result = plan(apply, &apply->application.entries[i], &apply->steps[i]);
    for (size_t i = 0; i < count && !result; i++)
        result = plan_for_data(apply, i);
    for (size_t i = 0; i < count && !result; i++)
        result = check_ports(apply, i);
    for (size_t i = 0; i < count && !result; i++)
        result = check_ports_of_cluster(apply, i);
    if (!result && !apply->is_dry)
        list_changes(apply);
    return result;
}

/* Makes the planned changes, and waits for them if that is needed. */
static enum hive_exit carry_out_plan(struct apply *apply)
{
    size_t count = apply->application.count;
    enum hive_exit result = HIVE_EXIT_OK;
    for (size_t i = 0; i < count && !result; i++) /* nothing is stopped unless all files fit */
        result = send_files(apply, &apply->application.entries[i], &apply->steps[i]);
    for (size_t i = 0; i < count && !result; i++)
        result = take_step(apply, i);
    /* Old instances may still use what is pruned. */
    bool must_prune = apply->must_prune && apply->others->child;
    if (!result && (apply->must_wait || must_prune))
        result = apply_await_entries(apply);
    if (!result)
        result = drop_others(apply, apply->must_prune ? STOP : LEAVE);
    if (result || !apply->must_wait || apply->is_dry)
        return result;
    apply->run.report.has_changes_left = false; /* the pruning is done, too */
    result = apply_check_data_of_jobs(apply);
    return result ? result : apply_check_services_again(apply);
}

/* Waits for the turn of this run, and makes a plan that ends no job for which an earlier run is waiting. The
 * time of the wait does not count for later waits. */
static enum hive_exit plan_in_turn(struct apply *apply)
{
    bool has_timeout = apply->wait.deadline_ms != 0;
    for (;;) {
        bool is_past_timeout;
        enum hive_exit result = run_await_turn(&apply->run, &apply->cli, has_timeout, &is_past_timeout);
        if (has_timeout)
            apply->wait.deadline_ms = hive_clock_monotonic_ms() + apply->cli.timeout_ms;
        if (!result)
            result = make_plan(apply);
        if (!result)
            result = run_judge_plan(&apply->run, &apply->cli);
        if (result || !apply->run.has_harmful_plan)
            return result;
        if (is_past_timeout)
            return cli_fail(HIVE_EXIT_CONFLICT, "nothing was changed: try again later");
        cli_pause(cli_longer_pause(100)); /* the next round waits for that job */
    }
}

/* Begins the run, and makes its plan. Behind another run, it first makes a trial plan: a file that cannot be
 * applied must not displace a slow deploy, and a repetition without changes needs no turn. A new leader may
 * not know of the other run yet. */
static enum hive_exit begin_run(struct apply *apply)
{
    enum hive_exit result = run_begin(&apply->run, &apply->cli, &apply->application, apply->must_prune);
    enum run_predecessors predecessors = run_find_predecessors(&apply->run);
    if (!result && (predecessors != RUN_IS_FIRST || !run_knows_all_others(&apply->run)))
        result = make_plan(apply);
    if (result)
        return result;
    if (predecessors == RUN_FOLLOWS_SAME_FILE)
        count_changes_left(apply, 0);
    return apply->run.report.has_changes_left ? plan_in_turn(apply) : HIVE_EXIT_OK;
}

static bool has_shortfall(const struct apply *apply)
{
    for (size_t i = 0; i < apply->application.count; i++)
        if (apply->steps[i].has_shortfall)
            return true;
    return false;
}

static enum hive_exit bring_up(struct apply *apply)
{
    apply->cli.run = apply->is_dry ? NULL : &apply->run;
    enum hive_exit result = apply->is_dry ? make_plan(apply) : begin_run(apply);
    if (!result)
        result = carry_out_plan(apply);
    cJSON_Delete(apply->wait.earlier_tasks);
    run_finish(&apply->run, &apply->cli, result);
    if (!result && apply->must_wait && !apply->is_dry && !apply->cli.json)
        printf("%s %s\n", apply->application.name,
               has_shortfall(apply) ? "runs, but not as wanted: see 'hive apps'" : "is ready");
    return result;
}

/* Returns true if an entry that depends on entry `index` has not ended yet. */
static bool has_dependents_left(const struct apply *apply, size_t index)
{
    const struct application_entry *entries = apply->application.entries;
    for (size_t i = index + 1; i < apply->application.count; i++)
        if (!apply->steps[i].has_ended && application_depends_on(&entries[i], entries[index].name))
            return true;
    return false;
}

/* Begins to stop each entry whose dependents have all ended, without waiting for the entry's own end. */
static enum hive_exit stop_unneeded(struct apply *apply)
{
    enum hive_exit result = HIVE_EXIT_OK;
    for (size_t i = apply->application.count; i-- > 0 && !result;) {
        struct step *step = &apply->steps[i];
        if (step->action == STOP || has_dependents_left(apply, i))
            continue;
        step->action = STOP;
        step->has_ended = !step->task || apply->is_dry;
        snprintf(step->id, sizeof step->id, "%s", hive_task_of(step->task).id);
        if (!step->has_ended)
            result = begin_stop(apply, step);
    }
    return result;
}

/* Marks the stopping entries that have ended, using one list of the unfinished tasks. If that request fails
 * or the time is up, waits for the entry `awaited` in the usual way instead. */
static enum hive_exit find_ended(struct apply *apply, struct step *awaited)
{
    enum hive_exit result;
    struct cli cli = apply->cli;
    cli_wait_begin(&cli, &apply->wait);
    cJSON *all = cli_task_unfinished(&cli, &result);
    bool is_stuck = result || (cli.deadline_ms && hive_clock_monotonic_ms() >= cli.deadline_ms);
    const cJSON *listed, *list = hive_json_find(all, "tasks");
    bool is_listed[APPLICATION_ENTRIES] = {false};
    cJSON_ArrayForEach(listed, list) {
        struct hive_task task = hive_task_of(listed);
        for (size_t i = 0; i < apply->application.count; i++) {
            const char *id = apply->steps[i].id;
            is_listed[i] |=
                !strcmp(task.id, id) || !strcmp(task.service, id) || !strcmp(task.scheduled_by, id);
        }
    }
    cJSON_Delete(all);
    result = HIVE_EXIT_OK;
    for (size_t i = 0; i < apply->application.count && !result; i++) {
        struct step *step = &apply->steps[i];
        if (step->action != STOP || step->has_ended || (is_stuck ? step != awaited : is_listed[i]))
            continue;
        struct hive_task task = hive_task_of(step->task);
        if (is_stuck || runs_once(step->task)) /* a job can be lost instead */
            result = apply_await_end(apply, step);
        else
            cli_strays_warn(&cli, &task);
        step->has_ended = !result;
    }
    return result;
}

/* Warns if the entry `name`, which has ended before this command, may still run on a lost drone. A request
 * that fails changes no exit status, since there is nothing to stop. */
static void warn_of_earlier_strays(const struct apply *apply, const char *name)
{
    enum hive_exit ignored;
    cJSON *problem = cli_swap_problem(NULL);
    cJSON *all = cli_task_named(&apply->cli, name, &ignored);
    const cJSON *listed, *newest = NULL, *list = hive_json_find(all, "tasks");
    cJSON_ArrayForEach(listed, list) {
        if (is_independent(listed) && strcmp(hive_task_of(listed).application, apply->application.name) == 0)
            newest = listed;
    }
    struct hive_task task = hive_task_of(newest);
    if (newest)
        cli_strays_warn(&apply->cli, &task);
    cJSON_Delete(all);
    cJSON_Delete(cli_swap_problem(problem));
}

static enum hive_exit take_down(struct apply *apply)
{
    enum hive_exit result = begin_plan(apply);
    for (size_t i = apply->application.count; i-- > 0 && !result;) {
        struct step *step = &apply->steps[i];
        for (int pause_ms = 0; !step->has_ended && !result; pause_ms = cli_longer_pause(pause_ms)) {
            cli_pause(pause_ms);
            result = stop_unneeded(apply);
            if (!result && !step->has_ended)
                result = find_ended(apply, step);
        }
        if (!result && step->task)
            report(apply, apply->application.entries[i].name, step);
        else if (!result)
            warn_of_earlier_strays(apply, apply->application.entries[i].name);
    }
    if (!result)
        result = drop_others(apply, STOP);
    if (!result && !apply->report->child && !apply->cli.json)
        printf("%s is not running\n", apply->application.name);
    return result;
}

static enum hive_exit run_file(struct apply *apply, bool is_down)
{
    struct hive_error error;
    const struct hive_strings *arguments = &apply->cli.arguments;
    const char *file = arguments->count ? arguments->items[0] : apply->file;
    if (arguments->count && apply->file)
        return cli_fail(HIVE_EXIT_USAGE, "give only one file");
    if (application_read(&apply->application, file ? file : APPLICATION_FILE, &error) ||
        (!is_down && application_translate(&apply->application, &error)))
        return cli_fail(HIVE_EXIT_USAGE, "%s", error.message);
    if (apply->is_check)
        return HIVE_EXIT_OK;
    enum hive_exit result = cli_look_up(&apply->cli, &error);
    if (result)
        return cli_fail(result, "%s", error.message);
    apply->wait = cli_wait_prepare(&apply->cli, CLI_GOAL_UP);
    result = is_down ? take_down(apply) : bring_up(apply);
    if (!result && !apply->is_dry)
        result = dismiss_jobs(apply, "failed", is_down);
    if (!result && !apply->is_dry)
        result = dismiss_jobs(apply, "lost", is_down);
    if (apply->has_changed && (result == HIVE_EXIT_UNAVAILABLE || result == HIVE_EXIT_USAGE))
        return cli_fail(HIVE_EXIT_INCOMPLETE, "only a part of the changes was made");
    return result;
}

static int run_verb(const struct hive_command *command, int argc, char **argv, bool is_down)
{
    struct apply apply = {0};
    int exit_status;
    if (!cli_parse(&apply.cli, command, argc, argv, &exit_status))
        return exit_status;
    apply.report = cJSON_CreateArray();
    enum hive_exit result = run_file(&apply, is_down);
    if (!result && apply.cli.json) {
        cJSON *document = cJSON_CreateObject();
        cJSON_AddItemToObject(document, "tasks", cJSON_Duplicate(apply.report, true));
        cli_print_json(document);
    }
    forget_plan(&apply);
    application_finish(&apply.application);
    cli_end(&apply.cli);
    return (int)result;
}

int cli_apply(const struct hive_command *command, int argc, char **argv)
{
    return run_verb(command, argc, argv, false);
}

int cli_down(const struct hive_command *command, int argc, char **argv)
{
    return run_verb(command, argc, argv, true);
}
