/* Nodes register nowhere on their machine, and the files of a service are closed to other users. So nodes are
 * recognized by their command lines, which every user can read. */
#include "cli/cluster/local_nodes.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "hive/memory.h"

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

void local_nodes_add(struct local_nodes *nodes, pid_t pid)
{
    nodes->items = hive_realloc(nodes->items, nodes->count + 1, sizeof *nodes->items);
    nodes->items[nodes->count++] = hive_process_of(pid);
}

void local_nodes_add_all(struct local_nodes *nodes)
{
    glob_t found = {0};
    glob("/proc/[0-9]*", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        pid_t pid = (pid_t)strtol(basename(found.gl_pathv[i]), NULL, 10);
        /* Process 1 of a container is only the parent of its node; see hive_process_fork_if_init. */
        if (pid != 1 && is_node(pid) && shares_network(pid))
            local_nodes_add(nodes, pid);
    }
    globfree(&found);
}

void local_nodes_remove(struct local_nodes *nodes, const struct hive_health *health)
{
    for (size_t i = nodes->count; i > 0; i--) {
        struct hive_process *node = &nodes->items[i - 1];
        /* A node in a container reports another pid than it has here. So the start time decides, unless /proc
         * hides the process. */
        if (node->started_at ? node->started_at == health->started_at : node->pid == health->pid)
            *node = nodes->items[--nodes->count];
    }
}
