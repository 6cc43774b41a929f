/* The guard is a subreaper, so it also finds processes that have left the program's process group. It cannot
 * catch SIGKILL and SIGSTOP to pass them on, so it is sent SIGUSR1 and SIGTSTP in their place. */
#include "replicas/program.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "process/children.h"
#include "replicas/workspace.h"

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

static void pass_signals(struct child *program, const sigset_t *signals)
{
    while (!child_has_ended(program)) {
        int number = sigwaitinfo(signals, NULL);
        if (number == SIGUSR1)
            kill(program->process.pid, SIGKILL);
        else if (number == SIGTSTP)
            hive_process_stop_descendants(0);
        else if (number == SIGCONT || number == SIGTERM)
            hive_process_signal_descendants(0, number);
    }
}

void program_guard_main(char **arguments)
{
    const struct spawn spawn = {
        .argv = arguments + 1, .directory = arguments[0], .has_own_group = true, .death_signal = SIGKILL};
    struct child program;
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setenv("HIVE_STATUS", "1", true);
    unsetenv("PWD");
    if (lseek(STDIN_FILENO, 0, SEEK_CUR) == 0) /* the input is not a pipe, so the output is for people */
        setenv("PYTHONUNBUFFERED", "1", false);
    child_start(&program, &spawn, "");
    pass_signals(&program, &all);
    child_end(&program, 0);
    program_exit_like(program.status);
}
