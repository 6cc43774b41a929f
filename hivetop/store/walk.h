/* Collects the keys next to a place, in either direction, with listings that only go forward. Pure. */
#ifndef STORE_WALK_H
#define STORE_WALK_H

#include "systems/key_call.h"

/* A zeroed one is idle. The buffers are owned, and an empty end is behind all keys. */
struct walk {
    bool is_backward;
    /* 0: idle. Less than KEY_CALL_LIMIT. */
    size_t wanted;
    /* What is left to search: [low, high). */
    struct hive_buffer low, high;
    /* Where the next listing ends or, backward, begins. */
    struct hive_buffer bound;
    /* Backward: more keys than wanted are left; and the length of `bound` when that was seen last. */
    bool is_narrowing;
    size_t crowded_bytes;
    struct key_list found;
};

/* Begins to collect the first keys of [low, high). They are expected before `guess`. */
void walk_forward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *guess,
                  const struct hive_buffer *high, size_t wanted);
/* Begins to collect at least the last `wanted` ones. */
void walk_backward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *high,
                   size_t wanted);
void walk_finish(struct walk *walk);

/* Sets verb, range and limit of the next listing. */
void walk_ask(const struct walk *walk, struct key_call *call);
/* Takes its entries. True: `found` has the wanted keys, or all that there are. */
bool walk_take(struct walk *walk, struct key_call *call);

#endif
