/* The supervisor of one task. It is a subreaper: processes whose parent has ended become its children. So
 * once it has no children left, nothing of the task runs any more, and until then it finds all processes of
 * the task below itself, whatever sessions and process groups they have made.
 *
 * The task ends with its program. What the program has left behind gets a moment to end, and is then stopped
 * like the program itself: SIGTERM, and SIGKILL after the grace period.
 *
 * A container belongs to its engine, whose client is the program here: it passes SIGTERM on, and then has to
 * clean up. So only the client gets SIGTERM, and before SIGKILL the engine removes the container. */
#include "supervisor/supervisor.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "supervisor/cgroup.h"
#include "supervisor/exec_spec.h"
#include "supervisor/task_directory.h"

#define CHECK_MS      1000 /* how often to check that the drone is there */
#define CONTAINER_MS  50   /* how often to check that the engine has made the container */
#define KILL_AGAIN_MS 20   /* at first, as processes can be born while others are killed */

/* After the end of the program, for filters of its output such as "exec > >(tee log)". */
#define LINGER_MS 1000

#define PORT_ATTEMPTS 20

#define SPEC_BYTES  (2 * HIVE_TASK_TEXT_BYTES)
#define READ_BYTES  (64 * 1024)
#define DESCRIPTORS 1024 /* the usual soft limit: programs that use select() rely on it */
#define SAID_BYTES  160  /* of what a failed health check has printed */
#define NOT_FOUND   127  /* what a shell returns for a missing program */
#define NO_ENGINE   125  /* what the client of a container engine returns if the engine has failed */

/* Why the task is being stopped. */
enum reason {
    REASON_NONE,
    REASON_ENDED,
    REASON_TIMEOUT,
    REASON_UNHEALTHY,
    REASON_STOPPED,
    REASON_DRONE_STOPPED,
    REASON_DRONE_GONE
};

/* What can fail before the program runs. */
enum start_step { STEP_RUN, STEP_INTERPRETER, STEP_CWD, STEP_USER };

struct supervisor {
    const char *directory;
    cJSON *document;
    struct exec_spec spec;
    char *work; /* the program's directory; NULL: it has another one */
    bool is_container;
    bool is_removed;       /* its container */
    bool awaits_container; /* the engine may be pulling the image */
    char *group;           /* its control group, or NULL */
    struct task_status status;
    struct task_output output;
    int output_error; /* a negative errno: output was lost */
    int pipe;         /* the program's output; -1: closed */
    int signals;
    pid_t program; /* 0: it has ended, with this status: */
    int wait_status;
    enum reason reason;
    /* Monotonic; INT64_MAX: never. */
    int64_t stop_ms, kill_ms, check_ms;
    /* Until SIGKILL is sent again. */
    int64_t kill_pause_ms;
    int64_t drone_seen_ms;
    /* What the program inherits. */
    sigset_t blocked;
    mode_t mask;
    /* The health check: the process that runs it now, or 0; when it is killed, or the next one begins;
     * failures in a row; and until when the first success is awaited, 0: there was one. */
    pid_t checker;
    int64_t checker_ms;
    int failures;
    int64_t start_ms;
    int check_pipe;                /* its output; -1: closed */
    struct hive_buffer check_said; /* the end of that */
    bool is_check_late;            /* it was killed */
    int check_error;               /* an errno: it could not be started */
    char *check_failure;           /* why the last one has failed; NULL: none has */
    pid_t last_check;              /* the session of one that has ended, while it has processes; or 0 */
};

static void stop_task(struct supervisor *supervisor, enum reason reason, int64_t grace_ms)
{
    int64_t kill_ms = hive_clock_monotonic_ms() + grace_ms;
    if (supervisor->reason == REASON_NONE) /* else the program's result is certain, or why it has none */
        supervisor->reason = supervisor->program ? reason : REASON_ENDED;
    supervisor->stop_ms = INT64_MAX;
    if (kill_ms >= supervisor->kill_ms)
        return;
    supervisor->kill_ms = kill_ms;
    if (supervisor->is_container && supervisor->program)
        kill(supervisor->program, SIGTERM); /* it was not reaped, so this is its pid */
    if (supervisor->is_container)
        return;
    hive_process_signal_descendants(0, SIGTERM);
    hive_process_signal_descendants(0, SIGCONT); /* a stopped process receives SIGTERM when it continues */
}

static void describe_signal(int number, char *text, size_t bytes)
{
    const char *name = sigabbrev_np(number);
    if (name)
        snprintf(text, bytes, "ended by SIG%s", name);
    else /* a real-time signal */
        snprintf(text, bytes, "ended by signal %d", number);
}

/* ---- health ---- */

/* The drone reports that the program runs. */
static void announce(struct supervisor *supervisor)
{
    supervisor->status.is_starting = false;
    task_status_write(supervisor->directory, &supervisor->status);
    ssize_t written = write(STDOUT_FILENO, "", 1); /* fails if the drone has ended */
    (void)written;
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nothing, STDOUT_FILENO);
    close(nothing);
}

