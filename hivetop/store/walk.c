/* In some systems, a listing takes time for its whole range, whatever its limit is. So a walk widens its
 * range step by step. If the range of a backward walk has too many keys, the last of them are found by
 * bisection, byte by byte. */
#include "store/walk.h"

#include <assert.h>

#define BACKWARD_LIMIT 200

/* Returns the length to which a key of `bytes` bytes is cut in order to widen a range by one step. */
static size_t shorter(size_t bytes)
{
    return bytes ? bytes - 1 - bytes / 12 : 0;
}

/* Sets `bound`, where the next backward listing begins, to a prefix of `high`, but not before `low`. */
static void widen_backward(struct walk *walk)
{
    struct hive_buffer part = {.data = walk->high.data, .size = shorter(walk->high.size)};
    key_copy(&walk->bound, key_compare(&part, &walk->low) > 0 ? &part : &walk->low);
}

/* Sets `bound` to a key between `low`, which exists in the store, and `high`. If there is no key between
 * them, `bound` becomes `low`. */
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
            /* Most bytes are the same in all keys of the range, and a single listing shows that. */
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

/* Adds the keys of a forward listing to the walk. Returns true if the walk is complete, and otherwise moves
 * it to the next, wider range. */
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

/* Adds the keys of a backward walk's listing to the walk or, if the range had too many keys, narrows the
 * range. Returns true if the walk is complete. */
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
