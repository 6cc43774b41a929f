/* Hashes of a queen's log at recent indexes. They show whether two queens have applied the same entries. */
#ifndef QUEEN_DIGESTS_H
#define QUEEN_DIGESTS_H

#include <stddef.h>
#include <stdint.h>

#include "hive/limits.h"

/* The hash of the log up to an entry. Queens with the same index must have the same term and hash. */
struct digest {
    uint64_t index, term, hash;
};

enum { DIGESTS_LEVELS = 4, DIGESTS_LEVEL_POINTS = 3, DIGESTS_STEP = 16 /* of the first level */ };

/* Recent hashes of the log, chosen so that two queens usually have one index in common. Each level keeps the
 * newest indexes that are multiples of its step and of no higher one. Index 0 marks a free slot. */
struct digests {
    /* Of the last applied entry. */
    struct digest last;
    struct digest levels[DIGESTS_LEVELS][DIGESTS_LEVEL_POINTS];
    /* The slot of the oldest one, which is overwritten next. */
    size_t next[DIGESTS_LEVELS];
};

/* After the log was extended to `index`, which must be greater than all before. */
void digests_add(struct digests *digests, uint64_t index, uint64_t term, uint64_t hash);

/* Newest first. Returns their number, at most HIVE_DIGESTS. */
size_t digests_list(const struct digests *digests, struct digest list[HIVE_DIGESTS]);

#endif
