/* Each turn of the loop acts on what is wanted of the nodes, writes the cluster file, answers requests, and
 * then waits for a signal, a request, an answer of a node or a deadline. Signals arrive through a queue,
 * so that nothing runs in a signal handler. */
#include "daemon/event_loop.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/state_place.h"
#include "daemon/leader_watch.h"
#include "daemon/nodes.h"
#include "daemon/operations.h"
#include "daemon/peer_ports.h"
#include "daemon/server.h"
#include "daemon/startup.h"
#include "daemon/traffic.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/process.h"
#include "hosts/hosts.h"
#include "process/children.h"
#include "process/console.h"

#define REPORT_END_MS      1000 /* how often it reports which nodes it waits for */
#define CHECK_DIRECTORY_MS 1000
#define SAVE_AGAIN_MS      1000 /* after a failure: the disk may be full for a while */
#define IDLE_MS            60000

struct event_loop {
    const struct event_loop_config *config;
    struct nodes nodes;
    struct control *control;
    struct operations operations;
    struct peer_ports peer_ports;
    struct traffic traffic;
    struct leader_watch leader_watch;
    struct signal_queue signals;
    /* Standard output, if another program reads it (also a socket); -1: none does. */
    int pipe;
    /* The stop has begun because the reader of `pipe` has ended. */
    bool is_stopped_by_pipe;
    enum hive_hangup hangup;
    struct startup startup;
    struct console console;
    bool has_ended;
    /* Monotonic. */
    int64_t next_report_ms, next_check_ms;
    int64_t save_again_ms; /* 0: the cluster file could be written */
    enum hive_exit status;
};

static int64_t earlier(int64_t a_ms, int64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

static void fail(struct event_loop *loop)
{
    loop->status = HIVE_EXIT_FAILED;
    if (!loop->nodes.is_ending)
        nodes_end(&loop->nodes);
}

/* ---- the end ---- */

static bool are_all_down(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->plan.actual != RUN_DOWN)
            return false;
    return true;
}

/* Returns when to call again. */
static int64_t follow_end(struct event_loop *loop, int64_t now_ms)
{
    struct nodes *nodes = &loop->nodes;
    int64_t due_ms = INT64_MAX;
    if (!nodes->is_ending)
        return INT64_MAX;
    if (are_all_down(nodes)) {
        loop->has_ended = hosts_end(nodes->hosts, now_ms, &due_ms);
        return due_ms;
    }
    if (loop->next_report_ms <= nodes->ending_since_ms)
        loop->next_report_ms = nodes->ending_since_ms + REPORT_END_MS;
    if (now_ms >= loop->next_report_ms) {
        char *names = nodes_up(nodes);
        if (names)
            report_event(nodes->report, REPORT_WAIT, "cluster", "waiting for %s (%lld s)", names,
                         (long long)((now_ms - nodes->ending_since_ms) / 1000));
        free(names);
        loop->next_report_ms += REPORT_END_MS;
    }
    return loop->next_report_ms;
}

/* Without its directory, no program can find or stop the cluster, so it ends. Returns when to call again. */
static int64_t check_directory(struct event_loop *loop, int64_t now_ms, struct hive_error *error)
{
    struct nodes *nodes = &loop->nodes;
    if (nodes->is_ending)
        return INT64_MAX;
    if (now_ms < loop->next_check_ms)
        return loop->next_check_ms;
    loop->next_check_ms = now_ms + CHECK_DIRECTORY_MS;
    if (cluster_is_there(nodes->cluster))
        return loop->next_check_ms;
    hive_error_set(error, -ENOENT, "the directory %s was removed: ending the cluster",
                   nodes->cluster_file->directory);
    fail(loop);
    nodes_end(nodes); /* kills them: there is no data to save */
    return INT64_MAX;
}

/* ---- the loop ---- */