static void read_check(struct supervisor *supervisor)
{
    char data[READ_BYTES];
    struct hive_buffer *said = &supervisor->check_said;
    ssize_t bytes = read(supervisor->check_pipe, data, sizeof data);
    if (bytes > 0) {
        hive_buffer_append(said, data, (size_t)bytes);
        if (said->size > SAID_BYTES)
            hive_buffer_consume(said, said->size - SAID_BYTES);
    } else if (bytes == 0 || (errno != EAGAIN && errno != EINTR)) {
        close(supervisor->check_pipe);
        supervisor->check_pipe = -1;
    }
}

/* Such as "exit code 127: sh: 1: curl: not found", with the last line that the check has printed. */
static char *describe_check(struct supervisor *supervisor, int status)
{
    char result[64];
    if (supervisor->check_error)
        snprintf(result, sizeof result, "cannot start it: %s", strerror(supervisor->check_error));
    else if (supervisor->is_check_late)
        snprintf(result, sizeof result, "it took more than %d s", HIVE_CHECK_MS / 1000);
    else if (WIFSIGNALED(status))
        describe_signal(WTERMSIG(status), result, sizeof result);
    else
        snprintf(result, sizeof result, "exit code %d", WEXITSTATUS(status));
    if (supervisor->check_pipe >= 0)
        read_check(supervisor); /* a full pipe, at most */
    char *text = hive_buffer_take(&supervisor->check_said), *line = text;
    size_t bytes = strlen(text);
    while (bytes && isspace((unsigned char)text[bytes - 1]))
        text[--bytes] = '\0';
    for (char *at = text; *at; at++) {
        if (*at == '\n')
            line = at + 1;
        else if (iscntrl((unsigned char)*at))
            *at = ' ';
    }
    while ((*line & 0xc0) == 0x80) /* the rest of a character whose beginning was dropped */
        line++;
    bool is_text = *line && hive_is_utf8(line, strlen(line));
    char *description = hive_format("%s%s%s", result, is_text ? ": " : "", is_text ? line : "");
    free(text);
    return description;
}

static void take_check(struct supervisor *supervisor, int status)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    supervisor->checker = 0;
    supervisor->checker_ms = now_ms + HIVE_CHECK_EVERY_MS;
    if (!supervisor->program || supervisor->reason != REASON_NONE)
        return; /* the program has ended, or is being stopped */
    if (status == 0 && supervisor->start_ms)
        announce(supervisor);
    if (status == 0) {
        supervisor->start_ms = supervisor->failures = 0;
        return;
    }
    free(supervisor->check_failure);
    supervisor->check_failure = describe_check(supervisor, status);
    /* Until the first success, a check may fail. But if its own program is missing, there is nothing to wait
     * for. */
    bool is_missing = WIFEXITED(status) && WEXITSTATUS(status) == NOT_FOUND;
    supervisor->failures = supervisor->start_ms && !is_missing ? 0 : supervisor->failures + 1;
    if (supervisor->failures >= HIVE_CHECK_FAILURES ||
        (supervisor->start_ms && now_ms >= supervisor->start_ms))
        stop_task(supervisor, REASON_UNHEALTHY, supervisor->spec.grace_ms);
}

static bool has_container(const struct supervisor *supervisor)
{
    struct stat file;
    char *path = hive_format("%s/" SUPERVISOR_CONTAINER_FILE, supervisor->directory);
    bool has_id = stat(path, &file) == 0 && file.st_size > 0;
    free(path);
    return has_id;
}

/* Without that, an update would stop the old instances of a service while images are pulled for the new
 * ones. */
static void await_container(struct supervisor *supervisor, int64_t now_ms)
{
    supervisor->awaits_container = !has_container(supervisor);
    supervisor->checker_ms = now_ms + CONTAINER_MS;
    supervisor->start_ms = now_ms + HIVE_CHECK_START_MS;
    if (supervisor->awaits_container || supervisor->spec.check)
        return;
    supervisor->checker_ms = INT64_MAX;
    announce(supervisor);
}

static enum start_step become_program(const struct supervisor *supervisor, int output);

/* Starts the check, or ends one that takes too long. */
static void check_health(struct supervisor *supervisor, int64_t now_ms)
{
    if (supervisor->checker) {
        kill(-supervisor->checker, SIGKILL);
        supervisor->is_check_late = true;
        supervisor->checker_ms = now_ms + HIVE_CHECK_EVERY_MS;
        return;
    }
    int output[2] = {-1, -1};
    if (supervisor->check_pipe >= 0)
        close(supervisor->check_pipe);
    hive_buffer_clear(&supervisor->check_said);
    supervisor->is_check_late = false;
    supervisor->checker_ms = now_ms + HIVE_CHECK_MS;
    supervisor->checker = pipe2(output, O_CLOEXEC) < 0 ? -1 : fork();
    supervisor->check_error = supervisor->checker < 0 ? errno : 0;
    if (supervisor->checker == 0) {
        char *argv[] = {(char[]){"/bin/sh"}, (char[]){"-c"}, hive_strdup(supervisor->spec.check), NULL};
        struct supervisor checker = *supervisor;
        checker.spec.argv = argv;
        checker.is_container = false;
        enum start_step step = become_program(&checker, output[1]);
        dprintf(output[1], "cannot %s: %s\n", step == STEP_CWD ? "change to its directory" : "start",
                strerror(errno));
        _exit(NOT_FOUND);
    }
    supervisor->check_pipe = output[0];
    if (output[0] >= 0) {
        fcntl(output[0], F_SETFL, O_NONBLOCK);
        close(output[1]);
    }
    if (supervisor->checker < 0)
        take_check(supervisor, W_EXITCODE(EXIT_FAILURE, 0));
}

