/* The cluster has a launcher of its own, whose output is shown only if the start fails. */
#include "session/temporary_cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/memory.h"
#include "options/words.h"
#include "process/children.h"

#define POLL_MS  50
#define QUIET_MS 5000 /* what the launcher reports later explains a slow start */

/* Loads the cluster file of that launcher; false: it has not written it yet. */
static bool load_own(struct temporary_cluster *cluster, struct hive_cluster_file *cluster_file)
{
    char **names = NULL;
    size_t count = 0;
    bool is_found = *cluster->name && hive_cluster_file_load(cluster->name, cluster_file, NULL) == 0;
    if (*cluster->name)
        return is_found;
    hive_cluster_file_names(&names, &count, NULL);
    for (size_t i = 0; i < count; i++) {
        if (!is_found && hive_cluster_file_load(names[i], cluster_file, NULL) == 0) {
            is_found = cluster_file->launcher.pid == cluster->launcher.pid &&
                       cluster_file->launcher.started_at == cluster->launcher.started_at;
            if (is_found)
                snprintf(cluster->name, sizeof cluster->name, "%s", names[i]);
            else
                hive_cluster_file_finish(cluster_file);
        }
        free(names[i]);
    }
    free(names);
    return is_found;
}

/* All nodes run, and the queens have had a leader. -ECHILD: a node died. */
static int check_ready(const struct hive_cluster_file *cluster_file, const char *purpose, bool *is_ready,
                       struct hive_error *error)
{
    *is_ready = cluster_file->founded;
    for (size_t i = 0; i < cluster_file->node_count; i++) {
        if (cluster_file->nodes[i].state == HIVE_NODE_DEAD)
            return hive_error_set(error, -ECHILD, "%s of the cluster for %s died at startup",
                                  cluster_file->nodes[i].name, purpose);
        *is_ready = *is_ready && cluster_file->nodes[i].state == HIVE_NODE_RUNNING;
    }
    return 0;
}

static void take_reports(FILE *output, bool is_shown)
{
    char line[512];
    while (fgets(line, sizeof line, output))
        if (is_shown)
            fputs(line, stderr);
    clearerr(output); /* there may be more later */
}

/* Waits for as long as it takes. */
static int await_cluster(struct temporary_cluster *cluster, const char *purpose, FILE *output,
                         struct hive_error *error)
{
    int64_t began_ms = hive_clock_monotonic_ms();
    bool is_ready = false;
    int result = 0;
    while (!is_ready && !result) {
        struct hive_cluster_file cluster_file = {0};
        if (waitpid(cluster->launcher.pid, NULL, WNOHANG) != 0) {
            cluster->launcher.pid = 0;
            return hive_error_set(error, -ECHILD, "the cluster for %s did not start", purpose);
        }
        if (load_own(cluster, &cluster_file)) {
            result = check_ready(&cluster_file, purpose, &is_ready, error);
            hive_cluster_file_finish(&cluster_file);
        }
        if (!*cluster->name)
            began_ms = hive_clock_monotonic_ms();
        take_reports(output, !is_ready && hive_clock_monotonic_ms() - began_ms >= QUIET_MS);
        if (!is_ready && !result)
            poll(NULL, 0, POLL_MS);
    }
    return result;
}

int temporary_cluster_start(struct temporary_cluster *cluster,
                            const struct temporary_cluster_options *options, struct hive_error *error)
{
    char path[] = "/tmp/hive-own-XXXXXX";
    int file = mkostemp(path, O_CLOEXEC);
    if (file < 0)
        return hive_error_set(error, -errno, "cannot make a file in /tmp: %s", strerror(errno));
    FILE *output = fdopen(file, "r");
    struct words words = {0};
    words_add(&words, spawn_path_beside("launcher"));
    words_add(&words, hive_format("--queens=%lld", (long long)options->queens));
    words_add(&words, hive_format("--drones=%lld", (long long)options->drones));
    for (size_t i = 0; options->options && i < options->options->count; i++)
        words_copy(&words, options->options->items[i]);
    const struct spawn spawn = {.argv = words.items, .log_path = path, .death_signal = SIGTERM};
    int result = spawn_start(&spawn, &cluster->launcher, error);
    unlink(path); /* both processes have it open, and nothing is left if this one is killed */
    if (!result)
        result = await_cluster(cluster, options->purpose, output, error);
    rewind(output);
    take_reports(output, result != 0);
    fclose(output);
    words_free(words.items);
    return result;
}

void temporary_cluster_end(const struct temporary_cluster *cluster)
{
    if (cluster->launcher.pid <= 0)
        return;
    stop_signal_send(cluster->launcher);
    waitpid(cluster->launcher.pid, NULL, 0);
}
