/* The supervisor of one task. It is a subreaper: processes whose parent has ended become its children. So
 * once it has no children left, nothing of the task runs any more, and until then it finds all processes of
 * the task below itself, whatever sessions and process groups they have made.
 *
 * The task ends with its program. What the program has left behind gets a moment to end, and is then stopped
 * like the program itself: the stop signal, and SIGKILL after the grace period.
 *
 * A container belongs to its engine, whose client is the program here: it passes SIGTERM on, and then has to
 * clean up. So only the client gets SIGTERM, unless the image has another stop signal, and before SIGKILL the
 * engine removes the container. */
#include "supervisor/supervisor.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/kernel.h"
#include "base/released_texts.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "reports/drone_features.h"
#include "supervisor/cgroup.h"
#include "supervisor/check.h"
#include "supervisor/commands.h"
#include "supervisor/engine.h"
#include "supervisor/launch.h"
#include "supervisor/ports.h"
#include "supervisor/streams.h"
#include "supervisor/terms.h"

#define CHECK_MS      1000 /* how often to check that the drone is there */
#define CONTAINER_MS  20   /* how often to check that the engine has made the container */
#define KILL_AGAIN_MS 20   /* at first, as processes can be born while others are killed */

/* After the end of the program, for filters of its output such as "exec > >(tee log)". */
#define LINGER_MS 1000

#define NO_ENGINE 125 /* what the client of a container engine returns if the engine has failed */

/* Why the task is being stopped. */
enum reason {
    REASON_NONE,
    REASON_ENDED,
    REASON_TIMEOUT,
    REASON_UNHEALTHY,
    REASON_NEVER_READY,
    REASON_INPUT_CUT,
    REASON_STOPPED,
    REASON_DRONE_STOPPED,
    REASON_DRONE_GONE
};

struct supervisor {
    const char *directory;
    cJSON *document;
    struct exec_spec spec;
    struct task_terms terms;
    char *data; /* see struct launch */
    char *work; /* the program's directory; NULL: it has another one */
    bool is_container;
    bool is_removed;       /* its container */
    bool awaits_container; /* the engine may be pulling the image */
    int engine_stop;       /* see engine_begin_stop; -1: none is under way */
    char *group;           /* its control group, or NULL */
    struct task_status status;
    struct streams streams;
    int signals;
    pid_t program; /* 0: it has ended, with this status: */
    int wait_status;
    enum reason reason;
    bool is_drone_stopping;
    /* Monotonic; INT64_MAX: never. */
    int64_t stop_ms, kill_ms, check_ms;
    /* Monotonic: when the task got its first stop signal, and when its grace period ends. Both are 0 before a
     * stop. */
    int64_t signalled_ms, grace_end_ms;
    bool has_killed;
    /* Until SIGKILL is sent again. */
    int64_t kill_pause_ms;
    int64_t drone_seen_ms;
    struct launch launch;
    struct check check;
    struct commands commands;
    bool spares_others; /* only the program has got the stop signal */
};

static void stop_client(const struct supervisor *supervisor)
{
    if (supervisor->program)
        kill(supervisor->program, SIGTERM); /* it was not reaped, so this is its pid */
}

static void stop_container(struct supervisor *supervisor)
{
    if (supervisor->engine_stop < 0 && supervisor->program && engine_has_container(supervisor->directory))
        supervisor->engine_stop = engine_begin_stop(supervisor->directory);
    if (supervisor->engine_stop < 0)
        stop_client(supervisor);
}

static void take_engine_stop(struct supervisor *supervisor)
{
    if (!engine_end_stop(supervisor->engine_stop))
        stop_client(supervisor);
    supervisor->engine_stop = -1;
}

