/* The frames that hivetop prints show how far the recording is. */
#include "run/recorder.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "options/words.h"
#include "process/children.h"

#define TIMEOUT_MS  10000
#define LAST_FRAMES 3 /* one for the next poll of the nodes, one for the answers, and one to write them */

static void close_frames(struct recorder *recorder)
{
    if (recorder->frames >= 0)
        close(recorder->frames);
    recorder->frames = -1;
}

int recorder_read(struct recorder *recorder)
{
    char text[65536]; /* the size of a full pipe */
    int count = 0;
    ssize_t bytes = read(recorder->frames, text, sizeof text);
    if (bytes <= 0)
        close_frames(recorder);
    for (ssize_t i = 0; i < bytes; i++)
        count += text[i] == '\n';
    return count;
}

static void await_frames(struct recorder *recorder, int count)
{
    struct pollfd frames = {.fd = recorder->frames, .events = POLLIN};
    while (count > 0 && recorder->frames >= 0 && poll(&frames, 1, TIMEOUT_MS) > 0)
        count -= recorder_read(recorder) > 0; /* several frames at once are old ones */
}

void recorder_start(struct recorder *recorder, const struct hive_cluster_file *cluster_file)
{
    int ends[2];
    struct words command = {0};
    struct hive_error error;
    *recorder = (struct recorder){.frames = -1};
    if (pipe2(ends, O_CLOEXEC) < 0) {
        perror("launcher: warning: nothing is recorded");
        return;
    }
    char *path = hive_cluster_file_path(cluster_file, RECORDING_NAME);
    char *log = hive_cluster_file_path(cluster_file, "logs/hivetop.log");
    unlink(path); /* the recording of the last run of a named cluster */
    words_add(&command, spawn_path_beside("hivetop"));
    words_copy(&command, "--cluster", cluster_file->name, "--record", path, "--no-config", "--json",
               "--interval=250ms", "--count=2147483647");
    const struct spawn spawn = {.argv = command.items,
                                .log_path = log,
                                .death_signal = SIGKILL,
                                .streams = {[STDOUT_FILENO] = ends[1]}};
    if (spawn_start(&spawn, &recorder->hivetop, &error))
        fprintf(stderr, "launcher: warning: nothing is recorded: %s\n", error.message);
    close(ends[1]);
    words_free(command.items);
    free(path);
    free(log);
    recorder->frames = ends[0];
    await_frames(recorder, 1);
}

void recorder_stop(struct recorder *recorder, bool is_needed)
{
    if (is_needed)
        await_frames(recorder, LAST_FRAMES);
    if (!hive_process_signal(recorder->hivetop, SIGTERM))
        await_end(recorder->hivetop, TIMEOUT_MS);
    close_frames(recorder);
}