/* Kills a check that is still running. Returns true once all its processes are gone. */
static bool end_check(const struct supervisor *supervisor)
{
    if (supervisor->checker)
        kill(supervisor->checker, SIGKILL);
    return !supervisor->checker && !supervisor->last_check;
}

/* Takes the status of ended processes. Returns false when there are none left at all. */
static bool reap(struct supervisor *supervisor)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == supervisor->checker) {
            supervisor->last_check = pid;
            take_check(supervisor, status);
        }
        if (pid != supervisor->program)
            continue;
        supervisor->program = 0;
        supervisor->wait_status = status;
    }
    /* What checks leave in the background would add up. */
    if (supervisor->last_check && !hive_process_kill_children(supervisor->last_check))
        supervisor->last_check = 0;
    return pid == 0;
}

/* ---- start ---- */

/* A program may bind its port late, or only for UDP. So that no other task gets it meanwhile, this process
 * keeps a Unix socket with a name for it until its end. Returns false if another one has that name. */
static bool reserve_port(int port)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    int bytes = snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "hive-port-%d", port);
    int holder = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(holder, (struct sockaddr *)&name,
             (socklen_t)offsetof(struct sockaddr_un, sun_path) + 1 + (socklen_t)bytes) == 0)
        return true;
    close(holder);
    return false;
}

static bool is_taken(int family, int type, uint16_t port)
{
    struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    int probe = socket(family, type | SOCK_CLOEXEC, 0);
    if (probe < 0)
        return false;
    setsockopt(probe, IPPROTO_IPV6, IPV6_V6ONLY, &(int){1}, sizeof(int));
    int result = family == AF_INET ? bind(probe, (struct sockaddr *)&ipv4, sizeof ipv4)
                                   : bind(probe, (struct sockaddr *)&ipv6, sizeof ipv6);
    bool is_in_use = result < 0 && errno == EADDRINUSE;
    close(probe);
    return is_in_use;
}

/* A port that is free, or a negative errno. `*bound` is a socket that has it, or -1. Anybody can take the
 * names of reservations, so after some attempts, it does without one. */
static int choose_port(int *bound)
{
    for (int attempt = 1;; attempt++) {
        struct sockaddr_in address = {.sin_family = AF_INET};
        socklen_t bytes = sizeof address;
        *bound = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (bind(*bound, (struct sockaddr *)&address, bytes) < 0 ||
            getsockname(*bound, (struct sockaddr *)&address, &bytes) < 0)
            return -errno;
        uint16_t port = ntohs(address.sin_port);
        bool is_free = !is_taken(AF_INET, SOCK_DGRAM, port) && !is_taken(AF_INET6, SOCK_DGRAM, port) &&
                       !is_taken(AF_INET6, SOCK_STREAM, port);
        if ((is_free && reserve_port(port)) || attempt == PORT_ATTEMPTS)
            return port;
        close(*bound);
    }
}

/* Chooses a free port for each name. A program that is no task could take it before this one does, but the
 * kernel gives out such ports in a random order. */
static int choose_ports(struct supervisor *supervisor)
{
    char *ports = supervisor->status.ports;
    const cJSON *name;
    int sockets[HIVE_TASK_PORTS_BYTES], count = 0, result = 0;
    size_t used = 0;
    cJSON_ArrayForEach(name, supervisor->spec.ports) {
        int port = choose_port(&sockets[count++]);
        result = port < 0 ? port : 0;
        used += (size_t)snprintf(ports + used, sizeof supervisor->status.ports - used, "%s%s=%d",
                                 used ? " " : "", name->valuestring, port);
        if (result || used >= sizeof supervisor->status.ports)
            break;
    }
    while (count > 0)
        close(sockets[--count]);
    if (used >= sizeof supervisor->status.ports)
        result = -E2BIG;
    return result;
}

/* Sets $PORT_NAME for each port, and replaces it in the arguments, since there is no shell that would do
 * that. */
static void pass_ports(const struct supervisor *supervisor)
{
    char ports[HIVE_TASK_PORTS_BYTES], *rest = ports;
    memcpy(ports, supervisor->status.ports, sizeof ports);
    for (char *port; *ports && (port = strsep(&rest, " "));) {
        char *number = strchr(port, '=');
        *number++ = '\0';
        char *variable = hive_format("$PORT_%s", port);
        size_t bytes = strlen(variable);
        setenv(variable + 1, number, 1);
        for (char **word = supervisor->spec.argv; *word; word++)
            for (char *at = *word; (at = strstr(at, variable));) {
                if (at[bytes] == '_' || isalnum((unsigned char)at[bytes])) { /* a longer name */
                    at += bytes;
                    continue;
                }
                char *whole = hive_format("%.*s%s%s", (int)(at - *word), *word, number, at + bytes);
                at = whole + (at - *word);
                *word = whole;
            }
    }
}

