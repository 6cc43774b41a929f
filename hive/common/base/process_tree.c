/* Finds and signals groups of processes: descendants, and members of a session. */
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/process.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"

#define ENVIRONMENT_BYTES (8L * 1024 * 1024) /* more than the kernel allows */
#define STOP_MS           3000
#define CHILDREN_BYTES    (1024L * 1024)
#define LINE_BYTES        100

/* ---- descendants ---- */

static bool has_parent(const struct process_row *rows, size_t count, pid_t parent)
{
    for (size_t i = 0; i < count; i++)
        if (rows[i].is_ours && rows[i].process.pid == parent)
            return true;
    return parent == getpid();
}

/* Returns an array of all processes that /proc shows, including zombies. The caller frees it. */
static struct process_row *read_all(size_t *row_count)
{
    struct process_row *rows = NULL, row;
    size_t count = 0, capacity = 0;
    DIR *processes = opendir("/proc");
    for (struct dirent *entry; processes && (entry = readdir(processes));) {
        if (process_read_stat_of_any((pid_t)strtol(entry->d_name, NULL, 10), &row))
            continue; /* not a process, or one that is gone */
        ARRAY_RESERVE(rows, count, capacity);
        rows[count++] = row;
    }
    if (processes)
        closedir(processes);
    *row_count = count;
    return rows;
}

/* Appends the pids of the children of `parent` to `list`, by a search of all processes. This is for kernels
 * without /proc/PID/task/PID/children. */
static void search_children(pid_t parent, struct hive_buffer *list)
{
    size_t count;
    struct process_row *rows = read_all(&count);
    for (size_t i = 0; i < count; i++)
        if (rows[i].parent == parent)
            hive_buffer_format(list, "%d ", (int)rows[i].process.pid);
    free(rows);
}

/* Calls `visit` for each child of the process, also for zombies, the newest first. Returns how often that
 * returned true. */
static size_t each_child(pid_t parent, bool (*visit)(pid_t child, int64_t argument), int64_t argument)
{
    struct hive_buffer list = {0};
    char path[64];
    size_t count = 0;
    pid_t child;
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)parent, (int)parent);
    if (hive_file_read(path, CHILDREN_BYTES, &list, NULL) == -ENOENT && parent == getpid())
        search_children(parent, &list);
    for (size_t at = list.size; at-- > 0;) {
        if ((at == 0 || list.data[at - 1] == ' ') && (child = (pid_t)strtol(list.data + at, NULL, 10)) > 0)
            count += visit(child, argument);
    }
    hive_buffer_finish(&list);
    return count;
}

/* Sends the signal to `child` if /proc hides that process, and then returns true. If /proc is mounted with
 * hidepid, it lacks even this user's own programs if they have setuid or capabilities. But their parent lists
 * them. Their own children are found once they have a visible parent. */
static bool signal_if_hidden(pid_t child, int64_t number)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)child);
    return access(path, R_OK) < 0 && (kill(child, (int)number) == 0 || errno == EPERM);
}

/* Returns true if `child` runs and was started at or after the time `since`. The child has not been reaped,
 * so its pid cannot have been reused. */
static bool was_started_since(pid_t child, int64_t since)
{
    struct process_row row;
    return process_read_stat(child, &row) == 0 && row.process.started_at >= (uint64_t)since;
}

static bool kill_if_started_since(pid_t child, int64_t since)
{
    return was_started_since(child, since) && kill(child, SIGKILL) == 0;
}

static bool stop_if_started_since(pid_t child, int64_t since)
{
    return was_started_since(child, since) && kill(child, SIGSTOP) == 0;
}

/* Returns an array of all processes, in which `is_ours` marks the descendants of this process that were
 * started at or after `since`. The caller frees the array. */
static struct process_row *find_descendants(uint64_t since, size_t *count)
{
    struct process_row *rows = read_all(count);
    for (bool has_more = true; has_more;) {
        has_more = false;
        for (size_t i = 0; i < *count; i++)
            if (!rows[i].is_ours && rows[i].process.started_at >= since &&
                has_parent(rows, *count, rows[i].parent))
                rows[i].is_ours = has_more = true;
    }
    return rows;
}

/* Sends the signal to the descendants that were started at or after `since`, and returns how many there are.
 * Sets `*was_running` if one that has received it was neither stopped nor blocked, as a parent is during
 * vfork. */
