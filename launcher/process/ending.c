/* The launcher kills drones that are stuck, so a drone that still runs is waiting for its programs. */
#include "process/ending.h"

#include <poll.h>
#include <signal.h>

#include "base/stop_signal.h"
#include "hive/clock.h"
#include "process/children.h"

#define LOOK_MS    10
#define REPORT_MS  1000
#define TIMEOUT_MS 30000 /* more than drones, queens and hosts get together, without grace periods */

/* Prints which nodes of the cluster still run, if `progress` calls for that. Returns true if a drone is among
 * them. */
static bool report_nodes(const char *cluster, int64_t waited_ms, enum ending_progress progress)
{
    struct hive_cluster_file now;
    struct hive_buffer names = {0};
    bool has_drones = false;
    if (hive_cluster_file_load(cluster, &now, NULL))
        return false;
    for (size_t i = 0; i < now.node_count; i++) {
        if (!hive_process_is_alive(now.nodes[i].process))
            continue;
        hive_buffer_format(&names, "%s%s", names.size ? ", " : "", now.nodes[i].name);
        has_drones |= now.nodes[i].role == HIVE_ROLE_DRONE;
    }
    bool explains = has_drones && now.keep && waited_ms == REPORT_MS;
    if (progress == ENDING_PRINTS_ALWAYS || (progress == ENDING_PRINTS_GRACE && has_drones && now.keep))
        fprintf(stderr, "waiting for %s (%lld s)%s\n", names.size ? names.data : "the launcher",
                (long long)(waited_ms / 1000),
                explains ? ": programs get their grace period; Ctrl-C twice kills them" : "");
    hive_buffer_finish(&names);
    hive_cluster_file_finish(&now);
    return has_drones;
}

/* Handles a SIGINT. The first one of a wait only prints a message. */
static void take_interrupt(const struct hive_cluster_file *cluster_file, const struct queued_signal *taken,
                           bool is_first)
{
    bool is_second = record_end_signal(taken, false);
    if (is_first)
        fprintf(stderr, "%s is stopping; a second Ctrl-C kills its nodes and programs\n", cluster_file->name);
    else if (is_second)
        stop_signal_send_second(cluster_file->launcher);
}

bool ending_await(const struct hive_cluster_file *cluster_file, enum ending_progress progress)
{
    int64_t began_ms = hive_clock_monotonic_ms(), waited_ms = 0, limit_ms = TIMEOUT_MS;
    struct sigaction action;
    sigset_t interrupt, before;
    struct signal_queue signals;
    int interrupts = 0;
    sigemptyset(&interrupt);
    if (sigaction(SIGINT, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
        sigaddset(&interrupt, SIGINT);
    sigprocmask(SIG_BLOCK, &interrupt, &before);
    signal_queue_init(&signals, signalfd(-1, &interrupt, SFD_CLOEXEC | SFD_NONBLOCK));
    while (waited_ms < limit_ms && hive_process_is_alive(cluster_file->launcher)) {
        struct queued_signal taken;
        poll(NULL, 0, LOOK_MS);
        while (signal_queue_take(&signals, &taken))
            take_interrupt(cluster_file, &taken, ++interrupts == 1);
        if (hive_clock_monotonic_ms() < began_ms + waited_ms + REPORT_MS)
            continue;
        waited_ms += REPORT_MS;
        bool has_drones = report_nodes(cluster_file->name, waited_ms, progress);
        if (has_drones && !hive_process_is_stopped(cluster_file->launcher))
            limit_ms = waited_ms + TIMEOUT_MS;
    }
    signal_queue_finish(&signals);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return !hive_process_is_alive(cluster_file->launcher);
}
