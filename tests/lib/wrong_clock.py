"""Nodes with a wrong wall clock: a preloaded library adds some seconds to the system's time."""

from preload import build_library

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <time.h>

int clock_gettime(clockid_t id, struct timespec *now)
{
    static int (*real)(clockid_t, struct timespec *);
    if (!real)
        real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(id, now);
    if (!result && id == CLOCK_REALTIME)
        now->tv_sec += atoi(getenv("CLOCK_IS_OFF_BY_S"));
    return result;
}

time_t time(time_t *place)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (place)
        *place = now.tv_sec;
    return now.tv_sec;
}
"""


def wrong_clock(directory, seconds):
    """Environment variables that make a program's wall clock wrong by `seconds`. `directory` is for the library."""
    library = build_library(directory, "wrong_clock", SOURCE)
    return {"LD_PRELOAD": library, "CLOCK_IS_OFF_BY_S": str(seconds)}
