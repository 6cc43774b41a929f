/* The program that `hive lock`, `hive elect` or `hive watch` runs. */
#include "cli/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "hive/memory.h"

#define SUSPEND_MS 50 /* for programs that restore the terminal before they stop */

char **cli_program(const struct cli *cli, size_t first)
{
    size_t count = cli->arguments.count - first;
    char **argv = hive_calloc(count + 1, sizeof *argv);
    for (size_t i = 0; i < count; i++)
        argv[i] = (char *)(uintptr_t)cli->arguments.items[first + i]; /* execvp does not change them */
    return argv;
}

/* Its orphans become children of this process, so hive_process_signal_descendants finds them. */
static pid_t spawn(char **argv, int input)
{
    const int tick_ms = 10; /* of the start times, which tell the program's processes from older children */
    if (waitid(P_ALL, 0, &(siginfo_t){0}, WEXITED | WNOHANG | WNOWAIT) == 0)
        poll(NULL, 0, tick_ms);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t parent = getpid(), child = fork();
    if (child != 0)
        return child;
    sigset_t none;
    sigemptyset(&none);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    if (input >= 0) {
        dup2(input, STDIN_FILENO);
        close(input);
    }
    bool lacks_interpreter = false;
    int code = getppid() == parent ? hive_process_exec(argv, &lacks_interpreter) : ESRCH;
    fprintf(stderr, "hive: cannot run %s: %s%s\n", argv[0], strerror(code),
            lacks_interpreter ? HIVE_NO_INTERPRETER : "");
    _exit(code == ENOENT ? CLI_MISSING : CLI_CANNOT_RUN);
}

void cli_child_start(struct cli_child *child, char **argv, int input)
{
    pid_t pid = spawn(argv, input);
    if (pid > 0) {
        *child = (struct cli_child){.process = {.pid = pid, .started_at = hive_process_of(pid).started_at}};
        return;
    }
    fprintf(stderr, "hive: cannot run %s: %s\n", argv[0], strerror(errno));
    *child = (struct cli_child){
        .process.started_at = UINT64_MAX, .has_ended = true, .status = W_EXITCODE(CLI_CANNOT_RUN, 0)};
}

bool cli_child_has_ended(struct cli_child *child)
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

bool cli_child_is_left(struct cli_child *child, bool kills)
{
    cli_child_has_ended(child); /* zombies would count */
    return hive_process_signal_descendants(child->process.started_at, kills ? SIGKILL : 0) > 0;
}

void cli_child_signal(const struct cli_child *child, int number)
{
    if (!child->has_ended) /* a process that it starts meanwhile would be missed */
        hive_process_signal(child->process, SIGSTOP);
    hive_process_signal_descendants(child->process.started_at, number);
    if (!child->has_ended)
        hive_process_signal(child->process, SIGCONT);
    cli_child_wake(child);
}

void cli_child_wake(const struct cli_child *child)
{
    hive_process_continue_descendants(child->process.started_at);
}

/* Processes in other process groups get no signal from the terminal. */
void cli_child_suspend(const struct cli_child *child, int number)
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

void cli_child_resume(const struct cli_child *child)
{
    hive_process_signal_descendants(child->process.started_at, SIGCONT);
}

void cli_reap_orphans(void)
{
    while (waitpid(-1, NULL, WNOHANG) > 0)
        continue;
}

void cli_add_ending_signals(sigset_t *signals)
{
    /* SIGPIPE belongs to a failed write, and libraries ignore it for a while. */
    static const int others[] = {SIGCHLD, SIGCONT, SIGKILL, SIGPIPE, SIGSTOP,
                                 SIGTSTP, SIGTTIN, SIGTTOU, SIGURG,  SIGWINCH};
    for (int number = 1; number <= SIGRTMAX; number++) {
        struct sigaction action;
        /* If it is ignored, as under nohup or in the background of a script, it must not be blocked: blocked
         * signals are queued all the same. */
        bool is_ending = sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_DFL;
        for (size_t i = 0; i < sizeof others / sizeof *others; i++)
            is_ending &= number != others[i];
        if (is_ending)
            sigaddset(signals, number);
    }
}

bool cli_child_has_received(const struct cli_child *child, int number, int code, pid_t sender)
{
    /* A terminal sends signals to a process group, but its hangup only to the leader of the session.
     * Timers and limits are for this process alone. */
    if (code == SI_KERNEL && (number == SIGINT || number == SIGQUIT || number == SIGHUP))
        return getpgid(child->process.pid) == getpgrp() && !(number == SIGHUP && getsid(0) == getpid());
    const char *supervisor = getenv("HIVE_SUPERVISOR"); /* of a task: it signals all its processes */
    return supervisor && strtol(supervisor, NULL, 10) == sender;
}
