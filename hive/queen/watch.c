/* The newest events, in a ring buffer, and the watchers that wait for the next one. A watcher is woken once,
 * and not again until it has read everything. A watcher without matching events is also woken now and then,
 * so that its position does not fall out of the ring. */
#include "queen/watch.h"

#include <assert.h>
#include <errno.h>

#include "hive/memory.h"

/* Maximum number of events that one read examines. */
#define READ_EVENTS 1024
/* A sleeping watcher is woken when this fraction of the ring was filled with events that do not match. */
#define WAKE_FRACTION 4

/* An event and its data. */
struct stored_event {
    struct watch_event event;
    char bytes[]; /* the key, then the value */
};

struct watcher {
    struct watcher *next, **link;
    void (*wake)(void *context);
    void *context;
    /* It has read everything, or waits for `until`. */
    bool is_asleep;
    /* The index that it waits for, because it is ahead of this queen; 0: none. */
    uint64_t until;
    /* Number and size of the events since it was put to sleep. */
    size_t slept_events;
    size_t slept_bytes;
    struct hive_buffer prefix;
};

struct watch_hub {
    /* HIVE_WATCH_EVENTS slots; the oldest event is at `first`. */
    struct stored_event **ring;
    size_t first, count;
    /* Size of all events in the ring. */
    size_t bytes;
    /* All events after this index are in the ring. */
    uint64_t dropped_index;
    /* The last applied index. */
    uint64_t index;
    struct watcher *watchers;
    unsigned watcher_count;
};

static size_t bytes_of(const struct watch_event *event)
{
    return sizeof(struct stored_event) + event->key.size + event->value.size;
}

static struct stored_event *store(const struct watch_event *event)
{
    struct stored_event *stored = hive_malloc(bytes_of(event));
    stored->event = *event;
    stored->event.key.data = stored->bytes;
    stored->event.value.data = stored->bytes + event->key.size;
    memcpy(stored->bytes, event->key.data, event->key.size);
    if (event->value.size)
        memcpy(stored->bytes + event->key.size, event->value.data, event->value.size);
    return stored;
}

static struct stored_event **slot(const struct watch_hub *hub, size_t at)
{
    return &hub->ring[(hub->first + at) % HIVE_WATCH_EVENTS];
}

struct watch_hub *watch_hub_create(uint64_t index)
{
    struct watch_hub *hub = hive_calloc(1, sizeof *hub);
    hub->ring = hive_malloc(HIVE_WATCH_EVENTS * sizeof(struct stored_event *)); /* no slot is in use */
    hub->dropped_index = hub->index = index;
    return hub;
}

static void drop_oldest(struct watch_hub *hub)
{
    struct stored_event *oldest = *slot(hub, 0);
    hub->dropped_index = oldest->event.index;
    hub->bytes -= bytes_of(&oldest->event);
    hub->first = (hub->first + 1) % HIVE_WATCH_EVENTS;
    hub->count--;
    free(oldest);
}

void watch_hub_destroy(struct watch_hub *hub)
{
    if (!hub)
        return;
    assert(!hub->watchers);
    while (hub->count)
        drop_oldest(hub);
    free(hub->ring);
    free(hub);
}

static void wake_watcher(struct watcher *watcher)
{
    watcher->is_asleep = false;
    watcher->wake(watcher->context);
}

static bool matches(const struct watcher *watcher, const struct watch_event *event)
{
    return event->key.size >= watcher->prefix.size &&
           (!watcher->prefix.size || !memcmp(event->key.data, watcher->prefix.data, watcher->prefix.size));
}

/* Wakes the watchers that match the event, and those that have not read for long. */
static void wake_matching(struct watch_hub *hub, const struct watch_event *event)
{
    for (struct watcher *watcher = hub->watchers; watcher; watcher = watcher->next) {
        if (!watcher->is_asleep)
            continue;
        watcher->slept_events++;
        watcher->slept_bytes += bytes_of(event);
        bool is_due = watcher->slept_events >= HIVE_WATCH_EVENTS / WAKE_FRACTION ||
                      watcher->slept_bytes >= HIVE_WATCH_BYTES / WAKE_FRACTION;
        if (watcher->until ? watcher->until <= event->index : is_due || matches(watcher, event))
            wake_watcher(watcher);
    }
}