/* Becomes the user that the program wants. Its own directory is below one that only the drone's user can
 * enter, so it is made the present one before. 0, or -1 and errno, which is 0 if there is no such user. */
static int become_user(const struct supervisor *supervisor)
{
    const char *name = supervisor->spec.user;
    char *end;
    unsigned long number = strtoul(name, &end, 10);
    errno = 0;
    bool is_number = !*end && number <= UINT32_MAX; /* else 2^32 would be root */
    const struct passwd *user = is_number ? getpwuid((uid_t)number) : getpwnam(name);
    if (!user)
        return -1;
    if (user->pw_uid == geteuid())
        return 0;
    struct stat output;
    if (fstat(STDOUT_FILENO, &output) == 0 && S_ISFIFO(output.st_mode) &&
        fchown(STDOUT_FILENO, user->pw_uid, user->pw_gid) < 0) /* so that it can open /dev/stdout */
        return -1;
    if (chown(supervisor->work, user->pw_uid, user->pw_gid) < 0 ||
        initgroups(user->pw_name, user->pw_gid) < 0 || setgid(user->pw_gid) < 0 || setuid(user->pw_uid) < 0)
        return -1;
    setenv("HOME", user->pw_dir, 1);
    setenv("USER", user->pw_name, 1);
    return setenv("LOGNAME", user->pw_name, 1);
}

char *supervisor_mark(struct hive_process supervisor)
{
    return hive_format("HIVE_SUPERVISOR=%d.%" PRIu64, (int)supervisor.pid, supervisor.started_at);
}

/* In the new process. Returns only if the program cannot be run: which step has failed, with the reason in
 * errno. */
