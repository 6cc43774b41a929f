/* Supervisors and the monitors of containers are subreapers, so all processes of a program stay below them.
 * The time of a process that has ended is added to that of the parent that reaps it. */
#include "drone/measure.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "supervisor/supervisor.h"

#define TEXT_BYTES     1024
#define LIST_BYTES     (1024L * 1024)
#define MOST_PROCESSES 10000

/* Fields of /proc/PID/stat, as proc(5) counts them. */
enum { STATE = 3, USER = 14, SYSTEM, REAPED_USER, REAPED_SYSTEM, THREADS = 20 };

struct tree {
    /* Pids, each followed by a blank. */
    struct hive_buffer pids;
    int64_t ticks, private_pages, shared_pages;
};

/* The beginning of the file; empty if the process is gone. Returns its size. */
static size_t read_start(long pid, const char *name, char text[TEXT_BYTES])
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/%s", pid, name);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t result = file < 0 ? 0 : read(file, text, TEXT_BYTES - 1);
    size_t bytes = result > 0 ? (size_t)result : 0;
    if (file >= 0)
        close(file);
    text[bytes] = '\0';
    return bytes;
}

/* The number after that many blanks, or 0. */
static int64_t number_after(const char *at, int blanks)
{
    while (at && *at && blanks-- > 0)
        at = strchr(at + 1, ' ');
    return at ? strtoll(at, NULL, 10) : 0;
}

static int64_t stat_field(const char *stat, int field)
{
    return number_after(strrchr(stat, ')'), field - STATE + 1);
}

/* The next number among the names; 0: there is none. */
static long next_number(DIR *directory)
{
    long number = 0;
    for (struct dirent *entry; !number && (entry = readdir(directory));)
        number = strtol(entry->d_name, NULL, 10);
    return number;
}

static void add_children_of_thread(struct tree *tree, long pid, long thread)
{
    char path[80];
    struct hive_buffer list = {0};
    snprintf(path, sizeof path, "/proc/%ld/task/%ld/children", pid, thread);
    if (hive_file_read(path, LIST_BYTES, &list, NULL) == 0 && list.size)
        hive_buffer_append(&tree->pids, list.data, list.size);
    hive_buffer_finish(&list);
}

static void add_children(struct tree *tree, long pid, bool has_threads)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/task", pid);
    DIR *threads = has_threads ? opendir(path) : NULL;
    if (!threads) {
        add_children_of_thread(tree, pid, pid);
        return;
    }
    for (long thread; (thread = next_number(threads));)
        add_children_of_thread(tree, pid, thread);
    closedir(threads);
}

/* Workers mostly map the same files and shared memory, so those count once. The exact share (smaps_rollup)
 * takes a walk through all pages. */
static void add_process(struct tree *tree, long pid, bool is_parent)
{
    char text[TEXT_BYTES];
    read_start(pid, "stat", text);
    add_children(tree, pid, stat_field(text, THREADS) > 1);
    tree->ticks += stat_field(text, REAPED_USER) + stat_field(text, REAPED_SYSTEM);
    if (is_parent)
        return;
    tree->ticks += stat_field(text, USER) + stat_field(text, SYSTEM);
    read_start(pid, "statm", text);
    int64_t resident = number_after(text, 1), shared = number_after(text, 2);
    tree->private_pages += resident - shared;
    tree->shared_pages = shared > tree->shared_pages ? shared : tree->shared_pages;
}

/* Returns the processor time in seconds. */
static double measure_below(pid_t parent, int64_t *memory_bytes)
{
    struct tree tree = {0};
    add_process(&tree, parent, true);
    for (size_t at = 0, count = 0; at < tree.pids.size && count < MOST_PROCESSES; count++) {
        add_process(&tree, strtol(tree.pids.data + at, NULL, 10), false);
        at += strcspn(tree.pids.data + at, " ") + 1;
    }
    hive_buffer_finish(&tree.pids);
    *memory_bytes = (tree.private_pages + tree.shared_pages) * sysconf(_SC_PAGESIZE);
    return (double)tree.ticks / (double)sysconf(_SC_CLK_TCK);
}

static bool is_monitor_of(long pid, const char *id)
{
    char text[TEXT_BYTES];
    read_start(pid, "comm", text);
    if (strcmp(text, "conmon\n") != 0 && strcmp(text, "containerd-shim\n") != 0)
        return false;
    size_t bytes = read_start(pid, "cmdline", text);
    return memmem(text, bytes, id, strcspn(id, "\n"));
}

static struct hive_process find_monitor(const char *directory)
{
    struct hive_buffer id = {0};
    char *path = hive_format("%s/" SUPERVISOR_CONTAINER_FILE, directory);
    DIR *processes = hive_file_read(path, TEXT_BYTES, &id, NULL) == 0 && id.size ? opendir("/proc") : NULL;
    long pid = 0;
    if (processes) {
        while ((pid = next_number(processes)) && !is_monitor_of(pid, id.data))
            continue;
        closedir(processes);
    }
    hive_buffer_finish(&id);
    free(path);
    return hive_process_of((pid_t)pid);
}

static bool is_container(const char *directory)
{
    char *path = hive_format("%s/" SUPERVISOR_REMOVAL_FILE, directory);
    bool exists = access(path, F_OK) == 0;
    free(path);
    return exists;
}

void measure_program(struct measurement *measurement, struct hive_process supervisor, const char *directory)
{
    if (!measurement->parent.started_at || !hive_process_is_alive(measurement->parent))
        *measurement =
            (struct measurement){.parent = is_container(directory) ? find_monitor(directory) : supervisor};
    if (!measurement->parent.started_at)
        return;
    double amount = 100 * measure_below(measurement->parent.pid, &measurement->memory_bytes);
    if (amount < measurement->cpu.amount) /* a process was reaped after its parent had been read */
        amount = 100 * measure_below(measurement->parent.pid, &measurement->memory_bytes);
    hive_meter_take(&measurement->cpu, amount, (double)hive_clock_monotonic_ms() / 1000);
}
