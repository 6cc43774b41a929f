/* The client is the one beside the launcher, whichever version the nodes have. */
#include "start/application.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "process/children.h"

static int run_apply(const struct start *start, const char *const *options)
{
    struct words words = {0};
    struct hive_error error;
    words_add(&words, spawn_path_beside("hive"));
    words_copy(&words, "apply");
    words_copy_all(&words, options);
    words_copy(&words, "--", start->application);
    /* With --top, standard output gets nothing but the dashboard. */
    const struct spawn spawn = {
        .argv = words.items, .death_signal = SIGTERM, .streams = {0, start->has_top ? STDERR_FILENO : 0}};
    int status = spawn_run(&spawn, NULL, &error);
    words_free(words.items);
    if (status < 0)
        return hive_options_fail(HIVE_EXIT_FAILED, &error);
    return WIFEXITED(status) ? WEXITSTATUS(status) : HIVE_EXIT_FAILED;
}

int application_check(const struct start *start)
{
    return run_apply(start, (const char *[]){"--check", NULL});
}

int application_start(const struct start *start, const char *cluster)
{
    bool has_view = start->has_top || start->has_tmux;
    return run_apply(start, (const char *[]){"--cluster", cluster, has_view ? NULL : "--wait", NULL});
}
