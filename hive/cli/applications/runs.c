/* Several runs of hive apply can work on one application at once, as when two merges follow each other, or a
 * user undoes a bad deploy that is still waiting. Healthy runs should all succeed, in their order. But a lock
 * would let a bad deploy block its own repair.
 *
 * Each run reports to the leader (api/applies.c) before each change, and twice a second while it waits. The
 * leader numbers the runs, and answers with the reports of the others. Runs whose files have a common name,
 * or of which one prunes, follow these rules:
 *
 * - A run is queued while an earlier run advances. A run is stuck after PATIENCE_MS without progress. Waiting
 *   for a program that uses its grace period counts as progress. While the run has changes left, so does a
 *   running job that it waits for now, or that a later run could end.
 * - A run is also queued while its plan would end a running job of an earlier run, by changing the job or
 *   what the job depends on.
 * - A stuck run that has changes left ends as soon as a run with another file is queued, and has found that
 *   its file can be applied. One that has made all its changes only keeps watching, and fails if the later
 *   run replaces what it has not seen up yet.
 * - The same file repairs nothing, so it is queued for as long as both runs have changes to make.
 * - A run changes nothing after a later one has begun. That happens if the earlier run was suspended, if the
 *   later run has reached its timeout behind a job, or if either is a client of 1.5.0.
 * - A run makes its plan only when no earlier run is between that check and its change.
 *
 * No run reports on the work of another one. Queens that are too old for the reports list no other runs. A
 * new leader knows the runs only once they have reported again, so a queued run waits for that. Other
 * commands are no runs, so they stop no deploy. */
#include "cli/applications/runs.h"

#include <inttypes.h>
#include <limits.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/json.h"
#include "cli/tasks/task.h"
#include "hive/clock.h"

#define PATIENCE_MS 10000
#define REPORT_MS   500
#define QUEUE_MS    200
/* A longer time between two reports is an outage, or a suspension of this process. */
#define LONGEST_GAP_MS 2000
/* After this time without progress, a run looks for the reason among the tasks. */
#define LOOK_MS 3000
/* The last report must not delay the exit for long if no leader answers. */
#define LAST_REPORT_MS 1000

/* ---- the other runs ---- */

/* Finds the next run after `*position` in the leader's answer that overlaps with this run, and sets `other`
 * to its report. `*position` begins as NULL. Returns false after the last one. */
static bool next_other(const struct apply_run *run, const cJSON **position, struct run_report *other)
{
    const cJSON *json =
        *position ? (*position)->next : cJSON_GetArrayItem(hive_json_find(run->answer, "others"), 0);
    for (; json; json = json->next) {
        *position = json;
        *other = run_report_read(json);
        if (run_reports_overlap(&run->report, other))
            return true;
    }
    return false;
}

/* The same as next_other, but only for earlier runs that have not ended. */
static bool next_earlier(const struct apply_run *run, const cJSON **position, struct run_report *other)
{
    while (next_other(run, position, other))
        if (other->number < run->report.number && other->phase < RUN_DONE)
            return true;
    return false;
}

static bool has_same_file(const struct apply_run *run, const struct run_report *other)
{
    return strcmp(run->report.file_digest, other->file_digest) == 0;
}

/* What the later runs are doing, from the least to the most consequential. */
enum successor { NO_SUCCESSOR, SUCCESSOR_IS_QUEUED, SUCCESSOR_HAS_BEGUN, SUCCESSOR_HAS_ACTED };

/* Returns how far the later runs have come. A run that has failed before its first change does not count, nor
 * does a queued run of the same file, or one whose file may yet be refused. */
static enum successor find_successor(const struct apply_run *run)
{
    enum successor found = run->was_overtaken ? SUCCESSOR_HAS_ACTED : NO_SUCCESSOR;
    struct run_report other;
    for (const cJSON *position = NULL; next_other(run, &position, &other);) {
        if (other.number < run->report.number || (other.is_queued && has_same_file(run, &other)))
            continue;
        if (other.has_changed || other.phase == RUN_DONE)
            return SUCCESSOR_HAS_ACTED;
        if (other.phase != RUN_FAILED && !other.is_tentative)
            found = MAX(found, other.is_queued ? SUCCESSOR_IS_QUEUED : SUCCESSOR_HAS_BEGUN);
    }
    return found;
}

/* Returns true if the task is a job that runs or is about to, and for whose end the run of `report` waits. */
static bool is_running_job_of(const struct run_report *report, const struct hive_task *job)
{
    bool is_running = hive_task_is(job, "running") || hive_task_is(job, "assigned") ||
                      (hive_task_is(job, "pending") && !*job->waiting_for && !job->restart_at_ms);
    return is_running && !job->is_stopping && !job->is_unreachable && json_list_has(report->jobs, job->name);
}

