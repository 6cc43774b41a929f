/* The calls are made by number, since older versions of glibc have no functions for them. */
#include "base/kernel.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "hive/memory.h"

#define RANGE_CLOSE_ON_EXEC 4U /* CLOSE_RANGE_CLOEXEC */

/* The pause between two checks of a process grows up to this, so that long waits cost little. */
#define PAUSE_MAX_MS 100

/* Returns true if the errno `code` means that a system call is not available here. Filters answer EPERM to
 * calls that they do not know. */
static bool is_unavailable(int code)
{
    return code == ENOSYS || code == EPERM || code == ENODEV;
}

struct watch {
    struct hive_process process;
    int socket; /* the other end is the caller's */
};

/* Runs as a thread that replaces a pidfd: polls the process, and shuts down the watch's socket once the
 * process has ended. It also ends when the caller closes the other end. */
static void *watch_by_polling(void *argument)
{
    struct watch *watch = argument;
    struct pollfd closed = {.fd = watch->socket, .events = POLLIN};
    for (int pause_ms = 1; hive_process_is_alive(watch->process) && poll(&closed, 1, pause_ms) <= 0;)
        pause_ms += pause_ms < PAUSE_MAX_MS;
    shutdown(watch->socket, SHUT_WR); /* a forked child may have a copy, so closing it is not enough */
    close(watch->socket);
    free(watch);
    return NULL;
}

int kernel_watch_process(pid_t pid)
{
    int descriptor = (int)syscall(SYS_pidfd_open, pid, 0), ends[2];
    if (descriptor >= 0)
        return descriptor;
    if (!is_unavailable(errno) || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return -errno;
    struct watch *watch = hive_calloc(1, sizeof *watch);
    *watch = (struct watch){.process = hive_process_of(pid), .socket = ends[1]};
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals stay with the caller's threads */
    int code = pthread_create(&thread, NULL, watch_by_polling, watch);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!code) {
        pthread_detach(thread);
        return ends[0];
    }
    close(ends[0]);
    close(ends[1]);
    free(watch);
    return -ENOMEM; /* a shortage: it says nothing about the process */
}

int kernel_signal_process(struct hive_process process, int number, int (*check)(struct hive_process))
{
    int descriptor = (int)syscall(SYS_pidfd_open, process.pid, 0);
    if (descriptor < 0 && !is_unavailable(errno))
        return errno == EINVAL ? -ESRCH : -errno; /* EINVAL: the pid is a thread's, not a process's */
    int result = check(process);
    if (result > 0 && descriptor >= 0)
        result = syscall(SYS_pidfd_send_signal, descriptor, number, NULL, 0) < 0 ? -errno : 0;
    if (result > 0 || is_unavailable(-result))
        result = kill(process.pid, number) < 0 ? -errno : 0;
    if (descriptor >= 0)
        close(descriptor);
    return result;
}

void kernel_close_descriptors(int first, int last, enum kernel_closing when)
{
    unsigned flags = when == KERNEL_CLOSE_ON_EXEC ? RANGE_CLOSE_ON_EXEC : 0;
    if (first > last || syscall(SYS_close_range, first, last, flags) == 0)
        return;
    _Alignas(struct dirent64) char entries[4096]; /* opendir would allocate memory */
    int list = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (list < 0)
        return;
    for (ssize_t bytes; (bytes = getdents64(list, entries, sizeof entries)) > 0;) {
        const struct dirent64 *entry;
        for (ssize_t at = 0; at < bytes; at += entry->d_reclen) {
            entry = (const struct dirent64 *)(entries + at);
            int descriptor = (int)strtol(entry->d_name, NULL, 10);
            if (entry->d_name[0] == '.' || descriptor < first || descriptor > last || descriptor == list)
                continue;
            if (when == KERNEL_CLOSE_ON_EXEC)
                fcntl(descriptor, F_SETFD, FD_CLOEXEC);
            else
                close(descriptor);
        }
    }
    close(list);
}
