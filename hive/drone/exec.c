/* One thread watches the supervisors of all running programs. A supervisor closes a pipe once its program
 * runs, and ends once the result is in the task's directory.
 *
 * `lock` guards the two lists. The task runner calls `stop` with its own lock held, so nothing here calls the
 * task runner with `lock` held. */
#include "drone/exec.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/pidfd.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "drone/container.h"
#include "drone/drivers.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "supervisor/cgroup.h"
#include "supervisor/supervisor.h"
#include "supervisor/task_directory.h"

/* For programs that still run when the drone cannot wait for them any more. */
#define STOP_MS 1000

/* The signal that ends the programs is repeated, since it cannot be sent without a free descriptor. */
#define END_AGAIN_MS 1000

/* For supervisors that were started just before the last drone ended. */
#define CLAIMED_MS 1000

/* How often to check programs whose end or health nothing reports. */
#define LOOK_MS     200
#define OLD_LOOK_MS 1000 /* for those that have stayed up */

/* For what is left of a task whose supervisor was killed: a container engine can hang. */
#define CLEAN_UP_MS 10000

/* The disk blocks of an ended task's directory and its small files. */
#define SMALL_FILES_BYTES ((uint64_t)24 * 1024)

/* A running program. */
struct program {
    TAILQ_ENTRY(program) link;
    struct task *task;
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    char *directory;
    struct hive_process supervisor;
    /* Readable when the supervisor has ended. If it was killed: once the container is removed; -1: it is. */
    int end;
    /* Readable when the program runs; -1: it does, or an earlier drone had the pipe. */
    int begin;
    /* Its status is read until it is healthy: an earlier drone has started it, or a read has failed. */
    bool is_starting;
    /* Monotonic. Its status is read to see whether it is ending, more often during the first
     * HIVE_UPDATE_UP_MS: until when, and when next. 0: not now. */
    int64_t young_until_ms, look_ms;
    /* Monotonic: how long to wait until nothing of the task is left; 0: the supervisor was not killed. */
    int64_t clean_up_ms;
    /* The supervisor has ended, but there was no descriptor or memory to read its result. */
    bool is_unread;
};

/* The directory of a program that has ended. */
struct remains {
    TAILQ_ENTRY(remains) link;
    char *directory;
    uint64_t bytes;
};

struct exec {
    struct driver exec, container;
    bool allow_exec;
    struct machine *machine;
    char *run_arguments;
    char *groups; /* control group for those of the tasks; NULL: there are none, because of the problem */
    struct hive_error group_problem;
    struct hive_error start_problem; /* why the last program could not be started; empty: it was */
    struct task_runner *task_runner;
    char *directory; /* of the tasks */
    int capacity;
    bool keep;
    int64_t max_grace_ms;
    int64_t end_again_ms; /* monotonic: when to tell the programs to end again; 0: they were not told yet */
    int drone_lock;       /* no two drones use the same directory */
    int wake;
    pthread_t thread;
    bool is_stopping;
    int64_t stop_ms; /* monotonic: do not wait longer */
    pthread_mutex_t lock;
    TAILQ_HEAD(, program) programs;
    TAILQ_HEAD(, remains) ended; /* oldest first */
    size_t ended_count;
    uint64_t ended_bytes;
};

/* ---- ended programs ---- */

/* Removes it from the list. Call with the lock held. */
static void take_remains(struct exec *exec, struct remains *remains)
{
    TAILQ_REMOVE(&exec->ended, remains, link);
    exec->ended_count--;
    exec->ended_bytes -= remains->bytes;
}

/* NULL is allowed. Call without the lock, as this can take long. */
static void delete_remains(struct remains *remains)
{
    if (!remains)
        return;
    hive_file_remove_tree(remains->directory, NULL);
    free(remains->directory);
    free(remains);
}

#define REMAINS_INODES 8 /* about as many files and directories stay of a task */

/* On a small disk, the outputs leave as many bytes and inodes as they take. Call with the lock held. */
static bool has_too_many_remains(const struct exec *exec)
{
    struct statvfs disk;
    return exec->ended_count > HIVE_TASK_OUTPUTS || exec->ended_bytes > HIVE_TASK_OUTPUTS_BYTES ||
           (statvfs(exec->directory, &disk) == 0 &&
            ((disk.f_blocks > 0 && exec->ended_bytes > (uint64_t)disk.f_bavail * disk.f_frsize) ||
             (disk.f_files > 0 && exec->ended_count * REMAINS_INODES > disk.f_favail)));
}

