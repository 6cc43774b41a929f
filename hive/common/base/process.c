/* The state of a process comes from /proc. */
#include "base/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/kernel.h"

void hive_process_begin(void)
{
    for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; stream++) {
        if (fcntl(stream, F_GETFD) >= 0)
            continue;
        /* open() returns the lowest free descriptor, which is this one. The direction is the unused one:
         * EBADF on use. */
        if (open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY) != stream)
            _exit(EXIT_FAILURE);
    }
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGCHLD, SIG_DFL);
}

/* All signals must be blocked. */
static _Noreturn void act_as_init(pid_t child, const sigset_t *all)
{
    for (;;) {
        int status;
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;)
            if (ended == child)
                _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
        siginfo_t info;
        int number = sigwaitinfo(all, &info);
        if (number < 0 || number == SIGCHLD)
            continue;
        /* A terminal sends signals to the whole process group, but its hangup only to the session leader. */
        if (info.si_code != SI_KERNEL || (number == SIGHUP && getsid(0) == getpid()))
            kill(child, number);
    }
}

/* A service manager names the process for which its variables are meant. */
static void take_over_variables(void)
{
    static const char *const names[] = {"LISTEN_PID", "SYSTEMD_EXEC_PID", "WATCHDOG_PID"};
    char own[16];
    snprintf(own, sizeof own, "%d", (int)getpid());
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *pid = getenv(names[i]);
        if (pid && strcmp(pid, "1") == 0)
            setenv(names[i], own, 1);
    }
}

void hive_process_fork_if_init(void)
{
    if (getpid() != 1)
        return;
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    pid_t child = fork();
    if (child > 0)
        act_as_init(child, &all);
    sigprocmask(SIG_SETMASK, &before, NULL);
    take_over_variables();
}

void hive_process_end_by_interrupt(void)
{
    sigset_t none;
    sigemptyset(&none);
    signal(SIGINT, SIG_DFL);
    sigprocmask(SIG_SETMASK, &none, NULL);
    raise(SIGINT);
}

enum hive_hangup hive_process_hangup(void)
{
    struct sigaction action;
    if (sigaction(SIGHUP, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
        return HIVE_HANGUP_IGNORED;
    int terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
    if (terminal < 0)
        return HIVE_HANGUP_REOPENS;
    close(terminal);
    return HIVE_HANGUP_ENDS;
}

bool hive_process_is_packed(char *path)
{
    ssize_t bytes = readlink("/proc/self/exe", path, PATH_MAX - 1);
    path[bytes > 0 ? bytes : 0] = '\0';
    char *deleted = strstr(path, " (deleted)"), *name = strrchr(path, '/');
    if (deleted)
        *deleted = '\0'; /* replaced by another version */
    static const char folder[] = "/lib/hive";
    const ptrdiff_t length = sizeof folder - 1;
    if (!name || name - path < length || memcmp(name - length, folder, (size_t)length) != 0)
        return false;
    memcpy(name - length, "/bin", 4);
    memmove(name - length + 4, name, strlen(name) + 1);
    return access(path, X_OK) == 0;
}

void hive_process_raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
}

#define PASSED_SOCKET 3 /* the first descriptor after the standard streams */

static bool is_listening_tcp_socket(int descriptor)
{
    int domain, type, listens;
    socklen_t bytes = sizeof(int);
    return getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &domain, &bytes) == 0 &&
           (domain == AF_INET || domain == AF_INET6) &&
           getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &bytes) == 0 && type == SOCK_STREAM &&
           getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &listens, &bytes) == 0 && listens;
}

int hive_process_take_listener(struct hive_error *error)
{
    const char *pid = getenv("LISTEN_PID"), *sockets = getenv("LISTEN_FDS");
    bool is_for_this_process = pid && sockets && strtol(pid, NULL, 10) == getpid();
    long count = is_for_this_process ? strtol(sockets, NULL, 10) : 0;
    unsetenv("LISTEN_PID");
    unsetenv("LISTEN_FDS");
    unsetenv("LISTEN_FDNAMES");
    if (!is_for_this_process)
        return -ENOENT;
    for (int descriptor = PASSED_SOCKET; descriptor < PASSED_SOCKET + count; descriptor++)
        if (fcntl(descriptor, F_SETFD, FD_CLOEXEC) < 0)
            break;
    if (count != 1)
        return hive_error_set(error, -EINVAL, "$LISTEN_FDS passes %ld sockets: a node listens on one", count);
    if (!is_listening_tcp_socket(PASSED_SOCKET))
        return hive_error_set(error, -EINVAL,
                              "$LISTEN_FDS does not pass a listening TCP socket (a systemd unit needs "
                              "ListenStream=HOST:PORT and Accept=no)");
    return PASSED_SOCKET;
}

