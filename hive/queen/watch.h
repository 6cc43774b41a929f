/* Publishes changes of keys to watchers. Keeps the last HIVE_WATCH_EVENTS events, or fewer if they exceed
 * HIVE_WATCH_BYTES; consecutive deletions of one command count as one. The number of an event is its log
 * index. It is the same on every queen, so a watcher can continue on another one. All events of a command
 * have the same number, and are read together.
 *
 * All functions run on the thread of the loop. */
#ifndef QUEEN_WATCH_H
#define QUEEN_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "state/keys.h"

struct watch_hub;

enum watch_event_type { WATCH_PUT = 1, WATCH_DELETE = 2 };
struct watch_event {
    enum watch_event_type type;
    uint64_t index;
    struct fsm_bytes key, value; /* value: only for PUT */
    bool created;                /* PUT: the key did not exist before */
    /* watch_hub_read: the event before, or the next one, belongs to the same transaction. */
    bool is_continued, has_more;
};

/* `index`: the last index that was applied before this queen started. Older events are not available. */
struct watch_hub *watch_hub_create(uint64_t index);
void watch_hub_destroy(struct watch_hub *hub); /* No watcher may be left. NULL is allowed. */

/* watch_hub_publish adds a copy of an event; indexes must not decrease, and watch_hub_read must not be called
 * between two events with the same one. watch_hub_advance: everything up to `index` was applied, with or
 * without events. watch_hub_reset: a snapshot at `index` has replaced the state machine. */
void watch_hub_publish(struct watch_hub *hub, const struct watch_event *event);
void watch_hub_advance(struct watch_hub *hub, uint64_t index);
void watch_hub_reset(struct watch_hub *hub, uint64_t index);

/* The last published index, from which a new watch starts. */
uint64_t watch_hub_index(struct watch_hub *hub);

/* Watches the keys that start with `prefix` (copied). `wake` is called when a read is worthwhile again, after
 * one that has reached the end or returned -EAGAIN. It must not call watch_hub_read. Returns NULL if there
 * are HIVE_WATCHERS already. */
struct watcher;
struct watcher *watch_hub_join(struct watch_hub *hub, struct fsm_bytes prefix, void (*wake)(void *context),
                               void *context);
void watch_hub_leave(struct watch_hub *hub, struct watcher *watcher);
unsigned watch_hub_count(const struct watch_hub *hub); /* the number of watchers */

/* Visits the watcher's events after index `after`, oldest first, until `visit` returns false; that event is
 * visited again next time. It must not do so at one that is_continued. Sets *seen to the index up to which
 * events were examined: pass it as `after` in the next call. One call examines a limited number of events, so
 * repeat it until *seen equals `after`. Returns -EAGAIN if `after` is ahead of this queen: wait for `wake`.
 * Returns -ESTALE if events after `after` were dropped: *seen is then the oldest index from which to
 * continue. */
int watch_hub_read(struct watch_hub *hub, struct watcher *watcher, uint64_t after,
                   bool (*visit)(const struct watch_event *event, void *context), void *context,
                   uint64_t *seen);

#endif