static size_t signal_descendants(uint64_t since, int number, bool *was_running)
{
    *was_running = false;
    size_t count, found = each_child(getpid(), signal_if_hidden, number);
    struct process_row *rows = find_descendants(since, &count);
    for (size_t i = 0; i < count; i++)
        if (rows[i].is_ours) {
            found += 1 + each_child(rows[i].process.pid, signal_if_hidden, number);
            *was_running |=
                hive_process_signal(rows[i].process, number) == 0 && !strchr("TtD", rows[i].state);
        }
    free(rows);
    return found;
}

size_t hive_process_signal_descendants(uint64_t since, int number)
{
    bool was_running;
    /* A process may start its successor and end before the search is done. Other signals are not sent early,
     * since the search would then find the processes that a handler starts to clean up. */
    if (number == SIGKILL)
        each_child(getpid(), kill_if_started_since, (int64_t)since);
    return signal_descendants(since, number, &was_running);
}

void hive_process_continue_descendants(uint64_t since)
{
    size_t count;
    struct process_row *rows = find_descendants(since, &count);
    for (size_t i = 0; i < count; i++)
        if (rows[i].is_ours && rows[i].state == 'T')
            hive_process_signal(rows[i].process, SIGCONT);
    free(rows);
}

/* Stops the descendants that were started at or after `since`. The search is repeated until nothing changes,
 * since a process that has received SIGSTOP may still complete a fork. */
void hive_process_stop_descendants(uint64_t since)
{
    int64_t end_ms = hive_clock_monotonic_ms() + STOP_MS;
    for (size_t before = 0, count;; before = count) {
        bool was_running;
        each_child(getpid(), stop_if_started_since, (int64_t)since);
        count = signal_descendants(since, SIGSTOP, &was_running);
        if ((!was_running && count == before) || hive_clock_monotonic_ms() >= end_ms)
            return;
    }
}

static bool kill_if_in_session(pid_t child, int64_t session)
{
    pid_t group = getpgid(child); /* the child is not reaped, so its pid was not reused */
    return getsid(child) == session && group > 1 && kill(-group, SIGKILL) == 0;
}

bool hive_process_kill_children(pid_t session)
{
    return each_child(getpid(), kill_if_in_session, session) > 0;
}

size_t hive_process_signal_marked(const char *variable, int number)
{
    struct process_row row = {0};
    size_t count = 0;
    DIR *processes = opendir("/proc");
    bool is_incomplete = !processes && hive_error_is_shortage(-errno);
    for (struct dirent *entry; processes && (entry = readdir(processes));) {
        struct hive_buffer environment = {0};
        int result = process_read_stat((pid_t)strtol(entry->d_name, NULL, 10), &row);
        is_incomplete |= hive_error_is_shortage(result);
        if (result)
            continue;
        char *path = hive_format("/proc/%d/environ", (int)row.process.pid);
        if (hive_file_read(path, ENVIRONMENT_BYTES, &environment, NULL) == 0 && environment.size &&
            memmem(environment.data, environment.size, variable, strlen(variable) + 1)) {
            hive_process_signal(row.process, number);
            count++;
        }
        hive_buffer_finish(&environment);
        free(path);
    }
    if (processes)
        closedir(processes);
    return count + is_incomplete;
}

/* ---- sessions ---- */

/* Returns a unique name for the session of the process, which the caller frees, or NULL. The id of a session
 * is a pid, and is reused, so the name also has the session's autogroup and the id of this boot. setsid()
 * creates an autogroup (see sched(7)) even if the scheduler does not use them, and their numbers only rise
 * until the machine is restarted. */
char *hive_process_session_name(pid_t pid)
{
    struct hive_buffer group = {0}, boot = {0};
    char *path = hive_format("/proc/%d/autogroup", (int)pid), *name = NULL;
    pid_t session = getsid(pid);
    if (session > 0 && hive_file_read(path, LINE_BYTES, &group, NULL) == 0 && group.size &&
        hive_file_read("/proc/sys/kernel/random/boot_id", LINE_BYTES, &boot, NULL) == 0 && boot.size)
        name = hive_format("%d %.*s %s", (int)session, (int)strcspn(group.data, " "), group.data, boot.data);
    hive_buffer_finish(&group);
    hive_buffer_finish(&boot);
    free(path);
    return name;
}

size_t hive_process_signal_session(const char *name, int number)
{
    size_t count, found = 0;
    pid_t session = (pid_t)strtol(name, NULL, 10);
    struct process_row *rows = read_all(&count);
    for (size_t i = 0; i < count; i++) {
        pid_t pid = rows[i].process.pid;
        char *other = !rows[i].is_zombie && getsid(pid) == session ? hive_process_session_name(pid) : NULL;
        if (other && strcmp(other, name) == 0) {
            hive_process_signal(rows[i].process, number);
            found++;
        }
        free(other);
    }
    free(rows);
    return found;
}
