/* Lists the local clusters, and chooses one if none was named, so that `hivetop` and `hive status` need no
 * arguments if only one cluster runs. */
#include "client/clusters.h"

#include <dirent.h>
#include <errno.h>
#include <unistd.h>

#include "base/array.h"
#include "hive/cluster_file.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/memory.h"

#define NAMED_CLUSTERS 4 /* the most clusters that one message names */

static void free_names(char **names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    free(names);
}

static void join(struct hive_buffer *list, const char *name)
{
    hive_buffer_format(list, "%s%s", list->size ? ", " : "", name);
}

int hive_cluster_file_names(char ***names, size_t *count, struct hive_error *error)
{
    *names = NULL;
    *count = 0;
    char *state = hive_file_state_directory(error);
    if (!state)
        return -ENOENT;

    int result = 0;
    DIR *directory = opendir(state);
    if (!directory) {
        if (errno != ENOENT) /* no cluster was ever started here */
            result = hive_error_set(error, -errno, "cannot list %s: %s", state, strerror(errno));
        goto out;
    }
    for (struct dirent *entry; (entry = readdir(directory));) {
        if (!hive_is_name(entry->d_name))
            continue;
        char *path = hive_format("%s/%s/cluster.json", state, entry->d_name);
        if (access(path, F_OK) == 0) {
            *names = hive_realloc(*names, *count + 1, sizeof **names);
            (*names)[(*count)++] = hive_strdup(entry->d_name);
        }
        free(path);
    }
    closedir(directory);
    if (*count)
        qsort(*names, *count, sizeof **names, array_compare_text_pointers);

out:
    free(state);
    return result;
}

int clusters_unknown(const char *name, struct hive_error *error)
{
    char **names;
    size_t count;
    if (hive_cluster_file_names(&names, &count, error))
        return -ENOENT;
    struct hive_buffer list = {0};
    for (size_t i = 0; i < count; i++)
        join(&list, names[i]);
    if (count)
        hive_error_set(error, -ENOENT, "there is no cluster named '%.80s'; there are: %s", name, list.data);
    else
        hive_error_set(error, -ENOENT,
                       "there is no cluster named '%.80s': start one with 'launcher --top --name NAME'",
                       name);
    hive_buffer_finish(&list);
    free_names(names, count);
    return -ENOENT;
}

bool hive_cluster_file_offer(const char *kind, const char *prefix)
{
    static const struct {
        const char *kind;
        bool is_address, has_drones;
    } kinds[] = {{"node", false, true},
                 {"queen-name", false, false},
                 {"address", true, true},
                 {"queen-address", true, false}};
    char **names;
    size_t count, i = 0, known = sizeof kinds / sizeof *kinds;
    bool is_cluster = strcmp(kind, "cluster") == 0;
    while (i < known && strcmp(kinds[i].kind, kind) != 0)
        i++;
    if (i == known && !is_cluster)
        return false;
    hive_cluster_file_names(&names, &count, NULL);
    for (size_t j = 0; j < count; j++) {
        struct hive_cluster_file file = {0};
        if (is_cluster)
            printf("%s%s\t\n", prefix, names[j]);
        else
            hive_cluster_file_load(names[j], &file, NULL);
        for (size_t k = 0; k < file.node_count; k++) {
            const struct hive_cluster_file_node *node = &file.nodes[k];
            if (kinds[i].has_drones || node->role == HIVE_ROLE_QUEEN)
                printf("%s%s\t\n", prefix, kinds[i].is_address ? node->address : node->name);
        }
        hive_cluster_file_finish(&file);
    }
    free_names(names, count);
    return true;
}

static int load_running(const char *cluster, struct hive_cluster_file *cluster_file, struct hive_error *error)
{
    int result = hive_cluster_file_load(cluster, cluster_file, error);
    if (result || hive_cluster_file_is_running(cluster_file))
        return result;
    bool is_kept = cluster_file->keep;
    hive_cluster_file_finish(cluster_file);
    return is_kept
               ? hive_error_set(error, -ENOENT,
                                "cluster %s is not running: start it with 'launcher --top --name %s'",
                                cluster, cluster)
               : hive_error_set(error, -ENOENT,
                                "cluster %s has ended with its launcher: 'launcher --top' starts a new one",
                                cluster);
}

size_t clusters_running(char (*names)[HIVE_NAME_BYTES], size_t capacity)
{
    char **all = NULL;
    size_t count = 0, running = 0;
    if (hive_cluster_file_names(&all, &count, NULL))
        return 0;
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file cluster_file = {0};
        if (running < capacity && hive_cluster_file_load(all[i], &cluster_file, NULL) == 0) {
            if (hive_cluster_file_is_running(&cluster_file))
                snprintf(names[running++], HIVE_NAME_BYTES, "%s", cluster_file.name);
            hive_cluster_file_finish(&cluster_file);
        }
    }
    free_names(all, count);
    return running;
}

