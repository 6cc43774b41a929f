/* Two locks keep launchers apart. Each launcher holds the lock of its cluster while it runs. While it
 * chooses a name or removes a directory, it also holds the lock of the state directory, so that two
 * launchers that start at the same time do not choose the same name. */
#include "cluster/cluster.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/state_place.h"
#include "cluster/machine.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "process/orphans.h"

/* Tells the directory of a cluster from that of a node, which has a file `lock`. */
#define LOCK_NAME "launcher.lock"

/* ---- names ---- */

void names_make(size_t index, char name[HIVE_NAME_BYTES])
{
    char letters[16]; /* 26^14 exceeds any size_t */
    size_t at = sizeof letters - 1;
    letters[at] = '\0';
    for (size_t rest = index + 1; rest > 0; rest = (rest - 1) / 26)
        letters[--at] = (char)('a' + (rest - 1) % 26);
    snprintf(name, HIVE_NAME_BYTES, "hive-%s", letters + at);
}

static bool is_among(char *const *taken, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(taken[i], name) == 0)
            return true;
    return false;
}

void names_choose(char *const *taken, size_t count, char name[HIVE_NAME_BYTES])
{
    size_t index = 0;
    do
        names_make(index++, name);
    while (is_among(taken, count, name));
}

/* ---- clusters whose launcher died ---- */

/* The kernel kills the nodes when their launcher dies, but on a busy machine they may take a moment to
 * end. */
#define DEATH_WAIT_MS  1000
#define DEATH_RETRY_MS 5

/* Lists the pids of the nodes that still run, each after a space. */
static void list_alive(const struct hive_cluster_file *cluster_file, struct hive_buffer *pids)
{
    hive_buffer_clear(pids);
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (hive_process_is_alive(cluster_file->nodes[i].process))
            hive_buffer_format(pids, " %d", (int)cluster_file->nodes[i].process.pid);
}

/* 0, or -EBUSY and a message with the pids if nodes still run. */
static int check_nodes_ended(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    struct hive_buffer pids = {0};
    int64_t deadline_ms = hive_clock_monotonic_ms() + DEATH_WAIT_MS;
    list_alive(cluster_file, &pids);
    while (pids.size > 0 && hive_clock_monotonic_ms() < deadline_ms) {
        poll(NULL, 0, DEATH_RETRY_MS);
        list_alive(cluster_file, &pids);
    }
    int result = 0;
    if (pids.size > 0)
        result = hive_error_set(error, -EBUSY,
                                "the launcher of cluster %s (process %d) has died, but its nodes are still "
                                "running: end them with 'kill -9%s', then start again",
                                cluster_file->name, (int)cluster_file->launcher.pid, pids.data);
    hive_buffer_finish(&pids);
    return result;
}

/* The data goes first and the lock last: if this process is killed meanwhile, 'launcher prune' knows the
 * remains by the cluster file, or by a lock without data. The lock is closed before, because network file
 * systems keep a deleted file, and so its directory, as long as it is open. Requires cluster_lock_all. */
static int remove_directory(const char *path, int *lock, struct hive_error *error)
{
    struct stat status;
    bool is_link = lstat(path, &status) == 0 && S_ISLNK(status.st_mode); /* its target stays */
    char *data = hive_format("%s/data", path);
    int result = is_link ? 0 : hive_file_remove_tree(data, error);
    free(data);
    DIR *directory = result || is_link ? NULL : opendir(path);
    for (struct dirent *entry; directory && (entry = readdir(directory));) {
        if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..") || !strcmp(entry->d_name, LOCK_NAME))
            continue;
        char *inner = hive_format("%s/%s", path, entry->d_name);
        int one = unlink(inner) ? hive_file_remove_tree(inner, error) : 0;
        result = one ? one : result;
        free(inner);
    }
    if (directory)
        closedir(directory);
    close(*lock);
    *lock = -1;
    return result ? result : hive_file_remove_tree(path, error);
}

static int lock_cluster(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char *path = hive_cluster_file_path(cluster_file, LOCK_NAME);
    int lock = hive_file_lock(path, error);
    free(path);
    return lock;
}

/* Removes the directory if `check`, which runs with the cluster's lock, returns 0. */
static int remove_if(int (*check)(const struct hive_cluster_file *, struct hive_error *),
                     const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    if (machine_check(cluster_file, error))
        return -EREMOTE;
    int lock = lock_cluster(cluster_file, error);
    if (lock < 0)
        return lock;
    int result = check(cluster_file, error);
    if (!result)
        return remove_directory(cluster_file->directory, &lock, error);
    close(lock);
    return result;
}

