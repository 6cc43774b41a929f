/* The first scenario runs alone. Then new replicas are started to see whether they still have its values,
 * which would mean that copies of the program share files. Such copies must never run at once, because they
 * could damage the files for good. Fixed ports and a lack of memory or processors do no such harm, so a run
 * that may have suffered from them is only repeated alone. */
#include "check/runs.h"

#include <stdlib.h>

#include "check/machine.h"
#include "check/slips.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"

#define START_GAP_MS 100 /* so that the samples show the load that the last start has added */
#define STOP_HERE    (-1)

enum phase { WAITING, RUNNING, DONE };

struct slot {
    enum phase phase;
    bool needs_solitude, had_company;
    int samples, busy_samples;
};

struct plan {
    const struct runs *runs;
    struct slot *slots;
    struct machine machine;
    int64_t jobs, running, started_ms;
    /* The index of the first run that is not in the report yet. */
    size_t reported;
    int result;
    struct hive_error *error;
};

static void end_early(struct plan *plan, const char *reason)
{
    if (atomic_compare_exchange_strong(plan->runs->stop, &(int){0}, STOP_HERE))
        plan->runs->report->ending = reason;
}

static void skip(struct plan *plan, size_t index)
{
    struct run *run = &plan->runs->items[index];
    run_discard(run);
    verdict_skip(&run->verdict, run->scenario, run->settings.seed, plan->runs->report->ending);
    plan->slots[index].phase = DONE;
    plan->runs->report->is_finished = false;
}

/* ---- starting ---- */

/* Returns true if the run of `slot` may start now, beside the runs that are active. */
static bool may_join(const struct plan *plan, const struct slot *slot)
{
    bool is_exclusive = slot->needs_solitude;
    for (size_t i = plan->reported; i < plan->runs->count; i++)
        is_exclusive |= plan->slots[i].phase == RUNNING && plan->slots[i].needs_solitude;
    if (is_exclusive || plan->running >= plan->jobs ||
        hive_clock_monotonic_ms() < plan->started_ms + START_GAP_MS)
        return false;
    return plan->runs->jobs || machine_has_room(&plan->machine);
}

/* Returns the index of the next run to start, or SIZE_MAX if none is waiting. Except for the first run, those
 * that must run alone go last, so that they keep no others waiting. */
static size_t find_next(const struct plan *plan)
{
    for (int pass = 0; pass < 2; pass++)
        for (size_t i = plan->reported; i < plan->runs->count; i++)
            if (plan->slots[i].phase == WAITING && (pass || !i || !plan->slots[i].needs_solitude))
                return i;
    return SIZE_MAX;
}

static void start_next(struct plan *plan)
{
    size_t index = find_next(plan);
    if (index == SIZE_MAX || (plan->running && !may_join(plan, &plan->slots[index])))
        return;
    plan->result = run_start(&plan->runs->items[index], plan->error);
    if (plan->result)
        return;
    plan->slots[index] = (struct slot){RUNNING, .needs_solitude = plan->slots[index].needs_solitude};
    plan->running++;
    plan->started_ms = hive_clock_monotonic_ms();
}

/* ---- ending ---- */

/* Lets only one run be active at a time from now on, and adds a warning with the reason to the report. */
static void go_on_alone(struct plan *plan, enum warning_kind kind, const char *reason)
{
    char *text = hive_format("%s, so scenarios ran one at a time", reason);
    check_report_warn(plan->runs->report, kind, text);
    free(text);
    plan->jobs = 1;
}

/* Decides after the first run whether the check ends early, or whether the other runs must go one at a time
 * because the program keeps files outside its directory. */
static void judge_first(struct plan *plan, const struct run *first)
{
    /* A breach of the lab's contract can end a run before the first reply arrives. */
    bool is_breach = first->settings.is_lab && first->verdict.kind == VERDICT_BROKEN;
    if (verdict_is_failure(&first->verdict) && !first->verdict.acknowledged && !is_breach) {
        end_early(plan, "the program served no request");
        return;
    }
    if (verdict_is_failure(&first->verdict) && first->scenario == scenarios && plan->runs->is_watched) {
        end_early(plan, "the program failed without faults");
        return;
    }
    if (plan->jobs == 1 || find_next(plan) == SIZE_MAX || first->settings.is_lab)
        return;
    char *directory = hive_format("%s-again", first->directory);
    if (slips_remembers(&first->settings, directory))
        go_on_alone(plan, WARNING_FILES, "new replicas had a value of an earlier scenario: " OUTSIDE_FILES);
    free(directory);
}

static bool has_stalled_before(const struct plan *plan, const struct verdict *stall)
{
    const struct runs *runs = plan->runs;
    bool is_found = false;
    for (size_t i = 0; i < runs->report->count; i++)
        is_found |= verdict_is_like(&runs->report->verdicts[i], stall);
    for (size_t i = plan->reported; i < runs->count; i++)
        is_found |= plan->slots[i].phase == DONE && verdict_is_like(&runs->items[i].verdict, stall);
    return is_found;
}

/* Accepts the verdict of a run that has ended. If other runs may have caused its failure, the run is queued
 * to be repeated alone instead. */
