/* The main thread follows the plan. The clients, the observer and each fault have threads of their own. */
#include "chaos/chaos.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/stop_signal.h"
#include "chaos/clients.h"
#include "chaos/faults.h"
#include "chaos/observer.h"
#include "chaos/plan.h"
#include "chaos/report.h"
#include "chaos/schedule.h"
#include "control/experiment.h"
#include "hive/api.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/memory.h"
#include "session/temporary_cluster.h"
#include "systems/system.h"

#define QUEENS_DEFAULT 5 /* of a temporary cluster */
#define FOR_DEFAULT    60000
#define EVERY_DEFAULT  3000
#define OVERTIME_MS    15000 /* after --for, for the first write since the first fault */
#define RECOVERY_MS    60000 /* for all queens to come back after the last fault */
#define ANSWER_MS      1000  /* for the queens to answer the observer */
#define POLL_MS        50
#define RETRY_MS       500
#define TEXT_COLUMNS   40

struct options {
    const char *cluster, *system_name;
    struct chaos_choice choice;
    bool is_json, has_stale_reads;
};

#define AT(field) offsetof(struct options, field)
const struct hive_option chaos_options[] = {
    {"for", 0, HIVE_OPTION_MS, AT(choice.for_ms), .argument = "TIME", .min = 1000, .max = INT64_C(86400000),
     .help = "How long to inject faults; default 60s"},
    {"every", 0, HIVE_OPTION_MS, AT(choice.every_ms), .argument = "TIME", .min = 200, .max = 3600000,
     .help = "Average time between faults; default 3s"},
    {"kinds", 'k', HIVE_OPTION_LIST, AT(choice.kinds), .argument = "KIND",
     .help = "Kinds of faults, separated by commas: kill, pause, stop, wipe, cut, delay, lose, transfer; "
             "default: all"},
    {"seed", 's', HIVE_OPTION_INT, AT(choice.seed), .argument = "N", .min = 0, .max = CHAOS_SEED_MAX,
     .help =
         "Seed of the fault schedule: the same seed repeats the same faults. Default: random; it is printed"},
    {"harsh", 0, HIVE_OPTION_FLAG, AT(choice.is_harsh),
     .help = "Begin by taking down a majority of the queens, for 6 s or a third of the run, and let later "
             "faults do that, too"},
    {"stale-reads", 0, HIVE_OPTION_FLAG, AT(has_stale_reads),
     .help =
         "Read what any node has (in etcd: serializable reads). The check of the history should then fail"},
    {"system", 0, HIVE_OPTION_STRING, AT(system_name), .argument = "NAME", .completion = "hive|etcd",
     .help = "What to test: hive or etcd; default: what the cluster runs, or else hive"},
    {"cluster", 'c', HIVE_OPTION_STRING, AT(cluster), .argument = "NAME", .completion = "cluster",
     .help = "The cluster to use; default: the only running one, or else a temporary one with 5 queens"},
    {"json", 'j', HIVE_OPTION_FLAG, AT(is_json),
     .help = "Print the report as one JSON object, and the progress to standard error"},
    {0},
};

struct chaos {
    const struct options *options;
    const struct hive_system *sys;
    FILE *out; /* for the progress */
    struct temporary_cluster temporary;
    struct hive_cluster_file cluster_file;
    struct hive_target target;
    struct chaos_schedule schedule;
    struct observer *observer;
    struct chaos_clients *clients;
    int64_t began_ms; /* monotonic */
    /* The number of the launcher's last event that was reported, or that was before the run. */
    uint64_t last_event;
    struct hive_buffer crashes; /* a line for each */
};

/* The signal that has ended the run early; or 0. */
static volatile sig_atomic_t interrupted_by;

static void on_interrupt(int number)
{
    interrupted_by = number;
}

static void report_progress(void *context, const char *text)
{
    struct chaos *chaos = context;
    int leader = observer_leader(chaos->observer), extra_bytes = 0;
    for (const char *at = text; *at; at++)
        extra_bytes += ((unsigned char)*at & 0xc0) == 0x80; /* printf counts bytes, not characters */
    fprintf(chaos->out, "%6.1fs  %-*s %6zu acknowledged, leader %s\n",
            (double)(hive_clock_monotonic_ms() - chaos->began_ms) / 1000, TEXT_COLUMNS + extra_bytes, text,
            chaos_clients_acknowledged(chaos->clients), leader < 0 ? "-" : chaos->schedule.names[leader]);
    fflush(chaos->out);
}

static void probe_old_leader(void *context, const char *address, const struct hive_strings *others)
{
    const struct chaos *chaos = context;
    chaos_clients_probe(chaos->clients, address, others);
}

/* ---- preparation: each function returns 0, or an exit status after printing the reason ---- */

