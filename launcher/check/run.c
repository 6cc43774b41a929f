/* Each trial has an event loop of its own, and ends its processes before the thread of the run ends. */
#include "check/run.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "check/clients.h"
#include "check/slips.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "options/words.h"
#include "run/recorder.h"

#define EXTRA_ATTEMPTS 3 /* for each attempt that timing has spoilt */
#define ATTEMPTS_MAX   12

static pthread_mutex_t steps_lock = PTHREAD_MUTEX_INITIALIZER;

static void on_step(void *context, const char *text)
{
    struct run *run = context;
    pthread_mutex_lock(&steps_lock);
    snprintf(run->step, sizeof run->step, "%s", text);
    pthread_mutex_unlock(&steps_lock);
}

void run_read_step(const struct run *run, char step[TRIAL_TEXT])
{
    pthread_mutex_lock(&steps_lock);
    memcpy(step, run->step, sizeof run->step);
    pthread_mutex_unlock(&steps_lock);
}

/* Saves the recording of a trial with a failure or a minor breach in `directory`. Gives its verdict the paths
 * of the logs and the recording there, and the commands that repeat and replay the trial. */
static void keep_evidence(const struct run *run, struct trial *trial, const char *directory,
                          struct verdict *verdict)
{
    struct hive_error error;
    struct hive_buffer watch = {0};
    char *recording = hive_format("%s/" RECORDING_NAME, directory);
    verdict->repeat = hive_format("%s%s", run->repeat, verdict->clause && run->is_strict ? " --strict" : "");
    verdict->logs = hive_format("%s/logs", directory);
    int64_t at_ms = network_note_at(trial->network, verdict->at_us / 1000 + 1, verdict->reason,
                                    verdict->kind == VERDICT_BROKEN);
    if (hive_file_make_directories(directory, 0700, &error) ||
        network_save_recording(trial->network, recording, &error)) {
        hive_options_print_error(&error);
        free(recording);
        return;
    }
    hive_buffer_format(&watch, "hivetop --frozen --at %" PRId64 "ms --replay", at_ms);
    words_append_quoted(&watch, recording);
    verdict->recording = recording;
    verdict->watch = hive_buffer_take(&watch);
}

/* Replaces the run's verdict with that of the trial, but keeps the warnings of earlier attempts. The
 * evidence of a trial that has only minor breaches belongs in the directory `aside`. */
static void judge(struct run *run, struct trial *trial, const char *aside)
{
    struct verdict earlier = run->verdict;
    for (int kind = 0; kind < MINOR_BREACHES; kind++)
        if (earlier.breaches[kind]) /* the evidence of one attempt is enough */
            trial->contract.minor_breaches[kind].clause = NULL;
    verdict_init(&run->verdict, run->scenario, trial);
    for (enum warning_kind kind = 0; kind < WARNING_KINDS; kind++)
        if (!run->verdict.warnings[kind] && earlier.warnings[kind])
            run->verdict.warnings[kind] = hive_strdup(earlier.warnings[kind]);
    bool is_failure = verdict_is_failure(&run->verdict);
    if (is_failure)
        keep_evidence(run, trial, run->directory, &run->verdict);
    for (int kind = 0; kind < MINOR_BREACHES; kind++) {
        if (run->verdict.breaches[kind]) {
            keep_evidence(run, trial, is_failure ? run->directory : aside, run->verdict.breaches[kind]);
        } else {
            run->verdict.breaches[kind] = earlier.breaches[kind];
            earlier.breaches[kind] = NULL;
        }
    }
    verdict_finish(&earlier);
}

/* Runs one trial of the scenario, and stores its verdict in `run`. Returns true if the situation did not
 * arise and another attempt may help. */
static bool attempt(struct run *run)
{
    struct trial trial;
    struct verdict *verdict = &run->verdict;
    bool has_missed = false;
    char *aside = hive_format("%s/%d", run->aside, run->settings.attempt + 1);
    char *logs = hive_format("%s/logs", run->directory), *kept_logs = hive_format("%s/logs", aside);
    char *data = hive_format("%s/data", run->directory);
    run->result = trial_init(&trial, &run->settings, run->directory, clients_on_reply, &run->error);
    if (!run->result) {
        scenario_run(run->scenario, &trial);
        judge(run, &trial, aside);
        has_missed = verdict->kind == VERDICT_NOT_TESTED && !trial.is_miss_final && !verdict->was_stopped;
        if (trial.is_mistimed && run->attempts + EXTRA_ATTEMPTS <= ATTEMPTS_MAX)
            run->attempts += EXTRA_ATTEMPTS;
        run->settings.left_ms = trial.left_ms;
        trial_finish(&trial);
    }
    rename(logs, kept_logs); /* has no effect unless keep_evidence has created `aside` */
    hive_file_remove_tree(verdict_is_failure(verdict) ? data : run->directory, NULL);
    if (verdict_is_failure(verdict) && !verdict->acknowledged && run->is_first && !run->settings.is_lab)
        slips_try_options(verdict, &run->settings, data);
    free(data);
    free(kept_logs);
    free(logs);
    free(aside);
    return has_missed;
}

bool run_may_repeat(const struct run *run)
{
    return run->settings.left_ms > trial_limit_ms(&run->settings) / 2;
}

static void *perform(void *context)
{
    struct run *run = context;
    run->settings.attempt = 0;
    while (attempt(run) && ++run->settings.attempt < run->attempts && run_may_repeat(run))
        continue;
    run->has_ended = true;
    return NULL;
}

int run_start(struct run *run, struct hive_error *error)
{
    run->settings.progress = on_step;
    run->settings.context = run;
    run->has_ended = false;
    int code = pthread_create(&run->thread, NULL, perform, run);
    return code ? hive_error_set(error, -code, "cannot start a thread: %s", strerror(code)) : 0;
}

bool run_has_ended(struct run *run)
{
    return run->has_ended && pthread_join(run->thread, NULL) == 0;
}

void run_discard(struct run *run)
{
    verdict_finish(&run->verdict);
    hive_file_remove_tree(run->directory, NULL);
    hive_file_remove_tree(run->aside, NULL);
}
