/* The load average follows too slowly for scenarios of a few seconds, so the run queue is sampled. */
#include "check/machine.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "hive/clock.h"
#include "hive/file.h"

#define SAMPLE_MS          20
#define SAMPLE_WEIGHT      0.15
#define PRESSURE_MAX       0.25
#define JOBS_PER_PROCESSOR 6
#define JOBS_MAX           16 /* each scenario has about 35 open files */
#define SPARE_KIB          (1024L * 1024)
#define PROC_BYTES         65536

static int count_processors(void)
{
    cpu_set_t set;
    return sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set) : 1;
}

/* Reads the file at `path`, and returns the number that follows the first `label` and `spaces` further
 * spaces. Returns -1 if the file or that place does not exist. */
static long read_number(const char *path, const char *label, int spaces)
{
    struct hive_buffer text = {0};
    const char *at = hive_file_read(path, PROC_BYTES, &text, NULL) ? NULL : strstr(text.data, label);
    for (; at && spaces > 0; spaces--)
        at = strchr(at + 1, ' ');
    long number = at ? strtol(at + strlen(label), NULL, 10) : -1;
    hive_buffer_finish(&text);
    return number;
}

int machine_jobs(void)
{
    int jobs = JOBS_PER_PROCESSOR * count_processors();
    return jobs < JOBS_MAX ? jobs : JOBS_MAX;
}

bool machine_sample(struct machine *machine)
{
    int64_t due_ms = hive_clock_monotonic_ms() + SAMPLE_MS;
    uv_sleep(SAMPLE_MS);
    bool is_late = hive_clock_monotonic_ms() > due_ms + SAMPLE_MS; /* as under a container's CPU quota */
    long other_runnable = read_number("/proc/loadavg", " ", 2) - 1;
    bool is_busy = is_late || other_runnable > count_processors();
    machine->pressure += SAMPLE_WEIGHT * (is_busy - machine->pressure);
    return is_busy;
}

bool machine_has_room(const struct machine *machine)
{
    if (machine->pressure >= PRESSURE_MAX)
        return false;
    long available_kib = read_number("/proc/meminfo", "MemAvailable:", 0);
    return available_kib < 0 || available_kib > SPARE_KIB;
}