void watch_hub_publish(struct watch_hub *hub, const struct watch_event *event)
{
    struct stored_event *stored = store(event);
    assert(event->index >= hub->index);
    size_t bytes = bytes_of(event);
    while (hub->count == HIVE_WATCH_EVENTS || (hub->count && hub->bytes + bytes > HIVE_WATCH_BYTES))
        drop_oldest(hub);
    *slot(hub, hub->count++) = stored;
    hub->bytes += bytes;
    hub->index = event->index;
    wake_matching(hub, event);
}

void watch_hub_advance(struct watch_hub *hub, uint64_t index)
{
    if (index > hub->index) {
        hub->index = index;
        for (struct watcher *watcher = hub->watchers; watcher; watcher = watcher->next)
            if (watcher->is_asleep && watcher->until && watcher->until <= index)
                wake_watcher(watcher);
    }
}

void watch_hub_reset(struct watch_hub *hub, uint64_t index)
{
    while (hub->count)
        drop_oldest(hub);
    hub->dropped_index = hub->index = index;
    for (struct watcher *watcher = hub->watchers; watcher; watcher = watcher->next)
        if (watcher->is_asleep)
            wake_watcher(watcher);
}

uint64_t watch_hub_index(struct watch_hub *hub)
{
    return hub->index;
}

struct watcher *watch_hub_join(struct watch_hub *hub, struct fsm_bytes prefix, void (*wake)(void *context),
                               void *context)
{
    if (hub->watcher_count >= HIVE_WATCHERS)
        return NULL;
    struct watcher *watcher = hive_calloc(1, sizeof *watcher);
    watcher->wake = wake;
    watcher->context = context;
    hive_buffer_append(&watcher->prefix, prefix.data, prefix.size);
    watcher->next = hub->watchers;
    watcher->link = &hub->watchers;
    if (watcher->next)
        watcher->next->link = &watcher->next;
    hub->watchers = watcher;
    hub->watcher_count++;
    return watcher;
}

void watch_hub_leave(struct watch_hub *hub, struct watcher *watcher)
{
    *watcher->link = watcher->next;
    if (watcher->next)
        watcher->next->link = watcher->link;
    hub->watcher_count--;
    hive_buffer_finish(&watcher->prefix);
    free(watcher);
}

unsigned watch_hub_count(const struct watch_hub *hub)
{
    return hub->watcher_count;
}

/* Returns the slot of the oldest event after `after`, or `count` if there is none. */
static size_t find(const struct watch_hub *hub, uint64_t after)
{
    size_t low = 0, high = hub->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if ((*slot(hub, middle))->event.index > after)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static void sleep_until(struct watcher *watcher, uint64_t until)
{
    watcher->is_asleep = true;
    watcher->until = until;
    watcher->slept_events = watcher->slept_bytes = 0;
}

/* True if the watcher gets another event of the same transaction after the one at `at`. */
static bool has_more(const struct watch_hub *hub, const struct watcher *watcher, size_t at)
{
    uint64_t index = (*slot(hub, at))->event.index;
    for (at++; at < hub->count && (*slot(hub, at))->event.index == index; at++)
        if (matches(watcher, &(*slot(hub, at))->event))
            return true;
    return false;
}

int watch_hub_read(struct watch_hub *hub, struct watcher *watcher, uint64_t after,
                   bool (*visit)(const struct watch_event *event, void *context), void *context,
                   uint64_t *seen)
{
    watcher->is_asleep = false;
    *seen = after;
    if (after < hub->dropped_index) {
        *seen = hub->dropped_index;
        return -ESTALE;
    }
    if (after > hub->index) {
        sleep_until(watcher, after);
        return -EAGAIN;
    }
    size_t first = find(hub, after), at = first;
    uint64_t visited = 0;
    for (; at < hub->count; at++) {
        struct watch_event event = (*slot(hub, at))->event;
        if (at >= first + READ_EVENTS && event.index > *seen)
            break; /* between two transactions */
        if (matches(watcher, &event)) {
            event.is_continued = event.index == visited;
            event.has_more = has_more(hub, watcher, at);
            if (!visit(&event, context)) {
                *seen = event.index - 1;
                return 0;
            }
            visited = event.index;
        }
        *seen = event.index;
    }
    if (at == hub->count)
        *seen = hub->index; /* only entries without events follow the last event */
    if (*seen == after)
        sleep_until(watcher, 0);
    return 0;
}