int cluster_remove(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    return remove_if(check_nodes_ended, cluster_file, error);
}

/* If the cluster's lock is held, its launcher is just ending, and removes it. */
static int remove_dead_cluster(const struct hive_cluster_file *cluster_file, struct report *report,
                               struct hive_error *error)
{
    int result = cluster_remove(cluster_file, error);
    if (!result)
        report_event(report, REPORT_WAIT, "cluster",
                     "removed what was left of %s, whose launcher (process %d) died", cluster_file->name,
                     (int)cluster_file->launcher.pid);
    return result == -EWOULDBLOCK || result == -EREMOTE ? 0 : result;
}

static bool is_empty(const char *path)
{
    DIR *directory = opendir(path);
    size_t entries = 0;
    while (directory && readdir(directory))
        entries++;
    if (directory)
        closedir(directory);
    return entries <= 2; /* "." and ".." */
}

/* -ENOTEMPTY if a node has data here, which only the user may delete. */
static int check_no_data(const struct hive_cluster_file *fragment, struct hive_error *error)
{
    char *data = hive_cluster_file_path(fragment, "data");
    DIR *directory = opendir(data);
    int result = 0;
    for (struct dirent *entry; directory && !result && (entry = readdir(directory));) {
        char *node = hive_format("%s/%s", data, entry->d_name);
        if (hive_is_name(entry->d_name) && !is_empty(node))
            result = hive_error_set(error, -ENOTEMPTY,
                                    "%s has data but no cluster.json: put that file back, or delete the "
                                    "directory. docs/launcher.md shows how to save the data",
                                    fragment->directory);
        free(node);
    }
    if (directory)
        closedir(directory);
    free(data);
    return result;
}

int cluster_remove_fragments(size_t *removed, struct hive_error *error)
{
    int result = 0;
    char *state = hive_file_state_directory(error);
    DIR *directory = state ? opendir(state) : NULL;
    for (struct dirent *entry; directory && (entry = readdir(directory));) {
        if (!hive_is_name(entry->d_name))
            continue;
        struct hive_cluster_file fragment = {.directory = hive_format("%s/%s", state, entry->d_name)};
        char *lock = hive_cluster_file_path(&fragment, LOCK_NAME),
             *cluster_file = hive_cluster_file_path(&fragment, "cluster.json");
        if (access(lock, F_OK) == 0 && access(cluster_file, F_OK) != 0) {
            struct hive_error failure = {0};
            int one = remove_if(check_no_data, &fragment, &failure);
            *removed += one == 0;
            if (one && one != -EWOULDBLOCK && one != -EREMOTE)
                result = hive_error_set(error, one, "%s", failure.message);
        }
        free(lock);
        free(cluster_file);
        free(fragment.directory);
    }
    if (directory)
        closedir(directory);
    free(state);
    return result;
}

/* Removes unnamed clusters whose launcher died. The data of named ones is kept. What cannot be read or
 * removed is reported, and does not keep others from starting. -EBUSY: nodes of a dead launcher still run. */
static int remove_dead_clusters(struct report *report, struct hive_error *error)
{
    char **names = NULL;
    size_t count = 0;
    int result = hive_cluster_file_names(&names, &count, error);
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file cluster_file = {0};
        struct hive_error failure = {0};
        int one = result ? 0 : hive_cluster_file_load(names[i], &cluster_file, &failure);
        if (!result && !one && !cluster_file.keep && !hive_cluster_file_is_running(&cluster_file))
            one = remove_dead_cluster(&cluster_file, report, &failure);
        if (one == -EBUSY)
            result = hive_error_set(error, one, "%s", failure.message);
        else if (one && one != -ENOENT) /* -ENOENT: removed since it was listed */
            report_event(report, REPORT_BAD, "cluster", "%s", failure.message);
        hive_cluster_file_finish(&cluster_file);
        free(names[i]);
    }
    free(names);
    size_t fragments = 0;
    struct hive_error failure = {0};
    if (!result && cluster_remove_fragments(&fragments, &failure))
        report_event(report, REPORT_BAD, "cluster", "%s", failure.message);
    return result;
}

/* ---- opening and closing ---- */

#define LOCK_WAIT_MS  10000 /* much longer than a launcher holds it */
#define LOCK_RETRY_MS 5