static int start_temporary(struct chaos *chaos, const struct hive_system *sys, struct hive_error *error)
{
    char *option = hive_format("--system=%s", sys->name);
    const struct hive_strings options = {.items = (const char *[]){option}, .count = 1};
    const struct temporary_cluster_options temporary = {
        .purpose = "this chaos", .queens = QUEENS_DEFAULT, .options = &options};
    fprintf(chaos->out, "starting %d %ss …\n", QUEENS_DEFAULT, sys->member);
    fflush(chaos->out);
    int result = temporary_cluster_start(&chaos->temporary, &temporary, error);
    free(option);
    return result ? result : hive_cluster_file_load(chaos->temporary.name, &chaos->cluster_file, error);
}

/* Replicas promise less than these clients rely on: they may lose their state, and apply a write twice. */
static int check_system(const struct hive_system *sys, struct hive_error *error)
{
    return !hive_system_has(sys, SYSTEM_DURABILITY)
               ? hive_error_set(error, -EINVAL, "to test %s with random faults, use 'launcher check PROGRAM'",
                                sys->title)
               : 0;
}

static int choose_cluster(struct chaos *chaos, struct hive_error *error)
{
    const struct options *options = chaos->options;
    const char *chosen = options->cluster ? options->cluster : getenv("HIVE_CLUSTER");
    bool is_chosen = chosen && *chosen;
    chaos->sys = options->system_name ? hive_system_find(options->system_name) : hive_systems[0];
    if (!chaos->sys)
        return hive_error_set(error, -EINVAL, "unknown --system '%.40s': see 'launcher chaos --help'",
                              options->system_name);
    if (check_system(chaos->sys, error))
        return -EINVAL;
    int result = hive_cluster_file_find_running(options->cluster, &chaos->cluster_file, error);
    if (result)
        return result == -ENOENT && !is_chosen ? start_temporary(chaos, chaos->sys, error) : result;
    const struct hive_system *running = hive_system_of(&chaos->cluster_file);
    if (!options->system_name || running == chaos->sys) {
        chaos->sys = running;
        return check_system(running, error);
    }
    if (is_chosen)
        return hive_error_set(error, -EINVAL, "cluster %s runs %s, not %s", chosen, running->title,
                              chaos->sys->title);
    hive_cluster_file_finish(&chaos->cluster_file);
    return start_temporary(chaos, chaos->sys, error);
}

static int find_cluster(struct chaos *chaos)
{
    struct hive_error error = {0};
    const struct hive_cluster_file *cluster_file = &chaos->cluster_file;
    int result = choose_cluster(chaos, &error);
    if (!result)
        result = hive_target_find(NULL, cluster_file->name, &chaos->target, &error);
    return result
               ? hive_options_fail(
                     result == -EEXIST || result == -EINVAL ? HIVE_EXIT_USAGE : HIVE_EXIT_UNAVAILABLE, &error)
               : 0;
}

/* ---- the run ---- */

/* Queens that died without a fault are restarted at the end, which would hide that. An exit before a
 * queen has answered is no crash: another program may have taken the port. */
static void report_deaths(struct chaos *chaos)
{
    struct hive_cluster_file file = {0};
    hive_cluster_file_load(chaos->cluster_file.name, &file, NULL);
    for (size_t i = 0; i < file.event_count; i++) {
        const struct hive_event *event = &file.events[i];
        bool is_queen = false;
        for (size_t queen = 0; queen < chaos->schedule.settings.queens; queen++)
            is_queen |= strcmp(event->node, chaos->schedule.names[queen]) == 0;
        if (event->kind != HIVE_EVENT_DIED || event->number <= chaos->last_event || !is_queen)
            continue;
        chaos->last_event = event->number;
        char *text = hive_format("%s died by itself: %s", event->node, event->reason);
        report_progress(chaos, text);
        const struct hive_cluster_file_node *node = hive_cluster_file_node(&file, event->node);
        if (!event->to || (node && WIFSIGNALED(node->exit_status)))
            hive_buffer_format(&chaos->crashes, "%s\n", text);
        free(text);
    }
    hive_cluster_file_finish(&file);
}

/* Returns true after a signal, and if the cluster has ended. */
static bool is_ended_early(const struct chaos *chaos)
{
    return interrupted_by || !hive_cluster_file_is_running(&chaos->cluster_file);
}

/* Returns before that time if the run is ended early. */
static void sleep_until(struct chaos *chaos, int64_t until_ms)
{
    int64_t left_ms;
    struct pollfd reader = {.fd = STDOUT_FILENO}; /* an event: there is none any more, as in `chaos | head` */
    while (!is_ended_early(chaos) && (left_ms = until_ms - hive_clock_monotonic_ms()) > 0) {
        if (poll(&reader, 1, (int)(left_ms < POLL_MS ? left_ms : POLL_MS)) > 0)
            interrupted_by = SIGPIPE;
        report_deaths(chaos);
    }
}