bool clusters_describe_others(const char *own, char text[CLUSTERS_TEXT_BYTES])
{
    char names[NAMED_CLUSTERS][HIVE_NAME_BYTES];
    struct hive_buffer others = {0};
    size_t count = clusters_running(names, NAMED_CLUSTERS);
    for (size_t i = 0; i < count; i++)
        if (strcmp(names[i], own) != 0)
            join(&others, names[i]);
    bool has_others = others.size > 0;
    if (has_others)
        snprintf(text, CLUSTERS_TEXT_BYTES,
                 "Already running: %s. To use this cluster, give hive --cluster %s, or set HIVE_CLUSTER=%s",
                 others.data, own, own);
    hive_buffer_finish(&others);
    return has_others;
}

int hive_cluster_file_find_running(const char *name, struct hive_cluster_file *cluster_file,
                                   struct hive_error *error)
{
    *cluster_file = (struct hive_cluster_file){0};
    if (name && !*name)
        return hive_error_set(error, -EINVAL, "--cluster is empty, perhaps a variable that is not set");
    const char *chosen = name ? name : getenv("HIVE_CLUSTER");
    if (chosen && *chosen) {
        int result = load_running(chosen, cluster_file, error);
        return result && !name ? hive_error_prefix(error, result, "$HIVE_CLUSTER") : result;
    }
    char **names;
    size_t count, running = 0;
    int result = hive_cluster_file_names(&names, &count, error);
    if (result)
        return result;

    struct hive_buffer list = {0}, kept = {0};
    struct hive_error damage = {{0}};
    for (size_t i = 0; i < count; i++) {
        struct hive_cluster_file candidate;
        struct hive_error failure = {{0}};
        int loaded = hive_cluster_file_load(names[i], &candidate, &failure);
        if (loaded == -ENOENT) /* removed since it was listed */
            continue;
        if (loaded) {
            damage = failure;
            continue;
        }
        if (hive_cluster_file_is_running(&candidate)) {
            join(&list, candidate.name);
            if (running++ == 0) {
                *cluster_file = candidate;
                continue;
            }
        } else if (candidate.keep) {
            join(&kept, candidate.name);
        }
        hive_cluster_file_finish(&candidate);
    }

    if (running == 0 && kept.size)
        result = hive_error_set(
            error, -ENOENT,
            "no cluster of 'launcher' is running for this user: 'launcher --top --name NAME' starts one of "
            "these again: %s; or give the address of a queen with --connect HOST:PORT%s%s",
            kept.data, damage.message[0] ? "; and " : "", damage.message);
    else if (running == 0)
        result = hive_error_set(
            error, -ENOENT,
            "no cluster of 'launcher' is running for this user: start one with 'launcher --top', or give the "
            "address of a queen with --connect HOST:PORT%s%s",
            damage.message[0] ? "; and " : "", damage.message);
    else if (running > 1) {
        hive_cluster_file_finish(cluster_file);
        result = hive_error_set(error, -EEXIST,
                                "several clusters are running: choose one with --cluster NAME, or for all "
                                "commands with HIVE_CLUSTER: %s",
                                list.data);
    }
    hive_buffer_finish(&kept);
    hive_buffer_finish(&list);
    free_names(names, count);
    return result;
}

/* Returns true if the task in which this process runs has itself started a cluster that is still running. */
static bool has_task_started_cluster(void)
{
    const char *supervisor = getenv("HIVE_SUPERVISOR");
    char **names;
    size_t count;
    bool is_found = false;
    if (!supervisor || hive_cluster_file_names(&names, &count, NULL))
        return false;
    for (size_t i = 0; i < count && !is_found; i++) {
        struct hive_cluster_file file;
        is_found = !hive_cluster_file_load(names[i], &file, NULL) && file.supervisor &&
                   strcmp(file.supervisor, supervisor) == 0 && hive_cluster_file_is_running(&file);
        hive_cluster_file_finish(&file);
    }
    free_names(names, count);
    return is_found;
}

const char *hive_cluster_file_of_task(void)
{
    const char *directory = getenv("HIVE_TASK_CLUSTER"), *chosen = getenv("HIVE_CLUSTER");
    const char *slash = directory ? strrchr(directory, '/') : NULL;
    if (!slash || (chosen && *chosen))
        return NULL;
    char *state = hive_file_state_directory(NULL), *expected = hive_format("%s%s", state ? state : "", slash);
    bool is_in_state = state && strcmp(directory, expected) == 0;
    free(expected);
    free(state);
    return is_in_state && !has_task_started_cluster() ? slash + 1 : NULL;
}