/* A task needs this much for its files and the beginning of its output. */
#define START_BYTES  ((uint64_t)64 * 1024)
#define START_INODES 16

static bool lacks_bytes(const struct exec *exec)
{
    struct statvfs disk;
    return statvfs(exec->directory, &disk) == 0 && disk.f_blocks > 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize < START_BYTES;
}

static bool lacks_inodes(const struct exec *exec)
{
    struct statvfs disk;
    return statvfs(exec->directory, &disk) == 0 && disk.f_files > 0 && disk.f_favail < START_INODES;
}

/* The status of the last tasks must stay, as the leader may not have it yet. But their outputs must not keep
 * all further tasks from starting. */
static bool make_room_to_start(struct exec *exec)
{
    if (lacks_inodes(exec))
        return false; /* dropping outputs would not help */
    bool has_room = !lacks_bytes(exec);
    pthread_mutex_lock(&exec->lock);
    for (struct remains *remains = TAILQ_FIRST(&exec->ended); remains && !has_room;
         remains = TAILQ_NEXT(remains, link)) {
        task_output_drop(remains->directory);
        exec->ended_bytes -= remains->bytes - SMALL_FILES_BYTES;
        remains->bytes = SMALL_FILES_BYTES;
        has_room = !lacks_bytes(exec);
    }
    pthread_mutex_unlock(&exec->lock);
    return has_room;
}

static void delete_oldest_remains(struct exec *exec)
{
    struct remains *oldest;
    pthread_mutex_lock(&exec->lock);
    while (exec->ended_count > (size_t)exec->capacity && has_too_many_remains(exec)) {
        take_remains(exec, oldest = TAILQ_FIRST(&exec->ended));
        pthread_mutex_unlock(&exec->lock);
        delete_remains(oldest);
        pthread_mutex_lock(&exec->lock);
    }
    pthread_mutex_unlock(&exec->lock);
}

static void *remove_work(void *work)
{
    supervisor_remove_work(work);
    free(work);
    return NULL;
}

/* A supervisor that was killed has left the working directory. It can be large, so a thread removes it. If
 * this drone ends before that, the next one continues. */
static void begin_work_removal(const char *directory)
{
    char *work = hive_format("%s/" SUPERVISOR_WORK_DIRECTORY, directory);
    pthread_t thread;
    if (access(work, F_OK) == 0 && pthread_create(&thread, NULL, remove_work, work) == 0)
        pthread_detach(thread);
    else
        free(work);
}

static void remember(struct exec *exec, char *directory)
{
    struct remains *remains = hive_calloc(1, sizeof *remains);
    begin_work_removal(directory);
    *remains =
        (struct remains){.directory = directory, .bytes = task_output_size(directory) + SMALL_FILES_BYTES};
    pthread_mutex_lock(&exec->lock);
    TAILQ_INSERT_TAIL(&exec->ended, remains, link);
    exec->ended_count++;
    exec->ended_bytes += remains->bytes;
    pthread_mutex_unlock(&exec->lock);
    delete_oldest_remains(exec);
}

/* True if the directory was that of another cluster's task, which has ended. */
static bool forget_other_cluster(struct exec *exec, const char *directory, const char *cluster)
{
    struct remains *remains;
    char *other = task_directory_read(directory, TASK_CLUSTER_FILE);
    bool is_other = *other && *cluster && strcmp(other, cluster) != 0;
    free(other);
    pthread_mutex_lock(&exec->lock);
    remains = is_other ? TAILQ_FIRST(&exec->ended) : NULL;
    while (remains && strcmp(remains->directory, directory) != 0)
        remains = TAILQ_NEXT(remains, link);
    if (remains)
        take_remains(exec, remains);
    pthread_mutex_unlock(&exec->lock);
    bool has_ended = remains;
    delete_remains(remains);
    return has_ended;
}

/* ---- running programs ---- */

static void free_program(struct program *program)
{
    if (program->begin >= 0)
        close(program->begin);
    if (program->end >= 0)
        close(program->end);
    free(program->directory);
    free(program);
}

