/* Supervisors and the monitors of containers are subreapers, so all processes of a program stay below them.
 * The time of a process that has ended is added to that of the parent that reaps it. */
#include "drone/measure.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "supervisor/supervisor.h"

#define TEXT_BYTES     1024
#define LIST_BYTES     (1024L * 1024)
#define MOST_PROCESSES 10000
/* A walk through the pages reads no further process after WALK_PAGES pages. The walk is repeated if one page
 * in WALK_TOLERANCE may have changed. */
#define WALK_PAGES     (1024L * 1024)
#define WALK_TOLERANCE 20
/* PF_FORKNOEXEC among the flags of a process. */
#define FORKED_WITHOUT_EXEC 0x40

/* Fields of /proc/PID/stat, as proc(5) counts them. */
enum { STATE = 3, FLAGS = 9, MINOR_FAULTS, USER = 14, SYSTEM, REAPED_USER, REAPED_SYSTEM, THREADS = 20 };

struct member {
    long pid;
    int64_t pages;
    bool is_fork;
};

struct tree {
    /* Pids, each followed by a blank. */
    struct hive_buffer pids;
    /* An array of struct member. */
    struct hive_buffer members;
    int64_t ticks, faults, anonymous_pages, forked_pages, shared_pages;
};

/* Reads the beginning of the file /proc/PID/NAME into `text`, and returns its length. The text is empty if
 * the process is gone. */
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

/* Skips `blanks` blanks in the text `at`, and returns the number that follows, or 0 if there is none. */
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

/* Returns the number of the next entry of `directory` whose name is a number, or 0 at the end. */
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

/* Adds the time and memory of the process `pid` to `tree`, and queues its children. With `is_parent`, only
 * the time of its reaped children counts. Workers mostly map the same files and shared memory, so those pages
 * count once. */
static void add_process(struct tree *tree, long pid, bool is_parent)
{
    char text[TEXT_BYTES];
    read_start(pid, "stat", text);
    add_children(tree, pid, stat_field(text, THREADS) > 1);
    tree->ticks += stat_field(text, REAPED_USER) + stat_field(text, REAPED_SYSTEM);
    if (is_parent)
        return;
    tree->ticks += stat_field(text, USER) + stat_field(text, SYSTEM);
    tree->faults += stat_field(text, MINOR_FAULTS);
    bool is_fork = stat_field(text, FLAGS) & FORKED_WITHOUT_EXEC;
    read_start(pid, "statm", text);
    int64_t resident = number_after(text, 1), shared = number_after(text, 2);
    const struct member member = {pid, resident - shared, is_fork};
    hive_buffer_append(&tree->members, &member, sizeof member);
    tree->anonymous_pages += member.pages;
    if (is_fork)
        tree->forked_pages += member.pages;
    tree->shared_pages = shared > tree->shared_pages ? shared : tree->shared_pages;
}

/* Returns how many anonymous pages a process has beyond its proportional share, or 0 if the kernel does not
 * report that share. */
static int64_t read_duplicates(const struct member *member)
{
    char text[TEXT_BYTES];
    read_start(member->pid, "smaps_rollup", text);
    const char *line = strstr(text, "Pss_Anon:");
    if (!line)
        return 0;
    int64_t share = number_after(line, 1) * 1024 / sysconf(_SC_PAGESIZE);
    return share < member->pages ? member->pages - share : 0;
}

/* Returns how many anonymous pages of the processes in `tree` are counted more than once. Forks beyond the
 * first WALK_PAGES pages are assumed to share as much as the processes before them. */
static int64_t walk_pages(const struct tree *tree)
{
    int64_t walked = 0, skipped = 0, duplicates = 0;
    struct member member;
    for (size_t at = 0; at < tree->members.size; at += sizeof member) {
        memcpy(&member, tree->members.data + at, sizeof member);
        if (walked < WALK_PAGES) {
            walked += member.pages;
            duplicates += read_duplicates(&member);
        } else if (member.is_fork) {
            skipped += member.pages;
        }
    }
    return walked ? duplicates + skipped * duplicates / walked : 0;
}

/* Returns the number of anonymous pages of the processes in `tree`, with each shared page counted once. After
 * a fork, both processes count the same pages until one writes to them, which is a page fault. Only a walk
 * through all pages finds these duplicates, so its result is kept in `walk` while little changes. */
static int64_t count_distinct_pages(const struct tree *tree, struct page_walk *walk)
{
    int64_t pages = tree->anonymous_pages;
    int64_t changes = llabs(pages - walk->pages) + llabs(tree->faults - walk->faults);
    if (tree->forked_pages <= pages / WALK_TOLERANCE || tree->members.size == sizeof(struct member))
        *walk = (struct page_walk){0};
    else if (changes > (walk->pages - walk->duplicates) / WALK_TOLERANCE)
        *walk = (struct page_walk){pages, tree->faults, walk_pages(tree)};
    return pages - walk->duplicates;
}

/* Measures all descendants of `measurement->parent`. Sets the memory in `measurement`, and returns their
 * processor time in seconds. */
static double measure_below(struct measurement *measurement)
{
    struct tree tree = {0};
    add_process(&tree, measurement->parent.pid, true);
    for (size_t at = 0, count = 0; at < tree.pids.size && count < MOST_PROCESSES; count++) {
        add_process(&tree, strtol(tree.pids.data + at, NULL, 10), false);
        at += strcspn(tree.pids.data + at, " ") + 1;
    }
    hive_buffer_finish(&tree.pids);
    int64_t pages = count_distinct_pages(&tree, &measurement->walk) + tree.shared_pages;
    hive_buffer_finish(&tree.members);
    measurement->memory_bytes = pages * sysconf(_SC_PAGESIZE);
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

/* Returns the conmon or containerd-shim process that runs the container of the task in `directory`. If there
 * is none, the pid of the result is 0. */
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

void measure_program(struct measurement *measurement, struct hive_process supervisor, const char *directory)
{
    if (!measurement->parent.started_at || !hive_process_is_alive(measurement->parent)) {
        bool is_container = file_exists_in(directory, SUPERVISOR_REMOVAL_FILE);
        *measurement = (struct measurement){.parent = is_container ? find_monitor(directory) : supervisor};
    }
    if (!measurement->parent.started_at)
        return;
    double amount = 100 * measure_below(measurement);
    if (amount < measurement->cpu.amount) /* a process was reaped after its parent had been read */
        amount = 100 * measure_below(measurement);
    hive_meter_take(&measurement->cpu, amount, (double)hive_clock_monotonic_ms() / 1000);
}
