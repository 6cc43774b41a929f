/* One thread watches the supervisors of all running programs. A supervisor closes a pipe once its program
 * is ready, and ends once the result is in the task's directory.
 *
 * `lock` guards the list. The task runner calls programs_signal with its own lock held, so nothing here calls
 * the task runner with `lock` held. */
#include "drone/programs.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/queue.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cpu_time.h"
#include "base/file.h"
#include "base/kernel.h"
#include "base/process.h"
#include "base/released_texts.h"
#include "drone/leftovers.h"
#include "drone/measure.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "reports/drone_features.h"
#include "supervisor/engine.h"
#include "supervisor/supervisor.h"

/* How often to check programs whose end or health nothing reports. */
#define LOOK_MS     200
#define OLD_LOOK_MS 1000 /* the interval for programs that have stayed up */
/* How often to check for a supervisor that is stopped, or cannot kill its program. */
#define INSPECT_MS 2000

#define STUCK_MS 10000 /* SIGKILL and the removal of a container take less */

/* How long to wait for the remains of a task whose supervisor was killed, since a container engine can
 * hang. */
#define CLEAN_UP_MS 10000

/* Many processes are measured less often, so that measuring takes about 1/MEASURE_SHARE of a core. */
#define MEASURE_SHARE   500
#define MEASURE_MOST_MS 30000

/* A running program. */
struct program {
    TAILQ_ENTRY(program) link;
    struct task *task;
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    char *directory;
    struct task_terms terms;
    /* The monotonic time at which the program was started or adopted. */
    int64_t began_ms;
    bool is_start_reported, is_given_up, is_unhealthy;
    /* The inotify watch of the program's directory, in `changes`. With -1, its status is only polled. */
    int watch;
    struct hive_process supervisor;
    /* A descriptor that becomes readable when the supervisor has ended. After a supervisor was killed, it
     * becomes readable when the container is removed, and is -1 from then on. */
    int end;
    /* A pipe that becomes readable when the program has started, and when it is ready. It is -1 once the
     * program is ready, or if an earlier drone had the pipe. */
    int begin;
    /* True if the status must be polled until the program is ready, because an earlier drone has started it,
     * or a read has failed. */
    bool is_starting;
    /* The status is polled to see whether the program is ending. `look_ms` is the time of the next poll, or 0
     * for none. Polls are more frequent until `young_until_ms`, which is HIVE_UPDATE_UP_MS after the program
     * became ready. Both times are monotonic. */
    int64_t young_until_ms, look_ms;
    /* The monotonic time at which to inspect the supervisor next. */
    int64_t inspect_ms;
    /* The monotonic time since which the supervisor is seen killing the program, or 0. Guarded by `lock`. */
    int64_t killing_ms;
    /* The monotonic time until which to wait for the task's remaining processes to end. It is 0 unless the
     * supervisor was killed. */
    int64_t clean_up_ms;
    /* The supervisor has ended, but there was no descriptor or memory to read its result. */
    bool is_unread;
    /* The last measurement, which `lock` guards, and the monotonic time at which the next one is due. */
    struct measurement measurement;
    int64_t measure_ms;
};

struct programs {
    struct archive *archive;
    struct restarts *restarts;
    struct copies *copies;
    int wake;
    int changes; /* an inotify descriptor that reports new statuses, or -1 */
    pthread_t thread;
    bool is_started, is_stopping;
    int64_t stop_ms; /* the monotonic time at which a stopping thread ends at the latest */
    pthread_mutex_t lock;
    TAILQ_HEAD(, program) running;
};

static void free_program(struct program *program)
{
    if (program->begin >= 0)
        close(program->begin);
    if (program->end >= 0)
        close(program->end);
    free(program->directory);
    free(program);
}

/* Adds the program to the list of running programs, and wakes the thread that watches them. */
static void add_program(struct programs *programs, struct program *program)
{
    program->watch = inotify_add_watch(programs->changes, program->directory, IN_MOVED_TO);
    pthread_mutex_lock(&programs->lock);
    TAILQ_INSERT_TAIL(&programs->running, program, link);
    pthread_mutex_unlock(&programs->lock);
    eventfd_write(programs->wake, 1);
}

/* Begins to remove what is left of a program whose supervisor was killed: kills its control group, and starts
 * the removal of its container. */
