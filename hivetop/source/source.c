/* Follows the launcher's cluster state file, and finds out why a node has died. */
#include "source/source.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include "base/parse.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/log_reader.h"
#include "story/story.h"

static void forget_logs(struct source *source)
{
    for (size_t i = 0; i < source->log_count; i++) {
        free(source->logs[i].path);
        free(source->logs[i].network_path);
    }
    free(source->logs);
    source->logs = NULL;
    source->log_count = 0;
}

/* Replaces the paths of the nodes' log files by those in the cluster state file. */
static void take_logs(struct source *source, const struct hive_cluster_file *cluster_file)
{
    forget_logs(source);
    source->logs = hive_calloc(cluster_file->node_count + 1, sizeof *source->logs);
    source->log_count = cluster_file->node_count;
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        memcpy(source->logs[i].node, cluster_file->nodes[i].name, sizeof source->logs[i].node);
        source->logs[i].path = hive_strdup(cluster_file->nodes[i].log_path);
        if (hive_system_has(hive_system_of(cluster_file), SYSTEM_MESSAGE_LOG))
            source->logs[i].network_path =
                hive_format("%s/logs/%s.messages", cluster_file->directory, cluster_file->nodes[i].name);
    }
}

#define LAST_LINE_BYTES 1024
#define REASON_BYTES    40 /* the texts of system errors are shorter */

/* Writes the reason in the last line of the log at `path` to `text`. That is a short ending such as "No space
 * left on device", or else the beginning of the message. The text is empty if the log cannot be read. */
static void read_last_message(const char *path, char *text, size_t bytes)
{
    char *tail = hive_log_read_tail(path, 0, 1, LAST_LINE_BYTES);
    size_t size = strlen(tail);
    while (size > 0 && strchr("\n\" ", tail[size - 1]))
        size--;
    tail[size] = '\0';
    const char *line = tail, *reason = strrchr(tail, ':');
    struct hive_log_head head = hive_log_head_parse(tail, size);
    if (reason && reason > line && reason[1] == ' ' && strlen(reason + 2) <= REASON_BYTES)
        line = reason + 2;
    else if (strncmp(line, "hive: ", 6) == 0)
        line += 6;
    else if (head.level == HIVE_LOG_ERROR || (head.time_ms && head.level < 0 && !head.is_json))
        line += head.text_at;
    snprintf(text, bytes, "%.*s", (int)bytes - 1, line);
    free(tail);
}

#define DISK_FULL        "the disk is full"
#define DISK_LEAST_BYTES (64 * 1024) /* with less, no node can go on */

static bool is_disk_full(const struct source *source)
{
    struct statvfs disk;
    return source->cluster_file_path && statvfs(source->cluster_file_path, &disk) == 0 && disk.f_blocks > 0 &&
           disk.f_bavail * disk.f_frsize < DISK_LEAST_BYTES;
}

/* Records in the model why each node that has exited with an error has died. The reason comes from the end of
 * the node's log, unless the disk is full, in which case the node could not write it. */
static void take_last_messages(const struct source *source, const struct hive_cluster_file *cluster_file,
                               struct model *model)
{
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        const struct hive_cluster_file_node *entry = &cluster_file->nodes[i];
        struct node *node = model_node(model, entry->address);
        const char *path = source_log_path(source, entry->name);
        bool has_failed = entry->state == HIVE_NODE_DEAD && WIFEXITED(entry->exit_status) &&
                          WEXITSTATUS(entry->exit_status);
        char text[96];
        if (!has_failed || !node || !path || node->error_number == MODEL_ENDED)
            continue;
        if (is_disk_full(source))
            snprintf(text, sizeof text, DISK_FULL);
        else
            read_last_message(path, text, sizeof text);
        if (text[0])
            model_take_failure(model, node, MODEL_ENDED, text);
    }
}

/* Takes the cluster's token if `source` has none yet, and sets `is_replaced` if the token has changed. A
 * token that cannot be read is no error, since only tasks, events and the hashes of logs need it. */
static void take_token(struct source *source, const struct hive_cluster_file *cluster_file)
{
    char token[HIVE_TOKEN_BYTES];
    if (hive_cluster_file_token(cluster_file, token, NULL))
        return;
    if (!source->token[0])
        memcpy(source->token, token, sizeof token);
    source->is_replaced = strcmp(source->token, token) != 0;
}

static void take_covered_delays(const struct hive_cluster_file *cluster_file, struct model *model)
{
    struct hive_buffer names = {0};
    char *path = hive_cluster_file_path(cluster_file, CONTROL_COVERED_FILE);
    bool has_names =
        cluster_file->slow && hive_file_read(path, HIVE_CLUSTER_FILE_BYTES, &names, NULL) == 0 && names.size;
    for (size_t i = 0; i < model->queen_count; i++) {
        struct node *queen = model->nodes[i];
        model_take_covered_delay(model, queen, has_names && story_has_name(names.data, queen->name));
    }
    free(path);
    hive_buffer_finish(&names);
}

