/* The newest events, in a ring buffer, and the watchers that wait for the next one. A watcher is woken once,
 * and not again until it has read everything. Sleeping watchers are sorted by prefix, so an event costs
 * nothing for those that do not match, and they skip it when they read again. */
#include "queen/watch.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <errno.h>

#include "base/blocks.h"
#include "hive/memory.h"
#include "state/bytes.h"

/* Maximum number of events that one read examines. */
#define READ_EVENTS 1024

struct stored_event {
    uint64_t index;
    /* Owned, or NULL: the keys of further deletions with this index. Each is a struct suffix and its bytes,
     * so that the deletion of millions of keys fits into the ring. */
    struct hive_buffer *deletions;
    uint32_t value_bytes;
    uint16_t key_bytes;
    uint8_t type;
    bool created;
    char bytes[]; /* the key, then the value */
};

struct suffix {
    uint16_t shared_bytes; /* with the key of the stored event */
    uint16_t bytes;
};

RB_HEAD(sleepers, watcher);

struct watcher {
    RB_ENTRY(watcher) link;
    /* The tree in which it sleeps; NULL: it is awake. */
    struct sleepers *tree;
    uint64_t number;
    void (*wake)(void *context);
    void *context;
    /* The index that it waits for, because it is ahead of this queen; 0: none. */
    uint64_t until;
    /* No event after the first index and up to the second one matches. */
    uint64_t slept_from, slept_to;
    struct fsm_bytes prefix; /* owned */
};

static int watcher_compare(const struct watcher *a, const struct watcher *b)
{
    int order = (a->until > b->until) - (a->until < b->until);
    order = order ? order : fsm_bytes_compare(b->prefix, a->prefix); /* falling: see wake_matching */
    return order ? order : (a->number > b->number) - (a->number < b->number);
}

RB_GENERATE_INTERNAL(sleepers, watcher, link, watcher_compare, __attribute__((unused)) static)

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
    struct blocks memory;
    /* Those that have read everything, and those that wait for an index. */
    struct sleepers current, ahead;
    unsigned watcher_count;
    uint64_t last_number;
};

static size_t bytes_of(const struct stored_event *stored)
{
    return sizeof *stored + stored->key_bytes + stored->value_bytes +
           (stored->deletions ? stored->deletions->size : 0);
}

static struct stored_event *store(struct watch_hub *hub, const struct watch_event *event)
{
    struct stored_event *stored =
        blocks_allocate(&hub->memory, sizeof *stored + event->key.size + event->value.size);
    *stored = (struct stored_event){.index = event->index,
                                    .value_bytes = (uint32_t)event->value.size,
                                    .key_bytes = (uint16_t)event->key.size,
                                    .type = (uint8_t)event->type,
                                    .created = event->created};
    memcpy(stored->bytes, event->key.data, event->key.size);
    if (event->value.size)
        memcpy(stored->bytes + event->key.size, event->value.data, event->value.size);
    hub->bytes += bytes_of(stored);
    return stored;
}

static size_t shared_bytes(struct fsm_bytes a, struct fsm_bytes b)
{
    size_t bytes = 0;
    while (bytes < a.size && bytes < b.size && a.data[bytes] == b.data[bytes])
        bytes++;
    return bytes;
}

static void add_deletion(struct watch_hub *hub, struct stored_event *stored, struct fsm_bytes key)
{
    size_t shared = shared_bytes(key, (struct fsm_bytes){stored->bytes, stored->key_bytes});
    struct suffix suffix = {(uint16_t)shared, (uint16_t)(key.size - shared)};
    if (!stored->deletions)
        stored->deletions = hive_calloc(1, sizeof *stored->deletions);
    hive_buffer_append(stored->deletions, &suffix, sizeof suffix);
    hive_buffer_append(stored->deletions, key.data + shared, suffix.bytes);
    hub->bytes += sizeof suffix + suffix.bytes;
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
    hub->dropped_index = oldest->index;
    hub->bytes -= bytes_of(oldest);
    hub->first = (hub->first + 1) % HIVE_WATCH_EVENTS;
    hub->count--;
    if (oldest->deletions)
        hive_buffer_finish(oldest->deletions);
    free(oldest->deletions);
    blocks_free(oldest);
}

void watch_hub_destroy(struct watch_hub *hub)
{
    if (!hub)
        return;
    assert(hub->watcher_count == 0);
    while (hub->count)
        drop_oldest(hub);
    blocks_finish(&hub->memory);
    free(hub->ring);
    free(hub);
}

/* No event up to `index` has matched during the sleep. */
static void end_sleep(struct watcher *watcher, uint64_t index)
{
    if (!watcher->tree)
        return;
    RB_REMOVE(sleepers, watcher->tree, watcher);
    watcher->tree = NULL;
    watcher->slept_to = watcher->until ? 0 : index;
}

static void wake_watcher(struct watcher *watcher, uint64_t index)
{
    end_sleep(watcher, index);
    watcher->wake(watcher->context);
}

static bool matches(const struct watcher *watcher, const struct watch_event *event)
{
    return event->key.size >= watcher->prefix.size &&
           (!watcher->prefix.size || !memcmp(event->key.data, watcher->prefix.data, watcher->prefix.size));
}

/* Each search finds the greatest prefix that is not greater than the key. Any other that matches is a prefix
 * of both, so the search continues with what they share. */
