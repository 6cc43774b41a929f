/* Several runs of hive apply can work on one application at once, as when a user undoes a bad deploy that is
 * still waiting. A lock would let that deploy block its own repair. Instead, the leader numbers the runs, and
 * each service and job belongs to the latest run whose file has its name. A run that fails before its first
 * change takes nothing over.
 *
 * A run reports to the leader (api/applies.c) before each change, and once a second while it waits. The
 * answer lists the other runs. Two rules keep their changes apart:
 *
 * - A run changes nothing that a later run has taken over.
 * - A run makes its plan only when no earlier run is between such a check and its change.
 *
 * So the plan of the latest run stays valid. Queens that are too old for the reports list no other runs. A
 * new leader does not know the earlier runs, so a run then compares each entry with its plan before it
 * changes that entry. Other commands are no runs, so they stop no deploy.
 *
 * A running job is spared only while an earlier run waits for it. So a script that gives up on a migration
 * that hangs can replace the migration with its next apply. */
#include "cli/applications/runs.h"

#include "base/json.h"
#include "hive/clock.h"

#define REPORT_MS 1000
/* A run that has not reported for this long was suspended, or cut off from the leader. */
#define SUSPENDED_MS 3000

static const char *const phase_names[] = {
    [RUN_WAITING] = "waiting",
    [RUN_CHANGING] = "changing",
    [RUN_DONE] = "done",
    [RUN_FAILED] = "failed",
};

static bool has_name(const cJSON *other, const char *list, const char *name)
{
    const cJSON *item, *items = hive_json_find(other, list);
    cJSON_ArrayForEach(item, items)
        if (cJSON_IsString(item) && strcmp(item->valuestring, name) == 0)
            return true;
    return false;
}

static bool is_later(const struct apply_run *run, const cJSON *other)
{
    return cli_number(other, "run") > cli_number(run->report, "run");
}

enum run_phase run_phase_of(const cJSON *other)
{
    enum run_phase phase = RUN_WAITING;
    while (phase < RUN_FAILED && strcmp(phase_names[phase], json_text(other, "phase")) != 0)
        phase++;
    return phase != RUN_DONE && cJSON_IsTrue(hive_json_find(other, "silent")) ? RUN_FAILED : phase;
}

const cJSON *run_find_successor(const struct apply_run *run, const char *name)
{
    const cJSON *other, *latest = NULL, *others = hive_json_find(run->answer, "others");
    cJSON_ArrayForEach(other, others) {
        bool has_it =
            !name || has_name(other, "names", name) || cJSON_IsTrue(hive_json_find(other, "prunes"));
        bool has_withdrawn = run_phase_of(other) == RUN_FAILED && !hive_json_has(other, "changed");
        if (has_it && !has_withdrawn && is_later(run, other) &&
            cli_number(other, "run") > cli_number(latest, "run"))
            latest = other;
    }
    return latest;
}

bool run_must_spare(const struct apply_run *run, const char *job)
{
    const cJSON *other, *others = hive_json_find(run->answer, "others");
    cJSON_ArrayForEach(other, others)
        if (!is_later(run, other) && run_phase_of(other) < RUN_DONE && has_name(other, "jobs", job))
            return true;
    return cJSON_IsFalse(hive_json_find(run->answer, "complete"));
}

bool run_may_miss_successors(const struct apply_run *run)
{
    return run->first_term && cli_number(run->answer, "term") != run->first_term;
}

enum hive_exit run_report(struct apply_run *run, const struct cli *cli, enum run_phase phase)
{
    enum hive_exit result;
    struct cli reporter = *cli;
    if (!run->report)
        return HIVE_EXIT_OK;
    reporter.harmless_problem = "not-found";
    cJSON_DeleteItemFromObjectCaseSensitive(run->report, "phase");
    cJSON_AddStringToObject(run->report, "phase", phase_names[phase]);
    if (phase == RUN_CHANGING && !hive_json_has(run->report, "changed"))
        cJSON_AddTrueToObject(run->report, "changed");
    char *body = cJSON_PrintUnformatted(run->report);
    struct hive_call call = cli_post_without_key("/applies", body, true);
    int64_t sent_ms = hive_clock_monotonic_ms();
    cJSON *answer = cli_call_json(&reporter, call, NULL, &result);
    cJSON_free(body);
    if (!answer)
        return result;
    bool was_suspended = hive_clock_monotonic_ms() - run->reported_ms >= SUSPENDED_MS;
    int64_t known = cli_number(run_find_successor(run, NULL), "run");
    cJSON_Delete(run->answer);
    run->answer = answer;
    run->phase = phase;
    run->reported_ms = sent_ms;
    if (!run->first_term && hive_json_has(answer, "run")) {
        cJSON_AddNumberToObject(run->report, "run", (double)cli_number(answer, "run"));
        run->first_term = cli_number(answer, "term");
    }
    const cJSON *successor = run_find_successor(run, NULL);
    if (cli_number(successor, "run") > known)
        run->was_stuck |= run->is_stuck || (was_suspended && run_phase_of(successor) >= RUN_DONE);
    return HIVE_EXIT_OK;
}

void run_keep_alive(const struct cli *cli)
{
    struct apply_run *run = cli->run;
    struct cli reporter = *cli;
    reporter.is_patient = false;
    reporter.reports_outage = true;
    if (run && (run->phase != RUN_WAITING || hive_clock_monotonic_ms() - run->reported_ms >= REPORT_MS))
        run_report(run, &reporter, RUN_WAITING);
}

static bool is_earlier_run_changing(const struct apply_run *run)
{
    const cJSON *other, *others = hive_json_find(run->answer, "others");
    cJSON_ArrayForEach(other, others)
        if (!is_later(run, other) && run_phase_of(other) == RUN_CHANGING)
            return true;
    return false;
}

enum hive_exit run_begin(struct apply_run *run, const struct cli *cli, cJSON *report)
{
    run->report = report;
    enum hive_exit result = run_report(run, cli, RUN_WAITING);
    for (int pause_ms = 0; !result && is_earlier_run_changing(run);) {
        cli_pause(pause_ms = cli_longer_pause(pause_ms));
        result = run_report(run, cli, RUN_WAITING);
    }
    return result;
}

void run_add_job(struct apply_run *run, const char *name)
{
    if (run->report)
        cJSON_AddItemToArray(cJSON_GetObjectItemCaseSensitive(run->report, "jobs"), cJSON_CreateString(name));
}

void run_finish(struct apply_run *run, const struct cli *cli, enum hive_exit result)
{
    struct cli reporter = *cli;
    reporter.reports_outage = true;
    reporter.timeout_ms = REPORT_MS;
    if (run->first_term)
        run_report(run, &reporter, result ? RUN_FAILED : RUN_DONE);
    cJSON_Delete(run->report);
    cJSON_Delete(run->answer);
    *run = (struct apply_run){0};
}
