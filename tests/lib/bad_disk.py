"""Programs with a slow, full or remote disk: a preloaded library delays syncs and removals, reports how much space is left, and lacks what
network file systems lack."""

import os

from preload import build_library

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

/* Returns the number in the file that this variable names, or -1. */
static long long read_setting(const char *variable)
{
    long long number = -1;
    FILE *file = getenv(variable) ? fopen(getenv(variable), "re") : NULL;
    if (file && fscanf(file, "%lld", &number) != 1)
        number = -1;
    if (file)
        fclose(file);
    return number;
}

static long long now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

int fdatasync(int file)
{
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, "fdatasync");
    for (long long began_us = now_us(); now_us() - began_us < 1000 * read_setting("SYNC_MS");)
        usleep(5000);
    return real(file);
}

int rmdir(const char *path)
{
    int (*real)(const char *) = (int (*)(const char *))dlsym(RTLD_NEXT, "rmdir");
    if (access(path, F_OK) == 0)
        usleep(1000 * atoi(getenv("RMDIR_TAKES_MS")));
    return real(path);
}

/* Network file systems have only the plain operations on names. */
int renameat2(int from_directory, const char *from, int to_directory, const char *to, unsigned flags)
{
    int (*real)(int, const char *, int, const char *, unsigned) =
        (int (*)(int, const char *, int, const char *, unsigned))dlsym(RTLD_NEXT, "renameat2");
    errno = EINVAL;
    return flags && getenv("IS_REMOTE") ? -1 : real(from_directory, from, to_directory, to, flags);
}

int fsync(int file)
{
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
    struct stat status;
    errno = EINVAL;
    return getenv("IS_REMOTE") && fstat(file, &status) == 0 && S_ISDIR(status.st_mode) ? -1 : real(file);
}

static void set_free(struct statvfs *space)
{
    long long free_mb = read_setting("FREE_MB");
    if (free_mb >= 0)
        space->f_bavail = free_mb * 1024 * 1024 / space->f_frsize;
}

int statvfs(const char *path, struct statvfs *space)
{
    int (*real)(const char *, struct statvfs *) = (int (*)(const char *, struct statvfs *))dlsym(RTLD_NEXT, "statvfs");
    int result = real(path, space);
    set_free(space);
    return result;
}

int fstatvfs(int file, struct statvfs *space)
{
    int (*real)(int, struct statvfs *) = (int (*)(int, struct statvfs *))dlsym(RTLD_NEXT, "fstatvfs");
    int result = real(file, space);
    set_free(space);
    return result;
}
"""


def _write_setting(file, number):
    with open(file + ".new", "w", encoding="ascii") as setting:
        setting.write(str(number))
    os.replace(file + ".new", file)  # an empty file would mean the real disk


def set_sync_time(directory, sync_ms):
    """Changes how long the syncs of this disk take, also one that has begun. Returns the file with that setting."""
    file = os.path.join(str(directory), "sync_ms")
    _write_setting(file, sync_ms)
    return file


def bad_disk(directory, sync_ms=0, free_mb=None, is_remote=False, rmdir_ms=0):
    """Environment variables that give a program this disk. `directory` is for the library, and for the file `free_mb`, which can
    be changed later."""
    library = build_library(directory, "bad_disk", SOURCE)
    file = os.path.join(str(directory), "free_mb")
    if free_mb is not None:
        _write_setting(file, free_mb)
    sync_file = set_sync_time(directory, sync_ms)
    remote = {"IS_REMOTE": "1"} if is_remote else {}
    # AddressSanitizer wants to be the first library, but works without that.
    sanitizer = {"ASAN_OPTIONS": "verify_asan_link_order=0"}
    return {"LD_PRELOAD": library, "SYNC_MS": sync_file, "RMDIR_TAKES_MS": str(rmdir_ms), "FREE_MB": file,
            **remote, **sanitizer}  # fmt: skip