/* Updates `source` and the model from a cluster state file that was just read. */
static void take(struct source *source, struct hive_cluster_file *cluster_file, struct model *model)
{
    model_take_system(model, hive_system_of(cluster_file));
    take_token(source, cluster_file);
    for (size_t i = 0; i < cluster_file->event_count; i++)
        cluster_file->events[i].time_us += hive_clock_offset_ms() * 1000;
    take_logs(source, cluster_file);
    source->has_relay = cluster_file->can_fault && hive_system_of(cluster_file)->has_peer_ports;
    source->launcher = cluster_file->launcher;
    snprintf(source->suspension, sizeof source->suspension,
             "the launcher is suspended: " CONTROL_RESUME_ADVICE, (int)source->launcher.pid);
    bool is_running = hive_cluster_file_is_running(cluster_file);
    if (is_running) /* so that the model does not guess what the launcher reports */
        model_take_launcher(model, true);
    take_last_messages(source, cluster_file, model); /* so that the event has the reason */
    model_take_cluster_file(model, cluster_file);
    take_covered_delays(cluster_file, model);
    take_last_messages(source, cluster_file, model); /* for nodes that were not known before */
    model_take_launcher(model, is_running);
}

static int open_cluster_file(struct source *source, const char *cluster, struct model *model,
                             struct hive_error *error)
{
    struct hive_cluster_file cluster_file = {0};
    int result = hive_cluster_file_find_running(cluster, &cluster_file, error);
    if (result)
        return result;
    result = hive_cluster_file_trust(&cluster_file, error);
    if (result)
        goto out;
    snprintf(source->cluster, sizeof source->cluster, "%s", cluster_file.name);
    source->cluster_file_path = hive_cluster_file_path(&cluster_file, "cluster.json");
    source->control_socket = hive_cluster_file_path(&cluster_file, "control.sock");
    source->keeps_data = cluster_file.keep;
    source->load_path = hive_cluster_file_path(&cluster_file, LOAD_FILE);
    source->links_path = hive_cluster_file_path(&cluster_file, CONTROL_LINKS_FILE);
    source->highlight_path = hive_cluster_file_path(&cluster_file, HIVE_CLUSTER_HIGHLIGHT);
    take(source, &cluster_file, model);

out:
    hive_cluster_file_finish(&cluster_file);
    return result;
}

/* Returns true if the first of `addresses` is a node of the cluster that HIVE_CLUSTER names, as it is after
 * 'launcher env'. */
static bool is_of_named_cluster(const char *addresses)
{
    struct hive_cluster_file cluster_file = {0};
    if (!getenv("HIVE_CLUSTER") || hive_cluster_file_find_running(NULL, &cluster_file, NULL))
        return false;
    char *first = hive_parse_item(&addresses);
    bool is_found = false;
    for (size_t i = 0; first && i < cluster_file.node_count; i++)
        is_found |= strcmp(cluster_file.nodes[i].address, first) == 0;
    free(first);
    hive_cluster_file_finish(&cluster_file);
    return is_found;
}

/* Finds a Hive cluster and adds its nodes to the model: from the launcher's state file if there is one to
 * use, and otherwise from the addresses that hive_target_find returns. */
static int open_hive(struct source *source, const struct hive_strings *connect, const char *cluster,
                     struct model *model, struct hive_error *error)
{
    const char *environment = getenv("HIVE_CONNECT");
    if (connect->count == 0 &&
        (cluster || !environment || !environment[0] || is_of_named_cluster(environment))) {
        int result = open_cluster_file(source, cluster, model, error);
        if ((result != -ENOENT && result != -EEXIST) || cluster)
            return result; /* otherwise, this machine may belong to a cluster on several machines */
    }

    struct hive_target target = {0};
    int result = hive_target_find(connect, cluster, &target, error);
    if (result)
        return result;
    for (size_t i = 0; i < target.count; i++)
        model_add(model, HIVE_ROLE_QUEEN, target.addresses[i]);
    memcpy(source->token, target.token, sizeof source->token);
    hive_target_finish(&target);
    return 0;
}

/* Fills `access` for the addresses in the ENDPOINTS variable of another system's client. Returns 0, or
 * -EINVAL and a message. */
static int read_endpoints(struct access *access, const struct access_options *options,
                          struct hive_error *error)
{
    struct hive_strings urls = {0};
    const char *list = access_variable("ENDPOINTS");
    for (char *url; (url = hive_parse_item(&list)); free(url))
        hive_strings_append(&urls, url, strlen(url));
    access->is_foreign = true;
    int result = access_read(access, options, &urls, error);
    hive_strings_finish(&urls);
    return result;
}

/* Reads the credentials for the addresses in `connect`, and opens them as a Hive cluster unless they belong
 * to another system. In that case, `source->access.is_foreign` is set. */