enum run_predecessors run_find_predecessors(const struct apply_run *run)
{
    enum run_predecessors found = RUN_IS_FIRST;
    struct run_report other;
    for (const cJSON *position = NULL; next_earlier(run, &position, &other);)
        found = MAX(found, has_same_file(run, &other) ? RUN_FOLLOWS_SAME_FILE : RUN_FOLLOWS_OTHER_FILE);
    return found;
}

bool run_knows_all_others(const struct apply_run *run)
{
    return !cJSON_IsFalse(hive_json_find(run->answer, "complete"));
}

/* Finds the next task of the application after `*position` in the listing `tasks`, as next_other does. */
static bool next_task(const struct apply_run *run, const cJSON *tasks, const cJSON **position,
                      struct hive_task *task)
{
    const cJSON *json = *position ? (*position)->next : cJSON_GetArrayItem(hive_json_find(tasks, "tasks"), 0);
    for (; json; json = json->next) {
        *position = json;
        *task = hive_task_of(json);
        if (*task->name && strcmp(task->application, run->application->name) == 0)
            return true;
    }
    return false;
}

/* Returns true if the `later` run could end this job of the `earlier` run. */
static bool may_end_job(const struct run_report *later, const struct run_report *earlier, const char *job)
{
    return later->prunes || json_list_has(later->names, job) || run_report_may_change(later, earlier->needs);
}

/* Returns true if a later run that has not ended could end this job of the run. */
static bool is_endangered(const struct apply_run *run, const char *job)
{
    struct run_report other;
    for (const cJSON *position = NULL; next_other(run, &position, &other);)
        if (other.number > run->report.number && other.phase < RUN_DONE &&
            may_end_job(&other, &run->report, job))
            return true;
    return false;
}

/* Returns true if one of the unfinished `tasks` keeps the run from being stuck although nothing advances. */
static bool is_busy(const struct apply_run *run, const cJSON *tasks)
{
    struct hive_task task;
    for (const cJSON *position = NULL; next_task(run, tasks, &position, &task);) {
        bool is_awaited_now = strcmp(task.name, run->report.entry) == 0;
        if (is_awaited_now && task.is_stopping && !task.is_unreachable)
            return true;
        if (run->report.has_changes_left && is_running_job_of(&run->report, &task) &&
            (is_awaited_now || is_endangered(run, task.name)))
            return true;
    }
    return false;
}

/* Returns the running job among the unfinished `tasks` that the `earlier` run awaits right now, or that this
 * run's file could end. Returns NULL if there is none. */
static const cJSON *find_job_of(const struct apply_run *run, const struct run_report *earlier,
                                const cJSON *tasks)
{
    struct hive_task task;
    for (const cJSON *position = NULL; next_task(run, tasks, &position, &task);)
        if (is_running_job_of(earlier, &task) &&
            (strcmp(task.name, earlier->entry) == 0 || may_end_job(&run->report, earlier, task.name)))
            return position;
    return NULL;
}

/* Returns a running job of the `earlier` run among the unfinished `tasks` that the last plan of this run
 * would end. Returns NULL if there is none. */
static const cJSON *find_harmed_job(const struct apply_run *run, const struct run_report *earlier,
                                    const cJSON *tasks)
{
    const struct run_report plan = {.names = run->changes};
    struct hive_task task;
    for (const cJSON *position = NULL; next_task(run, tasks, &position, &task);)
        if (is_running_job_of(earlier, &task) && may_end_job(&plan, earlier, task.name))
            return position;
    return NULL;
}

void run_set_changes(struct apply_run *run, cJSON *names)
{
    cJSON_Delete(run->changes);
    run->changes = names;
}

enum hive_exit run_judge_plan(struct apply_run *run, const struct cli *cli)
{
    enum hive_exit result = HIVE_EXIT_OK;
    struct run_report other;
    run->has_harmful_plan = false;
    if (run_find_predecessors(run) == RUN_IS_FIRST)
        return result;
    cJSON *tasks = cli_task_unfinished(cli, &result);
    for (const cJSON *position = NULL; next_earlier(run, &position, &other);)
        run->has_harmful_plan |= find_harmed_job(run, &other, tasks) != NULL;
    cJSON_Delete(tasks);
    return result;
}

/* ---- reports ---- */

