/* Measures for how long faults leave a cluster without a majority: no queen can exchange messages with more
 * than half of the queens, itself included. Pure. */
#ifndef CHAOS_MAJORITY_H
#define CHAOS_MAJORITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "chaos/plan.h"
#include "hive/buffer.h"
#include "hive/limits.h"

/* The times without a majority. */
struct majority_losses {
    int count;
    int64_t max_ms, total_ms;
};

struct majority {
    size_t queens;
    /* The number of faults that stop messages from the first queen to the second. A queen that does not run
     * does not reach itself, either. */
    int blocked[HIVE_QUEENS][HIVE_QUEENS];
    bool is_lost;
    int64_t lost_at_ms;
    struct majority_losses ended;
};

/* `down` has a bit for each queen that does not run at all. */
void majority_init(struct majority *majority, size_t queens, uint64_t down, int64_t now_ms);

/* Records that the fault has taken effect, or that it ends. Its victims must be known. */
void majority_add_fault(struct majority *majority, const struct chaos_fault *fault, int64_t now_ms);
void majority_remove_fault(struct majority *majority, const struct chaos_fault *fault, int64_t now_ms);

/* Returns the losses up to `now_ms`, including one that still lasts. */
struct majority_losses majority_losses_until(const struct majority *majority, int64_t now_ms);

/* Appends "lost 2 times: longest 6.0 s, total 7.1 s", or "never lost". */
void majority_losses_describe(const struct majority_losses *losses, struct hive_buffer *text);

#endif
