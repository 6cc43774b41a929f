/* The small files beside the log: the queen's id, the first members of its cluster, and whether it was added
 * to one. */
#include "unit/store/fixture.h"

static uint64_t fixed_numbers[3];
static int drawn;

static uint64_t draw_fixed(const struct disk *base)
{
    (void)base;
    return fixed_numbers[drawn++ % 3];
}

/* The id of a new directory; it is the same after a power loss. */
static raft_id new_id(uint64_t (*draw)(const struct disk *))
{
    struct store_recovery found;
    struct hive_error error;
    raft_id id = 0;
    new_disk(1);
    drawn = 0;
    disk->disk.random = draw ? draw : disk->disk.random;
    for (int i = 0; i < 2; i++) {
        assert_int_equal(try_open(&found, &error), 0);
        assert_true(found.is_new);
        assert_true(i == 0 || found.id == id);
        id = found.id;
        store_recovery_finish(&found);
        lose_power();
    }
    return id;
}

TEST(an_id_has_48_random_bits_and_is_not_zero)
{
    fixed_numbers[0] = fixed_numbers[1] = fixed_numbers[2] = UINT64_MAX;
    assert_int_equal(new_id(draw_fixed), (UINT64_C(1) << 48) - 1);
    fixed_numbers[0] = UINT64_C(7) << 48;
    fixed_numbers[1] = 5;
    assert_int_equal(new_id(draw_fixed), 5);
    assert_true(new_id(NULL) > 0);
}

static void assert_found(bool is_new, raft_index joined)
{
    struct store_recovery found;
    struct hive_error error;
    lose_power();
    assert_int_equal(try_open(&found, &error), 0);
    assert_int_equal(found.is_new, is_new);
    assert_int_equal(found.joined, joined);
    store_recovery_finish(&found);
}

TEST(a_queen_is_new_until_something_is_written)
{
    begin();
    assert_found(true, 0);
    vote(1, 101);
    assert_found(false, 0);
    begin();
    assert_int_equal(bootstrap(&model), 0);
    assert_found(false, 0);
    begin();
    assert_int_equal(receive_snapshot(&model, 7, 1, 0), 0);
    assert_found(false, 0);
    begin();
    assert_int_equal(store_set_joined(store, 7, NULL), 0);
    assert_int_equal(store_set_joined(store, 9, NULL), 0);
    assert_found(false, 9);
}

TEST(the_first_members_are_stored_once)
{
    struct raft_configuration members = snapshot_of(2, 0).configuration,
                              others = snapshot_of(4, 0).configuration;
    struct store_recovery found;
    struct hive_error error;
    begin_with(1); /* another queen was bootstrapped earlier, and has sent an entry */
    assert_int_equal(bootstrap(&model), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(store_set_bootstrap(store, &others, NULL), -EEXIST);
        lose_power();
        assert_int_equal(try_open(&found, &error), 0);
        members.index = 0;
        assert_true(same_members(found.bootstrap, &members));
        store_recovery_finish(&found);
    }
    begin_with(1);
    snap(1); /* a snapshot has the members */
    assert_int_equal(store_set_bootstrap(store, &others, NULL), -EEXIST);
    restart();
    assert_int_equal(store_set_bootstrap(store, &others, NULL), -EEXIST);
}

TEST(damaged_files_are_refused)
{
    static const char *const paths[] = {DIRECTORY "/identity", DIRECTORY "/founding", DIRECTORY "/joined"};
    begin();
    assert_int_equal(bootstrap(&model), 0);
    assert_int_equal(store_set_joined(store, 7, NULL), 0);
    for (size_t i = 0; i < COUNT(paths); i++) {
        struct sim_file *file = file_at(paths[i]);
        for (size_t at = 0; at < file->size; at++) {
            file->data[at] ^= 1;
            assert_refused(-EBADMSG, paths[i]);
            file->data[at] ^= 1;
        }
        file->size--;
        assert_refused(-EBADMSG, paths[i]);
        file->size++;
    }
    open_store();
}

TEST(directories_without_an_id_are_refused)
{
    begin_with(3);
    close_store();
    remove_file(DIRECTORY "/identity");
    assert_refused(-EBADMSG, "/identity is missing");
    remove_file(DIRECTORY "/log-end");
    assert_refused(-ENOTSUP, "removed from it, or it was written by an earlier version of hive");
}

/* The queen may have voted. */
TEST(an_id_without_a_log_is_replaced)
{
    struct store_recovery found;
    struct hive_error error;
    raft_id before;
    begin_with(3);
    assert_int_equal(store_set_joined(store, 1, NULL), 0);
    close_store();
    assert_int_equal(identity_read(&disk->disk, DIRECTORY, &before, NULL), 0);
    remove_file(segment(1));
    remove_file(DIRECTORY "/log-end");
    assert_refused(-EBADMSG, "segment-0000000001 is missing: the directory of a queen that had a log");
    remove_file(DIRECTORY "/joined");
    assert_int_equal(try_open(&found, &error), 0);
    assert_int_not_equal(found.id, before);
    store_recovery_finish(&found);
}

TEST(files_of_others_stay)
{
    begin_with(3);
    close_store();
    put_file(DIRECTORY "/notes.tmp", "mine", 4);
    open_store();
    assert_non_null(sim_disk_file(disk, DIRECTORY "/notes.tmp"));
}

TEST(a_transfer_that_a_snapshot_has_overtaken_is_removed)
{
    const char *old = DIRECTORY "/incoming-00000000000000000003-00000000000000000001-00000000000000000100";
    const char *new = DIRECTORY "/incoming-00000000000000000004-00000000000000000001-00000000000000000100";
    begin_with(3);
    snap(3);
    close_store();
    put_file(old, "half", 4);
    put_file(new, "half", 4);
    open_store();
    assert_null(sim_disk_file(disk, old));
    assert_non_null(sim_disk_file(disk, new));
}

TEST(unfinished_files_are_removed)
{
    static const char *const paths[] = {DIRECTORY "/segment.tmp", DIRECTORY "/snapshot.tmp",
                                        DIRECTORY "/identity.tmp", DIRECTORY "/founding.tmp",
                                        DIRECTORY "/log-end.tmp"};
    begin_with(3);
    close_store();
    for (size_t i = 0; i < COUNT(paths); i++)
        put_file(paths[i], "half", 4);
    open_store();
    for (size_t i = 0; i < COUNT(paths); i++)
        assert_null(sim_disk_file(disk, paths[i]));
}