static void begin_clean_up(struct program *program)
{
    leftovers_kill_group(program->directory);
    if (program->end >= 0)
        close(program->end);
    program->end = engine_begin_removal(program->directory);
    program->is_starting = false;
    program->clean_up_ms = hive_clock_monotonic_ms() + CLEAN_UP_MS;
}

/* Kills the remaining processes of a task whose supervisor was killed, and returns true once there are none.
 * The program died with its supervisor, but a container and the program's children did not. The engine needs
 * its own processes to remove the container, so nothing is killed before that removal has ended. */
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
    left += leftovers_kill_session(program->directory);
    return left == 0;
}

/* Reads the next event, one byte, from the supervisor's pipe. Returns true if the program is ready. */
static bool read_begin(struct program *program)
{
    char event = 0;
    bool has_event = read(program->begin, &event, 1) == 1; /* else the supervisor has ended */
    if (event == SUPERVISOR_STARTED)
        return false;
    close(program->begin);
    program->begin = -1;
    return has_event;
}

/* Reports to the task runner that the program is ready. A program that has only started is reported once, and
 * only if the leader can tell the two states apart. */
static void report_running(struct program *program, const struct task_status *status)
{
    if (!status->is_starting ||
        (!program->is_start_reported && program->terms.protocol >= DRONE_PROTOCOL_1_1))
        task_report_status(program->task, status);
    program->is_start_reported = true;
    program->is_unhealthy = status->is_unhealthy;
}

/* Reads the status of a program that is starting, and reports its progress. `is_announced` is true if the
 * supervisor has just announced through its pipe that the program is ready. */
static void take_begin(struct program *program, bool is_announced)
{
    struct task_status status;
    int result = task_status_read(program->directory, &status, NULL);
    bool is_running = result == 0 && status.state == FSM_TASK_RUNNING;
    if (is_announced)
        status.is_starting = false; /* the status can be older if the disk is full */
    if (is_running)
        report_running(program, &status);
    if (is_running && !status.is_starting) {
        program->look_ms = hive_clock_monotonic_ms() + LOOK_MS / 2;
        program->young_until_ms = hive_clock_monotonic_ms() + HIVE_UPDATE_UP_MS;
    }
    program->is_starting =
        hive_error_is_shortage(result) || (program->begin < 0 && is_running && status.is_starting);
}

/* Reads the inotify events, and makes the status of each program whose directory has changed due for reading.
 * So a program that fails its check is reported at once, and gets no more connections. */
static void take_changes(struct programs *programs)
{
    char events[4096];
    struct inotify_event event;
    struct program *program;
    ssize_t bytes = read(programs->changes, events, sizeof events);
    pthread_mutex_lock(&programs->lock);
    for (ssize_t at = 0; at < bytes; at += (ssize_t)(sizeof event + event.len)) {
        memcpy(&event, events + at, sizeof event);
        TAILQ_FOREACH(program, &programs->running, link)
            if (program->watch == event.wd && program->look_ms)
                program->look_ms = hive_clock_monotonic_ms();
    }
    pthread_mutex_unlock(&programs->lock);
}

/* Reads the program's status if that is due, and reports it if the program is ending or its health has
 * changed. */
static void look_at_status(struct program *program)
{
    struct task_status status;
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!program->look_ms || now_ms < program->look_ms)
        return;
    bool is_running =
        task_status_read(program->directory, &status, NULL) == 0 && status.state == FSM_TASK_RUNNING;
    bool is_ending = is_running && status.is_ending;
    if (is_ending || (is_running && status.is_unhealthy != program->is_unhealthy)) {
        program->is_unhealthy = status.is_unhealthy;
        task_report_status(program->task, &status);
    }
    program->look_ms =
        is_ending ? 0 : now_ms + (now_ms < program->young_until_ms ? LOOK_MS / 2 : OLD_LOOK_MS / 2);
}

/* Sends SIGCONT to the program's supervisor if that is stopped, perhaps by its program. A stopped supervisor
 * enforces no timeout and runs no health check. */
static void continue_supervisor(const struct program *program)
{
    if (hive_process_is_stopped(program->supervisor))
        hive_process_signal(program->supervisor, SIGCONT);
}

/* Continues the supervisor if it is stopped, and records since when it has been killing its program. Does so
 * at most every INSPECT_MS. */
static void inspect_if_due(struct programs *programs, struct program *program, int64_t now_ms)
{
    struct task_status status;
    if (now_ms < program->inspect_ms)
        return;
    program->inspect_ms = now_ms + INSPECT_MS;
    continue_supervisor(program);
    if (task_status_read(program->directory, &status, NULL))
        return;
    pthread_mutex_lock(&programs->lock);
    if (!status.is_killing)
        program->killing_ms = 0;
    else if (!program->killing_ms)
        program->killing_ms = now_ms;
    pthread_mutex_unlock(&programs->lock);
}

