/* Each turn of the loop acts on what is wanted of the nodes, writes the cluster file, answers requests, and
 * then waits for a signal, a request, an answer of a node or a deadline. Signals arrive through a signalfd,
 * so that nothing runs in a signal handler. */
#include "daemon/event_loop.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/nodes.h"
#include "daemon/operations.h"
#include "daemon/server.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/http_client.h"
#include "hive/memory.h"
#include "hive/process.h"
#include "process/children.h"

#define SLOW_START_MS      10000 /* a start that takes longer is reported as slow */
#define NO_LEADER_MS       30000 /* after this and NO_LEADER_TIMEOUTS, a detached start fails */
#define NO_LEADER_TIMEOUTS 10    /* election timeouts */
#define REPORT_END_MS      1000  /* how often it reports which nodes it waits for */
#define CHECK_DIRECTORY_MS 1000
#define SAVE_AGAIN_MS      1000 /* after a failure: the disk may be full for a while */
#define IDLE_MS            60000

struct event_loop {
    const struct event_loop_config *config;
    struct nodes nodes;
    struct control *control;
    struct operations operations;
    int signals; /* signalfd */
    /* Standard output, if another program reads it (also a socket); -1: none does. */
    int pipe;
    enum hive_hangup hangup;
    /* That the start is slow was reported. */
    bool was_slow;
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

/* ---- the start ---- */

/* For how long no node has come closer to being ready. 0 while one does not answer yet: it may have a long
 * log to read. */
static int64_t stalled_ms(const struct nodes *nodes, int64_t now_ms)
{
    int64_t least_ms = INT64_MAX;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        if (nodes->items[i]->readiness == READINESS_STARTED)
            return 0;
        least_ms = earlier(least_ms, now_ms - nodes->items[i]->reached_ms);
    }
    return least_ms;
}

static bool has_ready_queen(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->plan.role == HIVE_ROLE_QUEEN && nodes->items[i]->readiness >= READINESS_READY)
            return true;
    return false;
}

static void report_reasons(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->readiness == READINESS_ANSWERS)
            report_event(nodes->report, REPORT_WAIT, nodes->cluster_file->nodes[i].name, "is not ready%s%s",
                         *nodes->items[i]->reason ? ": " : "", nodes->items[i]->reason);
}

/* Why the cluster will never be ready, or NULL. The caller of a detached cluster waits for it, so more than
 * half of the queens must live, and all of a new cluster. On other hosts, a new cluster needs all nodes: if
 * one host cannot be reached, the user should know at once. */
static const char *find_hopeless(const struct event_loop *loop)
{
    const struct hive_cluster_file *file = loop->nodes.cluster_file;
    size_t queens = 0, dead = 0;
    for (size_t i = 0; i < file->node_count; i++) {
        bool is_queen = file->nodes[i].role == HIVE_ROLE_QUEEN;
        if ((file->nodes[i].host || (loop->config->detach && is_queen)) &&
            file->nodes[i].state == HIVE_NODE_DEAD && !file->founded)
            return "a new cluster needs all of its nodes, and one could not be started";
        queens += is_queen;
        dead += is_queen && file->nodes[i].state == HIVE_NODE_DEAD;
    }
    return loop->config->detach && dead * 2 >= queens
               ? "too many queens died at startup: there is no majority left"
               : NULL;
}

static void report_ready(struct event_loop *loop, int64_t took_ms)
{
    struct nodes *nodes = &loop->nodes;
    size_t drones = 0;
    nodes->is_ready = true;
    report_reasons(nodes);
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++) {
        nodes->items[i]->is_announced = nodes->items[i]->readiness >= READINESS_READY;
        drones +=
            nodes->items[i]->plan.role == HIVE_ROLE_DRONE && nodes->items[i]->readiness >= READINESS_READY;
    }
    report_event(nodes->report, REPORT_GOOD, "cluster", "ready in %lld ms: leader %s, term %llu, %zu drone%s",
                 (long long)took_ms, hive_cluster_file_name_of(nodes->cluster_file, nodes->leader),
                 (unsigned long long)nodes->term, drones, drones == 1 ? "" : "s");
    if (loop->config->slow > 1)
        nodes_slow_down(nodes, loop->config->slow, false);
    if (loop->config->detach)
        detach_report_ready(loop->config->detach);
}

/* Reports once that all nodes that are up are ready, or that the start is slow. Nodes that answer but stay
 * unready, such as a queen that is no longer a member, are not waited for. Returns when to call again; polls
 * of unready nodes cause further calls. */