static enum start_step become_program(const struct supervisor *supervisor, int output)
{
    const struct exec_spec *spec = &supervisor->spec;
    const cJSON *variable;
    struct rlimit limit;
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    cgroup_enter(supervisor->group);
    setsid();
    if (nothing < 0 || dup2(nothing, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0 ||
        dup2(output, STDERR_FILENO) < 0)
        return STEP_RUN;
    if (chdir(supervisor->work) < 0)
        return STEP_CWD;
    for (int number = 1; number < NSIG; number++)
        signal(number, SIG_DFL);
    sigprocmask(SIG_SETMASK, &supervisor->blocked, NULL);
    umask(supervisor->mask);
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur > DESCRIPTORS) {
        limit.rlim_cur = DESCRIPTORS;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    unsetenv("HIVE_TOKEN");
    setenv("PYTHONUNBUFFERED", "1", 0); /* else 'hive logs' has nothing for long, and a stop loses the rest */
    if (spec->user && become_user(supervisor) < 0)
        return STEP_USER;
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* changing the user resets it */
    cJSON_ArrayForEach(variable, spec->env) {
        setenv(variable->string, variable->valuestring, 1);
    }
    pass_ports(supervisor);
    if (!supervisor->is_container) /* see supervise */
        putenv(supervisor_mark(supervisor->status.supervisor));
    if (spec->cwd && chdir(spec->cwd) < 0)
        return STEP_CWD;
    char *directory = getcwd(NULL, 0);
    if (directory && !cJSON_GetObjectItemCaseSensitive(spec->env, "PWD"))
        setenv("PWD", directory, 1); /* else it is the drone's, which misleads make */
    free(directory);
    bool lacks_interpreter;
    errno = hive_process_exec(spec->argv, &lacks_interpreter);
    return lacks_interpreter ? STEP_INTERPRETER : STEP_RUN;
}

/* What the user may not know about a program that was not found. */
static const char *explain_missing(const struct exec_spec *spec, enum start_step step)
{
    const char *name = spec->argv[0];
    if (step == STEP_INTERPRETER)
        return HIVE_NO_INTERPRETER;
    if (strchr(name, ' ')) /* "a | b", as one word */
        return " (there is no shell: to run a line, use sh -c)";
    if (!strchr(name, '/'))
        return cJSON_GetObjectItemCaseSensitive(spec->env, "PATH")
                   ? " (it is in no directory of the $PATH that the task sets)"
                   : " (it is in no directory of the drone's $PATH)";
    return *name != '/' && !spec->cwd
               ? " (it was looked for in an empty directory: give the full path, or --cwd DIR)"
               : "";
}

static void fail(struct supervisor *supervisor, uint32_t exit_code, const char *what, const char *name,
                 int code, const char *hint)
{
    supervisor->status.state = FSM_TASK_FAILED;
    supervisor->status.is_starting = false;
    supervisor->status.exit_code = exit_code;
    snprintf(supervisor->status.detail, sizeof supervisor->status.detail, "cannot %s %.300s: %s%s", what,
             name, code ? strerror(code) : "there is no such user", hint);
}

/* Starts the program. False: it does not run, and the status says why. */
static bool start_program(struct supervisor *supervisor)
{
    const struct exec_spec *spec = &supervisor->spec;
    struct {
        enum start_step step;
        int code;
    } failed = {0};
    int output[2], failure[2];
    if (pipe2(output, O_CLOEXEC) < 0 || pipe2(failure, O_CLOEXEC) < 0) {
        fail(supervisor, FSM_NO_EXIT_CODE, "run", spec->argv[0], errno, "");
        return false;
    }
    pid_t program = fork();
    if (program == 0) {
        failed.step = become_program(supervisor, output[1]);
        failed.code = errno;
        _exit(write(failure[1], &failed, sizeof failed) == sizeof failed ? 127 : 126);
    }
    if (program < 0)
        failed.code = errno;
    close(output[1]);
    close(failure[1]);
    if (program < 0 || read(failure[0], &failed, sizeof failed) == sizeof failed) {
        if (program > 0)
            waitpid(program, NULL, 0);
        if (failed.step == STEP_CWD)
            fail(supervisor, 126, "change to the directory", spec->cwd ? spec->cwd : supervisor->work,
                 failed.code, "");
        else if (failed.step == STEP_USER)
            fail(supervisor, 126, "become the user", spec->user, failed.code, "");
        else /* the same codes as in a shell */
            fail(supervisor, failed.code == ENOENT ? 127 : 126, "run", spec->argv[0], failed.code,
                 failed.code == ENOENT ? explain_missing(spec, failed.step) : "");
        close(output[0]);
        close(failure[0]);
        return false;
    }
    close(failure[0]);
    fcntl(output[0], F_SETFL, O_NONBLOCK);
    supervisor->pipe = output[0];
    supervisor->program = program;
    return true;
}

/* ---- while it runs ---- */

/* Copies what the program has written. */
static void copy_output(struct supervisor *supervisor)
{
    char data[READ_BYTES];
    ssize_t bytes = read(supervisor->pipe, data, sizeof data);
    if (bytes > 0) {
        int result = task_output_write(&supervisor->output, data, (size_t)bytes);
        if (result)
            supervisor->output_error = result; /* the program goes on: only its output is lost */
    } else if (bytes == 0 || (errno != EAGAIN && errno != EINTR)) {
        close(supervisor->pipe);
        supervisor->pipe = -1;
    }
}

/* The output is copied meanwhile: the engine does not finish while it waits to write some. */
static void remove_container(struct supervisor *supervisor)
{
    if (supervisor->is_removed)
        return;
    supervisor->is_removed = true;
    struct pollfd events[] = {{.fd = supervisor_begin_removal(supervisor->directory), .events = POLLIN},
                              {.events = POLLIN}};
    if (events[0].fd < 0)
        return;
    while (!events[0].revents) {
        events[1].fd = supervisor->pipe;
        if (poll(events, 2, -1) > 0 && events[1].revents)
            copy_output(supervisor);
    }
    close(events[0].fd);
}

/* The drone, and the longest grace period that programs get when it stops. */
static struct hive_process read_drone(const struct supervisor *supervisor, int64_t *max_grace_ms)
{
    struct hive_buffer text = {0};
    struct hive_process drone = {0};
    char *path = hive_format("%s/../" SUPERVISOR_DRONE_FILE, supervisor->directory);
    *max_grace_ms = INT64_MAX;
    if (hive_file_read(path, 100, &text, NULL) == 0 && text.size) {
        char *end;
        drone.pid = (pid_t)strtol(text.data, &end, 10);
        drone.started_at = strtoull(end, &end, 10);
        *max_grace_ms = strtoll(end, NULL, 10);
    }
    free(path);
    hive_buffer_finish(&text);
    return drone;
}

static bool is_drone_alive(const struct supervisor *supervisor)
{
    int64_t max_grace_ms;
    struct hive_process drone = read_drone(supervisor, &max_grace_ms);
    /* A frozen drone has lost its tasks, too. */
    return hive_process_is_alive(drone) && !hive_process_is_stopped(drone);
}

/* A task whose drone does not return is given to another one, so it must not run on here. */
static void check_drone(struct supervisor *supervisor, int64_t now_ms)
{
    supervisor->check_ms = now_ms + CHECK_MS;
    if (access(supervisor->directory, F_OK) < 0 && errno == ENOENT)
        stop_task(supervisor, REASON_DRONE_GONE, 0); /* the drone's data was removed, as with its cluster */
    else if (is_drone_alive(supervisor))
        supervisor->drone_seen_ms = now_ms;
    else if (now_ms - supervisor->drone_seen_ms >= HIVE_TASK_ORPHAN_MS)
        stop_task(supervisor, REASON_DRONE_GONE, supervisor->spec.grace_ms);
}

static void take_signal(struct supervisor *supervisor)
{
    struct signalfd_siginfo info;
    int64_t grace_ms = supervisor->spec.grace_ms, max_grace_ms;
    if (read(supervisor->signals, &info, sizeof info) != sizeof info)
        return;
    if (info.ssi_signo == SIGTERM)
        stop_task(supervisor, REASON_STOPPED, grace_ms);
    if (info.ssi_signo != SIGUSR2)
        return;
    read_drone(supervisor, &max_grace_ms);
    stop_task(supervisor, REASON_DRONE_STOPPED, grace_ms < max_grace_ms ? grace_ms : max_grace_ms);
}

/* Neither its grace period nor the removal of its files must count as time for which the program has stayed
 * up. */
static void report_ending(struct supervisor *supervisor)
{
    bool is_ending = !supervisor->program || supervisor->reason == REASON_UNHEALTHY;
    if (!is_ending || supervisor->status.is_ending)
        return;
    supervisor->status.is_ending = true;
    task_status_write(supervisor->directory, &supervisor->status);
}

/* The program has left processes behind. At `stop_ms`, they are stopped with REASON_ENDED. */
static void linger(struct supervisor *supervisor, int64_t now_ms)
{
    int64_t stop_ms = now_ms + LINGER_MS;
    if (stop_ms < supervisor->stop_ms)
        supervisor->stop_ms = stop_ms;
}

/* Such as daemons that the checks of a container have started. */
static void kill_marked(const struct supervisor *supervisor)
{
    char *mark = supervisor_mark(supervisor->status.supervisor);
    hive_process_signal_marked(mark, SIGKILL);
    free(mark);
}

static void kill_task(struct supervisor *supervisor)
{
    if (!supervisor->is_container) {
        hive_process_signal_descendants(0, SIGKILL);
        cgroup_kill(supervisor->group);
        return;
    }
    remove_container(supervisor);
    if (supervisor->program)
        kill(-supervisor->program, SIGKILL);
}

/* Until nothing of the task runs any more. Of a container, only the engine's client and the checks count: the
 * engine may start processes that serve other containers, too, such as a name server. */
static void supervise(struct supervisor *supervisor)
{
    while (reap(supervisor)) {
        int64_t now_ms = hive_clock_monotonic_ms(), due_ms = supervisor->check_ms;
        if (supervisor->is_container && !supervisor->program && end_check(supervisor))
            break;
        if (!supervisor->program && supervisor->reason == REASON_NONE && end_check(supervisor))
            linger(supervisor, now_ms);
        if (now_ms >= supervisor->stop_ms)
            stop_task(supervisor, REASON_TIMEOUT, supervisor->spec.grace_ms);
        if (now_ms >= supervisor->check_ms)
            check_drone(supervisor, now_ms);
        if (supervisor->reason != REASON_NONE || !supervisor->program)
            supervisor->checker_ms = INT64_MAX;
        else if (now_ms >= supervisor->checker_ms && supervisor->awaits_container)
            await_container(supervisor, now_ms);
        else if (now_ms >= supervisor->checker_ms)
            check_health(supervisor, now_ms);
        report_ending(supervisor);
        if (now_ms >= supervisor->kill_ms) {
            kill_task(supervisor);
            /* Each look at all processes costs time, and one that waits for a dead disk cannot be killed. */
            supervisor->kill_ms = now_ms + supervisor->kill_pause_ms;
            supervisor->kill_pause_ms *= supervisor->kill_pause_ms < CHECK_MS ? 2 : 1;
        }
        if (supervisor->stop_ms < due_ms)
            due_ms = supervisor->stop_ms;
        if (supervisor->kill_ms < due_ms)
            due_ms = supervisor->kill_ms;
        if (supervisor->checker_ms < due_ms)
            due_ms = supervisor->checker_ms;
        struct pollfd events[] = {{.fd = supervisor->signals, .events = POLLIN},
                                  {.fd = supervisor->pipe, .events = POLLIN},
                                  {.fd = supervisor->check_pipe, .events = POLLIN}};
        now_ms = hive_clock_monotonic_ms();
        poll(events, 3, due_ms > now_ms ? (int)(due_ms - now_ms) : 0);
        if (events[0].revents)
            take_signal(supervisor);
        if (events[1].revents)
            copy_output(supervisor);
        if (events[2].revents)
            read_check(supervisor);
    }
    for (struct pollfd rest = {.fd = supervisor->pipe, .events = POLLIN};
         supervisor->pipe >= 0 && poll(&rest, 1, 0) > 0;)
        copy_output(supervisor);
    task_output_end(&supervisor->output);
}

/* ---- the end ---- */

static const char *explain_container_exit(const struct supervisor *supervisor, int exit_code)
{
    if (exit_code == NO_ENGINE && !has_container(supervisor))
        return ": the engine could not start the container, and 'hive logs' shows why";
    return exit_code == 128 + SIGKILL && supervisor->spec.memory_mb
               ? ": killed, perhaps because it was out of memory"
               : "";
}

static void describe_end(struct supervisor *supervisor)
{
    struct task_status *status = &supervisor->status;
    int code = supervisor->wait_status;
    char detail[HIVE_ERROR_BYTES / 2] = "";
    status->exit_code = WIFEXITED(code) ? (uint32_t)WEXITSTATUS(code) : FSM_NO_EXIT_CODE;
    status->signal = WIFSIGNALED(code) ? (uint32_t)WTERMSIG(code) : 0;
    status->state = code == 0 ? FSM_TASK_SUCCEEDED : FSM_TASK_FAILED;
    status->is_starting = status->is_ending = false;
    if (WIFSIGNALED(code))
        describe_signal(WTERMSIG(code), detail, sizeof detail);
    else if (code)
        snprintf(detail, sizeof detail, "exit code %d%s", WEXITSTATUS(code),
                 supervisor->is_container ? explain_container_exit(supervisor, WEXITSTATUS(code)) : "");
    if (code && cgroup_is_out_of_memory(supervisor->group))
        snprintf(detail, sizeof detail, "out of memory%s",
                 supervisor->spec.memory_mb ? ": it has reached its limit" : "");
    switch (supervisor->reason) {
    case REASON_NONE:
        break;
    case REASON_ENDED:
        if (code == 0)
            snprintf(detail, sizeof detail, FSM_LEFT_BEHIND);
        break;
    case REASON_TIMEOUT:
        status->state = FSM_TASK_FAILED;
        snprintf(detail, sizeof detail, "stopped after its timeout of %g s",
                 (double)supervisor->spec.timeout_ms / 1000);
        break;
    case REASON_UNHEALTHY:
        status->state = FSM_TASK_FAILED;
        snprintf(detail, sizeof detail, "stopped because its health check failed: %s",
                 supervisor->check_failure);
        break;
    case REASON_STOPPED:
        status->state = FSM_TASK_STOPPED;
        break;
    case REASON_DRONE_STOPPED:
    case REASON_DRONE_GONE:
        status->state = FSM_TASK_LOST;
        snprintf(detail, sizeof detail, "%s",
                 supervisor->reason == REASON_DRONE_GONE ? "its drone ended and did not return"
                                                         : "its drone was stopped");
        break;
    }
    snprintf(status->detail, sizeof status->detail, "%s%s%s%s", detail,
             *detail && supervisor->output_error ? "; " : "",
             supervisor->output_error ? FSM_OUTPUT_LOST ": " : "",
             supervisor->output_error ? strerror(-supervisor->output_error) : "");
}

/* Reads a command from a file of the directory. The caller releases both. */
static int read_spec(const char *directory, const char *name, cJSON **document, struct exec_spec *spec)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/%s", directory, name);
    int result = hive_file_read(path, SPEC_BYTES, &text, NULL);
    *document = result ? NULL : hive_json_parse_object(text.data, text.size, NULL);
    *spec = (struct exec_spec){0};
    if (!result)
        result = exec_spec_read(*document, spec, NULL);
    hive_buffer_finish(&text);
    free(path);
    return result;
}

