/* Some systems take time for the whole range of a listing, so a walk widens its range step by step.
 * If a backward range has too many keys, its last ones are found by bisection, byte by byte. */
#include "store/walk.h"

#include <assert.h>

#define BACKWARD_LIMIT 200

static size_t shorter(size_t bytes)
{
    return bytes ? bytes - 1 - bytes / 12 : 0;
}

static void widen_backward(struct walk *walk)
{
    struct hive_buffer part = {.data = walk->high.data, .size = shorter(walk->high.size)};
    key_copy(&walk->bound, key_compare(&part, &walk->low) > 0 ? &part : &walk->low);
}

/* Chooses a bound between `low`, which is a key, and `high`; or `low`, if there is none. */
static void narrow(struct walk *walk)
{
    const unsigned char *low = (unsigned char *)walk->low.data, *high = (unsigned char *)walk->high.data;
    bool is_bounded = walk->high.size > 0;
    hive_buffer_clear(&walk->bound);
    for (size_t at = 0; at <= walk->low.size; at++) {
        int least = at < walk->low.size ? low[at] + 1 : 0;
        int most = !is_bounded            ? UINT8_MAX
                   : at < walk->high.size ? high[at] - (at + 1 == walk->high.size)
                                          : -1;
        if (least <= most) {
            /* Most bytes are the same in all these keys, which a single listing shows. */
            unsigned char byte = (unsigned char)(at + 1 == walk->crowded_bytes ? (least + most) / 2 : least);
            hive_buffer_append(&walk->bound, &byte, 1);
            return;
        }
        is_bounded = is_bounded && at < walk->high.size && low[at] == high[at];
        hive_buffer_append(&walk->bound, low + at, at < walk->low.size);
    }
}

void walk_forward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *guess,
                  const struct hive_buffer *high, size_t wanted)
{
    assert(walk->wanted == 0 && wanted > 0 && wanted < KEY_CALL_LIMIT);
    walk->wanted = wanted;
    key_copy(&walk->low, low);
    key_copy(&walk->high, high);
    key_copy(&walk->bound, key_compare(guess, low) > 0 && key_is_before(guess, high) ? guess : high);
}

void walk_backward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *high,
                   size_t wanted)
{
    walk_forward(walk, low, high, high, wanted);
    walk->is_backward = true;
    widen_backward(walk);
}

void walk_finish(struct walk *walk)
{
    hive_buffer_finish(&walk->low);
    hive_buffer_finish(&walk->high);
    hive_buffer_finish(&walk->bound);
    key_list_cut(&walk->found, 0);
    *walk = (struct walk){0};
}

void walk_ask(const struct walk *walk, struct key_call *call)
{
    call->verb = walk->is_backward ? KEY_NAMES : KEY_LIST;
    call->limit = walk->wanted - walk->found.count;
    if (walk->is_backward && call->limit < BACKWARD_LIMIT)
        call->limit = BACKWARD_LIMIT;
    key_copy(&call->key, walk->is_backward ? &walk->bound : &walk->low);
    key_copy(&call->end, walk->is_backward ? &walk->high : &walk->bound);
}

static void move_entries(struct key_list *to, struct key_list *from)
{
    for (size_t i = 0; i < from->count; i++)
        *key_list_add(to) = from->items[i];
    from->count = 0;
    key_list_cut(from, 0);
}

static bool take_forward(struct walk *walk, struct key_call *call)
{
    move_entries(&walk->found, &call->found);
    if (walk->found.count >= walk->wanted || call->has_more || key_compare(&walk->bound, &walk->high) == 0)
        return true;
    key_copy(&walk->low, &walk->bound);
    key_after_prefix(&walk->bound, walk->low.data, shorter(walk->low.size));
    if (walk->bound.size == 0 || !key_is_before(&walk->bound, &walk->high))
        key_copy(&walk->bound, &walk->high);
    return false;
}

static bool take_backward(struct walk *walk, struct key_call *call)
{
    if (call->has_more && call->found.count > 0) {
        size_t missing = walk->wanted - walk->found.count, count = call->found.count;
        key_copy(&walk->low, &call->found.items[count > missing ? count - missing : 0].key);
        walk->crowded_bytes = walk->is_narrowing ? walk->bound.size : 0;
        walk->is_narrowing = true;
    } else {
        move_entries(&call->found, &walk->found);
        move_entries(&walk->found, &call->found);
        if (walk->found.count >= walk->wanted || key_compare(&walk->bound, &walk->low) <= 0)
            return true;
        key_copy(&walk->high, &walk->bound);
    }
    (walk->is_narrowing ? narrow : widen_backward)(walk);
    return false;
}

bool walk_take(struct walk *walk, struct key_call *call)
{
    return walk->is_backward ? take_backward(walk, call) : take_forward(walk, call);
}