/* Waits for the lock of the state directory: a descriptor to close, or a negative errno. */
static int lock_state(const char *state, struct hive_error *error)
{
    int64_t deadline_ms = hive_clock_monotonic_ms() + LOCK_WAIT_MS;
    char *path = hive_format("%s/.lock", state); /* no cluster's name starts with a dot */
    int lock;
    while ((lock = hive_file_lock(path, error)) == -EWOULDBLOCK && hive_clock_monotonic_ms() < deadline_ms)
        poll(NULL, 0, LOCK_RETRY_MS);
    free(path);
    return state_place_advise(error, lock, STATE_PLACE_VARIABLE);
}

int cluster_lock_all(struct hive_error *error)
{
    char *state = hive_file_state_directory(error);
    int lock = state ? hive_file_make_directories(state, 0700, error) : -ENOENT;
    if (lock == 0)
        lock = lock_state(state, error);
    else if (state)
        state_place_advise(error, lock, STATE_PLACE_VARIABLE);
    free(state);
    return lock;
}

/* Creates the cluster's directory and takes its lock. -EWOULDBLOCK: another launcher has it. */
static int take_directory(struct cluster *cluster, const char *state, const char *name,
                          struct hive_error *error)
{
    struct sockaddr_un address;
    free(cluster->cluster_file.directory);
    cluster->cluster_file.directory = hive_format("%s/%s", state, name);
    snprintf(cluster->cluster_file.name, sizeof cluster->cluster_file.name, "%s", name);
    char *path = hive_cluster_file_path(&cluster->cluster_file, "control.sock");
    int result = 0;
    if (strlen(path) >= sizeof address.sun_path)
        result = hive_error_set(error, -ENAMETOOLONG,
                                "the path %s is longer than %zu bytes, the limit for a socket: set "
                                "XDG_STATE_HOME to a shorter directory, or choose a shorter --name",
                                path, sizeof address.sun_path - 1);
    else if (!cluster->is_resumed)
        result = check_no_data(&cluster->cluster_file, error);
    if (!result && !cluster->is_resumed && !is_empty(cluster->cluster_file.directory))
        result = hive_error_set(error, -ENOTEMPTY,
                                "%s contains something else than a cluster: choose another --name",
                                cluster->cluster_file.directory);
    if (!result)
        result = hive_file_make_directories(cluster->cluster_file.directory, 0700, error);
    free(path);
    if (result)
        return result;
    path = hive_cluster_file_path(&cluster->cluster_file, LOCK_NAME);
    cluster->lock = hive_file_lock(path, error);
    if (cluster->lock < 0 && cluster->lock != -EWOULDBLOCK && !cluster->is_resumed) {
        unlink(path); /* the disk may be full: leave nothing behind */
        rmdir(cluster->cluster_file.directory);
    }
    free(path);
    return cluster->lock < 0 ? cluster->lock : 0;
}

/* Takes the next free name. A directory that has no cluster file, but cannot be taken, belongs to a launcher
 * that is just ending, to another user, or to a node. */
static int take_next_name(struct cluster *cluster, const char *state, bool is_random,
                          struct hive_error *error)
{
    char **taken = NULL, name[HIVE_NAME_BYTES];
    size_t count = 0;
    int result = hive_cluster_file_names(&taken, &count, error);
    while (!result) {
        if (is_random)
            snprintf(name, sizeof name, "run-%06x", (unsigned)hive_random_below(1 << 24));
        else
            names_choose(taken, count, name);
        bool was_there = file_exists_in(state, name);
        result = take_directory(cluster, state, name, error);
        if (!result || !was_there)
            break;
        taken = hive_realloc(taken, count + 1, sizeof *taken);
        taken[count++] = hive_strdup(name);
        result = 0;
    }
    for (size_t i = 0; i < count; i++)
        free(taken[i]);
    free(taken);
    return result;
}

char *cluster_linked_data(const struct hive_cluster_file *cluster_file,
                          const struct hive_cluster_file_node *node)
{
    struct stat status;
    char *own = realpath(cluster_file->directory, NULL), *target = realpath(node->data_directory, NULL);
    bool is_link = lstat(cluster_file->directory, &status) == 0 && S_ISLNK(status.st_mode);
    if (!own ||
        (target && !is_link && strncmp(target, own, strlen(own)) == 0 && target[strlen(own)] == '/')) {
        free(target);
        target = NULL;
    }
    free(own);
    return target;
}

