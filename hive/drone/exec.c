/* Prepares the directory of each task for its supervisor, and ties together the drone's running programs
 * (programs.h), ended ones (archive.h), and those of an earlier drone (adoption.h). */
#include "drone/exec.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "drone/adoption.h"
#include "drone/archive.h"
#include "drone/container.h"
#include "drone/drivers.h"
#include "drone/drone.h"
#include "drone/fetcher.h"
#include "drone/programs.h"
#include "hive/clock.h"
#include "hive/file.h"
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

struct exec {
    struct driver exec, container;
    const struct drone_config *config;
    struct machine *machine;
    char *groups; /* control group for those of the tasks; NULL: there are none, because of the problem */
    struct hive_error group_problem;
    struct hive_error start_problem; /* why the last program could not be started; empty: it was */
    char *directory;                 /* of the tasks */
    bool is_stopping;
    int64_t end_again_ms; /* monotonic: when to tell the programs to end again; 0: they were not told yet */
    int drone_lock;       /* no two drones use the same directory */
    struct archive *archive;
    struct restarts *restarts;
    struct programs *programs;
    struct fetcher *fetcher;
    pthread_mutex_t start_lock; /* the threads of the fetcher start programs, too */
    struct data_store data;
    struct copies *copies;
};

/* ---- the driver ---- */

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

static const char *project_of(const struct task *task)
{
    return cJSON_GetStringValue(hive_json_find(task_spec(task), "project"));
}

/* Writes all that the supervisor needs. 0 or a negative errno. */
static int write_files(struct exec *exec, const struct task *task, const char *directory)
{
    const struct task_terms *terms = task_terms(task);
    const cJSON *spec = task_spec(task);
    const char *project = project_of(task);
    bool is_container = task_driver(task) == &exec->container;
    enum data_user user = is_container                   ? DATA_FOR_CONTAINER
                          : hive_json_find(spec, "user") ? DATA_FOR_OTHER_USER
                                                         : DATA_FOR_DRONE_USER;
    char *data = NULL;
    int result =
        task_directory_write(directory, TASK_CLUSTER_FILE, task_cluster(task), strlen(task_cluster(task)));
    if (!result)
        result = task_terms_write(directory, terms);
    if (!result && project)
        result = task_directory_write(directory, TASK_PROJECT_FILE, project, strlen(project));
    if (!result && *terms->data)
        result = data_store_provide(&exec->data, terms->data, user, &data);
    if (data)
        result = task_directory_write(directory, TASK_DATA_FILE, data, strlen(data));
    if (!result)
        result = is_container ? container_write(spec, machine_engine(exec->machine),
                                                exec->config->run_arguments, data, directory)
                              : write_spec(exec, spec, directory);
    free(data);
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

static void start_supervisor(struct exec *exec, struct task *task)
{
    const char *store = task_terms(task)->store;
    if (*store && strcmp(store, exec->data.id) != 0) {
        task_refuse(task, "its data is in another --data-dir than the one that this drone has now");
        return;
    }
    int entered = copies_enter(exec->copies, task_terms(task)->data, task_terms(task)->generation);
    if (entered) {
        task_refuse(task, entered == -ESTALE ? "its data has changed or vanished since it was checked"
                                             : strerror(-entered));
        return;
    }
    char *directory = task_directory_path(exec->directory, task_id(task), task_attempt(task));
    const char *cluster = task_cluster(task);
    bool has_room = archive_make_room(exec->archive);
    int result = mkdir(directory, 0700) < 0 ? -errno : 0;
    if (result == -EEXIST && archive_forget_other_cluster(exec->archive, directory, cluster))
        result = mkdir(directory, 0700) < 0 ? -errno : 0;
    if (!result && !has_room)
        result = -ENOSPC;
    if (!result)
        result = write_files(exec, task, directory);
    if (!result)
        result = programs_spawn(exec->programs, task, directory);
    if (!result) {
        exec->start_problem.message[0] = '\0';
    } else if (result == -EEXIST) { /* no other drone may begin it */
        task_report(task, FSM_TASK_LOST, "this attempt was already run");
    } else {
        hive_file_remove_tree(directory, NULL);
        refuse(exec, task, result);
    }
    free(directory);
}

static void start_now(struct task *task)
{
    struct exec *exec = task_driver(task)->context;
    pthread_mutex_lock(&exec->start_lock);
    start_supervisor(exec, task);
    pthread_mutex_unlock(&exec->start_lock);
}

static void start(struct task *task)
{
    const struct exec *exec = task_driver(task)->context;
    if (project_of(task))
        fetcher_add(exec->fetcher, task, project_of(task));
    else
        start_now(task);
}

static void stop(void *context, const char *id, uint32_t attempt, int64_t grace_ms)
{
    const struct exec *exec = context;
    fetcher_cancel(exec->fetcher, id, attempt);
    programs_signal(exec->programs, id, attempt, SIGTERM, (int)MIN(grace_ms, INT_MAX));
}

/* ---- start and stop ---- */

/* Supervisors look there for their drone. */
static int write_drone_file(const struct exec *exec, struct hive_error *error)
{
    char text[96], *spared = hive_format("%s/" SUPERVISOR_SPARED_FILE, exec->directory);
    unlink(spared); /* that file was about an earlier drone */
    free(spared);
    char *kept = hive_format("%s/" SUPERVISOR_KEPT_FILE, exec->directory);
    if (exec->config->keep_programs)
        task_directory_write(exec->directory, SUPERVISOR_KEPT_FILE, "", 0);
    else
        unlink(kept);
    free(kept);
    struct hive_process self = hive_process_of(getpid());
    int used = snprintf(text, sizeof text, "%d %llu %lld %.16s", (int)self.pid,
                        (unsigned long long)self.started_at, (long long)exec->config->max_grace_ms,
                        exec->config->task_ports ? exec->config->task_ports : "");
    memset(text + used, ' ', sizeof text - (size_t)used);
    text[sizeof text - 1] = '\n';
    int result = task_directory_write(exec->directory, SUPERVISOR_DRONE_FILE, text, sizeof text);
    return result
               ? hive_error_set(error, result, "cannot write to %s: %s", exec->directory, strerror(-result))
               : 0;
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
        result = exec->drone_lock < 0 ? exec->drone_lock : adoption_check_is_no_copy(exec->directory, error);
    }
    if (!result)
        result = write_drone_file(exec, error);
    free(lock);
    return result;
}