/* Writes the cluster file if it has changed. Returns when to call again. */
static int64_t save(struct event_loop *loop, int64_t now_ms)
{
    struct nodes *nodes = &loop->nodes;
    struct hive_error error;
    if (!nodes->is_changed)
        return INT64_MAX;
    if (now_ms < loop->save_again_ms)
        return loop->save_again_ms;
    if (cluster_is_there(nodes->cluster) && (links_save_covered(&nodes->links, nodes->cluster_file, &error) ||
                                             hive_cluster_file_save(nodes->cluster_file, &error))) {
        if (!loop->save_again_ms)
            report_event(nodes->report, REPORT_BAD, "cluster", "%s", error.message);
        return loop->save_again_ms = now_ms + SAVE_AGAIN_MS;
    }
    nodes->is_changed = false;
    loop->save_again_ms = 0;
    return INT64_MAX;
}

static void take_children(struct event_loop *loop)
{
    pid_t pid;
    int status;
    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0) {
        if (pid != loop->console.hivetop.pid)
            nodes_take_status(&loop->nodes, pid, status);
        else if (WIFEXITED(status) || WIFSIGNALED(status))
            console_take_end(&loop->console, status);
    }
}

/* Records the signal, and returns true if it is the user's second request to stop. A closed output is no
 * first request: the same Ctrl-C may have ended the reader, and the user cannot see that a stop has begun. */
static bool record_request(const struct event_loop *loop, const struct queued_signal *taken)
{
    return record_end_signal(taken, loop->nodes.is_ending && !loop->is_stopped_by_pipe);
}

static void take_signals(struct event_loop *loop)
{
    struct queued_signal taken;
    bool has_child_changed = false;
    while (signal_queue_take(&loop->signals, &taken)) {
        if (console_is_key(&loop->console, &taken.info))
            continue;
        if (taken.info.ssi_signo == SIGCHLD) {
            has_child_changed = true;
        } else if (taken.info.ssi_signo == SIGHUP && loop->hangup == HIVE_HANGUP_REOPENS) {
            if (loop->config->detach)
                detach_reopen_log(loop->config->detach);
            nodes_reopen_logs(&loop->nodes);
        } else if (record_request(loop, &taken) || !loop->nodes.is_ending) {
            nodes_end(&loop->nodes);
        }
    }
    if (has_child_changed) /* last, so that a Ctrl-C that has ended hivetop still counts as hivetop's key */
        take_children(loop);
}

static void update_links(struct event_loop *loop, struct hive_error *error)
{
    if (peer_ports_update(&loop->peer_ports, &loop->nodes, error))
        fail(loop);
}

/* Does everything that is due, and returns when something is due next. */
static int64_t act(struct event_loop *loop, struct hive_error *error)
{
    struct nodes *nodes = &loop->nodes;
    struct hive_error failure = {0};
    bool was_ending = nodes->is_ending;
    update_links(loop, error);
    int64_t now_ms = hive_clock_monotonic_ms(), due_ms = nodes_act(nodes, now_ms, &failure);
    if (failure.message[0] && !nodes->is_ready && !nodes->is_ending) {
        *error = failure; /* the programs cannot be started */
        fail(loop);
    }
    due_ms = earlier(due_ms, check_directory(loop, now_ms, error));
    nodes_update(nodes);
    due_ms = earlier(due_ms, save(loop, now_ms));
    due_ms = earlier(due_ms, traffic_turn(&loop->traffic, nodes, now_ms));
    due_ms = earlier(due_ms, operations_answer(&loop->operations, now_ms));
    due_ms = earlier(due_ms, startup_follow(&loop->startup, now_ms, error));
    if (loop->startup.has_failed)
        fail(loop);
    update_links(loop, error); /* nodes may have been started or removed */
    due_ms = earlier(due_ms, nodes_poll(nodes, now_ms));
    due_ms = earlier(due_ms, leader_watch_turn(&loop->leader_watch, nodes, now_ms));
    due_ms = earlier(due_ms, follow_end(loop, now_ms));
    return nodes->is_ending == was_ending ? due_ms : now_ms; /* the end has begun: act on it */
}

/* The start is always reported. After it, events wait while another program has the terminal. Returns the
 * descriptor of the keyboard, or -1. */
static int share_terminal(struct event_loop *loop)
{
    struct report *report = loop->config->report;
    if (loop->config->detach || !loop->nodes.is_ready)
        return -1;
    report->must_hold = console_is_taken;
    report->context = &loop->console;
    if (loop->nodes.is_ending)
        console_close_hivetop(&loop->console);
    report_release(report);
    return loop->nodes.is_ending ? -1 : console_offer(&loop->console);
}

