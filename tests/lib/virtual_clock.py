"""Virtual time for long timeouts: a preloaded library adds the time that a test has skipped to all clocks of one
program. The program notices that when it wakes up next, so it needs some shorter timer, or a request."""

import os
import struct

from preload import build_library

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static const volatile int *skipped_s;
static int (*real)(clockid_t, struct timespec *);

__attribute__((constructor)) static void map(void)
{
    if (strcmp(program_invocation_short_name, PROGRAM) != 0)
        return;
    int file = open(PATH, O_RDONLY);
    skipped_s = mmap(NULL, sizeof *skipped_s, PROT_READ, MAP_SHARED, file, 0);
    close(file);
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    if (!real)
        real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(id, now);
    if (!result && skipped_s && id != CLOCK_PROCESS_CPUTIME_ID && id != CLOCK_THREAD_CPUTIME_ID)
        now->tv_sec += *skipped_s;
    return result;
}
"""


class VirtualClock:
    """The clock of those processes of `program` that are started with `environment`."""

    def __init__(self, directory, program):
        self.path = os.path.join(directory, "skipped")
        self.skipped_s = 0
        self.skip(0)
        library = build_library(directory, f"virtual_clock_{program}", SOURCE, f'-DPROGRAM="{program}"', f'-DPATH="{self.path}"')
        self.environment = {"LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def skip(self, seconds):
        self.skipped_s += seconds
        with open(os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:  # mapped, so never truncated
            file.write(struct.pack("i", self.skipped_s))