/* Watches the program from here on. */
static void add_program(struct exec *exec, struct program *program)
{
    pthread_mutex_lock(&exec->lock);
    TAILQ_INSERT_TAIL(&exec->programs, program, link);
    pthread_mutex_unlock(&exec->lock);
    eventfd_write(exec->wake, 1);
}

static void report(struct task *task, const struct task_status *status)
{
    struct task_answer result = {.state = status->state,
                                 .detail = status->detail,
                                 .exit_code = status->exit_code,
                                 .signal = status->signal,
                                 .is_ending = status->is_ending};
    if (status->state == FSM_TASK_RUNNING)
        memcpy(result.ports, status->ports, sizeof result.ports);
    task_report_result(task, &result);
}

/* For a task whose supervisor has left no result. */
static void write_lost(const char *directory, struct task_status *status, const char *why)
{
    *status = (struct task_status){.state = FSM_TASK_LOST, .exit_code = FSM_NO_EXIT_CODE};
    snprintf(status->detail, sizeof status->detail, "%s", why);
    task_status_write(directory, status);
}

static void kill_group(const char *directory)
{
    char *group = task_directory_read(directory, SUPERVISOR_GROUP_FILE);
    if (*group == '/') {
        cgroup_kill(group);
        cgroup_remove(group);
    }
    free(group);
}

/* Returns how many processes there were. */
static size_t kill_session(const char *directory)
{
    char *session = task_directory_read(directory, SUPERVISOR_SESSION_FILE);
    size_t count = hive_process_signal_session(session, SIGKILL);
    free(session);
    return count;
}

/* For a program whose supervisor was killed. */
static void begin_clean_up(struct program *program)
{
    kill_group(program->directory);
    if (program->end >= 0)
        close(program->end);
    program->end = supervisor_begin_removal(program->directory);
    program->is_starting = false;
    program->clean_up_ms = hive_clock_monotonic_ms() + CLEAN_UP_MS;
}

/* The program was killed with its supervisor, but not a container, or what the program has started. The
 * engine needs its own processes to remove the container, so they are killed last. */
static bool is_gone(struct program *program)
{
    struct pollfd removal = {.fd = program->end, .events = POLLIN};
    if (program->end >= 0 && poll(&removal, 1, 0) <= 0)
        return false;
    if (program->end >= 0)
        close(program->end);
    program->end = -1;
    char *mark = supervisor_mark(program->supervisor);
    size_t left = hive_process_signal_marked(mark, SIGKILL);
    free(mark);
    /* A process loses the mark if it clears its environment, or overwrites it with a title, as nginx does. */
    left += kill_session(program->directory);
    return left == 0;
}

static void take_begin(struct program *program)
{
    struct task_status status;
    /* The status can be older if the disk is full. Without the byte, the supervisor has ended. */
    bool is_announced = program->begin >= 0 && read(program->begin, &(char){0}, 1) == 1;
    if (program->begin >= 0)
        close(program->begin);
    program->begin = -1;
    int result = task_status_read(program->directory, &status, NULL);
    bool is_running = result == 0 && status.state == FSM_TASK_RUNNING;
    if (is_running && (is_announced || !status.is_starting)) {
        report(program->task, &status);
        program->look_ms = hive_clock_monotonic_ms() + LOOK_MS / 2;
        program->young_until_ms = hive_clock_monotonic_ms() + HIVE_UPDATE_UP_MS;
    }
    program->is_starting =
        hive_error_is_shortage(result) || (!is_announced && is_running && status.is_starting);
}

static void look_for_ending(struct program *program)
{
    struct task_status status;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!program->look_ms || now_ms < program->look_ms)
        return;
    bool is_ending = task_status_read(program->directory, &status, NULL) == 0 && status.is_ending;
    if (is_ending)
        report(program->task, &status);
    program->look_ms =
        is_ending ? 0 : now_ms + (now_ms < program->young_until_ms ? LOOK_MS / 2 : OLD_LOOK_MS / 2);
}

