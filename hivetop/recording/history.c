/* Old segments are dropped as a whole, and nothing that is kept is ever moved: the dashboard must not
 * stutter. */
#include "recording/history.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "hive/buffer.h"
#include "hive/memory.h"
#include "model/model.h"
#include "recording/packed_model.h"
#include "recording/recording.h"

/* With many nodes, segments are shorter, so that a jump stays quick. */
#define SEGMENT_BYTES ((size_t)2 * 1024 * 1024)

#define COMPRESSION_LEVEL 1 /* the fastest: a segment takes a few milliseconds */

void history_init(struct history *history, size_t bytes_max)
{
    *history = (struct history){.bytes_max = bytes_max};
}

static void segment_finish(struct history_segment *segment)
{
    hive_buffer_finish(&segment->snapshot);
    hive_buffer_finish(&segment->lines);
    hive_buffer_finish(&segment->writer.lines);
}

void history_finish(struct history *history)
{
    for (size_t i = 0; i < history->count; i++)
        segment_finish(&history->segments[i]);
    free(history->segments);
    *history = (struct history){0};
}

static size_t segment_bytes(const struct history_segment *segment)
{
    return segment->snapshot.size + segment->line_bytes;
}

size_t history_bytes(const struct history *history)
{
    size_t bytes = 0;
    for (size_t i = 0; i < history->count; i++)
        bytes += history->segments[i].snapshot.size + history->segments[i].lines.size +
                 history->segments[i].writer.lines.capacity;
    return bytes;
}

int64_t history_first_ms(const struct history *history)
{
    return history->count ? history->segments[0].writer.start_ms : 0;
}

/* ---- writing ---- */

/* Drops what is too old or too much, except the last segment. */
static void drop_oldest(struct history *history, int64_t now_ms)
{
    size_t old = 0, bytes = 0;
    for (size_t i = 0; i < history->count; i++)
        bytes += segment_bytes(&history->segments[i]);
    while (old + 1 < history->count &&
           (bytes > history->bytes_max || history->segments[old].last_ms < now_ms - HISTORY_MS)) {
        bytes -= segment_bytes(&history->segments[old]);
        segment_finish(&history->segments[old++]);
    }
    history->count -= old;
    history->dropped += old;
    memmove(history->segments, history->segments + old, history->count * sizeof *history->segments);
}

/* Empties `plain`. */
static void compress(struct hive_buffer *plain, struct hive_buffer *packed)
{
    size_t most = ZSTD_compressBound(plain->size);
    char *scratch = hive_malloc(most);
    size_t bytes = ZSTD_compress(scratch, most, plain->data, plain->size, COMPRESSION_LEVEL);
    if (ZSTD_isError(bytes))
        abort(); /* out of memory */
    *packed = (struct hive_buffer){.data = hive_memdup(scratch, bytes), .size = bytes, .capacity = bytes};
    free(scratch);
    hive_buffer_finish(plain);
}

static void start_segment(struct history *history, const struct model *model)
{
    struct hive_buffer snapshot = {0};
    if (history->count) {
        struct history_segment *last = &history->segments[history->count - 1];
        last->line_bytes = last->writer.lines.size;
        compress(&last->writer.lines, &last->lines);
    }
    history->segments = hive_realloc(history->segments, history->count + 1, sizeof *history->segments);
    struct history_segment *segment = &history->segments[history->count++];
    *segment = (struct history_segment){.start_unix_ms = model->unix_ms, .last_ms = model->now_ms};
    recording_start(&segment->writer, model);
    snapshot_save(model, &snapshot);
    compress(&snapshot, &segment->snapshot);
    drop_oldest(history, model->now_ms);
}

void history_start(struct history *history, const struct model *model)
{
    struct history empty = {.bytes_max = history->bytes_max, .epoch = history->epoch + 1};
    history_finish(history);
    *history = empty;
    start_segment(history, model);
}

void history_take(void *context, const struct model *model, const struct update *update)
{
    struct history *history = context;
    struct history_segment *segment = &history->segments[history->count - 1];
    if (model->now_ms - segment->writer.start_ms >= HISTORY_SEGMENT_MS ||
        segment->writer.lines.size >= SEGMENT_BYTES) {
        start_segment(history, model);
        segment = &history->segments[history->count - 1];
    }
    recording_write(&segment->writer, model, update);
    segment->last_ms = model->now_ms;
}

/* ---- reading ---- */

