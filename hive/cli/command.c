/* Builds the arguments of the command that `hive lock`, `elect` or `watch` runs, and its set of signals. */
#include <signal.h>

#include "cli/cli.h"
#include "hive/memory.h"

char **cli_program(const struct cli *cli, size_t first)
{
    size_t count = cli->arguments.count - first;
    char **argv = hive_calloc(count + 1, sizeof *argv);
    for (size_t i = 0; i < count; i++)
        argv[i] = (char *)(uintptr_t)cli->arguments.items[first + i]; /* execvp does not change them */
    return argv;
}

void cli_add_ending_signals(sigset_t *signals)
{
    /* SIGPIPE belongs to a failed write, and libraries ignore it for a while. */
    static const int others[] = {SIGCHLD, SIGCONT, SIGKILL, SIGPIPE, SIGSTOP,
                                 SIGTSTP, SIGTTIN, SIGTTOU, SIGURG,  SIGWINCH};
    for (int number = 1; number <= SIGRTMAX; number++) {
        struct sigaction action;
        /* A signal that is ignored, as under nohup or in the background of a script, must not be blocked: it
         * would then be queued although it is ignored. */
        bool is_ending = sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_DFL;
        for (size_t i = 0; i < sizeof others / sizeof *others; i++)
            is_ending &= number != others[i];
        if (is_ending)
            sigaddset(signals, number);
    }
}