static void stop_task(struct supervisor *supervisor, enum reason reason, int64_t grace_ms)
{
    int64_t now_ms = hive_clock_monotonic_ms(), kill_ms = now_ms + grace_ms;
    if (supervisor->reason == REASON_NONE) /* else the program's result is certain, or why it has none */
        supervisor->reason = supervisor->program ? reason : REASON_ENDED;
    supervisor->stop_ms = INT64_MAX;
    if (kill_ms >= supervisor->kill_ms)
        return;
    supervisor->kill_ms = kill_ms;
    if (!supervisor->signalled_ms)
        supervisor->signalled_ms = now_ms;
    if (!supervisor->has_killed)
        supervisor->grace_end_ms = kill_ms;
    commands_end(&supervisor->commands);
    if (supervisor->is_container) {
        stop_container(supervisor);
        return;
    }
    if (supervisor->spec.stop_processes == EXEC_STOP_ALL)
        hive_process_signal_descendants(0, (int)supervisor->spec.stop_signal);
    else if (supervisor->program)
        kill(supervisor->program, (int)supervisor->spec.stop_signal);
    supervisor->spares_others = supervisor->spec.stop_processes == EXEC_STOP_MAIN;
    hive_process_signal_descendants(0, SIGCONT); /* a stopped process receives a signal when it continues */
}

/* Returns true if the stop, which must have begun, has less than the task's own grace period. */
static bool is_grace_shortened(const struct supervisor *supervisor)
{
    return supervisor->grace_end_ms - supervisor->signalled_ms < supervisor->spec.grace_ms;
}

/* Raises the task's grace period to `grace_ms`, also for a stop that is under way and was not shortened. */
static void raise_grace(struct supervisor *supervisor, int64_t grace_ms)
{
    if (grace_ms <= supervisor->spec.grace_ms || supervisor->has_killed)
        return;
    if (supervisor->signalled_ms && !is_grace_shortened(supervisor))
        supervisor->kill_ms = supervisor->grace_end_ms = supervisor->signalled_ms + grace_ms;
    supervisor->spec.grace_ms = grace_ms;
}

static void stop_spared(struct supervisor *supervisor)
{
    if (supervisor->program || !supervisor->spares_others)
        return;
    supervisor->spares_others = false;
    hive_process_signal_descendants(0, SIGTERM);
}

/* ---- health ---- */

static void notify_drone(char event)
{
    ssize_t written = write(STDOUT_FILENO, &event, 1); /* fails if the drone has ended */
    (void)written;
}

/* The program runs, but is not ready. A drone of version 1.0.0 would take any byte for readiness. */
static void announce_start(struct supervisor *supervisor)
{
    task_status_write(supervisor->directory, &supervisor->status);
    if (supervisor->terms.protocol >= DRONE_PROTOCOL_1_1)
        notify_drone(SUPERVISOR_STARTED);
}

/* The program is ready. */
static void announce(struct supervisor *supervisor)
{
    supervisor->status.is_starting = false;
    task_status_write(supervisor->directory, &supervisor->status);
    notify_drone('\0');
    int nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    dup2(nothing, STDOUT_FILENO);
    close(nothing);
}

static void take_verdict(struct supervisor *supervisor, enum check_verdict verdict)
{
    if (!supervisor->program || supervisor->reason != REASON_NONE)
        return; /* the program has ended, or is being stopped */
    if (verdict == CHECK_READY)
        announce(supervisor);
    else if (verdict == CHECK_UNHEALTHY)
        stop_task(supervisor, REASON_UNHEALTHY, supervisor->spec.grace_ms);
    else if (verdict == CHECK_NEVER_READY)
        stop_task(supervisor, REASON_NEVER_READY, supervisor->spec.grace_ms);
}

/* Returns when the health changes if the check does not answer. A stop keeps the last report. */
static int64_t report_health(struct supervisor *supervisor, int64_t now_ms)
{
    bool is_failing = check_is_failing(&supervisor->check, now_ms);
    if (!supervisor->program || (supervisor->reason != REASON_NONE && supervisor->reason != REASON_UNHEALTHY))
        return INT64_MAX;
    if (is_failing != supervisor->status.is_unhealthy) {
        supervisor->status.is_unhealthy = is_failing;
        task_status_write(supervisor->directory, &supervisor->status);
    }
    return is_failing ? INT64_MAX : check_overdue_ms(&supervisor->check);
}

/* Without that, an update would stop the old instances of a service while images are pulled for the new
 * ones. */
