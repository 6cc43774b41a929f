/* The last hour in memory: a recording in segments, each of which begins with a snapshot of the model. The
 * model of any moment is computed from the nearest snapshot before it. Bounded in time and bytes, and
 * compressed except for the last segment. Pure; one thread. */
#ifndef MODEL_HISTORY_H
#define MODEL_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "hive/buffer.h"
#include "recording/recording.h"

#define HISTORY_MS INT64_C(3600000)
/* Of the lines, which have this size only while they are saved, and the compressed snapshots. */
#define HISTORY_BYTES ((size_t)64 * 1024 * 1024)
/* A jump reads one segment at most. */
#define HISTORY_SEGMENT_MS 60000

struct history_segment {
    /* Compressed. The lines move here from the writer when the segment ends. */
    struct hive_buffer snapshot, lines;
    struct recording_writer writer;
    /* Before that compression. */
    size_t line_bytes;
    int64_t start_unix_ms, last_ms;
};

struct history {
    /* Owned; oldest first. */
    struct history_segment *segments;
    size_t count;
    size_t bytes_max;
    /* Segments that were dropped so far. */
    uint64_t dropped;
    /* Changes when the history starts anew. */
    uint64_t epoch;
};

void history_init(struct history *history, size_t bytes_max);
void history_finish(struct history *history);

/* Drops everything and starts with the model as it is: before the first update, and when another cluster
 * is shown. */
void history_start(struct history *history, const struct model *model);

/* An update_listener; the context is the history. */
void history_take(void *context, const struct model *model, const struct update *update);

/* The first moment that is kept (monotonic), and the memory that is used. */
int64_t history_first_ms(const struct history *history);
size_t history_bytes(const struct history *history);

/* Appends all that is kept, in the format of recordings. */
void history_write(const struct history *history, struct hive_buffer *out);

/* A model that moves through the history. Zeroed: without one. */
struct history_cursor {
    struct recording_reader reader;
    uint64_t epoch, segment;
    /* Of the next line in the segment. */
    size_t offset;
    /* Those of the segment, if it is compressed. */
    struct hive_buffer lines;
};

/* Moves the cursor's model to that moment (monotonic), or to the first one that is kept. */
const struct model *history_seek(const struct history *history, struct history_cursor *cursor, int64_t at_ms);
void history_cursor_finish(struct history_cursor *cursor);

#endif