static void decompress(const struct hive_buffer *packed, struct hive_buffer *plain)
{
    size_t bytes = ZSTD_getFrameContentSize(packed->data, packed->size);
    if (ZSTD_decompress(hive_buffer_reserve(plain, bytes), bytes, packed->data, packed->size) != bytes)
        abort(); /* out of memory */
    plain->size = bytes;
    plain->data[bytes] = '\0';
}

static void load_model(const struct history_segment *segment, struct model *model)
{
    struct hive_buffer snapshot = {0};
    decompress(&segment->snapshot, &snapshot);
    snapshot_load(&snapshot, model);
    hive_buffer_finish(&snapshot);
}

/* `plain` is empty, or has the lines from an earlier call. */
static const struct hive_buffer *lines_of(const struct history_segment *segment, struct hive_buffer *plain)
{
    if (!segment->lines.size)
        return &segment->writer.lines;
    if (!plain->data)
        decompress(&segment->lines, plain);
    return plain;
}

void history_cursor_finish(struct history_cursor *cursor)
{
    hive_buffer_finish(&cursor->lines);
    model_finish(&cursor->reader.model);
    *cursor = (struct history_cursor){0};
}

static void enter(const struct history *history, struct history_cursor *cursor, size_t index)
{
    const struct history_segment *segment = &history->segments[index];
    history_cursor_finish(cursor);
    cursor->epoch = history->epoch;
    cursor->segment = history->dropped + index;
    load_model(segment, &cursor->reader.model);
    cursor->reader.start_ms = segment->writer.start_ms;
    cursor->reader.unix_offset_ms = cursor->reader.model.unix_ms - cursor->reader.model.now_ms;
}

/* Applies the lines up to that moment. */
static void read_on(const struct history_segment *segment, struct history_cursor *cursor, int64_t at_ms)
{
    const struct hive_buffer *lines = lines_of(segment, &cursor->lines);
    while (cursor->offset < lines->size) {
        const char *line = lines->data + cursor->offset;
        size_t bytes = (size_t)(strchrnul(line, '\n') - line);
        int64_t line_ms = 0;
        cJSON *json = recording_parse(&cursor->reader, line, bytes, &line_ms, NULL);
        bool is_later = line_ms > at_ms;
        if (json && !is_later)
            recording_apply(&cursor->reader, json, line_ms, NULL);
        cJSON_Delete(json);
        if (is_later)
            return;
        cursor->offset += bytes + 1;
    }
}

const struct model *history_seek(const struct history *history, struct history_cursor *cursor, int64_t at_ms)
{
    size_t index = history->count - 1;
    while (index > 0 && history->segments[index].writer.start_ms > at_ms)
        index--;
    const struct history_segment *segment = &history->segments[index];
    if (at_ms < segment->writer.start_ms)
        at_ms = segment->writer.start_ms;
    if (cursor->epoch != history->epoch || cursor->segment != history->dropped + index ||
        cursor->reader.model.now_ms > at_ms)
        enter(history, cursor, index);
    read_on(segment, cursor, at_ms);
    recording_set_time(&cursor->reader, at_ms);
    return &cursor->reader.model;
}

/* ---- as a recording ---- */

/* Times in a segment count from its own beginning. */
static void append_lines(const struct history_segment *segment, int64_t offset_ms, struct hive_buffer *out)
{
    static const char name[] = "\"time_ms\":"; /* the second field of each line */
    struct hive_buffer plain = {0};
    const struct hive_buffer *lines = lines_of(segment, &plain);
    const char *line = lines->data, *end = line + lines->size;
    hive_buffer_format(out, "{\"type\":\"clock\",%s%" PRId64 ",\"unix_ms\":%" PRId64 "}\n", name, offset_ms,
                       segment->start_unix_ms);
    while (line < end) {
        char *rest;
        const char *time = strstr(line, name) + sizeof name - 1, *next = strchr(time, '\n') + 1;
        int64_t time_ms = strtoll(time, &rest, 10) + offset_ms;
        hive_buffer_append(out, line, (size_t)(time - line));
        hive_buffer_format(out, "%" PRId64, time_ms);
        hive_buffer_append(out, rest, (size_t)(next - rest));
        line = next;
    }
    hive_buffer_finish(&plain);
}

void history_write(const struct history *history, struct hive_buffer *out)
{
    struct recording_writer writer = {0};
    struct model model = {0};
    load_model(&history->segments[0], &model);
    recording_start_file(&writer, &model);
    for (size_t i = 0; i < history->count; i++)
        append_lines(&history->segments[i], history->segments[i].writer.start_ms - writer.start_ms,
                     &writer.lines);
    hive_buffer_append(out, writer.lines.data, writer.lines.size);
    hive_buffer_finish(&writer.lines);
    model_finish(&model);
}
