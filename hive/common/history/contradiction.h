/* Checks linearizability without indexes, for reads and unconditional puts. Pure, thread-safe. */
#ifndef INTERNAL_CONTRADICTION_H
#define INTERNAL_CONTRADICTION_H

#include "hive/history.h"

#define CONTRADICTION_OPS 6

enum contradiction_kind {
    CONTRADICTION_NONE,
    CONTRADICTION_UNWRITTEN, /* a read saw a value that no put can have given to the key by then */
    CONTRADICTION_STALE,     /* a read saw a value that had been replaced */
};

struct contradiction {
    enum contradiction_kind kind;
    /* The numbers of operations that are not linearizable even without all the others, and that of the read
     * among them. */
    uint64_t ops[CONTRADICTION_OPS], read;
    size_t count;
};

/* Checks that the history of one key, which does not exist at first, is linearizable. Returns operations that
 * contradict each other, or the kind CONTRADICTION_NONE. It always decides, in O(n log n) for n operations.
 * `seen` of a read may be any number. */
struct contradiction contradiction_find(const struct hive_history *history, unsigned key);

#endif