static void await_container(struct supervisor *supervisor, int64_t now_ms)
{
    supervisor->awaits_container = !engine_has_container(supervisor->directory);
    supervisor->check.due_ms = now_ms + CONTAINER_MS;
    supervisor->check.began_ms = now_ms;
    if (supervisor->awaits_container || supervisor->spec.check.kind)
        return;
    supervisor->check.due_ms = INT64_MAX;
    announce(supervisor);
}

/* Takes the status of ended processes. Returns false when there are none left at all. */
static bool reap(struct supervisor *supervisor)
{
    int status;
    pid_t pid;
    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        if (pid == supervisor->check.process) {
            supervisor->check.session = pid;
            take_verdict(supervisor, check_take(&supervisor->check, status));
        }
        if (pid != supervisor->program)
            continue;
        supervisor->program = 0;
        supervisor->wait_status = status;
        commands_end(&supervisor->commands);
    }
    /* What checks leave in the background would add up. */
    if (supervisor->check.session && !hive_process_kill_children(supervisor->check.session))
        supervisor->check.session = 0;
    return pid == 0;
}

/* ---- while it runs ---- */

/* The output is copied meanwhile: the engine does not finish while it waits to write some. */
static void remove_container(struct supervisor *supervisor)
{
    if (supervisor->is_removed)
        return;
    supervisor->is_removed = true;
    struct pollfd events[1 + STREAMS] = {
        {.fd = engine_begin_removal(supervisor->directory), .events = POLLIN}};
    if (events[0].fd < 0)
        return;
    while (!events[0].revents) {
        streams_prepare(&supervisor->streams, false, events + 1);
        if (poll(events, 1 + STREAMS, -1) > 0)
            streams_copy(&supervisor->streams, events + 1);
    }
    close(events[0].fd);
}

/* The drone, and the longest grace period that programs get when it stops. */
struct drone_file {
    struct hive_process process;
    int64_t max_grace_ms;
    struct port_range ports;
};

static struct drone_file read_drone(const struct supervisor *supervisor)
{
    struct hive_buffer text = {0};
    struct drone_file drone = {.max_grace_ms = INT64_MAX};
    char *path = hive_format("%s/../" SUPERVISOR_DRONE_FILE, supervisor->directory);
    ports_parse_range(PORTS_DEFAULT_RANGE, &drone.ports);
    if (hive_file_read(path, 100, &text, NULL) == 0 && text.size) {
        char *end;
        drone.process.pid = (pid_t)strtol(text.data, &end, 10);
        drone.process.started_at = strtoull(end, &end, 10);
        drone.max_grace_ms = strtoll(end, &end, 10);
        end += strspn(end, " ");
        ports_parse_range(strsep(&end, " "), &drone.ports);
    }
    free(path);
    hive_buffer_finish(&text);
    return drone;
}

static bool is_drone_alive(const struct supervisor *supervisor)
{
    struct hive_process drone = read_drone(supervisor).process;
    /* A frozen drone has lost its tasks, too. */
    return hive_process_is_alive(drone) && !hive_process_is_stopped(drone);
}

static bool is_dismissed(void)
{
    return access("../" SUPERVISOR_DRONE_FILE, F_OK) < 0 && errno == ENOENT;
}

/* How long the program runs without its drone. */
static int64_t orphan_ms(const struct supervisor *supervisor)
{
    int64_t keep_ms = task_terms_keep_ms(&supervisor->terms, HIVE_TASK_ORPHAN_MS);
    return is_dismissed() && keep_ms > HIVE_TASK_ORPHAN_MS ? HIVE_TASK_ORPHAN_MS : keep_ms;
}

/* A task whose drone does not return is given up by the leader, so it must not run on here. */
static void check_drone(struct supervisor *supervisor, int64_t now_ms)
{
    supervisor->check_ms = now_ms + CHECK_MS;
    bool is_removed = access(supervisor->directory, F_OK) < 0 && errno == ENOENT; /* as with its cluster */
    /* A drone that stops waits for its programs, so this one was killed. Only the user's kill counts. */
    bool is_cut_short =
        supervisor->is_drone_stopping && is_dismissed() && !file_exists_in("..", SUPERVISOR_SPARED_FILE);
    if (is_removed || is_cut_short)
        stop_task(supervisor, REASON_DRONE_GONE, 0);
    else if (is_drone_alive(supervisor))
        supervisor->drone_seen_ms = now_ms;
    else if (now_ms - supervisor->drone_seen_ms >= orphan_ms(supervisor))
        stop_task(supervisor, REASON_DRONE_GONE, supervisor->spec.grace_ms);
}