/* Reports the run with this phase to the leader, and stores the answer. */
static enum hive_exit send_report(struct apply_run *run, const struct cli *cli, enum run_phase phase)
{
    enum hive_exit result;
    struct cli reporter = *cli;
    reporter.harmless_problem = "not-found";
    run->report.phase = phase;
    run->report.has_changed |= phase == RUN_CHANGING;
    char *body = run_report_print(&run->report, run->application->name);
    cJSON *answer = cli_call_json(&reporter, cli_post_without_key("/applies", body, true), NULL, &result);
    free(body);
    if (!answer)
        return result;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (run->reported_ms)
        run->clock_ms += MIN(now_ms - run->reported_ms, LONGEST_GAP_MS);
    run->reported_ms = now_ms;
    cJSON_Delete(run->answer);
    run->answer = answer;
    if (!run->report.number) {
        run->report.number = cli_number(answer, "run");
        run->first_term = cli_number(answer, "term");
    }
    run->was_overtaken = find_successor(run) == SUCCESSOR_HAS_ACTED;
    return HIVE_EXIT_OK;
}

static enum hive_exit fail_as_overtaken(const struct apply_run *run)
{
    return cli_fail(HIVE_EXIT_CONFLICT, "a later apply of %s has taken over, so %s is not applied completely",
                    run->application->name, run->application->file);
}

/* Fails if the run is stuck, has changes left, and stands in the way of a later run. */
static enum hive_exit end_if_in_the_way(const struct apply_run *run)
{
    if (!run->report.is_stuck || !run->report.has_changes_left || find_successor(run) == NO_SUCCESSOR)
        return HIVE_EXIT_OK;
    cli_notice("'%s' has made no progress for %d s", run->report.entry, PATIENCE_MS / 1000);
    return fail_as_overtaken(run);
}

/* Reports the phase, and fails if a later run has begun. A run that has not begun reports nothing. */
static enum hive_exit report_and_check(struct apply_run *run, const struct cli *cli, enum run_phase phase)
{
    if (!run->application)
        return HIVE_EXIT_OK;
    enum hive_exit result = send_report(run, cli, phase);
    if (!result && find_successor(run) >= SUCCESSOR_HAS_BEGUN)
        return fail_as_overtaken(run);
    return result;
}

enum hive_exit run_claim(struct apply_run *run, const struct cli *cli)
{
    return report_and_check(run, cli, RUN_CHANGING);
}

enum hive_exit run_check(struct apply_run *run, const struct cli *cli, bool *is_sure)
{
    enum hive_exit result = report_and_check(run, cli, RUN_WAITING);
    *is_sure = cli_number(run->answer, "term") == run->first_term;
    return result;
}

void run_set_jobs(struct apply_run *run, const bool *is_awaited)
{
    bool is_needed[APPLICATION_ENTRIES] = {false};
    if (!run->application)
        return;
    const struct application_entry *entries = run->application->entries;
    cJSON_Delete(run->report.jobs);
    cJSON_Delete(run->report.needs);
    run->report.jobs = cJSON_CreateArray();
    run->report.needs = cJSON_CreateArray();
    for (size_t i = run->application->count; i-- > 0;) { /* an entry depends only on earlier ones */
        if (is_awaited[i])
            cJSON_AddItemToArray(run->report.jobs, cJSON_CreateString(entries[i].name));
        if (is_needed[i])
            cJSON_AddItemToArray(run->report.needs, cJSON_CreateString(entries[i].name));
        for (size_t j = 0; j < i && (is_awaited[i] || is_needed[i]); j++)
            is_needed[j] |= application_depends_on(&entries[i], entries[j].name);
    }
}

/* ---- progress ---- */

static void advance(struct apply_run *run)
{
    run->advanced_ms = run->clock_ms;
    run->report.is_stuck = false;
}

void run_advance_to(struct apply_run *run, const char *name)
{
    run->report.entry = name;
    run->fewest_outdated = INT_MAX;
    run->most_updated = INT_MIN;
    advance(run);
}

void run_on_transfer(const struct cli *cli)
{
    if (cli->run)
        advance(cli->run);
    run_keep_alive(cli); /* it cannot fail, since the run is not stuck */
}

/* Only records count, so that an instance that crashes and starts again and again is no progress. */
void run_on_service(const struct cli *cli, const struct hive_task *service)
{
    struct apply_run *run = cli->run;
    int updated = service->running - service->outdated;
    if (!run || (service->outdated >= run->fewest_outdated && updated <= run->most_updated))
        return;
    run->fewest_outdated = MIN(run->fewest_outdated, service->outdated);
    run->most_updated = MAX(run->most_updated, updated);
    advance(run);
}

