/* The kernel describes the files in Documentation/admin-guide/cgroup-v2.rst. */
#include "supervisor/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/spawn.h"
#include "hive/buffer.h"
#include "hive/file.h"
#include "hive/memory.h"

#define OWN_GROUP     "hive" /* of a drone that has moved, or was put there */
#define FILE_BYTES    (1024 * 1024)
#define CPU_PERIOD_US 100000
#define CPU_LEAST_US  1000 /* the kernel refuses less */
#define REMOVE_TRIES  100  /* every 10 ms: the kernel needs a moment for killed processes */

/* The first version of systemd that knows DelegateSubgroup. */
#define SUBGROUP_SYSTEMD 254

static int write_file(const char *group, const char *name, const char *text)
{
    char *path = hive_format("%s/%s", group, name);
    int file = open(path, O_WRONLY | O_CLOEXEC);
    int result = file < 0 || write(file, text, strlen(text)) < 0 ? -errno : 0;
    if (file >= 0)
        close(file);
    free(path);
    return result;
}

/* Returns an empty text if there is no such file. The caller owns it. */
static char *read_file(const char *group, const char *name)
{
    struct hive_buffer text = {0};
    char *path = hive_format("%s/%s", group, name);
    if (hive_file_read(path, FILE_BYTES, &text, NULL) < 0)
        text.size = 0;
    free(path);
    return hive_buffer_take(&text);
}

/* The path of this process's own group, or NULL. The caller owns it. */
static char *find_own_group(void)
{
    char *mounts = read_file("/proc/self", "mountinfo"), *groups = read_file("/proc/self", "cgroup"),
         *rest = mounts;
    char *own = strncmp(groups, "0::", 3) == 0 ? groups : strstr(groups, "\n0::"), *path = NULL,
         *mount = NULL;
    for (char *line; own && !mount && (line = strsep(&rest, "\n"));)
        if (!strstr(line, " - cgroup2 ") || sscanf(line, "%*s %*s %*s %*s %ms", &mount) != 1)
            mount = NULL;
    if (mount) {
        own = strchr(own, '/');
        own[strcspn(own, "\n")] = '\0';
        path = hive_format("%s%s", mount, strcmp(own, "/") == 0 ? "" : own);
    }
    free(mount);
    free(mounts);
    free(groups);
    return path;
}

static int count_processes(const char *group)
{
    char *processes = read_file(group, "cgroup.procs");
    int count = 0;
    for (const char *at = processes; *at; at++)
        count += *at == '\n';
    free(processes);
    return count;
}

/* True if process 1 is the parent of this one and in its group, as in a container. */
static bool is_with_init(const char *group)
{
    char *processes = read_file(group, "cgroup.procs");
    bool is_there = strncmp(processes, "1\n", 2) == 0 || strstr(processes, "\n1\n");
    free(processes);
    return is_there && getppid() == 1;
}

/* True if systemd has started this process as a service. (For other processes, the variable is inherited.) */
static bool is_service(void)
{
    const char *pid = getenv("SYSTEMD_EXEC_PID");
    return pid && strtol(pid, NULL, 10) == getpid();
}

/* Returns the version of the installed systemd, or 0 if it is unknown. */
static int find_systemd_version(void)
{
    char *argv[] = {(char[]){"systemctl"}, (char[]){"--version"}, NULL};
    struct spawn spawn = {
        .argv = argv, .searches_path = true, .streams = {SPAWN_NULL, SPAWN_CAPTURE, SPAWN_NULL}};
    struct hive_buffer output = {0};
    int version = 0;
    if (spawn_run(&spawn, &output, NULL) != 0 || !output.size ||
        sscanf(output.data, "systemd %d", &version) != 1)
        version = 0;
    hive_buffer_finish(&output);
    return version;
}

/* Explains why systemd has not started this service in the subgroup OWN_GROUP. */
static void explain_missing_subgroup(struct hive_error *error)
{
    int version = find_systemd_version();
    if (!version)
        hive_error_set(error, -EPERM,
                       "the drone needs systemd %d or newer, and DelegateSubgroup=%s in its unit",
                       SUBGROUP_SYSTEMD, OWN_GROUP);
    else if (version < SUBGROUP_SYSTEMD)
        hive_error_set(error, -EPERM, "systemd %d is older than %d, and ignores DelegateSubgroup=%s", version,
                       SUBGROUP_SYSTEMD, OWN_GROUP);
    else
        hive_error_set(error, -EPERM, "the drone's systemd unit does not have DelegateSubgroup=%s",
                       OWN_GROUP);
}

