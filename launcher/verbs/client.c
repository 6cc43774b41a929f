/* A write has one of three outcomes: it was acknowledged, it was refused and changed nothing, or the
 * answer was lost, so that it may or may not have been made. No write is repeated: each outcome is shown
 * as it is. */
#include "verbs/client.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/control.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "systems/client_op.h"
#include "verbs/verbs.h"

struct options {
    const char *at, *cluster;
    bool is_quiet;
    int64_t every_ms, timeout_ms, count; /* count 0: until Ctrl-C */
};

#define AT(field) offsetof(struct options, field)
const struct hive_option client_options[] = {
    {"at", 'a', HIVE_OPTION_STRING, AT(at), .argument = "QUEEN", .completion = "queen-name",
     .help = "Send every write to this queen; default: to whichever queen leads"},
    {"every", 'e', HIVE_OPTION_MS, AT(every_ms), .argument = "TIME", .min = 1, .max = 3600000,
     .help = "Time between two writes; default 500ms"},
    {"timeout", 0, HIVE_OPTION_MS, AT(timeout_ms), .argument = "TIME", .min = 1, .max = 3600000,
     .help = "How long to wait for an answer; default 1s"},
    {"count", 'n', HIVE_OPTION_INT, AT(count), .argument = "N", .min = 1, .max = INT32_MAX,
     .help = "End after N writes; default: on Ctrl-C"},
    {"quiet", 'q', HIVE_OPTION_FLAG, AT(is_quiet), .help = "Print only the numbers at the end"},
    {"cluster", 'c', HIVE_OPTION_STRING, AT(cluster), .argument = "NAME", .completion = "cluster",
     .help = "The cluster to use; default: the only running one"},
    {0},
};

struct counts {
    int64_t acknowledged, refused, unknown;
    /* The word for the last outcome. */
    const char *outcome;
};

static enum hive_exit find_cluster(const struct options *options, struct hive_cluster_file *cluster_file,
                                   struct hive_target *target, struct hive_error *error)
{
    const char *chosen = options->cluster ? options->cluster : getenv("HIVE_CLUSTER");
    int result = hive_cluster_file_find_running(options->cluster, cluster_file, error);
    if (result == -ENOENT && !(chosen && *chosen))
        hive_error_set(error, result, VERB_NO_CLUSTER);
    if (!result)
        result = hive_target_find(NULL, cluster_file->name, target, error);
    if (result)
        return result == -EEXIST || result == -EINVAL ? HIVE_EXIT_USAGE : HIVE_EXIT_UNAVAILABLE;
    if (!options->at)
        return HIVE_EXIT_OK;
    const struct hive_cluster_file_node *queen = hive_cluster_file_node(cluster_file, options->at);
    if (!queen || queen->role != HIVE_ROLE_QUEEN) {
        hive_error_set(error, -ENOENT, "cluster %s has no %s '%s': 'launcher status' lists them",
                       cluster_file->name, hive_system_of(cluster_file)->member, options->at);
        return HIVE_EXIT_NOT_FOUND;
    }
    target->count = 1;
    memcpy(target->addresses[0], queen->address, sizeof target->addresses[0]);
    return HIVE_EXIT_OK;
}

static void print_line(int64_t number, const char *text)
{
    char time[HIVE_CLOCK_TEXT_BYTES];
    hive_clock_format_local(hive_clock_unix_ms(), time);
    printf("%s  write %-5" PRId64 " %s\n", time, number, text);
    fflush(stdout);
}

/* Reports it to the launcher, so that hivetop shows it among the elections. */
static void report_change(const struct options *options, const struct hive_cluster_file *cluster_file,
                          int64_t number, const char *outcome)
{
    struct control_request request = {.verb = CONTROL_EVENT, .number = number};
    struct hive_error ignored;
    snprintf(request.from, sizeof request.from, "%s", options->at ? options->at : "");
    snprintf(request.text, sizeof request.text, "%s", outcome);
    control_send(cluster_file, &request, NULL, &ignored);
}