static void wait_for_events(struct event_loop *loop, int64_t due_ms)
{
    struct detach *detach = loop->config->detach;
    const struct peer_ports *ports = &loop->peer_ports;
    enum { OWN = 5 };
    struct pollfd descriptors[OWN + HIVE_QUEENS] = {
        {.fd = loop->signals.ready, .events = POLLIN},
        {.fd = control_descriptor(loop->control), .events = POLLIN},
        {.fd = detach ? detach->line : -1, .events = POLLIN},
        {.fd = loop->pipe}, /* an event: the reader has ended, as in `launcher | head` */
        {.fd = share_terminal(loop), .events = POLLIN},
    };
    memcpy(descriptors + OWN, ports->listeners, ports->count * sizeof *descriptors);
    int64_t left_ms = due_ms - hive_clock_monotonic_ms();
    hive_http_client_wait(loop->nodes.client, descriptors, OWN + ports->count,
                          left_ms <= 0 ? 0 : (int)earlier(left_ms, IDLE_MS));
    take_signals(loop);
    for (unsigned i = 0; i < ports->count; i++)
        if (descriptors[OWN + i].revents)
            peer_ports_accept(ports, &loop->nodes, i);
    if (descriptors[2].revents && detach_is_abandoned(detach) && !loop->nodes.is_ending)
        nodes_end(&loop->nodes);
    if (descriptors[3].revents) {
        loop->pipe = -1;
        loop->is_stopped_by_pipe = !loop->nodes.is_ending;
        if (loop->is_stopped_by_pipe)
            nodes_end(&loop->nodes);
    }
    if (descriptors[4].revents && !loop->nodes.is_ending)
        console_take_key(&loop->console);
    operations_advance(&loop->operations);
}

static int open_all(struct event_loop *loop, struct hive_error *error)
{
    const struct event_loop_config *config = loop->config;
    struct stat output;
    bool is_read = !config->detach && !fstat(STDOUT_FILENO, &output) &&
                   (S_ISFIFO(output.st_mode) || S_ISSOCK(output.st_mode)); /* Node.js gives sockets */
    loop->pipe = is_read ? STDOUT_FILENO : -1;
    loop->hangup = hive_process_hangup();
    int signals = await_signals(NULL); /* before any thread starts, so that all inherit the mask */
    signal_queue_init(&loop->signals, signals);
    int result = nodes_open(&loop->nodes, config->cluster, config->command, config->report, error);
    if (result)
        return result;
    if (signals < 0)
        return hive_error_set(error, signals, "cannot make a signalfd: %s", strerror(-signals));
    char *socket_path = hive_cluster_file_path(loop->nodes.cluster_file, "control.sock");
    result = control_start(socket_path, &loop->control, error);
    free(socket_path);
    return state_place_advise(error, result, STATE_PLACE_VARIABLE);
}

enum hive_exit event_loop_run(const struct event_loop_config *config, struct hive_error *error)
{
    struct event_loop loop = {.config = config, .status = HIVE_EXIT_OK};
    if (open_all(&loop, error)) {
        loop.status = HIVE_EXIT_FAILED;
    } else {
        loop.console.cluster = loop.nodes.cluster_file->name;
        loop.nodes.load_rate = config->load_rate;
        loop.startup = (struct startup){.config = config, .nodes = &loop.nodes};
        loop.operations = (struct operations){.nodes = &loop.nodes, .control = loop.control};
        for (int64_t due_ms = act(&loop, error); !loop.has_ended; due_ms = act(&loop, error))
            wait_for_events(&loop, due_ms);
        save(&loop, hive_clock_monotonic_ms());
        operations_close(&loop.operations);
        share_terminal(&loop);
        traffic_turn(&loop.traffic, &loop.nodes, hive_clock_monotonic_ms());
        leader_watch_finish(&loop.leader_watch);
        peer_ports_finish(&loop.peer_ports);
    }
    control_destroy(loop.control);
    nodes_close(&loop.nodes);
    report_stop_holding(config->report);
    signal_queue_finish(&loop.signals);
    return loop.status;
}
