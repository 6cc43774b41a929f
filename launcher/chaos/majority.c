/* The figures come from the faults that were in effect, not from the plan, whose faults can be left out. */
#include "chaos/majority.h"

#include <assert.h>

static bool has_majority(const struct majority *majority)
{
    for (size_t queen = 0; queen < majority->queens; queen++) {
        size_t reached = 0;
        for (size_t other = 0; other < majority->queens; other++)
            reached += !majority->blocked[queen][other] && !majority->blocked[other][queen];
        if (reached > majority->queens / 2)
            return true;
    }
    return false;
}

/* Adds `change` to the count of each link that the fault blocks, and notes whether a loss begins or ends. */
static void count_fault(struct majority *majority, const struct chaos_fault *fault, int change,
                        int64_t now_ms)
{
    for (size_t from = 0; from < majority->queens; from++)
        for (size_t to = 0; to < majority->queens; to++)
            if (chaos_fault_blocks(fault, from, to))
                majority->blocked[from][to] += change;
    bool is_lost = !has_majority(majority);
    if (is_lost && !majority->is_lost)
        majority->lost_at_ms = now_ms;
    if (!is_lost)
        majority->ended = majority_losses_until(majority, now_ms);
    majority->is_lost = is_lost;
}

void majority_init(struct majority *majority, size_t queens, uint64_t down, int64_t now_ms)
{
    assert(queens <= HIVE_QUEENS);
    *majority = (struct majority){.queens = queens};
    majority_add_fault(majority, &(struct chaos_fault){.kind = CHAOS_STOP, .victims = down}, now_ms);
}

void majority_add_fault(struct majority *majority, const struct chaos_fault *fault, int64_t now_ms)
{
    count_fault(majority, fault, 1, now_ms);
}

void majority_remove_fault(struct majority *majority, const struct chaos_fault *fault, int64_t now_ms)
{
    count_fault(majority, fault, -1, now_ms);
}

struct majority_losses majority_losses_until(const struct majority *majority, int64_t now_ms)
{
    struct majority_losses losses = majority->ended;
    if (!majority->is_lost)
        return losses;
    int64_t lost_ms = now_ms - majority->lost_at_ms;
    losses.count++;
    losses.total_ms += lost_ms;
    if (lost_ms > losses.max_ms)
        losses.max_ms = lost_ms;
    return losses;
}

void majority_losses_describe(const struct majority_losses *losses, struct hive_buffer *text)
{
    if (losses->count == 0)
        hive_buffer_append_text(text, "never lost");
    else if (losses->count == 1)
        hive_buffer_format(text, "lost for %.1f s", (double)losses->total_ms / 1000);
    else
        hive_buffer_format(text, "lost %d times: longest %.1f s, total %.1f s", losses->count,
                           (double)losses->max_ms / 1000, (double)losses->total_ms / 1000);
}
