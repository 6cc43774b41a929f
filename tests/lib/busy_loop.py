"""Nodes that record the longest turn of their event loop: a preloaded library measures the processor time of the main thread
between two waits, so other programs on the machine do not matter."""

import os

from preload import build_library

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

static int64_t began_us, longest_us;

static int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void end_turn(void)
{
    int64_t turn_us = now_us() - began_us;
    if (gettid() != getpid() || began_us == 0 || turn_us <= longest_us)
        return;
    longest_us = turn_us;
    int file = open(getenv("LONGEST_TURN"), O_WRONLY | O_CREAT, 0600);
    dprintf(file, "%12lld\n", (long long)turn_us);
    close(file);
}

int epoll_pwait(int poll, struct epoll_event *events, int count, int timeout_ms, const sigset_t *signals)
{
    int (*real)(int, struct epoll_event *, int, int, const sigset_t *) =
        (int (*)(int, struct epoll_event *, int, int, const sigset_t *))dlsym(RTLD_NEXT, "epoll_pwait");
    end_turn();
    int result = real(poll, events, count, timeout_ms, signals);
    if (gettid() == getpid())
        began_us = now_us();
    return result;
}

int epoll_wait(int poll, struct epoll_event *events, int count, int timeout_ms)
{
    return epoll_pwait(poll, events, count, timeout_ms, NULL);
}
"""


class BusyLoop:
    def __init__(self, directory):
        self.file = os.path.join(str(directory), "longest_turn")
        library = build_library(directory, "busy_loop", SOURCE)
        self.environment = {"LD_PRELOAD": library, "LONGEST_TURN": self.file}

    def longest_ms(self):
        with open(self.file, encoding="ascii") as file:
            return int(file.read()) / 1000