static void take_end(struct exec *exec, struct program *program)
{
    struct task_status status;
    int end = 0;
    if (!program->clean_up_ms && !program->is_unread)
        waitpid(program->supervisor.pid, &end, 0); /* fails if an earlier drone has started it */
    if (WIFEXITED(end) && WEXITSTATUS(end) > EXIT_FAILURE) {
        hive_file_remove_tree(program->directory, NULL);
        hive_log_error("this drone refuses a task", LOG_S("task", program->id),
                       LOG_S("reason", strerror(WEXITSTATUS(end))));
        task_refuse(program->task, strerror(WEXITSTATUS(end)));
    } else {
        int result = task_status_read(program->directory, &status, NULL);
        if (hive_error_is_shortage(result)) {
            if (!program->clean_up_ms && program->end >= 0) {
                close(program->end);
                program->end = -1;
            }
            program->is_unread = true;
            return;
        }
        if (result || !fsm_task_is_finished(status.state)) {
            /* Another drone may start the task once it is reported as lost. */
            if (!program->clean_up_ms)
                begin_clean_up(program);
            bool is_left = !is_gone(program);
            if (is_left && hive_clock_monotonic_ms() < program->clean_up_ms)
                return;
            write_lost(program->directory, &status,
                       is_left ? "its supervisor was killed, and a part of it may still run"
                               : "its supervisor was killed, or the machine was restarted");
        }
        remember(exec, hive_strdup(program->directory));
        report(program->task, &status);
    }
    pthread_mutex_lock(&exec->lock);
    TAILQ_REMOVE(&exec->programs, program, link);
    pthread_mutex_unlock(&exec->lock);
    free_program(program);
}

/* Closed descriptors are left out, as poll() takes no more than this process may have. */
static void add_event(struct pollfd **event, int descriptor)
{
    if (descriptor >= 0)
        *(*event)++ = (struct pollfd){.fd = descriptor, .events = POLLIN};
}

/* Whether something has happened to the descriptor, which is the next one that was added. */
static bool take_event(const struct pollfd **event, int descriptor)
{
    return descriptor >= 0 && (*event)++->revents;
}

/* Waits for the next event, and handles it. False: the drone is stopping, and there is nothing to wait
 * for. */
static bool watch_once(struct exec *exec)
{
    struct program *program, *next;
    size_t count = 0;
    int64_t now_ms = hive_clock_monotonic_ms(), pause_ms = -1;
    eventfd_t ignored;
    pthread_mutex_lock(&exec->lock);
    TAILQ_FOREACH(program, &exec->programs, link) {
        count++;
        if (program->is_starting || program->clean_up_ms || program->is_unread ||
            (program->look_ms && now_ms < program->young_until_ms))
            pause_ms = LOOK_MS;
        else if (program->look_ms && pause_ms < 0)
            pause_ms = OLD_LOOK_MS;
    }
    struct pollfd *events = hive_calloc(1 + 2 * count, sizeof *events), *event = events;
    add_event(&event, exec->wake);
    TAILQ_FOREACH(program, &exec->programs, link) {
        add_event(&event, program->begin);
        add_event(&event, program->end);
    }
    int64_t left_ms = exec->is_stopping ? exec->stop_ms - now_ms : -1;
    bool is_over = exec->is_stopping && (exec->keep || !count || left_ms <= 0);
    pthread_mutex_unlock(&exec->lock);
    if (pause_ms >= 0 && (left_ms < 0 || left_ms > pause_ms))
        left_ms = pause_ms;
    if (!is_over && poll(events, (nfds_t)(event - events), (int)left_ms) >= 0) {
        if (events[0].revents)
            eventfd_read(exec->wake, &ignored);
        /* Others only add programs, and at the end. */
        const struct pollfd *happened = events + 1;
        program = count ? TAILQ_FIRST(&exec->programs) : NULL;
        for (size_t i = 0; i < count; i++, program = next) {
            next = i + 1 < count ? TAILQ_NEXT(program, link) : NULL;
            bool has_begun = take_event(&happened, program->begin),
                 has_ended = take_event(&happened, program->end);
            if (has_begun || program->is_starting)
                take_begin(program);
            look_for_ending(program);
            if (has_ended || program->clean_up_ms || program->is_unread)
                take_end(exec, program);
        }
    }
    free(events);
    return !is_over;
}

static void *watch(void *argument)
{
    while (watch_once(argument))
        ;
    return NULL;
}

/* ---- the driver ---- */

