/* Nodes register nowhere on their machine, and the files of a service are closed to other users. So nodes are
 * recognized by their command lines, which every user can read. */
#include "cli/cluster/local_nodes.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "hive/process.h"

#define COMMAND_BYTES 8192
/* The number of arguments that share/packaging/static/start.c puts before those of the program. */
#define LOADER_ARGUMENTS 5

/* Returns the word after `word` in a command line of /proc, or "" at its end. */
static const char *next_word(const char *word)
{
    return *word ? word + strlen(word) + 1 : word;
}

/* Returns true if the process is the program hive with an option as its first argument. Clients and
 * supervisors have a verb there. */
static bool is_node(pid_t pid)
{
    char path[64], command[COMMAND_BYTES + 2] = "";
    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    size_t bytes = fread(command, 1, COMMAND_BYTES, file);
    fclose(file);
    const char *argument = next_word(command);
    if (strcmp(argument, "--library-path") == 0)
        for (int i = 0; i < LOADER_ARGUMENTS; i++)
            argument = next_word(argument);
    return bytes > 0 && strcmp(basename(command), "hive") == 0 && *argument == '-';
}

/* Returns true if the process is in the network namespace of this one. The files in /proc/PID/net have other
 * inodes in each namespace, and unlike /proc/PID/ns, they are open to all users. */
static bool shares_network(pid_t pid)
{
    char path[64];
    struct stat own, other;
    snprintf(path, sizeof path, "/proc/%d/net/unix", (int)pid);
    return stat("/proc/self/net/unix", &own) == 0 && stat(path, &other) == 0 && own.st_ino == other.st_ino;
}

bool local_nodes_is_member(const struct survey_node *node, uint64_t group)
{
    return strtoull(node->is_drone ? node->health.cluster : node->health.log_group, NULL, 16) == group;
}

bool local_nodes_is_foreign(pid_t pid, const struct survey *survey, uint64_t group)
{
    uint64_t started_at = hive_process_of(pid).started_at;
    for (size_t i = 0; i < survey->count; i++) {
        const struct hive_health *health = &survey->nodes[i]->health;
        /* A node in a container reports another pid than it has here. So the start time decides, unless /proc
         * hides the process. */
        bool is_same = started_at ? started_at == health->started_at : pid == health->pid;
        if (is_same && local_nodes_is_member(survey->nodes[i], group))
            return false;
    }
    return true;
}

bool local_nodes_has_foreign(const struct survey *survey, uint64_t group)
{
    glob_t found = {0};
    bool has_foreign = false;
    glob("/proc/[0-9]*", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !has_foreign; i++) {
        pid_t pid = (pid_t)strtol(basename(found.gl_pathv[i]), NULL, 10);
        /* Process 1 of a container is only the parent of its node; see hive_process_fork_if_init. */
        if (pid != 1 && is_node(pid) && shares_network(pid))
            has_foreign = local_nodes_is_foreign(pid, survey, group);
    }
    globfree(&found);
    return has_foreign;
}