static void take_signal(struct supervisor *supervisor)
{
    struct signalfd_siginfo info;
    if (read(supervisor->signals, &info, sizeof info) != sizeof info)
        return;
    if (info.ssi_signo == SIGTERM && info.ssi_code == SI_QUEUE)
        raise_grace(supervisor, info.ssi_int);
    int64_t grace_ms = supervisor->spec.grace_ms;
    if (info.ssi_signo == SIGTERM)
        stop_task(supervisor, REASON_STOPPED, grace_ms);
    if (info.ssi_signo == COMMANDS_SIGNAL && supervisor->program && supervisor->reason == REASON_NONE)
        commands_start(&supervisor->commands, &supervisor->launch);
    if (info.ssi_signo != SIGUSR2)
        return;
    reap(supervisor); /* SIGCHLD is read later, and a program that has ended must keep its result */
    supervisor->is_drone_stopping = true;
    supervisor->check_ms = 0; /* the launcher may have dismissed the drone, to kill the task at once */
    int64_t max_grace_ms = read_drone(supervisor).max_grace_ms;
    stop_task(supervisor, REASON_DRONE_STOPPED, MIN(grace_ms, max_grace_ms));
}

/* Neither its grace period nor the removal of its files must count as time for which the program has stayed
 * up. */
static void report_ending(struct supervisor *supervisor)
{
    bool is_ending = !supervisor->program || supervisor->reason == REASON_UNHEALTHY ||
                     supervisor->reason == REASON_NEVER_READY;
    if (!is_ending || supervisor->status.is_ending)
        return;
    supervisor->status.is_ending = true;
    task_status_write(supervisor->directory, &supervisor->status);
}

/* The program has left processes behind. At `stop_ms`, they are stopped with REASON_ENDED. */
static void linger(struct supervisor *supervisor, int64_t now_ms)
{
    int64_t stop_ms = now_ms + LINGER_MS;
    if (stop_ms < supervisor->stop_ms || supervisor->streams.is_held) /* a filter may wait for the client */
        supervisor->stop_ms = stop_ms;
}

/* Such as daemons that the checks of a container have started. */
static void kill_marked(const struct supervisor *supervisor)
{
    char *mark = supervisor_mark(supervisor->status.supervisor);
    hive_process_signal_marked(mark, SIGKILL);
    free(mark);
}

/* The drone warns if this lasts. */
static void report_killing(struct supervisor *supervisor, bool is_killing)
{
    if (supervisor->status.is_killing == is_killing)
        return;
    supervisor->status.is_killing = is_killing;
    task_status_write(supervisor->directory, &supervisor->status);
}