/* Returns true if a fault was started, but no write has been acknowledged since the first one. */
static bool lacks_write(struct chaos *chaos, struct injector *injector)
{
    bool is_idle = injector_is_idle(injector); /* first, since a fault can take effect and end meanwhile */
    int64_t effect_us = injector_first_effect_us(injector);
    if (!effect_us)
        return !is_idle;
    return !chaos_clients_have_written_since(chaos->clients, effect_us);
}

/* A run passes only with a write after its first fault. In a short run, that fault can come so late that a
 * correct cluster is still electing a leader at the end. So the run goes on until there is such a write. */
static void await_write(struct chaos *chaos, struct injector *injector)
{
    int64_t until_ms = hive_clock_monotonic_ms() + OVERTIME_MS;
    if (is_ended_early(chaos) || !lacks_write(chaos, injector))
        return;
    char *text = hive_format("waiting up to %d s for a write", OVERTIME_MS / 1000);
    report_progress(chaos, text);
    free(text);
    while (!is_ended_early(chaos) && lacks_write(chaos, injector) && hive_clock_monotonic_ms() < until_ms)
        sleep_until(chaos, hive_clock_monotonic_ms() + POLL_MS);
}

static void inject_faults(struct chaos *chaos, struct chaos_report *report)
{
    const struct injector_config config = {.observer = chaos->observer,
                                           .began_ms = chaos->began_ms,
                                           .for_ms = chaos->schedule.settings.for_ms,
                                           .report = report_progress,
                                           .on_leader_isolated = probe_old_leader,
                                           .context = chaos};
    struct injector *injector = chaos_schedule_injector(&chaos->schedule, config);
    for (size_t i = 0; i < chaos->schedule.plan.count; i++) {
        sleep_until(chaos, chaos->began_ms + chaos->schedule.plan.faults[i].at_ms);
        if (is_ended_early(chaos))
            break;
        report->skipped += !injector_start(injector, &chaos->schedule.plan.faults[i]);
    }
    sleep_until(chaos, chaos->began_ms + chaos->schedule.settings.for_ms);
    await_write(chaos, injector);
    report->faults_until_us = chaos_clients_time_us(chaos->clients, hive_clock_monotonic_us());
    injector_stop(injector);
    report->faults_from_us = report->faults_until_us;
    if (injector_first_effect_us(injector))
        report->faults_from_us = chaos_clients_time_us(chaos->clients, injector_first_effect_us(injector));
    report->majority_losses = injector_majority_losses(injector);
    for (int kind = 0; kind < CHAOS_KINDS; kind++)
        report->faults[kind] = injector_count(injector, (enum chaos_kind)kind);
    report->skipped += injector_failed(injector);
    injector_destroy(injector);
    report->ran_ms = hive_clock_monotonic_ms() - chaos->began_ms;
}

/* Undoes what is left of the faults, reads every key, and waits until the queens agree. `trouble` gets the
 * reason if that fails. */
static void recover(struct chaos *chaos, struct chaos_report *report, struct hive_buffer *trouble)
{
    int64_t began_ms = hive_clock_monotonic_ms(), until_ms = began_ms + RECOVERY_MS;
    struct hive_error error = {0};
    bool is_running = hive_cluster_file_is_running(&chaos->cluster_file);
    if (!is_running)
        until_ms = began_ms; /* the nodes died with their launcher */
    char *text = hive_system_reword(chaos->sys, "all faults removed; checking the queens");
    report_progress(chaos, text);
    free(text);
    bool is_restored;
    while (!(is_restored = control_undo(&chaos->cluster_file, &error) == HIVE_EXIT_OK) &&
           hive_clock_monotonic_ms() < until_ms - RECOVERY_MS / 2)
        poll(NULL, 0, RETRY_MS);
    chaos_clients_stop(chaos->clients);
    bool has_read_all = chaos_clients_read_all(chaos->clients, until_ms), has_agreed;
    int64_t since_ms = hive_clock_monotonic_ms();
    if (is_running && until_ms < since_ms + ANSWER_MS) /* else no queen would seem to answer */
        until_ms = since_ms + ANSWER_MS;
    while (!(has_agreed = observer_is_recovered(chaos->observer, since_ms, trouble)) &&
           hive_clock_monotonic_ms() < until_ms)
        poll(NULL, 0, POLL_MS);
    report->recovered_ms = hive_clock_monotonic_ms() - began_ms;
    report->has_recovered = has_read_all && has_agreed;
    if (!is_running) {
        hive_buffer_clear(trouble);
        hive_buffer_format(trouble, "the launcher of %s (process %d) has ended", chaos->cluster_file.name,
                           (int)chaos->cluster_file.launcher.pid);
    } else if (!is_restored && !report->has_recovered) {
        hive_buffer_clear(trouble);
        hive_buffer_append_text(trouble, error.message);
    } else if (has_agreed && !has_read_all) {
        hive_buffer_format(trouble, "the last write was refused, or not all keys could be read within %d s",
                           RECOVERY_MS / 1000);
    }
    report->trouble = trouble->data;
}