/* Measures the program's processor time and memory if that is due, and schedules the next measurement.
 * `count` programs share the time for measuring. A program that ends at once is never measured. */
static void measure_if_due(struct programs *programs, struct program *program, size_t count)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    if (now_ms < program->measure_ms || now_ms < program->began_ms + LOOK_MS)
        return;
    struct measurement measurement = program->measurement;
    int64_t before_us = hive_clock_thread_us();
    measure_program(&measurement, program->supervisor, program->directory);
    int64_t pause_ms = (hive_clock_thread_us() - before_us) * (int64_t)count * MEASURE_SHARE / 1000;
    pause_ms = pause_ms < HIVE_USAGE_MS ? HIVE_USAGE_MS : pause_ms;
    if (measurement.cpu.has_reading && !measurement.cpu.has_rate)
        pause_ms = HIVE_USAGE_MS / 4;
    program->measure_ms = now_ms + (pause_ms < MEASURE_MOST_MS ? pause_ms : MEASURE_MOST_MS);
    pthread_mutex_lock(&programs->lock);
    program->measurement = measurement;
    pthread_mutex_unlock(&programs->lock);
}

/* Logs that the task's stop was slow, if its `status` says so. A file in its directory records that, so that
 * a later drone logs only the stops that have ended while no drone ran. */
static void log_slow_stop(const struct task *task, const char *directory, const struct task_status *status)
{
    if (!hive_released_slow_stop(status->detail).text)
        return;
    hive_log_warning("slow stop of a task with data", LOG_S("id", task_id(task)),
                     LOG_N("attempt", task_attempt(task)), LOG_S("detail", status->detail));
    task_directory_write(directory, TASK_LOGGED_FILE, "", 0);
}

/* Handles the end of a supervisor: reports and archives the task's result, and frees `program`. If the result
 * cannot be read yet, or processes are left, the program stays in the list for a later call. */
static void take_end(struct programs *programs, struct program *program)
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
            leftovers_write_lost(program->directory, &status,
                                 is_left ? "its supervisor was killed, and a part of it may still run"
                                         : "its supervisor was killed, or the machine was restarted");
        }
        log_slow_stop(program->task, program->directory, &status);
        archive_add(programs->archive, hive_strdup(program->directory));
        int64_t now_ms = hive_clock_monotonic_ms();
        if (!restarts_add(programs->restarts, program->task, program->directory, &status,
                          now_ms - program->began_ms, now_ms))
            copies_leave(programs->copies, program->terms.data);
        task_report_status(program->task, &status);
    }
    inotify_rm_watch(programs->changes, program->watch);
    pthread_mutex_lock(&programs->lock);
    TAILQ_REMOVE(&programs->running, program, link);
    pthread_mutex_unlock(&programs->lock);
    free_program(program);
}

/* Appends the descriptor to the array for poll(), and advances `*event`. A closed descriptor is left out, as
 * poll() takes no more entries than this process may have descriptors. */
static void add_event(struct pollfd **event, int descriptor)
{
    if (descriptor >= 0)
        *(*event)++ = (struct pollfd){.fd = descriptor, .events = POLLIN};
}

/* Returns true if poll() has reported an event for the descriptor, and advances `*event`. Call it in the same
 * order as add_event. */
static bool take_event(const struct pollfd **event, int descriptor)
{
    return descriptor >= 0 && (*event)++->revents;
}

/* Waits for the next events of the programs, and handles them. Returns false if the drone is stopping and
 * there is nothing more to wait for. */
