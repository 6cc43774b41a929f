/* A stopper writes its warnings to the node's log. On another host, it has a relay and an agent like a
 * node. */
#include "daemon/stopper.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "hive/clock.h"
#include "hive/memory.h"
#include "hosts/remote.h"
#include "options/words.h"
#include "process/children.h"
#include "process/orphans.h"
#include "process/programs.h"
#include "process/warnings.h"
#include "reports/log_reader.h"

#define LOG_BYTES ((size_t)1024 * 1024) /* how much of the end of a log is searched for warnings */

/* Publishes the warnings among the lines of `text`, which concern the node `name`. A cluster without a name
 * deletes its data when it ends, so a save that is cut off then is no loss. */
static void publish(struct nodes *nodes, const char *name, char *text)
{
    bool is_data_kept = nodes->cluster_file->keep || !nodes->is_ending;
    warnings_publish(nodes->warnings, nodes->cluster_file, nodes->report, name, text, is_data_kept);
}

size_t stopper_check(struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    struct hive_buffer warnings = {0};
    size_t unfinished = programs_visit(node->data_directory, PROGRAMS_COUNT, &warnings).unfinished;
    if (warnings.size)
        publish(nodes, node->name, warnings.data);
    hive_buffer_finish(&warnings);
    return unfinished;
}

void stopper_copy_warnings(struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    char *log = hive_log_read_tail(node->log_path, nodes->items[i]->log_offset, LOG_BYTES, LOG_BYTES);
    publish(nodes, node->name, log);
    free(log);
}

/* Warns that the programs of node `i` could not be checked, unless the drone has ended with status 0, and so
 * has waited for them. */
static void warn_of_unknown(struct nodes *nodes, size_t i, const char *reason)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    char *warning = hive_format(WARNING_START "it is unknown whether the programs of %s have ended: %s",
                                node->name, reason);
    if (node->exit_status && nodes->is_ready)
        publish(nodes, node->name, warning);
    free(warning);
}

/* Starts the process of the stopper of node `i`. Returns 0, or a negative errno and a message. */
static int spawn_stopper(struct nodes *nodes, size_t i, bool must_kill, struct hive_error *error)
{
    struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    struct words words = {0};
    words_add(&words, node->host ? hive_strdup(REMOTE_LAUNCHER) : spawn_path_beside("launcher"));
    words_copy(&words, ORPHANS_STOPPER, must_kill ? "kill" : "stop");
    words_add(&words, node->host ? hive_format(REMOTE_DATA, node->name) : hive_strdup(node->data_directory));
    char **argv = words.items;
    if (node->host) {
        argv = hosts_make_relay(nodes->hosts, node, "none", false, (char *[]){NULL}, words.items, error);
        words_free(words.items);
    }
    const struct spawn spawn = {.argv = argv, .log_path = node->log_path, .death_signal = SIGKILL};
    int result = argv ? spawn_start(&spawn, &node->process, error) : -EIO;
    words_free(argv);
    return result;
}

/* Returns true if --drone-args has --data-dir, which may be abbreviated. */
static bool has_own_directory(const struct hive_strings *arguments)
{
    for (size_t i = 0; i < arguments->count; i++) {
        size_t bytes = strcspn(arguments->items[i], "=");
        if (bytes > strlen("--") && strncmp(arguments->items[i], "--data-dir", bytes) == 0)
            return true;
    }
    return false;
}

bool stopper_knows_directory(const struct nodes *nodes, size_t i)
{
    return node_command_is_own(&nodes->cluster_file->nodes[i], nodes->command) &&
           !has_own_directory(&nodes->command->drone_arguments);
}

/* Returns true if node `i` needs a stopper, and can get one. */
static bool needs_stopper(struct nodes *nodes, size_t i)
{
    const struct hive_cluster_file_node *node = &nodes->cluster_file->nodes[i];
    if (!stopper_knows_directory(nodes, i))
        warn_of_unknown(nodes, i, "the drone does not use the launcher's data directory");
    if (!node->host)
        return stopper_check(nodes, i) > 0;
    if (hosts_is_connected(nodes->hosts, node->host))
        return true;
    warn_of_unknown(nodes, i, "the connection to its host is lost");
    return false;
}

void stopper_start(struct nodes *nodes, size_t i)
{
    struct node *node = nodes->items[i];
    struct hive_error error;
    struct stat log;
    if (!nodes->is_ending || node->plan.role != HIVE_ROLE_DRONE || !needs_stopper(nodes, i))
        return;
    bool must_kill = nodes->is_killing || node->was_cut_short;
    orphans_spare(nodes->cluster_file->nodes[i].data_directory); /* in case the stopper fails */
    node->log_offset = stat(nodes->cluster_file->nodes[i].log_path, &log) == 0 ? log.st_size : 0;
    if (spawn_stopper(nodes, i, must_kill, &error)) {
        warn_of_unknown(nodes, i, error.message);
        return;
    }
    node->stopper = must_kill ? STOPPER_KILLS : STOPPER_STOPS;
    /* The supervisors enforce the grace periods, so only a stopper that kills has a deadline. */
    node->plan.actual = RUN_RUNNING;
    plan_record(&node->plan, PLAN_TERMINATE, hive_clock_monotonic_ms());
    node->plan.extension_ms = must_kill ? ORPHANS_KILL_MS : INT64_MAX / 2;
    nodes->is_changed = true;
}

void stopper_take_end(struct nodes *nodes, size_t i, int status)
{
    struct node *node = nodes->items[i];
    bool is_replaced = node->stopper == STOPPER_STOPS && nodes->is_killing;
    node->stopper = STOPPER_NONE;
    plan_record_end(&node->plan);
    nodes->cluster_file->nodes[i].process = (struct hive_process){0};
    nodes->is_changed = true;
    stopper_copy_warnings(nodes, i);
    if (status && is_replaced)
        stopper_start(nodes, i);
    else if (status)
        warn_of_unknown(nodes, i, "the process that waited for them was killed, or its host is lost");
}