static void write_once(const struct options *options, const struct hive_cluster_file *cluster_file,
                       const struct hive_target *target, int64_t number, struct counts *counts)
{
    struct hive_session session = {.client = hive_http_client_create()};
    struct client_op op = {.session = &session,
                           .target = target,
                           .key = "client",
                           .request = {.type = HIVE_HISTORY_PUT, .number = (uint64_t)number},
                           .timeout_ms = options->timeout_ms,
                           .attempt_ms = options->timeout_ms};
    int64_t began_us = hive_clock_monotonic_us();
    client_op_wait(hive_system_of(cluster_file), &op);
    double took_ms = (double)(hive_clock_monotonic_us() - began_us) / 1000;
    char text[HIVE_ERROR_BYTES + 32];
    const char *outcome;
    if (op.answer.outcome == HIVE_HISTORY_DONE && op.answer.status == HIVE_HISTORY_OK) {
        counts->acknowledged++;
        outcome = "is acknowledged";
        snprintf(text, sizeof text, "acknowledged by %s after %.1f ms",
                 hive_cluster_file_name_of(cluster_file, op.from), took_ms);
    } else if (op.answer.outcome == HIVE_HISTORY_UNKNOWN) {
        counts->unknown++;
        outcome = "has an unknown outcome";
        snprintf(text, sizeof text, "unknown: no answer after %.0f ms; it may or may not have been made",
                 took_ms);
    } else {
        counts->refused++;
        outcome = "is refused";
        snprintf(text, sizeof text, "refused: %s", op.refusal.message);
    }
    if (!options->is_quiet)
        print_line(number, text);
    if (outcome != counts->outcome && !options->is_quiet)
        report_change(options, cluster_file, number, outcome);
    counts->outcome = outcome;
    hive_session_finish(&session);
    hive_http_client_destroy(session.client);
}

/* True if the program is to end: a signal has arrived. */
static bool wait_until(int64_t at_ms, const sigset_t *signals)
{
    int64_t left_ms = at_ms - hive_clock_monotonic_ms();
    left_ms = left_ms > 0 ? left_ms : 0;
    const struct timespec wait = {.tv_sec = left_ms / 1000, .tv_nsec = left_ms % 1000 * 1000000};
    return sigtimedwait(signals, NULL, &wait) > 0;
}

int client_run(const struct hive_command *command, int argc, char **argv)
{
    struct options options = {.every_ms = 500, .timeout_ms = 1000};
    struct hive_cluster_file cluster_file = {0};
    struct hive_target target = {0};
    struct hive_error error = {0};
    struct counts counts = {0};
    sigset_t signals;
    int result = hive_options_parse(command, argc, argv, &options, NULL, &error);
    if (result)
        return result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    int status = (int)find_cluster(&options, &cluster_file, &target, &error);
    if (status != HIVE_EXIT_OK)
        hive_options_print_error(&error);

    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    int64_t next_ms = hive_clock_monotonic_ms();
    bool was_ended = false, is_running = status == HIVE_EXIT_OK;
    for (int64_t n = 1; is_running && !was_ended && (!options.count || n <= options.count); n++) {
        write_once(&options, &cluster_file, &target, n, &counts);
        int64_t now_ms = hive_clock_monotonic_ms();
        next_ms = next_ms + options.every_ms > now_ms ? next_ms + options.every_ms : now_ms;
        if (n != options.count)
            was_ended = wait_until(next_ms, &signals);
        is_running = hive_cluster_file_is_running(&cluster_file);
    }
    if (status == HIVE_EXIT_OK && !is_running)
        fprintf(stderr, "launcher: %s has ended\n", cluster_file.name);
    if (status == HIVE_EXIT_OK)
        printf("%" PRId64 " acknowledged, %" PRId64 " refused, %" PRId64 " unknown\n", counts.acknowledged,
               counts.refused, counts.unknown);
    hive_target_finish(&target);
    hive_cluster_file_finish(&cluster_file);
    return was_ended ? 128 + SIGINT : status;
}