int process_read_stat_of_any(pid_t pid, struct process_row *row)
{
    char path[48], text[1024];
    /* Not /proc/PID/stat: qemu-user makes that up for the process itself, with another start time. */
    snprintf(path, sizeof path, "/proc/%d/task/%d/stat", (int)pid, (int)pid);
    int file = pid > 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (pid > 0 && file < 0 && hive_error_is_shortage(-errno))
        return -errno;
    ssize_t bytes = file < 0 ? -1 : read(file, text, sizeof text - 1);
    if (file >= 0)
        close(file);
    text[bytes > 0 ? bytes : 0] = '\0';
    const char *at = strrchr(text, ')'); /* the name before it may contain blanks and brackets */
    if (!at || strlen(at) < 4)
        return -ESRCH;
    *row =
        (struct process_row){.process.pid = pid, .state = at[2], .parent = (pid_t)strtol(at + 4, NULL, 10)};
    long threads = 0;
    for (int field = 3; at && field <= 22; field++) {
        at = strchr(at + 1, ' ');
        if (at && field == 20)
            threads = strtol(at + 1, NULL, 10);
    }
    row->process.started_at = at ? strtoull(at + 1, NULL, 10) : 0;
    if (!row->process.started_at) /* gVisor reports no start times, and 0 means that there is no process */
        row->process.started_at = 1;
    /* If the main thread ends before the others, the process looks like a zombie, but runs on. */
    row->is_zombie = threads <= 1 && strchr("ZXx", row->state);
    return at ? 0 : -ESRCH;
}

int process_read_stat(pid_t pid, struct process_row *row)
{
    int result = process_read_stat_of_any(pid, row);
    return !result && row->is_zombie ? -ESRCH : result;
}

static bool is_in_path(const char *name)
{
    bool is_found = false;
    for (const char *at = getenv("PATH"); at && !is_found;
         at = strchr(at, ':') ? strchr(at, ':') + 1 : NULL) {
        int bytes = (int)strcspn(at, ":");
        char path[PATH_MAX]; /* this runs between fork and exec, and must not allocate memory */
        if ((size_t)bytes + strlen(name) + 2 > sizeof path)
            continue;
        char *end = mempcpy(path, at, (size_t)bytes);
        if (bytes)
            *end++ = '/';
        memcpy(end, name, strlen(name) + 1);
        is_found = access(path, F_OK) == 0;
    }
    return is_found;
}

int hive_process_exec(char **argv, bool *lacks_interpreter)
{
    execvp(argv[0], argv);
    int code = errno;
    bool has_path = strchr(argv[0], '/'),
         exists = has_path ? access(argv[0], F_OK) == 0 : is_in_path(argv[0]);
    *lacks_interpreter = code == ENOENT && exists;
    /* One directory of $PATH may only have been closed to this user. */
    return code == EACCES && !has_path && !exists ? ENOENT : code;
}

struct hive_process hive_process_of(pid_t pid)
{
    struct process_row row;
    return process_read_stat(pid, &row) == 0 ? row.process : (struct hive_process){.pid = pid};
}

/* The letter for the state of this process, or an error of read_stat. */
static int state_of(struct hive_process process)
{
    struct process_row row = {0};
    int result = process_read_stat(process.pid, &row);
    return result ? result : row.process.started_at == process.started_at ? row.state : -ESRCH;
}

bool hive_process_is_alive(struct hive_process process)
{
    int state = state_of(process);
    return hive_error_is_shortage(state) ? kill(process.pid, 0) == 0 || errno == EPERM : state > 0;
}

bool hive_process_is_stopped(struct hive_process process)
{
    int state = state_of(process);
    return state == 'T' || state == 't';
}

int hive_process_signal(struct hive_process process, int signal_number)
{
    if (process.pid <= 0)
        return -ESRCH;
    int result = kernel_signal_process(process, signal_number, state_of);
    /* A child keeps its pid until it is reaped, so it can be signalled without descriptors. */
    siginfo_t ignored;
    if (hive_error_is_shortage(result) &&
        waitid(P_PID, (id_t)process.pid, &ignored, WEXITED | WNOHANG | WNOWAIT) == 0)
        result = kill(process.pid, signal_number) < 0 ? -errno : 0;
    return result;
}

int process_queue_signal(struct hive_process process, int number, int value)
{
    bool is_same_process = hive_process_signal(process, 0) == 0;
    if (is_same_process && sigqueue(process.pid, number, (union sigval){.sival_int = value}) == 0)
        return 0;
    return hive_process_signal(process, number);
}