static int check_not_used_by(const char *name, const char *data, struct hive_error *error)
{
    struct hive_cluster_file other;
    int result = 0;
    if (hive_cluster_file_load(name, &other, NULL))
        return 0;
    for (size_t i = 0; i < other.node_count && !result; i++) {
        char *target = realpath(other.nodes[i].data_directory, NULL);
        if (target && strcmp(target, data) == 0)
            result = hive_error_set(error, -EEXIST,
                                    "the linked directory %s is also the data directory of %s in cluster %s: "
                                    "remove the copy, and make it again with 'cp -aL'",
                                    data, other.nodes[i].name, name);
        free(target);
    }
    hive_cluster_file_finish(&other);
    return result;
}

/* A copy of a cluster has the same links. Through a shared node, its writes would reach the original. */
static int check_links(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char **names = NULL;
    size_t count = 0;
    int result = hive_cluster_file_names(&names, &count, error);
    for (size_t i = 0; i < cluster_file->node_count && !result; i++) {
        char *data = cluster_linked_data(cluster_file, &cluster_file->nodes[i]);
        for (size_t j = 0; data && j < count && !result; j++)
            if (strcmp(names[j], cluster_file->name) != 0)
                result = check_not_used_by(names[j], data, error);
        free(data);
    }
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
    return result;
}

/* Takes the cluster of the given name, which may exist already. */
static int take_named(struct cluster *cluster, const char *state, const struct cluster_options *options,
                      struct report *report, struct hive_error *error)
{
    if (strcmp(options->name, "nodes") == 0)
        return hive_error_set(error, -EINVAL,
                              "a cluster cannot be named 'nodes': that directory has the data of nodes "
                              "started by hand; choose another name");
    if (!hive_is_name(options->name))
        return hive_error_set(error, -EINVAL,
                              "invalid cluster name '%s': use up to %d letters, digits, '.', '_' or '-', "
                              "starting with a letter or digit",
                              options->name, HIVE_NAME_BYTES - 1);
    int result = hive_cluster_file_load(options->name, &cluster->cluster_file, error);
    if (result && result != -ENOENT)
        return result;
    cluster->is_resumed = result == 0;
    if (cluster->is_resumed && machine_check(&cluster->cluster_file, error))
        return -EALREADY;
    if (cluster->is_resumed && hive_cluster_file_is_running(&cluster->cluster_file))
        return hive_error_set(error, -EALREADY,
                              "cluster %s is already running: its launcher is process %d; "
                              "'hivetop --cluster %s' shows it, 'launcher stop --cluster %s' ends it",
                              options->name, (int)cluster->cluster_file.launcher.pid, options->name,
                              options->name);
    if (cluster->is_resumed && options->is_restored)
        return hive_error_set(error, -EALREADY,
                              "cluster %s exists, and --restore replaces no data: choose another --name, or "
                              "delete it with 'launcher prune %s'",
                              options->name, options->name);
    result = take_directory(cluster, state, options->name, error);
    if (!result && cluster->is_resumed)
        result = check_nodes_ended(&cluster->cluster_file, error);
    if (!result && cluster->is_resumed)
        result = check_links(&cluster->cluster_file, error);
    if (!result && cluster->is_resumed && cluster->cluster_file.launcher.pid)
        report_event(report, REPORT_WAIT, "cluster",
                     "%s was not ended cleanly: its launcher, process %d, died", options->name,
                     (int)cluster->cluster_file.launcher.pid);
    return result;
}

static int write_token(const struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    char token[64 + 1];
    hive_random_hex(token, sizeof token - 1);
    char *path = hive_cluster_file_path(cluster_file, "token");
    int result = hive_file_write(path, token, sizeof token - 1, 0600, error);
    free(path);
    return result;
}

bool cluster_has_data(const struct hive_cluster_file_node *node)
{
    return !is_empty(node->data_directory);
}

/* The user has emptied the data directories of all queens, to start afresh. */
static bool has_no_data(const struct hive_cluster_file *cluster_file)
{
    for (size_t i = 0; i < cluster_file->node_count; i++)
        if (cluster_file->nodes[i].role == HIVE_ROLE_QUEEN &&
            (cluster_file->nodes[i].host || cluster_has_data(&cluster_file->nodes[i])))
            return false;
    return true;
}