enum hive_exit run_keep_alive(const struct cli *cli)
{
    struct apply_run *run = cli->run;
    struct cli reporter = *cli;
    enum hive_exit result = HIVE_EXIT_OK;
    if (!run ||
        (run->report.phase == RUN_WAITING && hive_clock_monotonic_ms() - run->reported_ms < REPORT_MS))
        return HIVE_EXIT_OK;
    reporter.is_patient = false;
    reporter.reports_outage = true;
    if (run->report.number && run->clock_ms - run->advanced_ms >= LOOK_MS) {
        cJSON *tasks = cli_task_unfinished(&reporter, &result);
        if (is_busy(run, tasks))
            advance(run);
        cJSON_Delete(tasks);
    }
    if (result)
        return HIVE_EXIT_OK;
    run->report.is_stuck = run->clock_ms - run->advanced_ms >= PATIENCE_MS;
    return send_report(run, &reporter, RUN_WAITING) ? HIVE_EXIT_OK : end_if_in_the_way(run);
}

/* ---- the queue ---- */

/* The earlier run that holds a queued run up. */
struct obstacle {
    bool exists;
    struct run_report run;
    /* A running job for which that run waits, or NULL. It belongs to a listing of tasks. */
    const cJSON *job;
    /* False if the queued run will get its turn beside the job, so that nobody needs to stop the job. */
    bool lasts_as_long_as_job;
};

/* Returns true if the `earlier` run holds this run up, unless this run's plan is harmful. `job` is the result
 * of find_job_of(). */
static bool is_ahead(const struct apply_run *run, const struct run_report *earlier, const cJSON *job)
{
    /* A client of 1.5.0 may have changes left behind its job, or may have been stuck since this run began. */
    if (!*earlier->file_digest)
        return job || run->clock_ms < PATIENCE_MS;
    return earlier->has_changes_left || (!earlier->is_stuck && !has_same_file(run, earlier));
}

/* Returns the first of the earlier runs that hold this run up. `tasks` lists the unfinished tasks. */
static struct obstacle find_obstacle(const struct apply_run *run, const cJSON *tasks)
{
    struct obstacle first = {0};
    struct run_report other;
    for (const cJSON *position = NULL; next_earlier(run, &position, &other);) {
        const cJSON *job = find_job_of(run, &other, tasks), *harmed = find_harmed_job(run, &other, tasks);
        bool holds_up = is_ahead(run, &other, job) || (harmed && run->has_harmful_plan);
        if (!holds_up || (first.exists && first.run.number < other.number))
            continue;
        first = (struct obstacle){.exists = true, .run = other, .job = harmed ? harmed : job};
        first.lasts_as_long_as_job = harmed || (job && (other.has_changes_left || !*other.file_digest));
    }
    return first;
}

/* Prints the reason for the wait unless it is the same as before. Takes ownership of `reason`. */
static void explain(struct run_queue *queue, char *reason)
{
    if (!queue->reason || strcmp(reason, queue->reason) != 0)
        cli_notice("%s", reason);
    free(queue->reason);
    queue->reason = reason;
}

/* Returns a text that says what a queued run waits for, and how the user can end that. The caller frees
 * it. */
static char *describe(const struct apply_run *run, const struct obstacle *obstacle)
{
    struct hive_task job = hive_task_of(obstacle->job);
    const struct run_report *earlier = &obstacle->run;
    struct hive_buffer text = {0};
    if (obstacle->lasts_as_long_as_job)
        return hive_format("waiting for the running job %s of an earlier apply: 'hive stop %s' ends it now",
                           job.name, job.id);
    hive_buffer_format(&text, "waiting for an earlier apply of %s", run->application->name);
    if (*earlier->entry)
        hive_buffer_format(&text, ", which is at '%s'", earlier->entry);
    hive_buffer_append_text(&text, ": to stop that deploy instead, interrupt its command");
    if (earlier->pid)
        hive_buffer_format(&text, " (process %" PRId64 " on %s)", earlier->pid, earlier->host);
    hive_buffer_append_text(&text, "; 'hive rollback SERVICE' undoes a bad release at once");
    return hive_buffer_take(&text);
}

enum turn { TURN_IS_LATER, TURN_HAS_COME, TURN_IS_FORCED, TURN_IS_MISSED };

/* Decides by the leader's last answer whether the run goes on, and prints what it waits for. `limit_ms`
 * limits the waits that need not end: for a job, and for a run of the same file. It is 0 for no limit. */