static void wake_matching(struct watch_hub *hub, const struct watch_event *event)
{
    struct watcher wanted = {.prefix = event->key}, *found;
    while ((found = RB_NFIND(sleepers, &hub->current, &wanted))) {
        wanted.prefix.size = shared_bytes(wanted.prefix, found->prefix);
        if (wanted.prefix.size == found->prefix.size)
            wake_watcher(found, event->index - 1);
    }
}

void watch_hub_publish(struct watch_hub *hub, const struct watch_event *event)
{
    assert(event->index >= hub->index && event->key.size <= HIVE_KEY_BYTES);
    struct stored_event *newest = hub->count ? *slot(hub, hub->count - 1) : NULL;
    if (newest && newest->index == event->index && newest->type == WATCH_DELETE &&
        event->type == WATCH_DELETE) {
        add_deletion(hub, newest, event->key);
    } else {
        if (hub->count == HIVE_WATCH_EVENTS)
            drop_oldest(hub);
        *slot(hub, hub->count++) = store(hub, event);
    }
    while (hub->count > 1 && hub->bytes > HIVE_WATCH_BYTES)
        drop_oldest(hub);
    watch_hub_advance(hub, event->index);
    wake_matching(hub, event);
}

void watch_hub_advance(struct watch_hub *hub, uint64_t index)
{
    if (index > hub->index)
        hub->index = index;
    for (struct watcher *first; (first = RB_MIN(sleepers, &hub->ahead)) && first->until <= index;)
        wake_watcher(first, 0);
}

void watch_hub_reset(struct watch_hub *hub, uint64_t index)
{
    while (hub->count)
        drop_oldest(hub);
    for (struct watcher *any; (any = RB_ROOT(&hub->current)) || (any = RB_ROOT(&hub->ahead));)
        wake_watcher(any, hub->index);
    hub->dropped_index = hub->index = index;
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
    watcher->number = ++hub->last_number;
    fsm_bytes_replace(&watcher->prefix, prefix);
    hub->watcher_count++;
    return watcher;
}

void watch_hub_leave(struct watch_hub *hub, struct watcher *watcher)
{
    end_sleep(watcher, 0);
    hub->watcher_count--;
    free((void *)watcher->prefix.data);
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
        if ((*slot(hub, middle))->index > after)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

static void sleep_until(struct watch_hub *hub, struct watcher *watcher, uint64_t until)
{
    watcher->tree = until ? &hub->ahead : &hub->current;
    watcher->until = until;
    watcher->slept_from = hub->index;
    RB_INSERT(sleepers, watcher->tree, watcher);
}

/* The place of an event: a slot, and perhaps an offset in its deletions. */
struct position {
    size_t slot, offset;
    bool is_deletion;
};

/* Returns the event at this position, and moves to the next one. The event may point to `key`, which has
 * HIVE_KEY_BYTES. Declared as an array, it causes a false warning of GCC 11. */
static struct watch_event take(const struct watch_hub *hub, struct position *at, char *key)
{
    const struct stored_event *stored = *slot(hub, at->slot);
    struct watch_event event = {.type = stored->type,
                                .index = stored->index,
                                .key = {stored->bytes, stored->key_bytes},
                                .value = {stored->bytes + stored->key_bytes, stored->value_bytes},
                                .created = stored->created};
    if (at->is_deletion) {
        const char *data = stored->deletions->data + at->offset;
        struct suffix suffix;
        memcpy(&suffix, data, sizeof suffix);
        memcpy(key, stored->bytes, suffix.shared_bytes);
        memcpy(key + suffix.shared_bytes, data + sizeof suffix, suffix.bytes);
        event.key = (struct fsm_bytes){key, (size_t)suffix.shared_bytes + suffix.bytes};
        at->offset += sizeof suffix + suffix.bytes;
    }
    at->is_deletion = stored->deletions && at->offset < stored->deletions->size;
    if (!at->is_deletion)
        *at = (struct position){.slot = at->slot + 1};
    return event;
}

/* True if the watcher gets an event with this index from `at` on. */
static bool has_more(const struct watch_hub *hub, const struct watcher *watcher, struct position at,
                     uint64_t index)
{
    char key[HIVE_KEY_BYTES];
    while (at.slot < hub->count && (*slot(hub, at.slot))->index == index) {
        struct watch_event event = take(hub, &at, key);
        if (matches(watcher, &event))
            return true;
    }
    return false;
}

int watch_hub_read(struct watch_hub *hub, struct watcher *watcher, uint64_t after,
                   bool (*visit)(const struct watch_event *event, void *context), void *context,
                   uint64_t *seen)
{
    end_sleep(watcher, hub->index);
    *seen = after >= watcher->slept_from && after < watcher->slept_to ? watcher->slept_to : after;
    if (*seen < hub->dropped_index) {
        *seen = hub->dropped_index;
        return -ESTALE;
    }
    if (after > hub->index) {
        sleep_until(hub, watcher, after);
        return -EAGAIN;
    }
    struct position at = {.slot = find(hub, *seen)};
    char key[HIVE_KEY_BYTES];
    uint64_t visited = 0;
    for (size_t examined = 0; at.slot < hub->count; examined++) {
        struct watch_event event = take(hub, &at, key);
        if (examined >= READ_EVENTS && event.index > *seen)
            return 0; /* between two commands */
        if (matches(watcher, &event)) {
            event.is_continued = event.index == visited;
            event.has_more = has_more(hub, watcher, at, event.index);
            if (!visit(&event, context)) {
                *seen = event.index - 1;
                return 0;
            }
            visited = event.index;
        }
        *seen = event.index;
    }
    *seen = hub->index; /* only entries without events follow the last event */
    if (*seen == after)
        sleep_until(hub, watcher, 0);
    return 0;
}
