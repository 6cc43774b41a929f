/* fork and exec, because posix_spawn cannot set a parent-death signal. The launcher has threads, so between
 * fork and exec the child only calls functions that are safe in a signal handler. What it needs is opened
 * and allocated before. */
#include "process/children.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/close_range.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "hive/process.h"

/* For the child; descriptors are close-on-exec. */
struct child {
    pid_t parent;
    /* -1: those of the launcher. */
    int input, output;
    /* An errno is written here if exec fails. */
    int failure;
    char **environment;
    /* Room for the digits after "LISTEN_PID=" in its environment; NULL: it gets no socket. */
    char *own_pid;
};

/* The first descriptor after the standard streams, as in systemd's socket activation. */
#define PASSED_SOCKET 3
#define PID_BYTES     16

/* Sets the variables that announce the socket. Only the child knows its pid, and it must not allocate
 * memory. */
static void announce_socket(const struct spawn *spawn, struct child *child)
{
    char *const *inherited = spawn->environment ? spawn->environment : environ;
    size_t count = 0, kept = 0;
    while (inherited[count])
        count++;
    child->environment = hive_calloc(count + 3, sizeof *child->environment);
    for (size_t i = 0; i < count; i++)
        if (strncmp(inherited[i], "LISTEN_", 7) != 0)
            child->environment[kept++] = hive_strdup(inherited[i]);
    child->environment[kept++] = hive_strdup("LISTEN_FDS=1");
    child->environment[kept] = hive_calloc(PID_BYTES + 16, 1);
    child->own_pid = stpcpy(child->environment[kept], "LISTEN_PID=");
}

/* snprintf is not safe in a signal handler. */
static void write_pid(char *text, pid_t pid)
{
    char digits[PID_BYTES];
    size_t count = 0;
    for (; pid > 0; pid /= 10)
        digits[count++] = (char)('0' + pid % 10);
    while (count > 0)
        *text++ = digits[--count];
}

/* Runs in the child. Returns only if something failed. */
static void prepare_and_exec(const struct spawn *spawn, const struct child *child)
{
    if (prctl(PR_SET_PDEATHSIG, spawn->death_signal) < 0)
        return;
    if (getppid() != child->parent) { /* it died before prctl, so there will be no signal */
        errno = ESRCH;
        return;
    }
    if (child->output >= 0 &&
        (setpgid(0, 0) < 0 || dup2(child->input, STDIN_FILENO) < 0 ||
         dup2(child->output, STDOUT_FILENO) < 0 || dup2(child->output, STDERR_FILENO) < 0))
        return;
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++)
        if (spawn->streams[stream] && dup2(spawn->streams[stream], stream) < 0)
            return;
    for (int number = 1; number < NSIG; number++)
        signal(number, SIG_DFL); /* exec keeps ignored signals ignored */
    sigset_t none;
    sigemptyset(&none);
    /* It is a request to reopen the log, and must wait until the node handles it. */
    if (child->output >= 0)
        sigaddset(&none, SIGHUP);
    sigprocmask(SIG_SETMASK, &none, NULL);
    close_range(3, ~0U, CLOSE_RANGE_CLOEXEC); /* libraries may have opened some without this flag */
    if (child->own_pid) {
        if (spawn->listener != PASSED_SOCKET && dup2(spawn->listener, PASSED_SOCKET) < 0)
            return;
        fcntl(PASSED_SOCKET, F_SETFD, 0);
        write_pid(child->own_pid, getpid());
        execve(spawn->argv[0], spawn->argv, child->environment);
    } else {
        execve(spawn->argv[0], spawn->argv, spawn->environment ? spawn->environment : environ);
    }
}

/* Waits for exec in the child: 0, or the negative errno that it wrote. */
static int await_exec(int failure)
{
    int code = 0;
    ssize_t bytes;
    do
        bytes = read(failure, &code, sizeof code);
    while (bytes < 0 && errno == EINTR);
    return bytes == sizeof code ? -code : 0;
}

/* Opens what the child needs. close_for_child must be called in every case. */
static int open_for_child(const struct spawn *spawn, struct child *child, int *failure,
                          struct hive_error *error)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    *failure = ends[0];
    /* Leaves the descriptor of the passed socket free. */
    child->failure = fcntl(ends[1], F_DUPFD_CLOEXEC, PASSED_SOCKET + 1);
    close(ends[1]);
    if (child->failure < 0)
        return hive_error_set(error, -errno, "cannot duplicate a descriptor: %s", strerror(errno));
    if (spawn->listener)
        announce_socket(spawn, child);
    if (!spawn->log_path)
        return 0;
    child->input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    child->output = open(spawn->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (child->input < 0 || child->output < 0)
        return hive_error_set(error, -errno, "cannot open %s: %s",
                              child->input < 0 ? "/dev/null" : spawn->log_path, strerror(errno));
    return 0;
}

