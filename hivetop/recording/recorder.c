/* Lines gather in memory, and are written without blocking the dashboard. */
#include "recording/recorder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/memory.h"
#include "recording/logs.h"
#include "recording/recording.h"

/* How long to wait for the reader of a pipe, while recording and at the end, and how much is buffered for
 * it. */
#define PIPE_WAIT_MS  10
#define LAST_WAIT_MS  5000
#define BACKLOG_BYTES ((size_t)64 * 1024 * 1024)

/* A full disk ends the recording, not the dashboard. The file can be played whatever ended it, without its
 * last half line. */
struct recorder {
    int file;
    /* The errno that has ended the recording, or 0. */
    int error_number;
    char *path;
    struct recording_writer writer;
    struct log_copier logs;
};

/* Opens the file for a recording, and returns its descriptor or a negative errno. A new file is readable by
 * the user alone, since a recording has all answers of the cluster. Pipes and devices are allowed, except
 * disks. A file that is not empty is refused: it may be the recording of a crash. */
static int open_file(const char *path, struct hive_error *error)
{
    struct stat status;
    bool exists = stat(path, &status) == 0;
    if (exists && (S_ISBLK(status.st_mode) || (S_ISREG(status.st_mode) && status.st_size > 0))) {
        int code = S_ISREG(status.st_mode) ? EEXIST : EINVAL;
        return hive_error_set(error, -code, "cannot record to %s: %s", path, strerror(code));
    }
    int file = hive_file_create(path, O_TRUNC, error);
    if (file < 0)
        return hive_error_prefix(error, file, "cannot record");
    flock(file, LOCK_SH | LOCK_NB);   /* a replay must not replace the file: see replay_add_note */
    fcntl(file, F_SETFL, O_NONBLOCK); /* the reader of a pipe must not stop the dashboard */
    return file;
}

struct recorder *recorder_open(const char *path, const struct model *model, struct hive_error *error)
{
    signal(SIGXFSZ, SIG_IGN); /* so that write fails at the limit, as on a full disk */
    int file = open_file(path, error);
    if (file < 0)
        return NULL;
    struct recorder *recorder = hive_calloc(1, sizeof *recorder);
    recorder->file = file;
    recorder->path = hive_strdup(path);
    recording_start_file(&recorder->writer, model);
    if (recorder_flush(recorder, error)) {
        recorder_close(recorder, NULL);
        return NULL;
    }
    return recorder;
}

void recorder_take(void *context, const struct model *model, const struct update *update)
{
    struct recorder *recorder = context;
    if (!recorder->error_number)
        recording_write(&recorder->writer, model, update);
}

void recorder_copy_log(struct recorder *recorder, const struct model *model, const char *path)
{
    struct recording_writer *writer = &recorder->writer;
    if (!recorder->error_number)
        log_copier_copy(&recorder->logs, path, model->now_ms - writer->start_ms, &writer->lines);
}

void recorder_restart(struct recorder *recorder, const struct model *model)
{
    if (!recorder->error_number)
        recording_write_nodes(&recorder->writer, model);
}

bool recorder_has_lines(const struct recorder *recorder)
{
    return recorder->writer.lines.size > 0;
}

int recorder_check(const struct recorder *recorder, struct hive_error *error)
{
    int code = recorder->error_number;
    return code ? hive_error_set(error, -code, "recording stopped: %s (%s)", strerror(code), recorder->path)
                : 0;
}

static void fail(struct recorder *recorder, int error_number)
{
    close(recorder->file);
    recorder->error_number = error_number;
    hive_buffer_finish(&recorder->writer.lines);
}

/* Writes the buffered lines until all are written, or a pipe has taken nothing for `wait_ms`. */
static void write_lines(struct recorder *recorder, int wait_ms)
{
    struct hive_buffer *lines = &recorder->writer.lines;
    struct pollfd room = {.fd = recorder->file, .events = POLLOUT};
    size_t done = 0;
    while (done < lines->size) {
        ssize_t bytes = write(recorder->file, lines->data + done, lines->size - done);
        if (bytes < 0 && errno != EAGAIN && errno != EINTR) {
            fail(recorder, errno);
            return;
        }
        if (bytes > 0)
            done += (size_t)bytes;
        else if (poll(&room, 1, wait_ms) == 0)
            break;
    }
    hive_buffer_consume(lines, done);
}

int recorder_flush(struct recorder *recorder, struct hive_error *error)
{
    if (!recorder_has_lines(recorder))
        return 0;
    write_lines(recorder, PIPE_WAIT_MS);
    if (recorder->writer.lines.size > BACKLOG_BYTES)
        fail(recorder, ENOBUFS);
    return recorder_check(recorder, error);
}

int recorder_close(struct recorder *recorder, struct hive_error *error)
{
    if (!recorder)
        return 0;
    if (recorder_has_lines(recorder))
        write_lines(recorder, LAST_WAIT_MS);
    if (recorder_has_lines(recorder))
        fail(recorder, ETIMEDOUT);
    if (!recorder->error_number && close(recorder->file))
        recorder->error_number = errno;
    int result = recorder_check(recorder, error);
    hive_buffer_finish(&recorder->writer.lines);
    log_copier_finish(&recorder->logs);
    free(recorder->path);
    free(recorder);
    return result;
}
