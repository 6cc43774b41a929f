/* This process becomes hivetop or `launcher --top`, except in the pane that `launcher --tmux` has made. */
#include "start/top_verb.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hive/cluster_file.h"
#include "process/children.h"
#include "session/tmux.h"

struct options {
    const char *cluster;
};

const struct hive_option top_verb_options[] = {
    {"cluster", 'c', HIVE_OPTION_STRING, offsetof(struct options, cluster), .argument = "NAME",
     .completion = "cluster", .help = "The cluster to show; default: the one that is running"},
    {0},
};

/* Replaces this process by `program`, which is next to the launcher. Returns an exit status only if that
 * fails. */
static int become(const char *program, const char *option, const char *value)
{
    struct hive_error error = {0};
    char *path = spawn_path_beside(program);
    execl(path, path, option, value, (char *)NULL);
    hive_error_set(&error, -errno, "cannot run %s: %s", path, strerror(errno));
    free(path);
    return hive_options_fail(HIVE_EXIT_FAILED, &error);
}

int top_verb_run(const struct hive_command *command, int argc, char **argv)
{
    struct options options = {0};
    struct hive_error error = {0};
    struct hive_cluster_file file;
    int result = hive_options_parse(command, argc, argv, &options, NULL, &error);
    if (result)
        return result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    result = hive_cluster_file_find_running(options.cluster, &file, &error);
    if (result == -ENOENT && !options.cluster && !getenv("HIVE_CLUSTER"))
        return become("launcher", "--top", NULL);
    if (result)
        return hive_options_fail(result == -ENOENT ? HIVE_EXIT_UNAVAILABLE : HIVE_EXIT_USAGE, &error);
    int status = tmux_is_top_pane() ? tmux_run_top_pane(&file) : become("hivetop", "--cluster", file.name);
    hive_cluster_file_finish(&file);
    return status;
}