static enum turn judge_turn(struct apply_run *run, const cJSON *tasks, int64_t limit_ms)
{
    struct run_queue *queue = &run->queue;
    struct obstacle obstacle = find_obstacle(run, tasks);
    bool is_repetition = obstacle.exists && has_same_file(run, &obstacle.run);
    if (!obstacle.exists) {
        if (run_knows_all_others(run) || run->clock_ms - queue->informed_ms >= PATIENCE_MS)
            return TURN_HAS_COME;
        if (isatty(STDERR_FILENO)) /* the wait is short, and most runs are alone */
            explain(queue,
                    hive_strdup("waiting a few seconds, until the new leader knows of all earlier applies"));
        return TURN_IS_LATER;
    }
    queue->informed_ms = run->clock_ms;
    if (!is_repetition && !obstacle.job)
        queue->bounded_ms = run->clock_ms;
    int64_t waited_ms = run->clock_ms - queue->bounded_ms;
    explain(queue, describe(run, &obstacle));
    if (!limit_ms || waited_ms < limit_ms)
        return TURN_IS_LATER;
    if (is_repetition)
        return TURN_IS_MISSED;
    return waited_ms < PATIENCE_MS ? TURN_IS_LATER : TURN_IS_FORCED;
}

/* Returns true if an earlier run of the same file is stuck before its last change, or has just ended for that
 * reason. This run then ends with it, or a file that repairs the deploy would wait for each repetition. */
static bool repeats_stuck_run(const struct apply_run *run)
{
    struct run_report other;
    for (const cJSON *position = NULL; next_other(run, &position, &other);)
        if (other.number < run->report.number && has_same_file(run, &other) && other.is_stuck &&
            other.has_changes_left)
            return true;
    return false;
}

/* Reports once from the queue, and sets `*turn` to the outcome. */
static enum hive_exit poll_queue(struct apply_run *run, const struct cli *cli, int64_t limit_ms,
                                 enum turn *turn)
{
    cJSON *tasks = NULL;
    enum hive_exit result = send_report(run, cli, RUN_WAITING);
    if (!result && repeats_stuck_run(run) && find_successor(run) != NO_SUCCESSOR)
        result = fail_as_overtaken(run);
    if (!result && run_find_predecessors(run) != RUN_IS_FIRST)
        tasks = cli_task_unfinished(cli, &result);
    if (!result)
        *turn = judge_turn(run, tasks, limit_ms);
    cJSON_Delete(tasks);
    return result;
}

static bool is_earlier_run_changing(const struct apply_run *run)
{
    struct run_report other;
    for (const cJSON *position = NULL; next_earlier(run, &position, &other);)
        if (other.phase == RUN_CHANGING)
            return true;
    return false;
}

/* Reports that the run has begun, and waits until no earlier run is in the middle of a change. */
static enum hive_exit take_over(struct apply_run *run, const struct cli *cli)
{
    run->report.is_queued = false;
    advance(run);
    enum hive_exit result = send_report(run, cli, RUN_WAITING);
    for (int pause_ms = 0; !result && is_earlier_run_changing(run);) {
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
        result = send_report(run, cli, RUN_WAITING);
    }
    return result;
}

enum hive_exit run_await_turn(struct apply_run *run, const struct cli *cli, bool has_timeout, bool *is_late)
{
    int64_t limit_ms = has_timeout ? cli->timeout_ms : 0;
    struct cli waiter = *cli;
    enum turn turn = TURN_IS_LATER;
    run->report.is_queued = true;
    run->report.is_tentative = false;
    run->report.has_changes_left = true;
    waiter.is_patient = !has_timeout;
    enum hive_exit result = poll_queue(run, &waiter, limit_ms, &turn);
    while (!result && turn == TURN_IS_LATER) {
        cli_pause(QUEUE_MS);
        result = poll_queue(run, &waiter, limit_ms, &turn);
    }
    *is_late = turn == TURN_IS_FORCED;
    if (!result && turn == TURN_IS_MISSED)
        return cli_fail(HIVE_EXIT_PENDING, "the earlier apply of the same file is not finished yet");
    return result ? result : take_over(run, &waiter);
}

/* ---- beginning and end ---- */

enum hive_exit run_begin(struct apply_run *run, const struct cli *cli, const struct application *application,
                         bool prunes)
{
    run->application = application;
    run_report_init(&run->report, cli, application, prunes);
    return send_report(run, cli, RUN_WAITING);
}

void run_finish(struct apply_run *run, const struct cli *cli, enum hive_exit result)
{
    struct cli reporter = *cli;
    reporter.reports_outage = true;
    reporter.timeout_ms = LAST_REPORT_MS;
    if (run->report.number)
        send_report(run, &reporter, result ? RUN_FAILED : RUN_DONE);
    run_report_finish(&run->report);
    cJSON_Delete(run->answer);
    cJSON_Delete(run->changes);
    free(run->queue.reason);
    *run = (struct apply_run){0};
}
