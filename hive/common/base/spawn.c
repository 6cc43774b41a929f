/* This file uses fork and exec, because posix_spawn cannot set a parent-death signal. Callers have threads,
 * so between fork and exec the child only calls functions that are safe in a signal handler. What the child
 * needs is opened and allocated before. */
#include "base/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/kernel.h"
#include "base/process.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/terminal.h"

/* What the parent prepares for the child. The descriptors are close-on-exec. */
struct child {
    pid_t parent;
    /* /dev/null and the log file. Each is -1 if it is not needed. */
    int null, log;
    /* A struct failure is written here if exec fails. */
    int failure;
    /* For a user's command, the start of the message that the child prints if exec fails. */
    const char *complaint;
    char **environment;
    /* Room for the digits after "LISTEN_PID=" in the child's environment, or NULL if it gets no socket. */
    char *own_pid;
};

struct failure {
    int code;
    bool lacks_interpreter;
};

/* The first descriptor after the standard streams, as in systemd's socket activation. */
#define PASSED_SOCKET 3
#define PID_BYTES     16
#define READ_BYTES    4096
#define POLL_MS       5
#define EXIT_SIGNAL   128

/* Builds the child's environment with LISTEN_FDS and LISTEN_PID, which announce the socket. It leaves room
 * for the pid, since only the child knows that, and the child must not allocate memory. */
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

/* Writes the decimal digits of `pid` to `text`, without a NUL. snprintf is not safe in a signal handler. */
static void write_pid(char *text, pid_t pid)
{
    char digits[PID_BYTES];
    size_t count = 0;
    for (; pid > 0; pid /= 10)
        digits[count++] = (char)('0' + pid % 10);
    while (count > 0)
        *text++ = digits[--count];
}

/* ---- in the child ---- */

static bool set_descriptors(const struct spawn *spawn, const struct child *child)
{
    if (child->log >= 0 && (dup2(child->null, STDIN_FILENO) < 0 || dup2(child->log, STDOUT_FILENO) < 0 ||
                            dup2(child->log, STDERR_FILENO) < 0))
        return false;
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        int source = spawn->streams[stream] == SPAWN_NULL ? child->null : spawn->streams[stream];
        if (spawn->streams[stream] && dup2(source, stream) < 0)
            return false;
        if (source > STDERR_FILENO)
            fcntl(source, F_SETFD, FD_CLOEXEC);
    }
    if (!child->complaint) /* libraries may have opened some without this flag */
        kernel_close_descriptors(STDERR_FILENO + 1, INT_MAX, KERNEL_CLOSE_ON_EXEC);
    if (!child->own_pid)
        return true;
    write_pid(child->own_pid, getpid());
    return dup2(spawn->listener, PASSED_SOCKET) >= 0 && fcntl(PASSED_SOCKET, F_SETFD, 0) == 0;
}

static void reset_signals(const struct child *child)
{
    for (int number = 1; number < NSIG; number++)
        if (!child->complaint || number == SIGPIPE)
            signal(number, SIG_DFL); /* exec keeps ignored signals ignored */
    sigset_t blocked;
    sigemptyset(&blocked);
    /* SIGHUP is a request to reopen the log, and must wait until the node handles it. */
    if (child->log >= 0)
        sigaddset(&blocked, SIGHUP);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
}

/* Sets up the child's process group, descriptors, directory, signals and environment, and executes the
 * program. Returns only after a failure, with a positive errno. */
static int prepare_and_exec(const struct spawn *spawn, const struct child *child, bool *lacks_interpreter)
{
    if (prctl(PR_SET_PDEATHSIG, spawn->death_signal) < 0)
        return errno;
    if (getppid() != child->parent) /* the parent died before prctl, so there will be no signal */
        return ESRCH;
    if ((spawn->log_path || spawn->has_own_group) && setpgid(0, 0) < 0)
        return errno;
    if (!set_descriptors(spawn, child) || (spawn->directory && chdir(spawn->directory) < 0))
        return errno;
    reset_signals(child);
    if (child->environment)
        environ = child->environment;
    else if (spawn->environment)
        environ = (char **)spawn->environment;
    if (spawn->searches_path || child->complaint)
        return hive_process_exec((char **)spawn->argv, lacks_interpreter);
    execv(spawn->argv[0], spawn->argv);
    int code = errno;
    *lacks_interpreter = code == ENOENT && access(spawn->argv[0], F_OK) == 0;
    return code;
}

static _Noreturn void run_child(const struct spawn *spawn, const struct child *child)
{
    struct failure failure = {0};
    failure.code = prepare_and_exec(spawn, child, &failure.lacks_interpreter);
    if (child->complaint) {
        const char *parts[] = {child->complaint, strerrordesc_np(failure.code),
                               failure.lacks_interpreter ? HIVE_NO_INTERPRETER "\n" : "\n"};
        for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
            hive_file_write_all(STDERR_FILENO, parts[i], strlen(parts[i]));
    } else {
        hive_file_write_all(child->failure, &failure, sizeof failure);
    }
    _exit(failure.code == ENOENT ? SPAWN_NOT_FOUND : SPAWN_CANNOT_RUN);
}

/* ---- starting ---- */

