/* Two readers go through the file: `scan` reads it once, in the background, and leaves snapshots; `shown`
 * makes the model that is shown. */
#include "recording/replay.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "recording/packed_model.h"
#include "recording/recording.h"

#define LINE_BYTES_MAX ((size_t)16 * 1024 * 1024)
/* Of snapshots. If there are more, every second one is dropped. */
#define INDEX_BYTES_MAX ((size_t)32 * 1024 * 1024)
#define INDEX_LINES     1000 /* between two snapshots, as long as they fit */
#define SCAN_STEP_LINES 64   /* between two looks at the clock */
#define NOTED_BYTES_MAX                                                                                      \
    ((size_t)1024 * 1024 * 1024) /* of a file that gets a note, as it is read as a whole */

struct reader {
    FILE *file;
    struct recording_reader recording;
    struct hive_buffer line;
    /* The last line that was read, and the offset after it. */
    uint64_t line_number;
    off_t offset;
    /* Where the line begins that was read, or tried, last. */
    off_t line_offset;
    /* A line that was parsed but is later than what is shown; owned. */
    cJSON *pending;
    int64_t pending_ms;
    bool is_at_end;
};

/* A snapshot, and the place in the file where to read on. */
struct start {
    struct hive_buffer snapshot;
    int64_t at_ms, unix_offset_ms;
    uint64_t line_number;
    off_t offset;
};

struct replay {
    char *path;
    /* Of the file when it was opened. */
    size_t bytes;
    struct reader scan, shown;
    struct recorded_logs logs;
    /* Owned; in order. */
    struct start *starts;
    size_t start_count, start_bytes;
    /* Between two of them. */
    uint64_t start_lines;
    int64_t last_ms;
    /* 0: none. */
    uint64_t damaged_line;
    char damage[HIVE_ERROR_BYTES];
};

/* ---- lines ---- */

/* Reads the next line. False: there is none, or only a part of one. A line that is too long is cut, and so
 * damaged. */
static bool read_line(struct reader *reader)
{
    struct hive_buffer *line = &reader->line;
    hive_buffer_clear(line);
    reader->line_offset = reader->offset;
    for (int byte; (byte = getc_unlocked(reader->file)) != '\n';) {
        if (byte == EOF)
            return false;
        reader->offset++;
        if (line->size < LINE_BYTES_MAX) {
            char *at = hive_buffer_reserve(line, 1);
            *at = (char)byte;
            line->size++;
        }
    }
    reader->offset++;
    reader->line_number++;
    return true;
}

static bool is_blank(const struct hive_buffer *line)
{
    size_t at = 0;
    while (at < line->size && isspace((unsigned char)line->data[at]))
        at++;
    return at == line->size;
}

static void report_damage(struct replay *replay, const struct reader *reader, const struct hive_error *error)
{
    if (replay->damaged_line && replay->damaged_line <= reader->line_number)
        return;
    replay->damaged_line = reader->line_number;
    snprintf(replay->damage, sizeof replay->damage,
             "line %" PRIu64 " is damaged and was skipped: %.200s (%.200s)", reader->line_number,
             error->message, replay->path);
}

/* Makes the next good line pending. False: there is none. */
static bool read_pending(struct replay *replay, struct reader *reader)
{
    while (!reader->pending && !reader->is_at_end) {
        struct hive_error error = {0};
        if (!read_line(reader)) {
            reader->is_at_end = true;
            break;
        }
        if (is_blank(&reader->line))
            continue;
        const char *text = reader->line.data;
        reader->pending =
            recording_parse(&reader->recording, text, reader->line.size, &reader->pending_ms, &error);
        if (!reader->pending)
            report_damage(replay, reader, &error);
        else if (reader->pending_ms < reader->recording.model.now_ms)
            reader->pending_ms = reader->recording.model.now_ms; /* the clocks of two simulated nodes */
    }
    return reader->pending != NULL;
}

static void apply_pending(struct replay *replay, struct reader *reader)
{
    struct hive_error error = {0};
    if (recording_apply(&reader->recording, reader->pending, reader->pending_ms, &error))
        report_damage(replay, reader, &error);
    cJSON_Delete(reader->pending);
    reader->pending = NULL;
}

/* ---- snapshots ---- */

