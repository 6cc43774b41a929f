/* Waits for new lines in the logs of a cluster. The kernel reports changes of the cluster's directories
 * (inotify) and the end of its launcher. Both reports may be unavailable, so the wait also has a timeout. */
#include <poll.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/kernel.h"
#include "process/logs.h"

#define POLL_MS       1000
#define POLL_OFTEN_MS 100 /* without inotify */
#define CHANGES       (IN_CREATE | IN_MODIFY | IN_DELETE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE_SELF)

void log_follow_begin(struct log_follow *follow, const struct hive_cluster_file *cluster_file)
{
    *follow = (struct log_follow){.launcher = cluster_file->launcher,
                                  .cluster_file = hive_cluster_file_path(cluster_file, "cluster.json"),
                                  .end = -1};
    char *logs = hive_cluster_file_path(cluster_file, "logs");
    follow->changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (follow->changes >= 0 && (inotify_add_watch(follow->changes, logs, CHANGES) < 0 ||
                                 inotify_add_watch(follow->changes, cluster_file->directory, CHANGES) < 0)) {
        close(follow->changes);
        follow->changes = -1;
    }
    if (cluster_file->launcher.pid)
        follow->end = kernel_watch_process(cluster_file->launcher.pid);
    free(logs);
}

void log_follow_end(struct log_follow *follow)
{
    if (follow->changes >= 0)
        close(follow->changes);
    if (follow->end >= 0)
        close(follow->end);
    free(follow->cluster_file);
}

bool log_follow_has_new_cluster_file(struct log_follow *follow)
{
    struct stat status;
    if (stat(follow->cluster_file, &status) < 0 ||
        (status.st_ino == follow->cluster_file_inode &&
         status.st_mtim.tv_sec == follow->cluster_file_time.tv_sec &&
         status.st_mtim.tv_nsec == follow->cluster_file_time.tv_nsec))
        return false;
    follow->cluster_file_inode = status.st_ino;
    follow->cluster_file_time = status.st_mtim;
    return true;
}

bool log_follow_wait(struct log_follow *follow, int signals, int keyboard)
{
    char events[4096];
    struct pollfd polled[] = {
        {.fd = follow->changes, .events = POLLIN},
        {.fd = follow->end, .events = POLLIN},
        {.fd = STDOUT_FILENO}, /* POLLERR: the reader of the pipe has closed it */
        {.fd = signals, .events = POLLIN},
        {.fd = keyboard, .events = POLLIN},
    };
    if (!hive_process_is_alive(follow->launcher))
        return false;
    poll(polled, sizeof polled / sizeof *polled, follow->changes < 0 ? POLL_OFTEN_MS : POLL_MS);
    while (follow->changes >= 0 && read(follow->changes, events, sizeof events) > 0)
        continue; /* the caller checks what has changed */
    return !(polled[2].revents & (POLLERR | POLLHUP)) && hive_process_is_alive(follow->launcher);
}
