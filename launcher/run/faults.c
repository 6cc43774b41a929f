/* The plan does not depend on how long the command runs, so a seed always begins with the same faults. */
#include "run/faults.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/clock.h"

#define PLANNED_FAULTS 100000 /* more than a day at the default rate */
#define LEADER_MS      5000   /* for the observer to find the leader, which the first fault may be for */
#define POLL_MS        5

int run_faults_init(struct run_faults *faults, const struct hive_cluster_file *cluster_file,
                    struct chaos_choice choice, struct hive_error *error)
{
    choice.for_ms = choice.every_ms * PLANNED_FAULTS;
    choice.start = choice.first_fault_ms < 0 ? CHAOS_START_CALM : CHAOS_START_CHOSEN;
    int result = chaos_schedule_init(&faults->schedule, cluster_file, &choice, error);
    if (result)
        return result;
    char *path = hive_cluster_file_path(cluster_file, "logs/chaos.log");
    faults->log = fopen(path, "ae");
    if (faults->log)
        fprintf(stderr, "launcher: chaos on cluster %s, seed %" PRIu64 "\n", cluster_file->name,
                faults->schedule.settings.seed);
    else
        result = hive_error_set(error, -errno, "cannot open %s: %s", path, strerror(errno));
    free(path);
    return result;
}

static void log_fault(void *context, const char *text)
{
    char when[HIVE_CLOCK_TEXT_BYTES];
    hive_clock_format(hive_clock_unix_ms(), when);
    fprintf(context, "%s info %s\n", when, text);
    fflush(context);
}

void run_faults_start(struct run_faults *faults)
{
    assert(faults->log);
    faults->observer = observer_create(faults->schedule.cluster_file);
    int64_t until_ms = hive_clock_monotonic_ms() + LEADER_MS;
    while (observer_leader(faults->observer) < 0 && hive_clock_monotonic_ms() < until_ms)
        poll(NULL, 0, POLL_MS);
    faults->began_ms = hive_clock_monotonic_ms();
    const struct injector_config config = {.observer = faults->observer,
                                           .began_ms = faults->began_ms,
                                           .report = log_fault,
                                           .context = faults->log};
    faults->injector = chaos_schedule_injector(&faults->schedule, config);
    run_faults_inject(faults);
    injector_await_effect(faults->injector);
}

int run_faults_inject(struct run_faults *faults)
{
    const struct chaos_schedule *schedule = &faults->schedule;
    for (; faults->next < schedule->plan.count; faults->next++) {
        const struct chaos_fault *fault = &schedule->plan.faults[faults->next];
        int64_t left_ms = faults->began_ms + fault->at_ms - hive_clock_monotonic_ms();
        if (left_ms > 0)
            return (int)left_ms;
        /* After Ctrl-Z, the missed faults must not come all at once. */
        bool is_missed = -left_ms > schedule->settings.every_ms && !fault->takes_majority;
        if (is_missed || !hive_cluster_file_is_running(schedule->cluster_file))
            continue;
        /* The outage of the majority is never left out: it waits until its victims are back. */
        if (!injector_start(faults->injector, fault) && fault->takes_majority)
            return POLL_MS;
    }
    return -1;
}

void run_faults_end(struct run_faults *faults)
{
    if (faults->injector)
        faults->majority_losses = injector_majority_losses(faults->injector);
}

/* Prints a warning if the command has ended before the first fault, or before the outage of the majority. */
static void warn_of_early_end(const struct run_faults *faults)
{
    const struct chaos_plan *plan = &faults->schedule.plan;
    for (size_t i = faults->next; i < plan->count; i++) {
        if (i > 0 && !plan->faults[i].takes_majority)
            continue;
        fprintf(stderr,
                "launcher: warning: the command ended before %s, which was due after %.1f s; "
                "--first-fault TIME chooses an earlier time\n",
                i == 0 ? "the first fault" : "the outage of --harsh", (double)plan->faults[i].at_ms / 1000);
        return;
    }
}

static void print_summary(const struct run_faults *faults)
{
    struct hive_buffer text = {0};
    int count = 0;
    for (int kind = 0; kind < CHAOS_KINDS; kind++)
        count += injector_count(faults->injector, (enum chaos_kind)kind);
    hive_buffer_format(&text, "%d fault%s injected", count, count == 1 ? " was" : "s were");
    if (faults->schedule.settings.is_harsh) {
        hive_buffer_append_text(&text, "; the majority was ");
        majority_losses_describe(&faults->majority_losses, &text);
    }
    fprintf(stderr, "launcher: %s\n", text.data);
    hive_buffer_finish(&text);
}

void run_faults_finish(struct run_faults *faults)
{
    if (faults->injector) {
        injector_stop(faults->injector);
        print_summary(faults);
        warn_of_early_end(faults);
        injector_destroy(faults->injector);
        observer_destroy(faults->observer);
    }
    if (faults->log)
        fclose(faults->log);
    chaos_schedule_finish(&faults->schedule);
    *faults = (struct run_faults){0};
}