static int64_t follow_start(struct event_loop *loop, int64_t now_ms, struct hive_error *error)
{
    const struct nodes *nodes = &loop->nodes;
    struct hive_buffer waiting = {0};
    int64_t took_ms = now_ms - loop->config->started_ms;
    if (nodes->is_ready || nodes->is_ending)
        return INT64_MAX;
    for (size_t i = 0; i < nodes->cluster_file->node_count; i++)
        if (nodes->items[i]->readiness != READINESS_OFF && nodes->items[i]->readiness < READINESS_READY)
            hive_buffer_format(&waiting, "%s%s", waiting.size ? ", " : "",
                               nodes->cluster_file->nodes[i].name);
    bool is_stalled = has_ready_queen(nodes) && stalled_ms(nodes, now_ms) >= SLOW_START_MS;
    if (*nodes->leader && (!waiting.size || is_stalled)) {
        report_ready(loop, took_ms);
    } else if (took_ms >= SLOW_START_MS && !loop->was_slow) {
        loop->was_slow = true;
        report_event(nodes->report, REPORT_WAIT, "cluster", "not ready after %d s: %s%s%s",
                     SLOW_START_MS / 1000, *nodes->leader ? "there is a leader" : "no leader",
                     waiting.size ? ", waiting for " : "", waiting.size ? waiting.data : "");
    }
    hive_buffer_finish(&waiting);
    const char *why = nodes->is_ready ? NULL : find_hopeless(loop);
    int64_t limit_ms = NO_LEADER_MS + NO_LEADER_TIMEOUTS * nodes->command->election_timeout.max_ms;
    if (!why && !nodes->is_ready && loop->config->detach && stalled_ms(nodes, now_ms) >= limit_ms) {
        report_reasons(nodes);
        why = "the queens elect no leader: without --detach, --top and --tmux, the cluster keeps running; "
              "see docs/majority-lost.md";
    }
    if (why) {
        hive_error_set(error, -EIO, "%s", why);
        fail(loop);
    }
    return loop->was_slow ? INT64_MAX : loop->config->started_ms + SLOW_START_MS;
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
        loop->has_ended = nodes_leave_hosts(nodes, now_ms, &due_ms);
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
    if (cluster_is_there(nodes->cluster) && hive_cluster_file_save(nodes->cluster_file, &error)) {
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
    while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0)
        nodes_take_status(&loop->nodes, pid, status);
}

static void take_signals(struct event_loop *loop)
{
    struct signalfd_siginfo taken;
    while (read(loop->signals, &taken, sizeof taken) == sizeof taken) {
        if (taken.ssi_signo == SIGCHLD) {
            take_children(loop);
        } else if (taken.ssi_signo == SIGHUP && loop->hangup == HIVE_HANGUP_REOPENS) {
            if (loop->config->detach)
                detach_reopen_log(loop->config->detach);
            nodes_reopen_logs(&loop->nodes);
        } else if (taken.ssi_signo != SIGHUP || !loop->nodes.is_ending) {
            nodes_end(&loop->nodes); /* a closed terminal does not count as a second Ctrl-C */
        }
    }
}

/* Does everything that is due, and returns when something is due next. */
static int64_t act(struct event_loop *loop, struct hive_error *error)
{
    struct nodes *nodes = &loop->nodes;
    struct hive_error failure = {0};
    bool was_ending = nodes->is_ending;
    int64_t now_ms = hive_clock_monotonic_ms(), due_ms = nodes_act(nodes, now_ms, &failure);
    if (failure.message[0] && !nodes->is_ready && !nodes->is_ending) {
        *error = failure; /* the programs cannot be started */
        fail(loop);
    }
    due_ms = earlier(due_ms, check_directory(loop, now_ms, error));
    nodes_update(nodes);
    due_ms = earlier(due_ms, save(loop, now_ms));
    due_ms = earlier(due_ms, operations_answer(&loop->operations, now_ms));
    due_ms = earlier(due_ms, follow_start(loop, now_ms, error));
    due_ms = earlier(due_ms, nodes_poll(nodes, now_ms));
    due_ms = earlier(due_ms, follow_end(loop, now_ms));
    return nodes->is_ending == was_ending ? due_ms : now_ms; /* the end has begun: act on it */
}

static void wait_for_events(struct event_loop *loop, int64_t due_ms)
{
    struct detach *detach = loop->config->detach;
    struct pollfd descriptors[] = {
        {.fd = loop->signals, .events = POLLIN},
        {.fd = control_descriptor(loop->control), .events = POLLIN},
        {.fd = detach ? detach->line : -1, .events = POLLIN},
        {.fd = loop->pipe}, /* an event: the reader has ended, as in `launcher | head` */
    };
    int64_t left_ms = due_ms - hive_clock_monotonic_ms();
    hive_http_client_wait(loop->nodes.client, descriptors, 4,
                          left_ms <= 0 ? 0 : (int)earlier(left_ms, IDLE_MS));
    take_signals(loop);
    if (descriptors[2].revents && detach_is_abandoned(detach) && !loop->nodes.is_ending)
        nodes_end(&loop->nodes);
    if (descriptors[3].revents) {
        loop->pipe = -1;
        if (!loop->nodes.is_ending)
            nodes_end(&loop->nodes);
    }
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
    loop->signals = await_signals(NULL); /* before any thread starts, so that all inherit the mask */
    int result = nodes_open(&loop->nodes, config->cluster, config->command, config->report, error);
    if (result)
        return result;
    if (loop->signals < 0)
        return hive_error_set(error, loop->signals, "cannot make a signalfd: %s", strerror(-loop->signals));
    char *socket_path = hive_cluster_file_path(loop->nodes.cluster_file, "control.sock");
    result = control_start(socket_path, &loop->control, error);
    free(socket_path);
    return result;
}

enum hive_exit event_loop_run(const struct event_loop_config *config, struct hive_error *error)
{
    struct event_loop loop = {.config = config, .status = HIVE_EXIT_OK};
    if (open_all(&loop, error)) {
        loop.status = HIVE_EXIT_FAILED;
    } else {
        loop.operations = (struct operations){.nodes = &loop.nodes, .control = loop.control};
        for (int64_t due_ms = act(&loop, error); !loop.has_ended; due_ms = act(&loop, error))
            wait_for_events(&loop, due_ms);
        save(&loop, hive_clock_monotonic_ms());
        operations_close(&loop.operations);
    }
    control_destroy(loop.control);
    nodes_close(&loop.nodes);
    if (loop.signals >= 0)
        close(loop.signals);
    return loop.status;
}
