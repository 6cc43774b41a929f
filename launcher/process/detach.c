/* A detached launcher forks. Until the cluster is ready, the process in the background still has the
 * terminal, for error messages, and the one in the foreground waits and forwards signals. A socket connects
 * the two, so that each notices the end of the other. */
#include "process/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/kernel.h"
#include "hive/api.h"
#include "hive/log.h"
#include "hive/options.h"
#include "process/children.h"

/* The exit status of a launcher that has ended before the cluster was ready. */
static int exit_of(pid_t pid)
{
    int status = spawn_wait(pid);
    if (WIFEXITED(status) && WEXITSTATUS(status) != HIVE_EXIT_OK)
        return WEXITSTATUS(status);
    if (WIFSIGNALED(status))
        fprintf(stderr, "launcher: the launcher in the background was killed (SIG%s)\n",
                sigabbrev_np(WTERMSIG(status)));
    return HIVE_EXIT_FAILED;
}

/* Waits until the cluster is ready, for as long as that takes: queens may have long logs to read. False: the
 * launcher has ended. */
static bool await_ready(pid_t pid, int line, struct signal_queue *signals, char name[HIVE_NAME_BYTES])
{
    const struct hive_process launcher = hive_process_of(pid);
    struct pollfd polled[] = {{.fd = line, .events = POLLIN}, {.fd = signals->ready, .events = POLLIN}};
    bool is_ending = false;
    while (!polled[0].revents) {
        poll(polled, 2, -1);
        forward_signals(signals, launcher, &is_ending);
    }
    return recv(line, name, HIVE_NAME_BYTES, 0) == HIVE_NAME_BYTES;
}

/* A daemon must not keep files of the caller's shell open, such as a lock. */
static void close_all_but(int kept)
{
    kernel_close_descriptors(STDERR_FILENO + 1, kept - 1, KERNEL_CLOSE_NOW);
    kernel_close_descriptors(kept + 1, INT_MAX, KERNEL_CLOSE_NOW);
}

static void print_output(int output)
{
    char text[4096];
    for (ssize_t at = 0, bytes; (bytes = pread(output, text, sizeof text, at)) > 0; at += bytes)
        fwrite(text, 1, (size_t)bytes, stderr);
}

bool detach_begin(struct detach *detach, int *status, char name[HIVE_NAME_BYTES])
{
    int ends[2];
    sigset_t before;
    *status = HIVE_EXIT_FAILED;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        fprintf(stderr, "launcher: cannot make a socket: %s\n", strerror(errno));
        return false;
    }
    int signals = await_signals(&before);
    int output = detach->is_quiet ? memfd_create("start", MFD_CLOEXEC) : -1;
    pid_t pid = fork();
    if (pid < 0)
        fprintf(stderr, "launcher: cannot fork: %s\n", strerror(errno));
    if (pid == 0) {
        sigprocmask(SIG_SETMASK, &before, NULL);
        if (output >= 0) {
            dup2(output, STDOUT_FILENO);
            dup2(output, STDERR_FILENO);
        }
        close_all_but(ends[1]);
        setsid();
        signal(SIGHUP, SIG_DFL); /* without a terminal it means log rotation, also after nohup */
        detach->line = ends[1];
        return true;
    }
    close(ends[1]);
    struct signal_queue queue;
    signal_queue_init(&queue, signals);
    detach->line = ends[0];
    if (pid > 0 && await_ready(pid, detach->line, &queue, name))
        *status = HIVE_EXIT_OK;
    else if (pid > 0)
        *status = exit_of(pid);
    if (*status != HIVE_EXIT_OK || !detach->is_held)
        detach_release(detach);
    if (output >= 0 && *status != HIVE_EXIT_OK)
        print_output(output);
    if (output >= 0)
        close(output);
    signal_queue_finish(&queue);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return false;
}

void detach_release(struct detach *detach)
{
    send(detach->line, "", 1, MSG_NOSIGNAL);
    close(detach->line);
    detach->line = -1;
}

/* True if $HIVE_CONNECT, which must be set, begins with a node of the cluster. */
static bool is_connected(const char *cluster)
{
    struct hive_cluster_file cluster_file;
    struct hive_target target = {0};
    bool is_found = false;
    if (!hive_cluster_file_load(cluster, &cluster_file, NULL) && !hive_target_find(NULL, NULL, &target, NULL))
        for (size_t i = 0; i < cluster_file.node_count; i++)
            is_found |= strcmp(cluster_file.nodes[i].address, target.addresses[0]) == 0;
    hive_target_finish(&target);
    hive_cluster_file_finish(&cluster_file);
    return is_found;
}

static void warn_of_variable(const char *variable, const char *cluster)
{
    fflush(stdout);
    fprintf(stderr, "launcher: warning: $%s does not choose %s: unset it, or give commands --cluster %s\n",
            variable, cluster, cluster);
}

void detach_print(const char *cluster)
{
    printf(
        "%s runs in the background: 'launcher stop --cluster %s' ends it, 'hivetop --cluster %s' shows it\n",
        cluster, cluster, cluster);
    const char *chosen = getenv("HIVE_CLUSTER"), *connect = getenv("HIVE_CONNECT");
    if (chosen && *chosen && strcmp(chosen, cluster) != 0)
        warn_of_variable("HIVE_CLUSTER", cluster);
    if (connect && *connect && !is_connected(cluster))
        warn_of_variable("HIVE_CONNECT", cluster);
}

/* Sends everything that this process prints to logs/launcher.log; if that fails, nowhere. */
static void open_log(struct detach *detach)
{
    char *path = hive_cluster_file_path(detach->cluster_file, REPORT_LOG);
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    fflush(stdout);
    dup2(nothing, STDIN_FILENO);
    close(nothing);
    if (hive_log_to_file(path, NULL))
        detach_close_log();
    free(path);
}

void detach_report_ready(struct detach *detach)
{
    char name[HIVE_NAME_BYTES] = {0};
    snprintf(name, sizeof name, "%s", detach->cluster_file->name);
    open_log(detach);
    *detach->report = (struct report){.out = stderr, .is_log = true};
    send(detach->line, name, sizeof name, MSG_NOSIGNAL);
}

void detach_close_log(void)
{
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    fflush(stdout);
    dup2(nothing, STDOUT_FILENO);
    dup2(nothing, STDERR_FILENO);
    close(nothing);
}

void detach_reopen_log(struct detach *detach)
{
    if (detach->report->is_log)
        open_log(detach);
}

bool detach_is_abandoned(struct detach *detach)
{
    char byte;
    ssize_t bytes = recv(detach->line, &byte, 1, MSG_DONTWAIT);
    if (bytes < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    close(detach->line);
    detach->line = -1;
    return bytes <= 0;
}