int supervisor_begin_removal(const char *directory)
{
    /* The shell in the background has the pipe until the command has ended. */
    char *const shell[] = {(char[]){"sh"}, (char[]){"-c"}, (char[]){"(\"$0\" \"$@\" >/dev/null; echo) &"}};
    const size_t first = sizeof shell / sizeof *shell;
    cJSON *document;
    struct exec_spec spec;
    posix_spawn_file_actions_t files;
    pid_t pid;
    int done[2] = {-1, -1};
    if (read_spec(directory, SUPERVISOR_REMOVAL_FILE, &document, &spec) == 0 && pipe2(done, O_CLOEXEC) == 0) {
        size_t count = 0;
        while (spec.argv[count])
            count++;
        char **argv = hive_calloc(first + count + 1, sizeof *argv);
        memcpy(argv, shell, sizeof shell);
        memcpy(argv + first, spec.argv, count * sizeof *argv);
        posix_spawn_file_actions_init(&files);
        posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
        posix_spawn_file_actions_adddup2(&files, done[1], STDOUT_FILENO);
        posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
        if (posix_spawnp(&pid, argv[0], &files, NULL, argv, environ) == 0)
            waitpid(pid, NULL, 0);
        posix_spawn_file_actions_destroy(&files);
        free(argv);
        close(done[1]);
    }
    exec_spec_finish(&spec);
    cJSON_Delete(document);
    return done[0];
}

