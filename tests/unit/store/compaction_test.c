/* Which segments and snapshots are kept, and which snapshot recovery uses if files are damaged or missing. */
#include "unit/store/fixture.h"

/* ---- segments ---- */

/* The index of the first entry in the log, after a restart; 0: the log is empty. */
static raft_index first_entry(void)
{
    struct store_recovery found;
    struct hive_error error;
    close_store();
    assert_int_equal(try_open(&found, &error), 0);
    assert_true(model_is(&model, &found));
    raft_index first = found.entry_count ? found.entries[0].index : 0;
    store_recovery_finish(&found);
    return first;
}

TEST(the_log_is_kept_from_the_oldest_snapshot_on)
{
    begin_with(5);
    append_each(60);
    int all = count_segments();
    assert_true(all > 8);
    assert_int_equal(store_drop_before(store, 61, NULL), 0); /* there is no snapshot */
    assert_int_equal(count_segments(), all);
    snap(31);
    assert_int_equal(store_drop_before(store, 20, NULL), 0);
    raft_index first = first_entry();
    assert_true(first > 5 && first <= 20);
    assert_int_equal(store_drop_before(store, 61, NULL), 0);
    first = first_entry();
    assert_true(first > 20 && first <= 31); /* entry 31 shows that log and snapshot agree */
    snap(52);
    assert_int_equal(store_drop_before(store, 61, NULL), 0);
    assert_int_equal(first_entry(), first);
    snap(58);
    assert_int_equal(store_drop_before(store, 61, NULL), 0);
    first = first_entry();
    assert_true(first > 31 && first <= 52);
}

TEST(segments_before_an_installed_snapshot_are_removed)
{
    for (int restarts = 0; restarts < 2; restarts++) {
        begin_with(5);
        append_each(60);
        snap(31);
        assert_int_equal(receive_snapshot(&model, 50, 7, 0), 0); /* contradicts the log */
        assert_int_equal(install_snapshot(&model), 0);
        if (restarts)
            restart();
        assert_int_equal(store_drop_before(store, 51, NULL), 0);
        assert_true(count_segments() <= 2); /* the active one, and maybe the next one */
        assert_int_equal(first_entry(), 0);
        append(55);
        assert_int_equal(first_entry(), 51);
        append_each(90);
        snap(74);
        assert_int_equal(store_drop_before(store, 91, NULL), 0);
        assert_int_equal(first_entry(), 51);
        snap(81);
        assert_int_equal(store_drop_before(store, 91, NULL), 0);
        raft_index first = first_entry();
        assert_true(first > 60 && first <= 74);
    }
}

TEST(a_failed_removal_is_repeated_and_leaves_no_gap)
{
    struct hive_error error;
    begin_with(60);
    append_each(120);
    snap(112);
    int before = count_segments();
    sim_disk_fail_after(disk, 3, -EIO); /* the removal of the second segment */
    assert_int_equal(store_drop_before(store, 112, &error), -EIO);
    assert_non_null(strstr(error.message, "cannot remove " DIRECTORY "/segment-"));
    assert_int_equal(count_segments(), before - 1);
    assert_int_equal(store_drop_before(store, 112, NULL), 0);
    assert_true(count_segments() < before - 2);
    first_entry();
}

TEST(a_lack_of_descriptors_does_not_end_the_removal_of_segments)
{
    begin_with(60);
    append_each(120);
    snap(112);
    int before = count_segments();
    sim_disk_fail_after(disk, 2, -EMFILE); /* the sync after the first removal */
    assert_int_equal(store_drop_before(store, 112, NULL), 0);
    assert_true(count_segments() < before - 1);
    first_entry();
}

/* ---- damaged and missing snapshots ---- */

static void damage(raft_index index)
{
    struct sim_file *file = file_at(snapshot_path(index, 1));
    file->data[file->size / 2] ^= 1;
}

TEST(an_older_snapshot_is_used_if_the_log_continues_it)
{
    begin_with(5);
    append_each(60);
    snap(31);
    snap(52);
    assert_int_equal(store_drop_before(store, 53, NULL), 0);
    damage(52);
    model.snapshot = 31;
    restart();
    check_snapshot(store, 31, 31);
    assert_null(sim_disk_file(disk, snapshot_path(52, 1)));
    snap(55);
    damage(31); /* only the newest one is needed */
    restart();
    damage(55);
    assert_refused(-EBADMSG, "is damaged at byte ");
}

TEST(a_complete_log_needs_no_snapshot)
{
    for (int is_renamed = 0; is_renamed < 2; is_renamed++) {
        begin_with(60);
        snap(31);
        if (is_renamed)
            assert_int_equal(disk->disk.rename(&disk->disk, snapshot_path(31, 1), snapshot_path(32, 1)), 0);
        else
            damage(31);
        model.snapshot = 0;
        restart();
        check_snapshot(store, 0, 0);
    }
}

TEST(a_snapshot_that_nothing_can_replace_must_be_valid)
{
    begin_with(60);
    snap(31);
    assert_int_equal(take_snapshot(&model, 70, 1), 0); /* ahead of the log */
    for (int i = 0; i < 2; i++) {                      /* then the log begins after it */
        damage(70);
        assert_refused(-EBADMSG, "is damaged at byte ");
        damage(70);
        open_store();
    }
    close_store();
    remove_file(snapshot_path(70, 1));
    assert_refused(-EBADMSG, "starts with entry 71, but there is no snapshot");
}

/* Terms and votes would be lost. */
TEST(an_empty_segment_without_those_before_it_is_refused)
{
    begin_with(60);
    while (store->spare.file < 0)
        append(model.last + 1);
    uint64_t last = store->spare.sequence;
    snap(60);
    close_store();
    for (uint64_t sequence = 1; sequence < last; sequence++)
        remove_file(segment(sequence));
    assert_refused(-EBADMSG, "it is empty, but the segments before it are missing");
}