/* Starts the supervisor, with the write end of a pipe as its standard output. 0 or a negative errno. */
static int spawn(struct program *program)
{
    static const int handled[] = {SIGTERM, SIGUSR2, SIGHUP, SIGUSR1};
    char *const argv[] = {(char[]){"hive"}, (char[]){SUPERVISOR_VERB}, program->directory, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t blocked;
    int begin[2];
    pid_t pid = 0;
    if (pipe2(begin, O_CLOEXEC) < 0)
        return -errno;
    sigemptyset(&blocked); /* signals that come before the supervisor is ready wait for it */
    for (size_t i = 0; i < sizeof handled / sizeof *handled; i++)
        sigaddset(&blocked, handled[i]);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, begin[1], STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
    posix_spawnattr_setsigmask(&attributes, &blocked);
    /* This program, also if its file was replaced by a newer version. */
    char packed[PATH_MAX];
    const char *self = hive_process_is_packed(packed) ? packed : "/proc/self/exe";
    int result = -posix_spawn(&pid, self, &files, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    close(begin[1]);
    program->begin = begin[0];
    program->supervisor = hive_process_of(pid);
    program->supervisor.pid = pid;
    program->end = result ? -1 : pidfd_open(pid, 0);
    if (!result && program->end < 0) {
        result = -errno;
        kill(pid, SIGTERM); /* not reaped yet, so it is this process */
    }
    return result;
}

static int write_spec(const struct exec *exec, const cJSON *spec, const char *directory)
{
    char *text = cJSON_PrintUnformatted(spec), digest[HIVE_DIGEST_BYTES];
    hive_digest(directory, strlen(directory), digest); /* other clusters have tasks with the same id */
    char *group = exec->groups
                      ? hive_format("%s/hive-%s-%.8s", exec->groups, strrchr(directory, '/') + 1, digest)
                      : hive_strdup(exec->group_problem.message);
    int result = task_directory_write(directory, "spec", text, strlen(text));
    if (!result)
        result = task_directory_write(directory, SUPERVISOR_GROUP_FILE, group, strlen(group));
    cJSON_free(text);
    free(group);
    return result;
}

/* Another drone can start it. The same reason is logged once. */
static void refuse(struct exec *exec, struct task *task, int result)
{
    struct hive_error error;
    hive_error_set(&error, result, "cannot start programs in %s: %s", exec->directory, strerror(-result));
    if (strcmp(exec->start_problem.message, error.message) != 0)
        hive_log_error("this drone refuses tasks", LOG_S("reason", error.message));
    exec->start_problem = error;
    task_refuse(task, error.message);
}

static void start(struct task *task)
{
    struct exec *exec = task_driver(task)->context;
    struct program *program = hive_calloc(1, sizeof *program);
    program->task = task;
    program->attempt = task_attempt(task);
    program->begin = program->end = -1;
    snprintf(program->id, sizeof program->id, "%s", task_id(task));
    program->directory = task_directory_path(exec->directory, program->id, program->attempt);
    const char *cluster = task_cluster(task);
    delete_oldest_remains(exec); /* others may have filled the disk */
    bool has_room = make_room_to_start(exec);
    int result = mkdir(program->directory, 0700) < 0 ? -errno : 0;
    if (result == -EEXIST && forget_other_cluster(exec, program->directory, cluster))
        result = mkdir(program->directory, 0700) < 0 ? -errno : 0;
    if (!result && !has_room)
        result = -ENOSPC;
    if (!result)
        result = task_directory_write(program->directory, TASK_CLUSTER_FILE, cluster, strlen(cluster));
    if (!result && task_driver(task) == &exec->container)
        result = container_write(task_spec(task), machine_engine(exec->machine), exec->run_arguments,
                                 program->directory);
    else if (!result)
        result = write_spec(exec, task_spec(task), program->directory);
    if (!result)
        result = spawn(program);
    if (!result) {
        exec->start_problem.message[0] = '\0';
        add_program(exec, program);
        return;
    }
    if (result == -EEXIST || program->supervisor.pid) { /* it may have run: no other drone may begin it */
        struct task_status status = {.state = FSM_TASK_LOST, .exit_code = FSM_NO_EXIT_CODE};
        snprintf(status.detail, sizeof status.detail, "%s",
                 result == -EEXIST ? "this attempt was already run" : "its supervisor cannot be watched");
        report(task, &status);
    } else {
        hive_file_remove_tree(program->directory, NULL);
        refuse(exec, task, result);
    }
    free_program(program);
}

/* Sends a signal to the supervisors of one task, or of all. */
static void signal_programs(struct exec *exec, const char *id, uint32_t attempt, int number)
{
    struct program *program;
    pthread_mutex_lock(&exec->lock);
    TAILQ_FOREACH(program, &exec->programs, link)
        if (!id || (program->attempt == attempt && strcmp(program->id, id) == 0)) {
            hive_process_signal(program->supervisor, number);
            if (hive_process_is_stopped(program->supervisor)) /* perhaps by its program */
                hive_process_signal(program->supervisor, SIGCONT);
        }
    pthread_mutex_unlock(&exec->lock);
}

static void stop(void *context, const char *id, uint32_t attempt)
{
    signal_programs(context, id, attempt, SIGTERM);
}

/* ---- tasks of an earlier drone ---- */

/* The status of a task that was found. Its supervisor may write it until `end_ms`. 0, or the errno of a
 * shortage. */
static int find_status(const char *directory, int64_t end_ms, struct task_status *status)
{
    bool is_begun = task_directory_claim(directory) != 0;
    int result;
    while ((result = task_status_read(directory, status, NULL)) && !hive_error_is_shortage(result)) {
        if (!is_begun || hive_clock_monotonic_ms() >= end_ms) {
            bool has_run = kill_session(directory) > 0; /* somebody has removed the status */
            kill_group(directory);
            write_lost(directory, status,
                       has_run    ? "its status file is missing or damaged, so it was killed"
                       : is_begun ? "its drone ended as it began, or its status file is missing or damaged"
                                  : "its drone ended before it began");
            return 0;
        }
        poll(NULL, 0, 10);
    }
    return result;
}

/* 0, or the errno of a shortage: then it is not known whether the program runs. */
static int adopt(struct exec *exec, const char *name, int64_t end_ms)
{
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    struct task_status status;
    if (!task_directory_parse(name, id, &attempt))
        return 0;
    char *directory = task_directory_path(exec->directory, id, attempt),
         *cluster = task_directory_read(directory, TASK_CLUSTER_FILE);
    int result = find_status(directory, end_ms, &status), end = -1;
    if (!result && status.state == FSM_TASK_RUNNING && (end = pidfd_open(status.supervisor.pid, 0)) < 0)
        result = hive_error_is_shortage(-errno) ? -errno : 0;
    if (result) {
        free(cluster);
        free(directory);
        return result;
    }
    struct task *task = task_runner_adopt(exec->task_runner, &exec->exec, id, attempt, cluster, status.state);
    free(cluster);
    if (status.state != FSM_TASK_RUNNING) {
        remember(exec, directory);
        report(task, &status);
        return 0;
    }
    struct program *program = hive_calloc(1, sizeof *program);
    *program = (struct program){.task = task,
                                .attempt = attempt,
                                .directory = directory,
                                .supervisor = status.supervisor,
                                .end = end,
                                .begin = -1,
                                .is_starting = status.is_starting,
                                .look_ms = status.is_starting ? 0 : hive_clock_monotonic_ms()};
    memcpy(program->id, id, sizeof id);
    add_program(exec, program);
    if (program->end < 0 || !hive_process_is_alive(status.supervisor)) {
        take_end(exec, program);
        return 0;
    }
    hive_log_info("task goes on", LOG_S("id", task_id(task)), LOG_N("attempt", attempt));
    if (!status.is_starting)
        report(task, &status);
    return 0;
}

static int is_task(const struct dirent *entry)
{
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    return task_directory_parse(entry->d_name, id, &attempt);
}

struct found_task {
    char *name;
    int64_t ended_ns; /* see task_status_end_ns */
};

static int compare_ends(const void *a, const void *b)
{
    const struct found_task *first = a, *second = b;
    int order = (first->ended_ns > second->ended_ns) - (first->ended_ns < second->ended_ns);
    return order ? order : strverscmp(first->name, second->name);
}

/* In the order of their ends, because the tasks that are adopted first are also deleted first. Returns as
 * `adopt`. */
static int adopt_all(struct exec *exec)
{
    struct dirent **entries;
    int count = scandir(exec->directory, &entries, is_task, NULL);
    if (count < 0)
        return hive_error_is_shortage(-errno) ? -errno : 0;
    struct found_task *tasks = hive_calloc((size_t)count + 1, sizeof *tasks);
    for (int i = 0; i < count; i++) {
        char *directory = hive_format("%s/%s", exec->directory, entries[i]->d_name);
        tasks[i] = (struct found_task){.name = entries[i]->d_name, .ended_ns = task_status_end_ns(directory)};
        free(directory);
    }
    qsort(tasks, (size_t)count, sizeof *tasks, compare_ends);
    int64_t end_ms = hive_clock_monotonic_ms() + CLAIMED_MS;
    int result = 0;
    for (int i = 0; i < count && !result; i++)
        result = adopt(exec, tasks[i].name, end_ms);
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
    free(tasks);
    return result;
}

/* ---- start and stop ---- */

/* Supervisors look there for their drone. */
static int write_drone_file(const struct exec *exec, struct hive_error *error)
{
    char text[96];
    struct hive_process self = hive_process_of(getpid());
    int used = snprintf(text, sizeof text, "%d %llu %lld", (int)self.pid, (unsigned long long)self.started_at,
                        (long long)exec->max_grace_ms);
    memset(text + used, ' ', sizeof text - (size_t)used);
    text[sizeof text - 1] = '\n';
    int result = task_directory_write(exec->directory, SUPERVISOR_DRONE_FILE, text, sizeof text);
    return result
               ? hive_error_set(error, result, "cannot write to %s: %s", exec->directory, strerror(-result))
               : 0;
}

/* The supervisor of a task of this name, if it runs in another directory than this drone's; else 0. */
static pid_t find_foreign_supervisor(const struct exec *exec, const char *name)
{
    struct task_status status;
    char *directory = hive_format("%s/%s", exec->directory, name);
    bool is_foreign = task_status_read(directory, &status, NULL) == 0 && status.state == FSM_TASK_RUNNING &&
                      supervisor_runs_elsewhere(status.supervisor, directory);
    free(directory);
    return is_foreign ? status.supervisor.pid : 0;
}

/* With a copy of a directory, this drone would take over the programs of the original. */
static int check_is_no_copy(const struct exec *exec, struct hive_error *error)
{
    struct dirent **entries;
    pid_t foreign = 0;
    int count = scandir(exec->directory, &entries, is_task, NULL);
    for (int i = 0; i < count; i++) {
        if (!foreign)
            foreign = find_foreign_supervisor(exec, entries[i]->d_name);
        free(entries[i]);
    }
    if (count >= 0)
        free(entries);
    if (!foreign)
        return 0;
    return hive_error_set(error, -EBUSY,
                          "%s is a copy of a directory whose programs still run (see process %d): give this "
                          "drone an empty --data-dir",
                          exec->directory, (int)foreign);
}

static int prepare(struct exec *exec, struct hive_error *error)
{
    int result = hive_file_make_directories(exec->directory, 0700, error);
    /* Programs, and clients of container engines, have another working directory than the drone. */
    char *absolute = result ? NULL : realpath(exec->directory, NULL);
    if (absolute) {
        free(exec->directory);
        exec->directory = absolute;
    }
    char *lock = hive_format("%s/lock", exec->directory);
    if (!result) {
        exec->drone_lock = hive_file_lock(lock, error);
        result = exec->drone_lock < 0 ? exec->drone_lock : check_is_no_copy(exec, error);
    }
    if (!result)
        result = write_drone_file(exec, error);
    free(lock);
    return result;
}

int exec_start(const struct exec_config *config, struct exec **started, struct hive_error *error)
{
    struct exec *exec = hive_calloc(1, sizeof *exec);
    exec->exec = driver_exec;
    exec->exec.start = start;
    exec->exec.stop = stop;
    exec->exec.context = exec;
    exec->container = exec->exec;
    exec->container.name = driver_container.name;
    exec->container.check = driver_container.check;
    exec->allow_exec = config->allow_exec;
    exec->run_arguments = hive_strdup(config->run_arguments);
    if (config->allow_exec)
        exec->groups = cgroup_find_parent(&exec->group_problem);
    exec->task_runner = config->task_runner;
    exec->directory = hive_format("%s/tasks", config->directory);
    exec->capacity = config->capacity;
    exec->keep = config->keep;
    exec->max_grace_ms = config->max_grace_ms;
    exec->drone_lock = -1;
    exec->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pthread_mutex_init(&exec->lock, NULL);
    TAILQ_INIT(&exec->programs);
    TAILQ_INIT(&exec->ended);
    int result = prepare(exec, error);
    if (!result)
        result =
            machine_start(exec->directory, config->allow_container, config->engine, &exec->machine, error);
    if (!result && (result = adopt_all(exec)))
        hive_error_set(error, result, "cannot take over the programs in %s: %s; see 'ulimit -Hn'",
                       exec->directory, strerror(-result));
    if (!result) {
        result = -pthread_create(&exec->thread, NULL, watch, exec);
        if (result)
            hive_error_set(error, result, "cannot start the thread that watches programs: %s",
                           strerror(-result));
    }
    if (result) {
        exec->is_stopping = true;
        exec_destroy(exec);
        return result;
    }
    *started = exec;
    return 0;
}

static bool has_programs(struct exec *exec)
{
    pthread_mutex_lock(&exec->lock);
    bool has_any = !TAILQ_EMPTY(&exec->programs);
    pthread_mutex_unlock(&exec->lock);
    return has_any;
}

bool exec_give_up_programs(struct exec *exec)
{
    if (!exec || !has_programs(exec))
        return false;
    signal_programs(exec, NULL, 0, SIGUSR2);
    return true;
}

bool exec_end_programs(struct exec *exec)
{
    if (!exec || exec->keep)
        return false;
    if (hive_clock_monotonic_ms() >= exec->end_again_ms) {
        signal_programs(exec, NULL, 0, SIGUSR2);
        exec->end_again_ms = hive_clock_monotonic_ms() + END_AGAIN_MS;
    }
    return has_programs(exec);
}

void exec_stop(struct exec *exec)
{
    if (!exec || exec->is_stopping)
        return;
    exec_end_programs(exec);
    pthread_mutex_lock(&exec->lock);
    exec->is_stopping = true;
    exec->stop_ms = hive_clock_monotonic_ms() + STOP_MS;
    pthread_mutex_unlock(&exec->lock);
    eventfd_write(exec->wake, 1);
    pthread_join(exec->thread, NULL);
}

void exec_destroy(struct exec *exec)
{
    struct program *program;
    struct remains *remains;
    if (!exec)
        return;
    exec_stop(exec);
    while ((program = TAILQ_FIRST(&exec->programs))) {
        TAILQ_REMOVE(&exec->programs, program, link);
        free_program(program);
    }
    while ((remains = TAILQ_FIRST(&exec->ended))) {
        TAILQ_REMOVE(&exec->ended, remains, link);
        free(remains->directory);
        free(remains);
    }
    machine_destroy(exec->machine);
    close(exec->wake);
    if (exec->drone_lock >= 0)
        close(exec->drone_lock);
    pthread_mutex_destroy(&exec->lock);
    free(exec->directory);
    free(exec->groups);
    free(exec->run_arguments);
    free(exec);
}

const struct driver *exec_driver(const struct exec *exec, const struct driver *driver)
{
    if (driver == &driver_container)
        return machine_engine(exec->machine) ? &exec->container : NULL;
    return exec->allow_exec ? &exec->exec : NULL;
}

void exec_problems(const struct exec *exec, struct machine_problems *problems)
{
    machine_problems(exec->machine, problems);
}

char *exec_read_cluster(struct exec *exec, const char *id, uint32_t attempt)
{
    char *directory = task_directory_path(exec->directory, id, attempt),
         *cluster = task_directory_read(directory, TASK_CLUSTER_FILE);
    free(directory);
    return cluster;
}

enum fsm_task_state exec_read_end(struct exec *exec, const char *id, uint32_t attempt)
{
    struct task_status status;
    char *directory = task_directory_path(exec->directory, id, attempt);
    bool has_ended = task_status_read(directory, &status, NULL) == 0 && fsm_task_is_finished(status.state);
    free(directory);
    return has_ended ? status.state : 0;
}

int exec_read_output(struct exec *exec, const char *id, uint32_t attempt, uint64_t *offset, size_t most,
                     struct hive_buffer *data, uint64_t *end)
{
    char *directory = task_directory_path(exec->directory, id, attempt);
    int result = task_output_read(directory, offset, most, data, end);
    free(directory);
    return result;
}