static bool watch_once(struct programs *programs)
{
    struct program *program, *next;
    size_t count = 0;
    int64_t now_ms = hive_clock_monotonic_ms(),
            pause_ms = restarts_are_pending(programs->restarts) ? LOOK_MS : -1;
    eventfd_t ignored;
    pthread_mutex_lock(&programs->lock);
    TAILQ_FOREACH(program, &programs->running, link) {
        count++;
        if (program->is_starting || program->clean_up_ms || program->is_unread ||
            (program->look_ms && now_ms < program->young_until_ms))
            pause_ms = LOOK_MS;
        else if (pause_ms < 0)
            pause_ms = OLD_LOOK_MS;
    }
    struct pollfd *events = hive_calloc(2 + 2 * count, sizeof *events), *event = events;
    add_event(&event, programs->wake);
    add_event(&event, programs->changes);
    TAILQ_FOREACH(program, &programs->running, link) {
        add_event(&event, program->begin);
        add_event(&event, program->end);
    }
    int64_t left_ms = programs->is_stopping ? programs->stop_ms - now_ms : -1;
    bool is_over = programs->is_stopping && (!count || left_ms <= 0);
    pthread_mutex_unlock(&programs->lock);
    if (pause_ms >= 0 && (left_ms < 0 || left_ms > pause_ms))
        left_ms = pause_ms;
    if (!is_over && poll(events, (nfds_t)(event - events), (int)left_ms) >= 0) {
        if (events[0].revents)
            eventfd_read(programs->wake, &ignored);
        /* Other threads only add programs, and only at the end of the list. */
        const struct pollfd *happened = events + 1;
        if (take_event(&happened, programs->changes))
            take_changes(programs);
        program = count ? TAILQ_FIRST(&programs->running) : NULL;
        for (size_t i = 0; i < count; i++, program = next) {
            next = i + 1 < count ? TAILQ_NEXT(program, link) : NULL;
            bool has_begun = take_event(&happened, program->begin),
                 has_ended = take_event(&happened, program->end);
            if (has_begun || program->is_starting)
                take_begin(program, has_begun && read_begin(program));
            look_at_status(program);
            inspect_if_due(programs, program, now_ms);
            if (has_ended || program->clean_up_ms || program->is_unread)
                take_end(programs, program);
            else
                measure_if_due(programs, program, count);
        }
    }
    free(events);
    return !is_over;
}

static int respawn(void *context, struct task *task, const char *directory)
{
    struct programs *programs = context;
    int result = copies_enter(programs->copies, task_terms(task)->data, task_terms(task)->generation);
    return result ? result : programs_spawn(programs, task, directory);
}

static void *watch(void *argument)
{
    struct programs *programs = argument;
    while (watch_once(programs))
        restarts_run(programs->restarts, hive_clock_monotonic_ms(), respawn, programs);
    return NULL;
}

/* Starts the supervisor, with the write end of a pipe as its standard output. Returns 0 or a negative
 * errno. */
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
    /* The supervisor is this executable, also if its file was replaced by a newer version. */
    char packed[PATH_MAX];
    const char *self = hive_process_is_packed(packed) ? packed : "/proc/self/exe";
    int result = -posix_spawn(&pid, self, &files, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    close(begin[1]);
    program->begin = begin[0];
    program->supervisor = hive_process_of(pid);
    program->supervisor.pid = pid;
    program->end = result ? -1 : kernel_watch_process(pid);
    if (!result && program->end < 0) {
        result = program->end;
        kill(pid, SIGTERM); /* not reaped yet, so it is this process */
    }
    return result;
}

static struct program *new_program(struct task *task, const char *directory)
{
    struct program *program = hive_calloc(1, sizeof *program);
    *program = (struct program){.task = task,
                                .attempt = task_attempt(task),
                                .directory = hive_strdup(directory),
                                .terms = *task_terms(task),
                                .began_ms = hive_clock_monotonic_ms(),
                                .end = -1,
                                .begin = -1};
    snprintf(program->id, sizeof program->id, "%s", task_id(task));
    return program;
}

int programs_spawn(struct programs *programs, struct task *task, const char *directory)
{
    struct program *program = new_program(task, directory);
    int result = spawn(program);
    if (!result) {
        add_program(programs, program);
        return 0;
    }
    if (program->supervisor.pid) { /* it may have run: no other drone may begin it */
        task_report(task, FSM_TASK_LOST, "its supervisor cannot be watched");
        result = 0;
    }
    free_program(program);
    return result;
}

void programs_adopt(struct programs *programs, struct task *task, const char *directory,
                    const struct task_status *status, int end)
{
    if (status->state != FSM_TASK_RUNNING) {
        if (!file_exists_in(directory, TASK_LOGGED_FILE))
            log_slow_stop(task, directory, status);
        archive_add(programs->archive, hive_strdup(directory));
        task_report_status(task, status);
        return;
    }
    struct program *program = new_program(task, directory);
    program->supervisor = status->supervisor;
    program->end = end;
    program->is_starting = status->is_starting;
    program->look_ms = status->is_starting ? 0 : hive_clock_monotonic_ms();
    add_program(programs, program);
    if (program->end < 0 || !hive_process_is_alive(status->supervisor)) {
        take_end(programs, program);
        return;
    }
    hive_log_info("task goes on", LOG_S("id", program->id), LOG_N("attempt", program->attempt));
    report_running(program, status);
}

