/* A ring buffer that grows. Its timed-out proposals are always the oldest ones. */
#include "replica/pending.h"

#include <assert.h>

#include "hive/memory.h"

static struct pending_proposal *item(const struct pending *pending, size_t place)
{
    return &pending->items[(pending->first + place) % pending->capacity];
}

void pending_push(struct pending *pending, const struct pending_proposal *proposal)
{
    if (pending->count == pending->capacity) {
        size_t capacity = pending->capacity ? pending->capacity * 2 : 64;
        struct pending_proposal *items = hive_calloc(capacity, sizeof *items);
        for (size_t i = 0; i < pending->count; i++)
            items[i] = *item(pending, i);
        free(pending->items);
        pending->items = items;
        pending->first = 0;
        pending->capacity = capacity;
    }
    assert(pending->count == 0 || item(pending, pending->count - 1)->index < proposal->index);
    *item(pending, pending->count++) = *proposal;
    pending->bytes += proposal->bytes;
}

const struct pending_proposal *pending_oldest(const struct pending *pending)
{
    return pending->count ? item(pending, 0) : NULL;
}

void pending_pop_oldest(struct pending *pending)
{
    pending->bytes -= item(pending, 0)->bytes;
    pending->first = (pending->first + 1) % pending->capacity;
    pending->count--;
    if (pending->timed_out > 0)
        pending->timed_out--;
}

const struct pending_proposal *pending_first_waiting(const struct pending *pending)
{
    return pending->timed_out < pending->count ? item(pending, pending->timed_out) : NULL;
}

void pending_set_timed_out(struct pending *pending)
{
    item(pending, pending->timed_out++)->done = NULL;
}

const struct pending_proposal *pending_newest(const struct pending *pending)
{
    return pending->count ? item(pending, pending->count - 1) : NULL;
}

void pending_pop_newest(struct pending *pending)
{
    pending->bytes -= item(pending, pending->count - 1)->bytes;
    pending->count--;
    if (pending->timed_out > pending->count)
        pending->timed_out = pending->count;
}

void pending_finish(struct pending *pending)
{
    free(pending->items);
}