/* Opens what the child needs. close_for_child must be called in every case. */
static int open_for_child(const struct spawn *spawn, struct child *child, struct hive_error *error)
{
    bool needs_null = spawn->log_path != NULL;
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++)
        needs_null |= spawn->streams[stream] == SPAWN_NULL;
    if (spawn->listener)
        announce_socket(spawn, child);
    child->null = needs_null ? open("/dev/null", O_RDWR | O_CLOEXEC) : -1;
    if (needs_null && child->null < 0)
        return hive_error_set(error, -errno, "cannot open /dev/null: %s", strerror(errno));
    if (!spawn->log_path)
        return 0;
    child->log = open(spawn->log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (child->log < 0)
        return hive_error_set(error, -errno, "cannot open %s: %s", spawn->log_path, strerror(errno));
    return 0;
}

static void close_for_child(struct child *child)
{
    const int descriptors[] = {child->null, child->log, child->failure};
    for (size_t i = 0; i < sizeof descriptors / sizeof *descriptors; i++)
        if (descriptors[i] >= 0)
            close(descriptors[i]);
    for (char **variable = child->environment; variable && *variable; variable++)
        free(*variable);
    free(child->environment);
}

/* Forks a child that executes the program, and closes the descriptor `failure` in this process. Returns the
 * pid, or a negative errno and a message. */
static pid_t fork_child(const struct spawn *spawn, int failure, const char *complaint,
                        struct hive_error *error)
{
    struct child child = {
        .parent = getpid(), .null = -1, .log = -1, .failure = failure, .complaint = complaint};
    pid_t result = open_for_child(spawn, &child, error);
    if (!result) {
        result = fork();
        if (result == 0)
            run_child(spawn, &child);
        if (result < 0)
            result = hive_error_set(error, -errno, "cannot run %s: %s", spawn->argv[0], strerror(errno));
    }
    close_for_child(&child);
    return result;
}

/* Returns the pid and the start time of a child. Unlike hive_process_of, it also finds the start time of a
 * child that has already ended. */
static struct hive_process identify(pid_t pid)
{
    struct process_row row;
    return process_read_stat_of_any(pid, &row) == 0 ? row.process : (struct hive_process){.pid = pid};
}

int spawn_start(const struct spawn *spawn, struct hive_process *process, struct hive_error *error)
{
    struct failure failure;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    /* The read end has the lower number, so the write end is not the descriptor of the passed socket. */
    pid_t pid = fork_child(spawn, ends[1], NULL, error);
    bool has_failed =
        pid > 0 && TEMP_FAILURE_RETRY(read(ends[0], &failure, sizeof failure)) == sizeof failure;
    close(ends[0]);
    if (pid < 0)
        return pid;
    if (has_failed) {
        spawn_wait(pid);
        return hive_error_set(error, -failure.code, "cannot run %s: %s%s", spawn->argv[0],
                              strerror(failure.code), failure.lacks_interpreter ? HIVE_NO_INTERPRETER : "");
    }
    *process = identify(pid);
    return 0;
}

int spawn_start_command(const struct spawn *spawn, const char *prefix, struct hive_process *process,
                        struct hive_error *error)
{
    struct hive_buffer complaint = {0};
    hive_buffer_format(&complaint, "%scannot run ", prefix);
    hive_terminal_escape_lines(&complaint, spawn->argv[0], strlen(spawn->argv[0]));
    hive_buffer_append_text(&complaint, ": ");
    pid_t pid = fork_child(spawn, -1, complaint.data, error);
    hive_buffer_finish(&complaint);
    if (pid < 0)
        return pid;
    *process = identify(pid);
    return 0;
}

/* ---- waiting ---- */

int spawn_wait(pid_t pid)
{
    int status;
    return TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid ? status : W_EXITCODE(EXIT_FAILURE, 0);
}

int spawn_wait_at_most(pid_t pid, int timeout_ms, int cancel)
{
    int64_t end_ms = hive_clock_monotonic_ms() + timeout_ms;
    int status = W_EXITCODE(EXIT_FAILURE, 0);
    while (waitpid(pid, &status, WNOHANG) == 0) {
        struct pollfd cancelled = {.fd = cancel, .events = POLLIN};
        if (hive_clock_monotonic_ms() >= end_ms || poll(&cancelled, 1, POLL_MS) > 0) {
            kill(pid, SIGKILL);
            return spawn_wait(pid);
        }
    }
    return status;
}

static void read_to_end(int descriptor, struct hive_buffer *output)
{
    char part[READ_BYTES];
    hive_buffer_append_text(output, "");
    for (ssize_t bytes; (bytes = TEMP_FAILURE_RETRY(read(descriptor, part, sizeof part))) > 0;)
        hive_buffer_append(output, part, (size_t)bytes);
}

int spawn_run(const struct spawn *spawn, struct hive_buffer *output, struct hive_error *error)
{
    struct spawn captured = *spawn;
    struct hive_process process = {0};
    int ends[2] = {SPAWN_NULL, SPAWN_NULL};
    if (output && pipe2(ends, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream++)
        if (captured.streams[stream] == SPAWN_CAPTURE)
            captured.streams[stream] = ends[1];
    int result = spawn_start(&captured, &process, error);
    if (output) {
        close(ends[1]);
        read_to_end(ends[0], output);
        close(ends[0]);
    }
    return result ? result : spawn_wait(process.pid);
}

int spawn_shell_status(int status)
{
    return WIFSIGNALED(status) ? EXIT_SIGNAL + WTERMSIG(status) : WEXITSTATUS(status);
}