static void kill_task(struct supervisor *supervisor)
{
    supervisor->has_killed = true;
    if (!supervisor->is_container) {
        hive_process_signal_descendants(0, SIGKILL);
        cgroup_kill(supervisor->group);
        report_killing(supervisor, true);
        return;
    }
    report_killing(supervisor, true);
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
        if (supervisor->is_container && !supervisor->program && check_end(&supervisor->check))
            break;
        if (!supervisor->program && check_end(&supervisor->check) && supervisor->reason == REASON_NONE)
            linger(supervisor, now_ms);
        if (now_ms >= supervisor->stop_ms)
            stop_task(supervisor, REASON_TIMEOUT, supervisor->spec.grace_ms);
        if (supervisor->reason == REASON_NONE && streams_is_input_cut(&supervisor->streams))
            stop_task(supervisor, REASON_INPUT_CUT, supervisor->spec.grace_ms);
        if (now_ms >= supervisor->check_ms)
            check_drone(supervisor, now_ms);
        if (supervisor->reason != REASON_NONE || !supervisor->program)
            supervisor->check.due_ms = INT64_MAX;
        else if (now_ms >= supervisor->check.due_ms && supervisor->awaits_container)
            await_container(supervisor, now_ms);
        else if (now_ms >= supervisor->check.due_ms)
            take_verdict(supervisor, check_run(&supervisor->check, now_ms));
        int64_t health_ms = report_health(supervisor, now_ms);
        due_ms = MIN(due_ms, health_ms);
        report_ending(supervisor);
        stop_spared(supervisor);
        if (now_ms >= supervisor->kill_ms) {
            kill_task(supervisor);
            /* Each look at all processes costs time, and one that waits for a dead disk cannot be killed. */
            supervisor->kill_ms = now_ms + supervisor->kill_pause_ms;
            supervisor->kill_pause_ms *= supervisor->kill_pause_ms < CHECK_MS ? 2 : 1;
        }
        due_ms = MIN(due_ms, supervisor->stop_ms);
        due_ms = MIN(due_ms, supervisor->kill_ms);
        due_ms = MIN(due_ms, supervisor->check.due_ms);
        struct pollfd events[3 + STREAMS] = {{.fd = supervisor->signals, .events = POLLIN},
                                             {.fd = supervisor->check.pipe, .events = POLLIN},
                                             {.fd = supervisor->engine_stop, .events = POLLIN}};
        int64_t streams_ms = streams_prepare(&supervisor->streams, true, events + 3);
        due_ms = MIN(due_ms, streams_ms);
        now_ms = hive_clock_monotonic_ms();
        poll(events, sizeof events / sizeof *events, due_ms > now_ms ? (int)(due_ms - now_ms) : 0);
        streams_copy(&supervisor->streams, events + 3);
        if (events[1].revents)
            check_read(&supervisor->check);
        if (events[2].revents)
            take_engine_stop(supervisor);
        if (events[0].revents)
            take_signal(supervisor);
    }
    report_killing(supervisor, false);
}

/* ---- the end ---- */

/* If the client was stopped or killed, or has lost its engine, the container may still be there. */
static void remove_remaining_container(struct supervisor *supervisor)
{
    int code = supervisor->wait_status;
    if (supervisor->reason == REASON_NONE && WIFEXITED(code) && WEXITSTATUS(code) != NO_ENGINE)
        return;
    report_killing(supervisor, true);
    remove_container(supervisor);
    report_killing(supervisor, false);
}

static const char *explain_container_exit(const struct supervisor *supervisor, int exit_code)
{
    if (exit_code == NO_ENGINE && supervisor->awaits_container &&
        !engine_has_container(supervisor->directory))
        return ": the engine could not start the container, and 'hive logs' shows why";
    return exit_code == 128 + SIGKILL && supervisor->spec.memory_mb
               ? ": killed, perhaps because it was out of memory"
               : "";
}

static void describe_end(const struct supervisor *supervisor, struct task_status *status)
{
    int code = supervisor->wait_status;
    char detail[HIVE_ERROR_BYTES / 2] = "";
    status->exit_code = WIFEXITED(code) ? (uint32_t)WEXITSTATUS(code) : FSM_NO_EXIT_CODE;
    status->signal = WIFSIGNALED(code) ? (uint32_t)WTERMSIG(code) : 0;
    status->state = code == 0 ? FSM_TASK_SUCCEEDED : FSM_TASK_FAILED;
    status->is_starting = status->is_ending = status->is_unhealthy = false;
    if (WIFSIGNALED(code))
        launch_describe_signal(WTERMSIG(code), detail, sizeof detail);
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
                 supervisor->check.failure);
        break;
    case REASON_NEVER_READY:
        status->state = FSM_TASK_FAILED;
        snprintf(detail, sizeof detail,
                 "stopped because its health check failed for %g s (--start-timeout): %s",
                 (double)supervisor->spec.check.start_timeout_ms / 1000, supervisor->check.failure);
        break;
    case REASON_INPUT_CUT:
        status->state = FSM_TASK_FAILED;
        snprintf(detail, sizeof detail,
                 "stopped because no 'hive run --pipe' has sent the rest of its input");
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
             *detail && supervisor->streams.error ? "; " : "",
             supervisor->streams.error ? FSM_OUTPUT_LOST ": " : "",
             supervisor->streams.error ? strerror(-supervisor->streams.error) : "");
}

