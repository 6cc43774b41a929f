/* Nodes read their secrets from files, because every user of the machine can see command lines. */
#include "daemon/node_command.h"

#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "hosts/remote.h"
#include "options/words.h"
#include "process/children.h"

/* The default timeouts are long enough for up to twice as many queens on one machine. */
#define TIMERS_QUEENS 8

/* Adds the addresses of all queens except number `except` (SIZE_MAX: none). Running queens come first,
 * because a node tries one after the other. Returns how many there are. */
static size_t add_queens(struct words *command, const char *name,
                         const struct hive_cluster_file *cluster_file, size_t except)
{
    size_t count = 0;
    for (int is_down = 0; is_down <= 1; is_down++) {
        for (size_t i = 0; i < cluster_file->node_count; i++) {
            const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
            bool is_there = node->state == HIVE_NODE_RUNNING || node->state == HIVE_NODE_STARTING;
            if (node->role != HIVE_ROLE_QUEEN || i == except || is_there == is_down)
                continue;
            if (count++ == 0)
                words_copy(command, name);
            words_copy(command, node->address);
        }
    }
    return count;
}

static void add_texts(struct words *command, const struct hive_strings *texts)
{
    for (size_t i = 0; i < texts->count; i++)
        words_copy(command, texts->items[i]);
}

static void add_timers(struct words *command, const struct node_command_options *options)
{
    if (options->election_timeout.max_ms > 0) {
        words_copy(command, "--election-timeout");
        words_add(command, hive_format("%lld-%lldms", (long long)options->election_timeout.min_ms,
                                       (long long)options->election_timeout.max_ms));
    }
    if (options->heartbeat_ms > 0) {
        words_copy(command, "--heartbeat");
        words_add(command, hive_format("%lldms", (long long)options->heartbeat_ms));
    }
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

char **node_command_make(const struct hive_cluster_file *cluster_file,
                         const struct hive_cluster_file_node *node,
                         const struct node_command_options *options)
{
    struct words command = {0};
    bool is_queen = node->role == HIVE_ROLE_QUEEN;
    const char *program = node->program ? node->program : options->hive;
    char *data = node->host ? hive_format(REMOTE_DATA, node->name) : hive_strdup(node->data_directory);
    words_copy(&command, node->host ? REMOTE_HIVE : program);
    if (is_queen) {
        words_copy(&command, "--queen");
        if (options->backup && node == cluster_file->nodes && node->starts == 0)
            words_copy(&command, "--restore", node->host ? REMOTE_BACKUP : options->backup);
        else if (!cluster_file->founded ||
                 add_queens(&command, "--join", cluster_file, (size_t)(node - cluster_file->nodes)) == 0)
            add_queens(&command, "--queen-list", cluster_file, SIZE_MAX);
        words_copy(&command, "--data-dir", data);
        add_timers(&command, options);
    } else {
        add_queens(&command, "--queen-host", cluster_file, SIZE_MAX);
        words_copy(&command, "--name", node->name);
        if (node_command_is_own(node, options)) {
            words_copy(&command, "--data-dir", data, "--allow", "exec");
            words_copy(&command, "--max-grace", "2s"); /* well before NODES_GRACE_MS are over */
        }
    }
    words_copy(&command, "--listen", node->address, "--token-file");
    words_add(&command, node->host ? hive_format(REMOTE_SECRET, node->name)
                        : is_queen ? hive_cluster_file_path(cluster_file, "token")
                                   : node_command_key_path(node));
    if (node->host && options->is_insecure) {
        words_copy(&command, "--insecure");
    } else if (node->host) {
        words_copy(&command, "--tls-ca", REMOTE_AUTHORITY, "--tls-cert");
        words_add(&command, hive_format(REMOTE_CERTIFICATE, node->name));
        words_copy(&command, "--tls-key");
        words_add(&command, hive_format(REMOTE_KEY, node->name));
    }
    if (node_command_is_own(node, options) && !node->host)
        words_copy(&command, "--log-file", node->log_path);
    if (options->log_level)
        words_copy(&command, "--log-level", options->log_level);
    if (cluster_file->can_fault)
        words_copy(&command, "--enable-faults");
    add_texts(&command, is_queen ? &options->queen_arguments : &options->drone_arguments);
    free(data);
    return command.items;
}

char **node_command_make_foreign(const struct hive_cluster_file *cluster_file,
                                 const struct hive_cluster_file_node *node,
                                 const struct node_command_options *options, const char *admission)
{
    struct words command = {0};
    char *launcher = spawn_path_beside("launcher");
    const struct hive_launch launch = {
        .cluster = cluster_file,
        .node = node,
        .program = node->program ? node->program : options->hive,
        .election_timeout = options->election_timeout,
        .heartbeat_ms = options->heartbeat_ms,
        .log_level = options->log_level,
        .admission = admission,
        .launcher = launcher,
        .protocol = options->protocol,
        .origin = options->origin,
    };
    hive_system_of(cluster_file)->command(&launch, &command);
    free(launcher);
    add_texts(&command, &options->queen_arguments);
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