void supervisor_remove_work(const char *work)
{
    /* If the program has mounted something here, those files are not its own. */
    if (rmdir(work) < 0 && errno != EBUSY)
        hive_file_remove_tree(work, NULL);
}

/* On an error, the program runs without limits. */
static void make_group(struct supervisor *supervisor, struct hive_error *error)
{
    const struct exec_spec *spec = &supervisor->spec;
    char *group = task_directory_read(supervisor->directory, SUPERVISOR_GROUP_FILE);
    if (*group == '/') {
        cgroup_create(group, spec->cpus_milli, spec->memory_mb, error);
        supervisor->group = hive_strdup(group);
    } else {
        snprintf(error->message, sizeof error->message, "%s", group);
    }
    free(group);
}

/* Called when the program runs: the detail says if it has no limits although it should. */
static void check_limits(struct supervisor *supervisor, struct hive_error *error)
{
    if (!*error->message && supervisor->group && !cgroup_has(supervisor->group, supervisor->program))
        hive_error_set(error, -EPERM, "it cannot enter its cgroup");
    if (*error->message && (supervisor->spec.cpus_milli || supervisor->spec.memory_mb))
        snprintf(supervisor->status.detail, sizeof supervisor->status.detail,
                 "not limited to the CPUs and memory it has reserved: %.300s", error->message);
}

/* For the drone, in case this process is killed. If it cannot be written, the program runs nevertheless. */
static void record_session(const struct supervisor *supervisor)
{
    char *name = hive_process_session_name(supervisor->program);
    if (name)
        task_directory_write(supervisor->directory, SUPERVISOR_SESSION_FILE, name, strlen(name));
    free(name);
}

/* The disk is full, or the user's quota or limit is reached. */
static bool lacks_room(int result)
{
    return result == -ENOSPC || result == -EDQUOT || result == -EFBIG;
}

