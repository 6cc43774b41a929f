/* The supervisor has no threads, so its child may call any function. It reports a failure through a pipe that
 * exec closes. */
#include "supervisor/launch.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/task_files.h"
#include "hive/memory.h"
#include "project/cache.h"
#include "project/unpack.h"
#include "supervisor/cgroup.h"
#include "supervisor/data_access.h"

#define DESCRIPTORS 1024 /* the usual soft limit: programs that use select() rely on it */

/* Sets an environment variable, and expands references to it in the program's arguments and in other
 * variables, as in PORT=$PORT_http. */
static void pass_variable(const struct launch *launch, const char *name, const char *value)
{
    setenv(name, value, 1);
    for (char **word = launch->spec->argv; *word; word++)
        *word = exec_spec_expand(*word, name, value);
    cJSON *variable;
    cJSON_ArrayForEach(variable, launch->spec->env) {
        if (strcmp(name, EXEC_SPEC_DATA) != 0 &&
            !exec_spec_takes_ports(launch->spec->env_without_ports, variable->string))
            continue;
        variable->valuestring = exec_spec_expand(variable->valuestring, name, value);
        setenv(variable->string, variable->valuestring, 1);
    }
}

static void pass_ports(const struct launch *launch)
{
    char ports[HIVE_TASK_PORTS_BYTES], *rest = ports;
    memcpy(ports, launch->ports, sizeof ports);
    for (char *port; *ports && (port = strsep(&rest, " "));) {
        char *name = hive_format("PORT_%s", strsep(&port, "="));
        pass_variable(launch, name, port);
        free(name);
    }
}

static const struct passwd *find_user(const char *name)
{
    char *end;
    unsigned long number = strtoul(name, &end, 10);
    errno = 0;
    bool is_number = !*end && number <= UINT32_MAX; /* else 2^32 would be root */
    return is_number ? getpwuid((uid_t)number) : getpwnam(name);
}

static bool has_files(const struct exec_spec *spec)
{
    return spec->files || spec->project;
}

/* Switches this process to the program's user, and gives that user access to the task's streams and
 * directories. The working directory lies below one that only the drone's user can enter, so the caller
 * changes to it first. Returns 0, or -1 with errno set, which is 0 if there is no such user. */
static int become_user(const struct launch *launch)
{
    const struct passwd *user = find_user(launch->spec->user);
    if (!user)
        return -1;
    if (user->pw_uid == geteuid())
        return 0;
    struct stat stream;
    for (int i = STDIN_FILENO; i <= STDERR_FILENO; i++)
        if (fstat(i, &stream) == 0 && (S_ISFIFO(stream.st_mode) || isatty(i)) &&
            fchown(i, user->pw_uid, user->pw_gid) < 0) /* so that it can open /dev/stdout */
            return -1;
    const char *work = launch->spec->cwd ? "" : launch->work;
    if ((*launch->data && data_access_grant(launch->data, user->pw_uid, user->pw_gid) < 0) ||
        (*work && !launch->is_guest && data_access_grant(work, user->pw_uid, user->pw_gid) < 0) ||
        chown(launch->work, user->pw_uid, user->pw_gid) < 0 || initgroups(user->pw_name, user->pw_gid) < 0 ||
        setgid(user->pw_gid) < 0)
        return -1;
    data_access_open_way((const char *[]){launch->data, work}, user->pw_uid);
    if (setuid(user->pw_uid) < 0)
        return -1;
    setenv("HOME", user->pw_dir, 1);
    setenv("USER", user->pw_name, 1);
    return setenv("LOGNAME", user->pw_name, 1);
}

/* Resets all signals to their default actions, and unblocks them. It uses the system call, because glibc's
 * posix_spawn has left its own signals, 32 and 33, ignored, and its sigaction refuses to change them. */
