/* A lost connection does not mean that the cluster has ended, so the end is a message of its own. */
#include "hosts/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/options.h"
#include "process/orphans.h"

#define BEAT '.'
#define END  'E'

#define CHUNK_BYTES 65536
#define CHECK_MS    1000
#define WAIT_MS     20
#define AGENTS_MS   20000 /* agents end their nodes within this time, except on a very busy machine */

static bool send_file(const char *path)
{
    char chunk[CHUNK_BYTES];
    ssize_t bytes;
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    do
        bytes = read(file, chunk, sizeof chunk);
    while (bytes > 0 && !hive_file_write_all(STDOUT_FILENO, chunk, (size_t)bytes));
    close(file);
    return bytes == 0;
}

int feeder_main(const char *archive, int beat_ms)
{
    struct pollfd launcher = {.fd = STDIN_FILENO, .events = POLLIN};
    bool is_connected = send_file(archive);
    for (char byte = BEAT; is_connected && byte != END;) {
        byte = poll(&launcher, 1, beat_ms) > 0 ? END : BEAT;
        is_connected = !hive_file_write_all(STDOUT_FILENO, &byte, 1);
    }
    return is_connected ? HIVE_EXIT_OK : HIVE_EXIT_FAILED;
}

/* Set by SIGTERM, as when the host shuts down. No process will then be left to remove the data later. */
static volatile sig_atomic_t is_terminated;

static void on_terminate(int number)
{
    (void)number;
    is_terminated = true;
}

/* Reads the feeder's heartbeats until they end. Returns true if the feeder has reported the end of the
 * cluster. Returns false if the connection is lost or silent for `silence_ms`, or if a new connection has
 * removed `file`. */
static bool await_feeder(const char *file, int64_t silence_ms)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    int64_t end_ms = hive_clock_monotonic_ms() + silence_ms;
    char byte = BEAT;
    while (byte != END && access(file, F_OK) == 0 && hive_clock_monotonic_ms() < end_ms) {
        if (poll(&input, 1, CHECK_MS) <= 0)
            continue;
        if (read(STDIN_FILENO, &byte, 1) <= 0)
            break;
        end_ms = hive_clock_monotonic_ms() + silence_ms;
    }
    return byte == END;
}

/* Waits up to AGENTS_MS until all agents have ended. Each agent holds a shared lock on the keeper's
 * `file`. */
static void await_agents(int file)
{
    int64_t end_ms = hive_clock_monotonic_ms() + AGENTS_MS;
    while (flock(file, LOCK_EX | LOCK_NB) < 0 && hive_clock_monotonic_ms() < end_ms)
        poll(NULL, 0, WAIT_MS);
}

/* Waits up to `grace_ms` for a new connection to remove `file`, or for SIGTERM. The process first moves to
 * the background, so that the ssh session ends. */
static void await_successor(const char *file, int64_t grace_ms)
{
    int64_t end_ms = hive_clock_monotonic_ms() + grace_ms;
    if (daemon(true, false) < 0)
        perror("launcher: cannot continue in the background");
    while (!is_terminated && access(file, F_OK) == 0 && hive_clock_monotonic_ms() < end_ms)
        poll(NULL, 0, CHECK_MS);
}

static int remove_directory(struct hive_error *error)
{
    char *directory = realpath(".", NULL);
    if (!directory)
        return hive_error_set(error, -errno, "cannot find the directory: %s", strerror(errno));
    int result = hive_file_remove_tree(directory, error);
    for (int level = 0; level < 2 && !result; level++) {
        *strrchr(directory, '/') = '\0'; /* the parent: first of this cluster, then of all clusters */
        rmdir(directory);                /* fails if others still use it */
    }
    free(directory);
    return result;
}

int keeper_main(const char *file, bool keeps_data, int64_t silence_ms, int64_t grace_ms)
{
    struct hive_error error = {0};
    const char *moved = basename(file);
    int ready = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGTERM, on_terminate);
    if (ready < 0 || dprintf(ready, "%d\n", (int)getpid()) < 0) {
        perror("launcher: cannot write on the host");
        return HIVE_EXIT_FAILED;
    }
    printf("ready: %s\n", file);
    fflush(stdout);
    bool has_ended = await_feeder(file, silence_ms);
    if (rename(file, moved) < 0) /* either way, agents that are still connected end */
        unlink(file);
    await_agents(ready);
    if (has_ended)
        orphans_dismiss(".");
    close(ready); /* network file systems keep deleted files as long as they are open */
    int result = hive_file_remove_tree("run", &error);
    if (!keeps_data && !has_ended && !is_terminated)
        await_successor(moved, grace_ms);
    bool is_last = unlink(moved) == 0 || has_ended;
    if (is_last && !keeps_data)
        result = remove_directory(&error);
    if (result)
        fprintf(stderr, "launcher: files remain on the host: %s\n", error.message);
    return result ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}
