/* The launcher in the background prints nothing that could damage the screen. */
#include "session/foreground.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "hive/clock.h"
#include "hive/options.h"
#include "process/children.h"
#include "process/console.h"
#include "process/ending.h"
#include "process/logs.h"
#include "session/tmux.h"

/* ---- hivetop ---- */

struct top {
    struct console *console;
    struct signal_queue *signals;
    /* hivetop got SIGTERM, and gets SIGKILL at this time (monotonic). */
    bool is_ending;
    int64_t kill_at_ms;
};

static void end_hivetop(struct top *top, bool by_force)
{
    hive_process_signal(top->console->hivetop, by_force ? SIGKILL : SIGTERM);
    if (hive_process_is_stopped(top->console->hivetop))
        hive_process_signal(top->console->hivetop, SIGCONT);
    if (!top->is_ending)
        top->kill_at_ms = hive_clock_monotonic_ms() + CONSOLE_GRACE_MS;
    top->is_ending = true;
}

static void take_signals(struct top *top)
{
    struct queued_signal taken;
    while (signal_queue_take(top->signals, &taken)) {
        if (taken.info.ssi_signo == SIGCHLD || console_is_key(top->console, &taken.info))
            continue;
        if (record_end_signal(&taken, top->is_ending) || !top->is_ending)
            end_hivetop(top, top->is_ending);
    }
}

/* Returns the wait status of hivetop. */
static int await_hivetop(struct top *top, int line)
{
    int status;
    struct pollfd polled[] = {{.fd = top->signals->ready, .events = POLLIN}, {.fd = line}};
    while (waitpid(top->console->hivetop.pid, &status, WNOHANG) == 0) {
        int64_t left_ms = top->is_ending ? top->kill_at_ms - hive_clock_monotonic_ms() : -1;
        if (top->is_ending && left_ms <= 0) {
            end_hivetop(top, true);
            left_ms = -1;
        }
        poll(polled, 2, (int)left_ms);
        take_signals(top);
        if (polled[1].revents) { /* the cluster has ended */
            polled[1].fd = -1;
            end_hivetop(top, top->is_ending);
        }
    }
    take_signals(top); /* if the terminal was closed, hivetop may have noticed it first */
    console_take_end(top->console, status);
    return status;
}

/* ---- its messages ---- */

/* Shows hivetop if Enter was pressed. False: this process was asked to end meanwhile. */
static bool take_key(struct console *console, struct signal_queue *signals)
{
    struct top top = {.console = console, .signals = signals};
    console_take_key(console);
    if (console->hivetop.pid)
        await_hivetop(&top, -1);
    return !top.is_ending;
}

/* Prints the launcher's log until the cluster has ended: `lines` earlier lines (negative: all), and what
 * follows. `is_ending`: first asks the launcher to end. */
static int follow(const struct hive_cluster_file *cluster_file, int64_t lines, bool is_ending)
{
    const char *own[] = {"launcher"};
    const struct hive_strings names = {.items = own, .count = 1};
    struct log_set set;
    struct log_print print;
    struct log_follow changes;
    struct tmux_keep windows;
    struct console console = {.cluster = cluster_file->name};
    struct signal_queue signals;
    int status = HIVE_EXIT_OK;
    signal_queue_init(&signals, await_signals(NULL));
    log_print_init(&print, false, 0);
    log_set_init(&set, cluster_file, &names);
    log_follow_begin(&changes, cluster_file);
    if (lines >= 0)
        log_set_seek_end(&set, (size_t)lines);
    if (is_ending) {
        stop_signal_send(cluster_file->launcher);
    } else {
        printf("%s runs in the background; Ctrl-C here ends it, as does closing this terminal\n",
               cluster_file->name);
    }
    tmux_keep_begin(&windows, cluster_file);
    for (bool goes_on = true;;) {
        log_set_refresh(&set);
        if (!console_is_taken(&console))
            log_print_all(&print, &set, !goes_on);
        if (!goes_on)
            break;
        if (log_follow_has_new_cluster_file(&changes))
            tmux_keep_update(&windows, cluster_file);
        goes_on = log_follow_wait(&changes, signals.ready, is_ending ? -1 : console_offer(&console));
        goes_on &= !forward_signals(&signals, cluster_file->launcher, &is_ending);
        goes_on = goes_on && (is_ending || take_key(&console, &signals));
    }
    signal_queue_finish(&signals);
    if (hive_process_is_alive(cluster_file->launcher)) { /* its output was closed, but it still runs */
        if (!is_ending)
            stop_signal_send(cluster_file->launcher);
        if (!ending_await(cluster_file, ENDING_PRINTS_GRACE))
            status = HIVE_EXIT_UNKNOWN;
    }
    printf("%s has ended\n", cluster_file->name);
    fflush(stdout);
    log_follow_end(&changes);
    log_set_finish(&set);
    tmux_close(cluster_file);
    tmux_keep_end(&windows);
    return status;
}

int foreground_run(const struct hive_cluster_file *cluster_file, int64_t lines)
{
    return follow(cluster_file, lines, false);
}

int top_run(const char *cluster, struct detach *detach)
{
    struct console console = {.cluster = cluster};
    struct signal_queue signals;
    struct top top = {.console = &console, .signals = &signals};
    bool has_terminal = isatty(STDOUT_FILENO) && isatty(STDIN_FILENO);
    struct hive_error error = {0};
    struct hive_cluster_file cluster_file;
    sigset_t before, quit;
    int status = 0, result = hive_cluster_file_load(cluster, &cluster_file, &error);
    if (result) {
        hive_options_print_error(&error);
        return HIVE_EXIT_FAILED; /* the cluster ends with this process */
    }
    signal_queue_init(&signals, await_signals(&before));
    /* Ctrl-\ waits for the end of hivetop, which cannot restore the terminal once the shell has it. */
    sigemptyset(&quit);
    sigaddset(&quit, SIGQUIT);
    sigprocmask(SIG_BLOCK, &quit, NULL);
    result = console_start_hivetop(&console, has_terminal ? "--ends-cluster" : "--once", &error);
    if (!result)
        status = await_hivetop(&top, detach->line);
    signal_queue_finish(&signals);
    sigprocmask(SIG_SETMASK, &before, NULL);

    int number = !result && WIFSIGNALED(status) ? WTERMSIG(status) : 0,
        exit_status = number ? 0 : WEXITSTATUS(status);
    bool was_ended = top.is_ending || number == SIGINT || number == SIGTERM || number == SIGHUP;
    if (!result && !was_ended && (number || (exit_status && exit_status != HIVETOP_EXIT_LEFT)))
        result = hive_error_set(&error, -EIO, "hivetop ended with %s %d", number ? "signal" : "status",
                                number ? number : exit_status);
    /* If hivetop died, the user had no choice, so the cluster and its data are kept. But if the terminal
     * was closed, hivetop can end before the signal arrives here. */
    struct termios settings;
    bool is_closed = number == SIGHUP || tcgetattr(STDIN_FILENO, &settings) != 0;
    bool was_left = !top.is_ending && has_terminal && !is_closed && (number || exit_status);
    if (result)
        hive_options_print_error(&error);
    if (was_left) {
        detach_release(detach);
        if (getpid() == 1) /* in a container, which ends with this process */
            foreground_run(&cluster_file, -1);
        else
            detach_print(cluster);
    } else {
        if (!has_terminal) { /* standard output gets nothing but the frame */
            fflush(stdout);
            dup2(STDERR_FILENO, STDOUT_FILENO);
        }
        follow(&cluster_file, 0, true);
    }
    hive_cluster_file_finish(&cluster_file);
    return result ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}