/* Adds to the detail of a task with data that something had to be killed, or that the stop took more than
 * half of the grace period. The program's exit status does not show that: a shell may have ended at once,
 * while its child was still saving. `ended_ms` is the monotonic time at which the last process ended. */
static void describe_slow_stop(const struct supervisor *supervisor, int64_t ended_ms,
                               struct task_status *status)
{
    if (!*supervisor->data || !supervisor->signalled_ms)
        return;
    double took_s = (double)(ended_ms - supervisor->signalled_ms) / 1000;
    double period_s = (double)(supervisor->grace_end_ms - supervisor->signalled_ms) / 1000;
    size_t used = strlen(status->detail), room = sizeof status->detail - used;
    const char *separator = used ? "; " : "";
    const char *limit = is_grace_shortened(supervisor) ? SLOW_STOP_SHORTENED : "";
    if (supervisor->has_killed)
        snprintf(status->detail + used, room, "%s" SLOW_STOP_KILLED " of %g s%s", separator, period_s, limit);
    else if (period_s > 0 && took_s > period_s / 2)
        snprintf(status->detail + used, room, "%s" SLOW_STOP_ENDED " %.1f s of a grace period of %g s%s",
                 separator, took_s, period_s, limit);
}

/* False if it cannot be read. */
static bool is_empty_folder(const char *path)
{
    DIR *folder = opendir(path);
    int count = 0;
    while (folder && count <= 2 && readdir(folder))
        count++;
    if (folder)
        closedir(folder);
    return count == 2; /* "." and ".." */
}