static void drop_every_second_start(struct replay *replay)
{
    size_t kept = 0;
    replay->start_bytes = 0;
    for (size_t i = 0; i < replay->start_count; i++) {
        if (i % 2) {
            hive_buffer_finish(&replay->starts[i].snapshot);
            continue;
        }
        replay->starts[kept] = replay->starts[i];
        replay->start_bytes += replay->starts[kept++].snapshot.capacity;
    }
    replay->start_count = kept;
    replay->start_lines *= 2;
}

static void add_start(struct replay *replay)
{
    const struct reader *scan = &replay->scan;
    replay->starts = hive_realloc(replay->starts, replay->start_count + 1, sizeof *replay->starts);
    struct start *start = &replay->starts[replay->start_count++];
    *start = (struct start){.at_ms = scan->recording.model.now_ms,
                            .unix_offset_ms = scan->recording.unix_offset_ms,
                            .line_number = scan->line_number,
                            .offset = scan->offset};
    snapshot_save(&scan->recording.model, &start->snapshot);
    replay->start_bytes += start->snapshot.capacity;
    if (replay->start_bytes > INDEX_BYTES_MAX && replay->start_count > 2)
        drop_every_second_start(replay);
}

bool replay_scan(struct replay *replay, int64_t budget_ms)
{
    struct reader *scan = &replay->scan;
    int64_t until_ms = hive_clock_monotonic_ms() + budget_ms;
    for (int lines = 1; read_pending(replay, scan); lines++) {
        recorded_logs_take(&replay->logs, scan->pending);
        apply_pending(replay, scan);
        if (replay->last_ms < scan->recording.model.now_ms)
            replay->last_ms = scan->recording.model.now_ms;
        const struct start *last = &replay->starts[replay->start_count - 1];
        if (scan->line_number - last->line_number >= replay->start_lines)
            add_start(replay);
        if (lines % SCAN_STEP_LINES == 0 && hive_clock_monotonic_ms() >= until_ms)
            return true;
    }
    return false;
}

static void begin_at(struct reader *reader, const struct start *start)
{
    cJSON_Delete(reader->pending);
    reader->pending = NULL;
    reader->is_at_end = false;
    reader->recording.unix_offset_ms = start->unix_offset_ms;
    reader->line_number = start->line_number;
    reader->offset = start->offset;
    fseeko(reader->file, start->offset, SEEK_SET);
    model_finish(&reader->recording.model);
    snapshot_load(&start->snapshot, &reader->recording.model);
}

const struct model *replay_seek(struct replay *replay, int64_t at_ms)
{
    struct reader *shown = &replay->shown;
    size_t best = replay->start_count - 1;
    while (best > 0 && replay->starts[best].at_ms > at_ms)
        best--;
    const struct start *start = &replay->starts[best];
    if (shown->recording.model.now_ms > at_ms || shown->line_number < start->line_number)
        begin_at(shown, start);
    while (read_pending(replay, shown) && shown->pending_ms <= at_ms)
        apply_pending(replay, shown);
    recording_set_time(&shown->recording, at_ms);
    return &shown->recording.model;
}

/* ---- opening ---- */

int64_t replay_last_ms(const struct replay *replay)
{
    return replay->last_ms;
}

const struct model *replay_known(const struct replay *replay)
{
    return &replay->scan.recording.model;
}

const struct recorded_logs *replay_logs(const struct replay *replay)
{
    return &replay->logs;
}

const char *replay_damage(const struct replay *replay)
{
    return replay->damaged_line ? replay->damage : NULL;
}

static int open_reader(struct reader *reader, const char *path, size_t *bytes, struct hive_error *error)
{
    struct stat facts;
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY); /* a named pipe would block */
    reader->file = file < 0 ? NULL : fdopen(file, "r");
    if (!reader->file || fstat(fileno(reader->file), &facts))
        return hive_error_set(error, -errno, "%s: %s", path, strerror(errno));
    if (!S_ISREG(facts.st_mode))
        return hive_error_set(error, -EINVAL, "%s is not a regular file", path);
    *bytes = (size_t)facts.st_size;
    bool is_read = read_line(reader);
    const char *text = reader->line.data ? reader->line.data : "";
    int result = recording_read_header(&reader->recording, is_read ? text : "",
                                       is_read ? reader->line.size : 0, error);
    return result ? hive_error_prefix(error, result, "%s", path) : 0;
}

static void close_reader(struct reader *reader)
{
    if (reader->file)
        fclose(reader->file);
    cJSON_Delete(reader->pending);
    hive_buffer_finish(&reader->line);
    model_finish(&reader->recording.model);
}