/* Returns 0, or a negative errno if the program was not started because its directory or status cannot be
 * written. Without the status, a later drone could neither find the program nor stop it. */
static int run(struct supervisor *supervisor)
{
    int chosen = choose_ports(supervisor);
    supervisor->status.state = FSM_TASK_RUNNING;
    supervisor->status.is_starting = true;
    supervisor->work = hive_format("%s/" SUPERVISOR_WORK_DIRECTORY, supervisor->directory);
    int written = mkdir(supervisor->work, 0700) < 0 && errno != EEXIST ? -errno : 0;
    if (!written)
        written = task_status_write(supervisor->directory, &supervisor->status);
    if (written) {
        free(supervisor->work);
        return written;
    }
    struct hive_error error = {{0}};
    make_group(supervisor, &error);
    if (chosen)
        fail(supervisor, FSM_NO_EXIT_CODE, "choose ports for", supervisor->spec.argv[0], -chosen, "");
    bool is_running = !chosen && start_program(supervisor);
    if (is_running) {
        record_session(supervisor);
        check_limits(supervisor, &error);
        supervisor->awaits_container = supervisor->is_container;
        supervisor->status.is_starting = supervisor->is_container || supervisor->spec.check;
        if (supervisor->status.is_starting)
            task_status_write(supervisor->directory, &supervisor->status);
        else
            announce(supervisor);
    }
    int64_t now_ms = hive_clock_monotonic_ms();
    supervisor->check_ms = supervisor->drone_seen_ms = now_ms;
    supervisor->kill_ms = INT64_MAX;
    supervisor->kill_pause_ms = KILL_AGAIN_MS;
    supervisor->stop_ms = supervisor->spec.timeout_ms ? now_ms + supervisor->spec.timeout_ms : INT64_MAX;
    supervisor->checker_ms = supervisor->status.is_starting ? now_ms : INT64_MAX;
    supervisor->start_ms = now_ms + HIVE_CHECK_START_MS;
    if (is_running) {
        supervise(supervisor);
        report_ending(supervisor);
        if (supervisor->is_container && supervisor->spec.check)
            kill_marked(supervisor);
        cgroup_kill(supervisor->group);
        describe_end(supervisor);
        /* If the client was stopped or killed, or has lost its engine, the container may still be there. */
        if (supervisor->is_container && (supervisor->reason != REASON_NONE || supervisor->status.signal ||
                                         supervisor->status.exit_code == NO_ENGINE))
            remove_container(supervisor);
    }
    cgroup_remove(supervisor->group);
    supervisor_remove_work(supervisor->work);
    /* There may be room again later: without the status, the drone would only know that the task is lost. */
    while (lacks_room(written = task_status_write(supervisor->directory, &supervisor->status)) ||
           hive_error_is_shortage(written))
        poll(NULL, 0, CHECK_MS);
    free(supervisor->work);
    free(supervisor->group);
    hive_buffer_finish(&supervisor->check_said);
    free(supervisor->check_failure);
    return 0;
}

bool supervisor_runs_elsewhere(struct hive_process supervisor, const char *directory)
{
    char path[32];
    struct stat actual, expected;
    snprintf(path, sizeof path, "/proc/%d/cwd", (int)supervisor.pid);
    return stat(path, &actual) == 0 && stat(directory, &expected) == 0 && hive_process_is_alive(supervisor) &&
           (actual.st_dev != expected.st_dev || actual.st_ino != expected.st_ino);
}

int supervisor_main(const char *directory)
{
    sigset_t handled, signals;
    mode_t mask = umask(077);
    close_range(STDERR_FILENO + 1, ~0U, 0);
    if (chdir(directory) < 0) /* see supervisor_runs_elsewhere */
        return EXIT_FAILURE;
    signal(SIGXFSZ, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGUSR1, SIG_IGN);
    signal(SIGCHLD, SIG_DFL); /* if it were ignored, ended processes would have no status */
    sigemptyset(&signals);
    sigemptyset(&handled);
    sigaddset(&handled, SIGCHLD);
    sigaddset(&handled, SIGTERM);
    sigaddset(&handled, SIGUSR2);
    sigprocmask(SIG_BLOCK, &handled, NULL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    struct supervisor supervisor = {
        .directory = directory,
        .status = {.supervisor = hive_process_of(getpid()), .exit_code = FSM_NO_EXIT_CODE},
        .output = {.directory = directory, .most = HIVE_TASK_OUTPUT_BYTES, .file = -1},
        .pipe = -1,
        .check_pipe = -1,
        .blocked = signals,
        .mask = mask,
        .signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK),
    };
    /* Without a valid specification there is nothing to report to: the directory is gone, or not the
     * drone's. */
    int result = read_spec(directory, "spec", &supervisor.document, &supervisor.spec), started = 0;
    char *removal = hive_format("%s/" SUPERVISOR_REMOVAL_FILE, directory);
    supervisor.is_container = access(removal, F_OK) == 0;
    free(removal);
    int claimed = result ? result : task_directory_claim(directory);
    if (!claimed)
        started = run(&supervisor);
    else if (lacks_room(claimed))
        started = claimed;
    exec_spec_finish(&supervisor.spec);
    cJSON_Delete(supervisor.document);
    return result ? EXIT_FAILURE : -started;
}