static void reset_signals(void)
{
    static const struct sigaction by_default; /* zeros mean the same in the kernel's smaller struct */
    for (int number = 1; number < NSIG; number++)
        syscall(SYS_rt_sigaction, number, &by_default, NULL, NSIG / CHAR_BIT);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Writes the files of the task's description into the current directory. Returns false, with errno set, if
 * that fails. A container may run as any user, so its files are open to all; other users cannot pass the
 * task's directory above them. */
static bool write_files(const struct launch *launch)
{
    if (launch->is_container && chmod(".", 0777) < 0)
        return false;
    errno = -hive_task_files_write(launch->spec->files, launch->is_container ? 0777 : 0755);
    return !errno;
}

/* Gives this child process the task's streams, user, directory, environment and limits, and executes the
 * program. Returns only after a failure, with the step that has failed and the reason in errno. In `streams`,
 * -1 means an empty input, or errors that go to the output. */
static enum start_step launch_become(const struct launch *launch, const int streams[3])
{
    const struct exec_spec *spec = launch->spec;
    const cJSON *variable;
    struct rlimit limit;
    int input = streams[STDIN_FILENO] >= 0 ? streams[STDIN_FILENO] : open("/dev/null", O_RDONLY | O_CLOEXEC);
    int output = streams[STDOUT_FILENO],
        errors = streams[STDERR_FILENO] >= 0 ? streams[STDERR_FILENO] : output;
    cgroup_enter(launch->group);
    setsid();
    if (input < 0 || dup2(input, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0 ||
        dup2(errors, STDERR_FILENO) < 0)
        return STEP_RUN;
    if (chdir(launch->work) < 0)
        return STEP_CWD;
    umask(launch->mask);
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur > DESCRIPTORS) {
        limit.rlim_cur = DESCRIPTORS;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    unsetenv("HIVE_TOKEN");
    if (spec->has_tty)
        setenv("PAGER", "cat", 1);      /* nobody can press a key */
    setenv("PYTHONUNBUFFERED", "1", 0); /* else 'hive logs' has nothing for long, and a stop loses the rest */
    if (spec->user && become_user(launch) < 0)
        return STEP_USER;
    reset_signals();                  /* setuid needs signal 33 if a library has started a thread */
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* changing the user resets it */
    if (has_files(spec) && !launch->is_guest && !write_files(launch))
        return STEP_FILES;
    cJSON_ArrayForEach(variable, spec->env) {
        setenv(variable->string, variable->valuestring, 1);
    }
    pass_ports(launch);
    if (*launch->data && spec->user && access(launch->data, W_OK) < 0)
        return STEP_DATA;
    if (*launch->data)
        pass_variable(launch, EXEC_SPEC_DATA, launch->data);
    if (!launch->is_container) /* its engine may start processes that serve others, too */
        putenv(launch->mark);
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

enum start_step launch_become_guest(const struct launch *launch, char **argv, const int streams[3])
{
    struct exec_spec spec = *launch->spec;
    struct launch guest = *launch;
    spec.argv = argv;
    spec.has_tty = false;
    guest.spec = &spec;
    guest.is_guest = true;
    return launch_become(&guest, streams);
}

/* Opens the file that execvp would run for `name`, searching $PATH. Returns NULL if there is none. */
static FILE *open_program(const char *name)
{
    const char *folders = strchr(name, '/') ? NULL : getenv("PATH");
    FILE *file = folders ? NULL : fopen(name, "re");
    for (const char *at = folders; at && !file; at = strchr(at, ':') ? strchr(at, ':') + 1 : NULL) {
        int bytes = (int)strcspn(at, ":");
        char *path = hive_format("%.*s%s%s", bytes, at, bytes ? "/" : "", name);
        file = fopen(path, "re");
        free(path);
    }
    return file;
}

void launch_explain_interpreter(const char *program, char hint[LAUNCH_HINT_BYTES])
{
    char path[160] = "";
    FILE *file = open_program(program);
    bool is_script =
        file && fscanf(file, "#!%*[ \t]") >= 0 && ftell(file) >= 2 && fscanf(file, "%159[^ \t\n]", path) == 1;
    if (file)
        fclose(file);
    if (!is_script)
        snprintf(hint, LAUNCH_HINT_BYTES,
                 " (the file exists, but its dynamic loader does not: it was built for another system)");
    else if (strchr(path, '\r'))
        snprintf(hint, LAUNCH_HINT_BYTES, " (the file exists, but its lines end with CR LF, as on Windows)");
    else
        snprintf(hint, LAUNCH_HINT_BYTES,
                 " (the file exists, but the interpreter %s in its first line does not)", path);
}

/* Returns a hint on why the task's program was not found, to be appended to the error message. The hint may
 * be empty. */
static const char *explain_missing(const struct exec_spec *spec)
{
    const char *name = spec->argv[0];
    if (strchr(name, ' ')) /* "a | b", as one word */
        return " (there is no shell: to run a line, use sh -c)";
    if (!strchr(name, '/'))
        return cJSON_GetObjectItemCaseSensitive(spec->env, "PATH")
                   ? " (it is in no directory of the $PATH that the task sets)"
                   : " (it is in no directory of the drone's $PATH)";
    return *name != '/' && !spec->cwd && !has_files(spec)
               ? " (it was looked for in an empty directory: give the full path, or --cwd DIR)"
               : "";
}

void launch_fail(struct task_status *status, uint32_t exit_code, const char *what, const char *name, int code,
                 const char *hint)
{
    status->state = FSM_TASK_FAILED;
    status->is_starting = false;
    status->exit_code = exit_code;
    char *detail = hive_format("cannot %s %.300s: %s%s", what, name,
                               code ? strerror(code) : "there is no such user", hint);
    snprintf(status->detail, sizeof status->detail, "%s", detail);
    free(detail);
}

/* Unpacks the task's project from the cache into its working directory. Returns false, with the reason in
 * `status`, if that fails. The supervisor does this because only the drone's user can read the cache. The
 * program's user gets the directory afterwards. */
static bool write_project(const struct launch *launch, struct task_status *status)
{
    const struct passwd *user = launch->spec->user && geteuid() == 0 ? find_user(launch->spec->user) : NULL;
    char *directory = hive_format("%s/..", launch->work), *cache = cache_beside(directory);
    struct unpack unpack = {cache, launch->spec->project, launch->work,
                            .is_for_anybody = launch->is_container};
    struct hive_error error;
    if (user) {
        unpack.has_owner = true;
        unpack.user = user->pw_uid;
        unpack.group = user->pw_gid;
    }
    int result = unpack_project(&unpack, &error);
    if (result) {
        status->state = FSM_TASK_FAILED;
        status->is_starting = false;
        status->exit_code = 126;
        snprintf(status->detail, sizeof status->detail, "cannot write its files: %.400s", error.message);
    }
    free(cache);
    free(directory);
    return !result;
}

pid_t launch_program(const struct launch *launch, const int streams[3], struct task_status *status)
{
    const struct exec_spec *spec = launch->spec;
    struct {
        enum start_step step;
        int code;
        char hint[LAUNCH_HINT_BYTES];
    } failed = {0};
    int failure[2];
    if (spec->project && !write_project(launch, status))
        return 0;
    if (pipe2(failure, O_CLOEXEC) < 0) {
        launch_fail(status, FSM_NO_EXIT_CODE, "run", spec->argv[0], errno, "");
        return 0;
    }
    pid_t program = fork();
    if (program == 0) {
        failed.step = launch_become(launch, streams);
        failed.code = errno;
        if (failed.step == STEP_INTERPRETER)
            launch_explain_interpreter(spec->argv[0], failed.hint);
        _exit(write(failure[1], &failed, sizeof failed) == sizeof failed ? 127 : 126);
    }
    if (program < 0)
        failed.code = errno;
    for (int i = STDIN_FILENO; i <= STDERR_FILENO; i++)
        if (streams[i] >= 0)
            close(streams[i]);
    close(failure[1]);
    if (program < 0 || read(failure[0], &failed, sizeof failed) == sizeof failed) {
        if (program > 0)
            waitpid(program, NULL, 0);
        if (failed.step == STEP_CWD)
            launch_fail(status, 126, "change to the directory", spec->cwd ? spec->cwd : launch->work,
                        failed.code, "");
        else if (failed.step == STEP_USER)
            launch_fail(status, 126, "become the user", spec->user, failed.code, "");
        else if (failed.step == STEP_FILES)
            launch_fail(status, 126, "write its files to", launch->work, failed.code, "");
        else if (failed.step == STEP_DATA)
            launch_fail(status, 126, "write to", launch->data, failed.code,
                        " (give the drone a --data-dir, or the launcher an $XDG_STATE_HOME, that this user "
                        "can reach)");
        else /* the same codes as in a shell */
            launch_fail(status, failed.code == ENOENT ? 127 : 126, "run", spec->argv[0], failed.code,
                        failed.code == ENOENT && !*failed.hint ? explain_missing(spec) : failed.hint);
        program = 0;
    }
    close(failure[0]);
    return program;
}

void launch_describe_signal(int number, char *text, size_t bytes)
{
    const char *name = sigabbrev_np(number);
    if (name)
        snprintf(text, bytes, "ended by SIG%s", name);
    else /* a real-time signal */
        snprintf(text, bytes, "ended by signal %d", number);
}