static void print_report(const struct chaos *chaos, const struct chaos_report *report)
{
    struct hive_buffer text = {0};
    if (chaos->options->is_json) {
        chaos_report_json(report, &text);
        puts(text.data);
    } else {
        chaos_report_describe(report, &text);
        char *reworded = hive_system_reword(chaos->sys, text.data);
        fputs(reworded, stdout);
        free(reworded);
    }
    fflush(stdout);
    hive_buffer_finish(&text);
}

static int run(struct chaos *chaos)
{
    struct hive_error error = {0};
    struct chaos_report report = {.cluster = chaos->cluster_file.name,
                                  .seed = chaos->schedule.settings.seed,
                                  .plan = &chaos->schedule.plan,
                                  .names = chaos->schedule.names,
                                  .is_foreign = !hive_system_has(chaos->sys, SYSTEM_TASKS),
                                  .is_harsh = chaos->schedule.settings.is_harsh,
                                  .down = chaos->schedule.settings.down};
    struct hive_buffer trouble = {0};
    stop_signal_catch(SIGINT, on_interrupt);
    stop_signal_catch(SIGTERM, on_interrupt);
    if (control_check_links(&chaos->cluster_file, &error))
        return hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    if (control_begin(&chaos->cluster_file, &error) != HIVE_EXIT_OK)
        return hive_options_fail(HIVE_EXIT_UNAVAILABLE, &error);
    fprintf(chaos->out,
            "chaos on cluster %s: %zu %ss, %.0f s, seed %" PRIu64 " (watch it: hivetop --cluster %s)\n",
            report.cluster, chaos->schedule.settings.queens, chaos->sys->member,
            (double)chaos->schedule.settings.for_ms / 1000, report.seed, report.cluster);
    fflush(chaos->out);
    chaos->began_ms = hive_clock_monotonic_ms();
    if (chaos->cluster_file.event_count)
        chaos->last_event = chaos->cluster_file.events[chaos->cluster_file.event_count - 1].number;
    chaos->observer = observer_create(&chaos->cluster_file);
    chaos->clients = chaos_clients_start(chaos->sys, &chaos->target, report.seed,
                                         chaos->schedule.settings.for_ms, chaos->options->has_stale_reads);
    inject_faults(chaos, &report);
    recover(chaos, &report, &trouble);
    report_deaths(chaos);
    report.crashes = chaos->crashes.data;
    observer_sum_up(chaos->observer, chaos->began_ms, chaos->began_ms + report.ran_ms, &report.observation);
    report.history = chaos_clients_history(chaos->clients);
    report.keys = (int)chaos_clients_keys(chaos->clients);
    chaos_report_check(&report);
    print_report(chaos, &report);
    bool has_found_nothing = report.is_ok || report.is_untested;
    if (has_found_nothing && !chaos->temporary.launcher.pid)
        chaos_clients_delete_keys(chaos->clients);
    int status = report.status;
    chaos_report_finish(&report);
    hive_buffer_finish(&trouble);
    chaos_clients_finish(chaos->clients);
    observer_destroy(chaos->observer);
    return has_found_nothing && interrupted_by ? 128 + interrupted_by : status;
}

int chaos_run(const struct hive_command *command, int argc, char **argv)
{
    struct options options = {.choice = {.for_ms = FOR_DEFAULT, .every_ms = EVERY_DEFAULT, .seed = -1}};
    struct hive_error error = {0};
    unsigned kinds;
    int result = hive_options_parse(command, argc, argv, &options, NULL, &error);
    if (!result) /* before a cluster is started */
        result = chaos_kinds_parse(&options.choice.kinds, &kinds, &error);
    if (result) {
        hive_strings_finish(&options.choice.kinds);
        return result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    }
    struct chaos chaos = {.options = &options, .out = options.is_json ? stderr : stdout};
    int status = find_cluster(&chaos);
    if (!status && chaos_schedule_init(&chaos.schedule, &chaos.cluster_file, &options.choice, &error))
        status = hive_options_fail(HIVE_EXIT_CONFLICT, &error);
    if (!status)
        status = run(&chaos);
    chaos_schedule_finish(&chaos.schedule);
    hive_buffer_finish(&chaos.crashes);
    hive_target_finish(&chaos.target);
    hive_cluster_file_finish(&chaos.cluster_file);
    temporary_cluster_end(&chaos.temporary);
    hive_strings_finish(&options.choice.kinds);
    return status;
}