static void take_verdict(struct plan *plan, size_t index)
{
    struct run *run = &plan->runs->items[index];
    struct slot *slot = &plan->slots[index];
    struct verdict *verdict = &run->verdict;
    bool is_failure = verdict_is_failure(verdict), is_stall = verdict->kind == VERDICT_NO_PROGRESS;
    bool may_have_collided = is_failure && (!verdict->acknowledged || verdict->may_lack_resources);
    bool was_crowded = slot->busy_samples > slot->samples / 2;
    /* The first run was alone, so other runs are not the cause of a failure that is like its failure. */
    bool is_known = is_failure && plan->reported && verdict_is_like(plan->runs->report->verdicts, verdict);
    if (slot->had_company && (may_have_collided || (is_stall && was_crowded)) && !is_known &&
        run_may_repeat(run)) {
        if (may_have_collided)
            go_on_alone(plan, WARNING_COMPANY,
                        "replicas failed beside other copies, as with fixed ports or too little memory");
        run_discard(run);
        *slot = (struct slot){WAITING, .needs_solitude = true};
        return;
    }
    if (verdict->was_stopped && !is_failure) {
        skip(plan, index);
        return;
    }
    if (is_stall && !plan->runs->is_graded && has_stalled_before(plan, verdict))
        end_early(plan, "there was no progress twice");
    slot->phase = DONE;
    if (run->is_first)
        judge_first(plan, run);
}

/* Updates the state of one run: skips it if it waits and the check has stopped, counts the sample `is_busy`
 * of the load while it is active, and takes its result once it has ended. */
static void look_after(struct plan *plan, size_t index, bool is_busy)
{
    struct run *run = &plan->runs->items[index];
    struct slot *slot = &plan->slots[index];
    if (slot->phase == WAITING && *plan->runs->stop)
        skip(plan, index);
    if (slot->phase != RUNNING)
        return;
    slot->samples++;
    slot->busy_samples += is_busy;
    if (!run_has_ended(run))
        return;
    plan->running--;
    if (!run->result) {
        take_verdict(plan, index);
        return;
    }
    plan->result = run->result;
    *plan->error = run->error;
    slot->phase = WAITING;
}

/* ---- reporting ---- */

static void report_next(struct plan *plan)
{
    const struct runs *runs = plan->runs;
    struct check_report *report = runs->report;
    struct verdict *verdict = &runs->items[plan->reported++].verdict;
    const struct verdict *last = report->count ? &report->verdicts[report->count - 1] : NULL;
    bool is_listed = last && last->scenario == verdict->scenario && last->kind == VERDICT_SKIPPED;
    if (is_listed && verdict->kind == VERDICT_SKIPPED) {
        verdict_finish(verdict);
        return;
    }
    bool has_new_breach = false;
    for (int kind = 0; kind < MINOR_BREACHES; kind++)
        has_new_breach |= verdict->breaches[kind] && !report->warnings[WARNING_BREACH + kind];
    if (!has_new_breach) /* the report names the evidence of only the first breach of each kind */
        hive_file_remove_tree(runs->items[plan->reported - 1].aside, NULL);
    for (enum warning_kind kind = 0; kind < WARNING_KINDS; kind++)
        check_report_warn(report, kind, verdict->warnings[kind]);
    report->verdicts[report->count] = *verdict;
    *verdict = (struct verdict){0};
    runs->reported(runs->context, &report->verdicts[report->count++]);
}

static void show_progress(const struct plan *plan)
{
    const struct runs *runs = plan->runs;
    size_t done = 0, shown = runs->count;
    char step[TRIAL_TEXT];
    for (size_t i = runs->count; i-- > 0;) {
        done += plan->slots[i].phase == DONE;
        if (plan->slots[i].phase == RUNNING)
            shown = i;
    }
    if (shown == runs->count)
        return;
    run_read_step(&runs->items[shown], step);
    char *text = hive_format("%-16s %zu of %zu done, %d running: %s", runs->items[shown].scenario->name, done,
                             runs->count, (int)plan->running, step);
    runs->progress(runs->context, text);
    free(text);
}

int runs_perform(const struct runs *runs, struct hive_error *error)
{
    struct plan plan = {runs, hive_calloc(runs->count, sizeof *plan.slots),
                        .jobs = runs->jobs ? runs->jobs : machine_jobs(), .error = error};
    for (size_t i = 0; i < runs->count; i++)
        plan.slots[i].phase = runs->items[i].verdict.kind == VERDICT_SKIPPED ? DONE : WAITING;
    plan.slots[0].needs_solitude = runs->items[0].is_first = true;
    runs->report->is_finished = true;
    while (plan.result ? plan.running > 0 : plan.reported < runs->count) {
        if (plan.result)
            end_early(&plan, "a trial could not be set up");
        if (!*runs->stop)
            start_next(&plan);
        for (size_t i = plan.reported; i < runs->count; i++)
            plan.slots[i].had_company |= plan.slots[i].phase == RUNNING && plan.running > 1;
        show_progress(&plan);
        bool is_busy = machine_sample(&plan.machine);
        for (size_t i = plan.reported; i < runs->count; i++)
            look_after(&plan, i, is_busy);
        while (!plan.result && plan.reported < runs->count && plan.slots[plan.reported].phase == DONE)
            report_next(&plan);
    }
    free(plan.slots);
    return plan.result;
}