static int open_addresses(struct source *source, const struct hive_strings *connect, const char *cluster,
                          const struct access_options *options, struct model *model, struct hive_error *error)
{
    struct access *access = &source->access;
    int result = access_read(access, options, connect, error);
    if (result || access->is_foreign)
        return result;
    result = open_hive(source, connect, cluster, model, error);
    const char *own_authority = getenv("HIVE_TLS_CA");
    if (!result || cluster || !access->given.uses_tls || (own_authority && *own_authority))
        return result;
    /* Without a certificate authority for Hive, TLS can only be meant for another system. */
    access_finish(access);
    access->is_foreign = true;
    return access_read(access, options, connect, error);
}

int source_open(struct source *source, const struct hive_strings *connect, const char *cluster,
                const struct access_options *options, struct model *model, struct hive_error *error)
{
    *source = (struct source){0};
    struct access *access = &source->access;
    int result = connect->count ? open_addresses(source, connect, cluster, options, model, error)
                                : open_hive(source, connect, cluster, model, error);
    if (!connect->count && result == -ENOENT && !cluster && access_variable("ENDPOINTS"))
        result = read_endpoints(access, options, error);
    else if (!connect->count && !result && model_system(model)->credentials)
        result = access_read(access, options, connect, error);
    for (size_t i = 0; !result && access->is_foreign && i < access->given.named_count; i++)
        model_add(model, HIVE_ROLE_QUEEN, access->given.named[i]);
    for (size_t i = 0; source->cluster[0] && i < model->queen_count; i++)
        access_trust(access, model->nodes[i]->address);
    return result;
}

void source_finish(struct source *source)
{
    access_finish(&source->access);
    free(source->cluster_file_path);
    free(source->control_socket);
    free(source->load_path);
    free(source->links_path);
    free(source->highlight_path);
    forget_logs(source);
    *source = (struct source){0};
}

static bool has_changed(const struct source *source, const struct stat *now)
{
    return now->st_ino != source->last.st_ino || now->st_dev != source->last.st_dev ||
           now->st_mtim.tv_sec != source->last.st_mtim.tv_sec ||
           now->st_mtim.tv_nsec != source->last.st_mtim.tv_nsec;
}

/* Updates the model from the cluster state file if that file has changed. Does nothing if the file cannot be
 * read, because the cluster has ended or the file is being replaced. */
static void read_again(struct source *source, struct model *model)
{
    struct stat now;
    struct hive_cluster_file cluster_file = {0};
    if (stat(source->cluster_file_path, &now) || !has_changed(source, &now))
        return;
    if (hive_cluster_file_load(source->cluster, &cluster_file, NULL) == 0) {
        source->last = now;
        take(source, &cluster_file, model);
        hive_cluster_file_finish(&cluster_file);
    }
}

/* Reads the text that a lesson wants highlighted into the model. The file exists only during a lesson. */
static void read_highlight(const struct source *source, struct model *model)
{
    struct hive_buffer text = {0};
    model->highlight[0] = '\0';
    int result = hive_file_read(source->highlight_path, sizeof model->highlight - 1, &text, NULL);
    model->has_lesson = result != -ENOENT;
    if (result == 0 && text.size)
        snprintf(model->highlight, sizeof model->highlight, "%s", text.data);
    hive_buffer_finish(&text);
}

void source_refresh(struct source *source, struct model *model)
{
    if (!source->cluster[0])
        return;
    read_again(source, model);
    read_highlight(source, model);
    model_take_launcher(model, hive_process_is_alive(source->launcher));
    model_take_suspension(model, hive_process_is_stopped(source->launcher));
    const struct load_figures load =
        model->has_launcher ? load_read(source->load_path) : (struct load_figures){0};
    model_take_load(model, &load);
    for (size_t i = 0; i < model->node_count; i++) {
        struct node *node = model->nodes[i];
        bool is_suspect = node->is_stopped || node->failures > 0 || node->state == HIVE_NODE_PAUSED;
        if (is_suspect && node->process.pid > 0)
            model_take_stopped(model, node, hive_process_is_stopped(node->process));
        /* On a full disk, the launcher cannot report the end of a process in the cluster state file. */
        if (node->error_number == -ECONNREFUSED && node->process.pid > 0 && !node->action &&
            !hive_process_is_alive(node->process) && is_disk_full(source))
            model_take_failure(model, node, MODEL_ENDED, DISK_FULL);
    }
}

static struct source_log find_log(const struct source *source, const char *node)
{
    for (size_t i = 0; i < source->log_count; i++) {
        if (strcmp(source->logs[i].node, node) == 0)
            return source->logs[i];
    }
    return (struct source_log){0};
}

const char *source_log_path(const struct source *source, const char *node)
{
    return find_log(source, node).path;
}

const char *source_network_path(const struct source *source, const char *node)
{
    return find_log(source, node).network_path;
}

const char *source_no_actions(const struct source *source, const struct model *model)
{
    if (!source->control_socket)
        return "this works only for a cluster of 'launcher', without --connect and HIVE_CONNECT";
    if (!model->has_launcher)
        return "the launcher has ended: nodes can no longer be killed, paused or restarted from here";
    return model->is_launcher_suspended ? source->suspension : NULL;
}
