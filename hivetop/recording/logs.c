/* Copies log files into a recording. A replay makes files of them again, so that they are shown and searched
 * like those of a live cluster. */
#include "recording/logs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "story/recording_lines.h"

#define PIECE_BYTES 65536

static void copy_rest(struct log_copier *copier, struct copied_log *log, const char *name, int64_t time_ms,
                      struct hive_buffer *lines)
{
    struct hive_buffer piece = {0};
    while (log->reader.fd >= 0 && copier->bytes < RECORDED_LOGS_BYTES &&
           hive_log_reader_read(&log->reader, log->offset, log->offset + PIECE_BYTES, &piece) > 0) {
        const char *end = memrchr(piece.data, '\n', piece.size);
        size_t bytes = end ? (size_t)(end - piece.data) + 1 : piece.size;
        recording_append_log(lines, time_ms, name, piece.data, bytes);
        hive_buffer_clear(&piece);
        log->offset += (int64_t)bytes;
        copier->bytes += bytes;
    }
    hive_buffer_finish(&piece);
}

/* Copies PATH.old into the recording as the beginning of the log PATH. A log that was full has got that
 * name. */
static void copy_old(struct log_copier *copier, const char *path, int64_t time_ms, struct hive_buffer *lines)
{
    struct copied_log old = {0};
    char *old_path = hive_format("%s.old", path);
    hive_log_reader_init(&old.reader, old_path);
    hive_log_reader_open(&old.reader);
    copy_rest(copier, &old, basename(path), time_ms, lines);
    hive_log_reader_finish(&old.reader);
    free(old_path);
}

void log_copier_copy(struct log_copier *copier, const char *path, int64_t time_ms, struct hive_buffer *lines)
{
    size_t at = 0;
    while (at < copier->count && strcmp(copier->logs[at].reader.path, path) != 0)
        at++;
    if (at == RECORDED_LOGS)
        return;
    struct copied_log *log = &copier->logs[at];
    if (at == copier->count) {
        copier->count++;
        hive_log_reader_init(&log->reader, path);
        copy_old(copier, path, time_ms, lines);
    }
    if (hive_log_reader_check(&log->reader) == HIVE_LOG_PATH_OTHER) {
        copy_rest(copier, log, basename(path), time_ms, lines);
        hive_log_reader_open(&log->reader);
        log->offset = 0;
    }
    copy_rest(copier, log, basename(path), time_ms, lines);
}

void log_copier_finish(struct log_copier *copier)
{
    while (copier->count > 0)
        hive_log_reader_finish(&copier->logs[--copier->count].reader);
}

/* Returns the index of the log with this name, or `logs->count` if there is none. */
static size_t find(const struct recorded_logs *logs, const char *name)
{
    size_t at = 0;
    while (at < logs->count && strcmp(logs->logs[at].name, name) != 0)
        at++;
    return at;
}

void recorded_logs_take(struct recorded_logs *logs, const cJSON *line)
{
    const char *type, *name, *text;
    if (hive_json_string(line, "type", &type, NULL) || strcmp(type, "log") != 0 ||
        hive_json_string(line, "file", &name, NULL) || hive_json_string(line, "text", &text, NULL))
        return;
    size_t at = find(logs, name);
    if (at == RECORDED_LOGS || logs->bytes >= RECORDED_LOGS_BYTES)
        return;
    struct recorded_log *log = &logs->logs[at];
    if (at == logs->count) {
        log->file = memfd_create("log", MFD_CLOEXEC);
        if (log->file < 0)
            return;
        snprintf(log->name, sizeof log->name, "%s", name);
        snprintf(log->path, sizeof log->path, "/proc/self/fd/%d", log->file);
        logs->count++;
    }
    logs->bytes += strlen(text);
    hive_file_write_all(log->file, text, strlen(text));
}

void recorded_logs_finish(struct recorded_logs *logs)
{
    while (logs->count > 0)
        close(logs->logs[--logs->count].file);
}

const char *recorded_logs_path(const struct recorded_logs *logs, const char *node, bool is_network)
{
    char *name = hive_format("%s.%s", node, is_network ? "messages" : "log");
    size_t at = find(logs, name);
    free(name);
    return at < logs->count ? logs->logs[at].path : NULL;
}