/* Finds the end of the recording in its last lines, before everything was read. */
static void find_end(struct replay *replay)
{
    FILE *file = replay->shown.file;
    off_t size = fseeko(file, 0, SEEK_END) ? 0 : ftello(file);
    struct hive_buffer tail = {0};
    replay->last_ms = RECORDING_START_MS;
    for (size_t bytes = 65536; replay->last_ms == RECORDING_START_MS; bytes *= 8) {
        off_t from = (off_t)bytes < size ? size - (off_t)bytes : 0;
        hive_buffer_clear(&tail);
        char *data = hive_buffer_reserve(&tail, bytes);
        fseeko(file, from, SEEK_SET);
        tail.size = fread(data, 1, bytes, file);
        size_t end = tail.size;
        while (end > 0 && replay->last_ms == RECORDING_START_MS) {
            while (end > 0 && data[end - 1] != '\n')
                end--;
            size_t start = end > 0 ? end - 1 : 0;
            while (start > 0 && data[start - 1] != '\n')
                start--;
            cJSON *line = end > start ? recording_parse(&replay->shown.recording, data + start,
                                                        end - start - 1, &replay->last_ms, NULL)
                                      : NULL;
            cJSON_Delete(line);
            end = start;
        }
        if (from == 0 || bytes > LINE_BYTES_MAX)
            break;
    }
    hive_buffer_finish(&tail);
    fseeko(file, replay->shown.offset, SEEK_SET);
}

struct replay *replay_open(const char *path, struct hive_error *error)
{
    struct replay *replay = hive_calloc(1, sizeof *replay);
    replay->path = hive_strdup(path);
    replay->start_lines = INDEX_LINES;
    if (open_reader(&replay->scan, path, &replay->bytes, error) ||
        open_reader(&replay->shown, path, &replay->bytes, error)) {
        replay_close(replay);
        return NULL;
    }
    find_end(replay);
    add_start(replay);
    return replay;
}

void replay_close(struct replay *replay)
{
    if (!replay)
        return;
    close_reader(&replay->scan);
    close_reader(&replay->shown);
    recorded_logs_finish(&replay->logs);
    for (size_t i = 0; i < replay->start_count; i++)
        hive_buffer_finish(&replay->starts[i].snapshot);
    free(replay->starts);
    free(replay->path);
    free(replay);
}

/* ---- notes ---- */

static bool is_being_recorded(const char *path)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    bool is_locked = file >= 0 && flock(file, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK;
    if (file >= 0)
        close(file);
    return is_locked;
}

/* The line that was read last is the first one after the moment that is shown, or the end. */
static int write_note(struct replay *replay, const char *text, struct hive_error *error)
{
    const struct reader *shown = &replay->shown;
    const struct model *model = &shown->recording.model;
    struct recording_writer writer;
    struct hive_buffer old = {0}, new = {0};
    recording_start(&writer, model);
    writer.start_ms = RECORDING_START_MS;
    writer.lines = (struct hive_buffer){0};
    recording_write(&writer, model,
                    &(struct update){.kind = UPDATE_NOTE, .unix_ms = model->unix_ms, .text = text});
    int result = hive_file_read(replay->path, NOTED_BYTES_MAX, &old, error);
    if (!result && old.size != replay->bytes) /* what is recorded from now on would get lost */
        result =
            hive_error_set(error, -EBUSY, "not written: the file has grown. Is it still being recorded?");
    if (!result && is_being_recorded(replay->path))
        result = hive_error_set(error, -EBUSY, "not written: the file is still being recorded");
    if (!result) {
        size_t before = (size_t)shown->line_offset;
        hive_buffer_append(&new, old.data, before);
        hive_buffer_append(&new, writer.lines.data, writer.lines.size);
        hive_buffer_append(&new, old.data + before, old.size - before);
        result = hive_file_write(replay->path, new.data, new.size, 0600, error);
    }
    hive_buffer_finish(&writer.lines);
    hive_buffer_finish(&old);
    hive_buffer_finish(&new);
    return result;
}

int replay_add_note(struct replay **replay, int64_t at_ms, const char *text, struct hive_error *error)
{
    replay_seek(*replay, at_ms);
    int result = write_note(*replay, text, error);
    struct replay *changed = result ? NULL : replay_open((*replay)->path, error);
    if (!changed)
        return result ? result : -EIO;
    replay_close(*replay);
    *replay = changed;
    return 0;
}
