/* This process is a subreaper, so it also finds the descendants whose parents have ended. */
#include "base/child.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/clock.h"

#define RETRY_MS   5
#define KILL_MS    3000 /* a process of another user cannot be killed */
#define SUSPEND_MS 50   /* for programs that restore the terminal before they stop */

static bool has_children(void)
{
    return waitid(P_ALL, 0, &(siginfo_t){0}, WEXITED | WNOHANG | WNOWAIT) == 0;
}

void child_start(struct child *child, const struct spawn *spawn, const char *prefix)
{
    /* The resolution of start times, which tell the command's processes from older children. */
    const int tick_ms = 10;
    struct hive_error error;
    if (has_children())
        poll(NULL, 0, tick_ms);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    *child = (struct child){.process.started_at = UINT64_MAX};
    if (spawn_start_command(spawn, prefix, &child->process, &error) == 0)
        return;
    fprintf(stderr, "%s%s\n", prefix, error.message);
    child->has_ended = true;
    child->status = W_EXITCODE(SPAWN_CANNOT_RUN, 0);
}

bool child_has_ended(struct child *child)
{
    int status;
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (ended == child->process.pid && !child->has_ended) {
            child->has_ended = true;
            child->status = status;
        }
    }
    return child->has_ended;
}

bool child_is_left(struct child *child, bool kills)
{
    child_has_ended(child); /* zombies would count */
    return has_children() &&
           hive_process_signal_descendants(child->process.started_at, kills ? SIGKILL : 0) > 0;
}

void child_signal(const struct child *child, int number)
{
    if (!child->has_ended) /* a process that it starts meanwhile would be missed */
        hive_process_signal(child->process, SIGSTOP);
    hive_process_signal_descendants(child->process.started_at, number);
    if (!child->has_ended)
        hive_process_signal(child->process, SIGCONT);
    child_wake(child);
}

static void await_rest(struct child *child, bool kills, int timeout_ms)
{
    int64_t end_ms = hive_clock_monotonic_ms() + timeout_ms;
    while (child_is_left(child, kills) && hive_clock_monotonic_ms() < end_ms)
        poll(NULL, 0, RETRY_MS);
}

void child_end(struct child *child, int grace_ms)
{
    if (grace_ms && child_is_left(child, false)) {
        child_signal(child, SIGTERM);
        await_rest(child, false, grace_ms);
    }
    await_rest(child, true, KILL_MS);
}

void child_wake(const struct child *child)
{
    hive_process_continue_descendants(child->process.started_at);
}

/* Stops the child's processes and then this process. They are stopped explicitly, since processes in other
 * process groups get no signal from the terminal. */
void child_suspend(const struct child *child, int number)
{
    sigset_t stop;
    raise(number); /* it is blocked for now, and discarded if SIGCONT comes before the end of this function */
    poll(NULL, 0, SUSPEND_MS);
    hive_process_stop_descendants(child->process.started_at);
    sigemptyset(&stop);
    sigaddset(&stop, number);
    sigprocmask(SIG_UNBLOCK, &stop, NULL);
    sigprocmask(SIG_BLOCK, &stop, NULL);
}

void child_resume(const struct child *child)
{
    hive_process_signal_descendants(child->process.started_at, SIGCONT);
}

void child_reap_orphans(void)
{
    while (waitpid(-1, NULL, WNOHANG) > 0)
        continue;
}

bool child_has_received(const struct child *child, int number, int code, pid_t sender)
{
    /* A terminal sends signals to a process group, but its hangup only to the leader of the session.
     * Timers and limits are for this process alone. */
    if (code == SI_KERNEL && (number == SIGINT || number == SIGQUIT || number == SIGHUP))
        return getpgid(child->process.pid) == getpgrp() && !(number == SIGHUP && getsid(0) == getpid());
    /* A task's supervisor signals all processes of the task. */
    const char *supervisor = getenv("HIVE_SUPERVISOR");
    return supervisor && strtol(supervisor, NULL, 10) == sender;
}
