/* The guard is a subreaper, so it also finds processes that have left the program's process group. It cannot
 * pass on SIGKILL and SIGSTOP, and gets SIGUSR1 and SIGTSTP for them. */
#include "replicas/program.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process/children.h"
#include "replicas/workspace.h"

#define KILL_ROUNDS 1000 /* a process of another user cannot be killed */

int program_start(char *const *command, const char *origin, const char *directory, const int streams[3],
                  struct hive_process *guard, struct hive_error *error)
{
    struct words words = {0};
    words_add(&words, spawn_path_beside("launcher"));
    words_copy(&words, PROGRAM_GUARD, directory);
    words_copy_all(&words, (const char *const *)command);
    struct spawn spawn = {.argv = words.items, .log_path = "/dev/null", .death_signal = SIGUSR1};
    memcpy(spawn.streams, streams, sizeof spawn.streams);
    int result = workspace_prepare(origin, directory, error);
    if (!result)
        result = spawn_start(&spawn, guard, error);
    words_free(words.items);
    return result;
}

void program_signal(struct hive_process guard, int number)
{
    hive_process_signal(guard, number == SIGKILL ? SIGUSR1 : number == SIGSTOP ? SIGTSTP : number);
    if (number == SIGKILL) /* SIGTSTP stops a guard that is still starting */
        hive_process_signal(guard, SIGCONT);
}

void program_exit_like(int status)
{
    if (WIFSIGNALED(status)) {
        sigset_t others;
        sigfillset(&others);
        sigdelset(&others, WTERMSIG(status));
        prctl(PR_SET_DUMPABLE, 0);
        signal(WTERMSIG(status), SIG_DFL);
        sigprocmask(SIG_SETMASK, &others, NULL);
        raise(WTERMSIG(status));
    }
    _exit(WEXITSTATUS(status));
}

static _Noreturn void run(const char *directory, char **command)
{
    sigset_t none;
    bool lacks_interpreter = false;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpgid(0, 0);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setenv("HIVE_STATUS", "1", true);
    unsetenv("PWD");
    if (lseek(STDIN_FILENO, 0, SEEK_CUR) == 0) /* no pipe, so standard output is for people */
        setenv("PYTHONUNBUFFERED", "1", false);
    int code = chdir(directory) < 0 ? errno : hive_process_exec(command, &lacks_interpreter);
    fprintf(stderr, "cannot run %s: %s%s\n", *command, strerror(code),
            lacks_interpreter ? HIVE_NO_INTERPRETER : "");
    _exit(code == ENOENT ? 127 : 126);
}

/* Returns the status of the program. */
static int pass_signals(pid_t program, const sigset_t *signals)
{
    for (;;) {
        int number = sigwaitinfo(signals, NULL), status;
        if (number == SIGUSR1)
            kill(program, SIGKILL);
        else if (number == SIGTSTP)
            hive_process_stop_descendants(0);
        else if (number == SIGCONT || number == SIGTERM)
            hive_process_signal_descendants(0, number);
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;)
            if (ended == program)
                return status;
    }
}

static bool has_children(void)
{
    pid_t ended = 1;
    while (ended > 0)
        ended = waitpid(-1, NULL, WNOHANG);
    return ended == 0;
}

void program_guard_main(char **arguments)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t program = fork();
    if (program == 0)
        run(arguments[0], arguments + 1);
    if (program < 0) {
        perror("cannot start the replica");
        _exit(EXIT_FAILURE);
    }
    int status = pass_signals(program, &all);
    for (int round = 0; round < KILL_ROUNDS && has_children(); round++) {
        hive_process_signal_descendants(0, SIGKILL);
        poll(NULL, 0, 2);
    }
    program_exit_like(status);
}
