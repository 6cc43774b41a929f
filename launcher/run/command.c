/* This process is a subreaper, so it also finds the descendants whose parents have ended. */
#include "run/command.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/environment.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "options/words.h"
#include "process/children.h"

#define EXIT_CANNOT_RUN 126
#define EXIT_NOT_FOUND  127
#define EXIT_SIGNAL     128

#define GRACE_MS 3000 /* after SIGTERM, and again after SIGKILL */
#define RETRY_MS 10

void command_set_environment(const struct hive_cluster_file *cluster_file, const struct hive_target *target)
{
    char **variables = environment_of(cluster_file, target);
    for (char **variable = variables; *variable; variable++) {
        char *value = *variable;
        const char *name = strsep(&value, "=");
        if (value)
            setenv(name, value, true);
        else
            unsetenv(name);
    }
    words_free(variables);
}

static _Noreturn void execute(const struct hive_strings *words, pid_t parent, const sigset_t *mask)
{
    struct words argv = {0};
    struct hive_error error;
    bool lacks_interpreter = false;
    if (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != parent)
        _exit(EXIT_CANNOT_RUN);
    signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, mask, NULL);
    for (size_t i = 0; i < words->count; i++)
        words_copy(&argv, words->items[i]);
    int code = hive_process_exec(argv.items, &lacks_interpreter);
    hive_error_set(&error, -code, "cannot run %s: %s%s", words->items[0], strerror(code),
                   lacks_interpreter ? HIVE_NO_INTERPRETER : "");
    hive_options_print_error(&error);
    _exit(code == ENOENT ? EXIT_NOT_FOUND : EXIT_CANNOT_RUN);
}

int command_start(struct command *command, const struct hive_strings *words, struct hive_error *error)
{
    sigset_t before;
    int signals = await_signals(&before);
    if (signals < 0)
        return hive_error_set(error, signals, "cannot make a signalfd: %s", strerror(-signals));
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t parent = getpid(), pid = fork();
    if (pid == 0)
        execute(words, parent, &before);
    if (pid < 0) {
        int result = hive_error_set(error, -errno, "cannot fork: %s", strerror(errno));
        close(signals);
        return result;
    }
    *command = (struct command){.pid = pid, .signals = signals};
    return 0;
}

static void reap(struct command *command)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != command->pid || command->has_ended)
            continue;
        command->has_ended = true;
        command->status = WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
    }
}

void command_take_signals(struct command *command)
{
    struct signalfd_siginfo taken;
    assert(!command->has_ended); /* so the pid is still the command's */
    while (read(command->signals, &taken, sizeof taken) == sizeof taken) {
        bool is_key = taken.ssi_signo == SIGINT && taken.ssi_code == SI_KERNEL; /* it has that already */
        if (taken.ssi_signo != SIGCHLD && !is_key)
            kill(command->pid, (int)taken.ssi_signo);
    }
    reap(command);
}

/* Repeats the signal until no descendant is left; 0 only waits. */
static void await_descendants(struct command *command, uint64_t since, int number)
{
    int64_t until_ms = hive_clock_monotonic_ms() + GRACE_MS;
    do {
        poll(NULL, 0, RETRY_MS);
        reap(command);
    } while (hive_process_signal_descendants(since, number) && hive_clock_monotonic_ms() < until_ms);
}

void command_finish(struct command *command, uint64_t since)
{
    if (!command->pid)
        return;
    reap(command);
    if (hive_process_signal_descendants(since, SIGTERM)) {
        hive_process_continue_descendants(since);
        await_descendants(command, since, 0);
        await_descendants(command, since, SIGKILL);
    }
    close(command->signals);
}
