/* The environment of the user's command, and the signals that are passed on to it. */
#include "run/command.h"

#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "cluster/environment.h"
#include "options/words.h"
#include "process/children.h"

#define GRACE_MS 3000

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

int command_init(struct command *command, struct hive_error *error)
{
    int signals = await_signals(NULL);
    if (signals < 0)
        return hive_error_set(error, signals, "cannot make a signalfd: %s", strerror(-signals));
    command->signals = signals;
    return 0;
}

void command_start(struct command *command, const struct hive_strings *words)
{
    struct words argv = {0};
    for (size_t i = 0; i < words->count; i++)
        words_copy(&argv, words->items[i]);
    sigset_t pending;
    sigpending(&pending);
    child_start(&command->child, &(struct spawn){.argv = argv.items, .death_signal = SIGTERM}, "launcher: ");
    if (sigismember(&pending, SIGINT)) /* the command did not exist yet, so it has not got this Ctrl-C */
        hive_process_signal(command->child.process, SIGINT);
    words_free(argv.items);
}

void command_take_signals(struct command *command)
{
    struct signalfd_siginfo taken;
    assert(!command->child.has_ended); /* so the pid is still the command's */
    while (read(command->signals, &taken, sizeof taken) == sizeof taken) {
        /* The command got Ctrl-C, too. */
        bool is_key = taken.ssi_signo == SIGINT && taken.ssi_code == SI_KERNEL;
        if (taken.ssi_signo != SIGCHLD && !is_key)
            kill(command->child.process.pid, (int)taken.ssi_signo);
    }
    child_has_ended(&command->child);
}

void command_finish(struct command *command)
{
    if (!command->signals)
        return;
    child_end(&command->child, GRACE_MS);
    close(command->signals);
}
