/* A thread checks the disk and the container engine, which may hang. Callers get the results of its last
 * check. */
#include "drone/machine.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "drone/container.h"
#include "hive/log.h"
#include "hive/memory.h"

#define LOOK_MS     5000
#define SPARE_MB    100 /* for the output of programs */
#define SPARE_FILES 100

struct machine {
    const char *directory, *wanted_engine;
    bool needs_engine;
    pthread_t thread;
    bool has_thread;
    int end; /* readable once the thread must end */
    /* Guards the rest. */
    pthread_mutex_t lock;
    char *engine;
    struct machine_problems problems;
};

/* Without a warning, a full disk could go unnoticed, since other drones run the programs. */
static void check_disk(const struct machine *machine, struct hive_error *problem)
{
    struct statvfs disk;
    if (statvfs(machine->directory, &disk) < 0)
        return;
    unsigned long long free_mb = (unsigned long long)disk.f_bavail * disk.f_frsize >> 20;
    if (disk.f_flag & ST_RDONLY)
        hive_error_set(problem, -EROFS, "the disk is read-only");
    else if (disk.f_blocks > 0 && free_mb < SPARE_MB) /* ramfs reports no size */
        hive_error_set(problem, -ENOSPC, "%llu MB are free on the disk, and %d MB are needed", free_mb,
                       SPARE_MB);
    else if (disk.f_files > 0 && disk.f_favail < SPARE_FILES)
        hive_error_set(problem, -ENOSPC, "%llu inodes are free on the disk, and %d are needed",
                       (unsigned long long)disk.f_favail, SPARE_FILES);
}

static void *look(void *argument)
{
    struct machine *machine = argument;
    struct pollfd end = {.fd = machine->end, .events = POLLIN};
    char *engine = NULL;
    do {
        struct machine_problems problems = {0};
        check_disk(machine, &problems.disk);
        /* The engine may be started after the drone, as when the machine is switched on. */
        if (machine->needs_engine && !engine)
            engine = container_find_engine(machine->wanted_engine, machine->end, &problems.engine);
        pthread_mutex_lock(&machine->lock);
        bool is_new = strcmp(machine->problems.engine.message, problems.engine.message) != 0;
        machine->engine = engine;
        machine->problems = problems;
        pthread_mutex_unlock(&machine->lock);
        if (is_new && *problems.engine.message)
            hive_log_warning("containers are not available", LOG_S("reason", problems.engine.message));
    } while (poll(&end, 1, LOOK_MS) <= 0);
    return NULL;
}

int machine_start(const char *directory, bool needs_engine, const char *engine, struct machine **started,
                  struct hive_error *error)
{
    struct machine *machine = hive_calloc(1, sizeof *machine);
    machine->directory = directory;
    machine->wanted_engine = engine;
    machine->needs_engine = needs_engine;
    machine->end = eventfd(0, EFD_CLOEXEC);
    pthread_mutex_init(&machine->lock, NULL);
    int code = pthread_create(&machine->thread, NULL, look, machine);
    machine->has_thread = !code;
    *started = machine;
    return code ? hive_error_set(error, -code, "cannot start the thread that looks at the machine: %s",
                                 strerror(code))
                : 0;
}

void machine_destroy(struct machine *machine)
{
    if (!machine)
        return;
    eventfd_write(machine->end, 1);
    if (machine->has_thread)
        pthread_join(machine->thread, NULL);
    close(machine->end);
    pthread_mutex_destroy(&machine->lock);
    free(machine->engine);
    free(machine);
}

const char *machine_engine(struct machine *machine)
{
    pthread_mutex_lock(&machine->lock);
    const char *engine = machine->engine;
    pthread_mutex_unlock(&machine->lock);
    return engine;
}

void machine_problems(struct machine *machine, struct machine_problems *problems)
{
    pthread_mutex_lock(&machine->lock);
    *problems = machine->problems;
    pthread_mutex_unlock(&machine->lock);
}
