/* Each task has a status file, which names its supervisor or has its result. */
#include "drone/adoption.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/kernel.h"
#include "drone/leftovers.h"
#include "hive/clock.h"
#include "hive/memory.h"
#include "supervisor/supervisor.h"

/* How long to wait for the status files of supervisors that were started just before the last drone ended. */
#define CLAIMED_MS 1000

/* Reads the status of the task in `directory`, and waits until `end_ms` for a supervisor that has not written
 * it yet. If there is no status, it kills the task's processes and records the task as lost. Returns 0, or a
 * negative errno if descriptors or memory ran out. */
static int find_status(const char *directory, int64_t end_ms, struct task_status *status)
{
    bool is_begun = task_directory_claim(directory) != 0;
    int result;
    while ((result = task_status_read(directory, status, NULL)) && !hive_error_is_shortage(result)) {
        if (!is_begun || hive_clock_monotonic_ms() >= end_ms) {
            bool has_run = leftovers_kill_session(directory) > 0; /* somebody has removed the status */
            leftovers_kill_group(directory);
            leftovers_write_lost(directory, status,
                                 has_run ? "its status file is missing or damaged, so it was killed"
                                 : is_begun
                                     ? "its drone ended as it began, or its status file is missing or damaged"
                                     : "its drone ended before it began");
            return 0;
        }
        poll(NULL, 0, 10);
    }
    return result;
}

/* Adopts the task whose directory is called `name`. Returns 0, or a negative errno if descriptors or memory
 * ran out; then it is not known whether the program runs. */
static int adopt(const struct adoption *adoption, const char *name, int64_t end_ms)
{
    char id[HIVE_ID_BYTES];
    uint32_t attempt;
    struct task_status status;
    if (!task_directory_parse(name, id, &attempt))
        return 0;
    char *directory = task_directory_path(adoption->directory, id, attempt);
    char *awaited = hive_format("%s/" TASK_AWAITED_FILE, directory);
    unlink(awaited); /* or the launcher would warn of an old stop when this drone ends */
    free(awaited);
    char *cluster = task_directory_read(directory, TASK_CLUSTER_FILE);
    int result = find_status(directory, end_ms, &status), end = -1;
    if (!result && status.state == FSM_TASK_RUNNING &&
        (end = kernel_watch_process(status.supervisor.pid)) < 0)
        result = hive_error_is_shortage(end) ? end : 0;
    struct task_terms terms;
    int loaded = task_terms_read(directory, &terms);
    if (!result && hive_error_is_shortage(loaded))
        result = loaded;
    if (!result) {
        struct task *task =
            task_runner_adopt(adoption->task_runner, adoption->driver, id, attempt, cluster, status.state);
        task_set_terms(task, &terms);
        programs_adopt(adoption->programs, task, directory, &status, end);
    } else if (end >= 0) {
        close(end);
    }
    free(cluster);
    free(directory);
    return result;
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

/* Adopts all tasks in the order in which they ended, because those that are adopted first are also deleted
 * first. */
int adoption_run(const struct adoption *adoption)
{
    struct dirent **entries;
    int count = scandir(adoption->directory, &entries, is_task, NULL);
    if (count < 0)
        return hive_error_is_shortage(-errno) ? -errno : 0;
    struct found_task *tasks = hive_calloc((size_t)count + 1, sizeof *tasks);
    for (int i = 0; i < count; i++) {
        char *directory = hive_format("%s/%s", adoption->directory, entries[i]->d_name);
        tasks[i] = (struct found_task){.name = entries[i]->d_name, .ended_ns = task_status_end_ns(directory)};
        free(directory);
    }
    qsort(tasks, (size_t)count, sizeof *tasks, compare_ends);
    int64_t end_ms = hive_clock_monotonic_ms() + CLAIMED_MS;
    int result = 0;
    for (int i = 0; i < count && !result; i++)
        result = adopt(adoption, tasks[i].name, end_ms);
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
    free(tasks);
    return result;
}

/* Returns the pid of the supervisor that the status of the task `name` records, if that supervisor runs in
 * another directory than this drone's. Otherwise returns 0. */
static pid_t find_foreign_supervisor(const char *tasks, const char *name)
{
    struct task_status status;
    char *directory = hive_format("%s/%s", tasks, name);
    bool is_foreign = task_status_read(directory, &status, NULL) == 0 && status.state == FSM_TASK_RUNNING &&
                      supervisor_runs_elsewhere(status.supervisor, directory);
    free(directory);
    return is_foreign ? status.supervisor.pid : 0;
}

int adoption_check_is_no_copy(const char *tasks, struct hive_error *error)
{
    struct dirent **entries;
    pid_t foreign = 0;
    int count = scandir(tasks, &entries, is_task, NULL);
    for (int i = 0; i < count; i++) {
        if (!foreign)
            foreign = find_foreign_supervisor(tasks, entries[i]->d_name);
        free(entries[i]);
    }
    if (count >= 0)
        free(entries);
    if (!foreign)
        return 0;
    return hive_error_set(error, -EBUSY,
                          "%s is a copy of a directory whose programs still run (see process %d): give this "
                          "drone an empty --data-dir",
                          tasks, (int)foreign);
}
