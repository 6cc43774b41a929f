/* Random writes, truncations, snapshots and installations on one disk. Each run of the store ends normally,
 * with a failed call, or with a crash, with or without a power loss. Each start must find everything that was
 * acknowledged. */
#include "unit/store/fixture.h"

#define RUNS 3000

static struct {
    int crashes, failures, power_losses, snapshots, installs, contradictions;
} total;
static struct sim_random numbers;

static uint64_t below(uint64_t limit)
{
    return sim_random_below(&numbers, limit);
}

static int write_entries(struct model *after)
{
    struct hive_buffer batch = {0};
    if (after->term == 0)
        encode_vote(after, &batch, 1, 1);
    else if (after->last > after->snapshot && below(4) == 0) { /* a new leader has other entries */
        encode_truncate(after, &batch, after->snapshot + 1 + below(after->last - after->snapshot));
        encode_vote(after, &batch, after->term + 1, below(3));
    } else if (below(5) == 0)
        encode_vote(after, &batch, after->term + 1 + below(2), below(3));
    encode_entries(after, &batch, after->last + below(below(8) ? 4 : 25), 0);
    return write_batch(&batch);
}

/* The state machine may be ahead of the disk. */
static int take_some_snapshot(struct model *after)
{
    raft_index index = after->snapshot + 1 + below(10);
    total.snapshots++;
    return take_snapshot(after, index, index > after->last ? after->term : after->terms[index]);
}

/* Ahead of the log, in it, or contradicting it. */
static int receive_some_snapshot(struct model *after)
{
    raft_index index = after->snapshot + 1 + below(30);
    bool contradicts = below(2);
    raft_term term = index <= after->last && !contradicts ? after->terms[index] : after->term + 1;
    total.contradictions += index <= after->last && contradicts;
    return receive_snapshot(after, index, term, (int)below(4));
}

static int step(struct model *after)
{
    bool is_behind = after->last < after->snapshot;
    if (after->term == 0)
        return write_entries(after);
    bool contradicts = after->snapshot && !is_behind && after->terms[after->snapshot] != after->snapshot_term;
    if (contradicts || (is_behind && (after->term != after->snapshot_term || below(2)))) {
        total.installs++;
        return install_snapshot(after);
    }
    if (is_behind) {
        struct hive_buffer batch = {0};
        encode_entries(after, &batch, after->snapshot + below(3), 0);
        return write_batch(&batch);
    }
    switch (below(8)) {
    case 0:
        return take_some_snapshot(after);
    case 1:
        return receive_some_snapshot(after);
    case 2:
        return store_drop_before(store, after->snapshot + 1 - below(after->snapshot ? 3 : 1), NULL);
    default:
        return write_entries(after);
    }
}

/* One run of the store. Then the disk has the state `before` or `after`. */
static void run(struct model *before, struct model *after)
{
    struct store_recovery found;
    struct hive_error error;
    if (try_open(&found, &error) < 0) {
        if (!disk->crash_at && !disk->fail_at)
            fail_msg("%s", error.message);
        return;
    }
    assert_true(model_is(before, &found) || model_is(after, &found));
    *before = *after = recovered_model(model_is(before, &found) ? before : after);
    if (!disk->crash_at && !disk->fail_at)
        check_snapshot(store, before->snapshot, before->snapshot);
    store_recovery_finish(&found);
    int result = 0;
    for (uint64_t steps = below(30); steps && result == 0 && after->last < ENTRIES - 100; steps--) {
        *before = *after;
        result = step(after);
    }
    if (result == 0)
        *before = *after;
    total.crashes += disk->is_dead;
    total.failures += result < 0 && !disk->is_dead;
}

TEST(rule_09_each_start_finds_what_was_acknowledged)
{
    static struct model before, after;
    numbers = sim_random_stream(5, 1);
    new_disk(1);
    for (int i = 0; i < RUNS; i++) {
        uint64_t end = below(4);
        if (end == 0)
            sim_disk_crash_after(disk, 1 + below(below(2) ? 40 : 120));
        if (end == 1)
            sim_disk_fail_after(disk, 1 + below(100), -EIO);
        run(&before, &after);
        close_store();
        if (below(2)) {
            lose_power();
            total.power_losses++;
        }
        if (before.last > ENTRIES - 500) {
            new_disk((uint64_t)i);
            memset(&after, 0, sizeof after);
            before = after;
        }
    }
    assert_true(total.crashes > RUNS / 20 && total.failures > RUNS / 20 && total.power_losses > RUNS / 3);
    assert_true(total.snapshots > RUNS / 2 && total.installs > RUNS / 4 && total.contradictions > RUNS / 10);
}