char *supervisor_mark(struct hive_process supervisor)
{
    return hive_format("HIVE_SUPERVISOR=%d.%" PRIu64, (int)supervisor.pid, supervisor.started_at);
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

/* After a restart by the drone, the attempt continues with its ports and output. Returns like
 * ports_choose. */
static int begin_or_resume(struct supervisor *supervisor)
{
    struct task_status *status = &supervisor->status;
    struct task_restarts restarts;
    task_restarts_read(supervisor->directory, &restarts);
    if (!restarts.count)
        return ports_choose(read_drone(supervisor).ports, supervisor->spec.ports, status->ports);
    status->restarts = restarts.count;
    snprintf(status->detail, sizeof status->detail, DETAIL_RESTARTED ": %.300s",
             *restarts.detail ? restarts.detail : "exit code 0");
    memcpy(status->ports, restarts.ports, sizeof status->ports);
    ports_reserve(status->ports);
    streams_resume(&supervisor->streams);
    return 0;
}

static void start_program(struct supervisor *supervisor)
{
    int streams[STREAMS];
    int result = streams_open(&supervisor->streams, &supervisor->spec, supervisor->is_container, streams);
    if (result)
        launch_fail(&supervisor->status, FSM_NO_EXIT_CODE, "open the standard streams of",
                    supervisor->spec.argv[0], -result, "");
    else
        supervisor->program = launch_program(&supervisor->launch, streams, &supervisor->status);
}

/* Returns 0, or a negative errno if the program was not started because its directory or status cannot be
 * written. Without the status, a later drone could neither find the program nor stop it. */
static int run(struct supervisor *supervisor, mode_t mask)
{
    int chosen = begin_or_resume(supervisor);
    if (!chosen && supervisor->is_container)
        chosen = engine_pass_ports(supervisor->directory, &supervisor->spec, supervisor->status.ports);
    commands_init(&supervisor->commands);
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
    supervisor->launch = (struct launch){.spec = &supervisor->spec,
                                         .work = supervisor->work,
                                         .group = supervisor->group,
                                         .data = supervisor->data,
                                         .ports = supervisor->status.ports,
                                         .mark = supervisor_mark(supervisor->status.supervisor),
                                         .is_container = supervisor->is_container,
                                         .mask = mask};
    supervisor->check.launch = &supervisor->launch;
    if (chosen)
        launch_fail(&supervisor->status, FSM_NO_EXIT_CODE, "choose ports for", supervisor->spec.argv[0],
                    -chosen, chosen == -EADDRINUSE ? "; widen the drone's --task-ports" : "");
    else
        start_program(supervisor);
    bool is_running = supervisor->program != 0;
    if (is_running) {
        record_session(supervisor);
        check_limits(supervisor, &error);
        supervisor->awaits_container = supervisor->is_container;
        supervisor->status.is_starting = supervisor->is_container || supervisor->spec.check.kind;
        if (supervisor->status.is_starting)
            announce_start(supervisor);
        else
            announce(supervisor);
    }
    int64_t now_ms = hive_clock_monotonic_ms();
    supervisor->check_ms = supervisor->drone_seen_ms = now_ms;
    supervisor->kill_ms = INT64_MAX;
    supervisor->kill_pause_ms = KILL_AGAIN_MS;
    supervisor->stop_ms = supervisor->spec.timeout_ms ? now_ms + supervisor->spec.timeout_ms : INT64_MAX;
    supervisor->check.due_ms = supervisor->status.is_starting ? now_ms : INT64_MAX;
    supervisor->check.began_ms = now_ms;
    if (is_running) {
        supervise(supervisor);
        int64_t ended_ms = hive_clock_monotonic_ms();
        streams_drain(&supervisor->streams);
        report_ending(supervisor);
        if (supervisor->is_container && supervisor->spec.check.kind)
            kill_marked(supervisor);
        cgroup_kill(supervisor->group);
        struct task_status end = supervisor->status;
        describe_end(supervisor, &end); /* while the container's id is still there */
        describe_slow_stop(supervisor, ended_ms, &end);
        if (supervisor->is_container)
            remove_remaining_container(supervisor);
        supervisor->status = end;
    }
    supervisor->status.has_empty_data =
        supervisor->status.state == FSM_TASK_FAILED && is_empty_folder(supervisor->data);
    cgroup_remove(supervisor->group);
    supervisor_remove_work(supervisor->work);
    /* There may be room again later: without the status, the drone would only know that the task is lost. */
    while (lacks_room(written = task_status_write(supervisor->directory, &supervisor->status)) ||
           hive_error_is_shortage(written))
        poll(NULL, 0, CHECK_MS);
    free(supervisor->work);
    free(supervisor->group);
    free(supervisor->launch.mark);
    check_finish(&supervisor->check);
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
    sigset_t handled;
    mode_t mask = umask(077);
    kernel_close_descriptors(STDERR_FILENO + 1, INT_MAX, KERNEL_CLOSE_NOW);
    if (chdir(directory) < 0) /* see supervisor_runs_elsewhere */
        return EXIT_FAILURE;
    signal(SIGXFSZ, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    signal(SIGCHLD, SIG_DFL); /* if it were ignored, ended processes would have no status */
    sigemptyset(&handled);
    sigaddset(&handled, SIGCHLD);
    sigaddset(&handled, SIGTERM);
    sigaddset(&handled, SIGUSR2);
    sigaddset(&handled, COMMANDS_SIGNAL);
    sigprocmask(SIG_BLOCK, &handled, NULL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    struct supervisor supervisor = {
        .directory = directory,
        .status = {.supervisor = hive_process_of(getpid()), .exit_code = FSM_NO_EXIT_CODE},
        .engine_stop = -1,
        .check.pipe = -1,
        .signals = signalfd(-1, &handled, SFD_CLOEXEC | SFD_NONBLOCK),
    };
    streams_init(&supervisor.streams, directory);
    /* Without a valid specification there is nothing to report to: the directory is gone, or not the
     * drone's. */
    int result = exec_spec_load(directory, "spec", &supervisor.document, &supervisor.spec), started = 0;
    if (!result)
        result = task_terms_read(directory, &supervisor.terms);
    supervisor.data = task_directory_read(directory, TASK_DATA_FILE);
    supervisor.is_container = file_exists_in(directory, SUPERVISOR_REMOVAL_FILE);
    int claimed = result ? result : task_directory_claim(directory);
    if (!claimed)
        started = run(&supervisor, mask);
    else if (lacks_room(claimed))
        started = claimed;
    streams_finish(&supervisor.streams);
    exec_spec_finish(&supervisor.spec);
    free(supervisor.data);
    cJSON_Delete(supervisor.document);
    return result ? EXIT_FAILURE : -started;
}
