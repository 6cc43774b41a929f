/* The program that `hive lock`, `hive elect` or `hive watch` runs. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cli.h"
#include "hive/memory.h"
#include "hive/process.h"

char **cli_program(const struct cli *cli, size_t first)
{
    size_t count = cli->arguments.count - first;
    char **argv = hive_calloc(count + 1, sizeof *argv);
    for (size_t i = 0; i < count; i++)
        argv[i] = (char *)(uintptr_t)cli->arguments.items[first + i]; /* execvp does not change them */
    return argv;
}

pid_t cli_start_program(char **argv, int input)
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

bool cli_has_program_ended(pid_t program, int *status)
{
    bool has_ended = false;
    int any_status;
    for (pid_t ended; (ended = waitpid(-1, &any_status, WNOHANG)) > 0;) {
        has_ended |= ended == program;
        if (ended == program)
            *status = any_status;
    }
    return has_ended;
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

bool cli_has_reached_program(pid_t program, int number, int code, pid_t sender)
{
    /* A terminal sends signals to a process group, but its hangup only to the leader of the session.
     * Timers and limits are for this process alone. */
    if (code == SI_KERNEL && (number == SIGINT || number == SIGQUIT || number == SIGHUP))
        return getpgid(program) == getpgrp() && !(number == SIGHUP && getsid(0) == getpid());
    const char *supervisor = getenv("HIVE_SUPERVISOR"); /* of a task: it signals all its processes */
    return supervisor && strtol(supervisor, NULL, 10) == sender;
}
