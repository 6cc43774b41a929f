/* Parser of server-sent events. Pure. */
#ifndef INTERNAL_EVENT_STREAM_H
#define INTERNAL_EVENT_STREAM_H

#include <stdbool.h>
#include <stddef.h>

#include "hive/buffer.h"

struct event_stream_event {
    const char *name; /* or "" */
    const char *data; /* NUL-terminated */
    size_t bytes;
    const char *id; /* of this event or an earlier one; "" before the first */
};

/* Returns false to stop. */
typedef bool event_stream_visit(const struct event_stream_event *event, void *context);

/* A zeroed struct is ready for a new stream. */
struct event_stream {
    struct hive_buffer line;
    struct hive_buffer name, data, id; /* of the incomplete event */
    struct hive_buffer last_id;        /* of the last complete event */
    bool was_return;                   /* the last byte was a CR, so a LF after it is no new line */
    bool is_too_long;
};

/* Takes the next bytes, and visits the events that they complete. Returns false if `visit` did, or if a line
 * is longer than any that Hive sends (is_too_long). */
bool event_stream_feed(struct event_stream *stream, const void *data, size_t bytes, event_stream_visit *visit,
                       void *context);

/* The id to continue after, or "". */
const char *event_stream_last_id(const struct event_stream *stream);

/* Prepares for the next connection: discards the incomplete event, and keeps the last id. */
void event_stream_restart(struct event_stream *stream);
void event_stream_finish(struct event_stream *stream);

#endif