static void signal_supervisor(const struct program *program, int number, int value)
{
    process_queue_signal(program->supervisor, number, value);
    continue_supervisor(program);
}

void programs_signal(struct programs *programs, const char *id, uint32_t attempt, int number, int value)
{
    struct program *program;
    pthread_mutex_lock(&programs->lock);
    TAILQ_FOREACH(program, &programs->running, link)
        if (!id || (program->attempt == attempt && strcmp(program->id, id) == 0))
            signal_supervisor(program, number, value);
    pthread_mutex_unlock(&programs->lock);
}

bool programs_give_up(struct programs *programs, int64_t refused_ms, int64_t lost_ms)
{
    struct program *program;
    bool has_further = false;
    pthread_mutex_lock(&programs->lock);
    TAILQ_FOREACH(program, &programs->running, link)
        if (!program->is_given_up && refused_ms >= task_terms_keep_ms(&program->terms, lost_ms)) {
            signal_supervisor(program, SIGUSR2, 0);
            program->is_given_up = has_further = true;
        }
    pthread_mutex_unlock(&programs->lock);
    return has_further;
}

void programs_usage(struct programs *programs, struct hive_usage *usage)
{
    struct program *program;
    pthread_mutex_lock(&programs->lock);
    TAILQ_FOREACH(program, &programs->running, link) {
        if (!program->measurement.cpu.has_rate)
            continue;
        usage->programs = hive_realloc(usage->programs, usage->program_count + 1, sizeof *usage->programs);
        struct hive_program_usage *entry = &usage->programs[usage->program_count++];
        memcpy(entry->id, program->id, sizeof entry->id);
        entry->cpu_percent = program->measurement.cpu.rate;
        entry->memory_bytes = program->measurement.memory_bytes;
    }
    pthread_mutex_unlock(&programs->lock);
}

void programs_find_stuck(struct programs *programs, struct hive_error *problem)
{
    struct program *program;
    int64_t now_ms = hive_clock_monotonic_ms();
    pthread_mutex_lock(&programs->lock);
    TAILQ_FOREACH(program, &programs->running, link)
        if (program->killing_ms && now_ms - program->killing_ms >= STUCK_MS)
            hive_error_set(problem, -EBUSY, "%s does not end although it was killed", program->id);
    pthread_mutex_unlock(&programs->lock);
}

bool programs_has_any(struct programs *programs)
{
    pthread_mutex_lock(&programs->lock);
    bool has_any = !TAILQ_EMPTY(&programs->running);
    pthread_mutex_unlock(&programs->lock);
    return has_any;
}

struct programs *programs_create(struct archive *archive, struct restarts *restarts, struct copies *copies)
{
    struct programs *programs = hive_calloc(1, sizeof *programs);
    programs->archive = archive;
    programs->restarts = restarts;
    programs->copies = copies;
    programs->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    programs->changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    pthread_mutex_init(&programs->lock, NULL);
    TAILQ_INIT(&programs->running);
    return programs;
}

int programs_start(struct programs *programs, struct hive_error *error)
{
    int code = pthread_create(&programs->thread, NULL, watch, programs);
    programs->is_started = !code;
    return code ? hive_error_set(error, -code, "cannot start the thread that watches programs: %s",
                                 strerror(code))
                : 0;
}

void programs_stop(struct programs *programs, int64_t wait_ms)
{
    if (!programs->is_started)
        return;
    programs->is_started = false;
    pthread_mutex_lock(&programs->lock);
    programs->is_stopping = true;
    programs->stop_ms = hive_clock_monotonic_ms() + wait_ms;
    pthread_mutex_unlock(&programs->lock);
    eventfd_write(programs->wake, 1);
    pthread_join(programs->thread, NULL);
}

void programs_destroy(struct programs *programs)
{
    struct program *program;
    if (!programs)
        return;
    programs_stop(programs, 0);
    while ((program = TAILQ_FIRST(&programs->running))) {
        TAILQ_REMOVE(&programs->running, program, link);
        free_program(program);
    }
    close(programs->wake);
    if (programs->changes >= 0)
        close(programs->changes);
    pthread_mutex_destroy(&programs->lock);
    free(programs);
}
