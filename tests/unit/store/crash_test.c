/* A queen's disk goes through a sequence of steps with snapshots, installations and removed segments. At each
 * single call, the process ends, the call fails, or the power is lost. The next start must find the state
 * before or after the current step. */
#include "store/log_end.h"
#include "unit/store/fixture.h"

static int append_to(struct model *after, raft_index last)
{
    struct hive_buffer batch = {0};
    encode_entries(after, &batch, last, 0);
    int result = write_batch(&batch);
    return result < 0 ? result : store_settle(store, NULL);
}

/* Does step `number`. 1: there are no more. */
static int step(int number, struct model *after)
{
    struct hive_buffer batch = {0};
    switch (number) {
    case 0:
        return bootstrap(after);
    case 1:
        encode_vote(after, &batch, 1, 101);
        encode_entries(after, &batch, 8, 0);
        return write_batch(&batch);
    case 2:
        return append_to(after, 16);
    case 3: /* two chunks */
        return take_snapshot(after, 10, 1);
    case 4:
        return store_drop_before(store, 9, NULL);
    case 5:
        return append_to(after, 22);
    case 6: /* a new leader */
        encode_truncate(after, &batch, 20);
        encode_vote(after, &batch, 2, 0);
        encode_entries(after, &batch, 23, 0);
        return write_batch(&batch);
    case 7:
        return take_snapshot(after, 21, 2);
    case 8:
        return store_drop_before(store, 22, NULL);
    case 9: /* the state machine is ahead of the disk */
        return take_snapshot(after, 26, 2);
    case 10:
        return append_to(after, 30);
    case 11:
        return store_drop_before(store, 27, NULL);
    case 12: /* a leader that is far ahead */
        return receive_snapshot(after, 40, 3, 2);
    case 13:
        return install_snapshot(after);
    case 14:
        return store_drop_before(store, 41, NULL);
    case 15:
        return append_to(after, 45);
    case 16: /* agrees with the log */
        return receive_snapshot(after, 43, 3, 1);
    case 17:
        return append_to(after, 52);
    case 18: /* contradicts the log */
        return receive_snapshot(after, 51, 4, 0);
    case 19:
        return install_snapshot(after);
    case 20:
        return store_drop_before(store, 52, NULL);
    case 21:
        return append_to(after, 60);
    default:
        return 1;
    }
}

static bool writes_to_the_log(int number)
{
    static const int others[] = {0, 3, 4, 7, 8, 9, 11, 12, 14, 16, 18, 20};
    for (size_t i = 0; i < COUNT(others); i++)
        if (others[i] == number)
            return false;
    return true;
}

/* Opens the store, which must have one of the two states. */
static void open_as_either(const struct model *before, const struct model *after)
{
    struct store_recovery found;
    struct hive_error error;
    if (try_open(&found, &error) < 0)
        fail_msg("%s", error.message);
    assert_true(model_is(before, &found) || model_is(after, &found));
    model = recovered_model(model_is(before, &found) ? before : after);
    check_snapshot(store, model.snapshot, model.snapshot);
    store_recovery_finish(&found);
}

/* Runs until the process ends or an error is returned in call number `at`. False: there is no such call. */
static bool run(uint64_t seed, bool crashes, bool loses_power, uint64_t at)
{
    static struct model before, after;
    struct store_recovery found;
    struct hive_error error;
    new_disk(seed);
    memset(&after, 0, sizeof after);
    before = after;
    disk->counts_reads = true;
    if (crashes)
        sim_disk_crash_after(disk, at);
    else
        sim_disk_fail_after(disk, at, -EIO);
    int number = 0, result = try_open(&found, &error);
    if (result == 0)
        store_recovery_finish(&found);
    for (; result == 0; number++) {
        before = after;
        result = step(number, &after);
    }
    assert_true(result == 1 || result == -EIO);
    if (store && !crashes && result < 0 && !writes_to_the_log(number - 1)) {
        /* The log is still written to. */
        before.last = after.last;
        assert_int_equal(append_to(&before, before.last + 1), 0);
        after.last = before.last;
        after.terms[after.last] = before.terms[after.last];
        after.sizes[after.last] = 0;
    }
    bool was_reached = disk->calls >= at;
    close_store();
    if (loses_power)
        lose_power();
    open_as_either(&before, &after);
    append(model.last + 3);
    lose_power();
    open_store();
    return was_reached;
}

static void run_until_all_calls_were_reached(bool crashes, bool loses_power)
{
    for (uint64_t round = 0; round < (loses_power ? 4 : 1); round++) {
        uint64_t at = 1;
        while (run(round * 10000 + at, crashes, loses_power, at))
            at++;
        assert_true(at > 200);
    }
}

TEST(the_process_ends_at_any_call)
{
    run_until_all_calls_were_reached(true, false);
}

TEST(rule_12_the_power_is_lost_at_any_call)
{
    run_until_all_calls_were_reached(true, true);
}

TEST(rule_09_any_call_fails)
{
    run_until_all_calls_were_reached(false, false);
}

TEST(rule_09_any_call_fails_and_then_the_power_is_lost)
{
    run_until_all_calls_were_reached(false, true);
}

/* Starts without space for call number `at`, after `steps`. It loses the power once it has started, or, from
 * `round` 1 on, a few calls later. False: there is no such call. Counts the starts that succeed. */
static bool start_without_space(uint64_t at, int steps, uint64_t round, size_t *successes)
{
    static struct model after;
    struct store_recovery found;
    struct hive_error error;
    new_disk(at * 100 + round);
    memset(&after, 0, sizeof after);
    open_store();
    for (int number = 0; number < steps; number++)
        assert_int_equal(step(number, &after), 0);
    close_store();
    uint64_t before = disk->calls;
    sim_disk_fail_after(disk, at, -ENOSPC);
    if (round > 0)
        sim_disk_crash_after(disk, at + 1 + round % 6);
    bool is_open = try_open(&found, &error) == 0;
    bool was_reached = disk->calls - before >= at;
    if (is_open)
        store_recovery_finish(&found);
    *successes += is_open && was_reached;
    close_store();
    lose_power();
    open_as_either(&after, &after);
    return was_reached;
}

TEST(a_start_without_space_loses_nothing)
{
    size_t successes = 0;
    for (uint64_t round = 0; round < 60; round++)
        for (int steps = 0; steps <= 9; steps += 9) /* no write, and two snapshots */
            for (uint64_t at = 1; start_without_space(at, steps, round, &successes);)
                at++;
    assert_true(successes > 3); /* the record of the log's end is written again */
}

/* Without room for a new file, a record is replaced. The other one may be only in the page cache. */
TEST(a_power_loss_during_a_start_on_a_full_disk_leaves_a_record_of_the_end)
{
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct sim_disk *own = sim_disk_create(sim_random_stream(seed, 0));
        struct log_end_file file;
        struct log_end end = {.number = 1};
        assert_int_equal(log_end_open(&own->disk, "/queen", 7, &end, &file, NULL), 0);
        end.number++;
        assert_int_equal(log_end_write(&own->disk, &file, 7, &end), 0);
        sim_disk_kill(own);
        sim_disk_revive(own);
        own->capacity = sim_disk_used(own);
        sim_disk_crash_after(own, 1 + seed % 10);
        log_end_open(&own->disk, "/queen", 7, &end, &file, NULL);
        sim_disk_kill(own);
        sim_disk_lose_power(own);
        sim_disk_revive(own);
        assert_int_equal(log_end_read(&own->disk, "/queen", 7, &end, NULL), 0);
        sim_disk_destroy(own);
    }
}