char *cgroup_find_parent(struct hive_error *error)
{
    char *group = find_own_group(), *type = hive_format("%s/cgroup.type", group ? group : "");
    bool is_root = group && access(type, F_OK) < 0; /* it may have processes, and is not ours to change */
    free(type);
    if (!group) {
        hive_error_set(error, -ENOENT, "this machine has no cgroup v2");
        return NULL;
    }
    size_t parent = (size_t)(strrchr(group, '/') - group);
    bool is_prepared = !is_root && strcmp(group + parent + 1, OWN_GROUP) == 0;
    if (!is_root && !is_prepared && is_service()) {
        /* systemd could not start it again in this group, beside programs with limits, if it crashed. */
        explain_missing_subgroup(error);
        free(group);
        return NULL;
    }
    if (is_prepared)
        group[parent] = '\0';
    char *own = hive_format("%s/%s", group, OWN_GROUP);
    int result = 0;
    bool has_init = is_with_init(group); /* it has to move, too */
    if (is_root || count_processes(group) != 1 + has_init) {
        char *test = hive_format("%s/hive-test-%d", group, (int)getpid());
        result = mkdir(test, 0755) < 0 ? -errno : 0;
        rmdir(test);
        free(test);
    } else if (mkdir(own, 0755) < 0 && errno != EEXIST) {
        result = -errno;
    } else {
        cgroup_enter(own);
        if (has_init)
            write_file(own, "cgroup.procs", "1");
    }
    if (!result && !is_root &&
        count_processes(group) == 0) { /* with processes, "cpu" would close the subgroups */
        write_file(group, "cgroup.subtree_control", "+memory");
        write_file(group, "cgroup.subtree_control", "+cpu");
    }
    free(own);
    if (!result)
        return group;
    hive_error_set(error, result, "no permission for subgroups of the drone's cgroup %s: %s", group,
                   strerror(-result));
    free(group);
    return NULL;
}

/* Containers and systemd limit whole groups. In a container, the path of the own group can be that on the
 * host: then only the directory at its beginning exists. */
void cgroup_capacity(const char *group, int *cpus, int64_t *memory_mb)
{
    cpu_set_t allowed;
    *cpus = sched_getaffinity(0, sizeof allowed, &allowed) < 0 ? (int)sysconf(_SC_NPROCESSORS_ONLN)
                                                               : CPU_COUNT(&allowed);
    *memory_mb = (int64_t)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE) >> 20;
    char *path = group ? hive_strdup(group) : find_own_group();
    for (char *slash; path && (slash = strrchr(path, '/')); *slash = '\0') {
        char *memory = read_file(path, "memory.max"), *cpu = read_file(path, "cpu.max");
        int64_t bytes, quota_us, period_us;
        if (sscanf(memory, "%" SCNd64, &bytes) == 1 && bytes >> 20 < *memory_mb)
            *memory_mb = bytes >> 20;
        if (sscanf(cpu, "%" SCNd64 " %" SCNd64, &quota_us, &period_us) == 2 && quota_us / period_us < *cpus)
            *cpus = quota_us < period_us ? 1 : (int)(quota_us / period_us);
        free(memory);
        free(cpu);
    }
    free(path);
}

static int limit(const char *group, const char *controller, const char *file, const char *value,
                 struct hive_error *error)
{
    int result = write_file(group, file, value);
    return result ? hive_error_set(error, result, "the drone's cgroup does not have the %s controller",
                                   controller)
                  : 0;
}

int cgroup_create(const char *group, int64_t cpus_milli, int64_t memory_mb, struct hive_error *error)
{
    char text[64];
    int result = 0;
    if (mkdir(group, 0755) < 0 && errno != EEXIST)
        return hive_error_set(error, -errno, "cannot make the cgroup %s: %s", group, strerror(errno));
    write_file(group, "memory.oom.group", "1");
    if (memory_mb) {
        write_file(group, "memory.swap.max", "0");
        snprintf(text, sizeof text, "%lld", (long long)memory_mb * 1024 * 1024);
        result = limit(group, "memory", "memory.max", text, error);
    }
    if (cpus_milli && !result) {
        int64_t quota_us = cpus_milli * CPU_PERIOD_US / 1000;
        snprintf(text, sizeof text, "%lld %d", (long long)(quota_us < CPU_LEAST_US ? CPU_LEAST_US : quota_us),
                 CPU_PERIOD_US);
        result = limit(group, "cpu", "cpu.max", text, error);
    }
    return result;
}

void cgroup_enter(const char *group)
{
    if (group)
        write_file(group, "cgroup.procs", "0");
}

bool cgroup_has(const char *group, pid_t pid)
{
    char *process = hive_format("/proc/%d", (int)pid), *groups = read_file(process, "cgroup");
    bool is_there = strstr(groups, strrchr(group, '/'));
    free(process);
    free(groups);
    return is_there;
}

void cgroup_kill(const char *group)
{
    if (group)
        write_file(group, "cgroup.kill", "1");
}

bool cgroup_is_out_of_memory(const char *group)
{
    char *events = group ? read_file(group, "memory.events") : NULL,
         *kills = events ? strstr(events, "\noom_kill ") : NULL;
    bool is_out = kills && strtol(kills + 10, NULL, 10) > 0;
    free(events);
    return is_out;
}

void cgroup_remove(const char *group)
{
    DIR *files = group ? opendir(group) : NULL;
    for (struct dirent *entry; files && (entry = readdir(files));) {
        if (entry->d_type != DT_DIR || strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        char *inner = hive_format("%s/%s", group, entry->d_name);
        cgroup_remove(inner);
        free(inner);
    }
    if (files)
        closedir(files);
    for (int i = 0; group && rmdir(group) < 0 && errno == EBUSY && i < REMOVE_TRIES; i++)
        poll(NULL, 0, 10);
}