/* Creates everything that the cluster's directory contains. */
static int fill_directory(struct cluster *cluster, const struct cluster_options *options,
                          struct hive_error *error)
{
    struct hive_cluster_file *cluster_file = &cluster->cluster_file;
    for (int i = 0; hive_systems[i] && !cluster->is_resumed; i++)
        if (hive_systems[i] == options->sys)
            cluster_file->system_index = i;
    int result = (cluster->is_resumed ? layout_resume : layout_make)(cluster_file, &cluster->ports,
                                                                     &options->layout, error);
    if (result)
        return result;
    if (!cluster->is_resumed) {
        cluster_file->created_at_ms = hive_clock_unix_ms();
        cluster_file->keep = options->name != NULL;
    }
    cluster_file->launcher = hive_process_of(getpid());
    free(cluster_file->supervisor);
    cluster_file->supervisor = hive_strdup(getenv("HIVE_SUPERVISOR"));
    cluster_file->can_fault = options->can_fault;
    if (has_no_data(cluster_file))
        cluster_file->founded = options->is_restored; /* the others join the queen that restores */
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        cluster_file->nodes[i].state = HIVE_NODE_STOPPED;
        cluster_file->nodes[i].process = (struct hive_process){0};
    }
    char *logs = hive_cluster_file_path(cluster_file, "logs");
    result = hive_file_make_directories(logs, 0700, error);
    free(logs);
    for (size_t i = 0; i < cluster_file->node_count && !result; i++)
        result = hive_file_make_directories(cluster_file->nodes[i].data_directory, 0700, error);
    if (!result)
        result = write_token(cluster_file, error);
    if (!result)
        result = hive_cluster_file_save(cluster_file, error);
    return state_place_advise(error, result, STATE_PLACE_VARIABLE);
}

static void release(struct cluster *cluster)
{
    if (cluster->lock >= 0)
        close(cluster->lock);
    cluster->lock = -1;
    ports_finish(&cluster->ports);
    hive_cluster_file_finish(&cluster->cluster_file);
}

int cluster_open(struct cluster *cluster, const struct cluster_options *options, struct report *report,
                 struct hive_error *error)
{
    *cluster = (struct cluster){.lock = -1,
                                .is_restoring = options->is_restored,
                                .is_disposable = options->layout.is_private && !options->name};
    char *state = hive_file_state_directory(error);
    if (!state)
        return -ENOENT;
    int lock = -1, result = hive_file_make_directories(state, 0700, error);
    if (result) {
        hive_error_prefix(error, result, "no directory for the cluster (choose one with XDG_STATE_HOME)");
        goto out;
    }
    result = lock = lock_state(state, error);
    if (lock < 0)
        goto out;
    result = remove_dead_clusters(report, error);
    if (!result)
        result = options->name ? take_named(cluster, state, options, report, error)
                               : take_next_name(cluster, state, options->layout.is_private, error);
    if (!result)
        result = machine_claim(&cluster->cluster_file, error);
    if (!state_place_advise(error, result, STATE_PLACE_VARIABLE))
        result = fill_directory(cluster, options, error);
    if (result) {
        ports_finish(&cluster->ports); /* to remove a directory takes open files, and there may be too many */
        if (cluster->lock >= 0 && !cluster->is_resumed)
            remove_directory(cluster->cluster_file.directory, &cluster->lock, NULL);
        else if (cluster->lock >= 0)
            machine_release(&cluster->cluster_file);
        release(cluster);
    }
out:
    if (lock >= 0)
        close(lock);
    free(state);
    return result;
}

bool cluster_is_there(const struct cluster *cluster)
{
    struct stat held, found;
    char *path = hive_cluster_file_path(&cluster->cluster_file, LOCK_NAME);
    bool is_there = fstat(cluster->lock, &held) == 0 && stat(path, &found) == 0 &&
                    held.st_dev == found.st_dev && held.st_ino == found.st_ino;
    free(path);
    return is_there;
}

int cluster_close(struct cluster *cluster, struct hive_error *error)
{
    struct hive_cluster_file *cluster_file = &cluster->cluster_file;
    int result;
    ports_finish(&cluster->ports); /* as above */
    cluster_file->launcher = (struct hive_process){0};
    if (!cluster_is_there(cluster)) {
        result = 0;
    } else if (cluster_file->keep && !cluster->is_restoring) {
        orphans_dismiss(cluster_file->directory);
        result = hive_cluster_file_save(cluster_file, error);
        machine_release(cluster_file);
    } else {
        int lock = cluster_lock_all(error);
        result = lock < 0 ? lock : remove_directory(cluster_file->directory, &cluster->lock, error);
        if (lock >= 0)
            close(lock);
    }
    release(cluster);
    return result;
}
