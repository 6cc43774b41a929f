/* A walk collects the keys that follow or precede a place in the store, although the store lists keys only
 * forward. It describes each listing and takes its answer, but does no input or output itself. */
#ifndef STORE_WALK_H
#define STORE_WALK_H

#include "systems/key_call.h"

/* A zeroed walk is idle. The walk owns its buffers. An empty upper bound comes after all keys. */
struct walk {
    bool is_backward;
    /* The number of keys to collect, which is less than KEY_CALL_LIMIT. It is 0 if the walk is idle. */
    size_t wanted;
    /* The range that is left to search: [low, high). */
    struct hive_buffer low, high;
    /* Where the next listing ends or, in a backward walk, begins. */
    struct hive_buffer bound;
    /* In a backward walk: whether the range has more keys than are wanted, and the length of `bound` when a
     * listing last showed that. */
    bool is_narrowing;
    size_t crowded_bytes;
    struct key_list found;
};

/* Begins a walk that collects the first `wanted` keys of [low, high). The first listing ends at `guess`,
 * before which the keys are expected. */
void walk_forward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *guess,
                  const struct hive_buffer *high, size_t wanted);
/* Begins a walk that collects at least the last `wanted` keys of [low, high). */
void walk_backward(struct walk *walk, const struct hive_buffer *low, const struct hive_buffer *high,
                   size_t wanted);
void walk_finish(struct walk *walk);

/* Sets the verb, range and limit of `call` for the walk's next listing. */
void walk_ask(const struct walk *walk, struct key_call *call);
/* Takes the entries from the answered listing `call`. Returns true if the walk is complete: `walk->found` has
 * the wanted keys, or all that there are. */
bool walk_take(struct walk *walk, struct key_call *call);

#endif