static void close_for_child(struct child *child)
{
    int *descriptors[] = {&child->input, &child->output, &child->failure};
    for (size_t i = 0; i < sizeof descriptors / sizeof *descriptors; i++) {
        if (*descriptors[i] >= 0)
            close(*descriptors[i]);
        *descriptors[i] = -1;
    }
    for (char **variable = child->environment; variable && *variable; variable++)
        free(*variable);
    free(child->environment);
}

int spawn_start(const struct spawn *spawn, struct hive_process *process, struct hive_error *error)
{
    struct child child = {.parent = getpid(), .input = -1, .output = -1, .failure = -1};
    int failure = -1, result = open_for_child(spawn, &child, &failure, error);
    pid_t pid = result ? -1 : fork();
    if (!result && pid < 0)
        result = hive_error_set(error, -errno, "cannot fork for %s: %s", spawn->argv[0], strerror(errno));
    if (pid == 0) {
        prepare_and_exec(spawn, &child);
        int code = errno;
        ssize_t written = write(child.failure, &code, sizeof code);
        _exit(written == sizeof code ? 127 : 126);
    }
    close_for_child(&child); /* only the child still has this end of the pipe, until exec closes it */
    if (pid > 0) {
        result = await_exec(failure);
        if (!result) {
            *process = hive_process_of(pid);
        } else {
            waitpid(pid, NULL, 0);
            hive_error_set(error, result, "cannot run %s: %s%s", spawn->argv[0], strerror(-result),
                           result == -ENOENT && access(spawn->argv[0], F_OK) == 0 ? HIVE_NO_INTERPRETER : "");
        }
    }
    if (failure >= 0)
        close(failure);
    return result;
}

char *spawn_path_beside(const char *name)
{
    char self[PATH_MAX];
    ssize_t bytes = readlink("/proc/self/exe", self, sizeof self - 1);
    if (bytes <= 0)
        return hive_strdup(name);
    self[bytes] = '\0';
    char packed[PATH_MAX];
    if (hive_process_is_packed(packed))
        memcpy(self, packed, sizeof self);
    return hive_format("%s/%s", dirname(self), name);
}

int spawn_check(const char *path, const char *option, struct hive_error *error)
{
    if (access(path, X_OK) == 0)
        return 0;
    int code = -errno;
    const char *advice = option ? "build it with make, or name another with " : "build it with make";
    return hive_error_set(error, code, "cannot run %s: %s; %s%s", path, strerror(-code), advice,
                          option ? option : "");
}

/* ---- waiting ---- */

bool await_end(struct hive_process process, int timeout_ms)
{
    struct pollfd end = {.fd = pidfd_open(process.pid, 0), .events = POLLIN};
    if (end.fd < 0)
        return !hive_process_is_alive(process);
    if (hive_process_is_alive(
            process)) /* checked again, because another process may have got its pid before pidfd_open */
        poll(&end, 1, timeout_ms);
    close(end.fd);
    return !hive_process_is_alive(process);
}

int await_signals(sigset_t *before)
{
    sigset_t wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGCHLD);
    sigaddset(&wanted, SIGINT);
    sigaddset(&wanted, SIGTERM);
    /* A blocked signal is queued even if it is ignored, and would be read from the signalfd. */
    if (hive_process_hangup() != HIVE_HANGUP_IGNORED)
        sigaddset(&wanted, SIGHUP);
    sigprocmask(SIG_BLOCK, &wanted, before);
    signal(SIGPIPE, SIG_IGN);
    int descriptor = signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK);
    return descriptor < 0 ? -errno : descriptor;
}

bool forward_signals(int signals, struct hive_process launcher, bool *is_ending)
{
    struct signalfd_siginfo taken;
    bool was_closed = false;
    while (read(signals, &taken, sizeof taken) == sizeof taken) {
        if (taken.ssi_signo == SIGCHLD)
            continue;
        was_closed |= taken.ssi_signo == SIGHUP;
        if (taken.ssi_signo != SIGHUP || !*is_ending)
            hive_process_signal(launcher, taken.ssi_signo == SIGINT ? SIGINT : SIGTERM);
        *is_ending = true;
    }
    return was_closed;
}
