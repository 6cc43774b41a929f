/* Collects what the node's system needs for its command line. */
#include "daemon/node_command.h"

#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "hosts/remote.h"
#include "options/words.h"
#include "process/children.h"

/* The default timeouts are long enough for up to twice as many queens on one machine. */
#define TIMERS_QUEENS 8

static void add_texts(struct words *command, const struct hive_strings *texts)
{
    for (size_t i = 0; i < texts->count; i++)
        words_copy(command, texts->items[i]);
}

bool node_command_allow_time(struct node_command_options *options, size_t queens)
{
    const int64_t factor = (int64_t)queens / TIMERS_QUEENS;
    if (factor < 2 || options->election_timeout.max_ms > 0 || options->heartbeat_ms > 0)
        return false;
    options->election_timeout = (struct hive_range_ms){150 * factor, 300 * factor};
    options->heartbeat_ms = 50 * factor;
    return true;
}

bool node_command_is_own(const struct hive_cluster_file_node *node,
                         const struct node_command_options *options)
{
    return !node->program && !options->is_foreign;
}

char *node_command_key_path(const struct hive_cluster_file_node *node)
{
    return hive_format("%s/key", node->data_directory);
}

static struct hive_launch_files local_files(const struct hive_cluster_file *cluster_file,
                                            const struct hive_cluster_file_node *node)
{
    bool is_queen = node->role == HIVE_ROLE_QUEEN;
    return (struct hive_launch_files){
        .data = hive_strdup(node->data_directory),
        .secret = is_queen ? hive_cluster_file_path(cluster_file, "token") : node_command_key_path(node),
        .log = hive_strdup(node->log_path),
    };
}

static struct hive_launch_files remote_files(const struct hive_cluster_file_node *node, bool is_insecure)
{
    struct hive_launch_files files = {.data = hive_format(REMOTE_DATA, node->name),
                                      .secret = hive_format(REMOTE_SECRET, node->name)};
    if (!is_insecure) {
        files.authority = hive_strdup(REMOTE_AUTHORITY);
        files.certificate = hive_format(REMOTE_CERTIFICATE, node->name);
        files.key = hive_format(REMOTE_KEY, node->name);
    }
    return files;
}

static void finish_files(struct hive_launch_files *files)
{
    char *paths[] = {files->data,      files->secret,      files->log, files->backup,
                     files->authority, files->certificate, files->key};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        free(paths[i]);
}

char **node_command_make(const struct hive_cluster_file *cluster_file,
                         const struct hive_cluster_file_node *node,
                         const struct node_command_options *options, const char *admission)
{
    struct words command = {0};
    char *launcher = spawn_path_beside("launcher");
    const char *program = node->program ? node->program : options->hive;
    struct hive_launch launch = {
        .cluster = cluster_file,
        .node = node,
        .program = node->host ? REMOTE_HIVE : program,
        .is_bundled = node_command_is_own(node, options),
        .files = node->host ? remote_files(node, options->is_insecure) : local_files(cluster_file, node),
        .election_timeout = options->election_timeout,
        .heartbeat_ms = options->heartbeat_ms,
        .log_level = options->log_level,
        .admission = admission,
        .launcher = launcher,
        .protocol = options->protocol,
        .origin = options->origin,
    };
    if (options->backup && node == cluster_file->nodes && node->starts == 0)
        launch.files.backup = hive_strdup(node->host ? REMOTE_BACKUP : options->backup);
    hive_system_of(cluster_file)->command(&launch, &command);
    finish_files(&launch.files);
    free(launcher);
    add_texts(&command,
              node->role == HIVE_ROLE_QUEEN ? &options->queen_arguments : &options->drone_arguments);
    return command.items;
}

/* The variable's name also occurs in the texts from number `first` on. */
static bool is_set(const struct hive_strings *texts, size_t first, const char *variable)
{
    size_t bytes = strcspn(variable, "=") + 1;
    for (size_t i = first; i < texts->count; i++)
        if (strncmp(texts->items[i], variable, bytes) == 0)
            return true;
    return false;
}

/* Nodes read their secret from a file, and their tasks must not use the cluster of the launcher's shell. */
static bool is_withheld(const char *variable)
{
    static const char *const names[] = {
        "HIVE_TOKEN=", "HIVE_CLUSTER=", "HIVE_CONNECT=", "HIVE_TASK_CLUSTER="};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strncmp(variable, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

char **node_command_environment(char *const *inherited, const char *directory,
                                const struct node_command_options *options)
{
    struct words environment = {.items = hive_calloc(1, sizeof *environment.items)};
    for (; *inherited; inherited++)
        if (!is_withheld(*inherited) && !(options->withholds && options->withholds(*inherited)) &&
            !is_set(&options->environment, 0, *inherited))
            words_copy(&environment, *inherited);
    if (directory && !is_set(&options->environment, 0, "HIVE_TASK_CLUSTER="))
        words_add(&environment, hive_format("HIVE_TASK_CLUSTER=%s", directory));
    for (size_t i = 0; i < options->environment.count; i++)
        if (!is_set(&options->environment, i + 1, options->environment.items[i]))
            words_copy(&environment, options->environment.items[i]);
    return environment.items;
}