int exec_start(const struct drone_config *config, struct task_runner *task_runner,
               struct registration *registration, struct exec **started, struct hive_error *error)
{
    struct exec *exec = hive_calloc(1, sizeof *exec);
    exec->exec = driver_exec;
    exec->exec.start = start;
    exec->exec.stop = stop;
    exec->exec.context = exec;
    exec->container = exec->exec;
    exec->container.name = driver_container.name;
    exec->container.check = driver_container.check;
    exec->config = config;
    if (config->allow_exec)
        exec->groups = cgroup_find_parent(&exec->group_problem);
    exec->directory = hive_format("%s/tasks", config->program_directory);
    exec->drone_lock = -1;
    int result = prepare(exec, error);
    exec->archive = archive_create(exec->directory, config->capacity);
    exec->restarts = restarts_create(task_runner, registration, exec->archive);
    struct hive_error problem;
    /* A full disk must not prevent a start. */
    if (!result && data_store_open(&exec->data, config->program_directory, &problem))
        hive_log_error("this drone runs no services with data", LOG_S("reason", problem.message));
    exec->copies = exec->data.directory ? copies_start(&exec->data) : NULL;
    pthread_mutex_init(&exec->start_lock, NULL);
    exec->fetcher = fetcher_create(
        &(struct fetcher_config){exec->directory, registration, config->key, config->faults, start_now});
    exec->programs = programs_create(exec->archive, exec->restarts, exec->copies);
    struct adoption adoption = {exec->directory, task_runner, &exec->exec, exec->programs};
    if (!result)
        result =
            machine_start(exec->directory, config->allow_container, config->engine, &exec->machine, error);
    if (!result && (result = adoption_run(&adoption)))
        hive_error_set(error, result, "cannot take over the programs in %s: %s; see 'ulimit -Hn'",
                       exec->directory, strerror(-result));
    if (!result)
        result = programs_start(exec->programs, error);
    if (result) {
        exec->is_stopping = true;
        exec_destroy(exec);
        return result;
    }
    *started = exec;
    return 0;
}

bool exec_end_programs(struct exec *exec)
{
    if (exec)
        fetcher_stop(exec->fetcher);
    if (!exec || exec->config->keep_programs)
        return false;
    if (hive_clock_monotonic_ms() >= exec->end_again_ms) {
        programs_signal(exec->programs, NULL, 0, SIGUSR2, 0);
        exec->end_again_ms = hive_clock_monotonic_ms() + END_AGAIN_MS;
    }
    return programs_has_any(exec->programs);
}

void exec_stop(struct exec *exec)
{
    if (!exec || exec->is_stopping)
        return;
    exec_end_programs(exec);
    exec->is_stopping = true;
    programs_stop(exec->programs, exec->config->keep_programs ? 0 : STOP_MS);
}

void exec_destroy(struct exec *exec)
{
    if (!exec)
        return;
    exec_stop(exec);
    fetcher_destroy(exec->fetcher);
    pthread_mutex_destroy(&exec->start_lock);
    programs_destroy(exec->programs);
    restarts_destroy(exec->restarts);
    copies_destroy(exec->copies);
    data_store_finish(&exec->data);
    archive_destroy(exec->archive);
    machine_destroy(exec->machine);
    if (exec->drone_lock >= 0)
        close(exec->drone_lock);
    free(exec->directory);
    free(exec->groups);
    free(exec);
}

const struct driver *exec_driver(const struct exec *exec, const struct driver *driver)
{
    if (driver == &driver_container)
        return machine_engine(exec->machine) ? &exec->container : NULL;
    return exec->config->allow_exec ? &exec->exec : NULL;
}

const struct data_store *exec_data(const struct exec *exec)
{
    return &exec->data;
}

struct fetcher *exec_fetcher(const struct exec *exec)
{
    return exec->fetcher;
}

struct copies *exec_copies(const struct exec *exec)
{
    return exec->copies;
}

struct programs *exec_programs(const struct exec *exec)
{
    return exec->programs;
}

void exec_problems(const struct exec *exec, struct machine_problems *problems)
{
    machine_problems(exec->machine, problems);
}

enum fsm_task_state exec_read_end(struct exec *exec, const char *id, uint32_t attempt)
{
    struct task_status status;
    char *directory = task_directory_path(exec->directory, id, attempt);
    bool has_ended = task_status_read(directory, &status, NULL) == 0 && fsm_task_is_finished(status.state);
    free(directory);
    return has_ended ? status.state : 0;
}

char *exec_task_directory(const struct exec *exec, const char *id, uint32_t attempt)
{
    return task_directory_path(exec->directory, id, attempt);
}
